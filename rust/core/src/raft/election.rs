//! Leader election (§5.2) and its restriction to up-to-date logs (§5.4.1); in the service
//! profile also PreVote (thesis §9.6).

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
    /// The election timeout passed (§5.2).
    pub(super) fn on_election_timeout(&mut self) {
        // Leader stickiness must not make this server reject other candidates now (rule 18).
        self.leader_contact_ms = None;
        if !self.can_campaign() {
            self.reset_election_timer();
            return self.become_follower(self.hard_state.term, None);
        }
        self.events.record(|_| Event::Timeout {
            term: self.hard_state.term,
        });
        self.note_election_timeout();
        let is_alone = self.is_quorum(|_| false) && !self.delays_first_election(&[]);
        match self.config.profile == Profile::Service && !is_alone {
            true => self.ask_for_votes(Ballot::PreVote),
            false => self.campaign(Ballot::Vote),
        }
    }

    /// Makes a follower forget its leader, so that it grants votes without waiting for the election
    /// timeout. It has no effect with [`Config::read_lease`](crate::Config::read_lease).
    pub fn forget_leader(&mut self, now_ms: u64) {
        self.begin_input(now_ms, self.config.id);
        if self.leader().is_some() && !self.is_leader() && !self.config.read_lease {
            self.become_follower(self.hard_state.term, None);
        }
    }

    /// Leader stickiness (thesis §4.2.3): a server that has recent contact with its leader, or leads
    /// a majority, ignores vote requests (rule 19), except those of a transfer target (rule 48).
    pub(super) fn is_sticky(&self, ballot: Ballot) -> bool {
        let is_recent = |contact_ms| self.now_ms < contact_ms + self.config.election_timeout_ms_min;
        let has_leader = match self.is_leader() {
            true => self.has_quorum_contact(),
            false => self.leader_contact_ms.is_some_and(is_recent),
        };
        self.config.profile == Profile::Service && has_leader && ballot != Ballot::TakeOver
    }

    /// Only a voter campaigns, and not with a committed membership change that it has not applied,
    /// because it would count the wrong voters (rule 20).
    pub(super) fn can_campaign(&self) -> bool {
        let is_outdated = self.log.first_change(self.delivered + 1, self.commit).is_some() || self.changing.is_some();
        self.members().is_voter(self.config.id) && !is_outdated
    }

    /// Starts an election in a new term (§5.2).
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
        self.incoming = None;
        self.events.caused_by(self.config.id); // also if others encouraged it
        self.ask_for_votes(ballot);
    }

    fn ask_for_votes(&mut self, ballot: Ballot) {
        self.reset_election_timer();
        let asks_again = ballot == Ballot::PreVote && self.role() == Role::PreCandidate;
        self.role = RoleState::Candidate {
            votes: vec![Vote::default(); self.peers.len()],
            ballot,
        };
        if !asks_again {
            self.record_role();
        }
        if ballot != Ballot::PreVote {
            self.record_vote(self.log.last_index(), self.log.last_term());
        }
        let also_needed = self.extra_voters();
        for position in 0..self.peers.len() {
            if self.members().is_voter(self.peers[position]) || also_needed.contains(&self.peers[position]) {
                self.request_vote(position);
            }
        }
    }

    /// A batch is durable that had term and vote `written`. The only voter of a
    /// cluster leads once its own vote is: after a crash before that it could lead
    /// the same term twice. Where there are others, their replies come later anyway.
    pub(super) fn elect_alone(&mut self, written: HardState) {
        if self.hard_state == written {
            self.count_votes();
        }
    }

    fn request_vote(&mut self, position: usize) {
        let ticket = self.next_seq();
        let RoleState::Candidate { votes, ballot } = &mut self.role else {
            return;
        };
        votes[position].seq = ticket;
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
        self.send(self.peers[position], ticket, message);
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
        let sender_term = m.term - Term::from(m.ballot == Ballot::PreVote);
        if !is_sticky || sender_term <= self.hard_state.term {
            self.learn_of_change(m.known_index, m.known_term, sender_term);
        }
        let (known_index, known_term) = self.known_change();
        let term = self.hard_state.term;
        let is_free = match m.ballot {
            // It would be another term, in which no server has voted.
            Ballot::PreVote => m.term > term,
            // A candidate or leader has voted for itself.
            _ => m.term == term && self.hard_state.voted_for.is_none_or(|voted| voted == from),
        };
        // §5.4.1: logs are compared by last term, then by length (rule 11).
        let is_up_to_date = (m.last_log_term, m.last_log_index) >= (self.log.last_term(), self.log.last_index());
        let granted = is_free && is_up_to_date && !is_sticky;
        let is_elected = granted && m.ballot != Ballot::PreVote;
        if is_elected {
            if self.role() == Role::PreCandidate {
                self.become_follower(term, None);
            }
            self.hard_state.voted_for = Some(from);
            self.record_vote(m.last_log_index, m.last_log_term);
        }
        let reply = RequestVoteReply {
            term, // even for a PreVote, or a candidate with an old term could not catch up (rule 17)
            request_term: m.term,
            granted,
            ballot: m.ballot,
            known_index,
            known_term,
        };
        self.send(from, ticket, Message::RequestVoteReply(reply));
        match is_elected {
            true => ElectionTimer::Reset,
            false => ElectionTimer::Keep,
        }
    }

    /// Records a vote for the candidate that caused it, whose last entry is this one.
    fn record_vote(&mut self, index: Index, log_term: Term) {
        let term = self.hard_state.term;
        self.events.record(|peer| Event::Vote {
            peer,
            term,
            index,
            log_term,
        });
    }

    /// The server at `position` replied to a vote request.
    pub(super) fn on_request_vote_reply(&mut self, position: usize, m: RequestVoteReply) {
        self.learn_of_change(m.known_index, m.known_term, m.term);
        let asked_term = self.hard_state.term + Term::from(m.ballot == Ballot::PreVote);
        if m.request_term != asked_term {
            return; // rule 12
        }
        let RoleState::Candidate { votes, ballot } = &mut self.role else {
            return;
        };
        if *ballot != m.ballot {
            return;
        }
        // On a network that repeats messages a vote once given stays given.
        let vote = &mut votes[position].granted;
        *vote = Some(m.granted || *vote == Some(true));
        self.count_votes();
    }

    fn count_votes(&mut self) {
        let RoleState::Candidate { votes, ballot } = &self.role else {
            return;
        };
        let ballot = *ballot;
        if !self.is_quorum(|position| votes[position].granted == Some(true)) {
            return;
        }
        match ballot {
            Ballot::PreVote if self.delays_first_election(votes) => {}
            Ballot::PreVote => self.campaign(Ballot::Vote),
            _ => self.become_leader(),
        }
    }

    fn become_leader(&mut self) {
        self.role = RoleState::Leader(Leadership::new(self.peers.len(), self.log.last_index(), self.now_ms));
        self.record_role();
        self.events.caused_by(self.config.id); // the votes do not cause what a leader does
        self.begin_trust();
        // §8: the no-op commits the entries of earlier terms. The labs count every index (rule 57).
        if self.config.profile == Profile::Service {
            self.append_own(Payload::Noop);
        }
    }

    /// A vote request is known to be lost: asks again. The paper expects servers to
    /// retry indefinitely (§5.1), but a dead peer need not be flooded.
    pub(super) fn on_vote_request_lost(&mut self, position: usize, ticket: u64) {
        let RoleState::Candidate { votes, .. } = &mut self.role else {
            return;
        };
        let vote = &mut votes[position];
        if vote.seq != ticket || vote.granted.is_some() {
            return;
        }
        if vote.retries < RETRIES_MAX {
            vote.retries += 1;
            self.request_vote(position);
        } else if self.role() == Role::PreCandidate
            && let RoleState::Candidate { votes, .. } = &mut self.role
        {
            votes[position].granted = Some(false); // a first election may have waited for this voter
            self.count_votes();
        }
    }
}
