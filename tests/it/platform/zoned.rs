//! One service with data in several zones, and an observer that judges its stops from the placement alone.

use super::declare::{declare, host, service_name};
use super::drive::{Applied, How, converge, settle, with_faults};
use super::spec::{RoleSpec, ServiceSpec, Spec, example};
use es_cluster::desired::Platform;
use es_cluster::diag::{Span, Spanned};
use es_cluster::model::{
    Batch, Digest, Hook, HttpMethod, InstanceId, Module, Name, ProbeKind, ProbeOn, RoleId, SafetyRule, Template,
    ZoneName,
};
use es_cluster::sim::{Behaviour, DataPiece, Effect, Faults, GenerationFault, PLACEMENT_RULE, SimCluster, Traced};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// A service of one role, with hooks and safety rules.
#[derive(Debug, Clone)]
pub(crate) struct Zoned {
    /// The zone of `node1`, `node2` and so on, one letter each.
    pub(crate) zones: String,
    pub(crate) batch: Batch,
    pub(crate) canary: u32,
    /// The numbers of the hosts that vote.
    pub(crate) voters: BTreeSet<u8>,
    pub(crate) has_leader: bool,
    pub(crate) pieces: Vec<DataPiece>,
    /// Changes the module.
    pub(crate) edit: fn(&mut Module),
}

/// The instance on a host.
pub(crate) fn node(number: u8) -> InstanceId {
    InstanceId::new(RoleId::new("alpha-a").expect("name"), host(number))
}

pub(crate) fn piece(name: &str, copies: impl IntoIterator<Item = u8>, minimum: usize) -> DataPiece {
    DataPiece { name: name.to_owned(), copies: copies.into_iter().map(node).collect(), minimum }
}

impl Zoned {
    /// It is rolled by zone, and has no voters, leader or data.
    pub(crate) fn new(zones: &str) -> Self {
        let (zones, batch) = (zones.to_owned(), Batch::Zone { up_to: None });
        Self { zones, batch, canary: 1, voters: BTreeSet::new(), has_leader: false, pieces: Vec::new(), edit: |_| () }
    }

    pub(crate) fn numbers(&self) -> std::ops::RangeInclusive<u8> {
        1..=u8::try_from(self.zones.len()).expect("few hosts")
    }

    pub(crate) fn zone_of(&self, number: u8) -> &str {
        &self.zones[usize::from(number - 1)..usize::from(number)]
    }

    /// The platform with this content of its file.
    pub(crate) fn platform(&self, conf: u64) -> Platform {
        let store = example().services.remove(1);
        let roles = vec![RoleSpec { hosts: self.numbers().collect(), conf, ..store.roles[0].clone() }];
        let store =
            ServiceSpec { voters: !self.voters.is_empty(), leader: self.has_leader, after: None, roles, ..store };
        let mut platform = declare(&Spec { canary: self.canary, services: vec![store], ..example() });
        platform.rollout.batch = self.batch;
        let service = platform.services.get_mut(&service_name(0)).expect("the service");
        service.module = Arc::new(self.module(&service.module));
        for number in self.numbers() {
            platform.hosts.get_mut(&host(number)).expect("a host").zone = ZoneName::new(self.zone_of(number)).ok();
            let instance = platform.declared.get_mut(&node(number)).expect("an instance");
            (instance.module, instance.votes) = (Arc::clone(&service.module), self.voters.contains(&number));
            // With a generation of its own, one instance alone can fail.
            instance.content_generation = Digest::of(format!("{} {number}", instance.content_generation).as_bytes());
        }
        platform
    }

    fn module(&self, usual: &Module) -> Module {
        let mut module = usual.clone();
        let rule =
            |name, passes| SafetyRule { name: Name::new(name).expect("name"), passes, ..usual.safe_to_stop[0].clone() };
        module.safe_to_stop = vec![rule(PLACEMENT_RULE, false), rule("in-sync", true)];
        module.rolling.stops_together = true;
        for hook in &mut module.rolling.before_stop {
            let Hook::Call { probe, .. } = hook else { continue };
            let path = Template(Spanned::new("/flush".to_owned(), Span::default()));
            probe.kind = ProbeKind::Http { method: HttpMethod::Post, path, body: None, also: None };
            probe.on = ProbeOn::Any;
        }
        (self.edit)(&mut module);
        module
    }

    /// The running service with its data, and the platform after a change that restarts every instance.
    pub(crate) async fn changed(&self, behaviour: Behaviour, seed: u64) -> (SimCluster, Platform) {
        let (before, after) = (self.platform(1), self.platform(2));
        let cluster = SimCluster::new(&before, behaviour, seed);
        converge(&cluster, &before, &How::default()).await.assert_done();
        cluster.place(self.pieces.clone());
        settle(&cluster).await;
        cluster.declare(&after);
        with_faults(&cluster, Faults::default());
        (cluster, after)
    }

    /// The stops that leave a piece of data with too few copies that serve and have caught up, or the voters without a
    /// majority. `trace` may be that of several runs.
    pub(crate) fn violations<'t>(
        &self,
        behaviour: &Behaviour,
        trace: impl IntoIterator<Item = &'t Traced>,
    ) -> Vec<String> {
        let voters = piece("the quorum", self.voters.iter().copied(), self.voters.len() / 2 + 1);
        let mut in_sync_at: BTreeMap<&InstanceId, Duration> = BTreeMap::new();
        let mut found = Vec::new();
        for Traced { at, effect, ready, .. } in trace {
            match effect {
                Effect::Start { instance, .. } => {
                    in_sync_at.insert(instance, *at + behaviour.start + behaviour.heal + behaviour.copies);
                }
                Effect::Stop { instance, .. } if ready.contains(instance) => {
                    let has_caught_up = |id: &InstanceId| in_sync_at.get(id).is_none_or(|then| then <= at);
                    let stays = |id: &&InstanceId| *id != instance && ready.contains(*id) && has_caught_up(id);
                    for piece in self.pieces.iter().chain([&voters]).filter(|piece| piece.copies.contains(instance)) {
                        let left = piece.copies.iter().filter(stays).count();
                        if left < piece.minimum {
                            found.push(format!("{at:?} the stop of {instance} leaves {left} of {piece:?}"));
                        }
                    }
                }
                _ => {}
            }
        }
        found
    }
}

/// The declared generation does not work on these hosts.
pub(crate) fn failing(platform: &Platform, numbers: &[u8], fault: GenerationFault) -> Faults {
    let bad = numbers.iter().map(|number| (platform.declared[&node(*number)].content_generation, fault)).collect();
    Faults { bad, ..Faults::default() }
}

/// The numbers of the hosts whose instances were stopped, in groups without a start between them.
pub(crate) fn waves(applied: &Applied) -> Vec<Vec<u8>> {
    let mut waves = vec![Vec::new()];
    for traced in &applied.trace {
        match &traced.effect {
            Effect::Stop { instance, .. } => {
                let number = instance.host.as_str().trim_start_matches("node").parse().expect("a number");
                waves.last_mut().expect("a wave").push(number);
            }
            Effect::Start { .. } => waves.push(Vec::new()),
            _ => {}
        }
    }
    waves.retain(|wave| !wave.is_empty());
    for wave in &mut waves {
        wave.sort_unstable();
    }
    waves
}
