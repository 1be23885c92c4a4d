//! The maintenance of a host: its record, the operator's command, and the reboot.

use super::calls::{Calls, SHORT};
use super::machine::{RemoteHost, below};
use super::{Script, ScriptLimits, Transport, TransportError};
use crate::desired::DesiredHost;
use crate::host::{CommandProgress, CommandState, FailureKind, HostError};
use crate::inventory::{MaintenanceRecord, MaintenanceStage};
use crate::model::TransportKind;
use std::time::Duration;

const MAINTENANCE: &str = include_str!("maintenance.sh");

/// Most bytes of output in one answer. Of a command that prints faster, parts are left out.
const PRINTED: usize = 64 * 1024;

/// A sync of all disks after an upgrade.
const REBOOT_WITHIN: Duration = Duration::from_mins(5);

impl<T: Transport> RemoteHost<T> {
    /// Writes or removes the record. A turn begins without the results of an earlier command.
    pub(super) async fn record_maintenance(
        &self,
        host: &DesiredHost,
        record: Option<&MaintenanceRecord>,
    ) -> Result<(), HostError> {
        let json = record.map(serde_json::to_vec).transpose();
        let json = json.map_err(|error| self.error(FailureKind::Stop, error.to_string()))?;
        let mut calls = Calls::default();
        if record.is_some_and(|record| record.stage == MaintenanceStage::Begun) {
            calls.add("forget_command", []);
        }
        calls.add(if json.is_some() { "write" } else { "erase" }, ["run/maintenance.json"]);
        let (action, stdin) = ("recording the maintenance", json.unwrap_or_default());
        self.change_with(MAINTENANCE, action, &host.prefix, &calls, stdin, SHORT).await.map(|_| ())
    }

    pub(super) async fn begin_command(&self, host: &DesiredHost, words: &[String]) -> Result<(), HostError> {
        let calls =
            Calls::one("begin_command", [host.name.as_str()].into_iter().chain(words.iter().map(String::as_str)));
        self.change_with(MAINTENANCE, "starting the command", &host.prefix, &calls, Vec::new(), SHORT).await.map(|_| ())
    }

    pub(super) async fn follow_command(&self, prefix: &str, from: u64) -> Result<CommandProgress, HostError> {
        let action = "looking at the command";
        let calls = Calls::one("follow_command", [from.to_string().as_str(), PRINTED.to_string().as_str()]);
        let answer = self.look(MAINTENANCE, action, prefix, &calls, SHORT).await?;
        let garbage = || self.error(FailureKind::Stop, format!("{action}: the host did not report its state"));
        progress(&answer, from).ok_or_else(garbage)
    }

    pub(super) async fn reboot(&self, host: &DesiredHost, boot_id: &str) -> Result<(), HostError> {
        // The plan refuses this, too.
        if host.transport == TransportKind::Local {
            return Err(self.error(FailureKind::Stop, "a sandbox host is never rebooted"));
        }
        let script = Script::new(below(&host.prefix, MAINTENANCE, &Calls::one("reboot_from", [boot_id]), 0));
        match self.transport.exec(&script, ScriptLimits { time: REBOOT_WITHIN, stdout: PRINTED }).await {
            Ok(output) if output.status.is_some_and(|status| (1..=128).contains(&status)) => {
                let why = String::from_utf8_lossy(&output.stderr);
                Err(self.error(FailureKind::Stop, format!("rebooting: {why}")))
            }
            // The reboot may end the script or its connection.
            Ok(_) | Err(TransportError::Lost { .. } | TransportError::TimedOut { .. }) => Ok(()),
            Err(error) => Err(self.transport_error("rebooting", &error)),
        }
    }
}

/// Reads the answer of `follow_command`. It passes on only whole lines, so that no secret is cut in two before it is masked.
fn progress(answer: &[u8], wanted_from: u64) -> Option<CommandProgress> {
    let is_line_end = |byte: &u8| *byte == b'\n';
    let (head, output) = answer.split_at(answer.iter().position(is_line_end)? + 1);
    let (state, from) = std::str::from_utf8(head).ok()?.trim_end().split_once(' ')?;
    let state = match state {
        "not-begun" => CommandState::NotBegun,
        "runs" => CommandState::Runs,
        "cut-off" => CommandState::CutOff,
        status => CommandState::Ended(status.parse().ok()?),
    };
    let from: u64 = from.parse().ok()?;
    let is_complete = state != CommandState::Runs;
    let end = if is_complete { output.len() } else { output.iter().rposition(is_line_end).map_or(0, |last| last + 1) };
    let has_gap = from > wanted_from;
    let start = if has_gap { output.iter().position(is_line_end).map_or(end, |first| first + 1) } else { 0 };
    if has_gap && end == 0 {
        // The next answer must show the gap again, or it would begin in the middle of this line.
        return Some(CommandProgress { state, printed: String::new(), left_out: 0, next: wanted_from });
    }
    Some(CommandProgress {
        state,
        printed: String::from_utf8_lossy(output.get(start..end)?).into_owned(),
        left_out: from.saturating_sub(wanted_from).saturating_add(start as u64),
        next: from.saturating_add(end as u64),
    })
}

#[cfg(test)]
mod tests {
    use super::{CommandState, progress};

    fn read(answer: &str, from: u64) -> (CommandState, String, u64, u64) {
        let read = progress(answer.as_bytes(), from).expect("an answer");
        (read.state, read.printed, read.left_out, read.next)
    }

    #[test]
    fn only_whole_lines_of_a_running_command_are_passed_on() {
        assert_eq!(read("runs 5\none\ntw", 5), (CommandState::Runs, "one\n".to_owned(), 0, 9));
        assert_eq!(read("3 9\ntwo", 9), (CommandState::Ended(3), "two".to_owned(), 0, 12));
        assert_eq!(read("runs 100\nne\ntwo\nth", 10), (CommandState::Runs, "two\n".to_owned(), 93, 107));
        assert_eq!(read("runs 100\nno end", 10), (CommandState::Runs, String::new(), 0, 10));
        assert!(progress(b"999 0\n", 0).is_none() && progress(b"runs\n", 0).is_none());
    }
}
