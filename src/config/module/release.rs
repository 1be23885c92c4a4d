//! What a release of es_cluster says about a module: the versions that its tests run, what it has fixed, and how a first
//! platform uses the module.

use super::kinds::{only_template, sentence};
use super::names;
use super::scope::Scope;
use super::texts::Template;
use crate::config::read::{Kind, arg, child, flag, name, node, one_of, prop, text, version};
use crate::primitives::{ModuleName, Name, Version};

node! {
    /// Notes of the release that a module's text comes from.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct ReleaseNotes in Scope {
        /// Versions that the tests of es_cluster run, the newest first.
        tested: Vec<Version> = child("tested", arg("VERSION", version()).several().about("A version.")).or_empty(),
        /// What was fixed in the module. Plans with an older pinned text show it.
        fixes: Vec<ModuleFix> = child("fixed", ModuleFix::parts()).many(),
        /// `esplan init` can use the module in a first platform.
        starter: Option<Starter> = child("starter", Starter::parts()).optional(),
        /// What `esplan init --secure` adds to the role of `starter`, beside the line `tls` of a module that has one.
        secure_starter: Option<SecureStarter> = child("secure-starter", SecureStarter::parts()).optional(),
    }
}

node! {
    /// A fault of an earlier text of the module.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ModuleFix in Scope {
        /// One sentence.
        text: String = sentence(),
        /// What the fault put at risk. Plans name such fixes first.
        concerns: Option<FixConcern> = prop("concerns", one_of(FixConcern::WORDS)).optional("neither"),
    }
}

/// What a fault put at risk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FixConcern {
    /// Data could be lost.
    Data,
    /// Access was open, or a secret exposed.
    Security,
}

impl FixConcern {
    const WORDS: &[(&str, Self)] = &[("data", Self::Data), ("security", Self::Security)];
}

node! {
    /// The module's role in a first platform.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct Starter in Scope {
        /// Another name for it in `--with`, such as that of a task.
        alias: Option<Name> = prop("alias", name()).optional("none"),
        /// Modules that it can't do without.
        with: Vec<ModuleName> = prop("with", modules_in_one_text()).or_empty("none"),
        /// A `part` that their software must not lack. `init --secure` passes over versions without it.
        part: Option<String> = prop("part", text()).optional("none"),
        /// It is there unless the services are named.
        usual: bool = flag("usual"),
        /// Lines of its role.
        lines: String = prop("lines", text()).or_empty("none"),
        /// Further lines of its role on sandbox hosts, which share one machine.
        sandbox: String = prop("sandbox", text()).or_empty("none"),
    }
}

node! {
    /// What gives every port of a first platform's service TLS and a login.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct SecureStarter in Scope {
        /// Lines of its role.
        lines: String = prop("lines", text()).or_empty("none"),
        /// Why its tested versions can't be secured.
        refuse: Option<String> = prop("refuse", text()).optional("they can"),
        /// Secrets that the lines name. Each gets a random value.
        passwords: Vec<Name> = child("passwords", arg("SECRET", name()).several().about("A secret's name.")).or_empty(),
        /// A plugin that it needs. The newest tested version is taken for which it can be had.
        plugins: Vec<StarterPlugin> = child("plugin", StarterPlugin::parts()).many(),
    }
}

node! {
    /// A plugin that secures a service.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct StarterPlugin in Scope {
        /// The plugin's name.
        name: Name = arg("NAME", name()).needed(),
        /// Its version, over the `version` of the software.
        version: Template = arg("VERSION", only_template(names::VERSION)).needed(),
        /// The `part` of software that contains it.
        bundled: Option<String> = prop("bundled", text()).optional("none does"),
        /// It does not secure, but gives that part to a build without it, of the versions that begin so. `init` says that.
        completes: Option<Version> = prop("completes", version()).optional("it secures"),
    }
}

fn modules_in_one_text() -> Kind<Vec<ModuleName>, Scope> {
    text().is("modules separated by blanks").and_then(|names, _, scope: &Scope| {
        let known = names.split_whitespace().filter(|name| scope.has_module(name, names.span));
        Some(known.filter_map(|name| ModuleName::new(name).ok()).collect())
    })
}
