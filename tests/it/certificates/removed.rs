//! A certificate as the evidence that a removed instance was a member of its service.

use super::{DAY, declared, files_of, host, member, observed, running};
use es_cluster::certificates::Certificate;
use es_cluster::inventory::{ClaimCheck, Observation};
use es_cluster::pki::is_valid_chain;
use std::collections::BTreeSet;

#[tokio::test(start_paused = true)]
async fn only_its_own_valid_certificate_confirms_a_removed_instance() {
    let cluster = running(&declared(&[])).await;
    let smaller = declared(&[("on=\"node[1-3]\"", "on=\"node[1-2]\"")]);
    let honest = observed(&cluster, &smaller).await;
    let confirms = |chain: Vec<Certificate>, days_later: u32| {
        let mut inventory = honest.clone();
        inventory.observed_at = Some(cluster.now() + (days_later * DAY).as_secs());
        let Some(Observation::Seen(seen)) = inventory.hosts.get_mut(&host(3)) else { panic!("node3 is up") };
        seen.instances.get_mut("ring").and_then(|one| one.tls.as_mut()).expect("its files").files.chain = chain;
        let check = ClaimCheck { waived: &BTreeSet::new(), verify: is_valid_chain };
        smaller.clone().with_observed(&inventory, &|_| None, Some(check)).removed.contains_key(&member(3))
    };
    let own = files_of(&cluster, 3).chain;
    let mut forged = own[0].der().to_vec();
    *forged.last_mut().expect("a signature") ^= 1;
    assert!(confirms(own.clone(), 0));
    assert!(!confirms(own, 91), "it has expired");
    assert!(!confirms(vec![Certificate::from_der(&forged).expect("a certificate")], 0), "the CA has not signed it");
    assert!(!confirms(files_of(&cluster, 1).chain, 0), "any client can get that of another host");
    assert!(!confirms(Vec::new(), 0));
}
