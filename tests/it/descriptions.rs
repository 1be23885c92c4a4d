//! The platform's description on the hosts, and the folders that `esplan recover` makes of it.

use crate::local_host::lab::Lab;
use crate::saved::{Did, Sandbox, VALUE};
use es_cluster::desired::{Description, DescriptionOrigin};
use es_cluster::host::{Host as _, Op};
use es_cluster::model::{Digest, Name};
use es_cluster::remote::{Local, read_description};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

/// Programs that `description.sh` runs.
const PROGRAMS: [&str; 9] = ["cat", "id", "ln", "mkdir", "mv", "rm", "sync", "tar", "wc"];

/// More than the programs that one write runs.
const MOST_PROGRAMS: u32 = 40;

pub(crate) fn description(cluster: &str, by: &str, files: &[(&str, &str)]) -> Description {
    let files: BTreeMap<String, Vec<u8>> =
        files.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec())).collect();
    let origin = DescriptionOrigin {
        file: "cluster.kdl".to_owned(),
        modules: None,
        by: by.to_owned(),
        from: "/home/größe".to_owned(),
        commit: None,
    };
    let meaning = Digest::of(format!("{files:?}").as_bytes());
    Description::new(Name::new(cluster).expect("a name"), meaning, origin, files, Vec::new())
}

/// Puts a description where a run would write it.
pub(crate) fn carry(prefix: &Path, description: &Description) {
    let folder = prefix.join("description/1");
    _ = fs::remove_dir_all(&folder);
    for (path, bytes) in &description.files {
        let path = folder.join("files").join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(path, bytes).expect("a file");
    }
    fs::write(folder.join("about.json"), description.record.to_line() + "\n").expect("a record");
    _ = symlink("1", prefix.join("description/current"));
}

/// Programs that kill the calling shell at the one with this number.
fn deadly_programs(folder: &Path) -> String {
    fs::write(folder.join("count"), "0").expect("written");
    let place = folder.display();
    for name in PROGRAMS {
        let real = ["/usr/bin", "/bin"].map(|bin| Path::new(bin).join(name)).into_iter().find(|path| path.exists());
        let real = real.expect("a program").display().to_string();
        let text = format!(
            "#!/bin/sh\nread -r n <{place}/count; read -r at <{place}/at\nn=$((n + 1)); echo $n >{place}/count\n\
             if [ $n -eq $at ]; then kill -KILL $PPID; exit 1; fi\nexec {real} \"$@\"\n"
        );
        fs::write(folder.join(name), text).expect("written");
        fs::set_permissions(folder.join(name), fs::Permissions::from_mode(0o755)).expect("mode");
    }
    format!("env PATH={place}:/usr/bin:/bin sh")
}

#[tokio::test]
async fn whoever_dies_while_writing_leaves_the_old_description_or_the_new_one() {
    let programs = tempfile::tempdir().expect("a folder");
    let shell = deadly_programs(programs.path());
    let die_at = |number: u32| {
        fs::write(programs.path().join("count"), "0\n").expect("written");
        fs::write(programs.path().join("at"), format!("{number}\n")).expect("written");
    };
    die_at(u32::MAX);
    let lab = Lab::in_shell("described", &shell);
    fs::create_dir_all(&lab.prefix).expect("a prefix");
    let write = async |description: &Description| {
        let op = Op::Describe { host: Arc::clone(&lab.host), description: Arc::new(description.clone()) };
        lab.machine().run(&op).await
    };
    let mut old = description("logs", "ann@desk", &[("cluster.kdl", "old"), ("rules/a b.yaml", "x")]);
    write(&old).await.expect("written");
    let (mut kept, mut replaced) = (0, 0);
    for number in 1..MOST_PROGRAMS {
        let mut new = description("logs", "bob@desk", &[("cluster.kdl", &format!("new {number}"))]);
        new.follow(&old.record);
        die_at(number);
        let ended = write(&new).await;
        die_at(u32::MAX);
        let found = read_description(&Local, &lab.prefix).await.expect("a whole one");
        assert!(found == old || found == new, "killed at program {number}: {found:?}");
        if ended.is_ok() {
            assert!(kept > 5 && replaced > 0, "killed {kept} times before and {replaced} times after the switch");
            let names = fs::read_dir(lab.path("description")).expect("a folder").count();
            assert_eq!(names, 2, "the new folder and the link");
            return;
        }
        if found == old {
            kept += 1;
        } else {
            replaced += 1;
        }
        write(&new).await.expect("the next run writes it");
        old = new;
    }
    panic!("it never came to its end");
}

/// A sandbox whose hosts carry its own files.
fn described() -> (Sandbox, Description) {
    let sandbox = Sandbox::new();
    let read = |name: &str| fs::read_to_string(sandbox.path(name)).expect(name);
    let (file, lock) = (read("cluster.kdl"), read("cluster.lock"));
    let carried = description("sandbox", "ann@desk", &[("cluster.kdl", &file), ("cluster.lock", &lock)]);
    for host in 1..=3 {
        carry(&sandbox.prefix(host), &carried);
    }
    (sandbox, carried)
}

fn recover(sandbox: &Sandbox, host: u8, more: &[&str]) -> Did {
    let prefix = sandbox.prefix(host).display().to_string();
    sandbox.run("esplan", &[&["recover", &prefix, "--out", "again"], more].concat())
}

#[test]
fn any_host_gives_a_folder_that_plans_the_same() {
    let (sandbox, carried) = described();
    let before = sandbox.everything();
    let did = recover(&sandbox, 2, &[]);
    assert_eq!(did.code, 0, "{did:?}");
    assert!(did.stdout.contains("again: the platform sandbox as ann@desk applied it"), "{}", did.stdout);
    for (path, bytes) in &carried.files {
        assert_eq!(&fs::read(sandbox.path("again").join(path)).expect(path), bytes);
    }
    let plan = |file: &str| sandbox.run("esplan", &["--file", file]).stdout;
    assert_eq!(plan("again/cluster.kdl"), plan("cluster.kdl"));
    assert_eq!(sandbox.everything(), before, "nothing was written on a host");
    assert_eq!(recover(&sandbox, 1, &[]).code, 1, "it never overwrites");
}

#[test]
fn a_host_that_names_only_itself_is_found_out_by_a_witness() {
    let (sandbox, carried) = described();
    let prefix = |host| sandbox.prefix(host).display().to_string();
    let file = String::from_utf8(carried.files["cluster.kdl"].clone()).expect("text");
    let file: Vec<&str> =
        file.lines().filter(|line| !line.starts_with("node1") && !line.starts_with("node2")).collect();
    let alone = file.join("\n").replace("node[1-3]", "node3");
    carry(&sandbox.prefix(3), &description("sandbox", "ann@desk", &[("cluster.kdl", &alone)]));
    for (witness, says) in [(1, "carry different files"), (3, "the first host again"), (4, "no description")] {
        let did = recover(&sandbox, 3, &["--witness", &prefix(witness)]);
        assert!(did.code == 1 && did.stderr.contains(says) && !sandbox.path("again").exists(), "{did:?}");
    }
    let did = recover(&sandbox, 3, &[]);
    assert!(did.stderr.contains("warning: only") && did.stderr.contains("--witness HOST"), "{did:?}");
    fs::remove_dir_all(sandbox.path("again")).expect("without a terminal it is written");
    carry(&sandbox.prefix(3), &carried);
    let did = recover(&sandbox, 3, &["--witness", &prefix(1)]);
    assert!(did.code == 0 && !did.stderr.contains("warning"), "{did:?}");
}

#[test]
fn git_ignores_the_secrets_of_a_recovered_folder() {
    let sandbox = Sandbox::new();
    let secrets = r#"secrets { secret "a" "secrets/a" from="file" { previous "old" from="file"; }; secret "b" "b[1]" from="file"; secret "c" "../c" from="file"; }"#;
    let file = fs::read_to_string(sandbox.path("cluster.kdl")).expect("a file") + secrets;
    carry(&sandbox.prefix(1), &description("sandbox", "ann@desk", &[("cluster.kdl", &file)]));
    let did = recover(&sandbox, 1, &[]);
    assert_eq!(did.code, 0, "{did:?}");
    let script = "touch old secrets/a 'b[1]' && git init -q && git add . && git ls-files";
    let added = Command::new("sh").args(["-c", script]).current_dir(sandbox.path("again")).output().expect("git");
    assert_eq!(String::from_utf8_lossy(&added.stdout), ".gitignore\ncluster.kdl\n");
    assert!(!sandbox.path(".gitignore").exists());
}

#[test]
fn a_host_that_was_deleted_from_the_file_is_named() {
    let (sandbox, carried) = described();
    let line = carried.record.to_line().replace("\"by\"", r#""hosts":{"queue":"node1 node4"},"by""#);
    fs::write(sandbox.prefix(3).join("description/current/about.json"), line).expect("written");
    let did = sandbox.run("esplan", &[]);
    assert!(did.stdout.contains("warning: node4 is no longer declared, and may still run queue"), "{did:?}");
}

#[test]
fn hosts_that_differ_are_named_and_the_operator_chooses() {
    let (sandbox, carried) = described();
    let file = String::from_utf8(carried.files["cluster.kdl"].clone()).expect("text") + "// another\n";
    let mut other = description("sandbox", "eve@\u{1b}[2Jdesk", &[("cluster.kdl", &file)]);
    other.follow(&carried.record);
    carry(&sandbox.prefix(3), &other);
    let did = recover(&sandbox, 3, &[]);
    assert_eq!(did.code, 1, "{did:?}");
    let chosen = carried.record.contents.short();
    for part in ["node1, node2", "other files there: cluster.kdl, cluster.lock", "--choose", &chosen] {
        assert!(did.stderr.contains(part), "{part:?} is not in\n{}", did.stderr);
    }
    assert!(!did.stderr.contains('\u{1b}') && !sandbox.path("again").exists());
    assert_eq!(recover(&sandbox, 3, &["--choose", "0000"]).code, 1);
    let did = recover(&sandbox, 3, &["--choose", &chosen]);
    assert_eq!((did.code, did.stdout.contains("ann@desk")), (0, true), "{did:?}");
}

#[test]
fn what_is_no_whole_description_writes_nothing() {
    let (sandbox, carried) = described();
    let folder = sandbox.prefix(1).join("description/current");
    let line = carried.record.to_line();
    let cases: [(&str, &dyn Fn()); 6] = [
        ("files are missing", &|| fs::remove_file(folder.join("files/cluster.lock")).expect("removed")),
        ("leads out of its folder", &|| {
            let outside = line.replace("\"by\"", "\"modules\":\"../../etc\",\"by\"");
            fs::write(folder.join("about.json"), outside).expect("written");
        }),
        ("format 2", &|| {
            let newer = line.replace("\"format\":1", "\"format\":2");
            fs::write(folder.join("about.json"), newer).expect("written");
        }),
        ("can't be read", &|| fs::write(folder.join("about.json"), &line[..40]).expect("written")),
        ("no description", &|| fs::remove_dir_all(sandbox.prefix(1).join("description")).expect("removed")),
        ("roles", &|| carry(&sandbox.prefix(1), &description("sandbox", "ann@desk", &[("cluster.kdl", "rolls {}")]))),
    ];
    for (says, damage) in cases {
        damage();
        let did = recover(&sandbox, 1, &[]);
        assert!(did.code == 1 && did.stderr.contains(says), "{says}: {did:?}");
        assert!(!sandbox.path("again").exists(), "{says}");
        assert!(
            !fs::read_dir(sandbox.path(""))
                .expect("a folder")
                .flatten()
                .any(|entry| { entry.file_name().to_string_lossy().starts_with(".recover-") })
        );
    }
}

#[test]
fn a_file_with_the_value_of_a_secret_is_not_carried() {
    let sandbox = Sandbox::with_a_secret();
    let warned = || sandbox.run("esplan", &[]).stderr.contains("hosts don't carry it");
    assert!(!warned());
    sandbox.edit("modules/queue.kdl", "files {", &format!("// {VALUE}\n    files {{"));
    let did = sandbox.run("esplan", &[]);
    assert!(did.stderr.contains("stands in modules/queue.kdl") && !did.stderr.contains(VALUE), "{}", did.stderr);
    sandbox.edit("cluster.kdl", "roles {", &format!("// {VALUE}\nroles {{"));
    let did = sandbox.run("esplan", &[]);
    assert!(did.stderr.contains("stands in the cluster's file") && !did.stdout.contains("description"), "{did:?}");
}

#[test]
fn files_that_hosts_do_not_carry_are_named() {
    let (sandbox, carried) = described();
    let file = String::from_utf8(carried.files["cluster.kdl"].clone()).expect("text") + "include \"more.kdl\"\n";
    let mut part = description("sandbox", "ann@desk", &[("cluster.kdl", &file)]);
    part.record.left_out = vec!["more.kdl".to_owned()];
    carry(&sandbox.prefix(1), &part);
    let did = recover(&sandbox, 1, &[]);
    assert!(did.code == 0 && did.stdout.contains("Add these files") && did.stdout.contains("more.kdl"), "{did:?}");
    assert!(sandbox.path("again/cluster.kdl").exists());
}

#[test]
fn a_host_of_another_platform_is_told() {
    let (sandbox, carried) = described();
    let file = String::from_utf8(carried.files["cluster.kdl"].clone()).expect("text");
    let file = file.replace("\"sandbox\"", "\"metrics\"");
    carry(&sandbox.prefix(1), &description("metrics", "ann@desk", &[("cluster.kdl", &file)]));
    let did = recover(&sandbox, 1, &[]);
    assert!(did.code == 1 && !sandbox.path("again").exists(), "{did:?}");
    for part in ["carries the platform metrics", "node2", "belongs to the platform sandbox"] {
        assert!(did.stderr.contains(part), "{part:?} is not in\n{}", did.stderr);
    }
}

#[test]
fn a_newer_apply_is_not_undone_by_accident() {
    let (sandbox, _) = described();
    let commit = |message: &str| {
        let script =
            "git add cluster.kdl && git -c user.name=a -c user.email=a@b commit -qm \"$0\" && git rev-parse HEAD";
        let done =
            Command::new("sh").args(["-ec", script, message]).current_dir(sandbox.path("")).output().expect("git");
        assert!(done.status.success(), "{done:?}");
        String::from_utf8(done.stdout).expect("text").trim().to_owned()
    };
    assert!(Command::new("git").args(["init", "-q"]).current_dir(sandbox.path("")).status().expect("git").success());
    let first = commit("first");
    sandbox.edit("cluster.kdl", "roles {", "rollout { canary 2; }\nroles {");
    let second = commit("second");
    let apply = |commit: &str| {
        let mut applied = description("sandbox", "bob@laptop", &[("cluster.kdl", "whatever he has")]);
        applied.record.commit = Some(commit.to_owned());
        applied.record.number = 7;
        carry(&sandbox.prefix(1), &applied);
    };
    let refused = || sandbox.run("esplan", &[]).stdout.contains("(outdated)");
    apply(&second);
    assert!(!refused(), "the same commit");
    apply(&first);
    assert!(!refused(), "the folder is newer");
    let back = Command::new("git").args(["checkout", "-q", &first]).current_dir(sandbox.path("")).status();
    assert!(back.expect("git").success());
    apply(&second);
    let did = sandbox.run("esplan", &[]);
    assert_eq!(did.code, 7, "{did:?}");
    let told = did.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(told.contains("bob@laptop applied") && told.contains(&second[..12]), "{told}");
    assert_eq!(sandbox.run("esplan", &["--waive", "outdated=we go back"]).code, 0);
    apply("--output=x");
    assert!(!refused(), "what a host calls a commit is checked first");
}
