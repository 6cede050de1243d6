//! A server becomes a voter only after it has replied (rule 110).

use pontoon_core::{Change, Refused, Standing};

use crate::kit::trio::Trio;

/// Servers 1 and 2 are the voters, and server 3 has never run. Returns the leader and the follower.
fn two_voters() -> (Trio, usize, usize) {
    let mut trio = Trio::stopped(0, Vec::new());
    (0..2).for_each(|at| trio.bootstrap(at, &[1, 2]));
    trio.start(&[0, 1]);
    trio.run(5000);
    let leader = trio.propose();
    (trio, leader, 1 - leader)
}

#[test]
fn rule_110_only_a_forced_change_adds_a_voter_that_has_never_replied() {
    for is_learner in [false, true] {
        let (mut trio, leader, _) = two_voters();
        if is_learner {
            trio.change(&[(2, Standing::Learner)]);
        }
        let (now_ms, raft) = (trio.now_ms, trio.raft(leader));
        let before = raft.status();
        for steps in [
            vec![(3, Standing::Voter)],
            vec![(4, Standing::Learner), (1, Standing::Voter), (3, Standing::Voter)],
        ] {
            let change = Change::new(steps);
            let result = raft.propose_change(now_ms, change.clone(), false);
            assert_eq!(result, Err(Refused::Behind { server: 3 }));
            assert_eq!(raft.status(), before);
            assert!(raft.clone().force_change(now_ms, change, false).is_ok());
        }
    }
}

/// The follower never receives a message from the new voter's first storage.
#[test]
fn rule_110_a_server_that_has_the_promotion_notices_that_the_new_voter_is_wiped() {
    let (mut trio, leader, follower) = two_voters();
    trio.start(&[2]);
    trio.change(&[(2, Standing::Learner)]);
    trio.run(1000);
    trio.change(&[(2, Standing::Voter)]);
    trio.servers[follower] = None;
    let before = trio.commit(leader);
    trio.propose();
    assert!(trio.commit(leader) > before);

    trio.servers[leader] = None;
    trio.wipe(&[2]);
    trio.start(&[follower]);
    assert!(!trio.elects(), "both servers lack the committed command");
}

#[test]
fn an_initial_voter_that_has_never_replied_does_not_prevent_a_change() {
    let mut trio = Trio::stopped(0, Vec::new());
    (0..2).for_each(|at| trio.bootstrap(at, &[1, 2, 3]));
    trio.start(&[0, 1]);
    trio.run(5000);
    let (leader, now_ms) = (trio.propose(), trio.now_ms);
    let change = Change::new(vec![(3, Standing::Voter), (4, Standing::Learner)]);
    assert!(trio.raft(leader).propose_change(now_ms, change, false).is_ok());
}
