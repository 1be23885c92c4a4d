//! Artifacts on the controller: sources, the cache, bundles, and `esplan lock`.
//!
//! ```text
//! module's sources ─► recipe ─► fetch ─► store/<sha256>-name ─► bundle/<sha256>-NAME.tar ─► hosts
//! ```
//!
//! The files of a source (an archive, wheels, a Debian package, jars) become one canonical tar, so a host needs only
//! `tar`. `cluster.lock` names the fetched files and the bundle by sha256. Fetched files are untrusted: archives can't
//! write outside their bundle, and every use of a file compares its bytes with its digest.

mod bundle;
mod cache;
mod checksum;
mod client;
mod describe;
mod downloads;
mod elf;
mod error;
mod export;
mod fetch;
mod inspect;
mod lock;
mod make;
mod mirror;
mod needed_artifacts;
mod programs;
mod recipe;
mod resolve;
#[cfg(test)]
mod tests;
mod wildcard;

pub use bundle::{ArchiveRefusal, RefusedArchive};
pub use cache::{Cache, write_whole};
pub use client::{ClientError, Clients};
pub use downloads::{DownloadProgress, Downloads};
pub use error::{ArtifactError, DownloadFault};
pub use export::{EXPORTED_LOCK, ExportSummary, export};
pub use lock::{LockError, LockRequest, lock};
pub use make::{ensure_bundle, ensure_part};
pub use mirror::{BadMirror, Mirror};
pub use needed_artifacts::{ArtifactModules, BadNeed};
pub use recipe::BadSource;
pub use resolve::{LockEvent, Reporter, Unobtainable};
