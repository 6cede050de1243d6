//! The start and the crash of a server.

use pontoon_core::Config;

use super::Cluster;
use super::disk::Found;
use crate::dice::{mix, spread};
use crate::invariant::seats::Seats;
use crate::invariant::{Told, name};
use crate::scenario::Scenario;

impl Cluster {
    /// Starts a server from what is on its disk.
    pub(crate) fn start(
        &mut self,
        scenario: &mut Scenario,
        at: usize,
        config: Config,
        (tail_bytes, inflight_bytes): (usize, usize),
        clock_us: u64,
    ) {
        let server = &mut self.servers[at];
        assert!(server.raft.is_none(), "{} runs already", name(at));
        server.boot(self.now_us, clock_us, &config);
        server.clock.tick_ms = scenario.tick_ms();
        server.watch.clock_error_ms = server.clock.tick_ms - 1;
        let now_ms = server.clock.read_ms(self.now_us);
        let disk = server.disk.plain();
        if let Err(violation) = self.oracle.recovered(at, &disk) {
            return self.check(Err(violation));
        }
        let storage_id = server.identity.is_enabled.then(|| spread(mix(config.seed, config.id)));
        let mut raft = server.start_core(config, storage_id, scenario.log_cache_bytes(), now_ms);
        raft.set_volatile_state_machine(scenario.is_volatile(at));
        self.oracle.set_volatile(at, scenario.is_volatile(at));
        server.snapshot_index = 0;
        raft.set_log_tail_bytes(tail_bytes);
        raft.set_max_inflight_bytes(inflight_bytes);
        server.watch.longest_request = (inflight_bytes == 1).then_some(0);
        let status = raft.status();
        server.watch.has_whole_log = tail_bytes == usize::MAX && status.snapshot_index == 0;
        server.told = Told::new(at, &disk, status.commit_index);
        self.trace.say(|| {
            format!(
                "{} starts in term {} with log up to {}",
                name(at),
                status.term,
                status.last_index
            )
        });
        let members = Seats::of(raft.members());
        let checked = self
            .oracle
            .restarted(at, &status)
            .and_then(|()| self.oracle.takes_effect(at, status.snapshot_index, members));
        self.servers[at].raft = Some(raft);
        self.servers[at].stored_commit = status.commit_index;
        self.servers[at].status = status;
        let checked = checked.and(self.identity_started(at));
        self.check(checked);
        self.settle(scenario, at);
    }

    /// Stops a server: all that was not synced is at the mercy of its disk. A
    /// batch being written may just have made it.
    pub(crate) fn crash(&mut self, scenario: &mut Scenario, at: usize) {
        let server = &mut self.servers[at];
        if server.raft.take().is_none() {
            return;
        }
        self.stats.crashes += 1;
        self.trace.note(at as u64);
        self.trace.say(|| format!("{} crashes", name(at)));
        if server.disk.is_writing() {
            let damage = scenario.damage(at);
            let found = server.disk.crash(damage);
            self.stats.damages += 1;
            self.trace.note(u64::from(found == Found::Batch));
            self.trace.say(|| {
                let outcome = match found {
                    Found::Nothing => "never was",
                    Found::Entries => "is there in part: entries, and no term or vote",
                    Found::Batch => "is on its disk",
                };
                format!("{} was writing: {damage:?}; for recovery the batch {outcome}", name(at))
            });
            let last_index = server.disk.contents().last();
            let checked = match found {
                Found::Nothing => Ok(()),
                Found::Entries => self.oracle.torn(at, last_index),
                Found::Batch => self.oracle.durable(at),
            };
            self.check(checked);
        }
        self.servers[at].halt();
        self.oracle.crashed(at);
        scenario.crashed(self, at);
    }
}
