//! Looks at a single process by its record. Gates repeat this often.

use super::answer::{BadAnswer, sections};
use super::instances::{HostRecords, process};
use super::parse::machine;
use super::{HostObservation, ProcessObservation};
use crate::model::{RoleId, script_with_functions, sh_quote};

/// The script that looks at the process of one role below a prefix.
pub fn life_request(prefix: &str, role: &RoleId) -> String {
    let (prefix, role) = (sh_quote(prefix), sh_quote(role.as_str()));
    let calls = format!(
        "say '[observation 1]'\nmachine ''\nsay '[instances]'\nrole={role}\n\
         if cd {prefix} 2>/dev/null; then process; fi\nsay '[end]'\nflush\n"
    );
    script_with_functions(super::OBSERVE_FUNCTIONS, &calls)
}

/// Reads the answer to [`life_request`]. It does not say whether the process is supervised.
///
/// # Errors
/// When the answer is incomplete or has an impossible line.
pub fn parse_life(answer: &[u8], role: &RoleId) -> Result<ProcessObservation, BadAnswer> {
    let (mut seen, mut records) = (HostObservation::default(), HostRecords::default());
    for section in &sections(answer)? {
        match section.name {
            "machine" => _ = machine(section, &mut seen, &mut records, &["boot", "uid", "uptime"])?,
            "instances" => records.take(section)?,
            "observation 1" | "end" => {}
            other => return Err(section.garbage(other)),
        }
    }
    process(&records, role.as_str(), false, &seen, None)
}
