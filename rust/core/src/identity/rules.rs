//! The rules about identity, one function each, as in `rules.rs` of the crate's root.

use super::{Identity, Record};
use crate::{NodeId, Term};

/// A storage holds one server's votes, so no other server may use it (rule 64).
pub(crate) fn may_use_storage(owner: NodeId, server: NodeId) -> bool {
    owner == server
}

/// Whether two storages cannot belong to one cluster (rule 65). `own_record` is what the
/// other server's roster says about this one, and `other_record` is the reverse.
///
/// A cluster finalizes its ID when all members that predate it have stored it. A log without
/// that ID therefore has a history of its own, unless it has followed the cluster unlabelled.
pub(crate) fn is_foreign(
    own: &Identity,
    other: &Identity,
    own_record: Option<Record>,
    other_record: Option<Record>,
) -> bool {
    if own.origin != 0 && other.origin != 0 && own.origin != other.origin {
        return true;
    }
    let excludes = |cluster: &Identity, storage: &Identity, record| {
        let has_own_history = storage.has_unlabelled_history() && record != Some(Record::Unlabelled);
        cluster.is_final() && (storage.is_final() || has_own_history)
    };
    !own.is_same_cluster(other) && (excludes(own, other, other_record) || excludes(other, own, own_record))
}

/// The vote of a server that lost its storage does not count: it has forgotten its earlier
/// votes and the entries that it acknowledged (rule 66).
pub(crate) fn counts_in_quorum(is_trusted: bool) -> bool {
    is_trusted
}

/// Its acknowledgements do not count either: it has forgotten its term, and may be following
/// a deposed leader (rule 66).
pub(crate) fn counts_for_commit(is_trusted: bool) -> bool {
    is_trusted
}

/// If all voters agree, the trusted ones need only overlap every majority. That lets a
/// cluster of two recover from one lost storage (rule 66).
pub(crate) fn overlaps_every_majority(trusted: usize, voters: usize) -> bool {
    2 * trusted >= voters
}

/// A leader admits a new storage when an entry that was appended after the storage appeared
/// is committed without it, and is stored on it (rule 67). The storage then has everything
/// that the old one acknowledged, and no candidate can win with a vote of the old one.
pub(crate) fn may_admit(is_committed: bool, is_stored: bool) -> bool {
    is_committed && is_stored
}

/// Empty servers do not start a cluster if one of them knows that it exists (rule 68).
pub(crate) fn may_start_cluster(knows_cluster: bool) -> bool {
    !knows_cluster
}

/// A leader has every committed entry (§5.4). A follower whose committed entry has another
/// term has a different history, and must not serve it (rule 69).
pub(crate) fn contradicts_commit(own_term: Term, leader_term: Term) -> bool {
    own_term != leader_term
}
