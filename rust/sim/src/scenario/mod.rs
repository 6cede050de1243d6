//! A cluster in trouble: clients call, the plan's faults strike, and in the
//! end everything is mended and has to work.

mod backlog;
mod clients;
mod forwarding;
mod limp;
mod links;
mod loads;
mod lost_disks;
mod network;
mod operator;
mod phases;
mod reconfigure;
mod recovery;
mod removal;
mod service;
mod slow_disks;
mod storage;
mod troubles;

use pontoon_core::{Delivery, Profile};
use rand::rngs::SmallRng;

use crate::cluster::{Cluster, Damage, Event};
use crate::dice::{Purpose, between, dice};
use crate::invariant::History;
use crate::plan::{MessageFault, Plan};
use clients::Client;
pub(crate) use loads::LoadOutcome;
use network::{Network, Request};
use operator::Operator;
pub(crate) use phases::simulate;
use service::Service;
use storage::Storage;
use troubles::Troubles;

/// What happens around the servers.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Happening {
    /// A message reaches its receiver.
    Arrival {
        slot: u32,
    },
    /// A sender learns that a request, or its reply, was lost.
    Report(Request),
    /// A fault of the plan begins, or ends.
    Begin {
        fault: u32,
    },
    End {
        fault: u32,
    },
    Restart {
        at: u8,
    },
    /// A client begins an operation or tries a server, or may lose patience.
    Call {
        client: u8,
    },
    Submit {
        client: u8,
        operation: u32,
    },
    Impatience {
        client: u8,
    },
    /// A service's snapshot is made.
    Frozen {
        at: u8,
        incarnation: u32,
    },
    /// A host has carried a snapshot, or failed to.
    Carried {
        at: u8,
        incarnation: u32,
        to: u8,
    },
    /// The operator asks again.
    Operate,
    TickOutsiders,
}

pub(crate) struct Scenario {
    plan: Plan,
    network: Network,
    troubles: Troubles,
    services: Vec<Service>,
    clients: Vec<Client>,
    operator: Operator,
    storage: Storage,
    settings: reconfigure::Settings,
    /// States that hosts carry for their cores, by number.
    states: Vec<Vec<u64>>,
    history: History,
    /// Values written so far: each is unique.
    values: u64,
    /// Faults are over.
    calm: bool,
    /// Clients call.
    open: bool,
    /// What each server's disk, applier and timers take their time from.
    dice: Vec<SmallRng>,
}

impl Scenario {
    fn new(plan: Plan) -> Scenario {
        let setup = &plan.setup;
        Scenario {
            network: Network::new(),
            troubles: Troubles::new(setup.servers, plan.faults.len()),
            services: (0..setup.servers).map(|_| Service::new(setup.keys)).collect(),
            clients: (0..setup.clients).map(|_| Client::default()).collect(),
            operator: Operator::default(),
            storage: Storage::default(),
            settings: reconfigure::Settings::default(),
            states: Vec::new(),
            history: History::default(),
            values: 0,
            calm: false,
            open: true,
            dice: (0..setup.servers as u64)
                .map(|at| dice(plan.seed, Purpose::Server, at, 0))
                .collect(),
            plan,
        }
    }

    fn draw(&mut self, at: usize, range: (u64, u64)) -> u64 {
        match range {
            (0, 0) => 0,
            _ => between(&mut self.dice[at], range),
        }
    }

    fn into_mishaps(self) -> Vec<MessageFault> {
        let mut mishaps = self.network.mishaps;
        mishaps.sort_unstable_by_key(|fault| (fault.from, fault.to, fault.nth));
        mishaps
    }

    /// Starts a server, its service from the snapshot on disk.
    fn boot(&mut self, cluster: &mut Cluster, at: usize) {
        if cluster.servers[at].raft.is_some() || self.storage.stopped >> at & 1 == 1 {
            return;
        }
        let incarnation = u64::from(cluster.servers[at].incarnation) + 1;
        let config = self.next_config(cluster.now_us, at, incarnation);
        let mut service = Service::new(self.plan.setup.keys);
        if let Some(snapshot) = &cluster.servers[at].disk.contents().0.snapshot {
            service.install(snapshot, &self.states);
        }
        let rng = &mut self.dice[at];
        service.plan_snapshot(&self.plan.setup, rng);
        self.services[at] = service;
        // A monotonic clock may start anywhere, also from nothing.
        let clock_us = between(rng, (0, 1 << 40));
        let drift = self.plan.setup.drift_ppm;
        let ppm = between(rng, (0, 2 * drift.unsigned_abs())) as i64 - drift;
        let limits = (self.plan.setup.service.log_tail_bytes, self.plan.setup.inflight_bytes);
        cluster.start(self, at, config, limits, clock_us);
        // A tick-driven host declares ordered delivery, whatever the network then does.
        let is_tick_driven = self.plan.setup.service.is_tick_driven;
        if let Some(raft) = cluster.servers[at].raft.as_mut().filter(|_| is_tick_driven) {
            raft.set_tick_driven(true);
            raft.set_delivery(Delivery::Ordered);
        }
        self.set_rate(cluster, at, ppm);
    }

    /// Whether a server lives on that was to do something. If it stands still, `event` comes
    /// again when it goes on.
    fn is_there(&self, cluster: &mut Cluster, event: Happening, at: usize, incarnation: u32) -> bool {
        let server = &cluster.servers[at];
        let lives = server.raft.is_some() && server.incarnation == incarnation;
        let at_us = server.paused_until_us;
        let is_paused = at_us > cluster.now_us;
        if lives && is_paused {
            cluster.queue.push(at_us, Event::Outside(event));
        }
        lives && !is_paused
    }

    fn frozen(&mut self, cluster: &mut Cluster, event: Happening, at: usize, incarnation: u32) {
        if self.is_there(cluster, event, at, incarnation)
            && let Some((index, data)) = self.services[at].frozen.take()
        {
            cluster.snapshot(self, at, index, data);
        }
    }

    fn carried(&mut self, cluster: &mut Cluster, event: Happening, at: usize, incarnation: u32, to: usize) {
        if self.is_there(cluster, event, at, incarnation) {
            cluster.snapshot_sent(self, at, to);
        }
    }
}

/// What a cluster asks of the world around it. All times are simulated microseconds.
impl Scenario {
    /// How long this server's next write takes; 0: it is done at once.
    pub(crate) fn write_us(&mut self, at: usize) -> u64 {
        let extra_us = self.troubles.extra_write_us[at];
        self.draw(at, self.plan.setup.write_us) + extra_us
    }

    /// What a crash does to the write under way.
    pub(crate) fn damage(&mut self, at: usize) -> Damage {
        Damage::draw(&mut self.dice[at])
    }

    /// How long after its messages left the core learns that a batch is done.
    pub(crate) fn done_us(&mut self, at: usize) -> u64 {
        self.draw(at, self.plan.setup.done_us)
    }

    /// How long the state machine takes for what it is given now.
    pub(crate) fn apply_us(&mut self, at: usize) -> u64 {
        self.draw(at, self.plan.setup.apply_us)
    }

    /// How long the server's loop takes to come round after an input.
    pub(crate) fn wake_us(&mut self, at: usize) -> u64 {
        self.draw(at, self.plan.setup.wake_us)
    }

    /// How late a timer fires.
    pub(crate) fn late_us(&mut self, at: usize) -> u64 {
        self.draw(at, self.plan.setup.late_us)
    }

    /// The step in which the clock of a server that starts now advances.
    pub(crate) fn tick_ms(&self) -> u64 {
        let setup = &self.plan.setup;
        let is_coarse = setup.service.is_tick_driven && setup.service.has_coarse_ticks && !self.calm;
        if is_coarse { setup.heartbeat_ms } else { 1 }
    }

    /// Whether a host takes the early messages now. Until the faults end, some do so only during a write.
    pub(crate) fn sends_early(&self, is_writing: bool, incarnation: u32) -> bool {
        self.plan.setup.sends_early && (is_writing || self.calm || incarnation % 3 != 2)
    }

    /// A tick-driven host stands for etcd, whose state machine is on disk.
    pub(crate) fn is_volatile(&self, at: usize) -> bool {
        let setup = &self.plan.setup;
        setup.profile == Profile::Service && !setup.service.is_tick_driven && setup.volatile >> at & 1 == 1
    }

    pub(crate) fn apply_bytes(&self) -> usize {
        self.plan.setup.apply_bytes
    }

    /// The state machine starts again from the first entry.
    pub(crate) fn reset_service(&mut self, at: usize) {
        self.services[at] = Service::new(self.plan.setup.keys);
    }

    pub(crate) fn crashed(&mut self, cluster: &mut Cluster, at: usize) {
        self.settings.stopped_us[at] = cluster.now_us;
        self.services[at].waiters.clear();
        self.services[at].readers.clear();
        let down_us = self.troubles.down_us[at];
        cluster.schedule(down_us, Event::Outside(Happening::Restart { at: at as u8 }));
    }

    pub(crate) fn event(&mut self, cluster: &mut Cluster, event: Happening) {
        match event {
            Happening::Arrival { slot } => self.arrival(cluster, slot),
            Happening::Report(request) => self.reported(cluster, request),
            Happening::Begin { fault } => self.begin(cluster, fault as usize),
            Happening::End { fault } => self.end(cluster, fault as usize),
            Happening::Restart { at } => self.boot(cluster, at.into()),
            Happening::Call { client } => self.client_calls(cluster, client.into()),
            Happening::Submit { client, operation } => self.client_submits(cluster, client.into(), operation as usize),
            Happening::Impatience { client } => self.client_impatient(cluster, client.into()),
            Happening::Frozen { at, incarnation } => self.frozen(cluster, event, at.into(), incarnation),
            Happening::Carried { at, incarnation, to } => {
                self.carried(cluster, event, at.into(), incarnation, to.into())
            }
            Happening::TickOutsiders => self.tick_outsiders(cluster),
            Happening::Operate => self.operator_returns(cluster),
        }
    }
}
