//! YAML, as a tree of settings.

use super::{Scalar, Setting, SettingValue, Unreadable};
use granit_parser::{Event, Parser, ScalarStyle, ScanError, Span};
use std::collections::BTreeMap;

/// Limit of nodes in one file. Nodes that an alias repeats count each time: a small text can unfold to a very large
/// one.
const MOST_NODES: usize = 100_000;
/// Limit of nested blocks.
const DEEPEST: usize = 64;

/// The settings. Nested maps are flattened: the path of a setting has the names of its maps.
pub(super) fn parse(text: &str) -> Result<Vec<Setting>, Unreadable> {
    let events = Parser::new_from_str(text);
    let mut reader = YamlReader { events, anchors: BTreeMap::new(), nodes: 0, line: 1 };
    let mut settings = Vec::new();
    let Some(root) = reader.document()? else { return Ok(settings) };
    match root.value {
        YamlTree::Map(entries) => entries.into_iter().for_each(|entry| settle(entry, &mut Vec::new(), &mut settings)),
        _ => return Err(Unreadable { line: root.line, why: "expected names and values".to_owned() }),
    }
    Ok(settings)
}

/// A node with the line that it begins at.
#[derive(Debug, Clone)]
struct YamlNode {
    value: YamlTree,
    line: usize,
}

#[derive(Debug, Clone)]
enum YamlTree {
    Scalar(Scalar),
    List(Vec<YamlNode>),
    Map(Vec<(String, YamlNode)>),
}

/// Flattens nested maps.
fn settle((name, node): (String, YamlNode), outer: &mut Vec<String>, settings: &mut Vec<Setting>) {
    outer.push(name);
    match node.value {
        YamlTree::Map(entries) if !entries.is_empty() => {
            for entry in entries {
                settle(entry, outer, settings);
            }
        }
        _ => settings.push(Setting { path: outer.clone(), line: node.line, value: node.into_value() }),
    }
    outer.pop();
}

impl YamlNode {
    fn into_value(self) -> SettingValue {
        match self.value {
            YamlTree::Scalar(scalar) => SettingValue::Scalar(scalar),
            YamlTree::List(items) => SettingValue::List(items.into_iter().map(Self::into_value).collect()),
            YamlTree::Map(entries) => {
                SettingValue::Map(entries.into_iter().map(|(name, node)| (name, node.into_value())).collect())
            }
        }
    }

    /// How many nodes it is made of.
    fn count(&self) -> usize {
        match &self.value {
            YamlTree::Scalar(_) => 1,
            YamlTree::List(items) => 1 + items.iter().map(Self::count).sum::<usize>(),
            YamlTree::Map(entries) => 1 + entries.iter().map(|(_, node)| node.count()).sum::<usize>(),
        }
    }
}

struct YamlReader<'t, P: Iterator<Item = Result<(Event<'t>, Span), ScanError>>> {
    events: P,
    /// The nodes that aliases refer to, by the parser's number.
    anchors: BTreeMap<usize, YamlNode>,
    nodes: usize,
    /// The line of the last event.
    line: usize,
}

impl<'t, P: Iterator<Item = Result<(Event<'t>, Span), ScanError>>> YamlReader<'t, P> {
    /// The one document of a file; `None` when it is empty.
    fn document(&mut self) -> Result<Option<YamlNode>, Unreadable> {
        let mut root = None;
        while let Some(event) = self.next()? {
            match event {
                Event::StreamStart { .. }
                | Event::StreamEnd { .. }
                | Event::DocumentStart { .. }
                | Event::DocumentEnd { .. } => {}
                _ if root.is_some() => return Err(self.wrong("a second document begins here")),
                event => root = Some(self.node(event, 0)?),
            }
        }
        // The parser reads a file that only has comments as null.
        let nothing =
            |node: &YamlNode| matches!(&node.value, YamlTree::Scalar(scalar) if scalar.plain && scalar.text == "~");
        Ok(root.filter(|root| !nothing(root)))
    }

    fn next(&mut self) -> Result<Option<Event<'t>>, Unreadable> {
        let Some(event) = self.events.next() else { return Ok(None) };
        let (event, span) = event.map_err(|error| Unreadable { line: error.marker().line(), why: error.info() })?;
        self.line = span.start.line();
        Ok(Some(event))
    }

    fn wrong(&self, why: &str) -> Unreadable {
        Unreadable { line: self.line, why: why.to_owned() }
    }

    fn node(&mut self, event: Event<'t>, depth: usize) -> Result<YamlNode, Unreadable> {
        let line = self.line;
        self.nodes += 1;
        if self.nodes > MOST_NODES || depth > DEEPEST {
            return Err(self.wrong("the file is too large or too deeply nested for a configuration"));
        }
        let (value, anchor) = match event {
            Event::Scalar { value, style, anchor_id, tag, .. } => {
                let plain = matches!(style, ScalarStyle::Plain { .. }) && tag.is_none();
                (YamlTree::Scalar(Scalar { text: value.into_owned(), plain }), anchor_id)
            }
            Event::SequenceStart { anchor_id, .. } => (YamlTree::List(self.list(depth)?), anchor_id),
            Event::MappingStart { anchor_id, .. } => (YamlTree::Map(self.map(depth)?), anchor_id),
            Event::Alias { anchor_id, .. } => {
                let node = self.anchors.get(&anchor_id).cloned();
                let node = node.ok_or_else(|| self.wrong("an alias refers to a node that contains it"))?;
                self.nodes += node.count();
                return Ok(node);
            }
            _ => return Err(self.wrong("a value is missing")),
        };
        let node = YamlNode { value, line };
        if anchor != 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn list(&mut self, depth: usize) -> Result<Vec<YamlNode>, Unreadable> {
        let mut items = Vec::new();
        loop {
            match self.next()?.ok_or_else(|| self.wrong("a list has no end"))? {
                Event::SequenceEnd { .. } => return Ok(items),
                event => items.push(self.node(event, depth + 1)?),
            }
        }
    }

    fn map(&mut self, depth: usize) -> Result<Vec<(String, YamlNode)>, Unreadable> {
        let mut entries: Vec<(String, YamlNode)> = Vec::new();
        let mut merged = Vec::new();
        loop {
            let name = match self.next()?.ok_or_else(|| self.wrong("a map has no end"))? {
                Event::MappingEnd { .. } => break,
                event => self.node(event, depth + 1)?,
            };
            let YamlTree::Scalar(name) = name.value else { return Err(self.wrong("a name is a list or a map")) };
            let event = self.next()?.ok_or_else(|| self.wrong("a value is missing"))?;
            let node = self.node(event, depth + 1)?;
            if name.plain && name.text == "<<" {
                merged.push(node);
            } else if entries.iter().any(|(earlier, _)| *earlier == name.text) {
                return Err(Unreadable { line: node.line, why: format!("`{}` is set twice", name.text) });
            } else {
                entries.push((name.text, node));
            }
        }
        for node in merged {
            self.merge(node, &mut entries)?;
        }
        Ok(entries)
    }

    /// `<<: *anchor`: adds the entries that the map does not have itself.
    fn merge(&self, node: YamlNode, entries: &mut Vec<(String, YamlNode)>) -> Result<(), Unreadable> {
        match node.value {
            YamlTree::Map(all) => {
                for (name, node) in all {
                    if !entries.iter().any(|(earlier, _)| *earlier == name) {
                        entries.push((name, node));
                    }
                }
                Ok(())
            }
            YamlTree::List(all) => all.into_iter().try_for_each(|node| self.merge(node, entries)),
            YamlTree::Scalar(_) => Err(self.wrong("`<<` takes a map")),
        }
    }
}
