//! A vote is refused for a reason only: another vote in the term, a better log, or a
//! leader that is heard (§5.2, §5.4.1, thesis §4.2.3). Whoever asks with PreVote changes
//! nothing, and whoever is refused learns the other's term (thesis §9.6).

use pontoon_core::{Ballot, HardState, NodeId, Profile, RequestVote, RequestVoteReply, Status, Term};

use super::{Checked, Property, Violation, failover, name};

const PROPERTY: Property = Property {
    name: "votes",
    section: "§5.2, thesis §9.6",
};

/// What a candidate can expect of the server that it asked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Expected {
    /// The server's term: the answer has to tell of it.
    pub(crate) term: Term,
    /// There is no reason to refuse, unless it voted for somebody else.
    pub(crate) vote: bool,
    /// It is itself campaigning after a report that the leader is down, and comes first.
    pub(crate) outranks: bool,
}

/// A vote request came in. `hears_leader`: its leader sent something within the shortest
/// election timeout.
pub(crate) fn check_asked(
    server: usize,
    profile: Profile,
    m: &RequestVote,
    (before, after): (&Status, &Status),
    hears_leader: bool,
) -> Result<Expected, Violation> {
    let is_bound = after.term > before.term;
    // A commit index comes with the sender's current term, never with the one that it asks for (rule 73).
    let learns_commit = after.commit_index > before.commit_index && after.term < m.term;
    PROPERTY.require(!is_bound || m.ballot != Ballot::PreVote || learns_commit, || {
        format!("{} begins term {} for a PreVote", name(server), after.term)
    })?;
    let keeps = profile == Profile::Service && hears_leader;
    PROPERTY.require(!is_bound || !keeps || m.ballot == Ballot::TakeOver, || {
        format!(
            "{} has recent contact with its leader and follows a candidate into term {}",
            name(server),
            after.term
        )
    })?;
    PROPERTY.require(after.term >= m.term || m.ballot != Ballot::TakeOver, || {
        format!("{} ignores the target of a leadership transfer", name(server))
    })?;
    let is_better = (m.last_log_term, m.last_log_index) >= (before.last_term, before.last_index);
    let is_free = before.leader.is_none() || profile == Profile::Lab || m.ballot == Ballot::TakeOver;
    let in_term = match m.ballot {
        Ballot::PreVote => m.term > before.term,
        _ => m.term == after.term,
    };
    Ok(Expected {
        term: after.term,
        vote: is_better && is_free && in_term,
        outranks: false,
    })
}

/// The answer leaves.
pub(crate) fn check_answered(
    server: usize,
    to: NodeId,
    m: &RequestVoteReply,
    expected: Expected,
    disk: &HardState,
) -> Checked {
    PROPERTY.require(m.term >= expected.term, || {
        let (server, term) = (name(server), expected.term);
        format!(
            "{server} is in term {term} and replies to S{to} as if it were in term {}",
            m.term
        )
    })?;
    if expected.outranks {
        failover::check_rejected(server, m.granted)?;
    }
    let is_given = match m.ballot {
        Ballot::PreVote => false,
        _ => disk.term > m.request_term || disk.voted_for.is_some_and(|voted| voted != to),
    };
    PROPERTY.require(m.granted || !expected.vote || is_given, || {
        format!(
            "{} denies S{to} its vote in term {} without a reason",
            name(server),
            m.request_term
        )
    })
}

/// The timer of a leader fired that was awake for as long as the longest election timeout
/// (CheckQuorum, thesis §6.2).
pub(crate) fn check_heard(server: usize, hears_quorum: bool, timeout_ms: u64) -> Checked {
    PROPERTY.require(hears_quorum, || {
        format!(
            "{} still leads without replies from a majority for {timeout_ms} ms",
            name(server)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::tests::status;

    fn request(term: Term, ballot: Ballot) -> RequestVote {
        RequestVote {
            term,
            last_log_index: 0,
            last_log_term: 0,
            ballot,
            known_index: 0,
            known_term: 0,
        }
    }

    #[test]
    fn a_vote_is_refused_for_a_reason() {
        let ask =
            |m: RequestVote, after, hears| check_asked(0, Profile::Service, &m, (&status(2), &status(after)), hears);
        assert!(
            ask(request(3, Ballot::PreVote), 3, false).is_err(),
            "a PreVote changes nothing"
        );
        assert!(ask(request(3, Ballot::Vote), 3, true).is_err(), "there is a leader");
        assert!(
            ask(request(3, Ballot::TakeOver), 3, true).is_ok(),
            "the leader wants it"
        );
        assert!(
            ask(request(3, Ballot::TakeOver), 2, true).is_err(),
            "the leader wants it"
        );
        let expected = ask(request(3, Ballot::Vote), 3, false).expect("all is well");
        assert_eq!((expected.term, expected.vote), (3, true));
        let reply = |term, granted| RequestVoteReply {
            term,
            request_term: 3,
            granted,
            ballot: Ballot::Vote,
            known_index: 0,
            known_term: 0,
        };
        let voted = |voted_for| HardState { term: 3, voted_for };
        assert!(check_answered(0, 2, &reply(3, true), expected, &voted(Some(2))).is_ok());
        assert!(
            check_answered(0, 2, &reply(2, true), expected, &voted(Some(2))).is_err(),
            "an old term"
        );
        assert!(check_answered(0, 2, &reply(3, false), expected, &voted(Some(1))).is_ok());
        assert!(check_answered(0, 2, &reply(3, false), expected, &voted(None)).is_err());
    }
}
