//! Single values that every stage has: names, versions, digests, and the values of parameters.

mod digest;
mod names;
mod processor;
mod share;
mod size;
mod value;
mod version;
mod zone;

pub use digest::{BadDigest, Digest};
pub use names::{BadName, HostName, InstanceId, ModuleName, Name, RoleId, ServiceName, is_name};
pub use processor::Processor;
pub use share::Share;
pub use size::size_in_words;
pub use value::{SecretRef, Value};
pub use version::{BadVersion, Version};
pub use zone::{BadZoneName, ZoneName};
