//! Leases among servers with different settings (rule 88).

use pontoon_core::{Config, Message, Standing};

use crate::kit::trio::{Trio, config};

/// Server 1 leads with a timeout of 3 s. The others have the given timeout and `read_lease`.
fn cluster(timeout_ms: u64, read_lease: bool) -> Trio {
    let mut trio = Trio::stopped(0, vec![1, 2, 3]);
    trio.applies = true;
    for at in 0..3 {
        let timeout_ms = if at == 0 { 3000 } else { timeout_ms };
        let config = Config {
            read_lease: at == 0 || read_lease,
            election_timeout_ms_min: timeout_ms,
            election_timeout_ms_max: 2 * timeout_ms,
            ..config(at, 7)
        };
        trio.servers[at] = Some(trio.disks[at].start(config, Some(at as u64 + 1), 0).unwrap());
    }
    assert!(trio.elects());
    let (leader, now_ms) = (trio.propose(), trio.now_ms);
    if leader != 0 {
        trio.raft(leader).transfer(now_ms, 1).unwrap();
    }
    trio.run(300);
    assert_eq!(trio.leader(), Some(0));
    let now_ms = trio.now_ms;
    trio.raft(0).read(now_ms, 0);
    trio
}

/// For how long from now the leader serves reads without any message.
fn lease_ms(trio: &mut Trio) -> u64 {
    let now_ms = trio.now_ms;
    let leader = trio.raft(0);
    assert!(leader.take_reads()[0].index.is_some());
    let has_to_wait = |after_ms: &u64| {
        leader.read(now_ms + after_ms, 1 + after_ms);
        leader.take_reads().is_empty()
    };
    (0..10_000).find(has_to_wait).unwrap()
}

#[test]
fn rule_88_a_lease_lasts_as_long_as_a_quorum_has_promised() {
    for (timeout_ms, read_lease, expected_ms) in [
        (3000, true, 2700),
        (500, true, 450),
        (5000, true, 2700),
        (3000, false, 0),
    ] {
        let mut trio = cluster(timeout_ms, read_lease);
        trio.settle(|_| false);
        assert_eq!(lease_ms(&mut trio), expected_ms, "{timeout_ms} ms, {read_lease}");
    }
}

#[test]
fn rule_88_a_membership_change_ends_the_lease() {
    let mut trio = cluster(3000, true);
    trio.settle(|_| false);
    trio.change(&[(2, Standing::Learner)]);
    assert_eq!(lease_ms(&mut trio), 0);
}

#[test]
fn rule_88_a_lower_promise_after_a_restart_ends_the_lease() {
    let mut trio = cluster(3000, true);
    trio.settle(|_| false);
    trio.start(&[1, 2]);
    trio.run(200);
    assert_eq!(lease_ms(&mut trio), 0);
}

/// A leader without leases asks for no promise, and compares the whole number.
#[test]
fn a_request_without_a_time_gets_its_number_back() {
    let mut trio = cluster(500, true);
    let mut request = trio.work(0).remove(0);
    let Message::AppendEntries(m) = &mut request.envelope.message else {
        panic!("{request:?}")
    };
    m.seq = 4711;
    let now_ms = trio.now_ms;
    trio.raft(1).receive(now_ms, 0, request.envelope).unwrap();
    let reply = trio.work(1).remove(0).envelope.message;
    assert!(matches!(reply, Message::AppendEntriesReply(m) if m.seq == 4711));
}

#[test]
fn rule_88_replies_that_repeat_their_promise_keep_the_lease() {
    let mut trio = cluster(3000, true);
    trio.settle(|_| false);
    trio.run(500);
    assert_eq!(lease_ms(&mut trio), 2700 - 500);
}

/// The heartbeat interval is 100 ms. Without a lease, a round of heartbeats still serves the read.
#[test]
fn rule_100_a_lease_allows_for_a_tick_of_each_clock() {
    for (timeout_ms, expected_ms) in [(1000, 720), (500, 270), (200, 0)] {
        let mut trio = cluster(timeout_ms, true);
        trio.raft(0).set_tick_driven(true);
        trio.settle(|_| false);
        assert_eq!(lease_ms(&mut trio), expected_ms, "{timeout_ms} ms");
    }
}
