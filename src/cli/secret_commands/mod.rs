//! `esplan secrets`: seals the values of secrets for the platform's operators, and changes the values and the operators.

mod authority;
mod declarations;
mod last_change;
mod list;
mod operators;
mod values;

pub(super) use operators::for_operators;

use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::sealed_file;
use super::terminal::Terminal;

/// The last line of each command that changes the sealed file.
const NEXT: &str = "Next: commit the files, and run `esapply`: it brings them to the hosts.\n";

/// Flags of `esplan secrets`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::SECRETS)]
pub struct SecretsFlags {
    /// Another command than the list.
    #[command(subcommand)]
    pub command: Option<SecretsCommand>,
}

/// Commands of `esplan secrets`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum SecretsCommand {
    /// Encrypt the values of secrets into cluster.secrets, and change their lines to from="sealed".
    Seal {
        /// The secrets; by default all with from="file".
        #[arg(value_name = "SECRET")]
        names: Vec<String>,
        /// The public key of an operator, of SSH or age, or its file. Can be given several times.
        #[arg(long = "for", value_name = "KEY")]
        keys: Vec<String>,
    },
    /// Give a sealed secret a new value, from the terminal or from standard input.
    Set {
        /// The secret.
        #[arg(value_name = "SECRET")]
        name: String,
        /// Make a random password; for the key of a CA, a new CA.
        #[arg(long)]
        random: bool,
    },
    /// Print the value of a sealed secret.
    Show {
        /// The secret.
        #[arg(value_name = "SECRET")]
        name: String,
    },
    /// Delete a value that no `secret` line takes from the sealed file.
    Remove {
        /// The secret.
        #[arg(value_name = "SECRET")]
        name: String,
    },
    /// Let another operator open the sealed secrets.
    AddOperator {
        /// The public key, of SSH or age, or its file. Its comment, or else the name of the file, is the operator's name.
        key: String,
    },
    /// Seal the secrets without an operator, and list those to replace.
    RemoveOperator {
        /// The name that `esplan secrets` shows.
        name: String,
    },
}

/// Runs the command. Only `set` of a secret with `previous` contacts the hosts.
pub(crate) async fn secrets(common: &CommonFlags, flags: &SecretsFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let only_reads = matches!(flags.command, None | Some(SecretsCommand::Show { .. }));
    let _lock = if only_reads { None } else { sealed_file::lock_folder(&common.file, terminal) };
    let report = match &flags.command {
        None => list::list(common)?,
        Some(SecretsCommand::Seal { names, keys }) => values::seal(common, names, keys).await? + NEXT,
        Some(SecretsCommand::Set { name, random }) => values::set(common, name, *random).await?,
        Some(SecretsCommand::Show { name }) => return show(common, name, terminal),
        Some(SecretsCommand::Remove { name }) => values::remove(common, name)? + NEXT,
        Some(SecretsCommand::AddOperator { key }) => operators::add(common, key)? + NEXT,
        Some(SecretsCommand::RemoveOperator { name }) => operators::remove(common, name)?,
    };
    terminal.print(&report);
    Ok(Exit::Done)
}

/// The output may become the only other copy of a key, so a failed write is an error.
fn show(common: &CommonFlags, name: &str, terminal: &Terminal) -> Result<Exit, CliError> {
    terminal.try_print(&values::show(common, name)?).map_err(|cause| {
        CliError::with_help(
            format!("the value of \"{name}\" was not written whole: {cause}"),
            "check the file or the program that gets it, and run the same command again",
        )
    })?;
    Ok(Exit::Done)
}
