//! A plan compares the processor and the C library of each host with what the lock says of its software.

use crate::adopt::{adopted, found};
use crate::platform::declare::{declare, host};
use crate::platform::drive::{How, converge, observe, paused, plan_of};
use crate::platform::spec::example;
use es_cluster::desired::{Platform, Software};
use es_cluster::inventory::{CLibrary, FoundProcess};
use es_cluster::model::{Contents, Processor, Version};
use es_cluster::plan::{Plan, Refusal};
use es_cluster::sim::{Behaviour, SimCluster};
use std::sync::Arc;

fn glibc(version: &str) -> CLibrary {
    CLibrary::Glibc(Version::parse(version).expect("a version"))
}

/// Programs for these processors, which need this glibc.
fn programs(processors: &[Processor], glibc: Option<&str>) -> Contents {
    let glibc = glibc.map(|version| Version::parse(version).expect("a version"));
    Contents { programs: processors.iter().map(|one| (*one, glibc.clone())).collect(), ..Contents::default() }
}

/// The example, in which node1 has this processor declared, and all its software has these contents.
fn platform(declared: Processor, contents: Option<&Contents>) -> Platform {
    let mut platform = declare(&example());
    let first = platform.hosts.get_mut(&host(1)).expect("a host");
    first.processor = declared;
    for software in first.software.values_mut() {
        Arc::make_mut(software).contents = contents.cloned();
    }
    platform
}

/// Empty hosts, of which node1 reports this about itself.
fn hosts(platform: &Platform, processor: &str, c_library: CLibrary) -> SimCluster {
    let cluster = SimCluster::new(platform, Behaviour::default(), 7);
    cluster.by_hand(&host(1), |machine| {
        (machine.processor, machine.c_library) = (Some(processor.to_owned()), Some(c_library));
    });
    cluster
}

/// The refusals and warnings about processors and C libraries, one in a line.
fn findings(plan: &Plan) -> String {
    let is_ours = |name: &str| [Refusal::PROCESSOR, Refusal::GLIBC].contains(&name);
    let refusals = plan.refusals.iter().filter(|one| is_ours(one.name.as_str()));
    let refusals = refusals.map(|one| format!("refused: {}; help: {}\n", one.message, one.help));
    let warnings = plan.warnings.iter().filter(|one| is_ours(one.name.as_str()));
    refusals.chain(warnings.map(|one| format!("warning: {}\n", one.message))).collect()
}

fn first_plan(platform: &Platform, processor: &str, c_library: CLibrary) -> String {
    paused(async { findings(&plan_of(platform, &observe(&hosts(platform, processor, c_library), platform).await).0) })
}

#[test]
fn software_that_fits_is_accepted_without_a_word() {
    use Processor::{Aarch64, X86_64};
    let cases = [
        (X86_64, Some(programs(&[X86_64], Some("2.28"))), "x86_64", glibc("2.28")),
        (X86_64, Some(programs(&[X86_64], Some("2.9"))), "x86_64", glibc("2.17")),
        (X86_64, Some(programs(&[X86_64], None)), "x86_64", CLibrary::Musl),
        (X86_64, None, "x86_64", glibc("2.17")),
        (Aarch64, Some(programs(&[X86_64, Aarch64], Some("2.17"))), "aarch64", glibc("2.36")),
        (Aarch64, Some(Contents::default()), "aarch64", CLibrary::Musl),
        (X86_64, Some(Contents::default()), "ppc64le", glibc("2.28")),
    ];
    for (declared, contents, processor, c_library) in cases {
        assert_eq!(first_plan(&platform(declared, contents.as_ref()), processor, c_library), "", "{contents:?}");
    }
}

#[test]
fn arm_programs_under_x86_names_are_accepted_and_the_declaration_is_reported() {
    let renamed = platform(Processor::X86_64, Some(&programs(&[Processor::Aarch64], Some("2.17"))));
    assert_eq!(
        first_plan(&renamed, "aarch64", glibc("2.36")),
        "warning: node1: the processor is aarch64, but cluster.kdl chooses software for x86_64; \
         write `processor=\"aarch64\"` on this host in cluster.kdl, then run `esplan lock`\n"
    );
}

#[test]
fn x86_programs_under_arm_names_are_refused() {
    let renamed = platform(Processor::Aarch64, Some(&programs(&[Processor::X86_64], Some("2.99"))));
    let found = first_plan(&renamed, "aarch64", glibc("2.36"));
    assert!(found.starts_with("refused: node1: the processor is aarch64; ") && found.lines().count() == 1, "{found}");
    assert!(found.contains(" have programs only for x86_64; help: provide a build for aarch64 "), "{found}");
}

#[test]
fn a_lock_without_contents_is_a_warning_on_arm() {
    for (declared, help) in [(Processor::Aarch64, "; run `esplan lock`\n"), (Processor::X86_64, "; write `processor=")]
    {
        let found = first_plan(&platform(declared, None), "aarch64", glibc("2.36"));
        assert!(found.starts_with("warning: node1: the processor is aarch64; cluster.lock does not say"), "{found}");
        assert!(found.contains(help) && found.lines().count() == 1, "{found}");
    }
}

#[test]
fn the_software_of_the_supervisor_is_judged_too() {
    let mut platform = platform(Processor::Aarch64, Some(&Contents::default()));
    let software = &mut platform.hosts.get_mut(&host(1)).expect("a host").software;
    let supervisor = Software {
        folder: "supervisor-1".to_owned(),
        module: es_cluster::model::ModuleName::new("supervisor").expect("a name"),
        contents: Some(programs(&[Processor::X86_64], None)),
        ..Software::clone(software.values().next().expect("software"))
    };
    software.insert(supervisor.folder.clone(), Arc::new(supervisor));
    let found = first_plan(&platform, "aarch64", glibc("2.36"));
    assert!(found.starts_with("refused: node1: the processor is aarch64; supervisor 1.0.0 has programs"), "{found}");
}

#[test]
fn software_that_a_host_has_already_is_no_reason_to_refuse() {
    paused(async {
        let before = platform(Processor::X86_64, None);
        let cluster = hosts(&before, "x86_64", glibc("2.17"));
        converge(&cluster, &before, &How::default()).await.assert_done();
        cluster.reboot(&host(1));
        for contents in [programs(&[Processor::Aarch64], None), programs(&[Processor::X86_64], Some("2.34"))] {
            let inspected = platform(Processor::X86_64, Some(&contents));
            let (plan, _) = plan_of(&inspected, &observe(&cluster, &inspected).await);
            assert!(plan.summary.starts > 0);
            assert_eq!(findings(&plan), "");
        }
    });
}

#[test]
fn adoption_declares_the_processor_of_arm_hosts() {
    let on = |processor: &str| {
        let process = found("zookeeper", 2181, "dataDir=/srv/zk\nclientPort=2181\n", "/srv/zk");
        Ok(vec![FoundProcess { processor: processor.to_owned(), ..process }])
    };
    let x86 = adopted(&[("node1", on("x86_64"))]).text;
    assert!(!x86.contains("processor"), "{x86}");
    let arm = adopted(&[("node1", on("aarch64")), ("node2", on("aarch64"))]).text;
    assert!(arm.contains("\"node[1-4]\" address=\"10.0.0.[1-4]\" processor=\"aarch64\"\n"), "{arm}");
    assert_eq!(arm.matches("processor").count(), 1, "{arm}");
    let mixed = adopted(&[("node1", on("x86_64")), ("node2", on("aarch64"))]).text;
    assert!(mixed.contains("// TODO the processor on node2: it is aarch64; write processor="), "{mixed}");
    assert!(mixed.contains("address=\"10.0.0.[1-4]\"\n"), "{mixed}");
}
