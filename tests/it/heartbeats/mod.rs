//! What runs and `status` make of heartbeats. How the module `pulse` reads them is in its cases.

mod canaries;
mod flow;
mod reports;
mod script;
