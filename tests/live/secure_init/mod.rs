//! From `esplan init --secure` to clients that work, on real services: the way of docs/first-platform.md.

mod ports;

use crate::lab::Lab;
use crate::machines::Machines;
use crate::running::Beside;
use ports::{Demand, demand_of};
use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

const HOSTS: [&str; 3] = ["node1", "node2", "node3"];

/// The arguments of the manual's `esplan init`, for the hosts of the lab.
fn init_of_the_manual(lab: &Lab) -> Vec<String> {
    let page =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/first-platform.md")).expect("a page");
    let line = page.lines().find_map(|line| line.strip_prefix("esplan ")?.split('#').next()).expect("a command");
    let line = line.replace(&HOSTS.join(","), &[1, 2, 3].map(|number| lab.address(number)).join(","));
    line.split_whitespace().map(str::to_owned).collect()
}

/// Runs the command that `esplan client` proposes.
fn try_example(printed: &str) -> String {
    let example = printed.lines().find_map(|line| line.strip_prefix("Try: ")).expect("an example");
    output_of(Command::new("sh").args(["-c", example]), "")
}

#[track_caller]
fn output_of(command: &mut Command, input: &str) -> String {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
    child.stdin.take().expect("a pipe").write_all(input.as_bytes()).expect("written");
    let output = child.wait_with_output().expect("it ends");
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// One of Kafka's console tools, as its script in `bin` starts it, with the files of `esplan client`.
fn kafka_tool(lab: &Lab, class: &str, args: &[&str]) -> Command {
    let software = |name: &str| {
        let folders = fs::read_dir(lab.prefix("node1").join("software")).expect("software").flatten();
        let mut found = folders.filter(|entry| entry.file_name().to_string_lossy().starts_with(name));
        found.find(|entry| entry.path().is_dir()).expect(name).path()
    };
    let client = lab.controller.join("clients/kafka-admin");
    let addresses = fs::read_to_string(client.join("addresses")).expect("addresses");
    let mut java = Command::new(software("jdk-").join("bin/java"));
    java.args(["-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp"]).arg(software("kafka-").join("libs/*"));
    java.arg(format!("org.apache.kafka.tools.{class}")).args(args).args(["--topic", "first"]);
    java.args(["--bootstrap-server", addresses.lines().next().expect("an address")]);
    java.arg("--command-config").arg(client.join("client.properties"));
    java
}

/// All listening TCP ports of a host, but that of the lab's own SSH server.
fn listening(machines: &Machines, host: &str) -> BTreeSet<SocketAddr> {
    let listed = machines.inside(host, "ss -Hltn");
    let addresses =
        listed.lines().filter_map(|line| line.split_whitespace().nth(3)).filter(|one| !one.ends_with(":22"));
    let addresses =
        addresses.map(|one| one.parse::<SocketAddr>().unwrap_or_else(|_| panic!("{host} listens on {one}")));
    addresses.map(|one| SocketAddr::new(one.ip().to_canonical(), one.port())).collect()
}

/// The files below a folder, with their texts. Links are not followed.
fn texts_below(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut texts = Vec::new();
    for entry in fs::read_dir(folder).unwrap_or_else(|_| panic!("{}", folder.display())).flatten() {
        match entry.file_type().expect("a type") {
            kind if kind.is_dir() => texts.extend(texts_below(&entry.path())),
            kind if kind.is_file() => {
                texts.push((entry.path(), String::from_utf8_lossy(&fs::read(entry.path()).unwrap_or_default()).into()));
            }
            _ => {}
        }
    }
    texts
}

/// A password, or the line of a key in PEM that has the beginning of its secret number.
fn secret_part(text: &str) -> String {
    text.lines().find(|line| !line.starts_with("-----")).expect("a line").to_owned()
}

#[track_caller]
fn assert_nowhere(secrets: &[(PathBuf, String)], places: &[(PathBuf, String)]) {
    assert!(!secrets.is_empty() && !places.is_empty());
    for (secret, value) in secrets {
        let part = secret_part(value);
        let found = places.iter().find(|(_, text)| text.contains(&part));
        assert_eq!(found.map(|(place, _)| place), None, "it has {}", secret.display());
    }
}

/// Collects the command lines and environments of all processes on the hosts.
fn watch_processes(lab: &Lab) -> Beside<BTreeSet<String>> {
    let lists = HOSTS.map(|host| lab.proc(host));
    Beside::start(Duration::from_millis(100), BTreeSet::new(), move |seen| {
        let processes = lists.iter().flat_map(fs::read_dir).flatten().flatten();
        let processes = processes.filter(|entry| entry.file_name().to_string_lossy().parse::<u32>().is_ok());
        let files = processes.flat_map(|process| ["cmdline", "environ"].map(|name| process.path().join(name)));
        seen.extend(files.flat_map(fs::read).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));
    })
}

#[test]
#[ignore = "six Java services, and Kafka's tools"]
fn three_commands_give_working_clients_and_leave_no_open_port_and_no_secret_in_sight() {
    let lab = Lab::over_ssh("secure-init", "cluster \"{cluster}\" {}", Machines::up(3, "root", false));
    let machines = lab.machines.as_ref().expect("machines");
    let mut printed = lab.init(&init_of_the_manual(&lab).iter().map(String::as_str).collect::<Vec<_>>()).text();
    // What the lab needs: its key for SSH, and services that fit on one machine with a full disk.
    lab.edit("cluster \"controller\" {", &format!("cluster \"controller\" {{\n    {}", machines.ssh_node()));
    lab.edit("broker-password", "heap \"192m\"; offsets-partitions 3; broker-password");
    let small = "heap \"320m\"; config { cluster.routing.allocation.disk.threshold_enabled #false; }";
    lab.edit("password \"opensearch-es-cluster\"", &format!("password \"opensearch-es-cluster\"; {small}"));

    let processes = watch_processes(&lab);
    let reports = ["--report", "shown/plan.md", "--report", "shown/plan.html", "--out", "shown/plan.json"];
    fs::create_dir(lab.controller.join("shown")).expect("a folder");
    let plan = lab.esplan(&[&["--diff", "full"][..], &reports].concat()).expect(0).text();
    assert!(!plan.contains("note: ports"), "{plan}");
    printed += &plan;
    printed += &lab.esapply(&["-vvv"]).expect(0).text();
    for args in [
        &["--detailed-exitcode", "-vvv"][..],
        &["status"],
        &["history", "last"],
        &["observe", "--out", "shown/seen.json"],
    ] {
        printed += &lab.esplan(args).expect(0).text();
    }

    printed += &lab.esplan(&["client", "kafka"]).expect(0).text();
    output_of(&mut kafka_tool(&lab, "TopicCommand", &["--create"]), "");
    output_of(&mut kafka_tool(&lab, "ConsoleProducer", &["--sync"]), "a first message\n");
    let one_message = ["--from-beginning", "--max-messages", "1", "--timeout-ms", "120000"];
    let read = output_of(&mut kafka_tool(&lab, "consumer.ConsoleConsumer", &one_message), "");
    assert!(read.contains("a first message"), "{read}");
    let for_curl = lab.esplan(&["client", "opensearch"]).expect(0).text();
    let answer = try_example(&for_curl);
    assert!(answer.contains("\"distribution\" : \"opensearch\""), "{answer}");
    printed += &for_curl;
    let processes = Vec::from_iter(processes.end()).join("\n");
    assert!(processes.contains("kafka.Kafka"), "the processes were seen");

    let ca = lab.controller.join("clients/kafka-admin/ca.pem");
    for (number, host) in (1..).zip(HOSTS) {
        let ports = listening(machines, host);
        assert!(ports.iter().all(|port| port.ip().to_string() == lab.address(number)), "{host}: {ports:?}");
        let demands: Vec<(u16, Demand)> = ports.iter().map(|port| (port.port(), demand_of(*port, &ca))).collect();
        let (sasl, http, certificate) = (|| Demand::SaslLogin, Demand::HttpLogin, Demand::ClientCertificate);
        assert_eq!(demands, [(9092, sasl()), (9093, sasl()), (9200, http), (9300, certificate)], "{host}");
    }

    let on_hosts = |folders: &[&str]| -> Vec<(PathBuf, String)> {
        let folders = HOSTS.iter().flat_map(|host| folders.iter().map(|folder| lab.prefix(host).join(folder)));
        folders.flat_map(|folder| texts_below(&folder)).collect()
    };
    let mut keys = on_hosts(&["tls"]);
    keys.retain(|(_, text)| text.contains("PRIVATE KEY"));
    let own_keys = keys.iter().filter(|(path, _)| path.ends_with("key.pem")).map(|(_, text)| text);
    assert_eq!(own_keys.collect::<BTreeSet<_>>().len(), 6, "each instance has its own key");
    assert_nowhere(&keys, &texts_below(&lab.controller));

    let mut secrets = texts_below(&lab.controller.join("secrets"));
    secrets.retain(|(path, _)| !path.ends_with(".gitignore"));
    let mut in_sight = vec![("the output".into(), printed), ("the process list".into(), processes)];
    in_sight.extend(texts_below(&lab.controller.join("shown")));
    in_sight.extend(on_hosts(&["log", "description"]));
    assert_nowhere(&[keys, secrets.clone()].concat(), &in_sight);
    secrets.retain(|(path, _)| path.ends_with("ca-key"));
    assert_nowhere(&secrets, &on_hosts(&["conf", "tls", "run"]));
}

#[test]
#[ignore = "fetches from two registries"]
fn valkey_and_nginx_take_a_new_certificate_without_a_restart() {
    let lab = Lab::new("secure-reload", "");
    lab.init(&["init", "--secure", "--sandbox", "--with", "redis"]);
    lab.edit("cluster \"controller\"", &format!("cluster \"{}\"", lab.cluster));
    lab.edit("127.0.70", &lab.network);
    lab.edit("versions {", "rollout { canary 1 soak=\"0s\"; }\nversions {\n nginx \"1.22.1\"");
    lab.edit("roles {", "roles {\n nginx on=\"node1\" { tls ca=\"internal\"; }");
    lab.esplan(&["lock"]).expect(0);
    let applied = lab.esapply(&[]).expect(0).text();
    assert!(applied.contains("ports of loopback hosts without a login: nginx 8080\n"), "{applied}");
    let pids = || (lab.pids("redis"), lab.pid("nginx", "node1"));
    let before = pids();

    lab.edit("tls ca=\"internal\"", "tls ca=\"internal\" names=\"new.example\"");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_eq!(pids(), before);
    for port in [6379, 8080] {
        let mut openssl = Command::new("openssl");
        openssl.args(["s_client", "-verify_return_error", "-verify_hostname", "new.example", "-CAfile"]);
        output_of(
            openssl.arg(lab.controller.join("ca.pem")).args(["-connect", &format!("{}:{port}", lab.address(1))]),
            "",
        );
    }
    let answer = try_example(&lab.esplan(&["client", "nginx"]).expect(0).stdout);
    assert!(answer.contains("404 Not Found"), "{answer}");
}
