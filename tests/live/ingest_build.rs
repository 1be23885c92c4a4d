//! An OpenSearch that has both ingest pipelines and a security plugin. The registries have the plugin for a version whose
//! build lacks pipelines, so that build gets their module and three others from conda-forge's 2.19.1.

use crate::lab::Lab;
use std::fs;
use std::process::Command;

/// Only for `esplan lock`, which fetches both builds.
const BUILDS: &str = r#"
cluster "{cluster}" { supervisor "systemd"; }
versions { jdk "17.0.9"; opensearch "2.19.1"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles { opensearch "whole" on="node1"; opensearch "bare" on="node2" service="bare" { version "{version}"; } }
"#;

/// The archive is the same each time, so the cache has its bundle.
const ASSEMBLE: &str = r#"
version=$1 whole=$2 bare=$3
top=opensearch-$version
mkdir "$top"
tar -xf "$bare" -C "$top"
for module in analysis-common ingest-common lang-painless reindex; do
    tar -xf "$whole" -C "$top" modules/$module
    sed -i "s/^opensearch.version=.*/opensearch.version=$version/" "$top/modules/$module/plugin-descriptor.properties"
done
tar -c --sort=name --mtime=@0 "$top" | gzip -1 >"install/opensearch-min-$version-linux-x64.tar.gz"
rm -r "$top" cluster.lock
"#;

/// Puts such a build of a version 2.19.x into `install/`. The lab must have no lock yet.
pub fn provide_ingest_build(lab: &Lab, version: &str) {
    let declared = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("cluster.kdl");
    lab.write(&BUILDS.replace("{version}", version));
    lab.esplan(&["lock"]).expect(0);
    let builds = [lab.bundle("opensearch-2.19.1"), lab.bundle(&format!("opensearch-{version}"))];
    let assembled =
        Command::new("sh").args(["-euc", ASSEMBLE, "sh", version]).args(builds).current_dir(&lab.controller).status();
    assert!(assembled.expect("a shell").success());
    lab.write(&declared);
}
