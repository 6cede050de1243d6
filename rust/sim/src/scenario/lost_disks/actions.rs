//! What the operator and the network can do in a run with lost disks. Sets of servers are bit masks.

use pontoon_core::{Change, Index, Standing, Transition};
use rand::rngs::SmallRng;
use rand::seq::IteratorRandom;

use crate::cluster::{Cluster, Contents};
use crate::invariant::seats::names;
use crate::invariant::{SERVERS_MAX, name};
use crate::scenario::Scenario;
use crate::scenario::network::Network;
use crate::scenario::operator::steps;

pub(super) struct Run<'a> {
    pub(super) scenario: &'a mut Scenario,
    pub(super) cluster: &'a mut Cluster,
    pub(super) rng: SmallRng,
}

pub(super) fn servers(set: u32) -> impl Iterator<Item = usize> {
    (0..SERVERS_MAX).filter(move |at| set & (1 << at) != 0)
}

impl Run<'_> {
    pub(super) fn all(&self) -> u32 {
        (1 << self.cluster.servers.len()) - 1
    }

    pub(super) fn voters(&self) -> u32 {
        self.cluster.oracle.members().voters
    }

    pub(super) fn leader(&self) -> Option<usize> {
        self.scenario.leading(self.cluster)
    }

    /// Draws `count` servers of a set, or all of them if it has fewer.
    pub(super) fn some_of(&mut self, set: u32, count: u32) -> u32 {
        (0..count).fold(0, |drawn, _| {
            drawn | servers(set & !drawn).choose(&mut self.rng).map_or(0, |at| 1 << at)
        })
    }

    pub(super) fn timeout_us(&self) -> u64 {
        1000 * self.scenario.plan.setup.election_ms.1
    }

    pub(super) fn wait(&mut self, for_us: u64) {
        self.cluster.run(self.scenario, self.cluster.now_us + for_us, u64::MAX);
    }

    pub(super) fn wait_for_replies(&mut self) {
        self.wait(self.scenario.few_rounds_us());
    }

    /// Stops at the first event after which `is_reached` holds. Returns `None` if that takes four timeouts.
    pub(super) fn wait_until(&mut self, is_reached: impl Fn(&Cluster) -> bool) -> Option<()> {
        let bound_us = self.cluster.now_us + 4 * self.timeout_us();
        while self.cluster.violation.is_none() && self.cluster.now_us < bound_us {
            if is_reached(self.cluster) {
                return Some(());
            }
            self.cluster.run(self.scenario, bound_us, self.cluster.stats.steps + 1);
        }
        None
    }

    pub(super) fn wait_for_election(&mut self) -> Option<usize> {
        let elected = self.cluster.oracle.elected;
        self.wait_until(|cluster| cluster.oracle.elected > elected)?;
        self.leader()
    }

    pub(super) fn wait_for_entry(&mut self, set: u32, index: Index) -> Option<()> {
        self.wait_until(|cluster| {
            servers(set).all(|at| cluster.status(at).is_some_and(|status| status.last_index >= index))
        })
    }

    /// Waits until these servers have noticed that their disks are new, and then that they are admitted.
    pub(super) fn wait_for_admission(&mut self, set: u32) -> Option<()> {
        self.wait_until(|cluster| {
            let mut known = servers(set).map(|at| cluster.servers[at].identity.stored);
            known.all(|known| known.has_cluster_id && known.untrusted & set == 0)
        })
    }

    /// Loses the messages from `senders` to `receivers`, until the next partition.
    pub(super) fn block(&mut self, senders: u32, receivers: u32) {
        let (senders, receivers) = (senders & self.all(), receivers & self.all());
        self.cluster
            .trace
            .say(|| format!("FAULT [{}] cannot reach [{}]", names(senders), names(receivers)));
        for from in servers(senders) {
            servers(receivers).for_each(|to| self.scenario.network.cut(1 << Network::link(from, to), 1));
        }
    }

    /// Heals all links, and then separates `side` from the rest.
    pub(super) fn partition(&mut self, side: u32) {
        let weather = self.scenario.network.weather;
        self.scenario.network.mend();
        self.scenario.network.weather = weather;
        self.cluster.trace.say(|| "all links are healed".into());
        self.block(side, !side);
        self.block(!side, side);
    }

    pub(super) fn wipe(&mut self, set: u32) {
        for at in servers(set) {
            self.scenario.crash_for(self.cluster, at, 0);
            self.cluster.trace.storage_fault(at, "is wiped at any moment");
            self.cluster.mount(at, Contents::default(), false);
            self.scenario.boot(self.cluster, at);
        }
    }

    /// Restarts a server on an earlier copy of its disk, which must not count until it is admitted.
    pub(super) fn roll_back(&mut self, at: usize, copy: Contents) {
        self.scenario.crash_for(self.cluster, at, 0);
        self.cluster
            .trace
            .storage_fault(at, "is rolled back as one of two voters");
        self.cluster.servers[at].identity.has_lost_entries = true;
        self.cluster.mount(at, copy, false);
        self.scenario.boot(self.cluster, at);
    }

    /// Returns the time at which the server resumes.
    pub(super) fn pause(&mut self, at: usize, timeouts: u64) -> u64 {
        let until_us = self.cluster.now_us + timeouts * self.timeout_us();
        self.cluster.trace.say(|| format!("FAULT {} is paused", name(at)));
        self.cluster.servers[at].paused_until_us = until_us;
        until_us
    }

    /// Stalls the state machines of these servers, and releases the others.
    pub(super) fn stall_appliers(&mut self, set: u32) {
        self.cluster
            .trace
            .say(|| format!("only the state machines on [{}] are stalled", names(set)));
        self.cluster.stalled_appliers = set;
    }

    /// Gives every leader a command.
    pub(super) fn write(&mut self) {
        self.scenario.burst(self.cluster, 1);
    }

    /// Gives these servers a new role, and returns the index of the change if a leader accepts it.
    pub(super) fn change(&mut self, set: u32, standing: Standing, transition: Transition) -> Option<Index> {
        let change = Change {
            transition,
            ..Change::new(steps(set, standing).collect())
        };
        self.propose(change)
    }

    pub(super) fn propose(&mut self, change: Change) -> Option<Index> {
        let leader = self.leader()?;
        Some(
            self.cluster
                .propose_change(self.scenario, leader, change, false)
                .ok()?
                .index,
        )
    }
}
