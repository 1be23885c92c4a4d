//! Each trait of a host that keeps a platform from working is named before any start, with a help that mends it. With all
//! the other traits the first page ends with a line in the index.

use super::{only_ssh, operator, paste, paste_firewall_helps};
use crate::lab::{Lab, Ran, until};
use crate::machines::Machines;
use crate::secured_search::PATIENCE;
use std::fs;
use std::process::Command;

/// As the installers of Debian and Ubuntu write it.
const OWN_NAME_ON_LOOPBACK: &str =
    r#"names=$(sed "s/^[0-9.]* $(hostname)\$/127.0.1.1 $(hostname)/" /etc/hosts); echo "$names" >/etc/hosts"#;

/// As under the FIPS policy of Red Hat.
const NIST_CURVES: &str = "echo 'KexAlgorithms ecdh-sha2-nistp256,ecdh-sha2-nistp384' >>/etc/ssh/sshd_config";

/// Debian can't do without tar, so a stand-in for a package manager brings it back. It has no other package.
const WITHOUT_TAR: &str = r#"mv /usr/bin/tar /srv/tar
cat >/usr/local/bin/apt-get <<'END'
#!/bin/sh
case " $* " in
*" update "*) ;;
*" install "*" tar ") cp /srv/tar /usr/bin/tar ;;
*) echo "E: Unable to locate package" >&2; exit 100 ;;
esac
END
chmod 755 /usr/local/bin/apt-get"#;

fn machines(lab: &Lab) -> &Machines {
    lab.machines.as_ref().expect("machines")
}

/// Runs `esapply`, which must end so, with these words, and before any service has started.
#[track_caller]
fn stops(lab: &Lab, code: i32, words: &str) -> Ran {
    let ran = lab.esapply(&[]).expect(code);
    println!("{}", ran.text());
    assert!(ran.text().contains(words), "{words}");
    for host in ["node1", "node2"] {
        assert_eq!(machines(lab).inside(host, "find /opt -path '/opt/es_cluster/run/*.proc'"), "");
    }
    ran
}

/// The text in backticks that begins so.
#[track_caller]
fn quoted(ran: &Ran, beginning: &str) -> String {
    let text = ran.text();
    text.split('`').find(|part| part.starts_with(beginning)).unwrap_or_else(|| panic!("{beginning}: {text}")).to_owned()
}

/// Makes conda-forge's Python 3.6 the `python3` of node2.
fn install_old_python(lab: &Lab) {
    let mut create = Command::new("micromamba");
    create.args(["create", "--yes", "--quiet", "--always-copy", "--override-channels", "--channel", "conda-forge"]);
    create.arg("--prefix").arg(lab.prefix("node2").with_file_name("python36")).arg("python=3.6");
    assert!(create.status().expect("micromamba is installed").success());
    machines(lab).inside("node2", "ln -sf /opt/python36/bin/python3.6 /usr/bin/python3");
}

fn a_name_on_loopback_is_refused(lab: &Lab) {
    let written = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("cluster.kdl");
    let (address, block) = (format!("address=\"{}\"", lab.address(1)), "ssh host=\"node1\"");
    let (begin, end) = (written.find(&address).expect("an address"), written.find("node2 address").expect("node2"));
    assert!(written[begin..end].contains(block), "{written}");
    lab.edit(&written[begin..end], "address=\"node1\" number=1\n    ");
    let refused = stops(lab, 7, "`node1` is 127.0.1.1 there");
    lab.edit(
        "address=\"node1\" number=1",
        &format!("{} number=1 {}", quoted(&refused, "address="), quoted(&refused, "{ ssh")),
    );
}

#[test]
#[ignore = "a secured log platform on two hosts: minutes"]
fn the_first_page_works_on_hosts_with_traits_or_says_why_not() {
    let lab = operator("traits", Machines::up(2, "ops", false), "ops");
    let machines = machines(&lab);
    for host in ["node1", "node2"] {
        machines.inside(host, &[OWN_NAME_ON_LOOPBACK, NIST_CURVES].join("\n"));
        machines.make("reboot", host);
        machines.make("noexec", host);
    }
    machines.inside("node1", WITHOUT_TAR);
    machines.lab(&["clock"], &["node2", "+10m"]);
    let written = lab.init(&["init", "--secure", "--hosts", "node1,node2", "--with", "logs"]).text();
    assert!(written.contains("init has put 2.19.4 together"), "{written}");

    a_name_on_loopback_is_refused(&lab);
    install_old_python(&lab);
    let refused = stops(&lab, 7, "/usr/bin/python3 is 3.6");
    lab.edit("    allow ", &format!("    {}\n    allow ", quoted(&refused, "python \"")));
    assert!(refused.text().contains("node2: the clock is about 10 minutes ahead"));

    machines.inside("node2", &only_ssh("drop"));
    let dropped =
        stops(&lab, 4, &format!("node1 can't reach opensearch@node2 at {0}:9200, {0}:9300: no answer", lab.address(2)));
    paste_firewall_helps(&lab, &dropped);
    machines.inside("node1", &only_ssh("meta l4proto tcp reject with tcp reset"));
    let rejected = stops(
        &lab,
        4,
        &format!("node2 can't reach kafka@node1 at {0}:9092, {0}:9093: the connection is refused", lab.address(1)),
    );
    assert!(!rejected.text().contains("node1 can't reach"));
    paste_firewall_helps(&lab, &rejected);

    println!("{}", lab.esapply(&[]).expect(0).text());
    lab.esplan(&["client", "opensearch"]).expect(0);
    // The port has a login, and lets in only the platform's own clients so far.
    machines.inside("node1", "/usr/sbin/nft insert rule inet filter input tcp dport 9200 accept");
    let url = format!("https://{}:9200/lines-*/_search?q=source:kafka", lab.address(1));
    let search = format!("curl --noproxy '*' -K clients/opensearch-admin/curl.conf '{url}'");
    until("a line of Kafka in the index", PATIENCE, || paste(&lab, &search).contains("\"source\":\"kafka\""));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
