//! The requests for credentials of SCRAM (from 2.7 on). The broker gets a salted hash, and never the password.

use super::encoder::Encoder;
use super::sasl::{ScramMechanism, random_bytes};
use super::{AnswerBytes, garbage, send_request};
use crate::inventory::printable;
use crate::model::Hidden;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use std::collections::BTreeMap;
use std::num::NonZeroU32;

/// The numbers of the requests.
const DESCRIBE_CREDENTIALS: i16 = 50;
const ALTER_CREDENTIALS: i16 = 51;

/// The error for a credential that does not exist.
const NOT_FOUND: i16 = 91;

/// Longest explanation of a broker in a message, in characters.
const EXPLANATION: usize = 200;

/// What a broker tells of a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Credential {
    pub(super) mechanism: ScramMechanism,
    /// How often the password is hashed.
    pub(super) rounds: u32,
}

/// The credentials of each account, by its name.
pub(super) type ExistingAccounts = BTreeMap<String, Vec<Credential>>;

/// All accounts.
pub(super) async fn describe(stream: &mut dyn Stream) -> Result<ExistingAccounts, ProbeError> {
    let request = Encoder::compact_request(DESCRIBE_CREDENTIALS, 0).null("users").framed()?;
    read_accounts(&send_request(stream, &request).await?)
}

fn read_accounts(answer: &[u8]) -> Result<ExistingAccounts, ProbeError> {
    let mut bytes = AnswerBytes::of_compact_answer(answer)?;
    let (_throttle_time, code, why) = (bytes.int32()?, bytes.int16()?, bytes.compact_text()?);
    no_error("listing the accounts", code, &why)?;
    let accounts = bytes.structures(|bytes| {
        let (name, code, why) = (bytes.compact_text()?, bytes.int16()?, bytes.compact_text()?);
        no_error(&name, code, &why)?;
        let credentials = bytes.structures(|bytes| {
            let mechanism = ScramMechanism::of_number(bytes.int8()?);
            let mechanism = mechanism.ok_or_else(|| garbage("an account has an unknown mechanism"))?;
            Ok(Credential { mechanism, rounds: bytes.int32()?.cast_unsigned() })
        })?;
        Ok((name, credentials))
    })?;
    Ok(accounts.into_iter().filter(|(_, credentials)| !credentials.is_empty()).collect())
}

/// Creates or replaces a credential. A request may change an account only once, so each change has its own.
pub(super) async fn set(
    stream: &mut dyn Stream,
    name: &str,
    credential: Credential,
    password: &Hidden,
) -> Result<(), ProbeError> {
    let (Credential { mechanism, rounds }, salt) = (credential, random_bytes()?);
    let salted = mechanism.salted(password, &salt, NonZeroU32::new(rounds).unwrap_or(NonZeroU32::MIN));
    let upsertion = |entry: Encoder, name| {
        let entry = of_account(entry, name, mechanism).int32("iterations", rounds.cast_signed());
        entry.bytes("salt", &salt).bytes("salted_password", &salted)
    };
    let request =
        Encoder::compact_request(ALTER_CREDENTIALS, 0).empty("deletions").structures("upsertions", [name], upsertion);
    accepted(&send_request(stream, &request.framed()?).await?)
}

pub(super) async fn delete(stream: &mut dyn Stream, name: &str, mechanism: ScramMechanism) -> Result<(), ProbeError> {
    let request = Encoder::compact_request(ALTER_CREDENTIALS, 0)
        .structures("deletions", [name], |entry, name| of_account(entry, name, mechanism))
        .empty("upsertions");
    accepted(&send_request(stream, &request.framed()?).await?)
}

fn of_account(entry: Encoder, name: &str, mechanism: ScramMechanism) -> Encoder {
    entry.text("name", name).int8("mechanism", mechanism.number().cast_signed())
}

fn accepted(answer: &[u8]) -> Result<(), ProbeError> {
    let mut bytes = AnswerBytes::of_compact_answer(answer)?;
    let _throttle_time = bytes.int32()?;
    let results = bytes.structures(|bytes| {
        let (name, code, why) = (bytes.compact_text()?, bytes.int16()?, bytes.compact_text()?);
        no_error(&name, code, &why)
    });
    results.map(drop)
}

fn no_error(what: &str, code: i16, why: &str) -> Result<(), ProbeError> {
    if code == 0 || code == NOT_FOUND {
        return Ok(());
    }
    Err(ProbeError::Refused(printable(&format!("{what}: error {code}: {why}"), EXPLANATION)))
}

#[cfg(test)]
mod tests {
    use super::{Credential, ScramMechanism, accepted, read_accounts};
    use crate::probe::kafka::CORRELATION;

    fn answer(body: &[u8]) -> Vec<u8> {
        [&CORRELATION.to_be_bytes()[..], &[0; 5], body].concat()
    }

    #[test]
    fn an_account_has_its_mechanisms_and_rounds() {
        let whole = answer(b"\0\0\0\x02\x04app\0\0\0\x02\x02\0\0\x10\0\0\0");
        let expected = vec![Credential { mechanism: ScramMechanism::Sha512, rounds: 4096 }];
        assert_eq!(read_accounts(&whole).unwrap(), [("app".to_owned(), expected)].into());
        for cut in 0..whole.len() {
            assert!(read_accounts(&whole[..cut]).is_err(), "cut at {cut}");
        }
    }

    #[test]
    fn the_error_of_an_account_is_an_error_unless_it_was_deleted_already() {
        let judged = |code: u8| accepted(&answer(&[&b"\x02\x04app\0"[..], &[code], b"\x03no\0"].concat()));
        assert!(judged(0).is_ok() && judged(91).is_ok());
        assert_eq!(judged(35).unwrap_err().to_string(), "the request was refused: app: error 35: no");
    }
}
