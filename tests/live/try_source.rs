//! `esplan try` with the real Collector, on a platform that was never applied.

use crate::flow_support::{VERSIONS, append, log_folder, provide_collector};
use crate::lab::Lab;
use serde_json::{Value, json};
use std::fs;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
hosts { app1 address="{network}.1" transport="local"; }
roles {
    opensearch on="app1"
    shipper on="app1" {
        logs "shop" files="/var/tmp/es_cluster/{cluster}/apps/app1/*.log" pattern="took %{INT:ms}ms" mask="hunter[0-9]" drop="healthz"
    }
}
"#;

const LOG: &str = "2026-01-31 18:00:00.250 WARN took 12ms with hunter2\nGET /healthz\nodd \u{1b}]0;title\u{7}\n";

fn report(lab: &Lab, more: &[&str]) -> Value {
    let temporary = tempfile::tempdir().expect("a folder");
    let mut command = lab.command("esplan", &[&["try", "shop", "--format", "json"], more].concat());
    let output = command.env("TZ", "Asia/Tokyo").env("TMPDIR", temporary.path()).output().expect("esplan");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(fs::read_dir(&temporary).expect("a folder").count(), 0, "a copy of the lines is left");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[test]
#[ignore = "needs the Collector"]
fn lines_are_parsed_before_anything_is_applied() {
    let lab = Lab::new("try", &CLUSTER.replace("VERSIONS", VERSIONS));
    provide_collector(&lab);
    lab.esplan(&["lock"]).expect(0);
    assert!(lab.esplan(&["try", "shpo"]).expect(1).stderr.contains("name one of: shop"));
    assert!(lab.esplan(&["try", "shop"]).expect(3).stderr.contains("matches no file"));

    fs::write(lab.controller.join("given"), LOG.trim_end()).expect("written");
    let counts = json!({"lines": 3, "dropped": 1, "documents": 2, "with_time": 1, "with_level": 1, "with_fields": 1, "unmatched": 1});
    let message = "2026-01-31 18:00:00.250 WARN took 12ms with ***";
    let first =
        json!({"time": "2026-01-31T09:00:00.250Z", "level": "WARN", "fields": {"ms": "12"}, "message": message});
    let second = json!({"time": null, "level": null, "fields": {}, "message": LOG.lines().last()});
    assert_eq!(report(&lab, &["given"]), json!({"counts": counts, "documents": [first, second]}));

    let path = log_folder(&lab, "app1").join("shop.log");
    append(&path, LOG.as_bytes());
    let sampled = report(&lab, &[]);
    assert_eq!(sampled["counts"], counts);
    let mut date = std::process::Command::new("sh");
    date.args(["-c", "date -u +%FT%T.250Z -d @$(date +%s -d '2026-01-31 18:00')"]).env_remove("TZ");
    let in_zone_of_host = String::from_utf8(date.output().expect("date").stdout).expect("a time");
    assert_eq!(sampled["documents"][0]["time"], in_zone_of_host.trim());
    let text = lab.esplan(&["try", "shop"]).expect(0).text();
    assert!(text.contains("1 did not match") && !text.contains("hunter2") && !text.contains('\u{1b}'), "{text}");

    append(&path, "took 1ms\n".repeat(200_000).as_bytes());
    let last = report(&lab, &[])["counts"].take();
    assert_eq!([&last["lines"], &last["with_fields"]], [1000, 1000]);

    fs::write(lab.controller.join("latin"), b"gr\xf6\xdfe\n").expect("written");
    let hints = lab.esplan(&["try", "shop", "latin"]).expect(0).stderr;
    assert!(hints.contains("encoding=") && hints.contains("time-layout="), "{hints}");

    lab.edit("drop=\"healthz\"", "drop=\"a{2}{3}\"");
    let wrong = lab.esplan(&["try", "shop", "given"]);
    assert!(wrong.code != 0 && wrong.stderr.contains("correct `drop`"), "{}", wrong.stderr);

    lab.edit(" drop=\"a{2}{3}\"", "; follow #false");
    let unfollowed = report(&lab, &["given"]);
    assert_eq!([&unfollowed["documents"][0], &unfollowed["documents"][2]], [&first, &second]);
    assert!(!lab.prefix("app1").exists(), "the host was changed");
}
