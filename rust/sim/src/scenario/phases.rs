//! A run from beginning to end: trouble, recovery, quiet, and the bill.

use pontoon_core::{Index, Profile};

use super::storage::initial_disk;
use super::{Happening, Scenario, lost_disks};
use crate::cluster::{Cluster, Event};
use crate::invariant::Violation;
use crate::plan::Plan;
use crate::run::Outcome;
use crate::trace::Trace;

/// Runs `plan`, for at most `steps_max` events.
pub(crate) fn simulate(plan: &Plan, steps_max: u64, in_words: bool) -> Outcome {
    let servers = plan.setup.servers;
    let mut cluster = Cluster::new(servers, plan.setup.profile, Trace::new(in_words));
    let mut scenario = Scenario::new(plan.clone());
    let ran = crate::run::guarded(|| {
        scenario.play(&mut cluster, steps_max);
        let Some(identities) = plan.setup.service.identities else {
            return;
        };
        let mut repeat = |runs: u64, play: fn(&Plan, u64, &mut Cluster)| {
            for nth in 0..runs {
                if cluster.violation.is_none() && cluster.stats.steps < steps_max {
                    play(plan, nth, &mut cluster);
                }
            }
        };
        repeat(identities.lost_disk_runs, lost_disks::play);
        repeat(identities.upgraded_runs, lost_disks::upgraded::play);
    });
    if let Err(panic) = ran {
        cluster.check(Err(Violation {
            property: "assertions of the core",
            section: "a violated invariant panics",
            text: panic,
        }));
    }
    Outcome {
        violation: cluster.violation.take(),
        hash: cluster.trace.hash(),
        stats: cluster.finish_stats(),
        #[cfg(test)]
        storage_faults: std::mem::take(&mut cluster.trace.storage_faults),
        lines: cluster.trace.into_lines(),
        mishaps: scenario.into_mishaps(),
    }
}

impl Scenario {
    fn play(&mut self, cluster: &mut Cluster, steps_max: u64) {
        self.found(cluster);
        let identities = self.plan.setup.service.identities;
        if let Some(identities) = identities {
            self.open(cluster, identities.opening);
        }
        for at in 0..self.plan.setup.service.founders {
            cluster.schedule(0, Event::Outside(Happening::Restart { at: at as u8 }));
        }
        for client in 0..self.plan.setup.clients {
            cluster.schedule(0, Event::Outside(Happening::Call { client: client as u8 }));
        }
        for (fault, begins) in self.plan.faults.iter().enumerate() {
            cluster.schedule(begins.at_us, Event::Outside(Happening::Begin { fault: fault as u32 }));
        }
        let calm_us = cluster.now_us + self.plan.calm_us;
        cluster.run(self, calm_us, steps_max);
        if cluster.violation.is_some() || cluster.stats.steps >= steps_max {
            return;
        }
        self.open = self.plan.setup.busy_recovery;
        self.mend(cluster);
        self.recover(cluster);
        if self.open && cluster.violation.is_none() {
            self.keep_up(cluster);
            self.open = false;
            self.recover(cluster);
        }
        // The scripted phases assume equal settings, and may need removed servers.
        let is_scripted = self.plan.setup.profile == Profile::Service && !self.plan.setup.service.retires;
        let identities = identities.filter(|_| is_scripted);
        if cluster.violation.is_none() && identities.is_some() {
            self.finish_upgrade(cluster);
        }
        if cluster.violation.is_none() && is_scripted {
            self.limp(cluster);
        }
        if cluster.violation.is_none() && is_scripted && identities.is_none() {
            self.strain_links(cluster);
        }
        if cluster.violation.is_none() {
            self.rest(cluster);
        }
        if cluster.violation.is_none() {
            let checked = self.history.check(self.plan.setup.keys);
            cluster.check(checked);
        }
        cluster.trace.note(self.history.len() as u64);
        if let (None, Some(identities)) = (&cluster.violation, identities) {
            self.finish(cluster, identities.ending);
        }
        if is_scripted && identities.is_none() {
            self.play_final_scripts(cluster);
        }
    }

    /// These scripts change the setup for good, so they come last.
    fn play_final_scripts(&mut self, cluster: &mut Cluster) {
        if cluster.violation.is_none() {
            self.slow_down_disks(cluster);
        }
        if cluster.violation.is_none() && self.plan.setup.forwards {
            self.forward_command(cluster);
        }
        if cluster.violation.is_none() {
            self.compact_after_install(cluster);
        }
        if cluster.violation.is_none() {
            self.remove_with_full_window(cluster);
        }
    }

    /// The cluster begins: its members stand in the configuration, or in a first entry on
    /// the disk of each.
    pub(super) fn found(&mut self, cluster: &mut Cluster) {
        let service = &self.plan.setup.service;
        for server in &mut cluster.servers {
            server.disk.tears_batches = service.tears_batches;
            server.disk.keeps_commit = service.keeps_commit;
            server.disk.keeps_only_changes = service.keeps_only_changes;
        }
        let mut entries = Vec::new();
        if service.founded_by_entry {
            let disk = initial_disk((1 << service.founders) - 1);
            entries.clone_from(&disk.0.entries);
            for server in &mut cluster.servers[..service.founders] {
                server.disk.mount(disk.clone());
            }
        }
        cluster.oracle.found(service.founders, &entries);
    }

    /// Who belongs to the cluster.
    pub(super) fn members(&self, cluster: &Cluster) -> impl Iterator<Item = usize> + use<> {
        let members = cluster.oracle.members().members();
        (0..self.plan.setup.servers).filter(move |at| members >> at & 1 == 1)
    }

    /// A member without which `leader` still commits.
    pub(super) fn dispensable_follower(&self, cluster: &Cluster, leader: usize) -> Option<usize> {
        let voters = cluster.oracle.members().voters;
        let is_dispensable = |at: &usize| *at != leader && (voters.count_ones() > 2 || voters >> at & 1 == 0);
        self.members(cluster).find(is_dispensable)
    }

    /// From now on, services take a snapshot only on request, and all messages have the same latency.
    pub(super) fn stop_snapshots_and_reordering(&mut self) {
        let setup = &mut self.plan.setup;
        (setup.snapshot_every, setup.latency_us.0) = ((0, 0), setup.latency_us.1);
        for service in &mut self.services {
            service.snapshot_due = Index::MAX;
        }
    }

    /// Simulated time of a message and its answer, and all that goes with them.
    pub(super) fn round_us(&self) -> u64 {
        let setup = &self.plan.setup;
        2 * setup.latency_us.1 + 2 * (setup.write_us.1 + setup.done_us.1 + setup.wake_us.1) + setup.late_us.1
    }

    /// Simulated time in which whatever was asked is answered, and everybody is told.
    pub(super) fn few_rounds_us(&self) -> u64 {
        let setup = &self.plan.setup;
        8 * self.round_us() + 4000 * setup.heartbeat_ms + 5000 * setup.coalesce_ms
    }

    /// Simulated time within which recovery must be over: many elections, and
    /// the entries and pieces of snapshot that someone may lack, one at a time.
    pub(super) fn recovery_us(&self, cluster: &Cluster) -> u64 {
        let setup = &self.plan.setup;
        let round_us = self.round_us();
        let snapshot_bytes = 24 + 8 * setup.keys + setup.snapshot_padding;
        let chunks = snapshot_bytes.div_ceil(setup.chunk_bytes) as u64;
        let last_index = (0..setup.servers)
            .filter_map(|at| cluster.status(at))
            .map(|status| status.last_index)
            .max();
        let entries = last_index.unwrap_or(0).max(cluster.oracle.committed_index());
        let per_entry_us = round_us + setup.apply_us.1 + 1000 * setup.coalesce_ms;
        // A host that carries snapshots may fail several times.
        let carry_us = setup
            .service
            .carry_us
            .map_or(0, |(_, longest_us)| longest_us + 20_000 * setup.heartbeat_ms);
        10 * carry_us + 40 * 1000 * setup.election_ms.1 + 4 * chunks * round_us + 2 * entries * per_entry_us
    }
}
