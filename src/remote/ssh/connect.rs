//! From a stream to a usable connection: the SSH handshake, the host's key, our key. Each step has its own time limit.

use super::client::{HostKeyJudge, HostReply};
use super::identity::Identities;
use super::known_hosts::KnownHosts;
use super::login::{AcceptedKey, log_in};
use super::no_connection::{NoConnection, RetryTime};
use super::settings::SshSettings;
use crate::inventory::printable;
use crate::remote::Stream;
use russh::client::{Config, Handle};
use russh::{AlgorithmKind, Preferred, cipher, compression, kex};
use std::borrow::Cow;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::timeout;

/// The cheapest first: all are strong, and processors have instructions for the first two.
const CIPHERS: &[cipher::Name] = &[
    cipher::AES_128_GCM,
    cipher::AES_256_GCM,
    cipher::CHACHA20_POLY1305,
    cipher::AES_256_CTR,
    cipher::AES_192_CTR,
    cipher::AES_128_CTR,
];

/// The key exchanges. The Diffie-Hellman groups come last, because they cost the controller the most processor time. A host
/// in FIPS mode has only those and the NIST curves.
const EXCHANGES: &[kex::Name] = &[
    kex::MLKEM768X25519_SHA256,
    kex::CURVE25519,
    kex::CURVE25519_PRE_RFC_8731,
    kex::ECDH_SHA2_NISTP256,
    kex::ECDH_SHA2_NISTP384,
    kex::ECDH_SHA2_NISTP521,
    kex::DH_GEX_SHA256,
    kex::DH_G15_SHA512,
    kex::DH_G16_SHA512,
    kex::DH_G17_SHA512,
    kex::DH_G18_SHA512,
];

/// A connection after the login.
pub(super) struct Connected {
    pub(super) handle: Handle<HostKeyJudge>,
    pub(super) reply: Arc<HostReply>,
    /// The key that the host has accepted.
    pub(super) signer: Option<AcceptedKey>,
}

/// Connects over a stream and logs in.
pub(super) async fn connect(
    stream: Box<dyn Stream>,
    settings: &SshSettings,
    known: Arc<KnownHosts>,
    keys: &Identities,
) -> Result<Connected, NoConnection> {
    let reply = Arc::new(HostReply::default());
    let received = Arc::new(AtomicU64::new(0));
    let stream = Counted { stream, received: Arc::clone(&received) };
    let client = HostKeyJudge {
        known: Arc::clone(&known),
        trust: settings.trust.clone(),
        address: (settings.host.clone(), settings.port),
        reply: Arc::clone(&reply),
    };
    let config = Arc::new(config(settings, &known));
    let (address, limit) = (format!("{}:{}", settings.host, settings.port), settings.connect_within);
    let handshake = timeout(limit, russh::client::connect_stream(config, stream, client)).await;
    let mut handle = match handshake {
        Ok(Ok(handle)) => handle,
        Ok(Err(error)) => return Err(no_session(&error, &reply, settings, &known, &address)),
        Err(_) if received.load(Ordering::Relaxed) == 0 => {
            return Err(NoConnection::later(format!(
                "{address} accepted the connection but sent nothing within {} s: the host hangs, or another program \
                 than sshd listens there",
                limit.as_secs()
            )));
        }
        Err(_) => {
            return Err(NoConnection::later(format!(
                "{address} did not finish the SSH handshake within {} s: the host hangs or is overloaded",
                limit.as_secs()
            )));
        }
    };
    let signer = log_in(&mut handle, &reply, settings, keys).await?;
    Ok(Connected { handle, reply, signer: Some(signer) })
}

fn config(settings: &SshSettings, known: &KnownHosts) -> Config {
    let names = &settings.trust.names;
    let usual_exchanges = Preferred::DEFAULT.kex;
    // The rest of russh's list has the weakest group, and the names that announce extensions such as strict key exchange.
    let other_exchanges = usual_exchanges.iter().filter(|name| !EXCHANGES.contains(name));
    let mut config = Config::default();
    config.preferred = Preferred {
        kex: EXCHANGES.iter().chain(other_exchanges).copied().collect(),
        key: Cow::Owned(known.kinds(names)),
        host_key_certificates: Cow::Owned(known.certificate_kinds(names)),
        cipher: Cow::Borrowed(CIPHERS),
        compression: Cow::Borrowed(&[compression::NONE]),
        ..Preferred::DEFAULT
    };
    config.keepalive_interval = settings.alive_every;
    config.keepalive_max = settings.alive_max;
    config.nodelay = true;
    config
}

fn no_session(
    error: &russh::Error,
    reply: &HostReply,
    settings: &SshSettings,
    known: &KnownHosts,
    address: &str,
) -> NoConnection {
    if let Some(why) = reply.refused.get() {
        return NoConnection::never(format!("{address} is not trusted: {why}"));
    }
    match error {
        russh::Error::NoCommonAlgo { kind: AlgorithmKind::Key, theirs, .. } => {
            let theirs = printable(&theirs.join(", "), 200);
            let place = known.place(&settings.trust.names);
            let place = place.map_or_else(|| "the list of known hosts".to_owned(), |place| place.to_string());
            NoConnection::never(format!(
                "{address} is not trusted: {place} has a key of another kind than the host ({theirs}); help: if the \
                 host was reinstalled, remove the old key: ssh-keygen -R '{}'",
                settings.trust.names.listed
            ))
        }
        russh::Error::NoCommonAlgo { kind, theirs, .. } => NoConnection::never(format!(
            "{address} and this program have no {kind:?} algorithm in common; the host has {}",
            printable(&theirs.join(", "), 200)
        )),
        russh::Error::Version => NoConnection::never(format!("{address} does not speak SSH 2")),
        russh::Error::HUP | russh::Error::Disconnect | russh::Error::IO(_) => closed(address),
        other => NoConnection::later(format!("{address}: {}", printable(&other.to_string(), 200))),
    }
}

fn closed(address: &str) -> NoConnection {
    let why = format!(
        "{address} closed the connection before the SSH handshake: it refuses this address, has too many connections \
         (MaxStartups), or is starting or stopping; help: read the log of sshd on the host"
    );
    NoConnection { why, when: RetryTime::Soon }
}

/// A stream that counts the received bytes.
struct Counted {
    stream: Box<dyn Stream>,
    received: Arc<AtomicU64>,
}

impl AsyncRead for Counted {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        let received = (buf.filled().len() - before) as u64;
        self.received.fetch_add(received, Ordering::Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Counted {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
