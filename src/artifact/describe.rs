//! Adds to the entries of a lock what their software is: its parts, its native code, and whether its vendor made it.

use super::needed_artifacts::NeededArtifact;
use super::{ArtifactError, Cache, ensure_part, inspect};
use crate::lock::Locked;
use crate::model::Contents;

/// Describes an entry. `earlier` is the entry that the existing lock has for the same artifact.
pub(super) async fn describe(
    cache: &Cache,
    need: &NeededArtifact,
    locked: &mut Locked,
    earlier: Option<&Locked>,
) -> Result<(), ArtifactError> {
    let recipe = need.recipes.iter().find(|recipe| recipe.to_string() == locked.source);
    locked.unofficial = recipe.and_then(|recipe| recipe.unofficial.clone());
    let Some(bundle) = locked.bundle.clone().filter(|_| need.key.plugin.is_none()) else { return Ok(()) };
    let same_software = earlier.filter(|earlier| earlier.bundle == locked.bundle);
    if let Some(earlier) = same_software.filter(|earlier| is_enough(earlier.contents.as_ref(), need)) {
        locked.contents.clone_from(&earlier.contents);
        return Ok(());
    }
    let (cache, parts) = (cache.clone(), need.parts.clone());
    let reading = tokio::task::spawn_blocking(move || inspect::contents(&ensure_part(&cache, &bundle)?, &parts));
    locked.contents = Some(reading.await.map_err(|_| ArtifactError::Interrupted)??);
    Ok(())
}

/// Whether the recorded contents answer all questions. An entry of format 1 has none, and stays as it is while nothing
/// asks for them: hosts carry the lock, so a changed lock is a change of the platform.
fn is_enough(recorded: Option<&Contents>, need: &NeededArtifact) -> bool {
    match recorded {
        Some(contents) => contents.parts.keys().eq(&need.parts),
        None => need.parts.is_empty() && !need.serves_other_processors,
    }
}
