//! What modules do for some versions of their software, by the vendors' documentation.

use crate::modules::{Golden, platform_of};
use es_cluster::desired::{About, Instance};

/// The only instance of a role, in some version.
fn instance(module: &str, version: &str, params: &str) -> Instance {
    instance_with(module, version, "", params)
}

/// The same, with further software in `versions`.
fn instance_with(module: &str, version: &str, software: &str, params: &str) -> Instance {
    let text = format!(
        "cluster \"versions\" {{ supervisor \"supervisord\"; }}\n\
         versions {{ supervisord \"4.3.0\"; {module} \"{version}\"; {software} }}\n\
         hosts {{ node1 address=\"10.0.0.1\"; }}\n\
         roles {{ {module} on=\"node1\" {{ {params} }}; }}\n"
    );
    let platform = platform_of(&Golden(&text), "golden.kdl");
    platform.declared.into_values().next().expect("an instance")
}

fn file(instance: &Instance, path: &str) -> String {
    let file = instance.files.iter().find(|file| file.path() == path);
    file.unwrap_or_else(|| panic!("no {path}")).content.to_string()
}

#[test]
fn nginx_gets_the_option_for_its_first_messages_only_where_it_has_one() {
    let words = |version| instance("nginx", version, "").process.command.join(" ");
    assert!(words("1.22.1").contains("/sbin/nginx -e stderr -p /"), "{}", words("1.22.1"));
    assert!(!words("1.18.0").contains(" -e "), "{}", words("1.18.0"));
}

#[test]
fn filebeat_reads_files_and_modules_in_every_version() {
    let params = "modules \"nginx/access/error\"; paths \"/var/log/*.log\"; output-hosts \"kafka:9092\"";
    for version in ["6.7.0", "8.19.0", "9.2.0"] {
        let filebeat = instance("filebeat", version, params);
        let said = file(&filebeat, "filebeat.yml");
        assert!(said.contains("- module: \"nginx\"\n  access.enabled: true\n  error.enabled: true\n"), "{said}");
        let streams = file(&filebeat, "inputs.yml").contains("- type: filestream\n  id: paths\n  take_over: true\n");
        assert_eq!(streams, version.starts_with('9'), "{version}: the input `log` is off by default from 9.0 on");
        let words = filebeat.process.command.join(" ");
        assert_eq!(words.contains("setup --template"), version.starts_with('6'), "{version}: {words}");
        let is_dated = filebeat.process.logs.iter().any(|log| log.ends_with("/filebeat-*.ndjson"));
        assert_eq!(is_dated, !version.starts_with('6'), "{version}: {:?}", filebeat.process.logs);
    }
}

/// A rollback writes these settings while the newer version still runs, which may lack a setting of the older one.
#[test]
fn kafka_takes_the_same_values_while_it_runs_for_a_generation_of_another_version() {
    let kafka = |version, params| instance_with("kafka", version, "jdk \"17.0.9\";", params);
    let earlier = kafka("3.9.2", "metadata \"kraft\"; retention \"2d\"");
    let about = About::parse(&earlier.about()).expect("a description");
    let (same, other) = (kafka("4.4.0", "retention \"2d\""), kafka("4.4.0", "retention \"5d\""));
    for rule in &same.module.live {
        assert_eq!(Ok(other.earlier_live_value(rule, &about)), same.live_value(rule), "{}", rule.setting);
    }
}
