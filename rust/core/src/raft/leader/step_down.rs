//! When a leader steps down within its term: it has lost contact with a majority (CheckQuorum,
//! thesis §6.2), or it is no longer a voter (§6).

use crate::Index;
use crate::config::Profile;
use crate::leadership::{Acks, Follower, Leadership};
use crate::raft::state::{Raft, RoleState};

impl Raft {
    /// In the service profile, a leader without contact with a majority steps down. Followers
    /// that still receive its heartbeats can then elect another leader (rule 21).
    pub(crate) fn check_quorum(&mut self) {
        if self.has_lost_quorum() {
            self.become_follower(self.hard_state.term, None);
        }
    }

    /// Whether CheckQuorum stops this leader. It never does in the lab profile, where a leader
    /// accepts commands until it learns of a higher term, as in the paper (rule 122).
    pub(super) fn has_lost_quorum(&self) -> bool {
        self.config.profile == Profile::Service && !self.has_quorum_contact()
    }

    /// Whether this server leads and a majority has replied recently. Otherwise it has probably
    /// been deposed, and a new command would wait in its log in vain. After a pause of the host
    /// the followers get a full timeout to reply, because the silence was the host's own.
    pub(crate) fn has_quorum_contact(&self) -> bool {
        let has_just_resumed = self.now_ms < self.resumed_ms + self.config.election_timeout_ms_min;
        self.is_leader() && (has_just_resumed || self.has_quorum_replied())
    }

    /// Whether this server leads and a majority has replied within an election timeout.
    pub(crate) fn has_quorum_replied(&self) -> bool {
        let RoleState::Leader(Leadership { followers, .. }) = &self.role else {
            return false;
        };
        // On a busy machine the minimum timeout would be too short, because followers may still
        // be waiting for this leader.
        let interval_ms = self.config.election_timeout_ms_max;
        let has_replied = |follower: &Follower| follower.pace.replied_within(interval_ms, self.now_ms);
        // Every proposal calls this, and usually all followers have replied.
        self.identity_untrusted().is_empty() && followers.iter().all(has_replied)
            || self.is_quorum(|position| has_replied(&followers[position]))
    }

    /// Called when a membership takes effect. A leader that is no longer a voter keeps leading
    /// until [`continue_removal`](Raft::continue_removal) lets it step down.
    pub(crate) fn start_removal(&mut self) {
        let is_voter = self.members().is_voter(self.config.id);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.removal = (!is_voter).then(|| Acks::after(self.last_seq));
            if !is_voter {
                leader.broadcast(); // or its successor would wait for the next heartbeat
            }
        }
    }

    /// The follower has accepted request `seq`, up to `match_index`. A removed leader steps down when a
    /// quorum knows that the change is committed, which no other server could tell it (rule 43). The
    /// voter with the longest log is asked to succeed it.
    pub(super) fn continue_removal(&mut self, position: usize, seq: u64, match_index: Index) {
        let changed_at = self.changed_at();
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(acks) = &mut leader.removal else {
            return;
        };
        // A request advances the follower's commit index only as far as that request matches its log.
        if match_index >= changed_at {
            acks.add(self.peers[position], seq);
        }
        let acks = acks.clone();
        if self.is_quorum(|position| acks.contains(self.peers[position])) {
            let voters = self.peers().into_iter().filter(|peer| self.members().is_voter(peer.id));
            if let Some(successor) = voters.max_by_key(|peer| peer.match_index) {
                self.send_timeout_now(successor.id);
            }
            self.become_follower(self.hard_state.term, None);
        }
    }
}
