//! The history of the membership since the snapshot.

use crate::Index;
use crate::config::Config;
use crate::entry::Restored;
use crate::membership::Membership;
use crate::outline::Outline;

/// The membership in effect, and those that a snapshot may still ask for.
#[derive(Clone, Debug)]
pub(super) struct Memberships(Vec<(Index, Membership)>);

impl Memberships {
    /// Restores the membership from the snapshot, and only without one from the configuration (rule 10).
    pub(super) fn new(config: &Config, restored: &Restored) -> Memberships {
        let snapshot = restored.snapshot.as_ref();
        let stored = snapshot.and_then(|snapshot| snapshot.members.as_deref().cloned());
        let members = stored.unwrap_or_else(|| Membership::of(config.voters.clone()));
        Memberships(vec![(snapshot.map_or(0, |snapshot| snapshot.index), members)])
    }

    pub(super) fn push(&mut self, index: Index, members: Membership) {
        self.0.push((index, members));
    }

    pub(super) fn latest(&self) -> &(Index, Membership) {
        self.0.last().expect("there is always one")
    }

    /// The highest index that must have been committed, given the entries after the
    /// snapshot alone: a change is proposed when the one before it is applied; and the
    /// change that names the first members bootstraps the cluster.
    pub(super) fn known_commit(&self, outline: &Outline) -> Index {
        let (_, members) = self.latest();
        let changes = (outline.restored.entries.iter().enumerate()).filter(|(_, entry)| entry.is_change());
        let changes: Vec<Index> = changes.map(|(position, _)| outline.index_at(position)).collect();
        let initial = changes
            .first()
            .filter(|index| **index == 1 && members.voters.is_empty());
        let before_last = changes.iter().rev().nth(1);
        initial.max(before_last).copied().unwrap_or(0)
    }

    pub(super) fn has_voters_at(&self, index: Index) -> bool {
        let in_effect = self.0.iter().rfind(|(from, _)| *from <= index);
        in_effect.is_some_and(|(_, members)| !members.voters.is_empty())
    }

    /// As of entry `index`. What was before that is needed no more.
    pub(super) fn at(&mut self, index: Index) -> &Membership {
        let after = self.0.iter().position(|(from, _)| *from > index);
        let at = after.unwrap_or(self.0.len()) - 1;
        self.0.drain(..at);
        &self.0[0].1
    }
}
