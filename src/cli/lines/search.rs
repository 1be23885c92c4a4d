//! The kinds of searches: the newest lines, those around one, counts, and following.

use super::fields;
use super::follow::LineFollower;
use super::output::{LineOutput, print, time_of};
use super::store::{
    FieldCaveat, FindLines as _, FoundLines, LinePages, LineRequest, LineStore, SearchFailure, StoredLine,
    WantedOfLines,
};
use crate::cli::error::CliError;
use crate::cli::exit::Exit;
use crate::expr::{QueryOutline, query_fields};
use crate::model::named;
use crate::render::count;
use std::ops::ControlFlow;
use std::time::Duration;

/// Pause between two rounds of `--follow`.
const PAUSE: Duration = Duration::from_secs(1);
/// The lines that `--follow` knows again. They take about 50 MiB.
const MOST_REMEMBERED: usize = 1_000_000;
/// Of the lines that wait in memory for their order.
const MOST_BYTES: usize = 256 << 20;
/// How many terms are searched alone, to explain a search without a match. Each costs a request.
const MOST_TERMS_ASKED: usize = 4;
/// How many values of a field are read for the same purpose.
const MOST_VALUES_READ: usize = 1000;

pub(super) struct LineSearch<'a> {
    pub(super) store: LineStore<'a>,
    pub(super) output: LineOutput<'a>,
    /// The query and the time.
    pub(super) request: LineRequest,
}

impl LineSearch<'_> {
    /// Counts the matches, and checks the query and its fields. `field` of the request gets its whole name.
    pub(super) async fn begin(&mut self) -> Result<FoundLines, CliError> {
        let elsewhere = self.store.elsewhere.iter().map(|name| format!("{name} stores its lines in another service"));
        self.output.note_gaps(elsewhere);
        let found = self.store.find(&self.request).await?;
        self.output.note_gaps(found.gaps.clone());
        if found.has_index {
            let checked = self.check_fields().await;
            // An index that does not answer may have the field.
            checked.map_err(|error| if found.gaps.is_empty() { error } else { error.exiting(Exit::Unobserved) })?;
        }
        Ok(found)
    }

    async fn check_fields(&mut self) -> Result<(), CliError> {
        let query = self.request.query.as_deref().unwrap_or_default();
        let mut names = query_fields(query);
        names.extend(QueryOutline::of(query).searches_text.then(|| "message".to_owned()));
        if names.is_empty() && self.request.field.is_none() {
            return Ok(());
        }
        let known = self.store.fields().await?;
        let mut used = names.iter().map(|name| fields::queried(name, &known)).collect::<Result<Vec<_>, _>>()?;
        if let Some(name) = &mut self.request.field {
            let field = fields::counted(name, &known)?;
            name.clone_from(&field.name);
            used.push(field);
        }
        used.sort_by_key(|field| &field.name);
        used.dedup_by_key(|field| &field.name);
        for field in used {
            let says = format!("is missing in {}, with LINES of this time", named(&field.lacking));
            let missing = FieldCaveat { query: None, indices: field.lacking.clone(), says, is_partial: true };
            for caveat in field.caveats.iter().chain((!field.lacking.is_empty()).then_some(&missing)) {
                self.report_caveat(&field.name, caveat).await?;
            }
        }
        Ok(())
    }

    /// Says nothing unless it concerns lines of the searched time.
    async fn report_caveat(&mut self, field: &str, caveat: &FieldCaveat) -> Result<(), CliError> {
        let request =
            LineRequest { query: caveat.query.clone(), indices: caveat.indices.clone(), ..self.request.clone() };
        let FoundLines { total, gaps, .. } = self.store.find(&request).await?;
        self.output.note_gaps(gaps);
        let sentence = format!("`{field}` {}", caveat.says.replace("LINES", &lines(total)));
        match total {
            0 => {}
            _ if caveat.is_partial => self.output.note_gaps([sentence]),
            _ => self.output.say(&format!("warning: {sentence}")),
        }
        Ok(())
    }

    pub(super) fn no_index(&self) -> String {
        format!("there is no open index {}", named(&self.store.stores))
    }

    fn window(&self) -> String {
        let since = time_of(self.request.since.unwrap_or_default());
        self.request.until.map_or(format!("since {since}"), |until| format!("from {since} to {}", time_of(until)))
    }

    /// `total` is what an earlier request has counted, perhaps on another copy of the shards.
    async fn say_none(&mut self, total: u64) {
        let contradiction = format!("the search service has counted {}, and then found none", lines(total));
        self.output.note_gaps((total > 0).then_some(contradiction));
        let part = if self.output.exit() == Exit::Done { "" } else { " in the part that was searched" };
        self.output.say(&format!("no line matches {}{part}; --since goes further back", self.window()));
        if let Some(cause) = self.likely_cause_of_none().await {
            self.output.say(&format!("note: {cause}"));
        }
    }

    /// A term that has no match even alone, or a word that may be mistyped.
    async fn likely_cause_of_none(&self) -> Option<String> {
        let is_whole = self.output.exit() == Exit::Done;
        let query = self.request.query.as_deref().filter(|_| is_whole)?;
        let outline = QueryOutline::of(query);
        let terms = outline.field_terms.iter().filter(|term| *term != query || listed_field(term).is_some());
        for term in terms.take(MOST_TERMS_ASKED) {
            let alone = LineRequest { query: Some(term.clone()), ..self.request.clone() };
            let found = self.store.find(&alone).await.ok()?;
            if found.total == 0 && found.gaps.is_empty() {
                let others = self.other_values(term).await.map_or_default(|others| format!("; {others}"));
                return Some(format!("no line of that time has {term}{others}"));
            }
        }
        outline.doubt
    }

    /// The values that lines of the searched time have in the field of a term, the most frequent first. A partial answer
    /// gives none, because its list could lack the wanted value.
    async fn other_values(&self, term: &str) -> Option<String> {
        let field = listed_field(term)?;
        let request = LineRequest {
            wants: WantedOfLines::Counts,
            size: MOST_VALUES_READ,
            query: None,
            field: Some(field.to_owned()),
            ..self.request.clone()
        };
        let found = self.store.find(&request).await.ok().filter(|found| found.gaps.is_empty())?;
        let values: Vec<&str> = found.counts.iter().filter_map(|row| row.value.as_str()).collect();
        (!values.is_empty()).then(|| format!("lines have the {field} {}", named(values)))
    }

    async fn first(&mut self, request: LineRequest, most: usize) -> Result<Vec<StoredLine>, CliError> {
        let (mut pages, mut found) = (LinePages::new(request, most), Vec::new());
        let mut bytes = 0;
        while found.len() < most
            && let Some(page) = pages.next(&self.store).await?
        {
            self.output.note_gaps(page.gaps);
            let values = page.lines.iter().flat_map(|line| line.document.values());
            bytes += values.map(|value| value.to_string().len()).sum::<usize>();
            found.extend(page.lines);
            if bytes > MOST_BYTES {
                self.output.note_gaps([format!(
                    "only {} fit into memory; ask for a shorter time",
                    count(found.len(), "line")
                )]);
                break;
            }
        }
        found.truncate(most);
        Ok(found)
    }

    pub(super) async fn newest(&mut self, limit: usize, total: u64) -> Result<(), CliError> {
        let request = LineRequest { backwards: true, ..self.request.clone() };
        let found = self.first(request, limit.saturating_add(1)).await?;
        print(found.iter().take(limit).rev().map(|line| self.output.line(line, None)))?;
        if found.is_empty() {
            self.say_none(total).await;
        } else if found.len() > limit {
            let all = lines(total.max(found.len() as u64));
            self.output.say(&format!("the newest {limit} of {all} {}; --limit shows more", self.window()));
        } else {
            self.output.say(&format!("{} {}", count(found.len(), "line"), self.window()));
        }
        Ok(())
    }

    pub(super) async fn around(&mut self, each_side: usize, total: u64) -> Result<(), CliError> {
        let Some(newest) = self.first(LineRequest { backwards: true, ..self.request.clone() }, 1).await?.pop() else {
            self.say_none(total).await;
            return Ok(());
        };
        let in_file = LineRequest { beside: Some(newest.document), ..LineRequest::default() };
        // It has another position in the order of its file.
        let Some(middle) = self.first(LineRequest { id: Some(newest.id), ..in_file.clone() }, 1).await?.pop() else {
            let error = CliError::with_help("the index can't find the line by its file", "use --since and --until");
            return Err(error.exiting(Exit::Unobserved));
        };
        let mut rows = vec![self.output.line(&middle, Some(true))];
        for backwards in [true, false] {
            let request = LineRequest { backwards, start: Some(middle.position.clone()), ..in_file.clone() };
            let side = self.first(request, each_side.saturating_add(1)).await?;
            let others = side.iter().filter(|line| line.id != middle.id).take(each_side);
            rows.extend(others.map(|line| self.output.line(line, Some(false))));
            if backwards {
                rows.reverse();
            }
        }
        print(rows)?;
        if middle.document.get("file_id").is_none_or(serde_json::Value::is_null) {
            self.output.say("these lines have no place in a file, so those of one millisecond may be mixed");
        }
        if total > 1 {
            let (all, window) = (lines(total), self.window());
            self.output.say(&format!("around the newest of {all} {window}; --until chooses an earlier one"));
        }
        Ok(())
    }

    pub(super) async fn counts(&mut self, limit: usize, total: u64) -> Result<(), CliError> {
        let request = LineRequest { wants: WantedOfLines::Counts, size: limit, ..self.request.clone() };
        let found = self.store.find(&request).await?;
        self.output.note_gaps(found.gaps);
        let counted = found.counts.iter().map(|row| row.count).chain([found.others, found.without]);
        let uncounted = counted.fold(found.total, u64::saturating_sub);
        self.output.note_gaps((uncounted > 0).then(|| format!("the counts leave out {}", lines(uncounted))));
        print(self.output.counts(&found.counts))?;
        if found.total == 0 {
            self.say_none(total).await;
            return Ok(());
        }
        let mut parts = vec![format!("{} {}", lines(found.total), self.window())];
        if found.without > 0 {
            parts.push(format!("{} without {}", found.without, request.field.unwrap_or_default()));
        }
        if found.others > 0 {
            parts.push(format!("{} with other values; --limit shows more", found.others));
        }
        self.output.say(&parts.join(", "));
        Ok(())
    }

    /// Prints new lines until their reader has gone. Without an index at the start, the query is checked when there is one.
    pub(super) async fn follow(&mut self, has_index: bool) -> Result<(), CliError> {
        if !has_index {
            self.output.say(&format!("warning: {}; waiting for the first line", self.no_index()));
            let any_line = LineRequest::default();
            while !self.store.find(&any_line).await.is_ok_and(|found| found.has_index && found.gaps.is_empty()) {
                tokio::time::sleep(PAUSE).await;
            }
            self.begin().await?;
        }
        let window = if self.request.since.is_some() { self.window() } else { "from now on".to_owned() };
        self.output.say(&format!("following the lines that arrive {window}"));
        let since = self.request.since.unwrap_or_default();
        let mut follower = LineFollower::new(self.request.query.clone(), since, MOST_REMEMBERED);
        let mut was_whole = true;
        loop {
            let take = |lines: &[StoredLine]| match print(lines.iter().map(|line| self.output.line(line, None))) {
                Ok(true) => ControlFlow::Continue(()),
                end => ControlFlow::Break(end),
            };
            let problem = match follower.round(&self.store, take).await {
                Ok(ControlFlow::Break(end)) => return end.map(drop),
                Ok(ControlFlow::Continue(gaps)) => gaps.into_iter().next(),
                Err(failure @ SearchFailure::Rejected(_)) => return Err(failure.into()),
                Err(failure) => Some(failure.to_string()),
            };
            match &problem {
                Some(why) if was_whole => self.output.say(&format!("warning: lines are delayed; trying again: {why}")),
                None if !was_whole => self.output.say("the search answers in full again"),
                _ => {}
            }
            was_whole = problem.is_none();
            let overrun = "so many lines match that one which the index shows late may be left out; narrow the query";
            self.output.note_gaps(follower.is_overrun.then(|| overrun.to_owned()));
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// The field of a term, if it has so few values that it is cheap to list them.
fn listed_field(term: &str) -> Option<&str> {
    term.split_once(':').map(|(field, _)| field).filter(|field| ["host", "source"].contains(field))
}

fn lines(number: u64) -> String {
    count(usize::try_from(number).unwrap_or(usize::MAX), "line")
}
