//! The formats of a plan: for `--format`, for the extension of a report, and for the golden files of the scenarios.

use super::{Detail, ShownPlan, TextOptions, brief, github, html, junit, markdown, text};

/// A format of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// For people, on a terminal.
    Text,
    /// The plan itself: what `--out` writes.
    Json,
    /// For the comment of a merge request.
    Markdown,
    /// For the test report of a pipeline.
    Junit,
    /// Annotations of a workflow's log.
    Github,
    /// One page that needs nothing else, for a browser.
    Html,
}

impl Format {
    /// All of them. Each has golden files in `fixtures/scenarios/`.
    pub const ALL: &[Self] = &[Self::Text, Self::Json, Self::Markdown, Self::Junit, Self::Github, Self::Html];

    /// Its name on a command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Json => "json",
            Self::Markdown => "markdown",
            Self::Junit => "junit",
            Self::Github => "github",
            Self::Html => "html",
        }
    }

    /// Its description in the help.
    pub const fn about(self) -> &'static str {
        match self {
            Self::Text => "For people",
            Self::Json => "For programs: the plan itself",
            Self::Markdown => "For the comment of a merge request",
            Self::Junit => "For the test report of a pipeline",
            Self::Github => "Annotations (workflow commands) for the log of a GitHub workflow",
            Self::Html => "One page for a browser, without other files",
        }
    }

    /// The extension of its files.
    pub const fn extension(self) -> &'static str {
        match self {
            Self::Text => "txt",
            Self::Json => "json",
            Self::Markdown => "md",
            Self::Junit => "xml",
            Self::Github => "github",
            Self::Html => "html",
        }
    }

    /// The format of files with this extension.
    pub fn by_extension(extension: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|format| format.extension() == extension)
    }
}

/// The plan in a format. The same plan gives the same bytes. The options are for text only.
pub fn plan(format: Format, shown: &ShownPlan<'_>, options: &TextOptions) -> String {
    match format {
        Format::Text if options.detail == Detail::Brief => brief::text(shown, options),
        Format::Text => text(shown.plan, shown.report, options),
        Format::Json => shown.plan.to_json_with(None, &shown.report.open_ports),
        Format::Markdown => markdown::markdown(shown),
        Format::Junit => junit::junit(shown),
        Format::Github => github::github(shown),
        Format::Html => html::html(shown),
    }
}
