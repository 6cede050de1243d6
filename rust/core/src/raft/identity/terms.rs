//! The terms of compacted entries. A snapshot names only its last term, which does not show
//! whether it includes the entries that its receiver has committed (rule 74).

use crate::log::Log;
use crate::{Index, Term};

/// Most terms that are remembered.
const TERMS_MAX: usize = 32;

/// The first known index of each of the latest terms in a snapshot, in ascending order. No term
/// between the first and the last is missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Terms(pub(super) Vec<(Index, Term)>);

impl Terms {
    pub(super) fn starts(&self) -> impl Iterator<Item = (Index, Term)> {
        self.0.iter().copied()
    }

    /// The term of an entry in the snapshot, if it is remembered.
    pub(super) fn at(&self, index: Index) -> Option<Term> {
        self.0.iter().rfind(|(first, _)| *first <= index).map(|(_, term)| *term)
    }

    /// The terms of the snapshot that ends with this entry. If they do not reach its term, a
    /// version that remembers none took the snapshot, and only its last entry is known.
    pub(super) fn ending_at(&self, index: Index, term: Term) -> Terms {
        match self.at(index) {
            _ if index == 0 => Terms::default(),
            Some(known) if known == term => Terms::latest(self.starts().filter(|(first, _)| *first <= index).collect()),
            _ => Terms(vec![(index, term)]),
        }
    }

    /// Adds the terms of the entries `from..=to`, which follow the snapshot.
    pub(super) fn extended(&self, log: &Log, mut from: Index, to: Index) -> Terms {
        let mut starts = self.0.clone();
        while let Some(term) = log.term(from).filter(|_| from <= to) {
            if starts.last().is_none_or(|(_, last)| *last != term) {
                starts.push((from, term));
            }
            from = log.last_not_after(to, term) + 1;
        }
        Terms::latest(starts)
    }

    fn latest(mut starts: Vec<(Index, Term)>) -> Terms {
        starts.drain(..starts.len().saturating_sub(TERMS_MAX));
        Terms(starts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Entry, Outline, Payload};

    fn log(terms: impl IntoIterator<Item = Term>) -> Log {
        let payload = Payload::Noop;
        let entry = |term| Entry {
            term,
            payload: payload.clone(),
        };
        let mut outline = Outline::default();
        terms.into_iter().for_each(|term| outline.push(entry(term)));
        Log::new(outline)
    }

    #[test]
    fn successive_snapshots_remember_the_term_of_every_entry() {
        let log = log([1, 1, 2, 4, 4, 4, 7, 8]);
        for middle in 0..=7 {
            let terms = Terms::default().extended(&log, 1, middle).extended(&log, middle + 1, 7);
            assert_eq!(terms.0, [(1, 1), (3, 2), (4, 4), (7, 7)]);
            assert!((1..=7).all(|index| terms.at(index) == log.term(index)));
        }
    }

    #[test]
    fn only_the_latest_terms_are_remembered() {
        let terms = Terms::default().extended(&log(1..=40), 1, 40);
        assert_eq!((terms.at(8), terms.at(9)), (None, Some(9)));
    }

    #[test]
    fn terms_that_do_not_reach_the_snapshot_are_dropped() {
        let terms = Terms(vec![(1, 1), (3, 2), (9, 5)]);
        assert_eq!(terms.ending_at(8, 2).0, [(1, 1), (3, 2)]);
        assert_eq!(terms.ending_at(20, 7).0, [(20, 7)]);
    }
}
