//! A stored log without its committed commands.

use crate::entry::{Entry, Payload, Restored};
use crate::evicted::may_share_span;
use crate::{Index, Term};

/// Consecutive entries of one term that an outline leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Omission {
    /// Where their placeholder is in `Restored::entries`.
    position: usize,
    /// How many more entries than placeholders the omissions up to this one have.
    surplus: u64,
    /// Their cost.
    bytes: u64,
}

/// A server's persistent state, in which committed commands and no-op entries may be left out. A server
/// that starts from it with [`Raft::restore`](crate::Raft::restore) loads them when it
/// needs them, so a start needs little memory however long the log is.
///
/// Convert a [`Restored`] into an outline, and then add the entries that follow, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    pub(crate) restored: Restored,
    omissions: Vec<Omission>,
    /// The cost of all omitted entries.
    pub(crate) omitted_bytes: u64,
}

impl From<Restored> for Outline {
    fn from(restored: Restored) -> Outline {
        Outline {
            restored,
            ..Outline::default()
        }
    }
}

impl Outline {
    /// Adds an entry.
    pub fn push(&mut self, entry: Entry) {
        self.restored.entries.push(entry);
    }

    /// Adds `count` committed entries of `term`, of which none is a [`Payload::Change`]. `bytes` is the
    /// sum of their [`Payload::cost`].
    pub fn omit(&mut self, term: Term, count: u64, bytes: u64) {
        if count == 0 {
            return;
        }
        self.omitted_bytes = self.omitted_bytes.saturating_add(bytes);
        let entries = &mut self.restored.entries;
        if let Some(last) = self.omissions.last_mut()
            && last.position + 1 == entries.len()
            && entries[last.position].term == term
            && may_share_span(last.bytes.saturating_add(bytes), self.omitted_bytes)
        {
            last.surplus = last.surplus.saturating_add(count);
            last.bytes += bytes;
            return;
        }
        let surplus = self.omissions.last().map_or(0, |last| last.surplus);
        self.omissions.push(Omission {
            position: entries.len(),
            surplus: surplus.saturating_add(count - 1),
            bytes,
        });
        let payload = Payload::Noop;
        entries.push(Entry { term, payload });
    }

    /// The state, in which one no-op entry takes the place of each run of omitted entries. It is for
    /// inspection: do not start a server from it.
    #[must_use]
    pub fn abridged(&self) -> &Restored {
        &self.restored
    }

    /// For each entry of [`abridged`](Outline::abridged), its index. For a run of omitted entries, that
    /// is the index of the last one, and their cost follows.
    pub fn positions(&self) -> impl Iterator<Item = (Index, Option<u64>)> {
        (0..self.restored.entries.len()).map(|position| {
            let omission = self.omission_up_to(position).filter(|found| found.position == position);
            (self.index_at(position), omission.map(|omission| omission.bytes))
        })
    }

    fn omission_up_to(&self, position: usize) -> Option<&Omission> {
        let count = self.omissions.partition_point(|found| found.position <= position);
        self.omissions[..count].last()
    }

    /// The last index that the snapshot replaces.
    pub(crate) fn base_index(&self) -> Index {
        self.restored.snapshot.as_ref().map_or(0, |snapshot| snapshot.index)
    }

    pub(crate) fn index_at(&self, position: usize) -> Index {
        let surplus = self.omission_up_to(position).map_or(0, |omission| omission.surplus);
        let index = self.base_index().saturating_add(position as Index + 1);
        index.saturating_add(surplus)
    }

    pub(crate) fn last_index(&self) -> Index {
        let last = self.restored.entries.len().checked_sub(1);
        last.map_or(self.base_index(), |position| self.index_at(position))
    }

    /// The index of the last omitted entry, or 0.
    pub(crate) fn last_omitted(&self) -> Index {
        self.omissions.last().map_or(0, |last| self.index_at(last.position))
    }
}
