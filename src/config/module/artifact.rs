//! `artifact` and `plugins`: where the software comes from.

use super::kinds::{negated, only_expr, only_template, sentence};
use super::names;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::report::duplicate;
use crate::config::read::{Kind, Node, Part, arg, child, flag, kinds_of, map, node, older, parts, prop, span, text};
use crate::diag::Span;
use crate::primitives::Processor;
use indexmap::IndexMap;

node! {
    /// The sources of software.
    #[derive(Debug, Clone)]
    pub struct Artifact in Scope {
        /// `esplan lock` tries them in order.
        sources: Vec<ArtifactSource> = sources(names::SOURCE),
        /// A file or folder that some sources have. Templates see it in `contains` or in `lacks`.
        parts: Vec<SoftwarePart> = child("part", SoftwarePart::parts()).unique("the part", "keep one of them").many(),
        /// How else to get the software. It is printed when no source delivers it.
        help: Option<String> = child("help", sentence()).optional(),
        /// Place in the module's file.
        span: Span = span(),
    }
}

node! {
    /// A part of the software.
    #[derive(Debug, Clone)]
    pub struct SoftwarePart in Scope {
        /// Its path in the software's folder.
        path: String = arg("PATH", relative_path()).called("a path").needed(),
        /// What users miss without it. `lock`, plans and `status` report that.
        gives: Option<String> = prop("gives", text()).optional("nothing is reported"),
    }
}

fn relative_path() -> Kind<String, Scope> {
    text().restricted("a path below the software's folder", "write it like \"modules/reindex\"", |path| {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-+".contains(c);
        path.split('/').all(|step| !matches!(step, "" | "." | "..") && step.chars().all(is_plain))
    })
}

/// Adds the names that tell which parts the software has. A module without parts may use them for something else.
pub(super) fn add_part_names(module: &Node<'_>, scope: &mut Scope) {
    let has_parts = |artifact: &Node<'_>| artifact.children().iter().any(|node| node.name() == "part");
    if module.children().iter().any(|node| node.name() == "artifact" && has_parts(node)) {
        for name in names::PARTS {
            scope.add_name((*name).to_owned());
        }
    }
}

node! {
    /// Plugins: assembled with the archive into one immutable folder.
    #[derive(Debug, Clone)]
    pub struct Plugins in Scope {
        /// Their folder, over `plugin.name` and `plugin.version`.
        into: Template = prop("into", only_template(names::PLUGIN)).needed(),
        /// What must hold for each plugin.
        accepts: Option<Expr> = accepted_plugins(),
        /// Their templates have `plugin.name` and `plugin.version`.
        sources: Vec<ArtifactSource> = sources(names::PLUGIN_SOURCE),
    }
}

fn accepted_plugins() -> Part<Option<Expr>, Scope> {
    let condition = prop("if", negated(names::PLUGIN)).needed();
    let condition = condition.about("The condition, over `version`, `plugin.name` and `plugin.version`.");
    let both = parts! {
        older = older("accepts", only_expr(names::PLUGIN)),
        /// Plugins that do not go with the software.
        newer = child("refuse", condition).optional(),
        => (older, newer)
    };
    both.and_then(|conditions, node, _| match conditions {
        (Some(Expr(older)), Some(Expr(newer))) => {
            node.cx.fail(duplicate("the condition", newer.span, older.span, "keep `refuse`"))
        }
        (older, newer) => Some(older.or(newer)),
    })
}

node! {
    /// One source of the software. All sources have the same layout.
    #[derive(Debug, Clone)]
    pub struct ArtifactSource(kind: Part<SourceKind, Scope>, known: &'static [&'static str]) in Scope {
        /// Its kind.
        kind: SourceKind = kind,
        /// The folder within the archive that holds the software; `*` is the only folder at its top.
        root: Option<Template> = prop("root", only_template(known)).optional("the top"),
        /// The folder that it becomes.
        into: Option<Template> = prop("into", only_template(known)).optional("the top"),
        /// Over `version` and `processor`: whether the source is tried.
        when: Option<Expr> = prop("when", only_expr(known)).optional("always"),
        /// What the software is, if its vendor did not release it so: "a build for tests". `lock`, plans and `status` say so.
        unofficial: Option<String> = prop("unofficial", text()).optional("the vendor's release"),
        /// Paths below `root` that hosts do not need.
        without: Vec<String> =
            child("without", arg("PATH", relative_path()).at_least_one().about("A file or folder.")).many().flatten(),
        /// Empty folders that the software needs, and that the source has lost. A service can't write into its software.
        folders: Vec<String> =
            child("folders", arg("PATH", relative_path()).at_least_one().about("A folder below `root`.")).many().flatten(),
        /// Replaces a text in a file, wherever it stands. It must be there. In a program both texts need the same length.
        replacements: Vec<SourceReplacement> = child("replace", SourceReplacement::parts(known)).many(),
        /// The source's own names of processors.
        processor_map: IndexMap<String, String> =
            child("processor-map", map("OURS", text()).about("The source's name.")).many().flatten(),
        /// Versions that the source numbers differently.
        version_map: IndexMap<String, String> =
            child("version-map", map("OURS", text()).about("The source's version.")).many().flatten(),
        /// Place in the module's file.
        span: Span = span(),
    }
}

node! {
    /// A text of a source's file, and the one that hosts get in its place.
    #[derive(Debug, Clone)]
    pub struct SourceReplacement(known: &'static [&'static str]) in Scope {
        /// The file, below `root`.
        file: String = arg("PATH", relative_path()).called("a path").needed(),
        /// The text of the source.
        old: Template = prop("text", only_template(known)).needed(),
        /// The text in its place.
        new: Template = prop("by", only_template(known)).needed(),
    }
}

impl ArtifactSource {
    /// What `processor` is in its templates.
    pub fn name_of(&self, processor: Processor) -> &str {
        let own = self.processor_map.iter().find(|(ours, _)| Processor::named(ours) == Some(processor));
        own.map_or(processor.as_str(), |(_, theirs)| theirs)
    }
}

/// The kinds of sources. All texts are templates over `version` and `processor` (and `plugin` for plugins).
#[derive(Debug, Clone)]
pub enum SourceKind {
    /// A file in the vendor folder (`--install DIR`) or the controller's `install/`.
    File {
        /// Its name.
        name: Template,
    },
    /// A download.
    Url {
        /// The address.
        url: Template,
        /// The checksum that the vendor publishes, in hexadecimal.
        sha512: Option<String>,
        /// The suffixes of the vendor's checksum files, separated by blanks.
        checksum: Option<String>,
        /// The address of a list of releases, which fills in each `*` of the address.
        listed_at: Option<Template>,
    },
    /// Packages of conda-forge, fetched by micromamba, mamba or conda and unpacked into one folder.
    Conda {
        /// `name=version`.
        packages: Vec<Template>,
    },
    /// Coordinates `group:name:version:type`, fetched by the `mvn` client.
    Maven {
        /// The coordinates; several are resolved together.
        coordinates: Vec<Template>,
        /// All runtime dependencies too; the jars are not unpacked.
        with_dependencies: bool,
    },
    /// Wheels, fetched by `pip download` and unpacked into one folder. The list has their dependencies, too.
    Pypi {
        /// `name==version`.
        requirements: Vec<Template>,
    },
    /// Debian packages, fetched by `apt-get download` and unpacked without root.
    Deb {
        /// `name` or `name=version`. The list has the dependencies that hosts may lack.
        packages: Vec<Template>,
    },
    /// Software that the host must already have. Its version is observed, not pinned.
    System {
        /// The program whose presence is required, an absolute path or a name in `PATH`.
        program: Template,
    },
}

/// The sources in a block. Their templates can use the `known` names.
fn sources(known: &'static [&'static str]) -> Part<Vec<ArtifactSource>, Scope> {
    let value = |placeholder, called| arg(placeholder, only_template(known)).called(called);
    let file = value("NAME", "the name of a file").needed().about("The file's name; `*` stands for a build number.");
    let url = parts! {
        /// Its address.
        url = value("URL", "an address").needed(),
        /// Its checksum.
        sha512 = prop("sha512", text()).optional("as `checksum` says"),
        /// The suffix of the vendor's checksum file, such as `.sha512` or `.sha256.txt`; of several, one must exist.
        /// Or the name of a list in the same folder, such as `sha256sums.txt`.
        checksum = prop("checksum", text()).optional("`.sha512` or `.sha1`, if the server has one"),
        /// The address of a list of releases in JSON. Its first address that fits is taken; `*` stands for a build number.
        listed_at = prop("listed-at", only_template(known)).optional("the address is complete"),
        => SourceKind::Url { url, sha512, checksum, listed_at }
    };
    let conda =
        value("PACKAGE", "a package").at_least_one().about("`name=version`. Name the dependencies that hosts lack.");
    let maven = parts! {
        /// `group:name:version`, and the packaging behind it.
        coordinates = value("COORDINATES", "coordinates").at_least_one(),
        /// Also their dependencies.
        with_dependencies = flag("with-dependencies"),
        => SourceKind::Maven { coordinates, with_dependencies }
    };
    let pypi =
        value("REQUIREMENT", "a requirement").at_least_one().about("`name==version`. Name its dependencies too.");
    let deb = value("PACKAGE", "the name of a package").at_least_one().about("Its name, or `NAME=VERSION`.");
    let system = value("PROGRAM", "a program").needed().about("Its path.");
    let source = |word, kind, about| child(word, ArtifactSource::parts(kind, known)).about(about);
    let kinds = vec![
        source(
            "file",
            file.map(|name| SourceKind::File { name }),
            "A vendor's download in `install/` on the controller.",
        ),
        source("url", url, "A download."),
        source(
            "conda",
            conda.map(|packages| SourceKind::Conda { packages }),
            "Packages of conda-forge, unpacked into one folder.",
        ),
        source("maven", maven, "Jars of a Maven repository."),
        source(
            "pypi",
            pypi.map(|requirements| SourceKind::Pypi { requirements }),
            "Python packages, as wheels, in one folder.",
        ),
        source(
            "deb",
            deb.map(|packages| SourceKind::Deb { packages }),
            "Debian packages, unpacked into one folder and not installed.",
        ),
        source(
            "system",
            system.map(|program| SourceKind::System { program }),
            "A program of the host. Its version is not pinned.",
        ),
    ];
    kinds_of("source", kinds).at_least_one("write a source into it, such as: file \"NAME-{{ version }}.tar.gz\"")
}
