//! The probes that have a task in place of reading the metadata. Their `body` has only its result, so it stays small in
//! a large cluster.

use super::accounts::{self, DeclaredAccounts};
use super::admin::{self, ELECT_LEADERS, UNREGISTER_BROKER};
use super::configs::BROKER;
use super::folders;
use super::groups::{self, WantedGroups};
use super::lag;
use super::leftovers::{self, DeclaredNodes};
use super::limits::describe;
use super::metadata::{ClusterMetadata, PartitionRow};
use super::moves::{self, MoveGoal};
use super::newest_version;
use super::peers::BrokerPeers;
use super::placement::PartitionId;
use super::rewind::{self, GroupRewind};
use super::set_aside::{self, SkippedMessages};
use super::stalled::{self, WatchedGroup};
use super::usage;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Value, json};
use std::fmt;

/// Partitions in one election; the controller's own have as many.
const ELECTED_AT_ONCE: usize = 1000;

/// An operator turns it off to place leaders by other means.
const BALANCES_LEADERS: &str = "auto.leader.rebalance.enable";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) enum BrokerTask {
    Accounts(DeclaredAccounts),
    Moves(MoveGoal),
    Leftovers(DeclaredNodes),
    /// The probed broker becomes the leader of the partitions that prefer it.
    Elect,
    /// The log folders of the probed broker.
    Folders,
    /// Reads the copies that are not in sync.
    Lag,
    /// Reads consumer groups.
    Groups(WantedGroups),
    /// Reads the messages that a group does not get past.
    Stalled(WatchedGroup),
    /// Copies messages to another topic, and moves a group past them.
    SetAside(SkippedMessages),
    /// Moves a group back to a time.
    Rewind(GroupRewind),
    /// Reads how much this topic has, and may have.
    Usage(String),
}

impl fmt::Display for BrokerTask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Accounts(_) => f.write_str("accounts"),
            Self::Moves(_) => f.write_str("moves of partitions"),
            Self::Leftovers(_) => f.write_str("throttles and registrations"),
            Self::Folders => f.write_str("log folders"),
            Self::Lag => f.write_str("copies that are not in sync"),
            Self::Groups(_) => f.write_str("consumer groups"),
            Self::Stalled(_) | Self::Rewind(_) => f.write_str("the offsets of a group"),
            Self::SetAside(skipped) => write!(f, "setting aside {skipped}"),
            Self::Usage(topic) => write!(f, "the size of {topic}"),
            Self::Elect => f.write_str("an election of leaders"),
        }
    }
}

impl BrokerTask {
    /// Returns the `body`.
    pub(super) async fn run(
        &self,
        mut stream: Box<dyn Stream>,
        peers: &BrokerPeers<'_>,
        apis: &Value,
        change: bool,
    ) -> Result<Value, ProbeError> {
        Ok(match self {
            Self::Accounts(declared) => {
                if change {
                    stream = to_controller(stream, peers, apis).await?;
                }
                json!({"accounts": accounts::exchange(&mut *stream, peers, declared, change).await?})
            }
            Self::Moves(goal) => {
                let mut stream = to_controller(stream, peers, apis).await?;
                json!({"moves": moves::exchange(&mut *stream, peers, apis, goal, change).await?})
            }
            Self::Leftovers(nodes) => {
                let mut stream = to_controller(stream, peers, apis).await?;
                json!({"leftovers": leftovers::exchange(&mut *stream, peers, apis, nodes, change).await?})
            }
            Self::Folders => json!({"folders": folders::exchange(&mut *stream, apis).await?}),
            Self::Lag => json!({"lag": lag::exchange(&mut *stream, peers).await?}),
            Self::Groups(wanted) => groups::exchange(&mut *stream, peers, apis, wanted).await?,
            Self::Stalled(watched) => json!({"stalled": stalled::exchange(&mut *stream, peers, apis, watched).await?}),
            Self::SetAside(skipped) => json!({"set_aside": set_aside::exchange(&mut *stream, peers, skipped).await?}),
            Self::Rewind(wanted) => json!({"rewind": rewind::exchange(&mut *stream, peers, wanted, change).await?}),
            Self::Usage(topic) => json!({"usage": usage::exchange(&mut *stream, peers, apis, topic).await?}),
            Self::Elect => json!({"elected": elect(stream, peers, apis).await?}),
        })
    }
}

/// A connection that takes requests for the controller. Without ZooKeeper every broker passes them on.
async fn to_controller(
    mut stream: Box<dyn Stream>,
    peers: &BrokerPeers<'_>,
    apis: &Value,
) -> Result<Box<dyn Stream>, ProbeError> {
    if newest_version(apis, UNREGISTER_BROKER).is_some() || newest_version(apis, admin::LIST_REASSIGNMENTS).is_none() {
        return Ok(stream);
    }
    match ClusterMetadata::fetch_brokers(&mut *stream).await?.controller {
        ..0 => Err(ProbeError::Request("no broker is the controller".to_owned())),
        controller if i64::from(controller) == peers.probed.ordinal => Ok(stream),
        controller => peers.open(controller, None).await,
    }
}

/// Returns for how many partitions it has asked.
async fn elect(mut stream: Box<dyn Stream>, peers: &BrokerPeers<'_>, apis: &Value) -> Result<usize, ProbeError> {
    if newest_version(apis, ELECT_LEADERS) < Some(2) {
        return Ok(0);
    }
    let id = peers.probed.ordinal;
    let settings = describe(&mut *stream, BROKER, &[&id.to_string()], &[BALANCES_LEADERS]).await?;
    if settings.values().filter_map(|values| values.get(BALANCES_LEADERS)).any(|value| value.text == "false") {
        return Ok(0);
    }
    let cluster = ClusterMetadata::fetch(&mut *stream).await?;
    let is_due = |row: &&PartitionRow| {
        row.replicas
            .first()
            .is_some_and(|first| i64::from(*first) == id && *first != row.leader && row.in_sync.contains(first))
    };
    let due: Vec<&PartitionId> = cluster.partitions.iter().filter(is_due).map(|row| &row.id).collect();
    let mut stream = to_controller(stream, peers, apis).await?;
    for chunk in due.chunks(ELECTED_AT_ONCE) {
        admin::elect_preferred(&mut *stream, chunk).await?;
    }
    Ok(due.len())
}
