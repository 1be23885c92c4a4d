//! What runs and `status` make of heartbeats. How the module `pulse` reads them is in its cases.

mod canaries;
pub(crate) mod flow;
mod reports;
mod script;
