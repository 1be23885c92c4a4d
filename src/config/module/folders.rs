//! `folders`: the folders that a service keeps its data in.

use super::kinds::{param_of, pattern};
use super::param_types::ParamType;
use super::scope::Scope;
use crate::config::read::{arg, child, flag, node, of, prop};
use crate::primitives::Name;

node! {
    /// The data folders of a module's service.
    #[derive(Debug, Clone)]
    pub struct ModuleFolders in Scope {
        /// What roles can set with `data`.
        "data" {
            /// How many data folders an instance can have. `dirs.all_data` lists them.
            most: u32 = prop("most", of().map(|most: u32| most.max(1))).or("1"),
            /// An instance without data gets it from the others of its service.
            refills: bool = flag("refills"),
        }
        /// A part of the data that can be in a folder of its own.
        parts: Vec<FolderPart> = child("part", FolderPart::parts()).many(),
    }
}

impl Default for ModuleFolders {
    fn default() -> Self {
        Self::parts().defaults()
    }
}

node! {
    /// A part of the data, with a folder of its own.
    #[derive(Debug, Clone)]
    pub struct FolderPart in Scope {
        /// The parameter that names the folder.
        param: Name = arg("PARAMETER", param_of(ParamType::Path, "path")).needed(),
        /// Its files in the data folder; `*` is any part of a name.
        holds: String = prop("holds", pattern()).needed(),
    }
}
