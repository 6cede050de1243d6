//! The rules of `src/identity/rules.rs`, each with a deliberate bug.

#[path = "../src/identity/rules.rs"]
mod right;

use super::{Identity, Record};
use crate::mutant::{Mutant, on};
use crate::{NodeId, Term};

pub(crate) fn may_use_storage(owner: NodeId, server: NodeId) -> bool {
    on(Mutant::AnyOwner) || right::may_use_storage(owner, server)
}

pub(crate) fn is_foreign(
    own: &Identity,
    other: &Identity,
    own_record: Option<Record>,
    other_record: Option<Record>,
) -> bool {
    !on(Mutant::AnyCluster) && right::is_foreign(own, other, own_record, other_record)
}

pub(crate) fn counts_in_quorum(is_trusted: bool) -> bool {
    on(Mutant::WipedServerVotes) || right::counts_in_quorum(is_trusted)
}

pub(crate) fn counts_for_commit(is_trusted: bool) -> bool {
    on(Mutant::WipedServerCommits) || right::counts_for_commit(is_trusted)
}

pub(crate) fn overlaps_every_majority(trusted: usize, voters: usize) -> bool {
    on(Mutant::WipedMajorityCounts) || right::overlaps_every_majority(trusted, voters)
}

pub(crate) fn may_admit(is_committed: bool, is_stored: bool) -> bool {
    right::may_admit(is_committed || on(Mutant::AdmitsUncommitted), is_stored)
}

pub(crate) fn may_start_cluster(knows_cluster: bool) -> bool {
    on(Mutant::BootstrapsAgain) || right::may_start_cluster(knows_cluster)
}

pub(crate) fn contradicts_commit(own_term: Term, leader_term: Term) -> bool {
    !on(Mutant::ServesOtherHistory) && right::contradicts_commit(own_term, leader_term)
}
