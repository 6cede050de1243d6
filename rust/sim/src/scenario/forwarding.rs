//! Commands that followers have forwarded: the sender learns of the commit without delay (rule 104).

use pontoon_core::NodeId;
use rand::RngExt;

use super::Scenario;
use crate::cluster::Cluster;
use crate::dice::{Purpose, chance, dice};
use crate::invariant::{liveness, name};

impl Scenario {
    /// Reports some commands as forwarded. The report may be wrong: the server that it names may be
    /// down, removed, unknown or the leader itself.
    pub(super) fn report_forwarded(&mut self, cluster: &mut Cluster, at: usize, operation: usize) {
        let mut rng = dice(self.plan.seed, Purpose::Forwarding, 1, operation as u64);
        if self.plan.setup.forwards && chance(&mut rng, 660) && cluster.responds(at) {
            let sender = rng.random_range(0..=self.plan.setup.servers);
            cluster.expedite_commit(self, at, sender as NodeId + 1);
        }
    }

    /// Forwards a command in an idle cluster. Once the leader has committed it and the sender has stored
    /// it, the sender's reply and one request remain.
    pub(super) fn forward_command(&mut self, cluster: &mut Cluster) {
        let Some(leader) = self.leading(cluster) else { return };
        let Some(sender) = self.members(cluster).find(|at| *at != leader) else {
            return;
        };
        self.stop_snapshots_and_reordering();
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        let Some(probe) = self.propose_probe(cluster) else {
            return;
        };
        cluster.expedite_commit(self, leader, sender as NodeId + 1);
        let knows = |cluster: &Cluster, at| cluster.status(at).is_some_and(|s| s.commit_index >= probe.index);
        let is_stored = |cluster: &Cluster| cluster.status(sender).is_some_and(|s| s.stable_index >= probe.index);
        let bound_us = cluster.now_us + self.few_rounds_us();
        while !(knows(cluster, leader) && is_stored(cluster)) {
            if cluster.violation.is_some() || cluster.now_us >= bound_us {
                return;
            }
            cluster.run(self, bound_us, cluster.stats.steps + 1);
        }
        cluster.run(self, cluster.now_us + 2 * self.round_us(), u64::MAX);
        cluster.check(liveness::require(knows(cluster, sender), || {
            format!(
                "{} waits for the commit of a command that it forwarded (rule 104)",
                name(sender)
            )
        }));
        self.recover(cluster);
    }
}
