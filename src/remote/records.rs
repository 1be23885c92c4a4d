//! Small records on a host (undo records, holds, the history), and the last lines of logs.

use super::calls::Calls;
use super::machine::RemoteHost;
use super::{Script, Transport};
use crate::desired::{DesiredHost, Instance, UNIT_FOLDER};
use crate::host::{FailureKind, HostError};
use crate::inventory::{ACCOUNT_FUNCTIONS, Hold, UndoRecord, printable};
use crate::model::{script_with_functions, sh_quote};
use std::fmt::Write as _;
use std::time::Duration;

/// Writing a small file, and a sync of a loaded disk.
const RECORD_WITHIN: Duration = Duration::from_mins(1);
/// Most bytes that are read from the end of one log.
const TAIL_BYTES: usize = 64 * 1024;
/// Most lines of one log.
const TAIL_LINES: usize = 1000;
/// Longest line that is shown, in characters.
const TAIL_WIDTH: usize = 1000;

/// Whether a text is a plain file name.
pub(super) fn is_file_name(name: &str) -> bool {
    let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    (1..=200).contains(&name.len()) && !name.starts_with('.') && name.chars().all(allowed)
}

impl<T: Transport> RemoteHost<T> {
    fn file_name<'a>(&self, name: &'a str) -> Result<&'a str, HostError> {
        if is_file_name(name) {
            Ok(name)
        } else {
            Err(self.error(FailureKind::Stop, format!("{name} is not a file name")))
        }
    }

    /// Writes an undo record and syncs it.
    pub(super) async fn write_undo(
        &self,
        host: &DesiredHost,
        name: &str,
        record: &UndoRecord,
    ) -> Result<(), HostError> {
        let json = serde_json::to_vec(record).map_err(|error| self.error(FailureKind::Stop, error.to_string()))?;
        let calls = Calls::one("write", [format!("run/undo/{}", self.file_name(name)?).as_str()]);
        self.change("writing an undo record", &host.prefix, &calls, json, RECORD_WITHIN).await.map(|_| ())
    }

    /// Removes an undo record.
    pub(super) async fn remove_undo(&self, host: &DesiredHost, name: &str) -> Result<(), HostError> {
        let calls = Calls::one("erase", [format!("run/undo/{}", self.file_name(name)?).as_str()]);
        self.change("removing an undo record", &host.prefix, &calls, Vec::new(), RECORD_WITHIN).await.map(|_| ())
    }

    /// Writes or removes a hold.
    pub(super) async fn hold(
        &self,
        host: &DesiredHost,
        instance: &Instance,
        held: Option<&Hold>,
    ) -> Result<(), HostError> {
        let path = format!("run/{}.held", instance.id.role);
        let json = held.map(serde_json::to_vec).transpose();
        let json = json.map_err(|error| self.error(FailureKind::Stop, error.to_string()))?;
        let calls = Calls::one(if json.is_some() { "write" } else { "erase" }, [path.as_str()]);
        let stdin = json.unwrap_or_default();
        self.change("holding an instance", &host.prefix, &calls, stdin, RECORD_WITHIN).await.map(|_| ())
    }

    /// Ends the trial of an instance's current generation, and its first start: later starts, also after a crash, leave
    /// out the words for the first one.
    pub(super) async fn accept(&self, host: &DesiredHost, instance: &Instance) -> Result<(), HostError> {
        let role = &instance.id.role;
        let mut calls = Calls::default();
        calls
            .add("erase", [format!("conf/{role}/trial").as_str()])
            .add("erase", [format!("run/{role}.adopting").as_str()])
            .add("erase", [format!("run/{role}.first").as_str()]);
        self.change("accepting a change", &host.prefix, &calls, Vec::new(), RECORD_WITHIN).await.map(|_| ())
    }

    /// Appends a line to a journal and syncs it.
    pub(super) async fn record(&self, host: &DesiredHost, run: &str, line: &str) -> Result<(), HostError> {
        if line.contains('\n') {
            return Err(self.error(FailureKind::Stop, "a record is one line"));
        }
        let (action, path) = ("writing the history", format!("log/history/{}.jsonl", self.file_name(run)?));
        let shell = self.resident_shell().await;
        if let Some(shell) = shell.as_ref().filter(|shell| shell.whole_journal().as_ref() == Some(&path)) {
            let calls = Calls::one("append_line", [path.as_str(), line]);
            let appended = self.within(action, RECORD_WITHIN, shell.output(&host.prefix, &calls)).await;
            if matches!(appended, Ok(Some(_))) {
                return Ok(());
            }
            *shell.whole_journal() = None;
            appended?;
        }
        // The script makes the folder, ends a line that was cut off, and says why it fails.
        let (calls, stdin) = (Calls::one("append", [path.as_str()]), format!("{line}\n").into_bytes());
        self.change(action, &host.prefix, &calls, stdin, RECORD_WITHIN).await?;
        if let Some(shell) = shell {
            *shell.whole_journal() = Some(path);
        }
        Ok(())
    }

    /// The last lines of the process's output and of its logs.
    pub(super) async fn last_lines(&self, instance: &Instance, lines: usize) -> Result<Vec<String>, HostError> {
        let lines = lines.clamp(1, TAIL_LINES);
        let console = format!("{}/console.log", instance.log_dir);
        let mut sh = String::from("LC_ALL=C; export LC_ALL\n");
        let folder = sh_quote(&instance.log_dir);
        let mut paths = vec![&console];
        paths.extend(instance.process.logs.iter().filter(|path| **path != console));
        for path in paths {
            // Of the files that a `*` stands for, the newest one.
            let word = path.split('*').map(sh_quote).collect::<Vec<_>>().join("*");
            _ = writeln!(
                sh,
                "log=$(ls -td -- {word} 2>/dev/null | head -n 1)\n\
                 if [ -f \"$log\" ] && [ -s \"$log\" ]; then echo \"--- $log\"; \
                 as_owner {folder} tail -c {TAIL_BYTES} -- \"$log\" 2>&1 | tail -n {lines}; echo; fi"
            );
        }
        let unit = sh_quote(&instance.unit);
        _ = writeln!(
            sh,
            "if [ -d /run/systemd/system ] && [ -e {UNIT_FOLDER}/{unit} ]; then echo \"--- journal of \"{unit}; \
             journalctl -q --no-pager -o short-iso -n {lines} -u {unit} 2>/dev/null | tail -c {TAIL_BYTES}; fi"
        );
        let script = Script::new(script_with_functions(ACCOUNT_FUNCTIONS, &sh)).repeatable();
        let text = self.script("reading the logs", script, RECORD_WITHIN).await?;
        let text = String::from_utf8_lossy(&text);
        Ok(text.lines().filter(|line| !line.is_empty()).map(|line| printable(line, TAIL_WIDTH)).collect())
    }
}
