//! [`Transport`]: runs scripts, copies and reads files, and opens streams on a machine. The machine needs no agent of
//! ours.

use crate::model::Digest;
use async_trait::async_trait;
use std::path::PathBuf;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};

/// Most bytes of a script's standard error that are kept.
pub const STDERR_LIMIT: usize = 64 * 1024;

/// A POSIX shell script with its standard input. Values in it are quoted by [`crate::model::sh_quote`], or come through
/// standard input.
#[derive(Debug, Clone, Default)]
pub struct Script {
    /// The program, run by `sh`.
    pub sh: String,
    /// Standard input, then its end.
    pub stdin: Vec<u8>,
    /// It changes nothing, so it may run again after a lost connection.
    pub repeatable: bool,
}

impl Script {
    /// A script without input.
    pub fn new(sh: impl Into<String>) -> Self {
        Self { sh: sh.into(), ..Self::default() }
    }

    /// A script with input.
    pub fn with_stdin(sh: impl Into<String>, stdin: Vec<u8>) -> Self {
        Self { sh: sh.into(), stdin, ..Self::default() }
    }

    /// The same script, known to change nothing.
    #[must_use]
    pub fn repeatable(self) -> Self {
        Self { repeatable: true, ..self }
    }
}

/// The limits of a script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScriptLimits {
    /// After this time its whole process group is killed.
    pub time: Duration,
    /// Bytes of standard output; more is an error.
    pub stdout: usize,
}

/// The result of a script.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Output {
    /// Exit status; `None` when a signal ended it.
    pub status: Option<i32>,
    /// All of its standard output.
    pub stdout: Vec<u8>,
    /// Standard error, at most [`STDERR_LIMIT`].
    pub stderr: Vec<u8>,
}

/// A running script. Dropping the session closes its standard input, and the script ends.
pub struct Session {
    /// Its standard input.
    pub stdin: Box<dyn AsyncWrite + Send + Unpin>,
    /// Its standard output. It ends with the script, or when the connection is lost.
    pub stdout: Box<dyn AsyncRead + Send + Unpin>,
}

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Session")
    }
}

/// The source of a file's bytes.
#[derive(Debug, Clone)]
pub enum ByteSource {
    /// A file on the controller.
    File(PathBuf),
    /// The bytes themselves.
    Given(Vec<u8>),
}

/// A file to write on a machine: to a temporary file, verified, synced, then renamed.
#[derive(Debug, Clone)]
pub struct FileUpload {
    /// Its bytes.
    pub from: ByteSource,
    /// Its absolute path on the machine.
    pub path: String,
    /// Permission bits.
    pub mode: u32,
    /// sha256 that the bytes must have.
    pub sha256: Digest,
}

/// The remote end of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Endpoint {
    /// Address and port that the machine connects to.
    Tcp(String, u16),
    /// Path of a socket on the machine.
    Unix(String),
}

/// Bytes in both directions.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Why a request to a machine failed. The texts may quote the machine: show them through
/// [`crate::inventory::printable`].
#[derive(Debug, thiserror::Error)]
pub enum TransportError {
    /// There is no connection to the machine.
    #[error("the host can't be reached: {why}")]
    Unreachable {
        /// The reason.
        why: String,
    },
    /// The connection was lost while a script ran.
    #[error("the connection was lost, so it is not known whether this was done: {why}")]
    Lost {
        /// The reason.
        why: String,
    },
    /// The host does not allow the request.
    #[error("{why}")]
    Refused {
        /// The reason, and what to do about it.
        why: String,
    },
    /// The script took too long and was killed.
    #[error("no end after {} s; help: check the load of the host, then run the same command again", limit.as_secs())]
    TimedOut {
        /// The limit.
        limit: Duration,
    },
    /// The output was too long.
    #[error("the host's answer has more than {limit} bytes")]
    TooMuch {
        /// The limit in bytes.
        limit: usize,
    },
    /// A file on the controller has changed or is damaged.
    #[error("{what} has sha256 {found}, expected {expected}; help: fetch it again with `esplan lock`")]
    WrongBytes {
        /// The file.
        what: String,
        /// The expected digest.
        expected: Digest,
        /// The digest of its bytes.
        found: Digest,
    },
    /// Reading or writing failed.
    #[error("{what}: {source}")]
    Io {
        /// The action, such as `reading PATH`.
        what: String,
        /// The reason.
        #[source]
        source: std::io::Error,
    },
}

/// A connection to one machine.
#[async_trait]
pub trait Transport: Send + Sync + 'static {
    /// Runs a script to its end.
    async fn exec(&self, script: &Script, limits: ScriptLimits) -> Result<Output, TransportError>;
    /// Starts a script that runs until its standard input ends.
    async fn session(&self, sh: &str) -> Result<Session, TransportError>;
    /// Writes a file.
    async fn put(&self, put: &FileUpload) -> Result<(), TransportError>;
    /// Reads a file; `None` when it does not exist. More than `limit` bytes are an error.
    async fn read(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, TransportError>;
    /// Whether the next request reopens a lost connection.
    fn reconnects(&self) -> bool {
        false
    }
    /// Whether the machine allows so many further scripts at the same time.
    async fn has_room(&self, _sessions: usize) -> bool {
        true
    }
    /// Opens a stream to a port or a socket of the machine.
    async fn tunnel(&self, to: &Endpoint) -> Result<Box<dyn Stream>, TransportError>;
}
