//! What all labs share, also those of other test processes: the cache of software, and the archives of the stand-ins.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Once;

/// A folder or file that outlives the tests.
pub fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// The mirror that stands for all vendors' sites, so that no test contacts one. `./test` fills it on a machine without a
/// client of conda-forge; elsewhere it is empty.
pub fn mirror() -> String {
    std::env::var("ES_CLUSTER_TEST_MIRROR").unwrap_or_else(|_| "file:///nonexistent".to_owned())
}

/// Waits for the lock with this name, and holds it until the file is dropped.
fn exclusive(name: &str) -> File {
    let file = File::create(path(&format!("{name}.lock"))).expect("a lock file");
    file.lock().expect("a lock");
    file
}

/// A test holds this while it may fetch software: two Maven processes can damage the local repository that they share.
pub fn fetching() -> File {
    exclusive("fetching")
}

/// Creates a vendor folder with the stand-ins. Each test process packs them once. A lab gets copies, which it may change.
pub fn copy_stand_ins(vendor: &Path) {
    static PACKED: Once = Once::new();
    let _lock = exclusive("stand-ins");
    let archives = path("stand-ins");
    PACKED.call_once(|| {
        let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/stand-ins/build");
        assert!(Command::new(build).arg(&archives).stdout(Stdio::null()).status().expect("stand-ins").success());
    });
    assert!(Command::new("cp").arg("-rT").arg(archives).arg(vendor).status().expect("cp").success());
}
