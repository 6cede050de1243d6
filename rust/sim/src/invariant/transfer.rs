//! Transfer of leadership (thesis §3.10): the server that is to take over has the whole log,
//! for the leader takes no commands meanwhile; and the leader does not wait for ever.

use pontoon_core::{Index, NodeId};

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
