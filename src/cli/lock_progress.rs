//! What `esplan lock` shows while it fetches: a line for each source, and how far the downloads are.

use super::terminal::Terminal;
use crate::artifact::{DownloadProgress, Downloads, LockEvent};
use crate::render::bytes;
use indicatif::{ProgressBar, ProgressStyle};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// How often a terminal is redrawn.
const REDRAW_EVERY: Duration = Duration::from_millis(200);
/// How often a log gets the progress.
const REMIND_EVERY: Duration = Duration::from_secs(10);

/// The progress of one run, on standard error.
pub(super) struct LockProgress<'a> {
    terminal: &'a Terminal,
    downloads: &'a Downloads,
    /// The artifacts that are being fetched.
    fetching: Mutex<BTreeSet<String>>,
    /// The last lines of a terminal, which are redrawn.
    live_lines: ProgressBar,
}

impl<'a> LockProgress<'a> {
    pub(super) fn new(terminal: &'a Terminal, downloads: &'a Downloads) -> Self {
        let style = ProgressStyle::with_template("{msg}").unwrap_or_else(|_| ProgressStyle::default_spinner());
        Self {
            terminal,
            downloads,
            fetching: Mutex::default(),
            live_lines: ProgressBar::new_spinner().with_style(style),
        }
    }

    pub(super) fn report(&self, event: LockEvent) {
        if let Some(line) = event_line(&event) {
            self.live_lines.suspend(|| self.terminal.complain(&format!("{line}\n")));
        }
        let Ok(mut fetching) = self.fetching.lock() else { return };
        match event {
            LockEvent::Trying { what, .. } => _ = fetching.insert(what),
            LockEvent::Kept { what } | LockEvent::Missed { what, .. } | LockEvent::Locked { what, .. } => {
                fetching.remove(&what);
            }
        }
    }

    /// Shows the progress until `locking` has ended.
    pub(super) async fn during<T>(&self, locking: impl Future<Output = T>) -> T {
        let began = Instant::now();
        let is_live = !self.live_lines.is_hidden();
        let mut locking = std::pin::pin!(locking);
        loop {
            if let Ok(result) =
                tokio::time::timeout(if is_live { REDRAW_EVERY } else { REMIND_EVERY }, &mut locking).await
            {
                self.live_lines.finish_and_clear();
                return result;
            }
            let lines = self.lines(began.elapsed()).join("\n");
            if is_live {
                self.live_lines.set_message(lines);
            } else if !lines.is_empty() {
                self.terminal.complain(&format!("{lines}\n"));
            }
        }
    }

    /// The clients of registries report nothing themselves, so their artifacts are only named.
    fn lines(&self, elapsed: Duration) -> Vec<String> {
        let names: Vec<String> = self.fetching.lock().map_or_default(|names| names.iter().cloned().collect());
        let heading =
            (!names.is_empty()).then(|| format!("still fetching {} ({} s)", names.join(", "), elapsed.as_secs()));
        heading.into_iter().chain(self.downloads.progress().iter().map(download_line)).collect()
    }
}

fn download_line(download: &DownloadProgress) -> String {
    let total = download.total.map_or_default(|total| format!(" of {}", bytes(total)));
    format!("  {}: {}{total}, {}/s", download.file, bytes(download.bytes), bytes(download.bytes_per_second))
}

/// Nothing for artifacts that were locked already.
fn event_line(event: &LockEvent) -> Option<String> {
    match event {
        LockEvent::Kept { .. } => None,
        LockEvent::Trying { what, source } => Some(format!("{what}: trying {source}")),
        LockEvent::Missed { what, source, why } => {
            Some(format!("{what}: not available from {source}\n  {}", why.lines().next().unwrap_or_default()))
        }
        LockEvent::Locked { what, source, size } => Some(format!("{what}: locked, {} from {source}", bytes(*size))),
    }
}

#[cfg(test)]
mod tests {
    use super::{DownloadProgress, download_line};

    #[test]
    fn a_download_shows_its_bytes_its_total_and_its_rate() {
        let file = "tool.tgz".to_owned();
        let download = DownloadProgress { file, bytes: 120 << 20, total: Some(960 << 20), bytes_per_second: 3 << 19 };
        assert_eq!(download_line(&download), "  tool.tgz: 120 MiB of 960 MiB, 1.5 MiB/s");
        assert_eq!(download_line(&DownloadProgress { total: None, ..download }), "  tool.tgz: 120 MiB, 1.5 MiB/s");
    }
}
