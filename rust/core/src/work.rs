//! What a server wants done: one batch at a time, in a fixed order.

use crate::Index;
use crate::entry::{Entry, HardState, Snapshot};
use crate::message::Envelope;

/// A message for the caller to send to another server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    /// The message with its sender and receiver.
    pub envelope: Envelope,
    /// The request ID. For a request, pass it to [`Raft::undelivered`](crate::Raft::undelivered) if
    /// the message is lost. For a reply, it is the ID that the application passed in with the
    /// request, so that an RPC transport can find the waiting caller.
    pub ticket: u64,
}

/// A batch of messages to send and state to store. Process it in the order of the fields, and then
/// call [`Raft::work_done`](crate::Raft::work_done). Committed entries are not part of it: take
/// them with [`Raft::next_apply`](crate::Raft::next_apply) whenever the state machine is free.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Work {
    /// A leader's AppendEntries and InstallSnapshot requests, which MAY be sent BEFORE `persist` is
    /// durable (thesis §10.2.1). That is safe because the leader's term is already durable, and it
    /// counts itself toward a majority only AFTER its own write is done.
    pub send_early: Vec<Outgoing>,
    /// The changes to the persistent state, if any. They MUST be durable BEFORE any message in
    /// `send` is sent, and BEFORE `work_done` is called.
    pub persist: Option<Persist>,
    /// All other messages, such as vote requests and replies. They MUST NOT be sent before `persist` is
    /// durable (Figure 2: "updated on stable storage before responding to RPCs").
    pub send: Vec<Outgoing>,
}

/// The changes to a server's persistent state that must be made durable in one atomic write. Apply the
/// field `snapshot` before the field `log`.
///
/// The commit index is not included. If the storage saves it too, read it from
/// [`Raft::status`](crate::Raft::status).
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
    /// The entries to append. There are none if the log is only truncated.
    pub entries: Vec<Entry>,
}

/// What the state machine is to do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Replace the whole state by this snapshot.
    Snapshot(Snapshot),
    /// Apply these committed entries in order. A no-op entry only advances the applied index.
    Entries {
        /// Log index of the first of `entries`.
        first_index: Index,
        /// One or more consecutive entries.
        entries: Vec<Entry>,
    },
}
