//! [`crate::host::Host`] over a [`Transport`]: every operation becomes a POSIX shell script, a copied file, or a call
//! to the supervisor through a tunnel. Hosts need no agent of ours, and every value in a script is quoted.

mod calls;
mod courier;
mod description;
mod destroy;
mod disk_use;
mod download;
mod generation;
mod jobs;
mod journals;
mod kernel;
mod local;
mod lock;
mod logs;
mod machine;
mod maintenance;
mod old_unit;
mod packages;
mod paths;
mod processes;
mod python;
mod rate;
mod records;
mod removal;
mod resident;
mod shortcuts;
mod software;
pub mod spread;
mod ssh;
mod supervisord;
mod systemd;
#[cfg(test)]
mod tests;
mod tls;
mod tool;
mod transport;

pub use courier::{BundleSource, Courier};
pub use description::{NoDescription, find_prefix, read_description};
pub use local::Local;
pub use machine::RemoteHost;
pub use rate::Rate;
pub use ssh::{NoPassphrase, Passed, RECOVERED_KEYS, SettingsError, Ssh, SshHosts, ask_passphrase};
pub use transport::{
    ByteSource, Endpoint, FileUpload, Output, STDERR_LIMIT, Script, ScriptLimits, Session, Stream, Transport,
    TransportError,
};
