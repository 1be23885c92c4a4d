//! The text of `cluster.lock`.

use super::{Lock, LockKey, Locked};
use crate::model::Contents;
use std::fmt::Write as _;

/// The first line. It explains the file to its readers.
const HEAD: &str =
    "// Which bytes each declared version is. Written by `esplan lock`; commit it with the cluster file.\n";

pub(super) fn lock(lock: &Lock) -> String {
    let mut text = HEAD.to_owned();
    // Earlier releases read format 1, so a lock keeps it while it says nothing more.
    let format = if lock.artifacts.iter().all(|(key, locked)| fits_format_1(key, locked)) { 1 } else { 2 };
    _ = writeln!(text, "lock format={format}");
    for (key, locked) in &lock.artifacts {
        artifact(&mut text, key, locked);
    }
    text
}

fn fits_format_1(key: &LockKey, locked: &Locked) -> bool {
    key.processor.is_default() && locked.unofficial.is_none() && locked.contents.is_none()
}

fn artifact(text: &mut String, key: &LockKey, locked: &Locked) {
    let plugin = key.plugin.as_ref().map_or_default(|plugin| format!(" plugin={}", quoted(plugin)));
    let (module, version) = (quoted(key.module.as_str()), quoted(key.version.as_str()));
    let processor =
        if key.processor.is_default() { String::new() } else { format!(" processor=\"{}\"", key.processor) };
    _ = writeln!(text, "artifact {module}{plugin} version={version}{processor} source={} {{", quoted(&locked.source));
    if let Some(build) = &locked.unofficial {
        _ = writeln!(text, "    unofficial {}", quoted(build));
    }
    let mut files: Vec<_> = locked.files.iter().collect();
    files.sort_by(|a, b| a.name.cmp(&b.name));
    for file in files {
        _ = writeln!(text, "    file {} sha256=\"{}\" size={}", quoted(&file.name), file.sha256, file.size);
    }
    if let Some(part) = &locked.bundle {
        let into = if part.into.is_empty() { String::new() } else { format!(" into={}", quoted(&part.into)) };
        _ = writeln!(text, "    bundle {} sha256=\"{}\" size={}{into}", quoted(&part.name), part.bundle, part.size);
    }
    if let Some(program) = &locked.system {
        _ = writeln!(text, "    system {}", quoted(program));
    }
    if let Some(found) = &locked.contents {
        contents(text, found);
    }
    text.push_str("}\n");
}

fn contents(text: &mut String, contents: &Contents) {
    if *contents == Contents::default() {
        return text.push_str("    contents\n");
    }
    text.push_str("    contents {\n");
    for (processor, glibc) in &contents.programs {
        let glibc = glibc.as_ref().map_or_default(|version| format!(" glibc={}", quoted(version.as_str())));
        _ = writeln!(text, "        programs \"{processor}\"{glibc}");
    }
    for (path, is_there) in &contents.parts {
        _ = writeln!(text, "        {} {}", if *is_there { "has" } else { "lacks" }, quoted(path));
    }
    text.push_str("    }\n");
}

/// A quoted KDL string, without the characters that KDL forbids even in escapes.
fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            c if c.is_control()
                || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}') =>
                {}
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}
