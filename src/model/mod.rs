//! The plain data that the later stages work with. No I/O, no decisions.
//!
//! The types of the cluster and of modules are declared in `config`, each with the node that it is read from. They are
//! passed on from here, so that a stage can use them without being able to import what reads files.

mod bundle;
pub mod fold;
mod listing;
mod quote;
mod secret;
mod shell_functions;

pub use crate::config::{cases::*, cluster::*, module::*};
pub use crate::primitives::*;
pub use bundle::{Bundle, Contents};
pub use listing::named;
pub use quote::{sh_quote, sh_word};
pub use secret::{Hidden, Secret, slow};
pub use shell_functions::script_with_functions;
