//! `Membership::after` against a model, for every change of up to two steps to four servers.

use std::collections::BTreeMap;

use pontoon_core::Standing::{Learner, Removed, Voter};
use pontoon_core::{Change, Membership, NodeId, Standing, Transition};

const BEFORE: [(NodeId, Standing); 4] = [(1, Voter), (2, Voter), (3, Learner), (4, Removed)];

fn settled(roles: &BTreeMap<NodeId, Standing>) -> Membership {
    let with = |role| roles.keys().copied().filter(|id| roles[id] == role).collect();
    Membership {
        learners: with(Learner),
        removed: with(Removed),
        ..Membership::of(with(Voter))
    }
}

fn check(change: &Change) {
    let before = settled(&BEFORE.into());
    let expected = settled(&BEFORE.into_iter().chain(change.steps.iter().copied()).collect());
    let Ok(mut next) = before.after(change) else {
        return assert_eq!(expected.voters, [], "{change:?} is rejected");
    };
    assert_eq!(
        Membership::from_seats(next.seats(), next.auto_leave),
        next,
        "{change:?}"
    );
    let is_joint = change.steps.len() > 1 || change.transition != Transition::Auto;
    assert_eq!(next.is_joint(), is_joint, "{change:?}");
    assert_eq!(next.auto_leave, is_joint && change.transition != Transition::Explicit);
    if is_joint {
        assert_eq!((&next.outgoing, &next.voters), (&before.voters, &expected.voters));
        let mut others = next.learners.iter().chain(&next.removed);
        assert!(others.all(|id| !next.is_voter(*id)), "{change:?}: {next:?}");
        assert!(next.after(change).is_err(), "{change:?} is accepted during another");
        next = next.after(&Change::default()).unwrap();
    }
    assert_eq!(next, expected, "{change:?}");
    assert!(next.after(&Change::default()).is_err(), "{change:?} ends twice");
}

#[test]
fn every_change_ends_with_the_roles_that_it_names() {
    let steps = || (1..=4).flat_map(|id| [Voter, Learner, Removed].map(|role| (id, role)));
    let pairs = steps().flat_map(|first| steps().map(move |second| vec![first, second]));
    for steps in steps().map(|step| vec![step]).chain(pairs) {
        for transition in [Transition::Auto, Transition::Implicit, Transition::Explicit] {
            check(&Change {
                transition,
                ..Change::new(steps.clone())
            });
        }
    }
}
