//! Keeps needrestart from our units. After an update of a library, Ubuntu lets it restart every unit that uses the library,
//! without a gate and on all hosts on the same morning.

use super::{DesiredHost, Supervisor};

/// Its folder of settings. A host without it gets no file.
pub const NEEDRESTART_FOLDER: &str = "/etc/needrestart/conf.d";

const EXEMPTION: &str = "# Written by es_cluster, edits by hand are drift. `esapply maintain` restarts these units safely.\n\
    $nrconf{override_rc}{qr(^es_cluster-)} = 0;\n";

impl DesiredHost {
    /// The file that exempts its units.
    pub fn needrestart_file(&self) -> String {
        format!("{NEEDRESTART_FOLDER}/{}.conf", self.file_stem())
    }

    /// The text of that file; `None` if the host has no units.
    pub fn needrestart_exemption(&self) -> Option<&'static str> {
        (self.boot.is_some() || matches!(self.supervisor, Supervisor::Systemd)).then_some(EXEMPTION)
    }
}
