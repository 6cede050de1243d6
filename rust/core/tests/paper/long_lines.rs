//! Servers whose round trip takes many heartbeats: answers are always late, and
//! still count (§5.3, §7; rules 28, 30, 31 and 36).

use std::collections::VecDeque;

use pontoon_core::*;

use crate::kit::disk::Disk;
use crate::kit::{activate_mutant, entries};

/// Servers 1 and 2, a line that delays every message alike, and how much has
/// crossed it.
struct Line {
    servers: Vec<(Raft, Disk)>,
    /// The messages of server 1 that wait for bandwidth, with the bytes that each still needs.
    queue: VecDeque<(usize, Outgoing)>,
    bytes_per_ms: usize,
    /// With `Reported`, heartbeats overtake the queue, as on Go's TCP transport.
    delivery: Delivery,
    /// How many of the next requests with data are lost.
    losses: usize,
    wire: VecDeque<(u64, Outgoing)>,
    one_way_ms: u64,
    now_ms: u64,
    chunk_bytes: usize,
    entries: usize,
}

impl Line {
    /// Server 1 stands for election at once, server 2 hardly ever.
    fn new(round_trip_ms: u64, config: Config, logs: [Restored; 2]) -> Line {
        activate_mutant();
        let server = |(id, restored): (NodeId, Restored)| {
            let mut config = Config { id, ..config.clone() };
            if id == 2 {
                config.election_timeout_ms_min *= 100;
                config.election_timeout_ms_max *= 100;
            }
            let raft = Disk(restored.clone()).start(config, None, 0).unwrap();
            (raft, Disk(restored))
        };
        Line {
            servers: (1..).zip(logs).map(server).collect(),
            queue: VecDeque::new(),
            bytes_per_ms: usize::MAX,
            delivery: Delivery::BestEffort,
            losses: 0,
            wire: VecDeque::new(),
            one_way_ms: round_trip_ms / 2,
            now_ms: 0,
            chunk_bytes: 0,
            entries: 0,
        }
    }

    fn run(&mut self, ms: u64) {
        for now_ms in self.now_ms..self.now_ms + ms {
            self.now_ms = now_ms;
            while self.wire.front().is_some_and(|(due_ms, _)| *due_ms <= now_ms) {
                let (_, sent) = self.wire.pop_front().unwrap();
                let to = &mut self.servers[sent.envelope.to as usize - 1].0;
                to.receive(now_ms, sent.ticket, sent.envelope).unwrap();
            }
            for at in 0..2 {
                let (raft, disk) = &mut self.servers[at];
                if raft.deadline_ms() <= now_ms {
                    raft.tick(now_ms);
                }
                while let Some(work) = raft.take_work(now_ms) {
                    if let Some(persist) = &work.persist {
                        disk.write(persist);
                    }
                    raft.work_done(now_ms);
                    let due_ms = now_ms + self.one_way_ms;
                    for sent in work.send_early.into_iter().chain(work.send) {
                        let bytes = match &sent.envelope.message {
                            Message::InstallSnapshot(m) => {
                                self.chunk_bytes += m.data.len();
                                m.data.len()
                            }
                            Message::AppendEntries(m) => {
                                self.entries += m.entries.len();
                                m.entries.iter().map(|entry| entry.payload.cost()).sum()
                            }
                            _ => 0,
                        };
                        let is_reported = self.delivery == Delivery::Reported;
                        if bytes > 0 && self.losses > 0 {
                            self.losses -= 1;
                            if is_reported {
                                raft.undelivered(now_ms, 2, sent.ticket);
                            }
                        } else if at == 1 || bytes == 0 && is_reported {
                            self.wire.push_back((due_ms, sent));
                        } else {
                            self.queue.push_back((bytes, sent));
                        }
                    }
                }
                while raft.next_apply(usize::MAX).is_some() {}
            }
            self.transmit();
        }
        self.now_ms += 1;
    }

    /// Moves a millisecond's bytes from the queue to the wire.
    fn transmit(&mut self) {
        let mut credit = self.bytes_per_ms;
        while let Some((bytes, sent)) = self.queue.pop_front() {
            if bytes > credit {
                return self.queue.push_front((bytes - credit, sent));
            }
            credit -= bytes;
            self.wire.push_back((self.now_ms + self.one_way_ms, sent));
        }
    }

    /// An idle service on a line of 100 MB/s.
    fn idle(round_trip_ms: u64, delivery: Delivery) -> Line {
        let config = Config::service(1, vec![1, 2], 1);
        let mut line = Line::new(round_trip_ms, config, [log(0, ""), log(0, "")]);
        line.servers[0].0.set_delivery(delivery);
        (line.delivery, line.bytes_per_ms) = (delivery, 100_000);
        line.run(5_000);
        line.entries = 0;
        line
    }

    fn propose(&mut self, count: usize, bytes: usize) {
        let command = Bytes::from(vec![0; bytes]);
        for _ in 0..count {
            self.servers[0].0.propose(self.now_ms, command.clone()).unwrap();
        }
    }

    /// Runs until the follower has the whole log, and returns how long that took.
    fn catch_up(&mut self) -> u64 {
        let began_ms = self.now_ms;
        while self.status(2).last_index < self.status(1).last_index {
            assert!(self.now_ms < began_ms + 60_000, "the follower never catches up");
            self.run(1);
        }
        self.now_ms - began_ms
    }

    fn status(&self, id: NodeId) -> Status {
        self.servers[id as usize - 1].0.status()
    }
}

fn log(term: Term, text: &str) -> Restored {
    Restored {
        commit_index: 0,
        hard_state: HardState { term, voted_for: None },
        snapshot: None,
        entries: entries(text),
    }
}

/// A service's defaults, a snapshot of 3 MiB and a round trip of a bit more than
/// three heartbeats: each piece is sent once, and its late answer counts. §7
#[test]
fn a_snapshot_in_pieces_arrives() {
    let snapshot = Snapshot {
        members: Some(Membership::of(vec![1, 2]).into()),
        index: 10,
        term: 1,
        data: vec![7; 3 << 20].into(),
    };
    let restored = Restored {
        snapshot: Some(snapshot),
        ..log(1, "1:a")
    };
    for round_trip_ms in [310, 900] {
        let config = Config::service(1, vec![1, 2], 1);
        let mut line = Line::new(round_trip_ms, config, [restored.clone(), log(1, "")]);
        line.run(10_000);
        assert_eq!(line.status(2).snapshot_index, 10, "round trip {round_trip_ms} ms");
        assert_eq!(line.status(2).commit_index, line.status(1).commit_index);
        assert_eq!(line.chunk_bytes, 3 << 20, "round trip {round_trip_ms} ms");
    }
}

/// Heartbeats every 10 ms and a round trip of up to 20 of them: the leader finds
/// where a follower's log contradicts its own. §5.3, rule 28
#[test]
fn a_conflicting_log_is_repaired() {
    for round_trip_ms in [20, 80, 100, 200] {
        let config = Config {
            heartbeat_interval_ms: 10,
            ..Config::service(1, vec![1, 2], 1)
        };
        let logs = [log(6, "1:a 1:b 4:c 4:d 6:e"), log(5, "1:a 1:b 2:x 2:y 3:z 3:z")];
        let mut line = Line::new(round_trip_ms, config, logs);
        line.run(10_000);
        let (leader, follower) = (line.status(1), line.status(2));
        assert_eq!(leader.commit_index, 6, "round trip {round_trip_ms} ms");
        assert_eq!((follower.commit_index, follower.last_term), (6, leader.term));
    }
}

/// A follower that came back without its log is noticed by the answer to a
/// heartbeat, however many heartbeats were sent since. Rule 31
#[test]
fn a_follower_that_lost_its_log_is_noticed() {
    let config = Config {
        heartbeat_interval_ms: 10,
        ..Config::service(1, vec![1, 2], 1)
    };
    let mut line = Line::new(200, config.clone(), [log(1, "1:a 1:b"), log(1, "1:a 1:b")]);
    line.run(5_000);
    assert_eq!(line.status(2).last_index, 3);
    let term = line.status(2).term;
    let empty = log(term, "");
    let again = Config {
        id: 2,
        election_timeout_ms_min: 100_000,
        election_timeout_ms_max: 200_000,
        ..config
    };
    line.servers[1] = (
        Disk(empty.clone()).start(again, None, line.now_ms).unwrap(),
        Disk(empty),
    );
    line.run(5_000);
    assert_eq!(line.status(2).last_index, 3);
}

/// Entries that are under way are not sent again because heartbeats pass
/// meanwhile. §5.3
#[test]
fn entries_under_way_are_sent_once() {
    let config = Config {
        heartbeat_interval_ms: 10,
        ..Config::service(1, vec![1, 2], 1)
    };
    let mut line = Line::new(200, config, [log(0, ""), log(0, "")]);
    line.run(5_000);
    line.entries = 0;
    for _ in 0..100 {
        let now_ms = line.now_ms;
        line.servers[0].0.propose(now_ms, "command".into()).unwrap();
        line.run(7);
    }
    line.run(1_000);
    assert_eq!(line.status(2).commit_index, 101);
    assert_eq!(line.entries, 100);
}

#[test]
fn rule_85_the_time_to_repair_a_loss_does_not_depend_on_its_size() {
    for delivery in [Delivery::Ordered, Delivery::Reported] {
        for (bytes, losses) in [(100, 1), (1 << 20, 1), (8 << 20, 1), (8 << 20, 2), (1 << 20, 6)] {
            for round_trip_ms in [2, 150] {
                let mut line = Line::idle(round_trip_ms, delivery);
                (line.losses, line.bytes_per_ms) = (losses, usize::MAX);
                line.propose(1, bytes);
                let (took_ms, each_ms) = (line.catch_up(), 2 * 100 + 2 * round_trip_ms);
                let case = format!("{delivery:?}, {bytes} bytes, {losses} losses, round trip {round_trip_ms} ms");
                assert!(took_ms <= losses as u64 * each_ms, "{took_ms} ms: {case}");
                assert_eq!(line.entries, losses + 1, "{case}");
            }
        }
    }
}

#[test]
fn rule_85_data_that_is_only_slow_is_sent_once() {
    for delivery in [Delivery::Ordered, Delivery::Reported] {
        // One stream must carry an entry within the election timeout.
        let bytes = if delivery == Delivery::Ordered { 80_000 } else { 2 << 20 };
        let mut line = Line::idle(2, delivery);
        line.propose(500, 16 << 10);
        line.catch_up();
        (line.bytes_per_ms, line.entries) = (100, 0);
        line.propose(1, bytes);
        line.catch_up();
        line.run(1_000);
        assert_eq!(line.entries, 1, "{delivery:?}");
    }
}

#[test]
fn rule_85_a_wrong_declaration_of_order_costs_few_copies() {
    let mut line = Line::idle(2, Delivery::Reported); // heartbeats overtake
    line.servers[0].0.set_delivery(Delivery::Ordered);
    line.bytes_per_ms = 1200;
    for most in [7, 1, 1] {
        line.entries = 0;
        line.propose(1, 2 << 20);
        line.catch_up();
        line.run(12_000);
        assert!(line.entries <= most, "the entry was sent {} times", line.entries);
    }
}

#[test]
fn rule_85_a_late_reply_ends_the_copies_on_a_very_slow_link() {
    let mut line = Line::idle(2, Delivery::Reported);
    line.bytes_per_ms = 3;
    line.propose(1, 32 << 10);
    line.run(60_000);
    line.entries = 0;
    line.propose(3, 32 << 10);
    line.run(40_000);
    assert_eq!(line.status(2).last_index, line.status(1).last_index);
    assert_eq!(line.entries, 3);
}

#[test]
fn rule_81_a_silent_loss_is_repaired_after_a_second_per_mib() {
    for (mib, losses) in [(1, 1), (1, 2), (8, 1)] {
        let mut line = Line::idle(150, Delivery::BestEffort);
        line.propose(1, 4096);
        line.run(1_000);
        line.losses = losses;
        line.propose(1, mib << 20);
        let took_ms = line.catch_up() as usize;
        assert!(took_ms <= losses * (mib * 1040 + 600), "{took_ms} ms for {mib} MiB");
    }
}

#[test]
fn rule_82_the_window_follows_a_rate_that_falls_and_rises() {
    let mut line = Line::idle(20, Delivery::Reported);
    line.propose(20_000, 16 << 10);
    line.run(500);
    line.bytes_per_ms = 1000;
    line.run(25_000); // the old window of 16 MiB takes 17 s
    let queued: usize = line.queue.iter().map(|(bytes, _)| bytes).sum();
    assert!(queued < 500_000, "{queued} bytes wait for a link of 1 MB/s");
    line.bytes_per_ms = 100_000;
    line.run(5 * 20);
    let before = line.status(2).last_index;
    line.run(100);
    let bytes = (line.status(2).last_index - before) << 14;
    assert!(bytes > 8_000_000, "{bytes} of 10 MB, five round trips after the rise");
    line.catch_up();
    assert_eq!(line.entries, 20_000);
}

/// The leader drains the link to measure its round trip, once in 16 targets of about 450 ms.
#[test]
fn rule_82_a_saturated_link_runs_empty_every_few_seconds() {
    let mut line = Line::idle(100, Delivery::Reported);
    line.bytes_per_ms = 1000;
    line.propose(3000, 16 << 10);
    line.run(5_000);
    let (mut drains, mut idle_ms) = (0, 0);
    for _ in 0..30_000 {
        line.run(1);
        idle_ms = if line.queue.is_empty() { idle_ms + 1 } else { 0 };
        drains += usize::from(idle_ms == line.one_way_ms);
    }
    assert!((3..=5).contains(&drains), "{drains} drains in 30 s");
}

#[test]
fn rule_82_a_stream_below_the_rate_of_its_link_never_waits() {
    let mut line = Line::idle(100, Delivery::Reported);
    for sent in 1..=1500 {
        line.propose(1, 1000);
        line.run(10);
        assert_eq!(line.entries, sent, "at {} ms", line.now_ms);
    }
}
