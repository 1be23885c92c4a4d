//! `upgrade`: changes of versions that are refused, and what the others leave to an operator.

use super::kinds::{expr, pattern, template};
use super::names::{self, snake};
use super::rules::RULE_TWICE;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Kind, arg, child, flag, name, node, prop, text, version};
use crate::diag::Spanned;
use crate::primitives::{Name, Version};

node! {
    /// What a module knows of changes of versions.
    #[derive(Debug, Clone, Default)]
    pub struct Upgrade in Scope {
        /// A file in the data folder that rules check.
        finds: Vec<Find> = child("find", Find::parts()).many(),
        /// A refused change of versions. It can be waived as `MODULE.NAME`.
        steps: Vec<UpgradeStep> = child("step", UpgradeStep::parts()).unique("the step", RULE_TWICE).many(),
        /// A change for which all instances stop together. The plan is refused until `MODULE.NAME` is waived.
        outages: Vec<OutageRule> = child("outage", OutageRule::parts()).unique("the outage", RULE_TWICE).many(),
        /// What an operator has to do after an upgrade. The plan says it.
        remains: Vec<RemainingWork> = child("remains", RemainingWork::parts()).many(),
    }
}

node! {
    /// A file in the data folder that rules check.
    #[derive(Debug, Clone)]
    pub struct Find in Scope {
        /// Its name, below `found`: `found.NAME` is true or false.
        name: Name = arg("NAME", name()).called("a name for the file").needed(),
        /// A path in the data folder; `*` is any part of a name.
        pattern: String = arg("PATTERN", pattern()).called("a path in the data folder").needed(),
        /// The parameter with another folder, such as that of a transaction log. The folder must exist.
        folder: Option<Name> = prop("in", folder_param()).optional("the data folder"),
    }
}

fn folder_param() -> Kind<Name, Scope> {
    name().is("a parameter of the module").and_then(|name, _, scope: &Scope| {
        // Called only to report a name that is not a parameter.
        scope.expr(Spanned::new(snake(name.as_str()), name.span), &[]);
        Some(name.value)
    })
}

node! {
    /// A refused change of versions.
    #[derive(Debug, Clone)]
    pub struct UpgradeStep in Scope {
        /// Its name.
        name: Name = arg("NAME", name()).called("the rule's name").needed(),
        /// The condition, over `from`, `to`, `found`, `was`, `config`, `leaving` (ids of removed instances), `running` (how many
        /// run) and an instance's context.
        when: Expr = prop("if", expr(names::STEP)).older("when").needed(),
        /// Why.
        says: Template = prop("says", template(names::STEP)).needed(),
        /// The version to go to first.
        through: Option<Version> = prop("through", version()).optional("none"),
        /// The way out.
        help: Option<String> = prop("help", text()).optional("go through that version"),
        /// Also for changes that keep the version.
        same_version: bool = flag("same-version"),
    }
}

node! {
    /// A change that instances can't make one after the other.
    #[derive(Debug, Clone)]
    pub struct OutageRule in Scope {
        /// Its name.
        name: Name = arg("NAME", name()).called("the rule's name").needed(),
        /// The condition, over `from`, `to`, `ran_with`, `changed_files` and the context of an instance that serves.
        condition: Expr = prop("if", expr(names::OUTAGE)).needed(),
        /// Why.
        says: Template = prop("says", template(names::OUTAGE)).needed(),
        /// A way without an outage.
        help: Option<Template> = prop("help", template(names::OUTAGE)).optional("there is none"),
    }
}

node! {
    /// What an operator has to do after a change of versions.
    #[derive(Debug, Clone)]
    pub struct RemainingWork in Scope {
        /// The condition, over `from`, `to` and an instance's context.
        when: Expr = prop("if", expr(names::CHANGE)).needed(),
        /// What, with the command.
        says: Template = prop("says", template(names::CHANGE)).needed(),
    }
}
