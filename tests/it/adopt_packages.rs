//! `esplan adopt` and installations from packages: what comes along with a process, and what gets a TODO.

use crate::adopt::{adopted, found};
use crate::cli::{folder, run};
use es_cluster::adopt::Adopted;
use es_cluster::inventory::FoundProcess;
use std::fs;

const SECURED: &str = "\
plugins.security.ssl.transport.pemcert_filepath: node.pem
plugins.security.ssl.transport.pemkey_filepath: node-key.pem
plugins.security.ssl.transport.pemtrustedcas_filepath: certs/ca.pem
plugins.security.ssl.http.enabled: true
plugins.security.ssl.http.pemcert_filepath: node.pem
plugins.security.ssl.http.pemkey_filepath: node-key.pem
plugins.security.ssl.http.pemtrustedcas_filepath: /etc/opensearch/certs/ca.pem
plugins.security.nodes_dn: ['CN=node*']
plugins.security.restapi.roles_enabled: [all_access]
";

/// What the launcher of OpenSearch 2.19.4 puts before the options of the operator, with the jvm.options of the package.
const LAUNCHED: &str = "java -Xshare:auto -Dopensearch.networkaddress.cache.ttl=60 -XX:+AlwaysPreTouch -Xss1m \
    -Djava.awt.headless=true -Djava.locale.providers=SPI,COMPAT -Xms1g -Xmx1g -XX:+UseG1GC -XX:G1ReservePercent=25 \
    -XX:InitiatingHeapOccupancyPercent=30 -Djava.io.tmpdir=/tmp/opensearch-1 -XX:+HeapDumpOnOutOfMemoryError \
    -XX:HeapDumpPath=/var/lib/opensearch -Xlog:gc*,safepoint:file=/var/log/opensearch/gc.log:utctime:filecount=32 \
    -Djava.security.manager=allow --add-modules=jdk.incubator.vector";

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// A node of the Debian package.
fn search_node(settings: &str, options: &str, arguments: &str) -> FoundProcess {
    let config = format!("cluster.name: logs\npath:\n  data: /var/lib/opensearch\n{settings}");
    let mut node = found("opensearch", 9200, &config, "/var/lib/opensearch");
    node.config = Some(("/etc/opensearch/opensearch.yml".to_owned(), Some(config.into())));
    node.words = words(&format!(
        "{LAUNCHED} {options} -Dopensearch.path.home=/usr/share/opensearch -Dopensearch.path.conf=/etc/opensearch \
         -cp /usr/share/opensearch/lib/* org.opensearch.bootstrap.OpenSearch -p /run/opensearch.pid --quiet {arguments}"
    ));
    node.opens =
        words("/usr/share/opensearch/lib/opensearch-cli-2.19.4.jar /usr/share/opensearch/lib/opensearch-2.19.4.jar");
    (node.user, node.unit) = ("opensearch".to_owned(), Some("opensearch.service".to_owned()));
    node.home = Some("JAVA_VERSION=\"21.0.8\"\n".to_owned());
    node.beside =
        [("opensearch.yml", 6000), ("opensearch.keystore", 196)].map(|(name, size)| (name.to_owned(), size)).into();
    node
}

/// A broker and controller of Kafka, from the package of Confluent or an Ansible role.
fn broker(id: u32, jar: &str, settings: &str, options: &str, arguments: &str) -> FoundProcess {
    let config = format!(
        "process.roles=broker,controller\nnode.id={id}\ncontroller.listener.names=CONTROLLER\n\
         listeners=PLAINTEXT://:9092,CONTROLLER://:9093\nlog.dirs=/var/lib/kafka\n{settings}"
    );
    let mut broker = found("kafka", 9092, &config, "/var/lib/kafka");
    broker.words = words(&format!(
        "java -Xmx2G -Xms2G -server -XX:+UseG1GC -Djava.awt.headless=true -Dkafka.logs.dir=/var/log/kafka \
         -Dlog4j.configuration=file:/etc/kafka/log4j.properties -cp /usr/share/java/kafka/* {options} kafka.Kafka \
         /etc/kafka/server.properties {arguments}"
    ));
    broker.opens = vec![format!("/usr/share/java/kafka/{jar}.jar")];
    broker.id = Some(format!("version=1\ncluster.id=first\nnode.id={id}\n"));
    (broker.user, broker.group) = ("cp-kafka".to_owned(), Some("confluent".to_owned()));
    broker.unit = Some("confluent-kafka.service".to_owned());
    broker.home = Some("JAVA_VERSION=\"17.0.9\"\n".to_owned());
    broker
}

fn with_file(mut process: FoundProcess, path: &str, bytes: impl Into<Vec<u8>>) -> FoundProcess {
    process.files.insert(path.to_owned(), bytes.into());
    process
}

fn certificate(name: &str) -> rcgen::CertifiedKey<rcgen::KeyPair> {
    rcgen::generate_simple_self_signed([name.to_owned()]).expect("a certificate")
}

/// Adopts the processes of node1, node2 and so on. The result must pass `esplan validate` with every role in force.
fn valid(hosts: Vec<Vec<FoundProcess>>) -> Adopted {
    let looked: Vec<_> = ["node1", "node2", "node3", "node4"].into_iter().zip(hosts.into_iter().map(Ok)).collect();
    let made = adopted(&looked);
    let folder = folder(&made.text);
    fs::create_dir(folder.path().join("certificates")).expect("a folder");
    for (path, text) in &made.files {
        fs::write(folder.path().join(path), text).expect("a file");
    }
    let did = run(folder.path(), "esplan", &["validate"]);
    assert!(did.code == 0 && !made.text.contains("/- "), "{}\n{}", did.stderr, made.text);
    made
}

#[track_caller]
fn has(made: &Adopted, present: &[&str], absent: &[&str]) {
    let text = words(&made.text).join(" ");
    for part in present {
        assert!(text.contains(part), "{part} is missing:\n{}", made.text);
    }
    for part in absent {
        assert!(!text.contains(part), "{part} is there:\n{}", made.text);
    }
}

#[test]
fn kafka_and_opensearch_on_one_host_keep_their_units_users_and_versions() {
    let host = |id: u32| {
        let plugin = "/usr/share/opensearch/plugins/opensearch-knn/plugin-descriptor.properties";
        let node = with_file(search_node("", "", ""), plugin, "java.version=11\nversion=2.19.4.0\n");
        vec![node, broker(id, "kafka_2.13-3.9.2", "", "", "")]
    };
    let made = valid(vec![host(1), host(2), host(3)]);
    let present = [
        "adopt data=\"/var/lib/kafka\" unit=\"confluent-kafka.service\" version jdk=\"17.0.9\"",
        "run-as \"cp-kafka\" group=\"confluent\"",
        "adopt data=\"/var/lib/opensearch\" unit=\"opensearch.service\"",
        "jdk \"21.0.8\"",
        "run-as \"opensearch\" same-shard-host #false }",
        "kafka \"3.9.2\"",
        "opensearch \"2.19.4\" { plugin \"opensearch-knn\" \"2.19.4.0\" }",
    ];
    has(&made, &present, &[]);
    // The module chooses its collector by the version of Java, so the one that runs is declared.
    let options: Vec<&str> = made.text.lines().map(str::trim).filter(|line| line.starts_with("jvm-options")).collect();
    assert_eq!(options, ["jvm-options \"-XX:+UseG1GC\""]);
}

#[test]
fn java_options_come_along_unless_the_module_or_the_launcher_has_them() {
    let own = "-Xmx4g -XX:G1ReservePercent=10 -Xss2m -Dsize=1 -Dsize=2 -XX:MaxDirectMemorySize=1000 \
               --add-opens java.base/java.nio=ALL-UNNAMED -Djavax.net.ssl.trustStorePassword=hunter2 \
               -javaagent:/opt/agent.jar=port=1,password=hunter2";
    let file = "/etc/opensearch/jvm.options.d/site.options";
    let mut first =
        with_file(search_node("", own, ""), file, "-XX:MaxDirectMemorySize=1000\r\n-Dlater=1\r\n8:-Dold=1\r\n");
    first.environment.insert("JAVA_TOOL_OPTIONS".to_owned(), "-Duser.timezone=UTC".to_owned());
    let second =
        search_node("", "-XX:G1ReservePercent=10 -XX:G1ReservePercent=25 -XX:MaxDirectMemorySize=536870912", "");
    let made = valid(vec![vec![first], vec![second]]);
    let declared = "on \"node1\" { heap \"4g\" jvm-options \"-Duser.timezone=UTC\" \"-XX:+UseG1GC\" \
                    \"-XX:G1ReservePercent=10\" \"-Xss2m\" \
                    \"-Dsize=2\" \"-XX:MaxDirectMemorySize=1000\" \"--add-opens=java.base/java.nio=ALL-UNNAMED\" }";
    let made = Adopted { text: made.text.replace("\\\n", ""), ..made };
    let notes = ["-Djavax.net.ssl.trustStorePassword has a secret", "-javaagent has a secret", "has -Dlater=1, but"];
    let of_second = "on \"node2\" { jvm-options \"-XX:+UseG1GC\" }";
    has(&made, &[&[declared, of_second], &notes[..]].concat(), &["hunter2", "-Dold"]);
}

#[test]
fn the_command_line_and_variables_overrule_the_file() {
    let settings = "node.attr.zone: ${ZONE}\nindices.query.bool.max_clause_count: ${CLAUSES:2048}\n\
                    thread_pool.write.queue_size: 100\npath.repo: [\"/mnt/${cluster.name}\"]\n\
                    node.attr.rack: ${RACK}\nnode.attr.owner: ${DB_PASSWORD}\nnode.attr.loop: ${node.attr.loop}\n";
    let node = |zone: &str| {
        let mut node = search_node(settings, "", "-Ethread_pool.write.queue_size=500 -E path.data=/srv/search");
        node.environment =
            [("ZONE", zone), ("DB_PASSWORD", "hunter2")].map(|(name, text)| (name.into(), text.into())).into();
        node
    };
    let overrides = "--override num.io.threads=4 --override=log.dirs=/d1,/d2";
    let mut broker = broker(1, "kafka_2.13-3.9.2", "num.io.threads=16\nbroker.rack=${env:RACK}\n", "", overrides);
    broker.environment.insert("RACK".to_owned(), "r7".to_owned());
    let present = [
        "on \"node1\" { attr \"zone\"=\"a\" }",
        "on \"node2\" { attr \"zone\"=\"b\" }",
        "max_clause_count 2048",
        "queue_size 500",
        "path.repo \"/mnt/logs\"",
        "adopt data=\"/srv/search\"",
        "opensearch on node1, node2: node.attr.rack is left out: the environment of the process has no RACK",
        "DB_PASSWORD is a secret",
        "node.attr.loop is left out",
        "num.io.threads 4",
        "data \"/d1\" \"/d2\"",
        "broker.rack \"r7\"",
        "node1 is in a for opensearch, and in r7 for kafka",
    ];
    has(&valid(vec![vec![node("a"), broker], vec![node("b")]]), &present, &["hunter2", "${"]);
}

#[test]
fn racks_become_the_zones_of_hosts_and_a_range_over_several_is_split() {
    let host = |id: u32, zone: &str| {
        let node = search_node(&format!("node.attr.zone: {zone}\n"), "", "");
        vec![node, broker(id, "kafka_2.13-3.9.2", &format!("broker.rack={zone}\n"), "", "")]
    };
    let split = r#"hosts { "node1" address="10.0.0.1" zone="a" "node2" address="10.0.0.2" zone="B" "node3" address="10.0.0.3" "#;
    has(
        &valid(vec![host(1, "a"), host(2, "B")]),
        &[split, "awareness \"manual\""],
        &["broker.rack", "attr", "TODO the hosts"],
    );
    let whole = r#""node[1-4]" address="10.0.0.[1-4]" zone="a" }"#;
    has(&valid((1..=4).map(|id| host(id, "a")).collect()), &[whole], &["broker.rack"]);
}

#[test]
fn a_search_node_keeps_its_name_and_its_placement_of_copies() {
    let node = |settings: &str, machine: &str| {
        let mut node = search_node(settings, "", "");
        node.environment.insert("HOSTNAME".to_owned(), machine.to_owned());
        vec![node]
    };
    let named = "node.name: thor\ncluster.routing.allocation.same_shard.host: true\n";
    let made = valid(vec![node("", "node1.example.com"), node("", "ip-10-0-0-2"), node(named, "node3")]);
    let present = [
        "on \"node1\" { node-name \"{host}.example.com\" same-shard-host #false }",
        "on \"node2\" { node-name \"ip-10-0-0-2\" same-shard-host #false }",
        "on \"node3\" { node-name \"thor\" }",
    ];
    has(&made, &present, &["node.name", "same_shard"]);

    let namesakes = adopted(&["node1", "node2"].map(|host| (host, Ok(node(named, host)))));
    has(&namesakes, &["TODO node-name is left out: 2 nodes have the name thor", "/- node-name"], &["/- opensearch"]);
}

#[test]
fn a_keystore_with_only_its_seed_gets_no_todo() {
    // The sizes in OpenSearch 2 and in Elasticsearch 6.
    for size in [196, 207] {
        let mut node = search_node("", "", "");
        node.beside.insert("opensearch.keystore".to_owned(), size);
        has(&valid(vec![vec![node]]), &["opensearch on="], &["keystore"]);
    }
}

#[test]
fn certificates_are_copied_and_keys_stay_on_their_hosts() {
    let (ca, own) = (certificate("ca").cert.pem(), [certificate("node1"), certificate("node2")]);
    let node = |own: &rcgen::CertifiedKey<rcgen::KeyPair>| {
        let with_key = format!("{}{}", own.signing_key.serialize_pem(), own.cert.pem());
        let mut node = with_file(search_node(SECURED, "", ""), "/etc/opensearch/node.pem", with_key);
        node.beside.extend([("opensearch.keystore".to_owned(), 250), ("synonyms.txt".to_owned(), 9)]);
        node.beside.insert("jvm.options.dpkg-dist".to_owned(), 9);
        node.opens.push("/usr/share/opensearch/modules/analysis-common/analysis-common-2.19.4.jar".to_owned());
        let plugin = "/usr/share/opensearch/plugins/opensearch-security/plugin-descriptor.properties";
        vec![with_file(
            with_file(node, plugin, "version=2.19.4.0\n"),
            "/etc/opensearch/certs/ca.pem",
            ca.replace('\n', "\r\n"),
        )]
    };
    let made = valid(vec![node(&own[0]), node(&own[1])]);
    let texts: Vec<&String> = made.files.values().collect();
    assert_eq!(texts, [&ca, &own[0].cert.pem(), &own[1].cert.pem()]);
    let present = [
        "on \"node2\" { certificate \"certificates/opensearch-node2-certificate.pem\" certificate-key \"opensearch-node2-key\" }",
        "copy /etc/opensearch/node-key.pem of node2 to secrets/opensearch-node2-key.pem",
        "password \"opensearch-password\"",
        "enforce_hostname_verification #true",
        "its keystore has secret settings",
        "the package on Maven lacks",
        "will not find them: synonyms.txt",
    ];
    has(&made, &present, &["pemcert_filepath"]);
}

#[test]
fn a_secured_broker_keeps_its_keystore_and_each_host_its_password() {
    let ca = certificate("ca").cert;
    let size = u32::try_from(ca.der().len()).expect("a small certificate").to_be_bytes();
    let head = b"\xfe\xed\xfe\xed\0\0\0\x02\0\0\0\x01\0\0\0\x02\0\x02ca\0\0\0\0\0\0\0\0\0\x05X.509";
    let truststore = [&head[..], &size, ca.der(), &[0; 20]].concat();
    let secured = |id: u32, password: &str| {
        let settings = format!(
            "listeners=PLAINTEXT://:9092,CONTROLLER://:9093,CLIENTS://:9094\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_SSL\n\
             sasl.enabled.mechanisms=PLAIN\nssl.keystore.location=/etc/ssl/kafka.jks\nssl.keystore.password={password}\n\
             ssl.truststore.location=/etc/ssl/trust.jks\nmetric.reporters=com.example.Reporter\n"
        );
        let broker = broker(id, "kafka_2.13-3.9.2", &settings, "-Djava.security.auth.login.config=/etc/jaas.conf", "");
        vec![with_file(broker, "/etc/ssl/trust.jks", truststore.clone())]
    };
    let made = valid(vec![secured(1, "hunter1"), secured(2, "hunter2"), secured(3, "hunter1")]);
    assert_eq!(made.files.values().collect::<Vec<_>>(), [&ca.pem()]);
    let present = [
        "keystore \"/etc/ssl/kafka.jks\"",
        "on \"node2\" { config { ssl.keystore.password secret=\"kafka-ssl-keystore-password-2\" } }",
        "on \"node3\" { config { ssl.keystore.password secret=\"kafka-ssl-keystore-password\" } }",
        "jvm-options \"-Djava.security.auth.login.config=/etc/jaas.conf\"",
        "broker-password \"",
        "may not have the classes of metric.reporters",
    ];
    has(&made, &present, &["hunter"]);
}

#[test]
fn other_versions_and_other_clusters_get_roles_of_their_own() {
    let brokers = ["kafka_2.12-3.9.2", "kafka_2.13-3.9.2", "kafka_2.13-7.6.1-ccs"];
    let mut hosts: Vec<Vec<FoundProcess>> =
        (1..).zip(brokers).map(|(id, jar)| vec![broker(id, jar, "", "", "")]).collect();
    hosts[0].push(search_node("", "", ""));
    hosts[1].push(search_node("", "", "-Ecluster.name=metrics"));
    let present = [
        "kafka \"3.9.2\"",
        "kafka \"v3-6-2\" on=\"node3\" {",
        "version \"3.6.2\"",
        "kafka on node3: it is Confluent's build",
        "opensearch \"p9200\" on=\"node2\" service=\"p9200\"",
    ];
    has(&valid(hosts), &present, &[]);
}

#[test]
fn a_unit_that_runs_other_programs_is_not_declared() {
    let in_unit = |unit: &str, main: Option<&str>| {
        let (unit, unit_program) = (Some(unit.to_owned()), main.map(str::to_owned));
        vec![FoundProcess { unit, unit_program, ..search_node("", "", "") }]
    };
    let hosts = vec![
        in_unit("search.service", Some("/usr/bin/bash")),
        in_unit("supervisor.service", Some("/usr/bin/python3.11")),
        in_unit("rc-local.service", None),
    ];
    let present =
        ["unit=\"search.service\"", "node2: it was started by supervisor.service", "node3: it was started by rc-local"];
    has(&valid(hosts), &present, &["unit=\"supervisor", "unit=\"rc-local"]);
}

#[test]
fn a_running_service_without_a_role_gets_a_todo() {
    let silent = |module: &str, command: &str, exe: &str| FoundProcess {
        module: module.to_owned(),
        pid: command.bytes().map(u32::from).sum(),
        words: words(command),
        exe: exe.to_owned(),
        user: "other".to_owned(),
        ..FoundProcess::default()
    };
    let unknown = FoundProcess { words: words("/usr/bin/docker-proxy"), ..found("-", 9200, "", "") };
    let others = vec![
        silent("kafka", "java kafka.Kafka", ""),
        silent("filebeat", "/usr/bin/filebeat", "/usr/bin/filebeat"),
        silent("memcached", "/usr/bin/memcached", "/usr/bin/memcached"),
        silent("scheduler", "airflow scheduler", "/usr/bin/python3"),
        unknown,
    ];
    let in_keystore = "plugins.security.ssl.transport.keystore_filepath: node.p12\n";
    let refused = vec![broker(2, "kafka_2.13-7.6.1-ce", "", "", ""), search_node(in_keystore, "", "")];
    let made = adopted(&[("node1", Ok(others)), ("node2", Ok(refused))]);
    let present = [
        "kafka on node1 is left out: it runs as other, and only root can inspect it",
        "filebeat on node1 is left out: it listens to no port",
        "memcached on node1 is left out: its module has no `adopt`",
        "docker-proxy on node1 is left out: it has port 9200, the default of",
        "kafka on node2 is left out: it is Confluent Server",
        "its certificates are in a keystore",
    ];
    has(&made, &present, &["scheduler"]);
    assert_eq!(made.instances, 0);
}
