//! A machine: a server's process and the disk that is mounted in it.

use std::collections::BTreeMap;

use pontoon_core::{
    Change, Config, Entry, HardState, Index, Label, LogDelta, Outgoing, Payload, Persist, Raft, Snapshot,
};

use crate::cluster::Contents;

#[derive(Clone, Default)]
pub(super) struct Disk {
    /// The cluster that the disk really belongs to.
    pub(super) cluster: usize,
    pub(super) contents: Contents,
    /// `None` for a storage that keeps none.
    pub(super) commit_index: Option<Index>,
    /// It was bootstrapped with the present members instead of the initial ones (rule 77).
    pub(super) has_later_members: bool,
}

impl Disk {
    /// An empty disk, or one whose first entry names the initial members.
    pub(super) fn new(cluster: usize, first: Option<Change>, keeps_commit: bool) -> Disk {
        let mut contents = Contents::default();
        if let Some(change) = first {
            let entries = vec![Entry {
                term: 1,
                payload: Payload::Change(change.into()),
            }];
            contents.apply(Persist {
                hard_state: HardState {
                    term: 1,
                    voted_for: None,
                },
                snapshot: None,
                log: Some(LogDelta { from: 1, entries }),
            });
        }
        Disk {
            cluster,
            contents,
            commit_index: keeps_commit.then_some(0),
            has_later_members: false,
        }
    }

    fn write(&mut self, (persist, commit_index): (Persist, Index)) {
        self.contents.apply(persist);
        self.commit_index = self.commit_index.and(Some(commit_index));
    }
}

/// Messages, each with its label.
type Labelled = Vec<(Outgoing, Label)>;

#[derive(Default)]
pub(super) struct Machine {
    pub(super) disk: Disk,
    pub(super) raft: Option<Raft>,
    pub(super) incarnation: u32,
    /// False for a version without identities.
    pub(super) has_identity: bool,
    pub(super) is_isolated: bool,
    pub(super) is_paused: bool,
    /// Its log contradicts its leader's, so a panic is the right outcome.
    pub(super) must_stop: bool,
    /// Its disk was rolled back, so it may contradict the cluster's history.
    pub(super) is_rolled_back: bool,
    /// Its disk lost acknowledged entries, which its leader may report.
    pub(super) has_lost_entries: bool,
    /// It has no identity and its cluster has an ID, so it gets messages that it cannot read.
    pub(super) is_excluded: bool,
    /// The batch that is being written with its commit index, and the messages that wait for it.
    pub(super) batch: Option<(Option<(Persist, Index)>, Labelled)>,
    /// The sender of each open request, by request ID.
    pub(super) requests: BTreeMap<u64, (usize, u32)>,
    /// For each open read, what was committed when it began.
    pub(super) reads: BTreeMap<u64, Index>,
    /// The state machine: a hash over the applied entries.
    pub(super) state: u64,
}

impl Machine {
    pub(super) fn state_of(snapshot: &Snapshot) -> u64 {
        u64::from_le_bytes(snapshot.data[..].try_into().expect("a state has eight bytes"))
    }

    pub(super) fn start(&mut self, config: Config, storage_id: u64, now_ms: u64) {
        let mut restored = self.disk.contents.restore();
        restored.commit_index = self.disk.commit_index.unwrap_or(0);
        self.state = restored.snapshot.as_ref().map_or(0, Machine::state_of);
        self.incarnation += 1;
        let raft = match self.has_identity {
            true => Raft::with_identity(config, restored, storage_id, now_ms),
            false => Raft::new(config, restored, now_ms),
        };
        self.raft = Some(raft.expect("a server starts on a disk with its own ID"));
    }

    /// Stops the process. The batch in progress `is_written` or is lost.
    pub(super) fn crash(&mut self, is_written: bool) {
        if let Some((Some(persist), _)) = self.batch.take().filter(|_| is_written) {
            self.disk.write(persist);
        }
        self.raft = None;
        self.requests.clear();
        self.reads.clear();
    }

    /// Makes the batch in progress durable, and returns the messages that waited for it.
    pub(super) fn finish_batch(&mut self, now_ms: u64) -> Labelled {
        let Some((persist, messages)) = self.batch.take() else {
            return Vec::new();
        };
        persist.into_iter().for_each(|persist| self.disk.write(persist));
        self.raft.as_mut().expect("it runs").work_done(now_ms);
        messages
    }
}
