//! The entries that a follower still lacks when it has installed a snapshot (rule 94).
//!
//! If the leader compacts them, the follower gets another snapshot. That is the faster way if the
//! first transfer was merely delayed. If the next transfer leaves a similar backlog, snapshots do not
//! close the gap, and the leader keeps the entries.

use super::progress::Progress;
use crate::Index;

/// The most by which a kept backlog may grow.
const GROWTH_BYTES_MAX: usize = 1 << 20;

/// A follower's backlog at the end of its latest snapshot transfer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Backlog {
    last_index: Index,
    bytes: usize,
    is_kept: bool,
}

impl Backlog {
    /// `previous` is the backlog of the transfer before, unless the follower has caught up since.
    pub(super) fn new(last_index: Index, bytes: usize, previous: Option<Backlog>) -> Backlog {
        // If the two differ much, a transfer was delayed, and the next one may not be.
        let is_kept = previous.is_some_and(|previous| (previous.bytes / 2..=2 * previous.bytes).contains(&bytes));
        Backlog {
            last_index,
            bytes,
            is_kept,
        }
    }

    /// How many bytes of compacted entries the leader keeps for the follower.
    pub(super) fn kept_bytes_max(self) -> usize {
        match self.is_kept {
            // Even on a fast link, the backlog grows during the first round trips.
            true => self.bytes + self.bytes.min(GROWTH_BYTES_MAX),
            false => 0,
        }
    }

    /// Whether the follower has caught up. Later entries count once they are sent, because a distant
    /// follower of a busy leader has never acknowledged them all.
    pub(super) fn is_cleared(self, progress: &Progress, commit: Index) -> bool {
        progress.match_index >= self.last_index && progress.next_index > commit
    }
}
