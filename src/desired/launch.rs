//! The launcher of an instance (a script that records its process id and then becomes the service), and supervisord's
//! entry for it.

use super::paths::Folders;
use super::{DesiredProcess, RotatedLog};
use crate::model::{ProcessLimits, RoleId, RunAs, sh_quote};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The name of the script in a generation.
pub const LAUNCHER: &str = "launch";

/// Variables of the script that don't affect the service.
const OWN_VARIABLES: [&str; 6] = ["record=", "aside=", "held=", "first=", "generation_file=", "console_limit="];

/// The lines of the script that define the process: its command, environment, user and limits. This also reads the
/// scripts of earlier releases, so the lines that [`script`] writes before the fixed part must keep their form.
pub fn definition(script: &str) -> String {
    let mut lines: Vec<&str> = Vec::new();
    let mut at_first_start = false;
    for line in script.lines().skip_while(|line| line.starts_with('#')) {
        // The words for the first start don't matter for a running process.
        at_first_start =
            line.starts_with("    [ ! -e \"$first\" ]") || (at_first_start && line.starts_with("        "));
        if !at_first_start && !OWN_VARIABLES.iter().any(|name| line.starts_with(name)) {
            lines.push(line);
        }
        if line == "}" {
            break;
        }
    }
    // Linux capabilities are in the fixed part.
    if script.contains(CAPABILITIES_OPTION) {
        lines.extend(script.split_whitespace().find(|word| word.starts_with(CAPABILITIES_OPTION)));
    }
    lines.join("\n")
}

/// The option of `setpriv` that keeps capabilities.
const CAPABILITIES_OPTION: &str = "--inh-caps=";

/// The fixed part of the script.
const BODY: &str = include_str!("launch.sh");

/// The functions that rotate logs. They run as the service's user.
const ROTATION: &str = include_str!("rotate.sh");

/// The words before a command whose logs are rotated.
const START_WATCHED: &str = r#"/bin/sh -c 'eval "$rotation"; start_watched "$@"' "$0" "#;

/// Seconds until supervisord kills a stopping process: a year, because a service must never be killed.
const NEVER: u64 = 31_536_000;

/// Largest console log, in bytes. A start with a larger one renames it and begins a new one.
const CONSOLE_LIMIT: u64 = 32 << 20;

/// The file with the output of the process.
pub(super) fn console(folders: &Folders) -> String {
    format!("{}/console.log", folders.log)
}

/// The file with the output of the launcher itself, before it opens the console log.
pub(super) fn launch_log(role: &RoleId, folders: &Folders) -> String {
    format!("{}/run/{}.launch", folders.prefix, role)
}

/// The script `launch`. With `locks_memory` the process may lock all its memory.
pub(super) fn script(
    role: &RoleId,
    folders: &Folders,
    process: &DesiredProcess,
    limits: &ProcessLimits,
    locks_memory: bool,
    run_as: Option<&RunAs>,
) -> String {
    let mut text = format!(
        "#!/bin/sh\n# {role}: the supervisor runs this. It writes down which process it is, then becomes it.\n"
    );
    let mut set = |name: &str, value: &str| _ = writeln!(text, "{name}={}", sh_quote(value));
    set("record", &format!("{}/run/{}.proc", folders.prefix, role));
    set("aside", &format!("{}/run/.tmp-{}.proc", folders.prefix, role));
    set("held", &format!("{}/run/{}.held", folders.prefix, role));
    set("first", &format!("{}/run/{}.first", folders.prefix, role));
    set("generation_file", &format!("{}/restart-generation", folders.current()));
    set("folder", &folders.log);
    set("console", &console(folders));
    // The plain rotation at a start would overwrite the newest file that `rotate.sh` has kept.
    let rotates_console = process.rotated_logs.iter().any(|log| console(folders).ends_with(&format!("/{}", log.name)));
    set("console_limit", &if rotates_console { i64::MAX.to_string() } else { CONSOLE_LIMIT.to_string() });
    set("user", run_as.map_or("", |run_as| &run_as.user));
    let group = run_as.and_then(|run_as| run_as.group.as_deref());
    if let Some(group) = group {
        set("declared_group", group);
    }
    set("nofile", &limits.nofile.map_or_default(|limit| limit.to_string()));
    set("nproc", &limits.nproc.map_or_default(|limit| limit.to_string()));
    set("memlock", if locks_memory { "unlimited" } else { "" });
    if !process.rotated_logs.is_empty() {
        set("rotated", &process.rotated_logs.iter().map(rotation_word).collect::<Vec<_>>().join(" "));
    }
    let variables = words(&variables(&process.env, folders));
    text.push_str("service() {\n");
    if !process.prepare.is_empty() {
        _ = writeln!(text, "    set --{}", words(&process.prepare));
        _ = writeln!(
            text,
            "    (become env -i{variables} \"$@\") || {{ say \"it can't be prepared: see $console\" && exit 1; }}"
        );
    }
    _ = writeln!(text, "    set --{}", words(&process.command));
    if !process.first_start.is_empty() {
        _ = writeln!(text, "    [ ! -e \"$first\" ] || set -- \"$@\"{}", words(&process.first_start));
    }
    // Another launcher is another generation, which ends holds and outdates saved plans. So the launcher of a pinned
    // module, which declares no rotation, has nothing of it.
    let watched = if process.rotated_logs.is_empty() { "" } else { START_WATCHED };
    // Without `env -i` the service would inherit the environment of the supervisor's start.
    _ = writeln!(text, "    become {watched}env -i{variables} \"$@\"\n}}");
    if !process.rotated_logs.is_empty() {
        _ = writeln!(text, "rotation={}\nexport rotation rotated folder", sh_quote(&without_comments(ROTATION)));
    }
    let body = body(&limits.capabilities);
    text.push_str(&if group.is_some() {
        body.replace("--regid=$group", "--regid=$declared_group").into()
    } else {
        body
    });
    text
}

/// Other comments then make no other generation.
fn without_comments(script: &str) -> String {
    script.split_inclusive('\n').filter(|line| !line.trim().is_empty() && !line.trim().starts_with('#')).collect()
}

/// A log as `rotate.sh` reads it.
fn rotation_word(log: &RotatedLog) -> String {
    format!("{}:{}:{}", log.name, log.bytes, log.signal.as_deref().unwrap_or_default())
}

/// The place in the fixed part that switches to the service's user.
const AS_USER: &str = "--init-groups \"$@\"";

/// The fixed part, for a service with these Linux capabilities.
fn body(capabilities: &[String]) -> Cow<'static, str> {
    if capabilities.is_empty() {
        return Cow::Borrowed(BODY);
    }
    let kept: Vec<String> = capabilities.iter().map(|name| format!("+{name}")).collect();
    let kept = kept.join(",");
    Cow::Owned(
        BODY.replace(AS_USER, &format!("--init-groups {CAPABILITIES_OPTION}{kept} --ambient-caps={kept} \"$@\"")),
    )
}

/// The whole environment of the service, each variable as one word.
fn variables(own: &BTreeMap<String, String>, folders: &Folders) -> Vec<String> {
    let mut all: BTreeMap<&str, &str> = BTreeMap::from([
        ("HOME", folders.run.as_str()),
        ("LANG", "C.UTF-8"),
        ("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"),
        ("TMPDIR", folders.tmp.as_str()),
    ]);
    all.extend(own.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    all.iter().map(|(name, value)| format!("{name}={value}")).collect()
}

/// A command with only the service's environment; empty for an empty command.
pub(super) fn with_environment(command: &[String], own: &BTreeMap<String, String>, folders: &Folders) -> Vec<String> {
    if command.is_empty() {
        return Vec::new();
    }
    let variables = variables(own, folders);
    ["env", "-i"].map(str::to_owned).into_iter().chain(variables).chain(command.iter().cloned()).collect()
}

fn words(words: &[String]) -> String {
    let mut text = String::new();
    for word in words {
        _ = write!(text, " \\\n        {}", sh_quote(word));
    }
    text
}

/// The supervisor's entry. supervisord starts nothing by itself, because every start has a gate.
pub(super) fn entry(role: &RoleId, folders: &Folders, process: &DesiredProcess) -> String {
    let command = format!("/bin/sh {}", sh_quote(&format!("{}/launch", folders.current())));
    let lines: [(&str, &str); 15] = [
        ("command", &command),
        ("process_name", &process.program),
        ("numprocs", "1"),
        ("autostart", "false"),
        ("autorestart", "unexpected"),
        ("exitcodes", "0"),
        ("startsecs", "1"),
        ("startretries", "3"),
        ("stopsignal", &process.stop_signal),
        ("stopwaitsecs", &NEVER.to_string()),
        ("stopasgroup", "false"),
        ("killasgroup", "false"),
        ("redirect_stderr", "true"),
        ("stdout_logfile", &launch_log(role, folders)),
        ("stdout_logfile_maxbytes", "65536"),
    ];
    let mut text =
        format!("; {role}: written by es_cluster, edits by hand are drift.\n[program:{}]\n", process.program);
    for (key, value) in lines {
        _ = writeln!(text, "{key}={}", value.replace('%', "%%"));
    }
    text.push_str("stdout_logfile_backups=0\n");
    text
}
