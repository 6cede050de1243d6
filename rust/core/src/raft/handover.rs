//! The successor's side of a leadership transfer (thesis §3.10).
//!
//! A server cannot campaign with a committed membership change that it has not applied (rule 20), and
//! may even learn of that commit from the replies to its vote requests. A leader that has stepped down
//! does not ask again, so the successor remembers the request until it has applied the change (rule 91).
//! A leader that stays repeats the request for as long as it wants the transfer, so its target waits for that.

use super::state::Raft;
use crate::message::{Ballot, Message, TimeoutNow, TimeoutNowReply};
use crate::role::Role;
use crate::{Index, NodeId, Term};

/// A leader's request that this server succeed it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handover {
    leader: NodeId,
    /// The leader's term. The request is good only for the election of the next term, because that
    /// election ignores leases, and only this leader has given up its lease.
    term: Term,
    /// This server's last index when it was asked.
    last_index: Index,
    deadline_ms: u64,
}

impl Raft {
    /// The transfer target starts an election as soon as it can.
    pub(super) fn on_timeout_now(&mut self, from: NodeId, ticket: u64, m: TimeoutNow) {
        let term = self.hard_state.term;
        self.send(from, ticket, Message::TimeoutNowReply(TimeoutNowReply { term }));
        if m.term != term || self.is_leader() {
            return;
        }
        self.handover = Some(Handover {
            leader: from,
            term,
            last_index: self.log.last_index(),
            deadline_ms: self.now_ms + self.config.election_timeout_ms_min,
        });
        if self.can_campaign() {
            self.take_over();
        }
    }

    /// Skips PreVote, because the other servers still have contact with the leader (rule 48).
    fn take_over(&mut self) {
        self.leader_contact_ms = None; // rule 18
        self.campaign(Ballot::TakeOver);
    }

    /// The host has applied a change. Starts or continues the election that waited for it.
    pub(super) fn resume_handover(&mut self) {
        let Some(handover) = self.handover.filter(|handover| self.is_still_wanted(handover)) else {
            return;
        };
        if self.role() != Role::Follower || !self.can_campaign() {
            return;
        }
        let has_campaigned = self.hard_state.voted_for == Some(self.config.id);
        if self.hard_state.term == handover.term && self.is_leaving(handover.leader) {
            self.take_over();
        } else if self.hard_state.term == handover.term + 1 && has_campaigned {
            // The votes are counted again, with the new members.
            self.become_candidate(Ballot::TakeOver);
            self.request_votes();
            if !self.pending.is_outstanding {
                self.elect_alone(self.pending.hard_state);
            }
        }
    }

    /// Whether `leader` has lost its vote, or loses it by the next change in the log. It may have
    /// stepped down before this server learns that the change is committed.
    fn is_leaving(&self, leader: NodeId) -> bool {
        let change = self.log.changes_after(self.delivered).next();
        let next = change.and_then(|change| self.members().after(change).ok());
        !next.as_ref().unwrap_or(self.members()).is_voter(leader)
    }

    /// A leader that remains a voter sends new entries only after it has abandoned the transfer.
    fn is_still_wanted(&self, handover: &Handover) -> bool {
        let is_abandoned = self.log.last_index() > handover.last_index && self.members().is_voter(handover.leader);
        self.now_ms < handover.deadline_ms && !is_abandoned
    }

    /// The current term has a leader, which ends a request from an earlier term.
    pub(super) fn end_handover(&mut self) {
        self.handover.take_if(|handover| handover.term < self.hard_state.term);
    }
}
