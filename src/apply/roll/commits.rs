//! The actions after which a roll can't be given up.

use crate::plan::Action;

/// Whether the roll has to go on to its end once this action has begun, also when the run ends.
pub(super) const fn commits(action: &Action) -> bool {
    match action {
        Action::Stop { .. }
        | Action::StopUnsupervised { .. }
        | Action::Switch { .. }
        | Action::Withdraw
        | Action::Hold { .. }
        | Action::Release
        | Action::Start { .. }
        | Action::InstallTls { .. }
        | Action::ReloadTls { .. }
        | Action::Reload => true,
        Action::IfLeads
        | Action::MaskUnit { .. }
        | Action::Drain { .. }
        | Action::PutBack
        | Action::CheckSafe
        | Action::BeforeStop
        | Action::AwaitOthers { .. }
        | Action::AwaitReady { .. }
        | Action::AwaitCertificate { .. }
        | Action::AfterReady
        | Action::AwaitHealthy { .. }
        | Action::Soak { .. } => false,
    }
}
