//! What a server can ask of the lab.

use std::marker::PhantomData;
use std::ops::Range;
use std::time::Duration;

use crate::Raft;
use crate::abi::{Callbacks, Slice};
use crate::codec::encode;

/// The interface through which a [`Raft`] implementation uses the clock, the network and the disk, and
/// delivers commands to the service.
///
/// Calls that send, persist or apply are queued, and take effect when the current [`Raft`] method
/// returns. The last state that the method persisted is saved first, and then the other calls run in
/// order. Tests crash a server only between methods, never during one.
pub struct Host<R: Raft> {
    pub(crate) callbacks: &'static Callbacks,
    pub(crate) me: usize,
    pub(crate) servers: usize,
    pub(crate) now: Duration,
    pub(crate) rng: fastrand::Rng,
    pub(crate) raft: PhantomData<fn(R)>,
}

impl<R: Raft> Host<R> {
    /// This server's ID.
    pub fn me(&self) -> usize {
        self.me
    }

    /// The size of the cluster, including this server.
    pub fn servers(&self) -> usize {
        self.servers
    }

    /// The IDs of the other servers.
    pub fn peers(&self) -> impl Iterator<Item = usize> + use<R> {
        let me = self.me;
        (0..self.servers).filter(move |&peer| peer != me)
    }

    /// Returns the current time on the test's clock. The clock does not start at 0, so only differences
    /// between times are meaningful. It does not advance while a [`Raft`] method runs.
    pub fn now(&self) -> Duration {
        self.now
    }

    /// Returns a random number in `range`. The numbers derive from the test's random seed, so running
    /// the test again with the same seed gives the same numbers.
    #[track_caller]
    pub fn random(&mut self, range: Range<u64>) -> u64 {
        assert!(!range.is_empty(), "the range {range:?} is empty");
        self.rng.u64(range)
    }

    /// Sends a request. Later, [`Raft::on_reply`] or [`Raft::on_failure`] receives the result.
    #[track_caller]
    pub fn send(&mut self, to: usize, request: R::Request) {
        assert!(
            to < self.servers,
            "there is no server {to} in a cluster of {}",
            self.servers
        );
        (self.callbacks.send)(to as u32, Slice::new(&encode(&request)));
    }

    /// Saves the server's persistent state. The saved snapshot is left unchanged.
    #[track_caller]
    pub fn persist(&mut self, state: &R::State) {
        (self.callbacks.persist)(Slice::new(&encode(state)), None);
    }

    /// Saves the persistent state and a snapshot atomically. Pass the snapshot exactly as the service
    /// created it, with nothing added, because the service reads it back after a restart.
    #[track_caller]
    pub fn persist_with_snapshot(&mut self, state: &R::State, snapshot: &[u8]) {
        (self.callbacks.persist)(Slice::new(&encode(state)), Some(&Slice::new(snapshot)));
    }

    /// Delivers a committed command to the service.
    pub fn apply(&mut self, index: u64, command: &[u8]) {
        (self.callbacks.apply)(index, Slice::new(command));
    }

    /// Delivers a leader's snapshot, whose last entry has this index and term, to the service.
    pub fn apply_snapshot(&mut self, index: u64, term: u64, snapshot: &[u8]) {
        (self.callbacks.apply_snapshot)(index, term, Slice::new(snapshot));
    }
}
