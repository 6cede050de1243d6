//! Fast failover (rules 86 and 87): when the host reports that the leader is down, its followers
//! start a PreVote without waiting for the election timeout.
//!
//! They all do so at about the same time, so they need an order that avoids a split vote. The
//! longest log comes first, and the IDs break a tie. A server rejects the PreVote of a later server
//! and withdraws in favor of an earlier one, so no server has to wait for its turn. With four or more
//! survivors, votes can still split if two rivals hear from all others before they hear from each other.
//!
//! The election timer keeps its deadline. If the attempt fails, the ordinary election follows at its
//! usual time.

use std::cmp::Reverse;

use super::state::{Raft, RoleState};
use crate::NodeId;
use crate::config::Profile;
use crate::message::{Ballot, RequestVote};
use crate::role::Role;

impl Raft {
    /// Reports that the process of server `id` has stopped. If that is this server's leader, the
    /// election starts now instead of after the election timeout. It succeeds once a majority has had
    /// such a report, because the other servers reject it while they have recent contact with the leader.
    ///
    /// Report only what you have evidence for, such as a rejected connection. A wrong report is safe, but
    /// wrong reports to a majority depose a healthy leader.
    ///
    /// With [`Config::read_lease`](crate::Config::read_lease), the election starts when the leader's
    /// lease has expired. The call has no effect in [`Profile::Lab`].
    pub fn server_down(&mut self, now_ms: u64, id: NodeId) {
        self.begin_input(now_ms, self.config.id);
        if self.config.profile == Profile::Lab || self.is_leader() || self.leader() != Some(id) {
            return;
        }
        self.become_follower(self.hard_state.term, None);
        if !self.can_campaign() {
            return;
        }
        self.failover_until_ms = self.election_deadline_ms;
        // Only a lease outlasts the loss of the leader (rule 52).
        let lease_ms = self.config.election_timeout_ms_min;
        match self.leader_contact_ms.map(|contact_ms| contact_ms + lease_ms) {
            Some(free_ms) if free_ms > self.now_ms => {
                self.election_deadline_ms = self.election_deadline_ms.min(free_ms)
            }
            _ => self.on_election_timeout(),
        }
    }

    /// Restores the deadline `until_ms` if the PreVote that has just started is part of a failover.
    pub(super) fn continue_failover(&mut self, until_ms: u64) {
        if self.now_ms < until_ms && self.role() == Role::PreCandidate {
            (self.failover_until_ms, self.election_deadline_ms) = (until_ms, until_ms);
        }
    }

    /// Decides between this server's PreVote and a rival's. Returns whether the rival must be rejected.
    pub(super) fn outranks(&mut self, rival: NodeId, m: &RequestVote) -> bool {
        let is_failing_over = self.now_ms < self.failover_until_ms && self.role() == Role::PreCandidate;
        if !is_failing_over || m.ballot != Ballot::PreVote || m.term != self.hard_state.term + 1 {
            return false;
        }
        // The cluster's ID varies the order, so that one server does not win all groups that share a process.
        let cluster = self.identity_cluster_id();
        let own_rank = (
            self.log.last_term(),
            self.log.last_index(),
            Reverse(self.config.id ^ cluster),
        );
        if own_rank < (m.last_log_term, m.last_log_index, Reverse(rival ^ cluster)) {
            self.become_follower(self.hard_state.term, None);
            return false;
        }
        self.repeat_pre_vote();
        true
    }

    /// Asks the voters again that have not granted the PreVote. They may have been waiting for the
    /// leader then, which a rival's request shows to be over. Each rival causes one round.
    fn repeat_pre_vote(&mut self) {
        let rounds_max = 2 * self.peers.len() as u32;
        for position in self.voting_peers() {
            if let RoleState::Candidate { votes, .. } = &mut self.role
                && votes[position].granted != Some(true)
                && votes[position].repeats < rounds_max
            {
                votes[position].repeats += 1;
                self.request_vote(position);
            }
        }
    }
}
