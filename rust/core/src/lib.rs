//! The Raft algorithm without I/O. This crate reads no clock, starts no thread and takes no lock, so
//! the same inputs and the same random seed always give the same outputs.
//!
//! The application, which comments also call the host, drives a [`Raft`] in a loop:
//! 1. It passes in the time, messages and commands with [`Raft::tick`], [`Raft::receive`] and
//!    [`Raft::propose`].
//! 2. It calls [`Raft::take_work`] to get a [`Work`]: messages to send and state to store. It processes
//!    the fields of the `Work` *in order*, and then calls [`Raft::work_done`].
//! 3. It takes committed entries from [`Raft::next_apply`], and applies them to its state machine.
//!
//! Read the modules in this order:
//! 1. `message`, `entry` and `work`: the RPCs, what is stored, and what the host is asked to do;
//! 2. `log`, `membership` and `quorum`: the log, the members, and what a majority is;
//! 3. `leadership`: the state that only a leader has;
//! 4. `raft`: the server, with one file for each job. The commit rule is in `raft/leader/commit.rs`;
//! 5. `raft/identity`: detection of lost disks and of servers from other clusters;
//! 6. `event`: trace events for debugging.
//!
//! In comments, a rule number such as "rule 22" refers to the list in `docs/rules.md`. "Figure" and "§"
//! refer to *In Search of an Understandable Consensus Algorithm (Extended Version)*, and "thesis" to
//! Ongaro's dissertation.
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
