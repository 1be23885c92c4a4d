//! Copies a file directly from one host to another.
//!
//! The sending host runs its own `ssh` client; the receiving host runs the same verifying script as for our own
//! uploads. The sender gets no key and no password: our agent signs that one login ([`SigningErrand`]).

use super::command::command_line;
use super::exec::{self, ScriptUser};
use super::{Ssh, errand::SigningErrand, failed, upload};
use crate::model::{Digest, sh_quote};
use crate::remote::{FileUpload, TransportError};
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// Longest transfer: a large archive on a slow link.
const PASS_WITHIN: Duration = Duration::from_hours(2);
/// Longest output of the hosts, in bytes.
const ANSWER: usize = 4096;

/// A file that one host sends to another.
#[derive(Debug, Clone)]
pub struct Passed {
    /// Its path on the sending host.
    pub from: String,
    /// Its path on the receiving host.
    pub path: String,
    /// Permission bits.
    pub mode: u32,
    /// sha256 that the bytes must have; the receiving host checks it.
    pub sha256: Digest,
    /// Bytes that the receiving host has from an earlier attempt ([`Ssh::begun`]). They are not sent again.
    pub begun: u64,
}

/// Runs the client. The variables `known`, `script`, `from`, `next` (the first byte to send, from 1) and the client's
/// words are set before it. The script is sent first, then the file: the receiving shell knows the length of its
/// script.
const CLIENT: &str = r#"
set -u
umask 077
[ -S "${SSH_AUTH_SOCK:-}" ] || { echo 'this host does not forward agents (AllowAgentForwarding)' >&2; exit 71; }
command -v ssh >/dev/null || { echo 'there is no ssh client' >&2; exit 71; }
[ -r "$from" ] || { echo 'the file can not be read' >&2; exit 71; }
t=$(mktemp -d) || exit 71
trap 'rm -rf -- "$t"' EXIT
trap 'exit 71' HUP INT TERM PIPE
printf '%s\n' "$known" >"$t/known"
{ printf '%s' "$script"; exec tail -c "+$next" -- "$from"; } |
    ssh -F none -T -x -a -o BatchMode=yes -o StrictHostKeyChecking=yes -o UserKnownHostsFile="$t/known" \
        -o GlobalKnownHostsFile=none -o HostKeyAlias="$alias" -o UpdateHostKeys=no -o CheckHostIP=no \
        -o PreferredAuthentications=publickey -o IdentityFile=none -o Compression=no -o ControlPath=none \
        -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3 -o LogLevel=ERROR \
        -o User="$user" -p "$port" -- "$host" "$line"
"#;

impl Ssh {
    /// The number of correct bytes that this host has from an interrupted upload.
    ///
    /// # Errors
    /// When the host does not answer, or our own file can't be read.
    pub async fn begun(&self, put: &FileUpload) -> Result<u64, TransportError> {
        upload::begun(self, put).await
    }

    /// Sends a file from this host to another one.
    ///
    /// # Errors
    /// When it did not arrive completely and correctly; then only `.tmp-` files may be left there.
    pub async fn pass(&self, file: &Passed, to: &Self) -> Result<(), TransportError> {
        let (sender, receiver) = (self.live().await?, to.live().await?);
        let refused = |why: &str| TransportError::Refused { why: why.to_owned() };
        let host_key = receiver.reply.key.get().cloned().ok_or_else(|| refused("its host key is not known"))?;
        let accepted = receiver.signer.clone().ok_or_else(|| refused("there is no key to sign the login with"))?;
        let settings = &to.connection.settings;
        let known = host_key.to_openssh().map_err(|error| refused(&error.to_string()))?;
        let user = settings.user.clone();
        let errand =
            SigningErrand { user, host_key, shown: accepted.shown, signer: accepted.signer, is_spent: Arc::default() };
        let script = upload::script(&file.path, file.mode, &file.sha256, file.begun);
        let line = command_line(script.len(), to.sudo());
        let mut sh = String::new();
        for (name, value) in [
            ("from", file.from.as_str()),
            ("next", &(file.begun + 1).to_string()),
            ("known", &format!("{ALIAS} {known}")),
            ("alias", ALIAS),
            ("user", &settings.user),
            ("port", &settings.port.to_string()),
            ("host", &settings.host),
            ("script", &script),
            ("line", &line),
        ] {
            _ = writeln!(sh, "{name}={}", sh_quote(value));
        }
        sh.push_str(CLIENT);
        let _permit = sender.reply.permit_signing(errand);
        let trace = exec::Trace::default();
        let run = exec::run_as(&sender, &sh, &b""[..], ANSWER, ScriptUser::Errand, &trace);
        let output = timeout(PASS_WITHIN, run).await.unwrap_or(Err(TransportError::TimedOut { limit: PASS_WITHIN }))?;
        if output.status == Some(0) {
            return Ok(());
        }
        Err(failed(&format!("passing {} on to {}", file.path, settings.host), &output))
    }
}

/// The receiving host's name in the client's temporary list of known hosts.
const ALIAS: &str = "the-other-host";
