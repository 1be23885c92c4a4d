//! `secret` and `secrets`: where the values of secrets come from.

use crate::config::read::report::duplicate;
use crate::config::read::values::meaning_of;
use crate::config::read::{Kind, Part, all, arg, child, choices, name, node, of, parts, prop, text};
use crate::diag::{Code, Diag, Spanned};
use indexmap::IndexMap;

node! {
    /// A declared secret.
    #[derive(Debug, Clone)]
    pub struct SecretSpec in () {
        /// The name that a parameter of type `secret` takes.
        name: Spanned<String> = arg("NAME", name().map(String::from).spanned()).called("the secret's name").needed(),
        /// The source of its value.
        source: SecretSource = source(),
        /// Whether a byte-order mark and carriage returns in its file are a part of the value.
        verbatim: Option<bool> = prop("verbatim", of()).optional("no, except with modules of earlier releases"),
        /// For a private key: the secret that it is encrypted with.
        passphrase: Option<Spanned<String>> = prop("passphrase", name().map(String::from).spanned()).optional("none"),
        /// The source of the previous value. Instances that still run with it are probed with it.
        previous: Option<SecretSource> = child("previous", source()).optional(),
    }
}

/// The nodes `secret`, at the top of the file or in sections `secrets`.
pub(super) fn secrets_section() -> Part<IndexMap<String, SecretSpec>, ()> {
    let secrets = || child("secret", SecretSpec::parts()).many().about("The source of a secret value.");
    let in_sections = child("secrets", secrets()).many().flatten().about("A block of secrets.");
    all(vec![secrets(), in_sections]).and_then(|lists, top, ()| {
        let mut secrets: IndexMap<String, SecretSpec> = IndexMap::new();
        for secret in lists.into_iter().flatten() {
            if let Some(first) = secrets.get(secret.name.as_str()) {
                let what = format!("the secret `{}`", secret.name);
                top.cx.report(duplicate(&what, secret.name.span, first.name.span, "give one of them another name"));
                continue;
            }
            secrets.insert(secret.name.value.clone(), secret);
        }
        for passphrase in secrets.values().filter_map(|secret| secret.passphrase.as_ref()) {
            if !secrets.contains_key(passphrase.as_str()) {
                let diag = Diag::at(Code::Unresolved, passphrase.span, format!("there is no secret `{passphrase}`"));
                let help = "`passphrase` takes the name of another secret, and not the passphrase itself";
                top.cx.report(diag.label("not declared").help(help));
            }
        }
        Some(secrets)
    })
}

/// The source of a secret's value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretSource {
    /// An environment variable of the controller.
    Env(String),
    /// A file on the controller.
    File(String),
    /// The standard output of a command on the controller.
    Command(Vec<String>),
    /// The sealed file beside the cluster's file, under the secret's name.
    Sealed,
}

impl SecretSource {
    /// The path of a file, relative to the cluster's file.
    pub fn file(&self) -> Option<&str> {
        if let Self::File(path) = self { Some(path) } else { None }
    }
}

/// A kind of source.
#[derive(Clone, Copy)]
struct Store {
    /// What its values are, and an example of them with a space in front.
    needs: &'static str,
    example: &'static str,
    /// `None` if there are too few or too many values.
    source: fn(&[String]) -> Option<SecretSource>,
}

const STORES: [(&str, Store); 4] = [
    (
        "env",
        Store {
            needs: "the name of one variable",
            example: " \"VARIABLE\"",
            source: |words| only(words).map(SecretSource::Env),
        },
    ),
    (
        "file",
        Store {
            needs: "the path of one file",
            example: " \"/path/of/file\"",
            source: |words| only(words).map(SecretSource::File),
        },
    ),
    (
        "command",
        Store {
            needs: "the words of a command",
            example: " \"pass\" \"show\" \"name\"",
            source: |words| (!words.is_empty()).then(|| SecretSource::Command(words.to_vec())),
        },
    ),
    (
        "sealed",
        Store { needs: "only its name", example: "", source: |words| words.is_empty().then_some(SecretSource::Sealed) },
    ),
];

fn only(words: &[String]) -> Option<String> {
    if let [word] = words { Some(word.clone()) } else { None }
}

fn source() -> Part<SecretSource, ()> {
    let store = Kind::new(&choices(&STORES.map(|(word, _)| word), '`'), |raw| {
        let other_stores = "for any other store, use a program that prints the value: from=\"command\"";
        let store = meaning_of(raw, &STORES.map(|store| (store.0, store)));
        store.map_err(|expected| if expected.help.is_some() { expected } else { expected.help(other_stores) })
    });
    let written = parts! {
        /// A variable, a file, or the words of a command; nothing for `sealed`.
        words = arg("SOURCE", text()).called("the source of a secret").several(),
        /// The kind of SOURCE.
        from = prop("from", store).needed(),
        => (from, words)
    };
    written.and_then(|((from, Store { needs, example, source }), words), node, ()| {
        source(&words).or_else(|| {
            let diag = Diag::at(Code::Missing, node.span(), format!("a secret from=\"{from}\" needs {needs}"));
            let help = format!("write secret \"name\" from=\"{from}\"{example}");
            node.cx.fail(diag.label(format!("expected {needs}")).help(help))
        })
    })
}
