//! Tries the sources of artifacts in order, until one delivers.

use super::cache::BundleRecipe;
use super::fetch::Fetcher;
use super::make::{is_available, make, part_name, same_bundle};
use super::needed_artifacts::NeededArtifact;
use super::recipe::{Recipe, RecipeKind};
use super::{ArtifactError, Cache};
use crate::lock::{Lock, LockKey, Locked, LockedFile};
use futures::stream::{self, StreamExt as _};
use std::collections::VecDeque;
use std::fmt;

/// Clients that run at the same time.
const AT_ONCE: usize = 3;

/// The progress of `esplan lock`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockEvent {
    /// An artifact is locked and in the cache already.
    Kept {
        /// Software or plugin, with its version.
        what: String,
    },
    /// A source is tried. Vendor files are found at once, and are not reported.
    Trying {
        /// Software or plugin, with its version.
        what: String,
        /// The source.
        source: String,
    },
    /// A source did not deliver; the next one is tried. Missing vendor files are not reported.
    Missed {
        /// Software or plugin, with its version.
        what: String,
        /// The source.
        source: String,
        /// The reason.
        why: String,
    },
    /// An artifact was fetched and locked.
    Locked {
        /// Software or plugin, with its version.
        what: String,
        /// The source.
        source: String,
        /// Bytes of the bundle.
        size: u64,
    },
}

/// Receives the events, one at a time.
pub type Reporter<'a> = &'a (dyn Fn(LockEvent) + Sync);

/// An artifact that no source delivered.
#[derive(Debug)]
pub struct Unobtainable {
    /// Software or plugin, with its version.
    pub key: LockKey,
    /// Every tried source, with its error.
    pub tries: Vec<(String, ArtifactError)>,
}

impl fmt::Display for Unobtainable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no source delivers {}; tried:", self.key)?;
        for (source, error) in &self.tries {
            write!(f, "\n  {source}\n    {}", error.to_string().replace('\n', "\n    "))?;
        }
        Ok(())
    }
}

/// An artifact that was not found yet.
struct Missing<'a> {
    need: NeededArtifact,
    /// Sources that were not tried yet.
    left: VecDeque<Recipe>,
    locked: Option<&'a Locked>,
    tries: Vec<(String, ArtifactError)>,
}

/// Adds the artifacts to `lock`; returns those that no source delivered.
pub(super) async fn resolve(
    fetcher: &Fetcher<'_>,
    needs: Vec<NeededArtifact>,
    existing: Option<&Lock>,
    lock: &mut Lock,
    report: Reporter<'_>,
) -> Vec<Unobtainable> {
    let mut missing = lock_available(fetcher, needs, existing, lock, report);
    let mut unobtainable = Vec::new();
    while !missing.is_empty() {
        let mut still_missing = Vec::new();
        for TriedSource { mut artifact, recipe, outcome } in
            try_next_sources(fetcher, missing, &mut still_missing, report).await
        {
            let (what, source) = (artifact.need.key.to_string(), recipe.to_string());
            match outcome {
                Ok(locked) => {
                    let size = locked.bundle.as_ref().map_or(0, |part| part.size);
                    report(LockEvent::Locked { what, source, size });
                    lock.artifacts.insert(artifact.need.key, locked);
                }
                Err(error) => {
                    if !matches!(error, ArtifactError::Absent { .. }) {
                        report(LockEvent::Missed { what, source: source.clone(), why: error.to_string() });
                    }
                    // For a locked artifact the search may go on: it accepts no other build.
                    let is_export = matches!(error, ArtifactError::DamagedExport { .. });
                    if is_export || (error.ends_search() && artifact.locked.is_none()) {
                        artifact.left.clear();
                    }
                    artifact.tries.push((source, error));
                    if artifact.left.is_empty() {
                        // What was locked stays locked: another machine may have it.
                        if let Some(locked) = artifact.locked {
                            lock.artifacts.insert(artifact.need.key.clone(), locked.clone());
                        }
                        unobtainable.push(Unobtainable { key: artifact.need.key, tries: artifact.tries });
                    } else {
                        still_missing.push(artifact);
                    }
                }
            }
        }
        missing = still_missing;
    }
    unobtainable
}

/// Locks the artifacts that are in the cache; returns the others.
fn lock_available<'a>(
    fetcher: &Fetcher<'_>,
    needs: Vec<NeededArtifact>,
    existing: Option<&'a Lock>,
    lock: &mut Lock,
    report: Reporter<'_>,
) -> Vec<Missing<'a>> {
    let mut missing = Vec::new();
    for need in needs {
        let locked = existing.and_then(|lock| lock.artifacts.get(&need.key)).filter(|locked| still_fits(locked, &need));
        let kept = locked.cloned().filter(|locked| is_available(fetcher.cache, locked));
        match kept.or_else(|| delivered_before(fetcher.cache, &need, first_source(fetcher, &need)?, locked)) {
            Some(kept) => {
                report(LockEvent::Kept { what: need.key.to_string() });
                lock.artifacts.insert(need.key, kept);
            }
            None => missing.push(Missing::new(need, locked)),
        }
    }
    missing
}

impl<'a> Missing<'a> {
    /// The locked source comes first: it has the locked bytes.
    fn new(need: NeededArtifact, locked: Option<&'a Locked>) -> Self {
        let mut left: VecDeque<Recipe> = need.recipes.clone().into();
        let is_locked = |recipe: &Recipe| locked.is_some_and(|locked| recipe.to_string() == locked.source);
        if let Some(first) = left.iter().position(is_locked).and_then(|index| left.remove(index)) {
            left.push_front(first);
        }
        Self { need, left, locked, tries: Vec::new() }
    }

    fn locked_files(&self) -> &'a [LockedFile] {
        self.locked.map_or(&[], |locked| &locked.files)
    }

    fn next_kind(&self) -> Option<&RecipeKind> {
        self.left.front().map(|recipe| &recipe.kind)
    }
}

/// Whether the module still has the source of a locked entry, and the same folder for it.
fn still_fits(locked: &Locked, need: &NeededArtifact) -> bool {
    let same_place = locked.bundle.as_ref().is_none_or(|part| part.into == need.into);
    same_place && need.recipes.iter().any(|recipe| recipe.to_string() == locked.source)
}

/// The first source that is not a missing vendor file.
fn first_source<'a>(fetcher: &Fetcher<'_>, need: &'a NeededArtifact) -> Option<&'a Recipe> {
    need.recipes.iter().find(|recipe| match &recipe.kind {
        RecipeKind::File { name } => fetcher.vendored(name).is_some(),
        _ => true,
    })
}

/// The artifact that a source has delivered before, if the text of the source alone determines its bytes and the cache
/// has them.
fn delivered_before(cache: &Cache, need: &NeededArtifact, recipe: &Recipe, locked: Option<&Locked>) -> Option<Locked> {
    let made = cache.delivered_by(&recipe.fixed()?)?;
    let locked_now = entry(recipe, need, &made);
    let same = locked.is_none_or(|locked| (&locked.source, &locked.bundle) == (&locked_now.source, &locked_now.bundle));
    (same && is_available(cache, &locked_now)).then_some(locked_now)
}

fn entry(recipe: &Recipe, need: &NeededArtifact, made: &BundleRecipe) -> Locked {
    let part = crate::model::Bundle {
        bundle: made.bundle,
        name: part_name(&need.key),
        size: made.size,
        into: need.into.clone(),
    };
    let files = made.files.iter().map(LockedFile::from).collect();
    Locked { source: recipe.to_string(), files, bundle: Some(part), ..Locked::default() }
}

/// The result of one source for one artifact.
struct TriedSource<'a> {
    artifact: Missing<'a>,
    recipe: Recipe,
    outcome: Result<Locked, ArtifactError>,
}

/// Tries the next source of each missing artifact. As long as vendor files are next, only those are tried, and Maven
/// also waits for downloads: so as many of its artifacts as possible share one call. The artifacts that are not tried go
/// to `waiting`. The other clients run at the same time.
async fn try_next_sources<'a>(
    fetcher: &Fetcher<'_>,
    missing: Vec<Missing<'a>>,
    waiting: &mut Vec<Missing<'a>>,
    report: Reporter<'_>,
) -> Vec<TriedSource<'a>> {
    let only_vendor_files =
        missing.iter().any(|artifact| matches!(artifact.next_kind(), Some(RecipeKind::File { .. })));
    let has_downloads = missing.iter().any(|artifact| matches!(artifact.next_kind(), Some(RecipeKind::Url(_))));
    let (mut cached, mut maven, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for mut artifact in missing {
        let waits = match artifact.next_kind() {
            Some(RecipeKind::File { .. }) => false,
            Some(RecipeKind::Maven { .. }) => only_vendor_files || has_downloads,
            _ => only_vendor_files,
        };
        if waits {
            waiting.push(artifact);
            continue;
        }
        let Some(recipe) = artifact.left.pop_front() else { continue };
        if let Some(locked) = delivered_before(fetcher.cache, &artifact.need, &recipe, artifact.locked) {
            cached.push(TriedSource { artifact, recipe, outcome: Ok(locked) });
            continue;
        }
        let is_brought = fetcher.has_brought(artifact.locked_files());
        if !only_vendor_files && !is_brought {
            report(LockEvent::Trying { what: artifact.need.key.to_string(), source: recipe.to_string() });
        }
        match recipe.kind {
            RecipeKind::Maven { .. } if !is_brought => maven.push((artifact, recipe)),
            _ => others.push((artifact, recipe)),
        }
    }
    let from_maven = async {
        if maven.is_empty() {
            return Vec::new();
        }
        let recipes: Vec<&Recipe> = maven.iter().map(|(_, recipe)| recipe).collect();
        let fetched = fetcher.maven(&recipes).await;
        let packed =
            maven.into_iter().zip(fetched).map(|((artifact, recipe), files)| pack(fetcher, artifact, recipe, files));
        stream::iter(packed).buffered(AT_ONCE).collect::<Vec<_>>().await
    };
    let from_others = stream::iter(others)
        .map(|(artifact, recipe)| async move {
            let files = fetcher.fetch(&recipe, artifact.locked_files()).await;
            pack(fetcher, artifact, recipe, files).await
        })
        .buffered(AT_ONCE)
        .collect::<Vec<_>>();
    let (from_maven, from_others) = futures::join!(from_maven, from_others);
    cached.into_iter().chain(from_maven).chain(from_others).collect()
}

async fn pack<'a>(
    fetcher: &Fetcher<'_>,
    artifact: Missing<'a>,
    recipe: Recipe,
    files: Result<Vec<LockedFile>, ArtifactError>,
) -> TriedSource<'a> {
    let outcome = match files {
        Ok(files) => entry_of(fetcher.cache, &artifact, &recipe, files).await,
        Err(error) => Err(error),
    };
    TriedSource { artifact, recipe, outcome }
}

async fn entry_of(
    cache: &Cache,
    artifact: &Missing<'_>,
    recipe: &Recipe,
    files: Vec<LockedFile>,
) -> Result<Locked, ArtifactError> {
    if let RecipeKind::System { program } = &recipe.kind {
        let system = Some(program.clone());
        return Ok(Locked { source: recipe.to_string(), files, system, ..Locked::default() });
    }
    if let Some(locked) = artifact.locked {
        same_files(locked, &files)?;
    }
    let (store, layout) = (cache.clone(), recipe.layout.clone());
    let (name, into) = (part_name(&artifact.need.key), artifact.need.into.clone());
    let packed = tokio::task::spawn_blocking(move || make(&store, &files, &layout, name, into)).await;
    let (part, made) = packed.map_err(|_| ArtifactError::Interrupted)??;
    if let Some(locked) = artifact.locked.and_then(|locked| locked.bundle.as_ref()) {
        same_bundle(locked, &part)?;
    }
    if let Some(fixed) = recipe.fixed() {
        cache.remember(&fixed, &made)?;
    }
    // The lock keeps the first source, even if another one has delivered the same bytes now.
    let source = artifact.locked.map_or_else(|| recipe.to_string(), |locked| locked.source.clone());
    Ok(Locked { source, ..entry(recipe, &artifact.need, &made) })
}

/// Refuses files that are not the locked ones.
fn same_files(locked: &Locked, files: &[LockedFile]) -> Result<(), ArtifactError> {
    for file in files {
        let known = locked.files.iter().find(|known| known.name == file.name);
        if known.is_none_or(|known| known.sha256 != file.sha256) {
            return Err(ArtifactError::Mismatch {
                file: file.name.clone(),
                found: file.sha256.to_string(),
                locked: known.map_or_else(|| "no such file".to_owned(), |known| known.sha256.to_string()),
            });
        }
    }
    match locked.files.iter().find(|known| files.iter().all(|file| file.name != known.name)) {
        None => Ok(()),
        Some(missing) => Err(ArtifactError::Mismatch {
            file: missing.name.clone(),
            found: "missing (the file was not delivered)".to_owned(),
            locked: missing.sha256.to_string(),
        }),
    }
}
