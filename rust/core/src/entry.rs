//! Log entries, and what a server must find again after a crash.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::membership::{Change, Membership};
use crate::{Index, NodeId, Term};

/// What an entry holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payload {
    /// A command for the state machine, opaque to Raft.
    Command(Bytes),
    /// The entry with which a leader of the service profile opens its term, so
    /// that older entries commit (§8). The state machine never sees it.
    Noop,
    /// A change of the membership (§6). The host answers it with
    /// [`Raft::apply_change`](crate::Raft::apply_change) when it applies the entry.
    Change(Arc<Change>),
}

impl Payload {
    /// Bytes this payload counts for in a message or batch limit. The constant
    /// covers what an entry costs in memory, so that very many empty entries
    /// are bounded too.
    pub fn cost(&self) -> usize {
        match self {
            Payload::Command(bytes) => 32 + bytes.len(),
            Payload::Noop => 32,
            Payload::Change(change) => 32 + 16 * change.steps.len() + change.context.len(),
        }
    }
}

/// One log entry. Its index is implied by where it stands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader created it.
    pub term: Term,
    /// What it holds.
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

/// Figure 2, *Persistent state on all servers*, less the log. Written as one
/// unit: a term without its vote can vote twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HardState {
    /// Latest term this server has seen.
    pub term: Term,
    /// The candidate that received this server's vote in `term`.
    pub voted_for: Option<NodeId>,
}

/// What storage gives back at start. The default is a server that never ran.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// Term and vote.
    pub hard_state: HardState,
    /// The latest snapshot, if one was ever taken or installed.
    pub snapshot: Option<Snapshot>,
    /// The log after the snapshot: the first entry has index `snapshot.index + 1`, or 1.
    pub entries: Vec<Entry>,
    /// An index that was committed; 0 if storage does not keep one. No server needs it to
    /// be safe. Where members change, storage should keep it: the log alone does not tell
    /// that the last change is committed, and a server that restarts after it might wait
    /// for votes of servers that have left. A server [with an identity](crate::Raft::with_identity)
    /// stores that itself, and needs none.
    pub commit_index: Index,
}
