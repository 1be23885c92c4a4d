//! Brings artifacts to the hosts of a run: from another host if possible, else from this machine.
//!
//! A sender logs in to its receiver as the operator, and SSH lets it choose the command. So only hosts with the same roles send
//! to each other: they are trusted alike.

use super::download::download;
use super::spread::{Sender, Spread};
use super::ssh::Passed;
use super::{ByteSource, FileUpload, Ssh, Transport, TransportError};
use crate::inventory::HostObservation;
use crate::model::{Bundle, Digest, HostName};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use tempfile::TempPath;

/// Finds bundles on the controller.
pub trait BundleSource: Send + Sync + 'static {
    /// The file of a bundle.
    ///
    /// # Errors
    /// When the controller does not have it; the text says what to do.
    fn path(&self, part: &Bundle) -> Result<PathBuf, String>;
}

impl<F> BundleSource for F
where
    F: Fn(&Bundle) -> Result<PathBuf, String> + Send + Sync + 'static,
{
    fn path(&self, part: &Bundle) -> Result<PathBuf, String> {
        self(part)
    }
}

/// A host that can send its artifacts to others.
#[derive(Debug)]
struct Peer {
    ssh: Arc<Ssh>,
    /// Absolute path of its `install/`.
    folder: String,
    /// Its declared roles.
    roles: BTreeSet<String>,
}

/// Brings artifacts to hosts. All hosts of a run share it.
#[derive(Debug, Default)]
pub struct Courier {
    spread: Spread,
    peers: BTreeMap<HostName, Peer>,
    without_client: Mutex<BTreeSet<HostName>>,
    /// Hosts that still have an instance or the data of a removed role.
    with_removed_roles: Mutex<BTreeSet<HostName>>,
    /// The bundles that were found on this machine, by file name.
    found: tokio::sync::Mutex<BTreeMap<String, PathBuf>>,
}

impl Courier {
    /// Adds a host that can send the files of its `install/` to others.
    pub fn add(&mut self, name: HostName, ssh: Arc<Ssh>, prefix: &str, roles: BTreeSet<String>) {
        self.peers.insert(name, Peer { ssh, folder: format!("{prefix}/install"), roles });
    }

    /// Notes the artifacts that a host has. Their names begin with their sha256; the receiving host verifies the bytes.
    pub fn observed(&self, host: &HostName, observation: &HostObservation) {
        let Some(peer) = self.peers.get(host) else { return };
        if observation.instances.keys().chain(&observation.leftover_data).any(|role| !peer.roles.contains(role)) {
            self.with_removed_roles.lock().unwrap_or_else(PoisonError::into_inner).insert(host.clone());
        }
        if !observation.ssh_client {
            self.without_client.lock().unwrap_or_else(PoisonError::into_inner).insert(host.clone());
        }
        for name in &observation.artifacts {
            let digest = name.split_once('-').and_then(|(digest, _)| Digest::parse(digest).ok());
            if let Some(digest) = digest {
                self.spread.has(host, digest);
            }
        }
    }

    /// The file of a bundle on this machine. Finding it reads all of it, or makes it again. So that is done once for all
    /// hosts, for one bundle at a time, and not on a thread that serves connections.
    pub(super) async fn find(&self, source: &Arc<dyn BundleSource>, part: &Bundle) -> Result<PathBuf, String> {
        let mut found = self.found.lock().await;
        let name = part.file_name();
        if let Some(path) = found.get(&name).filter(|path| path.exists()) {
            return Ok(path.clone());
        }
        let (source, part) = (Arc::clone(source), part.clone());
        let path =
            tokio::task::spawn_blocking(move || source.path(&part)).await.map_err(|error| error.to_string())??;
        found.insert(name, path.clone());
        Ok(path)
    }

    fn may_send(&self, from: &HostName, to: &HostName) -> bool {
        let has = |hosts: &Mutex<BTreeSet<HostName>>, host: &HostName| {
            hosts.lock().unwrap_or_else(PoisonError::into_inner).contains(host)
        };
        let peers = self.peers.get(from).zip(self.peers.get(to));
        peers.is_some_and(|(sender, receiver)| sender.roles == receiver.roles)
            && !has(&self.without_client, from)
            && !has(&self.with_removed_roles, to)
    }

    /// Reads a bundle from the first host that has it intact. `missing` says why this machine does not have it.
    async fn download_from_any(&self, part: &Bundle, missing: &str) -> Result<TempPath, TransportError> {
        let mut last_failure = String::new();
        for host in self.spread.holders(part.bundle) {
            let Some(holder) = self.peers.get(&host) else { continue };
            match download(&*holder.ssh, &format!("{}/{}", holder.folder, part.file_name()), part).await {
                Ok(copy) => return Ok(copy),
                Err(error) => last_failure = format!(" ({host}: {error})"),
            }
        }
        Err(TransportError::Refused { why: format!("no reachable host can send it{last_failure}, and {missing}") })
    }

    /// Brings a bundle to a host. `direct` is our own connection to it. `missing` says why this machine does not have
    /// the bundle: then it comes from another host, if necessary through this machine.
    pub(super) async fn bring(
        &self,
        to: &HostName,
        part: &Bundle,
        put: &FileUpload,
        missing: Option<&str>,
        direct: &impl Transport,
    ) -> Result<(), TransportError> {
        let send = async || match missing {
            None => direct.put(put).await,
            Some(why) => {
                let copy = self.download_from_any(part, why).await?;
                direct.put(&FileUpload { from: ByteSource::File(copy.to_path_buf()), ..put.clone() }).await
            }
        };
        let Some(receiver) = self.peers.get(to) else { return send().await };
        if missing.is_some() {
            self.spread.only_on_hosts(put.sha256);
        }
        let name = part.file_name();
        loop {
            let turn = self.spread.turn(put.sha256, to, |host| self.may_send(host, to)).await;
            let sender = match turn.from() {
                Sender::Controller => None,
                Sender::Host(host) => self.peers.get(host).map(|peer| (host.clone(), peer)),
            };
            let Some((host, sender)) = sender else {
                let sent = send().await;
                if sent.is_ok() {
                    turn.arrived();
                } else {
                    turn.failed();
                }
                return sent;
            };
            let from = format!("{}/{name}", sender.folder);
            // If the receiver does not answer, `pass` fails too and reports it.
            let begun = receiver.ssh.begun(put).await.unwrap_or(0);
            let passed = Passed { from, path: put.path.clone(), mode: put.mode, sha256: put.sha256, begun };
            match sender.ssh.pass(&passed, &receiver.ssh).await {
                Ok(()) => {
                    turn.arrived();
                    return Ok(());
                }
                Err(error) => {
                    tracing::info!(from = %host, to = %to, "{error}; trying another sender");
                    turn.failed();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Arc, Bundle, BundleSource, Courier, Digest};
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[tokio::test]
    async fn a_bundle_is_found_once_for_all_hosts_and_again_after_it_was_deleted() {
        let folder = tempfile::tempdir().expect("a folder");
        let (file, searches) = (folder.path().join("a.tar"), Arc::new(AtomicUsize::new(0)));
        let (made, counted) = (file.clone(), Arc::clone(&searches));
        let source: Arc<dyn BundleSource> = Arc::new(move |_: &Bundle| {
            counted.fetch_add(1, Ordering::Relaxed);
            std::fs::write(&made, "").map(|()| made.clone()).map_err(|error| error.to_string())
        });
        let part = Bundle { bundle: Digest::of(b""), name: "a".to_owned(), size: 0, into: String::new() };
        let courier = Courier::default();
        let found = tokio::join!(courier.find(&source, &part), courier.find(&source, &part));
        assert_eq!(found, (Ok(file.clone()), Ok(file.clone())));
        assert_eq!(searches.load(Ordering::Relaxed), 1);
        std::fs::remove_file(&file).expect("removed");
        assert!(courier.find(&source, &part).await.expect("made again").exists());
    }
}
