//! The election timer is set anew when a vote is granted, when a leader of the
//! current term is heard, also one that is refused, and when an election
//! starts; nothing else moves it (§5.2, Figure 2: Rules for Followers).

use pontoon_core::{Ballot, Message, Role, Term};

use super::{Checked, Property, Violation, name};

const PROPERTY: Property = Property {
    name: "election timer",
    section: "§5.2",
};

/// The low bits of a sequence number, which count the requests.
pub(crate) const COUNTER_BITS: u32 = 46;

/// What matters of a message here.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    /// From a leader of this term.
    Leader(Term),
    VoteRequest,
    /// To this request of a leader of this term.
    Answer(Term, u64),
    Other,
}

impl Kind {
    pub(crate) fn of(message: &Message) -> Kind {
        match message {
            Message::AppendEntries(m) => Kind::Leader(m.term),
            Message::InstallSnapshot(m) => Kind::Leader(m.term),
            Message::RequestVote(m) if m.ballot != Ballot::PreVote => Kind::VoteRequest,
            // The higher bits hold the follower's promise (rule 88).
            Message::AppendEntriesReply(m) => Kind::Answer(m.request_term, m.seq % (1 << COUNTER_BITS)),
            Message::InstallSnapshotReply(m) => Kind::Answer(m.request_term, m.seq),
            _ => Kind::Other,
        }
    }
}

/// A follower or candidate before or after a message.
#[derive(Clone, Copy)]
pub(crate) struct Timer {
    pub(crate) deadline_ms: u64,
    pub(crate) term: Term,
    pub(crate) role: Role,
}

/// After a message: whether it moved the timer in a way that only a granted
/// vote explains, which the reply will tell.
pub(crate) fn check_received(
    server: usize,
    before: Timer,
    kind: Kind,
    after: Timer,
    now_ms: u64,
) -> Result<bool, Violation> {
    let moved = before.deadline_ms != after.deadline_ms;
    match kind {
        Kind::Leader(term) if term >= before.term => {
            PROPERTY.require(after.role == Role::Follower, || {
                format!(
                    "{} received a request from the leader of term {term} and is still a candidate",
                    name(server)
                )
            })?;
            PROPERTY.require(after.deadline_ms > now_ms, || {
                format!(
                    "{} received a request from its leader and did not reset its election timer",
                    name(server)
                )
            })?;
            Ok(false)
        }
        Kind::VoteRequest => Ok(moved),
        _ => {
            // Votes before an election, or its leader's wish, make a server stand.
            let stands = after.role == Role::Candidate && after.term > before.term;
            PROPERTY.require(!moved || stands, || {
                format!("{} reset its election timer on {kind:?}", name(server))
            })?;
            Ok(false)
        }
    }
}

/// The answer to a vote request leaves.
pub(crate) fn check_refused(server: usize, moved_timer: bool, granted: bool) -> Checked {
    PROPERTY.require(granted || !moved_timer, || {
        format!("{} rejected a vote request and reset its election timer", name(server))
    })
}
