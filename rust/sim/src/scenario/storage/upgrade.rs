//! Builds without identities, and their upgrade (rule 78).

use pontoon_core::{Change, Index, Standing};

use super::initial_disk;
use crate::cluster::{Cluster, Contents, IDENTITY};
use crate::invariant::name;
use crate::plan::{Opening, Wish};
use crate::scenario::Scenario;
use crate::scenario::network::Network;
use crate::scenario::operator::steps;

impl Scenario {
    /// Gives the servers their builds, before the first fault.
    pub(in crate::scenario) fn open(&mut self, cluster: &mut Cluster, opening: Opening) {
        cluster.oracle.has_identities = true;
        cluster.is_upgraded = matches!(opening, Opening::OldBuilds | Opening::OldBuildsWithChange);
        for server in &mut cluster.servers {
            server.identity.is_enabled = !cluster.is_upgraded;
        }
        // Shrinking a failure may have dropped the server to add.
        if opening == Opening::OldBuildsWithChange && self.plan.setup.service.founders < cluster.servers.len() {
            self.upgrade_after_change(cluster, self.plan.setup.service.founders);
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

    /// The initial members add a voter. While it is down they are upgraded together, and so forget that
    /// the change is committed. They must not exclude the voter, which is upgraded last.
    fn upgrade_after_change(&mut self, cluster: &mut Cluster, added: usize) {
        (0..=added).for_each(|at| self.boot(cluster, at));
        self.wishes(cluster, Wish::of((1 << (added + 1)) - 1, 0));
        self.recover(cluster);
        cluster
            .trace
            .storage_fault(added, "is down while the others are upgraded");
        (0..added).for_each(|at| self.upgrade(cluster, at, 0));
        self.stop(cluster, added);
        self.run_timeouts(cluster, 4);
        let copies: Vec<_> = cluster.servers[..added]
            .iter()
            .map(|server| server.disk.copy())
            .collect();
        self.resume(cluster, added);
        self.run_timeouts(cluster, 1);
        self.upgrade(cluster, added, 0);
        if !self.run_until(cluster, "all members count", Scenario::has_sound_identities) {
            return;
        }
        let leader = self.leading(cluster);
        if let Some((at, copy)) = copies.into_iter().enumerate().find(|(at, _)| Some(*at) != leader) {
            self.roll_back_identity(cluster, at, copy);
        }
        self.recover(cluster);
    }

    /// A follower loses the end of the upgrade, but no vote or entry. Its leader gets no reply, and so
    /// omits the roster. The follower must not report the cluster's ID without it.
    fn roll_back_identity(&mut self, cluster: &mut Cluster, at: usize, copy: Contents) {
        self.stop(cluster, at);
        let disk = cluster.servers[at].disk.contents();
        if (copy.0.hard_state, copy.base(), copy.last()) == (disk.0.hard_state, disk.base(), disk.last()) {
            self.mount(cluster, at, copy, true, "is rolled back into the upgrade");
        }
        for other in self.members(cluster) {
            self.network.cut(1 << Network::link(at, other), 1);
        }
        self.resume(cluster, at);
        self.run_timeouts(cluster, 1);
        let (known, members) = (cluster.servers[at].identity.known, cluster.oracle.members().members());
        cluster.check(
            IDENTITY.require(!known.has_cluster_id || members & !known.recorded == 0, || {
                format!("{} has the cluster's ID, but not every member on record", name(at))
            }),
        );
        self.network.mend();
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

    /// The operator adds no voter from the first server with an identity until the cluster has its ID.
    pub(in crate::scenario) fn upgrade_forbids_new_voters(&self, cluster: &Cluster) -> bool {
        let identities = self.plan.setup.service.identities;
        let has_begun = cluster.is_upgraded && cluster.has_identities();
        let is_complete = (cluster.servers.iter()).any(|server| server.identity.stored.has_cluster_id);
        identities.is_some_and(|all| all.obeys_manual) && has_begun && !is_complete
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

    /// The operator asks for an empty server as the only voter, and asks again when it is a learner that
    /// gets no entries. The cluster must go on serving, which it cannot if the leader accepts that.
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
        let change = Change::new(all.collect());
        let _ = cluster.propose_change(self, leader, change.clone(), false);
        self.network.fails_data = Some(Network::link(leader, empty));
        self.wishes(cluster, Wish::of(members.voters, members.learners | 1 << empty));
        cluster.run(self, cluster.now_us + 2 * self.few_rounds_us(), u64::MAX);
        if cluster.servers[leader].identity.known.untrusted >> empty & 1 == 1 {
            cluster.trace.storage_fault(empty, "is proposed before its admission");
            let _ = cluster.propose_change(self, leader, change, false);
            cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
            self.crash_for(cluster, leader, 0); // its successor has to commit another entry to admit the server
        }
        self.network.mend();
        self.recover(cluster);
        self.run_until(cluster, "all members count", Scenario::has_sound_identities);
    }
}
