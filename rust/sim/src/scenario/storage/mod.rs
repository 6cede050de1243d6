//! An operator's mistakes with storage, amid the other faults (rules 64 to 79). A mistake is skipped
//! unless identities protect against it, so every property must still hold. The cluster must also keep
//! serving, so this operator is cautious. The crate's README lists its guards, and `lost_disks` lifts them.

mod endings;
mod host_mistakes;
mod outsiders;
mod upgrade;

use pontoon_core::{Index, NodeId, Role, Term};

use super::Scenario;
use crate::cluster::{Cluster, Contents};
use crate::invariant::{SERVERS_MAX, liveness};
use crate::plan::Mistake;
use outsiders::Outsiders;

#[derive(Default)]
pub(super) struct Storage {
    /// The disk that each server had before its present one.
    old_disks: [Option<Contents>; SERVERS_MAX],
    /// Until the latest new disk is admitted: the latest term when it was mounted, and the end of
    /// that term's leader's log. Only the new disk can acknowledge more.
    replaced_at: Option<(Term, Index)>,
    /// The server that is about to be rolled back, and the copy of its disk.
    copy: Option<(usize, Contents)>,
    outsiders: Option<Outsiders>,
    /// The servers that the operator keeps down.
    pub(super) stopped: u32,
}

impl Storage {
    pub(super) fn awaits_admission(&self) -> bool {
        self.replaced_at.is_some()
    }

    /// Abandons the mistake in progress.
    pub(super) fn heal(&mut self) {
        (self.copy, self.outsiders) = (None, None);
    }
}

/// A new disk whose first entry names these voters and is committed.
pub(super) fn initial_disk(voters: u32) -> Contents {
    let mut disk = Contents::bootstrapped((1..=SERVERS_MAX as NodeId).filter(|id| voters >> (id - 1) & 1 == 1));
    disk.0.commit_index = 1;
    disk
}

impl Scenario {
    /// Makes a mistake with the server `at`, or the next member. Returns whether it has an end.
    pub(super) fn make_mistake(&mut self, cluster: &mut Cluster, at: usize, mistake: Mistake, for_us: u64) -> bool {
        let members = self.members(cluster);
        let at = members.min_by_key(|member| (*member < at, *member)).expect("a member");
        let is_busy = self.storage.copy.is_some() || self.storage.outsiders.is_some();
        self.try_host_mistakes(cluster, at);
        match mistake {
            Mistake::SwapDirectories => self.swap_directories(cluster, at),
            _ if is_busy || !self.is_protected(cluster, at) => {}
            Mistake::RollBack => self.storage.copy = Some((at, cluster.servers[at].disk.copy())),
            Mistake::ForeignDirectory | Mistake::ForeignRequests | Mistake::SwapAddresses => {
                self.meet_foreign_cluster(cluster, at, mistake, for_us);
            }
            _ => self.replace_disk(cluster, at, mistake, for_us),
        }
        !is_busy && (self.storage.copy.is_some() || self.storage.outsiders.is_some())
    }

    /// Ends the contact with another cluster, or rolls a disk back. A rollback can go unnoticed,
    /// so it must lose no vote and no entry that the cluster needs.
    pub(super) fn end_mistake(&mut self, cluster: &mut Cluster) {
        self.storage.outsiders = None;
        let Some((at, copy)) = self.storage.copy.take() else {
            return;
        };
        let is_safe = self.is_protected(cluster, at) && self.may_count_as_down(cluster, at);
        self.crash_for(cluster, at, 0);
        let is_same_term = copy.0.hard_state == cluster.servers[at].disk.contents().0.hard_state;
        if is_safe && is_same_term && cluster.oracle.may_lose(at, copy.0.commit_index + 1) {
            cluster.servers[at].identity.has_lost_entries = true;
            self.mount(cluster, at, copy, true, "is rolled back");
        }
    }

    /// Whether the cluster would notice that this member has lost its storage.
    fn is_protected(&self, cluster: &Cluster, at: usize) -> bool {
        let knows = |member: usize| has_record(cluster, member, at);
        !self.storage.awaits_admission()
            && self.members(cluster).any(|member| member == at)
            && self.members(cluster).all(knows)
    }

    /// Whether every member has the cluster's ID and every other member on record, and all count.
    pub(super) fn has_sound_identities(&self, cluster: &Cluster) -> bool {
        let is_sound = |at: usize| {
            let identity = &cluster.servers[at].identity;
            identity.known.untrusted | identity.stored.untrusted == 0
                && self.members(cluster).all(|other| has_record(cluster, at, other))
        };
        self.members(cluster).all(is_sound)
    }

    /// Whether one of these servers may not count yet, because it joins an upgraded cluster (rule 78).
    pub(super) fn has_unadmitted(&self, cluster: &Cluster, servers: u32) -> bool {
        let doubts = |at: usize| {
            let identity = &cluster.servers[at].identity;
            servers & (!identity.stored.recorded | identity.stored.untrusted | identity.known.untrusted) != 0
        };
        cluster.is_upgraded && self.members(cluster).any(doubts)
    }

    /// Notices that the latest new disk is admitted, and that every member knows it.
    pub(super) fn watch_admission(&mut self, cluster: &Cluster) {
        let (Some(replaced_at), Some(leader)) = (self.storage.replaced_at, self.leading(cluster)) else {
            return;
        };
        let raft = cluster.servers[leader].raft.as_ref().expect("it leads");
        let is_later = |index| index > 0 && (raft.status().term, index) > replaced_at;
        if raft.peers().iter().all(|peer| is_later(peer.match_index)) && self.has_sound_identities(cluster) {
            self.storage.replaced_at = None;
        }
    }

    fn replace_disk(&mut self, cluster: &mut Cluster, at: usize, mistake: Mistake, down_us: u64) {
        let (service, members) = (&self.plan.setup.service, cluster.oracle.members());
        let (by_entry, founders) = (service.founded_by_entry, (1 << service.founders) - 1);
        // An empty server that is a majority of its initial members starts a new cluster.
        if !self.may_count_as_down(cluster, at) || !by_entry && founders == 1 << at {
            return;
        }
        let (disk, what) = match (mistake, self.storage.old_disks[at].take()) {
            (Mistake::OldDisk, Some(disk)) => (disk, "gets its old disk back"),
            (Mistake::WipeAndBootstrapPresent, _) if by_entry && members.voters != founders => (
                initial_disk(members.voters),
                "is wiped and bootstraps with the present members",
            ),
            (Mistake::WipeAndJoin, _) => (Contents::default(), "is wiped and joins"),
            _ if by_entry && founders != 1 << at => (initial_disk(founders), "is wiped and bootstraps"),
            _ => (Contents::default(), "is wiped and joins"),
        };
        for removed in (0..cluster.servers.len()).filter(|other| members.removed >> other & 1 == 1) {
            if !has_record(cluster, removed, at) {
                self.stop(cluster, removed);
            }
        }
        self.crash_for(cluster, at, down_us);
        self.storage.old_disks[at] = Some(cluster.servers[at].disk.copy());
        let is_old = disk.0.owner().is_some();
        let has_other_members = !is_old && disk.last() == 1 && disk != initial_disk(founders);
        self.mount(cluster, at, disk, is_old, what);
        cluster.servers[at].identity.sender.has_other_members = has_other_members;
    }

    fn mount(&mut self, cluster: &mut Cluster, at: usize, disk: Contents, counts: bool, what: &'static str) {
        let ends = (0..cluster.servers.len()).map(|at| match cluster.status(at) {
            Some(status) if status.role == Role::Leader => (status.term, status.last_index),
            _ => (cluster.servers[at].disk.contents().0.hard_state.term, 0),
        });
        self.storage.replaced_at = ends.max();
        cluster.trace.storage_fault(at, what);
        cluster.mount(at, disk, counts);
    }

    pub(super) fn crash_for(&mut self, cluster: &mut Cluster, at: usize, down_us: u64) {
        self.troubles.down_us[at] = down_us;
        cluster.crash(self, at);
    }

    /// Keeps a server down until [`resume`](Scenario::resume).
    fn stop(&mut self, cluster: &mut Cluster, at: usize) {
        self.storage.stopped |= 1 << at;
        cluster.crash(self, at);
    }

    fn resume(&mut self, cluster: &mut Cluster, at: usize) {
        self.storage.stopped &= !(1 << at);
        self.boot(cluster, at);
    }

    fn run_timeouts(&mut self, cluster: &mut Cluster, count: u64) {
        let until_us = cluster.now_us + count * 1000 * self.plan.setup.election_ms.1;
        cluster.run(self, until_us, u64::MAX);
    }

    /// Runs until a goal is reached. Returns false after a violation.
    pub(super) fn run_until(
        &mut self,
        cluster: &mut Cluster,
        goal: &str,
        is_reached: impl Fn(&Scenario, &Cluster) -> bool,
    ) -> bool {
        let bound_us = cluster.now_us + self.recovery_us(cluster);
        while cluster.violation.is_none() && !is_reached(self, cluster) {
            cluster.run(self, cluster.now_us + super::recovery::LOOK_US, u64::MAX);
            cluster.check(liveness::require(cluster.now_us < bound_us, || {
                format!("this never happens: {goal}")
            }));
        }
        cluster.violation.is_none()
    }
}

/// Whether a server has stored the cluster's ID and a record of the storage of `other`.
fn has_record(cluster: &Cluster, at: usize, other: usize) -> bool {
    let stored = cluster.servers[at].identity.stored;
    stored.has_cluster_id && stored.recorded >> other & 1 == 1
}

#[cfg(test)]
mod tests;
