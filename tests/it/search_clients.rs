//! Clients of Elasticsearch and OpenSearch: which service they use, how they log in to it, and which versions go together.

use crate::modules::{Golden, expanded, modules};
use es_cluster::desired::{DesiredFile, Platform};
use std::fs;

const OPENSEARCH: &str = r#"opensearch on="node1";"#;
const ELASTICSEARCH: &str = r#"elasticsearch on="node1" { http-port 9210; transport-port 9310; };"#;

/// A platform with these versions, and these roles on `node1` and `node2`.
fn declared(versions: &str, roles: &str) -> Result<Platform, String> {
    let text = format!(
        "cluster \"search\" {{ supervisor \"supervisord\"; }}\n\
         versions {{ supervisord \"4.3.0\"; jdk \"17.0.9\"; {versions}; }}\n\
         secret \"word\" from=\"env\" \"WORD\"\n\
         hosts {{ \"node[1-2]\" address=\"10.0.0.[1-2]\"; }}\n\
         roles {{ {roles} }}\n"
    );
    expanded(&Golden(&text), "golden.kdl")
}

fn platform(versions: &str, roles: &str) -> Platform {
    declared(versions, roles).unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

/// The files of a role: of its instance, or else of its jobs.
fn files<'a>(platform: &'a Platform, role: &str) -> Vec<&'a DesiredFile> {
    let instances = platform.declared.values().filter(|one| one.id.role.as_str() == role);
    let jobs = platform.jobs.iter().filter(|job| job.role.as_str() == role);
    instances.flat_map(|one| one.files.iter()).chain(jobs.flat_map(|job| job.files.iter())).collect()
}

fn file(platform: &Platform, role: &str, path: &str) -> String {
    let files = files(platform, role);
    let file = files.iter().find(|file| file.path() == path);
    file.unwrap_or_else(|| panic!("{role} has no {path}")).content.to_string()
}

/// Versions of the clients that work with OpenSearch 2, and a role for each.
const CLIENTS: &str = r#"opensearch "2.19.4"; curator "5.8.4"; elastalert "2.19.0"; elastalert-server "20261027"; filebeat "7.10.2"; heartbeat "7.10.2""#;

fn clients(login: &str) -> String {
    format!(
        r#"curator on="node2" {{ delete-after 30; shard-size "1g"; {login} }}
        elastalert on="node2" {{ rules "fixtures/effects/rules/"; {login} }}
        elastalert-server on="node2" {{ rules "fixtures/effects/rules/"; {login} }}
        filebeat on="node2" {{ output "elasticsearch"; {login} }}
        heartbeat on="node2" {{ output "elasticsearch"; {login} }}"#
    )
}

/// For each client the file that says where the service is.
const WHERE: &[(&str, &str)] = &[
    ("curator", "curator.yml"),
    ("curator", "settings.json"),
    ("elastalert", "config.yaml"),
    ("elastalert-server", "config/config.json"),
    ("elastalert-server", "rules.json"),
    ("filebeat", "filebeat.yml"),
    ("heartbeat", "heartbeat.yml"),
];

#[test]
fn clients_use_opensearch_where_there_is_no_elasticsearch() {
    let alone = platform(CLIENTS, &(OPENSEARCH.to_owned() + &clients("")));
    for (role, path) in WHERE {
        let text = file(&alone, role, path);
        assert!(text.contains("10.0.0.1") && text.contains("9200"), "{role}, {path}: {text}");
    }
    let versions = format!("elasticsearch \"7.10.2\"; {CLIENTS}");
    let both = platform(&versions, &(ELASTICSEARCH.to_owned() + OPENSEARCH + &clients("")));
    for (role, path) in WHERE.iter().filter(|(role, _)| *role != "heartbeat") {
        let text = file(&both, role, path);
        assert!(text.contains("9210") && !text.contains("9200"), "{role}, {path}: {text}");
    }
    assert!(file(&both, "heartbeat", "heartbeat.yml").contains("http://10.0.0.1:9200"), "it checks both services");
}

/// What is written about an alert would be found by its rule, and cause another one.
#[test]
fn filebeat_sends_no_line_that_causes_further_ones() {
    let inputs = |roles: &str| file(&platform(CLIENTS, &(OPENSEARCH.to_owned() + roles)), "filebeat", "inputs.yml");
    let with_alerts = inputs(&clients(""));
    assert!(with_alerts.contains(r#"exclude_files: ["/log/filebeat/","/log/elastalert"]"#), "{with_alerts}");
    let alone = inputs(r#"filebeat on="node2" { output "elasticsearch"; exclude-files "x"; }"#);
    assert!(alone.contains(r#"exclude_files: ["/log/filebeat/","x"]"#), "{alone}");
}

#[test]
fn clients_of_a_secured_service_verify_its_certificate_and_log_in() {
    let secured = r#"opensearch on="node1" { https #true; server-name "search.example"; ca "golden.pem"; };"#;
    let login = "search-user \"ops\"; search-password \"word\";";
    let platform = platform(CLIENTS, &(secured.to_owned() + &clients(login)));
    for (role, path) in WHERE {
        // Our own programs connect to the address, and verify the name.
        let text = file(&platform, role, path).replace(r#""address":"10.0.0.1","port":9200,"tls":true"#, "");
        assert!(text.contains("search.example") && !text.contains("10.0.0.1"), "{role}, {path}: {text}");
        assert!(text.contains("ops") && text.contains("<secret word>"), "{role}, {path}: {text}");
        assert!(text.contains("search-ca.pem") || text.contains("a certificate"), "{role}, {path}: {text}");
        assert!(!text.contains("http://search.example"), "{role}, {path}: {text}");
    }
    for role in ["curator", "elastalert", "elastalert-server", "filebeat", "heartbeat"] {
        for file in files(&platform, role).iter().filter(|file| file.content.to_string().contains("<secret word>")) {
            assert_eq!(file.mode & 0o077, 0, "{role}: only its owner may read {}", file.path());
        }
    }
    let commands =
        platform.declared.values().flat_map(|one| one.process.command.iter().chain(one.process.env.values()));
    let commands = commands.chain(platform.jobs.iter().flat_map(|job| job.command.iter().chain(job.env.values())));
    assert_eq!(commands.filter(|word| word.contains("<secret word>")).count(), 0, "every user of a host sees these");
}

const SECURED: &str =
    r#"certificate "golden.pem"; certificate-key "word"; ca "golden.pem"; user "ops"; password "word";"#;

/// The master has no TLS of its own in the declaration, so no client may send it a password.
#[test]
fn a_certificate_alone_makes_every_client_use_tls() {
    let service = format!(
        r#"opensearch "data" on="node1" {{ {SECURED} lifecycle "fixtures/effects/policies/"; }}
        opensearch "master" on="node2" {{ node-roles "master"; lifecycle "fixtures/effects/policies/"; }}
        "#
    );
    let login = "search-user \"ops\"; search-password \"word\";";
    let others = format!(
        "\nopensearch-dashboards on=\"node2\" {{ {login} }}\n\
         metricbeat on=\"node2\" {{ output-hosts \"kafka:9092\"; {login} }}"
    );
    let roles = clients(login).replace("delete-after 30;", "delete-after 30; schedule \"delete\" every=\"1h\";");
    let versions = format!("{CLIENTS}; opensearch-dashboards \"2.19.4\"; metricbeat \"7.10.2\"");
    let platform = platform(&versions, &(service + &roles + &others));
    let own_client = r#"[{"address":"10.0.0.1","port":9200,"tls":true,"server_name":"10.0.0.1"}]"#;
    for (role, path, uses_tls) in [
        ("curator", "curator.yml", "use_ssl: True"),
        ("curator", "settings.json", own_client),
        ("elastalert", "config.yaml", "use_ssl: true"),
        ("elastalert-server", "config/config.json", "\"es_ssl\": true"),
        ("elastalert-server", "rules.json", own_client),
        ("filebeat", "filebeat.yml", "output.elasticsearch.protocol: \"https\""),
        ("heartbeat", "heartbeat.yml", "urls: [\"http://10.0.0.2:9200\"]\n  schedule:"),
        ("metricbeat", "setup.yml", "protocol: https"),
        ("opensearch-dashboards", "opensearch_dashboards.yml", "https://10.0.0.1:9200"),
        ("opensearch-data", "settings.json", own_client),
        ("opensearch-data", "lifecycle.json", own_client),
        ("scheduler", "settings.json", own_client),
    ] {
        let text = file(&platform, role, path);
        assert!(text.contains(uses_tls) && text.contains("<secret word>"), "{role}, {path}: {text}");
        assert!(text.contains("search-ca.pem") || text.contains("a certificate"), "{role}, {path}: {text}");
        assert!(role == "heartbeat" || !text.contains("10.0.0.2:9200"), "{role}, {path}: {text}");
    }
}

#[test]
fn kibana_logs_in_by_password_or_by_token() {
    let secured = r#"elasticsearch on="node1" { https #true; ca "golden.pem"; };"#;
    let kibana = |version: &str, params: &str| {
        let versions = format!("elasticsearch \"{version}\"; kibana \"{version}\"");
        let roles = format!("{secured} kibana on=\"node2\" {{ {params} }}");
        declared(&versions, &roles).map(|platform| file(&platform, "kibana", "kibana.yml"))
    };
    let by_password =
        kibana("7.17.29", "search-user \"kibana_system\"; search-password \"word\"; encryption-key \"word\"");
    let by_password = by_password.expect("accepted");
    for line in [
        "  - \"https://10.0.0.1:9200\"",
        "elasticsearch.username: \"kibana_system\"",
        "elasticsearch.password: \"<secret word>\"",
        "xpack.encryptedSavedObjects.encryptionKey: \"<secret word>\"",
        "elasticsearch.ssl.certificateAuthorities: [\"/opt/es_cluster/conf/kibana/current/search-ca.pem\"]",
    ] {
        assert!(by_password.lines().any(|found| found == line), "no `{line}` in {by_password}");
    }
    let by_token = kibana("8.19.0", "service-token \"word\"").expect("accepted");
    assert!(by_token.contains("elasticsearch.serviceAccountToken: \"<secret word>\"\n"), "{by_token}");
    assert!(!by_token.contains("elasticsearch.username") && !by_token.contains("kibana.index"), "{by_token}");
}

/// Whether the versions of a client and of a service go together, without a refusal in the plan.
fn goes_together(client: &str, version: &str, service: &str, other: &str) -> bool {
    let params = match client {
        "curator" => "delete-after 30;",
        "elastalert" | "elastalert-server" => "rules \"fixtures/effects/rules/\";",
        "kibana" => "",
        _ => "output \"elasticsearch\";",
    };
    let versions = format!("{service} \"{other}\"; {client} \"{version}\"");
    let roles = format!("{service} on=\"node1\"; {client} on=\"node2\" {{ {params} }}");
    match declared(&versions, &roles) {
        Ok(platform) => {
            let conflicts = &platform.file_conflicts.conflicts;
            !conflicts.iter().any(|conflict| conflict.between.iter().any(|module| module.as_str() == client))
        }
        Err(mistakes) => {
            assert!(mistakes.contains("help: "), "{mistakes}");
            false
        }
    }
}

#[test]
fn versions_go_together_as_their_vendors_say() {
    for (client, version, service, accepted, refused) in [
        ("kibana", "7.17.29", "elasticsearch", &["7.17.0", "7.17.30"][..], &["7.16.3", "8.2.0", "6.8.23"][..]),
        ("kibana", "9.2.0", "elasticsearch", &["9.2.0", "9.3.0"], &["9.1.0", "8.19.0"]),
        ("filebeat", "6.8.23", "elasticsearch", &["6.8.23", "7.17.0"], &["6.7.0", "8.2.0"]),
        ("filebeat", "7.17.29", "elasticsearch", &["7.17.0", "8.19.0"], &["7.16.3", "9.2.0"]),
        ("filebeat", "8.19.0", "elasticsearch", &["8.19.0", "9.2.0"], &["8.18.0", "7.17.29"]),
        ("curator", "5.6.0", "elasticsearch", &["6.8.23"], &["7.0.0"]),
        ("curator", "5.8.4", "elasticsearch", &["6.8.23", "7.17.29"], &["8.2.0"]),
        ("curator", "8.0.21", "elasticsearch", &["7.17.29", "8.19.0"], &["7.10.2", "9.2.0"]),
        ("curator", "9.0.0", "elasticsearch", &["9.2.0"], &["8.19.0"]),
        ("elastalert", "2.2.3", "elasticsearch", &["6.8.23", "7.17.29"], &["8.2.0"]),
        ("elastalert", "2.19.0", "elasticsearch", &["7.17.29", "8.19.0", "9.2.0"], &["6.8.23"]),
        ("elastalert-server", "3.0.0-beta.0", "elasticsearch", &["7.17.29"], &["8.19.0"]),
        ("elastalert-server", "20261027", "elasticsearch", &["8.19.0", "9.2.0"], &[]),
        ("kibana", "7.10.2", "opensearch", &[], &["1.3.20", "2.19.4"]),
        ("filebeat", "7.12.1", "opensearch", &["1.3.20", "2.19.4"], &["3.6.0"]),
        ("metricbeat", "7.17.29", "opensearch", &[], &["1.3.20", "2.19.4"]),
        ("curator", "5.8.4", "opensearch", &["1.3.20", "2.19.4", "3.6.0"], &[]),
        ("curator", "9.0.0", "opensearch", &[], &["2.19.4"]),
        ("elastalert", "2.2.3", "opensearch", &["1.3.20"], &["2.19.4"]),
        ("elastalert", "2.19.0", "opensearch", &["1.3.20", "2.19.4", "3.6.0"], &[]),
        ("elastalert-server", "3.0.0-beta.0", "opensearch", &[], &["2.19.4"]),
    ] {
        for (others, expected) in [(accepted, true), (refused, false)] {
            for other in others {
                let found = goes_together(client, version, service, other);
                assert_eq!(found, expected, "{client} {version} with {service} {other}");
            }
        }
    }
}

#[test]
fn beats_write_into_a_data_stream_from_8_on() {
    for (version, written, pattern) in [
        ("7.17.29", "filebeat-7.17.29-%{+yyyy.MM.dd}", "filebeat-7.17.29-*"),
        ("8.19.0", "filebeat-8.19.0", "filebeat-8.19.0"),
    ] {
        let versions = format!("elasticsearch \"{version}\"; filebeat \"{version}\"");
        let roles = format!("{ELASTICSEARCH} filebeat on=\"node2\" {{ output \"elasticsearch\"; }}");
        let text = file(&platform(&versions, &roles), "filebeat", "filebeat.yml");
        assert!(text.contains(&format!("  index: \"{written}\"\n")), "{text}");
        assert!(text.contains(&format!("setup.template.pattern: \"{pattern}\"\n")), "{text}");
        assert_eq!(
            text.contains("setup.ilm.enabled: false"),
            version.starts_with('7'),
            "its indices roll over: {text}"
        );
    }
}

/// The vendor's archives hold another folder from 8.0 on.
#[test]
fn an_archive_of_kibana_is_taken_from_the_folder_install() {
    for (version, root) in [("7.17.29", "kibana-7.17.29-linux-x86_64"), ("8.19.0", "kibana-8.19.0")] {
        let folder = tempfile::tempdir().expect("a folder");
        let text = format!(
            "cluster \"archive\" {{ supervisor \"systemd\"; }}\nversions {{ kibana \"{version}\"; }}\n\
             hosts {{ node1 address=\"10.0.0.1\"; }}\nroles {{ kibana on=\"node1\"; }}\n"
        );
        fs::write(folder.path().join("cluster.kdl"), text).expect("written");
        let install = folder.path().join("install");
        fs::create_dir(&install).expect("a folder");
        let archive = fs::File::create(install.join(format!("kibana-{version}-linux-x86_64.tar.gz"))).expect("a file");
        let mut builder = tar::Builder::new(flate2::write::GzEncoder::new(archive, flate2::Compression::fast()));
        let mut header = tar::Header::new_gnu();
        header.set_size(0);
        header.set_mode(0o755);
        builder.append_data(&mut header, format!("{root}/bin/kibana"), &[][..]).expect("packed");
        builder.into_inner().and_then(flate2::write::GzEncoder::finish).expect("packed");
        let ran = assert_cmd::Command::cargo_bin("esplan")
            .expect("esplan")
            .current_dir(folder.path())
            .env("XDG_CACHE_HOME", folder.path())
            .env("ES_CLUSTER_MIRROR", crate::mirror::EMPTY)
            .args(["--modules", &modules(), "lock"])
            .output()
            .expect("it runs");
        assert!(ran.status.success(), "{version}: {}", String::from_utf8_lossy(&ran.stderr));
    }
}

#[test]
fn nginx_speaks_tls_to_a_secured_web_interface() {
    let said = |kibana: &str| {
        let versions = "elasticsearch \"7.17.29\"; kibana \"7.17.29\"; nginx \"1.22.1\"";
        let roles = format!("{ELASTICSEARCH} kibana on=\"node[1-2]\" {{ {kibana} }}; nginx on=\"node1\"");
        file(&platform(versions, &roles), "nginx", "upstream.conf")
    };
    assert!(said("").contains("proxy_pass http://backends;"));
    let verified = said("https #true; ca \"golden.pem\"; server-name \"web.example\"");
    assert!(verified.contains("proxy_pass https://backends;"), "{verified}");
    assert!(
        verified.contains("proxy_ssl_verify on;") && verified.contains("proxy_ssl_name web.example;"),
        "{verified}"
    );
    assert!(!said("https #true; ca \"golden.pem\"").contains("proxy_ssl_verify"), "each has a name of its own");
}
