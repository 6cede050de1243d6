//! A state of the search: servers, their disks, the messages under way, and
//! what the properties remember.

use std::cell::OnceCell;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use pontoon_core::{
    Apply, Bytes, Change, Config, Envelope, Index, NodeId, Outgoing, Payload, Profile, Raft, Role, Status,
};
use pontoon_testhost::{self as host, Batch, Disk};

use super::digest::{Numbers, canonical};
use super::service::Milestones;
use super::step::{Exchange, Step};
use super::{Bounds, ServiceBounds};
use crate::cluster::unwrap_carriers;
use crate::invariant::seats::Seats;
use crate::invariant::{Checked, Link, Oracle, Violation};
use crate::run::guarded;
use crate::sealed;

/// A message in the network.
pub(super) struct InFlight {
    pub(super) envelope: Envelope,
    /// The sender's storage. It serves as the ID of a request, so that the reply names it too.
    storage_id: u64,
}

#[derive(Clone)]
pub(super) struct Node {
    pub(super) raft: Raft,
    pub(super) status: Status,
    members: Seats,
    disk: Disk,
    storage_id: u64,
    /// A batch that is being written.
    pub(super) batch: Option<Batch>,
    /// A membership change is applied, and the host has not answered yet.
    pub(super) is_changing: bool,
    now_ms: u64,
    /// The core's part of the digest: text without times, and numbers of messages.
    text: OnceCell<(u64, Vec<u64>)>,
}

impl Node {
    fn text(&self) -> &(u64, Vec<u64>) {
        self.text.get_or_init(|| canonical(&self.raft))
    }

    /// What a snapshot can stand for now.
    pub(super) fn snapshot_index(&self) -> Index {
        self.status.delivered_index - Index::from(self.is_changing)
    }
}

/// How much of the bounds is used up.
#[derive(Clone, Default, Hash)]
pub(super) struct Spent {
    pub(super) elections: u8,
    pub(super) heartbeats: u8,
    pub(super) proposals: u8,
    pub(super) crashes: u8,
    pub(super) duplicates: u8,
    pub(super) changes: u8,
    pub(super) snapshots: u8,
    pub(super) transfers: u8,
    pub(super) reads: u8,
    pub(super) wiped: Option<usize>,
}

#[derive(Clone)]
pub(super) struct World {
    bounds: Bounds,
    pub(super) service: ServiceBounds,
    pub(super) milestones: Milestones,
    pub(super) nodes: Vec<Rc<Node>>,
    pub(super) network: Vec<Rc<InFlight>>,
    pub(super) oracle: Oracle,
    pub(super) spent: Spent,
    /// A server refused the latest step, which changed nothing.
    is_refused: bool,
}

/// Heartbeats are so quick that no leader misses its followers meanwhile.
fn config(at: usize, bounds: &Bounds) -> Config {
    let (id, voters) = (at as NodeId + 1, (1..=bounds.founders() as NodeId).collect());
    let of_profile = match bounds.service {
        true => Config::service(id, voters, 1),
        false => Config::lab(id, voters, 1),
    };
    Config {
        heartbeat_interval_ms: 1,
        coalesce_ms: 0,
        election_timeout_ms_min: 1000,
        election_timeout_ms_max: 2000,
        ..of_profile
    }
}

impl World {
    pub(super) fn new(bounds: &Bounds, service: &ServiceBounds) -> World {
        let node = |at| {
            let storage_id = at as u64 + 1;
            let started = Disk::default().start(config(at, bounds), service.wipe.then_some(storage_id), 0);
            let raft = started.expect("a valid configuration");
            Rc::new(Node {
                status: raft.status(),
                members: Seats::of(raft.members()),
                raft,
                disk: Disk::default(),
                storage_id,
                batch: None,
                is_changing: false,
                now_ms: 0,
                text: OnceCell::new(),
            })
        };
        let profile = if bounds.service { Profile::Service } else { Profile::Lab };
        let mut oracle = Oracle::new(bounds.servers, profile);
        oracle.found(bounds.founders(), &[]);
        oracle.has_identities = service.wipe;
        World {
            bounds: *bounds,
            service: *service,
            milestones: Milestones::default(),
            nodes: (0..bounds.servers).map(node).collect(),
            network: Vec::new(),
            oracle,
            spent: Spent::default(),
            is_refused: false,
        }
    }

    pub(super) fn bounds(&self) -> &Bounds {
        &self.bounds
    }

    /// Whether it makes sense to go on from here.
    pub(super) fn is_within(&self, bounds: &Bounds) -> bool {
        self.network.len() <= bounds.inflight && !self.is_refused
    }

    pub(super) fn step(&mut self, step: Step) -> Checked {
        let mut checked = Ok(());
        let ran = guarded(|| checked = self.make(step));
        let panicked = |text| Violation {
            property: "assertions of the core",
            section: "a violated invariant panics",
            text,
        };
        ran.map_err(panicked)?;
        checked
    }

    fn make(&mut self, step: Step) -> Checked {
        match step {
            Step::Elect(at) => {
                self.spent.elections += 1;
                self.miss_leader(at);
                self.tick(at)
            }
            Step::Heartbeat(at) => {
                self.spent.heartbeats += 1;
                self.tick(at)
            }
            Step::Propose(at) => {
                self.spent.proposals += 1;
                let command = Bytes::from(&[self.spent.proposals][..]);
                // It leads: it takes it, or it is cut off.
                self.ask(at, |raft, now_ms| raft.propose(now_ms, command).is_ok())
            }
            Step::Deliver { message, again } => {
                let sent = match again {
                    true => self.network[message].clone(),
                    false => self.network.remove(message),
                };
                self.spent.duplicates += u8::from(again);
                let at = sent.envelope.to as usize - 1;
                self.input(at, |raft, now_ms| {
                    raft.receive(now_ms, sent.storage_id, sent.envelope.clone())
                        .expect("a server's message is valid");
                })
            }
            Step::Finish(at) => {
                let batch = self.write(at)?;
                self.advance(at, batch)?;
                self.settle(at)
            }
            Step::Crash { at, kept } => {
                self.spent.crashes += 1;
                self.crash(at, kept)
            }
            Step::Change { at, what } => {
                self.spent.changes += 1;
                let change = self.change(at, what);
                self.ask(at, |raft, now_ms| {
                    change.is_some_and(|change| raft.force_change(now_ms, change, false).is_ok())
                })
            }
            Step::Answer(at) => {
                self.node(at).is_changing = false;
                self.oracle.settled(at);
                self.input(at, |raft, now_ms| {
                    raft.decide_change(now_ms, true);
                })
            }
            Step::Snapshot(at) => self.snapshot(at),
            Step::Read(at) => {
                self.spent.reads += 1;
                let read = self.oracle.read_begins();
                self.input(at, |raft, now_ms| raft.read(now_ms, read))
            }
            Step::Wipe(at) => self.wipe(at),
            Step::Transfer { at, to } => {
                self.milestones.transfer_target = Some(to);
                self.spent.transfers += 1;
                self.oracle.hands_over(at, self.nodes[at].status.last_index);
                self.ask(at, |raft, now_ms| raft.transfer(now_ms, to as NodeId + 1).is_ok())
            }
        }
    }

    /// The membership change that this leader can begin.
    pub(super) fn change(&self, at: usize, what: Exchange) -> Option<Change> {
        let members = self.nodes[at].raft.members();
        let is_new = |id: &NodeId| !members.members().contains(id) && !members.removed.contains(id);
        let outsider = (1..=self.nodes.len() as NodeId).find(is_new);
        what.change(at as NodeId + 1, &members.voters, outsider)
    }

    pub(super) fn node(&mut self, at: usize) -> &mut Node {
        Rc::make_mut(&mut self.nodes[at])
    }

    /// A service's servers vote for nobody while they hear a leader. So time passes for all
    /// that do not lead: their election timers are about to run out.
    fn miss_leader(&mut self, at: usize) {
        for other in 0..self.nodes.len() {
            if self.bounds.service && other != at && self.nodes[other].status.role != Role::Leader {
                let node = self.node(other);
                node.now_ms = node.now_ms.max(node.raft.deadline_ms());
            }
        }
    }

    /// Time jumps to the server's deadline.
    fn tick(&mut self, at: usize) -> Checked {
        let node = self.node(at);
        node.now_ms = node.now_ms.max(node.raft.deadline_ms());
        self.input(at, |raft, now_ms| raft.tick(now_ms))
    }

    /// An input that a server may refuse.
    fn ask(&mut self, at: usize, f: impl FnOnce(&mut Raft, u64) -> bool) -> Checked {
        let mut is_taken = false;
        self.input(at, |raft, now_ms| is_taken = f(raft, now_ms))?;
        self.is_refused = !is_taken;
        Ok(())
    }

    fn input(&mut self, at: usize, f: impl FnOnce(&mut Raft, u64)) -> Checked {
        let node = self.node(at);
        f(&mut node.raft, node.now_ms);
        self.stepped(at)?;
        self.settle(at)
    }

    fn stepped(&mut self, at: usize) -> Checked {
        let node = self.node(at);
        let status = node.raft.status();
        let before = std::mem::replace(&mut node.status, status.clone());
        let members = Seats::of(node.raft.members());
        if std::mem::replace(&mut node.members, members) != members {
            let is_installed = status.snapshot_index > before.delivered_index;
            let index = if is_installed {
                status.snapshot_index
            } else {
                status.delivered_index
            };
            self.oracle.takes_effect(at, index, members)?;
        }
        self.oracle.stepped(at, &before, &status)
    }

    /// Batches are taken at once; one that writes waits for `Finish`.
    fn settle(&mut self, at: usize) -> Checked {
        loop {
            let node = self.node(at);
            let now_ms = node.now_ms;
            if node.batch.is_none()
                && let Some(batch) = Batch::take(&mut node.raft, now_ms)
            {
                self.stepped(at)?;
                let status = self.nodes[at].status.clone();
                let snapshot = batch.persist.as_ref().and_then(|persist| persist.snapshot.as_ref());
                let seen = snapshot.and_then(|snapshot| sealed::link(&snapshot.data));
                let mut plain = batch.persist.clone();
                if let Some(delta) = plain.as_mut().and_then(|persist| persist.log.as_mut()) {
                    unwrap_carriers(&mut delta.entries);
                }
                self.oracle.taken(at, &status, plain.as_ref(), seen)?;
                self.advance(at, batch)?;
            } else if let Some(apply) = node.raft.next_apply(usize::MAX) {
                self.stepped(at)?;
                self.applied(at, &apply)?;
            } else {
                self.node(at).text.take();
                self.watch_admission(at);
                return self.check_reads(at);
            }
        }
    }

    fn applied(&mut self, at: usize, apply: &Apply) -> Checked {
        let seen = match apply {
            Apply::Snapshot(snapshot) => sealed::link(&snapshot.data),
            Apply::Entries { entries, .. } => {
                let is_change = |payload: &Payload| matches!(payload, Payload::Change(_));
                self.node(at).is_changing = entries.last().is_some_and(|entry| is_change(&entry.payload));
                None
            }
        };
        self.oracle.applied(at, apply, seen)
    }

    fn snapshot(&mut self, at: usize) -> Checked {
        self.spent.snapshots += 1;
        let index = self.nodes[at].snapshot_index();
        let link = self.oracle.committed_link(index).unwrap_or(Link::START);
        self.input(at, |raft, now_ms| {
            raft.snapshot(now_ms, index, sealed::seal(link, &[]))
                .expect("all of it was delivered");
        })
    }

    /// Does a batch up to its end, or up to a write.
    fn advance(&mut self, at: usize, mut batch: Batch) -> Checked {
        loop {
            match batch.step() {
                host::Step::SendEarly(packet) | host::Step::Send(packet) => self.send(at, packet)?,
                host::Step::Write if batch.persist.is_some() => {
                    self.node(at).batch = Some(batch);
                    return Ok(());
                }
                host::Step::Write => drop(batch.take_persist()),
                host::Step::Done => break,
            }
        }
        let node = self.node(at);
        node.raft.work_done(node.now_ms);
        self.stepped(at)
    }

    /// A reply travels on its request's connection, which does not outlast a change of disks.
    fn send(&mut self, at: usize, outgoing: Outgoing) -> Checked {
        self.oracle.sent(at, &outgoing)?;
        let envelope = outgoing.envelope;
        if envelope.message.is_request() || outgoing.ticket == self.nodes[envelope.to as usize - 1].storage_id {
            let storage_id = self.nodes[at].storage_id;
            self.network.push(Rc::new(InFlight { envelope, storage_id }));
        }
        Ok(())
    }

    /// Makes the waiting batch durable, and returns the rest of it.
    fn write(&mut self, at: usize) -> Result<Batch, Violation> {
        let node = self.node(at);
        let mut batch = node.batch.take().expect("a batch is being written");
        batch.take_persist().iter().for_each(|persist| node.disk.write(persist));
        self.oracle.durable(at).map(|()| batch)
    }

    /// The server stops and is back at once; that it is down for a while is
    /// the same as messages that stay away.
    fn crash(&mut self, at: usize, kept: bool) -> Checked {
        if kept {
            self.write(at)?;
        }
        self.oracle.crashed(at);
        self.restart(at)
    }

    fn wipe(&mut self, at: usize) -> Checked {
        self.spent.wiped = Some(at);
        self.network
            .retain(|sent| sent.envelope.message.is_request() || sent.envelope.to != at as NodeId + 1);
        self.oracle.crashed(at);
        self.oracle.mounted(at, Default::default(), false);
        self.node(at).disk = Disk::default();
        self.node(at).storage_id += self.nodes.len() as u64;
        self.restart(at)
    }

    fn restart(&mut self, at: usize) -> Checked {
        let config = config(at, &self.bounds);
        let storage_id = self.service.wipe.then_some(self.nodes[at].storage_id);
        let node = self.node(at);
        (node.batch, node.is_changing) = (None, false);
        node.raft = node.disk.start(config, storage_id, 0).expect("a valid disk");
        node.now_ms = 0;
        node.status = node.raft.status();
        node.members = Seats::of(node.raft.members());
        let (status, members) = (node.status.clone(), node.members);
        let mut plain = node.disk.0.clone();
        unwrap_carriers(&mut plain.entries);
        self.oracle.recovered(at, &plain)?;
        self.oracle.restarted(at, &status)?;
        self.oracle.takes_effect(at, status.snapshot_index, members)?;
        self.settle(at)
    }

    pub(super) fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.spent.hash(&mut hasher);
        self.oracle.digest(&mut hasher);
        let own = self.nodes.iter().map(|node| node.text().1.clone()).collect();
        let written = self
            .nodes
            .iter()
            .flat_map(|node| node.batch.iter().flat_map(|batch| batch.later.as_slice()));
        let numbers = Numbers::new(
            own,
            written
                .map(|outgoing| &outgoing.envelope)
                .chain(self.network.iter().map(|sent| &sent.envelope)),
        );
        for (at, node) in self.nodes.iter().enumerate() {
            node.text().0.hash(&mut hasher);
            node.text()
                .1
                .iter()
                .for_each(|seq| numbers.rank(at, *seq).hash(&mut hasher));
            // Whether a service's server would vote for another.
            (self.bounds.service && node.now_ms >= node.raft.deadline_ms()).hash(&mut hasher);
            format!("{:?}{:?}", node.disk, node.batch.as_ref().map(|batch| &batch.persist)).hash(&mut hasher);
            for outgoing in node.batch.iter().flat_map(|batch| batch.later.as_slice()) {
                numbers.digest(&outgoing.envelope).hash(&mut hasher);
            }
        }
        let digest = |sent: &Rc<InFlight>| numbers.digest(&sent.envelope);
        let mut messages: Vec<_> = self.network.iter().map(digest).collect();
        messages.sort_unstable();
        messages.hash(&mut hasher);
        hasher.finish()
    }
}
