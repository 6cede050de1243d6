//! The state that only a leader has. The code that acts on it is in `raft/leader`.

mod backlog;
mod flow;
mod follower;
mod pace;
mod progress;
mod reads;

pub use flow::Delivery;
pub(crate) use follower::{Follower, Request};
pub(crate) use progress::Mode;
pub(crate) use reads::{Acks, ReadRound, Reader, Reads};

use crate::membership::Membership;
use crate::{Index, NodeId};

/// Figure 2, *Volatile state on leaders*, and the operations that a leader has in progress.
#[derive(Clone, Debug)]
pub(crate) struct Leadership {
    /// One for each peer, in the order of the peers.
    pub(crate) followers: Vec<Follower>,
    /// Index of the first entry of this term.
    pub(crate) first_index: Index,
    pub(crate) reads: Reads,
    pub(crate) transfer: Option<Transfer>,
    /// Set when the leader is no longer a voter: the servers that know that the change is committed.
    pub(crate) removal: Option<Acks>,
    pub(crate) held_commit: Option<HeldCommit>,
}

/// A commit that removes a voter, while the leader announces it to the remaining voters (rule 90).
#[derive(Clone, Debug)]
pub(crate) struct HeldCommit {
    /// The commit index that they are sent.
    pub(crate) index: Index,
    pub(crate) change_index: Index,
    /// The membership after the change.
    pub(crate) members: Membership,
    /// The followers that have stored the commit.
    pub(crate) acks: Acks,
}

/// A leadership transfer in progress.
#[derive(Clone, Debug)]
pub(crate) struct Transfer {
    pub(crate) target: NodeId,
    pub(crate) deadline_ms: u64,
}

impl Leadership {
    pub(crate) fn new(peers: usize, last_index: Index, now_ms: u64) -> Leadership {
        Leadership {
            followers: vec![Follower::new(last_index, now_ms); peers],
            first_index: last_index + 1,
            reads: Reads::default(),
            transfer: None,
            removal: None,
            held_commit: None,
        }
    }

    /// A leader that is about to be replaced accepts no proposals, so that its successor can
    /// reach the end of the log (rule 47).
    pub(crate) fn accepts_proposals(&self) -> bool {
        self.transfer.is_none() && self.removal.is_none()
    }

    /// Makes a request due to every follower now.
    pub(crate) fn broadcast(&mut self) {
        self.followers.iter_mut().for_each(|follower| follower.pace.send_now());
    }
}
