//! The sources of a module, rendered for one version. All texts are checked, because they go into arguments of clients,
//! into XML and into paths.

use super::bundle::{BundleLayout, Replacement, inner_path};
use super::checksum::Algorithm;
use super::downloads::host_in;
use crate::expr;
use crate::model::{ArtifactSource, Processor, SourceKind, SourceReplacement, Template, Version};
use serde_json::json;
use std::fmt;

/// The values for the templates of a source.
#[derive(Debug, Clone, Copy)]
pub(super) struct RecipeSubject<'a> {
    /// The version of the module's software.
    pub(super) version: &'a Version,
    /// Name and version of a plugin, for its source.
    pub(super) plugin: Option<(&'a str, &'a Version)>,
    /// The processor of the hosts that it is for.
    pub(super) processor: Processor,
}

/// One source of one artifact, rendered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Recipe {
    pub(super) kind: RecipeKind,
    pub(super) layout: BundleLayout,
    /// The processor that a client is asked for. The default one where the texts alone say what is fetched.
    pub(super) processor: Processor,
    /// What the software is, if its vendor did not release it so.
    pub(super) unofficial: Option<String>,
}

/// The kind of a source, with checked texts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RecipeKind {
    File { name: String },
    Url(Download),
    Conda { packages: Vec<CondaPackage> },
    Maven { coordinates: Vec<Coordinate>, with_dependencies: bool },
    Pypi { requirements: Vec<String> },
    Deb { packages: Vec<String> },
    System { program: String },
}

/// A file of a vendor's site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Download {
    /// With `listed_at`, a pattern.
    pub(super) url: String,
    /// The address of a list of releases.
    pub(super) listed_at: Option<String>,
    pub(super) checksum: ChecksumSource,
}

/// Where the checksum of a download is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ChecksumSource {
    /// In the module.
    Sha512(String),
    /// In a file with one of these suffixes. One without a dot in front is the name of a list in the same folder.
    Beside(Vec<(String, Algorithm)>),
    /// The module does not say.
    IfPublished,
}

/// One version of a package of conda-forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CondaPackage {
    pub(super) name: String,
    pub(super) version: String,
}

/// Maven's name of an artifact.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Coordinate {
    pub(super) group: String,
    pub(super) name: String,
    pub(super) version: String,
    pub(super) extension: String,
    pub(super) classifier: Option<String>,
}

/// A source that can't be used.
#[derive(Debug, thiserror::Error)]
#[error("{text:?} {why}")]
pub struct BadSource {
    /// The rendered text, or the template when it could not be rendered.
    pub text: String,
    /// What is wrong.
    pub why: String,
}

fn bad(text: &str, why: impl Into<String>) -> BadSource {
    BadSource { text: text.to_owned(), why: why.into() }
}

impl Recipe {
    /// Renders a source; `None` when its `when` does not hold.
    pub(super) fn of(source: &ArtifactSource, subject: RecipeSubject<'_>) -> Result<Option<Self>, BadSource> {
        let context = subject.context(source);
        if let Some(when) = &source.when {
            let text = when.0.value.as_str();
            if !expr::eval_bool(text, &context).map_err(|why| bad(text, why.to_string()))? {
                return Ok(None);
            }
        }
        let text = |template: &Template| {
            let source = template.0.value.as_str();
            expr::render(source, &context).map_err(|why| bad(source, why.to_string()))
        };
        let place = |template: &Option<Template>| match template {
            None => Ok(String::new()),
            Some(template) => {
                let rendered = text(template)?;
                inner_path(&rendered).map_err(|why| bad(&rendered, why))
            }
        };
        let replacement = |SourceReplacement { file, old, new }: &SourceReplacement| {
            Ok(Replacement { file: file.clone(), old: text(old)?, new: text(new)? })
        };
        let mut layout = BundleLayout {
            root: place(&source.root)?,
            into: place(&source.into)?,
            as_it_is: false,
            without: source.without.clone(),
            folders: source.folders.clone(),
            replacements: source.replacements.iter().map(replacement).collect::<Result<_, _>>()?,
        };
        let kind = match &source.kind {
            SourceKind::File { name } => RecipeKind::File { name: file_name(text(name)?)? },
            SourceKind::Url { url, sha512, checksum, listed_at } => RecipeKind::Url(Download {
                url: address(text(url)?)?,
                listed_at: listed_at.as_ref().map(|list| address(text(list)?)).transpose()?,
                checksum: ChecksumSource::parse(sha512.as_deref(), checksum.as_deref())?,
            }),
            SourceKind::Conda { packages } => {
                let parse = |template| CondaPackage::parse(&text(template)?);
                RecipeKind::Conda { packages: packages.iter().map(parse).collect::<Result<_, _>>()? }
            }
            SourceKind::Maven { coordinates, with_dependencies } => {
                let parse = |template| Coordinate::parse(&text(template)?);
                layout.as_it_is = *with_dependencies;
                let coordinates = coordinates.iter().map(parse).collect::<Result<_, _>>()?;
                RecipeKind::Maven { coordinates, with_dependencies: *with_dependencies }
            }
            SourceKind::Pypi { requirements } => {
                let parse = |template| pinned(text(template)?);
                RecipeKind::Pypi { requirements: requirements.iter().map(parse).collect::<Result<_, _>>()? }
            }
            SourceKind::Deb { packages } => {
                let parse = |template| package_name(text(template)?);
                RecipeKind::Deb { packages: packages.iter().map(parse).collect::<Result<_, _>>()? }
            }
            SourceKind::System { program } => RecipeKind::System { program: program_name(text(program)?)? },
        };
        let asks_for_processor =
            matches!(kind, RecipeKind::Conda { .. } | RecipeKind::Pypi { .. } | RecipeKind::Deb { .. });
        let processor = if asks_for_processor { subject.processor } else { Processor::default() };
        Ok(Some(Self { kind, layout, processor, unofficial: source.unofficial.clone() }))
    }

    /// The whole text of the source, if it always means the same bytes.
    pub(super) fn fixed(&self) -> Option<String> {
        match &self.kind {
            RecipeKind::Conda { .. } | RecipeKind::Pypi { .. } if !self.processor.is_default() => {
                Some(format!("{self} for {}", self.processor))
            }
            RecipeKind::Conda { .. } | RecipeKind::Maven { .. } | RecipeKind::Pypi { .. } => Some(self.to_string()),
            RecipeKind::Url(Download { checksum: ChecksumSource::Sha512(sum), .. }) => {
                Some(format!("{self} sha512={sum}"))
            }
            RecipeKind::File { .. } | RecipeKind::Url(_) | RecipeKind::Deb { .. } | RecipeKind::System { .. } => None,
        }
    }
}

impl RecipeSubject<'_> {
    /// `version`, `processor`, `plugin.name` and `plugin.version`. The artifact's own version goes through `version-map`.
    fn context(&self, source: &ArtifactSource) -> serde_json::Value {
        let processor = source.name_of(self.processor);
        let map = &source.version_map;
        let mapped = |version: &Version| {
            let same = |known: &&String| Version::parse(known).is_ok_and(|known| known == *version);
            let key = map.keys().find(|known| *known == version.as_str()).or_else(|| map.keys().find(same));
            key.and_then(|key| map.get(key)).cloned().unwrap_or_else(|| version.to_string())
        };
        match self.plugin {
            None => json!({ "version": mapped(self.version), "processor": processor }),
            Some((name, version)) => {
                let plugin = json!({ "name": name, "version": mapped(version) });
                json!({ "version": self.version.as_str(), "processor": processor, "plugin": plugin })
            }
        }
    }
}

impl fmt::Display for Recipe {
    /// One line with all parts of the source, as in `cluster.lock`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            RecipeKind::File { name } => write!(f, "file {name}")?,
            RecipeKind::Url(download) => write!(f, "url {}", download.url)?,
            RecipeKind::Conda { packages } => {
                f.write_str("conda")?;
                packages.iter().try_for_each(|package| write!(f, " {package}"))?;
            }
            RecipeKind::Maven { coordinates, with_dependencies } => {
                f.write_str("maven")?;
                coordinates.iter().try_for_each(|coordinate| write!(f, " {coordinate}"))?;
                f.write_str(if *with_dependencies { " with-dependencies" } else { "" })?;
            }
            RecipeKind::Pypi { requirements } => write!(f, "pypi {}", requirements.join(" "))?,
            RecipeKind::Deb { packages } => write!(f, "deb {}", packages.join(" "))?,
            RecipeKind::System { program } => write!(f, "system {program}")?,
        }
        for (key, value) in [("root", &self.layout.root), ("into", &self.layout.into)] {
            if !value.is_empty() {
                write!(f, " {key}={value}")?;
            }
        }
        for (key, paths) in [("without", &self.layout.without), ("folders", &self.layout.folders)] {
            if !paths.is_empty() {
                write!(f, " {key}={}", paths.join(","))?;
            }
        }
        let mut replacements = self.layout.replacements.iter();
        replacements.try_for_each(|Replacement { file, old, new }| write!(f, " replace={file}:{old}:{new}"))
    }
}

impl ChecksumSource {
    fn parse(sha512: Option<&str>, suffixes: Option<&str>) -> Result<Self, BadSource> {
        let file = |suffix: &str| {
            let is_plain = (suffix.starts_with('.') || suffix.contains("sums"))
                && suffix.chars().all(|c| c.is_ascii_alphanumeric() || c == '.');
            match Algorithm::named_in(suffix).filter(|_| is_plain) {
                Some(algorithm) => Ok((suffix.to_owned(), algorithm)),
                None => Err(bad(suffix, "is not a suffix with .sha512, .sha256 or .sha1 in it")),
            }
        };
        match (sha512, suffixes) {
            (None, None) => Ok(Self::IfPublished),
            (Some(digits), None) => hexadecimal(digits).map(Self::Sha512),
            (None, Some(suffixes)) => suffixes.split(' ').map(file).collect::<Result<_, _>>().map(Self::Beside),
            (Some(_), Some(suffixes)) => Err(bad(suffixes, "is a second checksum; keep `sha512` or `checksum`")),
        }
    }
}

impl CondaPackage {
    /// `name=version`, without a channel or a range.
    fn parse(text: &str) -> Result<Self, BadSource> {
        match text.split_once('=') {
            Some((name, version)) if is_word(name, "._-") && is_word(version, ".+_-") => {
                Ok(Self { name: name.to_owned(), version: version.to_owned() })
            }
            _ => Err(bad(text, "is not name=version")),
        }
    }
}

impl fmt::Display for CondaPackage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name, self.version)
    }
}

impl Coordinate {
    /// `group:name:version[:extension[:classifier]]`, exact.
    fn parse(text: &str) -> Result<Self, BadSource> {
        let plain = |part: &str| {
            !part.is_empty()
                && !part.starts_with('.')
                && part.chars().all(|c| c.is_ascii_alphanumeric() || "._-+".contains(c))
        };
        let parts: Vec<&str> = text.split(':').collect();
        if !(3..=5).contains(&parts.len()) || !parts.iter().all(|part| plain(part)) {
            return Err(bad(text, "is not group:name:version[:extension[:classifier]]"));
        }
        let moving = parts[2] == "LATEST" || parts[2] == "RELEASE" || parts[2].ends_with("-SNAPSHOT");
        if moving {
            return Err(bad(text, "has no fixed version"));
        }
        let part = |index: usize| parts.get(index).map(|part| (*part).to_owned());
        Ok(Self {
            group: parts[0].to_owned(),
            name: parts[1].to_owned(),
            version: parts[2].to_owned(),
            extension: part(3).unwrap_or_else(|| "jar".to_owned()),
            classifier: part(4),
        })
    }
}

impl fmt::Display for Coordinate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}:{}", self.group, self.name, self.version, self.extension)?;
        self.classifier.iter().try_for_each(|classifier| write!(f, ":{classifier}"))
    }
}

fn file_name(text: String) -> Result<String, BadSource> {
    let odd = |c: char| c.is_control() || c == '/' || c == '\\';
    if text.is_empty() || text.len() > 200 || text.starts_with('.') || text.chars().any(odd) {
        return Err(bad(&text, "is not the name of a file"));
    }
    Ok(text)
}

fn address(text: String) -> Result<String, BadSource> {
    let known = text.starts_with("https://") || text.starts_with("http://");
    if !known || text.len() > 2048 || text.chars().any(|c| c.is_control() || c.is_whitespace()) {
        return Err(bad(&text, "is not an http or https address"));
    }
    let authority = host_in(&text);
    if authority.is_empty() || authority.contains(['@', '*']) {
        return Err(bad(
            authority,
            "is not a host; an address must not have a user or a password, because cluster.lock keeps it",
        ));
    }
    Ok(text)
}

fn hexadecimal(text: &str) -> Result<String, BadSource> {
    if text.len() != 128 || !text.bytes().all(|b| b.is_ascii_hexdigit()) {
        return Err(bad(text, "is not a sha512, which has 128 hexadecimal digits"));
    }
    Ok(text.to_ascii_lowercase())
}

/// Letters, digits and the `more` characters, which do not come first.
fn is_word(text: &str, more: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || more.contains(c))
}

fn pinned(text: String) -> Result<String, BadSource> {
    match text.split_once("==") {
        Some((name, version)) if is_word(name, "._-") && is_word(version, ".+!-_") => Ok(text),
        _ => Err(bad(&text, "is not name==version")),
    }
}

fn package_name(text: String) -> Result<String, BadSource> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "+-.~:=".contains(c);
    // apt accepts the beginning of a version: `name=1.22.1-*` is any revision of the distribution.
    let named = text.strip_suffix('*').filter(|name| name.contains('=')).unwrap_or(&text);
    if !text.starts_with(|c: char| c.is_ascii_alphanumeric()) || text.len() > 200 || !named.chars().all(plain) {
        return Err(bad(&text, "is not a package, package=version or package=version*"));
    }
    Ok(text)
}

fn program_name(text: String) -> Result<String, BadSource> {
    if text.is_empty() || text.starts_with('-') || text.len() > 1024 || text.chars().any(char::is_control) {
        return Err(bad(&text, "is not a program"));
    }
    Ok(text)
}
