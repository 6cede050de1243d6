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
            let raft = Raft::new(config, restored.clone(), 0).unwrap();
            (raft, Disk(restored))
        };
        Line {
            servers: (1..).zip(logs).map(server).collect(),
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
                        match &sent.envelope.message {
                            Message::InstallSnapshot(m) => self.chunk_bytes += m.data.len(),
                            Message::AppendEntries(m) => self.entries += m.entries.len(),
                            _ => {}
                        }
                        self.wire.push_back((due_ms, sent));
                    }
                }
                while raft.next_apply(usize::MAX).is_some() {}
            }
        }
        self.now_ms += 1;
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
        line.run(15_000); // the window takes some round trips to grow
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
    line.servers[1] = (Raft::new(again, empty.clone(), line.now_ms).unwrap(), Disk(empty));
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
