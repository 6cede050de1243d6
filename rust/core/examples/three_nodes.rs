//! Three Raft servers in one thread: they commit a command, lose their leader, commit another,
//! and restart the old leader from its storage. They take a snapshot after every command. The clock,
//! the network and the disks are simulated.
//!
//! Run it with `cargo run -p pontoon-core --example three_nodes`.

use std::error::Error;
use std::io::{self, Write};

use pontoon_core::{Apply, Bytes, Config, NodeId, Outgoing, Payload, Persist, Raft, Restored, Role};

const IDS: [NodeId; 3] = [1, 2, 3];

struct Server {
    id: NodeId,
    /// `None` while the server is down.
    raft: Option<Raft>,
    /// Everything that survives a crash.
    disk: Restored,
    /// The state machine: the commands so far, each after a space.
    applied: Vec<u8>,
}

impl Server {
    fn start(&mut self, now_ms: u64) -> Result<(), Box<dyn Error>> {
        // The last argument seeds the election timeouts. It must differ between servers.
        let config = Config::service(self.id, IDS.to_vec(), self.id);
        self.raft = Some(Raft::restore(config, self.disk.clone(), now_ms)?);
        self.applied.clear(); // `next_apply` rebuilds it
        Ok(())
    }

    /// One turn of the host's loop: tick, persist, send, apply.
    fn step(&mut self, now_ms: u64, network: &mut Vec<Outgoing>) {
        let Some(raft) = &mut self.raft else { return };
        if now_ms >= raft.deadline_ms() {
            raft.tick(now_ms);
        }
        while let Some(work) = raft.take_work(now_ms) {
            network.extend(work.send_early);
            if let Some(change) = work.persist {
                save(&mut self.disk, change); // must be durable before `work.send` leaves
            }
            network.extend(work.send);
            raft.work_done(now_ms);
        }
        while let Some(apply) = raft.next_apply(usize::MAX) {
            match apply {
                Apply::Snapshot(snapshot) => self.applied = snapshot.data.to_vec(),
                Apply::Entries { first_index, entries } => {
                    for (index, entry) in (first_index..).zip(entries) {
                        if let Payload::Command(command) = entry.payload {
                            self.applied.push(b' ');
                            self.applied.extend_from_slice(&command);
                            let state = self.applied.clone().into();
                            raft.snapshot(now_ms, index, state).expect("the entry was applied");
                        }
                    }
                }
            }
        }
    }
}

/// Stores a change. `disk.entries` begins after the snapshot.
fn save(disk: &mut Restored, change: Persist) {
    disk.hard_state = change.hard_state;
    disk.commit_index = change.commit_index;
    let mut base = disk.snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
    if let Some(snapshot) = change.snapshot {
        let covered = disk.entries.len().min((snapshot.index - base) as usize);
        disk.entries.drain(..covered);
        base = snapshot.index;
        disk.snapshot = Some(snapshot);
    }
    if let Some(log) = change.log {
        disk.entries.truncate((log.from - base - 1) as usize);
        disk.entries.extend(log.entries);
    }
}

struct Cluster {
    servers: [Server; 3],
    now_ms: u64,
}

impl Cluster {
    /// Runs for five simulated seconds. Each message takes one millisecond.
    fn run(&mut self) -> Result<(), Box<dyn Error>> {
        let mut network = vec![];
        for _ in 0..5000 {
            for server in &mut self.servers {
                server.step(self.now_ms, &mut network);
            }
            self.now_ms += 1;
            for Outgoing { envelope, ticket } in network.drain(..) {
                if let Some(raft) = &mut self.servers[envelope.to as usize - 1].raft {
                    raft.receive(self.now_ms, ticket, envelope)?;
                }
            }
        }
        Ok(())
    }

    /// Waits for an election, proposes a command at the leader, and returns the leader's position.
    fn commit(&mut self, command: &str) -> Result<usize, Box<dyn Error>> {
        self.run()?;
        for (position, server) in self.servers.iter_mut().enumerate() {
            if let Some(raft) = server.raft.as_mut().filter(|raft| raft.status().role == Role::Leader) {
                raft.propose(self.now_ms, Bytes::from(command.as_bytes()))?;
                self.run()?;
                return Ok(position);
            }
        }
        Err("no leader was elected".into())
    }
}

/// Runs the scenario and prints what each server has applied.
pub fn scenario(out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let servers = IDS.map(|id| Server {
        id,
        raft: None,
        disk: Restored::default(),
        applied: vec![],
    });
    let mut cluster = Cluster { servers, now_ms: 0 };
    for server in &mut cluster.servers {
        server.start(0)?;
    }

    let leader = cluster.commit("hello")?;
    cluster.servers[leader].raft = None; // a crash
    cluster.commit("world")?;
    cluster.servers[leader].start(cluster.now_ms)?;
    cluster.run()?;

    for server in &cluster.servers {
        writeln!(out, "server {} applied:{}", server.id, server.applied.escape_ascii())?;
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    scenario(&mut io::stdout())
}
