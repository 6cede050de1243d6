//! Flow control by bytes in the service profile, rules 80 to 85 and 92.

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
    let timeout_ms = |first_bytes: usize, first_ms: u64, second_bytes: usize| {
        let mut server = leader();
        server.proposes(&"x".repeat(first_bytes));
        let first = with_entries(&mut server).remove(0);
        wait(&mut server, first_ms);
        acknowledge(&mut server, &first);
        server.proposes(&"x".repeat(second_bytes));
        assert_eq!(with_entries(&mut server).len(), 1);
        ms_until_resent(&mut server)
    };
    for (first_bytes, first_ms, second_bytes, transit_ms) in [
        (100_000, 10, 100, 0),
        (100_000, 1000, 200_000, 4000),
        (100_000, 10, 4_000_000, 3900), // a high rate is not trusted with a long request
        (5000, 200, 1_000_000, 1300),   // nor is a low rate that a short one has measured
    ] {
        let got_ms = timeout_ms(first_bytes, first_ms, second_bytes);
        assert!(
            (transit_ms + 150..transit_ms + 400).contains(&got_ms),
            "{second_bytes} bytes are resent after {got_ms} ms"
        );
    }
}

/// A leader whose last short entry was acknowledged after 400 ms, and has no copy in flight.
fn after_late_reply(was_resent: bool) -> Server {
    let mut server = leader();
    server.proposes(&"x".repeat(1900));
    let first = with_entries(&mut server).remove(0);
    let mut copies = Vec::new();
    for _ in 0..40 {
        wait(&mut server, 10);
        for message in server.sent_to(3) {
            match message {
                Message::AppendEntries(m) if !m.entries.is_empty() => copies.push(m),
                Message::AppendEntries(m) if was_resent => acknowledge(&mut server, &m),
                _ => {}
            }
        }
    }
    assert_eq!(copies.len(), usize::from(was_resent));
    acknowledge(&mut server, &first);
    for copy in copies {
        wait(&mut server, 400);
        acknowledge(&mut server, &copy);
    }
    server.sent();
    server
}

#[test]
fn rule_81_a_rejection_does_not_make_a_copy_needless() {
    let mut server = leader();
    for _ in 0..3 {
        server.proposes(&"x".repeat(600));
    }
    let requests = with_entries(&mut server);
    assert_eq!(requests.len(), 3);
    wait(&mut server, 400);
    // The first request is lost, so the follower rejects the other two.
    for request in &requests[1..] {
        server.hears(conflict(1, request.seq, 1, 1).by(3));
    }
    let copy = with_entries(&mut server).remove(0);
    assert_eq!(copy.entries.len(), 3);
    wait(&mut server, 400);
    acknowledge(&mut server, &copy);
    server.sent();
    server.proposes(&"x".repeat(3500));
    assert_eq!(with_entries(&mut server).len(), 1);
    assert_eq!(ms_until_resent(&mut server), 300);
}

#[test]
fn rule_81_short_entries_get_the_time_that_an_earlier_one_took() {
    // Resends happen in place of a heartbeat, every 150 ms.
    for (was_resent, bytes, resent_ms) in [(false, 3500, 300), (true, 3500, 600), (true, 100, 300)] {
        let mut server = after_late_reply(was_resent);
        server.proposes(&"x".repeat(bytes));
        assert_eq!(with_entries(&mut server).len(), 1);
        assert_eq!(ms_until_resent(&mut server), resent_ms, "{bytes} bytes, {was_resent}");
    }
}

#[test]
fn rule_81_further_copies_of_a_long_entry_wait_longer() {
    let mut server = leader();
    server.proposes(&"x".repeat(1 << 20));
    server.sent();
    let seconds = [(); 4].map(|()| ms_until_resent(&mut server) / 1000);
    assert_eq!(seconds, [1, 1, 4, 16]);
}

#[test]
fn rule_81_a_late_reply_causes_no_copy() {
    let mut server = leader();
    server.proposes(&"x".repeat(1 << 20));
    server.sent();
    ms_until_resent(&mut server);
    server.hears(matched(1, 1, 1).by(3));
    assert_eq!(with_entries(&mut server).len(), 0, "after a reply to a heartbeat");
    server.hears(installed(1, 1, 1).by(3));
    assert_eq!(with_entries(&mut server).len(), 0, "after a reply to a snapshot");
}

#[test]
fn rule_82_requests_at_most_double() {
    let mut server = server().service().tune(|c| c.max_inflight = 1).lead();
    server.is_acked_by(2).is_acked_by(3).sent();
    for _ in 0..200 {
        server.raft.propose(server.now_ms, vec![0; 1000].into()).unwrap();
    }
    server.work();
    let lengths = [(); 5].map(|()| {
        let request = with_entries(&mut server).remove(0);
        acknowledge(&mut server, &request);
        request.entries.len()
    });
    assert_eq!(lengths, [3, 6, 12, 24, 48]);
}

#[test]
fn rule_80_lost_heartbeats_are_no_reason_to_resend_entries() {
    let mut server = leader();
    server.proposes(&"x".repeat(1 << 20));
    server.proposes("a");
    let inflight = with_entries(&mut server);
    assert_eq!(inflight.len(), 2);
    wait(&mut server, 150);
    for _ in 0..3 {
        let heartbeat = server.append_to(3);
        assert_eq!(heartbeat.entries.len(), 0);
        server.raft.undelivered(server.now_ms, 3, heartbeat.seq);
        server.work();
    }
    acknowledge(&mut server, &inflight[0]);
    assert_eq!(with_entries(&mut server).len(), 0);
}

#[test]
fn rule_85_a_missing_report_only_delays_the_retry() {
    let mut server = leader();
    server.raft.set_delivery(Delivery::Reported);
    for _ in 0..3 {
        server.proposes(&"x".repeat(32 << 10));
    }
    server.sent();
    let got_ms = ms_until_resent(&mut server);
    assert!((2600..3000).contains(&got_ms), "{got_ms} ms");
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

/// The entries that a backlog delivers in each of some periods, on a link with unlimited bandwidth.
fn delivered(tune: fn(&mut Config), round_trips_ms: &[u64]) -> Vec<usize> {
    let mut server = server().service().tune(tune).lead();
    server.is_acked_by(2).is_acked_by(3).sent();
    let command = Bytes::from(vec![0; 16 << 10]);
    let mut link = std::collections::VecDeque::new();
    let period = |round_trip_ms: &u64| {
        let (end_ms, mut entries) = (server.now_ms + 5000, 0);
        while server.now_ms < end_ms {
            for _ in 0..8 {
                server.raft.propose(server.now_ms, command.clone()).expect("it leads");
            }
            wait(&mut server, 10);
            let due_ms = server.now_ms + round_trip_ms;
            link.extend(with_entries(&mut server).into_iter().map(|m| (due_ms, m)));
            while let Some((_, m)) = link.front().filter(|(due_ms, _)| *due_ms <= server.now_ms) {
                entries += m.entries.len();
                acknowledge(&mut server, m);
                link.pop_front();
            }
        }
        entries
    };
    round_trips_ms.iter().map(period).collect()
}

#[test]
fn rule_82_requests_grow_if_few_may_be_in_flight() {
    let tunes: [fn(&mut Config); 2] = [|c| c.max_inflight = 1, |c| c.coalesce_ms = 40];
    for tune in tunes {
        let entries = delivered(tune, &[60])[0];
        assert!(entries > 3000, "{entries} of 4000 entries");
    }
}

#[test]
fn rule_82_the_window_follows_a_round_trip_that_grows() {
    let tune = |c: &mut Config| (c.election_timeout_ms_min, c.election_timeout_ms_max) = (1000, 2000);
    let entries = delivered(tune, &[10, 400, 400, 400]);
    assert!(entries[3] > 3500, "{entries:?} of 4000 entries each");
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
fn rule_83_heartbeats_continue_while_entries_fail() {
    let mut server = leader();
    server.proposes("a");
    let (mut last_ms, mut longest_ms) = (server.now_ms, 0);
    for _ in 0..150 {
        for message in server.sent_to(3) {
            let Message::AppendEntries(m) = message else {
                panic!("{message:?}");
            };
            if m.entries.is_empty() {
                (last_ms, longest_ms) = (server.now_ms, longest_ms.max(server.now_ms - last_ms));
                acknowledge(&mut server, &m);
            } else {
                server.raft.undelivered(server.now_ms, 3, m.seq);
            }
        }
        wait(&mut server, 10);
    }
    assert!((150..=200).contains(&longest_ms), "{longest_ms} ms without a heartbeat");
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

fn is_heartbeat(message: &Message) -> bool {
    matches!(message, Message::AppendEntries(m) if m.entries.is_empty())
}

#[test]
fn rule_92_heartbeats_continue_while_entries_queue() {
    let mut server = leader();
    for _ in 0..25 {
        server.proposes("a");
        server.waits(20).is_acked_by(2);
    }
    let (heartbeats, entries): (Vec<_>, Vec<_>) = server.sent_to(3).into_iter().partition(is_heartbeat);
    assert_eq!((heartbeats.len(), entries.len()), (3, 25));

    let mut tick_driven = leader();
    tick_driven.raft.set_tick_driven(true);
    for _ in 0..3 {
        tick_driven.waits(100).proposes("a");
    }
    assert!(!tick_driven.sent_to(3).iter().any(is_heartbeat));
}

#[test]
fn rule_92_heartbeats_continue_while_chunks_queue() {
    let tune = |c: &mut Config| (c.coalesce_ms, c.snapshot_chunk_bytes) = (20, 1);
    let mut server = server().service().tune(tune).lead();
    server.is_acked_by(2).snapshots(1, &"x".repeat(60)).waits(150).sent();
    wait(&mut server, 480);
    let (heartbeats, chunks): (Vec<_>, Vec<_>) = server.sent_to(3).into_iter().partition(is_heartbeat);
    assert_eq!((heartbeats.len(), chunks.len()), (3, 24));
}

#[test]
fn rule_81_the_reply_to_an_original_counts_while_its_copy_is_in_flight() {
    let mut server = leader();
    let proposal = server.proposes(&"x".repeat(1 << 20));
    let original = with_entries(&mut server).remove(0);
    ms_until_resent(&mut server);
    acknowledge(&mut server, &original);
    assert_eq!(server.raft.peers()[1].match_index, proposal.index);
}

#[test]
fn rule_83_each_entry_gets_three_immediate_retries() {
    let mut server = leader();
    for command in ["a", "b"] {
        server.proposes(command);
        for _ in 0..3 {
            let request = with_entries(&mut server).remove(0);
            server.hears(stale(1, 0).by(3)); // any reply shows that the follower is reachable
            server.raft.undelivered(server.now_ms, 3, request.seq);
            server.work();
        }
        let request = with_entries(&mut server).remove(0);
        acknowledge(&mut server, &request);
    }
    assert_eq!(server.commit(), 3);
}

/// Each entry takes 2 s on the link, and the timeout for one is 2.6 s.
#[test]
fn rule_85_a_reply_restarts_the_timeout_of_the_data_behind_it() {
    let mut server = leader();
    server.raft.set_delivery(Delivery::Reported);
    for _ in 0..2 {
        server.proposes(&"x".repeat(32 << 10));
    }
    let first = with_entries(&mut server).remove(0);
    wait(&mut server, 2000);
    acknowledge(&mut server, &first);
    server.sent();
    let got_ms = ms_until_resent(&mut server);
    assert!((2600..3000).contains(&got_ms), "{got_ms} ms");
}
