//! A leadership transfer to a server that has a membership change to apply (rule 91).

use pontoon_core::{Ballot, Change, Membership, Message, NodeId, Role, Standing};
use pontoon_testhost::apply;

use crate::kit::trio::Trio;
use crate::kit::*;

/// Commits the removal of a server. Only the leader applies it.
fn remove(trio: &mut Trio, leader: usize, removed: usize) {
    trio.applies = false;
    let (change, now_ms) = (
        Change::new(vec![(removed as NodeId + 1, Standing::Removed)]),
        trio.now_ms,
    );
    trio.raft(leader).propose_change(now_ms, change, false).unwrap();
    trio.settle(|_| false);
    apply(trio.raft(leader), now_ms, true);
}

#[test]
fn rule_91_a_successor_campaigns_when_it_has_applied_the_change() {
    let (mut trio, [leader, ..]) = Trio::bootstrapped(0);
    remove(&mut trio, leader, leader);
    trio.run(50);
    assert_eq!(trio.leader(), None);
    trio.applies = true;
    trio.run(20);
    assert!(trio.leader().is_some());
}

#[test]
fn rule_91_an_interrupted_election_continues_in_its_term() {
    let (mut trio, [leader, target, removed]) = Trio::bootstrapped(0);
    let (term, now_ms) = (trio.raft(leader).status().term, trio.now_ms);
    remove(&mut trio, leader, removed);
    trio.servers[removed] = None;
    trio.raft(leader).transfer(now_ms, target as NodeId + 1).unwrap();
    // The target learns of the commit from the old leader's vote.
    trio.settle(|m| matches!(m.envelope.message, Message::AppendEntries(_)));
    assert_eq!(trio.leader(), None);
    trio.applies = true;
    trio.run(20);
    assert_eq!(
        (trio.leader(), trio.raft(target).status().term),
        (Some(target), term + 1)
    );
}

#[test]
fn rule_91_a_cancelled_transfer_does_not_depose_the_leader_later() {
    for has_new_entry in [false, true] {
        let (mut trio, [leader, target, removed]) = Trio::bootstrapped(0);
        remove(&mut trio, leader, removed);
        trio.run(20);
        let now_ms = trio.now_ms;
        for to in [target, leader] {
            trio.raft(leader).transfer(now_ms, to as NodeId + 1).unwrap();
            trio.settle(|_| false);
        }
        if has_new_entry {
            trio.propose();
        }
        trio.applies = true;
        trio.run(100);
        assert_eq!(trio.leader(), Some(leader));
    }
}

#[test]
fn a_leader_that_stays_asks_a_slow_target_again() {
    let (mut trio, [leader, target, removed]) = Trio::bootstrapped(0);
    remove(&mut trio, leader, removed);
    trio.run(20);
    let now_ms = trio.now_ms;
    trio.raft(leader).transfer(now_ms, target as NodeId + 1).unwrap();
    trio.run(20);
    assert_eq!(trio.leader(), Some(leader));
    trio.applies = true;
    trio.run(100); // a heartbeat interval
    assert_eq!(trio.leader(), Some(target));
}

#[test]
fn a_successor_need_not_know_that_the_leaders_removal_is_committed() {
    for (delay_ms, role) in [(10, Role::Candidate), (5000, Role::Follower)] {
        let mut server = server().service().start();
        server.receives(append(1).by(2).entries("1:- 1:+4 1:!2").commit(2));
        server.receives(take_over(1).by(2));
        assert_eq!(server.role(), Role::Follower);
        server.now_ms += delay_ms;
        server.work();
        assert_eq!(server.role(), role, "applied after {delay_ms} ms");
    }
}

#[test]
fn rule_91_a_target_does_not_resume_the_election_that_it_lost_to_the_leader() {
    let mut server = server().service().term(1).voted(1).start();
    server.receives(append(1).entries("1:- 1:+4").commit(2));
    server.hears(take_over(1));
    assert_eq!((server.role(), server.leader()), (Role::Follower, Some(2)));
}

#[test]
fn rule_91_a_successor_campaigns_when_its_host_sets_the_members() {
    let mut server = server().service().tune(|c| c.voters = vec![2, 3]).start();
    assert_eq!(server.follows(1).hears(take_over(1)).role(), Role::Follower);
    server
        .raft
        .set_members(server.now_ms, Membership::of(vec![1, 3]))
        .unwrap();
    assert_eq!((server.role(), server.term()), (Role::Candidate, 2));
}

/// A server that led before its vote was durable could crash, and then lead the same term again.
#[test]
fn rule_16_a_successor_that_is_left_alone_leads_as_soon_as_its_vote_is_durable() {
    for finished_steps in 0..3 {
        let mut server = server().service().of(2).start();
        server.follows(1).receives(take_over(1));
        let mut write = (finished_steps >= 1).then(|| server.takes());
        if let Some(write) = write.take_if(|_| finished_steps == 2) {
            server.finish(write);
        }
        server.raft.set_members(server.now_ms, Membership::of(vec![1])).unwrap();
        let is_durable = server.persisted_vote() == (2, Some(1));
        assert_eq!(
            server.role() == Role::Leader,
            is_durable,
            "after {finished_steps} steps"
        );
        if let Some(write) = write {
            server.finish(write);
        }
        assert_eq!((server.work().role(), server.term()), (Role::Leader, 2));
    }
}

#[test]
fn rule_91_a_request_is_good_only_for_the_next_term_and_an_own_election() {
    for term in [2, 3] {
        let mut server = server().service().start();
        server.receives(append(1).entries("1:- 1:!2").commit(2));
        server.receives(take_over(1));
        server.hears(ask(term).log(2, 1).ballot(Ballot::TakeOver).by(3));
        assert_eq!(server.raft.members().removed, [2]);
        assert_eq!(
            (server.role(), server.persisted_vote()),
            (Role::Follower, (term, Some(3)))
        );
    }
}

#[test]
fn rule_91_new_entries_end_the_request_only_of_a_leader_that_stays() {
    for (removed, role) in [(2, Role::Candidate), (3, Role::Follower)] {
        let mut server = server().service().start();
        server.receives(append(1).entries(&format!("1:- 1:!{removed}")).commit(2));
        server.receives(take_over(1));
        server.hears(append(1).prev(2, 1).entries("1:a").commit(2));
        assert_eq!(server.role(), role, "without server {removed}");
    }
}

#[test]
fn rule_91_a_successor_that_has_led_and_stepped_down_does_not_campaign_in_that_term_again() {
    let mut server = server().service().start();
    let mut vote = granted(2);
    vote.message.ballot = Ballot::TakeOver;
    server.follows(1).hears(take_over(1)).hears(vote);
    assert_eq!(server.role(), Role::Leader);
    server.is_acked_by(2).is_acked_by(3);
    for voters in [vec![3], vec![1, 3]] {
        server.raft.set_members(server.now_ms, Membership::of(voters)).unwrap();
        if server.work().role() == Role::Leader {
            server.is_acked_by(3);
        }
        assert_eq!((server.role(), server.term()), (Role::Follower, 2));
    }
}
