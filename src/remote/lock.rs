//! The lock of a host: a shell there holds it as long as it receives our heartbeats.

use super::machine::{CHANGE, RemoteHost};
use super::resident::Resident;
use super::systemd::UNITS;
use super::{Session, Transport, TransportError};
use crate::host::{Claim, FailureKind, HostError, LockGuard};
use crate::inventory::{ACCOUNT_FUNCTIONS, printable};
use crate::model::{script_with_functions, sh_quote};
use async_trait::async_trait;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, interval_at, sleep, timeout};

/// Interval of our heartbeats. Each starts two programs on every locked host, for the whole run.
const BEAT_EVERY: Duration = Duration::from_secs(10);
/// After this time without an answer the lock counts as lost. The holder waits as long for our heartbeats.
const SILENCE: Duration = Duration::from_secs(30);
/// Longest attempt to take the lock.
const TAKE_WITHIN: Duration = Duration::from_secs(30);
/// After a lost connection we try for this time to take the lock again. It is longer than a holder waits for
/// heartbeats.
const REGAIN_WITHIN: Duration = Duration::from_secs(75);
/// Pause between two of these attempts.
const REGAIN_EVERY: Duration = Duration::from_secs(1);
/// Longest first line, in bytes: it has a claim.
const LONGEST_LINE: u64 = 16 * 1024;

/// Takes the lock, prints `locked`, and answers heartbeats until they stop. The programs that it starts do not inherit
/// the lock. It removes its claim while it still holds the lock.
const HOLDER: &str = r#"
set -u
umask 022
failed() { echo "failed: $1: $(printf %s "$said" | tr '\n' ' ')"; exit 1; }
# Sandbox hosts of several users share this folder.
case $prefix in /var/tmp/es_cluster/*) mkdir -m 1777 /var/tmp/es_cluster 2>/dev/null ;; esac
cd "$prefix/run" 2>/dev/null || {
    said=$(mkdir -p -- "$prefix/run" 2>&1) && said=$(cd "$prefix/run" 2>&1) || failed 'the folder run/ can not be made'
    cd "$prefix/run" || exit 1
}
said=
command -v flock >/dev/null 2>&1 || failed 'there is no program flock'
[ -f lock ] && [ -w lock ] || said=$( { umask 077 && : >>lock; } 2>&1 ) || failed 'run/lock can not be opened'
exec 9>>lock
if ! flock -n 9; then
    # While this file is new, no scheduled job begins. A job that has the lock says so in the folder of its role.
    : >lock.wanted
    owner=./lock.owner
    # It may have taken the lock a moment ago, and not have said so yet.
    [ -e lock.owner ] || sleep 0.2
    for other in */lock.owner; do [ ! -f "$other" ] || [ "$owner" -nt "$other" ] || owner=$other; done
    printf 'held '
    as_owner "${owner%/*}" head -c 4096 -- "$owner" 2>/dev/null </dev/null 9>&- | tr '\n' ' ' 9>&-
    echo
    exit 0
fi
last=
{ IFS= read -r last || :; } 2>/dev/null <lock.last
# Not by the shell itself: not every shell says that a disk is full.
said=$( { printf '%s\n' "$claim" | tee .tmp-lock.owner >.tmp-lock.last &&
    mv -f .tmp-lock.owner lock.owner && mv -f .tmp-lock.last lock.last; } 2>&1 9>&-) || failed 'the claim can not be written'
trap '' HUP INT
echo "locked $last"
while [ "$(timeout 30 dd bs=1 count=1 2>/dev/null 9>&-)" = . ]; do
    echo . || break
done
rm -f lock.owner
"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LockState {
    Held,
    /// The connection was lost, and we try to take the lock again.
    Regaining,
    Lost,
}

/// Holds the lock until it is dropped.
#[derive(Debug)]
struct HostLock {
    state: watch::Receiver<LockState>,
    /// Dropping it ends the heartbeats, and with them the holder.
    _beating: oneshot::Sender<()>,
    /// Dropping it ends the resident shell.
    _resident: Option<Arc<Resident>>,
}

#[async_trait]
impl LockGuard for HostLock {
    fn is_held(&self) -> bool {
        *self.state.borrow() == LockState::Held
    }

    async fn settled(&self) -> bool {
        let mut state = self.state.clone();
        let settled = state.wait_for(|state| *state != LockState::Regaining).await;
        settled.is_ok_and(|state| *state == LockState::Held)
    }
}

/// A lock that was just taken.
struct Taken {
    stdin: Box<dyn AsyncWrite + Send + Unpin>,
    lines: BufReader<Box<dyn AsyncRead + Send + Unpin>>,
    /// The claim of its previous owner.
    last_claim: String,
}

/// Why the lock was not taken.
enum NotTaken {
    /// Another run has it; with its claim.
    Held(String),
    Failed(FailureKind, String),
    Transport(TransportError),
}

/// Tries to take the lock once.
async fn take<T: Transport>(transport: &T, sh: &str) -> Result<Taken, NotTaken> {
    let Session { stdin, stdout } = transport.session(sh).await.map_err(NotTaken::Transport)?;
    let mut lines = BufReader::new(stdout);
    let mut first = String::new();
    let read = timeout(TAKE_WITHIN, (&mut lines).take(LONGEST_LINE).read_line(&mut first)).await;
    if !matches!(read, Ok(Ok(count)) if count > 0) {
        return Err(NotTaken::Failed(FailureKind::TryAgain, "the host did not answer".to_owned()));
    }
    let first = first.trim_end();
    match (first.strip_prefix("held"), first.strip_prefix("locked")) {
        (Some(owner), _) => Err(NotTaken::Held(owner.trim().to_owned())),
        (None, Some(last)) => Ok(Taken { stdin, lines, last_claim: last.trim().to_owned() }),
        (None, None) => Err(NotTaken::Failed(FailureKind::Stop, printable(first, 400))),
    }
}

impl<T: Transport> RemoteHost<T> {
    /// Takes the host's lock. The error names its owner.
    pub(super) async fn take_lock(&self, prefix: &str, claim: &Claim) -> Result<Box<dyn LockGuard>, HostError> {
        let json = serde_json::to_string(claim).map_err(|error| self.error(FailureKind::Stop, error.to_string()))?;
        let holder = script_with_functions(ACCOUNT_FUNCTIONS, HOLDER);
        let sh = format!("prefix={}\nclaim={}\n{holder}", sh_quote(prefix), sh_quote(&json));
        let taken = take(self.transport.as_ref(), &sh).await.map_err(|not| match not {
            NotTaken::Held(owner) => self.error(kind_of_holder(&owner), describe(&owner)),
            NotTaken::Failed(kind, why) => self.error(kind, format!("taking the lock: {why}")),
            NotTaken::Transport(error) => self.transport_error("taking the lock", &error),
        })?;
        let (state, seen) = watch::channel(LockState::Held);
        let (beating, dropped) = oneshot::channel();
        let transport = Arc::clone(&self.transport);
        tokio::spawn(async move {
            tokio::select! {
                () = keep(transport.as_ref(), taken, &sh, &json, &state) => {}
                _ = dropped => {}
            }
            state.send_replace(LockState::Lost);
        });
        let resident = self.allow_resident(&format!("{CHANGE}{UNITS}")).await;
        Ok(Box::new(HostLock { state: seen, _beating: beating, _resident: resident }))
    }
}

/// Keeps the lock by heartbeats. After a lost connection it takes the lock again, unless another run has had it since.
async fn keep<T: Transport>(transport: &T, mut taken: Taken, sh: &str, claim: &str, state: &watch::Sender<LockState>) {
    loop {
        beat(taken).await;
        if !transport.reconnects() {
            return;
        }
        state.send_replace(LockState::Regaining);
        let regained = timeout(REGAIN_WITHIN, regain(transport, sh, claim)).await;
        let Ok(Some(regained)) = regained else { return };
        taken = regained;
        state.send_replace(LockState::Held);
    }
}

/// Tries until the lock is ours again. `None` when another run has it, or has had it since.
async fn regain<T: Transport>(transport: &T, sh: &str, claim: &str) -> Option<Taken> {
    let is_ours = |owner: &str| owner == claim.trim();
    loop {
        match take(transport, sh).await {
            Ok(taken) => return is_ours(&taken.last_claim).then_some(taken),
            // Our previous holder has not noticed the lost connection yet.
            Err(NotTaken::Held(owner)) if is_ours(&owner) => {}
            Err(
                NotTaken::Failed(FailureKind::TryAgain, _) | NotTaken::Transport(TransportError::Unreachable { .. }),
            ) => {}
            Err(_) => return None,
        }
        sleep(REGAIN_EVERY).await;
    }
}

fn kind_of_holder(owner: &str) -> FailureKind {
    let is_job = serde_json::from_str::<Claim>(owner.trim()).is_ok_and(|claim| claim.job.is_some());
    if is_job { FailureKind::JobRuns } else { FailureKind::Locked }
}

/// The owner of the lock in words. A text that is not a claim is shown as it is.
fn describe(owner: &str) -> String {
    match serde_json::from_str::<Claim>(owner.trim()) {
        Ok(claim) => format!("{} ({}) since {}", claim.who, claim.why, claim.since),
        Err(_) if owner.trim().is_empty() => "another run, which has left no name".to_owned(),
        Err(_) => printable(owner.trim(), 200),
    }
}

/// Sends heartbeats until the holder does not answer for [`SILENCE`], or its output ends.
async fn beat(taken: Taken) {
    let Taken { mut stdin, mut lines, .. } = taken;
    let listen = async {
        // The holder answers every heartbeat.
        let mut answer = [0u8; 64];
        while matches!(timeout(SILENCE, lines.read(&mut answer)).await, Ok(Ok(count)) if count > 0) {}
    };
    let speak = async {
        let mut beats = interval_at(Instant::now() + BEAT_EVERY, BEAT_EVERY);
        loop {
            beats.tick().await;
            if stdin.write_all(b".").await.is_err() || stdin.flush().await.is_err() {
                break;
            }
        }
    };
    tokio::select! {
        () = listen => {}
        () = speak => {}
    }
}
