//! Edits `secret` lines in the operator's files. Comments and all other lines stay as they are.

use crate::cli::error::CliError;
use crate::cli::fmt;
use crate::diag::{Code, SourceId, Sources};
use crate::model::SecretSpec;
use crate::{layout, syntax};
use kdl::{KdlDocument, KdlEntry, KdlNode};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

const FROM_SEALED: &str = "from=\"sealed\"";

/// A change of a `secret` line.
#[derive(Debug, Clone, Copy)]
pub(super) enum LineEdit {
    /// The sealed file becomes its source.
    Seal,
    /// It gets `previous from="sealed"`.
    AddPrevious,
}

/// A file with its texts before and after the edits.
struct EditedFile {
    before: String,
    after: String,
}

/// Edits that are not written yet, by file.
#[derive(Default)]
pub(super) struct EditedDeclarations(BTreeMap<PathBuf, EditedFile>);

impl EditedDeclarations {
    /// Edits the line of a secret in memory.
    pub(super) fn edit(&mut self, spec: &SecretSpec, sources: &Sources, edit: LineEdit) -> Result<(), CliError> {
        let path = Path::new(sources.name(spec.name.span.source));
        let failed = |why: &dyn std::fmt::Display| {
            CliError::new(format!("the secret `{}` in {} can't be edited: {why}", spec.name, path.display()))
        };
        let (before, text) = match self.0.remove(path) {
            Some(EditedFile { before, after }) => (before, after),
            None => std::fs::read_to_string(path).map(|text| (text.clone(), text)).map_err(|cause| failed(&cause))?,
        };
        let after = edited(&text, spec.name.as_str(), edit).ok_or_else(|| failed(&"its line has an unusual form"))?;
        self.0.insert(path.to_owned(), EditedFile { before, after });
        Ok(())
    }

    /// The names of the files, as a list for people.
    pub(super) fn files(&self) -> String {
        self.0.keys().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
    }

    /// Writes the new texts.
    pub(super) fn write(&self) -> Result<(), CliError> {
        self.0.iter().try_for_each(|(path, file)| replace(path, &file.after))
    }

    /// Writes the old texts.
    pub(super) fn undo(&self) -> Result<(), CliError> {
        self.0.iter().try_for_each(|(path, file)| replace(path, &file.before))
    }
}

/// Replaces the text of one of the operator's files. A link stays a link.
pub(super) fn replace(path: &Path, text: &str) -> Result<(), CliError> {
    let written = std::fs::canonicalize(path).and_then(|real| fmt::replace(&real, text));
    written.map_err(|cause| CliError::new(format!("{} can't be written: {cause}", path.display())))
}

/// The text with the edit. One that `esplan fmt` accepts stays so.
fn edited(text: &str, secret: &str, edit: LineEdit) -> Option<String> {
    let document = parse(text)?;
    let node = declaration(&document, secret)?;
    let mut replacements = match edit {
        LineEdit::Seal => sealed_source(text, node),
        LineEdit::AddPrevious => vec![previous_child(text, node)?],
    };
    let mut new_text = text.to_owned();
    while let Some((range, replacement)) = replacements.pop() {
        new_text.replace_range(range, &replacement);
    }
    let has_edit = |node: &KdlNode| match edit {
        LineEdit::Seal => node.get("from").and_then(|from| from.as_string()) == Some("sealed"),
        LineEdit::AddPrevious => node.children().is_some_and(|children| children.get("previous").is_some()),
    };
    declaration(&parse(&new_text)?, secret).filter(|node| has_edit(node))?;
    let canonical = |text: &str| layout::canonical("", text, SourceId(0)).ok();
    if canonical(text).as_deref() == Some(text) { canonical(&new_text) } else { Some(new_text) }
}

fn parse(text: &str) -> Option<KdlDocument> {
    syntax::parse("", text, SourceId(0), Code::Syntax).ok()
}

/// The node of a secret, at the top or in a section `secrets`.
fn declaration<'a>(document: &'a KdlDocument, secret: &str) -> Option<&'a KdlNode> {
    let sections = document.nodes().iter().filter(|node| node.name().value() == "secrets");
    let mut nodes = document.nodes().iter().chain(sections.flat_map(KdlNode::iter_children));
    nodes.find(|node| node.name().value() == "secret" && node.get(0).and_then(|name| name.as_string()) == Some(secret))
}

fn range_of(entry: &KdlEntry) -> Range<usize> {
    entry.span().offset()..entry.span().offset() + entry.span().len()
}

/// Removes the arguments after the name, and changes `from`. In the order of the text.
fn sealed_source(text: &str, node: &KdlNode) -> Vec<(Range<usize>, String)> {
    let mut has_passed_name = false;
    let replacement = |entry: &KdlEntry| {
        let range = range_of(entry);
        match entry.name() {
            Some(name) => (name.value() == "from").then(|| (range, FROM_SEALED.to_owned())),
            None if std::mem::replace(&mut has_passed_name, true) => {
                let before_blanks = text.get(..range.start)?.trim_end_matches([' ', '\t']).len();
                Some((before_blanks..range.end, String::new()))
            }
            None => None,
        }
    };
    node.entries().iter().filter_map(replacement).collect()
}

/// Adds the child, with a block unless the node has one.
fn previous_child(text: &str, node: &KdlNode) -> Option<(Range<usize>, String)> {
    let end = range_of(node.entries().last()?).end;
    if node.children().is_none() {
        return Some((end..end, format!(" {{ previous {FROM_SEALED}; }}")));
    }
    let inside = end + text.get(end..)?.find('{')? + 1;
    Some((inside..inside, format!(" previous {FROM_SEALED};")))
}

#[cfg(test)]
mod tests {
    use super::{LineEdit, edited};

    #[test]
    fn only_the_source_of_the_named_secret_changes() {
        for (before, after) in [
            (r#"secret  "a" "é" from="file" // note"#, r#"secret  "a" from="sealed" // note"#),
            ("secret a from=command pass show a passphrase=b", r#"secret a from="sealed" passphrase=b"#),
            (
                "\u{feff}secrets {\r\n\tsecret \"b\" \"a\" from=\"env\"\r\n\tsecret \"a\" \"b\" from=\"env\"\r\n}",
                "\u{feff}secrets {\r\n\tsecret \"b\" \"a\" from=\"env\"\r\n\tsecret \"a\" from=\"sealed\"\r\n}",
            ),
            (
                "/-secret a x from=env\nsecret a \\\n  x from=env",
                "/-secret a x from=env\nsecret a \\\n from=\"sealed\"",
            ),
        ] {
            assert_eq!(edited(before, "a", LineEdit::Seal).as_deref(), Some(after));
        }
    }

    #[test]
    fn previous_goes_into_a_new_or_an_emptied_block() {
        for (before, after) in [
            ("secret  a from=sealed // note", r#"secret  a from=sealed { previous from="sealed"; } // note"#),
            ("secret  a from=sealed { }", r#"secret  a from=sealed { previous from="sealed"; }"#),
        ] {
            assert_eq!(edited(before, "a", LineEdit::AddPrevious).as_deref(), Some(after));
        }
    }
}
