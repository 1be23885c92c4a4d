//! Snapshots: observations in a file, for a plan on a machine without access to the hosts. A snapshot may have been
//! edited by hand.

use super::{Inventory, UnchangedFiles, printable};
use crate::certificates::OpenedFiles;
use crate::model::{Digest, Name};
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

/// Version of the format.
const FORMAT: u32 = 1;

/// The observations of a cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Snapshot {
    format: u32,
    /// The cluster's name.
    pub cluster: Name,
    /// The marks of the declared secrets, by name. A plan needs them where the values are not known.
    pub secrets: BTreeMap<String, Digest>,
    /// The public facts of the users' own keys and PKCS #12 files, for the same purpose.
    #[serde(default, skip_serializing_if = "OpenedFiles::is_empty")]
    pub opened: OpenedFiles,
    /// The observations.
    pub inventory: Inventory,
    /// What the hosts did not send, because it was as declared.
    #[serde(default, skip_serializing_if = "UnchangedFiles::is_empty")]
    pub unchanged: UnchangedFiles,
}

/// Why a text can't be used as a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum BadSnapshot {
    /// It is not the JSON of a snapshot.
    #[error("it is not a snapshot: {0}")]
    NotASnapshot(String),
    /// Another version of this program made it.
    #[error("it has format {found}, but this program reads only format {FORMAT}")]
    OtherFormat {
        /// Its format.
        found: u32,
    },
    /// It was edited: observations have no control characters.
    #[error("it was changed by hand: {0:?} has a control character in it")]
    Unprintable(String),
}

/// The common part of all formats.
#[derive(Deserialize)]
struct SnapshotHead {
    format: u32,
}

impl Snapshot {
    /// A snapshot in the current format.
    pub fn new(cluster: Name, secrets: BTreeMap<String, Digest>, inventory: Inventory) -> Self {
        Self {
            format: FORMAT,
            cluster,
            secrets,
            opened: OpenedFiles::default(),
            inventory,
            unchanged: UnchangedFiles::default(),
        }
    }

    /// The same with the facts of the users' own keys.
    #[must_use]
    pub fn with_opened(self, opened: OpenedFiles) -> Self {
        Self { opened, ..self }
    }

    /// As JSON.
    pub fn to_json(&self) -> String {
        // It can't fail: the data has only text keys.
        serde_json::to_string(self).unwrap_or_default() + "\n"
    }

    /// Reads a snapshot.
    ///
    /// # Errors
    /// When the text is not a snapshot of this format, or has control characters.
    pub fn from_json(text: &str) -> Result<Self, BadSnapshot> {
        let snapshot: Self = serde_json::from_str(text).map_err(|error| explain(text, &error))?;
        if snapshot.format != FORMAT {
            return Err(BadSnapshot::OtherFormat { found: snapshot.format });
        }
        let mut reader = serde_json::Deserializer::from_str(text);
        match FirstUnprintable::default().deserialize(&mut reader).map_err(|error| explain(text, &error))? {
            Some(found) => Err(BadSnapshot::Unprintable(printable(&found, 60))),
            None => Ok(snapshot),
        }
    }
}

/// Why a text can't be read: another format explains it better than the first field that differs.
fn explain(text: &str, error: &serde_json::Error) -> BadSnapshot {
    match serde_json::from_str::<SnapshotHead>(text) {
        Ok(SnapshotHead { format }) if format != FORMAT => BadSnapshot::OtherFormat { found: format },
        _ => BadSnapshot::NotASnapshot(printable(&error.to_string(), 200)),
    }
}

/// Finds the first text with a control character while the JSON is read, and keeps nothing else: a snapshot can have a
/// hundred megabytes. The contents of files may have such characters, because `diff` makes them safe. The JSON reader
/// limits the depth of the recursion.
#[derive(Clone, Copy, Default)]
struct FirstUnprintable {
    in_content: bool,
}

impl FirstUnprintable {
    fn check(self, text: &str) -> Option<String> {
        (!self.in_content && text.chars().any(char::is_control)).then(|| text.to_owned())
    }
}

impl<'de> DeserializeSeed<'de> for FirstUnprintable {
    type Value = Option<String>;

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<Self::Value, D::Error> {
        reader.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for FirstUnprintable {
    type Value = Option<String>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(self.check(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some(item) = items.next_element_seed(self)? {
            found = found.or(item);
        }
        Ok(found)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some(Key(key)) = entries.next_key()? {
            let inside = entries.next_value_seed(Self { in_content: key == "content" })?;
            found = found.or_else(|| Self::default().check(&key)).or(inside);
        }
        Ok(found)
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_bool<E>(self, _: bool) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_i64<E>(self, _: i64) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_u64<E>(self, _: u64) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_f64<E>(self, _: f64) -> Result<Self::Value, E> {
        Ok(None)
    }
}

/// A key of an object, copied only if it has escapes.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

#[cfg(test)]
mod tests {
    use super::*;

    const WHOLE: &str = r#"{"format":1,"cluster":"logs","secrets":{},"inventory":{"hosts":{"node1":{"unseen":{"why":"WHY"}}},"services":{}}}"#;

    fn error(text: &str) -> String {
        Snapshot::from_json(text).expect_err("refused").to_string()
    }

    #[test]
    fn a_text_with_a_control_character_is_refused_wherever_it_stands() {
        assert!(Snapshot::from_json(WHOLE).is_ok());
        for (from, to) in
            [("WHY", r"\u001b[2J"), ("WHY", r"two\nlines"), ("node1", r"no\u0007de"), ("logs", "lo\u{9b}gs")]
        {
            let text = WHOLE.replace(from, to);
            assert!(Snapshot::from_json(&text).is_err(), "{text}");
        }
        assert!(error(&WHOLE.replace("WHY", r"\u001b[2J")).contains("changed by hand"));
    }

    #[test]
    fn the_text_of_a_file_has_lines() {
        let file = r#"{"content":"one\ntwo\t\n"}"#;
        let found = FirstUnprintable::default().deserialize(&mut serde_json::Deserializer::from_str(file));
        assert_eq!(found.expect("JSON"), None);
    }

    #[test]
    fn another_format_is_named_even_if_its_fields_differ() {
        assert!(error(r#"{"format":2,"other":[]}"#).contains("it has format 2"));
        assert!(error(&WHOLE.replace("\"format\":1", "\"format\":7")).contains("it has format 7"));
        assert!(error("{}").contains("not a snapshot"));
        assert!(error(&WHOLE[..40]).contains("not a snapshot"));
    }
}
