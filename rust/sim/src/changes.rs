//! What happens in the service profile alone: members come and go, leaders hand over, and
//! some servers do not hear each other.

use pontoon_core::Transition;
use rand::RngExt;
use rand::rngs::SmallRng;

use crate::dice::{between, chance};
use crate::generate::{MS, pick};
use crate::invariant::SERVERS_MAX;
use crate::plan::{Fault, Setup, Trouble, Weather, Who, Wish};

/// Chooses what a service would configure.
pub(crate) fn set_up(rng: &mut SmallRng, setup: &mut Setup) {
    let service = &mut setup.service;
    if chance(rng, 600) {
        service.founders = setup.servers.min(5);
        setup.servers = (service.founders + rng.random_range(1..=4)).min(SERVERS_MAX);
        service.founded_by_entry = rng.random();
        service.refused = pick(rng, &[0, 0, 200]);
    }
    service.reads = pick(rng, &[0, 500, 1000]);
    service.read_lease = chance(rng, 300);
    if service.read_lease {
        // None may run a tenth faster than another.
        setup.drift_ppm = setup.drift_ppm.min(1).saturating_mul(45_000);
    }
    if chance(rng, 300) {
        service.carry_us = Some((0, setup.election_ms.1 * MS * pick(rng, &[0, 1, 4])));
    }
    service.tears_batches = rng.random();
    service.keeps_commit = rng.random();
    service.is_tick_driven = service.carry_us.is_some() && setup.coalesce_ms == 0 && chance(rng, 750);
    service.has_coarse_ticks = service.read_lease;
}

/// The operator's wishes, quarrels, and leaders that do not know that they are deposed.
pub(crate) fn troubles(rng: &mut SmallRng, setup: &Setup, length_us: u64, every_us: u64) -> Vec<Fault> {
    let timeout_us = setup.election_ms.1 * MS;
    let mut roster = Roster::new(setup);
    let likings = [0, 1, 2, 3].map(|_| pick(rng, &[0, 1, 3]));
    let mut faults = Vec::new();
    let mut at_us = between(rng, (0, 2 * every_us));
    while at_us < length_us && likings != [0; 4] {
        let draw = rng.random_range(0..likings.iter().sum());
        let trouble = if draw < likings[0] && setup.service.founders < setup.servers {
            Trouble::Members(roster.change(rng))
        } else if draw < likings[0] + likings[1] {
            Trouble::Transfer {
                to: rng.random_range(0..setup.servers),
            }
        } else if draw < likings[0] + likings[1] + likings[2] {
            faults.extend(stale_leader(rng, timeout_us, at_us));
            at_us += 8 * timeout_us;
            continue;
        } else {
            Trouble::Quarrel {
                between: (rng.random_range(0..setup.servers), rng.random_range(0..setup.servers)),
                for_us: between(rng, (timeout_us, 20 * timeout_us)),
            }
        };
        faults.push(Fault { at_us, trouble });
        at_us += between(rng, (timeout_us / 4, 2 * every_us));
    }
    faults
}

/// Answers to a leader take long; then it is cut off, and may stand still until others have
/// elected another one. It is asked for reads before it knows (rules 50 to 52).
pub(crate) fn stale_leader(rng: &mut SmallRng, timeout_us: u64, at_us: u64) -> Vec<Fault> {
    let who = Who::LeaderOr(0);
    let cut_us = at_us + between(rng, (timeout_us / 8, timeout_us));
    let for_us = 4 * timeout_us;
    let weather = Weather {
        delayed: 700,
        delay_us_max: 3 * timeout_us,
        ..Weather::default()
    };
    let mut faults = vec![
        (at_us, Trouble::Weather { weather, for_us }),
        (cut_us, Trouble::Partition { who, with: 0, for_us }),
    ];
    if rng.random() {
        let for_us = between(rng, (timeout_us, 2 * timeout_us));
        faults.push((cut_us, Trouble::Pause { who, for_us }));
    }
    for _ in 0..12 {
        faults.push((cut_us + between(rng, (0, for_us)), Trouble::Burst { commands: 1 }));
    }
    let faults = faults.into_iter();
    faults.map(|(at_us, trouble)| Fault { at_us, trouble }).collect()
}

/// Who belongs to the cluster if every wish comes true. Few servers are there, and none
/// comes back.
struct Roster {
    voters: u32,
    learners: u32,
    new: u32,
}

/// One server of the set.
fn one_of(rng: &mut SmallRng, servers: u32) -> u32 {
    let all: Vec<u32> = (0..32)
        .map(|at| 1 << at)
        .filter(|server| servers & server != 0)
        .collect();
    if all.is_empty() { 0 } else { pick(rng, &all) }
}

impl Roster {
    fn new(setup: &Setup) -> Roster {
        let voters = (1 << setup.service.founders) - 1;
        Roster {
            voters,
            learners: 0,
            new: (1 << setup.servers) - 1 - voters,
        }
    }

    fn change(&mut self, rng: &mut SmallRng) -> Wish {
        for _ in 0..pick(rng, &[1, 1, 1, 2, 4]) {
            self.step(rng);
        }
        Wish {
            voters: self.voters,
            learners: self.learners,
            transition: pick(
                rng,
                &[
                    Transition::Auto,
                    Transition::Auto,
                    Transition::Implicit,
                    Transition::Explicit,
                ],
            ),
            only_caught_up: rng.random(),
        }
    }

    fn step(&mut self, rng: &mut SmallRng) {
        let (voter, learner, new) = (
            one_of(rng, self.voters),
            one_of(rng, self.learners),
            one_of(rng, self.new),
        );
        let is_last = self.voters == voter;
        match rng.random_range(0..8) {
            0 | 1 => {
                self.new &= !new;
                self.learners |= new;
            }
            2 => {
                self.new &= !new;
                self.voters |= new;
            }
            3 | 4 => {
                self.learners &= !learner;
                self.voters |= learner;
            }
            5 if !is_last => {
                self.voters &= !voter;
                self.learners |= voter;
            }
            // Somebody leaves, and somebody new comes.
            6 if new != 0 => {
                self.new &= !new;
                self.voters = self.voters & !voter | new;
            }
            7 if !is_last && chance(rng, 500) => self.voters &= !voter,
            _ => self.learners &= !learner,
        }
    }
}
