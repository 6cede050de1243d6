//! Two clusters with the same server IDs on one network, and the checks on what they do.

use std::collections::BTreeMap;

use pontoon_core::{
    Apply, Change, Config, Entry, Envelope, IdentityStatus, Index, Label, NodeId, Outgoing, Payload, Role, Standing,
    Work,
};
use rand::Rng;
use rand::rngs::SmallRng;

use super::PROPERTY;
use super::machine::{Disk, Machine};
use crate::dice::{chance, hash_bytes, mix};
use crate::invariant::Violation;
use crate::run::guarded;

/// Time advances in steps of this length.
const STEP_MS: u64 = 5;

/// The longest election timeout.
pub(super) const TIMEOUT_MS: u64 = 300;

/// The longest delay of a repeated message.
pub(super) const LATE_MS: u64 = 1500;

/// A message in flight. A reply reaches only the process that sent the request.
#[derive(Clone)]
struct Packet {
    from: (usize, u32),
    to: usize,
    to_incarnation: Option<u32>,
    ticket: u64,
    envelope: Envelope,
    label: Label,
}

/// What a cluster has done, as seen from outside.
#[derive(Default)]
pub(super) struct History {
    /// The state after each committed entry.
    pub(super) states: Vec<u64>,
    pub(super) leaders: BTreeMap<u64, usize>,
}

pub(super) struct World {
    pub(super) rng: SmallRng,
    pub(super) now_ms: u64,
    /// Servers in each cluster. Machine `cluster * size + id - 1` is the server `id`.
    pub(super) size: usize,
    /// The initial members are the first so many. The others join.
    pub(super) initial: usize,
    /// Whether `Config::voters` names the members, instead of the first entry.
    pub(super) has_fixed_voters: bool,
    pub(super) machines: Vec<Machine>,
    /// The machine that is reached at the address of each machine.
    pub(super) addresses: Vec<usize>,
    pub(super) histories: [History; 2],
    /// Per mille of the messages that are lost, and of those that are repeated late.
    pub(super) loss: u32,
    pub(super) has_clients: bool,
    /// Whether hosts replicate while a batch is outstanding (rule 71).
    pub(super) sends_early: bool,
    pub(super) keeps_commit: bool,
    pub(super) takes_snapshots: bool,
    /// Whether a fault has brought two clusters into contact.
    pub(super) has_met_foreign: bool,
    /// The first cluster ran without identities before.
    pub(super) is_upgraded: bool,
    pub(super) packets: Packets,
    pub(super) lines: Vec<String>,
    pub(super) violation: Option<Violation>,
}

/// Messages by the time of their arrival.
#[derive(Default)]
pub(super) struct Packets {
    queue: BTreeMap<(u64, u64), Packet>,
    /// Numbers messages, tickets and reads.
    count: u64,
}

impl World {
    pub(super) fn say(&mut self, text: String) {
        if self.violation.is_none() {
            self.lines.push(format!("{:>7} ms  {text}", self.now_ms));
        }
    }

    pub(super) fn require(&mut self, holds: bool, text: impl FnOnce(&World) -> String) {
        if !holds && self.violation.is_none() {
            self.violation = Some(PROPERTY.violated(text(self)));
        }
    }

    pub(super) fn id(&self, at: usize) -> NodeId {
        (at % self.size) as NodeId + 1
    }

    pub(super) fn name(&self, at: usize) -> String {
        format!("{}{}", ["S", "foreign S"][at / self.size], self.id(at))
    }

    pub(super) fn config(&mut self, at: usize) -> Config {
        let voters = (1..=self.size as NodeId).filter(|_| self.has_fixed_voters).collect();
        Config {
            election_timeout_ms_min: TIMEOUT_MS / 2,
            election_timeout_ms_max: TIMEOUT_MS,
            heartbeat_interval_ms: 30,
            max_append_bytes: 200,
            ..Config::service(self.id(at), voters, self.rng.random())
        }
    }

    /// An empty disk for a machine, bootstrapped or not.
    pub(super) fn new_disk(&self, at: usize, is_bootstrapped: bool) -> Disk {
        let members = (1..=self.initial as NodeId).map(|id| (id, Standing::Voter));
        let first = (is_bootstrapped && !self.has_fixed_voters).then(|| Change::new(members.collect()));
        Disk::new(at / self.size, first, self.keeps_commit)
    }

    pub(super) fn start(&mut self, at: usize) {
        let (config, storage_id) = (self.config(at), self.rng.random());
        if self.machines[at].raft.is_none() {
            self.machines[at].start(config, storage_id, self.now_ms);
        }
    }

    pub(super) fn crash(&mut self, at: usize) {
        let is_written = self.rng.random();
        self.machines[at].crash(is_written);
    }

    /// The leader of the latest term among the running servers of a cluster.
    pub(super) fn leader(&self, cluster: usize) -> Option<usize> {
        let status = |at: usize| Some((self.machines[at].raft.as_ref()?.status(), at));
        let all = (cluster * self.size..(cluster + 1) * self.size).filter_map(status);
        let leaders = all.filter(|(status, _)| status.role == Role::Leader);
        leaders.max_by_key(|(status, _)| status.term).map(|(_, at)| at)
    }

    /// A server's identity, if all of it is on its disk.
    pub(super) fn stored_identity(&mut self, at: usize) -> Option<IdentityStatus> {
        let machine = &mut self.machines[at];
        let raft = machine.raft.as_mut()?;
        (machine.batch.is_none() && !raft.has_work()).then(|| raft.take_identity_status())?
    }

    pub(super) fn run(&mut self, duration_ms: u64) {
        let end_ms = self.now_ms + duration_ms;
        while self.now_ms < end_ms && self.violation.is_none() {
            self.now_ms += STEP_MS;
            while let Some(first) = self
                .packets
                .queue
                .first_entry()
                .filter(|first| first.key().0 <= self.now_ms)
            {
                let packet = first.remove();
                self.deliver(packet);
            }
            for at in 0..self.machines.len() {
                if self.machines[at].raft.is_some() && !self.machines[at].is_paused {
                    self.act(at);
                    self.write(at);
                    self.apply(at);
                    self.check_alarms(at);
                }
            }
        }
    }

    fn deliver(&mut self, packet: Packet) {
        let Packet {
            from,
            to,
            ticket,
            envelope,
            label,
            ..
        } = packet;
        let is_cut = self.machines[from.0].is_isolated || self.machines[to].is_isolated;
        let is_gone = packet
            .to_incarnation
            .is_some_and(|meant| meant != self.machines[to].incarnation);
        if is_cut || is_gone || self.machines[to].is_paused || self.machines[to].raft.is_none() {
            let sender = &mut self.machines[from.0];
            let is_noticed = envelope.message.is_request() && sender.incarnation == from.1 && self.rng.random();
            if let Some(raft) = sender.raft.as_mut().filter(|_| is_noticed && !sender.is_paused) {
                raft.undelivered(self.now_ms, envelope.to, ticket);
            }
            return;
        }
        let is_readable = self.machines[to].has_identity || !matches!(label, Label::Present(_));
        if !is_readable && self.machines[to].is_excluded {
            return;
        }
        self.require(is_readable, |w| {
            format!("{} gets a label that it cannot read", w.name(to))
        });
        self.packets.count += 1;
        let (machine, ticket, now_ms) = (&mut self.machines[to], self.packets.count, self.now_ms);
        let (raft, is_request) = (machine.raft.as_mut().expect("it runs"), envelope.message.is_request());
        let mut result = Ok(());
        match guarded(|| result = raft.receive_labelled(now_ms, ticket, envelope, &label)) {
            Ok(()) if is_request && result.is_ok() => drop(machine.requests.insert(ticket, from)),
            Ok(()) => {}
            Err(text) => {
                let is_expected = machine.must_stop;
                machine.crash(false);
                self.require(is_expected, |w| format!("{} panics: {text}", w.name(to)));
            }
        }
    }

    /// Timers, clients and the operator who adds the later members.
    fn act(&mut self, at: usize) {
        let (cluster, now_ms, size) = (at / self.size, self.now_ms, self.size as NodeId);
        let machine = &mut self.machines[at];
        let raft = machine.raft.as_mut().expect("it runs");
        if raft.deadline_ms() <= now_ms {
            raft.tick(now_ms);
        }
        self.packets.count += 1;
        if self.has_clients && chance(&mut self.rng, 100) {
            let _ = raft.propose(now_ms, self.packets.count.to_le_bytes().to_vec().into());
        }
        if self.has_clients && chance(&mut self.rng, 20) {
            machine
                .reads
                .insert(self.packets.count, self.histories[cluster].states.len() as Index);
            raft.read(now_ms, self.packets.count);
        }
        if !raft.members().is_voter(size) && chance(&mut self.rng, 50) {
            let is_learner = raft.members().learners.contains(&size);
            let standing = if is_learner { Standing::Voter } else { Standing::Learner };
            let _ = raft.propose_change(now_ms, Change::new(vec![(size, standing)]), true);
        }
        let status = raft.status();
        if status.role == Role::Leader {
            let first = *self.histories[cluster].leaders.entry(status.term).or_insert(at);
            self.require(first == at, |w| {
                format!("{} and {} both lead term {}", w.name(first), w.name(at), status.term)
            });
        }
    }

    /// Finishes the batch that is being written, and begins the next one.
    fn write(&mut self, at: usize) {
        if self.machines[at].batch.is_some() && chance(&mut self.rng, 300) {
            return self.send_early(at);
        }
        let now_ms = self.now_ms;
        for (outgoing, label) in self.machines[at].finish_batch(now_ms) {
            self.send(at, outgoing, label);
        }
        let machine = &mut self.machines[at];
        let raft = machine.raft.as_mut().expect("it runs");
        let Some((
            Work {
                send_early,
                persist,
                send,
            },
            labels,
        )) = raft.take_labelled_work(now_ms)
        else {
            return;
        };
        let mut labels = labels.into_iter().chain(std::iter::repeat(Label::Absent));
        let early: Vec<_> = send_early.into_iter().zip(&mut labels).collect();
        let persist = persist.map(|persist| (persist, raft.status().commit_index));
        machine.batch = Some((persist, send.into_iter().zip(labels).collect()));
        for (outgoing, label) in early {
            self.send(at, outgoing, label);
        }
    }

    fn send_early(&mut self, at: usize) {
        let Some(raft) = self.machines[at].raft.as_mut().filter(|_| self.sends_early) else {
            return;
        };
        let (early, labels) = raft.take_labelled_early(self.now_ms);
        let labels = labels.into_iter().chain(std::iter::repeat(Label::Absent));
        for (outgoing, label) in early.into_iter().zip(labels) {
            self.send(at, outgoing, label);
        }
    }

    fn send(&mut self, at: usize, Outgoing { envelope, ticket }: Outgoing, label: Label) {
        let (to, to_incarnation) = if envelope.message.is_request() {
            (
                self.addresses[at / self.size * self.size + envelope.to as usize - 1],
                None,
            )
        } else {
            let (to, incarnation) = self.machines[at].requests.remove(&ticket).expect("one reply a request");
            (to, Some(incarnation))
        };
        let from = (at, self.machines[at].incarnation);
        let packet = Packet {
            from,
            to,
            to_incarnation,
            ticket,
            envelope,
            label,
        };
        for (is_sent, delay_ms) in [
            (!chance(&mut self.rng, self.loss), 10),
            (chance(&mut self.rng, self.loss), LATE_MS),
        ] {
            if is_sent {
                self.packets.count += 1;
                let at_ms = self.now_ms + self.rng.random_range(1..delay_ms);
                self.packets.queue.insert((at_ms, self.packets.count), packet.clone());
            }
        }
    }

    /// A server reports another cluster, or a follower's lost entries, only after such a fault.
    fn check_alarms(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        let Some(raft) = machine.raft.as_mut().filter(|raft| raft.has_identity_news()) else {
            return;
        };
        let (status, rolled_back) = (
            raft.take_identity_status().expect("it has news"),
            raft.take_rolled_back(),
        );
        // Without a leader, conflicts from two successive faults can add up to a majority.
        let may_be_rejected = machine.disk.cluster != at / self.size || raft.status().leader.is_none();
        // A delayed message from before the cluster's ID was final does not show that this storage
        // replaces a known one, so its other initial members count as a conflict for a while.
        let may_be_outdated = self.is_upgraded && machine.disk.has_later_members && !status.is_rejected;
        let is_true = status.conflicts.is_empty()
            || may_be_outdated
            || self.has_met_foreign && (may_be_rejected || !status.is_rejected);
        self.require(is_true, |w| format!("{} reports {status:?}", w.name(at)));
        for id in rolled_back {
            let follower = at / self.size * self.size + id as usize - 1;
            self.require(self.machines[follower].has_lost_entries, |w| {
                format!("{} reports that {} lost entries", w.name(at), w.name(follower))
            });
        }
    }

    /// Applies committed entries and serves reads. Both must agree with the cluster's history.
    fn apply(&mut self, at: usize) {
        let now_ms = self.now_ms;
        while let Some(apply) = self.machines[at].raft.as_mut().and_then(|raft| raft.next_apply(1)) {
            let machine = &mut self.machines[at];
            let raft = machine.raft.as_mut().expect("it runs");
            machine.state = match &apply {
                Apply::Snapshot(snapshot) => Machine::state_of(snapshot),
                Apply::Entries {
                    first_index: 1,
                    entries,
                } => next_state(0, &entries[0]),
                Apply::Entries { entries, .. } => next_state(machine.state, &entries[0]),
            };
            raft.apply_change(now_ms, true);
            let (index, state) = (raft.status().delivered_index, machine.state);
            if index == 1 && machine.disk.has_later_members {
                continue; // this may be its own entry; the state after the next one covers it
            }
            if chance(&mut self.rng, 20) && self.takes_snapshots {
                let _ = raft.snapshot(now_ms, index, state.to_le_bytes().to_vec().into());
            }
            let states = &mut self.histories[machine.disk.cluster].states;
            if states.len() + 1 == index as usize {
                states.push(state);
            }
            let agrees = machine.is_rolled_back || states.get(index as usize - 1) == Some(&state);
            self.require(agrees, |w| {
                format!(
                    "{} applies another entry {index} than its cluster committed",
                    w.name(at)
                )
            });
        }
        let answers = self.machines[at].raft.as_mut().expect("it runs").take_reads();
        for (read, index) in answers.iter().filter_map(|answer| Some((answer.read, answer.index?))) {
            let committed = self.machines[at].reads.remove(&read).unwrap_or(0);
            let is_own = self.machines[at].disk.cluster == at / self.size;
            self.require(is_own, |w| {
                format!("{} serves a read from another cluster's disk", w.name(at))
            });
            self.require(index >= committed, |w| {
                format!(
                    "{} reads at entry {index}, but {committed} was committed before",
                    w.name(at)
                )
            });
        }
    }
}

fn next_state(state: u64, entry: &Entry) -> u64 {
    let content = match &entry.payload {
        Payload::Command(command) => hash_bytes(command),
        Payload::Noop => 1,
        Payload::Change(change) => hash_bytes(&change.to_bytes()),
    };
    mix(mix(state, entry.term), content)
}
