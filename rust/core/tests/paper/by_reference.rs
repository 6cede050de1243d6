//! Snapshots that the host carries: the core has a token of a few bytes in their place.
//! Rule 37.

use pontoon_core::*;

use crate::kit::*;

/// A leader whose log begins after entry 3, which server 3 lacks. It was asked.
fn leader() -> Server {
    let by_reference = |config: &mut Config| (config.snapshots_by_reference, config.snapshot_chunk_bytes) = (true, 2);
    let mut server = server().service().tune(by_reference).lead();
    server.is_acked_by(2);
    server.proposes("a");
    server.is_acked_by(2);
    server.proposes("b");
    server.is_acked_by(2).snapshots(3, "token");
    server.waits(150).is_acked_by(2).sent();
    server
}

fn snapshots_to(server: &mut Server, peer: NodeId) -> Vec<InstallSnapshot> {
    let snapshot = |message| match message {
        Message::InstallSnapshot(m) => Some(m),
        _ => None,
    };
    server.sent_to(peer).into_iter().filter_map(snapshot).collect()
}

/// Time passes in which servers 2 and 3 answer heartbeats.
fn passes(server: &mut Server, heartbeats: usize) {
    for _ in 0..heartbeats {
        server.waits(150).is_acked_by(2);
        server.hears(matched(1, 0, 0).by(3));
    }
}

/// The token goes in one message, however long the pieces of other snapshots are. Then the
/// leader only sends heartbeats, until the host has carried the state.
#[test]
fn a_token_is_sent_once() {
    let mut server = leader();
    server.is_refused_by(3);
    let sent = snapshots_to(&mut server, 3);
    assert_eq!(sent.len(), 1);
    assert_eq!((sent[0].data.to_vec(), sent[0].done), (b"token".to_vec(), true));
    passes(&mut server, 50);
    assert_eq!(snapshots_to(&mut server, 3), []);
    server.raft.snapshot_sent(server.now_ms, 3);
    server.hears(installed(1, sent[0].seq, 3).by(3));
    server.proposes("c");
    assert_eq!(server.append_to(3).prev_log_index, 3);
}

/// Rule 37: a server that does not answer is sent no snapshot: carrying one costs the host
/// much.
#[test]
fn rule_37_no_snapshot_for_a_server_that_does_not_answer() {
    let mut server = leader();
    for _ in 0..50 {
        server.waits(150).is_acked_by(2);
    }
    assert_eq!(snapshots_to(&mut server, 3), []);
    server.is_refused_by(3);
    assert_eq!(snapshots_to(&mut server, 3).len(), 1);
}

/// Rule 37: a follower's answers are lost for a while, and meanwhile the leader compacts what it
/// has not acknowledged. It is asked where it is, and sent the entries that follow.
#[test]
fn rule_37_no_snapshot_for_a_server_that_lacks_nothing() {
    let mut server = leader();
    server.is_refused_by(3).is_acked_by(3);
    server.raft.snapshot_sent(server.now_ms, 3);
    for command in ["c", "d"] {
        server.proposes(command);
        server.is_acked_by(2);
    }
    server.snapshots(5, "newer").sent();
    for _ in 0..3 {
        server.waits(150).is_acked_by(2);
    }
    assert_eq!(snapshots_to(&mut server, 3), []);
    server.waits(150).is_acked_by(3).proposes("e");
    assert_eq!(snapshots_to(&mut server, 3), []);
    let third = &server.raft.peers()[1];
    assert_eq!((third.id, third.match_index), (3, 5));
}

/// Rule 37: a server that lacks what was compacted answers once, while the leader's disk is slow,
/// and falls silent again. It is sent heartbeats and nothing else: the leader's work has an end.
#[test]
fn rule_37_a_silent_server_is_no_endless_work() {
    let mut server = leader();
    let pass = |server: &mut Server| {
        for _ in 0..10 {
            server.waits(150).is_acked_by(2);
        }
    };
    pass(&mut server);
    server.raft.propose(server.now_ms, "c".into()).expect("it leads");
    let slow = server.takes();
    server.is_refused_by(3);
    pass(&mut server);
    server.finish(slow);
    server.work();
    assert_eq!(snapshots_to(&mut server, 3), []);
}

/// Rule 37: a snapshot that does not arrive is sent again after a while, the latest one
/// then, and only as long as the follower answers.
#[test]
fn rule_37_a_snapshot_that_did_not_arrive_is_sent_again() {
    let mut server = leader();
    server.is_refused_by(3);
    assert_eq!(snapshots_to(&mut server, 3).len(), 1);
    server.proposes("c");
    server.is_acked_by(2).snapshots(4, "newer");
    assert_eq!(server.raft.peers()[1].next_index, 4, "the older one is under way");
    server.raft.snapshot_sent(server.now_ms, 3);
    passes(&mut server, 19);
    assert_eq!(snapshots_to(&mut server, 3), []);
    passes(&mut server, 2);
    server.is_refused_by(3);
    let sent = snapshots_to(&mut server, 3);
    assert_eq!(sent.iter().map(|m| m.last_included_index).collect::<Vec<_>>(), [4]);
    assert_eq!(server.raft.peers()[1].next_index, 5);
    server.raft.snapshot_sent(server.now_ms, 3);
    for _ in 0..50 {
        server.waits(150).is_acked_by(2);
    }
    assert_eq!(snapshots_to(&mut server, 3), []);
}

/// Rule 37: a snapshot that the host could not carry is sent again when the follower has
/// answered a heartbeat, and not before: it may have crashed, and the host fail again at once.
#[test]
fn rule_37_a_snapshot_that_cannot_be_carried_waits_for_an_answer() {
    let mut server = leader();
    server.is_refused_by(3);
    let sent = snapshots_to(&mut server, 3);
    server.raft.undelivered(server.now_ms, 3, sent[0].seq);
    assert_eq!(server.work().sent(), []);
    server.waits(150).is_acked_by(2);
    assert_eq!(snapshots_to(&mut server, 3), []);
    server.is_refused_by(3);
    assert_eq!(snapshots_to(&mut server, 3).len(), 1);
}

/// Rule 63: the host may apply a command before it takes more work, however long that takes. What
/// it was given with the command tells also those of the commit who have not answered yet.
#[test]
fn rule_63_who_has_not_answered_learns_of_the_commit() {
    let mut server = server().service().tune(|config| config.coalesce_ms = 0).lead();
    server.raft.set_tick_driven(true);
    server.is_acked_by(2).is_acked_by(3).sent();
    let index = server.proposes("a").index;
    assert_eq!(server.append_to(3).leader_commit, index - 1);
    server.is_acked_by(2);
    assert_eq!(server.commit(), index);
    let told = server.append_to(3);
    assert_eq!((told.prev_log_index, told.leader_commit), (index, index));
}

/// A follower's state machine and storage are given the token, and find the state there.
#[test]
fn a_follower_installs_the_token() {
    let mut server = server().service().start();
    server.hears(install(1, 3, 1, "token").members(Membership::of(vec![1, 2, 3])));
    let snapshot = server.persisted().snapshot.clone().expect("a snapshot");
    assert_eq!(snapshot.data.to_vec(), b"token");
    assert_eq!(server.applied, [Apply::Snapshot(snapshot)]);
}

#[test]
fn rule_37_a_follower_gets_time_to_install_a_transferred_snapshot() {
    let mut server = leader();
    server.is_refused_by(3).sent();
    server.raft.snapshot_sent(server.now_ms, 3);
    for _ in 0..10 {
        server.waits(150).is_acked_by(2).is_refused_by(3);
        assert_eq!(snapshots_to(&mut server, 3), []);
    }
}
