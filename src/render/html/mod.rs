//! A plan as one HTML page: the headline, the refusals, the steps as a picture and as a list, and every difference with
//! its diff. The page needs no other file, and its policy forbids to load any.
//!
//! The template engine escapes the text of files, hosts and services. None of it becomes a script, a style or an
//! address.

mod groups;
mod place;
mod steps;

use super::graph::{self, GRAPH_CSS, PALETTE_CSS};
use super::headline::headline;
use super::notes;
use super::staged_steps::staged_lines;
use super::step_group::StepGroup;
use super::step_groups::step_groups;
use super::words::count;
use super::{ShownPlan, duration};
use crate::plan::{Outcome, Plan, Summary};
use data_encoding::BASE64;
use groups::PageGroup;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior};
use place::PageFilters;
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use std::fmt::Write as _;
use steps::ListedStep;

const TEMPLATE: &str = include_str!("page.html");
const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// The variables of the template.
#[derive(Serialize)]
struct PlanPage {
    style: String,
    style_hash: String,
    script: &'static str,
    script_hash: String,
    cluster: String,
    outcome: &'static str,
    verdict: &'static str,
    headline: String,
    tiles: Vec<Tile>,
    refusals: Vec<PageRefusal>,
    no_return: Vec<ListedStep>,
    deleting: Vec<ListedStep>,
    warnings: Vec<PageWarning>,
    notes: Vec<String>,
    hosts: Vec<String>,
    host_list: String,
    roles: Vec<String>,
    kinds: Vec<groups::FilterKind>,
    steps_summary: String,
    /// The estimate, if earlier runs give one.
    time: Option<String>,
    graph: Option<String>,
    staged: Vec<String>,
    steps: Vec<ListedStep>,
    changes_summary: String,
    groups: Vec<PageGroup>,
    diffs: bool,
    open: bool,
    /// `None` for a plan without steps.
    digest: Option<String>,
    inputs: Vec<PageInput>,
}

/// A number at the top of the page.
#[derive(Serialize)]
struct Tile {
    name: &'static str,
    number: usize,
    tone: &'static str,
}

#[derive(Serialize)]
struct PageRefusal {
    name: String,
    message: String,
    help: String,
    waived: Option<String>,
    help_lacks_waiver: bool,
}

#[derive(Serialize)]
struct PageWarning {
    name: String,
    message: String,
}

#[derive(Serialize)]
struct PageInput {
    name: &'static str,
    digest: String,
    short: String,
}

/// The plan with its report as a page.
pub(super) fn html(shown: &ShownPlan<'_>) -> String {
    let page = page(shown);
    let mut engine = Environment::new();
    engine.set_undefined_behavior(UndefinedBehavior::Strict);
    if let Ok(syntax) =
        SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).keep_trailing_newline(true).build()
    {
        engine.set_syntax(syntax);
    }
    // This can only fail for a mistake in the template, with which the tests render every scenario.
    let added = engine.add_template("page.html", TEMPLATE);
    let rendered = added.and_then(|()| engine.get_template("page.html")?.render(Serde(page)));
    rendered
        .unwrap_or_else(|mistake| format!("<!doctype html><p>The page could not be made: {:?}</p>\n", mistake.kind()))
}

fn page(shown: &ShownPlan<'_>) -> PlanPage {
    let ShownPlan { plan, report, platform, durations, .. } = *shown;
    let filters = PageFilters::new(plan, platform);
    let style = format!("{PALETTE_CSS}{GRAPH_CSS}{STYLE}");
    let entries = step_groups(plan);
    let steps: Vec<ListedStep> =
        entries.iter().enumerate().map(|(n, entry)| ListedStep::new(n + 1, entry, &filters)).collect();
    let listed = |is_wanted: fn(&StepGroup<'_>) -> bool| {
        entries.iter().zip(&steps).filter(|(entry, _)| is_wanted(entry)).map(|(_, step)| step.clone()).collect()
    };
    let (groups, left_out) = groups::groups(plan, &filters);
    let graph = if entries.is_empty() { None } else { graph::graph_of(platform, plan).ok() };
    let lines: usize = groups.iter().map(PageGroup::diff_lines).sum();
    PlanPage {
        style_hash: hash(&style),
        style,
        script_hash: hash(SCRIPT),
        script: SCRIPT,
        cluster: plan.cluster.to_string(),
        outcome: outcome(plan).0,
        verdict: outcome(plan).1,
        headline: headline_without_name(plan),
        tiles: tiles(plan),
        refusals: plan.refusals.iter().map(page_refusal).collect(),
        no_return: listed(|entry| entry.no_return),
        deleting: listed(|entry| !entry.deletes.is_empty()),
        warnings: plan.warnings.iter().map(page_warning).collect(),
        notes: notes::sentences(report),
        host_list: filters.script_list(),
        hosts: filters.names(),
        roles: filters.roles(),
        kinds: groups::kinds(&groups),
        steps_summary: steps_summary(plan, steps.len()),
        time: duration::estimate(plan, durations),
        graph: graph.map(|graph| graph::embedded(&graph)),
        staged: staged_lines(plan),
        steps,
        changes_summary: changes_summary(plan, groups.len(), left_out),
        diffs: lines > 0,
        open: lines <= groups::FEW_LINES,
        groups,
        digest: (!plan.steps.is_empty()).then(|| plan.digest().to_string()),
        inputs: inputs(plan),
    }
}

/// The outcome as a word for the style sheet, and as text.
fn outcome(plan: &Plan) -> (&'static str, &'static str) {
    match plan.outcome() {
        Outcome::Nothing if plan.failed_changes() > 0 => ("refused", "A failed change is held"),
        Outcome::Nothing if plan.may_lack_steps() => ("unobserved", "Not all settings were read"),
        Outcome::Nothing => ("nothing", "Nothing to do"),
        Outcome::Changes => ("changes", "Can be applied"),
        Outcome::Unobserved => ("unobserved", "Not all hosts were observed"),
        Outcome::Refused => ("refused", "Refused"),
    }
}

/// The headline without the cluster's name, which the page has as its title.
fn headline_without_name(plan: &Plan) -> String {
    let line = headline(plan);
    line.strip_prefix(&format!("{}: ", plan.cluster)).map_or(line.clone(), str::to_owned)
}

fn tiles(plan: &Plan) -> Vec<Tile> {
    let Summary { hosts, unobserved, instances, changes, starts, restarts, reloads, stops, files, leaves } =
        plan.summary;
    let refused = plan.standing_refusals().count();
    let always = [("changes", changes, ""), ("hosts observed", hosts, ""), ("instances", instances, "")];
    let sometimes = [
        ("to start", starts, ""),
        ("to restart", restarts, "warm"),
        ("to reload", reloads, ""),
        ("to stop", stops, "warm"),
        ("to remove", leaves, "warm"),
        ("files to write", files, ""),
        ("not observed", unobserved, "bad"),
        ("refused", refused, "bad"),
        ("warnings", plan.warnings.len(), "warm"),
    ];
    let sometimes = sometimes.into_iter().filter(|(_, number, _)| *number > 0);
    always.into_iter().chain(sometimes).map(|(name, number, tone)| Tile { name, number, tone }).collect()
}

fn page_refusal(refusal: &crate::plan::Refusal) -> PageRefusal {
    PageRefusal {
        name: refusal.name.to_string(),
        message: notes::message(&refusal.message_with_place()),
        help: refusal.help.clone(),
        help_lacks_waiver: notes::help_lacks_waiver(refusal),
        waived: refusal.waived.as_deref().map(notes::message),
    }
}

fn page_warning(warning: &crate::plan::Warning) -> PageWarning {
    PageWarning { name: warning.name.to_string(), message: notes::message(&warning.message) }
}

fn steps_summary(plan: &Plan, steps: usize) -> String {
    if plan.steps.is_empty() {
        let is_as_declared = plan.failed_changes() == 0 && !plan.may_lack_steps();
        return if is_as_declared { "Nothing to do." } else { "No steps." }.to_owned();
    }
    format!("{}; each waits for the one before it.", count(steps, "step"))
}

fn changes_summary(plan: &Plan, groups: usize, left_out: usize) -> String {
    if groups == 0 {
        return "Everything is as declared.".to_owned();
    }
    let mut text = format!("{}; identical ones are shown once.", count(plan.changes.len(), "difference"));
    if left_out > 0 {
        let lines = count(left_out, "line");
        _ = write!(text, " {lines} of diffs are left out here; `esplan --diff full` shows them.");
    }
    text
}

fn inputs(plan: &Plan) -> Vec<PageInput> {
    let input = |(name, digest): (&'static str, crate::model::Digest)| PageInput {
        name,
        digest: digest.to_string(),
        short: digest.short(),
    };
    let inputs = &plan.inputs;
    let made_from = [("file", inputs.file), ("modules", inputs.modules), ("lock", inputs.lock)];
    made_from.into_iter().map(input).collect()
}

/// The hash by which the page's policy allows a script or a style.
fn hash(text: &str) -> String {
    format!("sha256-{}", BASE64.encode(&Sha256::digest(text.as_bytes())))
}
