//! A majority that hears each other is enough: the cluster serves, under one leader, while
//! something stays broken (PreVote and CheckQuorum, thesis §6.2 and §9.6).

use rand::RngExt;

use super::network::Network;
use super::recovery::Probe;
use super::{Happening, Scenario};
use crate::cluster::{Cluster, Event};
use crate::dice::{Purpose, dice};
use crate::invariant::{liveness, name};

/// Longer than any run.
const FOR_EVER_US: u64 = 1 << 50;

impl Scenario {
    /// Breaks one thing about the leader of a healthy cluster, and mends it afterwards.
    pub(super) fn limp(&mut self, cluster: &mut Cluster) {
        let voters = cluster.oracle.members().voters;
        let Some(leader) = self.leading(cluster).filter(|_| voters.count_ones() > 2) else {
            return;
        };
        let mut rng = dice(self.plan.seed, Purpose::Operator, 1, 0);
        let others: Vec<usize> = self.members(cluster).filter(|at| *at != leader).collect();
        let other = others[rng.random_range(0..others.len())];
        let what = rng.random_range(0..6);
        if what == 4 {
            return self.reads_go_on(cluster, leader);
        }
        if what == 5 {
            return self.applies_for_long(cluster, leader, other);
        }
        let is_cut = |from: usize, to: usize| match what {
            0 => from != to && to == leader,
            1 => from != to && from == leader,
            2 => [(leader, other), (other, leader)].contains(&(from, to)),
            _ => false,
        };
        let all = (0..self.plan.setup.servers).flat_map(|from| (0..self.plan.setup.servers).map(move |to| (from, to)));
        let links = all.filter(|(from, to)| is_cut(*from, *to));
        self.network.cut(
            links.fold(0, |links, (from, to)| links | 1 << Network::link(from, to)),
            1,
        );
        cluster.trace.say(|| {
            let leader = name(leader);
            match what {
                0 => format!("{leader} receives no messages from now on"),
                1 => format!("all messages from {leader} are lost from now on"),
                2 => format!("{leader} and {} cannot reach each other from now on", name(other)),
                _ => format!("{leader} is gone for good"),
            }
        });
        if what == 3 {
            self.troubles.down_us[leader] = FOR_EVER_US;
            cluster.crash(self, leader);
        }
        self.serves(cluster, |_, cluster, Probe { index, term, .. }| {
            cluster.oracle.is_committed(index, term)
        });
        self.stays_led(cluster);
        self.network.mend();
        cluster.schedule(0, Event::Outside(Happening::Restart { at: leader as u8 }));
        if cluster.violation.is_none() {
            self.recover(cluster);
        }
    }

    /// An entry is lost on its way to everybody, and the leader is asked for reads all the time:
    /// the heartbeats that they take do not stand for the entry (rule 62).
    fn reads_go_on(&mut self, cluster: &mut Cluster, leader: usize) {
        let Some(Probe { index, term, .. }) = self.propose_probe(cluster) else {
            return;
        };
        let others = (0..self.plan.setup.servers).filter(|to| *to != leader);
        let links = others.fold(0, |links, to| links | 1 << Network::link(leader, to));
        let heartbeat_us = 1000 * self.plan.setup.heartbeat_ms;
        cluster
            .trace
            .say(|| format!("all messages from {} are lost for half a heartbeat", name(leader)));
        self.network.cut(links, 1);
        cluster.run(self, cluster.now_us + heartbeat_us / 2, u64::MAX);
        self.network.mend();
        let bound_us = cluster.now_us + self.recovery_us(cluster);
        while cluster.violation.is_none() && !cluster.oracle.is_committed(index, term) {
            let checked = liveness::require(cluster.now_us < bound_us, || {
                format!("entry {index} was lost in flight, and is not sent again while there are reads")
            });
            cluster.check(checked);
            if cluster.responds(leader) {
                let read = cluster.oracle.read_begins();
                cluster.read(self, leader, read);
            }
            cluster.run(self, cluster.now_us + heartbeat_us / 3, u64::MAX);
        }
    }

    /// The leader's host applies a command, and does nothing else meanwhile. A follower that has the
    /// command, and whose answer is lost, learns all the same that it is committed (rule 63).
    fn applies_for_long(&mut self, cluster: &mut Cluster, leader: usize, unheard: usize) {
        let (setup, round_us) = (&self.plan.setup, self.round_us());
        let is_repeated = round_us > 1000 * setup.heartbeat_ms; // the entry, before it is committed
        let may_be_full = setup.max_inflight < 10 || setup.inflight_bytes > 0;
        if !setup.service.is_tick_driven || may_be_full || is_repeated {
            return; // it is told later
        }
        let others = 0..setup.servers;
        self.network.cut(1 << Network::link(unheard, leader), 1);
        let Some(Probe { index, .. }) = self.propose_probe(cluster) else {
            return self.network.mend();
        };
        let knows = |cluster: &Cluster, at| cluster.status(at).is_some_and(|status| status.commit_index >= index);
        let bound_us = cluster.now_us + 4 * round_us;
        let mut has_it = false;
        let is_told = |cluster: &Cluster| others.clone().any(|at| at != leader && knows(cluster, at));
        while cluster.violation.is_none() && cluster.now_us < bound_us && !is_told(cluster) {
            if !knows(cluster, leader) {
                has_it = cluster.status(unheard).is_some_and(|status| status.last_index >= index);
            }
            cluster.run(self, bound_us, cluster.stats.steps + 1);
        }
        if !has_it || !is_told(cluster) {
            return self.network.mend();
        }
        cluster
            .trace
            .say(|| format!("{} applies entry {index} and does nothing else", name(leader)));
        cluster.servers[leader].paused_until_us = cluster.now_us + round_us;
        cluster.run(self, cluster.now_us + round_us, u64::MAX);
        let checked = liveness::require(knows(cluster, unheard), || {
            format!(
                "{} has entry {index}, and is not told that it is committed",
                name(unheard)
            )
        });
        cluster.check(checked);
        self.network.mend();
    }

    /// Whoever is cut off does not bring down a leader that has a majority.
    fn stays_led(&mut self, cluster: &mut Cluster) {
        let settled_us = cluster.now_us + self.few_rounds_us() + 4000 * self.plan.setup.election_ms.1;
        cluster.run(self, settled_us, u64::MAX);
        let before = self
            .leading(cluster)
            .map(|at| (at, cluster.status(at).map(|status| status.term)));
        cluster.run(self, settled_us + 6000 * self.plan.setup.election_ms.1, u64::MAX);
        let after = self
            .leading(cluster)
            .map(|at| (at, cluster.status(at).map(|status| status.term)));
        let checked = liveness::require(before.is_some() && before == after, || {
            format!("a leader that has a majority does not stay: {before:?} became {after:?}")
        });
        cluster.check(checked);
    }
}
