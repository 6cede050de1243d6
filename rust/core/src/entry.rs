//! Log entries, and what a server must find again after a crash.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::membership::{Change, Membership};
use crate::{Index, NodeId, Term};

/// The content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payload {
    /// A command for the state machine, opaque to Raft.
    Command(Bytes),
    /// The no-op entry that a new leader of the service profile appends, so that entries of older
    /// terms commit (§8). It has nothing for the state machine to apply.
    Noop,
    /// A membership change (§6). The host calls [`Raft::apply_change`](crate::Raft::apply_change)
    /// when it applies the entry.
    Change(Arc<Change>),
}

impl Payload {
    /// The size of this payload for message and batch limits, in bytes. It includes 32 bytes for
    /// the entry's memory overhead, so that the limits also bound the number of empty entries.
    pub fn cost(&self) -> usize {
        match self {
            Payload::Command(bytes) => 32 + bytes.len(),
            Payload::Noop => 32,
            Payload::Change(change) => 32 + 16 * change.steps.len() + change.context.len(),
        }
    }
}

/// One log entry. Its position in the log determines its index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader created it.
    pub term: Term,
    /// The entry's content.
    pub payload: Payload,
}

impl Entry {
    /// Whether it changes the membership.
    pub(crate) fn is_change(&self) -> bool {
        matches!(self.payload, Payload::Change(_))
    }
}

/// A snapshot of the service's state (§7).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// Last index that the snapshot replaces (lastIncludedIndex).
    pub index: Index,
    /// Term of that entry (lastIncludedTerm).
    pub term: Term,
    /// The membership as of that entry; `None` in the lab profile, where it never changes.
    pub members: Option<Box<Membership>>,
    /// The service's bytes, exactly as it gave them. With
    /// [`Config::snapshots_by_reference`](crate::Config::snapshots_by_reference) they only
    /// say where the host finds the state.
    pub data: Bytes,
}

/// Figure 2, *Persistent state on all servers*, without the log. Write it atomically: a server that
/// stores a term without its vote can vote twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HardState {
    /// Latest term this server has seen.
    pub term: Term,
    /// The candidate that received this server's vote in `term`.
    pub voted_for: Option<NodeId>,
}

/// The persistent state that a server starts from. The default is a server that has never run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// Term and vote.
    pub hard_state: HardState,
    /// The latest snapshot, if one was ever taken or installed.
    pub snapshot: Option<Snapshot>,
    /// The log after the snapshot: the first entry has index `snapshot.index + 1`, or 1.
    pub entries: Vec<Entry>,
    /// An index that is known to be committed, or 0 if storage does not keep one. Safety does not
    /// depend on it. Storage should keep it if the membership can change: the log alone does not
    /// show that the last change is committed, so a restarted server might wait for votes from
    /// removed servers. A server [with an identity](crate::Raft::with_identity) stores that
    /// information itself, and does not need this field.
    pub commit_index: Index,
}
