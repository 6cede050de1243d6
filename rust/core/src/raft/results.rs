//! The results and errors of the calls that a host makes.

use std::fmt;

use crate::{Index, NodeId, Term};

/// The index and term of the log entry that a proposal created. A later leader may replace the entry.
/// To find out, compare the term of the entry that is applied at `index` with `term`: the proposal was
/// committed if they are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// Index of the new entry.
    pub index: Index,
    /// The leader's term.
    pub term: Term,
}

/// The command was rejected: this server is not the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotLeader {
    /// The leader, if it is known.
    pub leader: Option<NodeId>,
}

impl fmt::Display for NotLeader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.leader {
            Some(leader) => write!(f, "not the leader: ask server {leader}"),
            None => f.write_str("not the leader, and none is known"),
        }
    }
}

impl std::error::Error for NotLeader {}

/// Why a membership change, a leadership transfer or a recovery was rejected. Nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused {
    /// This server is not the leader.
    NotLeader(NotLeader),
    /// The operation is not possible yet. The string says what has to happen first.
    Busy(&'static str),
    /// The operation is invalid. The string says why.
    Invalid(&'static str),
    /// The change needs a voter that is down, or has not caught up with the leader's log. If that server is
    /// not a member yet, add it as a learner. Retry when it has caught up.
    Behind {
        /// The server that has not caught up. It may be a voter already, and the change need not name it.
        server: NodeId,
    },
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refused::NotLeader(not_leader) => not_leader.fmt(f),
            Refused::Busy(text) => write!(f, "not now: {text}"),
            Refused::Invalid(text) => f.write_str(text),
            Refused::Behind { server } => write!(
                f,
                "server {server} does not keep up with the log yet: add it as a learner, or wait if it is already a member"
            ),
        }
    }
}

impl std::error::Error for Refused {}

impl From<NotLeader> for Refused {
    fn from(not_leader: NotLeader) -> Refused {
        Refused::NotLeader(not_leader)
    }
}

/// A snapshot was rejected; nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotError {
    /// The snapshot's index has not been applied yet, or the current snapshot already covers it.
    OutOfRange {
        /// The last index of the current snapshot. A new snapshot's index must be higher.
        snapshot_index: Index,
        /// The highest index that the state machine has been given. A new snapshot's index must not
        /// be higher.
        delivered_index: Index,
    },
    /// Followers would reject the snapshot, because it is longer than
    /// [`Config::max_snapshot_bytes`](crate::Config::max_snapshot_bytes).
    TooLarge {
        /// The snapshot's length in bytes.
        bytes: u64,
        /// The configured limit in bytes.
        max_bytes: u64,
    },
    /// The server knows no voters, because [`Config::voters`](crate::Config::voters) is empty and the first
    /// log entry does not name them. The snapshot would store that empty membership permanently.
    NoVoters,
}

impl fmt::Display for SnapshotError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SnapshotError::OutOfRange {
                snapshot_index,
                delivered_index,
            } => write!(
                f,
                "a snapshot's index must be above {snapshot_index} and at most {delivered_index}"
            ),
            SnapshotError::TooLarge { bytes, max_bytes } => {
                write!(f, "a snapshot of {bytes} bytes is too large: the limit is {max_bytes}")
            }
            SnapshotError::NoVoters => f.write_str(
                "a snapshot needs the membership, but this server knows no voters: restart it with the voters that \
                 the cluster began with",
            ),
        }
    }
}

impl std::error::Error for SnapshotError {}

/// The result of a [`Raft::read`](crate::Raft::read).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadState {
    /// The read ID that was passed to [`Raft::read`](crate::Raft::read).
    pub read: u64,
    /// The read may be served once the log is applied up to this index. `None` means that no leader
    /// was found: retry the read.
    pub index: Option<Index>,
}
