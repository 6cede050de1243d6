//! What a leader does, one job in each file:
//!
//! - `send`: AppendEntries and InstallSnapshot requests (§5.3, §7);
//! - `replies`: the followers' replies, and reports of lost messages;
//! - `commit`: proposals and the commit rule (§5.4.2);
//! - `reads`: linearizable reads (thesis §6.4);
//! - `transfer`: leadership transfer (thesis §3.10);
//! - `step_down`: CheckQuorum (thesis §6.2), and a leader that is removed (§6).

mod commit;
mod reads;
mod replies;
mod send;
mod step_down;
mod transfer;
