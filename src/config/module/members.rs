//! `members`: how a service that keeps its own list of voters learns of one that joins or leaves.

use super::drain_setting::DrainSetting;
use super::scope::Scope;
use crate::config::read::{Node, Part, child, flag, later, node, parts};
use crate::diag::{Code, Diag};

node! {
    /// Settings that are written when the members of a service change.
    #[derive(Debug, Clone, Default)]
    pub struct MemberChanges in Scope {
        /// Written just before the first start of a voter whose service runs. Voters then join one at a time.
        joins: Vec<DrainSetting> = member_setting("join"),
        /// Written for a removed voter, before its stop. The others then need no majority with it. A failure keeps the instance.
        leaves: Vec<Leave> = child("leave", Leave::parts()).many(),
        /// Written when a removed instance has stopped. Its failure is a warning.
        after_stop: Vec<DrainSetting> = member_setting("after-stop"),
    }
}

node! {
    /// A setting by which a removed voter leaves.
    #[derive(Debug, Clone)]
    pub struct Leave in Scope {
        /// The setting.
        setting: DrainSetting = DrainSetting::parts(later(), later()),
        /// A voter that does not serve is removed without any `leave`.
        only_if_up: bool = flag("only-if-up"),
    }
}

/// The nodes with this name, each a setting with its new value.
pub(super) fn member_setting(word: &'static str) -> Part<Vec<DrainSetting>, Scope> {
    child(word, DrainSetting::parts(later(), later())).many()
}

/// The node `members`.
pub(super) fn member_changes() -> Part<MemberChanges, Scope> {
    let changes = parts! { changes = child("members", MemberChanges::parts()).or_empty(), => changes };
    changes.check(needs_votes)
}

fn needs_votes(changes: &MemberChanges, module: &Node<'_>, _: &Scope) {
    let children = module.children();
    let is_about_voters = !changes.joins.is_empty() || !changes.leaves.is_empty();
    let members = children.iter().find(|child| child.name() == "members").filter(|_| is_about_voters);
    if let Some(members) = members.filter(|_| children.iter().all(|child| child.name() != "votes")) {
        let diag =
            Diag::at(Code::Missing, members.span(), "`join` and `leave` are for voters, and the module has none");
        module
            .cx
            .report(diag.label("no `votes`").help("add votes \"true\", or a condition for the instances that vote"));
    }
}
