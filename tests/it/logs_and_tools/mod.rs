//! `esplan logs` and `esapply tool` as a user types them, on sandbox hosts and over a real SSH server.

mod large_logs;
mod logs;
mod restores;
mod tools;
mod yard;
