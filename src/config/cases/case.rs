//! `case`.

use super::answers::{CaseAnswer, answers};
use super::expectations::{Expectation, expectations};
use super::platform::{PLATFORM, declaration, no_platform, own_sections, sections};
use super::scope::{CaseScope, CaseSections, target, values_of};
use crate::config::read::{Child, Node, Part, Times, arg, child, later, map, name, node, of, parts, prop, text};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::Name;
use std::collections::BTreeMap;

node! {
    /// A small platform, what its services answer, and what the module must make of that.
    #[derive(Debug, Clone)]
    pub struct ModuleCase in CaseScope {
        /// What it shows.
        name: Spanned<String> = arg("NAME", text().spanned()).called("a sentence that says what it shows").needed(),
        /// The folder of its file. The files that its declaration names are there.
        folder: String = later().and_then(|(), _, scope: &CaseScope| Some(scope.folder.clone())),
        /// The text of its `cluster.kdl`.
        declaration: String = declared("none").map(|(platform, own)| declaration(platform.unwrap_or_default(), own)),
        /// What the hosts run. Instances that only this declares are removed.
        before: Option<String> = before(),
        /// Instances that refuse connections.
        down: Vec<Spanned<String>> = values_of("down", arg("TARGET", target()).about("One of them.")),
        /// Files that the data has.
        found: Vec<Name> = values_of("found", arg("NAME", name()).about("A `find` of `upgrade`.")),
        /// The source that `cluster.lock` has for the module's software.
        "locked-source" {
            /// As in that file, such as `maven GROUP:NAME:VERSION`.
            locked_source: Option<String> = arg("TEXT", text()).needed().or_none(),
        }
        /// The parts that the module's software has; it lacks the others. Without the node neither is known.
        contains: Option<Vec<Spanned<String>>> =
            child("contains", arg("PATH", text().spanned()).several().about("A `part` of `artifact`.")).optional(),
        /// What had a fault before the run. The gates accept it.
        known_faults: Vec<KnownFault> = child("known-fault", KnownFault::parts()).many(),
        /// What the instances answer.
        answers: Vec<CaseAnswer> = answers(),
        /// The declaration is refused. Without the node it must be accepted.
        refused: Vec<Spanned<String>> =
            values_of("refused", arg("TEXT", text().spanned()).about("A part of a message, or of its help.")),
        /// What must be true of an accepted declaration.
        expectations: Vec<Expectation> = expectations(),
    }
}

node! {
    /// What had one fault before the run.
    #[derive(Debug, Clone)]
    pub struct KnownFault in CaseScope {
        /// A `fault` of the module.
        fault: Name = arg("NAME", name()).called("the fault's name").needed(),
        /// The count of this key.
        counts: BTreeMap<String, u64> = map("KEY", of::<u64, _>()).map(BTreeMap::from_iter),
    }
}

/// The nodes `case`.
pub(super) fn case() -> Child<ModuleCase, CaseScope> {
    let content = ModuleCase::parts().check(|case, node, _| {
        if let Some(refusal) = case.refused.first().filter(|_| !case.expectations.is_empty()) {
            let diag = Diag::at(Code::Duplicate, refusal.span, "nothing else can be expected of a refused declaration");
            node.cx.report(diag.label("refused here").help("move the other expectations into a case of their own"));
        }
    });
    let about =
        "A declaration, answers, and what is expected. Its own sections and answers win over those of its platform.";
    child("case", content).times(Times::Many).about(about)
}

fn before() -> Part<Option<String>, CaseScope> {
    child("before", declared("the case's declaration")).optional().and_then(|before, case, scope| {
        Some(before.map(|(platform, own)| declaration(platform.unwrap_or_else(|| sections_of(case, scope)), own)))
    })
}

/// The sections of the platform that a node names, and its own.
fn declared(without_platform: &'static str) -> Part<(Option<CaseSections>, CaseSections), CaseScope> {
    let platform = text().and_then(|name, cx, scope: &CaseScope| {
        let sections = scope.platforms.get(&name.value).cloned();
        sections.or_else(|| cx.fail(no_platform(&name, scope.platforms.keys())))
    });
    parts! {
        /// The platform that it begins with.
        platform = prop(PLATFORM, platform).optional(without_platform),
        own = sections(),
        => (platform, own)
    }
}

/// The name of a case's platform, whose mistakes are already reported.
pub(super) fn platform_of<'a>(case: &Node<'a>) -> Option<&'a str> {
    case.prop(PLATFORM)?.raw.value.as_string()
}

/// All sections of a case.
fn sections_of(case: &Node<'_>, scope: &CaseScope) -> CaseSections {
    let inherited = platform_of(case).and_then(|name| scope.platforms.get(name)).cloned().unwrap_or_default();
    inherited.into_iter().chain(own_sections(case)).collect()
}
