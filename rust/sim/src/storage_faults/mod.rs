//! Operator mistakes with storage: a wiped disk, an old disk that returns, swapped directories,
//! another cluster's directory, and another cluster on a reused address (rules 64 to 69),
//! a disk that is rolled back, and recovery (rules 74 to 79).
//!
//! These faults break the assumptions of the other invariants, which follow one disk per server.
//! They therefore run in a world of their own, after the main run of each seed. That world
//! checks what clients see: one history per cluster, fresh reads, and recovery.

mod faults;
mod lost_data;
mod machine;
mod world;

use rand::Rng;

use crate::dice::{Purpose, dice};
use crate::invariant::{Property, Violation};
use crate::run::guarded;
use world::World;

pub(crate) const PROPERTY: Property = Property {
    name: "identity",
    section: "§5.1: servers keep their stable storage",
};

/// The result of a run.
pub(crate) struct Outcome {
    /// The last state of the first cluster.
    pub(crate) hash: u64,
    /// The faults, in words.
    pub(crate) lines: Vec<String>,
    pub(crate) violation: Option<Violation>,
}

pub(crate) fn simulate(seed: u64) -> Outcome {
    let mut rng = dice(seed, Purpose::Storage, 0, 0);
    let size = [2, 3, 3, 3, 4, 5][rng.random_range(0..6)];
    let has_fixed_voters = rng.random_ratio(1, 3);
    let mut world = World {
        now_ms: 0,
        size,
        initial: size - usize::from(size > 2 && !has_fixed_voters && rng.random()),
        has_fixed_voters,
        machines: (0..2 * size).map(|_| Default::default()).collect(),
        addresses: (0..2 * size).collect(),
        histories: Default::default(),
        loss: [0, 10, 80][rng.random_range(0..3)],
        has_clients: true,
        sends_early: dice(seed, Purpose::Early, 1, 0).random(),
        keeps_commit: dice(seed, Purpose::Storage, 1, 0).random_ratio(1, 3),
        takes_snapshots: dice(seed, Purpose::Storage, 2, 0).random_ratio(4, 5),
        has_met_foreign: false,
        is_upgraded: false,
        packets: Default::default(),
        lines: Vec::new(),
        violation: None,
        rng,
    };
    if let Err(text) = guarded(|| world.run_faults()) {
        world.require(false, |_| text);
    }
    Outcome {
        hash: world.histories[0].states.last().copied().unwrap_or(0),
        lines: world.lines,
        violation: world.violation,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_fault_occurs_and_is_survived() {
        let mut text = String::new();
        for seed in 0..120 {
            let outcome = super::simulate(seed);
            assert_eq!(outcome.violation, None, "seed {seed}: {:#?}", outcome.lines);
            text += &outcome.lines.join("\n");
        }
        let faults = [
            "is upgraded",
            "is wiped and bootstraps",
            "is wiped and joins",
            "gets its old disk back",
            "the directory of S",
            "the directory of foreign",
            "takes the address",
            "resumes",
            "every disk but",
            "are rolled back",
            "compacts its log",
            "is rolled back under",
            "bootstraps with the present members",
            "starts late without an identity",
            "restarts alone",
            "is recovered",
        ];
        for fault in faults {
            assert!(text.matches(fault).count() >= 5, "{fault}");
        }
    }

    /// A follower meets a foreign directory, and soon afterwards a foreign server at another address.
    #[test]
    fn an_outdated_conflict_does_not_stop_a_server() {
        assert_eq!(super::simulate(131).violation, None);
    }

    /// One of two initial voters is wiped, and the others restart. Their storage does not show that
    /// a third server was promoted.
    #[test]
    fn storage_without_a_commit_index_survives_a_promotion_and_a_wipe() {
        let outcome = super::simulate(100429);
        assert_eq!(outcome.violation, None, "{:#?}", outcome.lines);
        let text = outcome.lines.join("\n");
        assert!(
            text.contains("3 servers, 2 of them initial members, no commit index") && text.contains("is wiped"),
            "{text}"
        );
    }
}
