//! How requests reach an instance: a byte stream to an address as seen from a host, or a program on a host.

use crate::model::HostName;
use crate::remote::Stream;
use async_trait::async_trait;
use std::time::Duration;

/// Opens connections and runs programs on hosts. Callers bound the time; dropping the future gives up.
#[async_trait]
pub trait Dial: Send + Sync {
    /// Connects to a port, as seen from the host.
    async fn tcp(&self, host: &HostName, address: &str, port: u16) -> Result<Box<dyn Stream>, DialError>;

    /// Runs a program on the host, without a shell; as `user` when we may change it.
    async fn exec(
        &self,
        host: &HostName,
        user: ProgramUser<'_>,
        words: &[String],
        input: Option<&str>,
        limits: ExecLimits,
    ) -> Result<ExecAnswer, DialError>;
}

/// The user that a program runs as: that of the instance's current generation. The declared one may not exist yet, and has
/// no access to the instance's files before the switch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProgramUser<'a> {
    /// The link to the current generation.
    pub generation: &'a str,
    /// `USER` or `USER:GROUP` of an instance without a generation; empty for the login user.
    pub declared: &'a str,
}

impl ProgramUser<'_> {
    /// The login user.
    pub const LOGIN: Self = Self { generation: "/dev/null", declared: "" };
}

/// The limits of a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExecLimits {
    /// Time limit; the program is ended after it.
    pub within: Duration,
    /// Most bytes of standard output; more is an error.
    pub output: usize,
}

/// The result of a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExecAnswer {
    /// Exit code; `None` when a signal ended it.
    pub code: Option<i32>,
    /// Standard output.
    pub stdout: Vec<u8>,
    /// Standard error.
    pub stderr: Vec<u8>,
}

/// Why a connection or a program failed. The messages may contain text of the other side, which is not yet safe for a
/// terminal.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DialError {
    /// The host is there, the port is closed.
    #[error("nothing listens there")]
    Refused,
    /// The host can't be reached.
    #[error("the host can't be reached: {0}")]
    Unreachable(String),
    /// The limit has passed.
    #[error("no answer within {} ms", .0.as_millis())]
    TooLong(Duration),
    /// The output is larger than its limit.
    #[error("more than {0} bytes were printed")]
    TooMuch(usize),
    /// Anything else.
    #[error("{0}")]
    Failed(String),
}
