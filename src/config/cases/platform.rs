//! `platform`: the sections and answers that several cases begin with.

use super::answers::{CaseAnswer, answers, over_answers};
use super::scope::{CaseScope, CaseSections};
use crate::config::read::report::suggest;
use crate::config::read::{Called, Child, Cx, Node, Part, Spec, Times, arg, child, parts, prop, text};
use crate::diag::{Code, Diag, Spanned};
use indexmap::IndexMap;

/// The name of the node, and of the property that refers to one.
pub(super) const PLATFORM: &str = "platform";

/// The nodes of `cluster.kdl` that a case can have, with the text of those that it need not have. The addresses are
/// reserved for documentation (RFC 5737).
const SECTIONS: [(&str, &str); 9] = [
    ("cluster", "cluster \"test\""),
    ("hosts", "hosts { \"node[1-9]\" address=\"192.0.2.[1-9]\"; }"),
    ("versions", ""),
    ("rollout", ""),
    ("secrets", ""),
    ("secret", ""),
    ("ca", ""),
    ("roles", ""),
    ("accept", ""),
];

/// What a case takes from its platform.
#[derive(Debug, Clone, Default)]
pub(super) struct CaseBase {
    pub(super) sections: CaseSections,
    pub(super) answers: Vec<CaseAnswer>,
}

/// A platform as its node has it.
pub(super) struct WrittenPlatform {
    pub(super) name: Spanned<String>,
    begins_with: Option<Spanned<String>>,
    own: CaseBase,
}

type WrittenPlatforms = IndexMap<String, WrittenPlatform>;

/// The nodes `platform`.
pub(super) fn platform() -> Child<WrittenPlatform, CaseScope> {
    let content = parts! {
        /// Its name.
        name = arg("NAME", text().spanned()).called("a name").needed(),
        /// The platform that it begins with.
        begins_with = prop(PLATFORM, text().spanned()).optional("none"),
        sections = sections(),
        answers = answers(),
        => WrittenPlatform { name, begins_with, own: CaseBase { sections, answers } }
    };
    let about = "A declaration and answers that the cases in all files of the module can name.";
    child(PLATFORM, content).times(Times::Many).about(about)
}

/// Each platform with all that it takes from others.
pub(super) fn completed(platforms: &WrittenPlatforms, cx: &Cx) -> IndexMap<String, CaseBase> {
    let on_top = |mut base: CaseBase, platform: &WrittenPlatform| {
        base.sections.extend(platform.own.sections.clone());
        CaseBase { answers: over_answers(&base.answers, platform.own.answers.clone()), ..base }
    };
    let whole = |platform| with_bases(platform, platforms, cx).into_iter().rev().fold(CaseBase::default(), on_top);
    platforms.iter().map(|(name, platform)| (name.clone(), whole(platform))).collect()
}

/// A platform, the one that it begins with, and so on. Reports only the mistakes of the first.
fn with_bases<'a>(first: &'a WrittenPlatform, platforms: &'a WrittenPlatforms, cx: &Cx) -> Vec<&'a WrittenPlatform> {
    let mut chain = vec![first];
    let Some(named) = &first.begins_with else { return chain };
    if !platforms.contains_key(&named.value) {
        cx.report(no_platform(named, platforms.keys()));
    }
    while let Some(base) = chain.last().and_then(|last| platforms.get(&last.begins_with.as_ref()?.value)) {
        // Of the platforms in a circle, the first by name reports it.
        if base.name.value == first.name.value && chain.iter().all(|other| other.name.value >= first.name.value) {
            let circle: Vec<&str> = chain.iter().chain([&first]).map(|platform| platform.name.as_str()).collect();
            let message = format!("platforms begin with each other: {}", circle.join(" → "));
            let diag = Diag::at(Code::Cycle, named.span, message).label("leads back to this platform");
            cx.report(diag.help("name another platform here, or none"));
        }
        if chain.iter().any(|seen| seen.name.value == base.name.value) {
            break;
        }
        chain.push(base);
    }
    chain
}

pub(super) fn no_platform<'a>(name: &Spanned<String>, known: impl Iterator<Item = &'a String>) -> Diag {
    let known: Vec<&str> = known.map(String::as_str).collect();
    let diag = Diag::at(Code::Unresolved, name.span, format!("there is no platform `{name}`"));
    suggest(diag, name, &known, "no file of this module's cases declares it")
}

/// The sections in a block, as texts. They are checked when the case runs.
pub(super) fn sections() -> Part<CaseSections, CaseScope> {
    let section = |(name, default): (&'static str, &str)| {
        let about = match name {
            _ if default.is_empty() => "As in `cluster.kdl`.",
            "cluster" => "As in `cluster.kdl`. Without it the cluster is named `test`.",
            _ => "As in `cluster.kdl`. Without it there are `node[1-9]` at `192.0.2.[1-9]`.",
        };
        Spec { name: Called::Word(name), about, times: Times::Many, ..Spec::default() }
    };
    Part::new(Spec { block: SECTIONS.map(section).into(), ..Spec::default() }, |node, _| Some(own_sections(node)))
}

pub(super) fn own_sections(node: &Node<'_>) -> CaseSections {
    let children = node.children();
    let texts = |name| children.iter().filter(|child| child.name() == name).map(Node::text).collect::<Vec<_>>();
    SECTIONS.into_iter().map(|(name, _)| (name, texts(name).join("\n"))).filter(|(_, text)| !text.is_empty()).collect()
}

/// The text of a `cluster.kdl` in which the `own` sections replace those of `base`.
pub(super) fn declaration(mut base: CaseSections, own: CaseSections) -> String {
    base.extend(own);
    let section = |(name, default): (&str, &'static str)| base.get(name).map_or(default, String::as_str);
    SECTIONS.map(section).into_iter().filter(|text| !text.is_empty()).flat_map(|text| [text, "\n"]).collect()
}
