//! A report that the leader is down starts a PreVote, unless a lease is running. Servers that start
//! one together agree on an order: the longest log, and then the lowest ID (rules 86 and 87).

use std::cmp::Reverse;

use pontoon_core::{NodeId, RequestVote, Role, Status};

use super::{Checked, Property, name};

const PROPERTY: Property = Property {
    name: "failover",
    section: "rules 86 and 87",
};

/// A server was told that `down` has stopped.
pub(crate) fn check_reported(
    server: usize,
    down: NodeId,
    (before, after): (&Status, &Status),
    can_campaign: bool,
    has_lease: bool,
) -> Checked {
    let server = name(server);
    if before.role != Role::Follower || before.leader != Some(down) {
        return PROPERTY.require(before == after, || {
            format!("{server} reacts to a report about a server that it does not follow")
        });
    }
    let campaigns = after.role != Role::Follower;
    PROPERTY.require(!has_lease || !campaigns, || {
        format!("{server} campaigns during its leader's lease")
    })?;
    PROPERTY.require(campaigns || has_lease || !can_campaign, || {
        format!("{server} knows that its leader is down, and waits")
    })
}

/// A server whose own PreVote follows a report was asked by `rival` for the same term. Returns whether
/// it comes first in the order.
pub(crate) fn comes_first(server: usize, own: &Status, rival: usize, m: &RequestVote) -> bool {
    (own.last_term, own.last_index, Reverse(server)) > (m.last_log_term, m.last_log_index, Reverse(rival))
}

pub(crate) fn check_withdrawn(server: usize, after: &Status) -> Checked {
    PROPERTY.require(after.role == Role::Follower, || {
        format!(
            "{} keeps campaigning against a server that comes before it",
            name(server)
        )
    })
}

pub(crate) fn check_rejected(server: usize, granted: bool) -> Checked {
    PROPERTY.require(!granted, || {
        format!(
            "{} campaigns, and grants a PreVote to a server that comes after it",
            name(server)
        )
    })
}
