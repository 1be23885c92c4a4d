//! A plan as the comment of a merge request: the headline, the refusals, and in folded parts the steps and the
//! differences. Text of files and hosts is in fences and code spans, which it can't end.

use super::changes::{self, ChangeBlock};
use super::headline::headline;
use super::shown_plan::ShownPlan;
use super::step_groups::instances_without_return;
use super::text_writer::{TextOptions, TextWriter};
use super::words::count;
use super::{deletions, notes, steps};
use crate::inventory::{printable, visible};
use crate::plan::{Outcome, Plan};
use std::fmt::Write as _;

/// Longest comment, in bytes: below what the forges take (65,536 characters), with room for a line of their own.
const LIMIT: usize = 60_000;

/// Most bytes for the notes, and for the steps.
const PART: usize = 14_000;

/// Most bytes for one block of differences.
const BLOCK: usize = 9_000;

/// Longest difference that is shown in a list and not in a block, in characters.
const LINE: usize = 120;

/// Bytes that are kept free for the line about differences that were left out.
const SPARE: usize = 600;

/// Columns of text in a fence.
const WIDTH: usize = 100;

/// The plan, ready to be posted; never longer than 60,000 bytes.
pub(super) fn markdown(shown: &ShownPlan<'_>) -> String {
    let ShownPlan { plan, report, .. } = *shown;
    let writer = TextWriter::new(&TextOptions { width: WIDTH, ..TextOptions::default() });
    let mut text = format!("### {}\n\n{}\n", escaped(&headline(plan)), verdict(plan));
    let edits = super::edits::section(report, &writer);
    if !edits.is_empty() {
        _ = write!(text, "\n{}", fenced("text", &edits, BLOCK));
    }
    let notes = notes::section(plan, report, &writer);
    if !notes.is_empty() {
        _ = write!(text, "\n{}", fenced("text", &notes, PART));
    }
    let without_return = instances_without_return(plan);
    if !without_return.is_empty() {
        let names = code(&printable(&super::fold::instances(without_return.iter().copied()), SPARE));
        _ = writeln!(
            text,
            "\n**Point of no return:** {} can't be rolled back: {names}",
            count(without_return.len(), "instance")
        );
    }
    if plan.deletes_data() {
        let sentences = fenced("text", &deletions::of_plan(plan).join("\n"), BLOCK);
        _ = write!(text, "\n**Point of no return:** this plan deletes data.\n\n{sentences}");
    }
    let steps = steps::section(plan, &writer);
    if !steps.is_empty() {
        text.push_str(&folded("Steps in order", &fenced("text", &steps, PART)));
    }
    // Long lines are not broken, as in a diff.
    let blocks = changes::blocks(plan, &TextWriter { width: usize::MAX, ..writer });
    let (mut left_out, mut names) = (0, Vec::new());
    for block in &blocks {
        let part = match block.lines.as_slice() {
            [one] if one.chars().count() <= LINE => format!("\n- {} {}\n", code(&block.head), code(one.trim())),
            lines => folded(&title(block), &fenced("diff", &unindented(lines), BLOCK)),
        };
        if text.len() + part.len() + SPARE > LIMIT {
            left_out += 1;
            names.push(block.head.as_str());
        } else {
            text.push_str(&part);
        }
    }
    if left_out > 0 {
        let how_many = format!("{} of {}", left_out, count(blocks.len(), "difference"));
        let names = printable(&names.join(", "), SPARE / 3);
        _ = writeln!(text, "\n**Left out here:** {how_many} ({}). `esplan --diff full` shows all.", code(&names));
    }
    text
}

/// Whether the plan can be applied, in one sentence.
fn verdict(plan: &Plan) -> &'static str {
    match plan.outcome() {
        Outcome::Nothing if plan.failed_changes() > 0 => {
            "**Not as declared:** a failed change is held, and this plan does not try it again."
        }
        Outcome::Nothing if plan.may_lack_steps() => "**Unknown:** a setting could not be read, and may differ.",
        Outcome::Nothing => "**Nothing to do:** this plan changes nothing.",
        Outcome::Changes => "**Changes:** `esapply` shows this plan again and asks before it applies it.",
        Outcome::Unobserved => "**Not observed:** a host could not be observed, so this plan can't be applied.",
        Outcome::Refused => "**Refused:** a safety rule blocks this plan, so it can't be applied.",
    }
}

/// The title of a folded block.
fn title(block: &ChangeBlock) -> String {
    let first = block.lines.iter().map(|line| line.trim()).find(|line| !line.is_empty()).unwrap_or_default();
    let is_difference = |line: &&String| line.starts_with("  ") && !line.starts_with("      ");
    let more = block.lines.iter().filter(is_difference).count().saturating_sub(1);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    format!("<code>{}</code> {}{more}", html(&printable(&block.head, 300)), html_code(&printable(first, LINE)))
}

/// Moves signs and lines of diffs to the first column, as in a diff.
fn unindented(lines: &[String]) -> String {
    let mut text = String::new();
    for line in lines {
        text.push_str(line.strip_prefix("      ").or_else(|| line.strip_prefix("  ")).unwrap_or(line));
        text.push('\n');
    }
    text
}

/// A part that the reader can open.
fn folded(title: &str, body: &str) -> String {
    let title = if title.starts_with('<') { title.to_owned() } else { html(title) };
    // The empty lines end the HTML, so that the forge reads the body as Markdown again.
    format!("\n<details><summary>{title}</summary>\n\n{body}\n</details>\n")
}

/// Text in a fence that is longer than any run of backticks in it. Only the first `limit` bytes are kept.
fn fenced(language: &str, text: &str, limit: usize) -> String {
    let text = visible(text.trim_end_matches('\n'));
    let (mut kept, mut lines) = (String::new(), text.lines());
    for line in lines.by_ref() {
        if kept.len() + line.len() > limit {
            let rest = 1 + lines.count();
            _ = writeln!(kept, "... left out here: {}", count(rest, "more line"));
            break;
        }
        kept.push_str(line);
        kept.push('\n');
    }
    let fence = "`".repeat(longest_run(&kept).max(2) + 1);
    format!("{fence}{language}\n{kept}{fence}\n")
}

/// Text without line ends as a code span.
fn code(text: &str) -> String {
    let ticks = "`".repeat(longest_run(text) + 1);
    // Markdown removes these blanks. Without them a backtick at the end would join the closing ones.
    let blank = if text.starts_with('`') || text.ends_with('`') { " " } else { "" };
    format!("{ticks}{blank}{text}{blank}{ticks}")
}

/// The longest run of backticks.
fn longest_run(text: &str) -> usize {
    text.split(|c| c != '`').map(str::len).max().unwrap_or(0)
}

/// Text as a part of HTML.
fn html(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            c => safe.push(c),
        }
    }
    safe
}

/// Text as code in HTML, in which a forge finds no names of people or numbers of issues.
fn html_code(text: &str) -> String {
    format!("<code>{}</code>", html(text))
}

/// Text with its Markdown characters escaped.
fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        if matches!(c, '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '#' | '@' | '!' | '|' | '~' | '&' | '$') {
            safe.push('\\');
        }
        safe.push(c);
    }
    safe
}
