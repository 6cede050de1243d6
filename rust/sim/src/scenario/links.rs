//! A healthy cluster on links that are slow, silent or fail long messages: the leader must use
//! them without sending its data many times (rules 80 to 84).

use pontoon_core::Index;
use rand::Rng;
use rand::rngs::SmallRng;

use super::Scenario;
use super::network::{Network, Traffic};
use super::recovery::{LOOK_US, Probe};
use crate::cluster::Cluster;
use crate::dice::{Purpose, between, dice};
use crate::generate::{MS, pick};
use crate::invariant::{Property, name};

const PROPERTY: Property = Property {
    name: "flow control",
    section: "rules 80 to 84",
};

/// The size of a burst.
const BURST_BYTES: u64 = 600_000;

/// What a leader may send before it has measured the link.
const UNMEASURED_BYTES: u64 = 64 << 10;

/// A leader and one of its followers.
#[derive(Clone, Copy)]
struct Pair {
    leader: usize,
    follower: usize,
}

impl Pair {
    fn link(self) -> usize {
        Network::link(self.leader, self.follower)
    }
}

impl Scenario {
    /// Runs one of the cases below, in half of the seeds.
    pub(super) fn strain_links(&mut self, cluster: &mut Cluster) {
        let mut rng = dice(self.plan.seed, Purpose::Bandwidth, 1, 0);
        let case = rng.random_range(0..10);
        // The core measures no rate for a host in the style of etcd.
        let is_like_etcd = self.plan.setup.service.carry_us.is_some() && self.plan.setup.coalesce_ms == 0;
        if case >= 5 || is_like_etcd {
            return;
        }
        // Snapshots would replace entries, and reordered requests are sent again.
        let setup = &mut self.plan.setup;
        (setup.snapshot_every, setup.latency_us.0) = ((0, 0), setup.latency_us.1);
        for service in &mut self.services {
            service.snapshot_due = Index::MAX;
        }
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        self.recover(cluster);
        let Some(leader) = self.leading(cluster) else { return };
        let Some(follower) = self.members(cluster).find(|at| *at != leader) else {
            return;
        };
        let pair = Pair { leader, follower };
        self.network.traffic.fill(Traffic::default());
        match case {
            0 => self.silent_follower(cluster, pair),
            1 => self.failing_entries(cluster, pair),
            2 => self.chunked_snapshot(cluster, pair),
            _ => self.burst_on_slow_links(cluster, pair, &mut rng),
        }
        self.network.mend();
        self.recover(cluster);
    }

    /// Every byte is sent about once, the link is kept busy, and the leader stays (rules 81 and 82).
    fn burst_on_slow_links(&mut self, cluster: &mut Cluster, pair: Pair, rng: &mut SmallRng) {
        let setup = self.plan.setup.clone();
        let (entry_bytes, heartbeats_overtake) = (pick(rng, &[2000, 8000, 30_000]), rng.random());
        // Where heartbeats wait behind entries, one entry must arrive well within an election timeout.
        let longest_us = setup.election_ms.0 * MS / if heartbeats_overtake { 1 } else { 4 };
        let entry_us = between(rng, (MS, longest_us));
        let us_per_kib = (entry_us * 1024 / u64::max(entry_bytes, 4096)).min(60 * MS);
        (self.network.weather.us_per_kib, self.network.heartbeats_overtake) = (us_per_kib, heartbeats_overtake);
        cluster.trace.say(|| {
            format!("links take {us_per_kib} us per KiB from now on; heartbeats overtake: {heartbeats_overtake}")
        });
        let count = BURST_BYTES / entry_bytes;
        let burst = (0..count).map(|_| self.propose_padded(cluster, entry_bytes as usize));
        let Some(probe) = burst.last().flatten() else { return };

        // Limits on the pipeline, or a host that is slow to send, leave the link idle.
        let host_us = self.round_us() - 2 * setup.latency_us.1 + setup.coalesce_ms * MS;
        let is_limited = setup.max_inflight < 64 || setup.inflight_bytes > 0 || host_us > setup.election_ms.0 * MS / 20;
        let idle_us = self.few_rounds_us() + u64::from(is_limited) * count * (self.round_us() + host_us);
        let busy_us = (BURST_BYTES + UNMEASURED_BYTES) * us_per_kib / 1024;
        let bound_us = cluster.now_us + busy_us * 5 / 4 + idle_us;
        let (leader, follower) = (name(pair.leader), name(pair.follower));
        while cluster.violation.is_none() && !has_entry(cluster, pair.follower, probe) {
            cluster.run(self, cluster.now_us + LOOK_US, u64::MAX);
            let sent = self.network.traffic[pair.link()].bytes;
            let checked = PROPERTY
                .require(self.still_led(cluster, probe), || {
                    format!("{leader} is deposed during a burst")
                })
                .and(
                    PROPERTY.require(sent <= BURST_BYTES * 11 / 10 + 2 * UNMEASURED_BYTES, || {
                        format!("{leader} has sent {follower} {sent} bytes for a burst of {BURST_BYTES}")
                    }),
                )
                .and(PROPERTY.require(cluster.now_us <= bound_us, || {
                    format!("{follower} still lacks a burst that keeps its link busy for {busy_us} us")
                }));
            cluster.check(checked);
        }
    }

    /// A follower that replies to nothing gets an entry once (rule 80).
    fn silent_follower(&mut self, cluster: &mut Cluster, pair: Pair) {
        const ENTRY_BYTES: u64 = 20_000;
        self.network.cut(1 << pair.link(), 1);
        self.propose_padded(cluster, ENTRY_BYTES as usize);
        cluster.run(self, cluster.now_us + 10 * MS * self.plan.setup.heartbeat_ms, u64::MAX);
        let sent = self.network.traffic[pair.link()].bytes;
        cluster.check(PROPERTY.require(sent < 2 * ENTRY_BYTES, || {
            format!(
                "{} gets {sent} bytes although it replies to nothing",
                name(pair.follower)
            )
        }));
    }

    /// A link that fails only requests with entries gets about one per heartbeat interval (rule 83).
    fn failing_entries(&mut self, cluster: &mut Cluster, pair: Pair) {
        const HEARTBEATS: u64 = 10;
        self.network.fails_data = Some(pair.link());
        self.propose_probe(cluster);
        let until_us = cluster.now_us + HEARTBEATS * MS * self.plan.setup.heartbeat_ms;
        cluster.run(self, until_us, u64::MAX);
        let requests = self.network.traffic[pair.link()].requests;
        cluster.check(PROPERTY.require(requests <= 2 * HEARTBEATS, || {
            format!("{requests} requests with entries fail in {HEARTBEATS} heartbeat intervals")
        }));
    }

    /// On a link that is long enough, several chunks of a snapshot are in flight at once (rule 84).
    fn chunked_snapshot(&mut self, cluster: &mut Cluster, pair: Pair) {
        let setup = &mut self.plan.setup;
        let latency_us = setup.latency_us.1.max((setup.coalesce_ms + 3) * MS);
        let is_limited = setup.max_inflight == 1 || setup.inflight_bytes > 0 || setup.chunk_bytes > 1000;
        if is_limited || setup.service.carry_us.is_some() || 8 * latency_us > setup.election_ms.0 * MS {
            return;
        }
        // The link must be what takes time, and not the hosts.
        setup.latency_us = (latency_us, latency_us);
        [setup.write_us, setup.done_us, setup.wake_us, setup.late_us] = [(0, 0); 4];
        setup.snapshot_padding = 8 * setup.chunk_bytes;
        self.network.cut(1 << pair.link(), 1);
        self.propose_probe(cluster);
        cluster.run(self, cluster.now_us + self.round_us(), u64::MAX);
        self.propose_padded(cluster, 3000); // longer than a limited tail of the log
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        self.freeze(cluster, pair.leader);
        cluster.run(self, cluster.now_us + 100 * MS, u64::MAX);
        self.network.mend();
        self.recover(cluster);
        let Traffic { chunks, overlaps, .. } = self.network.traffic[pair.link()];
        cluster.check(PROPERTY.require(chunks < 8 || overlaps > 0, || {
            format!("{} gets {chunks} chunks, one per round trip", name(pair.follower))
        }));
    }
}

fn has_entry(cluster: &Cluster, at: usize, probe: Probe) -> bool {
    cluster
        .status(at)
        .is_some_and(|status| status.last_index >= probe.index)
}
