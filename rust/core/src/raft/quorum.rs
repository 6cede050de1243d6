//! Quorums as this server counts them: majorities of its membership, without untrusted servers.

use super::state::Raft;
use crate::membership::Membership;
use crate::{Index, NodeId, quorum};

impl Raft {
    /// Whether this server and the peers at the positions for which `agrees` holds are a quorum.
    pub(super) fn is_quorum(&self, agrees: impl Fn(usize) -> bool) -> bool {
        let agrees = |id: NodeId| id == self.config.id || self.peers.binary_search(&id).is_ok_and(&agrees);
        let untrusted = self.identity_untrusted();
        let counts = |id| agrees(id) && !untrusted.contains(&id);
        let is_unanimous = |all: Vec<NodeId>| !all.is_empty() && all.into_iter().all(agrees);
        quorum::is_quorum(self.members(), counts) || is_unanimous(self.identity_fallback_quorum())
    }

    /// The highest index that a quorum has stored, given the last index that each server has stored.
    pub(super) fn quorum_index(&self, stored: impl Fn(NodeId) -> Index) -> Index {
        self.trusted_index(self.members(), &stored)
            .max(self.unanimous_index(&stored))
    }

    fn trusted_index(&self, members: &Membership, stored: impl Fn(NodeId) -> Index) -> Index {
        let untrusted = self.identity_untrusted();
        let counted = |id| if untrusted.contains(&id) { 0 } else { stored(id) };
        quorum::quorum_index(members, counted)
    }

    fn unanimous_index(&self, stored: impl Fn(NodeId) -> Index) -> Index {
        self.identity_fallback_quorum()
            .into_iter()
            .map(stored)
            .min()
            .unwrap_or(0)
    }

    /// How far a leader commits if a quorum has stored `index`, an entry of its term.
    ///
    /// With identities, an entry that follows a change needs a quorum of the new voters even before the
    /// change is applied, because half of them may later continue without the other disks (rule 95).
    /// The quorums of a joint configuration include the old voters, so they need no such care.
    pub(super) fn limit_commit(&self, index: Index, stored: impl Fn(NodeId) -> Index) -> Index {
        if self.identity.is_none() || (!self.is_changing() && self.identity_untrusted().is_empty()) {
            return index;
        }
        let next = self.next_members();
        let (change_index, members) = next.as_ref().unwrap_or(self.memberships.latest());
        if index <= *change_index || members.is_joint() {
            return index;
        }
        let mut limit = self.trusted_index(members, &stored);
        // Without this leader, the voters may have replaced every disk that acknowledged the entry (rule 98).
        if members.is_voter(self.config.id) {
            limit = limit.max(self.unanimous_index(&stored));
        }
        if self.is_of_current_term(limit) {
            limit.clamp(*change_index, index)
        } else {
            *change_index
        }
    }

    /// The positions of the peers that can be part of a quorum, in ascending order.
    pub(super) fn voting_peers(&self) -> Vec<usize> {
        let fallback = self.identity_fallback_quorum();
        let can_vote = |id: NodeId| self.members().is_voter(id) || fallback.contains(&id);
        (0..self.peers.len())
            .filter(|position| can_vote(self.peers[*position]))
            .collect()
    }
}
