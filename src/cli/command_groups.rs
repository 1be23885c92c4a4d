//! Lists the commands in the help by task.

use crate::render::wrapped;
use clap::Command;
use std::fmt::Write as _;

/// The commands of both programs under their headings.
const GROUPS: &[(&str, &[&str])] = &[
    ("Start a platform", &["init", "adopt", "import", "recover"]),
    ("Edit its files", &["validate", "fmt", "lock", "modules", "secrets", "diff", "graph"]),
    ("See how it is", &["status", "logs", "gates", "jobs", "history", "observe"]),
    ("Work with log lines", &["lines", "try"]),
    ("Connect other systems", &["client", "metrics", "firewall"]),
    ("Look things up", &["manual", "explain", "completions", "man"]),
    ("Start and stop instances", &["restart", "reload", "stop", "start", "release"]),
    ("Go back", &["rollback", "restore"]),
    ("Maintain the platform", &["maintain", "run", "tool", "destroy"]),
];

/// Columns of the list.
const WIDTH: usize = 100;

/// Columns before the description of a command.
const INDENT: usize = 15;

/// The program with these groups in place of clap's one list.
pub(super) fn grouped(program: Command) -> Command {
    let mut list = String::new();
    for (heading, names) in GROUPS {
        let commands: Vec<&Command> = names.iter().filter_map(|name| program.find_subcommand(name)).collect();
        if !commands.is_empty() {
            _ = writeln!(list, "\n{heading}:");
        }
        for command in commands {
            let about = command.get_about().map_or_default(ToString::to_string);
            let name = format!("  {}", command.get_name());
            _ = writeln!(list, "{name:<INDENT$}{}", wrapped(&about, INDENT, INDENT, WIDTH));
        }
    }
    let arguments = if program.get_positionals().next().is_some() { "\nArguments:\n{positionals}\n" } else { "" };
    let usage = "{about-with-newline}\n{usage-heading} {usage}\n";
    program.help_template(format!("{usage}{list}{arguments}\nOptions:\n{{options}}{{after-help}}"))
}
