//! The resident shell: while a run has the lock of a host, one shell there does its frequent small requests. A script of
//! its own costs a login shell and several programs; a request here costs a subshell.
//!
//! It only saves work. Without it, and after any failure in it, the same request is an ordinary script.

use super::calls::Calls;
use super::{Session, Transport};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::sync::mpsc;

/// Longest line of an answer, in bytes.
const LONGEST_LINE: u64 = 4096;
/// Most lines of an answer.
const LINES: usize = 64;

/// The resident shell of one host: started when it is first needed, and again after a lost connection. It ends when this
/// is dropped.
#[derive(Debug)]
pub(super) struct Resident {
    script: String,
    shell: tokio::sync::Mutex<Option<Arc<ResidentShell>>>,
}

impl Resident {
    /// A shell that will have these functions beside those of `resident.sh`.
    pub(super) fn new(functions: &str) -> Self {
        let watcher = crate::model::sh_quote(include_str!("watch.py"));
        let script = format!("{functions}{}watcher={watcher}\nserve\n", include_str!("resident.sh"));
        Self { script, shell: tokio::sync::Mutex::default() }
    }

    /// The running shell; `None` if it can't be started now.
    pub(super) async fn shell(&self, transport: &impl Transport) -> Option<Arc<ResidentShell>> {
        let mut shell = self.shell.lock().await;
        if shell.as_ref().is_none_or(|shell| shell.requests.is_closed()) {
            *shell = transport.session(&self.script).await.ok().map(|session| Arc::new(ResidentShell::of(session)));
        }
        shell.clone()
    }
}

/// A resident shell that was started.
#[derive(Debug)]
pub(super) struct ResidentShell {
    requests: mpsc::UnboundedSender<ShellRequest>,
    /// The journal whose last line is known to be whole.
    whole_journal: Mutex<Option<String>>,
}

#[derive(Debug)]
struct ShellRequest {
    /// Shell text that ends with a line break.
    text: String,
    answer: mpsc::Sender<ShellLine>,
}

/// One line of an answer.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ShellLine {
    /// A line of its output; not yet safe for a terminal.
    Output(String),
    /// It has ended.
    End { is_success: bool },
}

/// The requests that have not ended, by their numbers.
#[derive(Default)]
struct OpenRequests(Mutex<BTreeMap<u64, mpsc::Sender<ShellLine>>>);

impl OpenRequests {
    fn by_number(&self) -> MutexGuard<'_, BTreeMap<u64, mpsc::Sender<ShellLine>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ResidentShell {
    fn of(Session { stdin, stdout }: Session) -> Self {
        let (requests, received) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            let open = OpenRequests::default();
            tokio::select! {
                () = send_requests(received, stdin, &open) => {}
                () = hand_out_answers(stdout, &open) => {}
            }
        });
        Self { requests, whole_journal: Mutex::default() }
    }

    /// Calls functions below a prefix. The lines of the answer close after its end, and when the shell is lost.
    pub(super) fn request(&self, prefix: &str, calls: &Calls) -> mpsc::Receiver<ShellLine> {
        let (answer, lines) = mpsc::channel(LINES);
        let text = format!("{}{}", Calls::one("cd", [prefix]).text(), calls.text());
        // If the shell has ended, the request is dropped, and that closes the lines.
        _ = self.requests.send(ShellRequest { text, answer });
        lines
    }

    /// Calls functions below a prefix, and returns their output without empty lines; `None` after any failure.
    pub(super) async fn output(&self, prefix: &str, calls: &Calls) -> Option<String> {
        let mut lines = self.request(prefix, calls);
        let mut output = String::new();
        for _ in 0..LINES {
            match lines.recv().await? {
                ShellLine::Output(line) => output.extend([line.as_str(), "\n"]),
                ShellLine::End { is_success } => return is_success.then_some(output),
            }
        }
        None
    }

    /// The path of the journal whose last line is known to be whole.
    pub(super) fn whole_journal(&self) -> MutexGuard<'_, Option<String>> {
        self.whole_journal.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Numbers the requests and sends them, until the shell is dropped or lost.
async fn send_requests(
    mut requests: mpsc::UnboundedReceiver<ShellRequest>,
    mut stdin: impl AsyncWrite + Unpin,
    open: &OpenRequests,
) {
    let mut number = 0;
    while let Some(ShellRequest { text, answer }) = requests.recv().await {
        number += 1;
        open.by_number().insert(number, answer);
        let request = format!("{number} {}\n{text}", text.matches('\n').count());
        if stdin.write_all(request.as_bytes()).await.is_err() || stdin.flush().await.is_err() {
            return;
        }
    }
}

/// Gives each line to its request, until the output ends or has a line that is no answer.
async fn hand_out_answers(stdout: impl AsyncRead + Unpin, open: &OpenRequests) {
    let mut stdout = BufReader::new(stdout);
    loop {
        let mut line = String::new();
        let read = (&mut stdout).take(LONGEST_LINE).read_line(&mut line).await;
        let Some((number, line)) = read.ok().and_then(|_| parse_line(&line)) else { return };
        let is_last = matches!(line, ShellLine::End { .. });
        let mut open = open.by_number();
        let is_taken = open.get(&number).is_some_and(|answer| answer.try_send(line).is_ok());
        if is_last || !is_taken {
            open.remove(&number);
        }
    }
}

fn parse_line(line: &str) -> Option<(u64, ShellLine)> {
    let (number, rest) = line.strip_suffix('\n')?.split_once(' ')?;
    let line = match rest.split_once(' ')? {
        (">", text) => ShellLine::Output(text.to_owned()),
        ("=", status) => ShellLine::End { is_success: status == "0" },
        _ => return None,
    };
    Some((number.parse().ok()?, line))
}

#[cfg(test)]
mod tests {
    use super::{Calls, Resident};
    use crate::remote::Local;

    const FUNCTIONS: &str = "set -eu\nfails() { false; echo unreached; }\nends() { kill $$; }\n";

    #[tokio::test]
    async fn requests_run_beside_each_other_and_get_their_own_answers() {
        let folder = tempfile::tempdir().unwrap();
        let prefix = folder.path().to_str().unwrap();
        let resident = Resident::new(FUNCTIONS);
        let shell = resident.shell(&Local).await.unwrap();
        shell.output(prefix, &Calls::one("mkfifo", ["pipe"])).await.unwrap();
        let reads = Calls::one("cat", ["pipe"]);
        let mut writes = Calls::one("printf", ["%s\n", "it's *", " 1 = 0 \\"]);
        writes.raw("echo through >pipe\n");
        let (read, written) = tokio::join!(shell.output(prefix, &reads), shell.output(prefix, &writes));
        assert_eq!((read.as_deref(), written.as_deref()), (Some("through\n"), Some("it's *\n 1 = 0 \\\n")));
    }

    #[tokio::test]
    async fn failures_and_too_much_output_are_no_answer() {
        let resident = Resident::new(FUNCTIONS);
        let shell = resident.shell(&Local).await.unwrap();
        assert_eq!(shell.output("/", &Calls::one("fails", [])).await, None);
        assert_eq!(shell.output("/no such folder", &Calls::one("true", [])).await, None);
        assert_eq!(shell.output("/", &Calls::one("seq", ["1000"])).await, None);
        assert_eq!(shell.output("/", &Calls::one("pwd", [])).await.as_deref(), Some("/\n"));
    }

    #[tokio::test]
    async fn a_lost_shell_is_started_again() {
        let resident = Resident::new(FUNCTIONS);
        let lost = resident.shell(&Local).await.unwrap();
        lost.request("/", &Calls::one("ends", []));
        lost.requests.closed().await;
        assert_eq!(lost.output("/", &Calls::one("pwd", [])).await, None);
        let shell = resident.shell(&Local).await.unwrap();
        assert_eq!(shell.output("/", &Calls::one("pwd", [])).await.as_deref(), Some("/\n"));
    }
}
