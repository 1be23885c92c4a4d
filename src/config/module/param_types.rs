//! The types of parameters.

use super::texts::Expr;
use crate::diag::Span;
use crate::primitives::{Name, Value};
use indexmap::IndexMap;

/// A declared parameter.
#[derive(Debug, Clone, PartialEq)]
pub struct Param {
    /// Its type.
    pub kind: ParamType,
    /// The value if the role sets none; `None`: it is required, unless it is `optional`.
    pub default: Option<Value>,
    /// Whether it may be absent (templates see `none`).
    pub optional: bool,
    /// For a port: whether the instance listens on it, over the parameters and the version; `None`: always.
    pub when: Option<Expr>,
    /// For a port: the node that has it, if a role declares none with this port.
    pub node: Option<NodeOfPort>,
    /// The same for a role with `tls`; `None`: as without.
    pub tls_node: Option<NodeOfPort>,
    /// One sentence for people.
    pub doc: String,
    /// Place in the module's file.
    pub span: Span,
}

/// The types of parameters.
#[derive(Debug, Clone, PartialEq)]
pub enum ParamType {
    /// 1 to 65535. No two instances on a host can have the same one.
    Port,
    /// `"512m"`, `"1g"`: bytes.
    Size {
        /// The value is a whole number of it.
        unit: SizeUnit,
    },
    /// `"30s"`, `"5m"`, `"200ms"`: milliseconds.
    Duration,
    /// An absolute path.
    Path,
    /// `#true` or `#false`.
    Bool,
    /// A whole number, within limits.
    Int {
        /// Smallest value.
        min: Option<i64>,
        /// Largest value.
        max: Option<i64>,
    },
    /// Any text without control characters.
    Text,
    /// One of some words.
    Enum(Vec<String>),
    /// A list of these words, or of any words if there are none.
    List(Vec<String>),
    /// A version.
    Version,
    /// A map, written as properties (`attr box_type="hot"`).
    Map,
    /// The name of a declared secret.
    Secret,
    /// The path of a file that is no secret, such as the certificate of a CA. The value is its text.
    File,
    /// Paths of files or folders. The value has the files' texts by name.
    Files,
    /// Several nodes, each with a name of its own. The value is a list of maps, sorted by name.
    Named(NamedNodes),
}

/// The unit in which a service takes a size.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SizeUnit {
    /// Bytes: any size will do.
    #[default]
    Byte,
    /// 1024 bytes.
    Kib,
    /// 1024 KiB.
    Mib,
}

impl SizeUnit {
    /// Whether a number of bytes is a whole number of the unit.
    pub fn divides(self, bytes: u64) -> bool {
        match self {
            Self::Byte => true,
            Self::Kib => bytes.is_multiple_of(1 << 10),
            Self::Mib => bytes.is_multiple_of(1 << 20),
        }
    }
}

/// The node of a parameter of type `named` that has the port of another parameter.
#[derive(Debug, Clone, PartialEq)]
pub struct NodeOfPort {
    /// The parameter of type `named`.
    pub param: Name,
    /// The name of the node.
    pub name: String,
    /// Its properties that don't have their defaults, by their names in templates.
    pub props: Vec<(String, Value)>,
}

/// What the nodes of a parameter of type `named` can have: `listener "clients" port=9094`.
#[derive(Debug, Clone, PartialEq)]
pub struct NamedNodes {
    /// Their properties.
    pub props: IndexMap<Name, Param>,
    /// Whether they take settings of the service as further properties. Each has a dot in its name.
    pub settings: bool,
    /// Whether the nodes of one role count for all roles of its service.
    pub shared: bool,
}

impl NamedNodes {
    /// The name of a node in templates.
    pub const NAME: &str = "name";
    /// Its port.
    pub const PORT: &str = "port";
    /// Its further settings.
    pub const SETTINGS: &str = "settings";
    /// Of a shared node: whether the role itself declares it.
    pub const DECLARED_HERE: &str = "declared_here";
}
