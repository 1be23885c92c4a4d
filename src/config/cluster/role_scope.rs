//! The scope of the nodes in a role.

use crate::config::module::Module;
use std::sync::Arc;

/// What the block of a role can refer to.
pub(crate) struct RoleScope {
    /// `None` if it can't be read.
    pub(super) module: Option<Arc<Module>>,
    /// The module has no mistakes, so a name that it lacks does not exist.
    pub(super) is_whole: bool,
}
