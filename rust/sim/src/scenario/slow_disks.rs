//! A healthy cluster in which some disks take many round trips for a write. No call may wait for a disk that it does
//! not need, and the replies that overtake an acknowledgement must not cause a copy of its entries.

use pontoon_core::Delivery;
use rand::RngExt;

use super::Scenario;
use super::links::declare;
use super::network::Network;
use super::service::Reader;
use crate::cluster::Cluster;
use crate::dice::{Purpose, between, dice};
use crate::generate::pick;
use crate::invariant::{Property, name};

const PROPERTY: Property = Property {
    name: "slow disks",
    section: "rules 114 to 121",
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
        self.restore_disks(cluster);
        // The other voters must be a majority.
        if cluster.oracle.members().voters.count_ones() >= 3 && self.leading(cluster) == Some(leader) {
            let slow = pick(&mut dice(self.plan.seed, Purpose::Early, 2, 0), &[leader, follower]);
            self.write_beside_slow_disk(cluster, leader, slow);
            self.restore_disks(cluster);
            if self.is_volatile(slow) && dice(self.plan.seed, Purpose::Early, 4, 0).random_ratio(1, 4) {
                self.long_command_beside_slow_disk(cluster, slow);
                self.restore_disks(cluster);
            }
        }
    }

    fn restore_disks(&mut self, cluster: &mut Cluster) {
        self.troubles.extra_write_us.fill(0);
        cluster.run(self, cluster.now_us + 2 * self.slow_write_us(), u64::MAX);
        self.recover(cluster);
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
    }

    /// One disk is slow. Its server applies a command if its state machine is volatile, and takes a snapshot of
    /// that. It crashes while it writes the command or the snapshot.
    fn write_beside_slow_disk(&mut self, cluster: &mut Cluster, leader: usize, slow: usize) {
        let slow_us = self.slow_write_us();
        self.troubles.extra_write_us[slow] = slow_us;
        let Some(probe) = self.propose_probe(cluster) else {
            return;
        };
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        let is_applied = self.services[slow].applied >= probe.index;
        cluster.check(PROPERTY.require(is_applied == self.is_volatile(slow), || {
            format!(
                "{} has applied the command that it is writing: {is_applied}",
                name(slow)
            )
        }));
        if slow == leader || self.is_volatile(slow) {
            self.expect_read(cluster, slow, 2);
        }
        self.propose_probe(cluster);
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        self.freeze(cluster, slow);
        let until_crash_us = between(&mut dice(self.plan.seed, Purpose::Early, 3, 0), (0, 2 * slow_us));
        cluster.run(self, cluster.now_us + until_crash_us, u64::MAX);
        self.crash_for(cluster, slow, 0);
    }

    /// A disk writes a long command quickly, then only short ones, and then becomes slow. By then its state machine may
    /// be only the minimum distance ahead, so the next long command waits for the write (rule 118).
    fn long_command_beside_slow_disk(&mut self, cluster: &mut Cluster, slow: usize) {
        /// More than the minimum distance, and less than what a quick write of it allows.
        const LONG_BYTES: usize = 200 << 10;
        /// Enough to halve the maximum distance down to the minimum.
        const SHORT_WRITES: usize = 7;
        for bytes in [LONG_BYTES].into_iter().chain([0; SHORT_WRITES]) {
            self.propose_padded(cluster, bytes);
            cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        }
        self.troubles.extra_write_us[slow] = self.slow_write_us();
        let Some(probe) = self.propose_padded(cluster, LONG_BYTES) else {
            return;
        };
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        let is_applied = self.services[slow].applied >= probe.index && self.still_led(cluster, probe);
        cluster.check(PROPERTY.require(!is_applied, || {
            format!("{} has applied {LONG_BYTES} bytes that it is still writing", name(slow))
        }));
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
