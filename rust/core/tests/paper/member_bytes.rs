//! The encodings of memberships and changes, which C programs read and write.

use pontoon_core::*;

#[test]
fn a_membership_lists_its_servers_in_ascending_order() {
    let members = Membership {
        learners: vec![2],
        removed: vec![1],
        ..Membership::of(vec![3])
    };
    assert_eq!(
        members.seats(),
        [(1, seat::REMOVED), (2, seat::LEARNER), (3, seat::VOTER)]
    );
    assert_eq!(Membership::from_bytes(&members.to_bytes()), Some(members));
}

#[test]
fn a_membership_with_unknown_flags_or_missing_bytes_is_rejected() {
    let bytes = Membership::of(vec![1]).to_bytes();
    for (at, value) in [(0, 2), (9, 32)] {
        let mut corrupt = bytes.clone();
        corrupt[at] = value;
        assert_eq!(Membership::from_bytes(&corrupt), None, "byte {at}");
    }
    assert_eq!(Membership::from_bytes(&bytes[..9]), None);
}

#[test]
fn a_change_has_at_most_1024_steps() {
    for count in [1, 1024, 1025, 2000] {
        let change = Change::new((1..=count).map(|id| (id, Standing::Learner)).collect());
        let decoded = Change::from_bytes(&change.to_bytes());
        assert_eq!(decoded, (count <= 1024).then_some(change), "{count} steps");
    }
}
