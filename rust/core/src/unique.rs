//! Numbers that tell apart the starts of a server, and stores.

use std::hash::{BuildHasher, RandomState};
use std::time::SystemTime;

/// Returns a number that no other call in any process is likely to return. It needs no file or descriptor.
#[must_use]
pub fn unique_number() -> u64 {
    // Forked children have their parent's keys of `RandomState`, and in new PID namespaces also equal process IDs.
    RandomState::new().hash_one((std::process::id(), SystemTime::now()))
}
