//! Checksums that sources publish. They are compared in addition to our own sha256.

use super::ArtifactError;
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

/// The kinds of published checksums.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Algorithm {
    Sha1,
    Sha256,
    Sha512,
}

/// A checksum that a file must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PublishedChecksum {
    pub(super) algorithm: Algorithm,
    /// In lower case.
    pub(super) digits: String,
    /// Its file or address.
    pub(super) publisher: String,
}

impl Algorithm {
    /// The algorithm that the suffix of a checksum file names, such as `.sha512` or `.sha256.txt`; or a list, such as
    /// `sha256sums.txt`.
    pub(super) fn named_in(suffix: &str) -> Option<Self> {
        let is_named =
            |algorithm: &Self| suffix.split('.').any(|part| part.trim_end_matches("sums") == algorithm.name());
        [Self::Sha512, Self::Sha256, Self::Sha1].into_iter().find(is_named)
    }

    /// The suffix of a checksum file.
    pub(super) const fn extension(self) -> &'static str {
        match self {
            Self::Sha1 => ".sha1",
            Self::Sha256 => ".sha256",
            Self::Sha512 => ".sha512",
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Sha1 => "sha1",
            Self::Sha256 => "sha256",
            Self::Sha512 => "sha512",
        }
    }

    const fn digits(self) -> usize {
        match self {
            Self::Sha1 => 40,
            Self::Sha256 => 64,
            Self::Sha512 => 128,
        }
    }

    fn of(self, path: &Path) -> io::Result<String> {
        match self {
            Self::Sha1 => hash::<Sha1>(path),
            Self::Sha256 => hash::<Sha256>(path),
            Self::Sha512 => hash::<Sha512>(path),
        }
    }
}

fn hash<H: Digest>(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let mut hasher = H::new();
    let mut buffer = vec![0u8; 256 * 1024];
    loop {
        let count = file.read(&mut buffer)?;
        if count == 0 {
            break;
        }
        hasher.update(&buffer[..count]);
    }
    let mut text = String::new();
    for byte in hasher.finalize() {
        // Writing to a string does not fail.
        let _ = write!(text, "{byte:02x}");
    }
    Ok(text)
}

/// The checksum in a checksum file: its first word, with or without a name after it; or what follows `NAME:` or `NAME =`,
/// which may be written in groups of digits on several lines.
pub(super) fn published(text: &str, algorithm: Algorithm) -> Option<String> {
    let text = text.trim_start_matches('\u{feff}');
    let first = text.split_whitespace().next().map(str::to_owned);
    let after_name = text.split_once([':', '=']).map(|(_, digits)| digits.split_whitespace().collect());
    let is_checksum = |word: &String| word.len() == algorithm.digits() && word.bytes().all(|b| b.is_ascii_hexdigit());
    first.into_iter().chain(after_name).find(is_checksum).map(|word| word.to_ascii_lowercase())
}

/// The line of a file in a list that `sha256sum` has written.
pub(super) fn line_of<'a>(list: &'a str, file_name: &str) -> Option<&'a str> {
    list.lines().find(|line| line.split_whitespace().nth(1).map(|name| name.trim_start_matches('*')) == Some(file_name))
}

/// Compares a file with the checksum in the file `sums`, if that exists and has one.
pub(super) fn compare_with_file(path: &Path, sums: &Path, algorithm: Algorithm) -> Result<(), ArtifactError> {
    let Some(digits) = fs::read_to_string(sums).ok().and_then(|text| published(&text, algorithm)) else {
        return Ok(());
    };
    let published = PublishedChecksum { algorithm, digits, publisher: sums.display().to_string() };
    published.compare(path, &path.display().to_string())
}

impl PublishedChecksum {
    /// Compares the file at `path`, which an error calls `name`.
    pub(super) fn compare(&self, path: &Path, name: &str) -> Result<(), ArtifactError> {
        let found = self.algorithm.of(path).map_err(ArtifactError::disk("read", path))?;
        if found == self.digits {
            return Ok(());
        }
        Err(ArtifactError::Checksum {
            file: name.to_owned(),
            algorithm: self.algorithm.name(),
            found,
            published: self.digits.clone(),
            publisher: self.publisher.clone(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Algorithm, line_of, published};

    #[test]
    fn a_list_gives_the_line_of_exactly_this_file() {
        let list = "01  a.tgz.sig\n02  data.tgz\n03 *a.tgz\n";
        assert_eq!(line_of(list, "a.tgz"), Some("03 *a.tgz"));
        assert_eq!(line_of(list, "b.tgz"), None);
        assert_eq!(Algorithm::named_in("sha256sums.txt"), Some(Algorithm::Sha256));
    }

    #[test]
    fn a_checksum_is_read_in_every_form_that_publishers_write() {
        let digits = "0123456789ABCDEF".repeat(8);
        let groups: Vec<&str> = (0..16).map(|at| &digits[at * 8..at * 8 + 8]).collect();
        let grouped = format!("a.tgz: {}\n           {}\n", groups[..8].join(" "), groups[8..].join(" "));
        let texts = [
            digits.clone(),
            format!("\u{feff}{digits}\r\n"),
            format!("{digits}  a.tgz\n"),
            grouped,
            format!("SHA512 (a.tgz) = {digits}\n"),
        ];
        for text in texts {
            assert_eq!(published(&text, Algorithm::Sha512), Some(digits.to_lowercase()), "{text}");
        }
        for text in ["", "not found", &digits[..127], &format!("a.tgz: {digits}0")] {
            assert_eq!(published(text, Algorithm::Sha512), None, "{text}");
        }
    }
}
