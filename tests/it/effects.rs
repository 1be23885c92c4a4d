//! The effect of a change of each parameter of each shipped module: `fixtures/effects/`.

use crate::golden;
use crate::modules::{FOR_FLOW, FOR_METRICS, Golden, platform_of, shipped_modules};
use es_cluster::desired::{DesiredFile, DesiredJob, FilePlace, Instance, Platform};
use es_cluster::model::OnChange;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) const CLUSTER: &str = r#"
cluster "effects" { supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; kafka "2.1.1"; elasticsearch "6.7.0"; kibana "6.7.0"
    opensearch "2.19.4"; opensearch-dashboards "2.19.4"
    redis "6.2.14"; nginx "1.22.1"; libevent "2.1.12"; memcached "1.6.18"; curator "5.6.0"
    filebeat "6.7.0"; metricbeat "6.7.0"; heartbeat "6.7.0"; packetbeat "6.7.0"; elastalert "2.2.3"; sdc "3.7.2"
    elastalert-server "3.0.0-beta.0"
    prometheus "2.42.0"; alertmanager "0.25.0"; node-exporter "1.5.0"
    search-exporter "1.5.0"; redis-exporter "1.45.0"; nginx-exporter "0.11.0"
}
secret "word" from="env" "WORD"
secret "other" from="env" "OTHER"
hosts { "node[1-6]" address="10.0.0.[1-6]"; }
roles {
"#;

/// A part of [`CLUSTER`], and the same with a zone.
pub(crate) const HOSTS: &str = r#"address="10.0.0.[1-6]""#;
pub(crate) const ZONED_HOSTS: &str = r#"address="10.0.0.[1-6]" zone="a""#;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/effects")
}

/// The hosts of each module.
pub(crate) fn hosts_of(module: &str) -> &'static str {
    match module {
        // Only one instance of these may run.
        "elastalert-server" => "node1",
        // They have the ports of Elasticsearch and of Kibana.
        "opensearch" | "opensearch-dashboards" => "node[4-6]",
        _ => "node[1-3]",
    }
}

/// The parameters of another module without which some of this module's would have no effect.
fn needed_by(module: &str, other: &str) -> &'static str {
    match other {
        "kafka" if module.ends_with("beat") => {
            r#"keystore "/etc/kafka.jks"; ca "golden.pem"; broker-password "other"
            listener "encrypted" port=9094 protocol="ssl"; listener "login" port=9095 protocol="sasl-ssl""#
        }
        "curator" if module == "scheduler" => r#"delete-after 7; schedule "delete" every="1h""#,
        _ => "",
    }
}

/// The lines that a module for metrics needs; `None` for other modules. These change all roles, so each is declared alone.
fn lines_for_metrics(module: &str) -> Option<&'static str> {
    match module {
        "alertmanager" => Some(r#"webhook "ops" url="http://10.0.0.9/";"#),
        "search-exporter" => Some(r#"for-role "elasticsearch";"#),
        "redis-exporter" => Some(r#"for-role "redis";"#),
        "nginx-exporter" => Some(r#"for-role "nginx";"#),
        _ => FOR_METRICS.contains(&module).then_some(""),
    }
}

/// The file with the roles on which a parameter of the flow is tried; `None` for other modules.
fn roles_of_flow(module: &str, param: &str) -> Option<&'static str> {
    const OF_INDEX: [&str; 10] =
        ["index", "shards", "replicas", "refresh", "field", "keep", "fill", "keep-at-least", "warm-after", "python"];
    let needs_index = module == "shipper" && (param.starts_with("search-") || OF_INDEX.contains(&param));
    FOR_FLOW.contains(&module).then_some(if needs_index { "without-kafka.kdl" } else { "through-kafka.kdl" })
}

/// The platform with the roles of a file, in which this module has these parameters.
fn flow_platform(file: &str, module: &str, params: &str) -> Platform {
    let mut roles = fs::read_to_string(folder().join(file)).expect(file);
    for one in FOR_FLOW {
        roles = roles.replace(&format!("{{{one}}}"), if one == module { params } else { "" });
    }
    platform_of(&Golden(&format!("{CLUSTER}{roles}}}\n")), "golden.kdl")
}

/// The platform with every module: this one on all of its hosts, with these parameters, and each other one on a single host.
fn platform(known: &BTreeSet<String>, module: &str, params: &str) -> Platform {
    let mut text = CLUSTER.replace(HOSTS, ZONED_HOSTS);
    for one in known {
        let hosts = match hosts_of(one) {
            hosts if one == module => hosts,
            "node[4-6]" => "node4",
            _ => "node1",
        };
        if let Some(lines) = lines_for_metrics(one) {
            if one == module {
                _ = writeln!(text, "    {one} on=\"node1\" {{ {lines} {params} }}");
            }
            continue;
        }
        match one.as_str() {
            "jdk" | "libevent" | "systemd" => {}
            _ if FOR_FLOW.contains(&one.as_str()) => {}
            "supervisord" if one != module || params.is_empty() => {}
            _ if one == module => _ = writeln!(text, "    {one} on=\"{hosts}\" {{ {params} }}"),
            _ => _ = writeln!(text, "    {one} on=\"{hosts}\" {{ {} }}", needed_by(module, one)),
        }
    }
    text.push_str("}\n");
    if params.contains("tls ca=") {
        text.push_str("ca \"internal\" certificate=\"golden.pem\" key=\"ca-key\"\n");
        text.push_str("secret \"ca-key\" from=\"env\" \"CA_KEY\"\n");
    }
    platform_of(&Golden(&text), "golden.kdl")
}

fn place(file: &DesiredFile) -> &str {
    match &file.place {
        FilePlace::Generation(path) | FilePlace::Absolute(path) => path,
    }
}

/// What an instance has to do to take over a change, and the files that differ.
fn effect(before: &Instance, after: &Instance) -> Option<String> {
    let files = |one: &Instance| -> BTreeMap<String, (String, OnChange)> {
        one.files.iter().map(|file| (place(file).to_owned(), (file.content.to_string(), file.on_change))).collect()
    };
    let (old, new) = (files(before), files(after));
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let differ: Vec<&&String> = names.iter().filter(|name| old.get(**name) != new.get(**name)).collect();
    let reload = |name: &&&String| {
        [&old, &new]
            .iter()
            .filter_map(|files| files.get(**name as &String))
            .any(|(_, change)| *change == OnChange::Reload)
    };
    let live = after.module.live.iter().any(|live| {
        let value = |one: &Instance| one.context.eval(&live.value.0).expect("a value");
        value(before) != value(after)
    });
    let what = if before.restart_generation != after.restart_generation {
        "restart"
    } else if live {
        "live"
    } else if differ.iter().any(reload) {
        "reload"
    } else if differ.is_empty() {
        return (before.memory != after.memory).then(|| "memory".to_owned());
    } else {
        "nothing"
    };
    let names: Vec<&str> = differ.iter().map(|name| name.as_str()).collect();
    Some(format!("{what} ({})", names.join(", ")))
}

/// Whether two jobs would run the same command with the same files.
fn same_job(old: &DesiredJob, new: &DesiredJob) -> bool {
    let contents = |job: &DesiredJob| job.files.iter().map(|file| file.content.to_string()).collect::<Vec<_>>();
    let words = |job: &DesiredJob| (job.command.clone(), job.dry_run.clone(), job.env.clone());
    (old.to_string(), words(old), contents(old)) == (new.to_string(), words(new), contents(new))
}

/// Whether a part of a module names a parameter: with `-`, or with `_` as expressions do.
fn names(part: &str, param: &str) -> bool {
    let snake = param.replace('-', "_");
    part.split(|c: char| !(c.is_ascii_alphanumeric() || c == '-' || c == '_'))
        .any(|word| word == param || word == snake)
}

#[test]
fn each_parameter_has_the_effect_in_the_table() {
    let modules = shipped_modules();
    let known: BTreeSet<String> = modules.iter().map(|module| module.name.to_string()).collect();
    let cases = fs::read_to_string(folder().join("cases.json")).expect("the cases");
    let cases: BTreeMap<String, BTreeMap<String, String>> = serde_json::from_str(&cases).expect("the cases");
    let mut told = String::new();
    for (name, loaded) in known.iter().zip(&modules) {
        let params: BTreeSet<String> =
            loaded.params.keys().map(ToString::to_string).filter(|name| name != "for-role").collect();
        let here = cases.get(name).cloned().unwrap_or_default();
        assert_eq!(params, here.keys().cloned().collect(), "parameters of {name}, and those with a case");
        let mut unchanged = BTreeMap::new();
        for (param, value) in &here {
            let flow = roles_of_flow(name, param);
            let with = |params: &str| match flow {
                Some(file) => flow_platform(file, name, params),
                None => platform(&known, name, params),
            };
            let before = &*unchanged.entry(flow).or_insert_with(|| with(""));
            let after = with(&format!("{param} {value}"));
            let mut effects: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
            for (id, one) in &after.declared {
                let found = before.declared.get(id).map_or_else(|| Some("start".to_owned()), |old| effect(old, one));
                if let Some(effect) = found {
                    effects.entry(effect).or_default().insert(id.role.to_string());
                }
            }
            for job in &after.jobs {
                if !before.jobs.iter().any(|old| same_job(old, job)) {
                    effects.entry(format!("job {}", job.name)).or_default().insert(job.role.to_string());
                }
            }
            for (host, one) in &after.hosts {
                let (old, new) = (before.hosts[host].supervisor.supervisord(), one.supervisor.supervisord());
                let same =
                    old.zip(new).is_some_and(|(old, new)| (&old.config, &old.command) == (&new.config, &new.command));
                if !same {
                    effects.entry("the supervisor of each host".to_owned()).or_default();
                }
            }
            // The `connection` of the module uses it: the service is asked in another way, and no file changes.
            if effects.is_empty() && names(&format!("{:?}", loaded.connection), param) {
                effects.entry("nothing (it is asked in another way)".to_owned()).or_default().insert(name.clone());
            }
            if effects.is_empty() && names(&format!("{:?}", loaded.phases), param) {
                effects.entry("nothing (what is asked before a phase)".to_owned()).or_default().insert(name.clone());
            }
            if effects.is_empty() && loaded.drain.is_some() && names(&format!("{:?}", loaded.settings), param) {
                effects.entry("nothing (how one is drained)".to_owned()).or_default().insert(name.clone());
            }
            if effects.is_empty() && names(&format!("{:?}", loaded.heartbeats), param) {
                effects.entry("nothing (how heartbeats are judged)".to_owned()).or_default().insert(name.clone());
            }
            if effects.is_empty() && flow.is_some() && names(&format!("{:?}", loaded.settings), param) {
                effects.entry("nothing (the template of new indices)".to_owned()).or_default().insert(name.clone());
            }
            assert!(!effects.is_empty(), "{param} of {name} changes nothing: what is it for?");
            _ = writeln!(told, "{name} {param} {value}");
            for (effect, roles) in effects {
                let roles: Vec<&str> = roles.iter().map(String::as_str).collect();
                _ = writeln!(told, "    {}", format!("{} {effect}", roles.join(", ")).trim());
            }
        }
    }
    golden::assert_equal(golden::difference(&folder().join("expected.txt"), &told).as_slice());
}
