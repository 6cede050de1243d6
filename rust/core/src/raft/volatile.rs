//! What a server does about its own disk, if the other servers' disks are faster (rules 118 to 121).
//!
//! A committed entry is durable on a majority, so a restart of this server always gets it back: from its own log, or
//! from a leader. Rule 6 therefore matters only to state that outlives a restart. A *volatile* state machine has none,
//! and may apply commands that this server has yet to write. `docs/internals/divergence.md` lists everything that
//! relies on rule 6, and why it stays safe.

use super::state::Raft;
use crate::config::Profile;
use crate::leadership::Leadership;
use crate::{Index, Term};

/// The bounds of how far a volatile state machine may be ahead of the disk, by [`Payload::cost`](crate::Payload::cost).
pub(super) const AHEAD_BYTES_MIN: usize = 128 << 10;
const AHEAD_BYTES_MAX: usize = 16 << 20;

impl Raft {
    /// Declares that the state machine keeps nothing across a restart, so that each start rebuilds it from the snapshot
    /// and the log. The default is `false`, and the call has no effect with [`Profile::Lab`].
    ///
    /// [`next_apply`](Raft::next_apply) then returns committed commands before this server's own write of them has
    /// ended, by 128 KiB to 16 MiB, depending on the disk's rate. With [`take_early`](Raft::take_early), a client thus
    /// waits only for the fastest majority of the disks. Membership changes and snapshots still wait for the write.
    pub fn set_volatile_state_machine(&mut self, is_volatile: bool) {
        self.is_volatile = is_volatile && self.config.profile == Profile::Service;
    }

    /// The highest index that the state machine may see, given a `commit` index beyond the disk (rule 118).
    pub(super) fn deliverable_ahead(&self, commit: Index) -> Index {
        let stable = self.log.stable();
        // The first write of a term may complete the cluster's ID, which the state machine may use.
        let is_settled = self.may_act_during_write() && self.is_of_current_term(stable);
        if !self.is_volatile || !is_settled {
            return stable;
        }
        let last_command = self
            .log
            .first_change(stable + 1, commit)
            .map_or(commit, |index| index - 1);
        let ahead_bytes = self.log.cost_after(stable) - self.log.cost_after(last_command);
        if ahead_bytes <= self.ahead_bytes_max {
            last_command
        } else {
            stable
        }
    }

    /// A batch has stored entries of `bytes`. Whatever is applied ahead goes into the next write, and all callers may
    /// then wait for its end. So the distance is what the disk writes in an eighth of an election timeout (rule 118).
    pub(super) fn adapt_distance_ahead(&mut self, bytes: usize) {
        let allowed_ms = self.config.election_timeout_ms_min / 8;
        let took_ms = self.now_ms - self.pending.taken_ms;
        // A disk may slow down at any time, so the distance is at most four times a recent write.
        let at_its_rate = (bytes as u64).saturating_mul(allowed_ms) / took_ms.max(allowed_ms / 4).max(1);
        // A short write mostly measures the sync, not the rate. So it at most halves the distance.
        let least = match took_ms <= allowed_ms {
            true => AHEAD_BYTES_MIN.max(self.ahead_bytes_max / 2),
            false => AHEAD_BYTES_MIN,
        };
        self.ahead_bytes_max = least.max(at_its_rate.min(AHEAD_BYTES_MAX as u64) as usize);
    }

    /// The leader of `term` has committed its log up to `leader_commit`. It may not know yet that this server has
    /// those entries, but an entry of its own term shows that the logs match up to there (rule 120).
    pub(super) fn learn_of_commit(&mut self, leader_commit: Index, term: Term) {
        let index = leader_commit.min(self.log.last_index());
        if !self.is_volatile || index <= self.commit || self.is_leader() || term != self.hard_state.term {
            return;
        }
        let is_leaders_entry = self.is_of_current_term(index);
        if is_leaders_entry && self.log.first_change(self.commit + 1, index).is_none() {
            self.commit_to(index);
        }
    }

    /// The highest index that a leader commits now. Its reads wait for its commit index, so it does not commit what it
    /// could not apply, unless a follower's clients wait for that or its leadership is about to end (rule 121).
    pub(super) fn commit_limit(&self, leader: &Leadership) -> Index {
        let serves_reads = self.config.profile == Profile::Service && !self.is_tick_driven;
        if self.is_volatile || !serves_reads || leader.transfer.is_some() {
            return Index::MAX;
        }
        let awaited = leader.followers.iter().map(|follower| follower.pace.awaited_index);
        awaited.fold(self.log.stable(), Index::max)
    }
}
