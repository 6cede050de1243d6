//! Leader election (§5.2) and its restriction to up-to-date logs (§5.4.1); in the service
//! profile also PreVote (thesis §9.6).

use super::office::Office;
use super::replicate::Follower;
use super::validate::NUMBER_MAX;
use super::{Raft, Role, RoleState, Vote};
use crate::entry::{Entry, HardState, Payload};
use crate::event::Event;
use crate::message::{Ballot, Message, RequestVote, RequestVoteReply};
use crate::rules::{self, Heard};
use crate::{Index, NodeId, Term};

/// How often one candidacy repeats a vote request that is known to be lost.
const REPEATS_MAX: u32 = 3;

impl Raft {
    /// The election timeout passed (§5.2).
    pub(super) fn time_out(&mut self) {
        self.leader_heard_ms = rules::leader_heard_after_timeout(self.now_ms);
        if !self.may_stand() {
            self.draw_election_timeout();
            return self.become_follower(self.hard_state.term, None);
        }
        self.events.record(|_| Event::Timeout {
            term: self.hard_state.term,
        });
        if let Some(state) = &mut self.identity {
            state.timeouts += 1;
        }
        let is_alone = self.is_quorum(|_| false) && !self.delays_first_election(&[]);
        match rules::asks_before_standing(self.config.profile) && !is_alone {
            true => self.ask_for_votes(Ballot::PreVote),
            false => self.campaign(Ballot::Vote),
        }
    }

    /// The host knows that the leader is gone: a follower votes for others at once, and not
    /// only when it misses its leader. With [`Config::read_lease`](crate::Config::read_lease)
    /// it keeps its promise.
    pub fn forget_leader(&mut self, now_ms: u64) {
        self.begin_input(now_ms, self.config.id);
        if self.leader().is_some() && !self.is_leader() && !self.config.read_lease {
            self.become_follower(self.hard_state.term, None);
        }
    }

    /// Whether this server may lead: as a voter that knows who else is one.
    pub(super) fn may_stand(&self) -> bool {
        let unapplied = self.log.first_change(self.delivered + 1, self.commit).is_some();
        self.members().is_voter(self.config.id) && rules::may_stand(unapplied || self.changing.is_some())
    }

    /// Stands for a new term (§5.2).
    pub(super) fn campaign(&mut self, ballot: Ballot) {
        // No cluster reaches this term by elections. A damaged message may have
        // brought it, and storage and peers would refuse the next one.
        if self.hard_state.term + 1 >= NUMBER_MAX {
            return self.draw_election_timeout();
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
        self.draw_election_timeout();
        let asks_again = ballot == Ballot::PreVote && self.role() == Role::PreCandidate;
        self.role = RoleState::Candidate {
            votes: vec![Vote::default(); self.peers.len()],
            ballot,
        };
        if !asks_again {
            self.note_role();
        }
        if ballot != Ballot::PreVote {
            self.note_vote(self.log.last_index(), self.log.last_term());
        }
        let also_needed = match self.untrusted() {
            [] => Vec::new(),
            _ => self.unanimous_quorum().unwrap_or_default(),
        };
        for position in 0..self.peers.len() {
            if self.members().is_voter(self.peers[position]) || also_needed.contains(&self.peers[position]) {
                self.request_vote(position);
            }
        }
    }

    /// A batch is durable that had term and vote `written`. The only voter of a
    /// cluster leads once its own vote is: after a crash before that it could lead
    /// the same term twice. Where there are others, their answers come later anyway.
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
        votes[position].ticket = ticket;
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

    /// Figure 2, RequestVote RPC, receiver implementation. `keeps_to_leader`: this server
    /// hears a leader, and does not listen to others.
    pub(super) fn on_request_vote(
        &mut self,
        from: NodeId,
        ticket: u64,
        m: RequestVote,
        keeps_to_leader: bool,
    ) -> Heard {
        self.learn_of_change(m.known_index, m.known_term);
        let (known_index, known_term) = self.known_change();
        let term = self.hard_state.term;
        let is_free = match m.ballot {
            // It would be another term, in which nobody has voted.
            Ballot::PreVote => m.term > term,
            // A candidate or leader has voted for itself.
            _ => m.term == term && rules::may_vote_for(from, self.hard_state.voted_for),
        };
        let granted = is_free
            && !keeps_to_leader
            && rules::votes_outside(self.members().is_voter(self.config.id))
            && rules::is_up_to_date(
                m.last_log_term,
                m.last_log_index,
                self.log.last_term(),
                self.log.last_index(),
            );
        let is_elected = granted && m.ballot != Ballot::PreVote;
        if is_elected {
            if self.role() == Role::PreCandidate {
                self.become_follower(term, None);
            }
            self.hard_state.voted_for = Some(from);
            self.note_vote(m.last_log_index, m.last_log_term);
        }
        let reply = RequestVoteReply {
            term: rules::answered_term(term, m.term),
            request_term: m.term,
            granted,
            ballot: m.ballot,
            known_index,
            known_term,
        };
        self.send(from, ticket, Message::RequestVoteReply(reply));
        match is_elected {
            true => Heard::Elected,
            false => Heard::Other,
        }
    }

    /// Records a vote for the candidate that caused it, whose last entry is this one.
    fn note_vote(&mut self, index: Index, log_term: Term) {
        let term = self.hard_state.term;
        self.events.record(|peer| Event::Vote {
            peer,
            term,
            index,
            log_term,
        });
    }

    /// The server at `position` answered a vote request.
    pub(super) fn on_vote(&mut self, position: usize, m: RequestVoteReply) {
        self.learn_of_change(m.known_index, m.known_term);
        let asked_term = self.hard_state.term + Term::from(m.ballot == Ballot::PreVote);
        if !rules::vote_counts(m.request_term, asked_term) {
            return;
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
        let follower = Follower::new(self.log.last_index(), self.now_ms);
        self.role = RoleState::Leader {
            followers: vec![follower; self.peers.len()],
            office: Office::new(self.log.last_index() + 1),
        };
        self.note_role();
        self.events.caused_by(self.config.id); // the votes do not cause what a leader does
        self.begin_trust();
        if rules::opens_term_with_noop(self.config.profile) {
            self.put(Entry {
                term: self.hard_state.term,
                payload: Payload::Noop,
            });
        }
    }

    /// A vote request is known to be lost: asks again. The paper expects servers to
    /// retry indefinitely (§5.1), but a dead peer need not be flooded.
    pub(super) fn vote_undelivered(&mut self, position: usize, ticket: u64) {
        let RoleState::Candidate { votes, .. } = &mut self.role else {
            return;
        };
        let vote = &mut votes[position];
        if vote.ticket != ticket || vote.granted.is_some() {
            return;
        }
        if vote.repeats < REPEATS_MAX {
            vote.repeats += 1;
            self.request_vote(position);
        } else if self.role() == Role::PreCandidate
            && let RoleState::Candidate { votes, .. } = &mut self.role
        {
            votes[position].granted = Some(false); // a first election may have waited for this voter
            self.count_votes();
        }
    }
}
