//! Every error becomes a message, a help line and an exit code here, and nowhere else.

use super::exit::Exit;
use crate::diag::{Diag, Diagnostics, Sources};
use crate::host::Masker;
use crate::render::count;
use miette::{GraphicalReportHandler, GraphicalTheme};

/// An error that ends the program.
#[derive(Debug)]
pub enum CliError {
    /// Mistakes in the operator's files.
    Diagnostics(Vec<Diag>),
    /// Any other error.
    Plain {
        /// What went wrong.
        message: String,
        /// The command, option or line to write.
        help: Option<String>,
        /// The exit code.
        exit: Exit,
    },
}

impl CliError {
    /// An error with exit code 1.
    pub fn new(message: impl Into<String>) -> Self {
        Self::Plain { message: message.into(), help: None, exit: Exit::Error }
    }

    /// The same with a help line: the command, option or line to write.
    pub fn with_help(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self::Plain { message: message.into(), help: Some(help.into()), exit: Exit::Error }
    }

    /// The same with another exit code.
    #[must_use]
    pub fn exiting(self, code: Exit) -> Self {
        match self {
            Self::Plain { message, help, .. } => Self::Plain { message, help, exit: code },
            other @ Self::Diagnostics(_) => other,
        }
    }

    /// The same with another help, if there is one.
    #[must_use]
    pub fn with_better_help(self, better: Option<String>) -> Self {
        match self {
            Self::Plain { message, help, exit } => Self::Plain { message, help: better.or(help), exit },
            other @ Self::Diagnostics(_) => other,
        }
    }

    /// The same without the values of secrets in its message.
    #[must_use]
    pub fn masked(mut self, masker: &Masker) -> Self {
        if let Self::Plain { message, .. } = &mut self {
            masker.mask(message);
        }
        self
    }

    /// Mistakes in the operator's files, with the texts that they point into.
    pub fn from_diagnostics(diagnostics: Diagnostics, sources: &Sources) -> Self {
        Self::Diagnostics(diagnostics.into_reports(sources))
    }

    /// The exit code.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Diagnostics(_) => Exit::Error,
            Self::Plain { exit, .. } => *exit,
        }
    }

    /// The text for standard error.
    pub fn render(&self, colour: bool) -> String {
        match self {
            Self::Diagnostics(list) => render_diagnostics(list, colour),
            Self::Plain { message, help, .. } => match help {
                Some(help) => format!("error: {message}\n\nhelp: {help}\n"),
                None => format!("error: {message}\n"),
            },
        }
    }
}

/// One report, with the lines of the file that it points at.
pub fn picture(diag: &Diag, colour: bool) -> String {
    let theme = if colour { GraphicalTheme::unicode() } else { GraphicalTheme::unicode_nocolor() };
    let handler = GraphicalReportHandler::new_themed(theme).with_width(100);
    let mut text = String::new();
    // A report that can't be drawn still has its message.
    if handler.render_report(&mut text, diag).is_err() {
        text.push_str(&diag.message);
    }
    text.push('\n');
    text
}

/// All reports one after the other, and their number.
pub fn render_diagnostics(list: &[Diag], colour: bool) -> String {
    let text: String = list.iter().map(|diag| picture(diag, colour)).collect();
    text + &count(list.len(), "mistake") + "\n"
}
