//! A server that is removed while its window is full still learns of its removal (rule 93).

use pontoon_core::{Change, Standing};

use super::Scenario;
use super::network::Network;
use super::operator::steps;
use crate::cluster::Cluster;
use crate::invariant::{liveness, name};

impl Scenario {
    /// Loses the replies of a follower in an idle cluster, and removes it. The run ends with this, because
    /// the operator does not expect the change.
    pub(super) fn remove_with_full_window(&mut self, cluster: &mut Cluster) {
        let Some(leader) = self.leading(cluster) else { return };
        let follower = self.dispensable_follower(cluster, leader);
        let Some(follower) = follower.filter(|_| !self.plan.setup.service.is_tick_driven) else {
            return;
        };
        // The last requests are sent only once, so they must not be reordered or name compacted entries.
        self.stop_snapshots_and_reordering();
        self.plan.setup.apply_us = (0, 0);
        cluster
            .trace
            .say(|| format!("the replies of {} are lost from now on", name(follower)));
        self.network.cut(1 << Network::link(follower, leader), 1);
        if let Some(raft) = &mut cluster.servers[leader].raft {
            raft.set_max_inflight_bytes(1);
            if self.plan.setup.log_cache.is_some() {
                raft.set_log_cache_bytes(usize::MAX); // the rule is for entries in memory
            }
        }
        self.propose_probe(cluster);
        cluster.run(self, cluster.now_us + self.round_us(), u64::MAX);
        let change = Change::new(steps(1 << follower, Standing::Removed).collect());
        if cluster.propose_change(self, leader, change, false).is_err() {
            return;
        }
        let knows = |cluster: &Cluster, at: usize| cluster.members(at).removed >> follower & 1 == 1;
        let bound_us = cluster.now_us + self.few_rounds_us();
        while cluster.violation.is_none() && cluster.now_us < bound_us && !knows(cluster, leader) {
            cluster.run(self, bound_us, cluster.stats.steps + 1);
        }
        // A server that has been silent for an election timeout may be down, and gets no entries.
        if !knows(cluster, leader) || !cluster.has_recent_reply(leader, follower) {
            return;
        }
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        cluster.check(liveness::require(knows(cluster, follower), || {
            format!("{} does not learn of its removal (rule 93)", name(follower))
        }));
    }
}
