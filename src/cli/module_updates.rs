//! Fixes of the installed release that the pinned modules do not have yet.

use super::built_in;
use super::files::DiskFiles;
use crate::config::{self, Loaded, ModuleOrigin};
use crate::diag::Sources;
use crate::model::{FixConcern, Module, ModuleFix};
use std::sync::Arc;

/// What a platform that collects metrics lacks with a module from before they existed.
const NO_METRICS: &str = "until then it has no metrics or alerts of its own";

/// A pinned module that the release has another text of, with one of its fixes if it names any.
struct WaitingUpdate<'a> {
    module: &'a str,
    fix: Option<ModuleFix>,
}

impl WaitingUpdate<'_> {
    /// The order in the warning: data, security, other fixes, modules without a named fix.
    fn rank(&self) -> u8 {
        match self.fix.as_ref().map(|fix| fix.concerns) {
            Some(Some(FixConcern::Data)) => 0,
            Some(Some(FixConcern::Security)) => 1,
            Some(None) => 2,
            None => 3,
        }
    }

    fn line(&self) -> String {
        let module = self.module;
        let Some(ModuleFix { text, concerns }) = &self.fix else { return format!("\n  {module}") };
        match concerns {
            Some(FixConcern::Data) => format!("\n  {module} (data): {text}"),
            Some(FixConcern::Security) => format!("\n  {module} (security): {text}"),
            None => format!("\n  {module}: {text}"),
        }
    }
}

/// A warning with the waiting fixes and the command that takes them; `None` without any.
pub(super) fn warning(loaded: &Loaded) -> Option<String> {
    let pinned = |module: &&Arc<Module>| loaded.module_origins.get(&module.name.value) == Some(&ModuleOrigin::Pinned);
    let changed = loaded.modules.values().filter(pinned).filter(|module| is_changed(loaded, module));
    let collects_metrics = loaded.modules.values().any(|module| module.collects_metrics.is_some());
    let mut updates: Vec<WaitingUpdate<'_>> =
        changed.flat_map(|module| waiting_updates(module, collects_metrics)).collect();
    updates.sort_by_key(WaitingUpdate::rank);
    let release = env!("CARGO_PKG_VERSION");
    (!updates.is_empty()).then(|| {
        format!(
            "es_cluster {release} has newer modules than cluster.modules; `esplan lock --update-modules` shows and \
             takes them{}",
            updates.iter().map(WaitingUpdate::line).collect::<String>()
        )
    })
}

fn waiting_updates(pinned: &Module, collects_metrics: bool) -> Vec<WaitingUpdate<'_>> {
    let module = pinned.name.as_str();
    let (current, _) = config::load_module(&DiskFiles, module, built_in::FOLDER, &mut Sources::new());
    let Some(current) = current else { return Vec::new() };
    let is_waiting = |fix: &&ModuleFix| pinned.release.fixes.iter().all(|taken| taken.text != fix.text);
    let lacks_metrics = collects_metrics && pinned.metrics.is_none() && current.metrics.is_some();
    let metrics = lacks_metrics.then(|| ModuleFix { text: NO_METRICS.to_owned(), concerns: None });
    let fixes = metrics.into_iter().chain(current.release.fixes.iter().filter(is_waiting).cloned());
    let updates: Vec<_> = fixes.map(|fix| WaitingUpdate { module, fix: Some(fix) }).collect();
    if updates.is_empty() { vec![WaitingUpdate { module, fix: None }] } else { updates }
}

/// Whether the release has another text of a pinned module.
fn is_changed(loaded: &Loaded, module: &Module) -> bool {
    let files = loaded.module_files.iter().filter(|file| file.module == module.name.value);
    let mut texts = files.map(|file| (built_in::read(&format!("{}/{}", built_in::FOLDER, file.path)), &*file.bytes));
    texts.any(|(current, pinned)| current.is_some_and(|current| current.ok() != Some(pinned)))
}
