//! Majorities (§5.2, §6).
//!
//! Only voters count: learners never do (rule 45), and the leader does only while it is a voter
//! (rule 43). A joint configuration needs a majority of the old voters and a majority of the new
//! voters (rule 41).

use crate::membership::Membership;
use crate::{Index, NodeId};

/// Whether the servers for which `agrees` holds are a quorum. A single voter is one (rule 16).
pub(crate) fn is_quorum(members: &Membership, agrees: impl Fn(NodeId) -> bool) -> bool {
    let is_majority = |voters: &[NodeId]| voters.iter().filter(|id| agrees(**id)).count() > voters.len() / 2;
    is_majority(&members.voters) && (!members.is_joint() || is_majority(&members.outgoing))
}

/// The highest index that a quorum has stored, given the last index that each server has stored.
pub(crate) fn quorum_index(members: &Membership, stored: impl Fn(NodeId) -> Index) -> Index {
    let index = |voters: &[NodeId]| {
        // This runs for every reply, so only a large cluster allocates.
        let mut few = [0; 7];
        let all = match few.get_mut(..voters.len()) {
            Some(few) => few,
            None => &mut vec![0; voters.len()],
        };
        all.iter_mut().zip(voters).for_each(|(index, id)| *index = stored(*id));
        majority_index(all)
    };
    if members.is_joint() {
        index(&members.voters).min(index(&members.outgoing))
    } else {
        index(&members.voters)
    }
}

/// The highest index that more than half of `indexes` reach (rule 27).
fn majority_index(indexes: &mut [Index]) -> Index {
    indexes.sort_unstable_by(|a, b| b.cmp(a));
    indexes[indexes.len() / 2]
}
