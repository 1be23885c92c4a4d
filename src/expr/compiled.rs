//! Compiled templates and expressions, kept by their text. A plan evaluates the same few texts for each role, and a gate
//! does so several times a second. Compiling takes longer than most evaluations.

use super::{ExprError, scan, slices};
use minijinja::{Environment, Error, Template};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// Limit of the texts in one cache, in bytes. All built-in modules have a tenth of it.
const MOST_BYTES: usize = 16 << 20;

/// The name that the engine gives a template without a file.
const NAME: &str = "<string>";

/// What was compiled from texts. It is emptied when it is full.
pub(super) struct ByText<T>(Mutex<Entries<T>>);

struct Entries<T> {
    /// By length first: with their `let`s written out, many texts have a long beginning in common.
    by_text: BTreeMap<usize, BTreeMap<String, Arc<T>>>,
    bytes: usize,
}

impl<T> ByText<T> {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(Entries { by_text: BTreeMap::new(), bytes: 0 }))
    }

    /// The result of `compile` for this text, from an earlier call if there was one. Errors are not kept.
    pub(super) fn get(&self, text: &str, compile: impl FnOnce() -> Result<T, ExprError>) -> Result<Arc<T>, ExprError> {
        let entries = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(compiled) = entries().by_text.get(&text.len()).and_then(|same_length| same_length.get(text)) {
            return Ok(Arc::clone(compiled));
        }
        let compiled = Arc::new(compile()?);
        let mut entries = entries();
        if entries.bytes + text.len() > MOST_BYTES {
            *entries = Entries { by_text: BTreeMap::new(), bytes: 0 };
        }
        entries.bytes += text.len();
        entries.by_text.entry(text.len()).or_default().insert(text.to_owned(), Arc::clone(&compiled));
        Ok(compiled)
    }
}

/// A template that owns its text.
pub(super) struct CompiledTemplate {
    /// A copy of the engine with this template alone: only an engine can own a template.
    engine: Environment<'static>,
    names: OnceLock<BTreeSet<String>>,
    paths: OnceLock<BTreeSet<String>>,
}

impl CompiledTemplate {
    pub(super) fn new(engine: &Environment<'static>, text: &str) -> Result<Self, ExprError> {
        scan::template(text)?;
        let mut engine = engine.clone();
        engine.add_template_owned(NAME, text.to_owned()).map_err(|error| ExprError::from_engine(&error))?;
        Ok(Self { engine, names: OnceLock::new(), paths: OnceLock::new() })
    }

    /// Passes the template to `render`, with this limit of work.
    pub(super) fn with_fuel<T>(
        &self,
        fuel: Option<u64>,
        render: impl FnOnce(&Template<'_, '_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if fuel == self.engine.fuel() {
            return render(&self.engine.get_template(NAME)?);
        }
        let mut engine = self.engine.clone();
        engine.set_fuel(fuel);
        render(&engine.get_template(NAME)?)
    }

    /// The names that it does not define itself, such as `services`.
    pub(super) fn names(&self) -> &BTreeSet<String> {
        self.names.get_or_init(|| self.undeclared(false))
    }

    /// The same with their attributes, such as `services.zones`.
    pub(super) fn paths(&self) -> &BTreeSet<String> {
        self.paths.get_or_init(|| self.undeclared(true))
    }

    /// Whether it uses a name from its context outside of sliced values.
    pub(super) fn uses_unsliced(&self, name: &str) -> bool {
        self.engine.get_template(NAME).is_ok_and(|template| template.undeclared_variables(false).contains(name))
    }

    fn undeclared(&self, with_attributes: bool) -> BTreeSet<String> {
        let Ok(template) = self.engine.get_template(NAME) else { return BTreeSet::new() };
        let copy = slices::as_indices(template.source(), true);
        // The copy is nested more deeply, so it may exceed a limit that the text keeps.
        let compiled_copy = copy.as_deref().and_then(|copy| self.engine.template_from_str(copy).ok());
        compiled_copy.unwrap_or(template).undeclared_variables(with_attributes).into_iter().collect()
    }
}
