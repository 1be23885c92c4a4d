//! Reads `cluster.lock`. People merge it with version control, so every mistake is reported with its place.

use super::{Lock, LockKey, Locked, LockedFile};
use crate::diag::{Code, Diag, Diagnostics, SourceId, Span};
use crate::model::{Bundle, Contents, Digest, ModuleName, Processor, Version};
use crate::syntax;
use kdl::{KdlDocument, KdlEntry, KdlNode, KdlValue};

/// Largest file, in bytes: some hundred thousand artifacts.
const MAX_BYTES: usize = 32 << 20;

/// Most reported mistakes.
const MAX_MISTAKES: usize = 50;

/// The help for every mistake in this file.
const HELP: &str = "restore the file from version control, or delete it and run `esplan lock`";

pub(super) fn lock(text: &str, source: SourceId) -> (Option<Lock>, Diagnostics) {
    let mut reader = LockReader { source, mistakes: Diagnostics::new() };
    let lock = reader.read(text);
    (lock.filter(|_| reader.mistakes.is_empty()), reader.mistakes)
}

struct LockReader {
    source: SourceId,
    mistakes: Diagnostics,
}

impl LockReader {
    fn read(&mut self, text: &str) -> Option<Lock> {
        if text.len() > MAX_BYTES {
            self.bad(self.span(0, 0), "the lock file is larger than 32 MiB", "too large");
            return None;
        }
        let document = match syntax::parse("cluster.lock", text, self.source, Code::BadLock) {
            Ok(document) => document,
            Err(mistakes) => {
                for diag in mistakes {
                    self.mistakes.push(diag.help(HELP));
                }
                return None;
            }
        };
        self.head(&document);
        let mut lock = Lock::default();
        for node in document.nodes().iter().filter(|node| node.name().value() != "lock") {
            if node.name().value() != "artifact" {
                self.unexpected(node);
                continue;
            }
            let Some((key, locked)) = self.artifact(node) else { continue };
            if lock.artifacts.contains_key(&key) {
                self.bad(self.of(node), &format!("{key} is locked twice"), "again here");
            }
            lock.artifacts.insert(key, locked);
        }
        Some(lock)
    }

    fn head(&mut self, document: &KdlDocument) {
        let heads: Vec<_> = document.nodes().iter().filter(|node| node.name().value() == "lock").collect();
        let format = heads.first().and_then(|node| node.get("format")).and_then(KdlValue::as_integer);
        match (heads.as_slice(), format) {
            ([_], Some(1 | 2)) => {}
            ([node], _) => {
                let place = self.at(node, "format");
                self.bad(place, "this program can't read the format of the lock file", "expected format=1 or format=2");
            }
            ([], _) => self.bad(self.span(0, 0), "the line `lock format=1` is missing", "expected lock format=1"),
            ([_, second, ..], _) => self.bad(self.of(second), "`lock` is given twice", "again here"),
        }
    }

    fn artifact(&mut self, node: &KdlNode) -> Option<(LockKey, Locked)> {
        self.known(node, &["plugin", "version", "processor", "source"], 1);
        let module = self.argument(node).and_then(|text| self.checked(self.of(node), ModuleName::new(&text)));
        let place = self.at(node, "version");
        let version = self.text(node, "version").and_then(|text| self.checked(place, Version::parse(&text)));
        let plugin = if node.get("plugin").is_some() { Some(self.text(node, "plugin")?) } else { None };
        let source = self.text(node, "source");
        let processor = match node.get("processor") {
            Some(_) => self.text(node, "processor").and_then(|name| self.processor(self.at(node, "processor"), &name)),
            None => Some(Processor::default()),
        };
        let (mut files, mut bundle, mut system) = (Vec::new(), None, None);
        let (mut unofficial, mut contents) = (None, None);
        for child in node.children().map_or(&[][..], KdlDocument::nodes) {
            match child.name().value() {
                "file" => {
                    self.known(child, &["sha256", "size"], 1);
                    if let (Some(name), Some((sha256, size))) = (self.argument(child), self.content(child)) {
                        files.push(LockedFile { name, sha256, size });
                    }
                }
                "bundle" if bundle.is_none() => bundle = self.bundle(child),
                "system" if system.is_none() => {
                    self.known(child, &[], 1);
                    system = self.argument(child);
                }
                "unofficial" if unofficial.is_none() => {
                    self.known(child, &[], 1);
                    unofficial = self.argument(child);
                }
                "contents" if contents.is_none() => contents = Some(self.contents(child)),
                other => self.bad(self.of(child), &format!("`{other}` is not allowed here"), "not expected here"),
            }
        }
        let key = LockKey { module: module?, plugin, version: version?, processor: processor? };
        if bundle.is_some() == system.is_some() {
            let message = format!("{key} needs either a `bundle` or a `system` program");
            self.bad(self.of(node), &message, "expected one of them in its block");
        }
        Some((key, Locked { source: source?, files, bundle, system, unofficial, contents }))
    }

    fn contents(&mut self, node: &KdlNode) -> Contents {
        self.known(node, &[], 0);
        let mut contents = Contents::default();
        for child in node.children().map_or(&[][..], KdlDocument::nodes) {
            match child.name().value() {
                word @ ("has" | "lacks") => {
                    self.known(child, &[], 1);
                    contents.parts.extend(self.argument(child).map(|path| (path, word == "has")));
                }
                "programs" => contents.programs.extend(self.programs(child)),
                other => self.bad(self.of(child), &format!("`{other}` is not allowed here"), "not expected here"),
            }
        }
        contents
    }

    fn programs(&mut self, node: &KdlNode) -> Option<(Processor, Option<Version>)> {
        self.known(node, &["glibc"], 1);
        let name = self.argument(node)?;
        let processor = self.processor(self.of(node), &name)?;
        if node.get("glibc").is_none() {
            return Some((processor, None));
        }
        let glibc = self.text(node, "glibc")?;
        Some((processor, Some(self.checked(self.at(node, "glibc"), Version::parse(&glibc))?)))
    }

    fn processor(&mut self, place: Span, name: &str) -> Option<Processor> {
        let processor = Processor::named(name);
        if processor.is_none() {
            self.bad(place, &format!("`{name}` is not a processor"), "expected x86_64 or aarch64");
        }
        processor
    }

    fn bundle(&mut self, node: &KdlNode) -> Option<Bundle> {
        self.known(node, &["sha256", "size", "into"], 1);
        let name = self.argument(node)?;
        let into = if node.get("into").is_some() { self.text(node, "into")? } else { String::new() };
        // Both become part of a path on a host.
        let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '+');
        if name.is_empty() || name.starts_with('.') || !name.chars().all(plain) {
            let message = format!("`{name}` is not the name of a bundle");
            self.bad(self.of(node), &message, "expected letters, digits, '.', '-', '_' and '+'");
        }
        let step = |step: &str| !matches!(step, "" | "." | "..") && step.chars().all(plain);
        if !into.is_empty() && !into.split('/').all(step) {
            let place = self.at(node, "into");
            self.bad(place, &format!("`{into}` is not a folder below the software"), "expected a relative path");
        }
        let (bundle, size) = self.content(node)?;
        Some(Bundle { bundle, name, size, into })
    }

    fn content(&mut self, node: &KdlNode) -> Option<(Digest, u64)> {
        let place = self.at(node, "sha256");
        let sha256 = self.text(node, "sha256").and_then(|text| self.checked(place, Digest::parse(&text)));
        let size = node.get("size").and_then(KdlValue::as_integer).and_then(|size| u64::try_from(size).ok());
        if size.is_none() {
            self.bad(self.at(node, "size"), "`size` is missing, or not a number of bytes", "expected a whole number");
        }
        Some((sha256?, size?))
    }

    fn argument(&mut self, node: &KdlNode) -> Option<String> {
        let value = node.entries().iter().find(|entry| entry.name().is_none()).map(KdlEntry::value);
        self.string(node, value, "its name")
    }

    fn text(&mut self, node: &KdlNode, property: &str) -> Option<String> {
        self.string(node, node.get(property), &format!("`{property}`"))
    }

    fn string(&mut self, node: &KdlNode, value: Option<&KdlValue>, what: &str) -> Option<String> {
        let text = value.and_then(KdlValue::as_string);
        if text.is_none() {
            self.bad(self.of(node), &format!("{what} is missing, or not a text"), "expected a text");
        }
        text.map(str::to_owned)
    }

    fn checked<T>(&mut self, place: Span, value: Result<T, impl std::error::Error>) -> Option<T> {
        value.map_err(|error| self.bad(place, &error.to_string(), "not as this program wrote it")).ok()
    }

    /// Reports an unknown node: often the mark of a merge conflict.
    fn unexpected(&mut self, node: &KdlNode) {
        let name = node.name().value();
        if self.mistakes.len() < MAX_MISTAKES && ["<<<<", "====", ">>>>"].iter().any(|mark| name.starts_with(mark)) {
            let diag = Diag::at(Code::BadLock, self.of(node), "`cluster.lock` has a merge conflict").label("its mark");
            self.mistakes.push(diag.help("keep the artifacts of both sides, remove the marks, and run `esplan lock`"));
        } else {
            self.bad(self.of(node), &format!("`{name}` is not part of a lock file"), "expected `artifact`");
        }
    }

    /// Reports unknown and repeated properties, and more than `arguments` arguments.
    fn known(&mut self, node: &KdlNode, properties: &[&str], arguments: usize) {
        let mut seen = Vec::new();
        for entry in node.entries() {
            let name = entry.name().map(kdl::KdlIdentifier::value);
            let is_allowed = match name {
                None => seen.iter().filter(|seen| **seen == name).count() < arguments,
                Some(property) => properties.contains(&property) && !seen.contains(&name),
            };
            if !is_allowed {
                let span = self.span(entry.span().offset(), entry.span().len());
                let message = format!("`{}` is unknown here, or given twice", entry.to_string().trim());
                self.bad(span, &message, "not expected here");
            }
            seen.push(name);
        }
    }

    fn of(&self, node: &KdlNode) -> Span {
        self.span(node.name().span().offset(), node.name().span().len())
    }

    /// The place of a property, or of the node without that property.
    fn at(&self, node: &KdlNode, property: &str) -> Span {
        let entry = node.entries().iter().find(|entry| entry.name().is_some_and(|name| name.value() == property));
        entry.map_or_else(|| self.of(node), |entry| self.span(entry.span().offset(), entry.span().len()))
    }

    const fn span(&self, start: usize, len: usize) -> Span {
        Span { source: self.source, start, len }
    }

    fn bad(&mut self, span: Span, message: &str, label: &str) {
        if self.mistakes.len() < MAX_MISTAKES {
            self.mistakes.push(Diag::at(Code::BadLock, span, message).label(label).help(HELP));
        }
    }
}
