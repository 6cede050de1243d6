//! Raft as a pure state machine: inputs in, one batch of work out.
//!
//! This crate reads no clock, starts no thread, takes no lock and does no I/O. The host calls
//! [`Raft::tick`], [`Raft::receive`] and [`Raft::propose`] with its own time. It does the [`Work`]
//! that [`Raft::take_work`] returns *in the order of its fields*, and then calls [`Raft::work_done`].
//! Its state machine takes committed entries with [`Raft::next_apply`]. The same inputs and the same
//! seed always give the same outputs.
//!
//! Read the modules in this order:
//! 1. `message`, `entry` and `work`: the RPCs, what is stored, and what the host is asked to do;
//! 2. `log`, `membership` and `quorum`: the log, the members, and what a majority is;
//! 3. `leadership`: the state that only a leader has;
//! 4. `raft`: the server, with one file for each job. The commit rule is in `raft/leader/commit.rs`;
//! 5. `raft/identity`, which detects lost and foreign storage, and `event`, for observers.
//!
//! "Rule 22" refers to the list in `docs/rules.md`.
//!
//! "Figure" and "§" refer to *In Search of an Understandable Consensus Algorithm (Extended
//! Version)*; "thesis" is Ongaro's dissertation.
#![forbid(unsafe_code)]

/// Identifies a server. Never reused for another server of the same cluster.
pub type NodeId = u64;
/// A Raft term number (§5.1). It is 0 before the first election.
pub type Term = u64;
/// A position in the log. The first entry has index 1; 0 is "before the log".
pub type Index = u64;

mod bytes;
mod config;
mod digest;
mod entry;
mod event;
mod membership;
mod message;
mod role;
mod work;

// The feature `mutants` compiles copies of these modules, with deliberate bugs (see `build.rs`).
#[cfg(not(feature = "mutants"))]
mod leadership;
#[cfg(not(feature = "mutants"))]
mod log;
#[cfg(not(feature = "mutants"))]
mod quorum;
#[cfg(not(feature = "mutants"))]
mod raft;
#[cfg(feature = "mutants")]
include!(concat!(env!("OUT_DIR"), "/modules.rs"));

#[cfg(feature = "mutants")]
#[path = "../mutants/mutant.rs"]
pub mod mutant;

pub use bytes::Bytes;
pub use config::{Config, ConfigError, Profile};
pub use digest::digest;
pub use entry::{Entry, HardState, Payload, Restored, Snapshot};
pub use event::{Event, command_digest};
pub use leadership::Delivery;
pub use membership::{Change, Membership, Standing, Transition, seat};
pub use message::*;
pub use raft::{
    Conflict, Credentials, IdentityStatus, Label, NotLeader, PeerMode, PeerStatus, Probed, Proposal, Raft, ReadState,
    ReceiveError, Refused, SnapshotError, Status,
};
pub use role::Role;
pub use work::{Apply, LogDelta, Outgoing, Persist, Work};
