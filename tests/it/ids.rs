//! Ids of instances: what a role declares, what `import` writes if host names have no numbers, and what a plan says if the
//! data has another id.

use crate::bad::Texts;
use crate::cli::{folder, run};
use crate::scenarios;
use es_cluster::desired::{FilePlace, Instance, Platform};
use es_cluster::inventory::Observation;
use es_cluster::model::{HostName, InstanceId};
use es_cluster::plan::{PlanInput, PlanOptions, plan};
use std::fs;

/// The shipped modules, and a user's module whose parameters have the names of the words for ids.
pub(crate) fn modules() -> Texts {
    let mut texts = Texts::shipped_modules();
    let own = "module \"own\" {\n params {\n id type=\"text\"\n first-id type=\"int\" default=5\n }\n \
               files { \"own.conf\" content=\"{{ id }} {{ first_id }} {{ instance.ordinal }}\\n\" on-change=\"restart\"; }\n \
               process { command \"/bin/sleep\" \"600\"; stop signal=\"TERM\" within=\"5s\"; }\n}\n";
    texts.0.insert("modules/own.kdl".to_owned(), own.as_bytes().to_vec());
    texts
}

pub(crate) fn cluster(hosts: &str, roles: &str) -> Platform {
    let text = format!(
        "cluster \"logs\" {{ supervisor \"supervisord\"; }}\n\
         versions {{ supervisord \"4.3.0\"; jdk \"11.0.13\"; zookeeper \"3.4.13\"; kafka \"2.1.1\"; }}\n\
         hosts {{\n{hosts}\n}}\nroles {{\n{roles}\n}}\n"
    );
    scenarios::platform_of(&modules(), &text)
}

pub(crate) fn host(name: &str) -> HostName {
    HostName::new(name).expect(name)
}

pub(crate) fn instance<'a>(platform: &'a Platform, id: &str) -> &'a Instance {
    &platform.declared[&InstanceId::try_from(id.to_owned()).expect(id)]
}

/// The text of a file of an instance, by the end of its path.
pub(crate) fn file(platform: &Platform, id: &str, name: &str) -> String {
    let is = |place: &FilePlace| {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = place;
        path.ends_with(name)
    };
    let one = instance(platform, id);
    one.files.iter().find(|file| is(&file.place)).map(|file| file.content.to_string()).expect(name)
}

#[test]
fn a_role_declares_its_first_id_and_an_instance_its_own() {
    let hosts = "\"node[1-3]\" address=\"10.0.0.[1-3]\"\nweb address=\"10.0.0.9\"";
    let roles = "zookeeper on=\"node[1-3]\"\n\
                 zookeeper \"more\" on=\"node[2-3],web\" { client-port 2182; first-id 11; on \"web\" { id 20; }; }\n\
                 own on=\"node[1-2]\" { id \"all\"; on \"node2\" { id \"mine\"; first-id 7; }; }";
    let platform = cluster(hosts, roles);
    let id = |name: &str| file(&platform, name, "/myid");
    assert_eq!((id("zookeeper@node3"), id("zookeeper-more@node2")), ("3\n".to_owned(), "12\n".to_owned()));
    assert_eq!((id("zookeeper-more@node3"), id("zookeeper-more@web")), ("13\n".to_owned(), "20\n".to_owned()));
    let members = file(&platform, "zookeeper@node1", "zoo.cfg");
    assert!(members.contains("server.20=10.0.0.9:2888:3888\n"), "{members}");
    // A parameter of that name wins over the word.
    assert_eq!(file(&platform, "own@node1", "own.conf"), "all 5 1\n");
    assert_eq!(file(&platform, "own@node2", "own.conf"), "mine 7 2\n");
}

#[test]
fn data_of_another_member_is_refused_with_the_line_to_write() {
    let platform =
        cluster("\"node[1-3]\" address=\"10.0.0.[1-3]\"", "zookeeper on=\"node[1-3]\"\nkafka on=\"node[1-3]\"");
    let mut inventory = scenarios::converged(&platform);
    for (role, name, text) in
        [("zookeeper", "/myid", "7\n"), ("kafka", "/meta.properties", "broker.id=1001\nversion=0\n")]
    {
        let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&host("node2")) else { panic!("node2 was seen") };
        let files = &mut host.instances.get_mut(role).expect(role).files;
        let (_, file) = files.iter_mut().find(|(path, _)| path.ends_with(name)).expect(name);
        (file.sha256, file.content) = (es_cluster::model::Digest::of(text.as_bytes()), Some(text.to_owned()));
    }
    let options = PlanOptions::default();
    let (made, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
    let help: Vec<&str> = made.refusals.iter().map(|refusal| refusal.help.as_str()).collect();
    for line in ["`on \"node2\" { id 7; }` into the role zookeeper", "`on \"node2\" { id 1001; }` into the role kafka"]
    {
        assert!(help.iter().any(|help| help.contains(line)), "{line}: {help:#?}");
    }
}

/// The result of `esplan import` for a folder with these files. It must validate.
fn imported(files: &[(&str, &str)]) -> String {
    let folder = folder("");
    fs::remove_file(folder.path().join("cluster.kdl")).expect("removed");
    let archives = [("install/zookeeper-3.4.13.tar.gz", ""), ("install/jdk-8u202-linux-x64.tar.gz", "")];
    for (path, text) in files.iter().chain(&archives) {
        let path = folder.path().join("old").join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(path, text).expect("a file");
    }
    let did = run(folder.path(), "esplan", &["import", "old", "--out", "cluster.kdl"]);
    assert_eq!(did.code, 0, "{did:?}");
    let text = fs::read_to_string(folder.path().join("cluster.kdl")).expect("the file");
    let did = run(folder.path(), "esplan", &["validate"]);
    assert_eq!(did.code, 0, "{}\n{text}", did.stderr);
    text
}

#[test]
fn imported_ids_are_unique_whatever_hosts_are_called() {
    let text = imported(&[("conf/zookeeper.list", "node01\nnode02\nweb\n")]);
    assert!(text.contains("web address=web number=3") || text.contains("\"web\" address=\"web\" number=3"), "{text}");
    let text = imported(&[("conf/zookeeper.list", "rack1-zk1\nrack2-zk1\nrack2-zk2\n")]);
    assert!(text.contains("on \"rack2-zk1\" {\n            id 3 // TODO compare"), "{text}");
}

#[test]
fn ids_in_the_old_file_win() {
    let config = "dataDir=/data\nclientPort=2181\nserver.12=alpha:2888:3888\nserver.3 = node1.corp:2888:3888\nserver.1:node2:2888:3888\n";
    let text = imported(&[("conf/zookeeper.list", "alpha\nnode1\nnode2\n"), ("conf/zookeeper/zoo.cfg", config)]);
    for (host, id) in [("alpha", 12), ("node1", 3), ("node2", 1)] {
        assert!(text.contains(&format!("on \"{host}\" {{\n            id {id}\n")), "{host}: {text}");
    }
    let config = "server.10=node0:2888:3888\nserver.11=node1:2888:3888\nserver.12=node2:2888:3888\n";
    let text = imported(&[("conf/zookeeper.list", "node0\nnode1\nnode2\n"), ("conf/zookeeper/zoo.cfg", config)]);
    assert!(text.contains("first-id 11\n") && !text.contains(" id 1"), "{text}");
}

/// An address of IPv6 stands in brackets before a port.
#[test]
fn addresses_of_ipv6_have_brackets_before_a_port() {
    let platform =
        cluster("\"node[1-3]\" address=\"2001:db8::[1-3]\"", "zookeeper on=\"node[1-3]\"\nkafka on=\"node[1-3]\"");
    let zookeeper = file(&platform, "zookeeper@node1", "zoo.cfg");
    assert!(zookeeper.contains("\nserver.2=[2001:db8::2]:2888:3888\n"), "{zookeeper}");
    assert!(zookeeper.contains("\nclientPortAddress=2001:db8::1\n"), "{zookeeper}");
    let kafka = file(&platform, "kafka@node1", "server.properties");
    assert!(kafka.contains("\nlisteners=PLAINTEXT://[2001:db8::1]:9092\n"), "{kafka}");
    assert!(kafka.contains("=[2001:db8::1]:2181,[2001:db8::2]:2181,[2001:db8::3]:2181/kafka\n"), "{kafka}");
}
