//! The requests of a module's section `lines`, and their values. `docs/module-lines.md` describes both.

use crate::cli::error::CliError;
use crate::cli::exit::Exit;
use crate::desired::{Instance, Platform};
use crate::inventory::printable;
use crate::model::LinesSection;
use crate::probe::{Prober, RequestFailure};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::{BTreeSet, HashSet};

/// Longest message of the store, in characters.
pub(super) const MESSAGE: usize = 600;
/// Lines in a page. The smallest one fits into an answer also with the longest lines.
const LARGEST_PAGE: usize = 2000;
const SMALLEST_PAGE: usize = 10;

/// Which lines are wanted, and what of them. Times are milliseconds; a range has its start and not its end.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct LineRequest {
    pub(super) wants: WantedOfLines,
    pub(super) size: usize,
    pub(super) query: Option<String>,
    pub(super) since: Option<i64>,
    pub(super) until: Option<i64>,
    /// The range and the order are those of arrival, and not of the lines' own times.
    pub(super) by_arrival: bool,
    pub(super) backwards: bool,
    /// The position at which the page begins. It has the lines of that position again.
    pub(super) start: Option<Value>,
    /// Only the lines of this document's file, in the order of the file.
    pub(super) beside: Option<Map<String, Value>>,
    pub(super) id: Option<String>,
    /// Only the lines in these indices; all if it is empty.
    pub(super) indices: Vec<String>,
    /// What `Counts` are by.
    pub(super) field: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum WantedOfLines {
    #[default]
    Total,
    Lines,
    Counts,
    Seconds,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct FoundLines {
    /// Why the store rejects the request.
    pub(super) mistake: Option<String>,
    /// Why lines may be missing.
    pub(super) gaps: Vec<String>,
    pub(super) has_index: bool,
    pub(super) clock: Option<i64>,
    pub(super) total: u64,
    pub(super) lines: Vec<StoredLine>,
    pub(super) counts: Vec<ValueCount>,
    /// Lines with a value that `counts` has no room for.
    pub(super) others: u64,
    /// Lines without the field.
    pub(super) without: u64,
    pub(super) seconds: Vec<ArrivalSecond>,
}

#[derive(Debug, Clone, Default, Deserialize)]
pub(super) struct StoredLine {
    pub(super) id: String,
    pub(super) time: i64,
    pub(super) arrived: i64,
    /// Changes when the line is delivered again.
    pub(super) revision: u64,
    pub(super) position: Value,
    pub(super) document: Map<String, Value>,
}

#[derive(Debug, Deserialize, Serialize)]
pub(super) struct ValueCount {
    pub(super) value: Value,
    pub(super) count: u64,
}

/// The lines that have arrived in one second.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub(super) struct ArrivalSecond {
    pub(super) start: i64,
    pub(super) count: u64,
    /// The sum of their revisions.
    pub(super) revisions: u64,
}

#[derive(Debug, Deserialize)]
pub(super) struct StoredField {
    pub(super) name: String,
    pub(super) is_countable: bool,
    /// The indices that don't have it.
    pub(super) lacking: Vec<String>,
    #[serde(default)]
    pub(super) caveats: Vec<FieldCaveat>,
}

/// Lines in which a field does not work as usual.
#[derive(Debug, Deserialize)]
pub(super) struct FieldCaveat {
    pub(super) query: Option<String>,
    /// All if it is empty.
    pub(super) indices: Vec<String>,
    /// The sentence after the field's name. `LINES` stands for their number.
    pub(super) says: String,
    /// With such lines the answer is partial. Otherwise they get a warning.
    pub(super) is_partial: bool,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum SearchFailure {
    #[error("the search service rejects the query: {}", printable(.0, MESSAGE))]
    Rejected(String),
    #[error("the lines can't be searched: {0}")]
    Unanswered(#[from] RequestFailure),
    #[error("the search service sends the same page of lines again")]
    Stuck,
}

impl From<SearchFailure> for CliError {
    fn from(failure: SearchFailure) -> Self {
        if matches!(failure, SearchFailure::Rejected(_)) {
            let help = "put a text with / : ( ) [ ] into double quotes, as in '\"GET /a\"'; `esplan manual lines` has the syntax";
            return Self::with_help(failure.to_string(), help);
        }
        Self::with_help(failure.to_string(), "run `esplan status`").exiting(Exit::Unobserved)
    }
}

pub(super) trait FindLines {
    async fn find(&self, request: &LineRequest) -> Result<FoundLines, SearchFailure>;
}

/// The lines of a platform.
pub(super) struct LineStore<'a> {
    prober: Prober,
    asking: &'a Instance,
    section: &'a LinesSection,
    pub(super) stores: BTreeSet<String>,
    /// Services that store their lines in another service than the one that is asked.
    pub(super) elsewhere: BTreeSet<String>,
}

impl<'a> LineStore<'a> {
    pub(super) fn of(platform: &'a Platform, prober: Prober) -> Result<Self, CliError> {
        let mut writers = Vec::new();
        for instance in platform.declared.values() {
            let Some(section) = &instance.module.lines else { continue };
            let store = instance.context.eval(&section.store.0);
            let store = store.map_err(|error| CliError::new(format!("`store` of {} fails: {error}", instance.id)))?;
            if let Value::String(store) = store {
                let used = section.find.probe.of.as_ref().and_then(|name| instance.used_service(name));
                writers.push((instance, section, store, used.unwrap_or_else(|| instance.service.clone())));
            }
        }
        let Some((asking, section, _, asked)) = writers.first().cloned() else {
            return Err(CliError::with_help(
                "no role of this platform stores lines that esplan can search",
                "`esplan manual lines` names the roles; with modules of an earlier release, run `esplan lock --update-modules`",
            ));
        };
        let (mut stores, mut elsewhere) = (BTreeSet::new(), BTreeSet::new());
        for (instance, _, store, service) in writers {
            if service == asked {
                stores.insert(store);
            } else {
                elsewhere.insert(instance.service.to_string());
            }
        }
        Ok(Self { prober, asking, section, stores, elsewhere })
    }

    pub(super) async fn fields(&self) -> Result<Vec<StoredField>, SearchFailure> {
        Ok(self.prober.requested(self.asking, &self.section.fields, json!({ "stores": self.stores })).await?)
    }
}

impl FindLines for LineStore<'_> {
    async fn find(&self, request: &LineRequest) -> Result<FoundLines, SearchFailure> {
        let mut asked = json!(request);
        asked["stores"] = json!(self.stores);
        let mut found: FoundLines = self.prober.requested(self.asking, &self.section.find, asked).await?;
        // Only a total is asked before an index is known. It may have been closed since.
        if !found.has_index && request.wants != WantedOfLines::Total {
            found.gaps.push("no index is open".to_owned());
        }
        found.mistake.take().map_or(Ok(found), |mistake| Err(SearchFailure::Rejected(mistake)))
    }
}

/// Reads lines page by page. The store keeps no state for it, so any node can answer the next page.
pub(super) struct LinePages {
    request: LineRequest,
    /// The lines of the last page: several can have one position.
    last_ids: HashSet<String>,
    has_ended: bool,
}

impl LinePages {
    pub(super) fn new(request: LineRequest, expected: usize) -> Self {
        let size = expected.clamp(SMALLEST_PAGE, LARGEST_PAGE);
        let request = LineRequest { wants: WantedOfLines::Lines, size, ..request };
        Self { request, last_ids: HashSet::new(), has_ended: false }
    }

    pub(super) async fn next(&mut self, store: &impl FindLines) -> Result<Option<FoundLines>, SearchFailure> {
        if self.has_ended {
            return Ok(None);
        }
        let mut page = loop {
            match store.find(&self.request).await {
                Err(SearchFailure::Unanswered(why)) if why.is_too_large() && self.request.size > SMALLEST_PAGE => {
                    self.request.size = (self.request.size / 8).max(SMALLEST_PAGE);
                }
                answer => break answer?,
            }
        };
        self.has_ended = page.lines.len() < self.request.size;
        self.request.start = page.lines.last().map(|line| line.position.clone());
        let repeated = std::mem::replace(&mut self.last_ids, page.lines.iter().map(|line| line.id.clone()).collect());
        page.lines.retain(|line| !repeated.contains(&line.id));
        if page.lines.is_empty() && !self.has_ended { Err(SearchFailure::Stuck) } else { Ok(Some(page)) }
    }
}
