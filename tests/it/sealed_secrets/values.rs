//! Values that go into the sealed file, change there, and leave it.

use super::{SEALED, plans_use, read, refuses, sealed, succeeds, unsealed};
use crate::saved::{Did, Sandbox, VALUE};
use std::fs::{self, File};
use std::process::Stdio;

const SEAL: [&str; 4] = ["secrets", "seal", "--for", ".ssh/id_ed25519.pub"];
pub(super) const PREVIOUS: &str = " { previous from=\"sealed\"; }";

pub(super) fn set(sandbox: &Sandbox, name: &str, input: &[u8]) -> Did {
    fs::write(sandbox.path("input"), input).expect("written");
    let input = File::open(sandbox.path("input")).expect("the input");
    Did::of(sandbox.command("esplan", &["secrets", "set", name]).stdin(input))
}

#[test]
fn a_second_change_waits_for_the_end_of_the_first() {
    let sandbox = sealed();
    refuses(&sandbox, || set(&sandbox, "key", b"\n"), &["it is empty"]);
    refuses(&sandbox, || set(&sandbox, "kez", b"second"), &["did you mean `key`?"]);
    assert_eq!(set(&sandbox, "key", b"second\r\n").code, 0);
    assert!(plans_use(&sandbox, "second"));
    refuses(&sandbox, || set(&sandbox, "key", b"third"), &["queue@node2 does not have its declared files"]);
    sandbox.edit("cluster.kdl", PREVIOUS, "");
    assert!(set(&sandbox, "key", b"second").stdout.contains("has this value already"));
    assert_eq!(set(&sandbox, "key", b"third").code, 0);
    assert!(plans_use(&sandbox, "third"));
}

#[test]
fn a_second_change_needs_no_edit_if_no_instance_has_the_old_value() {
    let sandbox = sealed();
    assert_eq!(set(&sandbox, "key", b"second").code, 0);
    fs::remove_dir_all(sandbox.prefix(2).join("conf")).expect("the only generation");
    let cluster = read(&sandbox, "cluster.kdl");
    sandbox.edit("cluster.kdl", "address=\"127.0.72.3\" transport=\"local\"", "address=\"127.0.72.3\"");
    refuses(&sandbox, || set(&sandbox, "key", b"third"), &["node3 could not be observed"]);
    sandbox.edit("cluster.kdl", "on=\"node[1-3]\"", "on=\"node[1-2]\"");
    refuses(&sandbox, || set(&sandbox, "key", b"third"), &["node3 could not be observed"]);
    fs::write(sandbox.path("cluster.kdl"), &cluster).expect("written");
    assert_eq!(set(&sandbox, "key", b"third").code, 0);
    assert!(plans_use(&sandbox, "third"));
    assert_eq!(read(&sandbox, "cluster.kdl"), cluster);
}

#[test]
fn a_value_of_another_branch_is_copied_into_the_file_that_was_applied() {
    let sandbox = sealed();
    let applied = read(&sandbox, SEALED);
    assert_eq!(set(&sandbox, "key", b"of the branch").code, 0);
    fs::rename(sandbox.path(SEALED), sandbox.path("other.secrets")).expect("the other side");
    fs::write(sandbox.path(SEALED), applied).expect("written");
    let value = succeeds(&sandbox, &["-f", "other.kdl", "secrets", "show", "key"]);
    assert_eq!(set(&sandbox, "key", value.as_bytes()).code, 0);
    assert!(plans_use(&sandbox, "of the branch"));
}

#[test]
fn commands_at_the_same_time_lose_no_value() {
    let sandbox = sealed();
    let names = ["a", "b", "c", "d", "e", "f"];
    for name in names {
        sandbox.edit("cluster.kdl", "roles {", &format!("secret \"{name}\" from=\"sealed\"\nroles {{"));
    }
    let start = |name| {
        sandbox
            .command("esplan", &["secrets", "set", name, "--random"])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
    };
    for command in names.map(start) {
        assert!(command.and_then(|mut running| running.wait()).expect("it runs").success());
    }
    // It refuses a declared secret without a value.
    succeeds(&sandbox, &["validate"]);
}

#[test]
fn a_value_that_does_not_reach_its_file_is_an_error() {
    let full = File::create("/dev/full").expect("a device without room");
    let did = Did::of(sealed().command("esplan", &["secrets", "show", "key"]).stdout(full));
    assert!(did.code == 1 && did.stderr.contains("was not written whole"), "{did:?}");
}

#[test]
fn a_first_value_has_no_previous_one_and_can_be_removed() {
    let sandbox = sealed();
    let line = "secret \"new\" from=\"sealed\"\n";
    sandbox.edit("cluster.kdl", "roles {", &format!("{line}roles {{"));
    succeeds(&sandbox, &["secrets", "set", "new", "--random"]);
    assert_eq!(succeeds(&sandbox, &["secrets", "show", "new"]).trim_end().len(), 32);
    refuses(&sandbox, || sandbox.run("esplan", &["secrets", "remove", "new"]), &["is declared"]);
    sandbox.edit("cluster.kdl", line, "");
    assert!(succeeds(&sandbox, &["secrets"]).contains("new  sealed, and not declared"));
    succeeds(&sandbox, &["secrets", "remove", "new"]);
    refuses(&sandbox, || sandbox.run("esplan", &["secrets", "show", "new"]), &["has no secret \"new\""]);
    assert!(plans_use(&sandbox, VALUE));
}

#[test]
fn variables_and_commands_are_sealed_only_by_name_also_in_an_included_file() {
    let sandbox = unsealed();
    let others = "secret \"token\" \"echo\" \"of-command\" from=\"command\" // of the team\n";
    fs::write(sandbox.path("others.kdl"), others).expect("written");
    sandbox.edit("cluster.kdl", "roles {", "include \"others.kdl\"\nroles {");
    succeeds(&sandbox, &SEAL);
    assert_eq!(read(&sandbox, "others.kdl"), others);
    refuses(&sandbox, || set(&sandbox, "token", b"other"), &["comes from the output of `echo of-command`"]);
    succeeds(&sandbox, &["secrets", "seal", "token"]);
    assert_eq!(read(&sandbox, "others.kdl"), "secret \"token\" from=\"sealed\" // of the team\n");
    assert_eq!(succeeds(&sandbox, &["secrets", "show", "token"]), "of-command\n");
}

#[test]
fn a_file_that_is_still_needed_is_not_named_for_deletion() {
    let sandbox = unsealed();
    sandbox.edit("cluster.kdl", "roles {", "secret \"twin\" \"./key.txt\" from=\"file\"\nroles {");
    assert!(!succeeds(&sandbox, &[&SEAL[..], &["twin"]].concat()).contains("Delete"));
    assert!(succeeds(&sandbox, &SEAL).contains("does not need now: key.txt\n"));
}

#[test]
fn a_value_in_doubt_is_not_sealed() {
    let sandbox = unsealed();
    let seal = || sandbox.run("esplan", &SEAL);
    fs::write(sandbox.path("key.txt"), format!("{VALUE} \n")).expect("written");
    refuses(&sandbox, seal, &["ends with blanks"]);
    fs::remove_file(sandbox.path("key.txt")).expect("removed");
    refuses(&sandbox, seal, &["secret \"key\" has no value"]);
    sandbox.edit("cluster.kdl", "from=\"file\"", "from=\"file\" { previous \"old\" from=\"file\"; }");
    refuses(&sandbox, seal, &["its last change may not be finished"]);
}

#[test]
fn a_value_that_occurs_in_the_sealed_file_by_chance_does_not_keep_it_from_the_hosts() {
    let sandbox = sealed();
    assert_eq!(set(&sandbox, "key", b"ENCRYPTED").code, 0);
    let did = sandbox.run("esplan", &[]);
    assert!(did.code == 0 && !did.stderr.contains("hosts don't carry it"), "{did:?}");
}
