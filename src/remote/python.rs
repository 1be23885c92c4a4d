//! Programs in Python that speak with the controller while they run. They are sent with each use, and never written to a file.

use super::machine::RemoteHost;
use super::{Session, Transport};
use crate::host::{FailureKind, HostError};
use crate::model::sh_quote;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader};

/// Longest wait for a host that runs to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(30);

/// Answers `python` or `none`, and runs the program whose length and text are on its input. The path may have a wrapper of a
/// version manager first, which takes ten times as long to start. Python itself answers, so that no program is sent if a
/// wrapper has printed a text before it.
const START: &str = r#"unset TZ
for python in "$declared" /usr/bin/python3 python3 /usr/libexec/platform-python; do
    "$python" -I -S -c 'import sys; sys.exit(sys.version_info < (3, 6))' >/dev/null 2>&1 </dev/null || continue
    exec "$python" -I -S -B -c 'import sys; print("python", flush=True); exec(sys.stdin.buffer.read(int(sys.stdin.buffer.readline())))'
done
echo none
"#;

/// The possible causes when a host answers neither `python` nor `none`.
const NO_START: &str = "no shell starts (`esplan status` says why), or Python hangs or prints a text at its start";

/// A running program. It ends when this is dropped.
pub(super) struct PythonProgram {
    pub(super) input: Box<dyn AsyncWrite + Send + Unpin>,
    pub(super) output: BufReader<Box<dyn AsyncRead + Send + Unpin>>,
}

impl<T: Transport> RemoteHost<T> {
    /// Starts a program, and sends it a request as one line of JSON. `action` names it in errors.
    pub(super) async fn start_python(
        &self,
        action: &str,
        program: &str,
        request: &serde_json::Value,
    ) -> Result<PythonProgram, HostError> {
        let help = "install it; if it is not `python3`, write python \"PATH\" into `cluster`";
        let missing =
            || self.error(FailureKind::Stop, format!("{action}: this needs Python 3.8 or later; help: {help}"));
        self.try_python(action, program, request).await?.ok_or_else(missing)
    }

    /// The same; `None` on a host without Python.
    pub(super) async fn try_python(
        &self,
        action: &str,
        program: &str,
        request: &serde_json::Value,
    ) -> Result<Option<PythonProgram>, HostError> {
        let declared = sh_quote(self.python.as_deref().unwrap_or_default());
        let session = self.transport.session(&format!("declared={declared}\n{START}")).await;
        let Session { stdin: mut input, stdout } = session.map_err(|error| self.transport_error(action, &error))?;
        let mut output = BufReader::new(stdout);
        let mut greeting = String::new();
        // Every failure leaves it empty.
        _ = tokio::time::timeout(ANSWER_WITHIN, (&mut output).take(16).read_line(&mut greeting)).await;
        let failure = |kind, why: &str| self.error(kind, format!("{action}: {why}"));
        match greeting.trim_end() {
            "python" => {}
            "none" => return Ok(None),
            _ => return Err(failure(FailureKind::Unreachable, NO_START)),
        }
        let text = format!("{}\n{program}{request}\n", program.len());
        input.write_all(text.as_bytes()).await.map_err(|_| failure(FailureKind::Unreachable, LOST))?;
        Ok(Some(PythonProgram { input, output }))
    }
}

/// Why the output of a program has ended too early.
pub(super) const LOST: &str = "the connection was lost, or the program on the host was killed";
