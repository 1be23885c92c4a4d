//! The manual of this release, inside the program: it is there without a browser and without a network.

use super::error::CliError;
use super::exit::Exit;
use super::terminal::Terminal;
use crate::diag::nearest;
use clap::Args;
use include_dir::Dir;
use std::fmt::Write as _;

/// Flags of `esplan manual`.
#[derive(Debug, Args)]
pub struct ManualFlags {
    /// The page, e.g. problems; by default the list of pages.
    pub page: Option<String>,
}

/// The pages by name, sorted.
fn pages(docs: &Dir<'static>) -> Vec<(&'static str, &'static str)> {
    let page = |file: &'static include_dir::File<'static>| {
        let name = file.path().file_name()?.to_str()?.strip_suffix(".md")?;
        Some((name, file.contents_utf8()?))
    };
    // `docs/ci/README.md` is the page `ci`.
    let first = |folder: &'static Dir<'static>| {
        let file = folder.get_file(folder.path().join("README.md"))?;
        Some((folder.path().file_name()?.to_str()?, file.contents_utf8()?))
    };
    let mut pages: Vec<_> = docs.files().filter_map(page).chain(docs.dirs().filter_map(first)).collect();
    pages.sort_unstable();
    pages
}

/// The list of pages, each with its title.
fn list(pages: &[(&str, &str)]) -> String {
    let width = pages.iter().map(|(name, _)| name.len()).max().unwrap_or_default();
    let mut text = String::new();
    for (name, page) in pages {
        let title = page.lines().next().unwrap_or_default().trim_start_matches("# ");
        _ = writeln!(text, "{name:width$}  {title}");
    }
    text.push_str("\nesplan manual PAGE prints a page.\n");
    text
}

/// Prints a page, or the list of pages.
pub(crate) fn manual(docs: &Dir<'static>, flags: &ManualFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let pages = pages(docs);
    let Some(wanted) = &flags.page else {
        terminal.print(&list(&pages));
        return Ok(Exit::Done);
    };
    // A link in a page is also a name.
    let name = wanted.trim_start_matches("docs/").split('#').next().unwrap_or_default().trim_end_matches(".md");
    let name = name.trim_end_matches("README").trim_end_matches('/');
    let Some((_, page)) = pages.iter().find(|(known, _)| *known == name) else {
        let help = match nearest(name, pages.iter().map(|(name, _)| *name)) {
            Some(near) => format!("did you mean `{near}`? `esplan manual` lists the pages"),
            None => "`esplan manual` lists the pages".to_owned(),
        };
        return Err(CliError::with_help(format!("the manual has no page `{wanted}`"), help));
    };
    terminal.print(page);
    Ok(Exit::Done)
}
