//! Scripts in which half of the voters lose their disks after a change. The released core may then elect a leader
//! with the empty disks, which is safe only if today's core obeys rules 95 and 96.

use std::cell::Cell;

use pontoon_core::{Change, Envelope, Index, Label, Message, NodeId, Standing};

use crate::history::History;
use crate::server::{Input, Packet, Server, Settings};
use crate::{current, released};

/// Three voters and a fourth server, on a network without delay.
struct World {
    servers: Vec<Box<dyn Server>>,
    /// One bit for each server that runs today's core.
    current: u8,
    history: History,
    now_ms: u64,
}

/// The server that leads first, because its election timeout is the shortest.
const LEADER: NodeId = 2;

impl World {
    fn new(current: u8) -> World {
        let mut world = World {
            servers: Vec::new(),
            current,
            history: History::default(),
            now_ms: 0,
        };
        world.servers = (1..=4).map(|id| world.start(id, None)).collect();
        world.run(1000, &[1, 2, 3], &[1, 2, 3]);
        assert_eq!(world.history.leader(), Some(LEADER));
        world
    }

    fn start(&self, id: NodeId, disk: Option<&[u8]>) -> Box<dyn Server> {
        let settings = Settings {
            id,
            initial_voters: 3,
            has_identity: true,
            rejects_changes: false,
            read_lease: false,
            election_timeout_ms: if id == LEADER { 30 } else { 200 },
        };
        let start = match self.current >> (id - 1) & 1 {
            1 => current::host::start,
            _ => released::host::start,
        };
        start(settings, disk, 2 * (self.now_ms + id), self.now_ms)
    }

    fn wipe(&mut self, id: NodeId) {
        self.servers[id as usize - 1] = self.start(id, None);
    }

    fn restart(&mut self, id: NodeId) {
        let disk = self.servers[id as usize - 1].disk();
        self.servers[id as usize - 1] = self.start(id, Some(&disk));
    }

    fn step(&mut self, id: NodeId, input: Input) -> Vec<Packet> {
        self.servers[id as usize - 1].step(self.now_ms, input, &mut self.history)
    }

    /// Returns the index of the change.
    fn change(&mut self, id: NodeId, standing: Standing) -> Index {
        self.step(LEADER, Input::Change(Change::new(vec![(id, standing)])));
        self.history.applied_index() + 1
    }

    /// Only the servers of `side` run, and only the `appliers` apply entries.
    fn run(&mut self, duration_ms: u64, side: &[NodeId], appliers: &[NodeId]) {
        self.run_with_loss(duration_ms, side, appliers, |_| false);
    }

    fn run_with_loss(
        &mut self,
        duration_ms: u64,
        side: &[NodeId],
        appliers: &[NodeId],
        is_lost: impl Fn(&Envelope) -> bool,
    ) {
        for _ in 0..duration_ms {
            self.now_ms += 1;
            for &id in side {
                self.step(id, Input::Tick);
                if appliers.contains(&id) {
                    self.step(id, Input::Apply);
                }
                let mut sent = self.step(id, Input::TakeWork);
                sent.extend(self.step(id, Input::FinishWork));
                sent.retain(|packet| {
                    side.contains(&packet.to) && !is_lost(&current::api::envelope(&packet.envelope, Label::Absent))
                });
                for packet in sent {
                    self.step(packet.to, Input::Receive(packet));
                }
            }
        }
    }
}

fn announces(envelope: &Envelope, index: Index) -> bool {
    matches!(&envelope.message, Message::AppendEntries(request) if request.leader_commit >= index)
}

/// The leader has not applied the removal of server 3, stores a write with that server, and loses its disk.
fn write_with_the_removed_server(world: &mut World) {
    world.change(3, Standing::Removed);
    world.run(100, &[1, 2, 3], &[1]);
    world.step(LEADER, Input::Propose);
    world.run(15, &[2, 3], &[]);
    world.run(5, &[2, 3], &[2]);
    world.run(3, &[1], &[1]); // its replies to the lost disk are dropped
    world.wipe(LEADER);
    world.run(5000, &[1, 2], &[1, 2]);
}

/// The leader announces the commit of its own removal to server 1, and restarts before it has stored that. Server 3
/// elects it again, and loses its disk. Server 1 must not win the same term, also after a downgrade.
fn elect_the_removed_server(world: &mut World, switches_survivor: bool) {
    let removal = world.change(LEADER, Standing::Removed);
    let is_announced = Cell::new(false);
    world.run_with_loss(25, &[1, 2], &[1], |envelope| {
        is_announced.set(is_announced.get() || announces(envelope, removal));
        is_announced.get() && envelope.to == LEADER
    });
    assert_eq!(world.history.members().voters, [1, 3]);
    world.current ^= u8::from(switches_survivor);
    world.restart(1);
    world.restart(LEADER);
    let elections = world.history.counts.elections;
    world.run(1000, &[2, 3], &[]);
    assert!(world.history.counts.elections > elections);
    world.wipe(3);
    world.run(5000, &[1, 3], &[1, 3]);
}

/// Only server 4 learns that its promotion is committed. Server 3 becomes the leader, and stores a write with the
/// old leader before it has applied that change. Both lose their disks.
fn write_after_an_inherited_change(world: &mut World) {
    let all = [1, 2, 3, 4];
    world.change(4, Standing::Learner);
    world.run(300, &all, &all);
    let promotion = world.change(4, Standing::Voter);
    world.run_with_loss(25, &[2, 3, 4], &[2, 4], |envelope| {
        envelope.to == 3 && announces(envelope, promotion)
    });
    let is_append = |envelope: &Envelope| matches!(envelope.message, Message::AppendEntries(_));
    for _ in 0..1000 {
        if world.history.leader() == Some(LEADER) {
            world.run_with_loss(1, &[1, 3], &[], is_append);
        }
    }
    assert_eq!(world.history.leader(), Some(3));
    world.step(3, Input::Propose);
    world.run(25, &[2, 3], &[2]);
    world.run(3, &[1], &[]);
    world.wipe(2);
    world.wipe(3);
    world.run(5000, &all, &all);
}

/// Runs each script with each choice of cores. A violation panics.
pub fn check_all() {
    for current in 0..16 {
        write_with_the_removed_server(&mut World::new(current));
        elect_the_removed_server(&mut World::new(current), false);
        elect_the_removed_server(&mut World::new(current), true);
        write_after_an_inherited_change(&mut World::new(current));
    }
}
