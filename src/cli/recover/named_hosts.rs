//! Reads the description from the hosts that the operator names. Only these are independent witnesses: all other hosts, with
//! their addresses and keys, come from a description.

use crate::cli::error::CliError;
use crate::desired::Description;
use crate::inventory::printable;
use crate::model::SshOptions;
use crate::remote::{Local, NoDescription, SettingsError, SshHosts, find_prefix, read_description};
use std::path::{Path, PathBuf};

/// Longest text of a host, in characters.
const LONGEST_REASON: usize = 300;

/// The description of a host, as it was typed.
pub(super) async fn read(host: &str) -> Result<Description, CliError> {
    Source::parse(host).read().await.map_err(|why| no_description(host, &why))
}

/// Refuses a witness that is the first host again.
pub(super) fn refuse_same(first: &str, witness: &str) -> Result<(), CliError> {
    if Source::parse(first).place() != Source::parse(witness).place() {
        return Ok(());
    }
    let message = format!("--witness {witness} is the first host again; nothing was written");
    Err(CliError::with_help(message, "name another server of the platform"))
}

/// A host that the operator names.
enum Source {
    Here(String),
    Ssh { user: Option<String>, host: String, prefix: Option<String> },
}

impl Source {
    fn parse(text: &str) -> Self {
        if text.starts_with(['/', '.']) {
            let path = std::path::absolute(text).unwrap_or_else(|_| text.into());
            return Self::Here(path.to_string_lossy().trim_end_matches('/').to_owned());
        }
        let (host, prefix) = match text.split_once(":/") {
            Some((host, prefix)) => (host, Some(format!("/{}", prefix.trim_end_matches('/')))),
            None => (text, None),
        };
        let (user, host) = host.rsplit_once('@').map_or((None, host), |(user, host)| (Some(user.to_owned()), host));
        Self::Ssh { user, host: host.to_owned(), prefix }
    }

    /// The name of the host, or the folder of a local one.
    fn place(&self) -> PathBuf {
        match self {
            Self::Here(prefix) => std::fs::canonicalize(prefix).unwrap_or_else(|_| prefix.into()),
            Self::Ssh { host, .. } => host.into(),
        }
    }

    async fn read(&self) -> Result<Description, NoDescription> {
        match self {
            Self::Here(prefix) => read_description(&Local, prefix).await,
            Self::Ssh { user, host, prefix } => {
                let options = SshOptions { user: user.clone(), ..SshOptions::default() };
                let unusable = |error: SettingsError| NoDescription::Unreachable(error.to_string());
                let mut hosts = SshHosts::of_operator(Path::new("")).map_err(unusable)?;
                let ssh = hosts.host(host, host, &options).map_err(unusable)?;
                let prefix = match prefix {
                    Some(prefix) => prefix.clone(),
                    None => find_prefix(&ssh).await?,
                };
                read_description(&ssh, &prefix).await
            }
        }
    }
}

fn no_description(from: &str, why: &NoDescription) -> CliError {
    let help = match why {
        NoDescription::Absent => {
            "name a host without `description=#false`; if the platform's folder has an unusual place, name it: HOST:PREFIX"
        }
        NoDescription::Several(_) => "name one of them: HOST:PREFIX",
        NoDescription::Unusable(_) | NoDescription::Foreign(_) => "try another host of the platform",
        NoDescription::Unreachable(_) => "check the name and your SSH configuration, or try another host",
    };
    CliError::with_help(format!("{from}: {}; nothing was written", printable(&why.to_string(), LONGEST_REASON)), help)
}
