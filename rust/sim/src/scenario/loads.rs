//! How reads of the log go, for servers that keep it out of memory.

use rand::RngExt;

use super::Scenario;
use crate::dice::chance;

/// What storage does with a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LoadOutcome {
    Succeeds,
    Fails,
    /// A fault that checksums do not detect.
    ReturnsOtherEntries,
}

/// The host's pause after a failed read.
const PAUSE_US: u64 = 1000;

impl Scenario {
    /// The limit of a server's cache.
    pub(crate) fn log_cache_bytes(&self) -> Option<usize> {
        self.plan.setup.log_cache.map(|cache| cache.bytes)
    }

    /// Whether storage keeps the entries that the core has behind its snapshot. Losing them is a fault: while
    /// it lasts, snapshots can outrun a follower, because rules 37 and 94 have no effect.
    pub(crate) fn keeps_tail(&self) -> bool {
        self.plan
            .setup
            .log_cache
            .is_some_and(|cache| cache.keeps_tail || self.calm)
    }

    /// The outcome of a server's next read, how long it takes, and its size. Once the faults are over, reads
    /// succeed and take no time, because the scripted phases measure the network.
    pub(crate) fn next_load(&mut self, at: usize) -> (LoadOutcome, u64, usize) {
        let cache = self.plan.setup.log_cache.expect("only a server with a cache loads");
        if self.calm {
            return (LoadOutcome::Succeeds, 0, usize::MAX);
        }
        let after_us = self.draw(at, cache.read_us);
        let rng = &mut self.dice[at];
        match chance(rng, cache.failed) {
            false => (LoadOutcome::Succeeds, after_us, cache.read_bytes),
            true if rng.random() => (LoadOutcome::Fails, after_us + PAUSE_US, cache.read_bytes),
            true => (LoadOutcome::ReturnsOtherEntries, after_us + PAUSE_US, cache.read_bytes),
        }
    }
}
