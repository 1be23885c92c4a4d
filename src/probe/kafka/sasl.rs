//! Logins to a broker with SASL: PLAIN, and SCRAM (RFC 5802), which does not send the password.

use super::super::answer::ProbeError;
use super::super::connection::{ConnectionWay, Credentials};
use super::encoder::Encoder;
use super::{AnswerBytes, garbage, send_request};
use crate::model::Hidden;
use crate::remote::Stream;
use data_encoding::BASE64;
use ring::{digest, hmac, pbkdf2, rand};
use serde::Deserialize;
use std::num::NonZeroU32;

/// The requests `SaslHandshake` and `SaslAuthenticate`.
const HANDSHAKE: i16 = 17;
const AUTHENTICATE: i16 = 36;

/// The mechanism unless a module names another one.
const PLAIN: &str = "PLAIN";

/// Most rounds of a hash that a broker may ask for. Kafka's own limit is 16384.
const MOST_ROUNDS: u32 = 100_000;

/// The error of a broker for a wrong user or password.
const AUTHENTICATION_FAILED: i16 = 58;

/// Why a login has failed.
enum LoginFailure {
    /// The broker has answered with this error.
    Rejected(i16),
    Other(ProbeError),
}

impl From<ProbeError> for LoginFailure {
    fn from(error: ProbeError) -> Self {
        Self::Other(error)
    }
}

/// Logs in (brokers since 1.0): first the mechanism, then its messages.
pub(super) async fn login(
    stream: &mut dyn Stream,
    credentials: &Credentials,
    way: &ConnectionWay,
) -> Result<(), ProbeError> {
    let Credentials::User(user, password) = credentials else {
        return Err(ProbeError::Request("a broker needs a user and a password".to_owned()));
    };
    let name = way.sasl_mechanism.as_deref().unwrap_or(PLAIN);
    let result = match ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.name() == name) {
        Some(mechanism) => scram_login(stream, mechanism, user, password).await,
        None if name == PLAIN => plain_login(stream, user, password).await,
        None => return Err(ProbeError::Request(format!("there is no login with SASL {name}"))),
    };
    result.map_err(|failure| match failure {
        LoginFailure::Rejected(code) => way.refused(&format!("error {code}")),
        LoginFailure::Other(error) => error,
    })
}

/// Whether the broker takes this password of a user. The connection is of no use afterwards.
pub(super) async fn accepts(
    stream: &mut dyn Stream,
    mechanism: ScramMechanism,
    user: &str,
    password: &Hidden,
) -> Result<bool, ProbeError> {
    match scram_login(stream, mechanism, user, password).await {
        Ok(()) => Ok(true),
        Err(LoginFailure::Rejected(AUTHENTICATION_FAILED)) => Ok(false),
        Err(LoginFailure::Rejected(code)) => Err(ProbeError::Refused(format!("the login of {user}: error {code}"))),
        Err(LoginFailure::Other(error)) => Err(error),
    }
}

async fn plain_login(stream: &mut dyn Stream, user: &str, password: &Hidden) -> Result<(), LoginFailure> {
    choose_mechanism(stream, PLAIN).await?;
    authenticate(stream, format!("\0{user}\0{}", password.expose()).as_bytes()).await.map(drop)
}

async fn scram_login(
    stream: &mut dyn Stream,
    mechanism: ScramMechanism,
    user: &str,
    password: &Hidden,
) -> Result<(), LoginFailure> {
    choose_mechanism(stream, mechanism.name()).await?;
    let login = ScramLogin { mechanism, user, password, nonce: BASE64.encode(&random_bytes()?) };
    let challenge = authenticate(stream, login.first().as_bytes()).await?;
    let reply = login.reply(&challenge)?;
    let last = authenticate(stream, reply.message.as_bytes()).await?;
    if last.split(',').any(|field| field == reply.signature_of_server) {
        return Ok(());
    }
    Err(ProbeError::Unknown("it does not know the password that it accepted: it may be another server".to_owned())
        .into())
}

async fn choose_mechanism(stream: &mut dyn Stream, name: &str) -> Result<(), ProbeError> {
    let answer = send_request(stream, &Encoder::request(HANDSHAKE, 1).text("mechanism", name).framed()?).await?;
    if AnswerBytes::of_answer(&answer)?.int16()? != 0 {
        return Err(ProbeError::Unknown(format!("it does not accept a login with SASL {name}")));
    }
    Ok(())
}

/// Sends one message of the mechanism, and returns the broker's.
async fn authenticate(stream: &mut dyn Stream, token: &[u8]) -> Result<String, LoginFailure> {
    let answer = send_request(stream, &Encoder::request(AUTHENTICATE, 0).bytes("auth_bytes", token).framed()?).await?;
    let mut bytes = AnswerBytes::of_answer(&answer)?;
    // The broker's explanation is left out: it could repeat what we sent.
    let (code, _why) = (bytes.int16()?, bytes.text()?);
    if code != 0 {
        return Err(LoginFailure::Rejected(code));
    }
    let _length = bytes.int32()?;
    Ok(String::from_utf8_lossy(bytes.0).into_owned())
}

/// The mechanisms of SCRAM. Modules write them in lower case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(super) enum ScramMechanism {
    #[serde(rename = "scram-sha-256")]
    Sha256,
    #[serde(rename = "scram-sha-512")]
    Sha512,
}

impl ScramMechanism {
    const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    const fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// Its number in requests.
    pub(super) const fn number(self) -> u8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    pub(super) fn of_number(number: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.number().cast_signed() == number)
    }

    fn hmac(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }

    /// `SaltedPassword` of the standard.
    pub(super) fn salted(self, password: &Hidden, salt: &[u8], rounds: NonZeroU32) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.hmac().digest_algorithm().output_len()];
        pbkdf2::derive(algorithm, rounds, salt, password.expose().as_bytes(), &mut salted);
        salted
    }
}

/// One login with SCRAM.
struct ScramLogin<'a> {
    mechanism: ScramMechanism,
    user: &'a str,
    password: &'a Hidden,
    nonce: String,
}

/// The proof that we know the password, and what the server must answer to prove the same.
#[cfg_attr(test, derive(Debug))]
struct ScramReply {
    message: String,
    signature_of_server: String,
}

/// For a nonce or a salt.
pub(super) fn random_bytes() -> Result<[u8; 18], ProbeError> {
    let bytes = rand::generate::<[u8; 18]>(&rand::SystemRandom::new());
    let bytes = bytes.map_err(|_| ProbeError::Request("this machine gives no random numbers".to_owned()))?;
    Ok(bytes.expose())
}

impl ScramLogin<'_> {
    fn first_bare(&self) -> String {
        format!("n={},r={}", self.user.replace('=', "=3D").replace(',', "=2C"), self.nonce)
    }

    fn first(&self) -> String {
        format!("n,,{}", self.first_bare())
    }

    /// Answers the server's challenge: its nonce, a salt, and how often to hash.
    fn reply(&self, challenge: &str) -> Result<ScramReply, ProbeError> {
        let field = |name: &str| challenge.split(',').find_map(|field| field.strip_prefix(name));
        let nonce = field("r=").filter(|nonce| nonce.starts_with(&self.nonce));
        let salt = field("s=").and_then(|salt| BASE64.decode(salt.as_bytes()).ok());
        let rounds = field("i=").and_then(|rounds| rounds.parse::<NonZeroU32>().ok());
        let rounds = rounds.filter(|rounds| rounds.get() <= MOST_ROUNDS);
        let (Some(nonce), Some(salt), Some(rounds)) = (nonce, salt, rounds) else {
            return Err(garbage("its challenge for the login is incomplete"));
        };
        let salted = self.mechanism.salted(self.password, &salt, rounds);
        let without_proof = format!("c=biws,r={nonce}");
        let everything = format!("{},{challenge},{without_proof}", self.first_bare());
        let client_key = self.sign(&salted, "Client Key");
        let stored_key = digest::digest(self.mechanism.hmac().digest_algorithm(), &client_key);
        let signature = self.sign(stored_key.as_ref(), &everything);
        let proof: Vec<u8> = client_key.iter().zip(&signature).map(|(key, signature)| key ^ signature).collect();
        let signature_of_server = self.sign(&self.sign(&salted, "Server Key"), &everything);
        Ok(ScramReply {
            message: format!("{without_proof},p={}", BASE64.encode(&proof)),
            signature_of_server: format!("v={}", BASE64.encode(&signature_of_server)),
        })
    }

    fn sign(&self, key: &[u8], text: &str) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.mechanism.hmac(), key), text.as_bytes()).as_ref().to_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::{ScramLogin, ScramMechanism};
    use crate::model::Hidden;

    /// The example of RFC 7677.
    #[test]
    fn the_proof_is_that_of_the_standard() {
        let password = Hidden::new("pencil");
        let nonce = "rOprNGfwEbeRWgbNEkqO".to_owned();
        let login = ScramLogin { mechanism: ScramMechanism::Sha256, user: "user", password: &password, nonce };
        assert_eq!(login.first(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let server = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let reply = login.reply(&format!("r={server},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096")).expect("a reply");
        assert_eq!(reply.message, format!("c=biws,r={server},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
        assert_eq!(reply.signature_of_server, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    }

    #[test]
    fn a_challenge_that_is_not_for_this_login_is_refused() {
        let password = Hidden::new("pencil");
        let login = ScramLogin {
            mechanism: ScramMechanism::Sha256,
            user: "a=b,c",
            password: &password,
            nonce: "ours".to_owned(),
        };
        assert_eq!(login.first(), "n,,n=a=3Db=2Cc,r=ours");
        for challenge in
            ["", "r=theirs,s=AAAA,i=1", "r=ours+,s=!,i=1", "r=ours+,s=AAAA,i=0", "r=ours+,s=AAAA,i=2000000"]
        {
            assert!(login.reply(challenge).is_err(), "{challenge}");
        }
        assert!(login.reply("r=ours+,s=AAAA,i=1").is_ok());
    }
}
