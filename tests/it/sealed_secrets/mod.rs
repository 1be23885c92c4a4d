//! Sealed secrets, with both programs as a user types them. The sandbox is the home of the operator `ann`.

mod damage;
mod keys;
mod values;

use crate::descriptions::{carry, description};
use crate::saved::{Did, Sandbox, VALUE};
use es_cluster::model::Secret;
use std::fs;
use std::process::Command;

const SEALED: &str = "cluster.secrets";

/// Makes an SSH key with the name of its file as its comment, unless `options` give another.
fn ssh_keygen(sandbox: &Sandbox, file: &str, options: &[&str]) {
    let path = sandbox.path(file);
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    let mut keygen = Command::new("ssh-keygen");
    keygen.args(["-q", "-t", "ed25519", "-N", "", "-C", file]).args(options).arg("-f").arg(path);
    assert!(keygen.status().expect("ssh-keygen").success());
}

/// A platform with the secret `key` in a file, and ann's key in the usual place.
fn unsealed() -> Sandbox {
    let sandbox = Sandbox::with_a_secret();
    ssh_keygen(&sandbox, ".ssh/id_ed25519", &["-C", "ann"]);
    sandbox
}

/// The same after the secret was sealed, and its file deleted.
fn sealed() -> Sandbox {
    let sandbox = unsealed();
    succeeds(&sandbox, &["secrets", "seal", "--for", ".ssh/id_ed25519.pub"]);
    fs::remove_file(sandbox.path("key.txt")).expect("the file of the secret");
    sandbox
}

fn read(sandbox: &Sandbox, file: &str) -> String {
    fs::read_to_string(sandbox.path(file)).expect(file)
}

#[track_caller]
fn succeeds(sandbox: &Sandbox, args: &[&str]) -> String {
    let did = sandbox.run("esplan", args);
    assert_eq!(did.code, 0, "{did:?}");
    did.stdout
}

/// Runs a command that must fail with these words, change no file of the platform, and show no secret.
#[track_caller]
fn refuses(sandbox: &Sandbox, run: impl FnOnce() -> Did, words: &[&str]) {
    let files = || ["cluster.kdl", SEALED].map(|file| fs::read(sandbox.path(file)).ok());
    let before = files();
    let did = run();
    assert!(did.code == 1 && words.iter().all(|part| did.stderr.contains(part)), "{words:?}: {did:?}");
    assert!(files() == before, "a file has changed: {did:?}");
    for secret in [VALUE, "PRIVATE KEY", "AGE-SECRET-KEY"] {
        assert!(!did.stderr.contains(secret) && !did.stdout.contains(secret), "{did:?}");
    }
}

/// Runs `esplan` as the operator with this private key.
fn with_key(sandbox: &Sandbox, key: &str, args: &[&str]) -> Did {
    Did::of(sandbox.command("esplan", args).env("ES_CLUSTER_KEY_FILE", key))
}

/// Whether plans use this value for `key`, by its mark in a snapshot.
fn plans_use(sandbox: &Sandbox, value: &str) -> bool {
    succeeds(sandbox, &["observe", "--out", "snapshot.json"]);
    read(sandbox, "snapshot.json").contains(&Secret::new("sandbox", "key", value).mark().to_string())
}

#[test]
fn sealing_keeps_the_value_and_leaves_it_in_no_file() {
    let sandbox = sealed();
    assert!(plans_use(&sandbox, VALUE));
    assert!(read(&sandbox, "cluster.kdl").contains("secret \"key\" from=\"sealed\"\n"));
    let search = Command::new("grep").args(["-rl", "--exclude-dir=hosts", VALUE]).arg(sandbox.path("")).output();
    assert_eq!(String::from_utf8_lossy(&search.expect("grep").stdout), "");
    let list = succeeds(&sandbox, &["secrets"]);
    assert!(list.starts_with("key  sealed at 20") && list.ends_with("operators: ann\n"), "{list}");
}

#[test]
fn an_added_operator_opens_the_secrets_until_the_removal() {
    let sandbox = sealed();
    ssh_keygen(&sandbox, "bob", &[]);
    let as_bob = |args: &[&str]| with_key(&sandbox, "bob", args);
    refuses(&sandbox, || as_bob(&[]), &["is sealed for ann, and bob is the key of none", "add-operator"]);
    refuses(&sandbox, || as_bob(&["secrets", "add-operator", "bob.pub"]), &["is sealed for ann"]);
    succeeds(&sandbox, &["secrets", "add-operator", "bob.pub"]);
    assert_eq!(as_bob(&["secrets", "show", "key"]).stdout.trim_end(), VALUE);

    let removal = succeeds(&sandbox, &["secrets", "remove-operator", "bob"]);
    assert!(removal.contains("key  esplan secrets set key --random"), "{removal}");
    refuses(&sandbox, || as_bob(&["secrets", "show", "key"]), &["is sealed for ann"]);
    // The key itself is no recipient, whatever the index says.
    let (honest, bobs) = (read(&sandbox, SEALED), read(&sandbox, "bob.pub").replace(" bob\n", ""));
    sandbox.edit(SEALED, "\"ann\":", &format!("\"bob\": \"{bobs}\", \"ann\":"));
    refuses(&sandbox, || as_bob(&["secrets", "show", "key"]), &["does not decrypt it"]);
    fs::write(sandbox.path(SEALED), honest).expect("written");

    assert!(succeeds(&sandbox, &["secrets"]).contains("replace it: known to bob"));
    succeeds(&sandbox, &["secrets", "set", "key", "--random"]);
    assert!(!succeeds(&sandbox, &["secrets"]).contains("known to"));
    sandbox.edit("cluster.kdl", values::PREVIOUS, "");
    assert_eq!(values::set(&sandbox, "key", VALUE.as_bytes()).code, 0);
    assert!(succeeds(&sandbox, &["secrets"]).contains("known to bob"), "it has the old value again");
    refuses(&sandbox, || sandbox.run("esplan", &["secrets", "remove-operator", "ann"]), &["the only operator"]);
}

#[test]
fn a_sealed_copy_of_a_secret_from_a_file_is_named_and_so_is_the_removal_of_the_own_key() {
    let sandbox = sealed();
    sandbox.edit("cluster.kdl", "from=\"sealed\"", "\"key.txt\" from=\"file\"");
    assert!(succeeds(&sandbox, &["secrets"]).contains("the file key.txt; operators can read a sealed copy"));
    ssh_keygen(&sandbox, "bob", &[]);
    succeeds(&sandbox, &["secrets", "add-operator", "bob.pub"]);
    let removal = succeeds(&sandbox, &["secrets", "remove-operator", "ann"]);
    assert!(
        removal.contains("key  change it in the file key.txt") && removal.contains("That was your key"),
        "{removal}"
    );
}

#[test]
fn another_operator_makes_a_saved_plan_stale() {
    let sandbox = sealed();
    succeeds(&sandbox, &["--out", "plan.json"]);
    ssh_keygen(&sandbox, "bob", &[]);
    succeeds(&sandbox, &["secrets", "add-operator", "bob.pub"]);
    let did = sandbox.run("esapply", &["plan.json", "--yes"]);
    assert!(did.code == 5 && did.stderr.contains("cluster.secrets"), "{did:?}");
}

#[test]
fn a_review_needs_no_key_and_is_told_what_it_assumes() {
    let sandbox = sealed();
    succeeds(&sandbox, &["observe", "--out", "snapshot.json"]);
    let live = succeeds(&sandbox, &[]);
    fs::remove_dir_all(sandbox.path(".ssh")).expect("the key");
    refuses(&sandbox, || sandbox.run("esplan", &[]), &[".ssh has the key of none", "ES_CLUSTER_KEY_FILE"]);
    succeeds(&sandbox, &["validate"]);
    let preview = sandbox.run("esplan", &["--observed", "snapshot.json"]);
    assert_eq!(preview.stdout, live, "{preview:?}");
    assert!(preview.stderr.contains("the sealed file is not opened, so these secrets count as unchanged: key"));

    sandbox.edit("cluster.kdl", "roles {", "secret \"new\" from=\"sealed\"\nroles {");
    refuses(&sandbox, || sandbox.run("esplan", &["validate"]), &["has no value for new", "esplan secrets set new"]);
}

#[test]
fn recover_says_whether_the_key_opens_the_secrets() {
    let sandbox = sealed();
    let files = ["cluster.kdl", "cluster.lock", SEALED].map(|file| (file, read(&sandbox, file)));
    let files: Vec<(&str, &str)> = files.iter().map(|(file, text)| (*file, text.as_str())).collect();
    carry(&sandbox.prefix(1), &description("sandbox", "ann@desk", &files));
    let host = sandbox.prefix(1).display().to_string();
    let said = succeeds(&sandbox, &["recover", &host, "--out", "anns"]);
    assert!(said.contains("Your key opens anns/cluster.secrets: 1 secret") && !said.contains("Supply"), "{said}");

    ssh_keygen(&sandbox, "bob", &[]);
    let did = with_key(&sandbox, "bob", &["recover", &host, "--out", "bobs"]);
    assert!(did.stdout.contains("No plan works until") && did.stdout.contains("is sealed for ann"), "{did:?}");
}
