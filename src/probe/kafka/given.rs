//! The `body` of a probe for a cluster that a test case describes. It has only what the probe asks for.

use super::MetadataExtras;
use super::accounts::{self, DeclaredAccounts, OUR_ROUNDS};
use super::admin::Reassignment;
use super::credentials::Credential;
use super::folders;
use super::group_requests::{EMPTY, STABLE};
use super::groups::{ConsumerGroup, GroupSurvey, WantedGroups};
use super::lag;
use super::limits::given_limits;
use super::metadata::{ClusterMetadata, LiveBroker, PartitionRow};
use super::moves::{MoveGoal, MoveSurvey};
use super::offsets::ByPartition;
use super::placement::{BrokerId, PartitionId};
use super::sasl::ScramMechanism;
use super::tasks::BrokerTask;
use super::usage::given_usage;
use crate::model::{GivenAccount, GivenFolder, GivenGroup, GivenMetadata, GivenPartition, GivenQuorum};
use serde_json::{Map, Value, json};

/// Milliseconds since the leader heard a member that follows it, and one that is silent.
const FOLLOWING: u64 = 100;
const SILENT: u64 = 60_000;

/// The rounds of a credential that Kafka's tool has made.
const TOOL_ROUNDS: u32 = 4096;

/// The error code of a partition without a leader.
const LEADER_NOT_AVAILABLE: i16 = 5;

pub(in super::super) fn given_body(metadata: &GivenMetadata, port: u16, extras: &MetadataExtras) -> Value {
    match &extras.task {
        Some(BrokerTask::Accounts(declared)) => {
            return json!({ "accounts": given_accounts(metadata, declared, extras.change) });
        }
        Some(BrokerTask::Moves(goal)) => return json!({ "moves": moves(metadata, goal) }),
        Some(BrokerTask::Leftovers(_)) => {
            return json!({ "leftovers": { "found": metadata.differences, "lasting": metadata.lasting } });
        }
        Some(BrokerTask::Elect) => return json!({ "elected": 0 }),
        Some(BrokerTask::Folders) => {
            let row = |one: &GivenFolder| folders::row(&one.path, one.offline, one.size, one.free);
            return json!({ "folders": metadata.folders.iter().map(row).collect::<Value>() });
        }
        Some(BrokerTask::Lag) => return json!({ "lag": given_lag(metadata) }),
        Some(BrokerTask::Groups(wanted)) => return given_groups(metadata, wanted),
        Some(BrokerTask::Stalled(watched)) => {
            return json!({ "stalled": watched.next_messages(&given_groups(metadata, &watched.wanted())) });
        }
        Some(BrokerTask::SetAside(skipped)) => return json!({ "set_aside": skipped.messages.len() }),
        // The messages of a case have no times.
        Some(BrokerTask::Rewind(_)) => return json!({ "rewind": [] }),
        Some(BrokerTask::Usage(topic)) => return json!({ "usage": given_usage(metadata, topic) }),
        None => {}
    }
    let broker = |id: &i64| json!({ "id": id, "host": format!("broker-{id}"), "port": port });
    let mut body = Map::new();
    body.insert("brokers".into(), metadata.brokers.iter().map(broker).collect());
    body.insert("controller".into(), metadata.controller.into());
    if extras.partitions {
        body.insert("partitions".into(), metadata.partitions.iter().map(|one| partition(one, extras.spare)).collect());
    }
    let differences = if extras.change { json!([]) } else { json!(metadata.differences) };
    body.extend(extras.topics.as_ref().map(|_| ("topics".to_owned(), differences.clone())));
    body.extend(extras.acls.as_ref().map(|_| ("acls".to_owned(), differences)));
    body.extend(extras.limits.as_ref().map(|declared| ("limits".to_owned(), given_limits(declared, metadata))));
    if extras.quorum {
        body.insert("quorum".into(), metadata.quorum.as_ref().map_or(Value::Null, quorum));
    }
    if extras.apis {
        body.insert("apis".into(), metadata.apis.clone().into());
    }
    if let Some(broker) = &extras.broker {
        let mut configs = metadata.configs.clone();
        let (mut own, mut default) = (metadata.dynamic.clone(), metadata.dynamic_default.clone());
        for (name, value) in &broker.changes {
            if value.is_some() || !broker.for_all {
                own.remove(name);
            }
            let changed = if broker.for_all { &mut default } else { &mut own };
            match value {
                Some(value) => changed.insert(name.clone(), json!(value)),
                None => changed.remove(name),
            };
        }
        configs.extend(default.clone().into_iter().chain(own.clone()));
        body.insert("dynamic".into(), json!({ "broker": own, "default": default }));
        body.insert("configs".into(), configs.into());
    }
    body.into()
}

fn small(number: i64) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

fn ids(ids: &[i64]) -> Vec<BrokerId> {
    ids.iter().copied().map(small).collect()
}

fn id(given: &GivenPartition) -> PartitionId {
    PartitionId { topic: given.topic.clone(), number: small(given.number) }
}

fn cluster(metadata: &GivenMetadata) -> ClusterMetadata {
    let row = |given: &GivenPartition| PartitionRow {
        id: id(given),
        leader: small(given.leader),
        replicas: ids(&given.replicas),
        in_sync: ids(&given.in_sync),
        error: 0,
    };
    ClusterMetadata {
        brokers: ids(&metadata.brokers).into_iter().map(|id| LiveBroker { id, ..LiveBroker::default() }).collect(),
        controller: small(metadata.controller),
        partitions: metadata.partitions.iter().map(row).collect(),
    }
}

/// What the real planner makes of the given partitions.
fn moves(metadata: &GivenMetadata, goal: &MoveGoal) -> Value {
    let running = |given: &GivenPartition| {
        let target = given.moves_to.as_ref()?;
        let adding: Vec<i64> = target.iter().copied().filter(|broker| !given.in_sync.contains(broker)).collect();
        Some((id(given), Reassignment { target: ids(target), adding: ids(&adding) }))
    };
    let cluster = cluster(metadata);
    let survey = MoveSurvey::new(goal, &cluster, &metadata.partitions.iter().filter_map(running).collect());
    survey.body(&survey.plan())
}

fn given_accounts(metadata: &GivenMetadata, declared: &DeclaredAccounts, change: bool) -> Value {
    let entry = |given: &GivenAccount| {
        let rounds = if given.foreign { TOOL_ROUNDS } else { OUR_ROUNDS };
        (given.name.clone(), vec![Credential { mechanism: ScramMechanism::Sha512, rounds }])
    };
    let stale = metadata.accounts.iter().filter(|given| given.other_password);
    let stale: Vec<&str> = stale.map(|given| given.name.as_str()).collect();
    accounts::given_body(declared, &metadata.accounts.iter().map(entry).collect(), &stale, change)
}

fn given_lag(metadata: &GivenMetadata) -> Value {
    let cluster = cluster(metadata);
    lag::body(&cluster, |row, broker| {
        let given = metadata.partitions.iter().find(|given| id(given) == row.id)?;
        cluster.is_live(broker).then_some(given.behind)
    })
}

fn given_groups(metadata: &GivenMetadata, wanted: &WantedGroups) -> Value {
    let group = |given: &GivenGroup| ConsumerGroup {
        name: given.name.clone(),
        state: if given.members == 0 { EMPTY } else { STABLE }.to_owned(),
        members: usize::try_from(given.members).ok(),
        committed: Ok(given
            .committed
            .iter()
            .map(|(topic, number, at)| ((topic.clone(), small(*number)), *at))
            .collect()),
    };
    let offsets = |of: fn(&GivenPartition) -> i64| -> ByPartition {
        let led = metadata.partitions.iter().filter(|given| metadata.brokers.contains(&given.leader));
        led.map(|given| ((given.topic.clone(), small(given.number)), of(given))).collect()
    };
    let survey = GroupSurvey {
        groups: metadata.groups.iter().filter(|given| wanted.has(&given.name)).map(group).collect(),
        starts: offsets(|given| given.start),
        ends: offsets(|given| given.end),
        problems: Vec::new(),
    };
    survey.body(&cluster(metadata), wanted)
}

fn partition(given: &GivenPartition, with_spare: bool) -> Value {
    let GivenPartition { topic, number, leader, replicas, in_sync, min_in_sync, .. } = given;
    let error = if *leader < 0 { LEADER_NOT_AVAILABLE } else { 0 };
    let mut row = json!({
        "topic": topic, "partition": number, "leader": leader, "replicas": replicas, "isr": in_sync, "error": error,
    });
    if with_spare {
        row["spare"] = i64::try_from(replicas.len()).unwrap_or(i64::MAX).saturating_sub(*min_in_sync).into();
    }
    row
}

fn quorum(given: &GivenQuorum) -> Value {
    let member = |id: &i64| {
        let silent = if given.silent.contains(id) { SILENT } else { FOLLOWING };
        let behind = if given.behind.contains(id) { SILENT } else { silent };
        let is_seen = !given.unseen.contains(id);
        json!({ "id": id, "lag": 0, "silent": is_seen.then_some(silent), "behind": is_seen.then_some(behind) })
    };
    let members = |ids: &[i64]| ids.iter().map(member).collect::<Value>();
    json!({ "leader": given.leader, "voters": members(&given.voters), "observers": members(&given.observers) })
}
