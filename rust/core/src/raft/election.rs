//! Leader election (§5.2) and its restriction to up-to-date logs (§5.4.1): the candidate's rules of
//! Figure 2, and then the receiver of RequestVote. `pre_vote` has the round that may come first.

use super::state::{ElectionTimer, Raft, RoleState, Vote};
use super::validate::NUMBER_MAX;
use crate::config::Profile;
use crate::entry::{HardState, Payload};
use crate::event::Event;
use crate::leadership::Leadership;
use crate::message::{Ballot, Message, RequestVote, RequestVoteReply};
use crate::role::Role;
use crate::{Index, NodeId, Term};

/// How often one candidacy repeats a vote request that is known to be lost.
const RETRIES_MAX: u32 = 3;

impl Raft {
    /// Figure 2, Followers and Candidates: the election timeout has passed. A server that can campaign
    /// starts an election, or in the service profile a PreVote.
    pub(super) fn on_election_timeout(&mut self) {
        // Leader stickiness must not make this server reject other candidates now (rule 18).
        self.leader_contact_ms = None;
        let term = self.hard_state.term;
        if !self.can_campaign() {
            self.reset_election_timer();
            return self.become_follower(term, None);
        }
        self.events.record(|_| Event::Timeout { term });
        let failover_until_ms = self.failover_until_ms;
        match self.config.profile {
            Profile::Lab => self.campaign(Ballot::Vote),
            Profile::Service => self.start_pre_vote(),
        }
        self.continue_failover(failover_until_ms);
    }

    /// Only a voter campaigns, and not with a committed membership change that it has not applied,
    /// because it would count the wrong voters (rule 20).
    pub(super) fn can_campaign(&self) -> bool {
        let is_outdated = self.log.first_change(self.delivered + 1, self.commit).is_some() || self.changing.is_some();
        self.members().is_voter(self.config.id) && !is_outdated
    }

    /// Figure 2, Candidates: increments the term, votes for itself, resets the election timer, and
    /// sends RequestVote to the other voters.
    pub(super) fn campaign(&mut self, ballot: Ballot) {
        // No cluster reaches this term by elections. A corrupt message may have
        // brought it, and storage and peers would reject the next one.
        if self.hard_state.term + 1 >= NUMBER_MAX {
            return self.reset_election_timer();
        }
        self.hard_state = HardState {
            term: self.hard_state.term + 1,
            voted_for: Some(self.config.id),
        };
        self.incoming = None; // a new term aborts a snapshot transfer
        self.events.caused_by(self.config.id); // not the sender of a PreVote reply or TimeoutNow
        self.become_candidate(ballot);
        self.record_vote(self.log.last_index(), self.log.last_term());
        self.request_votes();
    }

    /// Resets the election timer and starts a round in which no peer has voted yet.
    pub(super) fn become_candidate(&mut self, ballot: Ballot) {
        self.reset_election_timer();
        let repeats_pre_vote = ballot == Ballot::PreVote && self.role() == Role::PreCandidate;
        let votes = vec![Vote::default(); self.peers.len()];
        self.role = RoleState::Candidate { votes, ballot };
        if !repeats_pre_vote {
            self.record_role();
        }
    }

    pub(super) fn request_votes(&mut self) {
        for position in self.voting_peers() {
            self.request_vote(position);
        }
    }

    pub(super) fn request_vote(&mut self, position: usize) {
        let seq = self.next_seq();
        let RoleState::Candidate { votes, ballot } = &mut self.role else {
            return;
        };
        votes[position].seq = seq;
        let ballot = *ballot;
        let (known_index, known_term) = self.known_change();
        let message = Message::RequestVote(RequestVote {
            term: self.hard_state.term + Term::from(ballot == Ballot::PreVote),
            last_log_index: self.log.last_index(),
            last_log_term: self.log.last_term(),
            ballot,
            known_index,
            known_term,
        });
        self.send(self.peers[position], seq, message);
    }

    /// Counts the vote of the peer at `position`.
    pub(super) fn on_request_vote_reply(&mut self, position: usize, m: RequestVoteReply) {
        self.learn_of_change(m.known_index, m.known_term, m.term);
        let asked_term = self.hard_state.term + Term::from(m.ballot == Ballot::PreVote);
        let RoleState::Candidate { votes, ballot } = &mut self.role else {
            return;
        };
        // A reply counts only in the term and the round of its request (rule 12).
        if m.request_term != asked_term || m.ballot != *ballot {
            return;
        }
        // The network may duplicate and reorder messages, so a rejection never cancels a granted vote.
        let granted = &mut votes[position].granted;
        *granted = Some(m.granted || *granted == Some(true));
        self.count_votes();
    }

    /// Figure 2, Candidates: with the votes of a majority, becomes the leader.
    pub(super) fn count_votes(&mut self) {
        if let RoleState::Candidate { votes, ballot } = &self.role
            && self.is_quorum(|position| votes[position].granted == Some(true))
        {
            match ballot {
                Ballot::PreVote => self.on_pre_vote_won(),
                Ballot::Vote | Ballot::TakeOver => self.become_leader(),
            }
        }
    }

    fn become_leader(&mut self) {
        self.role = RoleState::Leader(Leadership::new(self.peers.len(), self.log.last_index(), self.now_ms));
        self.record_role();
        self.end_handover();
        self.events.caused_by(self.config.id); // not the last voter
        self.identity_on_elected();
        // §8: the no-op commits the entries of earlier terms. The labs count every index (rule 57).
        if self.config.profile == Profile::Service {
            self.append_own(Payload::Noop);
        }
    }

    /// Figure 2, RequestVote RPC, receiver implementation. A server votes even if it does not know itself
    /// as a voter, because the candidate may have a newer membership (rule 44).
    pub(super) fn on_request_vote(
        &mut self,
        from: NodeId,
        ticket: u64,
        m: RequestVote,
        is_sticky: bool,
    ) -> ElectionTimer {
        let is_pre_vote = m.ballot == Ballot::PreVote;
        let sender_term = m.term - Term::from(is_pre_vote);
        // `learn_of_change` adopts a higher term, which a sticky server must not do (rule 19).
        if !is_sticky || sender_term <= self.hard_state.term {
            self.learn_of_change(m.known_index, m.known_term, sender_term);
        }
        let term = self.hard_state.term;
        // Steps 1 and 2: the term is not stale, and this server has voted for no other in it. A
        // candidate or leader has voted for itself. A PreVote asks about a term without votes.
        let can_vote = if is_pre_vote {
            m.term > term
        } else {
            m.term == term && self.hard_state.voted_for.is_none_or(|voted| voted == from)
        };
        // Step 2 and §5.4.1: logs are compared by last term, then by length (rule 11).
        let is_up_to_date = (m.last_log_term, m.last_log_index) >= (self.log.last_term(), self.log.last_index());
        let outranks = self.outranks(from, &m);
        let granted = can_vote && is_up_to_date && !is_sticky && !outranks;
        let mut timer = ElectionTimer::Keep;
        if granted && !is_pre_vote {
            if self.role() == Role::PreCandidate {
                self.become_follower(term, None);
            }
            self.hard_state.voted_for = Some(from);
            self.record_vote(m.last_log_index, m.last_log_term);
            timer = ElectionTimer::Reset;
        }
        let (known_index, known_term) = self.known_change();
        let reply = RequestVoteReply {
            term, // even for a PreVote, or a candidate with an old term could not catch up (rule 17)
            request_term: m.term,
            granted,
            ballot: m.ballot,
            known_index,
            known_term,
        };
        self.send(from, ticket, Message::RequestVoteReply(reply));
        timer
    }

    /// Called when the term and vote `written` are durable. The only voter of a cluster gets no
    /// replies, so it wins now (rule 16). If it won earlier, it could crash and lead the same term
    /// twice. Other candidates send their requests only after this write.
    pub(super) fn elect_alone(&mut self, written: HardState) {
        if self.hard_state == written {
            self.count_votes();
        }
    }

    /// Repeats vote request `seq`, which is known to be lost. The paper expects servers to retry
    /// indefinitely (§5.1), but a dead peer need not be flooded.
    pub(super) fn on_vote_request_lost(&mut self, position: usize, seq: u64) {
        let RoleState::Candidate { votes, .. } = &mut self.role else {
            return;
        };
        let vote = &mut votes[position];
        if vote.seq != seq || vote.granted.is_some() {
            return;
        }
        if vote.retries < RETRIES_MAX {
            vote.retries += 1;
            self.request_vote(position);
        } else {
            self.on_voter_unreachable(position);
        }
    }

    /// Records this server's vote as an event. `index` and `log_term` are the candidate's last entry.
    fn record_vote(&mut self, index: Index, log_term: Term) {
        let term = self.hard_state.term;
        self.events.record(|peer| Event::Vote {
            peer,
            term,
            index,
            log_term,
        });
    }
}
