//! Declared accounts of SCRAM: how they differ from those that the brokers have, and the changes that make them so.
//!
//! A broker tells of a credential only its mechanism and its rounds. So the rounds mark what es_cluster has made, and a login
//! shows whether the password is the declared one. The mark is a part of the credential: no record can be lost.

use super::credentials::{self, Credential, ExistingAccounts};
use super::peers::BrokerPeers;
use super::sasl::ScramMechanism;
use super::{acls, anchor};
use crate::model::{Hidden, SecretRef};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use futures::future::BoxFuture;
use futures::stream::{StreamExt as _, TryStreamExt as _};
use regex_lite::Regex;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The rounds of our credentials. Kafka takes 4,096 to 16,384; its tools use the lowest number, and people round ones.
pub(super) const OUR_ROUNDS: u32 = 4973;

/// Most logins at the same time.
const AT_ONCE: usize = 8;

/// A broker learns of a change a moment after the controller: how often it is asked again, and the pause between.
const READS: u32 = 20;
const READ_PAUSE: Duration = Duration::from_millis(250);

/// Accounts as a module declares them, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(in super::super) struct DeclaredAccounts {
    accounts: Vec<DeclaredAccount>,
    /// The mechanisms that each account needs, each with a port of the probed broker that takes it. Without any the
    /// broker has no accounts.
    mechanisms: BTreeMap<ScramMechanism, u16>,
    /// Whether passwords are compared, which takes a login for each account.
    #[serde(default)]
    logins: bool,
    /// Names whose permissions stay when their account is deleted.
    #[serde(default)]
    users: BTreeSet<String>,
    /// Undeclared accounts whose whole name matches this pattern stay, and are listed as `retired`.
    #[serde(default)]
    keep: Option<NamePattern>,
}

/// A regular expression for whole names.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
struct NamePattern(Regex);

impl TryFrom<String> for NamePattern {
    type Error = regex_lite::Error;

    fn try_from(pattern: String) -> Result<Self, Self::Error> {
        Regex::new(&format!(r"\A(?:{pattern})\z")).map(Self)
    }
}

impl PartialEq for NamePattern {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

impl Eq for NamePattern {}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
struct DeclaredAccount {
    name: String,
    /// The secret, as templates show it: `<secret NAME>`.
    password: String,
    /// An account of this name that others have made becomes ours.
    #[serde(default)]
    take_over: bool,
    /// An account of this name that others have made is no conflict. It stays as it is.
    #[serde(default)]
    optional: bool,
}

/// How an account differs from its declaration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AccountDifference {
    Missing,
    OtherPassword,
    OtherMechanisms,
    TakenOver,
    /// It is never changed.
    Foreign,
    Undeclared,
    /// It is undeclared, and stays for now.
    Retired,
}

impl AccountDifference {
    /// Whether a change leaves it.
    const fn stays(self) -> bool {
        matches!(self, Self::Foreign | Self::Retired)
    }
}

/// By the name of the account.
type AccountDifferences = BTreeMap<String, AccountDifference>;

/// Reads the differences. With `change` they are removed first; `stream` must then take requests for the controller.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    declared: &DeclaredAccounts,
    change: bool,
) -> Result<Value, ProbeError> {
    if declared.mechanisms.is_empty() {
        return Ok(body(&AccountDifferences::new()));
    }
    let existing = credentials::describe(stream).await?;
    let mut differences = declared.differences_with_logins(&existing, peers).await?;
    if !change {
        return Ok(body(&differences));
    }
    let changed: Vec<&String> =
        differences.iter().filter(|(_, difference)| !difference.stays()).map(|(name, _)| name).collect();
    if !changed.is_empty() {
        let in_use = existing.values().flatten().map(|credential| credential.mechanism);
        anchor::provide(stream, &existing, in_use.chain(declared.mechanisms.keys().copied()).collect()).await?;
    }
    for name in changed {
        declared.converge(stream, peers, name, existing.get(name).map_or(&[][..], Vec::as_slice)).await?;
    }
    for _ in 0..READS {
        if differences.values().all(|difference| difference.stays()) {
            break;
        }
        tokio::time::sleep(READ_PAUSE).await;
        differences = declared.differences_with_logins(&credentials::describe(stream).await?, peers).await?;
    }
    Ok(body(&differences))
}

/// The result for a test case. The accounts in `stale` refuse their declared password.
pub(super) fn given_body(
    declared: &DeclaredAccounts,
    existing: &ExistingAccounts,
    stale: &[&str],
    change: bool,
) -> Value {
    let mut differences = declared.differences(existing);
    let refused = declared.to_log_in(existing).filter(|account| stale.contains(&account.name.as_str()));
    differences.extend(refused.map(|account| (account.name.clone(), AccountDifference::OtherPassword)));
    differences.retain(|_, difference| !change || difference.stays());
    body(&differences)
}

fn body(differences: &AccountDifferences) -> Value {
    // A plan cuts a long list, so deletions come first.
    let mut in_order: Vec<_> = differences.iter().filter(|(_, one)| **one != AccountDifference::Retired).collect();
    in_order.sort_by_key(|(_, difference)| **difference != AccountDifference::Undeclared);
    let sentences: Vec<String> = in_order.iter().map(|(name, difference)| format!("{name} {difference}")).collect();
    let names = |wanted: AccountDifference| -> Vec<&String> {
        differences.iter().filter(|(_, difference)| **difference == wanted).map(|(name, _)| name).collect()
    };
    let (foreign, retired) = (names(AccountDifference::Foreign), names(AccountDifference::Retired));
    json!({ "differences": sentences, "foreign": foreign, "retired": retired })
}

fn is_ours(credentials: &[Credential]) -> bool {
    credentials.iter().any(|credential| credential.rounds == OUR_ROUNDS)
}

impl DeclaredAccounts {
    fn account(&self, name: &str) -> Option<&DeclaredAccount> {
        self.accounts.iter().find(|account| account.name == name)
    }

    /// The differences that show without a login.
    fn differences(&self, existing: &ExistingAccounts) -> AccountDifferences {
        let declared = self.accounts.iter().filter_map(|account| {
            let difference = match existing.get(&account.name) {
                None => AccountDifference::Missing,
                Some(credentials) if self.is_complete(credentials) => return None,
                Some(credentials) if is_ours(credentials) => AccountDifference::OtherMechanisms,
                Some(_) if account.take_over => AccountDifference::TakenOver,
                Some(_) if account.optional => return None,
                Some(_) => AccountDifference::Foreign,
            };
            Some((account.name.clone(), difference))
        });
        let ours = existing.iter().filter(|(name, credentials)| is_ours(credentials) && *name != anchor::NAME);
        let undeclared = ours.filter(|(name, _)| self.account(name).is_none());
        let undeclared = undeclared.map(|(name, _)| {
            let is_kept = self.keep.as_ref().is_some_and(|pattern| pattern.0.is_match(name));
            (name.clone(), if is_kept { AccountDifference::Retired } else { AccountDifference::Undeclared })
        });
        declared.chain(undeclared).collect()
    }

    /// Whether these are our credentials for the declared mechanisms, and no others.
    fn is_complete(&self, credentials: &[Credential]) -> bool {
        let is_declared = |credential: &Credential| {
            credential.rounds == OUR_ROUNDS && self.mechanisms.contains_key(&credential.mechanism)
        };
        credentials.len() == self.mechanisms.len() && credentials.iter().all(is_declared)
    }

    /// The accounts of which only the password may differ.
    fn to_log_in<'a>(&'a self, existing: &'a ExistingAccounts) -> impl Iterator<Item = &'a DeclaredAccount> {
        let is_complete =
            |account: &&DeclaredAccount| existing.get(&account.name).is_some_and(|all| self.is_complete(all));
        self.accounts.iter().filter(|_| self.logins).filter(is_complete)
    }

    async fn differences_with_logins(
        &self,
        existing: &ExistingAccounts,
        peers: &BrokerPeers<'_>,
    ) -> Result<AccountDifferences, ProbeError> {
        // Collected first: a stream over the borrowed list would not be `Send` for all lifetimes.
        let mut logins: Vec<BoxFuture<'_, Result<Option<String>, ProbeError>>> = Vec::new();
        for account in self.to_log_in(existing) {
            let password = account.password(peers)?;
            for (mechanism, port) in &self.mechanisms {
                logins.push(Box::pin(async move {
                    let is_accepted = peers.accepts(*port, *mechanism, &account.name, password).await?;
                    Ok((!is_accepted).then(|| account.name.clone()))
                }));
            }
        }
        let refused: Vec<Option<String>> = futures::stream::iter(logins).buffered(AT_ONCE).try_collect().await?;
        let mut differences = self.differences(existing);
        differences.extend(refused.into_iter().flatten().map(|name| (name, AccountDifference::OtherPassword)));
        Ok(differences)
    }

    /// Gives an account its declared credentials, or deletes it. It has the mark from the first request to the last, so that
    /// the next run finishes what this one leaves.
    async fn converge(
        &self,
        stream: &mut dyn Stream,
        peers: &BrokerPeers<'_>,
        name: &str,
        existing: &[Credential],
    ) -> Result<(), ProbeError> {
        let mut obsolete = existing.to_vec();
        if let Some(account) = self.account(name) {
            for mechanism in self.mechanisms.keys().copied() {
                let credential = Credential { mechanism, rounds: OUR_ROUNDS };
                credentials::set(stream, name, credential, account.password(peers)?).await?;
            }
            obsolete.retain(|credential| !self.mechanisms.contains_key(&credential.mechanism));
        } else if !self.users.contains(name) {
            // A later account of this name would inherit them.
            acls::revoke_all(stream, name).await?;
        }
        obsolete.sort_by_key(|credential| credential.rounds == OUR_ROUNDS);
        for credential in obsolete {
            credentials::delete(stream, name, credential.mechanism).await?;
        }
        Ok(())
    }
}

impl DeclaredAccount {
    fn password<'a>(&self, peers: &BrokerPeers<'a>) -> Result<&'a Hidden, ProbeError> {
        let named = peers.platform.secrets.iter().find(|(name, _)| SecretRef((*name).clone()).shown() == self.password);
        let value = named.and_then(|(_, secret)| secret.value());
        value.ok_or_else(|| ProbeError::Request(format!("the password of the account {} is not known here", self.name)))
    }
}

impl fmt::Display for AccountDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Missing => "does not exist",
            Self::OtherPassword => "has another password",
            Self::OtherMechanisms => "has other credentials than the listeners need",
            Self::TakenOver => "is taken over",
            Self::Foreign => "was not made by es_cluster",
            Self::Undeclared => "is not declared, and is deleted",
            Self::Retired => "is not declared, and stays for now",
        })
    }
}
