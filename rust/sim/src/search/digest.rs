//! What makes two states of the search the same: everything but the time, chance, and the
//! numbers of messages, of which only the order matters.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};

use pontoon_core::{Envelope, Message, Raft};

use crate::invariant::election_timer::COUNTER_BITS;

/// The part of a sequence number that orders it.
const COUNTER: u64 = (1 << COUNTER_BITS) - 1;

/// The numbers of messages that occur in a state, for each server that gave them.
pub(super) struct Numbers(Vec<Vec<u64>>);

impl Numbers {
    /// `own` are the numbers that the servers remember.
    pub(super) fn new<'a>(own: Vec<Vec<u64>>, envelopes: impl Iterator<Item = &'a Envelope>) -> Numbers {
        let mut numbers = own;
        for envelope in envelopes {
            if let Some((owner, seq)) = numbered(&mut envelope.clone()) {
                numbers[owner].push(*seq & COUNTER);
            }
        }
        for numbers in &mut numbers {
            numbers.sort_unstable();
            numbers.dedup();
        }
        Numbers(numbers)
    }

    pub(super) fn rank(&self, owner: usize, seq: u64) -> u64 {
        self.0[owner].binary_search(&seq).expect("it was collected") as u64
    }

    /// A message, with the rank of its number in place of that.
    pub(super) fn digest(&self, envelope: &Envelope) -> u64 {
        let mut envelope = envelope.clone();
        if let Some((owner, seq)) = numbered(&mut envelope) {
            *seq = self.rank(owner, *seq & COUNTER) | *seq & !COUNTER;
        }
        let mut hasher = DefaultHasher::new();
        format!("{envelope:?}").hash(&mut hasher);
        hasher.finish()
    }
}

/// The server that gave a message its number, and the number. An answer has its request's.
fn numbered(envelope: &mut Envelope) -> Option<(usize, &mut u64)> {
    let (from, to) = (envelope.from as usize - 1, envelope.to as usize - 1);
    match &mut envelope.message {
        Message::AppendEntries(m) => Some((from, &mut m.seq)),
        Message::AppendEntriesReply(m) => Some((to, &mut m.seq)),
        Message::InstallSnapshot(m) => Some((from, &mut m.seq)),
        Message::InstallSnapshotReply(m) => Some((to, &mut m.seq)),
        // Votes and takeovers are told apart by their terms, reads by a count.
        _ => None,
    }
}

/// A core's state as text, hashed, without what only time and chance decide;
/// and the numbers of its messages, which stand in it by their order.
pub(super) fn canonical(raft: &Raft) -> (u64, Vec<u64>) {
    let text = format!("{raft:?}");
    // Before it: the configuration, the generator, the clock.
    let mut rest = text
        .split_once("hard_state:")
        .expect("its Debug has the fields' names")
        .1;
    let (mut hasher, mut numbers) = (DefaultHasher::new(), Vec::new());
    while let Some((before, after)) = rest.split_once(": ") {
        before.hash(&mut hasher);
        rest = after;
        let field = before.rsplit(' ').next().unwrap_or("");
        let digits = |text: &str| text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
        if field.ends_with("_ms") {
            if let Some(some) = rest.strip_prefix("Some(") {
                "Some".hash(&mut hasher);
                rest = some;
            }
            rest = &rest[digits(rest)..];
        } else if field == "flow" {
            // Mostly measurements of time. Leaving them out merges states that differ only in when
            // the leader retries, and not in what it knows of the logs.
            rest = rest
                .split_once("request_bytes: ")
                .expect("it is the last field of Flow")
                .1;
            rest = &rest[digits(rest)..];
        } else if ["next_seq", "ticket", "cause"].contains(&field) {
            rest = &rest[digits(rest)..];
        } else if field.ends_with("seq") {
            let seq: u64 = rest[..digits(rest)].parse().unwrap_or(0);
            (seq & !COUNTER).hash(&mut hasher);
            numbers.push(seq & COUNTER);
            rest = &rest[digits(rest)..];
        }
    }
    rest.hash(&mut hasher);
    (hasher.finish(), numbers)
}
