//! What the log remembers of the entries that are only in storage.

use std::collections::VecDeque;

use crate::{Index, Term};

/// A span grows to at most this fraction of the log before it. The number of spans is therefore
/// logarithmic in the size of the log, and a size that is estimated from them is off by less than 1 %.
const SPAN_FRACTION: u64 = 128;

/// Whether entries that cost `bytes` together may share a span, in a log that costs `total`.
pub(crate) fn may_share_span(bytes: u64, total: u64) -> bool {
    bytes <= total / SPAN_FRACTION
}

/// The end of a span, which is a run of entries of one term.
#[derive(Clone, Copy, Debug)]
struct Mark {
    index: Index,
    term: Term,
    /// The cost of all entries up to `index`, counted from an arbitrary origin.
    offset: u64,
}

/// The terms and the sizes of the log's first entries.
#[derive(Clone, Debug)]
pub(crate) struct Evicted {
    /// The last compacted entry, after which the first span begins.
    base: Mark,
    spans: VecDeque<Mark>,
}

impl Evicted {
    /// No entries, after the compacted entry at `index`.
    pub(crate) fn new(index: Index, term: Term, offset: u64) -> Evicted {
        Evicted {
            base: Mark { index, term, offset },
            spans: VecDeque::new(),
        }
    }

    /// The mark at which span `at` begins.
    fn start_of(&self, at: usize) -> Mark {
        at.checked_sub(1).map_or(self.base, |before| self.spans[before])
    }

    fn last(&self) -> Mark {
        self.start_of(self.spans.len())
    }

    /// The position of the span that has the entry at `index`.
    fn find(&self, index: Index) -> usize {
        self.spans.partition_point(|end| end.index < index)
    }

    pub(crate) fn last_term(&self) -> Term {
        self.last().term
    }

    /// The term of an evicted entry, or of the last compacted one.
    pub(crate) fn term(&self, index: Index) -> Term {
        self.mark_at(index).term
    }

    /// The offset after such an entry. Inside a span, it assumes that the entries are equally large.
    pub(crate) fn offset(&self, index: Index) -> u64 {
        self.mark_at(index).offset
    }

    fn mark_at(&self, index: Index) -> Mark {
        if index <= self.base.index {
            return self.base;
        }
        let at = self.find(index);
        let (start, end) = (self.start_of(at), self.spans[at]);
        let bytes = u128::from(end.offset - start.offset) * u128::from(index - start.index);
        Mark {
            index,
            term: end.term,
            offset: start.offset + (bytes / u128::from(end.index - start.index)) as u64,
        }
    }

    /// The highest index whose term is at most `term`, or else the last compacted one.
    pub(crate) fn last_not_after(&self, term: Term) -> Index {
        self.start_of(self.spans.partition_point(|end| end.term <= term)).index
    }

    /// Adds the entries up to `index`, which are of one term and end at `offset`.
    pub(crate) fn push(&mut self, index: Index, term: Term, offset: u64) {
        let start = self.start_of(self.spans.len().saturating_sub(1));
        let is_small = may_share_span(offset - start.offset, offset - self.base.offset);
        match self.spans.back_mut() {
            Some(end) if end.term == term && is_small => *end = Mark { index, term, offset },
            _ => self.spans.push_back(Mark { index, term, offset }),
        }
    }

    /// Forgets the entries up to and including `index`.
    pub(crate) fn compact(&mut self, index: Index) {
        self.base = self.mark_at(index);
        self.spans.drain(..self.find(index + 1));
    }

    /// Forgets the entries after `index`.
    pub(crate) fn truncate_after(&mut self, index: Index) {
        let last = self.mark_at(index);
        self.spans.truncate(self.find(index));
        if index > self.base.index {
            self.spans.push_back(last);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_needs_few_spans_and_keeps_exact_terms() {
        let term = |index: Index| 1 + index / 300_000;
        let cost = |index: Index| {
            if index.is_multiple_of(9973) {
                1 << 20
            } else {
                40 + index % 200
            }
        };
        let (mut evicted, mut offsets) = (Evicted::new(0, 0, 0), vec![0]);
        for index in 1..=1_000_000 {
            offsets.push(offsets[index as usize - 1] + cost(index));
            evicted.push(index, term(index), offsets[index as usize]);
        }
        assert!(evicted.spans.len() < 2000, "{} spans", evicted.spans.len());
        evicted.compact(123_456);
        evicted.truncate_after(987_654);
        for index in (123_456..=987_654).step_by(7).chain([299_999, 300_000, 987_654]) {
            assert_eq!(evicted.term(index), term(index));
            let exact = offsets[index as usize];
            assert!(evicted.offset(index).abs_diff(exact) <= exact / 100, "entry {index}");
        }
        assert_eq!(
            (evicted.last_not_after(1), evicted.last_not_after(9)),
            (299_999, 987_654)
        );
    }
}
