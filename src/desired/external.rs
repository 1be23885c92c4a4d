//! Instances that es_cluster does not manage, and sends the probes of their clients to.

use super::exports::Exporter;
use super::{Instance, LiveSettingsCache, Platform};
use crate::model::{Digest, HostName, InstanceId, Name, Role, ServiceName, Version};
use std::collections::BTreeMap;
use std::sync::Arc;

/// One address of an `external` role.
#[derive(Debug, Clone)]
pub struct ExternalInstance {
    /// Its address.
    pub address: String,
    /// Its module, parameters and ports. It has no files and no process, and its host is not declared.
    pub instance: Instance,
}

impl ExternalInstance {
    pub(super) fn new(role: &Role, exporter: &Exporter, ports: BTreeMap<Name, u16>) -> Option<Self> {
        let ordinal = exporter.ordinal?;
        // An IPv6 address, or a very long name, is no name of a host.
        let host = HostName::new(&exporter.address).or_else(|_| HostName::new(&format!("address-{ordinal}"))).ok()?;
        let nothing = Digest::of(b"");
        let instance = Instance {
            id: InstanceId::new(role.id.clone(), host),
            service: role.service.clone(),
            module: Arc::clone(&exporter.module),
            version: exporter.version.clone().or_else(|| Version::parse("0").ok())?,
            ordinal,
            tier: String::new(),
            votes: false,
            params: Arc::clone(&exporter.params),
            ports: Arc::new(ports),
            memory: 0,
            requirements: Arc::from([]),
            free_disk: 0,
            live_settings_cache: LiveSettingsCache::default(),
            context: exporter.context.clone(),
            software: Arc::from([]),
            files: Arc::from([]),
            process: Arc::default(),
            unit: String::new(),
            data_dir: String::new(),
            disks: Arc::default(),
            adopts: None,
            tls: None,
            run_as: None,
            log_dir: String::new(),
            conf_dir: String::new(),
            content_generation: nothing,
            restart_generation: nothing,
        };
        Some(Self { address: exporter.address.clone(), instance })
    }
}

impl Platform {
    /// The external instances of a service.
    pub fn external_of<'a>(&'a self, service: &ServiceName) -> Vec<&'a Instance> {
        self.external.values().map(|one| &one.instance).filter(|one| one.service == *service).collect()
    }
}
