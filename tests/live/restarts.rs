//! An update of es_cluster restarts no service, neither for another launcher nor for templates with other comments, order
//! and quotes.

use crate::lab::{Lab, record};
use crate::releases::{released, run_released};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const TWO: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; nginx "1.22.1"; redis "6.2.14"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles { redis on="node1" { databases 16; }; nginx on="node2" { upstream "redis"; }; }
"#;

const SIX: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; kafka "2.1.1"; elasticsearch "6.7.0"; nginx "1.22.1"; redis "6.2.14"
    elastalert "2.2.3"
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    zookeeper on="node[1-3]" { heap "64m"; }
    kafka on="node[1-3]" { heap "160m"; }
    elasticsearch on="node[1-3]" { heap "160m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    redis on="node1" { databases 16; }
    nginx on="node2" { upstream "redis"; }
    elastalert on="node3" { rules "rules/"; }
}
"#;

/// The commit whose programs and modules count as released.
const RELEASED: &str = "91ecdca";

/// Every process of the platform, by host and role.
fn processes(lab: &Lab) -> Vec<(String, u32)> {
    let mut found = Vec::new();
    for host in fs::read_dir(&lab.hosts).expect("hosts").flatten() {
        for file in fs::read_dir(host.path().join("run")).expect("run").flatten() {
            let name = format!("{}/{}", host.file_name().display(), file.file_name().display());
            if file.path().extension().is_some_and(|ending| ending == "proc") {
                found.push((name, record(&file.path(), "pid").expect("a pid")));
            }
        }
    }
    found.sort();
    found
}

/// Spells a line of a template in another way, if it sets one thing and computes nothing but the value.
fn respelled(file: &str, line: &str) -> String {
    let plain = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || ".-_".contains(c));
    let ending = file.rsplit('.').next().unwrap_or_default();
    let separator = match ending {
        "yml" | "yaml" => ": ",
        "cfg" | "properties" => "=",
        "conf" if file.starts_with("redis") => " ",
        _ => return line.to_owned(),
    };
    match line.split_once(separator) {
        Some((name, value)) if plain(name) && !line.contains("{%") => match ending {
            "conf" if !value.contains([' ', '"']) || value.starts_with("{{") => format!("{name}   \"{value}\""),
            "conf" => line.to_owned(),
            "yml" | "yaml" => format!("\"{name}\":   {value}"),
            _ => format!("{name} : {value}"),
        },
        _ => line.to_owned(),
    }
}

/// Changes the comments, the order and the quotes in every template of a controller.
fn reword(modules: &Path) {
    for folder in fs::read_dir(modules).expect("modules").flatten().filter(|entry| entry.path().is_dir()) {
        for file in fs::read_dir(folder.path()).expect("templates").flatten() {
            let name = format!("{}/{}", folder.file_name().display(), file.file_name().display());
            let settings = [".yml", ".yaml", ".cfg", ".properties", ".conf", ".options"];
            if !settings.iter().any(|ending| name.ends_with(ending)) {
                continue;
            }
            let text = fs::read_to_string(file.path()).expect("a template");
            let mut lines: Vec<String> = text.lines().map(|line| respelled(&name, line)).collect();
            // Two neighbouring lines that each set one thing may change places.
            let simple =
                |line: &String| !line.contains("{%") && line.starts_with(|c: char| c.is_ascii_alphabetic() || c == '"');
            let moves = [".cfg", ".properties", "redis.conf"].iter().any(|ending| name.ends_with(ending));
            if let Some(at) = lines.windows(2).position(|two| two.iter().all(simple)).filter(|_| moves) {
                lines.swap(at, at + 1);
            }
            fs::write(file.path(), format!("# Reworded.\n\n{}\n# The end.\n", lines.join("\n"))).expect("a template");
        }
    }
}

/// Gives an instance the state in which a release with another launcher and other hashes would have left it.
fn as_of_an_earlier_release(lab: &Lab, host: &str, role: &str) {
    let (prefix, earlier) = (lab.prefix(host), "ea".repeat(32));
    let conf = prefix.join("conf").join(role);
    let current = fs::read_link(conf.join("current")).expect("a generation");
    fs::rename(conf.join(&current), conf.join(&earlier)).expect("renamed");
    fs::remove_file(conf.join("current")).expect("the link");
    std::os::unix::fs::symlink(&earlier, conf.join("current")).expect("a link");
    let edit = |path: PathBuf, from: &str, to: &str| {
        let text = fs::read_to_string(&path).expect("a file");
        assert!(text.contains(from), "{from} in {}:\n{text}", path.display());
        fs::write(path, text.replace(from, to)).expect("written");
    };
    let (launcher, hash) = (conf.join("current/launch"), conf.join("current/restart-generation"));
    // This file names the generation that the process has reloaded.
    let reloaded = prefix.join("run").join(format!("{role}.reloaded"));
    if reloaded.exists() {
        fs::write(reloaded, format!("{earlier}\n")).expect("written");
    }
    let digest = |path: &Path| {
        let said = Command::new("sha256sum").arg(path).output().expect("sha256sum").stdout;
        String::from_utf8_lossy(&said).split_whitespace().next().expect("a digest").to_owned()
    };
    let before = digest(&launcher);
    edit(launcher.clone(), "umask 022", "umask 0022");
    edit(conf.join("current/manifest"), &before, &digest(&launcher));
    let restart = fs::read_to_string(&hash).expect("a hash").trim().to_owned();
    edit(hash, &restart, &"eb".repeat(32));
    edit(prefix.join("run").join(format!("{role}.proc")), &restart, &"eb".repeat(32));
}

/// Checks that nothing restarts after an update of es_cluster on a converged platform.
fn nothing_restarts(lab: &Lab) {
    let before = processes(lab);
    reword(&lab.controller.join("modules"));
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    assert!(!plan.stdout.contains("needs a restart"), "{}", plan.stdout);
    lab.esapply(&[]).expect(0);
    assert_eq!(processes(lab), before, "no process was restarted");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    lab.edit("databases 16", "databases 17");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    assert!(plan.stdout.contains("`databases` in redis.conf changes from 16 to 17"), "{}", plan.stdout);
    lab.esapply(&[]).expect(0);
    let now = processes(lab);
    let restarted: Vec<&String> =
        now.iter().filter(|process| !before.contains(process)).map(|(name, _)| name).collect();
    assert_eq!(restarted, ["node1/redis.proc"], "the one that has another setting");
}

#[test]
fn an_update_restarts_nothing() {
    let lab = Lab::new("update", TWO);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    for (host, role) in [("node1", "redis"), ("node2", "nginx")] {
        as_of_an_earlier_release(&lab, host, role);
    }
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(plan.stdout.contains("newer launcher"), "what waits is told:\n{}", plan.stdout);
    nothing_restarts(&lab);
}

#[test]
#[ignore = "builds the programs of the release, and starts twelve services"]
fn an_update_restarts_nothing_that_keeps_the_modules_of_the_release() {
    let release = released(RELEASED);
    let lab = Lab::new("updated", SIX).with_usual_modules();
    crate::alerts::rule(&lab, "boom", "boom");
    let modules = lab.controller.join("modules");
    let todays = modules.with_file_name("modules.of-today");
    fs::rename(&modules, &todays).expect("modules");
    let copied = Command::new("cp").arg("-r").arg(release.join("modules")).arg(&modules).status().expect("cp");
    assert!(copied.success());
    run_released(&lab, &release, "esplan", &["lock"]).expect(0);
    run_released(&lab, &release, "esapply", &["--yes"]).expect(0);
    let before = processes(&lab);
    lab.esapply(&[]).expect(0);
    assert_eq!(processes(&lab), before, "with the modules of the release no process was restarted");
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    // Today's modules have other options for Java, so this run restarts services.
    fs::remove_dir_all(&modules).expect("modules");
    fs::rename(&todays, &modules).expect("modules");
    lab.esapply(&[]).expect(0);
    nothing_restarts(&lab);
}
