//! Settings, hooks and lines of `status`.

use super::support::{
    closed, expr, get, http, http_in_turn, id, module, name, on, probe, prober, read_some, response, serve, service,
    template,
};
use crate::diag::Span;
use crate::host::{HookTime, Services as _, WriteError};
use crate::model::{
    Hook, HttpMethod, Module, ProbeKind, ProbeOn, Resource, ResourceEntries, ServiceSetting, StatusLine, ValueProbe,
};
use serde_json::{Value, json};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use tokio::io::AsyncWriteExt as _;

fn with_setting() -> Module {
    let body = Some(template("{{ {'a.b': value} | tojson }}"));
    let put = ProbeKind::Http { method: HttpMethod::Put, path: template("/set?x=1"), body, also: None };
    let setting = ServiceSetting {
        undo: None,
        when: None,
        differences: false,
        entries: None,
        read: ValueProbe { probe: on(ProbeOn::Any, get("")), value: expr("body.now['a.b'] | default(none)") },
        write: on(ProbeOn::Any, probe(put, "status == 200")),
        span: Span::default(),
    };
    Module { settings: [(name("allocation"), setting)].into_iter().collect(), ..module() }
}

async fn read(status: &str, body: &str) -> Result<Value, String> {
    let port = http(status, body).await;
    prober(with_setting(), &[closed().await, port]).read_setting(&service(), &name("allocation")).await
}

#[tokio::test]
async fn a_setting_is_read_from_whichever_member_answers() {
    assert_eq!(read("200 OK", r#"{"now": {"a.b": "none"}}"#).await, Ok(json!("none")));
    assert_eq!(read("200 OK", r#"{"now": {}}"#).await, Ok(json!(null)));
}

#[tokio::test]
async fn a_setting_that_cannot_be_read_is_never_taken_for_unset() {
    for (status, body) in [("200 OK", "{}"), ("403 Forbidden", r#"{"now":{}}"#), ("200 OK", "<html>")] {
        let error = read(status, body).await.unwrap_err();
        assert!(error.contains(body) && error.contains("store@n2"), "{error}");
    }
    let prober = prober(with_setting(), &[closed().await]);
    assert!(prober.read_setting(&service(), &name("allocation")).await.unwrap_err().contains("nothing listens"));
    assert!(prober.read_setting(&service(), &name("other")).await.unwrap_err().contains("no setting `other`"));
}

#[tokio::test]
async fn a_setting_is_written_as_the_module_says() {
    let seen = Arc::new(Mutex::new(String::new()));
    let sink = Arc::clone(&seen);
    let port = serve(move |mut stream| {
        let sink = Arc::clone(&sink);
        async move {
            let request = read_some(&mut stream).await?;
            *sink.lock().unwrap() = String::from_utf8_lossy(&request).into_owned();
            stream.write_all(response("200 OK", "{}").as_bytes()).await
        }
    })
    .await;
    let prober = prober(with_setting(), &[port]);
    prober.write_setting(&service(), &name("allocation"), &json!("it's \"quoted\"")).await.unwrap();
    let request = seen.lock().unwrap().clone();
    assert!(request.starts_with("PUT /set?x=1 HTTP/1.1\r\n"), "{request}");
    assert!(request.contains(&format!("host: 127.0.0.1:{port}\r\n")), "{request}");
    assert!(request.contains("content-type: application/json\r\n"), "{request}");
    let (_, body) = request.split_once("\r\n\r\n").unwrap();
    assert_eq!(serde_json::from_str::<Value>(body).unwrap(), json!({"a.b": "it's \"quoted\""}));
    let (port, _) = http_in_turn(&[("400 Bad Request", r#"{"error": "unknown"}"#)]).await;
    let refused = super::support::prober(with_setting(), &[port]);
    let error = refused.write_setting(&service(), &name("allocation"), &json!(null)).await.unwrap_err();
    assert!(!error.is_permanent && error.why.contains(r#"400 {"error":"unknown"}"#), "{error}");
}

#[tokio::test]
async fn a_write_that_can_not_be_rendered_is_not_worth_another_try() {
    let mut module = with_setting();
    module.settings[0].write.kind = ProbeKind::Tcp { send: Some(template("SET {{ value.size }}")) };
    let prober = prober(module, &[closed().await]);
    let failure = async |value| prober.write_setting(&service(), &name("allocation"), &value).await.unwrap_err();
    let misspelt = failure(json!({ "sise": 1 })).await;
    assert!(misspelt.is_permanent && misspelt.why.contains("store@n1: the request can't be made"), "{misspelt}");
    let unreachable = failure(json!({ "size": 1 })).await;
    assert!(!unreachable.is_permanent && unreachable.why.contains("nothing listens"), "{unreachable}");
}

/// The error of a write that can't be rendered, after the service has answered with an empty entry `a`.
async fn unrendered_write(line: &str, entries: Option<ResourceEntries>) -> WriteError {
    let port = http("200 OK", r#"{"a": {}}"#).await;
    let prober = prober(with_differences(line, entries), &[port]);
    let error = prober.write_setting(&service(), &name("allocation"), &json!(null)).await.unwrap_err();
    assert!(error.why.contains("can't be made"), "{error}");
    error
}

/// A module that writes its differences by sending this line.
fn with_differences(line: &str, entries: Option<ResourceEntries>) -> Module {
    let mut module = with_setting();
    let setting = &mut module.settings[0];
    setting.differences = true;
    setting.entries = entries;
    setting.read.value = expr("body");
    setting.write.kind = ProbeKind::Tcp { send: Some(template(line)) };
    module
}

#[tokio::test]
async fn a_write_that_depends_on_an_answer_is_worth_another_try() {
    let ServiceSetting { read, write, span, .. } = with_setting().settings[0].clone();
    let queues = ResourceEntries::Declared(Arc::new(Resource {
        name: name("queues"),
        when: None,
        before_start: false,
        together: false,
        undo: None,
        wanted: expr("[{'name': 'a'}]"),
        read,
        ours: None,
        same: Some(expr("false")),
        create: write,
        update: None,
        delete: None,
        after_clients: None,
        span,
    }));
    assert!(!unrendered_write("SET {{ value.a.size }}", None).await.is_permanent);
    assert!(!unrendered_write("SET {{ present.size[:1] }}", Some(queues.clone())).await.is_permanent);
    assert!(unrendered_write("SET {{ row.size }}", Some(queues)).await.is_permanent);
}

#[tokio::test]
async fn a_hook_sends_its_request_once_and_reports_a_refusal() {
    let kind = ProbeKind::Http { method: HttpMethod::Post, path: template("/flush"), body: None, also: None };
    let probe = on(ProbeOn::Any, probe(kind, "status == 200"));
    let mut module = module();
    module.rolling.before_stop = vec![Hook::Call { probe: Box::new(probe), best_effort: true, tries: 3, when: None }];
    let (port, asked) = http_in_turn(&[("409 Conflict", "busy"), ("200 OK", "{}")]).await;
    let prober = prober(module, &[port]);
    let error = prober.call(&id(1), HookTime::BeforeStop, 0).await.unwrap_err();
    assert!(error.contains("POST") && error.contains("409 busy"), "{error}");
    assert_eq!(asked.load(Ordering::SeqCst), 1);
    assert_eq!(prober.call(&id(1), HookTime::BeforeStop, 0).await, Ok(()));
    for (when, index) in [(HookTime::AfterReady, 0), (HookTime::BeforeStop, 1)] {
        assert!(prober.call(&id(1), when, index).await.is_err());
    }
}

#[tokio::test]
async fn a_status_line_with_an_error_shows_the_answer() {
    let port = http("200 OK", r#"{"nodes": 3, "state": "gre\u001ben"}"#).await;
    let show = |show, probe| StatusLine { show: template(show), probe };
    let lines = vec![
        show("{{ body.state }}, {{ body.nodes }} of {{ service.expected }} nodes", on(ProbeOn::Any, get(""))),
        show(
            "{{ answers | selectattr('error', 'none') | list | length }} of {{ answers | length }}",
            on(ProbeOn::All, get("true")),
        ),
        show("{{ body.unknown.field }}", on(ProbeOn::Any, get(""))),
    ];
    let prober = prober(Module { status: lines, ..module() }, &[closed().await, port]);
    let lines = prober.status(&service()).await;
    assert_eq!(lines[0], r"gre\u{1b}en, 3 of 2 nodes");
    assert_eq!(lines[1], "1 of 2");
    assert!(lines[2].contains(r#"200 {"nodes":3"#), "{}", lines[2]);
}
