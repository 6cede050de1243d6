//! Raft as a pure state machine: inputs in, one batch of work out.
//!
//! Nothing here reads a clock, starts a thread, takes a lock or does I/O. The
//! host calls [`Raft::tick`], [`Raft::receive`] and [`Raft::propose`] with its
//! own time, does the [`Work`] that [`Raft::take_work`] hands out *in the order
//! of its fields* (persist, then send), says [`Raft::work_done`], and lets its
//! state machine take committed entries with [`Raft::next_apply`] when it is
//! free. The same inputs and the same seed give the same outputs, always.
//!
//! To read it, in this order: `message` (the RPCs of Figures 2 and 13), `entry` and
//! `work` (what is stored and what is handed out), `log`, `rules` (what systems get
//! wrong, a function a rule), `raft` (entry points and roles), then under it `election`
//! (§5.2, §5.4.1), `append` (a follower's side of §5.3), `replicate` (a leader's side,
//! and the commit rule of §5.4.2) with `progress` (how far a follower is) and `pace`
//! (when to send to it), and `snapshot` (§7). What services need beyond the labs:
//! `membership` and `members` (§6), `transfer` (thesis §3.10) and `read` (thesis §6.4).
//! `identity` detects lost and foreign storage. `event` is what observers are told.
//!
//! "Figure" and "§" are of *In Search of an Understandable Consensus Algorithm
//! (Extended Version)*; "thesis" is Ongaro's.
#![forbid(unsafe_code)]

/// Identifies a server. Never reused for another server of the same cluster.
pub type NodeId = u64;
/// A term, §5.1. 0 is before the first election.
pub type Term = u64;
/// A position in the log. The first entry has index 1; 0 is "before the log".
pub type Index = u64;

mod bytes;
mod config;
mod digest;
mod entry;
mod event;
mod identity;
mod log;
mod membership;
mod message;
mod pace;
mod progress;
mod raft;
#[cfg_attr(feature = "mutants", path = "../mutants/rules.rs")]
mod rules;
mod work;

#[cfg(feature = "mutants")]
#[path = "../mutants/mutant.rs"]
pub mod mutant;

pub use bytes::Bytes;
pub use config::{Config, ConfigError, Profile};
pub use digest::digest;
pub use entry::{Entry, HardState, Payload, Restored, Snapshot};
pub use event::{Event, command_digest};
pub use identity::{Conflict, Credentials, IdentityStatus, Label};
pub use membership::{Change, Membership, Standing, Transition, seat};
pub use message::*;
pub use raft::{
    NotLeader, PeerMode, PeerStatus, Proposal, Raft, ReadState, ReceiveError, Refused, Role, SnapshotError, Status,
};
pub use work::{Apply, LogDelta, Outgoing, Persist, Work};
