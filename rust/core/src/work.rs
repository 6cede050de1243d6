//! What a server wants done: one batch at a time, in a fixed order.

use crate::entry::{Entry, HardState, Snapshot};
use crate::message::Envelope;
use crate::{Index, Term};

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
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Persist {
    /// The current term and vote.
    pub hard_state: HardState,
    /// A new snapshot: it replaces the former one, and every entry up to and
    /// including `snapshot.index` is dropped.
    pub snapshot: Option<Snapshot>,
    /// What changed in the log after the snapshot.
    pub log: Option<LogDelta>,
    /// The commit index that belongs to this change, for [`Restored::commit_index`](crate::Restored::commit_index).
    pub commit_index: Index,
    /// Where the server's log ended before this change. A storage that has another log is shared with a second
    /// server, or has changed since this server's state was loaded. It is `None` in a change that no server made.
    pub follows: Option<LogEnd>,
}

/// A fingerprint of the index and the term of a log's last entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogEnd(u32);

impl LogEnd {
    /// Set in every fingerprint, so that none is 0 or 1.
    const MARK: u32 = 1 << 31;

    /// The fingerprint of a log that ends with this entry or snapshot. An empty log has index 0.
    #[must_use]
    pub fn new(index: Index, term: Term) -> LogEnd {
        // The placeholder in an empty log has term 1. Logs of one term differ unless they are 2^31 entries apart.
        let spread = term.max(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        LogEnd(index.wrapping_add(spread) as u32 | LogEnd::MARK)
    }

    /// The fingerprint as a number, which is at least 2^31.
    #[must_use]
    pub fn to_number(self) -> u32 {
        self.0
    }

    /// The inverse of [`to_number`](LogEnd::to_number). It is `None` for any other number.
    #[must_use]
    pub fn from_number(number: u32) -> Option<LogEnd> {
        (number >= LogEnd::MARK).then_some(LogEnd(number))
    }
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
