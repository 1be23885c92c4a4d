//! `host`: what an instance needs from its host.

use super::kinds::expr;
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Kind, Part, all, arg, child, flag, later, node, of, one_of, parts, prop, text, version};
use crate::diag::{Code, Diag};
use crate::primitives::{Version, is_name};

/// The interpreter of modules. `python` of `cluster` replaces it as the default of a parameter.
pub const USUAL_PYTHON: &str = "/usr/bin/python3";

node! {
    /// The requirements of an instance.
    #[derive(Debug, Clone, Default)]
    pub struct HostRequirements in Scope {
        /// The memory that it uses.
        "memory" {
            /// Bytes.
            memory: Option<Expr> = arg("EXPR", expr(&[])).needed().or_none(),
        }
        /// Space that must remain on the disk of the prefix after unpacking.
        "free-disk" {
            /// Bytes.
            free_disk: Option<Expr> = arg("EXPR", expr(&[])).needed().or_none(),
        }
        /// An interpreter of Python. If it is `/usr/bin/python3`, a cluster can `allow "command.python3"` to install it.
        pythons: Vec<PythonRule> = child("python", PythonRule::parts()).many(),
        /// All other requirements.
        needs: Vec<RequirementRule> = needs(),
    }
}

node! {
    /// A requirement, and when it applies.
    #[derive(Debug, Clone)]
    pub struct RequirementRule(kind: Part<RequirementKind, Scope>) in Scope {
        /// The requirement.
        kind: RequirementKind = kind,
        /// Whether the instance needs it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// A host without it causes a warning in place of a refusal.
        wish: bool = flag("wish"),
    }
}

node! {
    /// An interpreter of Python, and when it is needed.
    #[derive(Debug, Clone)]
    pub struct PythonRule in Scope {
        /// Its path.
        path: Expr = arg("EXPR", expr(&[])).needed(),
        /// Its oldest version.
        at_least: Option<Version> = prop("at-least", version()).optional("3.8"),
        /// Whether the instance needs it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
    }
}

impl PythonRule {
    /// The requirement for the interpreter at this path.
    pub fn kind(&self, path: String) -> Option<RequirementKind> {
        Some(RequirementKind::Python { path, at_least: Version::parse(self.oldest()).ok()? })
    }

    /// The oldest version that will do.
    pub fn oldest(&self) -> &str {
        self.at_least.as_ref().map_or("3.8", Version::as_str)
    }
}

fn needs() -> Part<Vec<RequirementRule>, Scope> {
    let many = |word, kind| child(word, RequirementRule::parts(kind)).many();
    let once = |word, kind| child(word, RequirementRule::parts(kind)).optional().map(Vec::from_iter);
    let sysctl = parts! {
        /// Its name.
        name = arg("NAME", safe_name("the name of a kernel setting")).needed(),
        /// Its smallest value.
        at_least = prop("at-least", of()).needed_unless("at-most"),
        /// Its largest value.
        at_most = prop("at-most", of()).optional("`at-least` is given"),
        => RequirementKind::Sysctl { name, at_least, at_most }
    };
    let open_files = prop("at-least", of()).needed().about("How many.").map(RequirementKind::OpenFiles);
    let swap = arg("WHAT", one_of(&[("off", ())])).needed().about("None.");
    let huge_pages = arg("WHAT", one_of(&[("not-always", ())])).needed();
    let huge_pages = huge_pages.about("Only for processes that ask for them, or never.");
    let command = parts! {
        /// Its name.
        name = arg("NAME", safe_name("the name of a program")).needed(),
        /// Its package. A cluster can `allow` to install it.
        package = prop("package", package_name()).optional("none"),
        => RequirementKind::Command { name, package }
    };
    all(vec![
        many("sysctl", sysctl).about("A kernel setting."),
        many("open-files", open_files)
            .about("The hard limit of open files. `limits nofile=` of the process needs it too."),
        once("locked-memory", later().map(|()| RequirementKind::LockedMemory))
            .about("The hard limit allows to lock all memory."),
        once("swap", swap.map(|()| RequirementKind::NoSwap)).about("Swap space."),
        once("huge-pages", huge_pages.map(|()| RequirementKind::NoHugePages)).about("Transparent huge pages."),
        many("command", command).about("A program in the path of the host."),
        once("raw-sockets", later().map(|()| RequirementKind::RawSockets)).about("The right to open raw sockets."),
    ])
    .flatten()
}

/// A name that no package manager reads as an option, or as a removal (`apt-get install NAME-`).
fn package_name() -> Kind<String, Scope> {
    text().and_then(|name, cx, _| {
        let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | '_' | '.');
        let begins = name.starts_with(|c: char| c.is_ascii_alphanumeric());
        if begins && name.len() <= 63 && name.chars().all(allowed) && !name.ends_with('-') {
            return Some(name.value);
        }
        let diag = Diag::at(Code::BadName, name.span, format!("`{name}` is not the name of a package"));
        cx.fail(diag.label("expected letters, digits, `+`, `.`, `-` and `_`, and no `-` at the end"))
    })
}

/// A name that is safe in a path, and in a waiver as `command.NAME`.
fn safe_name(what: &'static str) -> Kind<String, Scope> {
    text().and_then(move |name, cx, _| {
        if is_name(&format!("command.{name}")) && is_name(&name) && !name.contains("..") {
            return Some(name.value);
        }
        let diag = Diag::at(Code::BadName, name.span, format!("`{name}` is not {what}"));
        cx.fail(diag.label("expected lowercase letters, digits, `.`, `-` and `_`"))
    })
}

/// The kinds of requirements.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequirementKind {
    /// A kernel setting, at least or at most this.
    Sysctl {
        /// Its name, `vm.max_map_count`.
        name: String,
        /// The least value.
        at_least: Option<u64>,
        /// The largest value.
        at_most: Option<u64>,
    },
    /// The hard limit of open files is at least this.
    OpenFiles(u64),
    /// The hard limit allows to lock all memory.
    LockedMemory,
    /// Swap is off.
    NoSwap,
    /// Transparent huge pages are off, or only for processes that ask for them.
    NoHugePages,
    /// A program in the path.
    Command {
        /// Its name.
        name: String,
        /// Its package, if the module names one.
        package: Option<String>,
    },
    /// The right to open raw sockets.
    RawSockets,
    /// An interpreter of Python.
    Python {
        /// Its path.
        path: String,
        /// Its oldest version.
        at_least: Version,
    },
}

impl RequirementKind {
    /// The program that makes keys on hosts.
    pub fn openssl() -> Self {
        Self::command("openssl", Some("openssl"))
    }

    /// The program [`USUAL_PYTHON`].
    pub fn usual_python() -> Self {
        Self::command("python3", Some("python3"))
    }

    /// The programs that es_cluster itself runs on every host, and that a minimal installation may lack. `flock` takes the
    /// lock that a run needs before it can install anything.
    pub fn tools() -> [Self; 4] {
        let packages =
            [("tar", Some("tar")), ("find", Some("findutils")), ("xargs", Some("findutils")), ("flock", None)];
        packages.map(|(name, package)| Self::command(name, package))
    }

    fn command(name: &str, package: Option<&str>) -> Self {
        Self::Command { name: name.to_owned(), package: package.map(str::to_owned) }
    }

    /// The name by which it is reported and waived.
    pub fn name(&self) -> String {
        match self {
            Self::Sysctl { name, .. } => name.clone(),
            Self::OpenFiles(_) => "nofile".to_owned(),
            Self::LockedMemory => "memlock".to_owned(),
            Self::NoSwap => "swap".to_owned(),
            Self::NoHugePages => "huge-pages".to_owned(),
            Self::Command { name, .. } => format!("command.{name}"),
            Self::RawSockets => "raw-sockets".to_owned(),
            Self::Python { .. } => "python".to_owned(),
        }
    }

    /// The required state, in a few words.
    pub fn wants(&self) -> String {
        match self {
            Self::Sysctl { at_least: Some(least), .. } | Self::OpenFiles(least) => format!("at least {least}"),
            Self::Sysctl { at_most: Some(most), .. } => format!("at most {most}"),
            Self::Sysctl { .. } => "set".to_owned(),
            Self::LockedMemory => "unlimited".to_owned(),
            Self::NoSwap => "off".to_owned(),
            Self::NoHugePages => "madvise or never".to_owned(),
            Self::Command { .. } => "it in the path".to_owned(),
            Self::RawSockets => "allowed".to_owned(),
            Self::Python { at_least, .. } => format!("{at_least} or later"),
        }
    }

    /// The program that the requirement is about.
    pub fn program(&self) -> Option<&str> {
        match self {
            Self::Command { name, .. } => Some(name),
            _ => None,
        }
    }

    /// Whether `allow` can name it: es_cluster can set it up on a host.
    pub const fn can_be_allowed(&self) -> bool {
        matches!(self, Self::Sysctl { .. } | Self::Command { package: Some(_), .. })
    }
}
