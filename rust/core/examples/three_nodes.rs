//! Three Raft servers in one thread: they commit a command, lose their leader, commit another,
//! and restart the old leader from its storage. Then they replace a lost disk, and recover from the loss
//! of two. They take a snapshot after every command. The clock, the network and the disks are simulated.
//!
//! Run it with `cargo run -p pontoon-core --example three_nodes`.

use std::error::Error;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};

use pontoon_core::{Apply, Bytes, Change, Config, NodeId, Outgoing, Payload, Persist, Raft, Restored, Role, Standing};

/// The voters that the cluster begins with. A server that joins later is configured with them too.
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
    /// A server with an empty disk, which is down.
    fn new(id: NodeId) -> Server {
        Server {
            id,
            raft: None,
            disk: Restored::default(),
            applied: vec![],
        }
    }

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
                let to = self.servers.iter_mut().find(|server| server.id == envelope.to);
                if let Some(raft) = to.and_then(|server| server.raft.as_mut()) {
                    raft.receive(self.now_ms, ticket, envelope)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the leader's position and its Raft.
    fn leader(&mut self) -> Result<(usize, &mut Raft), Box<dyn Error>> {
        for (position, server) in self.servers.iter_mut().enumerate() {
            if let Some(raft) = server.raft.as_mut().filter(|raft| raft.status().role == Role::Leader) {
                return Ok((position, raft));
            }
        }
        Err("no leader was elected".into())
    }

    /// Waits for an election, commits a command, and returns the leader's position.
    fn commit(&mut self, command: &str) -> Result<usize, Box<dyn Error>> {
        self.run()?;
        let now_ms = self.now_ms;
        let (position, raft) = self.leader()?;
        raft.propose(now_ms, Bytes::from(command.as_bytes()))?;
        self.run()?;
        Ok(position)
    }

    /// Starts an empty server under a new ID, as a learner. It then becomes a voter, in place of `old` if that is given.
    fn join(&mut self, position: usize, id: NodeId, old: Option<NodeId>) -> Result<(), Box<dyn Error>> {
        self.servers[position] = Server::new(id);
        self.servers[position].start(self.now_ms)?;
        let mut promotion = vec![(id, Standing::Voter)];
        promotion.extend(old.map(|old| (old, Standing::Removed)));
        for steps in [vec![(id, Standing::Learner)], promotion] {
            self.run()?;
            let now_ms = self.now_ms;
            // A real program retries after `Refused::Busy` and `Refused::Behind`.
            self.leader()?.1.propose_change(now_ms, Change::new(steps), true)?;
        }
        self.run()
    }
}

/// Runs the scenario and prints what each server has applied.
pub fn scenario(out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let servers = IDS.map(Server::new);
    let mut cluster = Cluster { servers, now_ms: 0 };
    for server in &mut cluster.servers {
        server.start(0)?;
    }

    let leader = cluster.commit("hello")?;
    cluster.servers[leader].raft = None; // a crash
    cluster.commit("world")?;
    cluster.servers[leader].start(cluster.now_ms)?;
    cluster.run()?;

    cluster.join(0, 4, Some(1))?; // server 1 has lost its disk

    // Only server 4 is left. A recovery loses the commands that it lacks, and needs a random cluster ID.
    cluster.servers[1].raft = None;
    cluster.servers[2].raft = None;
    let survivor = cluster.servers[0].raft.as_mut().ok_or("server 4 is down")?;
    survivor.recover(cluster.now_ms, RandomState::new().hash_one(0))?;
    cluster.join(1, 5, None)?;
    cluster.join(2, 6, None)?;
    cluster.commit("again")?;

    for server in &cluster.servers {
        writeln!(out, "server {} applied:{}", server.id, server.applied.escape_ascii())?;
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    scenario(&mut io::stdout())
}
