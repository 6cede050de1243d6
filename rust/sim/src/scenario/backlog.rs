//! A follower that has installed two snapshots gets the later entries, although the leader compacts them (rule 94).

use pontoon_core::{Index, NodeId};

use super::Scenario;
use super::links::has_entry;
use super::network::Network;
use super::recovery::Probe;
use crate::cluster::Cluster;
use crate::invariant::{liveness, name};

/// Enough entries for several requests.
const BACKLOG_ENTRIES: usize = 8;
/// Longer than a limited tail of the log.
const ENTRY_BYTES: usize = 4000;

impl Scenario {
    /// Makes a follower of an idle cluster install two snapshots without catching up. The leader takes
    /// a third as soon as it learns that the second is installed.
    pub(super) fn compact_after_install(&mut self, cluster: &mut Cluster) {
        let Some(leader) = self.leading(cluster) else { return };
        let Some(follower) = self.dispensable_follower(cluster, leader) else {
            return;
        };
        self.stop_snapshots_and_reordering();
        if let Some(raft) = &mut cluster.servers[leader].raft {
            raft.set_max_inflight_bytes(1);
        }
        let current_term = |cluster: &Cluster| cluster.status(leader).map(|status| status.term);
        let term = current_term(cluster);
        let mut backlog: Option<Probe> = None;
        let mut has_caught_up = false;
        let mut has_installed_both = true;
        let snapshot_index = |cluster: &Cluster| cluster.status(follower).map(|status| status.snapshot_index);
        for _ in 0..2 {
            cluster
                .trace
                .say(|| format!("{} misses a snapshot and later entries", name(follower)));
            self.network.cut(1 << Network::link(leader, follower), 1);
            cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
            has_caught_up = backlog.is_some_and(|last| has_entry(cluster, follower, last));
            let missed = self.apply_entries(cluster, leader, 1).map(|probe| probe.index);
            self.take_snapshot(cluster, leader);
            backlog = self.apply_entries(cluster, leader, BACKLOG_ENTRIES);
            self.network.mend();
            self.step_until(cluster, |_, cluster| match_index(cluster, leader, follower) >= missed);
            // The size of an entry on disk is an estimate, so even a short tail may hold the missed one.
            has_installed_both &= snapshot_index(cluster) >= missed;
        }

        let installed = snapshot_index(cluster);
        self.take_snapshot(cluster, leader);
        self.recover(cluster);
        // A new leader knows nothing of the earlier transfers.
        if has_installed_both && !has_caught_up && current_term(cluster) == term {
            cluster.check(liveness::require(snapshot_index(cluster) == installed, || {
                format!("{} needs a third snapshot (rule 94)", name(follower))
            }));
        }
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
    }

    /// Proposes `count` commands, waits until `leader` has applied them, and returns the last.
    fn apply_entries(&mut self, cluster: &mut Cluster, leader: usize, count: usize) -> Option<Probe> {
        let last = (0..count).map(|_| self.propose_padded(cluster, ENTRY_BYTES)).last()??;
        self.step_until(cluster, |scenario, _| scenario.services[leader].applied >= last.index);
        Some(last)
    }

    fn take_snapshot(&mut self, cluster: &mut Cluster, at: usize) {
        self.freeze(cluster, at);
        self.step_until(cluster, |scenario, _| scenario.services[at].frozen.is_none());
    }

    /// Runs single events until `is_done`, for at most the time of a recovery.
    fn step_until(&mut self, cluster: &mut Cluster, is_done: impl Fn(&Scenario, &Cluster) -> bool) {
        let bound_us = cluster.now_us + self.recovery_us(cluster);
        while cluster.violation.is_none() && cluster.now_us < bound_us && !is_done(self, cluster) {
            cluster.run(self, bound_us, cluster.stats.steps + 1);
        }
    }
}

fn match_index(cluster: &Cluster, leader: usize, follower: usize) -> Option<Index> {
    let peers = cluster.servers[leader].raft.as_ref()?.peers();
    let peer = peers.iter().find(|peer| peer.id == follower as NodeId + 1)?;
    Some(peer.match_index)
}
