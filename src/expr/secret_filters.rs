//! The filters for secrets: `mark`, `reveal` and `bcrypt`.
//!
//! A context has `<secret NAME>` in place of a value, and the filters keep it so. Only an *open* context, whose output goes
//! to a host or a service and nowhere else, gets a value or a hash from them.

use super::functions::url_part;
use crate::primitives::Digest;
use minijinja::{Environment, Error, ErrorKind, State, Value};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

// Names in a context. No template can write them.
pub(super) const OPEN: &str = "$open";
pub(super) const VISIBLE: &str = "$visible";
pub(super) const IN_ROW: &str = "$in_row";
/// The name of a map in a context: the mark of each secret, by `<secret NAME>`.
pub const SECRET_MARKS: &str = "$marks";
/// The same for the values that are known. Without this map, `reveal` fails.
pub const SECRET_VALUES: &str = "$values";

/// How the placeholder of a hash begins.
pub(super) const HASH_OF: &str = "<bcrypt of ";

/// One hash takes about 60 ms. A secret's public mark allows guesses at about the same rate.
const BCRYPT_COST: u32 = 10;

/// Registers the filters.
pub(super) fn add_to(engine: &mut Environment<'_>) {
    engine.add_filter("mark", |state: &State, secret: &Value| entry(state, SECRET_MARKS, input_of("mark", secret)?));
    engine.add_filter("reveal", |state: &State, secret: &Value| reveal(state, input_of("reveal", secret)?));
    engine.add_filter("bcrypt", |state: &State, password: &Value, salted_with: &str| {
        bcrypt(state, input_of("bcrypt", password)?, salted_with)
    });
}

/// The text that a filter is applied to. The engine's own error would not name the filter.
fn input_of<'a>(filter: &str, value: &'a Value) -> Result<&'a str, Error> {
    value.as_str().ok_or_else(|| failed(&format!("`{filter}` needs a text, but its input is {}", value.kind())))
}

/// Fails inside `where` and `each`, whose results are kept for later use, and in a text that messages show. A service would
/// otherwise get the placeholder as its password.
fn is_open(state: &State) -> Result<bool, Error> {
    let is_set = |name| state.lookup(name).is_some_and(|value| value.is_true());
    if is_set(IN_ROW) {
        return Err(failed("`reveal` and `bcrypt` don't work inside `where` and `each`; use a `for` loop"));
    }
    if is_set(VISIBLE) {
        return Err(failed("`reveal` and `bcrypt` work only in the `body` of an `http` probe"));
    }
    Ok(is_set(OPEN))
}

fn entry(state: &State, map: &str, secret: &str) -> Result<Value, Error> {
    let map = state.lookup(map).filter(|map| !map.is_undefined());
    let map = map.ok_or_else(|| {
        failed("no secrets are known here; use them in a probe of a `resource`: `esplan manual module-settings`")
    })?;
    // The message does not repeat the text, which may be a value.
    let found = map.get_attr(secret).ok().filter(|found| !found.is_undefined());
    found.ok_or_else(|| failed("the text names no secret whose value is known here"))
}

fn reveal(state: &State, secret: &str) -> Result<Value, Error> {
    if is_open(state)? { entry(state, SECRET_VALUES, secret) } else { Ok(secret.into()) }
}

/// The salt follows from a text, so that a file has the same bytes in each run. bcrypt reads the first 72 bytes of a password.
fn bcrypt(state: &State, password: &str, salted_with: &str) -> Result<String, Error> {
    // All instances of a role need the same hash.
    static KNOWN: Mutex<BTreeMap<Digest, String>> = Mutex::new(BTreeMap::new());
    if !is_open(state)? {
        return Ok(format!("{HASH_OF}{password}>"));
    }
    // The hash of a placeholder would make that text the password.
    let password = with_values(state, password)?;
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let key = Digest::of_parts([password.as_bytes(), salted_with.as_bytes()]);
    if let Some(hash) = known.get(&key) {
        return Ok(hash.clone());
    }
    let mut salt = [0; 16];
    salt.copy_from_slice(&Digest::of_parts([b"bcrypt", salted_with.as_bytes()]).bytes()[..16]);
    let hash =
        bcrypt::hash_with_salt(password, BCRYPT_COST, salt).map_err(|_| failed("the password can't be hashed"))?;
    // The oldest prefix, which every reader knows. The hash is the same under all of them.
    Ok(known.entry(key).or_insert(hash.format_for_version(bcrypt::Version::TwoA)).clone())
}

/// A text with the values of the known secrets in place of their placeholders.
fn with_values(state: &State, text: &str) -> Result<String, Error> {
    let mut revealed = text.to_owned();
    for placeholder in state.lookup(SECRET_MARKS).unwrap_or_default().try_iter().into_iter().flatten() {
        let Some(placeholder) = placeholder.as_str().filter(|one| contains_in_any_form(text, one)) else { continue };
        let value = entry(state, SECRET_VALUES, placeholder)?.to_string();
        revealed = revealed.replace(placeholder, &value);
        // In a test case the placeholder is the value.
        if value != placeholder && contains_in_any_form(&revealed, placeholder) {
            return Err(failed("a filter has changed the placeholder of a secret"));
        }
    }
    Ok(revealed)
}

/// Whether a text has a placeholder in upper or lower case: as it is, or encoded for a URL or for XML.
pub fn contains_in_any_form(text: &str, placeholder: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let in_xml = placeholder.replace('<', "&lt;").replace('>', "&gt;");
    [placeholder, &url_part(placeholder), &in_xml].into_iter().any(|form| text.contains(&form.to_ascii_lowercase()))
}

fn failed(message: &str) -> Error {
    Error::new(ErrorKind::InvalidOperation, message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::{SECRET_MARKS, SECRET_VALUES};
    use crate::expr::Context;
    use serde_json::json;

    fn context() -> Context {
        let one = |value: &str| json!({ "<secret app>": value });
        Context::new(&json!({ "password": "<secret app>", SECRET_MARKS: one("0a1b"), SECRET_VALUES: one("hunter2") }))
    }

    #[test]
    fn only_an_open_context_gives_a_value_or_a_hash() {
        let text = "{{ password | mark }} {{ password | reveal }} {{ password | reveal | bcrypt('app') }}";
        assert_eq!(context().render(text).unwrap(), "0a1b <secret app> <bcrypt of <secret app>>");
        let open = context().opened().render(text).unwrap();
        let hash = open.strip_prefix("0a1b hunter2 ").unwrap();
        assert!(hash.starts_with("$2a$10$") && bcrypt::verify("hunter2", hash).unwrap(), "{hash}");
    }

    #[test]
    fn a_secret_that_is_not_revealed_is_hashed_by_its_value() {
        let hash = context().opened().render("{{ ('app:' ~ password) | bcrypt('app') }}").unwrap();
        assert!(bcrypt::verify("app:hunter2", &hash).unwrap(), "{hash}");
    }

    #[test]
    fn a_changed_placeholder_is_not_hashed() {
        for filter in ["upper", "url_part"] {
            let error = context().opened().eval(&format!("password | {filter} | bcrypt('app')")).unwrap_err();
            assert!(error.message.contains("changed the placeholder"), "{error}");
        }
    }

    #[test]
    fn a_hash_depends_on_its_salt_and_not_on_the_run() {
        let hash = |salt: &str| context().opened().render(&format!("{{{{ 'word' | bcrypt('{salt}') }}}}")).unwrap();
        assert!(hash("app").starts_with("$2a$10$NSw1ns9lYBoj3C4TCGCFue"), "{}", hash("app"));
        assert_ne!(hash("app"), hash("web"));
    }

    #[test]
    fn a_text_that_names_no_secret_is_an_error_that_does_not_repeat_it() {
        let error = context().opened().render("{{ password | reveal | reveal }}").unwrap_err().to_string();
        assert!(error.contains("names no secret") && !error.contains("hunter2"), "{error}");
        assert!(Context::new(&json!({})).render("{{ 'x' | mark }}").is_err());
    }
}
