//! Draws an operator's mistakes with storage, for the runs in which servers have identities.

use rand::RngExt;
use rand::rngs::SmallRng;

use crate::dice::between;
use crate::generate::{MS, pick};
use crate::plan::{Ending, Fault, Identities, Mistake, Opening, Setup, Trouble, Who};

const WIPES: [Mistake; 4] = [
    Mistake::WipeAndJoin,
    Mistake::WipeAndBootstrap,
    Mistake::WipeAndBootstrapPresent,
    Mistake::OldDisk,
];

const OTHERS: [Mistake; 5] = [
    Mistake::RollBack,
    Mistake::SwapDirectories,
    Mistake::ForeignDirectory,
    Mistake::ForeignRequests,
    Mistake::SwapAddresses,
];

/// Turns identities on. They need a storage that writes a batch atomically.
pub(crate) fn set_up(rng: &mut SmallRng, setup: &mut Setup) {
    use Ending::*;
    use Opening::*;
    setup.service.tears_batches = false;
    setup.service.founded_by_entry |= rng.random::<bool>();
    let opening = match pick(rng, &[Together, OldBuildsWithChange, OldBuilds, LateOldBuild]) {
        OldBuildsWithChange if setup.service.founders == setup.servers => Together,
        opening => opening,
    };
    // With a commit index, a restart would not forget the change.
    setup.service.keeps_commit &= opening != OldBuildsWithChange;
    setup.service.identities = Some(Identities {
        opening,
        obeys_manual: true,
        lost_disk_runs: 8,
        upgraded_runs: 2,
        ending: pick(
            rng,
            &[
                RestartAlone,
                WipeMajority,
                RollBackMajority,
                RollBackAndCompact,
                Recover,
            ],
        ),
    });
}

/// Adds mistakes to a run's faults, some of them with the partition that makes them dangerous.
pub(crate) fn add(rng: &mut SmallRng, setup: &Setup, length_us: u64, faults: &mut Vec<Fault>) {
    let (timeout_us, founders) = (setup.election_ms.1 * MS, setup.service.founders);
    for fault in faults.iter_mut() {
        // Cutting the stored log could cut the identity. A rollback loses entries too.
        if let Trouble::Amnesia { who, down_us, .. } = fault.trouble {
            let (mistake, for_us) = (Mistake::RollBack, down_us);
            fault.trouble = Trouble::Storage { who, mistake, for_us };
        }
    }
    let mut at_us = between(rng, (2 * timeout_us, 5 * timeout_us));
    let mut add = |at_us, trouble| faults.push(Fault { at_us, trouble });
    let is_old = setup
        .service
        .identities
        .is_some_and(|all| all.opening == Opening::OldBuilds);
    for at in (0..2 * setup.servers).filter(|_| is_old) {
        let (who, down_us) = (Who::Server(at), between(rng, (0, timeout_us)));
        at_us += between(rng, (0, 3 * timeout_us));
        add(at_us, Trouble::Upgrade { who, down_us });
    }
    while at_us < length_us {
        let at = rng.random_range(0..founders);
        let (next, short_us) = ((at + 1) % founders, between(rng, (0, timeout_us)));
        let minority = (1..=(founders - 1) / 2).fold(0, |mask, by| mask | 1 << ((at + by) % founders));
        let partition = |at, with, for_us| {
            let who = Who::Server(at);
            Trouble::Partition { who, with, for_us }
        };
        let mistake = |who, mistake, for_us| Trouble::Storage { who, mistake, for_us };
        let wipe = mistake(Who::Server(at), pick(rng, &WIPES), short_us / 8);
        let who = pick(rng, &[Who::LeaderOr(at), Who::Server(at + founders)]);
        match rng.random_range(0..7) {
            // A minority falls behind, and then has only the wiped server for company.
            0 => {
                add(at_us, partition(next, minority, short_us));
                at_us += short_us;
                add(at_us, wipe);
                add(at_us, partition(at, minority, 4 * timeout_us));
            }
            // A paused leader resumes, and reaches a server that has forgotten the new term.
            1 => {
                let (who, for_us) = (Who::Server(next), 3 * timeout_us);
                add(at_us, Trouble::Transfer { to: next });
                add(at_us + short_us, Trouble::Pause { who, for_us });
                at_us += short_us + for_us;
                add(at_us, wipe);
                add(at_us, partition(at, minority | 1 << next, 2 * timeout_us));
            }
            // A server that receives nothing asks for votes, and reaches another cluster at one address after the other.
            3 if founders == 3 => {
                let (who, to, inbound, for_us) = (Who::Server(at), u32::MAX, true, 5 * timeout_us / 2);
                add(
                    at_us,
                    Trouble::OneWay {
                        who,
                        to,
                        inbound,
                        for_us,
                    },
                );
                for other in [next, (at + 2) % 3] {
                    add(at_us, mistake(Who::Server(other), Mistake::SwapAddresses, for_us / 2));
                    at_us += for_us / 2 + 1;
                }
            }
            2 => add(at_us, mistake(who, pick(rng, &WIPES), short_us)),
            _ => add(at_us, mistake(who, pick(rng, &OTHERS), 4 * short_us)),
        }
        at_us += between(rng, (timeout_us, 8 * timeout_us));
    }
    faults.retain(|fault| fault.at_us < length_us);
}
