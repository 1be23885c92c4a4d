//! Runs the test cases of a module, without hosts or a network: `esplan modules test`.
//!
//! A case goes through the code that a real run uses: `config`, `desired`, the planner and the prober. Only the lock, the
//! values of secrets, the state of the hosts and the answers of services are made up.

mod answer_targets;
mod consequences;
mod converged;
mod coverage;
mod declaration;
mod drift;
mod heartbeats;
mod probed;
mod rendered;
mod run;
mod text;

pub use crate::lock::made_up_lock;
pub use converged::{converged, empty_hosts};
pub use coverage::Uncovered;
pub use declaration::expand_alone;

use crate::config::{self, Files, KnownModules};
use crate::diag::{Diag, Place, Sources};
use crate::model::ModuleName;
use answer_targets::AnswerTargets;
use coverage::Coverage;
use declaration::CasePlatforms;
use run::CaseRun;

/// What the cases of one module have shown.
#[derive(Debug, Clone)]
pub struct ModuleReport {
    /// The module.
    pub module: ModuleName,
    /// The results, in the order of the files.
    pub cases: Vec<CaseOutcome>,
    /// The gates and rules that no case makes both hold and fail.
    pub uncovered: Vec<Uncovered>,
}

/// The result of one case.
#[derive(Debug, Clone)]
pub struct CaseOutcome {
    /// Its name.
    pub name: String,
    /// What is not as expected; empty if it passes.
    pub failures: Vec<CaseFailure>,
}

/// An expectation that is not met.
#[derive(Debug, Clone)]
pub struct CaseFailure {
    /// Its place in the case's file.
    pub place: Option<Place>,
    /// What was expected, and what was found.
    pub message: String,
}

/// Runs the cases of a module. `folder` is the folder of modules that has it. The modules that its cases need are read
/// unless they are known.
///
/// # Errors
/// The mistakes in the module and in the files of its cases, with their texts.
pub async fn test_module(
    files: &dyn Files,
    modules: &KnownModules,
    name: &str,
    folder: &str,
) -> Result<ModuleReport, Vec<Diag>> {
    let mut modules = modules.clone();
    modules.add(files, [name]);
    let found = modules.module(files, name)?;
    let module = &found.module;
    let folders: Vec<String> =
        config::case_folders(&found.files).iter().map(|below| format!("{folder}/{below}")).collect();
    let mut sources = Sources::new();
    let (cases, mistakes) = config::load_cases(files, &module.name.value, &folders, &mut sources);
    if !mistakes.is_empty() {
        return Err(mistakes.into_reports(&sources));
    }
    let mut coverage = Coverage::new(module);
    let mut platforms = CasePlatforms::new(files, &mut modules, &module.name.value);
    let mut targets = AnswerTargets::default();
    let mut all_failures = Vec::new();
    for (number, case) in cases.iter().enumerate() {
        platforms.keep_only_for(&cases[number..]);
        all_failures.push(CaseRun { module, case }.run(&mut platforms, &mut coverage, &mut targets).await);
    }
    let mut results = Vec::new();
    for (case, mut failures) in cases.iter().zip(all_failures) {
        failures.extend(targets.take_unknown(case));
        let failures = failures
            .into_iter()
            .map(|failure| CaseFailure { place: sources.place(failure.span), message: failure.value });
        results.push(CaseOutcome { name: case.name.value.clone(), failures: failures.collect() });
    }
    drop(platforms);
    let uncovered = coverage.uncovered(modules.sources());
    Ok(ModuleReport { module: module.name.value.clone(), cases: results, uncovered })
}
