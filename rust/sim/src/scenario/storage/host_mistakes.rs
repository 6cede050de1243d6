//! Mistakes of a host that runs a server. Each is tried on a copy of the server or its disk, so the run goes on unchanged.

use pontoon_core::{
    AppendEntries, Bytes, Change, Config, Entry, Envelope, Label, Message, NodeId, Payload, Raft, Restored, Standing,
};
use pontoon_testhost::{Disk, apply};

use crate::cluster::{Cluster, IDENTITY};
use crate::invariant::{liveness, name};
use crate::scenario::Scenario;

impl Scenario {
    pub(super) fn try_host_mistakes(&mut self, cluster: &mut Cluster, at: usize) {
        self.change_voters(cluster, at);
        self.omit_voters(cluster, at);
        self.drop_kinds(cluster, at);
        self.recover_under_old_id(cluster, at);
        self.ignore_changes(cluster, at);
        (0..cluster.servers.len()).for_each(|at| remove_voter_in_silence(cluster, at));
        (0..cluster.servers.len()).for_each(|at| remove_voter_after_election(cluster, at));
        (0..cluster.servers.len()).for_each(|at| add_unknown_voter(cluster, at));
    }

    /// A server that has the cluster's ID, and no snapshot, must not start with other initial voters (rule 106).
    fn change_voters(&mut self, cluster: &mut Cluster, at: usize) {
        let (disk, mut config) = (cluster.servers[at].disk.contents(), self.plan.setup.config(at, 0));
        if cluster.servers[at].identity.stored.has_cluster_id && disk.base() == 0 && !config.voters.is_empty() {
            config.voters.push(99);
            let started = disk.start(config, Some(1), 0);
            cluster.trace.storage_fault(at, "is given other voters");
            cluster.check(IDENTITY.require(started.is_err(), || format!("{} starts with other voters", name(at))));
        }
    }

    /// A server that is given no voters must neither start on a log that names none, nor receive one. Without an
    /// identity it may, but must not store that membership (rule 106).
    fn omit_voters(&mut self, cluster: &mut Cluster, at: usize) {
        let (plain, mut config) = (cluster.servers[at].disk.plain(), self.plan.setup.config(at, 0));
        if plain.snapshot.is_some() || plain.entries.is_empty() || config.voters.is_empty() {
            return;
        }
        config.voters.clear();
        let entries = plain.entries.clone();
        let start = |stored, storage_id| Disk(stored).start(config.clone(), storage_id, 0);
        let restarts = start(plain.clone(), Some(1)).is_ok();
        let joins = start(Restored::default(), Some(1)).is_ok_and(|raft| accepts_log(raft, config.id, entries));
        let snapshots = start(plain, None).is_ok_and(snapshots_without_voters);
        cluster.trace.storage_fault(at, "is given no voters");
        cluster.check(IDENTITY.require(!(restarts || joins || snapshots), || {
            format!(
                "{} has no voters, and restarts: {restarts}, joins: {joins}, snapshots: {snapshots}",
                name(at)
            )
        }));
    }

    /// A server must not start if its storage returns the identity as a command (rule 108).
    fn drop_kinds(&mut self, cluster: &mut Cluster, at: usize) {
        let mut stored = cluster.servers[at].disk.contents().0.clone();
        if stored.owner().is_none() {
            return;
        }
        for entry in &mut stored.entries {
            if let Payload::Change(change) = &entry.payload {
                entry.payload = Payload::Command(change.to_bytes().into());
            }
        }
        let started = Disk(stored).start(self.plan.setup.config(at, 0), Some(1), 0);
        cluster.trace.storage_fault(at, "loses the kinds of its entries");
        cluster.check(IDENTITY.require(started.is_err(), || {
            format!("{} takes its identity for a command", name(at))
        }));
    }

    /// A recovered cluster must not keep its ID (rule 109).
    fn recover_under_old_id(&mut self, cluster: &mut Cluster, at: usize) {
        let disk = cluster.servers[at].disk.contents();
        if let Ok(mut raft) = disk.start(self.plan.setup.config(at, 0), Some(1), 0)
            && let Some(id) = raft.take_identity_status().and_then(|status| status.cluster)
        {
            let result = raft.recover(0, id);
            cluster.trace.storage_fault(at, "is given the old ID for a recovery");
            cluster.check(IDENTITY.require(result.is_err(), || {
                format!("{} is recovered under the old ID", name(at))
            }));
        }
    }

    /// A server must not start on another server's directory (rule 64).
    pub(super) fn swap_directories(&mut self, cluster: &mut Cluster, at: usize) {
        let other = cluster.servers[(at + 1) % cluster.servers.len()].disk.contents();
        if other.0.owner().is_some_and(|owner| owner != at as NodeId + 1) {
            let started = other.start(self.plan.setup.config(at, 0), Some(1), 0);
            cluster.trace.storage_fault(at, "is given the next server's directory");
            cluster.check(IDENTITY.require(started.is_err(), || {
                format!("{} starts on another server's directory", name(at))
            }));
        }
    }

    /// A host that never decides on a membership change must get all committed entries (rule 107).
    fn ignore_changes(&mut self, cluster: &mut Cluster, at: usize) {
        let config = Config {
            incarnation: Some(1),
            ..self.plan.setup.config(at, 0)
        };
        let Ok(mut raft) = Raft::restore(config, cluster.servers[at].disk.contents().0.clone(), 0) else {
            return;
        };
        while raft.next_apply(usize::MAX).is_some() {}
        let (status, disk) = (raft.status(), cluster.servers[at].disk.plain());
        let count = status.commit_index - status.snapshot_index;
        let mut committed = disk.entries.iter().take(count as usize);
        if committed.any(|entry| matches!(entry.payload, Payload::Change(_))) {
            cluster.trace.storage_fault(at, "has a host that ignores changes");
        }
        cluster.check(liveness::require(status.delivered_index == status.commit_index, || {
            format!("{} stalls at the change in entry {}", name(at), status.delivered_index)
        }));
    }
}

/// A leader whose followers have all been silent for an hour must not remove one of three or more voters (rule 78).
fn remove_voter_in_silence(cluster: &mut Cluster, at: usize) {
    let server = &cluster.servers[at];
    let Some(raft) = server.raft.as_ref().filter(|_| server.identity.is_enabled) else {
        return;
    };
    let voters = &raft.members().voters;
    let mut followers = raft.peers().into_iter().map(|peer| peer.id);
    let Some(removed) = followers.find(|id| voters.len() >= 3 && voters.contains(id)) else {
        return;
    };
    let removal = Change::new(vec![(removed, Standing::Removed)]);
    let later_ms = raft.deadline_ms() + 3_600_000;
    if raft.clone().force_change(later_ms, removal.clone(), false).is_ok() {
        let result = raft.clone().propose_change(later_ms, removal, false);
        cluster
            .trace
            .storage_fault(at, "is asked for a removal while the voters are down");
        cluster.check(liveness::require(result.is_err(), || {
            format!("{} accepts a change that leaves no running majority", name(at))
        }));
    }
}

/// A leader must not remove a voter if half of the others have not replied to it, however new it is (rule 78).
fn remove_voter_after_election(cluster: &mut Cluster, at: usize) {
    let server = &cluster.servers[at];
    let Some(raft) = server.raft.as_ref().filter(|_| server.identity.is_enabled) else {
        return;
    };
    // A server stores a term before it replies in it, and only another disk can have lost that term.
    let is_unheard = |id: NodeId| {
        cluster.servers.get(id as usize - 1).is_some_and(|voter| {
            voter.identity.sender.storage == 0 && voter.disk.contents().0.hard_state.term < raft.status().term
        })
    };
    let voters = &raft.members().voters;
    let followers = raft.peers().into_iter().map(|peer| peer.id);
    let (unheard, others): (Vec<_>, Vec<_>) = followers
        .filter(|id| voters.contains(id))
        .partition(|id| is_unheard(*id));
    let Some(&removed) = others.first().filter(|_| 2 * unheard.len() >= voters.len() - 1) else {
        return;
    };
    let removal = Change::new(vec![(removed, Standing::Removed)]);
    // The core's clock never goes back, so 0 is the time of its latest input.
    if raft.clone().force_change(0, removal.clone(), false).is_ok() {
        let result = raft.clone().propose_change(0, removal, false);
        cluster
            .trace
            .storage_fault(at, "is asked for a removal before the voters have replied");
        cluster.check(liveness::require(result.is_err(), || {
            format!("{} accepts a change that needs voters that have not replied", name(at))
        }));
    }
}

/// A leader must not make a server a voter before that server's first start (rule 110).
fn add_unknown_voter(cluster: &mut Cluster, at: usize) {
    let server = &cluster.servers[at];
    let Some(raft) = server.raft.as_ref().filter(|_| server.identity.is_enabled) else {
        return;
    };
    let addition = Change::new(vec![(99, Standing::Voter)]);
    if raft.clone().force_change(0, addition.clone(), false).is_ok() {
        let result = raft.clone().propose_change(0, addition, false);
        cluster
            .trace
            .storage_fault(at, "is asked to add a voter that has never run");
        cluster.check(IDENTITY.require(result.is_err(), || {
            format!("{} adds a voter whose storage is not on record", name(at))
        }));
    }
}

/// Whether a server accepts a snapshot of its committed entries although it knows no voters.
fn snapshots_without_voters(mut raft: Raft) -> bool {
    apply(&mut raft, 0, true);
    let taken = raft.snapshot(0, raft.status().delivered_index, Bytes::default());
    taken.is_ok() && raft.status().snapshot_index > 0 && raft.members().voters.is_empty()
}

/// Whether server `id` accepts a leader's request that has a whole log.
fn accepts_log(mut raft: Raft, id: NodeId, entries: Vec<Entry>) -> bool {
    let request = AppendEntries {
        term: entries.last().map_or(1, |entry| entry.term),
        seq: 1,
        prev_log_index: 0,
        prev_log_term: 0,
        entries,
        leader_commit: 0,
    };
    let envelope = Envelope {
        from: id + 1,
        to: id,
        message: Message::AppendEntries(request),
        label: Label::Absent,
    };
    raft.receive(0, 0, envelope).is_ok()
}
