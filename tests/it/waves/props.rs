//! Random placements, zones, failures and crashes.

use crate::platform::drive::{How, converge, left_to_do, paused, with_faults};
use crate::platform::zoned::{Zoned, failing, node, piece};
use crate::random::cases;
use es_cluster::model::Batch;
use es_cluster::sim::{Behaviour, Crash, FaultTime, Faults, GenerationFault};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use std::collections::BTreeSet;
use std::time::Duration;

/// What goes wrong during the first run, beside a crash of the controller.
#[derive(Debug, Clone, Copy)]
enum Trouble {
    Nothing,
    /// The new generation does not work on one host.
    Fails(Index, GenerationFault),
    /// A process dies after this time.
    Dies(Index, Duration),
}

/// 4 to 9 hosts in up to three zones. Each piece of data can spare a copy, and lies anywhere.
fn zoned() -> impl Strategy<Value = Zoned> {
    "[abc]{4,9}".prop_flat_map(|zones| {
        let hosts = 1..=u8::try_from(zones.len()).expect("few hosts");
        let pieces = vec((btree_set(hosts.clone(), 2..=4), any::<Index>()), 1..=4);
        let voters = prop_oneof![Just(BTreeSet::new()), btree_set(hosts, 3..=zones.len())];
        let batch = prop_oneof![
            3 => Just(Batch::Zone { up_to: None }),
            1 => Just(Batch::Zone { up_to: Some(2.into()) }),
            2 => (2_u32..9).prop_map(|most| Batch::Safe { up_to: most.into() }),
        ];
        (pieces, voters, batch, 0_u32..=1, any::<bool>()).prop_map(
            move |(pieces, voters, batch, canary, has_leader)| {
                let pieces = pieces.into_iter().enumerate().map(|(number, (copies, minimum))| {
                    let minimum = 1 + minimum.index(copies.len() - 1);
                    piece(&format!("piece-{number}"), copies, minimum)
                });
                Zoned { batch, canary, voters, has_leader, pieces: pieces.collect(), ..Zoned::new(&zones) }
            },
        )
    })
}

fn behaviour() -> impl Strategy<Value = Behaviour> {
    (any::<bool>(), 0_u64..6).prop_map(|(leaders_move, copies)| Behaviour {
        leaders_move,
        copies: Duration::from_secs(copies),
        ..Behaviour::default()
    })
}

fn trouble() -> impl Strategy<Value = Trouble> {
    let sickens = GenerationFault::Sickens(Duration::from_secs(1));
    let fault = select(vec![GenerationFault::GivesUp, GenerationFault::NeverReady, GenerationFault::Ails, sickens]);
    prop_oneof![
        Just(Trouble::Nothing),
        (any::<Index>(), fault).prop_map(|(host, fault)| Trouble::Fails(host, fault)),
        (any::<Index>(), 0_u64..40).prop_map(|(host, after)| Trouble::Dies(host, Duration::from_secs(after))),
    ]
}

proptest! {
    #![proptest_config(cases(200))]

    /// No stop leaves a piece of data with too few copies, or the voters without a majority. Unless the new generation is
    /// bad, one more plain run ends the change.
    #[test]
    fn no_wave_breaks_the_placement(
        zoned in zoned(), behaviour in behaviour(), seed in any::<u64>(), trouble in trouble(), pause in 2_u64..12,
        crash in prop::option::of((any::<Index>(), select(vec![FaultTime::Before, FaultTime::During, FaultTime::After]))),
    ) {
        paused(async {
            let (cluster, platform) = zoned.changed(behaviour.clone(), seed).await;
            let (how, numbers) = (How::default(), zoned.numbers().collect::<Vec<u8>>());
            let faults = match trouble {
                Trouble::Fails(host, fault) => failing(&platform, &[*host.get(&numbers)], fault),
                Trouble::Nothing | Trouble::Dies(..) => Faults::default(),
            };
            // A run has about 25 operations for each host.
            let crash = crash.map(|(at, when)| Crash { at: at.index(25 * numbers.len()), when });
            with_faults(&cluster, Faults { crash, ..faults.clone() });
            let dies = async {
                if let Trouble::Dies(host, after) = trouble {
                    tokio::time::sleep(after).await;
                    cluster.kill(&node(*host.get(&numbers)));
                }
            };
            let (first, ()) = tokio::join!(converge(&cluster, &platform, &how), dies);
            with_faults(&cluster, faults);
            // The stops have ended by then. Instances of a lost wave may still be starting.
            tokio::time::sleep(Duration::from_secs(pause)).await;
            let second = converge(&cluster, &platform, &how).await;
            let violations = zoned.violations(&behaviour, first.trace.iter().chain(&second.trace));
            assert_eq!(violations, [""; 0], "{}\n{}", first.report(), second.report());
            if !matches!(trouble, Trouble::Fails(..)) {
                second.assert_done();
                assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
                assert_eq!(cluster.ready().len(), numbers.len());
            }
        });
    }
}
