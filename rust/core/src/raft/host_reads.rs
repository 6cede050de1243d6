//! The reads that the host has started, until it takes their results (rule 105).
//!
//! Only this table has the host's ID of a read, because the host may use that ID again, for example after
//! a restart. A late reply would then give the new read an old index. Messages and a leader's rounds have a
//! number instead, which begins at random in each incarnation. The number of a replaced read completes nothing.

use std::collections::BTreeMap;

use crate::leadership::Reader;
use crate::{Index, digest};

/// The most requests that await a reply. Beyond it the oldest is forgotten, as if its reply were lost.
const FORWARDED_MAX: usize = 1 << 16;

/// Which server finds the index of a read.
#[derive(Clone, Copy)]
pub(super) enum Route {
    Local,
    Forwarded,
}

/// Maps the numbers of reads to the host's IDs. A read's position is the count of the reads before it.
/// A test chooses an `Id` that counts its comparisons.
#[derive(Clone, Debug)]
pub(super) struct HostReads<Id = u64> {
    first_number: u64,
    begun: u64,
    /// How many reads were replaced since `drop_replaced` last went through a list.
    replaced: usize,
    /// Each of these positions is in one of the three other maps.
    positions: BTreeMap<Id, u64>,
    local: BTreeMap<u64, Id>,
    forwarded: BTreeMap<u64, Id>,
    results: BTreeMap<u64, (Id, Option<Index>)>,
}

impl<Id: Copy + Ord> HostReads<Id> {
    pub(super) fn new(incarnation: u64) -> HostReads<Id> {
        HostReads {
            // A host may count its starts, and their numbers must not overlap then.
            first_number: digest(0, &incarnation.to_le_bytes()),
            begun: 0,
            replaced: 0,
            positions: BTreeMap::new(),
            local: BTreeMap::new(),
            forwarded: BTreeMap::new(),
            results: BTreeMap::new(),
        }
    }

    /// Returns the number of a new read. It replaces an earlier one with this ID, whose index may be too old.
    pub(super) fn begin(&mut self, id: Id, route: Route) -> u64 {
        let position = self.begun;
        self.begun += 1;
        if let Some(replaced) = self.positions.insert(id, position) {
            self.forget(replaced);
            self.replaced += 1;
        }
        self.waiting(route).insert(position, id);
        if self.forwarded.len() > FORWARDED_MAX
            && let Some((_, oldest)) = self.forwarded.pop_first()
        {
            self.positions.remove(&oldest);
        }
        self.first_number.wrapping_add(position)
    }

    /// Records the first result of a read that still waits.
    pub(super) fn finish(&mut self, number: u64, route: Route, index: Option<Index>) {
        let position = number.wrapping_sub(self.first_number);
        if let Some(id) = self.waiting(route).remove(&position) {
            self.results.insert(position, (id, index));
        }
    }

    /// Removes the replaced reads from a leader's list once they may exceed half of it, so that retries
    /// take bounded memory and amortized constant time.
    pub(super) fn drop_replaced(&mut self, readers: &mut Vec<Reader>) {
        if 2 * self.replaced > readers.len() {
            let is_waiting = |number: u64| self.local.contains_key(&number.wrapping_sub(self.first_number));
            readers.retain(|reader| reader.peer.is_some() || is_waiting(reader.read));
            self.replaced = 0;
        }
    }

    pub(super) fn has_results(&self) -> bool {
        !self.results.is_empty()
    }

    /// Removes the result of the earliest read that has one.
    pub(super) fn take_result(&mut self) -> Option<(Id, Option<Index>)> {
        let (_, (id, index)) = self.results.pop_first()?;
        self.positions.remove(&id);
        Some((id, index))
    }

    fn waiting(&mut self, route: Route) -> &mut BTreeMap<u64, Id> {
        match route {
            Route::Local => &mut self.local,
            Route::Forwarded => &mut self.forwarded,
        }
    }

    fn forget(&mut self, position: u64) {
        self.local.remove(&position);
        self.forwarded.remove(&position);
        self.results.remove(&position);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::cmp::Ordering;

    use super::*;

    #[test]
    fn only_the_oldest_request_is_forgotten_at_the_limit() {
        let mut reads = HostReads::new(u64::MAX);
        let numbers = Vec::from_iter((0..=FORWARDED_MAX).map(|id| reads.begin(id, Route::Forwarded)));
        reads.finish(numbers[0], Route::Forwarded, None);
        reads.finish(numbers[1], Route::Forwarded, None);
        assert_eq!([reads.take_result(), reads.take_result()], [Some((1, None)), None]);
        assert_eq!(reads.positions.len(), FORWARDED_MAX - 1);
    }

    #[test]
    fn a_reply_does_not_complete_a_local_read() {
        let mut reads = HostReads::new(5);
        let number = reads.begin(1, Route::Local);
        reads.finish(number, Route::Forwarded, Some(3));
        assert!(!reads.has_results());
    }

    thread_local! {
        static COMPARISONS: Cell<u64> = const { Cell::new(0) };
    }

    #[derive(Clone, Copy, Eq)]
    struct CountedId(u64);

    impl Ord for CountedId {
        fn cmp(&self, other: &CountedId) -> Ordering {
            COMPARISONS.set(COMPARISONS.get() + 1);
            self.0.cmp(&other.0)
        }
    }

    impl PartialOrd for CountedId {
        fn partial_cmp(&self, other: &CountedId) -> Option<Ordering> {
            Some(self.cmp(other))
        }
    }

    impl PartialEq for CountedId {
        fn eq(&self, other: &CountedId) -> bool {
            self.cmp(other).is_eq()
        }
    }

    #[test]
    fn a_retried_read_costs_no_more_than_a_new_one() {
        const READS: u64 = 4000;
        for (route, has_result) in [(Route::Forwarded, false), (Route::Local, false), (Route::Local, true)] {
            let mut reads = HostReads::new(0);
            let mut comparisons_from = |first: u64| {
                COMPARISONS.set(0);
                for id in first..first + READS {
                    let number = reads.begin(CountedId(id), route);
                    if has_result {
                        reads.finish(number, route, None);
                    }
                }
                COMPARISONS.get()
            };
            let [_, new, retried] = [0, READS, 0].map(&mut comparisons_from);
            assert!(retried <= new, "{retried} comparisons for retries, {new} for new reads");
            let kept = reads.local.len() + reads.forwarded.len() + reads.results.len();
            assert_eq!(kept as u64, 2 * READS);
        }
    }
}
