//! One connection per host for a whole run: opened on first use, shared, and reopened when it is lost.

use super::client::{HostKeyJudge, HostReply};
use super::connect::{Connected, connect};
use super::identity::Identities;
use super::known_hosts::KnownHosts;
use super::login::AcceptedKey;
use super::no_connection::{NoConnection, RetryTime};
use super::route::{Reached, reach};
use super::settings::SshSettings;
use crate::remote::{Rate, Stream, TransportError};
use russh::client::{Handle, Msg};
use russh::{Channel, ChannelOpenFailure};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep, timeout};

/// Sessions at a time on one connection: `sshd` allows 10 (`MaxSessions`), and one is reserved for ending others.
const SESSIONS: usize = 8;
/// Longest wait for a free session.
const SESSION_WITHIN: Duration = Duration::from_secs(30);
/// Longest wait for the host's answer to a new channel.
const OPEN_WITHIN: Duration = Duration::from_secs(30);
/// A failure counts for all waiting callers: within this time there is no further attempt.
const RECENT: Duration = Duration::from_secs(2);
/// Pauses between attempts to reopen a lost connection.
const BACKOFF: [Duration; 6] = [
    Duration::from_millis(200),
    Duration::from_millis(500),
    Duration::from_secs(1),
    Duration::from_secs(2),
    Duration::from_secs(4),
    Duration::from_secs(8),
];
/// Pauses between attempts when a host is busy or just starting.
const BUSY: [Duration; 3] = [Duration::from_millis(100), Duration::from_millis(400), Duration::from_secs(1)];

/// What all connections of a run share.
#[derive(Debug, Default)]
pub(super) struct RunShared {
    pub(super) keys: Identities,
    /// The limit for uploads.
    pub(super) rate: Arc<Rate>,
}

/// The connection to one host, open or not.
pub(super) struct HostConnection {
    pub(super) settings: SshSettings,
    known: Arc<KnownHosts>,
    pub(super) shared: Arc<RunShared>,
    via: Option<Arc<Self>>,
    state: Mutex<ConnectionState>,
}

#[derive(Default)]
struct ConnectionState {
    live: Option<Arc<LiveConnection>>,
    failed: Option<(Instant, NoConnection)>,
    /// It was open before, and no attempt to reopen it has failed since.
    lost: bool,
}

impl HostConnection {
    /// Lines for a list of known hosts, with the keys of this host and its jump hosts.
    pub(super) fn key_lines(&self) -> Vec<String> {
        let mut lines = self.via.as_ref().map_or_default(|via| via.key_lines());
        lines.extend(self.known.lines_for(&self.settings.trust.names));
        lines
    }

    /// A connection that is not open yet.
    pub(super) fn new(
        settings: SshSettings,
        known: Arc<KnownHosts>,
        shared: Arc<RunShared>,
        via: Option<Arc<Self>>,
    ) -> Self {
        Self { settings, known, shared, via, state: Mutex::default() }
    }

    /// The open connection, or a new one.
    pub(super) async fn live(&self) -> Result<Arc<LiveConnection>, TransportError> {
        let requested = Instant::now();
        let mut state = self.state.lock().await;
        if let Some(live) = state.live.as_ref().filter(|live| live.is_open()) {
            return Ok(Arc::clone(live));
        }
        if let Some((when, failure)) = &state.failed
            && (*when >= requested || when.elapsed() < RECENT)
        {
            return Err(TransportError::Unreachable { why: failure.why.clone() });
        }
        let lost = state.live.take().is_some() || state.lost;
        match self.open(lost).await {
            Ok(connected) => {
                let live = Arc::new(LiveConnection::new(connected, &self.settings.user));
                *state = ConnectionState { live: Some(Arc::clone(&live)), failed: None, lost: true };
                Ok(live)
            }
            Err(failure) => {
                let why = failure.why.clone();
                *state = ConnectionState { live: None, failed: Some((Instant::now(), failure)), lost: false };
                Err(TransportError::Unreachable { why })
            }
        }
    }

    /// Opens a connection. A lost one gets more attempts.
    async fn open(&self, lost: bool) -> Result<Connected, NoConnection> {
        let mut pauses = if lost { BACKOFF.iter() } else { BUSY.iter() };
        loop {
            let failure = match Box::pin(self.open_once()).await {
                Ok(connected) => return Ok(connected),
                Err(failure) => failure,
            };
            let retries = match failure.when {
                RetryTime::Never => false,
                RetryTime::Later => lost,
                RetryTime::Soon => true,
            };
            match pauses.next().filter(|_| retries) {
                Some(pause) => {
                    tracing::debug!(host = %self.settings.host, "{}; trying again", failure.why);
                    sleep(*pause).await;
                }
                None => return Err(failure),
            }
        }
    }

    async fn open_once(&self) -> Result<Connected, NoConnection> {
        let settings = &self.settings;
        let Reached { stream, command } = match &self.via {
            None => reach(settings).await?,
            Some(via) => Reached { stream: via.through(settings).await?, command: None },
        };
        match (connect(stream, settings, Arc::clone(&self.known), &self.shared.keys).await, command) {
            (Err(failure), Some(command)) => Err(command.explain(failure).await),
            (connected, _) => connected,
        }
    }

    /// A stream to another host, through this one.
    async fn through(&self, to: &SshSettings) -> Result<Box<dyn Stream>, NoConnection> {
        let (jump_host, target) = (&self.settings.host, format!("{}:{}", to.host, to.port));
        let unreachable = |why: String, when| NoConnection { why, when };
        let live = self.live().await.map_err(|error| match error {
            TransportError::Unreachable { why } => {
                unreachable(format!("the jump host {jump_host}: {why}"), RetryTime::Never)
            }
            other => unreachable(format!("the jump host {jump_host}: {other}"), RetryTime::Later),
        })?;
        let opened = timeout(to.connect_within, live.to_port(&to.host, to.port)).await;
        match opened {
            Ok(Ok(channel)) => Ok(Box::new(channel.into_stream())),
            Ok(Err(russh::Error::ChannelOpenFailure(ChannelOpenFailure::AdministrativelyProhibited))) => {
                let why = format!(
                    "the jump host {jump_host} forbids connections to {target}; help: set `AllowTcpForwarding yes` in \
                     its sshd_config, or name another jump host with proxy-jump="
                );
                Err(unreachable(why, RetryTime::Never))
            }
            Ok(Err(russh::Error::ChannelOpenFailure(_))) => {
                let why = format!(
                    "the jump host {jump_host} can't reach {target}; help: check that the host is up and that sshd \
                     runs there"
                );
                Err(unreachable(why, RetryTime::Later))
            }
            Ok(Err(_)) => {
                Err(unreachable(format!("the jump host {jump_host}: {}", live.reply.end()), RetryTime::Later))
            }
            Err(_) => {
                let limit = to.connect_within.as_secs();
                Err(unreachable(
                    format!("the jump host {jump_host} did not reach {target} within {limit} s"),
                    RetryTime::Later,
                ))
            }
        }
    }
}

/// An open connection.
pub(super) struct LiveConnection {
    handle: Handle<HostKeyJudge>,
    /// The login name.
    pub(super) user: String,
    pub(super) reply: Arc<HostReply>,
    /// The key that the host has accepted.
    pub(super) signer: Option<AcceptedKey>,
    sessions: Arc<Semaphore>,
    /// Sessions that the host has refused.
    too_many: AtomicUsize,
    /// sshd has forwarded a Unix socket before.
    pub(super) sockets: AtomicBool,
    /// sshd forbids forwarding: ports and sockets are reached through a program on the host.
    pub(super) relayed: AtomicBool,
}

/// A session on a connection. It counts as long as the permit exists.
pub(super) struct Opened {
    pub(super) channel: Channel<Msg>,
    pub(super) permit: OwnedSemaphorePermit,
}

impl LiveConnection {
    fn new(connected: Connected, user: &str) -> Self {
        Self {
            handle: connected.handle,
            user: user.to_owned(),
            reply: connected.reply,
            signer: connected.signer,
            sessions: Arc::new(Semaphore::new(SESSIONS)),
            too_many: AtomicUsize::new(0),
            sockets: AtomicBool::new(false),
            relayed: AtomicBool::new(false),
        }
    }

    pub(super) fn is_open(&self) -> bool {
        !self.handle.is_closed()
    }

    /// Why it ended.
    pub(super) fn end(&self) -> String {
        self.reply.end()
    }

    /// A channel for one program. Waits while all sessions are in use.
    pub(super) async fn session(&self) -> Result<Opened, TransportError> {
        loop {
            let waited = timeout(SESSION_WITHIN, Arc::clone(&self.sessions).acquire_owned()).await;
            let Ok(Ok(permit)) = waited else { return Err(self.too_few()) };
            match timeout(OPEN_WITHIN, self.handle.channel_open_session()).await {
                Ok(Ok(channel)) => return Ok(Opened { channel, permit }),
                // The host allows fewer sessions than SESSIONS: give this permit up, and wait for another session to
                // end.
                Ok(Err(russh::Error::ChannelOpenFailure(_)))
                    if self.too_many.fetch_add(1, Ordering::Relaxed) + 1 < SESSIONS =>
                {
                    permit.forget();
                }
                Ok(Err(russh::Error::ChannelOpenFailure(_))) => return Err(self.too_few()),
                Ok(Err(_)) => return Err(TransportError::Unreachable { why: self.reply.end() }),
                Err(_) => {
                    let why = format!("the host has not answered for {} s: it hangs", OPEN_WITHIN.as_secs());
                    return Err(TransportError::Unreachable { why });
                }
            }
        }
    }

    /// A channel outside the count, for ending programs when all sessions are in use.
    pub(super) async fn spare(&self) -> Option<Channel<Msg>> {
        timeout(OPEN_WITHIN, self.handle.channel_open_session()).await.ok()?.ok()
    }

    /// Whether the host opens so many further channels. They run no program, and are closed again.
    pub(super) async fn has_room(&self, sessions: usize) -> bool {
        let opened = futures::future::join_all((0..sessions).map(|_| self.spare())).await;
        for channel in opened.iter().flatten() {
            _ = channel.close().await;
        }
        opened.iter().all(Option::is_some)
    }

    fn too_few(&self) -> TransportError {
        let allowed = SESSIONS.saturating_sub(self.too_many.load(Ordering::Relaxed));
        TransportError::Refused {
            why: format!(
                "the host allows only {allowed} SSH {} for each connection; help: set `MaxSessions 10` (the default) \
                 in its sshd_config",
                if allowed == 1 { "session" } else { "sessions" }
            ),
        }
    }

    /// A channel to an address and a port that the host connects to.
    pub(super) async fn to_port(&self, address: &str, port: u16) -> Result<Channel<Msg>, russh::Error> {
        self.handle.channel_open_direct_tcpip(address, port.into(), "127.0.0.1", 0).await
    }

    /// A channel to a socket on the host.
    pub(super) async fn to_socket(&self, path: &str) -> Result<Channel<Msg>, russh::Error> {
        self.handle.channel_open_direct_streamlocal(path).await
    }
}
