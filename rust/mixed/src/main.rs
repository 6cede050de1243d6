//! Runs clusters of five servers in which each restart selects today's core or a released one. The two
//! share no type, so they exchange messages and disks as bytes. `make test-mixed` builds and runs it.

mod cluster;
mod history;
mod server;

use std::process::ExitCode;

use cluster::Cluster;
use history::Counts;

// One host, compiled against each of the two cores.
#[path = "."]
mod current {
    use {pontoon_core as raft, pontoon_testhost as testhost};
    const DECLARE_VOLATILE: fn(&mut raft::Raft, bool) = raft::Raft::set_volatile_state_machine;
    pub mod host;
}
#[path = "."]
mod released {
    use {released_core as raft, released_testhost as testhost};
    const DECLARE_VOLATILE: fn(&mut raft::Raft, bool) = |_, _| {};
    #[allow(clippy::duplicate_mod)]
    pub mod host;
}

/// This many seeds must include each kind of event, or they have tested too little.
const REPRESENTATIVE_SEEDS: usize = 100;

fn seeds() -> Option<std::ops::Range<u64>> {
    let argument = std::env::args().nth(1)?;
    let (from, to) = argument.split_once("..")?;
    Some(from.parse().ok()?..to.parse().ok()?)
}

fn main() -> ExitCode {
    let Some(seeds) = seeds().filter(|seeds| !seeds.is_empty()) else {
        eprintln!("pontoon-mixed takes a range of seeds, such as 0..2000");
        return ExitCode::from(2);
    };
    let (mut total, mut failures) = (Counts::default(), 0);
    for seed in seeds.clone() {
        match std::panic::catch_unwind(|| Cluster::new(seed, total).run()) {
            Ok(counts) => total = counts,
            Err(_) => {
                eprintln!("seed {seed} failed: repeat it with SEEDS={seed}..{}", seed + 1);
                failures += 1;
            }
        }
    }
    println!("{failures} of the seeds {seeds:?} failed. {total:?}");
    if failures > 0 {
        return ExitCode::FAILURE;
    }
    assert!(
        seeds.count() < REPRESENTATIVE_SEEDS || total.has_each(),
        "one kind of event never happened"
    );
    ExitCode::SUCCESS
}
