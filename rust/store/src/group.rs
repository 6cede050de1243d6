//! Where in the log a group's state stands. The bytes themselves stay in the files.

use std::collections::VecDeque;

use pontoon_core::{HardState, Index, Term};

use crate::record::{INDEX_MAX, Part};
use crate::rules;

/// Where a part stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    /// The number of the segment's first record.
    pub(crate) segment: u64,
    pub(crate) offset: u64,
    pub(crate) bytes: u32,
}

/// Consecutive entries in one part. Those up to the snapshot do not count any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Extent {
    pub(crate) first: Index,
    pub(crate) last: Index,
    pub(crate) place: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SnapshotAt {
    pub(crate) index: Index,
    pub(crate) term: Term,
    pub(crate) place: Place,
}

/// The state of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) hard_state: HardState,
    pub(crate) commit_index: Index,
    /// The segment with the latest part. Term and vote are in every part.
    pub(crate) latest_segment: u64,
    pub(crate) snapshot: Option<SnapshotAt>,
    /// In order of their entries. While the log is being read after the first segments were
    /// given up, entries may be missing that are restated later.
    pub(crate) log: VecDeque<Extent>,
}

impl Group {
    /// Last index in the snapshot.
    pub(crate) fn base(&self) -> Index {
        self.snapshot.map_or(0, |snapshot| snapshot.index)
    }

    /// Last index of the log.
    pub(crate) fn last_index(&self) -> Index {
        self.log.back().map_or(self.base(), |extent| extent.last)
    }

    /// Why `part` cannot be the group's next change, if it cannot.
    pub(crate) fn refuses(&self, part: &Part) -> Option<String> {
        let (group, base) = (part.group, self.base());
        let index = part.snapshot.map_or(base, |(index, _)| index);
        if !rules::may_follow(part.hard_state, self.hard_state) {
            return Some(format!(
                "group {group} is in term {} with vote {:?}, and cannot go to term {} with vote {:?}",
                self.hard_state.term, self.hard_state.voted_for, part.hard_state.term, part.hard_state.voted_for
            ));
        }
        if part.snapshot.is_some() && index <= base {
            return Some(format!(
                "group {group} has a snapshot up to entry {base}, the new one ends with {index}"
            ));
        }
        if index > INDEX_MAX {
            return Some(format!("group {group} cannot have a snapshot up to entry {index}"));
        }
        let (from, end) = (part.entries_from, self.last_index().max(index) + 1);
        if part.entries > 0 && from == 0 {
            return Some(format!("group {group} has new entries without an index"));
        }
        let fits = from == 0 || (index + 1..=end).contains(&from);
        (!fits).then(|| {
            format!(
                "group {group} can change its log from entry {} to {end} on, not from {from}",
                index + 1
            )
        })
    }

    /// Takes over what a part says.
    pub(crate) fn apply(&mut self, part: &Part, place: Place) {
        self.hard_state = part.hard_state;
        self.commit_index = part.commit_index;
        self.latest_segment = place.segment;
        if let Some((index, term)) = part.snapshot {
            self.snapshot = Some(SnapshotAt { index, term, place });
            while self.log.front().is_some_and(|extent| extent.last <= index) {
                self.log.pop_front();
            }
        }
        if part.entries_from == 0 {
            return;
        }
        let (first, last) = (part.entries_from, part.entries_from + Index::from(part.entries) - 1);
        if !part.is_restated {
            self.cut(first);
        }
        // What is restated takes the place of the extents that have it, if these are known.
        let start = self.log.partition_point(|extent| extent.last < first);
        let end = self.log.partition_point(|extent| extent.last <= last);
        self.log.drain(start..end);
        if part.entries > 0 {
            self.log.insert(start, Extent { first, last, place });
        }
    }

    /// Removes every entry from index `from` on.
    fn cut(&mut self, from: Index) {
        while self.log.back().is_some_and(|extent| extent.first >= from) {
            self.log.pop_back();
        }
        let base = self.base();
        if let Some(extent) = self.log.back_mut() {
            extent.last = extent.last.min(from - 1);
            if extent.last <= base {
                self.log.pop_back();
            }
        }
    }

    /// The first entry that is missing, if one is.
    pub(crate) fn missing(&self) -> Option<Index> {
        let mut next = self.base() + 1;
        for extent in &self.log {
            if extent.first > next {
                return Some(next);
            }
            next = extent.last + 1;
        }
        None
    }

    /// Every part that is needed: the snapshot's and those of the log.
    fn places(&self) -> impl Iterator<Item = Place> {
        let snapshot = self.snapshot.map(|snapshot| snapshot.place);
        snapshot.into_iter().chain(self.log.iter().map(|extent| extent.place))
    }

    /// The first segment that is needed.
    pub(crate) fn first_segment(&self) -> u64 {
        let segments = self.places().map(|place| place.segment);
        segments.min().unwrap_or(u64::MAX).min(self.latest_segment)
    }

    /// Length of the parts that are needed.
    pub(crate) fn bytes(&self) -> u64 {
        self.places().map(|place| u64::from(place.bytes)).sum()
    }
}
