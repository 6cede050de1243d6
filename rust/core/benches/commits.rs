//! The core alone: three servers in one thread, without codec, disk or network.
//! `cargo bench -p pontoon-core`. To compare two commits, run the programs of both in turn.

use std::hint::black_box;
use std::time::Instant;

use pontoon_core::{Apply, Bytes, Config, Raft, Restored};

const COMMAND: [u8; 16] = [7; 16];
const COMMANDS: usize = 1 << 16;
/// A log that only grows would measure how fast the kernel hands out pages.
const SNAPSHOT_EVERY: usize = 1 << 12;
const REPEATS: usize = 3;

fn main() {
    println!("| commands outstanding | million commits/s, median |\n|---|---|");
    for outstanding in [1, 64, 256] {
        let mut rates: Vec<f64> = (0..REPEATS).map(|_| commits_per_second(outstanding)).collect();
        rates.sort_by(f64::total_cmp);
        println!("| {outstanding} | {:.3} |", rates[REPEATS / 2] / 1e6);
    }
}

fn commits_per_second(outstanding: usize) -> f64 {
    let server = |id| Raft::restore(Config::service(id, vec![0, 1, 2], id), Restored::default(), 0);
    let mut servers = [0, 1, 2].map(|id| server(id).expect("the defaults are valid"));
    let now_ms = servers[0].deadline_ms();
    servers[0].tick(now_ms);
    settle(&mut servers, now_ms);

    let start = Instant::now();
    for done in (0..COMMANDS).step_by(outstanding) {
        if done > 0 && done % SNAPSHOT_EVERY == 0 {
            servers.iter_mut().for_each(|server| compact(server, now_ms));
        }
        for _ in 0..outstanding {
            let command = Bytes::from(&COMMAND[..]);
            servers[0].propose(now_ms, command).expect("server 0 leads");
        }
        assert_eq!(settle(&mut servers, now_ms), outstanding);
    }
    COMMANDS as f64 / start.elapsed().as_secs_f64()
}

fn compact(server: &mut Raft, now_ms: u64) {
    let index = server.status().delivered_index;
    server.snapshot(now_ms, index, Bytes::default()).expect("it is applied");
}

/// Does all work of all servers. Returns how many entries server 0 has applied.
fn settle(servers: &mut [Raft; 3], now_ms: u64) -> usize {
    let mut applied = [0; 3];
    while servers.iter().any(|server| server.has_work() || server.has_apply()) {
        for id in 0..servers.len() {
            if let Some(work) = servers[id].take_work(now_ms) {
                black_box(&work.persist);
                for outgoing in work.send_early.into_iter().chain(work.send) {
                    let to = &mut servers[outgoing.envelope.to as usize];
                    to.receive(now_ms, 0, outgoing.envelope).expect("a server sent it");
                }
                servers[id].work_done(now_ms);
            }
            if let Some(Apply::Entries { entries, .. }) = servers[id].next_apply(usize::MAX) {
                applied[id] += black_box(entries).len();
            }
        }
    }
    applied[0]
}
