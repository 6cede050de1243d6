//! Leadership transfer (thesis §3.10).

use crate::NodeId;
use crate::leadership::Transfer;
use crate::message::{Message, TimeoutNow};
use crate::raft::results::Refused;
use crate::raft::state::{Raft, RoleState};

impl Raft {
    /// Transfers leadership to server `to` as soon as it has the whole log. Until then, and for at
    /// most an election timeout, this server accepts no proposals. [`status`](Raft::status) shows
    /// whether the transfer succeeded.
    ///
    /// If `to` is this server, the transfer in progress ends as if it had timed out. Its target may
    /// still win, if it has already been told to start an election.
    ///
    /// # Errors
    /// This server is not the leader, or `to` is not another voter and no transfer was ended.
    pub fn transfer(&mut self, now_ms: u64, to: NodeId) -> Result<(), Refused> {
        self.begin_input(now_ms, self.config.id);
        let position = self.peers.binary_search(&to);
        let is_voter = self.members().voters.contains(&to);
        let RoleState::Leader(leader) = &mut self.role else {
            return Err(self.not_leader().into());
        };
        if let Some(transfer) = leader.transfer.as_mut().filter(|_| to == self.config.id) {
            transfer.deadline_ms = self.now_ms;
            self.expire_transfer();
            return Ok(());
        }
        let Some(position) = position.ok().filter(|_| is_voter) else {
            return Err(Refused::Invalid("the transfer target must be another voter"));
        };
        leader.transfer = Some(Transfer {
            target: to,
            deadline_ms: self.now_ms + self.config.election_timeout_ms_max,
        });
        leader.reads.revoke_lease();
        self.advance_commit(); // rule 121 no longer holds it back
        self.continue_transfer(position);
        Ok(())
    }

    /// The target of the leadership transfer in progress.
    pub fn transferee(&self) -> Option<NodeId> {
        match &self.role {
            RoleState::Leader(leader) => leader.transfer.as_ref().map(|transfer| transfer.target),
            _ => None,
        }
    }

    /// Sends TimeoutNow if this follower is the transfer target and has the whole log. With less
    /// it could not win the election (rule 48).
    pub(super) fn continue_transfer(&mut self, position: usize) {
        let peer = self.peers[position];
        if self.transferee() == Some(peer) && self.role.follower(position).progress.match_index == self.log.last_index()
        {
            self.send_timeout_now(peer);
        }
    }

    pub(super) fn send_timeout_now(&mut self, to: NodeId) {
        let seq = self.next_seq();
        let term = self.hard_state.term;
        self.send(to, seq, Message::TimeoutNow(TimeoutNow { term }));
    }

    /// Abandons a transfer that has timed out, so that proposals are accepted again (rule 47). A
    /// TimeoutNow that is still queued is dropped, because its receiver would lack those proposals.
    pub(crate) fn expire_transfer(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role
            && (leader.transfer.take_if(|transfer| self.now_ms >= transfer.deadline_ms)).is_some()
        {
            self.drop_queued(|message| matches!(message, Message::TimeoutNow(_)));
        }
    }
}
