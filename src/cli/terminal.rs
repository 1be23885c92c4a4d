//! Standard output for data, and standard error for everything else.

use crate::render::Detail;
use std::io::{IsTerminal as _, Write as _};
use tracing_subscriber::filter::LevelFilter;

/// The terminal or the files that the program writes to.
#[derive(Debug, Clone)]
pub(crate) struct Terminal {
    colour: bool,
    /// Standard error is a terminal: live progress can be drawn.
    live: bool,
    detail: Detail,
}

impl Terminal {
    /// Reads the environment and starts the log on standard error.
    pub(crate) fn new(no_color: bool, verbose: u8) -> Self {
        let level = match verbose {
            0 => LevelFilter::WARN,
            1 => LevelFilter::INFO,
            2 => LevelFilter::DEBUG,
            _ => LevelFilter::TRACE,
        };
        let colour = !no_color && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
        // Only the first call of a process can succeed, and tests may make several.
        let _ = tracing_subscriber::fmt()
            .with_max_level(level)
            .with_writer(std::io::stderr)
            .with_ansi(colour && std::io::stderr().is_terminal())
            .without_time()
            .try_init();
        let detail = if verbose > 0 { Detail::Full } else { Detail::Brief };
        Self { colour, live: std::io::stderr().is_terminal(), detail }
    }

    /// How much outputs for people say.
    pub(crate) const fn detail(&self) -> Detail {
        self.detail
    }

    /// Prints data. A closed pipe is no error.
    pub(crate) fn print(&self, text: &str) {
        let _ = self.try_print(text);
    }

    /// Prints data that must arrive whole.
    #[expect(clippy::unused_self, reason = "only functions that get a terminal may print")]
    pub(crate) fn try_print(&self, text: &str) -> std::io::Result<()> {
        let mut out = std::io::stdout().lock();
        out.write_all(text.as_bytes()).and_then(|()| out.flush())
    }

    /// Prints a message to standard error.
    #[expect(clippy::unused_self, reason = "only functions that get a terminal may print")]
    pub(crate) fn complain(&self, text: &str) {
        let mut out = std::io::stderr().lock();
        let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    }

    /// Whether standard output takes colours.
    pub(crate) fn colour(&self) -> bool {
        self.colour && std::io::stdout().is_terminal()
    }

    /// Whether standard error takes colours.
    pub(crate) fn colour_of_stderr(&self) -> bool {
        self.colour && self.live
    }

    /// Whether live progress can be drawn.
    pub(crate) fn is_live(&self) -> bool {
        self.live
    }

    /// Columns of the terminal; 100 where there is none.
    pub(crate) fn width(&self) -> usize {
        let columns = std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok());
        columns.unwrap_or_else(|| if self.is_live() { usize::from(console_width()) } else { 100 })
    }

    /// Asks a question, which only the answer `yes` confirms. `None` without a terminal.
    pub(crate) fn ask(&self, question: &str) -> Option<bool> {
        self.ask_for_text(question).map(|answer| answer == "yes")
    }

    /// Asks for a text; it is empty when nothing could be read. `None` without a terminal.
    pub(crate) fn ask_for_text(&self, question: &str) -> Option<String> {
        if !std::io::stdin().is_terminal() {
            return None;
        }
        self.complain(question);
        let mut answer = String::new();
        let read = std::io::stdin().read_line(&mut answer);
        Some(if read.is_ok() { answer.trim().to_owned() } else { String::new() })
    }
}

fn console_width() -> u16 {
    rustix::termios::tcgetwinsize(std::io::stderr()).map_or(100, |size| size.ws_col.max(40))
}
