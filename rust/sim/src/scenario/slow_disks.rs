//! A healthy cluster whose disks take many round trips for a write. No read may wait for them, and the replies
//! that overtake an acknowledgement must not cause a copy of its entries (rules 114 to 116).

use pontoon_core::Delivery;

use super::Scenario;
use super::links::declare;
use super::network::Network;
use super::service::Reader;
use crate::cluster::Cluster;
use crate::dice::{Purpose, dice};
use crate::generate::pick;
use crate::invariant::{Property, name};

const PROPERTY: Property = Property {
    name: "slow disks",
    section: "rules 114 to 116",
};

const ENTRY_BYTES: u64 = 2000;

impl Scenario {
    /// Runs the cases below, if the hosts send during their writes.
    pub(super) fn slow_down_disks(&mut self, cluster: &mut Cluster) {
        if !self.plan.setup.sends_early || self.plan.setup.service.is_tick_driven {
            return;
        }
        self.stop_snapshots_and_reordering();
        self.recover(cluster);
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        let Some(leader) = self.leading(cluster) else { return };
        let Some(follower) = self.members(cluster).find(|at| *at != leader) else {
            return;
        };
        self.read_during_writes(cluster, leader, follower);
        self.troubles.extra_write_us.fill(0);
        self.recover(cluster);
    }

    /// Longer than any check below waits.
    fn slow_write_us(&self) -> u64 {
        4 * self.few_rounds_us()
    }

    /// Every disk is slow. The first read's round begins together with a request that has an entry.
    fn read_during_writes(&mut self, cluster: &mut Cluster, leader: usize, follower: usize) {
        let deliveries = [Delivery::BestEffort, Delivery::Ordered, Delivery::Reported];
        let rng = &mut dice(self.plan.seed, Purpose::Early, 1, 0);
        declare(cluster, leader, pick(rng, &deliveries));
        let (link, slow_us) = (Network::link(leader, follower), self.slow_write_us());
        self.troubles.extra_write_us.fill(slow_us);
        self.network.traffic[link].bytes = 0;
        cluster.servers[leader].holds_turn = true;
        self.propose_padded(cluster, ENTRY_BYTES as usize);
        cluster.servers[leader].holds_turn = false;
        self.expect_read(cluster, leader, 1);
        self.expect_read(cluster, follower, 2);
        cluster.run(self, cluster.now_us + slow_us, u64::MAX);
        let sent = self.network.traffic[link].bytes;
        cluster.check(PROPERTY.require(sent < 2 * ENTRY_BYTES, || {
            let follower = name(follower);
            format!("{follower} gets {sent} bytes while it writes an entry of {ENTRY_BYTES}")
        }));
    }

    /// A read on server `at` ends after `rounds` round trips, and one more for any delays of the hosts.
    fn expect_read(&mut self, cluster: &mut Cluster, at: usize, rounds: u64) {
        let read = cluster.oracle.read_begins();
        self.services[at].readers.push(Reader {
            read,
            index: None,
            client: 0,
            operation: usize::MAX, // no client waits for it
        });
        cluster.read(self, at, read);
        let allowed_us = (rounds + 1) * self.round_us() + 2 * self.plan.setup.apply_us.1;
        cluster.run(self, cluster.now_us + allowed_us, u64::MAX);
        let is_served = self.services[at].readers.iter().all(|reader| reader.read != read);
        cluster.check(PROPERTY.require(is_served, || {
            format!("a read on {} has waited for {allowed_us} us", name(at))
        }));
    }
}
