//! Gates, rules and settings of the shipped modules, judged on recorded answers of real services and on some that were
//! composed from their vendors' documentation: `fixtures/answers/`.

use crate::golden;
use crate::modules::{Golden, platform_of as expanded};
use crate::scenarios::converged;
use async_trait::async_trait;
use es_cluster::desired::Platform;
use es_cluster::host::{HookTime, Question, Services as _};
use es_cluster::inventory::Observation;
use es_cluster::model::{HostName, InstanceId, Name, ServiceName};
use es_cluster::plan::GateKind;
use es_cluster::probe::{Dial, DialError, ExecAnswer, ExecLimits, Prober, ProgramUser};
use es_cluster::remote::Stream;
use serde::Deserialize;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::string::FromUtf8Error;
use std::sync::{Arc, OnceLock};
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

#[derive(Deserialize)]
struct Case {
    name: String,
    ask: BTreeMap<String, serde_json::Value>,
    /// Texts of `cluster.kdl`, and what replaces them.
    #[serde(default)]
    instead: BTreeMap<String, String>,
    answers: BTreeMap<String, BTreeMap<String, String>>,
    holds: bool,
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/answers")
}

/// The platform of `cluster.kdl` with the shipped modules and these replacements. Instances that are not declared after
/// them are removed instances.
fn platform(instead: &BTreeMap<String, String>) -> Arc<Platform> {
    static WRITTEN: OnceLock<Platform> = OnceLock::new();
    let written = fs::read_to_string(folder().join("cluster.kdl")).expect("the platform");
    let mut text = written.clone();
    for (old, new) in instead {
        assert!(text.contains(old), "cluster.kdl does not say `{old}`");
        text = text.replace(old, new);
    }
    let before = WRITTEN.get_or_init(|| expanded(&Golden(&written), "golden.kdl"));
    let platform = expanded(&Golden(&text), "golden.kdl");
    let mut inventory = converged(before);
    for one in before.declared.values().filter(|one| !platform.declared.contains_key(&one.id)) {
        let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&one.id.host) else { continue };
        host.instances.get_mut(one.id.role.as_str()).expect("it is there").about = Some(one.about());
    }
    Arc::new(platform.with_observed(&inventory, &|_| None, None))
}

/// Answers as they are in the files.
struct Replay {
    platform: Arc<Platform>,
    answers: BTreeMap<String, BTreeMap<String, String>>,
}

#[async_trait]
impl Dial for Replay {
    async fn tcp(&self, host: &HostName, _: &str, port: u16) -> Result<Box<dyn Stream>, DialError> {
        let mut all = self.platform.declared.values().chain(self.platform.removed.values());
        let instance = all.find(|instance| instance.id.host == *host && instance.ports.values().any(|p| *p == port));
        let answers = instance.and_then(|instance| self.answers.get(&instance.id.to_string()));
        let answers = answers.or_else(|| self.answers.get("*")).ok_or(DialError::Refused)?.clone();
        let (ours, theirs) = tokio::io::duplex(1 << 20);
        tokio::spawn(async move {
            let mut stream = theirs;
            let mut request = vec![0; 64 << 10];
            loop {
                let length = stream.read(&mut request).await.unwrap_or(0);
                let Some(request) = request.get(..length).filter(|request| !request.is_empty()) else { break };
                stream.write_all(&answer(request, &answers)).await.unwrap_or_default();
                // Only a broker gets several requests on one connection.
                if !is_binary(request) {
                    break;
                }
            }
        });
        Ok(Box::new(ours))
    }

    async fn exec(
        &self,
        _: &HostName,
        _: ProgramUser<'_>,
        _: &[String],
        _: Option<&str>,
        _: ExecLimits,
    ) -> Result<ExecAnswer, DialError> {
        let recorded = self.answers.get("*").and_then(|answers| answers.get("exec"));
        let file = recorded.ok_or_else(|| DialError::Failed("nothing is recorded of this program".to_owned()))?;
        Ok(ExecAnswer { code: Some(0), stdout: fs::read(folder().join(file)).expect(file), stderr: Vec::new() })
    }
}

/// Whether a request is of the Kafka protocol, which begins with its length.
fn is_binary(request: &[u8]) -> bool {
    request.first() == Some(&0)
}

/// The answer to a request. In the Kafka protocol it repeats the number of the request, as brokers do.
fn answer(request: &[u8], answers: &BTreeMap<String, String>) -> Vec<u8> {
    let asked: Cow<'_, str> = match request {
        [0, _, _, _, 0, 18, ..] => "api-versions".into(),
        [0, _, _, _, 0, 32, ..] => "configs".into(),
        [0, _, _, _, 0, 55, ..] => "quorum".into(),
        [0, ..] => "metadata".into(),
        _ => String::from_utf8_lossy(request),
    };
    let found =
        answers.iter().filter(|(start, _)| asked.starts_with(start.as_str())).max_by_key(|(start, _)| start.len());
    let mut bytes = match found {
        Some((_, file)) => fs::read(folder().join(file)).expect(file),
        // Where it does not matter, a broker that names only the request for metadata.
        None if asked == "api-versions" => [&[0, 0, 0, 16][..], &[0; 9], &[1, 0, 3, 0, 0, 0, 1]].concat(),
        None => panic!("no answer for `{asked}`"),
    };
    if is_binary(request) {
        bytes[4..8].copy_from_slice(&request[8..12]);
        return bytes;
    }
    String::from_utf8(bytes).map_or_else(FromUtf8Error::into_bytes, |text| dated(text).into_bytes())
}

/// Puts times in the place of words such as `<HOUR-AGO>`, so that a message such as "an hour ago" is the same each day.
/// Each word is as long as the seconds that replace it.
fn dated(text: String) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_secs();
    // Half a minute more, so that a slow machine reports the same number of minutes.
    let times: [(&str, u64); 2] = [("<HOUR-AGO>", 3600 + 30), ("<3DAYSAGO>", 3 * 86_400 + 30)];
    times.iter().fold(text, |text, (word, ago)| text.replace(word, &(now - ago).to_string()))
}

/// Asks the question of a case. Returns whether the condition holds, and the message for people.
async fn outcome(case: &Case, platform: &Arc<Platform>) -> (bool, String) {
    let prober = Prober::new(
        Arc::clone(platform),
        Arc::new(Replay { platform: Arc::clone(platform), answers: case.answers.clone() }),
    );
    let text = |key: &str| case.ask[key].as_str().expect("a text");
    let instance = |key: &str| InstanceId::try_from(text(key).to_owned()).expect("an instance");
    let service = |key: &str| ServiceName::new(text(key)).expect("a service");
    let name = |key: &str| Name::new(text(key)).expect("a name");
    let told = |result: Result<String, String>| (result.is_ok(), result.unwrap_or_else(|error| error));
    let beside = ["members", "phase", "rule", "setting", "value", "hook"];
    let kind = case.ask.keys().find(|key| !beside.contains(&key.as_str()));
    let members = |service: &ServiceName| {
        let given = case.ask.get("members").map(|list| serde_json::from_value(list.clone()).expect("instances"));
        given.unwrap_or_else(|| platform.services[service].instances.clone())
    };
    let question = match kind.map(String::as_str) {
        Some("ready") => Question::Ready(instance("ready")),
        Some("last") => Question::GoesLast(instance("last")),
        Some("safe") => Question::Safe { instance: instance("safe"), rule: name("rule") },
        Some("before") => {
            let service = service("before");
            let members = members(&service);
            Question::Before { service, phase: name("phase"), rule: name("rule"), members }
        }
        Some(gate @ ("healthy" | "converged")) => {
            let service = service(gate);
            let members = members(&service);
            let gate = if gate == "healthy" { GateKind::Healthy } else { GateKind::Converged };
            Question::of_service(service, gate, members)
        }
        Some("read") => {
            let value = prober.read_setting(&service("read"), &name("setting")).await;
            return told(value.map(|value| value.to_string()));
        }
        Some("write") => {
            let written = prober.write_setting(&service("write"), &name("setting"), &case.ask["value"]).await;
            return told(written.map(|()| "written".to_owned()).map_err(String::from));
        }
        Some("call") => {
            let hook = usize::try_from(case.ask["hook"].as_u64().expect("a number")).expect("a small one");
            return told(prober.call(&instance("call"), HookTime::BeforeStop, hook).await.map(|()| "sent".to_owned()));
        }
        Some("status") => return (true, prober.status(&service("status")).await.join("\n    ")),
        other => panic!("{}: what is `{other:?}`?", case.name),
    };
    let verdict = prober.ask(&question).await;
    (verdict.holds(), verdict.says)
}

#[tokio::test]
async fn shipped_modules_judge_recorded_answers_as_they_should() {
    let cases = fs::read_to_string(folder().join("cases.json")).expect("cases");
    let cases: Vec<Case> = serde_json::from_str(&cases).expect("cases");
    let mut platforms: BTreeMap<&BTreeMap<String, String>, Arc<Platform>> = BTreeMap::new();
    let mut wrong = String::new();
    let mut told = String::new();
    for case in &cases {
        let platform = platforms.entry(&case.instead).or_insert_with(|| platform(&case.instead));
        let (holds, says) = outcome(case, platform).await;
        if holds != case.holds {
            _ = writeln!(wrong, "{}: holds is {holds}: {says}", case.name);
        }
        _ = writeln!(told, "{}: {}\n    {says}", case.name, if holds { "holds" } else { "does not hold" });
    }
    assert!(wrong.is_empty(), "\n{wrong}");
    golden::assert_equal(golden::difference(&folder().join("expected.txt"), &told).as_slice());
}
