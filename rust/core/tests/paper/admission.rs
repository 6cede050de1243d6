//! The steps by which a leader admits a new or rolled-back storage (rules 67 and 76).

use pontoon_core::{Index, Message, NodeId, Outgoing};

use crate::kit::trio::Trio;

fn last_index(trio: &mut Trio, at: usize) -> Index {
    trio.raft(at).status().last_index
}

/// Each storage may have cast a vote after the no-op for the one before it.
#[test]
fn rule_67_each_loss_of_data_needs_a_no_op_of_its_own() {
    for is_rolled_back in [false, true] {
        let (mut trio, [leader, wiped, down]) = Trio::new(0);
        let copy = trio.disks[wiped].clone();
        trio.propose();
        let before = last_index(&mut trio, leader);
        trio.servers[down] = None;
        for losses in 1..=2 {
            trio.disks[wiped] = if is_rolled_back {
                copy.clone()
            } else {
                Default::default()
            };
            trio.start(&[wiped]);
            trio.run(400);
            assert_eq!(last_index(&mut trio, leader), before + losses, "{is_rolled_back}");
        }
        let reported = Vec::from_iter(is_rolled_back.then_some(wiped as NodeId + 1));
        assert_eq!(trio.raft(leader).take_rolled_back(), reported);
        assert_eq!(trio.commit(leader), before);
        trio.start(&[down]);
        trio.run(400);
        assert_eq!(
            (trio.commit(leader), trio.identity(leader).untrusted),
            (before + 2, vec![])
        );
    }
}

#[test]
fn rule_67_a_late_reply_of_the_old_storage_changes_nothing() {
    let (mut trio, [leader, wiped, down]) = Trio::new(0);
    trio.servers[down] = None;
    let now_ms = trio.now_ms;
    trio.raft(leader).propose(now_ms, "command".into()).unwrap();
    let late = trio.settle(|m| !m.envelope.message.is_request()).remove(0);
    trio.wipe(&[wiped]);
    trio.run(400);
    let (before, now_ms) = ((trio.raft(leader).status(), trio.raft(leader).peers()), trio.now_ms);
    trio.raft(leader).receive(now_ms, 0, late.envelope).unwrap();
    assert_eq!((trio.raft(leader).status(), trio.raft(leader).peers()), before);
}

#[test]
fn rule_67_a_storage_counts_only_when_it_has_the_no_op() {
    let (mut trio, [leader, wiped, _]) = Trio::new(0);
    let (before, id) = (last_index(&mut trio, leader), wiped as NodeId + 1);
    trio.wipe(&[wiped]);
    let has_no_op = |Outgoing { envelope, .. }: &Outgoing| match &envelope.message {
        Message::AppendEntries(m) => envelope.to == id && m.prev_log_index + m.entries.len() as Index > before,
        _ => false,
    };
    (0..50).for_each(|_| drop(trio.tick(10, has_no_op)));
    assert_eq!(
        (trio.commit(leader), trio.identity(leader).untrusted),
        (before + 1, vec![id])
    );
    trio.run(3000);
    assert_eq!(trio.identity(leader).untrusted, []);
}

/// The no-op would keep the target from ever having the whole log (rule 47).
#[test]
fn rule_67_an_admission_waits_for_the_end_of_a_transfer() {
    let (mut trio, [leader, wiped, target]) = Trio::new(0);
    let (before, now_ms) = (last_index(&mut trio, leader), trio.now_ms);
    trio.raft(leader).transfer(now_ms, target as NodeId + 1).unwrap();
    trio.wipe(&[wiped]);
    (0..100).for_each(|_| drop(trio.tick(10, |m| matches!(m.envelope.message, Message::TimeoutNow(_)))));
    assert_eq!(last_index(&mut trio, leader), before);
    assert_eq!(trio.identity(leader).untrusted, [wiped as NodeId + 1]);
    let now_ms = trio.now_ms;
    trio.raft(leader).transfer(now_ms, leader as NodeId + 1).unwrap();
    trio.run(400);
    assert_eq!(
        (trio.commit(leader), trio.identity(leader).untrusted),
        (before + 1, vec![])
    );
}
