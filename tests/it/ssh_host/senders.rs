//! Which hosts log in to each other when software is copied.

use super::server::Server;
use crate::local_host::lab::Lab;
use es_cluster::desired::{DesiredHost, Software};
use es_cluster::host::{Host as _, HostError, ObservationRequest, Op};
use es_cluster::model::{Bundle, Digest, HostName, ModuleName, Version};
use es_cluster::remote::{Courier, RemoteHost};
use std::fs;
use std::sync::Arc;

/// More than one piece of a download.
const BYTES: usize = 9 << 20;

/// One host of a transfer.
#[derive(Clone, Copy)]
struct Party {
    roles: &'static str,
    has: Has,
}

#[derive(Clone, Copy)]
enum Has {
    Nothing,
    Bundle,
    DamagedBundle,
    RemovedRole,
}

/// Brings a bundle that the controller lacks to the last host. Returns how often other hosts have logged in there.
async fn logins_of_senders(parties: &[Party]) -> Result<usize, HostError> {
    let (lab, bytes) = (Lab::new("senders"), b"odd".repeat(BYTES / 3));
    let part =
        Bundle { bundle: Digest::of(&bytes), name: "app".to_owned(), size: bytes.len() as u64, into: String::new() };
    let file = format!("prefix/install/{}", part.file_name());
    let software = Arc::new(Software {
        folder: "app-1".to_owned(),
        module: ModuleName::new("app").expect("a name"),
        version: Version::parse("1").expect("a version"),
        parts: vec![part],
        contents: None,
        incomplete: None,
    });
    let servers: Vec<Server> = parties.iter().map(|_| Server::start()).collect();
    let (mut courier, mut hosts) = (Courier::default(), Vec::new());
    for (number, (party, server)) in parties.iter().zip(&servers).enumerate() {
        fs::create_dir_all(server.at("prefix/install")).expect("a folder");
        match party.has {
            Has::Nothing => {}
            Has::Bundle => fs::write(server.at(&file), &bytes).expect("written"),
            Has::DamagedBundle => fs::write(server.at(&file), vec![0; bytes.len()]).expect("written"),
            Has::RemovedRole => fs::create_dir_all(server.at("prefix/data/broker")).expect("a folder"),
        }
        let (name, ssh) = (HostName::new(&format!("node{number}")).expect("a name"), Arc::new(server.ssh()));
        let prefix = server.at("prefix").display().to_string();
        courier.add(name.clone(), Arc::clone(&ssh), &prefix, party.roles.split(' ').map(str::to_owned).collect());
        let software = [(software.folder.clone(), Arc::clone(&software))].into();
        hosts.push((Arc::new(DesiredHost { name, prefix, software, ..(*lab.host).clone() }), ssh));
    }
    let (courier, mut last) = (Arc::new(courier), None);
    for (host, ssh) in hosts {
        let no_cache = Arc::new(|_: &Bundle| Err("it is not cached".to_owned()));
        let machine = RemoteHost::new(host.name.clone(), ssh, no_cache).supplied_by(Arc::clone(&courier));
        machine.observe(&ObservationRequest { host: Arc::clone(&host), instances: Vec::new(), verify: false }).await?;
        last = Some((host, machine));
    }
    let ((host, machine), receiver) = last.zip(servers.last()).expect("a receiver");
    let logins = || receiver.log().matches("Accepted publickey").count();
    let of_controller = logins();
    machine.run(&Op::Fetch { host, software }).await?;
    assert!(fs::read(receiver.at(&file)).expect("it has arrived") == bytes);
    Ok(logins() - of_controller)
}

const SHIPPER: Party = Party { roles: "shipper", has: Has::Bundle };
const BROKER: Party = Party { roles: "broker shipper", has: Has::Nothing };

#[tokio::test(flavor = "multi_thread")]
async fn only_a_host_with_the_same_roles_logs_in() {
    let logins = async |receiver| logins_of_senders(&[SHIPPER, receiver]).await.expect("copied");
    assert_eq!(logins(Party { has: Has::Nothing, ..SHIPPER }).await, 1);
    assert_eq!(logins(BROKER).await, 0);
    assert_eq!(logins(Party { has: Has::RemovedRole, ..SHIPPER }).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_copy_on_a_host_with_other_roles_is_passed_over() {
    let damaged = Party { has: Has::DamagedBundle, ..SHIPPER };
    assert_eq!(logins_of_senders(&[damaged, SHIPPER, BROKER]).await.expect("copied"), 0);
    let said = logins_of_senders(&[damaged, BROKER]).await.expect_err("no host has it").to_string();
    assert!(said.contains("node0") && said.contains("is damaged") && said.contains("not cached"), "{said}");
}
