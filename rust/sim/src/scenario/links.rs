//! A healthy cluster on links that are slow, change, are silent or lose long messages: the leader
//! must use them without sending its data many times, and repair a loss soon (rules 80 to 85 and 92).

use pontoon_core::Delivery;
use rand::RngExt;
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
    section: "rules 80 to 85 and 92",
};

/// The size of a burst.
const BURST_BYTES: u64 = 600_000;

/// What a leader may send before it has measured the link.
const UNMEASURED_BYTES: u64 = 64 << 10;

/// The slowest link: a little above the lowest rate that a leader's timeouts assume.
const US_PER_KIB_MAX: u64 = 60 * MS;

/// How many short entries may be needed until two are adjacent in the log.
const SHORT_ENTRIES_MAX: usize = 8;

/// What happens to the links in the middle of a burst.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    RateFalls,
    RateRises,
    RoundTripGrows,
    RoundTripShrinks,
}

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
    /// Runs one of the cases below, in most seeds.
    pub(super) fn strain_links(&mut self, cluster: &mut Cluster) {
        let mut rng = dice(self.plan.seed, Purpose::Bandwidth, 1, 0);
        let case = rng.random_range(0..10);
        // The core measures no rate for a tick-driven host, so a burst may depose its leader.
        // It also remembers only the latest request to each follower, and so not the oldest.
        let is_tick_driven = self.plan.setup.service.is_tick_driven;
        if is_tick_driven && matches!(case, 3..=5 | 8 | 9) {
            return;
        }
        // Snapshots would replace entries, and reordered requests are sent again.
        self.stop_snapshots_and_reordering();
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
        // Such a host has declared the order all along, and its leader may have seen that disproved.
        if let Some(leader) = self.leading(cluster).filter(|_| is_tick_driven && case == 6) {
            self.crash_for(cluster, leader, 0);
        }
        self.recover(cluster);
        let Some(leader) = self.leading(cluster) else { return };
        let Some(follower) = self.members(cluster).find(|at| *at != leader) else {
            return;
        };
        let pair = Pair { leader, follower };
        self.network.traffic.fill(Traffic::default());
        if is_tick_driven {
            declare(cluster, leader, Delivery::Ordered); // as the adapter does
        }
        match case {
            0 => self.silent_follower(cluster, pair),
            1 => self.failing_entries(cluster, pair),
            2 => self.chunked_snapshot(cluster, pair),
            3 => self.burst_on_slow_links(cluster, pair, None, &mut rng),
            4 | 5 => {
                use Change::*;
                let change = pick(&mut rng, &[RateFalls, RateRises, RoundTripGrows, RoundTripShrinks]);
                self.burst_on_slow_links(cluster, pair, Some(change), &mut rng);
            }
            7 => self.wrongly_ordered(cluster, pair),
            8 if rng.random() => self.missing_report(cluster, pair),
            8 => self.very_slow_link(cluster, pair),
            9 if rng.random() => self.short_entries_on_slow_link(cluster, pair),
            9 => self.trickle_behind_long_entry(cluster, pair),
            _ if is_tick_driven => self.lost_entry(cluster, pair, Delivery::Ordered, &mut rng),
            _ => {
                // Once the network has reported a loss, it goes on doing so.
                for delivery in [Delivery::BestEffort, Delivery::Ordered, Delivery::Reported] {
                    self.lost_entry(cluster, pair, delivery, &mut rng);
                }
            }
        }
        self.network.mend();
        self.recover(cluster);
        // These cases send little, so the leader has not measured a fast link yet.
        if case <= 2 && !is_tick_driven {
            self.burst_behind_rate_limiter(cluster);
            self.network.mend();
            self.recover(cluster);
        }
    }

    /// A rate limiter passes a short burst without delay. The leader must not conclude that it may send
    /// a long burst in one request, behind which its heartbeats would wait (rule 82).
    fn burst_behind_rate_limiter(&mut self, cluster: &mut Cluster) {
        const BUCKET_KIB: u64 = 32;
        const ENTRY_BYTES: u64 = 15_000;
        let Some(leader) = self.leading(cluster) else { return };
        let us_per_kib = self.plan.setup.election_ms.0 * MS / (6 * BUCKET_KIB);
        declare(cluster, leader, Delivery::Ordered);
        self.network.bucket_bytes = BUCKET_KIB << 10;
        self.shape_links(cluster, (us_per_kib, self.plan.setup.latency_us.1));
        for bytes in [BUCKET_KIB << 10, BURST_BYTES] {
            let burst = (0..bytes / ENTRY_BYTES).map(|_| self.propose_padded(cluster, ENTRY_BYTES as usize));
            let Some(probe) = burst.last().flatten() else { return };
            let takes_us = bytes * us_per_kib / 1024 + self.few_rounds_us();
            cluster.run(self, cluster.now_us + takes_us, u64::MAX);
            cluster.check(PROPERTY.require(self.still_led(cluster, probe), || {
                format!("{} is deposed behind a rate limiter", name(leader))
            }));
        }
    }

    /// Every byte is sent about once, the link is kept busy, and the leader stays (rules 81, 82 and 85).
    fn burst_on_slow_links(
        &mut self,
        cluster: &mut Cluster,
        pair: Pair,
        mut change: Option<Change>,
        rng: &mut SmallRng,
    ) {
        let setup = self.plan.setup.clone();
        let entry_bytes = pick(rng, &[2000, 8000, 30_000]);
        // A fall of the rate would delay heartbeats that queue, and a shorter round trip would reorder them.
        let heartbeats_overtake = rng.random() || matches!(change, Some(Change::RateFalls | Change::RoundTripShrinks));
        // Without a guarantee, a leader cannot tell a fall of the rate from a loss.
        if rng.random() || change == Some(Change::RateFalls) {
            let delivery = if heartbeats_overtake {
                Delivery::Reported
            } else {
                Delivery::Ordered
            };
            declare(cluster, pair.leader, delivery);
        }
        // Where heartbeats wait behind entries, one entry must arrive well within an election timeout.
        let longest_us = setup.election_ms.0 * MS / if heartbeats_overtake { 1 } else { 4 };
        let entry_us = between(rng, (MS, longest_us));
        let slow = (entry_us * 1024 / u64::max(entry_bytes, 4096)).min(US_PER_KIB_MAX);
        let fast = slow.div_ceil(between(rng, (2, 100)));
        let (near_us, far_us) = (setup.latency_us.1, setup.latency_us.1.max(setup.election_ms.0 * MS / 8));
        // The microseconds per KiB and the latency, before and after the change.
        let (before, after) = match change {
            None => ((slow, near_us), (slow, near_us)),
            Some(Change::RateFalls) => ((fast, near_us), (slow, near_us)),
            Some(Change::RateRises) => ((slow, near_us), (fast, near_us)),
            Some(Change::RoundTripGrows) => ((fast, near_us), (fast, far_us)),
            Some(Change::RoundTripShrinks) => ((slow, far_us), (slow, near_us)),
        };
        self.network.heartbeats_overtake = heartbeats_overtake;
        cluster
            .trace
            .say(|| format!("heartbeats overtake: {heartbeats_overtake}; change: {change:?}"));
        self.shape_links(cluster, before);
        let count = BURST_BYTES / entry_bytes;
        let burst = (0..count).map(|_| self.propose_padded(cluster, entry_bytes as usize));
        let Some(probe) = burst.last().flatten() else { return };

        // Limits on the pipeline, or a host that is slow to send, leave the link idle.
        let host_us = self.round_us() - 2 * setup.latency_us.1 + setup.coalesce_ms * MS;
        let is_limited = setup.max_inflight < 64 || setup.inflight_bytes > 0 || host_us > setup.election_ms.0 * MS / 20;
        let idle_us = |scenario: &Scenario| {
            scenario.few_rounds_us() + u64::from(is_limited) * count * (scenario.round_us() + host_us)
        };
        let busy_us = |bytes: u64, us_per_kib: u64| bytes * us_per_kib / 1024 * 5 / 4;
        let began_us = cluster.now_us;
        let mut allowed_us = busy_us(BURST_BYTES + UNMEASURED_BYTES, before.0) + idle_us(self);
        let mut seen_requests = 0;
        let (leader, follower) = (name(pair.leader), name(pair.follower));
        while cluster.violation.is_none() && !has_entry(cluster, pair.follower, probe) {
            cluster.run(self, cluster.now_us + LOOK_US, u64::MAX);
            let Traffic {
                bytes: sent, requests, ..
            } = self.network.traffic[pair.link()];
            if change == Some(Change::RoundTripShrinks) {
                // Each step is shorter than an entry, so no request overtakes the one before it.
                if std::mem::replace(&mut seen_requests, requests) < requests {
                    let latency_us = self.plan.setup.latency_us.1.saturating_sub(slow).max(after.1);
                    self.shape_links(cluster, (slow, latency_us));
                }
            } else if sent >= BURST_BYTES / 3 && change.take().is_some() {
                self.shape_links(cluster, after);
                let unsent = (BURST_BYTES + UNMEASURED_BYTES).saturating_sub(sent);
                allowed_us = allowed_us - busy_us(unsent, before.0) + busy_us(unsent, after.0) + idle_us(self);
            }
            let checked = PROPERTY
                .require(self.still_led(cluster, probe), || {
                    format!("{leader} is deposed during a burst")
                })
                .and(
                    PROPERTY.require(sent <= BURST_BYTES * 11 / 10 + 2 * UNMEASURED_BYTES, || {
                        format!("{leader} has sent {follower} {sent} bytes for a burst of {BURST_BYTES}")
                    }),
                )
                .and(PROPERTY.require(cluster.now_us <= began_us + allowed_us, || {
                    format!("{follower} still lacks a burst after {allowed_us} us")
                }));
            cluster.check(checked);
        }
    }

    /// Short entries keep following one that takes longer than any election timeout. Heartbeats have a
    /// connection of their own, so the leader stays (rule 92).
    fn trickle_behind_long_entry(&mut self, cluster: &mut Cluster, pair: Pair) {
        const US_PER_KIB: u64 = 12 * MS;
        let entry_us = 2 * self.plan.setup.election_ms.1 * MS;
        declare(cluster, pair.leader, Delivery::Reported);
        self.network.heartbeats_overtake = true;
        self.shape_links(cluster, (US_PER_KIB, self.plan.setup.latency_us.1));
        let Some(probe) = self.propose_padded(cluster, (entry_us * 1024 / US_PER_KIB) as usize) else {
            return;
        };
        let arrives_us = cluster.now_us + entry_us;
        while cluster.violation.is_none() && cluster.now_us < arrives_us {
            self.propose_probe(cluster);
            cluster.run(self, cluster.now_us + self.plan.setup.heartbeat_ms * MS / 2, u64::MAX);
            cluster.check(PROPERTY.require(self.still_led(cluster, probe), || {
                format!("{} is deposed while a long entry is in flight", name(pair.leader))
            }));
        }
        self.drain_link(cluster, pair.link());
    }

    /// Entries that are too short to measure a rate cross a slow link one by one. After a needless copy,
    /// the next entry must be sent only once (rule 81).
    fn short_entries_on_slow_link(&mut self, cluster: &mut Cluster, pair: Pair) {
        // The reply just misses the first timeout. More or longer copies would add up to a sample of the rate.
        let entry_us = 3 * self.plan.setup.heartbeat_ms * MS + 2 * self.plan.setup.latency_us.1;
        let entry_bytes = (entry_us * 1024 / US_PER_KIB_MAX).clamp(300, 1900);
        // The link must be what takes time, and not the hosts.
        let setup = &mut self.plan.setup;
        [setup.write_us, setup.done_us, setup.wake_us, setup.late_us] = [(0, 0); 4];
        self.network.heartbeats_overtake = true;
        self.shape_links(cluster, (US_PER_KIB_MAX, self.plan.setup.latency_us.1));
        // A client's delayed command may come between two entries. Its quick reply rightly lowers the leader's
        // estimate, so the next entry is a first one again.
        let mut previous = None;
        let mut sends = 0;
        for _ in 0..SHORT_ENTRIES_MAX {
            self.network.traffic[pair.link()].bytes = 0;
            let index = self
                .propose_padded(cluster, entry_bytes as usize)
                .map(|probe| probe.index);
            cluster.run(self, cluster.now_us + self.plan.setup.election_ms.1 * MS, u64::MAX);
            self.drain_link(cluster, pair.link());
            let follows_copy = sends > 1;
            sends = self.network.traffic[pair.link()].bytes / entry_bytes;
            let is_first_copy = sends > 1 && !follows_copy;
            if index == previous.map(|previous| previous + 1) && !is_first_copy {
                break;
            }
            previous = index;
        }
        cluster.check(PROPERTY.require(sends <= 1, || {
            format!("{} gets a short entry {sends} times", name(pair.follower))
        }));
    }

    fn shape_links(&mut self, cluster: &mut Cluster, (us_per_kib, latency_us): (u64, u64)) {
        (self.network.weather.us_per_kib, self.plan.setup.latency_us) = (us_per_kib, (latency_us, latency_us));
        cluster
            .trace
            .say(|| format!("links take {latency_us} us plus {us_per_kib} us per KiB from now on"));
    }

    /// A lost entry arrives within a few round trips and heartbeats, and is sent only once more. Its
    /// size matters only if the transport guarantees nothing (rules 81 and 85).
    fn lost_entry(&mut self, cluster: &mut Cluster, pair: Pair, delivery: Delivery, rng: &mut SmallRng) {
        let entry_bytes = pick(rng, &[2000, 2_000_000]);
        declare(cluster, pair.leader, delivery);
        self.network.traffic[pair.link()].bytes = 0;
        if delivery == Delivery::Reported {
            self.network.fails_data = Some(pair.link());
        } else {
            self.network.cut(1 << pair.link(), 1);
        }
        let Some(probe) = self.propose_padded(cluster, entry_bytes as usize) else {
            return;
        };
        let sent_by_us = cluster.now_us + self.few_rounds_us();
        while cluster.violation.is_none()
            && cluster.now_us < sent_by_us
            && self.network.traffic[pair.link()].bytes < entry_bytes
        {
            cluster.run(self, cluster.now_us + MS, u64::MAX);
        }
        self.network.mend();
        self.network.traffic[pair.link()].bytes = 0;
        let timeout_ms = if delivery == Delivery::BestEffort {
            entry_bytes / 1000 + 500
        } else {
            0
        };
        let allowed_us = self.few_rounds_us() + cluster.servers[pair.leader].clock.duration_us(timeout_ms);
        cluster.run(self, cluster.now_us + allowed_us, u64::MAX);
        let (sent, follower) = (self.network.traffic[pair.link()].bytes, name(pair.follower));
        let checked = PROPERTY
            .require(has_entry(cluster, pair.follower, probe), || {
                format!("{follower} still lacks a lost entry of {entry_bytes} bytes after {allowed_us} us")
            })
            .and(PROPERTY.require(sent < 2 * entry_bytes, || {
                format!("{follower} gets {sent} bytes for a lost entry of {entry_bytes}")
            }));
        cluster.check(checked);
    }

    /// Heartbeats overtake slow entries on a transport that is declared as ordered. The first entry gets six
    /// copies without a timeout. Its late reply disproves the order, so the others get none (rule 85).
    fn wrongly_ordered(&mut self, cluster: &mut Cluster, pair: Pair) {
        // The timeouts are 1, 2, 4, 8 and then 16 ms per KiB, so three of them pass before an entry arrives.
        const US_PER_KIB: u64 = 12 * MS;
        let setup = &self.plan.setup;
        let entry_kib = 2 * (setup.heartbeat_ms + setup.coalesce_ms + self.round_us() / MS);
        let (link, entry_bytes) = (pair.link(), entry_kib << 10);
        declare(cluster, pair.leader, Delivery::Ordered);
        self.network.heartbeats_overtake = true;
        self.shape_links(cluster, (US_PER_KIB, self.plan.setup.latency_us.1));
        for sends_max in [1 + 6 + 3, 1 + 3, 1 + 3] {
            self.network.traffic[link].bytes = 0;
            self.propose_padded(cluster, entry_bytes as usize);
            cluster.run(self, cluster.now_us + entry_kib * US_PER_KIB, u64::MAX);
            let sends = self.network.traffic[link].bytes / entry_bytes;
            cluster.check(PROPERTY.require(sends <= sends_max, || {
                format!("{} gets a slow entry {sends} times", name(pair.follower))
            }));
            self.drain_link(cluster, link);
        }
    }

    /// A transport that is declared to report every loss loses entries silently. The retry waits for the
    /// time of the oldest request, however much follows it (rule 85).
    fn missing_report(&mut self, cluster: &mut Cluster, pair: Pair) {
        const OLDEST_BYTES: u64 = 2000;
        declare(cluster, pair.leader, Delivery::Reported);
        let mut oldest = None;
        self.network.cut(1 << pair.link(), 1);
        for bytes in [OLDEST_BYTES, BURST_BYTES] {
            oldest = oldest.or(self.propose_padded(cluster, bytes as usize));
            let sent_by_us = cluster.now_us + self.round_us() + self.plan.setup.coalesce_ms * MS;
            cluster.run(self, sent_by_us, u64::MAX);
        }
        self.network.mend();
        let Some(oldest) = oldest else { return };
        let timeout_ms = self.plan.setup.election_ms.1 + OLDEST_BYTES * 1000 / (16 << 10);
        let allowed_us = self.few_rounds_us() + cluster.servers[pair.leader].clock.duration_us(timeout_ms);
        cluster.run(self, cluster.now_us + allowed_us, u64::MAX);
        let is_repaired = has_entry(cluster, pair.follower, oldest) || !self.still_led(cluster, oldest);
        cluster.check(PROPERTY.require(is_repaired, || {
            format!(
                "{} lacks an entry {allowed_us} us after its unreported loss",
                name(pair.follower)
            )
        }));
    }

    /// A link is so slow that entries arrive after the timeout for a missing report. Once the first late
    /// reply has shown that, an entry is sent only once (rule 85).
    fn very_slow_link(&mut self, cluster: &mut Cluster, pair: Pair) {
        // The timeout allows 62.5 ms per KiB at first, and then a second.
        const US_PER_KIB: u64 = 250 * MS;
        let entry_kib = 4 + (self.plan.setup.election_ms.1 * MS + self.few_rounds_us()) / (US_PER_KIB / 2);
        let (link, entry_bytes) = (pair.link(), entry_kib << 10);
        declare(cluster, pair.leader, Delivery::Reported);
        self.network.heartbeats_overtake = true;
        self.shape_links(cluster, (US_PER_KIB, self.plan.setup.latency_us.1));
        for _ in 0..2 {
            self.drain_link(cluster, link);
            self.network.traffic[link].bytes = 0;
            self.propose_padded(cluster, entry_bytes as usize);
            cluster.run(self, cluster.now_us + entry_kib * US_PER_KIB, u64::MAX);
        }
        let sends = self.network.traffic[link].bytes / entry_bytes;
        cluster.check(PROPERTY.require(sends <= 1, || {
            format!(
                "{} gets an entry {sends} times on a very slow link",
                name(pair.follower)
            )
        }));
        self.shape_links(cluster, (0, self.plan.setup.latency_us.1));
    }

    /// Runs until the data on a link has arrived, and its replies too.
    fn drain_link(&mut self, cluster: &mut Cluster, link: usize) {
        while cluster.violation.is_none() && cluster.now_us < self.network.traffic[link].busy_until_us {
            cluster.run(self, self.network.traffic[link].busy_until_us, u64::MAX);
        }
        cluster.run(self, cluster.now_us + self.few_rounds_us(), u64::MAX);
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
        let Traffic { requests, others, .. } = self.network.traffic[pair.link()];
        let is_paced = requests <= 2 * HEARTBEATS && requests <= others + 5; // the first retries are immediate
        cluster.check(PROPERTY.require(is_paced, || {
            format!("{requests} requests with entries fail in {HEARTBEATS} intervals, with {others} heartbeats")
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

pub(super) fn declare(cluster: &mut Cluster, at: usize, delivery: Delivery) {
    cluster
        .trace
        .say(|| format!("{} has {delivery:?} delivery from now on", name(at)));
    if let Some(raft) = &mut cluster.servers[at].raft {
        raft.set_delivery(delivery);
    }
}

pub(super) fn has_entry(cluster: &Cluster, at: usize, probe: Probe) -> bool {
    cluster
        .status(at)
        .is_some_and(|status| status.last_index >= probe.index)
}
