//! The engine with its limits.

use super::bounded::{BoundedText, MAX_OUTPUT, to_json};
use super::compiled::{ByText, CompiledTemplate};
use super::layers::{few_names, stacked};
use super::{
    ExprError, ExprErrorKind, complete, each_row, functions, rows, scan, secret_filters, slices, table_filters,
    text_filters,
};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Enumerator, Object, ObjectRepr, Serde};
use minijinja::{AutoEscape, Environment, Expression, UndefinedBehavior, Value};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, LazyLock};

/// Limit of work for one template or expression. One unit is about one instruction or 64 bytes of data. So the limit is
/// well under a second.
const FUEL: u64 = 2_000_000;

/// With a large answer the limits follow its size: the work, and the bytes of a result, for each value in
/// it. That is enough to read it a dozen times, and not to compare each row with each other one.
const FUEL_PER_VALUE: u64 = 20;
const OUTPUT_PER_VALUE: usize = 32;

static ENGINE: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut engine = Environment::new();
    engine.set_undefined_behavior(UndefinedBehavior::Strict);
    engine.set_auto_escape_callback(|_| AutoEscape::None);
    engine.set_fuel(Some(FUEL));
    engine.set_debug(true); // errors then carry the place
    if let Ok(syntax) = SyntaxConfig::builder().keep_trailing_newline(true).build() {
        engine.set_syntax(syntax);
    }
    engine.set_formatter(|out, state, value| Ok(out.write_str(&functions::output(state, value)?)?));
    functions::add_to(&mut engine);
    rows::add_to(&mut engine);
    secret_filters::add_to(&mut engine);
    table_filters::add_to(&mut engine);
    text_filters::add_to(&mut engine);
    each_row::add_to(&mut engine, template);
    engine
});

fn template(text: &str) -> Result<Arc<CompiledTemplate>, ExprError> {
    static TEMPLATES: ByText<CompiledTemplate> = ByText::new();
    TEMPLATES.get(text, || CompiledTemplate::new(&ENGINE, text))
}

fn expression(text: &str) -> Result<Arc<Expression<'static, 'static>>, ExprError> {
    static EXPRESSIONS: ByText<Expression<'static, 'static>> = ByText::new();
    EXPRESSIONS.get(text, || {
        scan::expression(text)?;
        ENGINE.compile_expression_owned(text.to_owned()).map_err(|error| ExprError::from_engine(&error))
    })
}

/// A value that several contexts can share. Cloning it is cheap, whatever its size.
#[derive(Clone)]
pub struct SharedValue(pub(super) Value);

impl SharedValue {
    /// From data.
    pub fn new(data: &serde_json::Value) -> Self {
        Self(Value::from(Serde(data)))
    }

    /// A list of values.
    pub fn list(values: impl IntoIterator<Item = SharedValue>) -> Self {
        Self(values.into_iter().map(|value| value.0).collect())
    }

    /// The value of a name in a map.
    pub fn entry(&self, name: &str) -> Option<Self> {
        self.0.get_attr(name).ok().filter(|value| !value.is_undefined()).map(Self)
    }

    /// A list without one of its values. It is a view of the list, so one for each value is cheap.
    #[must_use]
    pub fn without(&self, skipped: usize) -> Self {
        Self(Value::from_object(Without { list: self.0.clone(), skipped }))
    }

    /// A map whose entries come from several maps; the last one that has a name wins.
    pub fn merged(maps: impl IntoIterator<Item = SharedValue>) -> Self {
        Self(minijinja::value::merge_maps(maps.into_iter().map(|map| map.0)))
    }

    /// A map with one entry, whose value is made when it is first read.
    pub fn lazy_entry(name: &'static str, make: impl FnOnce() -> serde_json::Value + Send + 'static) -> Self {
        let value: Box<dyn FnOnce() -> Value + Send> = Box::new(|| Value::from(Serde(make())));
        Self(Value::from_object(LazyEntry { name, value: LazyLock::new(value) }))
    }

    /// A map of values.
    pub fn map(pairs: impl IntoIterator<Item = (String, SharedValue)>) -> Self {
        Self(Value::from_pairs(pairs.into_iter().map(|(name, value)| (name, value.0))))
    }
}

/// The names in templates and expressions, with their values. Cheap to clone and to extend: values are shared.
#[derive(Clone)]
pub struct Context {
    names: Value,
    /// The number of values in the answers among them.
    answer_size: usize,
}

impl Context {
    /// A context from data.
    pub fn new(data: &serde_json::Value) -> Self {
        Self { names: Value::from(Serde(data)), answer_size: 0 }
    }

    /// A context of a few shared values.
    pub fn of(names: impl IntoIterator<Item = (String, SharedValue)>) -> Self {
        Self { names: few_names(names.into_iter().map(|(name, value)| (name, value.0))), answer_size: 0 }
    }

    /// This context with the names of another one, which win over its own.
    #[must_use]
    pub fn and(&self, other: &Self) -> Self {
        Self { answer_size: self.answer_size + other.answer_size, ..self.under(other.names.clone()) }
    }

    /// This context with further names, which win over its own.
    #[must_use]
    pub fn with(&self, names: &serde_json::Value) -> Self {
        self.under(Value::from(Serde(names)))
    }

    /// The same for the names of an answer that has `size` values. The limits of work and of values grow with it.
    #[must_use]
    pub fn with_answer(&self, names: impl IntoIterator<Item = (String, SharedValue)>, size: usize) -> Self {
        self.and(&Self { answer_size: size, ..Self::of(names) })
    }

    pub(super) fn under(&self, names: Value) -> Self {
        Self { names: stacked(self.names.clone(), names), answer_size: self.answer_size }
    }

    /// The value of a name; `None` if there is no such name.
    pub fn get(&self, name: &str) -> Option<serde_json::Value> {
        serde_json::to_value(self.shared(name)?.0).ok()
    }

    /// The same without a copy.
    pub fn shared(&self, name: &str) -> Option<SharedValue> {
        self.names.get_attr(name).ok().filter(|value| !value.is_undefined()).map(SharedValue)
    }

    fn fuel(&self) -> u64 {
        FUEL.max(FUEL_PER_VALUE.saturating_mul(self.answer_size as u64))
    }

    fn output_limit(&self) -> usize {
        MAX_OUTPUT.max(OUTPUT_PER_VALUE.saturating_mul(self.answer_size))
    }

    /// Renders a template, see [`super::render`].
    ///
    /// # Errors
    /// When it does not compile, takes an undefined value, fails, or exceeds its limits.
    pub fn render(&self, text: &str) -> Result<String, ExprError> {
        if !scan::has_tags(text) {
            return scan::template(text).map(|()| text.to_owned());
        }
        let mut output = BoundedText::new(self.output_limit());
        let rendered = template(text)?.with_fuel(Some(self.fuel()), |template| {
            template.render_captured_to(self.names.clone(), &mut output).map(drop)
        });
        rendered.map_err(|error| output.explain(&error))?;
        String::from_utf8(output.bytes).map_err(|_| ExprError::failed("the result is not UTF-8"))
    }

    /// Evaluates an expression, see [`super::eval`].
    ///
    /// # Errors
    /// When it does not compile, is undefined, fails, or exceeds its limits.
    pub fn eval(&self, text: &str) -> Result<serde_json::Value, ExprError> {
        let value = self.value_of(text)?;
        // `to_json` limits the size: a short expression can describe a list without a practical end.
        let json = to_json(&value, self.output_limit())?;
        complete::check(&value, |name| self.names.get_attr(name).ok())
            .map_err(|why| ExprError { kind: ExprErrorKind::Undefined, ..ExprError::failed(&why) })?;
        serde_json::from_slice(&json).map_err(|error| ExprError::failed(&format!("the result is not data: {error}")))
    }

    /// Evaluates an expression for its truth, see [`super::eval_bool`].
    ///
    /// # Errors
    /// When it could not be evaluated.
    pub fn eval_bool(&self, text: &str) -> Result<bool, ExprError> {
        self.value_of(text).map(|value| value.is_true())
    }

    fn value_of(&self, text: &str) -> Result<Value, ExprError> {
        let compiled = expression(text)?;
        let value = if self.fuel() == FUEL {
            compiled.eval(self.names.clone())
        } else {
            // An expression has the limit of the engine that compiled it.
            let mut engine = ENGINE.clone();
            engine.set_fuel(Some(self.fuel()));
            engine.compile_expression_owned(text.to_owned()).and_then(|compiled| compiled.eval(self.names.clone()))
        };
        let value = value.map_err(|error| ExprError::from_engine(&error))?;
        if value.is_undefined() {
            let message = format!("`{}` is undefined", text.trim());
            return Err(ExprError { kind: ExprErrorKind::Undefined, message, line: Some(1), range: None });
        }
        Ok(value)
    }
}

/// See [`SharedValue::without`].
#[derive(Debug)]
struct Without {
    list: Value,
    skipped: usize,
}

impl Object for Without {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let index = key.as_usize()?;
        self.list.as_object()?.get_value(&Value::from(if index < self.skipped { index } else { index + 1 }))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.list.len().unwrap_or(0).saturating_sub(1))
    }
}

/// See [`SharedValue::lazy_entry`].
#[derive(Debug)]
struct LazyEntry {
    name: &'static str,
    value: LazyLock<Value, Box<dyn FnOnce() -> Value + Send>>,
}

impl Object for LazyEntry {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        (key.as_str() == Some(self.name)).then(|| self.value.clone())
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(vec![Value::from(self.name)])
    }
}

impl fmt::Debug for Context {
    /// Only the names: the values may be the whole platform.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.names.try_iter().into_iter().flatten();
        f.debug_list().entries(names.map(|name| name.to_string())).finish()
    }
}

/// Compiles a template. Returns the names that it uses from its context.
pub(super) fn template_names(text: &str) -> Result<BTreeSet<String>, ExprError> {
    if !scan::has_tags(text) {
        return scan::template(text).map(|()| BTreeSet::new());
    }
    Ok(only_context(template(text)?.names().iter().cloned()))
}

/// Compiles an expression. Returns the names that it uses from its context.
pub(super) fn expression_names(text: &str) -> Result<BTreeSet<String>, ExprError> {
    let compiled = expression(text)?;
    // The copy is nested more deeply, so it may exceed a limit that the text keeps.
    let compiled_copy = slices::as_indices(text, false).and_then(|copy| expression(&copy).ok());
    Ok(only_context(compiled_copy.unwrap_or(compiled).undeclared_variables(false)))
}

/// Whether the text uses a name of its context at most in sliced values, like `row` in `row.name[:4]`.
///
/// In released modules such a name may be unknown, or mean a variable of the text that uses the `let`. They must keep
/// loading, and render the same files.
pub fn is_only_sliced(name: &str, text: &str, is_template: bool) -> bool {
    if is_template {
        template(text).is_ok_and(|compiled| !compiled.uses_unsliced(name))
    } else {
        expression(text).is_ok_and(|compiled| !compiled.undeclared_variables(false).contains(name))
    }
}

/// The attributes of a name that a template uses.
pub(super) fn attributes(text: &str, name: &str) -> Result<BTreeSet<String>, ExprError> {
    if !text.contains(name) {
        return Ok(BTreeSet::new());
    }
    let of = |path: &String| Some(path.strip_prefix(name)?.strip_prefix('.')?.split('.').next()?.to_owned());
    Ok(template(text)?.paths().iter().filter_map(of).collect())
}

fn only_context(names: impl IntoIterator<Item = String>) -> BTreeSet<String> {
    static GLOBALS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| ENGINE.globals().map(|(name, _)| name).collect());
    names.into_iter().filter(|name| !GLOBALS.contains(name.as_str())).collect()
}
