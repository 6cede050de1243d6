//! Builds without identities, and their upgrade (rule 78).

use pontoon_core::{Change, Index, Standing};

use super::initial_disk;
use crate::cluster::{Cluster, IDENTITY};
use crate::invariant::name;
use crate::plan::Opening;
use crate::scenario::Scenario;
use crate::scenario::operator::steps;

impl Scenario {
    /// Gives the servers their builds, before the first fault.
    pub(in crate::scenario) fn open(&mut self, cluster: &mut Cluster, opening: Opening) {
        cluster.oracle.has_identities = true;
        cluster.is_upgraded = opening == Opening::OldBuilds;
        for server in &mut cluster.servers {
            server.identity.is_enabled = opening != Opening::OldBuilds;
        }
        if opening == Opening::LateOldBuild && self.plan.setup.service.founders > 2 {
            self.start_late(cluster, self.plan.setup.service.founders - 1);
        }
    }

    /// An initial member first runs when the cluster has its ID, with an old build, and must get no
    /// entry. After its upgrade it joins, unless it has taken a snapshot: that looks like a history
    /// of its own, so it must be rejected until the operator replaces its disk.
    fn start_late(&mut self, cluster: &mut Cluster, late: usize) {
        (0..late).for_each(|at| self.boot(cluster, at));
        self.run_until(cluster, "the cluster gets its ID", |_, cluster| {
            cluster.servers[..late]
                .iter()
                .all(|server| server.identity.stored.has_cluster_id)
        });
        self.run_timeouts(cluster, 1);
        cluster.trace.storage_fault(late, "starts late without an identity");
        let identity = &mut cluster.servers[late].identity;
        (identity.is_enabled, identity.is_excluded) = (false, true);
        self.boot(cluster, late);
        self.run_timeouts(cluster, 1);
        if self.plan.setup.snapshot_padding > 0 {
            self.freeze(cluster, late);
        }
        self.run_timeouts(cluster, 2);
        self.stop(cluster, late);
        let server = &mut cluster.servers[late];
        let (has_snapshot, last_index) = (server.disk.contents().base() > 0, server.disk.contents().last());
        (server.identity.is_enabled, server.identity.sender.is_foreign) = (true, has_snapshot);
        let is_excluded = last_index == Index::from(self.plan.setup.service.founded_by_entry);
        cluster.check(IDENTITY.require(is_excluded, || format!("{} gets entries", name(late))));
        self.resume(cluster, late);
        if has_snapshot {
            self.run_until(cluster, "a snapshot without an identity is rejected", |_, cluster| {
                cluster.servers[late].identity.is_rejected
            });
            self.stop(cluster, late);
            self.run_timeouts(cluster, 1);
            let disk = initial_disk((1 << (late + 1)) - 1);
            self.mount(cluster, late, disk, true, "is rejected and bootstraps again");
            self.resume(cluster, late);
        }
    }

    /// Restarts a member with an identity. The upgrade begins when every member has an entry of the
    /// cluster, because an empty server would look wiped. Servers that join later have the new build.
    pub(in crate::scenario) fn upgrade(&mut self, cluster: &mut Cluster, at: usize, down_us: u64) {
        let has_begun = cluster.has_identities();
        let is_ready = self.is_settled(cluster) && self.members(cluster).all(|at| self.services[at].applied > 1);
        if !cluster.is_upgraded || !(has_begun || is_ready || self.calm) {
            return;
        }
        let members = cluster.oracle.members();
        let is_waiting = |other: usize| (members.members() | members.removed) >> other & 1 == 0;
        for other in (0..cluster.servers.len()).filter(|other| *other == at || is_waiting(*other)) {
            if !std::mem::replace(&mut cluster.servers[other].identity.is_enabled, true) {
                cluster.trace.storage_fault(other, "is upgraded");
                self.crash_for(cluster, other, down_us);
            }
        }
    }

    /// Upgrades the remaining members of a healthy cluster. All must then count.
    pub(in crate::scenario) fn finish_upgrade(&mut self, cluster: &mut Cluster) {
        for at in self.members(cluster) {
            self.upgrade(cluster, at, 0);
            self.boot(cluster, at);
        }
        self.recover(cluster);
        self.run_until(cluster, "all members count", Scenario::has_sound_identities);
        if cluster.is_upgraded && cluster.violation.is_none() {
            self.propose_empty_voter(cluster);
        }
    }

    /// The operator asks for an empty server as the only voter. The cluster must go on serving, which
    /// it cannot if the leader accepts that.
    fn propose_empty_voter(&mut self, cluster: &mut Cluster) {
        let members = cluster.oracle.members();
        let empty = (0..cluster.servers.len()).find(|at| (members.members() | members.removed) >> at & 1 == 0);
        let (Some(empty), Some(leader)) = (empty, self.leading(cluster)) else {
            return;
        };
        cluster
            .trace
            .storage_fault(empty, "is empty and proposed as the only voter");
        self.boot(cluster, empty);
        let all = steps(1 << empty, Standing::Voter).chain(steps(members.voters, Standing::Learner));
        let _ = cluster.propose_change(self, leader, Change::new(all.collect()), false);
        self.recover(cluster);
        self.run_until(cluster, "all members count", Scenario::has_sound_identities);
    }
}
