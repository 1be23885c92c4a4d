//! `esplan modules test`: runs the cases of modules, and reports them.

use super::error::{CliError, render_diagnostics};
use super::exit::Exit;
use super::files::DiskFiles;
use super::flags::CommonFlags;
use super::format::PlainFormat;
use super::terminal::Terminal;
use super::{built_in, load};
use crate::cases::{self, CaseOutcome, ModuleReport, Uncovered};
use crate::config::{KnownModules, ModuleOrigin, ModuleSearchPath};
use crate::diag::Place;
use crate::render::count;
use serde_json::json;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::iter;
use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::thread;
use tokio::runtime::Handle;

/// The stack of a thread, in bytes: that of the main thread, for which the limits on nested text are made.
const STACK: usize = 8 << 20;

/// Flags of `esplan modules test`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::MODULES_TEST)]
pub struct ModuleTestFlags {
    /// The modules; without any, your own and the built-in ones.
    #[arg(value_name = "MODULE")]
    pub names: Vec<String>,
    /// Also fail if a gate or rule has no case that makes it hold, or none that makes it fail.
    #[arg(long)]
    pub strict: bool,
    /// How to print the results.
    #[arg(long, value_enum, default_value_t)]
    pub format: PlainFormat,
}

pub(super) fn test(common: &CommonFlags, flags: &ModuleTestFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let search_path = load::module_folders(common)?;
    let (folders, mistakes) = search_path.modules(&DiskFiles);
    if !mistakes.is_empty() {
        return Err(CliError::Diagnostics(mistakes));
    }
    // The cases of one module need few others.
    let known = |folders: ModuleSearchPath| {
        if flags.names.is_empty() { KnownModules::read(&DiskFiles, folders) } else { KnownModules::new(folders) }
    };
    let in_use = LazyLock::new(|| known(search_path.clone()));
    // Cases are not pinned. Those of this release are about its own modules.
    let of_release = LazyLock::new(|| known(built_in::FOLDER.into()));
    let names: Vec<&String> =
        if flags.names.is_empty() { folders.keys().collect() } else { flags.names.iter().collect() };
    let runtime = Handle::current();
    let source_of = |name: &str| match folders.get(name) {
        Some(folder) if folder.origin == ModuleOrigin::Own => (&*in_use, folder.path.as_str()),
        Some(_) => (&*of_release, built_in::FOLDER),
        None => (&*in_use, built_in::FOLDER),
    };
    let results = largest_first(
        &names,
        |name| source_of(name).0.file_count(name),
        |name| {
            let (modules, folder) = source_of(name);
            runtime.block_on(cases::test_module(&DiskFiles, modules, name, folder))
        },
    )
    .map_err(|cause| CliError::new(format!("a thread can't be started: {cause}")))?;
    let reports = results.into_iter().collect::<Result<Vec<_>, _>>();
    let reports = reports.map_err(|mistakes| CliError::new(render_diagnostics(&mistakes, terminal.colour())))?;
    terminal.print(&match flags.format {
        PlainFormat::Text => text(&reports, flags.strict),
        PlainFormat::Json => format!("{:#}\n", json!({ "modules": reports.iter().map(json).collect::<Vec<_>>() })),
    });
    if reports.iter().all(|report| report.cases.is_empty()) {
        let module = flags.names.first().map_or("NAME", String::as_str);
        return Err(CliError::with_help(
            "there is no case",
            format!("write one into modules/{module}/tests/cases.kdl: `esplan manual modules`"),
        ));
    }
    let fails = |report: &ModuleReport| failed(report).next().is_some() || flags.strict && !report.uncovered.is_empty();
    Ok(if reports.iter().any(fails) { Exit::Error } else { Exit::Done })
}

/// The result of `test` for each module, in their order. Cases only compute, so each processor gets a thread. A large module
/// that began last would keep one of them busy alone.
fn largest_first<T: Send>(
    names: &[&String],
    size: impl Fn(&str) -> usize,
    test: impl Fn(&str) -> T + Sync,
) -> std::io::Result<Vec<T>> {
    let mut waiting: Vec<_> = names.iter().enumerate().collect();
    waiting.sort_by_cached_key(|(_, name)| size(name));
    let waiting = Mutex::new(waiting);
    let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).pop();
    let work = || iter::from_fn(next).map(|(number, name)| (number, test(name))).collect::<Vec<_>>();
    thread::scope(|scope| {
        let start = |_| thread::Builder::new().stack_size(STACK).spawn_scoped(scope, work);
        let processors = thread::available_parallelism().map_or(1, NonZero::get);
        let threads = (0..processors.min(names.len())).map(start).collect::<Result<Vec<_>, _>>()?;
        let results = threads.into_iter().flat_map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)));
        Ok(results.collect::<BTreeMap<_, _>>().into_values().collect())
    })
}

fn failed(report: &ModuleReport) -> impl Iterator<Item = &CaseOutcome> {
    report.cases.iter().filter(|case| !case.failures.is_empty())
}

fn text(reports: &[ModuleReport], strict: bool) -> String {
    let mut text = String::new();
    let width = reports.iter().map(|report| report.module.as_str().len()).max().unwrap_or_default();
    for report in reports {
        let failures = match failed(report).count() {
            0 => String::new(),
            number => format!(", {number} failed"),
        };
        _ = writeln!(text, "{:width$}  {}{failures}", report.module.as_str(), count(report.cases.len(), "case"));
    }
    for (module, case) in reports.iter().flat_map(|report| failed(report).map(|case| (&report.module, case))) {
        _ = writeln!(text, "\nfailed: {module}: {}", case.name);
        for failure in &case.failures {
            _ = writeln!(text, "  {}\n    {}", at(failure.place.as_ref()), failure.message.replace('\n', "\n    "));
        }
    }
    // A case that fails covers nothing, so the list would mislead.
    let passing = reports.iter().filter(|report| failed(report).next().is_none());
    let uncovered: Vec<_> =
        passing.flat_map(|report| report.uncovered.iter().map(|one| (&report.module, one))).collect();
    if !uncovered.is_empty() {
        _ = writeln!(
            text,
            "\nNo case makes these both hold and fail{}:",
            if strict { ", so --strict fails" } else { "" }
        );
    }
    for (module, one) in uncovered {
        _ = writeln!(text, "  {module}: {} {} ({})", one.name, missing(one), at(one.place.as_ref()));
    }
    let all: usize = reports.iter().map(|report| report.cases.len()).sum();
    let failures = reports.iter().flat_map(failed).count();
    _ = writeln!(text, "\n{} passed, {failures} failed", all - failures);
    text
}

const fn missing(condition: &Uncovered) -> &'static str {
    match (condition.holds, condition.fails) {
        (true, _) if condition.is_refusal => "refuses no case",
        (false, true) if condition.is_refusal => "refuses every case",
        (true, _) => "never fails",
        (false, true) => "never holds",
        (false, false) => "is never evaluated",
    }
}

fn at(place: Option<&Place>) -> String {
    place.map_or_default(|place| format!("{}:{}", place.file, place.line))
}

fn json(report: &ModuleReport) -> serde_json::Value {
    let case = |case: &CaseOutcome| {
        let failures = case.failures.iter().map(|one| json!({ "at": at(one.place.as_ref()), "message": one.message }));
        json!({ "name": case.name, "passed": case.failures.is_empty(), "failures": failures.collect::<Vec<_>>() })
    };
    let uncovered = |one: &Uncovered| json!({ "name": one.name, "at": at(one.place.as_ref()), "holds": one.holds, "fails": one.fails });
    json!({
        "name": report.module.as_str(),
        "cases": report.cases.iter().map(case).collect::<Vec<_>>(),
        "uncovered": report.uncovered.iter().map(uncovered).collect::<Vec<_>>(),
    })
}
