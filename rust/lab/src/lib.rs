//! Lets you run the Go tests of MIT's 6.824 and 6.5840 labs against your own Raft, written in Rust.
//!
//! Implement the trait [`Raft`], pass your type to [`export!`], build the crate as a `cdylib`, and run
//! `labrun test`.
//!
//! labrun, the test runner, calls one method of your server at a time. The method acts through [`Host`]
//! and returns. Threads, sleeps and locks are neither needed nor allowed.
//!
//! labrun can repeat a test exactly from its random seed, provided that your code is deterministic. So
//! take the time from [`Host::now`] and random numbers from [`Host::random`], and do not iterate over a
//! `HashMap` or a `HashSet`, whose order is random.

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
/// The associated types `Request`, `Reply` and `State` are encoded with bincode, so they cannot use the
/// serde attributes `flatten`, `tag`, `untagged` and `skip_serializing_if`.
pub trait Raft: Sized + Send + 'static {
    /// The type of RPC requests: an enum with one variant for each RPC. Name the variants and their
    /// fields like the RPCs and arguments in Figures 2 and 13 of the Raft paper. labrun, the test
    /// runner, can then understand the messages, and check that they follow the rules of Raft.
    type Request: Serialize + DeserializeOwned;
    /// An enum with one variant for each RPC's reply, named like the request's.
    type Reply: Serialize + DeserializeOwned;
    /// The persistent state that survives a crash, such as the term, the vote and the log. Save it
    /// with [`Host::persist`].
    type State: Serialize + DeserializeOwned;

    /// Creates a server, or restarts one from the state and the snapshot that it last persisted. A new
    /// server gets `None` and an empty snapshot.
    ///
    /// Do not pass this snapshot to [`Host::apply_snapshot`]: after a restart, the service loads the
    /// saved snapshot by itself.
    fn make(host: &mut Host<Self>, saved: Option<Self::State>, snapshot: Bytes) -> Self;

    /// Returns the current term, and whether this server believes that it is the leader.
    fn get_state(&self) -> (u64, bool);

    /// Runs the server's timers: for example, it starts an election or sends heartbeats if they are
    /// due. Returns the time, on the clock of [`Host::now`], at which it should be called next. The
    /// test runner calls it at that time, and also after every other method that takes a [`Host`].
    fn tick(&mut self, host: &mut Host<Self>) -> Duration;

    /// Handles a request from server `from`.
    fn on_request(&mut self, host: &mut Host<Self>, from: usize, request: Self::Request) -> Self::Reply;

    /// Handles the reply of server `from` to an earlier [`Host::send`] of `request`. Replies can
    /// arrive late and in any order.
    fn on_reply(&mut self, host: &mut Host<Self>, from: usize, request: Self::Request, reply: Self::Reply);

    /// Called when a request to server `to`, or its reply, was lost. The call can come seconds after
    /// the request was sent, so resend on a timer instead of waiting for it.
    fn on_failure(&mut self, host: &mut Host<Self>, to: usize, request: Self::Request) {
        let _ = (host, to, request);
    }

    /// Appends a command to the log and returns its index, or `None` if this server is not the leader.
    fn start(&mut self, host: &mut Host<Self>, command: Bytes) -> Option<u64>;

    /// Called when the service has taken a snapshot that covers all entries through `index`. The server
    /// may now discard those entries.
    ///
    /// The server may have installed a newer snapshot from the leader in the meantime. In that case,
    /// ignore the call.
    fn snapshot(&mut self, host: &mut Host<Self>, index: u64, snapshot: Bytes);
}

/// Exports your implementation of [`Raft`] from the shared library, so that labrun, the test runner,
/// can load it. Invoke it once per library, as in `export!(MyRaft);`.
#[macro_export]
macro_rules! export {
    ($raft:ty) => {
        #[unsafe(export_name = "pontoon_lab")]
        static PONTOON_LAB: $crate::abi::Table = $crate::abi::Table::of::<$raft>();
    };
}
