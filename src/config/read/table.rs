//! What a declaration says about a node, as data: for reports of unknown names, and for `docs/reference.md`.

/// A node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Spec {
    /// Its name.
    pub name: Called,
    /// What it does, in a sentence or two.
    pub about: &'static str,
    /// Its values, in order.
    pub args: Vec<Field>,
    /// Its properties.
    pub props: Vec<Field>,
    /// The nodes that its block can have.
    pub block: Vec<Spec>,
    /// How often it can occur.
    pub times: Times,
    /// What it is a kind of, such as `probe`, if other nodes can stand in its place.
    pub kind_of: Option<&'static str>,
    /// Another node has replaced it: it is still read, and not in the reference.
    pub is_older: bool,
}

/// A node's or a property's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Called {
    /// This word.
    Word(&'static str),
    /// A word that the author chooses, and the placeholder for it in the reference.
    Any(&'static str),
}

impl Default for Called {
    fn default() -> Self {
        Self::Word("")
    }
}

impl Called {
    /// The word or the placeholder.
    pub const fn shown(self) -> &'static str {
        match self {
            Self::Word(name) | Self::Any(name) => name,
        }
    }

    /// The word, unless the author chooses it.
    pub const fn word(self) -> Option<&'static str> {
        match self {
            Self::Word(word) => Some(word),
            Self::Any(_) => None,
        }
    }

    /// Whether it stands for this name.
    pub fn fits(self, name: &str) -> bool {
        self.word().is_none_or(|word| word == name)
    }
}

/// How often a node can occur in a block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Times {
    /// At most once.
    #[default]
    Once,
    /// Exactly once.
    Needed,
    /// Any number of times.
    Many,
}

/// A value or a property of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field {
    /// The property's name, or the placeholder of a value.
    pub name: Called,
    /// Its type with an article, as in messages.
    pub kind: String,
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
    /// It is required in its node. Without the node it has this value.
    WithoutNode(&'static str),
    /// This value.
    Value(&'static str),
    /// What these words say.
    Means(&'static str),
    /// This other property is given in its place.
    Other(&'static str),
    /// There can be any number of them.
    Several,
    /// It is the older name of another property: still read, and not in the reference.
    Older,
}

impl Spec {
    /// A node with the values, properties and block of all of these.
    pub(crate) fn join<'a>(tables: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut joined = Self::default();
        for table in tables {
            joined.args.extend_from_slice(&table.args);
            joined.props.extend_from_slice(&table.props);
            joined.block.extend_from_slice(&table.block);
        }
        joined
    }

    /// The node with this name in the block.
    pub fn child(&self, name: &str) -> Option<&Self> {
        let word = self.block.iter().find(|child| child.name.word() == Some(name));
        word.or_else(|| self.block.iter().find(|child| child.name.fits(name)))
    }

    /// The names that the block can have, in order.
    pub fn words(&self) -> impl Iterator<Item = &'static str> + '_ {
        self.children().filter_map(|child| child.name.word())
    }

    /// The nodes of its block, without older ones.
    pub fn children(&self) -> impl Iterator<Item = &Self> {
        self.block.iter().filter(|child| !child.is_older)
    }

    /// Its properties, without older names.
    pub fn fields(&self) -> impl Iterator<Item = &Field> {
        self.props.iter().filter(|field| field.absent != Absent::Older)
    }
}
