//! The log after its compacted prefix, and which part of it is durable.

use std::collections::VecDeque;

use crate::entry::{Entry, Payload};
use crate::membership::Change;
use crate::work::LogDelta;
use crate::{Index, Term};

/// Entries `base_index + 1 ..= last_index()`.
///
/// Invariants: terms never fall from one entry to the next; `stable <= last_index()`;
/// `base_index <= stable`, unless a leader's snapshot is still being written.
#[derive(Clone, Debug)]
pub(crate) struct Log {
    base_index: Index,
    base_term: Term,
    entries: VecDeque<Entry>,
    /// Indexes of the entries that change the membership, in ascending order.
    changes: Vec<Index>,
    /// Highest index up to which the log's present content is durable, in entries or
    /// in a snapshot.
    stable: Index,
    /// Everything from this index on changed since the last batch was taken.
    dirty_from: Option<Index>,
    /// Last index of the batch that is being written.
    writing_to: Option<Index>,
}

impl Log {
    /// A log as storage gave it back: all of it durable.
    pub(crate) fn new(base_index: Index, base_term: Term, entries: Vec<Entry>) -> Log {
        let stable = base_index + entries.len() as Index;
        let changes = (base_index + 1..).zip(&entries).filter(|(_, entry)| entry.is_change());
        Log {
            base_index,
            base_term,
            changes: changes.map(|(index, _)| index).collect(),
            entries: entries.into(),
            stable,
            dirty_from: None,
            writing_to: None,
        }
    }

    pub(crate) fn base_index(&self) -> Index {
        self.base_index
    }

    pub(crate) fn last_index(&self) -> Index {
        self.base_index + self.entries.len() as Index
    }

    pub(crate) fn last_term(&self) -> Term {
        self.entries.back().map_or(self.base_term, |e| e.term)
    }

    pub(crate) fn stable(&self) -> Index {
        self.stable
    }

    /// The term at `index`; `None` outside of `base_index..=last_index`.
    pub(crate) fn term(&self, index: Index) -> Option<Term> {
        if index == self.base_index {
            return Some(self.base_term);
        }
        let at = index.checked_sub(self.base_index + 1)?;
        self.entries.get(at as usize).map(|e| e.term)
    }

    /// The highest index at or below `index` whose term is at most `term`;
    /// at least `base_index - 1`, which says "before what is known here".
    /// No higher index can agree with a log that has `term` at `index` (§5.3).
    pub(crate) fn last_not_after(&self, index: Index, term: Term) -> Index {
        if index < self.base_index || self.base_term > term {
            return index.min(self.base_index.saturating_sub(1));
        }
        let not_after = self.entries.partition_point(|e| e.term <= term) as Index;
        index.min(self.base_index + not_after)
    }

    /// Clones entries `from..=to` while their cost stays within `max_bytes`,
    /// at least one, and returns them with their cost. Cloning shares the commands' bytes.
    pub(crate) fn slice(&self, from: Index, to: Index, max_bytes: usize) -> (Vec<Entry>, usize) {
        assert!(from > self.base_index, "entry {from} was compacted");
        let skip = (from - self.base_index - 1) as usize;
        let count = (to.min(self.last_index()) + 1).saturating_sub(from) as usize;
        let skip = skip.min(self.entries.len());
        let (mut end, mut total) = (skip, 0);
        for entry in self.entries.range(skip..skip + count) {
            let cost = entry.payload.cost();
            if total > 0 && total + cost > max_bytes {
                break;
            }
            (end, total) = (end + 1, total + cost);
        }
        (self.cloned(skip, end), total)
    }

    /// The cost of the entries after `index` that the log still has.
    pub(crate) fn cost_after(&self, index: Index) -> usize {
        let skip = index.saturating_sub(self.base_index) as usize;
        self.entries.iter().skip(skip).map(|entry| entry.payload.cost()).sum()
    }

    /// How many entries that end with `to` cost at most `max_bytes` together.
    pub(crate) fn count_within(&self, to: Index, max_bytes: usize) -> Index {
        let mut left = Some(max_bytes);
        let fits = |entry: &&Entry| {
            left = left.and_then(|left| left.checked_sub(entry.payload.cost()));
            left.is_some()
        };
        let earlier = self.entries.range(..(to - self.base_index) as usize).rev();
        earlier.take_while(fits).count() as Index
    }

    /// Clones `entries[start..end]`. Slices are cloned into their place, an iterator's items are not.
    fn cloned(&self, start: usize, end: usize) -> Vec<Entry> {
        match self.entries.as_slices() {
            (front, _) if end <= front.len() => front[start..end].to_vec(),
            (front, back) if start >= front.len() => back[start - front.len()..end - front.len()].to_vec(),
            (front, back) => [&front[start..], &back[..end - front.len()]].concat(),
        }
    }

    /// Index of the first membership change in `from..=to`, if there is one.
    pub(crate) fn first_change(&self, from: Index, to: Index) -> Option<Index> {
        let before = self.changes.partition_point(|index| *index < from);
        self.changes.get(before).copied().filter(|index| *index <= to)
    }

    /// Index of the last membership change up to `to`, if there is one.
    pub(crate) fn last_change(&self, to: Index) -> Option<Index> {
        self.changes.iter().copied().rfind(|index| *index <= to)
    }

    /// The membership changes after `index`.
    pub(crate) fn changes_after(&self, index: Index) -> impl Iterator<Item = &Change> {
        let later = self.changes.iter().filter(move |at| **at > index);
        later.filter_map(|at| match &self.entries[(at - self.base_index - 1) as usize].payload {
            Payload::Change(change) => Some(&**change),
            _ => None,
        })
    }

    /// Appends one entry and returns its index.
    #[inline(always)]
    pub(crate) fn append(&mut self, entry: Entry) -> Index {
        assert!(entry.term >= self.last_term(), "terms in a log never decrease");
        let index = self.last_index() + 1;
        if entry.is_change() {
            self.changes.push(index);
        }
        self.entries.push_back(entry);
        self.mark_dirty(index);
        index
    }

    /// Drops `index` and everything after it.
    pub(crate) fn truncate(&mut self, index: Index) {
        assert!(index > self.base_index, "cannot truncate into the snapshot");
        if index > self.last_index() {
            return;
        }
        self.entries.truncate((index - self.base_index - 1) as usize);
        self.changes.retain(|change| *change < index);
        self.stable = self.stable.min(index - 1);
        self.mark_dirty(index);
    }

    /// Forgets entries up to and including `index`, which stay in a snapshot.
    pub(crate) fn compact(&mut self, index: Index) {
        if index <= self.base_index {
            return;
        }
        let last_dropped = self.term(index).expect("only entries that exist are compacted");
        self.entries.drain(..(index - self.base_index) as usize);
        self.changes.retain(|change| *change > index);
        self.base_index = index;
        self.base_term = last_dropped; // the next request's prevLogTerm may name it (rule 35)
    }

    /// Replaces everything by a snapshot up to `index` (Figure 13, step 7). The old log
    /// is durable and agrees with the snapshot up to `agreed`; the rest is durable once
    /// the next batch is written.
    pub(crate) fn reset(&mut self, index: Index, term: Term, agreed: Index) {
        self.entries.clear();
        self.changes.clear();
        self.base_index = index;
        self.base_term = term;
        self.stable = agreed;
        self.dirty_from = Some(agreed + 1);
    }

    fn mark_dirty(&mut self, index: Index) {
        self.dirty_from = Some(self.dirty_from.map_or(index, |from| from.min(index)));
    }

    pub(crate) fn is_dirty(&self) -> bool {
        self.dirty_from.is_some()
    }

    /// Whether the entry at `index` changed since the last batch was taken.
    pub(crate) fn is_dirty_at(&self, index: Index) -> bool {
        self.dirty_from.is_some_and(|from| from <= index)
    }

    /// What changed since the last call, to be written.
    pub(crate) fn take_delta(&mut self) -> Option<LogDelta> {
        self.writing_to = Some(self.last_index());
        // What changed below the log is in the snapshot.
        let from = self.dirty_from.take()?.max(self.base_index + 1);
        let entries = self.cloned((from - self.base_index - 1) as usize, self.entries.len());
        Some(LogDelta { from, entries })
    }

    /// The batch taken last is durable.
    pub(crate) fn delta_written(&mut self) {
        if let Some(written) = self.writing_to.take() {
            // Entries that changed during the write are not durable by it (rule 4).
            let stable = self.dirty_from.map_or(written, |from| written.min(from - 1));
            self.stable = self.stable.max(stable.min(self.last_index()));
        }
    }
}
