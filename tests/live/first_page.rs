//! The commands of README.md, as a new user runs them: from an empty folder to a searched line, and back to nothing.

use crate::shared;
use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::chown;
use std::path::Path;
use std::process::Command;

/// A user without rights.
const USER: u32 = 65534;

/// The commands of the page between two headings.
fn commands(page: &str) -> String {
    let part = page.split("## Try it").nth(1).and_then(|rest| rest.split("\n## ").next()).expect("the first section");
    let blocks = part.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    // The programs are installed already.
    let blocks = blocks.filter(|block| !block.starts_with("cargo install"));
    // The mirror lacks the vendor's Collector, so `init` finds the small build in `install`.
    let mut script = String::from("set -eux\nesplan() { cp -rn ~/install .; command esplan \"$@\"; }\n");
    for block in blocks {
        let _ = write!(script, "{block}");
    }
    script
}

/// The user can't read the cache of root, which has the mirror.
fn copy_of_mirror(home: &Path) -> String {
    let (mirror, copy) = (shared::mirror(), home.join("mirror"));
    let folder = Path::new(mirror.strip_prefix("file://").expect("a folder"));
    if folder.exists() {
        assert!(Command::new("cp").arg("-r").arg(folder).arg(&copy).status().expect("cp").success());
    }
    format!("file://{}", copy.display())
}

#[test]
#[ignore = "downloads the software anew, and starts a log platform: minutes"]
fn the_first_page_takes_a_new_user_to_a_searched_line_and_back() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let page = fs::read_to_string(root.join("README.md")).expect("a page");
    let home = tempfile::tempdir().expect("a folder");
    chown(home.path(), Some(USER), Some(USER)).expect("tests run as root");
    let bin = home.path().join("bin");
    fs::create_dir(&bin).expect("a folder");
    for program in [env!("CARGO_BIN_EXE_esplan"), env!("CARGO_BIN_EXE_esapply")] {
        let path = Path::new(program);
        fs::copy(path, bin.join(path.file_name().expect("a name"))).expect("copied");
    }
    let built = Command::new(root.join("fixtures/collector/build")).arg(home.path().join("install")).status();
    assert!(built.expect("fixtures/collector/build").success());
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").expect("PATH"));
    let output = Command::new("setpriv")
        .args(["--reuid", &USER.to_string(), "--regid", &USER.to_string(), "--clear-groups"])
        .args(["bash", "-c", &commands(&page)])
        .current_dir(home.path())
        .env("HOME", home.path())
        // Java takes the home folder from the list of users, and this user has none there.
        .env("MAVEN_OPTS", format!("-Duser.home={}", home.path().display()))
        .env("ES_CLUSTER_MIRROR", copy_of_mirror(home.path()))
        .env("PATH", path)
        .output()
        .expect("it runs");
    let (stdout, stderr) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    println!("{stdout}\n{stderr}");
    assert!(output.status.success());
    assert!(stdout.contains("trial: everything is healthy"));
    assert!(stdout.lines().any(|line| line.contains(" kafka  ") && line.contains("Kafka Server started")));
    assert!(!Path::new("/var/tmp/es_cluster/trial").exists(), "something is left");

    // `docs::the_plan_of_the_first_page_is_a_real_one` compares the page with this plan.
    let plan = stdout.split("trial: ").find(|part| part.contains("3 to restart")).expect("the plan of the change");
    // The heading of the edits has a time.
    let (_, from_edits) = plan.split_once("Z\n").expect("its edits");
    let steps = from_edits.split("\n\n").take(3).collect::<Vec<_>>().join("\n\n");
    let golden = root.join("tests/live/first_page/plan.txt");
    if std::env::var_os("UPDATE").is_some() {
        fs::write(&golden, format!("{}\n", steps.trim_end())).expect("written");
    }
    assert_eq!(fs::read_to_string(&golden).expect("a golden file").trim_end(), steps.trim_end());
}
