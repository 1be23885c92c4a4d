//! The built-in modules against a mirror that is laid out as the vendors' sites are: address, checksum and top folder.

use crate::mirror::{DownloadingController, EMPTY, StandInMirror, archive, digits, downloads_from};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::load_module;
use es_cluster::diag::Sources;
use es_cluster::model::{Module, ModuleName};
use std::sync::Arc;

/// Rows of `VERSION PROCESSOR CHECKSUM TOP-FOLDER ADDRESS`. `VERSION` may be `VERSION/PLUGIN/VERSION`, and a plugin's
/// top folder `.`.
struct Releases {
    module: &'static str,
    /// The beginning of every address.
    site: &'static str,
    rows: &'static str,
}

pub(crate) fn built_in(module: &str) -> Arc<Module> {
    let modules = concat!(env!("CARGO_MANIFEST_DIR"), "/modules");
    load_module(&DiskFiles, module, modules, &mut Sources::new()).0.expect("the module")
}

/// Locks each release from a mirror that has nothing else, then from `install/`.
async fn check(releases: Releases) {
    let module = built_in(releases.module);
    for row in releases.rows.lines().filter(|row| !row.trim().is_empty()) {
        let [versions, processor, checksum, top, path] = row.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("{row}");
        };
        let path = format!("{}{path}", releases.site);
        let name = path.rsplit('/').next().unwrap();
        let content = archive(top, row);
        let mirror = StandInMirror::start();
        mirror.file(&path, content.clone());
        let (suffix, text) = checksum_file(checksum, name, &content);
        mirror.file(&format!("{path}{suffix}"), text);
        list_temurin(&mirror, versions, &path);

        let controller = DownloadingController::new("system \"/bin/sh\"");
        let is_plugin = versions.contains('/');
        match versions.split('/').collect::<Vec<_>>()[..] {
            [own, plugin, version] => {
                controller.declare(&format!("tool \"{own}\" {{ plugin \"{plugin}\" \"{version}\"; }}"), processor);
            }
            _ => controller.declare(&format!("tool \"{versions}\""), processor),
        }
        let mut loaded = controller.load();
        // Only the sources are taken over, so that no row needs a whole platform.
        let tool = Arc::<Module>::make_mut(&mut loaded.modules[&ModuleName::new("tool").unwrap()]);
        if is_plugin {
            tool.plugins.clone_from(&module.plugins);
        } else {
            tool.artifact.clone_from(&module.artifact);
        }
        for (kind, address) in [("url https://", mirror.address()), ("file ", EMPTY.to_owned())] {
            let lock = controller.lock_with(&loaded, &downloads_from(&address), None).await;
            let lock = lock.unwrap_or_else(|error| panic!("{row}\n{error}"));
            let (key, locked) = lock.artifacts.iter().find(|(key, _)| key.plugin.is_some() == is_plugin).unwrap();
            assert!(locked.source.starts_with(kind) && locked.unofficial.is_none(), "{row}\n{locked:?}");
            assert_eq!((locked.files[0].name.as_str(), controller.name_in(&lock, key).as_str()), (name, row));
            std::fs::write(controller.folder.path().join("install").join(name), &content).unwrap();
        }
    }
}

pub(crate) fn checksum_file(form: &'static str, name: &str, content: &[u8]) -> (&'static str, String) {
    let sha512 = digits::<sha2::Sha512>(content);
    match form {
        ".sha512" => (form, format!("{sha512}  {name}\n")),
        ".sha256" | ".sha256.txt" => (form, format!("{}  {name}\n", digits::<sha2::Sha256>(content))),
        ".sha1" => (form, format!("{}  {name}\n", digits::<sha1::Sha1>(content))),
        // As `gpg --print-md` writes it.
        "grouped" => {
            let groups: Vec<String> = (0..16).map(|at| sha512[at * 8..at * 8 + 8].to_uppercase()).collect();
            let lines: Vec<String> = groups.chunks(6).map(|line| line.join(" ")).collect();
            (".sha512", format!("{name}: {}\n", lines.join("\n                      ")))
        }
        _ => panic!("{form}"),
    }
}

/// Adoptium's answer for a version without a build number.
pub(crate) fn list_temurin(mirror: &StandInMirror, version: &str, path: &str) {
    let range = match version {
        "21.0.5" => "%5B21.0.5%2C21.0.6%29",
        "21.0.10" => "%5B21.0.10%2C21.0.11%29",
        "17.0.9" => "%5B17.0.9%2C17.0.10%29",
        "11.0.30" => "%5B11.0.30%2C11.0.31%29",
        "25" => "%5B25.0.0%2C25.0.1%29",
        "8.0.452" => "%5B8.0.452%2C8.0.453%29",
        _ => return,
    };
    let package =
        serde_json::json!({ "checksum_link": format!("https://{path}.sha256.txt"), "link": format!("https://{path}") });
    let answer = serde_json::json!([{ "binaries": [{ "package": package }] }]);
    mirror.file(&format!("api.adoptium.net/v3/assets/version/{range}"), answer.to_string());
}

#[tokio::test]
async fn kafka() {
    let rows = "
        4.4.0 x86_64  grouped kafka_2.13-4.4.0 downloads.apache.org/kafka/4.4.0/kafka_2.13-4.4.0.tgz
        3.9.2 aarch64 grouped kafka_2.13-3.9.2 archive.apache.org/dist/kafka/3.9.2/kafka_2.13-3.9.2.tgz
        1.1.0 x86_64  grouped kafka_2.11-1.1.0 archive.apache.org/dist/kafka/1.1.0/kafka_2.11-1.1.0.tgz";
    check(Releases { module: "kafka", site: "", rows }).await;
}

#[tokio::test]
async fn zookeeper() {
    let rows = "
        3.9.4  aarch64 .sha512 apache-zookeeper-3.9.4-bin downloads.apache.org/zookeeper/zookeeper-3.9.4/apache-zookeeper-3.9.4-bin.tar.gz
        3.6.3  x86_64  .sha512 apache-zookeeper-3.6.3-bin archive.apache.org/dist/zookeeper/zookeeper-3.6.3/apache-zookeeper-3.6.3-bin.tar.gz
        3.4.13 x86_64  .sha1   zookeeper-3.4.13           archive.apache.org/dist/zookeeper/zookeeper-3.4.13/zookeeper-3.4.13.tar.gz";
    check(Releases { module: "zookeeper", site: "", rows }).await;
}

#[tokio::test]
async fn opensearch_and_its_plugins() {
    let rows = "
        3.6.0  x86_64  .sha512 opensearch-3.6.0  bundle/opensearch/3.6.0/opensearch-3.6.0-linux-x64.tar.gz
        1.3.14 aarch64 .sha512 opensearch-1.3.14 bundle/opensearch/1.3.14/opensearch-1.3.14-linux-arm64.tar.gz
        2.19.4 x86_64  .sha512 opensearch-2.19.4 core/opensearch/2.19.4/opensearch-min-2.19.4-linux-x64.tar.gz
        3.6.0  aarch64 .sha512 opensearch-3.6.0  core/opensearch/3.6.0/opensearch-min-3.6.0-linux-arm64.tar.gz
        3.6.0/repository-s3/3.6.0 x86_64 .sha512 . plugins/repository-s3/3.6.0/repository-s3-3.6.0.zip
        2.19.4/opensearch-security/2.19.4.0 aarch64 .sha512 opensearch-2.19.4/plugins/opensearch-security \
            bundle/opensearch/2.19.4/opensearch-2.19.4-linux-arm64.tar.gz";
    check(Releases { module: "opensearch", site: "artifacts.opensearch.org/releases/", rows }).await;
}

#[tokio::test]
async fn opensearch_dashboards() {
    let rows = "
        3.6.0  x86_64  .sha512 opensearch-dashboards-3.6.0 \
            bundle/opensearch-dashboards/3.6.0/opensearch-dashboards-3.6.0-linux-x64.tar.gz
        2.19.4 aarch64 .sha512 opensearch-dashboards-2.19.4 \
            bundle/opensearch-dashboards/2.19.4/opensearch-dashboards-2.19.4-linux-arm64.tar.gz
        2.19.4 x86_64  .sha512 opensearch-dashboards-2.19.4-linux-x64 \
            core/opensearch-dashboards/2.19.4/opensearch-dashboards-min-2.19.4-linux-x64.tar.gz
        3.6.0  aarch64 .sha512 opensearch-dashboards-3.6.0-linux-arm64 \
            core/opensearch-dashboards/3.6.0/opensearch-dashboards-min-3.6.0-linux-arm64.tar.gz";
    check(Releases { module: "opensearch-dashboards", site: "artifacts.opensearch.org/releases/", rows }).await;
}

#[tokio::test]
async fn elasticsearch_and_its_plugins() {
    let rows = "
        9.2.0  x86_64  .sha512 elasticsearch-9.2.0  elasticsearch/elasticsearch-9.2.0-linux-x86_64.tar.gz
        8.19.0 aarch64 .sha512 elasticsearch-8.19.0 elasticsearch/elasticsearch-8.19.0-linux-aarch64.tar.gz
        7.10.2 aarch64 .sha512 elasticsearch-7.10.2 elasticsearch/elasticsearch-oss-7.10.2-linux-aarch64.tar.gz
        6.8.23 x86_64  .sha512 elasticsearch-6.8.23 elasticsearch/elasticsearch-oss-6.8.23.tar.gz
        6.2.4  aarch64 .sha512 elasticsearch-6.2.4  elasticsearch/elasticsearch-6.2.4.tar.gz
        7.10.2/analysis-icu/7.10.2 x86_64 .sha512 . elasticsearch-plugins/analysis-icu/analysis-icu-7.10.2.zip";
    check(Releases { module: "elasticsearch", site: "artifacts.elastic.co/downloads/", rows }).await;
}

#[tokio::test]
async fn kibana() {
    let rows = "
        9.2.0  x86_64  .sha512 kibana-9.2.0                kibana-9.2.0-linux-x86_64.tar.gz
        8.19.0 aarch64 .sha512 kibana-8.19.0               kibana-8.19.0-linux-aarch64.tar.gz
        7.17.0 aarch64 .sha512 kibana-7.17.0-linux-aarch64 kibana-7.17.0-linux-aarch64.tar.gz
        6.8.23 x86_64  .sha512 kibana-6.8.23-linux-x86_64  kibana-oss-6.8.23-linux-x86_64.tar.gz";
    check(Releases { module: "kibana", site: "artifacts.elastic.co/downloads/kibana/", rows }).await;
}

#[tokio::test]
async fn beats() {
    for (module, rows) in [
        (
            "filebeat",
            "9.5.0 x86_64 .sha512 filebeat-9.5.0-linux-x86_64 filebeat/filebeat-oss-9.5.0-linux-x86_64.tar.gz",
        ),
        (
            "heartbeat",
            "7.12.1 aarch64 .sha512 heartbeat-7.12.1-linux-arm64 heartbeat/heartbeat-oss-7.12.1-linux-arm64.tar.gz",
        ),
        (
            "metricbeat",
            "8.19.0 aarch64 .sha512 metricbeat-8.19.0-linux-arm64 metricbeat/metricbeat-8.19.0-linux-arm64.tar.gz",
        ),
        (
            "packetbeat",
            "6.2.4 x86_64 .sha512 packetbeat-6.2.4-linux-x86_64 packetbeat/packetbeat-6.2.4-linux-x86_64.tar.gz",
        ),
    ] {
        check(Releases { module, site: "artifacts.elastic.co/downloads/beats/", rows }).await;
    }
}

#[tokio::test]
async fn valkey() {
    let rows = "
        9.1.0+valkey x86_64  .sha256 valkey-9.1.0-jammy-x86_64 valkey-9.1.0-jammy-x86_64.tar.gz
        9.1.0+valkey aarch64 .sha256 valkey-9.1.0-noble-arm64  valkey-9.1.0-noble-arm64.tar.gz
        7.2.7+valkey aarch64 .sha256 valkey-7.2.7-focal-arm64  valkey-7.2.7-focal-arm64.tar.gz";
    check(Releases { module: "redis", site: "download.valkey.io/releases/", rows }).await;
}

#[tokio::test]
async fn temurin() {
    let rows = "
        21.0.5+11 x86_64  .sha256.txt jdk-21.0.5+11 \
            temurin21-binaries/releases/download/jdk-21.0.5%2B11/OpenJDK21U-jdk_x64_linux_hotspot_21.0.5_11.tar.gz
        21.0.5+11 aarch64 .sha256.txt jdk-21.0.5+11-jre \
            temurin21-binaries/releases/download/jdk-21.0.5%2B11/OpenJDK21U-jre_aarch64_linux_hotspot_21.0.5_11.tar.gz
        21.0.5    aarch64 .sha256.txt jdk-21.0.5+11 \
            temurin21-binaries/releases/download/jdk-21.0.5%2B11/OpenJDK21U-jdk_aarch64_linux_hotspot_21.0.5_11.tar.gz
        25        x86_64  .sha256.txt jdk-25+36 \
            temurin25-binaries/releases/download/jdk-25%2B36/OpenJDK25U-jdk_x64_linux_hotspot_25_36.tar.gz
        8.0.452+9 x86_64  .sha256.txt jdk8u452-b09 \
            temurin8-binaries/releases/download/jdk8u452-b09/OpenJDK8U-jdk_x64_linux_hotspot_8u452b09.tar.gz
        8.0.452   x86_64  .sha256.txt jdk8u452-b09-jre \
            temurin8-binaries/releases/download/jdk8u452-b09/OpenJDK8U-jre_x64_linux_hotspot_8u452b09.tar.gz";
    check(Releases { module: "jdk", site: "github.com/adoptium/", rows }).await;
}
