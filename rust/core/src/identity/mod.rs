//! Which cluster a storage belongs to, and which storage each server has.
//!
//! Raft assumes that a server keeps its storage. A server that lost it has forgotten its
//! votes and entries, and a server on another cluster's storage has entries with the right
//! numbers and the wrong content. Three pieces of state detect both cases:
//!
//! - a random storage ID, drawn when the storage is first used;
//! - a random cluster ID, drawn by the first leader;
//! - the [`Roster`], which maps each server to its storage ID.
//!
//! None of this is in the replicated log, so it uses no index and servers without identity
//! never receive it. It travels in a [`Label`] beside each message, and `stored` puts it
//! into the local copy of the log. `raft/labels.rs` decides which messages are accepted, and
//! `raft/trust.rs` which servers count.

mod bytes;
mod report;
mod roster;
mod state;
pub(crate) mod stored;
mod terms;

pub use report::{Conflict, IdentityStatus};
pub(crate) use roster::{Record, Roster};
pub(crate) use state::{Identified, is_recent};
pub(crate) use terms::Terms;

use crate::entry::{Payload, Restored};
use crate::{Change, Config, Index, NodeId, Standing, digest};

/// What a message says about the identity of its sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Label {
    /// The sender has no identity, or is replying to a server that has none.
    Absent,
    /// The sender has an identity, and does not know yet whether the receiver can read it.
    /// Encode this so that a server without identity reads it as [`Label::Absent`].
    Withheld,
    /// The sender's identity.
    Present(Credentials),
}

/// A server's identity as other servers see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credentials {
    pub(crate) identity: Identity,
    /// Digest of the sender's roster.
    pub(crate) digest: u64,
    /// The sender's roster, unless the receiver has reported the same digest.
    pub(crate) roster: Option<Roster>,
    /// Only in storage: the index of the last committed membership change (rule 75).
    pub(crate) commit: Index,
    /// Only in storage and with a snapshot: the terms of the compacted entries.
    pub(crate) terms: Terms,
}

/// The identity of one storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) storage: u64,
    /// Digest of the initial configuration; 0 if it is unknown. Initial members write the
    /// first entry themselves, so its index and term do not prove that they agree on it.
    pub(crate) origin: u64,
    pub(crate) cluster: Option<Cluster>,
    /// The storage started empty and has not joined a cluster since.
    pub(crate) is_blank: bool,
}

/// A cluster's ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cluster {
    pub(crate) id: u64,
    /// Every later leader has this ID. Until then a later leader may replace it.
    pub(crate) is_final: bool,
    /// The cluster had a log before it had an ID.
    pub(crate) is_upgraded: bool,
}

impl Identity {
    /// The identity of a storage that has none yet.
    pub(crate) fn new(storage: u64, config: &Config, restored: &Restored) -> Identity {
        let own_entries = usize::from(initial_change(restored).is_some());
        Identity {
            storage,
            origin: origin(config, restored),
            cluster: None,
            is_blank: restored.snapshot.is_none() && restored.entries.len() == own_entries,
        }
    }

    pub(crate) fn cluster_id(&self) -> Option<u64> {
        self.cluster.map(|cluster| cluster.id)
    }

    pub(crate) fn is_final(&self) -> bool {
        self.cluster.is_some_and(|cluster| cluster.is_final)
    }

    pub(crate) fn is_same_cluster(&self, other: &Identity) -> bool {
        self.cluster.is_some() && self.cluster_id() == other.cluster_id()
    }

    /// Whether the two storages were bootstrapped with different members, and have not joined
    /// one cluster since.
    pub(crate) fn has_other_origin(&self, other: &Identity) -> bool {
        self.origin != 0 && other.origin != 0 && self.origin != other.origin && !self.is_same_cluster(other)
    }

    /// Whether two storages cannot belong to one cluster (rule 65). `own_record` is what the
    /// other server's roster says about this one, and `other_record` is the reverse.
    pub(crate) fn is_foreign(
        &self,
        other: &Identity,
        own_record: Option<Record>,
        other_record: Option<Record>,
    ) -> bool {
        let is_replacement =
            self.takes_as_replacement(other, other_record) || other.takes_as_replacement(self, own_record);
        let is_excluded = self.excludes(other, other_record) || other.excludes(self, own_record);
        self.has_other_origin(other) && !is_replacement || is_excluded
    }

    /// Whether `other` replaces a storage that this cluster has on `record`. It may have been
    /// bootstrapped with later members than the initial ones (rule 77).
    fn takes_as_replacement(&self, other: &Identity, record: Option<Record>) -> bool {
        self.is_final() && other.is_blank && record.is_some()
    }

    /// A cluster finalizes its ID when all members that predate it have stored it. A log without
    /// that ID therefore has a history of its own, unless it has followed the cluster unlabelled,
    /// or it is the storage on `record` in a delayed message.
    fn excludes(&self, other: &Identity, record: Option<Record>) -> bool {
        let is_member = record == Some(Record::Unlabelled) || record == Some(Record::Storage(other.storage));
        let has_own_history = other.has_unlabelled_history() && !is_member;
        self.is_final() && !self.is_same_cluster(other) && (other.is_final() || has_own_history)
    }

    /// Whether the log may hold entries that were committed without a cluster ID.
    pub(crate) fn has_unlabelled_history(&self) -> bool {
        self.cluster.map_or(!self.is_blank, |cluster| cluster.is_upgraded)
    }
}

/// The first entry, if it names the initial members.
fn initial_change(restored: &Restored) -> Option<&Change> {
    match (&restored.snapshot, &restored.entries.first()?.payload) {
        (None, Payload::Change(change)) => Some(change),
        _ => None,
    }
}

/// The digest of the initial configuration; 0 if this server does not have it. Addresses
/// are not part of it, because later entries can correct them.
pub(crate) fn origin(config: &Config, restored: &Restored) -> u64 {
    let mut steps: Vec<(NodeId, Standing)> = match initial_change(restored) {
        Some(change) if config.voters.is_empty() => change.steps.clone(),
        _ => config.voters.iter().map(|id| (*id, Standing::Voter)).collect(),
    };
    steps.sort_unstable_by_key(|(id, _)| *id);
    match steps.is_empty() {
        true => 0,
        false => digest(0, &Change::new(steps).to_bytes()).max(1),
    }
}

impl Restored {
    /// The server whose identity this storage holds, if it holds one.
    pub fn owner(&self) -> Option<NodeId> {
        stored::latest(&self.entries).map(|stamp| stamp.server)
    }
}
