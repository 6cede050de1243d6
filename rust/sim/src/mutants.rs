//! Puts each of the core's deliberate bugs back and looks whether some seed
//! notices it. A bug that survives is a hole in the properties or the faults.

use std::ops::Range;
use std::time::Instant;

use pontoon_core::mutant::{ALL, activate};
use pontoon_store::mutant as store_mutant;

use crate::run::run_seeds;

/// Puts the named bug of the core, or of the store, back for the whole process.
///
/// # Errors
/// There is no such bug; the text lists the ones there are.
pub fn put_back(name: &str) -> Result<(), String> {
    let (core, store) = (activate(name), store_mutant::activate(name));
    if core || store {
        return Ok(());
    }
    let all = ALL.iter().chain(&store_mutant::ALL);
    let names: Vec<&str> = all.map(|(name, _)| *name).collect();
    Err(format!("unknown mutant {name}; the mutants are: {}", names.join(", ")))
}

/// Runs every mutant, or the one that is named, on the seeds and prints a line for each as it is done.
/// Returns the names of those that survived.
pub fn hunt(only: Option<&str>, seeds: &Range<u64>, jobs: usize) -> Vec<&'static str> {
    println!("| mutant | rule | killed |\n|---|---|---|");
    let mut survivors = Vec::new();
    // The store's bugs are no bugs of the core: they are run when they are named.
    let store = store_mutant::ALL.iter().copied();
    let store = store.filter(|(name, _)| only == Some(name));
    let core = ALL.iter().copied();
    let core = core.filter(|(name, _)| only.is_none_or(|only| only == *name));
    for (mutant, rule) in core.chain(store) {
        put_back(mutant).expect("the name is from the list");
        let start = Instant::now();
        let summary = run_seeds(seeds.clone(), jobs, u64::MAX);
        let seconds = start.elapsed().as_secs_f64();
        let verdict = match &summary.failure {
            Some(failure) => format!(
                "by seed {} in {seconds:.1} s: {}",
                failure.seed, failure.violation.property
            ),
            None => {
                survivors.push(mutant);
                format!("*survived* {} seeds in {seconds:.1} s", summary.seeds)
            }
        };
        println!("| {mutant} | {rule} | {verdict} |");
    }
    activate("");
    survivors
}
