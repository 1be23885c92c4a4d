//! The machinery that reads both languages. A node is declared once, as a struct in [`node!`]; its decoder and its rows in
//! `docs/reference.md` follow from that declaration.
//!
//! ```text
//! node! {
//!     /// A gate.
//!     pub struct Gate in Scope {
//!         /// How long to wait.                                     the text in the reference
//!         within: Duration = prop("within", duration()).or("1m"),   the property, its kind of value, its default
//!     }
//! }
//! ```
//!
//! The right side of a field is a [`Part`]. [`arg`] and [`prop`] make one from a [`Kind`] of value, [`child`] from the
//! part of another node, such as `Gate::parts()`. Parts report every mistake, and never stop at the first one.

mod children;
mod declare;
mod entries;
mod kind;
mod node;
mod part;
pub(super) mod range;
pub(super) mod report;
mod table;
pub(super) mod values;
mod written;

pub(super) use children::{Child, Kinds, any_child, child, kinds_of};
pub(super) use declare::{node, parts};
pub(super) use entries::{EntrySlot, arg, either, flag, map, older, prop, props};
pub(super) use kind::{
    Kind, Unread, choices, duration, name, of, one_of, path, share, text, unread, version, word_list,
};
pub(super) use node::{Cx, MOST_BYTES, Node, utf8};
pub(super) use part::{Part, all, later, node_name, span};
pub use table::{Absent, Called, Field, Spec, Times};
