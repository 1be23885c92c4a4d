//! The operator's command on a host, as `esapply maintain` follows it.

/// One look at the command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandProgress {
    /// Whether it runs.
    pub state: CommandState,
    /// Its new output; not yet safe for a terminal.
    pub printed: String,
    /// Bytes before that which were too many to send.
    pub left_out: u64,
    /// The byte at which the next look begins.
    pub next: u64,
}

/// The states of the command in one turn of its host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandState {
    /// It was not started.
    NotBegun,
    /// It runs.
    Runs,
    /// It has ended with this exit status.
    Ended(u8),
    /// It does not run and has left no status: it was killed, or the host has booted.
    CutOff,
}
