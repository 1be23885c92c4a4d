//! The programs of earlier releases.

use crate::lab::{Lab, Ran};
use crate::shared;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// The programs of the release, built from the history of this repository, and its modules.
pub fn released(commit: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("released-{commit}"));
    let programs = folder.join("target/debug");
    if !programs.join("esapply").exists() {
        fs::create_dir_all(&folder).expect("a folder");
        let script = format!("git archive {commit} | tar -x -C \"$0\" && cd \"$0\" && cargo build --bins");
        let mut build = Command::new("sh");
        build
            .args(["-euc", &script])
            .arg(&folder)
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .env_remove("CARGO_TARGET_DIR");
        assert!(build.status().expect("sh").success(), "the release can't be built");
    }
    folder
}

/// Runs a program of the release in the controller's folder.
pub fn run_released(lab: &Lab, release: &Path, program: &str, args: &[&str]) -> Ran {
    let _fetching = (args.first() == Some(&"lock")).then(shared::fetching);
    let begin = Instant::now();
    let mut command = Command::new(release.join("target/debug").join(program));
    command.args(args).current_dir(&lab.controller).env("NO_COLOR", "1").stdin(Stdio::null());
    command.env("ES_CLUSTER_MIRROR", shared::mirror());
    // Earlier releases fetch wheels only for the controller's Python, and PyYAML 6.0.1 has none for 3.13 or later.
    command.env("PIP_PYTHON_VERSION", "3.11");
    let output = command.env("XDG_CACHE_HOME", &lab.cache_home).output().expect("it runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Ran {
        code: output.status.code().unwrap_or(-1),
        stdout: text(&output.stdout),
        stderr: text(&output.stderr),
        took: begin.elapsed(),
    }
}
