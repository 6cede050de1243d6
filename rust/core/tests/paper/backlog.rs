//! The entries that a follower lacks when it has installed a snapshot.

use pontoon_core::{Index, Message};

use crate::kit::*;

/// A leader that sends one entry at a time.
fn leader(is_out_of_band: bool) -> Server {
    let builder = server().tune(|c| {
        c.max_inflight = 1;
        c.max_append_bytes = 1;
        c.snapshots_by_reference = is_out_of_band;
    });
    let mut server = builder.term(1).lead();
    server.is_acked_by(2);
    server
}

/// Server 3 needs a snapshot. When it has installed that, it lacks `backlog` entries, each of which is `command`.
fn installs(server: &mut Server, backlog: Index, command: &str) {
    commits(server, 2, command);
    compacts(server);
    let index = server.commit();
    commits(server, backlog, command);
    let seq = server.is_acked_by(3).sent_to(3).iter().find_map(|m| match m {
        Message::InstallSnapshot(m) => Some(m.seq),
        _ => None,
    });
    // An out-of-band transfer waits for a rejection.
    let seq = seq.unwrap_or_else(|| {
        server.waits(150).sent();
        server.is_refused_by(3).piece_to(3).seq
    });
    server.waits(150).is_acked_by(3).sent(); // a heartbeat does not end the transfer
    server.hears(installed(2, seq, index).by(3));
}

/// Server 3 has just installed its second snapshot, of entry 8, and lacks entries 9 to 12.
fn leader_after_two_installs(is_out_of_band: bool, command: &str) -> Server {
    let mut server = leader(is_out_of_band);
    installs(&mut server, 4, command);
    installs(&mut server, 4, command);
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
fn rule_94_a_follower_catches_up_after_two_snapshots() {
    for is_out_of_band in [false, true] {
        let mut server = leader_after_two_installs(is_out_of_band, "a");
        for prev in 8..15 {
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
            let mut server = leader_after_two_installs(false, command);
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
    let mut server = leader_after_two_installs(false, "a");
    server.waits(10_000);
    compacts(&mut server);
    server.is_acked_by(3);
    assert!(has_sent_snapshot(&mut server));
}

/// Once it has every committed entry, the follower is treated like any other. §7; rule 94
#[test]
fn rule_94_no_entries_are_kept_after_the_follower_has_caught_up() {
    let mut server = leader_after_two_installs(false, "a");
    for _ in 9..=12 {
        server.is_acked_by(3);
    }
    commits(&mut server, 3, "a");
    compacts(&mut server);
    server.is_acked_by(3);
    assert!(has_sent_snapshot(&mut server));
}

/// After a delayed transfer, another snapshot is faster than the backlog. §7; rule 94
#[test]
fn rule_94_a_first_or_very_different_backlog_is_replaced_by_a_snapshot() {
    for (backlogs, is_replaced) in [
        (&[4][..], true),
        (&[2, 4], false),
        (&[2, 5], true),
        (&[4, 2], false),
        (&[5, 2], true),
        (&[2, 5, 5], false),
    ] {
        let mut server = leader(false);
        for backlog in backlogs {
            installs(&mut server, *backlog, "a");
        }
        compacts(&mut server);
        server.is_acked_by(3);
        assert_eq!(has_sent_snapshot(&mut server), is_replaced, "{backlogs:?}");
    }
}

/// Acknowledgements do not raise the limit of a follower that is slower than the writes. §7; rule 94
#[test]
fn rule_94_a_slow_follower_cannot_fill_the_memory() {
    let mut server = leader_after_two_installs(false, "a");
    for backlog in 6..=9 {
        commits(&mut server, 2, "a");
        compacts(&mut server);
        server.is_acked_by(3);
        assert_eq!(has_sent_snapshot(&mut server), backlog > 8, "{backlog} entries");
    }
}
