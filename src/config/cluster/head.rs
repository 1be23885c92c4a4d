//! The sections of `cluster.kdl` that need no module: the cluster itself, versions, rollout, secrets.

use super::ssh::ssh;
use crate::config::body::Body;
use crate::config::grammar::FILE;
use crate::config::reader::Node;
use crate::config::report::{duplicate, no_module, shown};
use crate::config::scalars::{LoginName, Path};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::model::{
    CanaryScope, ModuleName, Name, OnFailure, Rollout, SecretSource, SecretSpec, Share, SshOptions, SupervisorKind,
    Version, VersionSpec,
};
use indexmap::IndexMap;
use std::time::Duration;

/// The prefix, unless the file sets one.
const DEFAULT_PREFIX: &str = "/opt/es_cluster";

/// The section `cluster`.
#[derive(Debug)]
pub(crate) struct ClusterSection {
    pub(crate) name: Option<Spanned<Name>>,
    pub(crate) prefix: String,
    pub(crate) user: Option<String>,
    pub(crate) supervisor: Option<Spanned<Name>>,
    pub(crate) boot: bool,
    pub(crate) ssh: SshOptions,
    pub(crate) allow: Vec<Spanned<String>>,
}

pub(crate) fn head(node: &Node<'_>) -> ClusterSection {
    let name = node.arg_as::<Name>("the cluster's name");
    let before = node.cx.count();
    let mut body = node.body();
    let strangers = node.cx.count() > before;
    let single = |child: Option<Node<'_>>, what: &str| {
        let child = child?;
        let value = child.arg::<Path>(0, what);
        child.finish();
        value.map(|value| value.value.0)
    };
    let prefix = single(body.one("prefix"), "a folder").unwrap_or_else(|| DEFAULT_PREFIX.to_owned());
    let user = body.one("user").and_then(|child| {
        let value = child.arg::<LoginName>(0, "a login name");
        child.finish();
        value.map(|value| value.value.0)
    });
    let mut boot = None;
    let supervisor = match body.one("supervisor") {
        Some(child) => {
            boot = child.prop::<bool>("boot").map(|boot| boot.value);
            let value = child.arg::<Name>(0, "the module that supervises processes");
            child.finish();
            value
        }
        // An unknown name may be a misspelt `supervisor`.
        None if strangers => None,
        None => Name::new("supervisord").ok().map(|name| Spanned::new(name, node.name_span())),
    };
    // With systemd, es_cluster writes units anyway. So `boot` is on by default.
    let is_systemd = |name: &Spanned<Name>| SupervisorKind::of_module(name.as_str()) == SupervisorKind::Systemd;
    let boot = boot.unwrap_or_else(|| supervisor.as_ref().is_some_and(is_systemd));
    let mut allow = Vec::new();
    if let Some(child) = body.one("allow") {
        allow = child.args::<String>(0, "the name of a requirement");
        if child.arg_count() == 0 {
            child.arg::<String>(0, "the name of a requirement");
        }
        child.finish();
    }
    let ssh = body.one("ssh").map(|child| ssh(&child)).unwrap_or_default();
    node.finish();
    ClusterSection { name, prefix, user, supervisor, boot, ssh, allow }
}

/// The section `versions`. Every name must be an existing module. The flag is true if every line was understood.
pub(crate) fn versions(sections: &[Node<'_>], modules: &[&str]) -> (IndexMap<ModuleName, VersionSpec>, bool) {
    let mut whole = true;
    let mut versions: IndexMap<ModuleName, VersionSpec> = IndexMap::new();
    let mut places: IndexMap<String, Span> = IndexMap::new();
    for child in sections.iter().flat_map(Node::children) {
        if let Some(first) = places.get(child.name()) {
            let what = format!("the version of `{}`", child.name());
            child.cx.report(duplicate(&what, child.span(), *first, "keep one of them"));
            continue;
        }
        places.insert(child.name().to_owned(), child.span());
        let version = child.arg::<Version>(0, "a version");
        let continues = child.prop::<ModuleName>("continues");
        let mut plugins: IndexMap<String, Spanned<Version>> = IndexMap::new();
        let mut body = child.body();
        for plugin in body.many("plugin") {
            let name = plugin.arg_as::<Name>("the plugin's name");
            let version = plugin.arg::<Version>(1, "the plugin's version");
            plugin.finish();
            let (Some(name), Some(version)) = (name, version) else { continue };
            if let Some(first) = plugins.get(name.as_str()) {
                let what = format!("the plugin `{name}`");
                child.cx.report(duplicate(&what, version.span, first.span, "keep one of them"));
                continue;
            }
            plugins.insert(name.as_str().to_owned(), version);
        }
        child.finish();
        if modules.is_empty() {
            continue;
        }
        if !modules.contains(&child.name()) {
            child.cx.report(no_module(child.name(), child.name_span(), modules));
            whole = false;
            continue;
        }
        match (ModuleName::new(child.name()), version) {
            (Ok(module), Some(version)) => {
                versions.insert(module, VersionSpec { version, plugins, continues });
            }
            _ => whole = false,
        }
    }
    sections.iter().for_each(Node::finish);
    (versions, whole)
}

/// The section `rollout`.
pub(crate) fn rollout(node: &Node<'_>) -> Rollout {
    let mut rollout = Rollout::default();
    let mut body = node.body();
    if let Some(child) = body.one("canary") {
        if let Some(count) = child.arg::<u32>(0, "the number of instances that go first") {
            rollout.canary = count.value;
        }
        if let Some(soak) = child.prop::<Duration>("soak") {
            rollout.soak = soak.value;
        }
        child.finish();
    }
    if let Some(child) = body.one("scope") {
        if let Some(scope) = child.choice(&[("role", CanaryScope::Role), ("host", CanaryScope::Host)]) {
            rollout.scope = scope;
        }
        child.finish();
    }
    if let Some(child) = body.one("batch") {
        if let Some(count) = child.arg::<Share>(0, "the number of instances at a time") {
            if count.value == Share::Count(0) {
                let diag = Diag::at(Code::WrongType, count.span, "`batch` can't be 0").label("expected 1 or more");
                node.cx.report(diag.help("with 0 a rollout would never end"));
            } else {
                rollout.batch = count.value;
            }
        }
        child.finish();
    }
    if let Some(child) = body.one("on-failure") {
        let choices = [("rollback", OnFailure::Rollback), ("stop", OnFailure::Stop)];
        if let Some(on_failure) = child.choice(&choices) {
            rollout.on_failure = on_failure;
        }
        child.finish();
    }
    node.finish();
    rollout
}

/// The nodes `secret`, at the top of the file or in sections `secrets`.
pub(crate) fn secrets(alone: Vec<Node<'_>>, sections: &[Node<'_>]) -> IndexMap<String, SecretSpec> {
    let mut secrets: IndexMap<String, SecretSpec> = IndexMap::new();
    for child in alone.into_iter().chain(sections.iter().flat_map(|node| node.body().rest())) {
        let name = child.arg_as::<Name>("the secret's name");
        let from = child.need_prop::<String>("from");
        let words = child.args::<String>(1, "the source of a secret");
        let previous = child.body().one("previous").and_then(|node| {
            let (from, words) = (node.need_prop::<String>("from"), node.args::<String>(0, "the source of a secret"));
            node.finish();
            secret_source(&node, &from?, words)
        });
        child.finish();
        let (Some(name), Some(from)) = (name, from) else { continue };
        let Some(source) = secret_source(&child, &from, words) else { continue };
        if let Some(first) = secrets.get(name.as_str()) {
            let what = format!("the secret `{name}`");
            child.cx.report(duplicate(&what, name.span, first.name.span, "give one of them another name"));
            continue;
        }
        let text = name.as_str().to_owned();
        secrets.insert(text.clone(), SecretSpec { name: Spanned::new(text, name.span), source, previous });
    }
    sections.iter().for_each(Node::finish);
    secrets
}

fn secret_source(node: &Node<'_>, from: &Spanned<String>, words: Vec<Spanned<String>>) -> Option<SecretSource> {
    let mut words: Vec<String> = words.into_iter().map(|word| word.value).collect();
    let example = match from.as_str() {
        "env" => "secret \"name\" from=\"env\" \"VARIABLE\"",
        "file" => "secret \"name\" from=\"file\" \"/path/of/file\"",
        "command" => "secret \"name\" from=\"command\" \"pass\" \"show\" \"name\"",
        other => {
            let message = format!("`from` can't be \"{}\"", shown(other));
            let diag = Diag::at(Code::WrongType, from.span, message).label("expected one of env, file, command");
            node.cx.report(match crate::diag::nearest(other, ["env", "file", "command"]) {
                Some(near) => diag.help(format!("did you mean \"{near}\"?")),
                None => diag.help("for any other store, use a program that prints the value: from=\"command\""),
            });
            return None;
        }
    };
    if words.is_empty() || (from.as_str() != "command" && words.len() > 1) {
        let what = match from.as_str() {
            "env" => "the name of one variable",
            "file" => "the path of one file",
            _ => "the words of a command",
        };
        let message = format!("a secret from=\"{}\" needs {what}", from.value);
        let diag = Diag::at(Code::Missing, node.span(), message).label(format!("expected {what}"));
        node.cx.report(diag.help(format!("write {example}")));
        return None;
    }
    Some(match from.as_str() {
        "env" => SecretSource::Env(words.swap_remove(0)),
        "file" => SecretSource::File(words.swap_remove(0)),
        _ => SecretSource::Command(words),
    })
}

/// The nodes at the top of the file, by name.
pub(crate) fn sections(nodes: Vec<Node<'_>>) -> Body<'_> {
    Body::new(nodes, &FILE, "at the top of the file")
}

/// The mistake of a missing section.
pub(crate) fn no_section(path: &str, name: &str) -> Diag {
    let example = match name {
        "cluster" => "cluster \"logs\" { … }",
        _ => "roles { … }",
    };
    Diag::nowhere(Code::Missing, format!("`{path}` has no node `{name}`"))
        .help(format!("add {example} at the top of the file"))
}
