//! `esplan lock`: finds every artifact in use, fetches missing ones, packs them, and records their digests. Locked
//! artifacts stay the same: a source that delivers other bytes is refused.

use super::describe::describe;
use super::fetch::Fetcher;
use super::needed_artifacts::{ArtifactModules, BadNeed, NeededArtifact, needs};
use super::recipe::RecipeKind;
use super::resolve::{Reporter, Unobtainable, resolve};
use super::{ArtifactError, Cache, Clients, Downloads};
use crate::lock::{Lock, LockKey};
use crate::model::Cluster;
use std::path::PathBuf;

/// Largest file that is fetched, in bytes.
const MAX_FILE: u64 = 4 * 1024 * 1024 * 1024;

/// The input of [`lock`].
#[derive(Debug, Clone, Copy)]
pub struct LockRequest<'a> {
    /// The cluster.
    pub cluster: &'a Cluster,
    /// Its modules.
    pub modules: &'a ArtifactModules,
    /// The current `cluster.lock`.
    pub existing: Option<&'a Lock>,
    /// Folders of vendor files, in order: that of `--install`, then `install/` beside the cluster file.
    pub vendor: &'a [PathBuf],
    /// The programs that fetch.
    pub clients: &'a Clients,
    /// The mirror and the progress of downloads.
    pub downloads: &'a Downloads,
    /// Software that only its vendor has comes first. If that is missing, nothing else is fetched.
    pub fails_early: bool,
}

/// Why there is no lock.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// All mistakes in the cluster file or its modules.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
    Bad(Vec<BadNeed>),
    /// All artifacts that no source delivered, and the lock of the others.
    #[error("{}", .missing.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
    Unobtainable {
        /// The artifacts that could be locked, and entries of the old lock for those that are missing now.
        locked: Lock,
        /// The missing ones.
        missing: Vec<Unobtainable>,
    },
    /// The cache failed.
    #[error(transparent)]
    Cache(#[from] ArtifactError),
}

/// Locks every artifact in use. Keeps the entries of the existing lock, and fetches artifacts that the cache does not
/// have.
///
/// # Errors
/// All mistakes in the files, or all artifacts that no source delivered.
pub async fn lock(cache: &Cache, request: &LockRequest<'_>, report: Reporter<'_>) -> Result<Lock, LockError> {
    let fetcher = Fetcher {
        cache,
        clients: request.clients,
        downloads: request.downloads,
        vendor: request.vendor,
        limit: MAX_FILE,
    };
    let mut outcome = LockOutcome::default();
    // Software can contain what it requires, so each round may show more that is needed.
    loop {
        let mut needs = needs(request.cluster, request.modules, &outcome.lock).map_err(LockError::Bad)?;
        needs.retain(|need| !outcome.has_tried(&need.key));
        if needs.is_empty() {
            return outcome.finish();
        }
        let is_early = request.fails_early && needs.iter().any(has_only_vendor);
        needs.retain(|need| !is_early || has_only_vendor(need));
        outcome.add(&fetcher, &needs, request.existing, report).await?;
        if is_early && !outcome.unobtainable.is_empty() {
            return outcome.finish();
        }
    }
}

/// Whether no registry has an artifact.
fn has_only_vendor(need: &NeededArtifact) -> bool {
    need.recipes.iter().all(|recipe| matches!(recipe.kind, RecipeKind::File { .. } | RecipeKind::Url(_)))
}

/// What is locked so far, and what could not be.
#[derive(Default)]
pub(super) struct LockOutcome {
    lock: Lock,
    unobtainable: Vec<Unobtainable>,
}

impl LockOutcome {
    fn has_tried(&self, key: &LockKey) -> bool {
        self.lock.artifacts.contains_key(key) || self.is_missing(key)
    }

    fn is_missing(&self, key: &LockKey) -> bool {
        self.unobtainable.iter().any(|missing| missing.key == *key)
    }

    /// Locks these artifacts, too.
    pub(super) async fn add(
        &mut self,
        fetcher: &Fetcher<'_>,
        needs: &[NeededArtifact],
        existing: Option<&Lock>,
        report: Reporter<'_>,
    ) -> Result<(), ArtifactError> {
        let unobtainable = resolve(fetcher, needs.to_vec(), existing, &mut self.lock, report).await;
        self.unobtainable.extend(unobtainable);
        let obtained: Vec<&NeededArtifact> = needs.iter().filter(|need| !self.is_missing(&need.key)).collect();
        for need in obtained {
            let earlier = existing.and_then(|lock| lock.artifacts.get(&need.key));
            if let Some(locked) = self.lock.artifacts.get_mut(&need.key) {
                describe(fetcher.cache, need, locked, earlier).await?;
            }
        }
        Ok(())
    }

    pub(super) fn finish(self) -> Result<Lock, LockError> {
        let Self { lock, mut unobtainable } = self;
        unobtainable.sort_by(|a, b| a.key.cmp(&b.key));
        if unobtainable.is_empty() {
            Ok(lock)
        } else {
            Err(LockError::Unobtainable { locked: lock, missing: unobtainable })
        }
    }
}
