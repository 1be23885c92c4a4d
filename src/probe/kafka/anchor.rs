//! An account that nobody can log in to. It keeps a broker from losing all accounts at its start.
//!
//! A starting broker replays the changes since its last snapshot as one `ScramDelta`, in the order of a Java `HashMap` of the
//! names. If a deletion leaves it without any account at that moment, it also drops the accounts that follow (seen in Kafka
//! 3.9.2 and 4.4.0). So there must be an account that comes first in that order, and is never deleted.

use super::credentials::{self, Credential, ExistingAccounts};
use super::sasl::{ScramMechanism, random_bytes};
use crate::model::Hidden;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use data_encoding::BASE64;
use std::collections::BTreeSet;

/// Its `hashCode` is 0, so it is in the first bucket. Within a bucket the name that was written first comes first.
pub(super) const NAME: &str = "es_cluster-anchor-epupasl";

/// Kafka's lowest number. With our own mark, an earlier release would delete the account as undeclared.
const ROUNDS: u32 = 4096;

/// Gives the account a random password for each of these mechanisms that it lacks. Call it before any other change of accounts.
pub(super) async fn provide(
    stream: &mut dyn Stream,
    existing: &ExistingAccounts,
    mut mechanisms: BTreeSet<ScramMechanism>,
) -> Result<(), ProbeError> {
    for credential in existing.get(NAME).into_iter().flatten() {
        mechanisms.remove(&credential.mechanism);
    }
    for mechanism in mechanisms {
        let password = Hidden::new(&BASE64.encode(&random_bytes()?));
        credentials::set(stream, NAME, Credential { mechanism, rounds: ROUNDS }, &password).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn java_hashes_the_name_to_zero() {
        let hash = super::NAME.bytes().fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
        assert_eq!(hash, 0);
    }
}
