//! The callbacks of a connection: they check the host's key and remember why the connection ended.

use super::errand::SigningErrand;
use super::known_hosts::{KeyPlace, KeyVerdict, KnownHosts, Names, Trust, fingerprint};
use crate::inventory::printable;
use russh::Channel;
use russh::client::{ChannelOpenHandle, DisconnectReason, Handler, Msg, Session};
use russh::keys::{Certificate, PublicKey, PublicKeyOrCertificate};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// Longest text of the host that is shown, in characters.
const LONGEST_TEXT: usize = 300;

/// What a host has sent about itself and about the end of the connection. All users of the connection share it.
#[derive(Debug, Default)]
pub(super) struct HostReply {
    /// Why the host's key was refused.
    pub(super) refused: OnceLock<String>,
    /// Why the connection ended.
    pub(super) ended: OnceLock<String>,
    /// The server's text before the login.
    banner: Mutex<String>,
    /// The accepted host key.
    pub(super) key: OnceLock<PublicKey>,
    /// The login that this host may have signed now.
    errand: Mutex<Option<SigningErrand>>,
}

impl HostReply {
    /// The server's text before the login, in one line.
    pub(super) fn banner(&self) -> String {
        self.banner.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Lets the host have one login signed until the permit is dropped.
    pub(super) fn permit_signing(self: &Arc<Self>, errand: SigningErrand) -> SigningPermit {
        *self.errand.lock().unwrap_or_else(PoisonError::into_inner) = Some(errand);
        SigningPermit { reply: Arc::clone(self) }
    }

    /// Why the connection ended.
    pub(super) fn end(&self) -> String {
        self.ended.get().cloned().unwrap_or_else(|| "the connection was closed".to_owned())
    }
}

/// While it exists, the host may have one login signed.
#[derive(Debug)]
pub(super) struct SigningPermit {
    reply: Arc<HostReply>,
}

impl Drop for SigningPermit {
    fn drop(&mut self) {
        // A channel that is still open has a clone of the errand.
        if let Some(errand) = self.reply.errand.lock().unwrap_or_else(PoisonError::into_inner).take() {
            errand.spend();
        }
    }
}

/// Checks the host's key.
#[derive(Debug)]
pub(super) struct HostKeyJudge {
    pub(super) known: Arc<KnownHosts>,
    pub(super) trust: Trust,
    /// Name or address, and port: `ssh-keyscan` asks there for the host's keys.
    pub(super) address: (String, u16),
    pub(super) reply: Arc<HostReply>,
}

impl HostKeyJudge {
    /// Accepts the key, or says why not and what to do.
    fn judge(&self, key: &PublicKey) -> Result<(), String> {
        let (trust, kind, shown) = (&self.trust, key.algorithm(), fingerprint(key));
        let file = trust.learn_in.clone().unwrap_or_else(|| "~/.ssh/known_hosts".into());
        match self.known.check(&trust.names, key) {
            KeyVerdict::Known => Ok(()),
            KeyVerdict::Revoked { place } => Err(revoked(&format!("its host key {kind} {shown}"), &place)),
            KeyVerdict::Changed { place, fingerprint } => Err(format!(
                "its host key has CHANGED: {place} has {fingerprint}, the host shows {kind} {shown}. It was \
                 reinstalled, or another machine intercepts the connection; help: if it was reinstalled, remove the \
                 old key: ssh-keygen -R '{}' -f {}",
                trust.names.listed,
                place.file().display()
            )),
            KeyVerdict::Unknown if !self.known.unread.is_empty() => Err(format!(
                "its host key is not known, and a list of known hosts can't be read: {}",
                self.known.unread.join("; ")
            )),
            KeyVerdict::Unknown if trust.accepts_new => {
                if let Err(cause) = self.known.learn(trust, key) {
                    let name = &trust.names.listed;
                    tracing::warn!(
                        "the key of {name} is accepted for this run only, because it can't be saved: {}: {cause}",
                        file.display()
                    );
                }
                Ok(())
            }
            KeyVerdict::Unknown => {
                let (host, port) = &self.address;
                // ssh-keyscan writes the name that it connects to; the list needs the alias.
                let alias = if trust.names == Names::of(host, *port) {
                    String::new()
                } else {
                    format!("| sed 's/^[^ #]*/{}/' ", trust.names.listed)
                };
                Err(format!(
                    "its host key is not known: {kind} {shown}; help: compare it with `ssh-keygen -lf` of the host's \
                     own /etc/ssh/ssh_host_*_key.pub, then add it: ssh-keyscan -p {port} {host} {alias}>>{} (or set \
                     accept-new=#true)",
                    file.display()
                ))
            }
        }
    }

    /// The same for a certificate. If the certificate is rejected, its key is checked like any other.
    fn judge_certificate(&self, certificate: &Certificate) -> Result<(), String> {
        match self.known.check_certificate(&self.trust.names, certificate) {
            Ok(KeyVerdict::Revoked { place }) => Err(revoked("its host certificate", &place)),
            Ok(_) => Ok(()),
            Err(why) => {
                let key = PublicKey::new(certificate.public_key().clone(), "");
                self.judge(&key).map_err(|problem| format!("{why}, and {problem}"))
            }
        }
    }
}

fn revoked(key: &str, place: &KeyPlace) -> String {
    format!("{key} is revoked ({place}); help: give the host a new key")
}

#[expect(clippy::unused_async_trait_impl, reason = "russh declares these functions as async")]
impl Handler for HostKeyJudge {
    type Error = russh::Error;

    async fn check_server_key(&mut self, key: &PublicKeyOrCertificate) -> Result<bool, russh::Error> {
        let (judged, key) = match key {
            PublicKeyOrCertificate::PublicKey { key, .. } => (self.judge(key), key.clone()),
            PublicKeyOrCertificate::Certificate(certificate) => {
                (self.judge_certificate(certificate), PublicKey::new(certificate.public_key().clone(), ""))
            }
        };
        match judged {
            Ok(()) => {
                _ = self.reply.key.set(key);
                Ok(true)
            }
            Err(why) => {
                _ = self.reply.refused.set(why);
                Ok(false)
            }
        }
    }

    async fn auth_banner(&mut self, banner: &str, _: &mut Session) -> Result<(), russh::Error> {
        let text = printable(banner.trim(), LONGEST_TEXT);
        *self.reply.banner.lock().unwrap_or_else(PoisonError::into_inner) = text;
        Ok(())
    }

    /// A program on the host asks for signatures. Without an errand the channel is refused.
    async fn server_channel_open_agent_forward(
        &mut self,
        channel: Channel<Msg>,
        request: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        let errand = self.reply.errand.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(errand) = errand {
            request.accept().await;
            tokio::spawn(async move { errand.serve(channel.into_stream()).await });
        }
        Ok(())
    }

    async fn disconnected(&mut self, reason: DisconnectReason<russh::Error>) -> Result<(), russh::Error> {
        let (why, result) = match reason {
            DisconnectReason::ReceivedDisconnect(info) => {
                (format!("the host ended the connection: {}", printable(&info.message, LONGEST_TEXT)), Ok(()))
            }
            DisconnectReason::Error(error) => (end_reason(&error), Err(error)),
        };
        _ = self.reply.ended.set(why);
        result
    }
}

fn end_reason(error: &russh::Error) -> String {
    match error {
        russh::Error::KeepaliveTimeout => "the host has stopped answering: it hangs, or the network is down".to_owned(),
        russh::Error::HUP | russh::Error::Disconnect => "the host closed the connection".to_owned(),
        russh::Error::IO(cause) if cause.kind() == std::io::ErrorKind::UnexpectedEof => {
            "the host closed the connection".to_owned()
        }
        russh::Error::IO(cause) => format!("the connection broke: {cause}"),
        other => format!("the connection broke: {}", printable(&other.to_string(), LONGEST_TEXT)),
    }
}
