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
    /// Success.
    PontoonOk = 0,
    /// A pointer that must not be NULL is NULL. Nothing changed.
    PontoonErrNull = 1,
    /// The node or store does not exist: it was never created, or it was freed. Nothing changed.
    PontoonErrBadHandle = 2,
    /// pontoon_kill was called on the node. Nothing changed.
    PontoonErrKilled = 3,
    /// A callback called a function on its own node, or pontoon_free. Nothing
    /// changed.
    PontoonErrReentry = 4,
    /// An invariant of Raft was violated, in this call or an earlier one. The node is unusable: free
    /// it. Other nodes are not affected.
    PontoonErrPanic = 5,
    /// The configuration is invalid. No node was created.
    PontoonErrConfig = 6,
    /// A message or the stored state is corrupt or inconsistent. Nothing changed.
    PontoonErrDecode = 7,
    /// The bytes were written by a later version of Pontoon. Nothing changed.
    PontoonErrVersion = 8,
    /// An input exceeds its size limit. Nothing changed.
    PontoonErrTooLarge = 9,
    /// This server is not the leader. Nothing changed.
    PontoonErrNotLeader = 10,
    /// The other server is not in this cluster, or the message is addressed to another server. Nothing
    /// changed.
    PontoonErrUnknownPeer = 11,
    /// An index that cannot be snapshotted, or a batch that is not outstanding.
    /// Nothing changed.
    PontoonErrOutOfRange = 12,
    /// There is nothing to do. Not an error.
    PontoonErrNoWork = 13,
    /// The last batch of work is not done yet, or another thread is draining
    /// the node. Nothing changed.
    PontoonErrWorkOutstanding = 14,
    /// The persist callback failed, or a store could not read or write, in this call or an earlier one.
    /// The node, or every node of the store, is unusable: free it, and create it again from the stored
    /// state.
    PontoonErrStorage = 15,
    /// The struct_size of a struct is wrong. Nothing changed.
    PontoonErrStructSize = 16,
    /// Not possible yet: another operation must finish first. Nothing changed.
    PontoonErrBusy = 17,
    /// The membership does not allow the operation. Nothing changed.
    PontoonErrMembers = 18,
    /// The message refers to a snapshot that is transferred out of band: fetch the snapshot, then call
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
    /// The entry's index. The first entry of a log has index 1.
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

/// A snapshot of the service's state, which replaces the log up to `index`.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonSnapshot {
    /// Last entry that is part of the state; 0 if there is no snapshot.
    pub index: u64,
    /// Term of that entry.
    pub term: u64,
    /// The state, exactly as it was given to pontoon_snapshot.
    pub data: PontoonBytes,
    /// The membership after that entry; empty in the lab profile. Store it with the snapshot, and pass
    /// it back to pontoon_make and pontoon_receive_snapshot. pontoon_snapshot ignores it. The first
    /// byte is 1 if the leader leaves a joint configuration automatically. Each server follows as its
    /// ID (8 bytes, little-endian) and the sum of its PONTOON_SEAT flags (1 byte).
    pub members: PontoonBytes,
}

/// A server's persistent state, or a change of it. pontoon_work returns the change since the last
/// batch, and pontoon_make takes the whole state. Storage keeps either the individual fields or, if
/// that is simpler, the two byte strings whole_state and whole_snapshot.
///
/// To apply a change to the individual fields: replace the term and the vote. If there is a new
/// snapshot, replace the old one and remove the entries up to snapshot.index. If entries_from is not 0,
/// remove every entry from that index on, and append `entries`.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonStored {
    /// sizeof(PontoonStored).
    pub struct_size: usize,
    /// The server's current term.
    pub term: u64,
    /// The server that got this one's vote in that term; 0 if has_vote is 0.
    pub voted_for: u64,
    /// Whether the server has voted in that term. Store it atomically with the term: a server that
    /// loses its vote can vote twice.
    pub has_vote: u32,
    /// 0.
    pub reserved: u32,
    /// The snapshot. In a change, its index is 0 if the stored snapshot is unchanged.
    pub snapshot: PontoonSnapshot,
    /// Index of the first of `entries`. In a change, 0 if the log stays as it is. For
    /// pontoon_make, snapshot.index + 1, or 0 if there are no entries.
    pub entries_from: u64,
    /// Consecutive entries. In a change there may be none: the log ends before
    /// entries_from.
    pub entries: *const PontoonEntry,
    /// Number of entries.
    pub entries_len: usize,
    /// All fields above except the snapshot's data, as one byte string. In a change it is empty unless
    /// PontoonConfig.whole_state is 1. pontoon_make accepts it in place of the individual fields, which
    /// must then be 0.
    pub whole_state: PontoonBytes,
    /// The snapshot's data, also in a change that has no new snapshot. It belongs to
    /// whole_state: store both or neither.
    pub whole_snapshot: PontoonBytes,
    /// The commit index. Storage need not keep it: pontoon_make also accepts 0. If it is kept, the
    /// entries up to it are applied immediately after a restart. Keep it if the membership can change:
    /// a server that restarts after the last change may otherwise wait for votes from removed servers.
    pub commit_index: u64,
}

/// A store's handle. It is never 0, and never used again after pontoon_store_close.
pub type PontoonStore = u64;

/// One node's change, for pontoon_store_save.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonSave {
    /// The node's group in the store: any number that belongs to no other node.
    pub group: u64,
    /// The change from PontoonWork.persist or from the persist callback. NULL if nothing has changed.
    pub change: *const PontoonStored,
}

/// A server's configuration. In the fields from max_inflight to snapshot_chunk_bytes, 0 selects the
/// profile's default.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonConfig {
    /// sizeof(PontoonConfig).
    pub struct_size: usize,
    /// This server's ID.
    pub id: u64,
    /// The IDs of all servers in the cluster, including this one. In the service profile these are the
    /// initial voters, which entries and snapshots change later. A server that joins later passes the
    /// same list as the initial members did. It is empty if the first entry names them.
    pub voters: *const u64,
    /// Number of servers, at most PONTOON_VOTERS_MAX.
    pub voters_len: usize,
    /// Seed of the random election timeouts. Give every server its own: with equal
    /// timeouts no election succeeds.
    pub seed: u64,
    /// PONTOON_PROFILE_LAB or PONTOON_PROFILE_SERVICE.
    pub profile: u32,
    /// Limit of the messages with entries that are in flight to one peer.
    pub max_inflight: u32,
    /// Shortest election timeout.
    pub election_timeout_ms_min: u64,
    /// Election timeouts are shorter than this.
    pub election_timeout_ms_max: u64,
    /// Longest time in which a leader sends nothing to a peer.
    pub heartbeat_interval_ms: u64,
    /// Longest time for which a leader holds back new entries while earlier ones are in flight to the
    /// peer, so that many entries share a message. With UINT64_MAX it holds none back.
    pub coalesce_ms: u64,
    /// Limit of the entries in one message, in bytes, with 32 added for each entry. A single entry that
    /// is larger is still sent. At most PONTOON_COMMAND_BYTES_MAX.
    pub max_append_bytes: usize,
    /// Limit of the snapshot chunk in one message, in bytes. At most PONTOON_COMMAND_BYTES_MAX.
    pub snapshot_chunk_bytes: usize,
    /// Number of events that are kept for pontoon_events. If there are more, the
    /// oldest are lost. 0 records none.
    pub trace_events: usize,
    /// 1: PontoonStored has whole_state and whole_snapshot. The node then keeps a
    /// second copy of its log in memory. 0: they are empty.
    pub whole_state: u32,
    /// 1: the program transfers snapshots out of band. It passes pontoon_snapshot a short reference to
    /// the state, which the leader sends in one message. The receiver's program fetches the state and
    /// then passes that message to pontoon_receive_snapshot. The leader's program calls
    /// pontoon_snapshot_sent.
    pub snapshots_by_reference: u32,
    /// 1: a leader serves reads under a lease, for most of an election timeout, without contacting
    /// other servers. That needs bounded clock drift: no server's clock may run 10% faster than
    /// another's, or pause. Give all servers the same value.
    pub read_lease: u32,
    /// 0.
    pub reserved: u32,
}

/// The node's next deadline and its pending outputs, after a call.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonStep {
    /// sizeof(PontoonStep).
    pub struct_size: usize,
    /// When to call pontoon_tick, unless a later call returns another deadline.
    pub deadline_ms: u64,
    /// The sum of the PONTOON_READY flags that apply.
    pub ready: u32,
    /// 0.
    pub reserved: u32,
}

/// The log position of a proposed command. The command is committed when pontoon_apply returns an entry
/// with this index and this term. If the entry with this index has another term, the command is lost.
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

/// A node's state, from pontoon_get_state.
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
    /// Highest index that pontoon_apply has returned.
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
    /// Size of all stored entries in bytes, with 32 added for each. Use it to decide when to take a
    /// snapshot.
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
    /// Whether the server replied within the shortest election timeout.
    pub is_active: u32,
    /// For a learner: whether it has caught up with the log.
    pub is_caught_up: u32,
    /// 0.
    pub reserved: u32,
}

/// The result of a pontoon_read.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonRead {
    /// The read ID that was passed to pontoon_read.
    pub read: u64,
    /// The service may serve the read once it has applied the log up to this index.
    pub index: u64,
    /// 0 if no leader was found: retry the read.
    pub has_index: u32,
    /// 0.
    pub reserved: u32,
}

/// The results of pontoon_read calls since the last pontoon_reads.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonReads {
    /// sizeof(PontoonReads).
    pub struct_size: usize,
    /// The results, in any order.
    pub reads: *const PontoonRead,
    /// Number of results.
    pub reads_len: usize,
}

/// A message for another server.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonMessage {
    /// The receiver's ID.
    pub to: u64,
    /// The request ID. For a request, pass it to pontoon_undelivered if the message is lost. For a
    /// reply, it is the `ticket` that was passed to pontoon_receive with the request.
    pub ticket: u64,
    /// Whether this is the reply to a request.
    pub is_reply: u32,
    /// The message type: a PONTOON_MESSAGE constant.
    pub kind: u32,
    /// The bytes to pass to pontoon_receive on the receiver.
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

/// The next snapshot or entries to apply. They are committed, and durable on this server.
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
    /// A PONTOON_ROLE constant, or for PONTOON_EVENT_MEMBER a sum of PONTOON_SEAT flags.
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
    /// A hash of a command. Equal commands have equal hashes.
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

/// The decoded fields of a message. Fields that its type does not have are 0.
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
    /// In a request: prevLogIndex, the candidate's last index, or the snapshot's last index. In a reply
    /// to AppendEntries: the last index at which the logs match or, if `ok` is 0, a hint where the
    /// leader should look for it.
    pub index: u64,
    /// The term of that entry, if the message has it.
    pub log_term: u64,
    /// Number of entries.
    pub entries_len: u64,
    /// Term of the last one.
    pub entries_term: u64,
    /// leaderCommit.
    pub commit_index: u64,
    /// In a reply: success, vote granted, or snapshot installed.
    pub ok: u32,
    /// 0.
    pub reserved: u32,
}

/// The callbacks of pontoon_drain. Their pointer arguments are valid only during the callback. A
/// callback must return normally: no longjmp and no C++ exception may leave it.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonCallbacks {
    /// sizeof(PontoonCallbacks).
    pub struct_size: usize,
    /// Makes the change durable atomically, and returns 0. Any other result stops the node with
    /// PONTOON_ERR_STORAGE. Must not be NULL.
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
