//! Servers that exchange messages with the simulated cluster and do not share its history: another
//! cluster with the same server IDs, or a server whose peers were rolled back (rules 65 and 69).

use pontoon_core::{Config, NodeId, Outgoing};
use pontoon_testhost::Group;
use rand::RngExt;

use super::initial_disk;
use crate::cluster::{Cluster, Event, IDENTITY, Sender};
use crate::invariant::{SERVERS_MAX, name};
use crate::plan::Mistake;
use crate::run::guarded;
use crate::scenario::{Happening, Scenario};

pub(super) struct Outsiders {
    pub(super) group: Group<SERVERS_MAX>,
    pub(super) is_foreign: bool,
    /// The server whose requests an outsider receives.
    pub(super) address: Option<usize>,
    /// The servers that receive the outsiders' requests.
    pub(super) reaches: u32,
    /// The message with which an outsider stopped.
    pub(super) stopped_with: Option<String>,
}

impl Scenario {
    pub(super) fn meet_foreign_cluster(&mut self, cluster: &mut Cluster, at: usize, mistake: Mistake, for_us: u64) {
        let mut group = self.foreign_cluster(at);
        let (what, address) = match mistake {
            Mistake::ForeignDirectory => ("starts on another cluster's directory", Some(at)),
            Mistake::ForeignRequests => ("gets another cluster's requests", None),
            _ => ("swaps addresses with another cluster", Some(at)),
        };
        cluster.trace.storage_fault(at, what);
        let mut reaches = 1 << at;
        if mistake == Mistake::ForeignDirectory {
            self.crash_for(cluster, at, for_us);
            let others = (0..cluster.servers.len()).filter(|other| *other != at);
            // An empty storage has no cluster yet, and may join any.
            let joined = others.filter(|other| cluster.servers[*other].identity.stored.has_cluster_id);
            reaches = joined.fold(0, |mask, other| mask | 1 << other);
            group.servers = Default::default();
            let config = self.plan.setup.config(at, self.plan.seed);
            group.servers[at] = group.disks[at].start(config, Some(0), group.now_ms).ok();
        }
        self.storage.outsiders = Some(Outsiders {
            group,
            is_foreign: true,
            address,
            reaches,
            stopped_with: None,
        });
        self.tick_outsiders(cluster);
    }

    /// A running cluster that has its ID. It has the same initial members, if they include `at`.
    fn foreign_cluster(&mut self, at: usize) -> Group<SERVERS_MAX> {
        let (setup, rng) = (&self.plan.setup, &mut self.dice[at]);
        let size = setup.service.founders.max(at + 1);
        let (mut group, term) = (Group::new(true), rng.random_range(1..20));
        for at in 0..size {
            let mut config = Config {
                trace_events: 0,
                ..setup.config(at, rng.random())
            };
            if setup.service.founded_by_entry {
                group.disks[at] = initial_disk((1 << size) - 1);
            } else {
                config.voters = (1..=size as NodeId).collect();
            }
            group.disks[at].0.hard_state.term = term;
            group.servers[at] = group.disks[at].start(config, Some(rng.random()), 0).ok();
        }
        let lacks_id = |raft: &mut pontoon_core::Raft| {
            raft.take_identity_status()
                .is_some_and(|status| status.cluster.is_none())
        };
        while group.servers.iter_mut().flatten().any(lacks_id) {
            assert!(group.now_ms < 100 * setup.election_ms.1, "a new cluster gets no ID");
            group.tick(setup.heartbeat_ms.max(setup.election_ms.0 / 8), |_| false);
        }
        group
    }

    /// Lets a heartbeat interval pass for the outsiders, again and again until the contact ends.
    pub(in crate::scenario) fn tick_outsiders(&mut self, cluster: &mut Cluster) {
        if self.storage.outsiders.is_some() {
            self.run_outsiders(cluster, self.plan.setup.heartbeat_ms);
            cluster.schedule(
                1000 * self.plan.setup.heartbeat_ms,
                Event::Outside(Happening::TickOutsiders),
            );
        }
    }

    fn run_outsiders(&mut self, cluster: &mut Cluster, ms: u64) {
        let outsiders = self.storage.outsiders.as_mut().expect("there is contact");
        let leaves = |outgoing: &Outgoing| match outgoing.envelope.message.is_request() {
            true => outsiders.reaches >> (outgoing.envelope.to - 1) & 1 == 1,
            false => outgoing.ticket != 0,
        };
        let sender = Sender {
            is_outsider: true,
            is_foreign: outsiders.is_foreign,
            has_cluster_id: true,
            ..Sender::default()
        };
        for packet in outsiders.group.tick(ms, leaves) {
            self.transmit_from_outside(cluster, packet, sender);
        }
    }

    pub(in crate::scenario) fn has_outsiders(&self) -> bool {
        self.storage.outsiders.is_some()
    }

    /// Whether this sender's requests to a server reach an outsider. An empty storage could join that.
    pub(in crate::scenario) fn is_diverted(&self, sender: Sender, to: usize) -> bool {
        let outsiders = self.storage.outsiders.as_ref();
        sender.has_cluster_id && outsiders.is_some_and(|outsiders| outsiders.address == Some(to))
    }

    /// A message from the simulated cluster reaches an outsider.
    pub(in crate::scenario) fn deliver_outside(&mut self, cluster: &mut Cluster, outgoing: Outgoing) {
        let Outgoing { envelope, ticket } = outgoing;
        let at = envelope.to as usize - 1;
        let Some(outsiders) = &mut self.storage.outsiders else {
            return;
        };
        let now_ms = outsiders.group.now_ms;
        let Some(raft) = &mut outsiders.group.servers[at] else {
            return;
        };
        let is_accepted = raft.accepts_label(&envelope);
        cluster.check(IDENTITY.require(!(outsiders.is_foreign && is_accepted), || {
            format!(
                "another cluster's {} accepts a message from S{}",
                name(at),
                envelope.from
            )
        }));
        if let Err(text) = guarded(|| _ = raft.receive(now_ms, ticket, envelope)) {
            cluster.check(IDENTITY.require(!outsiders.is_foreign, || text.clone()));
            (outsiders.group.servers[at], outsiders.stopped_with) = (None, Some(text));
        }
        self.run_outsiders(cluster, 0);
    }
}
