//! What a leader may call committed: an entry of its own term that is durable
//! on a majority, and all before it (§5.3, §5.4.2, Figure 8); on a majority of the
//! old and of the new voters while the membership changes (§6).

use pontoon_core::{Index, Term};

use super::seats::{Seats, names};
use super::{Checked, Link, Property, name};

const PROPERTY: Property = Property {
    name: "commit rule",
    section: "§5.4.2",
};

/// `holders` have the leader's entry `link` at `index` on disk; `members` is the
/// leader's membership.
pub(crate) fn check(
    server: usize,
    term: Term,
    index: Index,
    link: Option<Link>,
    holders: u32,
    members: Seats,
) -> Checked {
    let leader = || format!("{} (term {term})", name(server));
    PROPERTY.require(link.is_some(), || {
        format!(
            "{} commits index {index}, which it never asked its host to write",
            leader()
        )
    })?;
    PROPERTY.require(link.is_some_and(|link| link.term == term), || {
        format!("{} commits index {index} of an older term by counting", leader())
    })?;
    PROPERTY.require(members.is_quorum(holders), || {
        format!(
            "{} commits index {index}, which is durable on [{}] of {members}",
            leader(),
            names(holders)
        )
    })
}
