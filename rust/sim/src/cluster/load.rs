//! The server's reads of entries that have left its memory.

use pontoon_core::{Entry, Load};

use super::disk::Location;
use super::{Cluster, Doing};
use crate::invariant::{Property, name, unreadable};
use crate::scenario::{LoadOutcome, Scenario};

const PROPERTY: Property = Property {
    name: "log on disk",
    section: "rules 101 and 102",
};

/// A read in progress. The store saves meanwhile, and may reuse the file.
pub(super) struct Loading {
    load: Load,
    location: Option<Location>,
    outcome: LoadOutcome,
}

impl Cluster {
    /// Returns whether the core has requested a load.
    pub(super) fn begin_load(&mut self, scenario: &mut Scenario, at: usize) -> bool {
        let server = &mut self.servers[at];
        let Some(load) = server.raft.as_mut().and_then(|raft| raft.take_load()) else {
            return false;
        };
        let (outcome, after_us, max_bytes) = scenario.next_load(at);
        let location = server.disk.locate(load, max_bytes);
        server.loading = Some(Loading {
            load,
            location,
            outcome,
        });
        let (first, last) = (load.first_index, load.last_index);
        let evictable = server.status.commit_index.min(server.status.stable_index);
        self.trace.note(first);
        self.trace
            .say(|| format!("{} reads entries from {first} on: {outcome:?}", name(at)));
        self.check(PROPERTY.require(last <= evictable, || {
            format!(
                "{} has evicted entry {last}, which is not committed and durable",
                name(at)
            )
        }));
        self.finishes(scenario, at, after_us, Doing::Loading);
        true
    }

    pub(super) fn finish_load(&mut self, at: usize) {
        let server = &mut self.servers[at];
        let loading = server.loading.take().expect("a load is in progress");
        let mut entries = match server.disk.read(loading.load, loading.location) {
            Ok(entries) => entries,
            Err(error) => return self.check(unreadable(at, &error)),
        };
        let is_lost = entries.is_empty() && loading.load.first_index > server.status.snapshot_index;
        self.check(PROPERTY.require(!is_lost, || {
            format!("{} has evicted entries that its disk lacks", name(at))
        }));
        match loading.outcome {
            LoadOutcome::Succeeds => {}
            LoadOutcome::Fails => entries.clear(),
            LoadOutcome::ReturnsOtherEntries => entries.iter_mut().for_each(falsify),
        }
        let is_behind_snapshot = loading.load.first_index <= self.servers[at].status.snapshot_index;
        if is_behind_snapshot && (entries.is_empty() || loading.outcome != LoadOutcome::Succeeds) {
            self.servers[at].watch.has_whole_log = false; // rule 103
        }
        let result = self.input(at, |raft, now_ms| {
            let result = raft.load_done(now_ms, entries);
            result.inspect_err(|_| raft.load_done(now_ms, Vec::new()).expect("no entry is wrong"))
        });
        let is_unjust = result.is_err() && loading.outcome == LoadOutcome::Succeeds;
        self.check(PROPERTY.require(!is_unjust, || {
            format!("{} rejects its own entries: {result:?}", name(at))
        }));
    }
}

/// Makes it an entry of another term.
fn falsify(entry: &mut Entry) {
    entry.term += 1;
}
