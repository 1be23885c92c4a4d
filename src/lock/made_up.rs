//! A lock for a file whose software is not fetched.

use super::{Lock, LockKey, Locked};
use crate::model::{Bundle, Cluster, Digest};

/// A lock with a made-up bundle for every version in the file.
pub fn made_up_lock(cluster: &Cluster) -> Lock {
    let of_roles =
        cluster.roles.iter().flat_map(|role| &role.versions).map(|(module, version)| (module, None, version));
    let of_cluster = cluster.versions.iter().flat_map(|(module, spec)| {
        let plugins = spec.plugins.iter().map(move |(plugin, version)| (module, Some(plugin.clone()), version));
        plugins.chain([(module, None, &spec.version)])
    });
    let mut lock = Lock::default();
    for (module, plugin, version) in of_roles.chain(of_cluster) {
        let into = plugin.as_ref().map_or_default(|plugin| format!("plugins/{plugin}"));
        let key = LockKey::new(module.clone(), plugin, version.value.clone());
        let name = key.to_string().replace(' ', "-");
        let bundle = Bundle { bundle: Digest::of(name.as_bytes()), name, size: 1, into };
        lock.artifacts.insert(key, Locked { bundle: Some(bundle), ..Locked::default() });
    }
    lock
}
