//! From an open service to a secured one, in one edit.

use super::{PASSWORD, SECURED, TOPIC, converge, kill_in_phase, lab, login, serves, write};
use crate::kraft::watched;
use crate::lab::Lab;
use crate::listeners::can_write;
use crate::load::Load;
use std::net::TcpStream;

fn open(name: &str) -> Lab {
    let (lab, _) = lab(name, &format!("kafka on=\"node[1-3]\" {{ {{small}}; {TOPIC}\n// secured\n}}"));
    converge(&lab);
    lab
}

#[test]
#[ignore = "two starts of each node"]
fn at_the_same_ports_the_plan_asks_for_an_outage() {
    let lab = open("outage");
    lab.edit("// secured", SECURED);
    let before = lab.pids("kafka");
    assert!(lab.esapply(&[]).expect(7).text().contains("kafka is down while all its instances restart"));
    assert_eq!(lab.pids("kafka"), before);
    lab.esapply(&["--waive", "kafka.outage=TLS"]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(can_write(&lab, &login(&lab, "app", PASSWORD), &format!("{}:9092", lab.address(1))));
    let in_clear = write(&lab, "clear.json", r#"{"ca": null, "user": null, "password": null}"#);
    assert!(!serves(&lab, 9092, &[&in_clear]) && !serves(&lab, 9093, &[&in_clear]));
    assert!(lab.run("esapply", &["rollback", "--yes"]).expect(7).text().contains("kafka@node1"));
}

#[test]
#[ignore = "three starts of each node"]
fn a_new_password_with_a_new_listener_and_a_new_user_of_the_brokers_each_ask_for_an_outage() {
    let (lab, _) = lab("password", &format!("kafka on=\"node[1-3]\" {{ {{small}}; {TOPIC}\n{SECURED}}}"));
    converge(&lab);
    write(&lab, "new.password", "an0ther-Secret");
    let with_previous = r#""new.password" from="file" { previous "broker.password" from="file"; }"#;
    lab.edit(r#""broker.password" from="file""#, with_previous);
    lab.edit("broker-password", "listener \"apps\" port=9094 protocol=\"sasl-ssl\"; broker-password");
    let before = lab.pids("kafka");
    let refused = lab.esapply(&[]).expect(7).text();
    assert!(refused.contains("`broker-password`") && refused.contains("refused: kafka.outage;"), "{refused}");
    assert_eq!(lab.pids("kafka"), before);
    println!("{}", lab.esapply(&["--waive", "kafka.outage=it has leaked"]).expect(0).stderr);
    lab.edit("heap \"256m\"", "heap \"260m\"");
    lab.esplan(&[]).expect(0);
    lab.edit(with_previous, r#""new.password" from="file""#);
    lab.esplan(&["status"]).expect(0);

    lab.edit("broker-password", "broker-user \"node\"; broker-password");
    assert!(lab.esapply(&[]).expect(7).text().contains("`broker-user`"));
    // es_cluster logs in under the new name, which the running nodes don't know.
    lab.esapply(&["--waive", "kafka.outage=a new name", "--waive", "unasked=a new name"]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(can_write(&lab, &login(&lab, "app", PASSWORD), &format!("{}:9092", lab.address(1))));
}

#[test]
#[ignore = "four starts of each node"]
fn at_new_ports_brokers_and_controllers_keep_serving() {
    let lab = open("securing");
    let load = Load::light(&lab, 1..=3, &watched("kafka"));
    let listeners = r#"
        port 9094
        controller-port 9095
        listener "quorum" port=9095 protocol="sasl-ssl"
        listener "plaintext" port=9092
        user "ANONYMOUS" reads="accept-*" writes="accept-*"
    "#;
    lab.edit("// secured", &format!("{SECURED}{listeners}"));
    kill_in_phase(&lab, "open", "soak");
    kill_in_phase(&lab, "connect", "soak");
    assert!(serves(&lab, 9094, &[&login(&lab, "app", PASSWORD)]), "accounts follow the first phase");
    kill_in_phase(&lab, "close", "switch");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let (seen, _) = load.finish();
    assert_eq!(seen["services"]["kafka"]["most_down_at_once"], 1, "{seen}");
    assert!(can_write(&lab, &login(&lab, "app", PASSWORD), &format!("{}:9094", lab.address(1))));
    assert!((1..=3).all(|host| TcpStream::connect((lab.address(host), 9093)).is_err()), "the old port is closed");
}
