//! What servers say to each other: the three RPCs of the paper and their
//! replies (Figure 2, Figure 13), and two of the thesis (§3.10, §6.4), as plain data.
//!
//! Every request carries `seq`/`term`, and every reply echoes them, so that a
//! reply can be matched to its request on a network that delays and reorders.

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::entry::Entry;
use crate::membership::Membership;
use crate::{Index, Label, NodeId, Term};

/// A message with its sender and receiver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// The ID of the server that sends the message.
    pub from: NodeId,
    /// The ID of the server that the message is addressed to.
    pub to: NodeId,
    /// Identifies the sender's storage and cluster. The transport delivers it with the other fields.
    #[serde(with = "marked_label")]
    pub label: Label,
    /// The request or reply.
    pub message: Message,
}

/// Serializes the label after a number that is no variant of [`Message`]. In a format without field names, an envelope
/// with a label and one without then never decode as each other, which on a stream would shift all later requests.
mod marked_label {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use crate::Label;

    const MARK: u32 = 200;

    #[derive(Deserialize)]
    #[serde(try_from = "u32")]
    struct Mark;

    impl TryFrom<u32> for Mark {
        type Error = &'static str;

        fn try_from(number: u32) -> Result<Mark, Self::Error> {
            (number == MARK)
                .then_some(Mark)
                .ok_or("the envelope has no label: upgrade its sender")
        }
    }

    pub(super) fn serialize<S: Serializer>(label: &Label, serializer: S) -> Result<S::Ok, S::Error> {
        (MARK, label).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Label, D::Error> {
        <(Mark, Label)>::deserialize(deserializer).map(|(_, label)| label)
    }
}

/// The RPCs of Raft and their replies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// A candidate requests a vote (§5.2).
    RequestVote(RequestVote),
    /// A server grants or rejects a vote (§5.2).
    RequestVoteReply(RequestVoteReply),
    /// The leader replicates entries, or sends a heartbeat (§5.3).
    AppendEntries(AppendEntries),
    /// A follower accepts or rejects entries (§5.3).
    AppendEntriesReply(AppendEntriesReply),
    /// The leader sends a chunk of its snapshot (§7).
    InstallSnapshot(InstallSnapshot),
    /// A follower reports how much of the snapshot it has (§7).
    InstallSnapshotReply(InstallSnapshotReply),
    /// The leader asks a server to start an election, to transfer leadership to it (thesis §3.10).
    TimeoutNow(TimeoutNow),
    /// A server acknowledges a `TimeoutNow` request (thesis §3.10).
    TimeoutNowReply(TimeoutNowReply),
    /// A server asks the leader for the index at which it may serve a linearizable read (thesis
    /// §6.4).
    ReadIndex(ReadIndex),
    /// The leader returns the index for a linearizable read (thesis §6.4).
    ReadIndexReply(ReadIndexReply),
}

impl Message {
    /// The sender's current term, which every message carries (§5.1). In a PreVote request it is
    /// the term in which the sender would campaign.
    pub fn term(&self) -> Term {
        match self {
            Message::RequestVote(m) => m.term,
            Message::RequestVoteReply(m) => m.term,
            Message::AppendEntries(m) => m.term,
            Message::AppendEntriesReply(m) => m.term,
            Message::InstallSnapshot(m) => m.term,
            Message::InstallSnapshotReply(m) => m.term,
            Message::TimeoutNow(m) => m.term,
            Message::TimeoutNowReply(m) => m.term,
            Message::ReadIndex(m) => m.term,
            Message::ReadIndexReply(m) => m.term,
        }
    }

    /// Whether this is a request, and not a reply.
    pub fn is_request(&self) -> bool {
        matches!(
            self,
            Message::RequestVote(_)
                | Message::AppendEntries(_)
                | Message::InstallSnapshot(_)
                | Message::TimeoutNow(_)
                | Message::ReadIndex(_)
        )
    }
}

/// The kind of election that a vote request belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ballot {
    /// An ordinary election (§5.2).
    #[default]
    Vote,
    /// A PreVote, which asks whether the server would win an election. It changes no term and no
    /// vote (thesis §9.6).
    PreVote,
    /// An election for a leadership transfer. Voters may grant their vote even if they have recent
    /// contact with the leader (thesis §3.10).
    TakeOver,
}

/// A candidate asks for a vote (Figure 2, RequestVote RPC).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVote {
    /// The candidate's term.
    pub term: Term,
    /// Index of the candidate's last log entry (§5.4.1).
    pub last_log_index: Index,
    /// Term of the candidate's last log entry (§5.4.1).
    pub last_log_term: Term,
    /// Whether this is an ordinary election, a PreVote or a leadership transfer.
    pub ballot: Ballot,
    /// The index of a committed entry at or after the sender's last membership change, or 0 if
    /// there was no change. A receiver that has this entry learns that the change is committed.
    pub known_index: Index,
    /// Term of the entry at `known_index`.
    pub known_term: Term,
}

/// The reply to [`RequestVote`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVoteReply {
    /// The voter's term.
    pub term: Term,
    /// The term of the request.
    pub request_term: Term,
    /// Whether the candidate received the vote.
    pub granted: bool,
    /// The kind of election, as in the request.
    pub ballot: Ballot,
    /// The index of a committed entry at or after the sender's last membership change, or 0 if
    /// there was no change. A receiver that has this entry learns that the change is committed.
    pub known_index: Index,
    /// Term of the entry at `known_index`.
    pub known_term: Term,
}

/// The leader replicates entries, or sends a heartbeat (Figure 2, AppendEntries RPC).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEntries {
    /// The leader's term.
    pub term: Term,
    /// The request's sequence number, unique within the leader's term. Its upper bits say whether the reply
    /// may overtake earlier ones, and with [`Config::read_lease`](crate::Config::read_lease) for how long the
    /// leader asks the follower to withhold its vote. A transport must therefore carry all of them; the highest is 0.
    pub seq: u64,
    /// Index of the entry before `entries`.
    pub prev_log_index: Index,
    /// Term of the entry before `entries`.
    pub prev_log_term: Term,
    /// Contiguous entries from `prev_log_index + 1` on; empty in a heartbeat.
    pub entries: Vec<Entry>,
    /// The leader's commit index.
    pub leader_commit: Index,
}

/// The reply to [`AppendEntries`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    /// The follower's term.
    pub term: Term,
    /// The term of the request.
    pub request_term: Term,
    /// The sequence number of the request. The follower may change its upper bits.
    pub seq: u64,
    /// Whether the follower accepted the entries.
    pub outcome: Appended,
}

/// What a follower did with an [`AppendEntries`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Appended {
    /// The log matches the leader's up to `match_index`, durably.
    Success {
        /// The last index that the request covered. The logs match up to it.
        match_index: Index,
    },
    /// The log has no entry with term `prev_log_term` at `prev_log_index`.
    Conflict {
        /// The highest index at or below `prev_log_index` whose term is at most
        /// `prev_log_term`: no later index can match (§5.3, fast backup).
        hint_index: Index,
        /// The follower's term at `hint_index`.
        hint_term: Term,
    },
    /// The request came from a leader of an older term.
    StaleTerm,
}

/// The leader sends a chunk of its snapshot (Figure 13).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshot {
    /// The leader's term.
    pub term: Term,
    /// The request's sequence number, unique within the leader's term.
    pub seq: u64,
    /// The snapshot replaces all entries up to and including this index.
    pub last_included_index: Index,
    /// Term of the entry at `last_included_index`.
    pub last_included_term: Term,
    /// The cluster's membership as of `last_included_index`. It is `None` with
    /// [`Profile::Lab`](crate::Profile::Lab), where the membership never changes.
    pub members: Option<Box<Membership>>,
    /// The byte offset of `data` in the snapshot.
    pub offset: u64,
    /// The bytes of this chunk of the snapshot.
    pub data: Bytes,
    /// Whether this is the last chunk.
    pub done: bool,
}

/// The reply to [`InstallSnapshot`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    /// The follower's term.
    pub term: Term,
    /// The term of the request.
    pub request_term: Term,
    /// The sequence number of the request.
    pub seq: u64,
    /// The last index of the request's snapshot.
    pub last_included_index: Index,
    /// The number of bytes that the follower has, which is the offset of the next chunk.
    pub next_offset: u64,
    /// Set when the follower needs no more chunks: the index up to which its state now matches the
    /// leader's.
    pub installed: Option<Index>,
}

/// The leader asks the transfer target to start an election immediately.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeoutNow {
    /// The leader's term.
    pub term: Term,
}

/// The reply to [`TimeoutNow`]. It only confirms that the request arrived.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeoutNowReply {
    /// The replying server's term.
    pub term: Term,
}

/// A server asks its leader for the index up to which the log must be applied for a read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadIndex {
    /// The sender's term.
    pub term: Term,
    /// The ID that the application chose for this read.
    pub read: u64,
}

/// The reply to [`ReadIndex`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadIndexReply {
    /// The replying server's term.
    pub term: Term,
    /// The read ID of the request.
    pub read: u64,
    /// The read index, or `None` if the replying server is not the leader.
    pub index: Option<Index>,
}
