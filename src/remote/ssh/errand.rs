//! An SSH agent inside this program. It lets one host log in to one other host, for one transfer.
//!
//! A host that passes an artifact on has none of our keys. During the transfer its `ssh` may use this agent. The agent
//! signs one login, as the agreed user, to the host whose key we have verified. It relies on `session-bind@openssh.com`
//! (PROTOCOL.agent of OpenSSH 8.9), by which the client proves the host key of its connection; older clients get no
//! signature.

use super::signer::Signer;
use russh::keys::signature::Verifier as _;
use russh::keys::ssh_key::Signature;
use russh::keys::ssh_key::encoding::{Decode as _, Decoder, Encode as _};
use russh::keys::{HashAlg, PublicKey};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// Longest accepted message, in bytes.
const LONGEST: u32 = 64 * 1024;
/// Most messages of one client: it binds, lists, and signs once.
const MESSAGES: usize = 16;
/// Number of a request for authentication (RFC 4252).
const USERAUTH_REQUEST: u8 = 50;

// Numbers and flags of messages (draft-ietf-sshm-ssh-agent).
const FAILURE: u8 = 5;
const SUCCESS: u8 = 6;
const REQUEST_IDENTITIES: u8 = 11;
const IDENTITIES_ANSWER: u8 = 12;
const SIGN_REQUEST: u8 = 13;
const SIGN_RESPONSE: u8 = 14;
const EXTENSION: u8 = 27;
const RSA_SHA2_256: u32 = 2;
const RSA_SHA2_512: u32 = 4;

/// The login that may be signed.
#[derive(Debug, Clone)]
pub(super) struct SigningErrand {
    /// The user to log in as.
    pub(super) user: String,
    /// The verified key of the other host.
    pub(super) host_key: PublicKey,
    /// Our public key or certificate, in the encoding of the protocol.
    pub(super) shown: Vec<u8>,
    /// Its private key.
    pub(super) signer: Signer,
    /// Whether the login was signed, or its transfer has ended. All clients of the errand share it.
    pub(super) is_spent: Arc<AtomicBool>,
}

/// One client of the agent.
struct AgentClient<'a> {
    errand: &'a SigningErrand,
    /// Identifier of the SSH connection that the client is bound to.
    session: Option<Vec<u8>>,
}

impl SigningErrand {
    /// Uses up the one signature. Returns whether it was still there.
    pub(super) fn spend(&self) -> bool {
        !self.is_spent.swap(true, Ordering::SeqCst)
    }

    /// Answers one client until it disconnects, or sends too many or too long messages.
    pub(super) async fn serve(&self, mut stream: impl AsyncRead + AsyncWrite + Unpin + Send) {
        let mut client = AgentClient { errand: self, session: None };
        for _ in 0..MESSAGES {
            let Ok(length) = stream.read_u32().await else { return };
            if length == 0 || length > LONGEST {
                return;
            }
            let mut message = vec![0; usize::try_from(length).unwrap_or(0)];
            if stream.read_exact(&mut message).await.is_err() {
                return;
            }
            let answer = client.answer(&message).await.unwrap_or_else(|| vec![FAILURE]);
            let length = u32::try_from(answer.len()).unwrap_or(0).to_be_bytes();
            if stream.write_all(&[&length[..], &answer].concat()).await.is_err() || stream.flush().await.is_err() {
                return;
            }
        }
    }
}

impl AgentClient<'_> {
    /// The answer; `None` is a refusal.
    async fn answer(&mut self, message: &[u8]) -> Option<Vec<u8>> {
        let (kind, rest) = message.split_first()?;
        let mut rest = Decoder::from_bytes(rest).ok()?;
        match *kind {
            REQUEST_IDENTITIES => self.identities(),
            EXTENSION => self.bind(&mut rest),
            SIGN_REQUEST => self.sign(&mut rest).await,
            _ => None,
        }
    }

    fn identities(&self) -> Option<Vec<u8>> {
        let mut answer = vec![IDENTITIES_ANSWER];
        1u32.encode(&mut answer).ok()?;
        self.errand.shown.encode(&mut answer).ok()?;
        "this transfer only".encode(&mut answer).ok()?;
        Some(answer)
    }

    /// Binds the client to its connection, whose host has signed the session identifier.
    fn bind(&mut self, rest: &mut Decoder<&[u8]>) -> Option<Vec<u8>> {
        if String::decode(rest).ok()? != "session-bind@openssh.com" || self.session.is_some() {
            return None;
        }
        let (key, session) = (Vec::<u8>::decode(rest).ok()?, Vec::<u8>::decode(rest).ok()?);
        let (signature, forwarding) = (Vec::<u8>::decode(rest).ok()?, u8::decode(rest).ok()?);
        let key = PublicKey::from_bytes(&key).ok()?;
        let signature = Signature::try_from(signature.as_slice()).ok()?;
        let is_agreed_host = key.key_data() == self.errand.host_key.key_data();
        if !is_agreed_host
            || forwarding != 0
            || !rest.is_finished()
            || key.key_data().verify(&session, &signature).is_err()
        {
            return None;
        }
        self.session = Some(session);
        Some(vec![SUCCESS])
    }

    async fn sign(&mut self, rest: &mut Decoder<&[u8]>) -> Option<Vec<u8>> {
        let (blob, data) = (Vec::<u8>::decode(rest).ok()?, Vec::<u8>::decode(rest).ok()?);
        let flags = u32::decode(rest).ok()?;
        if blob != self.errand.shown || self.login(&mut Decoder::from_bytes(&data).ok()?, &blob).is_none() {
            return None;
        }
        let hash = match flags {
            _ if !self.errand.signer.is_rsa() => None,
            flags if flags & RSA_SHA2_512 != 0 => Some(HashAlg::Sha512),
            flags if flags & RSA_SHA2_256 != 0 => Some(HashAlg::Sha256),
            _ => return None, // SHA-1
        };
        if !self.errand.spend() {
            return None;
        }
        let mut answer = vec![SIGN_RESPONSE];
        answer.extend(self.errand.signer.sign(&data, hash).await?);
        Some(answer)
    }

    /// Whether it is a login of the agreed user with our key, on the connection that the client is bound to.
    fn login(&self, data: &mut Decoder<&[u8]>, blob: &[u8]) -> Option<()> {
        let session = Vec::<u8>::decode(data).ok()?;
        let (kind, user) = (u8::decode(data).ok()?, String::decode(data).ok()?);
        let (service, method) = (String::decode(data).ok()?, String::decode(data).ok()?);
        let (has_signature, algorithm) = (u8::decode(data).ok()?, String::decode(data).ok()?);
        let shown = Vec::<u8>::decode(data).ok()?;
        let hostbound = method == "publickey-hostbound-v00@openssh.com";
        if hostbound {
            let host = PublicKey::from_bytes(&Vec::<u8>::decode(data).ok()?).ok()?;
            if host.key_data() != self.errand.host_key.key_data() {
                return None;
            }
        }
        let is_login = kind == USERAUTH_REQUEST && service == "ssh-connection" && (hostbound || method == "publickey");
        let ours = user == self.errand.user && shown == blob && has_signature == 1 && !algorithm.is_empty();
        (is_login && ours && Some(&session) == self.session.as_ref() && data.is_finished()).then_some(())
    }
}

#[cfg(test)]
mod tests {
    use super::{FAILURE, IDENTITIES_ANSWER, SIGN_RESPONSE, SUCCESS, Signer, SigningErrand};
    use russh::keys::signature::Signer as _;
    use russh::keys::ssh_key::encoding::Encode as _;
    use russh::keys::{Algorithm, PrivateKey};
    use std::sync::Arc;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    fn key() -> PrivateKey {
        PrivateKey::random(&mut russh::keys::key::safe_rng(), Algorithm::Ed25519).unwrap()
    }

    /// A message of these parts.
    fn message(kind: u8, parts: &[&[u8]], end: &[u8]) -> Vec<u8> {
        let mut message = vec![kind];
        for part in parts {
            part.to_vec().encode(&mut message).unwrap();
        }
        message.extend_from_slice(end);
        message
    }

    fn bind(host: &PrivateKey, session: &[u8], forwarding: u8) -> Vec<u8> {
        let signature = Vec::<u8>::try_from(host.try_sign(session).unwrap()).unwrap();
        let blob = host.public_key().to_bytes().unwrap();
        message(27, &[b"session-bind@openssh.com", &blob, session, &signature], &[forwarding])
    }

    fn login(key: &PrivateKey, session: &[u8], user: &str) -> Vec<u8> {
        let blob = key.public_key().to_bytes().unwrap();
        let mut data = Vec::new();
        session.to_vec().encode(&mut data).unwrap();
        data.push(50);
        for part in [user, "ssh-connection", "publickey"] {
            part.encode(&mut data).unwrap();
        }
        data.push(1);
        "ssh-ed25519".encode(&mut data).unwrap();
        blob.encode(&mut data).unwrap();
        message(13, &[&blob, &data], &[0, 0, 0, 0])
    }

    /// What a client hears, message by message: the kinds.
    async fn kinds(errand: &SigningErrand, messages: &[Vec<u8>]) -> Vec<u8> {
        let (mut here, there) = tokio::io::duplex(1 << 20);
        let serve = errand.serve(there);
        let ask = async {
            let mut kinds = Vec::new();
            for message in messages {
                here.write_u32(u32::try_from(message.len()).unwrap()).await.unwrap();
                here.write_all(message).await.unwrap();
                let length = here.read_u32().await.unwrap();
                let mut answer = vec![0; usize::try_from(length).unwrap()];
                here.read_exact(&mut answer).await.unwrap();
                kinds.push(answer[0]);
            }
            drop(here);
            kinds
        };
        tokio::join!(ask, serve).0
    }

    #[tokio::test]
    async fn it_signs_one_login_on_the_one_host_and_nothing_else() {
        let (ours, host, other) = (key(), key(), key());
        let (signer, shown) = (Signer::Key(Arc::new(ours.clone())), ours.public_key().to_bytes().unwrap());
        let errand = SigningErrand {
            user: "ops".to_owned(),
            host_key: host.public_key().clone(),
            shown,
            signer,
            is_spent: Arc::default(),
        };
        let good = [message(11, &[], &[]), bind(&host, b"session", 0), login(&ours, b"session", "ops")];
        assert_eq!(kinds(&errand, &good).await, [IDENTITIES_ANSWER, SUCCESS, SIGN_RESPONSE]);
        let again = [bind(&host, b"second", 0), login(&ours, b"second", "ops")];
        assert_eq!(kinds(&errand.clone(), &again).await, [SUCCESS, FAILURE], "a second channel");
        let errand = SigningErrand { is_spent: Arc::default(), ..errand };
        let twice = [bind(&host, b"session", 0), login(&ours, b"session", "ops"), login(&ours, b"session", "ops")];
        assert_eq!(kinds(&errand, &twice).await, [SUCCESS, SIGN_RESPONSE, FAILURE], "once");
        let errand = SigningErrand { is_spent: Arc::default(), ..errand };
        let unbound = [login(&ours, b"session", "ops")];
        assert_eq!(kinds(&errand, &unbound).await, [FAILURE], "it does not name its server");
        let elsewhere = [bind(&other, b"session", 0), login(&ours, b"session", "ops")];
        assert_eq!(kinds(&errand, &elsewhere).await, [FAILURE, FAILURE], "another host");
        let forwarded = [bind(&host, b"session", 1), login(&ours, b"session", "ops")];
        assert_eq!(kinds(&errand, &forwarded).await, [FAILURE, FAILURE], "it would be passed on");
        for bad in [login(&ours, b"another", "ops"), login(&ours, b"session", "root"), login(&other, b"session", "ops")]
        {
            assert_eq!(kinds(&errand, &[bind(&host, b"session", 0), bad]).await, [SUCCESS, FAILURE]);
        }
        let mut lied = bind(&host, b"session", 0);
        let place = lied.len() - 3;
        lied[place] ^= 1;
        assert_eq!(kinds(&errand, &[lied]).await, [FAILURE], "the host has not signed it");
        for kind in [17, 18, 19, 22, 25, 0, 255] {
            assert_eq!(kinds(&errand, &[message(kind, &[b"x"], &[])]).await, [FAILURE], "{kind}");
        }
    }
}
