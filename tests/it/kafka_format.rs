//! `modules/kafka/format.sh`, which also runs at boot, with a stand-in for Java and Kafka's tools.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// A broker knows the cluster's id also while the controllers have no leader.
const JAVA_STAND_IN: &str = r#"#!/bin/sh
case $4 in
*ClusterTool) echo "Cluster ID: abc" ;;
*MetadataQuorumCommand) [ -e leader ] ;;
*StorageTool) touch formatted ;;
esac
"#;

/// Whether the script formats two empty folders of a node with these roles. `files` exist before.
fn formats(roles: &str, files: &[&str]) -> bool {
    let folder = TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("a folder");
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("data1")).expect("a folder");
    let properties = format!("process.roles={roles}\n");
    let given = files.iter().map(|name| (*name, ""));
    for (name, text) in given.chain([("java", JAVA_STAND_IN), ("server.properties", &properties)]) {
        fs::write(path(name), text).expect(name);
    }
    fs::set_permissions(path("java"), fs::Permissions::from_mode(0o755)).expect("a program");
    let mut script = Command::new("sh");
    script.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("modules/kafka/format.sh")).current_dir(folder.path());
    script.args([
        "./java",
        "libs",
        ".",
        "kafka.first",
        "new",
        "",
        "",
        "ClusterTool",
        "--bootstrap-server",
        "b:9092",
        "",
    ]);
    let output = script.args(["data1", "data2"]).output().expect("a shell");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.success(), path("formatted").exists(), "{said}");
    assert!(output.status.success() || said.contains("touch kafka.format"), "{said}");
    assert!(!path("kafka.format").exists(), "a consent counts once");
    output.status.success()
}

#[test]
fn an_empty_controller_is_formatted_only_where_no_metadata_can_be_lost() {
    assert!(!formats("controller", &[]));
    assert!(!formats("broker,controller", &[]));
    assert!(formats("controller", &["leader"]));
    assert!(formats("controller", &["kafka.first"]));
    assert!(formats("controller", &["kafka.format"]));
    assert!(formats("broker", &[]));
    assert!(formats("broker,controller", &["data1/meta.properties"]), "only a folder of partitions is empty");
}
