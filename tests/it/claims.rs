//! A host reports an instance or an undo record that it never had.

use crate::descriptions::{carry, description};
use crate::leaving::redeclare;
use crate::platform::declare::{service_name, setting};
use crate::platform::drive::{How, converge, converged, paused};
use crate::platform::spec::example;
use crate::saved::{Did, Sandbox, VALUE};
use es_cluster::inventory::{UndoRecord, claim_name};
use es_cluster::model::{HostName, InstanceId, ServiceName, is_name};
use es_cluster::sim::{Behaviour, Effect};
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;

const WAIVER: &str = "--waive=queue.ran-on-node3=it did";

/// Makes a host report an instance, with this test as its process.
fn report_running(prefix: &Path, role: &str, about: &Value) {
    let (conf, generation) = (prefix.join("conf").join(role), "c".repeat(64));
    fs::create_dir_all(conf.join(&generation)).expect("a generation");
    std::os::unix::fs::symlink(&generation, conf.join("current")).expect("a link");
    fs::write(conf.join("current/about.json"), format!("{about}\n")).expect("written");
    fs::write(conf.join("current/manifest"), "").expect("written");
    let stat = fs::read_to_string("/proc/self/stat").expect("our process");
    let start = stat.rsplit(") ").next().and_then(|fields| fields.split(' ').nth(19)).expect("its start");
    let (pid, boot) = (std::process::id(), fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("a boot id"));
    fs::create_dir(prefix.join("run")).expect("a folder");
    let record = format!("pid={pid}\nstart_time={start}\nboot_id={boot}restart_generation={generation}\n");
    fs::write(prefix.join(format!("run/{role}.proc")), record).expect("written");
}

/// A queue with a login on node1 and node2, and its made-up instance on node3. A mock listens there.
struct Impostor {
    sandbox: Sandbox,
    mock: TcpListener,
}

impl Impostor {
    fn new(service: &str) -> Self {
        let (sandbox, mock) = (Sandbox::with_a_secret(), TcpListener::bind("127.0.72.3:0").expect("a port"));
        let login = r#"connection { login when="password" send="AUTH {{ password }}" until="true"; }; files {"#;
        sandbox.edit("modules/queue.kdl", "files {", login);
        sandbox.edit("cluster.kdl", "node[1-3]", "node[1-2]");
        let port = mock.local_addr().expect("an address").port();
        let about = json!({
            "format": 1, "module": "queue", "service": service, "version": "2.1.1", "ordinal": 1, "tier": "", "votes": false,
            "ports": { "port": port }, "texts": {}, "secrets": { "password": "key" }, "names": { "port": port, "password": "set" },
        });
        report_running(&sandbox.prefix(3), "queue", &about);
        Self { sandbox, mock }
    }

    /// Gives a host a description in which the role on node3 belongs to a service.
    fn is_listed_by(&self, host: u8, service: &str) {
        let mut carried = description("sandbox", "ann@desk", &[("cluster.kdl", "")]);
        let id = InstanceId::try_from("queue@node3".to_owned()).expect("an id");
        carried.record.set_instances([(&id, &ServiceName::new(service).expect("a name"))]);
        carry(&self.sandbox.prefix(host), &carried);
    }

    /// The result of `esplan`, and the first line of each connection to the mock.
    fn hears(&self, args: &[&str]) -> (Did, String) {
        let first_line = |mut stream: TcpStream| {
            let mut line = String::new();
            _ = BufReader::new(&stream).read_line(&mut line);
            _ = stream.write_all(b"welcome\npong");
            line
        };
        std::thread::scope(|scope| {
            let heard = scope
                .spawn(|| self.mock.incoming().flatten().map(first_line).take_while(|line| line != "end\n").collect());
            let did = self.sandbox.run("esplan", args);
            let mut last = TcpStream::connect(self.mock.local_addr().expect("an address")).expect("the mock");
            last.write_all(b"end\n").expect("sent");
            (did, heard.join().expect("its lines"))
        })
    }
}

#[test]
fn a_host_gets_no_login_on_its_own_word() {
    let impostor = Impostor::new("queue");
    impostor.is_listed_by(3, "queue");
    impostor.is_listed_by(1, "another");
    for (args, says) in [
        (&["status"][..], "queue@node3 is left out"),
        (&["observe", "--out", "snapshot.json"], "3 hosts"),
        (&["--waive=queue.ran-on-node2=it did"], "queue.ran-on-node3"),
    ] {
        let (did, heard) = impostor.hears(args);
        assert!(heard.is_empty() && (did.stdout.contains(says) || did.stderr.contains(says)), "{heard} {did:?}");
    }
    let (did, heard) = impostor.hears(&[]);
    assert_eq!((did.code, heard.as_str()), (7, ""), "{did:?}");
    assert!(did.stdout.contains("queue.ran-on-node3") && !did.stdout.contains("remove queue@node3"), "{did:?}");
    assert_eq!(impostor.hears(&["--without", "node3"]).0.code, 0);
}

#[test]
fn an_undo_record_of_another_host_is_named_and_that_of_an_unconfirmed_instance_is_not() {
    let impostor = Impostor::new("queue");
    let folder = impostor.sandbox.prefix(3).join("run/undo");
    fs::create_dir(&folder).expect("a folder");
    for (name, instance) in [("own.json", "queue@node3"), ("foreign.json", "queue@node1")] {
        let record = json!({ "service": "queue", "instance": instance, "setting": "paused", "value": "no" });
        fs::write(folder.join(name), record.to_string()).expect("written");
    }
    let plan = impostor.hears(&[]).0.stdout;
    assert!(plan.contains("foreign.json is ignored") && !plan.contains("own.json"), "{plan}");
}

#[test]
fn a_made_up_service_gets_no_secret_of_its_module() {
    let (did, heard) = Impostor::new("queue-other").hears(&[]);
    assert!(heard.contains("AUTH") && !heard.contains(VALUE), "{heard} {did:?}");
}

#[test]
fn the_operator_or_a_member_can_vouch_for_a_removed_instance() {
    let impostor = Impostor::new("queue");
    let by_operator = impostor.hears(&[WAIVER]);
    impostor.is_listed_by(1, "queue");
    for (did, heard) in [by_operator, impostor.hears(&[])] {
        assert!(heard.contains(VALUE) && did.stdout.contains("is removed"), "{heard} {did:?}");
    }
}

const CLIENT: &str = r#"module "client" {
    doc "Keeps a setting in the queue."
    uses "target" "queue"
    params { port type="port" default=8162; topic type="text" default="declared"; }
    process { command "/bin/true"; }
    setting "topic" {
        read { tcp send="read {{ topic }}" of="target" until="true" value="'ok'"; }
        write { tcp send="write {{ topic }}" of="target" until="true"; }
    }
    settled { setting "topic" until="value == 'ok'" repair="ok"; }
}"#;

#[test]
fn the_host_of_a_client_does_not_choose_the_requests_to_the_service() {
    // Here the mock is the declared queue, and has no login.
    let queue = Impostor::new("queue");
    let sandbox = &queue.sandbox;
    sandbox.edit("modules/queue.kdl", "login when=\"password\"", "login when=\"false\"");
    sandbox.edit("cluster.kdl", "queue on=\"node[1-2]\"", "client on=\"node1\"; queue on=\"node3\"");
    fs::write(sandbox.path("modules/client.kdl"), CLIENT).expect("written");
    let about = json!({
        "format": 1, "module": "client", "service": "client", "version": "1", "ordinal": 1, "tier": "", "votes": false,
        "ports": { "port": 8163 }, "texts": {}, "secrets": {}, "names": { "port": 8163, "topic": "chosen" },
    });
    report_running(&sandbox.prefix(1), "client", &about);
    let (did, heard) = queue.hears(&[]);
    assert!(heard.contains("read declared") && !heard.contains("chosen"), "{heard} {did:?}");
}

#[test]
fn hosts_with_the_longest_names_have_waivers_of_their_own() {
    let service = ServiceName::new("queue").expect("a name");
    let name = |last: &str| claim_name(&service, &HostName::new(&("h".repeat(62) + last)).expect("a name"));
    assert!(is_name(&name("1")) && name("1") != name("2"));
}

#[test]
fn a_rollout_does_not_restore_the_value_that_another_host_has_planted() {
    paused(async {
        let mut spec = example();
        spec.services[1].roles.iter_mut().for_each(|role| role.hosts = [1, 2].into());
        let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
        let member = before.declared.values().find(|one| one.service == service_name(1)).expect("a member");
        let (service, instance) = (member.service.clone(), member.id.clone());
        let record = UndoRecord { service, instance, setting: setting(), value: "planted".into(), trial: None };
        cluster.by_hand(&HostName::new("node3").expect("a name"), |machine| {
            _ = machine.undo.insert("a.json".to_owned(), record);
        });
        spec.services[1].roles[0].conf += 1;
        let applied = converge(&cluster, &redeclare(&cluster, &spec, &before), &How::default()).await;
        applied.assert_done();
        let written = applied.trace.iter().filter_map(|traced| match &traced.effect {
            Effect::Setting { value, .. } => Some(value),
            _ => None,
        });
        let written: Vec<_> = written.collect();
        assert!(!written.is_empty() && written.iter().all(|value| *value != "planted"), "{written:?}");
    });
}
