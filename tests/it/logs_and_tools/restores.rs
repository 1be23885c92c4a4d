//! What `esapply restore --replace` does around the module's tool. `tests/scheduler/test_backup.py` has the real tool.

use super::yard::{Yard, finished};
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Child;

const REPLACE: [&str; 5] = ["restore", "orders", "--from", "monday", "--replace"];
const REFUSES: &str = r#"env ES_CLUSTER_UNSAVED="refuse";"#;

/// Its tool prints what it was given, and then runs a script.
fn yard(script: &str, env: &str) -> Yard {
    let yard = Yard::new();
    yard.runs_on("node1");
    let command = format!(r#"command "/bin/sh" "-c" "echo $ES_CLUSTER_UNSAVED $*; {script}" "sh""#);
    yard.add_to_module(&format!(r#"tool "restore" {{ doc "Restores."; {command}; {env} }}"#));
    yard
}

fn replace(yard: &Yard, more: &[&str]) -> Child {
    yard.command(env!("CARGO_BIN_EXE_esapply")).args(REPLACE).args(more).spawn().unwrap()
}

#[test]
fn a_replacement_locks_the_hosts_that_are_up() {
    let yard = yard("cat", REFUSES);
    let mut first = replace(&yard, &["--waive", "unsaved=a lost disk"]);
    let given = BufReader::new(first.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    assert_eq!(given, "allow --from=monday --replace -- orders");
    let second = finished(replace(&yard, &[]));
    assert!(second.code == 6 && second.stdout.is_empty(), "{second:?}");
    assert_eq!(finished(replace(&yard, &["--dry-run"])).code, 0);
    let first = finished(first);
    assert!(first.code == 0 && first.stderr.contains("without the lock of node0"), "{first:?}");
}

#[test]
fn a_terminal_sees_the_dry_run_and_is_asked() {
    let yard = yard(":", REFUSES);
    for (answer, is_restored) in [("no", false), ("yes", true)] {
        let mut python = yard.command("python3");
        python.args(["-c", "import pty, sys; pty.spawn(sys.argv[1:])", env!("CARGO_BIN_EXE_esapply")]);
        let mut terminal = python.args(REPLACE).spawn().unwrap();
        writeln!(terminal.stdin.as_mut().unwrap(), "{answer}").unwrap();
        let shown = finished(terminal).stdout;
        let (before, after) = shown.split_once("Type 'yes'").expect(&shown);
        assert!(before.contains("--dry-run"), "{shown}");
        assert_eq!(after.contains("refuse --from=monday --replace -- orders"), is_restored, "{shown}");
    }
}

#[test]
fn the_tool_of_an_earlier_release_runs_as_before_with_a_warning() {
    let yard = yard(":", "");
    let did = finished(replace(&yard, &[]));
    assert_eq!((did.code, did.stdout.as_str()), (0, "--from=monday --replace -- orders\n"), "{did:?}");
    assert!(did.stderr.contains("--update-modules"), "{did:?}");
    let did = finished(replace(&yard, &["--waive", "outage=no"]));
    assert!(did.code == 1 && did.stderr.contains("--waive unsaved="), "{did:?}");
}
