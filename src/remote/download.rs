//! Reads a bundle from a host, for another host that it may not log in to.

use super::{Script, ScriptLimits, Transport, TransportError};
use crate::inventory::printable;
use crate::model::{Bundle, Digest, sh_quote};
use sha2::{Digest as _, Sha256};
use std::time::Duration;
use tempfile::{NamedTempFile, TempPath};
use tokio::io::AsyncWriteExt as _;

/// Bytes of one request.
const PIECE: usize = 8 << 20;

/// One piece on a slow link.
const PIECE_WITHIN: Duration = Duration::from_mins(5);

/// Copies the file at `path` of a host to a temporary file here, and verifies it.
pub(super) async fn download(from: &impl Transport, path: &str, bundle: &Bundle) -> Result<TempPath, TransportError> {
    let unwritable =
        |source| TransportError::Io { what: format!("writing to {}", std::env::temp_dir().display()), source };
    let (file, copy) = NamedTempFile::new().map_err(unwritable)?.into_parts();
    let (mut file, mut hash) = (tokio::fs::File::from_std(file), Sha256::new());
    for piece in 0..bundle.size.div_ceil(PIECE as u64) {
        let script = Script::new(format!("dd if={} bs={PIECE} skip={piece} count=1", sh_quote(path))).repeatable();
        let output = from.exec(&script, ScriptLimits { time: PIECE_WITHIN, stdout: PIECE }).await?;
        if output.status != Some(0) {
            let cause = printable(String::from_utf8_lossy(&output.stderr).trim(), 400);
            return Err(TransportError::Refused { why: format!("{path} can't be read: {cause}") });
        }
        hash.update(&output.stdout);
        file.write_all(&output.stdout).await.map_err(unwritable)?;
    }
    file.flush().await.map_err(unwritable)?;
    if Digest::from_bytes(hash.finalize().into()) != bundle.bundle {
        return Err(TransportError::Refused { why: format!("{path} is damaged") });
    }
    Ok(copy)
}
