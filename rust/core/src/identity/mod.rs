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

pub use report::{Conflict, IdentityStatus};
pub(crate) use roster::{Record, Roster};
pub(crate) use state::{Identified, is_recent};

use crate::entry::{Payload, Restored};
use crate::{Change, Config, NodeId, Standing, digest};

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

    /// Whether two storages cannot belong to one cluster (rule 65). `own_record` is what the
    /// other server's roster says about this one, and `other_record` is the reverse.
    ///
    /// A cluster finalizes its ID when all members that predate it have stored it. A log without
    /// that ID therefore has a history of its own, unless it has followed the cluster unlabelled.
    pub(crate) fn is_foreign(
        &self,
        other: &Identity,
        own_record: Option<Record>,
        other_record: Option<Record>,
    ) -> bool {
        if self.origin != 0 && other.origin != 0 && self.origin != other.origin {
            return true;
        }
        let excludes = |cluster: &Identity, storage: &Identity, record| {
            let has_own_history = storage.has_unlabelled_history() && record != Some(Record::Unlabelled);
            cluster.is_final() && (storage.is_final() || has_own_history)
        };
        !self.is_same_cluster(other) && (excludes(self, other, other_record) || excludes(other, self, own_record))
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
