//! The roles of a server (§5.1).

/// A server's role in Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Replies to candidates and leaders.
    Follower,
    /// Asks whether it would be elected, without starting a new term (thesis §9.6).
    PreCandidate,
    /// Requests votes (§5.2).
    Candidate,
    /// Accepts commands and replicates them.
    Leader,
}
