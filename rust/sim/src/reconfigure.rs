//! Draws runs of small clusters whose servers have different settings, and whose operator replaces
//! members often and switches them off at the first moment (rules 88 to 91).

use pontoon_core::{Config, Profile, Transition};
use rand::RngExt;
use rand::rngs::SmallRng;

use crate::changes;
use crate::dice::{Purpose, between, chance, dice};
use crate::generate::{self, MS, pick};
use crate::invariant::SERVERS_MAX;
use crate::plan::{Ending, Fault, Identities, MessageFaults, Opening, Plan, Setup, Trouble, Wish};

/// The longest election timeout is this many times the shortest.
const TIMEOUT_SPREAD: u64 = 3;

pub(crate) fn plan(seed: u64, mut setup: Setup) -> Plan {
    let rng = &mut dice(seed, Purpose::Reconfigure, 0, 0);
    set_up(rng, &mut setup);
    let timeout_us = setup.election_ms.1 * MS;
    let calm_us = 40 * timeout_us;
    setup.think_us = (timeout_us / 50, timeout_us / 2);
    let mut faults = generate::faults(rng, &setup, calm_us, 4 * timeout_us);
    // Leases rely on clocks, and retiring a server relies on the others' disks.
    faults.retain(|fault| {
        !matches!(
            fault.trouble,
            Trouble::ClockJump { .. } | Trouble::ClockRate { .. } | Trouble::Amnesia { .. } | Trouble::Impostor { .. }
        )
    });
    let at_us = between(rng, (0, calm_us));
    faults.extend(changes::stale_leader(rng, timeout_us, at_us));
    faults.extend(replacements(rng, &setup, calm_us));
    faults.sort_by_key(|fault| fault.at_us);
    Plan {
        seed,
        setup,
        faults,
        messages: MessageFaults::Drawn,
        calm_us,
    }
}

fn set_up(rng: &mut SmallRng, setup: &mut Setup) {
    setup.profile = Profile::Service;
    changes::set_up(rng, setup);
    setup.servers = SERVERS_MAX;
    setup.election_ms = (
        TIMEOUT_SPREAD * setup.election_ms.0,
        TIMEOUT_SPREAD * setup.election_ms.1,
    );
    setup.busy_recovery = false;
    let service = &mut setup.service;
    service.founders = pick(rng, &[1, 2, 2, 3, 4]);
    service.varies_settings = true;
    service.retires = true;
    service.is_tick_driven = false;
    service.read_lease = chance(rng, 700);
    service.reads = 1000;
    // The commit of a change is stored with the commit index, the whole state or the identity.
    service.keeps_commit = chance(rng, 667);
    service.keeps_only_changes = rng.random();
    if !service.keeps_commit {
        service.tears_batches = false;
        service.identities = Some(Identities {
            obeys_manual: true,
            lost_disk_runs: 0,
            upgraded_runs: 0,
            opening: Opening::Together,
            ending: Ending::RestartAlone,
        });
    }
}

/// Voters come and go, and a leadership transfer often follows just as a change commits.
fn replacements(rng: &mut SmallRng, setup: &Setup, length_us: u64) -> Vec<Fault> {
    let timeout_us = setup.election_ms.1 * MS;
    let round_us = 2 * (setup.latency_us.1 + setup.write_us.1 + setup.done_us.1);
    let mut voters: Vec<usize> = (0..setup.service.founders).collect();
    let mut unused = setup.service.founders..setup.servers;
    let mut faults = Vec::new();
    let mut at_us = 2 * timeout_us;
    while at_us < length_us {
        for _ in 0..pick(rng, &[1, 1, 1, 2, 3]) {
            if voters.len() > 1 && chance(rng, 600) {
                voters.swap_remove(rng.random_range(0..voters.len()));
            } else {
                voters.extend(unused.next());
            }
        }
        let trouble = Trouble::Members(Wish {
            transition: pick(rng, &[Transition::Auto, Transition::Auto, Transition::Implicit]),
            only_caught_up: rng.random(),
            ..Wish::of(voters.iter().map(|at| 1 << at).sum(), 0)
        });
        faults.push(Fault { at_us, trouble });
        if rng.random() {
            let trouble = Trouble::Transfer { to: pick(rng, &voters) };
            faults.push(Fault {
                at_us: at_us + between(rng, (0, 2 * round_us)),
                trouble,
            });
        }
        at_us += between(rng, (timeout_us, 6 * timeout_us));
    }
    faults
}

/// Draws the settings that may differ between servers. None is slower than in `config`.
pub(crate) fn vary(rng: &mut SmallRng, config: &mut Config) {
    let divisor = between(rng, (1, TIMEOUT_SPREAD));
    config.election_timeout_ms_min /= divisor;
    config.election_timeout_ms_max /= divisor;
    config.heartbeat_interval_ms -= between(rng, (0, config.heartbeat_interval_ms / 3));
    config.coalesce_ms = between(rng, (0, config.coalesce_ms));
    config.read_lease &= chance(rng, 850);
    config.max_inflight *= pick(rng, &[1, 4]);
    config.max_append_bytes *= pick(rng, &[1, 8]);
    config.snapshot_chunk_bytes *= pick(rng, &[1, 3]);
}
