//! Which member leads a simulated service.

use super::world::{Leader, SimWorld};
use crate::model::{InstanceId, ServiceName};
use std::collections::BTreeSet;
use tokio::time::Instant;

impl SimWorld {
    /// The leader of each service now. A lost leader is replaced, after an election, by one that the seed chooses.
    pub(crate) fn leaders(&mut self) -> BTreeSet<InstanceId> {
        let ready = self.ready();
        self.leaders_among(&ready)
    }

    pub(super) fn leaders_among(&mut self, ready: &BTreeSet<InstanceId>) -> BTreeSet<InstanceId> {
        let now = Instant::now();
        let services: BTreeSet<ServiceName> = self.members.values().map(|member| member.service.clone()).collect();
        for service in services {
            let voting = self.members.values().any(|member| member.service == service && member.votes);
            let electors: Vec<&InstanceId> = ready
                .iter()
                .filter(|id| {
                    self.members.get(*id).is_some_and(|member| member.service == service && (member.votes || !voting))
                })
                .collect();
            let electable: Vec<&InstanceId> =
                electors.iter().copied().filter(|id| self.can_win(id, &electors)).collect();
            let election = self.behaviour.election;
            let leader = self.leaders.entry(service).or_insert(Leader { instance: None, after: now });
            if leader.instance.as_ref().is_some_and(|leader| !electors.contains(&leader)) {
                *leader = Leader { instance: None, after: now + election };
            }
            if leader.instance.is_none() && now >= leader.after && !electable.is_empty() {
                self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                let index = usize::try_from(self.seed >> 33).unwrap_or(0) % electable.len();
                leader.instance = electable.get(index).map(|id| (*id).clone());
            }
        }
        if self.faults.leaderless {
            return BTreeSet::new();
        }
        self.leaders.values().filter_map(|leader| leader.instance.clone()).collect()
    }

    /// A member stops: leadership may move to another one.
    pub(crate) fn disturb_leadership(&mut self, stopping: &InstanceId) {
        if !self.behaviour.leaders_move {
            return;
        }
        let Some(service) = self.members.get(stopping).map(|member| member.service.clone()) else { return };
        let now = Instant::now();
        if self.seed >> 60 < 8 {
            self.leaders.insert(service, Leader { instance: None, after: now });
        }
    }

    /// Members that know each other from their files vote for a removed one only while their file names it.
    fn can_win(&self, candidate: &InstanceId, electors: &[&InstanceId]) -> bool {
        let Some(member) = self.members.get(candidate) else { return false };
        let (module, _) = &member.software;
        if member.declared || !module.by_file {
            return true;
        }
        let processes = electors.iter().filter_map(|id| self.process(id));
        let votes = processes.filter(|process| member.listed_in.contains(&process.content)).count();
        votes * 2 > electors.len()
    }
}
