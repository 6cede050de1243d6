//! The messages that leave while a server's own write is outstanding.

use crate::kit::*;
use pontoon_core::{AppendEntriesReply, Appended, Config, Delivery, Envelope, Label, Message, Raft, Role, Work};

/// The flags in a sequence number.
const MAY_OVERTAKE: u64 = 1 << 46;
const HAS_OVERTAKEN: u64 = 1 << 47;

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
fn rule_71_entries_may_leave_before_their_batch_is_taken() {
    let (mut server, work) = writing_leader();
    server.finish(work);
    server.raft.propose(server.now_ms, "b".into()).unwrap();
    send_early(&mut server);
    assert_eq!(text(&server.append_to(2).entries), "2:b");
    server.sent();
    assert_eq!(server.work().log(), "2:a 2:b");
    assert_eq!(server.sent(), [], "nothing is sent twice");
}

/// Rule 71
#[test]
fn rule_71_a_deposed_leader_sends_nothing_early() {
    let (mut server, _work) = writing_leader();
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

#[test]
fn a_leader_collects_entries_twice_as_long_at_the_start_of_its_write() {
    for ends_write in [false, true] {
        let mut server = server().service().tune(|config| config.coalesce_ms = 10).lead();
        server.is_acked_by(2).is_acked_by(3);
        server.waits(20).is_acked_by(2).is_acked_by(3);
        server.raft.propose(server.now_ms, "a".into()).unwrap();
        let work = server.takes();
        server.raft.propose(server.now_ms, "b".into()).unwrap();
        if ends_write {
            server.finish(work);
        }
        let due_ms = server.now_ms + if ends_write { 10 } else { 20 };
        assert_eq!(server.raft.deadline_ms(), due_ms);
        assert_eq!(server.raft.take_early(due_ms - 1).len(), 0);
        assert_eq!(server.raft.take_early(due_ms).len(), 2);
        server.raft.propose(due_ms, "c".into()).unwrap();
        assert_eq!(server.raft.deadline_ms(), due_ms + 10);
    }
}

/// A follower in term 2 that has stored entry 1, and is writing entry 2, which it knows to be committed.
fn writing_follower(builder: ServerBuilder) -> (Server, Work) {
    let mut server = builder.term(2).log("2:a").start();
    server.receives(append(2).seq(1).prev(1, 2).entries("2:b").commit(2));
    let work = server.takes();
    (server, work)
}

fn early_messages(server: &mut Server) -> Vec<Message> {
    let has_early = server.raft.has_early();
    let early = server.raft.take_early(server.now_ms);
    assert_eq!(has_early, !early.is_empty());
    early.into_iter().map(|outgoing| outgoing.envelope.message).collect()
}

fn success(seq: u64, match_index: u64) -> Message {
    Message::AppendEntriesReply(AppendEntriesReply {
        term: 2,
        request_term: 2,
        seq,
        outcome: Appended::Success { match_index },
    })
}

#[test]
fn rule_114_a_heartbeat_has_its_reply_during_a_write() {
    let (mut server, work) = writing_follower(server().service());
    server.receives(append(2).seq(2).prev(2, 2).entries("2:c"));
    server.receives(append(2).seq(3 | MAY_OVERTAKE).prev(1, 2));
    assert_eq!(
        early_messages(&mut server),
        [success(3 | MAY_OVERTAKE | HAS_OVERTAKEN, 1)]
    );
    server.finish(work);
    assert_eq!(early_messages(&mut server), [], "entry 3 is not written");
    assert_eq!(server.work().replies(), [success(1, 2), success(2, 3)]);

    server.receives(append(2).seq(4 | MAY_OVERTAKE).prev(3, 2));
    assert_eq!(early_messages(&mut server), [success(4 | MAY_OVERTAKE, 3)]);
    assert!(!server.raft.has_work());
}

#[test]
fn rule_114_the_reply_to_a_heartbeat_names_only_durable_entries() {
    let (mut server, work) = writing_follower(server().service());
    server.receives(append(2).seq(2 | MAY_OVERTAKE).prev(2, 2));
    assert_eq!(early_messages(&mut server), []);
    server.finish(work);
    assert_eq!(early_messages(&mut server), [success(2 | MAY_OVERTAKE, 2)]);
}

#[test]
fn rule_114_a_replaced_entry_is_not_durable_at_its_old_index() {
    let mut server = server().service().term(2).log("1:a 1:b").start();
    server.receives(append(2).seq(1).prev(1, 1).entries("2:c"));
    server.receives(append(2).seq(2 | MAY_OVERTAKE).prev(2, 2));
    assert_eq!(early_messages(&mut server), []);
}

#[test]
fn rule_114_no_reply_leaves_before_a_received_snapshot_is_durable() {
    let mut server = server().service().term(2).log("2:a").committed(1).start();
    server.receives(install(2, 9, 2, "state").members(server.raft.members().clone()));
    server.receives(append(2).seq(2 | MAY_OVERTAKE));
    assert_eq!(early_messages(&mut server), []);
}

#[test]
fn rule_114_no_message_leaves_before_its_term_is_durable() {
    let (mut server, work) = writing_follower(server().service());
    server.receives(append(3).seq(1 | MAY_OVERTAKE).prev(1, 2).by(3));
    server.raft.read(server.now_ms, 7);
    assert_eq!(early_messages(&mut server), []);
    server.finish(work);
    assert_eq!(early_messages(&mut server), []);

    let work = server.takes();
    server.receives(append(3).seq(2 | MAY_OVERTAKE).prev(1, 2).by(3));
    assert_eq!(early_messages(&mut server), [], "the term is being written");
    server.finish(work);
    assert_eq!(early_messages(&mut server).len(), 1);
}

#[test]
fn rule_114_no_reply_confirms_a_change_before_its_commit_is_durable() {
    let mut server = server().service().term(2).log("2:a 2:!3").start();
    server.receives(append(2).seq(1 | MAY_OVERTAKE).prev(2, 2).commit(2));
    assert_eq!(early_messages(&mut server), []);
    assert_eq!(server.takes().persist.unwrap().commit_index, 2);
}

#[test]
fn rule_114_no_reply_shows_an_identity_that_is_not_durable() {
    let stored = server().term(2).start().persisted().clone();
    let mut raft = Raft::restore(Config::service(1, vec![1, 2, 3], 7), stored, 0).unwrap();
    let heartbeat = Envelope {
        from: 2,
        to: 1,
        label: Label::Absent,
        message: append(2).seq(1 | MAY_OVERTAKE).message.into_message(),
    };
    raft.receive(0, 1, heartbeat.clone()).unwrap();
    assert_eq!(raft.take_early(0), []);
    assert!(raft.take_work(0).unwrap().persist.is_some());
    raft.work_done(0);
    raft.receive(0, 2, heartbeat).unwrap();
    assert_eq!(raft.take_early(0).len(), 1);
}

#[test]
fn rule_114_the_messages_of_a_read_leave_during_a_write() {
    let (mut follower, _work) = writing_follower(server().service());
    follower.raft.read(follower.now_ms, 7);
    assert!(matches!(early_messages(&mut follower)[..], [Message::ReadIndex(_)]));

    let mut leader = settled_leader();
    leader.raft.propose(leader.now_ms, "a".into()).unwrap();
    let _work = leader.takes();
    leader.receives(ask_read(leader.term(), 7).by(3));
    send_early(&mut leader);
    let heartbeat = leader.append_to(2);
    leader.receives(matched(leader.term(), heartbeat.seq | HAS_OVERTAKEN, 1).by(2));
    assert!(matches!(early_messages(&mut leader)[..], [Message::ReadIndexReply(_)]));
}

#[test]
fn rule_114_the_labs_send_no_reply_early() {
    let (mut server, _work) = writing_follower(server());
    server.receives(append(2).seq(2 | MAY_OVERTAKE).prev(1, 2));
    server.raft.read(server.now_ms, 7);
    assert_eq!(early_messages(&mut server), []);
}

/// A service's leader whose followers have its first entry, and know that it is committed.
fn settled_leader() -> Server {
    let mut server = server().service().lead();
    server.is_acked_by(2).is_acked_by(3).waits(10);
    server.is_acked_by(2).is_acked_by(3).sent();
    server
}

/// The leader may be one that takes any such reply as proof of a loss.
#[test]
fn rule_115_a_reply_overtakes_only_if_the_leader_allows_it() {
    let (mut server, _work) = writing_follower(server().service());
    server.receives(append(2).seq(2).prev(1, 2));
    assert_eq!(early_messages(&mut server), []);
}

#[test]
fn rule_115_a_reply_that_has_overtaken_causes_no_copy() {
    for delivery in [Delivery::BestEffort, Delivery::Ordered] {
        let mut server = settled_leader();
        server.raft.set_delivery(delivery);
        server.proposes("a");
        server.sent();
        let mut copies_after = |flag: u64| {
            let mut copies = 0;
            for _ in 0..30 {
                for request in server.waits(100).sent_to(2) {
                    let Message::AppendEntries(m) = request else { continue };
                    if m.entries.is_empty() {
                        server.hears(matched(server.term(), m.seq | flag, 1).by(2));
                    }
                    copies += m.entries.len();
                }
            }
            copies
        };
        assert_eq!(copies_after(HAS_OVERTAKEN), 0, "{delivery:?}");
        assert_ne!(copies_after(0), 0, "{delivery:?}: an idle follower lacks the entry");
    }
}

fn entry_counts(requests: Vec<Message>) -> Vec<usize> {
    let count = |request| match request {
        Message::AppendEntries(m) => m.entries.len(),
        other => panic!("{other:?}"),
    };
    requests.into_iter().map(count).collect()
}

#[test]
fn rule_116_a_read_gets_a_heartbeat_beside_entries() {
    let mut server = settled_leader();
    server.raft.propose(server.now_ms, "a".into()).unwrap();
    assert_eq!(entry_counts(server.reads(7).sent_to(2)), [0, 1]);
}

/// Its reply would make the leader send its whole log.
#[test]
fn rule_116_a_probe_gets_no_heartbeat() {
    let mut server = server().service().term(1).log("1:a 1:b").lead();
    server.sent();
    let Message::AppendEntries(request) = &server.reads(7).sent_to(2)[0] else {
        panic!("a leader sends AppendEntries");
    };
    assert_eq!(request.prev_log_index, 2);
}

#[test]
fn rule_117_a_read_joins_a_round_only_until_a_request_leaves() {
    let mut server = settled_leader();
    server.raft.read(server.now_ms, 1);
    server.reads(2).reads(3);
    assert_eq!(server.is_acked_by(2).may_read(), [(1, Some(1)), (2, Some(1))]);
    assert_eq!(server.is_acked_by(2).may_read(), [(3, Some(1))]);
}

#[test]
fn rule_117_a_read_that_joins_raises_the_index_of_the_round() {
    let mut server = settled_leader();
    server.proposes("a");
    let request = server.append_to(2);
    server.raft.read(server.now_ms, 1);
    server.receives(matched(server.term(), request.seq, 2).by(2));
    assert_eq!(server.reads(2).is_acked_by(2).may_read(), [(1, Some(2)), (2, Some(2))]);
}
