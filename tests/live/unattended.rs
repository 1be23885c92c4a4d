//! The alerts of a platform that nobody visits, on real software over SSH with a user for each service and a secured
//! OpenSearch. Two Prometheus and two Alertmanagers send each alert once, also when one host of them is lost.

use crate::flow_support::{LineWriter, append, log_folder, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, in_one_line, signal, until};
use crate::look;
use crate::machines::Machines;
use crate::metrics::provide_prometheus;
use crate::running::Beside;
use crate::secured::ca;
use crate::secured_search::{OPS, PATIENCE, SearchClient, put, write_files};
use crate::webhook::Webhook;
use rcgen::{CertificateParams, KeyPair, date_time_ymd};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The alerts about the state of this machine are off. `group-interval` keeps its default: the second Alertmanager waits 15 s
/// before it sends, and with a shorter interval it would repeat an alert that has ended meanwhile.
const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster" per-service=#true; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; prometheus "3.16.0"; alertmanager "0.35.1"; nginx "1.22.1"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }
}
rollout { canary 1 soak="1s"; on-failure "stop"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
secrets { secret "first" "first.key" from="file"; secret "ops" "ops.password" from="file"; }
ca "internal" certificate="first.pem" key="first"
roles {
    kafka on="node1" { heap "256m"; offsets-partitions 3; }
    opensearch on="node1" {
        tls ca="internal"; user "ops"; password "ops"; heap "400m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
        repository "backups" folder="/opt/backups" keep="1d" every="1d" late-after="3m"
    }
    shipper on="node[1-3]" { logs "app" files="/opt/apps/app.log /opt/apps/flood.log"; }
    pulse on="node[1-3]" { burst 1; }
    indexer on="node[2-3]" { refresh "1s"; }
    alertmanager on="node[2-3]" { webhook "test" url="{webhook}"; group-wait "1s"; }
    prometheus on="node[2-3]" {
        interval "10s"
        alert "SearchDiskAboveWatermark" off=#true; alert "MemoryFull" off=#true; alert "ClockSkew" off=#true
        alert "DiskFull" off=#true
    }
}
"#;

/// The usual times are minutes.
const SOONER: &str = r#"interval "5s"
        alert "CertificateNotRenewed" for="0s"; alert "CertificateExpires" for="0s"; alert "JobFailed" for="10s"
        alert "JobLate" for="0s"; alert "SourceQuiet" for="10s"; alert "FilesIncomplete" for="2m"
        alert "HeartbeatsLate" for="30s"; alert "LagGrows" for="40s"; alert "LinesDoNotArrive" for="20s"
        alert "LinesNotWatched" for="20s"; alert "InstanceDown" for="20s"; alert "CollectorCannotSend" for="2m""#;

const MANY_ERRORS: &str = r#"alert "ManyErrors" lines="source:app AND level:ERROR" above=2 within="1h""#;

struct Platform {
    lab: Lab,
    webhook: Webhook,
}

#[test]
#[ignore = "a whole platform, and alerts that take a minute each"]
fn each_cause_raises_one_alert_also_without_a_host() {
    let platform = Platform::start();
    let writers = ["node1", "node2", "node3"].map(|host| LineWriter::start(&platform.lab, host, 1));
    platform.a_whole_rollout_raises_none();
    platform.a_late_backup_ends_with_one_by_hand();
    let [quiet_writer, _second, _third] = writers;
    platform.lasting_causes(quiet_writer);
    platform.lose_a_host();
    platform.causes_of_the_flow();

    let Platform { lab, webhook } = platform;
    let lasting = ["CertificateExpires", "CertificateNotRenewed", "JobFailed", "ManyErrors"];
    let passing = ["FilesIncomplete", "HeartbeatsLate", "JobLate", "LagGrows", "LinesDoNotArrive", "SourceQuiet"];
    let expected: BTreeSet<_> = lasting.into_iter().chain(passing).chain(["LinesNotWatched"]).collect();
    let heard = webhook.firing();
    println!("{:#?}", webhook.heard());
    let of_lost_host = |host: Option<&String>| host.is_some_and(|host| host == "node3");
    let others = heard.iter().filter(|alert| !of_lost_host(alert.labels.get("host")));
    let (down, names): (Vec<_>, Vec<_>) = others.partition(|alert| alert.labels["alertname"] == "InstanceDown");
    assert!(down.iter().all(|alert| alert.labels["instance"] == "kafka@node1"), "{down:?}");
    let names = names.iter().map(|alert| alert.labels["alertname"].as_str());
    assert_eq!(names.filter(|name| *name != "AlertmanagerClusterSplit").collect::<BTreeSet<_>>(), expected);
    for name in expected {
        assert_eq!(webhook.deliveries(name), 1, "{name}: {:#?}", webhook.messages());
    }
    webhook.end();
    drop(lab);
}

impl Platform {
    fn start() -> Self {
        let machines = Machines::up(3, "root", false);
        machines.inside("node1", "install -d -m 777 /opt/backups");
        let webhook = Webhook::start(&machines.controller_address());
        let lab = Lab::over_ssh("unattended", &CLUSTER.replace("{webhook}", &webhook.url), machines);
        write_files(&lab, &[("first", &ca("first"))]);
        provide_ingest_build(&lab, "2.19.4");
        provide_collector(&lab);
        provide_prometheus(&lab);
        lab.esplan(&["lock"]).expect(0);
        lab.esapply(&[]).expect(0);
        let platform = Self { lab, webhook };
        platform.until_it_holds("count(es_cluster_heartbeat_overdue_seconds<0)==6");
        platform.until_it_holds("count(es_cluster_certificate_left_seconds)==2");
        platform
    }

    fn machines(&self) -> &Machines {
        self.lab.machines.as_ref().expect("machines")
    }

    /// The samples of a query to the Prometheus of node2.
    fn samples(&self, query: &str) -> Vec<Value> {
        let answer = look::json(&self.lab.address(2), 9090, &format!("/api/v1/query?query={query}"));
        answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{query}: {answer}")).clone()
    }

    #[track_caller]
    fn until_it_holds(&self, query: &str) {
        until(query, PATIENCE, || !self.samples(query).is_empty());
    }

    #[track_caller]
    fn until_it_ends(&self, name: &str) {
        until(name, PATIENCE, || self.samples(&format!("ALERTS{{alertname='{name}'}}")).is_empty());
    }

    fn ask_search(&self, method: &str, path: &str, body: Option<&Value>) {
        let (status, answer) = SearchClient::new(&self.lab, 1, Some(OPS)).send(method, path, body);
        assert_eq!(status, 200, "{answer}");
    }

    fn a_whole_rollout_raises_none(&self) {
        let waivers =
            ["quorum-outage", "kafka.only-copy", "opensearch.only-copy"].map(|rule| format!("--waive={rule}=one"));
        let restart = ["restart", "all", "--yes"].into_iter().chain(waivers.iter().map(String::as_str));
        self.lab.run("esapply", &restart.collect::<Vec<_>>()).expect(0);
        self.until_it_holds("count(es_cluster_heartbeat_overdue_seconds<0)==6");
        for name in ["FilesIncomplete", "LinesNotWatched", "LagGrows"] {
            self.until_it_ends(name);
        }
        assert_eq!(self.webhook.heard(), BTreeSet::new());
    }

    fn a_late_backup_ends_with_one_by_hand(&self) {
        self.lab.edit("interval \"10s\"", SOONER);
        self.lab.esapply(&[]).expect(0);
        self.webhook
            .until_it_hears("the job backup of opensearch has not succeeded in time; esplan jobs opensearch/backup");
        assert!(self.lab.esplan(&["jobs", "opensearch/backup"]).text().contains("opensearch/backup"));
        self.lab.run("esapply", &["run", "backup", "--yes"]).expect(0);
        // If it was pending when Prometheus restarted, queries find that sample for five more minutes.
        let firing = "ALERTS{alertname='JobLate',alertstate='firing'}";
        until("the end of JobLate", PATIENCE, || self.samples(firing).is_empty());
    }

    /// All hosts are up.
    fn lasting_causes(&self, quiet_writer: LineWriter) {
        let lab = &self.lab;
        let errors = log_folder(lab, "node2").join("flood.log");
        append(&errors, "ERROR the cart is lost\n".repeat(2).as_bytes());
        until("two errors", PATIENCE, || lab.esplan(&["lines", "level:ERROR"]).stdout.lines().count() == 2);
        self.declare_alerts_and_short_certificates();
        let assert_history_in_plan = || {
            let plan = in_one_line(&lab.esplan(&[]).expect(0).text());
            let history = "alert ManyErrors would have fired 0 times in the last 7d; lines that match: 2";
            assert!(plan.contains(history), "{plan}");
        };
        assert_history_in_plan();
        // With other ports the indexers are probed as their hosts report them, which is without the alert.
        let with_new_port = format!("{MANY_ERRORS}; metrics-port 18889");
        lab.edit(MANY_ERRORS, &with_new_port);
        assert_history_in_plan();
        lab.edit(&with_new_port, MANY_ERRORS);
        let indexer = lab.pid("indexer", "node2");
        lab.esapply(&[]).expect(0);
        assert_eq!(lab.pid("indexer", "node2"), indexer, "an alert restarts no indexer");
        self.until_it_holds("count(es_cluster_lines_matching==2)==2");
        assert_eq!(self.webhook.deliveries("ManyErrors"), 0);

        append(&errors, b"ERROR the cart is lost again\n");
        quiet_writer.finish();
        self.machines().inside("node1", "chmod 555 /opt/backups");
        self.machines().inside("node2", "chmod 600 /opt/apps/flood.log; mv /opt/apps/flood.log /opt/apps/flood.log.1");
        self.machines().inside("node2", "echo closed >/opt/apps/flood.log; chmod 600 /opt/apps/flood.log");
        for words in [
            "lines of the last 1h that match `source:app AND level:ERROR`: 3; esplan lines 'source:app AND level:ERROR'",
            "the certificate of parameter search-ca expires in 4d, and es_cluster can't renew it; esplan status",
            "certificates have not been renewed, and the first one expires in 0d; esapply",
            "the job backup of opensearch has failed; esplan jobs opensearch/backup",
            "node1 has sent no line of the source app for 1m; esplan lines --since 30d --limit 1 'host:\"node1\" source:\"app\"'",
            "log files are not known to be whole in lines-*: ",
        ] {
            self.webhook.until_it_hears(words);
        }
        let last = lab.esplan(&["lines", "--since", "30d", "--limit", "1", "host:\"node1\" source:\"app\""]).expect(0);
        assert!(last.stdout.contains("line node1 "), "{}", last.text());
        self.machines().inside("node2", "chmod 644 /opt/apps/flood.log*");
        self.until_it_ends("FilesIncomplete");
    }

    /// nginx gets certificates for minutes. The shipper of node2 trusts a CA that ends in five days, which it never needs.
    fn declare_alerts_and_short_certificates(&self) {
        let lab = &self.lab;
        let mut params = CertificateParams::new(Vec::new()).expect("parameters");
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock");
        params.not_after = date_time_ymd(1970, 1, 1) + now + Duration::from_hours(5 * 24);
        put(lab, "ending.pem", &params.self_signed(&KeyPair::generate().expect("a key")).expect("a certificate").pem());
        lab.edit(
            "roles {",
            "ca \"short\" certificate=\"first.pem\" key=\"first\" lifetime=\"4m\" renew-before=\"2m\"\nroles {",
        );
        lab.edit("    pulse on=", "    nginx on=\"node2\" { tls ca=\"short\"; metrics #false; }\n    pulse on=");
        lab.edit("flood.log\";", "flood.log\" quiet-after=\"1m\"; on \"node2\" { search-ca \"ending.pem\"; };");
        lab.edit("refresh \"1s\";", &format!("refresh \"1s\"; {MANY_ERRORS};"));
        lab.edit("every=\"1d\" late-after=\"3m\"", "every=\"1m\"");
        lab.esplan(&["lock"]).expect(0);
    }

    fn lose_a_host(&self) {
        self.machines().make("kill", "node3");
        self.webhook.until_it_hears("indexer@node3 does not answer");
        self.until_it_holds("es_cluster_heartbeat_overdue_seconds{sender='node3'}>45");
        let lasting = "CertificateExpires|CertificateNotRenewed|JobFailed|ManyErrors|SourceQuiet";
        assert_eq!(self.samples(&format!("ALERTS{{alertstate='firing',alertname=~'{lasting}'}}")).len(), 5);
        let about_lines = "ALERTS{alertname=~'HeartbeatsLate|FilesIncomplete'}";
        assert_eq!(self.samples(about_lines), [] as [Value; 0], "the lost host has its own alerts");
    }

    fn causes_of_the_flow(&self) {
        let lab = &self.lab;
        let pulse = lab.pid("pulse", "node1");
        signal(pulse, "STOP");
        self.webhook
            .until_it_hears("the lines of node1 are late in lines-*, or do not arrive; esplan logs shipper@node1");
        signal(pulse, "CONT");
        self.until_it_ends("HeartbeatsLate");

        self.ask_search("PUT", "/lines-*/_settings", Some(&json!({"index.blocks.write": true})));
        self.webhook.until_it_hears("no line of any host arrives in lines-*; esplan status");
        let kafka = lab.pid("kafka", "node1");
        signal(kafka, "STOP");
        self.ask_search("PUT", "/lines-*/_settings", Some(&json!({"index.blocks.write": false})));
        self.webhook.until_it_hears("kafka@node1 does not answer");
        self.until_it_holds("min(es_cluster_heartbeat_overdue_seconds)>75");
        let about_lines = "ALERTS{alertname=~'Lines.*|HeartbeatsLate|FilesIncomplete|CollectorCannotSend'}";
        assert_eq!(self.samples(about_lines), [] as [Value; 0], "the outage of Kafka has its own alert");

        signal(kafka, "CONT");
        self.until_it_holds("count(es_cluster_heartbeat_overdue_seconds<0)==2");

        self.a_slow_indexer_lags();

        self.ask_search("DELETE", "/_plugins/_security/api/roles/es_cluster-indexer", None);
        self.webhook.until_it_hears("indexer can't search lines-* for heartbeats and sources");
    }

    /// The Collector of the last indexer runs for a twentieth of the time.
    fn a_slow_indexer_lags(&self) {
        let parent = self.lab.pid("indexer", "node2");
        let collector = crate::pids::children(parent)[0];
        let slowing = Beside::start(Duration::from_millis(100), 0, move |tick| {
            match *tick % 20 {
                0 => signal(collector, "CONT"),
                1 => signal(collector, "STOP"),
                _ => {}
            }
            *tick += 1;
        });
        append(&log_folder(&self.lab, "node2").join("flood.log"), "INFO a flood\n".repeat(300_000).as_bytes());
        self.webhook.until_it_hears("the lines of all hosts are ");
        slowing.end();
        signal(collector, "CONT");
        self.until_it_holds("count(es_cluster_heartbeat_overdue_seconds<0)==2");
        self.until_it_ends("FilesIncomplete");
    }
}
