//! What a crash does to what was not synced.

use pontoon_store::simulated::Fate;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::dice::spread;

/// What a crash does to what was not synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    /// Nothing of it reached the medium.
    Dropped,
    /// All of it did: only the answer was missing.
    Kept,
    /// It did in order, and stopped after this share of the sectors, in parts of 2^16.
    Torn(u16),
    /// Each sector fared on its own: there, not there, or there as garbage.
    Scattered(u64),
}

impl Damage {
    pub(crate) fn draw(rng: &mut SmallRng) -> Damage {
        match rng.random_range(0..8) {
            0..3 => Damage::Dropped,
            3..5 => Damage::Kept,
            5 => Damage::Torn(rng.random()),
            _ => Damage::Scattered(rng.random()),
        }
    }

    /// How many of `count` things reached the medium if they went there in order.
    pub(super) fn share(self, count: usize) -> usize {
        match self {
            Damage::Dropped => 0,
            Damage::Kept => count,
            Damage::Torn(share) => (count * usize::from(share)) >> 16,
            Damage::Scattered(seed) => (count * (seed as u16 as usize)) >> 16,
        }
    }

    /// The fate of each of so many sectors, and of everything after them.
    pub(super) fn fates(self, sectors: usize) -> impl FnMut() -> Fate {
        let mut scattered = match self {
            Damage::Scattered(seed) => Some(SmallRng::seed_from_u64(spread(seed))),
            _ => None,
        };
        let mut reached = self.share(sectors);
        move || match &mut scattered {
            Some(rng) => [Fate::Kept, Fate::Lost, Fate::Garbage][[0, 0, 0, 0, 1, 1, 1, 2][rng.random_range(0..8)]],
            None if reached > 0 => {
                reached -= 1;
                Fate::Kept
            }
            None => Fate::Lost,
        }
    }
}
