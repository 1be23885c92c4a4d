//! An operator: a name, and the public key that secrets are sealed for.
#![expect(deprecated, reason = "age prefers post-quantum keys, but operators have SSH keys and classic age keys")]

use age::ssh::ParseRecipientKeyError;
use age::{Recipient, pq, ssh, x25519};

/// Longest name of an operator, in characters.
const LONGEST_NAME: usize = 80;

/// A person or a pipeline that can open the sealed secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedRecipient {
    /// The name in lists and commands.
    pub name: String,
    /// The public key, without a comment.
    pub key: String,
}

/// Why a text is not the public key of an operator. No message repeats the text, which may be a private key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadPublicKey {
    /// It is the other half.
    #[error("is a private key")]
    Private,
    /// One operator has one key.
    #[error("has {0} keys")]
    Several(usize),
    /// age has no method for this type of SSH key.
    #[error("has the type {0}, which age can't encrypt for")]
    Unsupported(String),
    /// The limits are those of age.
    #[error("is an RSA key with fewer than 2048 bits, or with more than age supports")]
    RsaSize,
    /// Anything else.
    #[error("is neither an SSH public key nor an age public key")]
    Unknown,
    /// It has neither a comment nor a file.
    #[error("has no name")]
    Nameless,
}

impl NamedRecipient {
    /// Reads a public key as `ssh-keygen` or `age-keygen -y` prints it. The comment after the key is the operator's name;
    /// without one it is `file_stem`.
    pub fn parse(text: &str, file_stem: Option<&str>) -> Result<Self, BadPublicKey> {
        if Self::is_private_key(text) {
            return Err(BadPublicKey::Private);
        }
        let lines: Vec<&str> =
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        let keys = lines.iter().map(|line| key_and_comment(line)).collect::<Result<Vec<_>, _>>()?;
        let (key, comment) = match keys.as_slice() {
            [] => return Err(BadPublicKey::Unknown),
            [only] => only.clone(),
            several => return Err(BadPublicKey::Several(several.len())),
        };
        let name =
            [comment.as_str(), file_stem.unwrap_or_default()].into_iter().map(name_of).find(|name| !name.is_empty());
        Ok(Self { name: name.ok_or(BadPublicKey::Nameless)?, key })
    }

    /// Whether a text has a private key of SSH or age.
    pub fn is_private_key(text: &str) -> bool {
        text.contains("PRIVATE KEY-----") || text.contains("AGE-SECRET-KEY-")
    }

    /// Whether [`Self::parse`] can give this name.
    pub(super) fn is_name(name: &str) -> bool {
        !name.is_empty() && name_of(name) == name
    }
}

/// A name that a shell takes as one word, and that can't be mistaken for an option.
fn name_of(comment: &str) -> String {
    let is_kept = |character: char| character.is_alphanumeric() || "@._+".contains(character);
    let words: Vec<&str> = comment.split(|character| !is_kept(character)).filter(|word| !word.is_empty()).collect();
    let name: String = words.join("-").chars().take(LONGEST_NAME).collect();
    name.trim_end_matches('-').to_owned()
}

fn key_and_comment(line: &str) -> Result<(String, String), BadPublicKey> {
    let words: Vec<&str> = line.split_whitespace().collect();
    // An SSH key has its type in front.
    let words_of_key = if line.starts_with("age1") { 1 } else { 2 };
    let (key, comment) = words.split_at_checked(words_of_key).ok_or(BadPublicKey::Unknown)?;
    let key = key.join(" ");
    recipient(&key)?;
    Ok((key, comment.join(" ")))
}

/// What age encrypts for.
pub(super) fn recipient(key: &str) -> Result<Box<dyn Recipient>, BadPublicKey> {
    if let Ok(classic) = key.parse::<x25519::Recipient>() {
        return Ok(Box::new(classic));
    }
    if let Ok(post_quantum) = key.parse::<pq::Recipient>() {
        return Ok(Box::new(post_quantum));
    }
    match key.parse::<ssh::Recipient>() {
        Ok(of_ssh) => Ok(Box::new(of_ssh)),
        Err(ParseRecipientKeyError::Unsupported(kind)) => Err(BadPublicKey::Unsupported(name_of(&kind))),
        Err(ParseRecipientKeyError::RsaModulusTooLarge | ParseRecipientKeyError::RsaModulusTooSmall) => {
            Err(BadPublicKey::RsaSize)
        }
        Err(_) => Err(BadPublicKey::Unknown),
    }
}

/// The public key of a private SSH key. That needs no passphrase.
pub(super) fn public_half(identity: &ssh::Identity) -> Option<String> {
    ssh::Recipient::try_from(identity.clone()).ok().map(|recipient| recipient.to_string())
}
