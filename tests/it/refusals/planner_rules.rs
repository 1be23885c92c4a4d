//! The planner's own rules, which no module has.

use super::cases::{Case, ClusterText, at, leave, of, only, restart_pending};
use crate::descriptions::description;
use es_cluster::desired::Platform;
use es_cluster::diag::Spanned;
use es_cluster::inventory::{
    Adoption, CLibrary, DataCopy, DestroyRecord, DiskFacts, Inventory, NotObserved, Observation, OldUnit,
    ProcessObservation, Verdict,
};
use es_cluster::model::{Contents, InstanceId, ModuleName, Processor, Version};
use es_cluster::plan::{PlanOptions, Refusal, Request};
use std::sync::Arc;

/// The platform of these cases.
pub(super) fn usual() -> ClusterText {
    ClusterText::of(&["redis", "kafka", "zookeeper"])
}

fn again(asked: Request, target: &'static str) -> impl Fn(&Platform) -> PlanOptions {
    move |platform| PlanOptions { request: Some(asked), ..only(target, platform) }
}

fn new_broker_on_loopback() -> Case {
    let mut named = usual();
    named.instead.push((crate::effects::HOSTS.to_owned(), r#"address="node[1-6]""#.to_owned()));
    Case::new("a new broker on a name that means loopback", Refusal::HOST_NAME).declaring(&named).when(
        |_, inventory| {
            let host = at(inventory, "node2");
            host.instances.remove("kafka");
            host.facts.addresses.names.insert("node2".to_owned(), "127.0.1.1".parse().ok());
            host.facts.addresses.reachable = "10.0.0.2".parse().ok();
        },
    )
}

/// A case with a hand-started process, and a reason against taking it over.
fn adopted(rule: &str, name: &'static str, adoption: Adoption) -> Case {
    Case::new(rule, name)
        .declaring(&usual().role("redis", "adopt data=\"/srv/redis\";"))
        .when(move |_, inventory| of(inventory, "redis", "node1").adoption = Some(adoption.clone()))
}

/// A case with a data folder on a disk of its own, about which the host reports this.
fn on_disk(rule: &str, name: &'static str, disk: DiskFacts, copied: bool) -> Case {
    const FOLDER: &str = "/data1/redis";
    let declared = usual().role("redis", &format!("data \"{FOLDER}\";"));
    Case::new(rule, name).having(&usual()).declaring(&declared).when(move |_, inventory| {
        let facts = &mut at(inventory, "node1").facts;
        facts.disks.insert(FOLDER.to_owned(), disk.clone());
        if copied {
            let copy = DataCopy { from: "/data0/redis".to_owned(), to: FOLDER.to_owned(), size: 1 << 40 };
            facts.copies.insert("redis".to_owned(), vec![copy]);
        }
    })
}

/// A case with a host that would get Redis, built for x86 and glibc 2.34.
fn new_redis(rule: &str, name: &'static str, processor: &'static str, c_library: CLibrary) -> Case {
    Case::new(rule, name).when(move |platform, inventory| {
        let host = platform.hosts.values_mut().find(|host| host.name.as_str() == "node1").expect("declared");
        let redis = host.software.values_mut().find(|software| software.module.as_str() == "redis").expect("used");
        let programs = [(Processor::X86_64, Version::parse("2.34").ok())].into();
        Arc::make_mut(redis).contents = Some(Contents { programs, ..Contents::default() });
        let seen = at(inventory, "node1");
        seen.software.remove(&redis.folder);
        (seen.facts.processor, seen.facts.c_library) = (Some(processor.to_owned()), Some(c_library.clone()));
    })
}

pub(super) fn cases() -> Vec<Case> {
    let disk = DiskFacts::default;
    let glibc = |version: &str| CLibrary::Glibc(Version::parse(version).expect("a version"));
    let on_root = |expected: Option<&str>| DiskFacts {
        mounted_at: Some("/".to_owned()),
        unmounted: expected.map(str::to_owned),
        ..disk()
    };
    let adoption = || Adoption { keeps: Some(true), ..Adoption::default() };
    let systemd = ClusterText {
        instead: vec![("supervisor \"supervisord\"".to_owned(), "supervisor \"systemd\"".to_owned())],
        ..usual()
    };
    vec![
        Case::new("a host that can't be observed", Refusal::UNOBSERVED).when(|_, inventory: &mut Inventory| {
            let (_, host) = inventory.hosts.iter_mut().next().expect("a host");
            *host = Observation::Unseen(NotObserved { why: "the connection was refused".to_owned() });
        }),
        Case::new("a service that refuses the declared password", Refusal::UNASKED).when(|platform, inventory| {
            let id = platform.declared.keys().find(|id| id.to_string() == "redis@node1").expect("declared");
            let service = inventory.services.get_mut(&platform.declared[id].service).expect("observed");
            let verdict = Verdict::rejected("it does not take the value");
            service.ready.insert(id.clone(), verdict);
        }),
        Case::new("a setting of a slow service", Refusal::SETTING_UNREAD).when(|platform, inventory| {
            let redis = platform.declared.values().find(|one| one.id.to_string() == "redis@node1").expect("declared");
            let service = inventory.services.get_mut(&redis.service).expect("observed");
            let unread = redis.module.live.iter().map(|live| (live.setting.clone(), Err("no answer".to_owned())));
            service.own.insert(redis.id.clone(), unread.collect());
            service.healthy = Some(Verdict::unanswered("no answer"));
        }),
        Case::new("a prefix without write permission", Refusal::PRIVILEGE).when(|_, inventory| {
            let host = at(inventory, "node1");
            (host.uid, host.prepared, host.closed) = (1000, false, Some("/opt".to_owned()));
        }),
        Case::new("a file system that can't be written", Refusal::PRIVILEGE).when(|_, inventory| {
            let host = at(inventory, "node1");
            (host.uid, host.prepared, host.closed) = (0, false, Some("/opt".to_owned()));
        }),
        Case::new("a host without systemd", Refusal::SUPERVISOR).declaring(&systemd),
        Case::new("units without root", Refusal::SUPERVISOR).declaring(&systemd).when(|_, inventory| {
            for seen in inventory.hosts.values_mut() {
                let Observation::Seen(host) = seen else { continue };
                (host.init.systemd, host.uid) = (true, 1000);
            }
        }),
        Case::new("services in a circle", Refusal::CYCLE).when(|platform, inventory| {
            let service =
                platform.services.values_mut().find(|one| one.name.as_str() == "zookeeper").expect("declared");
            let after = ModuleName::new("kafka").expect("a name");
            Arc::make_mut(&mut service.module).after.push(Spanned::new(after, es_cluster::diag::Span::default()));
            restart_pending(inventory, "zookeeper", "node1");
        }),
        Case::new("a phase that can't be rendered", Refusal::PHASES)
            .having(&usual().version("kafka", "1.1.0"))
            .when(|platform, _| platform.phase_renderer = None),
        Case::new("a second instance while the only allowed one still runs", Refusal::SINGLETON).when(
            |platform, inventory| {
                let service =
                    platform.services.values_mut().find(|one| one.name.as_str() == "redis").expect("declared");
                Arc::make_mut(&mut service.module).singleton = Some("they clash".to_owned());
                service.instances.retain(|id| id.host.as_str() == "node1");
                platform.declared.retain(|id, _| id.role.as_str() != "redis" || id.host.as_str() == "node1");
                restart_pending(inventory, "redis", "node1");
            },
        ),
        Case::new("two instances where only one may run", Refusal::SINGLETON).when(|platform, inventory| {
            let service = platform.services.values_mut().find(|one| one.name.as_str() == "redis").expect("declared");
            Arc::make_mut(&mut service.module).singleton = Some("they clash".to_owned());
            restart_pending(inventory, "redis", "node1");
        }),
        Case::new("a restart of an instance that differs", Refusal::DIFFERS)
            .having(&usual().role("redis", "databases 3;"))
            .asking(again(Request::Restart { since: 0 }, "redis")),
        Case::new("a reload of a service without reloads", Refusal::NO_RELOAD).asking(again(Request::Reload, "kafka")),
        Case::new("a rollback without an earlier generation", Refusal::NO_WAY_BACK)
            .asking(again(Request::Rollback, "redis")),
        Case::new("a stop of all instances of a service", Refusal::OUTAGE).asking(again(Request::Stop, "redis")),
        Case::new("the removal of the last instances with data", Refusal::LAST_COPY).when(|platform, inventory| {
            leave(platform, inventory, &["kafka@node1", "kafka@node2", "kafka@node3"]);
        }),
        Case::new("the removal of software whose successor does not name it", Refusal::LAST_COPY).when(
            |platform, inventory| {
                leave(platform, inventory, &["kafka@node1", "kafka@node2", "kafka@node3"]);
                let kafka = platform.services.values().find(|one| one.name.as_str() == "kafka").expect("declared");
                let earlier = Some(kafka.module.name.clone());
                let service =
                    platform.services.values_mut().find(|one| one.name.as_str() == "redis").expect("declared");
                Arc::make_mut(&mut service.module).continues = earlier;
            },
        ),
        Case::new("the removal of a stopped instance", Refusal::UNDRAINED).when(|platform, inventory| {
            of(inventory, "kafka", "node1").process = ProcessObservation::Absent;
            leave(platform, inventory, &["kafka@node1"]);
        }),
        Case::new("the removal of two members at once", Refusal::MEMBERSHIP).when(|platform, inventory| {
            leave(platform, inventory, &["zookeeper@node1", "zookeeper@node2"]);
        }),
        Case::new("a removal during an upgrade", Refusal::LEAVES_UPGRADE)
            .having(&usual().version("redis", "6.0.0"))
            .when(|platform, inventory| leave(platform, inventory, &["redis@node3"])),
        Case::new("a purge of a role without data", Refusal::PURGE).asking(|_| PlanOptions {
            purge: [InstanceId::try_from("redys@node1".to_owned()).expect("an id")].into(),
            ..PlanOptions::default()
        }),
        Case::new("a port that another process uses", Refusal::PORT_TAKEN).when(|_, inventory| {
            of(inventory, "redis", "node1").process = ProcessObservation::Absent;
            at(inventory, "node1").facts.taken = [6379].into();
        }),
        Case::new("no room for unpacked software", Refusal::DISK).when(|_, inventory| {
            let host = at(inventory, "node1");
            host.software.clear();
            host.facts.free = Some(1 << 20);
        }),
        new_broker_on_loopback(),
        new_redis("x86 programs on an ARM host", Refusal::PROCESSOR, "aarch64", glibc("2.36")),
        new_redis("a processor that can't be declared", Refusal::PROCESSOR, "ppc64le", glibc("2.36")),
        new_redis("a glibc that is too old", Refusal::GLIBC, "x86_64", glibc("2.28")),
        new_redis("a host with musl", Refusal::GLIBC, "x86_64", CLibrary::Musl),
        on_disk("a disk that is not mounted", Refusal::MOUNT, on_root(None), false),
        on_disk("a disk of fstab that is not mounted", Refusal::MOUNT, on_root(Some("/data1")), false),
        on_disk("a disk that can't be written", Refusal::MOUNT, DiskFacts { read_only: true, ..disk() }, false),
        on_disk(
            "a folder of another user",
            Refusal::FOLDER_OWNER,
            DiskFacts { holds: true, owner: Some(7), ..disk() },
            false,
        ),
        on_disk("a folder that can't be made", Refusal::FOLDER_OWNER, DiskFacts { closed: true, ..disk() }, false),
        on_disk("a full disk", Refusal::DISK, DiskFacts { free: Some(1 << 30), ..disk() }, true),
        on_disk(
            "a folder with something else in it",
            Refusal::FOLDER_IN_USE,
            DiskFacts { holds: true, ..disk() },
            true,
        ),
        on_disk("an earlier copy alone", Refusal::DATA_LOST, DiskFacts { holds: true, older: true, ..disk() }, false),
        on_disk("an empty disk", Refusal::DATA_LOST, DiskFacts { ran: true, ..disk() }, false),
        Case::new("a folder that is left out", Refusal::DATA_LOST).when(|_, inventory| {
            of(inventory, "redis", "node1").process = ProcessObservation::Absent;
            at(inventory, "node1").facts.unused.insert("redis".to_owned(), vec!["/data2/redis".to_owned()]);
        }),
        Case::new("files that are older than those that were applied last", Refusal::OUTDATED).when(
            |platform, inventory| {
                let own = description("logs", "ann@desk", &[("cluster.kdl", "old")]);
                let mut applied = description("logs", "bob@laptop", &[("cluster.kdl", "new")]);
                applied.follow(&own.record);
                "2026-01-31T12:00:00Z".clone_into(&mut applied.record.at);
                at(inventory, "node1").description = Some(applied.record);
                platform.description = Some(Arc::new(own));
            },
        ),
        Case::new("a destruction that was interrupted", Refusal::DESTROYING).when(|_, inventory| {
            let (by, since) = ("ann@desk pid 1".to_owned(), "2026-01-31T12:00:00Z".to_owned());
            at(inventory, "node1").traces.destroying = Some(DestroyRecord { by, since, purge_data: false });
        }),
        Case::new("the destruction of a host where something unknown runs", Refusal::ORPHAN)
            .when(|_, inventory| {
                let found = of(inventory, "redis", "node1").clone();
                at(inventory, "node1").instances.insert("unknown".to_owned(), found);
            })
            .asking(|_| PlanOptions {
                request: Some(Request::Destroy { purge_data: false }),
                ..PlanOptions::default()
            }),
        adopted(
            "adoption: a port that another process uses",
            Refusal::ADOPTION,
            Adoption { taken: [6379].into(), ..adoption() },
        ),
        adopted("adoption: data that does not exist", Refusal::ADOPTION, Adoption { keeps: None, ..adoption() }),
        adopted("adoption: data of another user", Refusal::ADOPTION, Adoption { keeps: Some(false), ..adoption() }),
        adopted(
            "adoption: data in another place",
            Refusal::ADOPTION,
            Adoption { linked: Some("/other".to_owned()), ..adoption() },
        ),
        adopted(
            "adoption: a unit that would start the process again",
            Refusal::ADOPTED_UNIT,
            Adoption { unit: Some("r.service".to_owned()), ..adoption() },
        ),
        adopted(
            "adoption: a unit that runs another version",
            Refusal::ADOPTED_VERSION,
            Adoption { old_unit: Some(OldUnit::default()), versions: ["5.0.14".to_owned()].into(), ..adoption() },
        ),
    ]
}
