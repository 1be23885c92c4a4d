//! Modules come with the programs. `esplan lock` pins the ones in use, and the operator's own ones replace them.

use crate::cli::Did;
use es_cluster::model::Digest;
use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const CLUSTER: &str = r#"
cluster "pinned" { supervisor "systemd"; }
versions { redis "6.2.14"; }
hosts { node1 address="127.0.72.1" transport="local"; }
roles { redis on="node1"; }
"#;

/// Runs `esplan` in a folder that has no modules.
pub fn esplan(folder: &Path, args: &[&str]) -> Did {
    esplan_with(folder, args, std::env::var_os("PATH").unwrap_or_default())
}

pub fn esplan_with(folder: &Path, args: &[&str], path: OsString) -> Did {
    if args.contains(&"--hosts") {
        // `init` looks at its hosts, and those of these tests are made up.
        fs::create_dir_all(folder.join(".ssh")).expect("a folder");
        fs::write(folder.join(".ssh/config"), "ProxyCommand /bin/false\n").expect("written");
    }
    let output = Command::new(env!("CARGO_BIN_EXE_esplan"))
        .args(args)
        .current_dir(folder)
        .env_clear()
        .env("PATH", path)
        .env("HOME", folder)
        .env("ES_CLUSTER_MIRROR", crate::mirror::EMPTY)
        .output()
        .expect("it runs");
    Did {
        code: output.status.code().unwrap_or(-1),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

/// A folder with the file and the vendor's download.
fn folder() -> TempDir {
    let folder = crate::cli::folder(CLUSTER);
    put_archive(folder.path(), "redis-6.2.14-linux-x86_64.tar.gz", "redis-6.2.14-linux-x86_64", "redis-server");
    folder
}

/// Puts an archive with one empty program into `install/`.
pub fn put_archive(folder: &Path, archive: &str, root: &str, program: &str) {
    let bin = folder.join("install").join(root).join("bin");
    fs::create_dir_all(&bin).expect("a folder");
    fs::write(bin.join(program), "#!/bin/sh\n").expect("a program");
    let packed = Command::new("tar").args(["-czf", archive, root]).current_dir(folder.join("install")).status();
    assert!(packed.expect("tar").success());
}

/// Makes the pinned text of a module that of another release.
fn pinned_by_another_release(folder: &Path, from: &str, to: &str) {
    change_pinned(folder, "redis.kdl", |text| {
        assert!(text.contains(from));
        text.replace(from, to)
    });
}

/// Changes a pinned file together with its digest.
fn change_pinned(folder: &Path, file: &str, change: impl Fn(&str) -> String) {
    let path = folder.join("cluster.modules").join(file);
    let text = fs::read_to_string(&path).expect("pinned");
    let sums = folder.join("cluster.modules/SHA256SUMS");
    let changed = change(&text);
    let digests = fs::read_to_string(&sums).expect("digests");
    let (old, new) = (Digest::of(text.as_bytes()).to_string(), Digest::of(changed.as_bytes()).to_string());
    assert!(digests.contains(&old));
    fs::write(&sums, digests.replace(&old, &new)).expect("written");
    fs::write(&path, changed).expect("written");
}

#[test]
fn waiting_fixes_that_concern_data_or_security_are_named_first() {
    let cluster =
        CLUSTER.replace("redis \"6.2.14\"", "jdk \"17.0.9\"; kafka \"4.4.0\"").replace("redis on", "kafka on");
    let folder = crate::cli::folder(&cluster);
    put_archive(folder.path(), "jdk-17.0.9-linux-x64.tar.gz", "jdk-17.0.9", "java");
    put_archive(folder.path(), "kafka_2.13-4.4.0.tgz", "kafka_2.13-4.4.0", "kafka-server-start.sh");
    let locked = esplan(folder.path(), &["lock"]);
    assert_eq!(locked.code, 0, "{locked:?}");
    // A fix waits while the pinned text lacks its sentence.
    let sums = fs::read_to_string(folder.path().join("cluster.modules/SHA256SUMS")).expect("digests");
    for file in sums.split_whitespace().filter(|word| Path::new(word).extension().is_some_and(|end| end == "kdl")) {
        change_pinned(folder.path(), file, |text| text.replace("fixed \"", "fixed \"Earlier: "));
    }
    let planned = esplan(folder.path(), &[]);
    let lines = planned.stderr.lines().filter_map(|line| line.trim_start().strip_prefix("kafka")?.split_once(':'));
    let mut concerns: Vec<&str> = lines.map(|(concern, _)| concern.trim()).collect();
    concerns.dedup();
    assert_eq!(concerns, ["(data)", "(security)", ""], "{planned:?}");
}

#[test]
fn a_missing_lock_is_one_error_with_the_command() {
    let folder = folder();
    let did = esplan(folder.path(), &[]);
    assert_eq!((did.code, did.stderr.matches("esplan lock").count()), (1, 1), "{did:?}");
    let valid = esplan(folder.path(), &["validate"]);
    assert_eq!(valid.code, 0, "the built-in modules are enough: {valid:?}");
}

#[test]
fn an_update_of_the_tool_changes_no_module_until_it_is_asked_for() {
    let folder = folder();
    let locked = esplan(folder.path(), &["lock"]);
    assert_eq!(locked.code, 0, "{locked:?}");
    assert!(!folder.path().join("cluster.modules/kafka.kdl").exists(), "only modules in use are pinned");
    assert!(!esplan(folder.path(), &[]).stderr.contains("newer modules"));

    pinned_by_another_release(folder.path(), "default=6379", "default=6400");
    let explained = esplan(folder.path(), &["explain", "redis"]);
    assert!(explained.stdout.contains("6400") && !explained.stdout.contains("6379"), "{explained:?}");
    let planned = esplan(folder.path(), &[]);
    assert!(planned.stderr.contains("newer modules") && planned.stderr.contains("--update-modules"), "{planned:?}");
    assert_eq!(esplan(folder.path(), &["lock"]).code, 0);
    assert!(esplan(folder.path(), &["explain", "redis"]).stdout.contains("6400"), "a lock keeps the pinned texts");

    let updated = esplan(folder.path(), &["lock", "--update-modules"]);
    assert_eq!(updated.code, 0, "{updated:?}");
    assert!(updated.stdout.contains("6400") && updated.stdout.contains("6379"), "it shows the change: {updated:?}");
    assert!(esplan(folder.path(), &["explain", "redis"]).stdout.contains("6379"));
}

#[test]
fn a_pinned_module_that_was_edited_is_refused_with_the_way_out() {
    let folder = folder();
    assert_eq!(esplan(folder.path(), &["lock"]).code, 0);
    let path = folder.path().join("cluster.modules/redis.kdl");
    let text = fs::read_to_string(&path).expect("pinned");
    fs::write(&path, text.replace("default=6379", "default=6400")).expect("edited");
    let did = esplan(folder.path(), &[]);
    assert_eq!(did.code, 1, "{did:?}");
    assert!(did.stderr.contains("redis.kdl was changed") && did.stderr.contains("the folder `modules`"), "{did:?}");
    let updated = esplan(folder.path(), &["lock", "--update-modules"]);
    assert_eq!((updated.code, fs::read_to_string(&path).expect("pinned")), (0, text), "{updated:?}");
}

#[test]
fn a_copied_module_replaces_the_built_in_one_and_is_never_overwritten() {
    let folder = folder();
    assert_eq!(esplan(folder.path(), &["lock"]).code, 0);
    let copied = esplan(folder.path(), &["modules", "copy", "redis"]);
    assert_eq!(copied.code, 0, "{copied:?}");
    let path = folder.path().join("modules/redis.kdl");
    let text = fs::read_to_string(&path).expect("copied").replace("default=6379", "default=6500");
    fs::write(&path, &text).expect("edited");
    assert!(esplan(folder.path(), &["explain", "redis"]).stdout.contains("6500"));
    let listed = esplan(folder.path(), &["modules"]);
    let of = |name: &str| listed.stdout.lines().find(|line| line.starts_with(name)).unwrap_or_default().to_owned();
    assert!(of("redis").contains(" own ") && of("systemd").contains(" pinned ") && of("kafka").contains(" built-in "));
    let again = esplan(folder.path(), &["modules", "copy", "redis"]);
    assert_eq!((again.code, fs::read_to_string(&path).expect("there")), (1, text), "{again:?}");
}

#[test]
fn a_first_platform_is_valid_and_overwrites_no_file() {
    let folder = tempfile::tempdir().expect("a folder");
    // Without the clients that fetch software the lock fails, and the file is complete.
    let no_clients = OsString::from(folder.path());
    let services = ["init", "--hosts", "alpha,beta.example,10.0.0.3", "--with", "kafka"];
    let did = esplan_with(folder.path(), &services, no_clients.clone());
    assert!(folder.path().join("cluster.kdl").exists(), "{did:?}");
    assert!(did.stderr.contains("run the same command with --secure"), "{did:?}");
    let valid = esplan(folder.path(), &["validate"]);
    assert!(valid.stdout.contains("3 hosts, 1 role"), "{valid:?}");
    let formatted = esplan(folder.path(), &["fmt", "--check"]);
    assert_eq!(formatted.code, 0, "{formatted:?}");
    let text = fs::read_to_string(folder.path().join("cluster.kdl")).expect("there");
    assert!(text.contains("boot=#true") && text.contains("\"command.tar\""), "{text}");
    assert!(did.stderr.contains("init could not look at alpha, beta, node3"), "{did:?}");
    assert_eq!(esplan_with(folder.path(), &services, no_clients.clone()).code, 1);
    assert_eq!(fs::read_to_string(folder.path().join("cluster.kdl")).expect("there"), text);
    let misspelt = ["--file", "other.kdl", "init", "--sandbox", "--with", "kafca"];
    let unknown = esplan_with(folder.path(), &misspelt, no_clients);
    assert!(unknown.code == 1 && unknown.stderr.contains("did you mean `kafka`"), "{unknown:?}");
}

/// A new file below `modules` becomes part of the programs only when they are built again from the start.
#[test]
fn the_programs_have_all_modules_of_the_folder() {
    let folder = tempfile::tempdir().expect("a folder");
    let listed = esplan(folder.path(), &["modules"]);
    let modules = Path::new(env!("CARGO_MANIFEST_DIR")).join("modules");
    for name in
        fs::read_dir(modules).expect("modules").flatten().filter_map(|entry| entry.file_name().into_string().ok())
    {
        let Some(name) = name.strip_suffix(".kdl") else { continue };
        assert!(listed.stdout.contains(name), "{name}: `cargo clean -p es_cluster`, and build again");
    }
}

/// The lock is gone, and the host runs the same version from another vendor's file.
#[test]
fn a_lost_lock_is_compared_with_the_hosts_and_never_pinned_anew_in_silence() {
    let folder = folder();
    let prefix = folder.path().join("host");
    let cluster = CLUSTER.replace("transport", &format!("prefix=\"{}\" transport", prefix.display()));
    fs::write(folder.path().join("cluster.kdl"), cluster).expect("cluster.kdl");
    let generation = prefix.join("conf/redis").join("a".repeat(64));
    fs::create_dir_all(&generation).expect("a generation");
    fs::write(generation.join("software"), "redis-6.2.14-0123456789ab\n").expect("written");
    fs::write(generation.join("restart-generation"), "b".repeat(64)).expect("written");
    std::os::unix::fs::symlink("a".repeat(64), prefix.join("conf/redis/current")).expect("a link");

    let refused = esplan(folder.path(), &["lock"]);
    assert_eq!(refused.code, 7, "{refused:?}");
    assert!(refused.stderr.contains("redis@node1") && refused.stderr.contains("--replace"), "{refused:?}");
    assert!(!folder.path().join("cluster.lock").exists(), "nothing is written");
    let replaced = esplan(folder.path(), &["lock", "--replace"]);
    assert_eq!((replaced.code, folder.path().join("cluster.lock").exists()), (0, true), "{replaced:?}");
}

/// What can be had is locked, and the next command fetches only the rest.
#[test]
fn one_missing_artifact_does_not_stop_the_others() {
    let folder = folder();
    let cluster = CLUSTER.replace("redis \"6.2.14\";", "redis \"6.2.14\"; nginx \"9.9.9\";");
    let cluster =
        cluster.replace("redis on=\"node1\";", "redis on=\"node1\"; nginx on=\"node1\" { upstream \"redis\"; };");
    fs::write(folder.path().join("cluster.kdl"), cluster).expect("cluster.kdl");
    let did = esplan(folder.path(), &["lock"]);
    assert_eq!(did.code, 1, "{did:?}");
    for part in ["no source delivers nginx 9.9.9", "1 artifact locked, 1 missing", "tested versions of nginx: 1.22.1"] {
        assert!(did.stderr.split_whitespace().collect::<Vec<_>>().join(" ").contains(part), "{part}: {did:?}");
    }
    let lock = fs::read_to_string(folder.path().join("cluster.lock")).expect("a lock");
    assert!(lock.contains("redis") && !lock.contains("nginx"), "{lock}");
}
