//! The gates of the modules in tests.

use crate::diag::Span;
use crate::model::{Gate, Parse, Probe, ProbeKind, ProbeOn};
use std::time::Duration;

pub(super) fn probe() -> Probe {
    Probe {
        kind: ProbeKind::Tcp { send: None },
        on: ProbeOn::SelfInstance,
        of: None,
        port: None,
        parse: Parse::Auto,
        until: None,
        doc: None,
        twice: false,
        says: None,
        timeout: Duration::from_secs(5),
    }
}

pub(super) fn gate(within: u64) -> Gate {
    Gate { within: Duration::from_secs(within), probes: vec![probe()], heartbeats: None, span: Span::default() }
}
