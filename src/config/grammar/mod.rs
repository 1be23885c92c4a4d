//! Both languages as tables: all nodes, their values and properties, and the meaning of each. The decoders find unknown
//! names with these tables, and `docs/reference.md` is generated from them.

mod artifact;
mod cluster;
mod connection;
mod drain;
mod exports;
mod import;
mod job;
mod live;
mod module;
mod needs;
mod own_file;
mod page;
mod phases;
mod probe;
mod release;

pub(super) use cluster::{FILE, RESERVED};
pub(super) use module::MODULE_FILE;
pub use page::reference;

/// A node. Compare it by value: whether equal nodes share an address differs between builds.
#[derive(Debug, PartialEq, Eq)]
pub struct Spec {
    /// Its name.
    pub name: Called,
    /// What it does, in a sentence or two.
    pub about: &'static str,
    /// Its values, in order.
    pub args: &'static [Field],
    /// Its properties, in groups that several nodes share.
    pub props: &'static [&'static [Field]],
    /// The nodes that its block can have.
    pub block: &'static [&'static Spec],
    /// How often it can occur.
    pub times: Times,
}

/// A node's or a property's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Called {
    /// This word.
    Word(&'static str),
    /// A word that the author chooses, and the placeholder for it in the reference.
    Any(&'static str),
}

/// How often a node can occur in a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Times {
    /// At most once.
    Once,
    /// Exactly once.
    Needed,
    /// Any number of times.
    Many,
}

/// A value or a property of a node.
#[derive(Debug, PartialEq, Eq)]
pub struct Field {
    /// The property's name, or the placeholder of a value.
    pub name: Called,
    /// Its type with an article, as in messages.
    pub kind: &'static str,
    /// What applies without it.
    pub absent: Absent,
    /// What it does.
    pub about: &'static str,
}

/// What applies without a value or a property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absent {
    /// It is required.
    Mistake,
    /// This default.
    Means(&'static str),
    /// There can be any number of them.
    Several,
    /// It is the older name of another property: still read, and not in the reference.
    Older,
}

impl Spec {
    const fn new(name: Called, about: &'static str) -> Self {
        Self { name, about, args: &[], props: &[], block: &[], times: Times::Once }
    }

    pub(super) const fn word(name: &'static str, about: &'static str) -> Self {
        Self::new(Called::Word(name), about)
    }

    const fn any(name: &'static str, about: &'static str) -> Self {
        Self { times: Times::Many, ..Self::new(Called::Any(name), about) }
    }

    pub(super) const fn args(self, args: &'static [Field]) -> Self {
        Self { args, ..self }
    }

    pub(super) const fn props(self, props: &'static [&'static [Field]]) -> Self {
        Self { props, ..self }
    }

    pub(super) const fn block(self, block: &'static [&'static Self]) -> Self {
        Self { block, ..self }
    }

    const fn needed(self) -> Self {
        Self { times: Times::Needed, ..self }
    }

    pub(super) const fn many(self) -> Self {
        Self { times: Times::Many, ..self }
    }

    /// The node with this name in the block.
    pub fn child(&self, name: &str) -> Option<&'static Spec> {
        let all = || self.block.iter().copied();
        let word = all().find(|child| matches!(child.name, Called::Word(word) if word == name));
        word.or_else(|| all().find(|child| matches!(child.name, Called::Any(_))))
    }

    /// The names that the block can have, in order.
    pub(super) fn words(&self) -> impl Iterator<Item = &'static str> {
        self.block.iter().filter_map(|child| match child.name {
            Called::Word(word) => Some(word),
            Called::Any(_) => None,
        })
    }

    /// All its properties.
    pub fn fields(&self) -> impl Iterator<Item = &'static Field> {
        self.props.iter().flat_map(|group| group.iter())
    }

    /// The names of its properties, without older ones and those that the author chooses.
    pub(super) fn property_names(&self) -> impl Iterator<Item = &'static str> {
        self.fields().filter(|field| field.absent != Absent::Older).filter_map(|field| match field.name {
            Called::Word(word) => Some(word),
            Called::Any(_) => None,
        })
    }
}

impl Field {
    const fn new(name: Called, kind: &'static str, absent: Absent, about: &'static str) -> Self {
        Self { name, kind, absent, about }
    }

    /// A required value or property.
    pub(super) const fn need(name: &'static str, kind: &'static str, about: &'static str) -> Self {
        Self::new(Called::Word(name), kind, Absent::Mistake, about)
    }

    /// An optional value or property, and what applies without it.
    pub(super) const fn or(name: &'static str, kind: &'static str, means: &'static str, about: &'static str) -> Self {
        Self::new(Called::Word(name), kind, Absent::Means(means), about)
    }

    /// The older name of a condition.
    const fn older(name: &'static str) -> Self {
        Self::new(Called::Word(name), probe::EXPR, Absent::Older, "")
    }

    /// Any number of values, or of properties whose names the author chooses.
    pub(super) const fn several(name: &'static str, kind: &'static str, about: &'static str) -> Self {
        Self::new(Called::Any(name), kind, Absent::Several, about)
    }
}

/// For nodes below an unknown name, which have no table.
pub(super) static UNKNOWN: Spec = Spec::any("NAME", "");

/// The nodes at the top of `cluster.kdl` and of a module's file.
pub fn languages() -> [(&'static str, &'static Spec); 2] {
    [("cluster.kdl", &FILE), ("modules/NAME.kdl", &MODULE_FILE)]
}
