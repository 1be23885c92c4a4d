//! The rules in the modules' own tables, each with the case that follows from it.

use super::cases::{Case, ClusterText, Says, at, leave, of, only, restart_pending, taking_over, without};
use super::ports::ports;
use super::versions::{compat, plugins, requirement, versions};
use crate::modules::shipped_modules;
use es_cluster::desired::FilePlace;
use es_cluster::expr;
use es_cluster::inventory::{HostFacts, Verdict};
use es_cluster::model::{Module, Per, RequirementKind, SafetyRule, Strategy, USUAL_PYTHON, Version};
use es_cluster::plan::Refusal;
use serde_json::json;
use std::sync::{Arc, LazyLock};

/// The shipped modules by name.
pub(super) static MODULES: LazyLock<Vec<Arc<Module>>> = LazyLock::new(shipped_modules);

/// The supervisor that es_cluster installs: it is on every host, and is no role.
const SUPERVISOR: &str = "supervisord";

/// Every rule of a module; `None` for one without a case.
pub(super) fn rules(module: &Arc<Module>) -> Found {
    let mut found = Vec::new();
    for need in &module.requires {
        requirement(module, need, &mut found);
    }
    compat(module, &mut found);
    keys(module, &mut found);
    plugins(module, &mut found);
    if module.process.is_some() && !matches!(module.name.as_str(), SUPERVISOR | "systemd") {
        running(module, &mut found);
    } else {
        unjudged(module, &mut found);
    }
    if module.name.as_str() == SUPERVISOR {
        needs(module, &mut found);
    }
    let usual = ClusterText::of(&[module.name.as_str()]);
    found.into_iter().map(|(rule, case)| (rule, case.map(|case| case.or_declaring(&usual)))).collect()
}

pub(super) type Found = Vec<(String, Option<Case>)>;

pub(super) fn add(found: &mut Found, case: Case) {
    found.push((case.rule.clone(), Some(case)));
}

/// Declarations of a module that no plan judges, since it has no instance of its own. They would be rules without an
/// effect.
fn unjudged(module: &Module, found: &mut Found) {
    let name = module.name.as_str();
    let phases = module.phases.iter().flat_map(|phases| &phases.list);
    let asked = module.safe_to_stop.iter().chain(module.drain.iter().flat_map(|drain| &drain.rules));
    let asked = asked.chain(phases.flat_map(|phase| &phase.before)).map(|rule| format!("{name}.{}", rule.name));
    let steps = module.upgrade.steps.iter().map(|step| format!("{name}.{}", step.name));
    // The requirements of a supervisor are judged where it has to be started.
    let needs = module.host.needs.iter().filter(|_| module.process.is_none());
    let needs = needs.map(|need| format!("{name} needs {}", need.kind.name()));
    let others = [
        (module.host.free_disk.is_some(), "free-disk"),
        (module.quorum.is_some(), "quorum"),
        (module.singleton.is_some(), "singleton"),
        (module.rolling.no_return.is_some(), "no-return"),
        (module.files.iter().any(|file| file.identity), "identity"),
    ];
    let others = others.iter().filter(|(said, _)| *said).map(|(_, what)| format!("{name} {what}"));
    found.extend(asked.chain(steps).chain(needs).chain(others).map(|rule| (rule, None)));
}

/// The answer of a service that forbids a step.
fn forbidden() -> Verdict {
    Verdict::no("what the rule says of the answer")
}

/// The effect of a rule that asks a service.
const fn says(rule: &SafetyRule) -> Says {
    if rule.passes { Says::Waits } else { Says::No }
}

/// The rules of modules with a process.
fn running(module: &Arc<Module>, found: &mut Found) {
    let name = module.name.as_str().to_owned();
    ports(module, found);
    identities(module, found);
    upgrades(module, found);
    phases(module, found);
    needs(module, found);
    let own = format!("{name}@node1");
    for rule in &module.safe_to_stop {
        let called = format!("{name}.{}", rule.name);
        let (role, rule_name, starts) = (name.clone(), rule.name.clone(), own.clone());
        let case = Case::new(&called, &called).when(move |platform, inventory| {
            restart_pending(inventory, &role, "node1");
            let id = platform.declared.keys().find(|id| id.to_string() == format!("{role}@node1")).expect("declared");
            let service = inventory.services.get_mut(&platform.declared[id].service).expect("observed");
            service.safe.entry(id.clone()).or_default().insert(rule_name.clone(), forbidden());
        });
        let case = case.about(move |message| message.starts_with(&starts));
        add(found, Case { says: says(rule), ..case });
    }
    for rule in module.drain.iter().flat_map(|drain| &drain.rules) {
        let called = format!("{name}.{}", rule.name);
        let (id, rule_name, starts) = (own.clone(), rule.name.clone(), own.clone());
        let case = Case::new(&called, &called).when(move |platform, inventory| {
            leave(platform, inventory, &[&id]);
            let one = platform.removed.values().find(|one| one.id.to_string() == id).expect("it leaves");
            let service = inventory.services.get_mut(&one.service).expect("observed");
            service.safe.entry(one.id.clone()).or_default().insert(rule_name.clone(), forbidden());
        });
        let case = case.about(move |message| message.starts_with(&starts));
        add(found, Case { says: says(rule), ..case });
    }
    // As many hosts are lost as the budget allows, and one more instance would restart.
    let lost = ["node3", "node2"];
    let hosts = match module.rolling.per {
        Per::Instance | Per::Host => 3,
    };
    let lost: Vec<&str> = lost.into_iter().take(module.rolling.max_unavailable.of(hosts)).collect();
    let (role, starts) = (name.clone(), format!("{name}: "));
    let case = Case::new(format!("{name} max-unavailable"), Refusal::MAX_UNAVAILABLE)
        .when(move |_, inventory| restart_pending(inventory, &role, "node1"))
        .asking(move |_| without(&lost))
        .about(move |message| message.starts_with(&starts));
    // If only one instance may run, the lost one is the only one that could be stopped.
    if module.singleton.is_none() && !matches!(module.strategy, Strategy::Recreate { on_version_only: false }) {
        add(found, case);
    }
    limits(module, found);
    if module.quorum.is_some() {
        // Brokers vote only where they are controllers, too.
        let params = if name == "kafka" { "version \"4.4.0\"" } else { "" };
        let voting = || ClusterText::default().role(&name, params);
        let (role, starts) = (name.clone(), format!("{name}: 2 of 3 voters are up"));
        let case = Case::new(format!("{name} quorum"), Refusal::QUORUM)
            .declaring(&voting())
            .when(move |_, inventory| restart_pending(inventory, &role, "node1"))
            .asking(|_| without(&["node3"]))
            .about(move |message| message.starts_with(&starts));
        add(found, case);
        let (role, starts) = (name.clone(), format!("{name} has one voter"));
        let case = Case::new(format!("{name} quorum of one"), Refusal::QUORUM_OUTAGE)
            .declaring(&voting().on(&name, "node1"))
            .when(move |_, inventory| restart_pending(inventory, &role, "node1"))
            .about(move |message| message.starts_with(&starts));
        add(found, case);
    }
    if module.host.memory.is_some() {
        let role = name.clone();
        let case = Case::new(format!("{name} memory"), Refusal::MEMORY).when(move |platform, inventory| {
            let here = platform.declared.values().filter(|one| one.id.host.as_str() == "node1");
            let (own, others): (Vec<_>, Vec<_>) = here.partition(|one| one.id.role.as_str() == role);
            assert!(own.iter().any(|one| one.memory > 0), "{role} takes memory");
            // 0 would mean that the host's memory is not known.
            at(inventory, "node1").memory = others.iter().map(|one| one.memory).sum::<u64>().max(1);
        });
        add(found, case);
    }
    if module.rolling.no_return.is_some() {
        let starts = format!("{name}@");
        let case = Case::new(format!("{name} no-return"), Refusal::DOWNGRADE)
            .having(&ClusterText::default().version(&name, "99.0.0"))
            .about(move |message| message.starts_with(&starts));
        add(found, case);
    }
    if let Strategy::Recreate { .. } = module.strategy {
        let target = format!("{name}@node1");
        let case = Case::new(format!("{name} recreate"), Refusal::MIXED_VERSIONS)
            .having(&ClusterText::default().version(&name, "0.1.0"))
            .asking(move |platform| only(&target, platform));
        add(found, case);
    }
}

/// Limits: two instances where only one may run, a plain user where root is needed, and the conditions before a phase of a
/// change.
fn limits(module: &Arc<Module>, found: &mut Found) {
    let name = module.name.as_str();
    if module.singleton.is_some() {
        let starts = format!("{name} may run only once");
        let case = Case::new(format!("{name} singleton"), Refusal::SINGLETON)
            .declaring(&ClusterText::default().on(name, "node[1-2]"))
            .about(move |message| message.starts_with(&starts));
        add(found, case);
    }
    if module.process.as_ref().is_some_and(|process| !process.limits.capabilities.is_empty()) {
        let starts = format!("{name}@node1 needs ");
        let role = name.to_owned();
        let case = Case::new(format!("{name} capabilities"), Refusal::PRIVILEGE)
            .when(move |_, inventory| {
                restart_pending(inventory, &role, "node1");
                at(inventory, "node1").uid = 1000;
            })
            .about(move |message| message.starts_with(&starts));
        add(found, case);
    }
    // The plan itself is refused if a condition before the first phase does not hold.
    let phases = module.phases.iter().flat_map(|phases| phases.list.iter().skip(1));
    for rule in phases.flat_map(|phase| &phase.before) {
        let called = format!("{name}.{}", rule.name);
        let given = &given()[&called];
        let case = given["from"].as_str().zip(given["to"].as_str()).map(|(from, to)| {
            let platform = |version: &str| ClusterText::default().version(name, version);
            let case = Case::new(&called, &called).having(&platform(from)).declaring(&platform(to));
            Case { says: Says::Asked, ..case }
        });
        found.push((called, case));
    }
}

/// What the tables alone do not describe.
fn given() -> serde_json::Value {
    let cases = std::fs::read_to_string(super::folder().join("cases.json")).expect("cases");
    serde_json::from_str(&cases).expect("cases")
}

/// Upgrades between versions. `cases.json` says which ones.
fn upgrades(module: &Arc<Module>, found: &mut Found) {
    let cases = given();
    for step in &module.upgrade.steps {
        let name = module.name.as_str().to_owned();
        let called = format!("{name}.{}", step.name);
        let given = &cases[&called];
        let (Some(from), Some(to)) = (given["from"].as_str(), given["to"].as_str()) else {
            found.push((called, None));
            continue;
        };
        let before = Version::parse_named(from).expect("a version");
        if before.is_of_earlier_software() {
            let (had, declared) = taking_over(&name, &before, to);
            add(found, Case { had: Some(had), declared: Some(declared), ..Case::new(&called, &called) });
            continue;
        }
        let platform = |version: &str, key: &str| {
            let text = ClusterText::default().version(&name, version);
            let text = text.role(&name, given[key].as_str().unwrap_or_default());
            let has_zone = given["zoned"].as_array().is_some_and(|keys| keys.iter().any(|one| one == key));
            if has_zone { text.in_a_zone() } else { text }
        };
        let finds: Vec<String> =
            given["finds"].as_array().into_iter().flatten().filter_map(|one| one.as_str().map(str::to_owned)).collect();
        let with = given["with"].as_object().into_iter().flatten();
        let with = with.filter_map(|(module, version)| Some((module, version.as_str()?)));
        let declared = with.fold(platform(to, "role"), |platform, (module, version)| platform.version(module, version));
        let declared = match given["on"].as_str() {
            Some(hosts) => declared.on(&name, hosts),
            None => declared,
        };
        let case = Case::new(&called, &called).having(&platform(from, "had")).declaring(&declared);
        let role = name.clone();
        let case = case.when(move |_, inventory| {
            let there = finds.iter().map(|one| es_cluster::model::Name::new(one).expect("a name"));
            of(inventory, &role, "node2").found = there.collect();
        });
        add(found, case);
    }
}

/// Settings that no role may set: the first of them, in the first version that does not accept it.
fn keys(module: &Arc<Module>, found: &mut Found) {
    for rule in module.free_config.iter().flat_map(|free| &free.refused) {
        let name = module.name.as_str();
        let holds = |version: &String| expr::eval_bool(&rule.when.0.value, &json!({ "version": version })) == Ok(true);
        let called = format!("{name}.{}", rule.name);
        let case = versions().find(holds).map(|version| {
            let key = rule.keys.first().expect("a key").replace('*', "other");
            let platform = ClusterText::default().version(name, &version);
            let platform = platform.role(name, &format!("config {{ {key} \"1\"; }};"));
            let says = format!("`{key}`");
            Case::new(&called, &called).declaring(&platform).about(move |message| message.contains(&says))
        });
        found.push((called, case));
    }
}

/// The conditions before the first phase of a change. `cases.json` says which change.
fn phases(module: &Arc<Module>, found: &mut Found) {
    let cases = given();
    for rule in module.phases.iter().filter_map(|phases| phases.list.first()).flat_map(|phase| &phase.before) {
        let name = module.name.as_str().to_owned();
        let called = module.rule(rule.name.as_str()).to_string();
        let given = &cases[&called];
        let (Some(from), Some(to)) = (given["from"].as_str(), given["to"].as_str()) else {
            found.push((called, None));
            continue;
        };
        let declared =
            ClusterText::default().version(&name, to).role(&name, given["role"].as_str().unwrap_or_default());
        let case =
            Case::new(&called, &called).having(&ClusterText::default().version(&name, from)).declaring(&declared);
        let (rule_name, starts) = (rule.name.clone(), name.clone());
        let case = case.when(move |platform, inventory| {
            let of = platform.services.values().find(|service| service.module.name.as_str() == name).expect("declared");
            let service = inventory.services.get_mut(&of.name).expect("observed");
            service.before.insert(rule_name.clone(), forbidden());
        });
        let case = case.about(move |message| message.starts_with(&starts));
        add(found, Case { says: says(rule), ..case });
    }
}

/// The requirements on a host. It has a little less than that, and an instance would restart. The limit of open files is
/// one of them.
fn needs(module: &Arc<Module>, found: &mut Found) {
    let limit = module.process.as_ref().and_then(|process| process.limits.nofile);
    let limit = limit.map(|least| ("limits", RequirementKind::OpenFiles(least), true));
    let host = module.host.needs.iter().map(|need| ("needs", need.kind.clone(), need.wish));
    let python =
        module.host.pythons.first().and_then(|python| Some(("needs", python.kind(USUAL_PYTHON.to_owned())?, false)));
    for (word, kind, wish) in host.chain(limit).chain(python) {
        let role = module.name.as_str().to_owned();
        let by = (role.clone(), kind.wants());
        let case = Case::new(format!("{role} {word} {}", kind.name()), kind.name());
        let has_param = |name: &str| module.params.keys().any(|param| param.as_str() == name);
        let with = |case: Case, line: &str| case.declaring(&ClusterText::default().role(&role, line));
        let case = match kind {
            RequirementKind::LockedMemory => with(case, "memory-lock #true;"),
            RequirementKind::Python { .. } if has_param("lifecycle") => {
                with(case, "lifecycle \"fixtures/effects/policies/\";")
            }
            RequirementKind::Python { .. } if has_param("keep") => {
                let mut text = ClusterText::default().role(&role, "keep \"30d\";");
                // A shipper has indices only without Kafka.
                text.instead
                    .extend((role == "shipper").then(|| ("    kafka on=".to_owned(), "    /-kafka on=".to_owned())));
                case.declaring(&text)
            }
            _ => case,
        };
        let supervises = role == SUPERVISOR;
        let case = case.when(move |_, inventory| {
            if !supervises {
                restart_pending(inventory, &role, "node1");
            }
            let host = at(inventory, "node1");
            (host.uid, host.facts) = (1000, less(&kind));
            if supervises {
                host.supervisor.pid = None;
            }
        });
        add(found, Case { says: if wish { Says::Wish } else { Says::No }, by: Some(by), ..case });
    }
    if module.host.free_disk.is_some() {
        let role = module.name.as_str().to_owned();
        let case = Case::new(format!("{role} free-disk"), Refusal::DISK).when(move |platform, inventory| {
            restart_pending(inventory, &role, "node1");
            let here = platform.declared.values().filter(|one| one.id.host.as_str() == "node1");
            // 64 MiB always stay free.
            at(inventory, "node1").facts.free = Some((64 << 20) + here.map(|one| one.free_disk).sum::<u64>() - 1);
        });
        add(found, case);
    }
}

/// A host that has too little of this.
fn less(kind: &RequirementKind) -> HostFacts {
    let mut facts = HostFacts::default();
    match kind {
        RequirementKind::Sysctl { name, at_least, at_most } => {
            let less = at_least.map(|least| least.saturating_sub(1));
            let is = less.or_else(|| at_most.map(|most| most.saturating_add(1))).unwrap_or_default();
            facts.sysctl = [(name.clone(), is)].into();
        }
        RequirementKind::OpenFiles(least) => facts.open_files = Some(least.saturating_sub(1)),
        RequirementKind::NoSwap => facts.swap = Some(true),
        RequirementKind::NoHugePages => facts.huge_pages = Some(true),
        RequirementKind::Command { name, .. } => facts.commands = [(name.clone(), false)].into(),
        RequirementKind::LockedMemory => facts.locked_memory = Some(false),
        RequirementKind::Python { path, .. } => facts.pythons = [(path.clone(), Version::parse("3.6.8").ok())].into(),
        RequirementKind::RawSockets => facts.raw_sockets = Some(false),
    }
    facts
}

/// A file that names the member to which the data belongs, with another member in it.
fn identities(module: &Arc<Module>, found: &mut Found) {
    for file in module.files.iter().filter(|file| file.identity) {
        let role = module.name.as_str().to_owned();
        let case = Case::new(format!("{role} {}", file.path.0.value), Refusal::ID_MISMATCH);
        add(
            found,
            case.when(move |platform, inventory| {
                let mut instances = platform.declared.values();
                let one = instances.find(|one| one.id.to_string() == format!("{role}@node2")).expect("declared");
                let file = one.files.iter().find(|file| file.identity).expect("it is rendered");
                let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
                let there = of(inventory, &role, "node2").files.get_mut(path).expect("observed");
                there.content = Some("broker.id=77\n".to_owned());
                there.sha256 = es_cluster::model::Digest::of(b"another");
            }),
        );
    }
}
