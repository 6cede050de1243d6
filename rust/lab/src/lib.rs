//! Your own Raft under the Go tests of the 6.824 and 6.5840 labs.
//!
//! Implement [`Raft`], name the type in [`export!`], build a `cdylib`, and run `labrun test`.
//!
//! A server is passive: labrun calls one method at a time, and the method acts through [`Host`]
//! and returns. Threads, sleeps and locks are neither needed nor allowed. For a seed to repeat a
//! run, take the time from [`Host::now`] and random numbers from [`Host::random`], and do not
//! iterate over a `HashMap` or a `HashSet`, whose order is random.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

#[doc(hidden)]
pub mod abi;
mod codec;
mod host;
mod panics;

/// A command or a snapshot. It is cheap to clone, and may be part of a message or of the state.
pub use bytes::Bytes;
pub use host::Host;

/// One Raft server. Servers are numbered from 0, and log entries from 1.
///
/// The three types are encoded with bincode, which does not support serde's `flatten`, `tag`,
/// `untagged` and `skip_serializing_if`.
pub trait Raft: Sized + Send + 'static {
    /// An enum with one variant for each RPC. labrun checks the rules of Raft if the variants and
    /// their fields are named as in Figures 2 and 13 of the paper, or similarly.
    type Request: Serialize + DeserializeOwned;
    /// An enum with one variant for each RPC's reply, named like the request's.
    type Reply: Serialize + DeserializeOwned;
    /// The persistent state that survives a crash, such as the term, the vote and the log. Save it
    /// with [`Host::persist`].
    type State: Serialize + DeserializeOwned;

    /// Creates a server from what it last persisted. For a new server, `saved` is `None` and
    /// `snapshot` is empty. The service reads the snapshot itself, so do not apply it.
    fn make(host: &mut Host<Self>, saved: Option<Self::State>, snapshot: Bytes) -> Self;

    /// Returns the current term, and whether this server believes that it is the leader.
    fn get_state(&self) -> (u64, bool);

    /// Does what is due, such as an election or heartbeats, and returns the time of the next call,
    /// on the clock of [`Host::now`]. It is also called after every method that takes `host`.
    fn tick(&mut self, host: &mut Host<Self>) -> Duration;

    /// Handles a request from server `from`.
    fn on_request(&mut self, host: &mut Host<Self>, from: usize, request: Self::Request) -> Self::Reply;

    /// Handles the reply of server `from` to an earlier [`Host::send`] of `request`. Replies can
    /// arrive late and in any order.
    fn on_reply(&mut self, host: &mut Host<Self>, from: usize, request: Self::Request, reply: Self::Reply);

    /// Reports that a request to server `to`, or its reply, was lost. This can take seconds, so
    /// do not wait for it before you send again.
    fn on_failure(&mut self, host: &mut Host<Self>, to: usize, request: Self::Request) {
        let _ = (host, to, request);
    }

    /// Appends a command to the log and returns its index, or `None` if this server is not the leader.
    fn start(&mut self, host: &mut Host<Self>, command: Bytes) -> Option<u64>;

    /// Receives the service's snapshot of all entries through `index`, which the log may now drop.
    /// The service lags behind Raft, so `index` can be older than a snapshot from the leader.
    fn snapshot(&mut self, host: &mut Host<Self>, index: u64, snapshot: Bytes);
}

/// Exports a type that implements [`Raft`] as the library's Raft. Use it once.
#[macro_export]
macro_rules! export {
    ($raft:ty) => {
        #[unsafe(export_name = "pontoon_lab")]
        static PONTOON_LAB: $crate::abi::Table = $crate::abi::Table::of::<$raft>();
    };
}
