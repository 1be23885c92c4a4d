//! `process`: the process of an instance, and its limits.

use super::kinds::{command_words, command_words_over, expr, template};
use super::names;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::values::ExpectedValue;
use crate::config::read::{Kind, Node, Part, arg, child, duration, node, of, parts, prop, props};
use crate::diag::{Code, Diag, Spanned};
use indexmap::IndexMap;
use std::time::Duration;

node! {
    /// The process of an instance. A command without words is one that the module does not have.
    #[derive(Debug, Clone)]
    pub struct Process in Scope {
        /// The program and its arguments; no shell reads them.
        command: Vec<Template> = child("command", command()).needed(
            "`process` has no `command`",
            "nothing to start",
            "add command \"{{ software }}/bin/…\", or remove `process` if the software is only installed",
        ),
        /// For a supervisor: the words before `start PROGRAM`.
        control: Vec<Template> = child("control", command()).or_empty(),
        /// A command that runs before each start; the process starts only after its success.
        "prepare" {
            /// A word. If the first one is empty, there is no command.
            prepare: Vec<Template> = command_words().at_least_one(),
        }
        /// Words that are added at the first start of the whole service.
        "first-start" {
            /// A word. It can also read `config`.
            first_start: Vec<Template> = command_words_over(names::CONFIG).at_least_one(),
            /// After which changes of versions they are added again, over `from` and `to`.
            first_start_upgrade: Option<Expr> = prop("upgrade", expr(names::CHANGE)).optional("never"),
        }
        /// A command that tests new files before the instance is switched to them.
        check: Vec<Template> = child("check", command()).or_empty(),
        /// Variables of its environment; an empty one is left out.
        env: IndexMap<String, Template> = environment(),
        /// How to stop it. It is never killed.
        "stop" {
            /// The signal.
            stop_signal: String = prop("signal", signal()).or("TERM"),
            /// How long it may take.
            stop_within: Duration = prop("within", duration()).or("2m"),
        }
        /// How it reads changed files with on-change="reload" again.
        "reload" {
            /// A command in place of a signal.
            reload_command: Vec<Template> = command_words().several().check(|_, node, _| signal_or_command(node)),
            /// The signal.
            reload_signal: Option<String> = prop("signal", signal()).optional("a command is given"),
        }
        /// Resource limits.
        limits: ProcessLimits = ProcessLimits::parts(),
        /// Log files, in addition to its output.
        logs: Vec<Template> = child("log", parts! {
            /// A file's path.
            paths = arg("PATH", template(&[])).called("the path of a log file").at_least_one(),
            => paths
        }).many().flatten(),
        /// A log that the process does not rotate. The launcher does it, and keeps four earlier files.
        rotations: Vec<LogRotation> = child("rotate", LogRotation::parts()).many(),
    }
}

node! {
    /// A log that the launcher rotates.
    #[derive(Debug, Clone)]
    pub struct LogRotation in Scope {
        /// The file's name in `dirs.log`. `console.log` is copied and emptied; any other is renamed.
        name: String = arg("NAME", log_name()).called("the name of a log").needed(),
        /// The size in bytes above which it is rotated.
        above: Expr = prop("above", expr(&[])).needed(),
        /// The signal after which the process opens a renamed log anew.
        signal: Option<String> = prop("signal", signal()).optional("it opens the log for each line"),
    }
}

node! {
    /// Limits of a process. `nofile` is raised as far as the hard limit allows.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct ProcessLimits in Scope {
        /// Its limits.
        "limits" {
            /// Open files.
            nofile: Option<u64> = prop("nofile", of()).optional("the host's"),
            /// Processes.
            nproc: Option<u64> = prop("nproc", of()).optional("the host's"),
            /// Whether it may lock all memory.
            memlock: Option<Expr> = prop("memlock", expr(&[])).optional("the host's"),
        }
        /// Linux capabilities of the process. Only root can grant them; otherwise the plan is refused.
        "capabilities" {
            /// In the kernel's words, without `CAP_`.
            capabilities: Vec<String> = arg("NAME", capability()).called("a capability").at_least_one(),
        }
    }
}

fn signal_or_command(reload: &Node<'_>) {
    let diag = match (reload.values().next(), reload.has_prop("signal")) {
        (Some(word), true) => Diag::at(Code::WrongType, word.span, "`reload` can't have both a signal and a command")
            .label("one too many"),
        (None, false) if !reload.is_absent() => {
            Diag::at(Code::Missing, reload.span(), "`reload` needs a signal or a command").label("nothing follows")
        }
        _ => return,
    };
    reload.cx.report(diag.help("write either reload signal=\"HUP\", or reload \"PROGRAM\" \"ARGUMENT\""));
}

/// A file in the folder of logs.
fn log_name() -> Kind<String, Scope> {
    const WHAT: &str = "a file's name such as \"access.log\"";
    const HELP: &str = "use letters, digits and `.-_`, without a folder";
    Kind::new(WHAT, |raw| {
        let is_plain = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'));
        let name = raw.value.as_string().filter(|name| is_plain(name) && !name.is_empty());
        name.map(str::to_owned).ok_or_else(|| ExpectedValue::new(WHAT).help(HELP))
    })
}

/// A signal's name without `SIG`.
fn signal() -> Kind<String, Scope> {
    const NAMES: &[&str] = &["TERM", "INT", "QUIT", "HUP", "USR1", "USR2"];
    let help = "use TERM, INT, QUIT, HUP, USR1 or USR2; es_cluster never kills a process";
    listed_word("a signal such as \"TERM\"", NAMES, help.to_owned())
}

/// A Linux capability that services need: its name in lowercase, without `CAP_`.
fn capability() -> Kind<String, Scope> {
    const NAMES: &[&str] = &["net_raw", "net_admin", "net_bind_service", "sys_nice", "ipc_lock", "sys_ptrace"];
    let help = format!("use {}; with most others a service could make itself root", NAMES.join(", "));
    listed_word("a capability such as \"net_raw\"", NAMES, help)
}

fn listed_word(what: &'static str, words: &'static [&'static str], help: String) -> Kind<String, Scope> {
    Kind::new(what, move |raw| {
        let word = raw.value.as_string().filter(|word| words.contains(word));
        word.map(str::to_owned).ok_or_else(|| ExpectedValue::new(what).help(&help))
    })
}

/// The content of a node that is a command.
pub(super) fn command() -> Part<Vec<Template>, Scope> {
    command_words().at_least_one().about("A word.")
}

/// The nodes `env`.
pub(super) fn environment() -> Part<IndexMap<String, Template>, Scope> {
    let variables = props("VARIABLE", template(&[])).about("Its value.").and_then(|variables, node, _| {
        let checked = |(name, value): (Spanned<String>, Template)| {
            let allowed = |c: char| c.is_ascii_alphanumeric() || c == '_';
            if name.chars().all(allowed) && name.starts_with(|c: char| !c.is_ascii_digit()) {
                return Some((name.value, value));
            }
            let diag = Diag::at(Code::BadName, name.span, format!("`{name}` can't be a variable's name"));
            node.cx.fail(diag.label("expected letters, digits and '_', and no digit first"))
        };
        Some(variables.into_iter().filter_map(checked).collect::<Vec<_>>())
    });
    child("env", variables).many().flatten()
}
