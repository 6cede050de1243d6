//! What is going to happen, earliest first; simulated time jumps from one
//! event to the next.

use std::collections::BTreeMap;

/// A schedule of events in simulated microseconds.
pub(crate) struct Queue<E> {
    /// By time and sequence number, so events of one moment happen in the order in which they were scheduled.
    events: BTreeMap<(u64, u64), E>,
    sequence: u64,
}

impl<E> Queue<E> {
    pub(crate) fn new() -> Queue<E> {
        Queue {
            events: BTreeMap::new(),
            sequence: 0,
        }
    }

    pub(crate) fn push(&mut self, at_us: u64, event: E) {
        self.sequence += 1;
        self.events.insert((at_us, self.sequence), event);
    }

    pub(crate) fn pop(&mut self) -> Option<(u64, E)> {
        self.events.pop_first().map(|((at_us, _), event)| (at_us, event))
    }

    pub(crate) fn next_us(&self) -> Option<u64> {
        self.events.first_key_value().map(|((at_us, _), _)| *at_us)
    }
}
