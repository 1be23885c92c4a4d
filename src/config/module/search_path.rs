//! The folders of modules. The first folder that has a module gives it whole, with its templates and fragments.

use crate::config::Files;
use crate::diag::{Code, Diag};
use crate::primitives::ModuleName;
use std::collections::BTreeMap;

/// Where a module comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ModuleOrigin {
    /// The operator's folder.
    Own,
    /// The texts that `esplan lock` has pinned.
    Pinned,
    /// The installed release.
    BuiltIn,
}

/// A folder of modules.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModuleFolder {
    /// Its path.
    pub path: String,
    /// Whose modules it has.
    pub origin: ModuleOrigin,
    /// Whether its absence is a mistake.
    pub required: bool,
}

/// Folders of modules, in the order in which they are searched.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModuleSearchPath(pub Vec<ModuleFolder>);

impl<P: AsRef<str> + ?Sized> From<&P> for ModuleSearchPath {
    /// One folder, which has all modules.
    fn from(path: &P) -> Self {
        let path = path.as_ref().trim_end_matches('/').to_owned();
        Self(vec![ModuleFolder { path, origin: ModuleOrigin::Own, required: true }])
    }
}

impl ModuleSearchPath {
    /// The folder of each module that exists, by the module's name; and folders that can't be read.
    pub fn modules(&self, files: &dyn Files) -> (BTreeMap<String, ModuleFolder>, Vec<Diag>) {
        let (mut modules, mut mistakes) = (BTreeMap::new(), Vec::new());
        for folder in &self.0 {
            let names = match files.list(&folder.path) {
                Ok(names) => names,
                Err(_) if !folder.required => continue,
                Err(why) => {
                    let message = format!("the modules' folder `{}` can't be read: {why}", folder.path);
                    let help = "modules are files NAME.kdl in it; name another folder with `--modules DIR`";
                    mistakes.push(Diag::nowhere(Code::Unreadable, message).help(help));
                    continue;
                }
            };
            for name in names.iter().filter_map(|name| name.strip_suffix(".kdl")) {
                if ModuleName::new(name).is_ok() {
                    modules.entry(name.to_owned()).or_insert_with(|| folder.clone());
                }
            }
        }
        (modules, mistakes)
    }
}
