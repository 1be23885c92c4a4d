//! The parts of a module as sentences.

use super::super::words::{and, duration};
use super::long_expressions;
use crate::model::{
    AlertRule, ArtifactSource, Expr, FileFormat, HeartbeatOrigin, Hook, HttpMethod, Module, Name, NamedNodes, Param,
    ParamType, Phase, Phases, Probe, ProbeKind, ProbeOn, Repair, RequirementRow, ResourceEntries, Settled, SourceKind,
    Value, ValueProbe, Version,
};

/// An alert: its name, when it fires, and its message.
pub(super) fn alert(rule: &AlertRule) -> String {
    format!("{} ({}, after {}): {}", rule.name, rule.severity, duration(rule.holds_for), rule.says)
}

/// A type as a module writes it, with its limits.
pub(super) fn kind(kind: &ParamType) -> String {
    match kind {
        ParamType::Port => "port".to_owned(),
        ParamType::Size { .. } => "size".to_owned(),
        ParamType::Duration => "duration".to_owned(),
        ParamType::Path => "path".to_owned(),
        ParamType::Bool => "bool".to_owned(),
        ParamType::Int { min: Some(min), max: Some(max) } => format!("int, {min} to {max}"),
        ParamType::Int { min: Some(min), max: None } => format!("int, {min} or more"),
        ParamType::Int { min: None, max: Some(max) } => format!("int, at most {max}"),
        ParamType::Int { min: None, max: None } => "int".to_owned(),
        ParamType::Text => "text".to_owned(),
        ParamType::Enum(_) => "enum".to_owned(),
        ParamType::List(_) => "list".to_owned(),
        ParamType::Version => "version".to_owned(),
        ParamType::Map => "map".to_owned(),
        ParamType::Secret => "secret".to_owned(),
        ParamType::File => "file".to_owned(),
        ParamType::Files => "files".to_owned(),
        ParamType::Named(_) => "named".to_owned(),
    }
}

/// What a parameter is for, with the words that it takes.
pub(super) fn about(param: &Param) -> String {
    let words = match &param.kind {
        ParamType::Enum(words) => format!("one of {}", words.join(", ")),
        ParamType::List(words) if !words.is_empty() => format!("some of {}", words.join(", ")),
        ParamType::Named(nodes) => properties(nodes),
        _ => return param.doc.clone(),
    };
    if param.doc.is_empty() { words } else { format!("{}: {words}", param.doc) }
}

/// The properties of nodes with names. Those without which a node is not complete come without a default.
fn properties(nodes: &NamedNodes) -> String {
    let property = |(name, param): (&Name, &Param)| match &param.default {
        Some(value) => format!("{name}={}", shown(value)),
        None if param.optional => format!("{name}=… (optional)"),
        None => format!("{name}=…"),
    };
    let properties = nodes.props.iter().map(property);
    properties.chain(nodes.settings.then(|| "settings".to_owned())).collect::<Vec<_>>().join(", ")
}

pub(super) fn default(param: &Param) -> String {
    match &param.default {
        Some(value) => shown(value),
        None if param.optional => "optional".to_owned(),
        None => "required".to_owned(),
    }
}

/// A value as in `cluster.kdl`.
fn shown(value: &Value) -> String {
    match value {
        Value::Null => "#null".to_owned(),
        Value::Bool(truth) => format!("#{truth}"),
        Value::Int(number) => number.to_string(),
        Value::Float(number) => number.to_string(),
        Value::Size(bytes) => size(*bytes),
        Value::Duration(millis) => duration(std::time::Duration::from_millis(*millis)),
        Value::Text(text) => format!("\"{text}\""),
        Value::List(items) if items.is_empty() => "empty".to_owned(),
        Value::List(items) => items.iter().map(shown).collect::<Vec<_>>().join(" "),
        Value::Map(map) if map.is_empty() => "empty".to_owned(),
        Value::Map(map) => {
            map.iter().map(|(key, value)| format!("{key}={}", shown(value))).collect::<Vec<_>>().join(" ")
        }
        Value::Secret(secret) => format!("secret {}", secret.0),
    }
}

/// A size in the largest unit that it is a whole number of.
fn size(bytes: u64) -> String {
    let units = [(40, "t"), (30, "g"), (20, "m"), (10, "k")];
    let fits = |(shift, _): &(u32, &str)| bytes > 0 && bytes.trailing_zeros() >= *shift;
    units.into_iter().find(fits).map_or_else(|| bytes.to_string(), |(shift, unit)| format!("{}{unit}", bytes >> shift))
}

pub(super) fn requirement(row: &RequirementRow) -> String {
    let list = |versions: &[Version]| and(&versions.iter().map(ToString::to_string).collect::<Vec<_>>());
    match (row.supported.is_empty(), row.proven.is_empty()) {
        (false, false) => format!("{}; {} is proven by our tests", list(&row.supported), list(&row.proven)),
        (false, true) => list(&row.supported),
        (true, false) => format!("{}, proven by our tests", list(&row.proven)),
        (true, true) => "not at all".to_owned(),
    }
}

pub(super) fn source(source: &ArtifactSource) -> String {
    let mut text = match &source.kind {
        SourceKind::File { name } => format!("file {}", name.0.value),
        SourceKind::Url { url, .. } => format!("url {}", url.0.value),
        SourceKind::Conda { packages } => {
            let packages: Vec<&str> = packages.iter().map(|one| one.0.as_str()).collect();
            format!("conda {}", packages.join(" "))
        }
        SourceKind::Maven { coordinates, with_dependencies } => {
            let all: Vec<&str> = coordinates.iter().map(|one| one.0.as_str()).collect();
            let more = if *with_dependencies { ", with all that it depends on" } else { "" };
            format!("maven {}{more}", all.join(" "))
        }
        SourceKind::Pypi { requirements } => {
            let requirements: Vec<&str> = requirements.iter().map(|one| one.0.as_str()).collect();
            format!("pypi {}", requirements.join(" "))
        }
        SourceKind::Deb { packages } => {
            format!("deb {}", packages.iter().map(|one| one.0.value.as_str()).collect::<Vec<_>>().join(" "))
        }
        SourceKind::System { program } => format!("{}, which is already on the host", program.0.value),
    };
    text.extend(source.processor_map.iter().map(|(ours, theirs)| format!(", {theirs} for {ours}")));
    if let Some(when) = &source.when {
        text.push_str(", when ");
        text.push_str(&inline(when));
    }
    text
}

pub(super) fn syntax(module: &Module) -> &'static str {
    match module.free_config.as_ref().map(|free| free.format) {
        Some(FileFormat::Yaml) => " as YAML",
        Some(FileFormat::Properties) => " as properties",
        Some(FileFormat::Ini) => " as INI",
        Some(FileFormat::KeyValue) => " as keys and values",
        Some(FileFormat::Lines) => " as lines",
        None => "",
    }
}

/// A probe as a sentence: its condition in the module's words, or else its expression.
pub(super) fn probe(probe: &Probe) -> String {
    let instances = match probe.on {
        ProbeOn::SelfInstance if probe.of.is_none() => "this instance",
        ProbeOn::SelfInstance | ProbeOn::Any => "any instance",
        ProbeOn::Each => "each instance",
        ProbeOn::Latest => "the instance that became ready last",
        ProbeOn::All => "all instances together",
        ProbeOn::Leader => "the leader",
    };
    let instances = probe.of.as_ref().map_or_else(|| instances.to_owned(), |of| format!("{instances} of `{of}`"));
    let port = probe.port.as_ref().map_or_else(String::new, |port| format!(" ({port})"));
    let asked = match &probe.kind {
        ProbeKind::Http { method, path, .. } => format!("{} {}{port}", verb(*method), path.0.value),
        ProbeKind::Tcp { send: Some(text) } => format!("`{}` over TCP{port}", text.0.value.escape_debug()),
        ProbeKind::Tcp { send: None } => format!("a TCP connection{port}"),
        ProbeKind::Exec { command, .. } => {
            let words: Vec<&str> = command.iter().map(|word| word.0.as_str()).collect();
            format!("`{}` on the host", words.join(" "))
        }
        ProbeKind::Kafka(probe) => {
            let declared = probe.topics.as_ref().map(|_| "topics").or(probe.acls.as_ref().map(|_| "permissions"));
            let what = match (&probe.broker, declared) {
                (Some(broker), _) if broker.set.is_some() => "another configuration of the broker".to_owned(),
                (Some(_), _) => "the broker's configuration".to_owned(),
                (None, Some(declared)) if probe.change => format!("changes of {declared}"),
                (None, Some(declared)) => format!("what differs from the declared {declared}"),
                (None, None) if probe.elect => "the leaders that belong on it".to_owned(),
                (None, None) if probe.leftovers.is_some() => "throttles and registrations that are left".to_owned(),
                (None, None) if probe.moves.is_some() => "the partitions that must move".to_owned(),
                (None, None) => "the cluster's metadata".to_owned(),
            };
            format!("{what} by its own protocol{port}")
        }
    };
    let until = probe.until.as_ref().map_or_else(String::new, |until| format!(", until {}", inline(until)));
    let twice = if probe.twice { ", twice in a row" } else { "" };
    match &probe.doc {
        Some(doc) => format!("{doc} (asks {instances} for {asked}{twice})"),
        None => format!("asks {instances} for {asked}{until}{twice}"),
    }
}

/// What `heartbeats` in a gate asks for.
pub(super) const fn heartbeats(from: HeartbeatOrigin) -> &'static str {
    match from {
        HeartbeatOrigin::Host => "the heartbeats of its host arrive, unless they did not before the run",
        HeartbeatOrigin::All => "the heartbeats of all hosts arrive, except those that did not before the run",
    }
}

fn verb(method: HttpMethod) -> &'static str {
    match method {
        HttpMethod::Get => "GET",
        HttpMethod::Put => "PUT",
        HttpMethod::Post => "POST",
        HttpMethod::Patch => "PATCH",
        HttpMethod::Delete => "DELETE",
    }
}

pub(super) fn asked(ask: &ValueProbe) -> String {
    match &ask.probe.kind {
        ProbeKind::Http { method, path, .. } => format!(" (read by {} {})", verb(*method), path.0.value),
        _ => String::new(),
    }
}

pub(super) fn hook(hook: &Hook) -> String {
    let when = |when: &Option<Expr>| when.as_ref().map_or_else(String::new, |when| format!(", when {}", inline(when)));
    match hook {
        Hook::Set { setting, to, when: condition } => {
            format!("saves {setting} and sets it to {to}{}", when(condition))
        }
        Hook::Restore { setting } => format!("puts {setting} back as it was"),
        Hook::Call { probe: request, best_effort, tries, when: condition } => {
            let tries = if *tries > 1 { format!(", {tries} times at most") } else { String::new() };
            let effort = if *best_effort { "; a failure is only noted" } else { "" };
            format!("{}{tries}{}{effort}", probe(request), when(condition))
        }
    }
}

/// A condition about the version of the software, in words; `None` for any other condition.
pub(super) fn versions(condition: &Expr) -> Option<String> {
    let text = inline(condition);
    let version = |function: &str| text.strip_prefix(function)?.strip_prefix("(version, '")?.strip_suffix("')");
    let plain = |version: &&str| version.chars().all(|c| c.is_ascii_alphanumeric() || c == '.');
    let before = version("version_below").filter(plain).map(|version| format!("before {version}"));
    before.or_else(|| version("version_at_least").filter(plain).map(|version| format!("from {version} on")))
}

/// An expression on one line.
pub(super) fn inline(expr: &Expr) -> String {
    long_expressions::marked(expr.0.value.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// A phase of a change in a sentence.
pub(super) fn phase_of(phases: &Phases, phase: &Phase) -> String {
    let set = phase.set.iter().map(|(name, value)| format!("{name} is {}", value.0.value));
    let set: Vec<String> = set.chain(phase.replace.keys().map(|name| format!("{name} is replaced"))).collect();
    let what = if phases.begins.is_some() { "settings" } else { "versions" };
    let mut text = format!("a change of {what} has the phase \"{}\"", phase.name);
    if !set.is_empty() {
        text = format!("{text}, in which {}", and(&set));
    }
    if phase.no_return {
        text.push_str("; after it there is no way back");
    }
    if !phase.before.is_empty() {
        text.push_str("; before it these must hold:");
    }
    text
}

/// How voters join and leave.
pub(super) fn membership(module: &Module) -> Vec<&'static str> {
    let sentences = [
        (module.by_file, "the list of members is in their files: one joins or is removed at a time"),
        (!module.members.joins.is_empty(), "a new voter is added to the service before its first start, one at a time"),
        (!module.members.leaves.is_empty(), "a removed voter gives up its vote before its stop"),
    ];
    sentences.into_iter().filter(|(applies, _)| *applies).map(|(_, sentence)| sentence).collect()
}

/// What a setting must be after a rollout.
pub(super) fn settled(module: &Module, rule: &Settled) -> String {
    let setting = module.settings.get(&rule.setting);
    let read = setting.map_or_else(String::new, |setting| asked(&setting.read));
    match (setting.and_then(|setting| setting.entries.as_ref()), &rule.repair) {
        (Some(ResourceEntries::Declared(resource)), _) => {
            format!("keeps the declared {} in the service", resource.name)
        }
        (Some(ResourceEntries::Undeclared(resource)), _) => {
            format!("deletes the undeclared {} that es_cluster made", resource.name)
        }
        (Some(ResourceEntries::Retired(resource)), _) => {
            format!("deletes the earlier {} of clients, after these have changed", resource.name)
        }
        (None, repair) => {
            let repair = match repair {
                Repair::To(value) => value.to_string(),
                Repair::Worked(value) => inline(value),
            };
            let (name, expect) = (&rule.setting, inline(&rule.expect));
            format!("afterwards {name} must satisfy {expect}; otherwise it is set to {repair}{read}")
        }
    }
}
