//! Hosts over SSH, against a real OpenSSH server that each test starts for itself.

mod as_openssh;
mod commands;
mod environment;
mod locks;
mod looks;
mod lost;
mod pass;
mod passphrase;
mod senders;
pub(crate) mod server;
mod sudo;
mod trust;
mod trust_table;
mod tunnels;
mod uploads;
