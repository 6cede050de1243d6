//! Mistakes of a host that starts a server. Each is tried on a copy of the server's disk, so the run goes on unchanged.

use pontoon_core::{Bytes, Config, NodeId, Payload, Raft};
use pontoon_testhost::apply;

use crate::cluster::{Cluster, IDENTITY};
use crate::invariant::{liveness, name};
use crate::scenario::Scenario;

impl Scenario {
    pub(super) fn try_host_mistakes(&mut self, cluster: &mut Cluster, at: usize) {
        self.change_voters(cluster, at);
        self.ignore_changes(cluster, at);
    }

    /// A server that has the cluster's ID, and no snapshot, must not start with other initial voters. If it starts
    /// with none, it must not store that membership (rule 106).
    fn change_voters(&mut self, cluster: &mut Cluster, at: usize) {
        let (disk, mut config) = (cluster.servers[at].disk.contents(), self.plan.setup.config(at, 0));
        if cluster.servers[at].identity.stored.has_cluster_id && disk.base() == 0 && !config.voters.is_empty() {
            config.voters.push(99);
            let started = disk.start(config.clone(), Some(1), 0);
            config.voters.clear();
            let is_forgotten = disk.start(config, Some(1), 0).is_ok_and(snapshots_without_voters);
            cluster.trace.storage_fault(at, "is given other voters");
            cluster.check(IDENTITY.require(started.is_err(), || format!("{} starts with other voters", name(at))));
            cluster.trace.storage_fault(at, "is given no voters");
            cluster.check(IDENTITY.require(!is_forgotten, || {
                format!("{} stores a snapshot without voters", name(at))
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

/// Whether a server accepts a snapshot of its committed entries although it knows no voters.
fn snapshots_without_voters(mut raft: Raft) -> bool {
    apply(&mut raft, 0, true);
    let taken = raft.snapshot(0, raft.status().delivered_index, Bytes::default());
    taken.is_ok() && raft.status().snapshot_index > 0 && raft.members().voters.is_empty()
}
