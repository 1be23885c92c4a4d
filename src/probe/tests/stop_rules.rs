//! The rules about all instances that a plan would stop.

use super::support::{asking, get, http_in_turn, id, module, name, on, platform_of, service};
use crate::inventory::{Inventory, ServiceObservation};
use crate::model::{Module, ProbeOn, SafetyRule};
use crate::probe::check_stop_rules;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

#[tokio::test]
async fn what_a_rule_asks_for_each_instance_alike_is_asked_once() {
    let (port, asked) = http_in_turn(&[("200 OK", r#"["store@n2"]"#)]).await;
    let rule = SafetyRule {
        name: name("copies"),
        when: None,
        help: None,
        passes: false,
        probe: on(ProbeOn::Any, get("instance.name not in body")),
    };
    let platform = platform_of(Module { safe_to_stop: vec![rule], ..module() }, &[port; 4]);
    let services = [(service(), ServiceObservation::default())].into();
    let mut inventory = Inventory { services, ..Inventory::default() };
    let all = (1..=4).map(id).collect();
    check_stop_rules(&platform, &mut inventory, &all, &asking(platform.clone())).await;

    let verdicts = inventory.services[&service()].safe.iter();
    let safe: BTreeMap<_, _> = verdicts.map(|(id, rules)| (id.clone(), rules[&name("copies")].holds())).collect();
    assert_eq!(safe, [(id(1), true), (id(2), false), (id(3), true), (id(4), true)].into());
    assert_eq!(asked.load(Ordering::SeqCst), 2, "for all, and again for the one that is not safe");
}
