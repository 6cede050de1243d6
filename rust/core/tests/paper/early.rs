//! Replication while the leader's own write is outstanding.

use crate::kit::*;
use pontoon_core::{Role, Work};

/// A leader of term 2 that is writing entry 1. Both followers have acknowledged it.
fn writing_leader() -> (Server, Work) {
    let mut server = server().term(1).lead();
    server.is_acked_by(2).is_acked_by(3);
    server.raft.propose(server.now_ms, "a".into()).unwrap();
    let mut work = server.takes();
    server.sends(std::mem::take(&mut work.send_early));
    server.is_acked_by(2).is_acked_by(3).sent();
    (server, work)
}

fn send_early(server: &mut Server) {
    assert!(server.raft.has_early());
    let early = server.raft.take_early(server.now_ms);
    assert!(!server.raft.has_early());
    server.sends(early);
}

/// Thesis §10.2.1; rule 71
#[test]
fn rule_71_the_next_batch_writes_entries_that_were_sent_early() {
    let (mut server, work) = writing_leader();
    server.raft.propose(server.now_ms, "b".into()).unwrap();
    send_early(&mut server);
    let m = server.append_to(2);
    assert_eq!(
        (m.prev_log_index, text(&m.entries).as_str(), m.leader_commit),
        (1, "2:b", 1)
    );
    assert_eq!(server.log(), "");
    server.finish(work);
    server.work();
    assert_eq!(server.log(), "2:a 2:b");
    assert_eq!(server.sent(), [], "nothing is sent twice");
}

/// Thesis §10.2.1; rules 5 and 71
#[test]
fn rule_71_the_leader_counts_only_what_it_has_written() {
    let (mut server, work) = writing_leader();
    server.raft.propose(server.now_ms, "b".into()).unwrap();
    send_early(&mut server);
    server.is_acked_by(2);
    server.finish(work);
    assert_eq!(server.commit(), 1, "entry 2 is durable on one server");
    server.work();
    assert_eq!((server.commit(), server.applied().as_str()), (2, "a b"));
}

/// The followers are a majority, but the leader applies only what it has written. Rules 6 and 71
#[test]
fn rule_71_followers_commit_while_the_leader_writes() {
    let (mut server, _work) = writing_leader();
    server.raft.propose(server.now_ms, "b".into()).unwrap();
    send_early(&mut server);
    server.is_acked_by(2).is_acked_by(3);
    assert_eq!((server.commit(), server.applied().as_str()), (2, ""));
}

/// Thesis §6.4; rule 71
#[test]
fn rule_71_a_read_is_confirmed_while_the_leader_writes() {
    let (mut server, _work) = writing_leader();
    server.reads(7);
    send_early(&mut server);
    assert_eq!(server.is_acked_by(3).may_read(), [(7, Some(1))]);
}

/// Rules 3 and 71
#[test]
fn rule_71_replies_still_wait_for_their_batch() {
    let (mut server, work) = writing_leader();
    server.receives(ask(2).by(3));
    server.raft.propose(server.now_ms, "b".into()).unwrap();
    send_early(&mut server);
    assert_eq!(server.replies(), []);
    server.finish(work);
    assert!(!server.work().grants());
}

/// Rule 71
#[test]
fn rule_71_only_a_writing_leader_sends_early() {
    let (mut server, work) = writing_leader();
    server.finish(work);
    server.raft.propose(server.now_ms, "b".into()).unwrap();
    assert_eq!(server.raft.take_early(server.now_ms), [], "the next batch sends it");

    let _work = server.takes();
    server.raft.propose(server.now_ms, "c".into()).unwrap();
    server.receives(append(3));
    assert_eq!(server.role(), Role::Follower);
    assert_eq!(server.raft.take_early(server.now_ms + 100), []);
}

#[test]
fn rule_71_heartbeats_continue_during_a_long_write() {
    let mut server = server().lead();
    server.is_acked_by(2).is_acked_by(3);
    server.raft.propose(server.now_ms, "a".into()).unwrap();
    server.takes();
    assert_eq!(server.raft.take_early(server.now_ms + 1).len(), 0);
    assert_eq!(server.raft.take_early(server.now_ms + 150).len(), 2);
}
