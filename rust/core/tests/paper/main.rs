//! The paper, sentence by sentence: each test shows one rule and names where it
//! stands. "§" and "Figure" are of *In Search of an Understandable Consensus
//! Algorithm (Extended Version)*; a "rule" is one of those that real systems
//! broke, kept here so that it stays kept.

#[path = "../kit/mod.rs"]
mod kit;

mod admission;
mod append_entries;
mod backlog;
mod by_reference;
mod cache;
mod early;
mod elections;
mod events;
mod failover;
mod first_election;
mod flow;
mod handover;
mod identity;
mod install_snapshot;
mod joint;
mod labels;
mod leaders;
mod learners;
mod leases;
mod log_tail;
mod long_lines;
mod lost_data;
mod malformed;
mod member_bytes;
mod members;
mod mistakes;
mod new_voters;
mod persistence;
mod pipeline;
mod prevote;
mod probe;
mod reads;
mod recovery;
mod removal;
mod replace_disk;
mod replication;
mod request_vote;
mod restored;
mod server_limit;
mod servers;
mod snapshots;
mod state;
mod stored_snapshot;
mod transfer;
mod transitions;
mod traps;
mod undecided_changes;
mod upgrade;
mod volatile;
mod wipes;
