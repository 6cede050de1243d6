//! Keeps a cluster safe while some of its servers run release 0.1.15 (rules 95 and 96).
//!
//! That release has a second quorum: all voters, if half of them have lost their storage. After a change to
//! an even number of voters, the other half need not overlap a majority of the old voters. So its servers
//! list the voters that have not *confirmed* the change, and do without that quorum if the lost half is listed.
//!
//! This release confirms nothing, and therefore lists every server in each roster that it sends or stores. A
//! server of 0.1.15 adopts the list of its leader, or finds it in its storage after a downgrade. It drops the list
//! only if a leader of 0.1.15 collects the confirmations. Those prove something only if every server reports a
//! committed change in its votes (`known_change`), and no leader commits past a change with the old voters alone.

use crate::raft::state::Raft;
use crate::{Index, Membership, NodeId};

impl Raft {
    /// Whether a leader's requests need the roster, which carries the list. A follower of 0.1.15 takes a
    /// request without a roster for an empty list, and that is harmless only with an odd number of voters.
    pub(super) fn must_list_unconfirmed(&self) -> bool {
        self.members().voters.len().is_multiple_of(2) || self.is_changing()
    }

    /// Lowers `index`, which a quorum has stored, to the last entry that the voters after an unapplied change
    /// have stored too. The quorums of a joint configuration include the old voters, so they need no such care.
    pub(super) fn limit_commit(&self, index: Index, stored: impl Fn(NodeId) -> Index) -> Index {
        let Some((change_index, next)) = self.next_members() else {
            return index;
        };
        if index <= change_index || next.is_joint() {
            return index;
        }
        let limit = self.quorum_index_of(&next, stored);
        if self.is_of_current_term(limit) {
            limit.clamp(change_index, index)
        } else {
            change_index
        }
    }

    /// The index of the next change that is not applied, and the membership if the host accepts it.
    fn next_members(&self) -> Option<(Index, Membership)> {
        let (index, change) = match &self.changing {
            Some((index, change)) => (*index, change),
            None => (
                self.log.first_change(self.delivered + 1, self.log.last_index())?,
                self.log.changes_after(self.delivered).next()?,
            ),
        };
        Some((index, self.members().after(change).ok()?))
    }
}
