//! Explains why `sudo -n` refuses, with the line that changes it.

use super::connection::LiveConnection;
use russh::ChannelMsg;

/// Messages of `sudo` in all its versions, and their meaning.
const REFUSALS: &[(&str, SudoRefusal)] = &[
    ("must have a tty", SudoRefusal::Terminal),
    ("password is required", SudoRefusal::Password),
    ("no tty present and no askpass", SudoRefusal::Password),
    ("terminal is required to read the password", SudoRefusal::Password),
    ("is not in the sudoers file", SudoRefusal::NotAllowed),
    ("is not allowed to", SudoRefusal::NotAllowed),
    ("may not run", SudoRefusal::NotAllowed),
    // These two are from sudo-rs.
    ("interactive authentication is required", SudoRefusal::Password),
    ("I'm afraid I can't do that", SudoRefusal::NotAllowed),
    ("not found", SudoRefusal::Missing),
    ("No such file", SudoRefusal::Missing),
    ("no new privileges", SudoRefusal::Sealed),
    ("setuid", SudoRefusal::Sealed),
];

#[derive(Clone, Copy, PartialEq)]
enum SudoRefusal {
    Password,
    Terminal,
    NotAllowed,
    Missing,
    Sealed,
}

/// Explains a refusal. `message` is the last line that `sudo` has printed.
pub(super) async fn refusal(message: &str, live: &LiveConnection) -> String {
    let user = live.user.as_str();
    let mut known = REFUSALS.iter().find(|(words, _)| message.contains(words)).map(|(_, refusal)| *refusal);
    // sudo asks for the password before it checks whether the command is allowed.
    if known == Some(SudoRefusal::Password) && forbids_shell(live).await == Some(true) {
        known = Some(SudoRefusal::NotAllowed);
    }
    let as_root = "log in as root with `ssh user=\"root\"`";
    let add = |line: &str| format!("add this line with `visudo -f /etc/sudoers.d/es_cluster`: {line}");
    let allow_shell = || add(&format!("{user} ALL=(root) NOPASSWD: /bin/sh"));
    let (problem, help) = match known {
        Some(SudoRefusal::Password) => (format!("sudo asks {user} for a password"), allow_shell()),
        Some(SudoRefusal::Terminal) => {
            (format!("sudo requires a terminal for {user} (requiretty)"), add(&format!("Defaults:{user} !requiretty")))
        }
        Some(SudoRefusal::NotAllowed) => (format!("sudo does not allow {user} to run /bin/sh as root"), allow_shell()),
        Some(SudoRefusal::Missing) => ("sudo is not installed".to_owned(), format!("install it, or {as_root}")),
        Some(SudoRefusal::Sealed) => (
            "sudo can't become root".to_owned(),
            format!("check the owner of the sudo program and the mount options of its file system, or {as_root}"),
        ),
        None => ("`sudo -n` fails".to_owned(), format!("allow {user} to run /bin/sh with it, or {as_root}")),
    };
    format!("{problem} ({message}); help: {help}")
}

/// Whether `sudo` forbids a shell. `None` when even that question needs a password.
async fn forbids_shell(live: &LiveConnection) -> Option<bool> {
    let (mut read, write) = live.spare().await?.split();
    write.exec(true, "exec env LC_ALL=C LANGUAGE=C sudo -n -l /bin/sh").await.ok()?;
    write.eof().await.ok()?;
    let (mut status, mut silent) = (None, true);
    while let Some(message) = read.wait().await {
        match message {
            ChannelMsg::ExitStatus { exit_status } => status = Some(exit_status),
            ChannelMsg::Data { .. } | ChannelMsg::ExtendedData { .. } => silent = false,
            _ => {}
        }
    }
    status.map(|status| status != 0 && silent)
}
