//! What a server wants done: one batch at a time, in a fixed order.

use crate::Index;
use crate::entry::{Entry, HardState, Snapshot};
use crate::message::Envelope;

/// A message for the host to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    /// Sender, receiver and content.
    pub envelope: Envelope,
    /// The request ID. For a request, pass it to [`Raft::undelivered`](crate::Raft::undelivered) if
    /// the message is lost. For a reply, it is the ID that the host passed in with the request, so
    /// that an RPC transport can find the waiting caller.
    pub ticket: u64,
}

/// One batch of work. The host does it in the order of the fields and then calls
/// [`Raft::work_done`](crate::Raft::work_done). The host takes committed entries separately, with
/// [`Raft::next_apply`](crate::Raft::next_apply), whenever the state machine is free.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Work {
    /// A leader's AppendEntries and InstallSnapshot. MAY leave BEFORE `persist`
    /// is durable: the leader counts itself only AFTER its own write is done
    /// (thesis §10.2.1), and its term was durable before it asked for votes.
    pub send_early: Vec<Outgoing>,
    /// MUST be durable BEFORE anything in `send` leaves, and BEFORE `work_done`.
    pub persist: Option<Persist>,
    /// Vote requests and all replies. MUST NOT leave before `persist` is durable (Figure 2:
    /// "updated on stable storage before responding to RPCs").
    pub send: Vec<Outgoing>,
}

/// The changes to make durable, as one atomic unit. Apply `snapshot` first, then `log`. A storage
/// that keeps a commit index also writes the one from [`Raft::status`](crate::Raft::status).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Persist {
    /// The current term and vote.
    pub hard_state: HardState,
    /// A new snapshot: it replaces the former one, and every entry up to and
    /// including `snapshot.index` is dropped.
    pub snapshot: Option<Snapshot>,
    /// What changed in the log after the snapshot.
    pub log: Option<LogDelta>,
}

/// A change of the log: truncate it from index `from` on, then append `entries`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDelta {
    /// Index of the first of `entries`. Existing entries from this index on are removed.
    pub from: Index,
    /// The new tail, possibly empty.
    pub entries: Vec<Entry>,
}

/// What the state machine is to do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Replace the whole state by this snapshot.
    Snapshot(Snapshot),
    /// Apply these committed entries, in order; no-ops only move the index.
    Entries {
        /// Index of the first.
        first_index: Index,
        /// At least one, contiguous.
        entries: Vec<Entry>,
    },
}
