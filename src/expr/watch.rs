//! Remembers results of rendering, by the values that were read from the context.
//!
//! A result depends only on the templates and on the values that they read. The first read is always the same, and each
//! value decides what is read next. So results are the leaves of a tree: a node is a read, with a branch for each
//! value. If the values of a context lead to a leaf, its result is used without rendering. A file that is the same on
//! ten thousand hosts is rendered once, and a file that reads the rack is rendered once for each rack.

use super::engine::{Context, SharedValue};
use super::layers::few_names;
use minijinja::Value;
use minijinja::value::{DynObject, Enumerator, Object, ObjectRepr, ValueKind};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// A read of a watched name.
#[derive(Debug, Clone, PartialEq, Eq)]
enum WatchedRead {
    /// One entry of a map, also if the map does not have it.
    Entry(usize, Arc<str>),
    /// The whole value.
    Whole(usize),
}

/// Some names of a context, and a log of the reads.
#[derive(Clone)]
pub struct Watched {
    names: Arc<[(String, Value)]>,
    log: Log,
}

type Log = Arc<Mutex<Vec<WatchedRead>>>;

impl Watched {
    /// Watches these names. Reads of a map are logged by entry; other values are always read as a whole.
    pub fn new(names: impl IntoIterator<Item = (String, SharedValue)>) -> Self {
        Self { names: names.into_iter().map(|(name, value)| (name, value.0)).collect(), log: Log::default() }
    }

    /// A context with these names in it, watched.
    #[must_use]
    pub fn over(&self, context: &Context) -> Context {
        let watch = |(number, (name, value)): (usize, &(String, Value))| {
            (name.clone(), Value::from_object(WatchedName { number, value: value.clone(), log: Arc::clone(&self.log) }))
        };
        context.under(few_names(self.names.iter().enumerate().map(watch)))
    }

    /// A context with these names in it, not watched.
    #[must_use]
    pub fn plain(&self, context: &Context) -> Context {
        context.under(few_names(self.names.iter().cloned()))
    }

    /// The current end of the log.
    pub fn mark(&self) -> ReadMark {
        ReadMark(lock(&self.log).len())
    }

    fn since(&self, mark: ReadMark) -> Vec<WatchedRead> {
        let log = lock(&self.log);
        let mut reads: Vec<WatchedRead> = Vec::new();
        for read in log.get(mark.0..).unwrap_or_default() {
            if !reads.contains(read) {
                reads.push(read.clone());
            }
        }
        reads
    }

    fn value(&self, read: &WatchedRead) -> Value {
        let (WatchedRead::Entry(number, _) | WatchedRead::Whole(number)) = read;
        let Some((_, value)) = self.names.get(*number) else { return Value::UNDEFINED };
        match read {
            WatchedRead::Entry(_, key) => value.get_attr(key).unwrap_or_default(),
            WatchedRead::Whole(_) => value.clone(),
        }
    }
}

/// A position in the log of reads.
#[derive(Debug, Clone, Copy)]
pub struct ReadMark(usize);

fn lock(log: &Log) -> std::sync::MutexGuard<'_, Vec<WatchedRead>> {
    log.lock().unwrap_or_else(PoisonError::into_inner)
}

/// One watched name as templates see it.
#[derive(Debug)]
struct WatchedName {
    number: usize,
    value: Value,
    log: Log,
}

impl WatchedName {
    fn whole(&self) {
        lock(&self.log).push(WatchedRead::Whole(self.number));
    }
}

impl Object for WatchedName {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        self.value.as_object().map_or(ObjectRepr::Plain, DynObject::repr)
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        match key.as_str() {
            Some(name) if self.repr() == ObjectRepr::Map => {
                lock(&self.log).push(WatchedRead::Entry(self.number, name.into()));
            }
            _ => self.whole(),
        }
        self.value.as_object()?.get_value(key)
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        self.whole();
        match self.value.as_object() {
            Some(object) => object.enumerate(),
            None => Enumerator::NonEnumerable,
        }
    }
}

/// The results of one rendering in several contexts, by the values that it read.
#[derive(Debug)]
pub struct Memo<T>(WatchedNode<T>);

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Self(WatchedNode::Unknown)
    }
}

#[derive(Debug)]
enum WatchedNode<T> {
    /// Not visited yet.
    Unknown,
    /// The result: nothing more is read.
    Known(T),
    /// The next read, and a branch for each of its values.
    Reads(WatchedRead, BTreeMap<ValueKey, WatchedNode<T>>),
}

impl<T: Clone> Memo<T> {
    /// The result for these names, if an earlier rendering read the same values. The reads are added to the log, as if
    /// it had been rendered again.
    pub fn get(&self, watched: &Watched) -> Option<T> {
        let (mut node, mut reads) = (&self.0, Vec::new());
        loop {
            match node {
                WatchedNode::Unknown => return None,
                WatchedNode::Known(result) => {
                    lock(&watched.log).append(&mut reads);
                    return Some(result.clone());
                }
                WatchedNode::Reads(read, next) => {
                    node = next.get(&keyed(watched.value(read)))?;
                    reads.push(read.clone());
                }
            }
        }
    }

    /// Remembers a result. Its reads are those after `since`.
    pub fn learn(&mut self, watched: &Watched, since: ReadMark, result: T) {
        let mut node = &mut self.0;
        for read in watched.since(since) {
            if !matches!(node, WatchedNode::Reads(known, _) if *known == read) {
                *node = WatchedNode::Reads(read.clone(), BTreeMap::new());
            }
            let WatchedNode::Reads(_, next) = node else { return };
            node = next.entry(keyed(watched.value(&read))).or_insert(WatchedNode::Unknown);
        }
        *node = WatchedNode::Known(result);
    }
}

/// A value, and whether it is a boolean: otherwise 1 and `true` would be equal.
type ValueKey = (bool, Value);

fn keyed(value: Value) -> ValueKey {
    (value.kind() == ValueKind::Bool, value)
}
