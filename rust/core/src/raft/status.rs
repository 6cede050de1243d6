//! The status of a server, for observers.

use super::state::{Raft, RoleState};
use crate::leadership::{Follower, Leadership, Mode};
use crate::role::Role;
use crate::{Index, NodeId, Term};

/// A server's term, role, leader and log positions at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// This server's ID.
    pub id: NodeId,
    /// The server's current term.
    pub term: Term,
    /// The server's current role.
    pub role: Role,
    /// The leader of the current term, if it is known.
    pub leader: Option<NodeId>,
    /// Highest index known to be committed.
    pub commit_index: Index,
    /// Highest index that [`Raft::next_apply`] has returned. It is ahead of the state machine until the host has
    /// applied all those entries, so take a snapshot's index from the state machine.
    pub delivered_index: Index,
    /// Highest index durable on this server.
    pub stable_index: Index,
    /// Last index of the log.
    pub last_index: Index,
    /// Term of the last log entry.
    pub last_term: Term,
    /// Last index that the snapshot replaces; 0 without one.
    pub snapshot_index: Index,
    /// Term of the last entry that the snapshot replaces.
    pub snapshot_term: Term,
}

/// How the leader is replicating to a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerMode {
    /// The leader is searching for the last index at which the follower's log matches its own.
    Probe,
    /// The logs match, and the leader may send new entries without waiting for each reply.
    Replicate,
    /// The leader is sending a snapshot.
    Snapshot,
}

/// The leader's record of the replication progress of one follower.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The follower's ID.
    pub id: NodeId,
    /// Highest index that is known to be durable on the follower (matchIndex).
    pub match_index: Index,
    /// Index of the next entry to send to the follower (nextIndex). While a snapshot is being sent,
    /// it is the first index after the snapshot.
    pub next_index: Index,
    /// How the leader is replicating to the follower.
    pub mode: PeerMode,
    /// Whether the follower has replied within the last `election_timeout_ms_min` milliseconds.
    pub is_active: bool,
    /// Whether the follower keeps up with the leader's log, which means that it stores new entries
    /// within about an election timeout (thesis §4.2.1). A learner that keeps up is ready to become a
    /// voter.
    pub is_caught_up: bool,
}

impl Raft {
    /// Returns the server's current status.
    #[must_use]
    pub fn status(&self) -> Status {
        Status {
            id: self.config.id,
            term: self.hard_state.term,
            role: self.role(),
            leader: self.leader(),
            commit_index: self.commit,
            delivered_index: self.delivered,
            stable_index: self.log.stable(),
            last_index: self.log.last_index(),
            last_term: self.log.last_term(),
            snapshot_index: self.snapshot.index,
            snapshot_term: self.snapshot.term,
        }
    }

    /// Returns the leader's view of every other server, in order of ID. It is empty if this server
    /// is not the leader.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerStatus> {
        let RoleState::Leader(Leadership { followers, .. }) = &self.role else {
            return Vec::new();
        };
        let status = |(id, follower): (&NodeId, &Follower)| PeerStatus {
            id: *id,
            match_index: follower.progress.match_index,
            next_index: match &follower.progress.mode {
                Mode::Snapshot { snapshot, .. } => snapshot.index + 1,
                _ => follower.progress.next_index,
            },
            mode: match follower.progress.mode {
                Mode::Probe => PeerMode::Probe,
                Mode::Replicate => PeerMode::Replicate,
                Mode::Snapshot { .. } => PeerMode::Snapshot,
            },
            is_active: follower.pace.is_active(&self.config, self.now_ms),
            is_caught_up: follower.is_caught_up(&self.config, self.now_ms),
        };
        self.peers.iter().zip(followers).map(status).collect()
    }
}
