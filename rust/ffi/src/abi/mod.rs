//! The types that cross the boundary, as C sees them. Their documentation is
//! the header's.

mod early;
mod identity;
mod numbers;

use libc::{c_int, c_void};
use pontoon_core::Role;

pub use {early::*, identity::*, numbers::*};

/// The result of a call. 0 is success.
#[repr(i32)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(clippy::enum_variant_names, reason = "the header's names begin with PONTOON_")]
pub enum PontoonStatus {
    /// Done.
    PontoonOk = 0,
    /// A pointer that must not be NULL is NULL. Nothing changed.
    PontoonErrNull = 1,
    /// There is no such node or store: it was never made, or it was freed. Nothing
    /// changed.
    PontoonErrBadHandle = 2,
    /// pontoon_kill was called on the node. Nothing changed.
    PontoonErrKilled = 3,
    /// A callback called a function on its own node, or pontoon_free. Nothing
    /// changed.
    PontoonErrReentry = 4,
    /// A rule of Raft was broken, in this call or an earlier one. The node is of no
    /// further use: free it. Other nodes are not affected.
    PontoonErrPanic = 5,
    /// The configuration contradicts itself. No node was made.
    PontoonErrConfig = 6,
    /// A message or what was stored is damaged, or contradicts itself. Nothing
    /// changed.
    PontoonErrDecode = 7,
    /// The bytes were written by a later version of Pontoon. Nothing changed.
    PontoonErrVersion = 8,
    /// Longer than the limit. Nothing changed.
    PontoonErrTooLarge = 9,
    /// This server is not the leader. Nothing changed.
    PontoonErrNotLeader = 10,
    /// That server is not in this cluster, or the message is not for this one.
    /// Nothing changed.
    PontoonErrUnknownPeer = 11,
    /// An index that cannot be snapshotted, or a batch that is not outstanding.
    /// Nothing changed.
    PontoonErrOutOfRange = 12,
    /// There is nothing to do. Not an error.
    PontoonErrNoWork = 13,
    /// The last batch of work is not done yet, or another thread is draining
    /// the node. Nothing changed.
    PontoonErrWorkOutstanding = 14,
    /// The persist callback failed, or a store could not read or write, in this call or
    /// an earlier one. The node, or all nodes of the store, are of no further use: free
    /// them, and make them again from what is stored.
    PontoonErrStorage = 15,
    /// The struct_size of a struct is wrong. Nothing changed.
    PontoonErrStructSize = 16,
    /// Not possible yet: something else has to end first. Nothing changed.
    PontoonErrBusy = 17,
    /// The membership does not allow it. Nothing changed.
    PontoonErrMembers = 18,
    /// The message brings a snapshot by reference: fetch its state, then call
    /// pontoon_receive_snapshot. Nothing changed.
    PontoonErrSnapshot = 19,
}

/// A node's handle. It is never 0, and never used again after pontoon_free.
pub type PontoonNode = u64;

/// A byte string. `data` may be NULL if `len` is 0.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonBytes {
    /// The first byte.
    pub data: *const u8,
    /// Number of bytes.
    pub len: usize,
}

/// One entry of the log.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEntry {
    /// Its place in the log. The first entry of a log has index 1.
    pub index: u64,
    /// The term in which a leader appended it.
    pub term: u64,
    /// PONTOON_ENTRY_COMMAND, _NOOP or _CHANGE.
    pub kind: u32,
    /// 0.
    pub reserved: u32,
    /// The command or the change, exactly as it was given to pontoon_start or
    /// pontoon_start_change.
    pub data: PontoonBytes,
}

/// The service's state, in place of the entries that led to it.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonSnapshot {
    /// Last entry that is part of the state; 0 if there is no snapshot.
    pub index: u64,
    /// Term of that entry.
    pub term: u64,
    /// The state, exactly as it was given to pontoon_snapshot.
    pub data: PontoonBytes,
    /// The membership after that entry, to be stored with the snapshot; empty in the lab
    /// profile. It is: one byte, 1 if the leader ends a joint configuration by itself; and
    /// for each server its number, in 8 bytes, little-endian, and one byte, a sum of
    /// PONTOON_SEAT numbers. pontoon_snapshot ignores it; to pontoon_make and
    /// pontoon_receive_snapshot it is given back.
    pub members: PontoonBytes,
}

/// What a server must find again after a crash. pontoon_work hands out what has
/// changed since the last batch. pontoon_make is given all of it. Storage keeps
/// either the plain fields or, if that is simpler, the two byte strings at the end.
///
/// Storage that keeps the plain fields does this with a change: it replaces the term
/// and the vote; if there is a new snapshot, it replaces the old one, and removes
/// entries up to snapshot.index; if entries_from is not 0, it removes every entry from
/// that index on, and appends `entries`.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonStored {
    /// sizeof(PontoonStored).
    pub struct_size: usize,
    /// The server's current term.
    pub term: u64,
    /// The server that got this one's vote in that term; 0 if has_vote is 0.
    pub voted_for: u64,
    /// Whether there is such a vote. Store it together with the term: a term
    /// without its vote can vote twice.
    pub has_vote: u32,
    /// 0.
    pub reserved: u32,
    /// The snapshot. In a change, its index is 0 if the stored one stays.
    pub snapshot: PontoonSnapshot,
    /// Index of the first of `entries`. In a change, 0 if the log stays as it is. For
    /// pontoon_make, snapshot.index + 1, or 0 if there are no entries.
    pub entries_from: u64,
    /// Consecutive entries. In a change there may be none: the log ends before
    /// entries_from.
    pub entries: *const PontoonEntry,
    /// Number of entries.
    pub entries_len: usize,
    /// Everything above but the snapshot's data, as one byte string. Empty in a
    /// change, unless PontoonConfig.whole_state is 1. pontoon_make takes it in place
    /// of the plain fields, which are 0 then.
    pub whole_state: PontoonBytes,
    /// The snapshot's data, also in a change that has no new snapshot. It belongs to
    /// whole_state: store both or neither.
    pub whole_snapshot: PontoonBytes,
    /// The commit index. Storage need not keep it: pontoon_make also takes 0. With it,
    /// entries up to there are applied at once after a restart. Where members change,
    /// storage should keep it: a server that restarts after the last change may otherwise
    /// wait for votes of servers that have left.
    pub commit_index: u64,
}

/// A store's handle. It is never 0, and never used again after pontoon_store_close.
pub type PontoonStore = u64;

/// What pontoon_store_save makes durable for one node.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonSave {
    /// The node's group in the store: any number that belongs to no other node.
    pub group: u64,
    /// What has changed, as PontoonWork.persist or the persist callback has it. NULL:
    /// nothing.
    pub change: *const PontoonStored,
}

/// How a server is set up. In the fields from max_inflight to snapshot_chunk_bytes,
/// 0 stands for the profile's default.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonConfig {
    /// sizeof(PontoonConfig).
    pub struct_size: usize,
    /// This server's number.
    pub id: u64,
    /// The numbers of all servers in the cluster, this one included. In the service
    /// profile these are the first voters: entries and snapshots change them. A server that
    /// joins later gives what the first ones gave: none if the first entry names them.
    pub voters: *const u64,
    /// Number of servers, at most PONTOON_VOTERS_MAX.
    pub voters_len: usize,
    /// Seed of the random election timeouts. Give every server its own: with equal
    /// timeouts no election succeeds.
    pub seed: u64,
    /// PONTOON_PROFILE_LAB or PONTOON_PROFILE_SERVICE.
    pub profile: u32,
    /// Messages with entries that one peer may leave unanswered before the leader
    /// stops sending more.
    pub max_inflight: u32,
    /// Shortest election timeout.
    pub election_timeout_ms_min: u64,
    /// Election timeouts are shorter than this.
    pub election_timeout_ms_max: u64,
    /// Longest time in which a leader sends nothing to a peer.
    pub heartbeat_interval_ms: u64,
    /// Longest time for which a leader holds back new entries while a peer has not
    /// answered the last ones, so that many entries share a message. UINT64_MAX: none are
    /// held back.
    pub coalesce_ms: u64,
    /// Most bytes of entries in one message, with 32 added for each entry. A larger
    /// single entry is sent all the same. At most PONTOON_COMMAND_BYTES_MAX.
    pub max_append_bytes: usize,
    /// Most bytes of a snapshot in one message. At most PONTOON_COMMAND_BYTES_MAX.
    pub snapshot_chunk_bytes: usize,
    /// Number of events that are kept for pontoon_events. If there are more, the
    /// oldest are lost. 0 records none.
    pub trace_events: usize,
    /// 1: PontoonStored has whole_state and whole_snapshot. The node then keeps a
    /// second copy of its log in memory. 0: they are empty.
    pub whole_state: u32,
    /// 1: the program carries snapshots. What pontoon_snapshot is given is then a
    /// reference to the state, of a few bytes, which goes to the other server in one
    /// message; the program brings the state there before it gives that message to
    /// pontoon_receive_snapshot, and calls pontoon_snapshot_sent.
    pub snapshots_by_reference: u32,
    /// 1: a leader answers reads for most of an election timeout without asking anybody.
    /// That relies on clocks: no server's may run a tenth faster than another's, or
    /// stand still. Give all servers the same value.
    pub read_lease: u32,
    /// 0.
    pub reserved: u32,
}

/// What the node waits for after a call.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonStep {
    /// sizeof(PontoonStep).
    pub struct_size: usize,
    /// When to call pontoon_tick, unless a later call says something else.
    pub deadline_ms: u64,
    /// A sum of PONTOON_READY numbers.
    pub ready: u32,
    /// 0.
    pub reserved: u32,
}

/// Where a command stands in the log. It is committed when pontoon_apply hands out
/// an entry with this index and this term. If the entry with this index has another
/// term, the command is lost.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonStarted {
    /// sizeof(PontoonStarted).
    pub struct_size: usize,
    /// Index of the new entry.
    pub index: u64,
    /// Its term.
    pub term: u64,
}

/// A node, seen from outside.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonState {
    /// sizeof(PontoonState).
    pub struct_size: usize,
    /// This server.
    pub id: u64,
    /// Its current term.
    pub term: u64,
    /// PONTOON_ROLE_FOLLOWER, _PRE_CANDIDATE, _CANDIDATE or _LEADER.
    pub role: u32,
    /// Whether the leader of this term is known.
    pub has_leader: u32,
    /// That leader; 0 if has_leader is 0.
    pub leader: u64,
    /// Highest index that is known to be committed.
    pub commit_index: u64,
    /// Highest index that pontoon_apply has handed out.
    pub delivered_index: u64,
    /// Highest index that is durable on this server.
    pub stable_index: u64,
    /// Last index of the log.
    pub last_index: u64,
    /// Term of that entry.
    pub last_term: u64,
    /// Last index in the snapshot; 0 without one.
    pub snapshot_index: u64,
    /// Term of that entry.
    pub snapshot_term: u64,
    /// Bytes of all entries that are stored, with 32 added for each. Tells when it is
    /// time for a snapshot.
    pub log_bytes: u64,
}

/// What a leader knows of another server.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonPeer {
    /// The server.
    pub id: u64,
    /// Highest index that is known to be durable there.
    pub match_index: u64,
    /// Index of the next entry to send, after the snapshot if that is being sent.
    pub next_index: u64,
    /// PONTOON_PEER_PROBE, _REPLICATE or _SNAPSHOT.
    pub mode: u32,
    /// Whether it answered within the shortest election timeout.
    pub is_active: u32,
    /// Of a learner: whether it keeps up with the log.
    pub is_caught_up: u32,
    /// 0.
    pub reserved: u32,
}

/// The answer to a pontoon_read.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonRead {
    /// The read's number.
    pub read: u64,
    /// The service may answer once it has applied the log up to here.
    pub index: u64,
    /// 0 if no leader was found: ask again.
    pub has_index: u32,
    /// 0.
    pub reserved: u32,
}

/// The answers to all pontoon_read calls since the last pontoon_reads.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonReads {
    /// sizeof(PontoonReads).
    pub struct_size: usize,
    /// In any order.
    pub reads: *const PontoonRead,
    /// Number of answers.
    pub reads_len: usize,
}

/// A message for another server.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonMessage {
    /// The server that it is for.
    pub to: u64,
    /// Of a request: its number, for pontoon_undelivered. Of a reply: the ticket that
    /// pontoon_receive was given with the request.
    pub ticket: u64,
    /// Whether this is the reply to a request.
    pub is_reply: u32,
    /// What it is about: a PONTOON_MESSAGE number.
    pub kind: u32,
    /// What pontoon_receive is to be given there.
    pub data: PontoonBytes,
}

/// One batch of work. Do it in the order of the fields: send `early`, make `persist`
/// durable, send `messages`, call pontoon_work_done.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonWork {
    /// sizeof(PontoonWork).
    pub struct_size: usize,
    /// The batch's number, for pontoon_work_done.
    pub sequence: u64,
    /// A leader's requests. They may leave before `persist` is durable (Raft thesis,
    /// section 10.2.1).
    pub early: *const PontoonMessage,
    /// Number of early messages.
    pub early_len: usize,
    /// What has changed and must be durable, all of it or nothing, before any of
    /// `messages` leaves. NULL if nothing has changed.
    pub persist: *const PontoonStored,
    /// All other messages.
    pub messages: *const PontoonMessage,
    /// Number of messages.
    pub messages_len: usize,
}

/// What the service is to do next. All of it is committed, and durable here.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonApply {
    /// sizeof(PontoonApply).
    pub struct_size: usize,
    /// If its index is not 0, the service's whole state is replaced by it, and there
    /// are no entries.
    pub snapshot: PontoonSnapshot,
    /// Consecutive entries, to be applied in order.
    pub entries: *const PontoonEntry,
    /// Number of entries.
    pub entries_len: usize,
}

/// Something that happened inside a node. Each PONTOON_EVENT says which fields it
/// has; the others are 0.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEvent {
    /// PONTOON_EVENT_TIMEOUT, _TIMER_RESET and so on.
    pub kind: u32,
    /// A PONTOON_ROLE number, or seats.
    pub role: u32,
    /// Whether there is a `peer`.
    pub has_peer: u32,
    /// 0.
    pub reserved: u32,
    /// A server; 0 if has_peer is 0.
    pub peer: u64,
    /// A term.
    pub term: u64,
    /// An index.
    pub index: u64,
    /// The term of an entry.
    pub log_term: u64,
    /// A second index.
    pub last: u64,
    /// A hash of a command: equal commands have the same.
    pub digest: u64,
}

/// What happened inside a node since the last pontoon_events.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEvents {
    /// sizeof(PontoonEvents).
    pub struct_size: usize,
    /// The oldest first.
    pub events: *const PontoonEvent,
    /// Number of events.
    pub events_len: usize,
    /// Number of events before these that were lost, because there were more than
    /// PontoonConfig.trace_events.
    pub lost: u64,
}

/// What a message says. Fields that a kind of message does not have are 0.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonMessageInfo {
    /// sizeof(PontoonMessageInfo).
    pub struct_size: usize,
    /// The server that sends it.
    pub from: u64,
    /// The server that it is for.
    pub to: u64,
    /// A PONTOON_MESSAGE number.
    pub kind: u32,
    /// Whether it is the reply to a request of that kind.
    pub is_reply: u32,
    /// The sender's term.
    pub term: u64,
    /// Of a request: prevLogIndex, the candidate's last entry, or the snapshot's last
    /// entry. Of a reply to AppendEntries: the last entry that both logs have, or, if
    /// `ok` is 0, where the leader should look for it.
    pub index: u64,
    /// The term of that entry, if the message says it.
    pub log_term: u64,
    /// Number of entries.
    pub entries_len: u64,
    /// Term of the last one.
    pub entries_term: u64,
    /// leaderCommit.
    pub commit_index: u64,
    /// Of a reply: success, vote granted, or snapshot installed.
    pub ok: u32,
    /// 0.
    pub reserved: u32,
}

/// What pontoon_drain calls. All pointers are valid during the callback only. A
/// callback must return: no longjmp and no C++ exception may leave it.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonCallbacks {
    /// sizeof(PontoonCallbacks).
    pub struct_size: usize,
    /// Makes the change durable, all of it or nothing, and returns 0. Any other
    /// result ends the node with PONTOON_ERR_STORAGE. Must not be NULL.
    pub persist: Option<unsafe extern "C" fn(context: *mut c_void, change: *const PontoonStored) -> c_int>,
    /// Sends a message. The network may lose it. Must not be NULL.
    pub send: Option<unsafe extern "C" fn(context: *mut c_void, message: *const PontoonMessage)>,
    /// Gives entries or a snapshot to the service. If NULL, they wait for
    /// pontoon_apply, which any thread may call.
    pub apply: Option<unsafe extern "C" fn(context: *mut c_void, apply: *const PontoonApply)>,
}

/// PontoonState.role and PontoonEvent.role.
pub(crate) fn number_of(role: Role) -> u32 {
    match role {
        Role::Follower => PONTOON_ROLE_FOLLOWER,
        Role::PreCandidate => PONTOON_ROLE_PRE_CANDIDATE,
        Role::Candidate => PONTOON_ROLE_CANDIDATE,
        Role::Leader => PONTOON_ROLE_LEADER,
    }
}
