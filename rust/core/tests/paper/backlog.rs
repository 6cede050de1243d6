//! The entries that a follower lacks when it has installed a snapshot.

use pontoon_core::{Index, Message};

use crate::kit::*;

/// A leader that sends one entry at a time. Server 3 has just installed a snapshot of entry 1, and
/// lacks entries 2 to 5, each of which is `command`.
fn leader_after_install(is_out_of_band: bool, command: &str) -> Server {
    let builder = server().tune(|c| {
        c.max_inflight = 1;
        c.max_append_bytes = 1;
        c.snapshots_by_reference = is_out_of_band;
    });
    let mut server = builder.term(1).lead();
    server.is_acked_by(2);
    commits(&mut server, 1, command);
    server.snapshots(1, "first");
    commits(&mut server, 4, command);
    server.is_acked_by(3);
    if is_out_of_band {
        server.waits(150).is_refused_by(3);
    }
    assert!(has_sent_snapshot(&mut server));
    server.is_acked_by(3);
    server
}

fn commits(server: &mut Server, count: Index, command: &str) {
    for _ in 0..count {
        server.proposes(command);
        server.is_acked_by(2);
    }
}

fn compacts(server: &mut Server) {
    server.snapshots(server.commit(), "later");
}

fn has_sent_snapshot(server: &mut Server) -> bool {
    let sent = server.sent_to(3);
    sent.iter().any(|m| matches!(m, Message::InstallSnapshot(_)))
}

/// A follower that gains on the log catches up from entries, however often the leader compacts. §7; rule 94
#[test]
fn rule_94_a_follower_catches_up_after_one_snapshot() {
    for is_out_of_band in [false, true] {
        let mut server = leader_after_install(is_out_of_band, "a");
        for prev in 1..8 {
            let m = server.append_to(3);
            assert_eq!((m.prev_log_index, text(&m.entries).as_str()), (prev, "2:a"));
            commits(&mut server, prev % 2, "a");
            if prev % 2 == 1 {
                compacts(&mut server);
            }
            server.is_acked_by(3);
        }
    }
}

/// The backlog may double, but grows by at most 1 MiB. §7; rule 94
#[test]
fn rule_94_a_follower_that_falls_further_behind_gets_another_snapshot() {
    let half_mib = "a".repeat((1 << 19) - 32);
    for (command, allowed) in [("a", 4), (half_mib.as_str(), 2)] {
        for added in [allowed, allowed + 1] {
            let mut server = leader_after_install(false, command);
            commits(&mut server, added, command);
            compacts(&mut server);
            server.is_acked_by(3);
            assert_eq!(has_sent_snapshot(&mut server), added > allowed, "{added} entries");
        }
    }
}

/// A follower that may be down holds no memory. §7; rule 94
#[test]
fn rule_94_no_entries_are_kept_for_a_silent_follower() {
    let mut server = leader_after_install(false, "a");
    server.waits(10_000);
    compacts(&mut server);
    server.is_acked_by(3);
    assert!(has_sent_snapshot(&mut server));
}

/// Once it has every committed entry, the follower is treated like any other. §7; rule 94
#[test]
fn rule_94_no_entries_are_kept_after_the_follower_has_caught_up() {
    let mut server = leader_after_install(false, "a");
    for _ in 2..=5 {
        server.is_acked_by(3);
    }
    commits(&mut server, 3, "a");
    compacts(&mut server);
    server.is_acked_by(3);
    assert!(has_sent_snapshot(&mut server));
}
