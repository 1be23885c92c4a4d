//! Parses command lines. An option before a command that does not take it there is refused.

use super::command_groups::grouped;
use crate::inventory::printable;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Command, Parser};
use std::ffi::OsString;

/// Longest value of an option that an error repeats.
const LONGEST: usize = 80;

/// Reads the words of a command line, the program's name first.
///
/// # Errors
/// Wrong usage, `--help` and `--version`: clap's own report, ready to be printed.
pub fn parse<P: Parser>(words: impl IntoIterator<Item = impl Into<OsString> + Clone>) -> Result<P, clap::Error> {
    let mut command = grouped(P::command());
    let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let matches = match command.try_get_matches_from_mut(&words) {
        Err(help) if help.kind() == ErrorKind::DisplayHelp && has_negation_like_help(&words) => {
            let message = "a word that begins with `-` is an option\n\n  tip: write NOT, or put `--` before the query";
            return Err(command.error(ErrorKind::UnknownArgument, message));
        }
        parsed => parsed?,
    };
    if let Some(error) = misplaced(&mut command, &matches) {
        return Err(error);
    }
    P::from_arg_matches(&matches).map_err(|error| error.format(&mut command))
}

/// clap reads `lines -host:a` as `-h`, and would end with 0.
fn has_negation_like_help(words: &[OsString]) -> bool {
    let mut query = words.iter().skip_while(|word| *word != "lines");
    query.any(|word| word != "-h" && word.to_string_lossy().starts_with("-h"))
}

/// An error for an option of the program itself before a command, which would not see it.
fn misplaced(program: &mut Command, matches: &ArgMatches) -> Option<clap::Error> {
    let (name, _) = matches.subcommand()?;
    let typed = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let misplaced = program.get_arguments().find(|arg| !arg.is_global_set() && typed(arg.get_id().as_str()))?;
    let id = misplaced.get_id().clone();
    let named = misplaced.get_long().map_or_else(|| misplaced.to_string(), |long| format!("--{long}"));
    let value = matches.get_raw(id.as_str()).filter(|_| misplaced.get_action().takes_values());
    let value = value.into_iter().flatten().next().map(|value| printable(&value.to_string_lossy(), LONGEST));
    let shown = value.map_or_else(|| named.clone(), |value| format!("{named} {value}"));
    let path = format!("{} {name}", program.get_name());
    let command = program.find_subcommand(name)?;
    let taken = command.get_arguments().any(|arg| arg.get_id() == &id && arg.get_long().is_some());
    let tip = if taken {
        format!("write it after the command: `{path} {shown}`")
    } else {
        format!("`{path}` has no such option; `{path} --help` lists its options")
    };
    let message = format!("`{named}` has no effect before `{name}`\n\n  tip: {tip}");
    Some(program.error(ErrorKind::ArgumentConflict, message))
}
