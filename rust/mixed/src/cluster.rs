//! One run: a period of random faults, after which every member must apply new commands.
//!
//! Time advances in steps of a millisecond. An event that happens "every" n ms has a chance of 1/n in each.

use std::collections::BTreeMap;

use pontoon_core::{Change, Membership, NodeId, Standing};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::history::{Counts, History};
use crate::server::{Input, Packet, Server, Settings};
use crate::{current, released};

const SERVERS: usize = 5;
const FAULTS_MS: u64 = 2000;
const RECOVERY_MS_MAX: u64 = 20_000;
/// How many entries every member must apply after the faults.
const RECOVERY_ENTRIES: u64 = 20;
const ELECTION_TIMEOUTS_MS: [u64; 3] = [30, 40, 200];

struct Machine {
    settings: Settings,
    server: Option<Box<dyn Server>>,
    /// As of the last crash.
    disk: Option<Vec<u8>>,
    runs_current: bool,
}

impl Machine {
    fn crash(&mut self) {
        if let Some(server) = self.server.take() {
            self.disk = Some(server.disk());
        }
    }
}

/// The faults that last for a while.
struct Conditions {
    /// The side of the partition that each server is on.
    sides: [bool; SERVERS],
    /// The share of the messages that are lost. As many are duplicated, and as many are delayed.
    loss_percent: u32,
    write_every_ms: [u32; SERVERS],
    apply_every_ms: [u32; SERVERS],
}

const HEALTHY: Conditions = Conditions {
    sides: [false; SERVERS],
    loss_percent: 0,
    write_every_ms: [1; SERVERS],
    apply_every_ms: [1; SERVERS],
};

pub struct Cluster {
    rng: SmallRng,
    now_ms: u64,
    machines: [Machine; SERVERS],
    /// The messages in flight, by their time of arrival.
    network: BTreeMap<u64, Vec<Packet>>,
    conditions: Conditions,
    history: History,
    /// A server is switched off for good as soon as any server has applied its removal.
    retires_removed: bool,
    /// Short election timers fire only during partitions, so that a server with a long lease tends to lead.
    favors_long_leases: bool,
    transfer_every_ms: u32,
    change_every_ms: u32,
}

fn pick<T: Copy>(rng: &mut SmallRng, choices: &[T]) -> T {
    choices[rng.random_range(0..choices.len())]
}

impl Cluster {
    /// The run adds its events to `counts`.
    pub fn new(seed: u64, counts: Counts) -> Cluster {
        let mut rng = SmallRng::seed_from_u64(seed);
        let initial_voters = rng.random_range(2..=SERVERS as u64);
        let (has_identity, rejects_changes) = rng.random();
        let machines = std::array::from_fn(|at| Machine {
            settings: Settings {
                id: at as NodeId + 1,
                initial_voters,
                has_identity,
                rejects_changes,
                read_lease: rng.random_ratio(4, 5),
                election_timeout_ms: pick(&mut rng, &ELECTION_TIMEOUTS_MS),
            },
            server: None,
            disk: None,
            runs_current: false,
        });
        let mut history = History::default();
        history.counts = counts;
        history.record_members(0, Membership::of((1..=initial_voters).collect()));
        Cluster {
            now_ms: 0,
            machines,
            network: BTreeMap::new(),
            conditions: HEALTHY,
            history,
            retires_removed: rng.random(),
            favors_long_leases: rng.random_ratio(1, 3),
            transfer_every_ms: pick(&mut rng, &[60, 400, 10_000]),
            change_every_ms: pick(&mut rng, &[20, 100, 500]),
            rng,
        }
    }

    pub fn run(mut self) -> Counts {
        while self.now_ms < FAULTS_MS {
            if self.happens_every(100) {
                self.change_conditions();
            }
            (0..SERVERS).for_each(|at| self.disturb(at));
            self.advance();
        }
        self.conditions = HEALTHY;
        self.favors_long_leases = false;
        let goal = self.history.applied_index() + RECOVERY_ENTRIES;
        while let Some(id) = self.member_behind(goal) {
            let is_in_time = self.now_ms < FAULTS_MS + RECOVERY_MS_MAX;
            assert!(is_in_time, "no progress on server {id} of {:?}", self.history.members());
            self.advance();
        }
        self.history.counts
    }

    fn member_behind(&self, goal: u64) -> Option<NodeId> {
        self.history.members().members().into_iter().find(|id| {
            let server = self.machines[*id as usize - 1].server.as_ref();
            server.is_none_or(|server| server.applied_index() < goal)
        })
    }

    fn happens_every(&mut self, ms: u32) -> bool {
        self.rng.random_ratio(1, ms)
    }

    fn change_conditions(&mut self) {
        let rng = &mut self.rng;
        let isolated_leader = std::array::from_fn(|at| self.history.leader() == Some(at as NodeId + 1));
        let partitions = [HEALTHY.sides, HEALTHY.sides, isolated_leader, rng.random()];
        self.conditions = Conditions {
            sides: pick(rng, &partitions),
            loss_percent: pick(rng, &[0, 3, 20]),
            write_every_ms: std::array::from_fn(|_| pick(rng, &[1, 1, 2, 8, 30])),
            apply_every_ms: std::array::from_fn(|_| pick(rng, &[1, 1, 4, 25])),
        };
    }

    /// Transfers, false reports, membership changes and crashes.
    fn disturb(&mut self, at: usize) {
        use Standing::{Learner, Removed, Voter};
        let any_server = |rng: &mut SmallRng| rng.random_range(1..=SERVERS as NodeId);
        let other = any_server(&mut self.rng);
        if self.happens_every(self.transfer_every_ms) {
            self.step(at, Input::Transfer(other));
        }
        if !self.favors_long_leases && self.happens_every(60) {
            self.step(at, Input::ReportDown(other));
        }
        if self.happens_every(self.change_every_ms) {
            let roles = [Voter, Voter, Voter, Voter, Learner, Learner, Removed];
            let rng = &mut self.rng;
            let steps = (0..pick(rng, &[1, 1, 2, 3])).map(|_| (any_server(rng), pick(rng, &roles)));
            let change = Change::new(steps.collect());
            self.step(at, Input::Change(change));
        }
        if self.happens_every(700) {
            self.machines[at].crash();
        }
    }

    /// Runs all servers for a millisecond.
    fn advance(&mut self) {
        self.now_ms += 1;
        for packet in self.network.remove(&self.now_ms).unwrap_or_default() {
            self.step(packet.to as usize - 1, Input::Receive(packet));
        }
        for at in 0..SERVERS {
            let removals = self.history.members().removed.len();
            self.operate(at);
            // A power failure right after a removal shows whether its commit was stored (rules 89 and 90).
            if self.history.members().removed.len() > removals && self.rng.random() {
                self.machines.iter_mut().for_each(Machine::crash);
                self.network.clear();
            }
        }
    }

    fn operate(&mut self, at: usize) {
        let settings = self.machines[at].settings;
        if self.retires_removed && self.history.members().removed.contains(&settings.id) {
            return self.machines[at].crash();
        }
        if self.machines[at].server.is_none() && self.happens_every(8) {
            self.restart(at);
        }
        let has_short_timer = settings.election_timeout_ms < ELECTION_TIMEOUTS_MS[2];
        let is_timer_late = self.favors_long_leases && has_short_timer && self.conditions.sides == HEALTHY.sides;
        for (every_ms, input) in [
            (if is_timer_late { 1000 } else { 1 }, Input::Tick),
            (12, Input::Propose),
            (8, Input::Read),
            (self.conditions.write_every_ms[at], Input::FinishWork),
            (self.conditions.apply_every_ms[at], Input::Apply),
            (300, Input::Snapshot),
            (1, Input::TakeWork),
        ] {
            if self.happens_every(every_ms) {
                self.step(at, input);
            }
        }
    }

    fn restart(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        let ran_current = std::mem::replace(&mut machine.runs_current, self.rng.random());
        match (&machine.disk, ran_current, machine.runs_current) {
            (Some(_), false, true) => self.history.counts.upgrades += 1,
            (Some(_), true, false) => self.history.counts.downgrades += 1,
            _ => {}
        }
        let start = match machine.runs_current {
            true => current::host::start,
            false => released::host::start,
        };
        machine.server = Some(start(
            machine.settings,
            machine.disk.as_deref(),
            self.rng.random(),
            self.now_ms,
        ));
    }

    fn step(&mut self, at: usize, input: Input) {
        let Some(server) = &mut self.machines[at].server else {
            return;
        };
        for packet in server.step(self.now_ms, input, &mut self.history) {
            self.transmit(packet);
        }
    }

    fn transmit(&mut self, packet: Packet) {
        let (from, to) = (packet.from as usize - 1, packet.to as usize - 1);
        let Conditions {
            sides, loss_percent, ..
        } = self.conditions;
        let [is_lost, is_duplicated, is_delayed] = [(); 3].map(|()| self.rng.random_ratio(loss_percent, 100));
        if is_lost || sides[from] != sides[to] {
            if packet.is_request && self.rng.random_ratio(1, 4) {
                self.step(from, Input::ReportLost(packet));
            }
            return;
        }
        if is_duplicated {
            self.deliver_within(300, packet.clone());
        }
        self.deliver_within(if is_delayed { 80 } else { 2 }, packet);
    }

    fn deliver_within(&mut self, ms: u64, packet: Packet) {
        let arrival_ms = self.now_ms + self.rng.random_range(1..=ms);
        self.network.entry(arrival_ms).or_default().push(packet);
    }
}
