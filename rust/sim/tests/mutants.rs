//! The properties can fail: bugs that are put back are noticed, and what leads
//! to them is boiled down. One test, for a bug is there for the whole process.
#![cfg(feature = "mutants")]

mod service_bounds;

use std::ops::Range;

use pontoon_core::mutant::ALL;
use pontoon_sim::mutants::{hunt, put_back};
use pontoon_sim::search::{Bounds, search, search_service};
use pontoon_sim::{report, run_seeds};

/// Where the hunt begins for the mutants that few seeds detect. This only saves time, because the
/// other seeds are tried next. `pontoon-sim --mutants` prints the current ones.
const FIRST_SEEDS: [(&str, u64); 22] = [
    ("discard-matching-log", 1319),
    ("snapshots-first-entry", 1067),
    ("awaits-decision", 891),
    ("lease-outlives-members", 850),
    ("lease-ignores-ticks", 755),
    ("no-slow-start", 337),
    ("tells-too-late", 317),
    ("outranks-revocation", 307),
    ("keeps-replaced-read", 220),
    ("rejected-with-leader", 155),
    ("resends-short-entries", 150),
    ("resumes-cancelled-transfer", 143),
    ("compact-under-transfer", 137),
    ("delays-awaited-commit", 109),
    ("silent-after-failure", 104),
    ("forgets-recovered-server", 103),
    ("unlimited-copies", 92),
    ("ignores-reordering", 92),
    ("applies-far-ahead", 89),
    ("distance-never-shrinks", 89),
    ("recovery-keeps-skipped", 79),
    ("data-replaces-heartbeats", 73),
];

#[test]
fn bugs_are_noticed_and_boiled_down() {
    let bugs = [
        ("reply-early", "durability"),
        ("store-never-syncs", "durability"),
        ("store-folder-not-synced", "durability"),
        ("store-trusts-records", "durability"),
        ("store-keeps-torn-tail", "durability"),
        ("commit-old-term", "commit rule"),
        ("vote-not-persisted", "durability"),
        ("count-stale-vote", "election safety"),
        ("vote-for-any-log", "leader completeness"),
        ("keep-log-on-install", "state machine safety"),
        ("timer-on-any-message", "election timer"),
    ];
    for (name, property) in bugs {
        put_back(name).expect("there is such a mutant");
        // A bug that takes a long run shows itself with few faults in one seed and with many
        // in another.
        let is_small = |seeds| {
            let text = boiled_down(name, property, seeds);
            text.lines().filter(|line| line.starts_with("  at ")).count() < 12
        };
        assert!(
            is_small(80..120) || is_small(120..160),
            "{name}: 12 faults are left or more"
        );
    }
    for (name, plan) in [
        (
            "remembers-leader",
            include_str!("regressions/transfer-target-stays-sticky.json"),
        ),
        (
            "resends-short-entries",
            include_str!("regressions/short-entries-are-sent-twice.json"),
        ),
        (
            "no-slow-start",
            include_str!("regressions/long-request-behind-rate-limiter.json"),
        ),
        (
            "old-reply-resends",
            include_str!("regressions/late-snapshot-reply-resends-entries.json"),
        ),
        (
            "compacts-after-install",
            include_str!("regressions/snapshots-outrun-follower-after-install.json"),
        ),
    ] {
        put_back(name).expect("there is such a mutant");
        let (_, violation) = pontoon_sim::run_plan(plan).unwrap();
        assert!(violation.is_some(), "the stored plan misses {name}");
    }
    // These only delay the repair of a loss, on a best-effort and on an ordered transport.
    for name in ["backs-off-at-once", "distrusts-order"] {
        put_back(name).expect("there is such a mutant");
        let failure = run_seeds(0..2000, 2, u64::MAX).failure.expect(name);
        assert!(
            failure.violation.text.contains("still lacks a lost entry"),
            "{failure:?}"
        );
    }
    put_back("ignores-late-reply").expect("there is such a mutant");
    let failure = run_seeds(0..2000, 2, u64::MAX).failure.expect("ignores-late-reply");
    assert!(failure.violation.text.contains("on a very slow link"), "{failure:?}");
    let lab = Bounds::default();
    let members = Bounds {
        founders: 2,
        service: true,
        elections: 1,
        proposals: 0,
        crashes: 0,
        changes: 1,
        ..lab
    };
    let join = Bounds {
        servers: 2,
        founders: 1,
        crashes: 1,
        snapshots: 1,
        ..members
    };
    for (name, bounds) in [
        ("vote-twice", lab),
        ("commit-without-quorum", lab),
        ("reply-early", lab),
        ("count-stale-vote", lab),
        ("members-from-config", join),
        ("new-voters-alone", members),
        ("two-changes", Bounds { changes: 2, ..members }),
        (
            "change-before-commit",
            Bounds {
                elections: 2,
                ..members
            },
        ),
        (
            "snapshot-forgets-old-voters",
            Bounds {
                snapshots: 1,
                ..members
            },
        ),
        (
            "takes-over-behind",
            Bounds {
                proposals: 1,
                changes: 0,
                transfers: 1,
                ..members
            },
        ),
    ] {
        put_back(name).expect("there is such a mutant");
        let found = search(&bounds);
        let (violation, lines) = found.violation.unwrap_or_else(|| panic!("the search misses {name}"));
        assert!(lines.len() < 30, "{name}: {violation}\n{lines:#?}");
    }
    for (name, (bounds, service)) in [
        ("read-unconfirmed", service_bounds::read_during_election()),
        ("takes-over-behind", service_bounds::transfer_during_command()),
        ("wiped-server-commits", service_bounds::wipe_during_command()),
    ] {
        assert!(pontoon_core::mutant::activate(""));
        let (found, _) = search_service(&bounds, &service);
        assert!(found.complete, "without {name}: {found:#?}");
        put_back(name).expect("there is such a mutant");
        let (found, _) = search_service(&bounds, &service);
        assert!(found.violation.is_some(), "the search misses {name}");
    }
    for &(name, _) in ALL {
        let first = FIRST_SEEDS.iter().find(|row| row.0 == name).map_or(0, |row| row.1);
        let detects = |seeds| hunt(Some(name), &seeds, 2).is_empty();
        assert!(detects(first..2000) || detects(0..first), "{name} survives every seed");
    }
    put_back("no-such-bug").expect_err("there is none");
}

/// The report of the first of these seeds that notices a bug.
fn boiled_down(name: &str, property: &str, seeds: Range<u64>) -> String {
    let failure = run_seeds(seeds, 2, u64::MAX).failure;
    let failure = failure.unwrap_or_else(|| panic!("{name} survives"));
    assert_eq!(failure.violation.property, property, "{name}");
    let text = report::failure(&failure, "the replay command", u64::MAX);
    assert!(
        text.contains("VIOLATION") && text.contains("the replay command"),
        "{text}"
    );
    text
}
