//! A job that works through the API of its service: it writes a setting in rounds, until that reads as an empty list.

use super::terminal::Terminal;
use crate::host::Services;
use crate::inventory::printable;
use crate::model::{Name, ServiceName};
use serde_json::Value;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Instant, sleep};

/// The pause between two rounds, and the least time between two lines of progress.
const PAUSE: Duration = Duration::from_secs(1);
const SHOWN_EVERY: Duration = Duration::from_secs(10);

/// How long rounds may fail in a row: a service may have to elect a new leader first.
const FAILING_WITHIN: Duration = Duration::from_mins(1);

/// Longest line, in characters.
const LINE: usize = 400;

const NOTHING_LEFT: &str = "nothing is left to do";

pub(super) struct JobRounds<'a> {
    pub(super) services: &'a dyn Services,
    pub(super) service: &'a ServiceName,
    pub(super) setting: &'a Name,
    pub(super) since: Option<SystemTime>,
    pub(super) terminal: &'a Terminal,
}

impl JobRounds<'_> {
    /// Prints what is left, and changes nothing.
    pub(super) async fn show(&self) -> Result<(), String> {
        self.print(&self.left().await?);
        Ok(())
    }

    /// Does what is left at this moment, and prints it.
    pub(super) async fn run_once(&self) -> Result<(), String> {
        let left = self.left().await?;
        if !left.is_empty() {
            self.services.write_setting(self.service, self.setting, &Value::from(left.clone())).await?;
        }
        self.print(&left);
        Ok(())
    }

    fn print(&self, left: &[Value]) {
        let lines: Vec<String> = left.iter().filter_map(line_of).collect();
        self.terminal.print(&format!("{}\n", if left.is_empty() { NOTHING_LEFT.to_owned() } else { lines.join("\n") }));
    }

    /// Does rounds until nothing was left both before and after one of them. That round may have tidied up.
    pub(super) async fn run(&self, within: Duration, still_locked: impl Fn() -> bool) -> Result<(), String> {
        let began = Instant::now();
        let (mut worked_at, mut was_empty) = (began, false);
        let mut shown: Option<(String, Instant)> = None;
        loop {
            if !still_locked() {
                return Err("its lock was lost".to_owned());
            }
            let round = self.round().await;
            if round.is_ok() {
                worked_at = Instant::now();
            }
            let is_empty = round.as_ref().is_ok_and(Vec::is_empty);
            if is_empty && was_empty {
                self.terminal.print(&format!("{NOTHING_LEFT}\n"));
                return Ok(());
            }
            was_empty = is_empty;
            if let Some(says) = round.map_or_else(Some, |left| left.first().and_then(line_of)) {
                if worked_at.elapsed() >= FAILING_WITHIN {
                    return Err(says);
                }
                if began.elapsed() >= within {
                    return Err(format!("its time limit is over: {says}; run it again to continue"));
                }
                if shown.as_ref().is_none_or(|(last, at)| *last != says && at.elapsed() >= SHOWN_EVERY) {
                    self.terminal.complain(&format!("waiting: {says}\n"));
                    shown = Some((says, Instant::now()));
                }
            }
            sleep(PAUSE).await;
        }
    }

    async fn round(&self) -> Result<Vec<Value>, String> {
        self.services.write_setting(self.service, self.setting, &Value::Null).await?;
        self.left().await
    }

    async fn left(&self) -> Result<Vec<Value>, String> {
        let read = match self.since {
            Some(since) => {
                let seconds = since.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
                self.services.read_setting_since(self.service, self.setting, seconds.saturating_mul(1000))
            }
            None => self.services.read_setting(self.service, self.setting),
        };
        match read.await? {
            Value::Array(left) if left.iter().all(|item| line_of(item).is_some()) => Ok(left),
            _ => Err(format!("the setting `{}` must read as a list of texts, or of maps with a `name`", self.setting)),
        }
    }
}

/// A piece of work in words.
fn line_of(item: &Value) -> Option<String> {
    Some(printable(item.get("name").unwrap_or(item).as_str()?, LINE))
}
