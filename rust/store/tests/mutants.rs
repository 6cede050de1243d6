//! Puts every deliberate bug back and expects the named test to notice. The switch is one
//! per process, so this binary holds the tests as well and runs itself.
#![cfg(feature = "mutants")]

use std::process::Command;

use pontoon_store::mutant::ALL;

#[path = "store/committed.rs"]
mod committed;
#[path = "store/crashes.rs"]
mod crashes;
#[path = "store/damage.rs"]
mod damage;
#[path = "store/failures.rs"]
mod failures;
#[path = "store/kit.rs"]
mod kit;
#[path = "store/page_cache.rs"]
mod page_cache;
#[path = "store/processes.rs"]
mod processes;

/// The bug, and the tests that notice it.
const NOTICED: [(&str, &str); 11] = [
    (
        "store-trusts-records",
        "damage::every_byte_flipped_or_zeroed_is_refused_or_cuts_the_last_record",
    ),
    (
        "store-never-syncs",
        "crashes::what_was_saved_survives_a_power_cut_at_any_moment",
    ),
    (
        "store-folder-not-synced",
        "crashes::what_was_saved_survives_a_power_cut_at_any_moment",
    ),
    ("store-ignores-manifest", "damage::a_lost_end_is_noticed_after_closing"),
    (
        "store-keeps-torn-tail",
        "crashes::records_go_on_in_the_place_of_an_unfinished_one",
    ),
    (
        "store-forgets-votes",
        "failures::what_cannot_follow_is_refused_and_changes_nothing",
    ),
    (
        "store-trusts-what-it-finds",
        "failures::a_sync_that_fails_while_opening_is_made_up_for",
    ),
    (
        "store-trusts-page-cache",
        "page_cache::writes_survive_a_failed_sync_that_the_writer_did_not_see",
    ),
    (
        "store-keeps-failed-blocks",
        "page_cache::writes_survive_a_failed_sync_whose_pages_cannot_be_evicted",
    ),
    (
        "store-replaces-committed",
        "committed::no_change_replaces_a_committed_entry",
    ),
    (
        "store-trusts-outdated-server",
        "committed::servers_from_any_outdated_state_lose_no_acknowledged_write",
    ),
];

#[test]
fn every_mutant_is_noticed() {
    assert_eq!(
        ALL.map(|(name, _)| name),
        NOTICED.map(|(name, _)| name),
        "every mutant has its line here"
    );
    let survivors: Vec<_> = NOTICED
        .iter()
        .filter(|(mutant, test)| !fails_with(mutant, test))
        .collect();
    assert!(survivors.is_empty(), "{survivors:#?}");
}

/// Whether one test of this binary, which passes as it is, fails with the bug.
fn fails_with(mutant: &str, test: &str) -> bool {
    let own = std::env::current_exe().expect("the path of this binary");
    let run = Command::new(own)
        .args(["--exact", test])
        .env("PONTOON_MUTANT", mutant)
        .output();
    let output = String::from_utf8_lossy(&run.expect("this binary can be run").stdout).into_owned();
    assert!(output.contains("running 1 test"), "no test is called {test}:\n{output}");
    assert!(!output.contains("no mutant is called"), "{output}");
    output.contains("test result: FAILED. 0 passed; 1 failed")
}
