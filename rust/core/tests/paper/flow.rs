//! Flow control by bytes in the service profile, rules 80 to 84.

use pontoon_core::*;

use crate::kit::*;

/// A leader whose followers have acknowledged its first entry, at index 1.
fn leader() -> Server {
    let mut server = server().service().tune(|c| c.coalesce_ms = 0).lead();
    server.is_acked_by(2).is_acked_by(3).sent();
    server
}

/// Takes the AppendEntries to server 3 that have entries.
fn with_entries(server: &mut Server) -> Vec<AppendEntries> {
    let data = |message| match message {
        Message::AppendEntries(m) if !m.entries.is_empty() => Some(m),
        _ => None,
    };
    server.sent_to(3).into_iter().filter_map(data).collect()
}

/// Lets time pass while server 2 replies to everything.
fn wait(server: &mut Server, ms: u64) {
    for _ in 0..ms / 10 {
        server.waits(10).is_acked_by(2);
    }
}

fn acknowledge(server: &mut Server, m: &AppendEntries) {
    server.hears(matched(1, m.seq, m.prev_log_index + m.entries.len() as Index).by(3));
}

/// How long it takes until entries are sent again to server 3, which replies only to heartbeats.
fn ms_until_resent(server: &mut Server) -> u64 {
    for ms in (10..60_000).step_by(10) {
        wait(server, 10);
        for message in server.sent_to(3) {
            match message {
                Message::AppendEntries(m) if m.entries.is_empty() => acknowledge(server, &m),
                _ => return ms,
            }
        }
    }
    panic!("the entries are never sent again");
}

#[test]
fn rule_80_entries_are_resent_only_after_a_later_reply() {
    let mut server = leader();
    server.proposes("a");
    wait(&mut server, 5000);
    assert_eq!(with_entries(&mut server).len(), 1);
    assert!(ms_until_resent(&mut server) <= 300, "two heartbeats");
}

#[test]
fn rule_81_the_timeout_follows_bytes_and_rate() {
    // The first entry measures the link, and the second one is lost.
    let timeout_ms = |first_ms: u64, second_bytes: usize| {
        let mut server = leader();
        server.proposes(&"x".repeat(100_000));
        let first = with_entries(&mut server).remove(0);
        wait(&mut server, first_ms);
        acknowledge(&mut server, &first);
        server.proposes(&"x".repeat(second_bytes));
        assert_eq!(with_entries(&mut server).len(), 1);
        ms_until_resent(&mut server)
    };
    for (first_ms, second_bytes, transit_ms) in [(10, 100, 0), (10, 4_000_000, 880), (1000, 200_000, 4000)] {
        let got_ms = timeout_ms(first_ms, second_bytes);
        assert!(
            (transit_ms + 150..transit_ms + 400).contains(&got_ms),
            "{second_bytes} bytes are resent after {got_ms} ms"
        );
    }
}

#[test]
fn rule_82_requests_and_window_follow_the_rate() {
    // Returns the longest request and the entries in flight, after a while on a link of this rate.
    let settled = |entries_per_10_ms: usize| {
        let mut server = leader();
        for _ in 0..300 * entries_per_10_ms + 2000 {
            let command = Bytes::from(vec![0; 1000]);
            server.raft.propose(server.now_ms, command).expect("it leads");
        }
        server.work();
        let (mut link, mut credit) = (std::collections::VecDeque::new(), 0);
        for _ in 0..300 {
            link.extend(with_entries(&mut server));
            wait(&mut server, 10);
            credit += entries_per_10_ms;
            while let Some(m) = link.front().filter(|m| m.entries.len() <= credit) {
                credit -= m.entries.len();
                acknowledge(&mut server, m);
                link.pop_front();
            }
        }
        link.extend(with_entries(&mut server));
        let lengths = link.iter().map(|m| m.entries.len());
        (lengths.clone().max().unwrap_or(0), lengths.sum::<usize>())
    };
    for rate in [1, 20] {
        let (longest, inflight) = settled(rate);
        assert!(longest <= 3 * rate, "{longest} entries in a request at rate {rate}");
        assert!(
            (3 * rate..=30 * rate).contains(&inflight),
            "{inflight} entries in flight at rate {rate}"
        );
    }
}

#[test]
fn rule_83_failing_entries_are_retried_once_per_heartbeat() {
    let mut server = leader();
    server.proposes("a");
    let mut attempts = 0;
    for _ in 0..150 {
        for message in server.sent_to(3) {
            let Message::AppendEntries(m) = message else {
                panic!("{message:?}");
            };
            if m.entries.is_empty() {
                acknowledge(&mut server, &m);
            } else {
                attempts += 1;
                server.raft.undelivered(server.now_ms, 3, m.seq);
            }
        }
        wait(&mut server, 10);
    }
    assert!((10..=14).contains(&attempts), "{attempts} attempts in ten heartbeats");
}

#[test]
fn rule_84_snapshot_chunks_are_pipelined() {
    let tune = |c: &mut Config| (c.coalesce_ms, c.snapshot_chunk_bytes, c.max_inflight) = (0, 2, 3);
    let mut server = server().service().tune(tune).lead();
    server.is_acked_by(2).snapshots(1, "0123456789").sent();
    let chunks = |server: &mut Server| -> Vec<(u64, u64)> {
        let chunk = |message| match message {
            Message::InstallSnapshot(m) => Some((m.offset, m.seq)),
            _ => None,
        };
        server.sent_to(3).into_iter().filter_map(chunk).collect()
    };
    let offsets = |chunks: &[(u64, u64)]| chunks.iter().map(|chunk| chunk.0).collect::<Vec<_>>();
    server.waits(150);
    let first = chunks(&mut server);
    assert_eq!(offsets(&first), [0, 2, 4]);
    server.hears(holds(1, first[0].1, 1, 2).by(3));
    let next = chunks(&mut server);
    assert_eq!(offsets(&next), [6]);
    // The second chunk is lost, so the follower rejects the two after it. They are resent once.
    server.hears(holds(1, first[2].1, 1, 2).by(3));
    server.hears(holds(1, next[0].1, 1, 2).by(3));
    assert_eq!(offsets(&chunks(&mut server)), [2, 4, 6]);
}
