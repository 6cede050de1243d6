//! Transfer of leadership (thesis §3.10): the server that is to take over has the whole log,
//! for the leader takes no commands meanwhile; and the leader does not wait for ever.

use pontoon_core::{Index, NodeId, Role, Status, Term};

use super::{Checked, Link, Property, name};

const PROPERTY: Property = Property {
    name: "transfer of leadership",
    section: "thesis §3.10",
};

/// `to` is asked to take over. The leader's log ended at `index` when the transfer began.
pub(super) fn check_asked(server: usize, to: usize, index: Index, disk: Option<Link>, log: Option<Link>) -> Checked {
    PROPERTY.require(disk.is_some() && disk == log, || {
        let (leader, to) = (name(server), name(to));
        format!("{leader} sends TimeoutNow to {to}, which lacks entry {index}")
    })
}

/// A leader took a command.
pub(crate) fn check_proposed(server: usize, transferee: Option<NodeId>) -> Checked {
    PROPERTY.require(transferee.is_none(), || {
        format!("{} accepts a command during a leadership transfer", name(server))
    })
}

/// A leader's timer fired, so long after the latest transfer began.
pub(crate) fn check_over(server: usize, transferee: Option<NodeId>, since_ms: u64, timeout_ms: u64) -> Checked {
    PROPERTY.require(transferee.is_none() || since_ms < timeout_ms, || {
        let leader = name(server);
        format!("{leader} is still transferring leadership after {since_ms} ms")
    })
}

/// A server has received TimeoutNow, and nothing has overtaken that request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Handover {
    pub(crate) leader: NodeId,
    term: Term,
    last_index: Index,
    asked_ms: u64,
    pub(crate) has_campaigned: bool,
}

impl Handover {
    pub(crate) fn new(leader: NodeId, status: &Status, asked_ms: u64) -> Handover {
        Handover {
            leader,
            term: status.term,
            last_index: status.last_index,
            asked_ms,
            has_campaigned: false,
        }
    }

    /// What remains of the request after a step. New entries, other elections and a new leader end it.
    pub(crate) fn after(mut self, status: &Status) -> Option<Handover> {
        let is_next_term = status.term == self.term + 1;
        self.has_campaigned |= is_next_term && status.role == Role::Candidate;
        let is_own_election = is_next_term && self.has_campaigned && status.leader.is_none();
        let is_open = status.term == self.term || is_own_election;
        (is_open && status.last_index == self.last_index).then_some(self)
    }

    /// The server has applied a change, and the leader is still a voter. That leader may have cancelled
    /// the transfer, so the server must wait to be asked again (rule 91).
    pub(crate) fn check_waits(self, server: usize, status: &Status) -> Checked {
        let may_remove_leader = status.delivered_index < status.last_index;
        PROPERTY.require(may_remove_leader || status.term == self.term, || {
            format!("{} campaigns on an old request of a leader that stays", name(server))
        })
    }

    /// The server has applied a change, and is a voter that no leader will ask again. It must not wait
    /// for its timer (rule 91).
    pub(crate) fn check_applied(self, server: usize, status: &Status, now_ms: u64, timeout_ms: u64) -> Checked {
        let is_due = status.delivered_index == status.commit_index && now_ms < self.asked_ms + timeout_ms;
        PROPERTY.require(!is_due || status.role != Role::Follower, || {
            format!(
                "{} was asked to lead and has applied every change, but does not campaign",
                name(server)
            )
        })
    }
}
