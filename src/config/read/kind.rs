//! Kinds of values: what the reference calls them, and how they are read.

use super::node::{Cx, Entry};
use super::range;
use super::values::{self, ExpectedValue, FromKdl, Raw};
use crate::diag::{Span, Spanned};
use crate::primitives::{Name, Share, Version};
use kdl::KdlValue;
use std::sync::Arc;
use std::time::Duration;

/// Reads an entry, which reports call by the second argument. `None` after a mistake.
type ReadEntry<T, S> = Arc<dyn Fn(&Entry<'_>, &str, &S) -> Option<T> + Send + Sync>;

/// A kind of value that is read as a `T`. The scope `S` has what the value may refer to.
pub(crate) struct Kind<T, S> {
    /// The expected value with its article.
    pub(super) what: String,
    /// The words, if it is a choice.
    pub(super) words: Vec<&'static str>,
    pub(super) read: ReadEntry<T, S>,
}

impl<T: 'static, S: 'static> Kind<T, S> {
    pub(crate) fn new(what: &str, read: impl Fn(&Raw<'_>) -> Result<T, ExpectedValue> + Send + Sync + 'static) -> Self {
        let read: ReadEntry<T, S> = Arc::new(move |entry, subject, _| Some(entry.read(subject, &read)?.value));
        Self { what: what.to_owned(), words: Vec::new(), read }
    }

    pub(super) fn copy(&self) -> Self {
        Self { what: self.what.clone(), words: self.words.clone(), read: Arc::clone(&self.read) }
    }

    /// Describes it more closely, such as a text that is "a template".
    pub(crate) fn is(self, what: &str) -> Self {
        Self { what: what.to_owned(), ..self }
    }

    fn then<U>(self, next: impl Fn(T, &Entry<'_>, &str, &S) -> Option<U> + Send + Sync + 'static) -> Kind<U, S> {
        let first = self.read;
        let read: ReadEntry<U, S> =
            Arc::new(move |entry, subject, scope| next(first(entry, subject, scope)?, entry, subject, scope));
        Kind { what: self.what, words: self.words, read }
    }

    pub(crate) fn map<U: 'static>(self, convert: fn(T) -> U) -> Kind<U, S> {
        self.then(move |value, _, _, _| Some(convert(value)))
    }

    /// Keeps the place of the value.
    pub(crate) fn spanned(self) -> Kind<Spanned<T>, S> {
        self.then(|value, entry, _, _| Some(Spanned::new(value, entry.span)))
    }

    /// Accepts only some values. The report of another one says what was expected.
    pub(crate) fn only(self, check: impl Fn(&T) -> Result<(), ExpectedValue> + Send + Sync + 'static) -> Self {
        self.then(move |value, entry, subject, _| entry.read(subject, |_| check(&value)).map(|_| value))
    }

    /// [`Kind::is`] and [`Kind::only`] with the same description.
    pub(crate) fn restricted(self, what: &'static str, help: &'static str, is_valid: fn(&T) -> bool) -> Self {
        self.is(what).only(move |value| ExpectedValue::new(what).help(help).unless(is_valid(value)))
    }

    /// Goes on with a function that reports its own mistakes.
    pub(crate) fn and_then<U>(
        self,
        next: impl Fn(Spanned<T>, &Cx, &S) -> Option<U> + Send + Sync + 'static,
    ) -> Kind<U, S> {
        self.then(move |value, entry, _, scope| next(Spanned::new(value, entry.span), entry.cx, scope))
    }
}

/// The values of a type.
pub(crate) fn of<T: FromKdl + 'static, S: 'static>() -> Kind<T, S> {
    Kind::new(T::WHAT, T::from_kdl)
}

pub(crate) fn text<S: 'static>() -> Kind<String, S> {
    of()
}

pub(crate) fn name<S: 'static>() -> Kind<Name, S> {
    of()
}

pub(crate) fn version<S: 'static>() -> Kind<Version, S> {
    of()
}

pub(crate) fn duration<S: 'static>() -> Kind<Duration, S> {
    of()
}

pub(crate) fn path<S: 'static>() -> Kind<String, S> {
    Kind::new(values::PATH, |raw| values::safe_path(&String::from_kdl(raw)?))
}

/// A number or a percentage of instances. The help says why it can't be 0.
pub(crate) fn share<S: 'static>(help: &'static str) -> Kind<Share, S> {
    of().only(move |share| ExpectedValue::new("1 or more").help(help).unless(*share != Share::Count(0)))
}

/// Words in one text, with blanks or commas between them.
pub(crate) fn word_list<S: 'static>(what: &str) -> Kind<Vec<String>, S> {
    text().is(what).map(|text| range::parts(&text).into_iter().map(|(_, word)| word.to_owned()).collect())
}

/// One of these words.
pub(crate) fn one_of<T: Copy + Send + Sync + 'static, S: 'static>(meanings: &[(&'static str, T)]) -> Kind<T, S> {
    let meanings = meanings.to_vec();
    let words: Vec<&str> = meanings.iter().map(|(word, _)| *word).collect();
    let kind = Kind::new(&choices(&words, '`'), move |raw| values::meaning_of(raw, &meanings));
    Kind { words, ..kind }
}

/// Words in quotes, with "or" before the last one.
pub(crate) fn choices(words: &[&str], quote: char) -> String {
    let quoted: Vec<String> = words.iter().map(|word| format!("{quote}{word}{quote}")).collect();
    match quoted.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => quoted.concat(),
    }
}

/// A value whose type depends on the rest of its node.
#[derive(Debug)]
pub(crate) struct Unread {
    value: KdlValue,
    repr: String,
    span: Span,
    subject: String,
}

impl Unread {
    pub(crate) fn read<T>(&self, cx: &Cx, read: impl FnOnce(&Raw<'_>) -> Result<T, ExpectedValue>) -> Option<T> {
        let entry = Entry { cx, raw: Raw { value: &self.value, repr: &self.repr }, span: self.span };
        Some(entry.read(&self.subject, read)?.value)
    }
}

/// Any value, to be read when its type is known.
pub(crate) fn unread<S: 'static>(what: &str) -> Kind<Unread, S> {
    Kind::new(what, |_| Ok(())).then(|(), Entry { raw, span, .. }, subject, _| {
        Some(Unread { value: raw.value.clone(), repr: raw.repr.to_owned(), span: *span, subject: subject.to_owned() })
    })
}
