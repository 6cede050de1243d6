//! Log entries, and what a server must find again after a crash.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::membership::{Change, Membership, Standing};
use crate::{Index, NodeId, Term};

/// The content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payload {
    /// A command for the state machine, opaque to Raft.
    Command(Bytes),
    /// The no-op entry that a new leader appends with
    /// [`Profile::Service`](crate::Profile::Service), so that entries of older terms commit (§8).
    /// It has nothing for the state machine to apply.
    Noop,
    /// A membership change (§6). It takes effect when [`Raft::next_apply`](crate::Raft::next_apply) returns it.
    Change(Arc<Change>),
}

impl Payload {
    /// The number of bytes that this payload counts for in the size limits of messages and batches:
    /// its content, plus 32 bytes of overhead. Because of the overhead, even empty entries use up a
    /// limit.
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
    /// Whether this entry, as the first of a log, gives the cluster its initial voters.
    pub(crate) fn names_voters(&self) -> bool {
        let is_voter = |(_, standing): &(NodeId, Standing)| *standing == Standing::Voter;
        matches!(&self.payload, Payload::Change(change) if change.steps.iter().any(is_voter))
    }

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
    /// Term of the last entry that the snapshot replaces (lastIncludedTerm).
    pub term: Term,
    /// The cluster's membership as of `index`. It is `None` with
    /// [`Profile::Lab`](crate::Profile::Lab), where the membership never changes.
    pub members: Option<Box<Membership>>,
    /// The state machine's serialized state. With
    /// [`Config::snapshots_by_reference`](crate::Config::snapshots_by_reference) it is only a
    /// reference, such as a file name, with which the application finds that state.
    pub data: Bytes,
}

/// The persistent state other than the log: currentTerm and votedFor (Figure 2). Store both fields
/// in one atomic write. If a crash kept the term but lost the vote, the server could vote twice in
/// that term.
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
    /// The stored term and vote.
    pub hard_state: HardState,
    /// The latest snapshot, if one was ever taken or installed. After
    /// [`Raft::restore`](crate::Raft::restore), it is the first thing that the state machine is given.
    pub snapshot: Option<Snapshot>,
    /// The log after the snapshot. Its first entry has index `snapshot.index + 1`, or index 1 if
    /// there is no snapshot.
    pub entries: Vec<Entry>,
    /// The stored commit index, or 0 if storage does not keep it. Safety does not depend on it.
    ///
    /// Store it if the membership can change. A change takes effect only once it is known to be
    /// committed. Without this index, a restarted server may therefore fall back to an older
    /// membership, and wait for votes from servers that were removed.
    ///
    /// A server with an [identity](crate::Config::without_identity) does not need it,
    /// because it records the last committed change in its log.
    pub commit_index: Index,
}
