//! The tail of the log behind a snapshot.

use crate::kit::*;

/// The cost of an entry with a one-byte command.
const ENTRY_BYTES: usize = 33;

/// A leader of term 2 with a snapshot of entries "a" to "d". Server 3 has only "a".
fn leader_with_tail(bytes: usize) -> Server {
    let mut server = server().term(1).lead();
    server.raft.set_log_tail_bytes(bytes);
    server.is_acked_by(2).is_acked_by(3);
    server.proposes("a");
    server.is_acked_by(2).is_acked_by(3);
    for command in ["b", "c", "d"] {
        server.proposes(command);
        server.is_acked_by(2);
    }
    server.snapshots(4, "abcd").sent();
    server
}

/// Server 3 reports that its log ends with entry 1.
fn rejects_heartbeat(server: &mut Server) {
    server.waits(150);
    let seq = server.append_to(3).seq;
    server.hears(conflict(2, seq, 1, 2).by(3));
}

/// A follower whose missing entries fit in the tail gets them, and no snapshot. §7; rule 70
#[test]
fn rule_70_a_follower_within_the_tail_gets_entries() {
    let mut server = leader_with_tail(3 * ENTRY_BYTES);
    assert_eq!(server.log(), "", "storage keeps no tail");
    rejects_heartbeat(&mut server);
    let m = server.append_to(3);
    assert_eq!((m.prev_log_index, text(&m.entries).as_str()), (1, "2:b 2:c 2:d"));
}

/// The tail never exceeds its limit. §7; rule 70
#[test]
fn rule_70_a_follower_beyond_the_tail_gets_the_snapshot() {
    let mut server = leader_with_tail(3 * ENTRY_BYTES - 1);
    rejects_heartbeat(&mut server);
    assert_eq!(server.piece_to(3).last_included_index, 4);
}
