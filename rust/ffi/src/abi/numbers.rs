//! The header's constants.

/// Version of this header. It changes when a program that was compiled with an
/// older header would no longer work. New functions, and new fields at the end of
/// a struct, do not change it.
pub const PONTOON_ABI_VERSION: u32 = 3;
/// Longest command that pontoon_start takes, in bytes.
pub const PONTOON_COMMAND_BYTES_MAX: usize = 33554432;
/// Longest message between two servers, in bytes.
pub const PONTOON_MESSAGE_BYTES_MAX: usize = 67108864;
/// Largest number of servers in a cluster.
pub const PONTOON_VOTERS_MAX: usize = 1024;

/// PontoonConfig.profile: for MIT's labs. Every index has a command.
pub const PONTOON_PROFILE_LAB: u32 = 0;
/// PontoonConfig.profile: for services. A new leader appends a no-op entry, so that entries of
/// older terms commit without waiting for a command (section 8 of the Raft paper). The membership
/// can change, elections use PreVote, and a leader without recent contact with a majority steps
/// down (CheckQuorum).
pub const PONTOON_PROFILE_SERVICE: u32 = 1;

/// pontoon_set_delivery: messages may be reordered, and lost without a report. Data without a reply
/// is sent again after about a second per MiB, or later on a link that is known to be slower.
pub const PONTOON_DELIVERY_BEST_EFFORT: u32 = 0;
/// pontoon_set_delivery: messages from one server to another arrive in order, if at all. Data
/// without a reply is sent again when a later request has one.
pub const PONTOON_DELIVERY_ORDERED: u32 = 1;
/// pontoon_set_delivery: every request gets a reply or a call of pontoon_undelivered. Without
/// either, data is sent again after the longest election timeout plus a second per 16 KiB.
pub const PONTOON_DELIVERY_REPORTED: u32 = 2;

/// PontoonStep.ready: call pontoon_work.
pub const PONTOON_READY_WORK: u32 = 1;
/// PontoonStep.ready: call pontoon_apply.
pub const PONTOON_READY_APPLY: u32 = 2;
/// PontoonStep.ready: call pontoon_events.
pub const PONTOON_READY_EVENTS: u32 = 4;
/// PontoonStep.ready: call pontoon_reads.
pub const PONTOON_READY_READS: u32 = 8;
/// PontoonStep.ready: the result of pontoon_get_identity has changed.
pub const PONTOON_READY_IDENTITY: u32 = 16;
/// PontoonStep.ready: call pontoon_early. Set only after pontoon_enable_early.
pub const PONTOON_READY_EARLY: u32 = 32;

/// PontoonState.role: replies to candidates and leaders.
pub const PONTOON_ROLE_FOLLOWER: u32 = 0;
/// PontoonState.role: asks for votes.
pub const PONTOON_ROLE_CANDIDATE: u32 = 1;
/// PontoonState.role: takes commands and replicates them.
pub const PONTOON_ROLE_LEADER: u32 = 2;
/// PontoonState.role: asks whether it would win an election (PreVote).
pub const PONTOON_ROLE_PRE_CANDIDATE: u32 = 3;

/// PontoonEntry.kind: a command for the service.
pub const PONTOON_ENTRY_COMMAND: u32 = 0;
/// PontoonEntry.kind: a no-op. It only occupies an index, and `data` is empty.
pub const PONTOON_ENTRY_NOOP: u32 = 1;
/// PontoonEntry.kind: a membership change. Call pontoon_apply_change after applying it.
///
/// `data` has the transition (1 byte), the number of servers (4 bytes), each server's ID (8 bytes)
/// and new role (1 byte), and then any bytes of the program's own. Integers are little-endian. The
/// role is 0 for removed, 1 for voter and 2 for learner.
///
/// Transition 0 changes a single server in one step, and several through a joint configuration.
/// Transition 1 always uses a joint configuration. Transition 2 does too, and stays in it until the
/// program proposes a change without servers.
pub const PONTOON_ENTRY_CHANGE: u32 = 2;

/// PontoonSnapshot.members: the server is a voter.
pub const PONTOON_SEAT_VOTER: u32 = 1;
/// PontoonSnapshot.members: the server is a voter of the old configuration during a joint
/// configuration, and still counts.
pub const PONTOON_SEAT_OUTGOING: u32 = 2;
/// PontoonSnapshot.members: the server receives the log and has no vote.
pub const PONTOON_SEAT_LEARNER: u32 = 4;
/// PontoonSnapshot.members: the server becomes a learner when the joint configuration ends.
pub const PONTOON_SEAT_DEMOTED: u32 = 8;
/// PontoonSnapshot.members: the server was removed. Its ID must not be used again.
pub const PONTOON_SEAT_REMOVED: u32 = 16;

/// PontoonPeer.mode: the leader is finding out where the logs agree.
pub const PONTOON_PEER_PROBE: u32 = 0;
/// PontoonPeer.mode: the leader sends entries as they come.
pub const PONTOON_PEER_REPLICATE: u32 = 1;
/// PontoonPeer.mode: the leader is sending a snapshot.
pub const PONTOON_PEER_SNAPSHOT: u32 = 2;

/// PontoonEvent.kind: the election timeout expired. `term` is the term before the election.
pub const PONTOON_EVENT_TIMEOUT: u32 = 1;
/// PontoonEvent.kind: the election timer was reset. `peer` is the leader that sent a message, the
/// candidate that got a vote, or this server.
pub const PONTOON_EVENT_TIMER_RESET: u32 = 2;
/// PontoonEvent.kind: the server now has `role` in `term`.
pub const PONTOON_EVENT_ROLE_CHANGE: u32 = 3;
/// PontoonEvent.kind: the server voted for `peer` in `term`. The last entry of
/// `peer` is `index`, of term `log_term`. Candidates vote for themselves.
pub const PONTOON_EVENT_VOTE: u32 = 4;
/// PontoonEvent.kind: entries `index` to `last`, all of term `log_term`, were appended to the log,
/// in `term`. `peer` is the leader that sent them, or this server. `digest` is the hash of the last
/// command.
pub const PONTOON_EVENT_APPEND: u32 = 5;
/// PontoonEvent.kind: entries `index` to `last`, the end of the log, were removed,
/// because `peer` sent other ones in `term`. `log_term` is the term of the first.
pub const PONTOON_EVENT_TRUNCATE: u32 = 6;
/// PontoonEvent.kind: a batch of work is done. What is durable now: `term`, the vote
/// for `peer` (if has_peer), and the log up to `index`, an entry of `log_term`.
pub const PONTOON_EVENT_PERSIST: u32 = 7;
/// PontoonEvent.kind: the commit index moved from `last` to `index`, an entry of `log_term`. A
/// leader (see `role`) counted replicas; a follower learned the index.
pub const PONTOON_EVENT_COMMIT: u32 = 8;
/// PontoonEvent.kind: pontoon_apply returned entry `index`, of term `log_term`, with a command of
/// this `digest`.
pub const PONTOON_EVENT_APPLY: u32 = 9;
/// PontoonEvent.kind: pontoon_snapshot was given the state up to `index`, an entry
/// of `log_term`.
pub const PONTOON_EVENT_SNAPSHOT: u32 = 10;
/// PontoonEvent.kind: a snapshot from `peer` replaced the log up to `index`, an
/// entry of `log_term`.
pub const PONTOON_EVENT_INSTALL: u32 = 11;
/// PontoonEvent.kind: a membership takes effect, from entry `index` or from a snapshot up to there.
/// There is one event for each server: `peer` is the server, and `role` is the sum of its
/// PONTOON_SEAT flags. A node of the service profile also records these events when it starts.
pub const PONTOON_EVENT_MEMBER: u32 = 12;

/// PontoonMessageInfo.kind: new entries, or a heartbeat (section 5.3 of the paper).
pub const PONTOON_MESSAGE_APPEND_ENTRIES: u32 = 1;
/// PontoonMessageInfo.kind: a candidate asks for a vote (section 5.2).
pub const PONTOON_MESSAGE_REQUEST_VOTE: u32 = 2;
/// PontoonMessageInfo.kind: a chunk of a snapshot (section 7).
pub const PONTOON_MESSAGE_INSTALL_SNAPSHOT: u32 = 3;
/// PontoonMessageInfo.kind: the leader asks the transfer target to start an election.
pub const PONTOON_MESSAGE_TIMEOUT_NOW: u32 = 4;
/// PontoonMessageInfo.kind: a server asks its leader for a read index, for pontoon_read.
pub const PONTOON_MESSAGE_READ_INDEX: u32 = 5;
/// PontoonMessageInfo.kind: a server asks whether it would be elected.
pub const PONTOON_MESSAGE_PRE_VOTE: u32 = 6;
