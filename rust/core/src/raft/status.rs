//! The status of a server, for observers.

use super::state::{Raft, RoleState};
use crate::leadership::{Follower, Leadership, Mode};
use crate::role::Role;
use crate::{Index, NodeId, Term};

/// A snapshot of a server's state, for observers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// This server.
    pub id: NodeId,
    /// Its current term.
    pub term: Term,
    /// Its role in that term.
    pub role: Role,
    /// The leader of that term, when known.
    pub leader: Option<NodeId>,
    /// Highest index known to be committed.
    pub commit_index: Index,
    /// Highest index that [`Raft::next_apply`] has returned.
    pub delivered_index: Index,
    /// Highest index durable on this server.
    pub stable_index: Index,
    /// Last index of the log.
    pub last_index: Index,
    /// Term of that entry.
    pub last_term: Term,
    /// Last index that the snapshot replaces; 0 without one.
    pub snapshot_index: Index,
    /// Term of that entry.
    pub snapshot_term: Term,
}

/// How a leader sends to another server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerMode {
    /// It is finding out where the logs agree.
    Probe,
    /// It sends entries as they come.
    Replicate,
    /// It is sending a snapshot.
    Snapshot,
}

/// What a leader knows of another server, for operators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The server.
    pub id: NodeId,
    /// Highest index known to be durable there.
    pub match_index: Index,
    /// The next index to send, after the snapshot if that is being sent.
    pub next_index: Index,
    /// How the leader is replicating to it.
    pub mode: PeerMode,
    /// Whether it replied within the shortest election timeout.
    pub is_active: bool,
    /// Whether it keeps up with the log, so that a learner can become a voter.
    pub is_caught_up: bool,
}

impl Raft {
    /// Returns the server's current status.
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
