//! `requires` and `compat`: the versions of other modules that a module works with.

use super::kinds::{module_name, negated, only_expr, only_template};
use super::names;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::values::ExpectedValue;
use crate::config::read::{Child, Kind, Node, arg, child, name, node, parts, prop, span, text};
use crate::diag::{Span, Spanned};
use crate::primitives::{ModuleName, Name, Version};

node! {
    /// A module whose software must be on the same host, and the accepted versions of it.
    #[derive(Debug, Clone)]
    pub struct Requirement in Scope {
        /// Its name.
        module: Spanned<ModuleName> = arg("MODULE", module_name()).needed(),
        /// A `part` of this module's software that is the required software. It is used unless `cluster.kdl` declares a version.
        bundled: Option<Spanned<String>> = prop("bundled", text().spanned()).optional("none"),
        /// The rows of the table; the first match counts. An empty table accepts any version.
        rows: Vec<RequirementRow> = parts! {
            own = RequirementRow::parts().and_then(own_row).or_none(),
            /// A row of the table of versions.
            rows = child("row", RequirementRow::parts()).many(),
            => own.into_iter().chain(rows).collect()
        },
    }
}

/// The nodes `requires`.
pub(super) fn requirement() -> Child<Requirement, Scope> {
    child("requires", Requirement::parts()).unique("the required module", "write the versions as rows of one table")
}

/// The properties of `requires` itself are a row if they name versions.
fn own_row(row: RequirementRow, node: &Node<'_>, _: &Scope) -> Option<RequirementRow> {
    if node.has_prop("supported") || node.has_prop("proven") {
        return Some(row);
    }
    node.takes_no_prop("when", "without `supported` or `proven`");
    None
}

node! {
    /// One row: prefixes of versions of the other module, for some versions of this one.
    #[derive(Debug, Clone)]
    pub struct RequirementRow in Scope {
        /// Over the module's own `version`. The first row that holds is used.
        when: Option<Expr> = prop("when", only_expr(names::VERSION)).optional("always"),
        /// Versions that the vendor supports.
        supported: Vec<Version> = prop("supported", version_prefixes()).or_empty("none"),
        /// Versions that the tests of es_cluster prove: used with a warning. Others are refused.
        proven: Vec<Version> = prop("proven", version_prefixes()).or_empty("none"),
        /// Place in the module's file.
        span: Span = span(),
    }
}

fn version_prefixes() -> Kind<Vec<Version>, Scope> {
    const WHAT: &str = "versions separated by blanks, such as \"8 11\"";
    Kind::new(WHAT, |raw| {
        let parse = |text: &str| text.split_whitespace().map(|word| Version::parse(word).ok()).collect();
        let help = "write the beginning of each version: \"11\" stands for 11.0.13";
        raw.value.as_string().and_then(parse).ok_or_else(|| ExpectedValue::new(WHAT).help(help))
    })
}

node! {
    /// A version rule between two modules of one cluster.
    #[derive(Debug, Clone)]
    pub struct CompatRule in Scope {
        /// The rule's name.
        name: Name = arg("NAME", name()).called("the rule's name").needed(),
        /// The other module.
        with: Spanned<ModuleName> = prop("with", module_name()).needed(),
        // The field has the opposite of `if`: what must hold.
        /// Which versions do not go together, over `version` and `other`.
        must: Expr = prop("if", negated(names::COMPAT)).older_as("must", only_expr(names::COMPAT)).needed(),
        /// The message.
        says: Template = prop("says", only_template(names::COMPAT)).needed(),
    }
}
