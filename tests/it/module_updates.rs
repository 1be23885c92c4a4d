//! What `esplan lock --update-modules` restarts on a platform of the last release.

use crate::modules::{SHIPPED, expanded_with};
use crate::released_modules::{THIRD_RELEASE, release};
use es_cluster::cases::converged;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{self, Files, KnownModules, ModuleSearchPath};
use es_cluster::desired::Platform;
use es_cluster::diag::Sources;
use es_cluster::model::OnChange;
use es_cluster::plan::{PlanInput, PlanOptions, plan};
use std::collections::BTreeSet;

/// The files that have been mended since the release in a way that needs a restart, with their modules. The launchers of all
/// modules have changed, too: they rotate logs.
const RESTARTED_FOR: [&str; 16] = [
    "alertmanager: start.sh",
    "elastalert: lease.json",
    "elastalert: lease.py",
    "elastalert: standby.py",
    "elasticsearch: jvm.options",
    "elasticsearch: log4j2.properties",
    "instance-exporter: certificates.py",
    "instance-exporter: exporter.py",
    "instance-exporter: published.py",
    "opensearch: jvm.options",
    "opensearch: log4j2.properties",
    "opensearch: opensearch.yml",
    "scheduler: job_metrics.py",
    "scheduler: metrics_file.py",
    "scheduler: runner.py",
    "scheduler: work.py",
];
/// Most files of these modules have changed since the release, and so have their commands.
const REWRITTEN_MODULES: [&str; 2] = ["indexer", "shipper"];

/// The cluster file of a module's case.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CaseDeclaration {
    folder: String,
    text: String,
}

impl CaseDeclaration {
    fn path(&self) -> String {
        format!("{}/cluster.kdl", self.folder)
    }
}

impl Files for CaseDeclaration {
    /// As in a case, a missing file beside it has a made-up text.
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        if path == self.path() {
            return Ok(self.text.clone().into_bytes());
        }
        DiskFiles
            .read(path, limit)
            .or_else(|why| if path.starts_with(&self.folder) { Ok(b"a file".to_vec()) } else { Err(why) })
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        DiskFiles.list(folder)
    }
}

/// The declarations that the cases of the modules in a folder accept.
fn declarations(folder: &str, modules: &KnownModules) -> BTreeSet<CaseDeclaration> {
    let mut found = BTreeSet::new();
    for name in ModuleSearchPath::from(folder).modules(&DiskFiles).0.keys() {
        let module = modules.module(&DiskFiles, name).expect(name);
        let folders: Vec<_> =
            config::case_folders(&module.files).iter().map(|below| format!("{folder}/{below}")).collect();
        let (cases, mistakes) =
            config::load_cases(&DiskFiles, &module.module.name.value, &folders, &mut Sources::new());
        assert!(mistakes.is_empty(), "{name}: {mistakes:?}");
        let accepted = cases.into_iter().filter(|case| case.refused.is_empty());
        found.extend(accepted.map(|case| CaseDeclaration { folder: case.folder, text: case.declaration }));
    }
    found
}

/// Why the plan from one platform to another stops instances: `MODULE: FILE` for each new file that needs a restart.
fn causes_of_stops(running: &Platform, declared: &Platform) -> Vec<String> {
    let input = PlanInput { platform: declared, inventory: &converged(running), options: &PlanOptions::default() };
    let (plan, _) = plan(&input);
    let mut causes = Vec::new();
    for (_, roll) in plan.rolls().filter(|(_, roll)| roll.stops()) {
        let (old, new) = (&running.declared[&roll.instance], &declared.declared[&roll.instance]);
        let restarting = new.files.iter().filter(|file| file.on_change == OnChange::Restart);
        let changed = restarting.filter(|file| old.files.iter().all(|old| old.sha256 != file.sha256));
        let changed: Vec<_> = changed.map(|file| format!("{}: {}", new.module.name.value, file.path())).collect();
        assert!(!changed.is_empty(), "{} is stopped, and no file is the cause", roll.instance);
        causes.extend(changed);
    }
    causes
}

#[test]
#[ignore = "renders and plans the declarations of all cases"]
fn an_update_restarts_only_the_services_whose_files_have_changed() {
    let release = release(THIRD_RELEASE);
    let folder = release.path().join("modules").display().to_string();
    let pinned = KnownModules::read(&DiskFiles, &folder);
    let declarations = declarations(&folder, &pinned);
    assert!(declarations.len() > 900, "{}", declarations.len());
    let mut causes = BTreeSet::new();
    for declaration in &declarations {
        let rendered_with = |modules: &KnownModules| {
            let platform = expanded_with(modules, declaration, &declaration.path());
            platform.unwrap_or_else(|mistakes| panic!("{}\n{mistakes}", declaration.text))
        };
        causes.extend(causes_of_stops(&rendered_with(&pinned), &rendered_with(&SHIPPED)));
    }
    for module in REWRITTEN_MODULES {
        assert!(causes.contains(&format!("{module}: launch")), "{module}: {causes:?}");
        causes.retain(|cause| !cause.starts_with(&format!("{module}: ")));
    }
    causes.retain(|cause| !cause.ends_with(": launch"));
    assert_eq!(causes.iter().collect::<Vec<_>>(), RESTARTED_FOR);
}
