//! The actions and gates of a roll, in a few words each.

use super::words;
use crate::inventory::HoldKind;
use crate::plan::{Action, Roll};

/// `stop (30s)`, `switch`, `start`, `ready (1m)`, `healthy (10m)`, `stays healthy for 30s`.
pub(super) fn actions(roll: &Roll) -> Vec<String> {
    let within = |what: &str, limit: &std::time::Duration| Some(format!("{what} ({})", words::duration(*limit)));
    let word = |action: &Action| match action {
        Action::IfLeads => Some("only if it is the leader".to_owned()),
        Action::Drain { within: limit } => within("drain", limit),
        Action::Withdraw => Some("remove its configuration".to_owned()),
        Action::PutBack => Some("restore settings".to_owned()),
        Action::Hold { what: HoldKind::Stopped, .. } => Some("hold it stopped".to_owned()),
        Action::Hold { what: HoldKind::RolledBack, .. } => Some("hold it rolled back".to_owned()),
        Action::Release => Some("release".to_owned()),
        Action::AwaitOthers { within: limit } => within("the others are ready", limit),
        Action::CheckSafe => Some("safe to stop?".to_owned()),
        Action::Join => Some("join its service".to_owned()),
        Action::BeforeStop if roll.removes() => Some("leave its service".to_owned()),
        Action::BeforeStop => Some("before-stop".to_owned()),
        Action::Stop { within: limit } => within("stop", limit),
        Action::StopUnsupervised { started: Some(_), within: limit, .. } => {
            within("stop the hand-started process", limit)
        }
        Action::StopUnsupervised { pid, within: limit, .. } => within(&format!("stop process {pid}"), limit),
        Action::MaskUnit { unit, returns: false, .. } => Some(format!("mask {unit}")),
        Action::MaskUnit { unit, returns: true, .. } => Some(format!("mask {unit} (it runs again after a failure)")),
        Action::Switch { .. } => Some("switch".to_owned()),
        Action::Start { first: false } => Some("start".to_owned()),
        Action::Start { first: true } => Some("first start".to_owned()),
        Action::Reload => Some("reload".to_owned()),
        Action::InstallTls { certificate: true } => Some("install certificate".to_owned()),
        Action::InstallTls { certificate: false } => Some("install CAs".to_owned()),
        Action::ReloadTls { .. } => Some("reload TLS".to_owned()),
        Action::AwaitCertificate { within: limit } => within("presents its certificate", limit),
        Action::AwaitReady { within: limit } => within("ready", limit),
        Action::AfterReady => Some("after-ready".to_owned()),
        Action::AwaitHealthy { within: limit } => within("healthy", limit),
        Action::Soak { for_ } if for_.is_zero() => None,
        Action::Soak { for_ } => Some(format!("stays healthy for {}", words::duration(*for_))),
    };
    roll.actions.iter().filter_map(word).collect()
}

/// `ready 1m`, `healthy 10m`, `soak 30s`.
pub(super) fn gates(roll: &Roll) -> Vec<String> {
    let word = |action: &Action| match action {
        Action::AwaitReady { within } => Some(format!("ready {}", words::duration(*within))),
        Action::AwaitHealthy { within } => Some(format!("healthy {}", words::duration(*within))),
        Action::AwaitOthers { within } => Some(format!("others {}", words::duration(*within))),
        Action::Soak { for_ } if !for_.is_zero() => Some(format!("soak {}", words::duration(*for_))),
        _ => None,
    };
    roll.actions.iter().filter_map(word).collect()
}

/// What a roll does to its instance, as an order and as a report: `restart`, `restarted`.
pub fn verb(roll: &Roll) -> (&'static str, &'static str) {
    let reloads = roll.has(|action| matches!(action, Action::Reload | Action::ReloadTls { .. }));
    match (roll.stops(), roll.starts()) {
        _ if roll.removes() => ("remove", "removed"),
        _ if roll.has(|action| matches!(action, Action::IfLeads)) => {
            ("restart the leader among", "restarted if it led,")
        }
        _ if roll.actions.contains(&Action::Join) => ("add", "added"),
        (true, true) => ("restart", "restarted"),
        (true, false) => ("stop", "stopped"),
        (false, true) => ("start", "started"),
        _ if reloads => ("reload", "reloaded"),
        _ if roll.has(|action| matches!(action, Action::Switch { .. } | Action::InstallTls { .. })) => {
            ("update the files of", "updated")
        }
        _ if roll.has(|action| matches!(action, Action::Release)) => ("release", "released"),
        _ if roll.has(|action| matches!(action, Action::Hold { .. })) => ("hold", "held"),
        _ => ("wait for", "done"),
    }
}
