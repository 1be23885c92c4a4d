//! Real OpenSearch on small disks: forty days of lines, the forecast, and three hosts that delete by `fill` at once.

use crate::flow_support::provide_collector;
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, in_one_line, until};
use crate::secured::ca;
use crate::secured_search::{CA, OPS, PATIENCE, SearchClient, TLS, write_files};
use serde_json::{Value, json};
use std::fmt::Write as _;
use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const DAY: Duration = Duration::from_hours(24);

/// The disks of the two nodes. About thirty days fit the smaller one.
const DISK_SIZES: [&str; 2] = ["100m", "130m"];
const LINES_A_DAY: u32 = 1500;

const FILL: &str = r#"fill "80%"; keep-at-least "7d"; schedule "expire" every="5s";"#;

/// A file with `roles`, for a secured OpenSearch.
pub fn secured_platform(name: &str, roles: &str) -> Lab {
    let text = format!(
        r#"
cluster "{{cluster}}" {{ user "es_cluster"; supervisor "supervisord"; }}
versions {{
    supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; curator "5.8.4"
    opensearch "2.19.4" {{ plugin "opensearch-security" "2.19.4.0"; }}
}}
rollout {{ canary 1 soak="1s"; }}
hosts {{ "node[1-3]" address="{{network}}.[1-3]" transport="local"; }}
secrets {{
    secret "first" "first.key" from="file"
    secret "ops" "ops.password" from="file"
    secret "app" "app.password" from="file"
}}
{CA}
roles {{
    {roles}
}}
"#
    );
    let lab = Lab::new(name, &text);
    write_files(&lab, &[("first", &ca("first"))]);
    provide_ingest_build(&lab, "2.19.4");
    provide_collector(&lab);
    lab
}

/// The name of the index of some days ago; tomorrow is -1.
pub fn index_of(days_ago: i32) -> String {
    let tomorrow = SystemTime::now() + DAY;
    let time = tomorrow - DAY * u32::try_from(days_ago + 1).expect("not after tomorrow");
    format!("lines-{}", humantime::format_rfc3339_seconds(time).to_string()[..10].replace('-', "."))
}

/// Makes the index of an earlier day as if its lines had arrived then. The service must take every line.
pub fn write_day(lab: &Lab, days_ago: i32, lines: u32) {
    let (search, index) = (SearchClient::new(lab, 1, Some(OPS)), index_of(days_ago));
    let then = SystemTime::now() - DAY * days_ago.unsigned_abs();
    // A node would otherwise tell the size of ten seconds ago, which here is that of several days ago.
    let settings = json!({"settings": {"store.stats_refresh_interval": "0s"}});
    let (status, answer) = search.send("PUT", &format!("/{index}?wait_for_active_shards=all"), Some(&settings));
    assert!(status == 200 && answer["shards_acknowledged"] == true, "{index}: {answer}");

    let arrived = humantime::format_rfc3339_seconds(then + Duration::from_hours(1)).to_string();
    let mut bulk = String::new();
    for line in 0..lines {
        let source = if line % 4 == 0 { "audit" } else { "shop" };
        let document = json!({"arrived": arrived, "source": source, "message": words(days_ago, line)});
        writeln!(bulk, "{{\"index\":{{}}}}\n{document}").expect("a text");
    }
    let file = lab.controller.with_file_name("bulk");
    fs::write(&file, bulk).expect("a file");
    let mut curl = Command::new("curl");
    curl.args(["-s", "-m", "90", "--noproxy", "*", "-u", OPS, "--cacert"]).arg(lab.controller.join("trusted.pem"));
    curl.args(["-H", "Content-Type: application/x-ndjson", "--data-binary", &format!("@{}", file.display())]);
    let query = "pipeline=_none&refresh=true&filter_path=errors,error,items.*.error";
    let answer = curl.arg(format!("https://{}:9200/{index}/_bulk?{query}", lab.address(1))).output().expect("curl");
    assert_eq!(String::from_utf8_lossy(&answer.stdout), r#"{"errors":false}"#, "{index}");
    // An index of an earlier day has no transaction log.
    assert_eq!(search.status("POST", &format!("/{index}/_flush")), 200);
}

/// A text that does not compress.
fn words(day: i32, line: u32) -> String {
    let word = |number: u32| {
        let mut hasher = DefaultHasher::new();
        (day, line, number).hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    };
    (0..45).map(word).collect::<Vec<_>>().join(" ")
}

/// A value of a service in the JSON of `esplan status`.
pub fn status_value(lab: &Lab, service: &str, name: &str) -> Value {
    let status: Value = serde_json::from_str(&lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
    let services = status["services"].as_array().expect("services");
    services.iter().find(|one| one["service"] == service).expect(service)["values"][name].clone()
}

/// A file system in memory, until it is dropped.
struct SmallDisk(PathBuf);

impl SmallDisk {
    fn mount(folder: PathBuf, size: &str) -> Self {
        fs::create_dir_all(&folder).expect("a folder");
        let options = format!("size={size},mode=755");
        let mounted = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "disk"]).arg(&folder).status();
        assert!(mounted.expect("mount").success());
        Self(folder)
    }

    fn percent_used(&self) -> f64 {
        let said = Command::new("stat").args(["-f", "-c", "%a %b"]).arg(&self.0).output().expect("stat");
        let said = String::from_utf8_lossy(&said.stdout);
        let blocks: Vec<f64> = said.split_whitespace().map(|number| number.parse().expect("a number")).collect();
        100.0 - 100.0 * blocks[0] / blocks[1]
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

/// Which of the forty days have an index, the newest first.
fn kept_days(search: &SearchClient) -> Vec<i32> {
    let (status, indices) = search.send("GET", "/lines-*/_alias", None);
    assert_eq!(status, 200, "{indices}");
    (1..=40).filter(|days_ago| indices.get(index_of(*days_ago)).is_some()).collect()
}

fn the_disks_stay_below_fill_and_lose_no_more_than_needed(lab: &Lab, search: &SearchClient, disk: &SmallDisk) {
    let empty = disk.percent_used();
    write_day(lab, 40, LINES_A_DAY);
    let one_day = disk.percent_used() - empty;
    for days_ago in (1..40).rev() {
        write_day(lab, days_ago, LINES_A_DAY);
        // In a real day the job runs 24 times.
        until("a disk below `fill`", PATIENCE, || disk.percent_used() <= 80.0);
        let (kept, used) = (kept_days(search), disk.percent_used());
        println!("{} days take {used:.1}%", kept.len());
        assert!(kept.iter().copied().eq((days_ago..).take(kept.len())), "only the oldest ones go: {kept:?}");
        assert!(kept.contains(&40) || used > one_day.mul_add(-1.3, 80.0), "{used}% are used, {one_day}% by each day");
    }
}

fn the_forecast_is_what_has_happened(lab: &Lab, search: &SearchClient) {
    let (forecast, kept) = (status_value(lab, "shipper", "capacity"), kept_days(search).len());
    println!("{}", lab.esplan(&["status"]).text());
    let days = usize::try_from(forecast["days_that_fit"].as_u64().expect("a forecast")).expect("a number");
    assert!(kept < 38 && days.abs_diff(kept) * 5 <= kept, "{kept} days are kept: {forecast}");
    let plan = lab.esplan(&[]).expect(0).text();
    println!("{plan}");
    assert!(in_one_line(&plan).contains(r#"80% of the disks, and keep "60d" needs 61"#), "{plan}");
    let arrivals = status_value(lab, "shipper", "arrivals");
    assert_eq!(arrivals["sources"][0], json!({"source": "shop", "lines": LINES_A_DAY / 4 * 3}));
}

fn a_small_volume_gets_one_shard(lab: &Lab, search: &SearchClient) {
    println!("{}", lab.run("esapply", &["run", "next-index", "--yes"]).expect(0).text());
    let shards = |index: String| {
        search.send("GET", &format!("/{index}/_settings"), None).1[&index]["settings"]["index"]["number_of_shards"]
            .take()
    };
    assert_eq!([shards(index_of(0)), shards(index_of(-1))], ["2", "1"]);
}

fn the_floor_holds_also_for_a_restored_index(lab: &Lab, search: &SearchClient) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_secs();
    let restored = json!({"index.routing.allocation.exclude.es_cluster_restored": now.to_string()});
    assert_eq!(search.send("PUT", &format!("/{}/_settings", index_of(20)), Some(&restored)).0, 200);
    lab.edit(FILL, r#"fill "10%"; keep-at-least "7d";"#);
    println!("{}", lab.run("esapply", &["run", "expire", "--dry-run"]).expect(0).text());
    assert!(lab.esapply(&[]).expect(0).text().contains("POINT OF NO RETURN"));
    // The block that a node sets on a disk above the flood stage.
    let block = json!({"index.blocks.read_only_allow_delete": true});
    assert_eq!(search.send("PUT", &format!("/{}/_settings", index_of(8)), Some(&block)).0, 200);
    let ran = lab.run("esapply", &["run", "expire", "--yes"]).expect(0).text();
    println!("{ran}");
    assert!(ran.contains("`keep-at-least` protects its other indices"), "{ran}");
    assert_eq!(kept_days(search), [1, 2, 3, 4, 5, 6, 7, 20]);
}

#[test]
#[ignore = "two nodes of OpenSearch with TLS, and a pause before each early deletion; 15 minutes"]
fn forty_days_of_lines_fill_no_disk() {
    let folder = tempfile::Builder::new().prefix("small-disks").tempdir_in("/var/tmp").expect("a folder");
    fs::set_permissions(folder.path(), std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("a mode");
    let disks = [0, 1].map(|number| SmallDisk::mount(folder.path().join(number.to_string()), DISK_SIZES[number]));
    let [first, second] = [0, 1].map(|number| disks[number].0.join("search").display().to_string());
    let roles = format!(
        r#"opensearch on="node[1-2]" {{
        heap "400m"; {TLS}
        on "node1" {{ data "{first}"; }}
        on "node2" {{ data "{second}"; }}
    }}
    shipper on="node[1-3]" {{ keep "60d"; {FILL} }}"#
    );
    let lab = secured_platform("capacity", &roles);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let search = SearchClient::new(&lab, 1, Some(OPS));
    let young = status_value(&lab, "shipper", "capacity");
    assert!(young["unknown"].as_str().is_some_and(|why| why.contains("last 7 days")), "{young}");

    the_disks_stay_below_fill_and_lose_no_more_than_needed(&lab, &search, &disks[0]);
    the_forecast_is_what_has_happened(&lab, &search);
    a_small_volume_gets_one_shard(&lab, &search);
    the_floor_holds_also_for_a_restored_index(&lab, &search);
}
