//! A secured log platform on hosts as people have them, with the commands of the manual's first page.

mod firewalled;
mod traits;
mod unanswered;

use crate::flow_support::provide_collector;
use crate::lab::{Lab, Ran};
use crate::machines::Machines;
use crate::shared;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;

/// The lab of an operator whose `~/.ssh/config` reaches the hosts by their names, as this user.
fn operator(name: &str, machines: Machines, user: &str) -> Lab {
    let ssh_config = fs::read_to_string(machines.folder.join("ssh_config")).expect("ssh_config");
    let lab = Lab::over_ssh(name, "cluster \"{cluster}\" {}", machines);
    let home = lab.controller.with_file_name("home");
    fs::create_dir_all(home.join(".ssh")).expect("a folder");
    fs::write(home.join(".ssh/config"), ssh_config.replace("User root", &format!("User {user}"))).expect("written");
    // The settings of the clients of registries.
    for entry in fs::read_dir(std::env::home_dir().expect("a home")).expect("a home").flatten() {
        if entry.file_name() != ".ssh" {
            symlink(entry.path(), home.join(entry.file_name())).expect("a link");
        }
    }
    // OpenSSH does not take the home folder from the environment.
    let ssh = home.join(".ssh/ssh");
    fs::write(&ssh, "#!/bin/sh\nexec /usr/bin/ssh -F \"$HOME/.ssh/config\" \"$@\"\n").expect("written");
    fs::set_permissions(ssh, fs::Permissions::from_mode(0o755)).expect("a mode");
    provide_collector(&lab);
    lab
}

/// Runs a line in the operator's shell, and returns what it prints.
#[track_caller]
fn paste(lab: &Lab, line: &str) -> String {
    let programs = Path::new(env!("CARGO_BIN_EXE_esplan")).parent().expect("a folder");
    let (home, usual) = (lab.controller.with_file_name("home"), std::env::var("PATH").expect("PATH"));
    let mut shell = Command::new("bash");
    shell.args(["-e", "-o", "pipefail", "-c", line]).current_dir(&lab.controller);
    shell.env("PATH", format!("{}/.ssh:{}:{usual}", home.display(), programs.display())).env("HOME", home);
    let output = shell.env("XDG_CACHE_HOME", shared::path("cache")).output().expect("bash");
    assert!(output.status.success(), "{line}\n{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Pastes each help that opens a firewall.
#[track_caller]
fn paste_firewall_helps(lab: &Lab, report: &Ran) {
    let text = report.text();
    let helps: Vec<&str> = text.lines().filter_map(|line| line.trim().strip_prefix("help: ")).collect();
    assert!(!helps.is_empty() && helps.iter().all(|help| help.starts_with("esplan firewall")), "{text}");
    for help in helps {
        paste(lab, help);
    }
}

/// A script for a firewall that lets in only SSH and answers, and ends with this rule.
fn only_ssh(last_rule: &str) -> String {
    format!(
        "cat >/etc/nftables.conf <<'END'
flush ruleset
table inet filter {{
    chain input {{
        type filter hook input priority filter; policy drop;
        iifname lo accept
        ct state established,related accept
        tcp dport 22 accept
        {last_rule}
    }}
}}
END
/usr/sbin/nft -f /etc/nftables.conf"
    )
}
