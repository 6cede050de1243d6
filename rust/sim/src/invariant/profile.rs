//! What takes an index: in the lab profile nothing but commands; in the
//! service profile each leader's first entry is a no-op, and no other is (§8).
//! In the lab profile, a leader also accepts every command (Figure 2).

use pontoon_core::{Entry, Payload, Profile, Role, Term};

use super::{Checked, Property, name};

const PROPERTY: Property = Property {
    name: "no-op entries",
    section: "§8",
};

const PROPOSALS: Property = Property {
    name: "a leader accepts commands",
    section: "Figure 2",
};

/// A server has rejected a command (rule 122).
pub(crate) fn check_rejected(server: usize, profile: Profile, role: Role) -> Checked {
    PROPOSALS.require(profile == Profile::Service || role != Role::Leader, || {
        format!("{} leads in the lab profile, but rejects a command", name(server))
    })
}

/// `entry` stands behind one of term `before`.
#[inline]
pub(crate) fn check(server: usize, profile: Profile, before: Term, entry: &Entry) -> Checked {
    let due = profile == Profile::Service && entry.term > before;
    let is_known = profile == Profile::Service || matches!(entry.payload, Payload::Command(_));
    PROPERTY.require(is_known && (entry.payload == Payload::Noop) == due, || {
        format!("{} has {:?} behind an entry of term {before}", name(server), entry)
    })
}
