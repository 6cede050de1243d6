//! Two extensions of the service profile that keep a disruptive server from deposing a leader:
//! PreVote (thesis §9.6) and leader stickiness (thesis §4.2.3).
//!
//! A PreVote asks for the votes of the next term without starting that term. It uses the messages
//! and the vote counting of `election`, with [`Ballot::PreVote`].

use super::state::{Raft, RoleState};
use crate::config::Profile;
use crate::message::Ballot;

impl Raft {
    /// Asks the voters whether they would elect this server. The only voter need not ask.
    pub(super) fn start_pre_vote(&mut self) {
        self.identity_on_pre_vote();
        if self.is_quorum(|_| false) && !self.identity_delays_election(&[]) {
            return self.campaign(Ballot::Vote);
        }
        self.become_candidate(Ballot::PreVote);
        self.request_votes();
    }

    /// A quorum would elect this server, so it starts the election.
    pub(super) fn on_pre_vote_won(&mut self) {
        if let RoleState::Candidate { votes, .. } = &self.role
            && !self.identity_delays_election(votes)
        {
            self.campaign(Ballot::Vote);
        }
    }

    /// The voter at `position` is unreachable. A PreVote counts that as a rejection, because a
    /// delayed election waits for a reply from every voter (rule 68).
    pub(super) fn on_voter_unreachable(&mut self, position: usize) {
        if let RoleState::Candidate { votes, ballot } = &mut self.role
            && *ballot == Ballot::PreVote
        {
            votes[position].granted = Some(false);
            self.count_votes();
        }
    }

    /// Leader stickiness: a server that has recent contact with its leader, or leads a majority,
    /// ignores vote requests (rule 19), except those of a transfer target (rule 48).
    pub(super) fn is_sticky(&self, ballot: Ballot) -> bool {
        let is_recent = |contact_ms| self.now_ms < contact_ms + self.config.election_timeout_ms_min;
        let has_leader = if self.is_leader() {
            self.has_quorum_contact()
        } else {
            self.leader_contact_ms.is_some_and(is_recent)
        };
        self.config.profile == Profile::Service && has_leader && ballot != Ballot::TakeOver
    }

    /// Makes a follower forget its leader, for example because the application knows that the leader is
    /// down. A follower normally ignores vote requests for an election timeout after the leader's last
    /// message. After this call it can vote immediately.
    ///
    /// The call has no effect if [`Config::read_lease`](crate::Config::read_lease) is set, because the
    /// leader's lease relies on that delay.
    pub fn forget_leader(&mut self, now_ms: u64) {
        self.begin_input(now_ms, self.config.id);
        if self.leader().is_some() && !self.is_leader() && !self.config.read_lease {
            self.become_follower(self.hard_state.term, None);
        }
    }
}
