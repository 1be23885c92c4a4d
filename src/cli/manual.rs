//! The manual of this release, inside the program: it is there without a browser and without a network.

use super::error::CliError;
use super::exit::Exit;
use super::terminal::Terminal;
use crate::diag::nearest;
use clap::Args;
use include_dir::Dir;
use std::fmt::Write as _;

/// The page that lists all others, in the order in which they are read.
const INDEX: &str = "README.md";

/// Flags of `esplan manual`.
#[derive(Debug, Args)]
pub struct ManualFlags {
    /// The page, e.g. problems; by default the list of pages.
    pub page: Option<String>,
}

/// A line of the index that the list shows.
enum IndexLine<'a> {
    /// `## Start`
    Part(&'a str),
    /// `- [Title](name.md): what the page answers`
    Page { name: &'a str, summary: &'a str },
}

impl<'a> IndexLine<'a> {
    fn read(line: &'a str) -> Option<Self> {
        if let Some(heading) = line.strip_prefix("## ") {
            return Some(Self::Part(heading));
        }
        let (_title, rest) = line.strip_prefix("- [")?.split_once("](")?;
        let (link, summary) = rest.split_once("): ")?;
        Some(Self::Page { name: page_name(link), summary })
    }

    fn page_name(&self) -> Option<&'a str> {
        match self {
            Self::Part(_) => None,
            Self::Page { name, .. } => Some(name),
        }
    }
}

/// A link is also the name of its page: `kafka.md#topics` means `kafka`, and `ci/README.md` means `ci`.
fn page_name(link: &str) -> &str {
    let path = link.split('#').next().unwrap_or_default().trim_start_matches("../").trim_start_matches("docs/");
    path.trim_end_matches(".md").trim_end_matches("README").trim_end_matches('/')
}

/// The text of a page. The list leaves out the pages for developers, but their names work too.
fn page<'a>(docs: &Dir<'a>, name: &str) -> Option<&'a str> {
    let paths = [format!("{name}.md"), format!("{name}/{INDEX}"), format!("internals/{name}.md")];
    paths.iter().find_map(|path| docs.get_file(path))?.contents_utf8()
}

/// The pages below the headings of their parts, each with what it answers.
fn list(index: &[IndexLine<'_>]) -> String {
    let width = index.iter().filter_map(IndexLine::page_name).map(str::len).max().unwrap_or_default();
    let mut text = "esplan manual PAGE prints a page.\n".to_owned();
    for line in index {
        _ = match line {
            IndexLine::Part(heading) => writeln!(text, "\n{heading}"),
            IndexLine::Page { name, summary } => writeln!(text, "  {name:width$}  {summary}"),
        };
    }
    text
}

/// Prints a page, or the list of pages.
pub(crate) fn manual(docs: &Dir<'static>, flags: &ManualFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let index_text = docs.get_file(INDEX).and_then(|file| file.contents_utf8()).unwrap_or_default();
    let index: Vec<_> = index_text.lines().filter_map(IndexLine::read).collect();
    let wanted = flags.page.as_deref().unwrap_or(INDEX);
    let name = page_name(wanted);
    if name.is_empty() {
        terminal.print(&list(&index));
        return Ok(Exit::Done);
    }
    let Some(text) = page(docs, name) else {
        let help = match nearest(name, index.iter().filter_map(IndexLine::page_name)) {
            Some(near) => format!("did you mean `{near}`? `esplan manual` lists the pages"),
            None => "`esplan manual` lists the pages".to_owned(),
        };
        return Err(CliError::with_help(format!("the manual has no page `{}`", wanted.escape_debug()), help));
    };
    terminal.print(text);
    Ok(Exit::Done)
}
