//! A server whose own disk is slower than a majority's.

use crate::kit::*;
use pontoon_core::{Apply, Payload, SnapshotError, Work};

/// A service's leader of term 1, whose followers have its first entry.
fn leader(is_volatile: bool) -> Server {
    leader_from(server().service(), is_volatile)
}

fn leader_from(setup: ServerBuilder, is_volatile: bool) -> Server {
    let mut server = setup.lead();
    server.raft.set_volatile_state_machine(is_volatile);
    server.is_acked_by(2).is_acked_by(3).waits(10);
    server.is_acked_by(2).is_acked_by(3).sent();
    server
}

/// Sends a command to the followers, and begins to write it.
fn begins_write(server: &mut Server, command: &str) -> Work {
    server.raft.propose(server.now_ms, command.into()).unwrap();
    let mut work = server.takes();
    server.sends(std::mem::take(&mut work.send_early));
    work
}

fn sends_early(server: &mut Server) -> &mut Server {
    let early = server.raft.take_early(server.now_ms);
    server.sends(early);
    server
}

/// Has a command committed by the followers during the leader's write.
fn commits_early(server: &mut Server, command: &str) {
    server.raft.propose(server.now_ms, command.into()).unwrap();
    sends_early(server).is_acked_by(2).is_acked_by(3);
}

#[test]
fn rule_118_a_leader_applies_what_the_followers_have_stored() {
    let mut server = leader(true);
    let before = server.applied();
    let _work = begins_write(&mut server, "a");
    assert_eq!(server.is_acked_by(2).applied(), before, "one disk has it");
    assert_eq!(server.is_acked_by(3).applied(), format!("{before} a"));
    assert_eq!(server.log(), "1:-");
}

#[test]
fn rule_118_a_membership_change_waits_for_the_disk() {
    let mut server = leader(true);
    let work = begins_write(&mut server, "a");
    server.is_acked_by(2).is_acked_by(3);
    let change = server.raft.propose_change(server.now_ms, read_change("~4"), false);
    commits_early(&mut server, "b");
    assert_eq!((change.unwrap().index, server.commit()), (3, 4));
    assert_eq!(server.raft.status().delivered_index, 2);
    server.finish(work);
    assert_eq!(server.work().raft.status().delivered_index, 4);
}

#[test]
fn rule_118_nothing_is_applied_ahead_before_the_first_write_of_a_term() {
    let mut server = server().service().term(2).log("1:a").start();
    server.raft.set_volatile_state_machine(true);
    server.receives(append(2).prev(1, 1).entries("2:b").commit(2));
    let _work = server.takes();
    assert_eq!(server.work().applied(), "a");
}

#[test]
fn rule_118_a_received_snapshot_waits_for_the_disk() {
    let mut server = server().service().term(2).log("2:a").start();
    server.raft.set_volatile_state_machine(true);
    server.receives(install(2, 9, 2, "state").members(server.raft.members().clone()));
    assert!(!server.raft.has_apply());
    let work = server.takes();
    assert!(!server.raft.has_apply());
    server.finish(work);
    assert!(matches!(server.raft.next_apply(1), Some(Apply::Snapshot(_))));
}

/// Writes each `(KiB, ms)`, and returns for how many KiB the leader then applies commands during a write.
fn distance_kib_after(writes: &[(usize, u64)]) -> u64 {
    let command = |kib: usize| "x".repeat((kib << 10) - Payload::Command("".into()).cost());
    let setup = server().service().tune(|config| {
        (config.election_timeout_ms_min, config.election_timeout_ms_max) = (1000, 2000);
    });
    let mut server = leader_from(setup, true);
    for &(kib, ms) in writes {
        let work = begins_write(&mut server, &command(kib));
        server.is_acked_by(2).is_acked_by(3).now_ms += ms;
        server.finish(work);
    }
    let stored = server.commit();
    let _work = begins_write(&mut server, &command(64));
    server.is_acked_by(2).is_acked_by(3);
    for _ in 0..300 {
        commits_early(&mut server, &command(64));
    }
    assert_eq!(server.commit(), stored + 301);
    (server.raft.status().delivered_index - stored) * 64
}

#[test]
fn rule_118_the_distance_is_bounded() {
    assert_eq!(distance_kib_after(&[]), 128);
    assert_eq!(distance_kib_after(&[(8 << 10, 1)]), 16 << 10);
}

#[test]
fn rule_118_the_distance_follows_the_disk() {
    assert_eq!(distance_kib_after(&[(512, 50)]), 1280);
    assert_eq!(distance_kib_after(&[(512, 0)]), 2048, "at most four writes");
    assert_eq!(distance_kib_after(&[(512, 50), (1, 50)]), 640, "only a sync");
    assert_eq!(distance_kib_after(&[(512, 0), (1, 0), (1, 0), (1, 0), (1, 0)]), 128);
    assert_eq!(distance_kib_after(&[(512, 50), (512, 250)]), 256);
    assert_eq!(distance_kib_after(&[(512, 50), (64, 250)]), 128);
}

#[test]
fn rule_118_the_labs_apply_nothing_ahead() {
    let mut server = server().term(2).log("2:a").start();
    server.raft.set_volatile_state_machine(true);
    server.receives(append(2).prev(1, 2).entries("2:b").commit(2));
    let _work = server.takes();
    assert_eq!(server.work().applied(), "a");
}

#[test]
fn rule_119_a_snapshot_waits_for_its_entries() {
    let mut server = leader(true);
    let work = begins_write(&mut server, "a");
    server.is_acked_by(2).is_acked_by(3).snapshots(2, "2");
    for (index, command) in [(3, "b"), (4, "c")] {
        commits_early(&mut server, command);
        server.snapshots(index, command);
    }
    let repeated = server.raft.snapshot(server.now_ms, 4, "again".into());
    assert!(matches!(
        repeated,
        Err(SnapshotError::OutOfRange { snapshot_index: 4, .. })
    ));

    server.finish(work);
    let work = server.takes();
    let persist = work.persist.clone().unwrap();
    assert_eq!(persist.snapshot.unwrap().index, 2);
    assert_eq!(text(&persist.log.unwrap().entries), "1:b 1:c");
    server.finish(work);
    assert_eq!(server.work().persisted().snapshot.as_ref().unwrap().index, 4);
}

#[test]
fn rule_119_the_leaders_snapshot_replaces_one_that_waits() {
    let mut server = server().service().term(2).log("2:a").start();
    server.raft.set_volatile_state_machine(true);
    server.receives(append(2).prev(1, 2).entries("2:b").commit(2));
    let work = server.takes();
    server.work().snapshots(2, "own");
    server.receives(install(2, 9, 2, "state").members(server.raft.members().clone()));
    server.finish(work);
    assert_eq!(server.work().persisted().snapshot.as_ref().unwrap().index, 9);
}

#[test]
fn rule_120_a_follower_learns_of_a_commit_during_its_write() {
    let mut server = server().service().term(2).log("2:a").start();
    server.raft.set_volatile_state_machine(true);
    server.receives(append(2).prev(1, 2).entries("2:b 2:c 2:d"));
    let _work = server.takes();
    assert_eq!(server.hears(append(2).prev(1, 2).commit(2)).applied(), "a b");
    assert_eq!(server.hears(answer_read(2, 7, Some(3))).applied(), "a b c");
    assert_eq!(server.hears(append(2).prev(1, 2).commit(9)).applied(), "a b c d");
}

#[test]
fn rule_120_an_entry_of_an_earlier_term_shows_nothing() {
    let mut server = server().service().term(3).log("1:a 2:b").start();
    server.raft.set_volatile_state_machine(true);
    assert_eq!(server.hears(append(3).prev(1, 1).commit(2)).commit(), 1);
    assert_eq!(server.hears(answer_read(3, 7, Some(2))).commit(), 1);
}

#[test]
fn rule_120_a_membership_change_needs_a_request_that_covers_it() {
    let mut server = server().service().term(2).log("2:a 2:!3 2:b").start();
    server.raft.set_volatile_state_machine(true);
    assert_eq!(server.hears(append(2).prev(1, 2).commit(3)).commit(), 1);
}

#[test]
fn rule_120_a_waiting_follower_gets_the_commit_before_its_acknowledgement() {
    let mut server = leader(true);
    server.proposes("a");
    server.raft.expedite_commit(server.now_ms, 3);
    server.sent();
    let request = server.is_acked_by(2).append_to(3);
    assert_eq!((request.prev_log_index, request.leader_commit), (1, 2));
    assert!(!server.raft.has_work());
}

#[test]
fn rule_121_a_leader_commits_only_what_it_can_apply() {
    let mut server = leader(false);
    let work = begins_write(&mut server, "a");
    server.is_acked_by(2).is_acked_by(3).reads(7);
    assert_eq!(sends_early(&mut server).is_acked_by(2).may_read(), [(7, Some(1))]);
    server.finish(work);
    assert_eq!(server.commit(), 2);
}

#[test]
fn rule_121_a_forwarded_command_does_not_wait_for_the_leaders_disk() {
    let mut server = leader(false);
    let before = server.applied();
    let _work = begins_write(&mut server, "a");
    server.raft.expedite_commit(server.now_ms, 2);
    assert_eq!(server.is_acked_by(2).is_acked_by(3).commit(), 2);
    assert_eq!(server.applied(), before);
}

#[test]
fn rule_121_a_transfer_does_not_wait_for_the_leaders_disk() {
    let mut server = leader(false);
    let _work = begins_write(&mut server, "a");
    server.is_acked_by(2).sent();
    server.raft.transfer(server.now_ms, 2).unwrap();
    assert_eq!(sends_early(&mut server).sent(), [], "the command is not committed");
    server.is_acked_by(3);
    let requests = sends_early(&mut server).sent_to(2);
    assert!(matches!(requests[..], [pontoon_core::Message::TimeoutNow(_)]));
}
