//! A mirror of the vendors' sites: it has `https://HOST/PATH` at `MIRROR/HOST/PATH`.

use super::client::without_passwords;
use std::fmt;

/// The address of a mirror. It may have a password, which is never shown.
#[derive(Clone, PartialEq, Eq)]
pub struct Mirror {
    /// Ends with one slash.
    base: String,
}

/// Why a text is not the address of a mirror.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadMirror {
    /// Another protocol, or no host.
    #[error("does not begin with https://HOST, http://HOST or file:///")]
    Beginning,
    /// No path can be appended.
    #[error("has a `?`, a `#` or a control character")]
    Character,
}

impl Mirror {
    /// Reads an address.
    pub fn parse(text: &str) -> Result<Self, BadMirror> {
        let has_host = |rest: &str| !rest.is_empty() && !rest.starts_with('/');
        let is_server = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).is_some_and(has_host);
        if !is_server && !text.starts_with("file:///") {
            return Err(BadMirror::Beginning);
        }
        if text.contains(|c: char| c.is_control() || c == '?' || c == '#') {
            return Err(BadMirror::Character);
        }
        let slash = if text.ends_with('/') { "" } else { "/" };
        Ok(Self { base: format!("{}{slash}", text.replace(' ', "%20")) })
    }

    /// The mirror's address of a vendor's file. `None` for plain http, which only a server of the operator's own uses.
    pub(super) fn address_of(&self, url: &str) -> Option<String> {
        url.strip_prefix("https://").map(|host_and_path| format!("{}{host_and_path}", self.base))
    }
}

impl fmt::Debug for Mirror {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&without_passwords(&self.base))
    }
}

#[cfg(test)]
mod tests {
    use super::{BadMirror, Mirror};

    #[test]
    fn host_and_path_follow_the_address_of_the_mirror() {
        for (mirror, expected) in [
            ("https://mirror.example", "https://mirror.example/vendor.example/a.tgz"),
            ("http://me:secret@mirror.example:81/x/", "http://me:secret@mirror.example:81/x/vendor.example/a.tgz"),
            ("file:///srv/our mirror", "file:///srv/our%20mirror/vendor.example/a.tgz"),
            ("file:///", "file:///vendor.example/a.tgz"),
        ] {
            let mirror = Mirror::parse(mirror).expect("a mirror");
            assert_eq!(mirror.address_of("https://vendor.example/a.tgz").as_deref(), Some(expected));
            assert_eq!(mirror.address_of("http://own.example/a.tgz"), None);
            assert!(!format!("{mirror:?}").contains("secret"));
        }
    }

    #[test]
    fn other_addresses_are_refused() {
        for text in ["", "/srv/mirror", "mirror.example", "ftp://mirror.example", "https://", "file://srv"] {
            assert_eq!(Mirror::parse(text), Err(BadMirror::Beginning), "{text}");
        }
        for text in ["https://mirror.example/?key=1", "https://mirror.example/\nupload-file = x"] {
            assert_eq!(Mirror::parse(text), Err(BadMirror::Character), "{text}");
        }
    }
}
