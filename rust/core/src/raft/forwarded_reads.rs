//! The reads that a follower has sent to its leader (rule 105).
//!
//! A message does not have the host's ID of a read, because the host may use that ID again, for example after
//! a restart. A late reply would then give the new read an old index. The follower numbers its requests
//! instead, from a random start in each incarnation.

use std::collections::BTreeMap;

/// The most requests that await a reply. Beyond it the oldest is forgotten, as if its reply were lost.
const OUTSTANDING_MAX: usize = 1 << 16;

/// Maps the numbers in messages to the host's IDs.
#[derive(Clone, Debug)]
pub(super) struct ForwardedReads {
    first_number: u64,
    sent: u64,
    /// The host's ID of each request without a reply, by the count of the requests before it.
    outstanding: BTreeMap<u64, u64>,
}

impl ForwardedReads {
    pub(super) fn new(incarnation: u64) -> ForwardedReads {
        ForwardedReads {
            first_number: incarnation,
            sent: 0,
            outstanding: BTreeMap::new(),
        }
    }

    /// Forgets the oldest request if the limit is reached, and returns the host's ID for it.
    pub(super) fn make_room(&mut self) -> Option<u64> {
        if self.outstanding.len() < OUTSTANDING_MAX {
            return None;
        }
        self.outstanding.pop_first().map(|(_, read)| read)
    }

    /// Forgets the request for the host's `read`, so that its reply is ignored.
    pub(super) fn cancel(&mut self, read: u64) {
        self.outstanding.retain(|_, other| *other != read);
    }

    /// Returns the number of a new request for the host's `read`. Call `make_room` first.
    pub(super) fn begin(&mut self, read: u64) -> u64 {
        let number = self.first_number.wrapping_add(self.sent);
        self.outstanding.insert(self.sent, read);
        self.sent += 1;
        number
    }

    /// Returns the host's ID for the first reply to a request of this incarnation, and otherwise `None`.
    pub(super) fn finish(&mut self, number: u64) -> Option<u64> {
        self.outstanding.remove(&number.wrapping_sub(self.first_number))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_request_is_forgotten_at_the_limit() {
        let mut reads = ForwardedReads::new(u64::MAX);
        let begin = |read| (reads.make_room(), reads.begin(read));
        let (forgotten, numbers): (Vec<_>, Vec<_>) = (0..=OUTSTANDING_MAX as u64).map(begin).unzip();
        assert_eq!(Vec::from_iter(forgotten.into_iter().flatten()), [0]);
        assert_eq!([0, 1].map(|at| reads.finish(numbers[at])), [None, Some(1)]);
    }
}
