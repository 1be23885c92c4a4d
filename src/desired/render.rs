//! Renders templates for one instance. Every error has its place in the module. The renderer also finds out which files
//! contain secrets.

use super::context::{ReplacedSecret, Secrets};
use super::escape::{self, Cause, RenderFailure};
use crate::diag::{Code, Diag, Diagnostics, Span, Spanned};
use crate::expr::{Context, ExprError, ExprErrorKind, RenderedPiece};
use crate::model::{Digest, Escape, Expr, Template};
use serde_json::json;

/// Characters of a value that a message shows.
const LONGEST_SHOWN: usize = 100;

/// Renders templates of a module for one instance.
pub(super) struct Renderer<'a> {
    /// With the names of secrets in place of their values.
    masked: Context,
    each: &'a [ReplacedSecret],
    /// With the values of the secrets, if the instance has any and they are known.
    open: Option<Context>,
    /// The instance, for messages.
    subject: String,
    mistakes: &'a mut Diagnostics,
}

/// A file whose values are escaped.
#[derive(Clone, Copy)]
pub(super) struct EscapedFile<'a> {
    pub(super) escape: Escape,
    /// Its path, and the place of the role that gives it its values, for messages.
    pub(super) path: &'a str,
    pub(super) role: Span,
}

/// A rendered file.
pub(super) struct RenderedFile {
    /// With the names of secrets in place of their values.
    pub(super) text: String,
    /// `None` for a file without secrets.
    pub(super) sealed: Option<Sealed>,
}

/// The hidden part of a file with secrets.
pub(super) struct Sealed {
    /// The key of its digests.
    pub(super) key: Digest,
    /// The text with the values of the secrets, if they are known.
    pub(super) open: Option<String>,
}

impl<'a> Renderer<'a> {
    /// The names of secrets win over those of the context.
    pub(super) fn new(
        context: &Context,
        secrets: Option<&'a Secrets>,
        subject: String,
        mistakes: &'a mut Diagnostics,
    ) -> Self {
        let masked = context.clone();
        let each = secrets.map_or(&[][..], |secrets| &secrets.each);
        let open = secrets
            .and_then(|secrets| secrets.open.as_ref())
            .filter(|_| !each.is_empty())
            .map(|open| masked.with(open).opened());
        Self { masked, each, open, subject, mistakes }
    }

    /// A text that every user of the host may see: a path, or a word of a command. A secret in it is a mistake.
    pub(super) fn text(&mut self, template: &Template) -> Option<String> {
        let rendered = self.file(template, None)?;
        if rendered.sealed.is_some() {
            let message =
                "a secret can't be in a command, a path or the environment: every user of the host could see it";
            let help = "render it into a file: es_cluster writes it for its owner alone, and masks it in diffs";
            self.report(Diag::at(Code::RenderFailed, template.0.span, message).help(help));
            return None;
        }
        Some(rendered.text)
    }

    /// The words of a command. `{{ LIST | words }}` gives one for each element of the list.
    pub(super) fn words(&mut self, templates: &[Template]) -> Option<Vec<String>> {
        // All are rendered before the first mistake counts, so that each mistake is reported.
        let words: Vec<Option<Vec<String>>> = templates.iter().map(|template| self.words_of(template)).collect();
        Some(words.into_iter().collect::<Option<Vec<_>>>()?.concat())
    }

    fn words_of(&mut self, template: &Template) -> Option<Vec<String>> {
        let Some(list) = list_of_words(&template.0.value) else { return Some(vec![self.text(template)?]) };
        let as_json = format!("{{{{ {list} | map('string') | list }}}}");
        serde_json::from_str(&self.text(&Template(Spanned::new(as_json, template.0.span)))?).ok()
    }

    /// The content of a file. A file contains a secret if another text in place of the secret changes the file; that
    /// needs no values of secrets.
    pub(super) fn file(&mut self, template: &Template, escaped: Option<EscapedFile<'_>>) -> Option<RenderedFile> {
        match self.sealed(&template.0.value, escaped.map(|file| file.escape)) {
            Ok(rendered) => return Some(rendered),
            Err(RenderFailure::Template(error)) => self.report(failure(&template.0, &error)),
            Err(RenderFailure::Value { piece, cause }) => {
                let shown = self.masked_value(template, piece);
                self.report(unwritable(escaped?, &shown, cause));
            }
        }
        None
    }

    fn sealed(&self, template: &str, escape: Option<Escape>) -> Result<RenderedFile, RenderFailure> {
        let render = |context: &Context| escape::render(context, template, escape);
        let text = render(&self.masked)?;
        let mut marks = Vec::new();
        // A template reads a parameter only by its name.
        for ReplacedSecret { param, value, mark } in self.each.iter().filter(|one| template.contains(&one.param)) {
            if render(&self.masked.with(&json!({ param: value })))? != text {
                marks.push(mark.to_string());
            }
        }
        let open = self.open.as_ref().map(render).transpose()?;
        if marks.is_empty() {
            // The template may depend on the value in another way, such as its length: so the file counts as secret.
            if open.as_ref().is_none_or(|open| *open == text) {
                return Ok(RenderedFile { text, sealed: None });
            }
            marks.extend(self.each.iter().map(|one| one.mark.to_string()));
        }
        // Another `escape` can change the bytes of a secret, and leave the masked text as it is.
        marks.extend(escape.map(|escape| escape.word().to_owned()));
        let key = Digest::of_parts(marks.iter().map(String::as_bytes));
        Ok(RenderedFile { text, sealed: Some(Sealed { key, open }) })
    }

    /// A value of a template for a message, with the names of secrets in place of their values.
    fn masked_value(&self, template: &Template, piece: usize) -> String {
        match self.masked.render_pieces(&template.0.value).unwrap_or_default().get(piece) {
            Some(RenderedPiece::Value(value)) => value.to_string().chars().take(LONGEST_SHOWN).collect(),
            _ => "a secret".to_owned(),
        }
    }

    /// Whether a condition holds; without one it does.
    pub(super) fn holds(&mut self, expr: Option<&Expr>) -> Option<bool> {
        let Some(expr) = expr else { return Some(true) };
        let result = self.masked.eval_bool(&expr.0.value);
        self.kept(&expr.0, result)
    }

    /// A whole number.
    pub(super) fn number(&mut self, expr: &Expr) -> Option<i64> {
        let result = self.masked.eval(&expr.0.value);
        let value = self.kept(&expr.0, result)?;
        let number = value.as_i64();
        if number.is_none() {
            let shown: String = value.to_string().chars().take(60).collect();
            let diag = Diag::at(Code::RenderFailed, expr.0.span, "this expression does not give a whole number");
            let diag = diag.label(format!("expected a whole number, found {shown} for `{}`", self.subject));
            self.report(diag.help("use `host.number`, for example, or an expression over parameters"));
        }
        number
    }

    /// A text.
    pub(super) fn string(&mut self, expr: &Expr) -> Option<String> {
        let text = self.value(expr)?.as_str().map(str::to_owned);
        if text.is_none() {
            let diag = Diag::at(Code::RenderFailed, expr.0.span, "this expression does not give a text");
            self.report(diag.help("name a parameter, or write the text in single quotes"));
        }
        text
    }

    /// Any value.
    pub(super) fn value(&mut self, expr: &Expr) -> Option<serde_json::Value> {
        let result = self.masked.eval(&expr.0.value);
        self.kept(&expr.0, result)
    }

    /// Reports a mistake together with the instance.
    pub(super) fn report(&mut self, diag: Diag) {
        let label = format!("for `{}`", self.subject);
        self.mistakes.push(if diag.label.is_empty() { diag.label(label) } else { diag });
    }

    fn kept<T>(&mut self, text: &Spanned<String>, result: Result<T, ExprError>) -> Option<T> {
        result.map_err(|error| self.report(failure(text, &error))).ok()
    }
}

/// The list in a word `{{ LIST | words }}`.
fn list_of_words(word: &str) -> Option<&str> {
    let expression = word.strip_prefix("{{")?.strip_suffix("}}").filter(|inside| !inside.contains("{{"))?;
    expression.trim_end().strip_suffix("words")?.trim_end().strip_suffix('|')
}

fn unwritable(file: EscapedFile<'_>, value: &str, cause: Cause) -> Diag {
    let message = format!("{} can't hold {value}: {cause}", file.path);
    Diag::at(Code::Unsupported, file.role, message).help("choose another value: the service would not read this one")
}

/// Of a quoted line of a template, in characters.
const LONGEST_LINE: usize = 160;

fn failure(text: &Spanned<String>, error: &ExprError) -> Diag {
    let span = error.range.as_ref().map_or(text.span, |range| inside(text, range.start, range.len()));
    let message = match error.kind {
        ExprErrorKind::Undefined => error.to_string(),
        _ => format!("this can't be evaluated: {error}"),
    };
    let help = match error.kind {
        ExprErrorKind::Limit => "a template may loop over hosts, ports and parameters, not over large ranges",
        ExprErrorKind::Undefined => {
            "set it, or give a default: `… | default('…')`; `esplan manual module-expressions` lists the names in templates"
        }
        _ => "`esplan manual module-expressions` lists the names in templates and expressions",
    };
    // With its `let`s and includes written out, a template file has other lines than the one that a report would show.
    let failed_line = error.line.filter(|_| span.len == 0).and_then(|line| text.lines().nth(line.checked_sub(1)?));
    let quote = failed_line.map(|line| format!(", in: {}", line.trim().chars().take(LONGEST_LINE).collect::<String>()));
    Diag::at(Code::RenderFailed, span, message + &quote.unwrap_or_default()).help(help)
}

/// The place of a part of a text, or of the whole text if that is quoted with escapes.
pub(super) fn inside(text: &Spanned<String>, start: usize, len: usize) -> Span {
    match text.span.len.checked_sub(text.value.len()) {
        Some(quotes @ (0 | 2)) if start + len <= text.value.len() => {
            Span { start: text.span.start + quotes / 2 + start, len, ..text.span }
        }
        _ => text.span,
    }
}
