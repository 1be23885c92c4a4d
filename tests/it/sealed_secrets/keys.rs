//! The forms of operators' keys, and their passphrases.
#![expect(deprecated, reason = "`age-keygen` makes classic keys by default")]

use super::{read, refuses, sealed, ssh_keygen, succeeds, unsealed, with_key};
use crate::saved::{Did, Sandbox, VALUE};
use age::secrecy::ExposeSecret as _;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};

const SHOW: [&str; 3] = ["secrets", "show", "key"];

/// `esplan` in a session of its own, so that it never has the terminal of the person who runs the tests.
fn in_own_session(sandbox: &Sandbox, key: &str, setsid_options: &[&str], args: &[&str]) -> Command {
    let esplan = sandbox.command("esplan", args);
    let mut command = Command::new("setsid");
    command.arg("--wait").args(setsid_options).args(["timeout", "--foreground", "120"]);
    command.arg(esplan.get_program()).args(esplan.get_args()).current_dir(sandbox.path(""));
    command.env("HOME", sandbox.path("")).env("ES_CLUSTER_KEY_FILE", key);
    command
}

/// Runs `esplan` on a terminal, and answers each prompt. It must ask as often as there are answers, and echo none.
fn typing(sandbox: &Sandbox, key: &str, args: &[&str], answers: &[&str]) -> Did {
    let mut keyboard =
        File::from(openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).expect("a terminal"));
    grantpt(&keyboard).and_then(|()| unlockpt(&keyboard)).expect("unlocked");
    let name = ptsname(&keyboard, Vec::new()).expect("a name").into_string().expect("text");
    let terminal = File::options().read(true).write(true).open(name).expect("the terminal");
    let mut command = in_own_session(sandbox, key, &["--ctty"], args);
    let child = command.stdin(terminal).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    // Reading ends only when no process has the terminal open, and the command has a copy.
    drop(command);
    let (mut screen, mut answers_left, mut buffer) = (String::new(), answers.iter(), [0; 1024]);
    while let Ok(length @ 1..) = keyboard.read(&mut buffer) {
        screen += &String::from_utf8_lossy(&buffer[..length]);
        if screen.ends_with(": ") {
            writeln!(keyboard, "{}", answers_left.next().unwrap_or_else(|| panic!("it asks again: {screen}")))
                .expect("typed");
        }
    }
    assert!(answers_left.next().is_none() && answers.iter().all(|answer| !screen.contains(answer)), "{screen}");
    Did::from(child.wait_with_output().expect("it ends"))
}

/// Makes a key as `age-keygen` writes it, adds its operator, and returns the text.
fn add_age_key(sandbox: &Sandbox) -> String {
    let key = age::x25519::Identity::generate();
    succeeds(sandbox, &["secrets", "add-operator", &format!("{} pipeline", key.to_public())]);
    format!("# public key: {}\n{}\n", key.to_public(), key.to_string().expose_secret())
}

#[test]
fn keys_of_ssh_and_age_open_the_file_however_they_were_saved() {
    let sandbox = sealed();
    ssh_keygen(&sandbox, "rsa", &["-t", "rsa", "-b", "2048", "-m", "PEM"]);
    fs::write(sandbox.path("rsa.pub"), format!("\u{feff}{}\r\n", read(&sandbox, "rsa.pub").trim_end()))
        .expect("written");
    succeeds(&sandbox, &["secrets", "add-operator", "rsa.pub"]);
    for key in [read(&sandbox, "rsa"), read(&sandbox, ".ssh/id_ed25519"), add_age_key(&sandbox)] {
        for saved in [key.clone(), key.trim_end().to_owned(), format!("\u{feff}{}", key.replace('\n', "\r\n"))] {
            fs::write(sandbox.path("saved"), saved).expect("written");
            let did = with_key(&sandbox, "saved", &SHOW);
            assert_eq!(did.stdout.trim_end(), VALUE, "{did:?}");
        }
    }
}

#[test]
fn a_key_with_any_name_is_found_beside_its_public_key() {
    let sandbox = unsealed();
    ssh_keygen(&sandbox, ".ssh/work.2027", &["-C", "Ann at work"]);
    let said = succeeds(&sandbox, &["secrets", "seal", "--for", ".ssh/work.2027.pub"]);
    assert!(said.contains("sealed for Ann-at-work"), "{said}");
    fs::write(sandbox.path(".ssh/work.2027"), "-----BEGIN OPENSSH").expect("written");
    refuses(&sandbox, || sandbox.run("esplan", &SHOW), &["can't be opened with", "work.2027: it is damaged"]);
}

#[test]
fn a_passphrase_is_typed_once_and_its_absence_is_explained() {
    let sandbox = sealed();
    ssh_keygen(&sandbox, "of-ssh", &["-N", "sesame", "-a", "1"]);
    succeeds(&sandbox, &["secrets", "add-operator", "of-ssh.pub"]);
    let mut passphrase = age::scrypt::Recipient::new("sesame".into());
    passphrase.set_work_factor(4);
    let encrypted = age::encrypt_and_armor(&passphrase, add_age_key(&sandbox).as_bytes()).expect("encrypted");
    fs::write(sandbox.path("of-age"), encrypted).expect("written");
    for key in ["of-ssh", "of-age"] {
        assert_eq!(typing(&sandbox, key, &SHOW, &["mistake", "sesame"]).stdout.trim_end(), VALUE);
        refuses(&sandbox, || typing(&sandbox, key, &SHOW, &["mistake"; 3]), &[key, "the passphrase was wrong"]);
        let without_terminal = || Did::of(&mut in_own_session(&sandbox, key, &[], &[]));
        refuses(&sandbox, without_terminal, &[key, "no terminal", "an SSH agent can't decrypt"]);
    }
    // A key that is no recipient is refused without a question.
    ssh_keygen(&sandbox, "other", &["-N", "sesame", "-a", "1"]);
    refuses(&sandbox, || typing(&sandbox, "other", &SHOW, &[]), &["other is the key of none"]);
}

#[test]
fn a_typed_value_must_be_repeated() {
    let sandbox = sealed();
    let set = |answers: &[&str]| typing(&sandbox, ".ssh/id_ed25519", &["secrets", "set", "key"], answers);
    refuses(&sandbox, || set(&["größe-1", "größe-2"]), &["the two entries differ"]);
    assert_eq!(set(&["größe-1"; 2]).code, 0);
    assert_eq!(succeeds(&sandbox, &SHOW), "größe-1\n");
}

#[test]
fn a_key_that_cannot_be_used_is_refused_and_not_shown() {
    let sandbox = sealed();
    ssh_keygen(&sandbox, "ecdsa", &["-t", "ecdsa"]);
    ssh_keygen(&sandbox, "namesake", &["-C", "ann"]);
    fs::write(sandbox.path("two"), read(&sandbox, "namesake.pub").repeat(2)).expect("written");
    let classic = age::x25519::Identity::generate();
    let (private, nameless) = (classic.to_string(), classic.to_public().to_string());
    let post_quantum = format!("{} pq", age::pq::Identity::generate().to_public());
    for (key, cause) in [
        ("namesake", "namesake is a private key"),
        (private.expose_secret(), "the key on the command line is a private key"),
        ("ecdsa.pub", "has the type ecdsa-sha2-nistp256"),
        ("namesake.pub", "another key has the name ann"),
        ("two", "has 2 keys"),
        (&nameless, "has no name"),
        (&post_quantum, "post-quantum"),
        ("cluster.kdl", "is neither"),
        ("absent.pub", "no such file"),
    ] {
        refuses(&sandbox, || sandbox.run("esplan", &["secrets", "add-operator", key]), &[cause, "help:"]);
    }
    for (key, cause) in [
        (private.expose_secret(), "holds a private key"),
        ("namesake.pub", "neither a private SSH key"),
        ("absent", "No such file"),
    ] {
        refuses(&sandbox, || with_key(&sandbox, key, &[]), &[cause, "help:"]);
    }
}

#[test]
fn secrets_are_not_sealed_for_others_alone() {
    let sandbox = unsealed();
    ssh_keygen(&sandbox, "bob", &[]);
    refuses(&sandbox, || sandbox.run("esplan", &["secrets", "seal"]), &["no operator is named"]);
    refuses(&sandbox, || sandbox.run("esplan", &["secrets", "seal", "--for", "bob.pub"]), &["you could not open"]);
}
