//! Live lines: one for each host, instance or service that changes now, with what it waits for and for how long. The
//! last line is the progress of the run.

use super::eta::Eta;
use super::lines::{short, work};
use super::plain;
use crate::apply::{Event, EventKind, EventSubject};
use crate::inventory::printable;
use crate::plan::ActionKind;
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::collections::BTreeMap;
use std::io::Write;
use std::time::{Duration, Instant};

/// How often a live line is drawn.
const TICK: Duration = Duration::from_millis(120);

/// Frames a second, at most.
const RATE: u8 = 10;

/// How often the end of the run is estimated again: a fleet has many steps.
const ESTIMATE_EVERY: Duration = Duration::from_millis(300);

/// Lines of the terminal that are kept free for plain lines.
const ABOVE: usize = 4;

/// Columns and lines of the terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Size {
    columns: u16,
    rows: u16,
}

impl Size {
    /// The current size. A terminal that does not know its size reports 0.
    fn now() -> Self {
        let known = |size: u16, otherwise: u16| if size == 0 { otherwise } else { size };
        match rustix::termios::tcgetwinsize(std::io::stderr()) {
            Ok(size) => Self { columns: known(size.ws_col, 80), rows: known(size.ws_row, 24) },
            Err(_) => Self { columns: 80, rows: 24 },
        }
    }

    /// How many live lines fit, besides the last one.
    fn room(self) -> usize {
        usize::from(self.rows).saturating_sub(ABOVE).max(1)
    }

    /// The template of a line. On a narrow terminal the name is shortened, so that the text beside it is visible.
    fn template(self) -> String {
        let name = if self.columns < 72 {
            format!("{{prefix:{}!}}", (self.columns / 3).max(10))
        } else {
            "{prefix:28}".to_owned()
        };
        format!("{{spinner}} {name} {{elapsed:>4}} {{wide_msg}}")
    }
}

/// A live line. Its bar is `None` while the terminal has no room for it.
#[derive(Debug)]
struct LiveLine {
    text: String,
    since: Instant,
    bar: Option<ProgressBar>,
}

/// All live lines.
#[derive(Debug)]
pub(super) struct LiveLines {
    all: MultiProgress,
    size: Size,
    lines: BTreeMap<EventSubject, LiveLine>,
    /// The last line, with the progress of the run.
    progress: Option<ProgressBar>,
    began: Option<(Instant, Duration)>,
    estimated: Option<Instant>,
}

impl LiveLines {
    pub(super) fn new() -> Self {
        let all = MultiProgress::with_draw_target(ProgressDrawTarget::stderr_with_hz(RATE));
        Self { all, size: Size::now(), lines: BTreeMap::new(), progress: None, began: None, estimated: None }
    }

    /// Shows an event. Its plain lines go above the live lines.
    pub(super) fn show(&mut self, event: &Event, lines: &[String], out: &mut (dyn Write + Send), eta: Option<&Eta>) {
        self.began.get_or_insert((Instant::now(), event.at));
        self.resize();
        // Waits are shown on live lines.
        if !matches!(event.what, EventKind::Waiting { .. }) && !lines.is_empty() {
            self.all.suspend(|| plain::write(lines, out));
        }
        match &event.what {
            EventKind::StepBegan { step, subject } => self.line(subject, &step.0, true),
            EventKind::ActionBegan { subject, action, .. } => self.line(subject, action.name(), true),
            EventKind::Waiting { subject, what, says, limit, progress: Some(progress), .. } => {
                self.line(
                    subject,
                    &format!("until {what}: {}; {}", work(progress, *limit), printable(says, 60)),
                    false,
                );
            }
            EventKind::Waiting { subject, what, says, limit, .. } => {
                let limit = short(*limit);
                self.line(subject, &format!("until {what}, at most {limit}: {}", printable(says, 60)), false);
            }
            EventKind::Retrying { subject, why, .. } => {
                self.line(subject, &format!("tries again: {}", printable(why, 60)), false);
            }
            EventKind::StepEnded { subject, .. } => self.remove(subject),
            EventKind::ActionEnded { subject, action: ActionKind::AwaitHealthy | ActionKind::Soak, .. } => {
                self.remove(subject);
            }
            EventKind::Ended { .. } => return self.end(),
            _ => {}
        }
        self.refresh(eta);
    }

    /// Updates the progress of the run.
    pub(super) fn refresh(&mut self, eta: Option<&Eta>) {
        self.resize();
        let (Some(eta), Some((began, at))) = (eta, self.began) else { return };
        if self.progress.is_some() && self.estimated.is_some_and(|last| last.elapsed() < ESTIMATE_EVERY) {
            return;
        }
        self.estimated = Some(Instant::now());
        let hidden = self.lines.values().filter(|line| line.bar.is_none()).count();
        let more = if hidden > 0 { format!("... {hidden} more; ") } else { String::new() };
        let progress = self.progress.get_or_insert_with(|| {
            let bar = self.all.add(ProgressBar::new_spinner());
            if let Ok(style) = ProgressStyle::with_template("  {wide_msg}") {
                bar.set_style(style);
            }
            bar
        });
        progress.set_message(format!("{more}{}", eta.line(at + began.elapsed())));
    }

    /// Draws all lines again when the terminal was resized.
    fn resize(&mut self) {
        let size = Size::now();
        if size == self.size {
            return;
        }
        self.size = size;
        // The terminal has wrapped the lines that were drawn for another width.
        for line in self.lines.values_mut() {
            if let Some(bar) = line.bar.take() {
                bar.finish_and_clear();
                self.all.remove(&bar);
            }
        }
        if let Some(bar) = self.progress.take() {
            bar.finish_and_clear();
            self.all.remove(&bar);
        }
        self.fill();
    }

    /// Shows waiting lines while there is room.
    fn fill(&mut self) {
        let shown = self.lines.values().filter(|line| line.bar.is_some()).count();
        let style = ProgressStyle::with_template(&self.size.template());
        let waiting = self.lines.iter_mut().filter(|(_, line)| line.bar.is_none());
        for (subject, line) in waiting.take(self.size.room().saturating_sub(shown)) {
            let bar = ProgressBar::new_spinner();
            let bar = match &self.progress {
                Some(progress) => self.all.insert_before(progress, bar),
                None => self.all.add(bar),
            };
            if let Ok(style) = &style {
                bar.set_style(style.clone());
            }
            bar.set_prefix(subject.to_string());
            bar.set_elapsed(line.since.elapsed());
            bar.set_message(line.text.clone());
            bar.enable_steady_tick(TICK);
            line.bar = Some(bar);
        }
    }

    fn line(&mut self, subject: &EventSubject, text: &str, begins: bool) {
        let new = || LiveLine { text: text.to_owned(), since: Instant::now(), bar: None };
        let line = self.lines.entry(subject.clone()).or_insert_with(new);
        text.clone_into(&mut line.text);
        if begins {
            line.since = Instant::now();
        }
        if let Some(bar) = &line.bar {
            if begins {
                bar.reset_elapsed();
            }
            bar.set_message(text.to_owned());
        } else {
            self.fill();
        }
    }

    fn remove(&mut self, subject: &EventSubject) {
        if let Some(bar) = self.lines.remove(subject).and_then(|line| line.bar) {
            bar.finish_and_clear();
            self.all.remove(&bar);
            self.fill();
        }
    }

    /// Removes all live lines.
    pub(super) fn end(&mut self) {
        let bars = std::mem::take(&mut self.lines).into_values().filter_map(|line| line.bar);
        for bar in bars.chain(self.progress.take()) {
            bar.finish_and_clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ProgressStyle, Size};

    #[test]
    fn narrow_terminals_shorten_names_to_fit_the_wait_message() {
        let template = |columns| Size { columns, rows: 24 }.template();
        assert_eq!(template(40), "{spinner} {prefix:13!} {elapsed:>4} {wide_msg}");
        assert_eq!(template(80), "{spinner} {prefix:28} {elapsed:>4} {wide_msg}");
        for columns in [0, 40, 80, u16::MAX] {
            assert!(ProgressStyle::with_template(&template(columns)).is_ok(), "{columns}");
        }
    }
}
