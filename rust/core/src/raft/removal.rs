//! When the removal of a voter may become visible.
//!
//! An operator may switch a server off as soon as any server shows that it is removed. Servers that do
//! not know of that commit may still need its vote, so a remaining voter must have stored the commit by
//! then. The others learn it from that voter's vote requests and replies (rule 73).
//!
//! - A server stores the commit of a removal before it delivers or announces it (rule 89).
//! - A leader first announces the commit to the remaining voters alone. It advances its own commit
//!   index when every quorum of them has a server that knows (rule 90). A leader that removes itself
//!   therefore cannot show that too early, even after a restart.
//!
//! Neither applies to a tick-driven host. It stores the commit index before it sends or applies, and may
//! disconnect a removed leader before it sends the reply that rule 90 waits for.

use super::state::{Raft, RoleState};
use crate::leadership::{Acks, HeldCommit};
use crate::{Index, NodeId, quorum};

impl Raft {
    /// The last change that advancing the commit index to `commit` would commit, if it may take a vote
    /// away. Earlier changes need no care, because a later one in the log proves their commit.
    fn removal_up_to(&self, commit: Index) -> Option<Index> {
        if self.is_tick_driven || self.log.first_change(self.commit + 1, commit).is_none() {
            return None;
        }
        let index = self.log.last_change(commit)?;
        if self.changing.is_some() || self.log.first_change(self.delivered + 1, index - 1).is_some() {
            return Some(index); // its effect depends on whether the host accepts an earlier change
        }
        let members = self.members();
        let next = members.after(self.log.changes_after(index - 1).next()?).ok()?;
        let mut voters = members.voters.iter().chain(&members.outgoing);
        voters.any(|id| !next.is_voter(*id)).then_some(index)
    }

    /// The commit index is about to become `commit`. Hides a removal until that is stored (rule 89).
    pub(super) fn hold_removal(&mut self, commit: Index) {
        if let Some(index) = self.removal_up_to(commit) {
            self.pending.removal = Some(index);
            self.pending.is_commit_new = true;
        }
    }

    /// A batch is durable. Ends the wait of the removal whose commit it has stored.
    pub(super) fn release_stored_removal(&mut self) {
        let stored = self.pending.removal_in_batch.take();
        if stored.is_some() && stored == self.pending.removal {
            self.pending.removal = None;
            self.announce_commit();
        }
    }

    /// The commit index that the state machine and other servers may see.
    #[inline]
    pub(super) fn visible_commit(&self) -> Index {
        self.pending.removal.map_or(self.commit, |index| index - 1)
    }

    /// The commit index that a leader sends to the peer at `position`.
    #[inline]
    pub(super) fn commit_for(&self, position: usize) -> Index {
        if let RoleState::Leader(leader) = &self.role
            && let Some(held) = &leader.held_commit
            && held.members.is_voter(self.peers[position])
        {
            return held.index;
        }
        self.visible_commit()
    }

    /// The commit rule allows `index`. Returns whether the leader may advance to it now (rule 90).
    /// Otherwise it announces the index to the remaining voters, and waits for their replies.
    pub(super) fn prepare_commit(&mut self, index: Index) -> bool {
        let Some(wanted) = self.commit_to_hold(index) else {
            return true;
        };
        let RoleState::Leader(leader) = &mut self.role else {
            unreachable!("only a leader applies the commit rule");
        };
        let held = leader.held_commit.as_ref().unwrap_or(&wanted);
        let is_unaware = |id: NodeId| id != self.config.id && !held.acks.contains(id);
        if !quorum::is_quorum(&wanted.members, is_unaware) {
            return true;
        }
        if leader.held_commit.is_none() {
            leader.held_commit = Some(wanted);
            leader.broadcast();
        }
        false
    }

    fn commit_to_hold(&self, index: Index) -> Option<HeldCommit> {
        let change_index = self.removal_up_to(index)?;
        let change = self.log.changes_after(change_index - 1).next()?;
        let members = self.members().after(change).ok()?;
        let acks = Acks::after(self.last_seq);
        Some(HeldCommit {
            index,
            change_index,
            members,
            acks,
        })
    }

    /// The follower has accepted request `seq`, and stored its commit index as far as the logs match.
    pub(super) fn confirm_held_commit(&mut self, position: usize, seq: u64, match_index: Index) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(held) = &mut leader.held_commit
            && match_index >= held.change_index
        {
            held.acks.add(self.peers[position], seq);
        }
    }
}
