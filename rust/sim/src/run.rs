//! Runs of seeds: one, or many on several threads.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::cluster::Stats;
use crate::invariant::Violation;
use crate::plan::{MessageFault, Plan};
use crate::scenario;

/// What came of a run.
pub(crate) struct Outcome {
    pub(crate) violation: Option<Violation>,
    pub(crate) hash: u64,
    pub(crate) stats: Stats,
    /// The transcript, if it was asked for.
    pub(crate) lines: Vec<String>,
    pub(crate) mishaps: Vec<MessageFault>,
    /// The storage faults that took place, and their effects.
    #[cfg(test)]
    pub(crate) storage_faults: Vec<&'static str>,
}

thread_local! {
    /// Text of the panic that `guarded` is about to catch.
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Lets `guarded` report panics instead of printing them. Called once, at the start.
pub fn silence_panics() {
    std::panic::set_hook(Box::new(|info| {
        PANIC.with(|text| *text.borrow_mut() = Some(info.to_string()));
    }));
}

/// Runs `f`; a panic comes back as its text.
pub(crate) fn guarded(f: impl FnOnce()) -> Result<(), String> {
    catch_unwind(AssertUnwindSafe(f)).map_err(|payload| {
        let noted = PANIC.with(|text| text.borrow_mut().take());
        let said = payload.downcast_ref::<String>().cloned();
        let said = said.or_else(|| payload.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        noted.or(said).unwrap_or_else(|| "a panic without a message".into())
    })
}

/// A seed whose run violated a property.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Replays it.
    pub seed: u64,
    /// What did not hold.
    pub violation: Violation,
}

/// The result of many runs.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Seeds that were run.
    pub seeds: u64,
    /// Sums over all of them.
    pub stats: Stats,
    /// Hash over the runs' traces, the same for the same seeds.
    pub hash: u64,
    /// The first seed that failed.
    pub failure: Option<Failure>,
}

/// Runs one seed, at most `steps_max` events of it, and returns the hash of its trace.
pub fn run_seed(seed: u64, steps_max: u64) -> (u64, Stats, Option<Violation>) {
    let outcome = scenario::simulate(&Plan::of_seed(seed), steps_max, false);
    (outcome.hash, outcome.stats, outcome.violation)
}

/// The plan of a seed as JSON. Unlike the seed, it stays the same run when the generator changes.
pub fn plan_json(seed: u64) -> String {
    serde_json::to_string(&Plan::of_seed(seed)).expect("a plan is plain data")
}

/// Runs a plan from [`plan_json`], and returns the hash of its trace and the violation, if any.
///
/// # Errors
/// The text is not a plan.
pub fn run_plan(json: &str) -> Result<(u64, Option<Violation>), String> {
    let plan = serde_json::from_str(json).map_err(|error| format!("invalid plan: {error}"))?;
    let outcome = scenario::simulate(&plan, u64::MAX, false);
    Ok((outcome.hash, outcome.violation))
}

/// Runs the seeds on `jobs` threads up to the first that fails, at most `steps_max` events of each.
/// The result does not depend on the number of threads or their order.
pub fn run_seeds(seeds: std::ops::Range<u64>, jobs: usize, steps_max: u64) -> Summary {
    let next = AtomicU64::new(seeds.start);
    // Nothing after the first failure counts.
    let end = AtomicU64::new(seeds.end);
    let results = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..jobs.max(1) {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= end.load(Ordering::Relaxed) {
                        break;
                    }
                    let result = run_seed(seed, steps_max);
                    if result.2.is_some() {
                        end.fetch_min(seed, Ordering::Relaxed);
                    }
                    results.lock().expect("a run does not panic").push((seed, result));
                }
            });
        }
    });
    let mut results = results.into_inner().expect("a run does not panic");
    results.sort_unstable_by_key(|(seed, _)| *seed);
    let mut summary = Summary::default();
    for (seed, (hash, stats, violation)) in results {
        summary.seeds += 1;
        summary.stats.add(&stats);
        summary.hash = crate::dice::mix(summary.hash, hash);
        if let Some(violation) = violation {
            summary.failure = Some(Failure { seed, violation });
            break;
        }
    }
    summary
}
