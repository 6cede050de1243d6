//! The tail of the log that stays in memory behind a snapshot (rule 70).

use super::Raft;
use crate::{Index, rules};

impl Raft {
    /// Keeps the last `bytes` of entries that a snapshot replaces, so that a follower that is only
    /// slightly behind gets entries instead of the snapshot. An entry counts as its
    /// [`cost`](crate::Payload::cost). The default is 0, and a change applies from the next snapshot.
    ///
    /// The tail is only in memory. It is empty after a restart, and after a snapshot from a leader.
    pub fn set_log_tail_bytes(&mut self, bytes: usize) {
        self.log_tail_bytes = bytes;
    }

    /// The index of the last entry before the tail of a snapshot at `index`.
    pub(super) fn before_tail(&self, index: Index) -> Index {
        rules::before_tail(index, self.log.count_within(index, self.log_tail_bytes))
    }
}
