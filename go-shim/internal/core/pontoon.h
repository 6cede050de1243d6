/*
 * Pontoon: a Raft server as a library.
 *
 * A node is one server of a cluster. It has no threads, clock, files or network. Your
 * program passes it the time, messages and commands, and does the writes and sends that it
 * returns. A store keeps the persistent state of nodes on disk.
 *
 * EXAMPLE. A cluster of one server, which stores nothing and prints what is committed:
 *
 *   #include <stdio.h>
 *   #include "pontoon.h"
 *
 *   static int persist(void *context, const PontoonStored *change) {
 *       (void)context, (void)change;
 *       return 0;
 *   }
 *   static void send(void *context, const PontoonMessage *message) { (void)context, (void)message; }
 *   static void apply(void *context, const PontoonApply *apply) {
 *       (void)context;
 *       printf("%.*s\n", (int)apply->entries[0].data.len, (const char *)apply->entries[0].data.data);
 *   }
 *
 *   int main(void) {
 *       uint64_t voters[] = {1};
 *       PontoonCallbacks callbacks = {sizeof callbacks, persist, send, apply};
 *       PontoonStep step = {sizeof step, 0, 0, 0};
 *       PontoonConfig config = {0};
 *       PontoonNode node;
 *       config.struct_size = sizeof config;
 *       config.id = 1;
 *       config.voters = voters;
 *       config.voters_len = 1;
 *       if (pontoon_make(&config, NULL, 0, &node, NULL, 0) != PONTOON_OK) return 1;
 *       if (pontoon_tick(node, 0, &step) != PONTOON_OK) return 1;
 *       if (pontoon_tick(node, step.deadline_ms, &step) != PONTOON_OK) return 1;
 *       if (pontoon_drain(node, 0, &callbacks, NULL, &step) != PONTOON_OK) return 1;
 *       if (pontoon_start(node, 0, (const uint8_t *)"hello", 5, NULL, &step) != PONTOON_OK) return 1;
 *       if (pontoon_drain(node, 0, &callbacks, NULL, &step) != PONTOON_OK) return 1;
 *       return pontoon_free(node);
 *   }
 *
 * FUNCTIONS, in the order in which a program needs them:
 *
 *   pontoon_make       creates a node, from its stored state after a restart
 *   pontoon_tick       advances its clock, when step.deadline_ms is reached
 *   pontoon_receive    gives it a message from another server
 *   pontoon_start      proposes a command on the leader
 *   pontoon_snapshot   gives it the service's state, so that the log stays short
 *   pontoon_drain      does all its work by callbacks: store, send, apply
 *   pontoon_get_state  returns its term, its leader and its log positions
 *   pontoon_kill       stops it, from any thread
 *   pontoon_free       frees it
 *
 * In place of pontoon_drain, a program without callbacks calls
 *
 *   pontoon_work       returns the next batch to store and send
 *   pontoon_work_done  reports that the batch is done
 *   pontoon_apply      returns the next entries to apply
 *
 * MORE FUNCTIONS, not needed by every program:
 *
 *   pontoon_last_error, pontoon_status_text   why a call failed
 *   pontoon_events, pontoon_describe          trace a node's events, and decode a message
 *   pontoon_undelivered                       report a lost message, to avoid a timeout
 *   pontoon_enable_early, pontoon_early       replicate while the leader's own write is outstanding
 *   pontoon_start_change, pontoon_apply_change, pontoon_get_members
 *                                             add, remove and promote servers
 *   pontoon_read, pontoon_reads               linearizable reads without a log entry
 *   pontoon_transfer, pontoon_forget_leader   move leadership to another server
 *   pontoon_make_with_identity, pontoon_get_identity
 *                                             detect lost, swapped and foreign storage
 *   pontoon_recover                           start again from one surviving storage
 *   pontoon_get_peers                         each follower's replication progress
 *   pontoon_snapshot_reference, pontoon_receive_snapshot, pontoon_snapshot_sent
 *                                             transfer snapshots out of band
 *   pontoon_set_log_tail                      keep some entries behind a snapshot
 *   pontoon_set_max_inflight_bytes            limit the entries in flight to a follower
 *   pontoon_set_delivery                      declare what the transport guarantees
 *   pontoon_set_members                       replace the membership without a log entry
 *   pontoon_store_open, pontoon_store_load, pontoon_store_save, pontoon_store_drop,
 *   pontoon_store_close                       a durable log on disk, for any number of nodes
 *   pontoon_store_check                       verify a store and summarize its content
 *   pontoon_store_open_read_only              read a store without changing or migrating it
 *   pontoon_abi_version                       compare it with PONTOON_ABI_VERSION
 *
 * RULES for all of them:
 *
 * STATUS. Functions that can fail return a PontoonStatus; 0 is success. A call that
 * fails changes nothing, unless its status says so. "Errors" below lists the statuses
 * of a function, without PONTOON_ERR_. The common errors are BAD_HANDLE, REENTRY, KILLED,
 * PANIC and STORAGE. They are checked first, in this order. If an invariant of Raft is
 * violated, that node stops with PANIC. Other nodes and the process keep running.
 *
 * ARGUMENTS. The library copies what it is given. It writes outputs on success only.
 * PontoonStep may always be NULL, other pointers only where that is documented. A pointer
 * to bytes may be NULL if their length is 0.
 *
 * STRUCTS with struct_size: set it to sizeof, and all other fields of an input that you
 * do not use to 0. Later versions may add fields at the end.
 *
 * MEMORY. Pointers in outputs point into the node's memory. Do not free them. Each
 * function says how long they are valid.
 *
 * THREADS. Any thread may call any function. Calls on one node wait for each other; calls
 * on different nodes do not. During a callback no lock is held.
 *
 * TIME. now_ms is your monotonic clock in milliseconds, the same for all calls on a node.
 * A time earlier than the previous call's is treated as equal to it.
 *
 * LINK with libpontoon.so, or with libpontoon.a -lpthread -ldl -lm. The header is tested as
 * C99, C11, C17 and C++17.
 */


#ifndef PONTOON_H
#define PONTOON_H

/* Generated by cbindgen from rust/ffi. Do not edit: change it there and run `make header`. */

#include <stddef.h>
#include <stdint.h>

#if defined(__GNUC__)
#define PONTOON_MUST_USE __attribute__((warn_unused_result))
#else
#define PONTOON_MUST_USE
#endif


// Version of this header. It changes when a program that was compiled with an
// older header would no longer work. New functions, and new fields at the end of
// a struct, do not change it.
#define PONTOON_ABI_VERSION 3

// Longest command that pontoon_start takes, in bytes.
#define PONTOON_COMMAND_BYTES_MAX 33554432

// Longest message between two servers, in bytes.
#define PONTOON_MESSAGE_BYTES_MAX 67108864

// Largest number of servers in a cluster.
#define PONTOON_VOTERS_MAX 1024

// PontoonConfig.profile: basic Raft, for the tests of MIT's 6.824 labs. Every log entry is a
// command: a new leader appends no no-op entry, and the membership is fixed.
#define PONTOON_PROFILE_LAB 0

// PontoonConfig.profile: for services. A new leader appends a no-op entry, so that entries of
// older terms commit without waiting for a command (section 8 of the Raft paper). The membership
// can change, elections use PreVote, and a leader without recent contact with a majority steps
// down (CheckQuorum).
#define PONTOON_PROFILE_SERVICE 1

// An argument of pontoon_set_delivery: the transport may reorder messages, and lose them without
// reporting it. The leader resends unacknowledged data after about a second per MiB, or later on a
// link that it knows to be slower.
#define PONTOON_DELIVERY_BEST_EFFORT 0

// An argument of pontoon_set_delivery: requests and replies from one server to another arrive in
// order, if at all. The leader resends unacknowledged data once it has a reply to a later request.
#define PONTOON_DELIVERY_ORDERED 1

// An argument of pontoon_set_delivery: for every request, the transport either delivers a reply or
// calls pontoon_undelivered. If neither happens, the leader resends the data after the longest
// election timeout plus a second per 16 KiB of the oldest request.
#define PONTOON_DELIVERY_REPORTED 2

// A flag in PontoonStep.ready: there is state to store or messages to send. Call pontoon_work.
#define PONTOON_READY_WORK 1

// A flag in PontoonStep.ready: there are committed entries or a snapshot to apply. Call
// pontoon_apply.
#define PONTOON_READY_APPLY 2

// A flag in PontoonStep.ready: the node has recorded trace events. Call pontoon_events.
#define PONTOON_READY_EVENTS 4

// A flag in PontoonStep.ready: a pontoon_read request has its result. Call pontoon_reads.
#define PONTOON_READY_READS 8

// A flag in PontoonStep.ready: the result of pontoon_get_identity has changed.
#define PONTOON_READY_IDENTITY 16

// A flag in PontoonStep.ready: the leader has requests that can be sent while its own disk write
// is in progress. Call pontoon_early. The flag is set only after pontoon_enable_early.
#define PONTOON_READY_EARLY 32

// PontoonState.role: the server is a follower.
#define PONTOON_ROLE_FOLLOWER 0

// PontoonState.role: the server is a candidate, and is requesting votes.
#define PONTOON_ROLE_CANDIDATE 1

// PontoonState.role: the server is the leader, which accepts commands and replicates them.
#define PONTOON_ROLE_LEADER 2

// PontoonState.role: the server is asking whether it would win an election, before it increments
// its term (PreVote).
#define PONTOON_ROLE_PRE_CANDIDATE 3

// PontoonEntry.kind: a command for the state machine.
#define PONTOON_ENTRY_COMMAND 0

// PontoonEntry.kind: a no-op. It only occupies an index, and `data` is empty.
#define PONTOON_ENTRY_NOOP 1

// PontoonEntry.kind: a membership change. Call pontoon_apply_change after applying it.
//
// `data` contains the transition mode (1 byte), the number of affected servers (4 bytes), each
// such server's ID (8 bytes) and new role (1 byte), and then any bytes that the application adds.
// Integers are little-endian. The role is 0 for removed, 1 for voter and 2 for learner.
//
// Mode 0 changes a single server directly, and uses joint consensus for several. Mode 1 always
// uses joint consensus. Mode 2 does too, and the cluster stays in the joint configuration until
// the application proposes a change that lists no servers.
#define PONTOON_ENTRY_CHANGE 2

// A membership flag in PontoonSnapshot.members: the server is a voter.
#define PONTOON_SEAT_VOTER 1

// A membership flag in PontoonSnapshot.members: during joint consensus, the server is a voter of
// the old configuration (C_old).
#define PONTOON_SEAT_OUTGOING 2

// A membership flag in PontoonSnapshot.members: the server receives the log and has no vote.
#define PONTOON_SEAT_LEARNER 4

// A membership flag in PontoonSnapshot.members: the server becomes a learner when the joint
// configuration ends.
#define PONTOON_SEAT_DEMOTED 8

// A membership flag in PontoonSnapshot.members: the server was removed. Its ID must not be used
// again.
#define PONTOON_SEAT_REMOVED 16

// PontoonPeer.mode: the leader is searching for the last index at which the follower's log matches
// its own.
#define PONTOON_PEER_PROBE 0

// PontoonPeer.mode: the logs match, and the leader may send new entries without waiting for each
// reply.
#define PONTOON_PEER_REPLICATE 1

// PontoonPeer.mode: the leader is sending a snapshot.
#define PONTOON_PEER_SNAPSHOT 2

// PontoonEvent.kind: the election timeout expired. `term` is the term before the election.
#define PONTOON_EVENT_TIMEOUT 1

// PontoonEvent.kind: the election timer was reset. `peer` is the leader that sent a message, the
// candidate that got a vote, or this server.
#define PONTOON_EVENT_TIMER_RESET 2

// PontoonEvent.kind: the server now has `role` in `term`.
#define PONTOON_EVENT_ROLE_CHANGE 3

// PontoonEvent.kind: the server voted for candidate `peer` in `term`. `index` and `log_term`
// describe the candidate's last log entry. A candidate's vote for itself is recorded too.
#define PONTOON_EVENT_VOTE 4

// PontoonEvent.kind: entries `index` to `last`, all of term `log_term`, were appended to the log.
// `term` is this server's current term, and `peer` is the leader, which may be this server.
// `digest` is the hash of the last command.
#define PONTOON_EVENT_APPEND 5

// PontoonEvent.kind: entries `index` to `last` were removed from the end of the log, because they
// conflict with what leader `peer` sent in `term`. `log_term` is the term of the first removed
// entry.
#define PONTOON_EVENT_TRUNCATE 6

// PontoonEvent.kind: a write to stable storage has finished. Storage now holds `term`, the vote
// for `peer` (if has_peer is set), and the log up to entry `index`, whose term is `log_term`.
#define PONTOON_EVENT_PERSIST 7

// PontoonEvent.kind: the commit index advanced from `last` to `index`. `log_term` is the term of
// the entry at `index`, and `role` is this server's role.
#define PONTOON_EVENT_COMMIT 8

// PontoonEvent.kind: pontoon_apply returned entry `index`, whose term is `log_term`. `digest` is
// the hash of its command.
#define PONTOON_EVENT_APPLY 9

// PontoonEvent.kind: the application took a snapshot with pontoon_snapshot. `index` and `log_term`
// describe the last entry that it includes.
#define PONTOON_EVENT_SNAPSHOT 10

// PontoonEvent.kind: the server installed a snapshot from leader `peer`. `index` and `log_term`
// describe the last entry that it includes.
#define PONTOON_EVENT_INSTALL 11

// PontoonEvent.kind: a new membership took effect. There is one event for each server in it:
// `peer` is the server, and `role` is the sum of its PONTOON_SEAT flags. `index` is the entry that
// changed the membership, or the last entry of the snapshot that contained it. With
// PONTOON_PROFILE_SERVICE, a node also records these events when it starts.
#define PONTOON_EVENT_MEMBER 12

// PontoonMessageInfo.kind: AppendEntries, with new entries or as a heartbeat (section 5.3 of the
// Raft paper).
#define PONTOON_MESSAGE_APPEND_ENTRIES 1

// PontoonMessageInfo.kind: a candidate asks for a vote (section 5.2).
#define PONTOON_MESSAGE_REQUEST_VOTE 2

// PontoonMessageInfo.kind: a chunk of a snapshot (section 7).
#define PONTOON_MESSAGE_INSTALL_SNAPSHOT 3

// PontoonMessageInfo.kind: the leader asks the transfer target to start an election.
#define PONTOON_MESSAGE_TIMEOUT_NOW 4

// PontoonMessageInfo.kind: a server asks its leader for a read index, for pontoon_read.
#define PONTOON_MESSAGE_READ_INDEX 5

// PontoonMessageInfo.kind: a server asks whether it would be elected, before it increments its
// term (PreVote).
#define PONTOON_MESSAGE_PRE_VOTE 6

// The result of a call. 0 is success.
enum PontoonStatus
#if defined(__cplusplus) || __STDC_VERSION__ >= 202311L
  : int32_t
#endif // defined(__cplusplus) || __STDC_VERSION__ >= 202311L
 {
    // Success.
    PONTOON_OK = 0,
    // A pointer that must not be NULL is NULL. Nothing changed.
    PONTOON_ERR_NULL = 1,
    // The node or store does not exist: it was never created, or it was freed. Nothing changed.
    PONTOON_ERR_BAD_HANDLE = 2,
    // pontoon_kill was called on the node. Nothing changed.
    PONTOON_ERR_KILLED = 3,
    // The call was made from inside a callback of the same node, or pontoon_free was called from inside any callback.
    // Nothing changed.
    PONTOON_ERR_REENTRY = 4,
    // An invariant of Raft was violated, in this call or an earlier one. The node is unusable: free
    // it. Other nodes are not affected.
    PONTOON_ERR_PANIC = 5,
    // The configuration is invalid. No node was created.
    PONTOON_ERR_CONFIG = 6,
    // A message or the stored state is corrupt or inconsistent. Nothing changed.
    PONTOON_ERR_DECODE = 7,
    // The bytes were written by a later version of Pontoon. Nothing changed.
    PONTOON_ERR_VERSION = 8,
    // An input exceeds its size limit. Nothing changed.
    PONTOON_ERR_TOO_LARGE = 9,
    // This server is not the leader. Nothing changed.
    PONTOON_ERR_NOT_LEADER = 10,
    // The other server is not in this cluster, or the message is addressed to another server. Nothing
    // changed.
    PONTOON_ERR_UNKNOWN_PEER = 11,
    // An argument does not fit the current state, such as a snapshot index that is not applied yet, or the number of a
    // batch that is not in progress. Nothing changed.
    PONTOON_ERR_OUT_OF_RANGE = 12,
    // There is nothing to do. Not an error.
    PONTOON_ERR_NO_WORK = 13,
    // pontoon_work_done has not been called for the previous batch of work, or another thread is running pontoon_drain
    // on the node. Nothing changed.
    PONTOON_ERR_WORK_OUTSTANDING = 14,
    // The persist callback failed, or a store could not read or write, in this call or an earlier one.
    // The node, or every node of the store, is unusable: free it, and create it again from the stored
    // state.
    PONTOON_ERR_STORAGE = 15,
    // The struct_size of a struct is wrong. Nothing changed.
    PONTOON_ERR_STRUCT_SIZE = 16,
    // Not possible yet: another operation must finish first. Nothing changed.
    PONTOON_ERR_BUSY = 17,
    // The membership does not allow the operation. Nothing changed.
    PONTOON_ERR_MEMBERS = 18,
    // The message refers to a snapshot that is transferred out of band: fetch the snapshot, then call
    // pontoon_receive_snapshot. Nothing changed.
    PONTOON_ERR_SNAPSHOT = 19,
};
#ifndef __cplusplus
#if __STDC_VERSION__ >= 202311L
typedef enum PontoonStatus PontoonStatus;
#else
typedef int32_t PontoonStatus;
#endif // __STDC_VERSION__ >= 202311L
#endif // __cplusplus

// A server's configuration. In the fields from max_inflight to snapshot_chunk_bytes, 0 selects the
// profile's default.
typedef struct PontoonConfig {
    // The caller must set this to sizeof(PontoonConfig).
    size_t struct_size;
    // This server's ID.
    uint64_t id;
    // The IDs of all servers in the cluster, including this one. With PONTOON_PROFILE_SERVICE these are only the
    // initial voters: a server that joins later passes the same list as the initial members did. The list is empty if
    // the first log entry defines the membership instead.
    const uint64_t *voters;
    // Number of IDs in `voters`, at most PONTOON_VOTERS_MAX.
    size_t voters_len;
    // Seed of the random election timeouts. Give every server a different one: with equal timeouts no election
    // succeeds.
    uint64_t seed;
    // Selects the Raft extensions in use: PONTOON_PROFILE_LAB or PONTOON_PROFILE_SERVICE.
    uint32_t profile;
    // The most AppendEntries requests with entries that may be in flight to one follower.
    uint32_t max_inflight;
    // Lower bound of the random election timeout, in milliseconds.
    uint64_t election_timeout_ms_min;
    // Exclusive upper bound of the random election timeout, in milliseconds.
    uint64_t election_timeout_ms_max;
    // A leader sends a heartbeat to a follower after sending it nothing for this many milliseconds.
    uint64_t heartbeat_interval_ms;
    // While entries are in flight to a follower, the leader delays newer ones for at most this many milliseconds, to
    // send them in one message. UINT64_MAX turns the delay off.
    uint64_t coalesce_ms;
    // The most bytes of entries in one AppendEntries, counting 32 bytes of overhead per entry. A single entry that is
    // larger is still sent. At most PONTOON_COMMAND_BYTES_MAX.
    size_t max_append_bytes;
    // The most bytes of a snapshot in one InstallSnapshot. At most PONTOON_COMMAND_BYTES_MAX.
    size_t snapshot_chunk_bytes;
    // Number of events that are kept for pontoon_events. If there are more, the
    // oldest are lost. 0 records none.
    size_t trace_events;
    // If 1, every write also offers the whole persistent state as two byte strings, PontoonStored.whole_state and
    // whole_snapshot, for storage that cannot apply incremental changes. The node then keeps a second copy of its log
    // in memory. If 0, both strings are empty.
    uint32_t whole_state;
    // If 1, the application transfers snapshots out of band. It passes pontoon_snapshot only a short reference, such
    // as a file name, and the leader sends that reference. On the follower, the application fetches the snapshot and
    // then calls pontoon_receive_snapshot. On the leader, it calls pontoon_snapshot_sent afterwards.
    uint32_t snapshots_by_reference;
    // If 1, a leader serves reads under a lease, for most of an election timeout, without contacting other servers.
    // That needs bounded clock drift: no server's clock may run 10% faster than another's, or pause. Give all servers
    // the same value.
    uint32_t read_lease;
    // Reserved for later versions. It must be 0.
    uint32_t reserved;
} PontoonConfig;

// A byte string. `data` may be NULL if `len` is 0.
typedef struct PontoonBytes {
    // Points to the first byte.
    const uint8_t *data;
    // Number of bytes.
    size_t len;
} PontoonBytes;

// A snapshot of the state machine, which replaces the log up to `index`.
typedef struct PontoonSnapshot {
    // Index of the last entry that the snapshot includes; 0 if there is no snapshot.
    uint64_t index;
    // Term of the last entry that the snapshot includes.
    uint64_t term;
    // The state machine's bytes, exactly as they were given to pontoon_snapshot.
    struct PontoonBytes data;
    // The cluster's membership as of `index`; empty with PONTOON_PROFILE_LAB. Store it with the snapshot, and pass it
    // back to pontoon_make and pontoon_receive_snapshot. The first byte is 1 if the leader ends a joint configuration
    // automatically. Then comes each server's ID (8 bytes, little-endian) and the sum of its PONTOON_SEAT flags (1
    // byte).
    struct PontoonBytes members;
} PontoonSnapshot;

// One entry of the log.
typedef struct PontoonEntry {
    // The entry's index. The first entry of a log has index 1.
    uint64_t index;
    // The term in which a leader created the entry.
    uint64_t term;
    // The type of the entry: PONTOON_ENTRY_COMMAND, _NOOP or _CHANGE.
    uint32_t kind;
    // Reserved for later versions. It must be 0.
    uint32_t reserved;
    // The command or the membership change, exactly as it was given to pontoon_start or pontoon_start_change.
    struct PontoonBytes data;
} PontoonEntry;

// A server's persistent state, or an incremental change to it. pontoon_make takes the whole state, and pontoon_work
// returns the change since the previous write. Storage keeps either the individual fields or, if that is simpler, the
// two byte strings whole_state and whole_snapshot.
//
// To apply a change to the individual fields: replace the term and the vote. If there is a new
// snapshot, replace the old one and remove the entries up to snapshot.index. If entries_from is not 0,
// remove every entry from that index on, and append `entries`.
typedef struct PontoonStored {
    // The caller must set this to sizeof(PontoonStored).
    size_t struct_size;
    // The server's current term.
    uint64_t term;
    // The candidate that this server voted for in `term`; 0 if has_vote is 0.
    uint64_t voted_for;
    // Whether the server has voted in `term`. Store it atomically with the term: a server that loses its vote can vote
    // twice.
    uint32_t has_vote;
    // Reserved for later versions. It must be 0.
    uint32_t reserved;
    // The latest snapshot. In an incremental change, its index is 0 if there is no new snapshot.
    struct PontoonSnapshot snapshot;
    // Log index of `entries[0]`. In an incremental change, stored entries from this index on are replaced, and 0 means
    // that the log is unchanged. For pontoon_make it must be snapshot.index + 1, or 0 if there are no entries.
    uint64_t entries_from;
    // Consecutive log entries, starting at index entries_from. An incremental change that only truncates the log has
    // none.
    const struct PontoonEntry *entries;
    // Number of entries.
    size_t entries_len;
    // The whole persistent state except the snapshot's data, encoded as one byte string. The node fills it only if
    // PontoonConfig.whole_state is 1. pontoon_make accepts it in place of the individual fields, which must then be 0.
    struct PontoonBytes whole_state;
    // The data of the latest snapshot, even if it has not changed. It accompanies whole_state: store both atomically,
    // or use neither.
    struct PontoonBytes whole_snapshot;
    // The commit index. Storage need not keep it: pontoon_make also accepts 0. If it is kept, the committed entries
    // are applied immediately after a restart. Keep it if the membership can change: a server that restarts after the
    // last change may otherwise wait for votes from removed servers.
    uint64_t commit_index;
} PontoonStored;

// A node's handle. It is never 0, and never used again after pontoon_free.
typedef uint64_t PontoonNode;

// What to do after a call on a node: when to call pontoon_tick next, and which outputs are ready to be taken.
typedef struct PontoonStep {
    // The caller must set this to sizeof(PontoonStep).
    size_t struct_size;
    // When to call pontoon_tick, unless a later call returns another deadline.
    uint64_t deadline_ms;
    // The outputs that are ready to be taken, as a sum of PONTOON_READY flags.
    uint32_t ready;
    // Reserved for later versions. It is always 0.
    uint32_t reserved;
} PontoonStep;

// The log position of a proposed command. The command is committed when pontoon_apply returns an entry
// with this index and this term. If the entry with this index has another term, the command is lost.
typedef struct PontoonStarted {
    // The caller must set this to sizeof(PontoonStarted).
    size_t struct_size;
    // Index of the new entry.
    uint64_t index;
    // Term of the new entry.
    uint64_t term;
} PontoonStarted;

// A message for another server.
typedef struct PontoonMessage {
    // The ID of the server to send the message to.
    uint64_t to;
    // The request ID. If a request is lost, pass its ID to pontoon_undelivered. A reply has the ID that the
    // application passed to pontoon_receive with the request, so that it can be routed back to the caller.
    uint64_t ticket;
    // Whether this is the reply to a request.
    uint32_t is_reply;
    // The message type: a PONTOON_MESSAGE constant.
    uint32_t kind;
    // The bytes to pass to pontoon_receive on the receiver.
    struct PontoonBytes data;
} PontoonMessage;

// The next snapshot or entries to apply. They are committed, and durable on this server.
typedef struct PontoonApply {
    // The caller must set this to sizeof(PontoonApply).
    size_t struct_size;
    // A snapshot that replaces the state machine's whole state, if its index is not 0. There are no entries in that
    // case.
    struct PontoonSnapshot snapshot;
    // Consecutive entries, to be applied in order.
    const struct PontoonEntry *entries;
    // Number of entries.
    size_t entries_len;
} PontoonApply;

// The callbacks of pontoon_drain. Their pointer arguments are valid only during the callback. A
// callback must return normally: no longjmp and no C++ exception may leave it.
typedef struct PontoonCallbacks {
    // The caller must set this to sizeof(PontoonCallbacks).
    size_t struct_size;
    // Writes `change` to stable storage atomically, and returns 0 once it is durable. Any other result stops the node
    // with PONTOON_ERR_STORAGE. Must not be NULL.
    int (*persist)(void *context, const struct PontoonStored *change);
    // Sends a message. The network may lose it. Must not be NULL.
    void (*send)(void *context, const struct PontoonMessage *message);
    // Gives entries or a snapshot to the service. If NULL, they wait for
    // pontoon_apply, which any thread may call.
    void (*apply)(void *context, const struct PontoonApply *apply);
} PontoonCallbacks;

// A batch of messages to send and state to store. Process it in the order of the fields: send `early`, make `persist`
// durable, send `messages`, and then call pontoon_work_done.
typedef struct PontoonWork {
    // The caller must set this to sizeof(PontoonWork).
    size_t struct_size;
    // Identifies this batch. Pass it to pontoon_work_done.
    uint64_t sequence;
    // A leader's replication requests. They may be sent before `persist` is durable (Raft thesis, section 10.2.1).
    const struct PontoonMessage *early;
    // Number of early messages.
    size_t early_len;
    // The change to the persistent state, or NULL if there is none. Write it atomically, and wait until it is durable
    // before sending any of `messages`.
    const struct PontoonStored *persist;
    // The messages that may be sent only after `persist` is durable.
    const struct PontoonMessage *messages;
    // Number of messages.
    size_t messages_len;
} PontoonWork;

// The result of pontoon_early: requests that a leader may send while its own disk write is still
// in progress.
typedef struct PontoonEarly {
    // The caller must set this to sizeof(PontoonEarly).
    size_t struct_size;
    // The requests. They may be sent immediately.
    const struct PontoonMessage *messages;
    // Number of messages.
    size_t messages_len;
} PontoonEarly;

// A node's state, from pontoon_get_state.
typedef struct PontoonState {
    // The caller must set this to sizeof(PontoonState).
    size_t struct_size;
    // This server's ID.
    uint64_t id;
    // The server's current term.
    uint64_t term;
    // The server's role: PONTOON_ROLE_FOLLOWER, _PRE_CANDIDATE, _CANDIDATE or _LEADER.
    uint32_t role;
    // Whether the leader of this term is known.
    uint32_t has_leader;
    // The ID of the current leader; 0 if has_leader is 0.
    uint64_t leader;
    // Highest index that is known to be committed.
    uint64_t commit_index;
    // Highest index that pontoon_apply has returned.
    uint64_t delivered_index;
    // Highest index that is durable on this server.
    uint64_t stable_index;
    // Last index of the log.
    uint64_t last_index;
    // Term of the last log entry.
    uint64_t last_term;
    // Index of the last entry that the snapshot includes; 0 if there is no snapshot.
    uint64_t snapshot_index;
    // Term of the last entry that the snapshot includes.
    uint64_t snapshot_term;
    // Size of all stored entries in bytes, counting 32 bytes of overhead per entry. Use it to decide when to take a
    // snapshot.
    uint64_t log_bytes;
} PontoonState;

// The leader's record of the replication progress of one follower.
typedef struct PontoonPeer {
    // The follower's ID.
    uint64_t id;
    // Highest index that is known to be durable on the follower (matchIndex).
    uint64_t match_index;
    // Index of the next entry to send to the follower (nextIndex). While a snapshot is being sent, it is the first
    // index after the snapshot.
    uint64_t next_index;
    // How the leader is replicating to the follower: PONTOON_PEER_PROBE, _REPLICATE or _SNAPSHOT.
    uint32_t mode;
    // Whether the follower has replied within the last election_timeout_ms_min milliseconds.
    uint32_t is_active;
    // For a learner: whether it has caught up with the log.
    uint32_t is_caught_up;
    // Reserved for later versions. It is always 0.
    uint32_t reserved;
} PontoonPeer;

// The result of a pontoon_read.
typedef struct PontoonRead {
    // The read ID that was passed to pontoon_read.
    uint64_t read;
    // The service may serve the read once it has applied the log up to this index.
    uint64_t index;
    // 1 if `index` is valid. 0 if no leader was found: retry the read.
    uint32_t has_index;
    // Reserved for later versions. It is always 0.
    uint32_t reserved;
} PontoonRead;

// The results of pontoon_read calls since the last pontoon_reads.
typedef struct PontoonReads {
    // The caller must set this to sizeof(PontoonReads).
    size_t struct_size;
    // The results, in any order.
    const struct PontoonRead *reads;
    // Number of results.
    size_t reads_len;
} PontoonReads;

// The IDs with which a node detects that a server has lost its storage or belongs to another
// cluster, and what it has detected. Only nodes from pontoon_make_with_identity have them.
typedef struct PontoonIdentity {
    // The caller must set this to sizeof(PontoonIdentity).
    size_t struct_size;
    // The random ID that this node's storage got when it was first used.
    uint64_t storage_id;
    // The random ID that the cluster's first leader chose; 0 until that choice is final.
    uint64_t cluster_id;
    // 1 if this node started with empty storage in a cluster that already exists, and is waiting
    // for a leader to send it the log.
    uint32_t is_waiting;
    // 1 if a majority of this node's configured voters turn out to belong to another cluster. The
    // application should stop the node.
    uint32_t is_rejected;
    // The IDs of servers whose storage is new or has lost data, in ascending order. They do not
    // count toward a majority until a leader has brought them up to date. This server may be one
    // of them.
    const uint64_t *untrusted;
    // Number of IDs in `untrusted`.
    size_t untrusted_len;
    // UTF-8 text for the operator, with one line for each server of another cluster that this node
    // recently had contact with. Each line names both servers and their storage.
    struct PontoonBytes conflicts;
} PontoonIdentity;

// The result of pontoon_take_losses: what a node has detected about servers that lost stored data.
typedef struct PontoonLosses {
    // The caller must set this to sizeof(PontoonLosses).
    size_t struct_size;
    // 1 if so many voters have lost their storage that no leader can be elected, even with all
    // servers running. Call pontoon_recover to start a new cluster from a surviving server.
    uint32_t needs_recovery;
    // Reserved for later versions. It is always 0.
    uint32_t reserved;
    // Followers that have lost entries after acknowledging them to this leader, since the
    // last pontoon_take_losses.
    const uint64_t *rolled_back;
    // Number of IDs in `rolled_back`.
    size_t rolled_back_len;
} PontoonLosses;

// A store's handle. It is never 0, and never used again after pontoon_store_close.
typedef uint64_t PontoonStore;

// One node's change to its persistent state, as an argument of pontoon_store_save.
typedef struct PontoonSave {
    // The key under which the store keeps this node's state. The caller chooses a different number for each node that
    // shares the store.
    uint64_t group;
    // The change from PontoonWork.persist or from the persist callback. NULL if nothing has changed.
    const struct PontoonStored *change;
} PontoonSave;

// A trace event: something that happened inside a node. The comment on each PONTOON_EVENT constant says which fields
// that kind of event uses. The other fields are 0.
typedef struct PontoonEvent {
    // What happened: one of the PONTOON_EVENT constants.
    uint32_t kind;
    // This server's role, as a PONTOON_ROLE constant. For PONTOON_EVENT_MEMBER it holds the PONTOON_SEAT membership
    // flags of `peer` instead.
    uint32_t role;
    // 1 if `peer` is set, and otherwise 0.
    uint32_t has_peer;
    // Reserved for later versions. It is always 0.
    uint32_t reserved;
    // The ID of the server that the event concerns, such as the leader that sent entries or the candidate that got a
    // vote; 0 if has_peer is 0.
    uint64_t peer;
    // The term that the server was in, or for PONTOON_EVENT_PERSIST the term that it stored.
    uint64_t term;
    // The log index that the event concerns. For a range of entries, it is the first index.
    uint64_t index;
    // The term of the log entry at `index`.
    uint64_t log_term;
    // The last index of the entries that were appended or truncated. For PONTOON_EVENT_COMMIT, it is the previous
    // commit index.
    uint64_t last;
    // A hash of the command that was applied, or of the last one that was appended. Equal commands have equal hashes.
    uint64_t digest;
} PontoonEvent;

// What happened inside a node since the last pontoon_events.
typedef struct PontoonEvents {
    // The caller must set this to sizeof(PontoonEvents).
    size_t struct_size;
    // The events, oldest first.
    const struct PontoonEvent *events;
    // Number of events.
    size_t events_len;
    // Number of events before these that were lost, because there were more than
    // PontoonConfig.trace_events.
    uint64_t lost;
} PontoonEvents;

// The decoded fields of a message. Fields that its type does not have are 0.
typedef struct PontoonMessageInfo {
    // The caller must set this to sizeof(PontoonMessageInfo).
    size_t struct_size;
    // The sender's ID.
    uint64_t from;
    // The ID of the server that the message is addressed to.
    uint64_t to;
    // The RPC that the message belongs to: one of the PONTOON_MESSAGE constants.
    uint32_t kind;
    // 1 if the message is a reply, and 0 if it is a request.
    uint32_t is_reply;
    // The sender's term.
    uint64_t term;
    // The log index in the message. In a request it is prevLogIndex, lastLogIndex or lastIncludedIndex. In a reply to
    // AppendEntries it is the last matching index or, if `ok` is 0, the index at which the leader should try next.
    uint64_t index;
    // The term of the entry at `index`, if the message contains it.
    uint64_t log_term;
    // Number of entries in an AppendEntries request.
    uint64_t entries_len;
    // Term of the last entry in an AppendEntries request.
    uint64_t entries_term;
    // The leader's commit index in an AppendEntries request (leaderCommit).
    uint64_t commit_index;
    // 1 in a positive reply: the entries were accepted, the vote was granted, the snapshot was installed, or a read
    // index was found.
    uint32_t ok;
    // Reserved for later versions. It is always 0.
    uint32_t reserved;
} PontoonMessageInfo;

#ifdef __cplusplus
extern "C" {
#endif // __cplusplus

// Creates a node. `stored` is NULL for a server that has never run. Otherwise it is the server's
// whole persistent state, and is copied. On success `*node` is the new node. Free it with
// pontoon_free.
//
// On failure an error message is written to `error`, unless that is NULL: at most `error_len`
// bytes, including the final NUL.
//
// Errors: NULL, STRUCT_SIZE, CONFIG, DECODE (the stored state is corrupt, is inconsistent, or
// belongs to another server), VERSION, TOO_LARGE, PANIC.
PONTOON_MUST_USE
PontoonStatus pontoon_make(const struct PontoonConfig *config,
                           const struct PontoonStored *stored,
                           uint64_t now_ms,
                           PontoonNode *node,
                           char *error,
                           size_t error_len);

// Advances the node's clock. Call it when PontoonStep.deadline_ms is reached. An earlier call is
// harmless.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_tick(PontoonNode node,
                           uint64_t now_ms,
                           struct PontoonStep *step);

// Passes the node a message from another server: the `len` bytes of a PontoonMessage. If the
// message is a request, pontoon_work later returns exactly one reply to it. `ticket` is a request
// ID that the caller chooses, and that this reply will carry. It is ignored if the message is
// itself a reply.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE, VERSION,
// DECODE, UNKNOWN_PEER, SNAPSHOT. Treat a rejected message as lost.
PONTOON_MUST_USE
PontoonStatus pontoon_receive(PontoonNode node,
                              uint64_t now_ms,
                              uint64_t ticket,
                              const uint8_t *data,
                              size_t len,
                              struct PontoonStep *step);

// Like pontoon_receive, for an InstallSnapshot whose snapshot is transferred out of band
// (PontoonConfig.snapshots_by_reference). Call it after fetching the snapshot. Pass NULL as
// `snapshot` if you fetched the one that the message refers to. Otherwise `snapshot` describes the
// one that you fetched, which may be newer.
//
// Errors: as for pontoon_receive.
PONTOON_MUST_USE
PontoonStatus pontoon_receive_snapshot(PontoonNode node,
                                       uint64_t now_ms,
                                       uint64_t ticket,
                                       const uint8_t *data,
                                       size_t len,
                                       const struct PontoonSnapshot *snapshot,
                                       struct PontoonStep *step);

// Proposes a command, which may be empty, on the leader. On success `*started`, unless it is NULL,
// is the command's position in the log. The command is committed only when pontoon_apply returns
// it.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE, NOT_LEADER.
PONTOON_MUST_USE
PontoonStatus pontoon_start(PontoonNode node,
                            uint64_t now_ms,
                            const uint8_t *command,
                            size_t len,
                            struct PontoonStarted *started,
                            struct PontoonStep *step);

// Takes a snapshot and compacts the log up to `index`. `data` is the state machine's state after
// applying exactly the entries up to `index`.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE (above 1.5
// GiB, or a reference above PONTOON_COMMAND_BYTES_MAX), OUT_OF_RANGE (the last snapshot already
// includes `index`, or pontoon_apply has not returned it yet).
PONTOON_MUST_USE
PontoonStatus pontoon_snapshot(PontoonNode node,
                               uint64_t now_ms,
                               uint64_t index,
                               const uint8_t *data,
                               size_t len,
                               struct PontoonStep *step);

// Performs all of the node's pending output through `callbacks`: it stores state, sends messages
// and applies committed entries, in the order that Raft requires. `context` is passed to every
// callback.
//
// Other threads may call the node meanwhile, and the drain also does the work that their calls
// cause. A callback may call other nodes. On its own node it may call only pontoon_kill and
// pontoon_last_error: other functions fail with REENTRY.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, STORAGE (persist
// failed), WORK_OUTSTANDING (a batch of pontoon_work is not done, or another thread is draining
// the node and will do all pending work).
PONTOON_MUST_USE
PontoonStatus pontoon_drain(PontoonNode node,
                            uint64_t now_ms,
                            const struct PontoonCallbacks *callbacks,
                            void *context,
                            struct PontoonStep *step);

// Returns the next batch of messages to send and state to store. The memory that `*work` points to
// is valid and unchanged until pontoon_work_done or pontoon_free, and other functions may be
// called meanwhile. If the write fails, send none of `messages`, free the node, and create it
// again from the stored state.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, NO_WORK,
// WORK_OUTSTANDING.
PONTOON_MUST_USE
PontoonStatus pontoon_work(PontoonNode node,
                           uint64_t now_ms,
                           struct PontoonWork *work);

// Reports that a batch from pontoon_work is done: its state is durable and its messages were sent.
// `sequence` is the batch's PontoonWork.sequence.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE, OUT_OF_RANGE (that batch is
// not in progress), WORK_OUTSTANDING (another thread is draining the node).
PONTOON_MUST_USE
PontoonStatus pontoon_work_done(PontoonNode node,
                                uint64_t now_ms,
                                uint64_t sequence,
                                struct PontoonStep *step);

// Makes the node set PONTOON_READY_EARLY in PontoonStep.ready whenever pontoon_early has messages
// to return. Without this call, the flag is never set.
//
// Errors: the common errors (see the top of this file).
PONTOON_MUST_USE PontoonStatus pontoon_enable_early(PontoonNode node);

// Lets a leader keep replicating while its own disk write is in progress, that is, between
// pontoon_work and pontoon_work_done. It returns requests that may be sent immediately (Raft
// thesis, section 10.2.1). The leader still counts itself toward a majority only for durable
// entries. Calling this is optional. Stop calling it when a write hangs, or the heartbeats would
// keep a leader in place that can apply nothing.
//
// What `*early` points to is valid until the next pontoon_early or pontoon_free. The batch from
// pontoon_work is not changed, so another thread may be writing it.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, NO_WORK (nothing is
// due, no batch is in progress, or this server is not the leader).
PONTOON_MUST_USE
PontoonStatus pontoon_early(PontoonNode node,
                            uint64_t now_ms,
                            struct PontoonEarly *early,
                            struct PontoonStep *step);

// Returns what the state machine must apply next: a snapshot, or at least one committed entry.
// Further entries are included up to a total of `max_bytes`, counting 32 bytes of overhead per
// entry. A node returns every committed entry once, in order, starting after the snapshot that was
// passed to pontoon_make. What `*apply` points to is valid until the next pontoon_apply,
// pontoon_drain with an apply callback, or pontoon_free.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, NO_WORK,
// WORK_OUTSTANDING (another thread is draining the node, with an apply callback).
PONTOON_MUST_USE
PontoonStatus pontoon_apply(PontoonNode node,
                            size_t max_bytes,
                            struct PontoonApply *apply);

// Writes the node's term, role, leader and log positions to `*state`. It also works on a killed
// node.
//
// Errors: BAD_HANDLE, REENTRY, PANIC, STORAGE, NULL, STRUCT_SIZE.
PONTOON_MUST_USE PontoonStatus pontoon_get_state(PontoonNode node, struct PontoonState *state);

// Stops a node. Every later call fails with KILLED, except pontoon_get_state, pontoon_last_error,
// pontoon_kill and pontoon_free. Calls in other threads finish, and a pontoon_drain returns after
// its current callback. pontoon_kill never waits and frees nothing. It may be called repeatedly,
// and from a callback.
//
// Errors: BAD_HANDLE.
PontoonStatus pontoon_kill(PontoonNode node);

// Frees a node and all memory that its outputs point to. It waits until the node's calls in other
// threads have returned. It must not be called from a callback of any node.
//
// Errors: BAD_HANDLE, REENTRY.
PontoonStatus pontoon_free(PontoonNode node);

// Proposes a membership change on the leader: `len` bytes in the format that PONTOON_ENTRY_CHANGE
// describes. The change takes effect on each server when its program calls pontoon_apply_change.
// With `only_caught_up`, servers that become voters must be learners that have caught up with the
// log. It requires PONTOON_PROFILE_SERVICE.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE, DECODE,
// NOT_LEADER, BUSY (retry later), MEMBERS (the change is invalid).
PONTOON_MUST_USE
PontoonStatus pontoon_start_change(PontoonNode node,
                                   uint64_t now_ms,
                                   const uint8_t *change,
                                   size_t len,
                                   uint32_t only_caught_up,
                                   struct PontoonStarted *started,
                                   struct PontoonStep *step);

// Reports that the service has applied the PONTOON_ENTRY_CHANGE entry that pontoon_apply returned
// last. The change takes effect unless `accepted` is 0, and all servers must make the same
// decision. pontoon_apply returns nothing more until this call. pontoon_drain makes the call
// itself, and accepts every change.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE, OUT_OF_RANGE (there is no
// such entry; perhaps a snapshot took its place).
PONTOON_MUST_USE
PontoonStatus pontoon_apply_change(PontoonNode node,
                                   uint64_t now_ms,
                                   uint32_t accepted,
                                   struct PontoonStep *step);

// Writes the current membership to `buffer`, encoded like PontoonSnapshot.members. At most
// `buffer_len` bytes are written, and `*needed` is set to the full length. To query only the
// length, pass NULL and 0.
//
// Errors: the common errors (see the top of this file), NULL.
PONTOON_MUST_USE
PontoonStatus pontoon_get_members(PontoonNode node,
                                  uint8_t *buffer,
                                  size_t buffer_len,
                                  size_t *needed);

// Writes the leader's view of every other server, in order of ID: at most `peers_len` structs.
// `*needed` is set to the number of those servers, or to 0 if this server is not the leader.
//
// Errors: the common errors (see the top of this file), NULL.
PONTOON_MUST_USE
PontoonStatus pontoon_get_peers(PontoonNode node,
                                struct PontoonPeer *peers,
                                size_t peers_len,
                                size_t *needed);

// Transfers leadership to server `to`, another voter, as soon as it has the whole log. Until then,
// and for at most one election timeout, the leader accepts no commands. It requires
// PONTOON_PROFILE_SERVICE.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE, NOT_LEADER, MEMBERS (`to` is
// not another voter).
PONTOON_MUST_USE
PontoonStatus pontoon_transfer(PontoonNode node,
                               uint64_t now_ms,
                               uint64_t to,
                               struct PontoonStep *step);

// Makes a follower forget its leader, so that it can grant votes without waiting for the election
// timeout. Call it when you know that the leader is down. It has no effect if
// PontoonConfig.read_lease is set.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_forget_leader(PontoonNode node,
                                    uint64_t now_ms,
                                    struct PontoonStep *step);

// Starts a linearizable read, on any server. pontoon_reads later returns the index up to which the
// log must be applied before the read is served. If no result arrives within an election timeout,
// retry with a new ID. `read` is an ID that this server has never used, even before a restart,
// such as the time in nanoseconds. With PONTOON_PROFILE_LAB, a read on a new leader may have to
// wait for the next command, because that leader appends no no-op entry.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_read(PontoonNode node,
                           uint64_t now_ms,
                           uint64_t read,
                           struct PontoonStep *step);

// Takes the results of pontoon_read since the last call. What `*reads` points to is valid until
// the next pontoon_reads or pontoon_free.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE.
PONTOON_MUST_USE PontoonStatus pontoon_reads(PontoonNode node, struct PontoonReads *reads);

// Reports to the leader that the program has transferred a snapshot to server `to`. If the
// transfer failed, call pontoon_undelivered instead. Until one of these calls, that server gets
// only heartbeats. Only with PontoonConfig.snapshots_by_reference.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_snapshot_sent(PontoonNode node,
                                    uint64_t now_ms,
                                    uint64_t to,
                                    struct PontoonStep *step);

// Makes log compaction keep the newest `bytes` of the compacted entries in memory, counting 32
// bytes of overhead per entry. A follower that is only slightly behind then gets entries instead
// of the snapshot. The default is 0, and a change applies from the next snapshot. These entries
// are lost in a restart, and when a leader's snapshot is installed.
//
// Errors: the common errors (see the top of this file).
PONTOON_MUST_USE PontoonStatus pontoon_set_log_tail(PontoonNode node, size_t bytes);

// Limits the bytes of entries in flight to each follower, counting 32 bytes of overhead per entry.
// The leader pauses once `bytes` is reached, so the last message may exceed the limit. The default
// is 16 MiB, and 0 means no limit.
//
// Errors: the common errors (see the top of this file).
PONTOON_MUST_USE PontoonStatus pontoon_set_max_inflight_bytes(PontoonNode node, size_t bytes);

// Declares what the program's transport guarantees, so that a leader can tell lost data from slow
// data. The default is PONTOON_DELIVERY_BEST_EFFORT. A wrong declaration costs time or bandwidth,
// and never safety.
//
// Errors: the common errors (see the top of this file), CONFIG (`delivery` is not a
// PONTOON_DELIVERY constant).
PONTOON_MUST_USE PontoonStatus pontoon_set_delivery(PontoonNode node, uint32_t delivery);

// Replaces the membership in effect, without a log entry: `len` bytes in the form of
// PontoonSnapshot.members. This is for a program that keeps the membership itself, as programs
// written for etcd's Raft do. Nothing is stored, and the program is responsible for safety: all
// servers must go through the same memberships. It requires PONTOON_PROFILE_SERVICE, and fails on
// a node from pontoon_make_with_identity.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, DECODE, MEMBERS.
PONTOON_MUST_USE
PontoonStatus pontoon_set_members(PontoonNode node,
                                  uint64_t now_ms,
                                  const uint8_t *members,
                                  size_t len,
                                  struct PontoonStep *step);

// Like pontoon_make, but the node has an identity: a storage ID and a cluster ID, which it stores
// and sends with its messages. A server that restarts with empty storage then does not count
// toward a majority until a leader has brought it up to date, and messages from other clusters are
// rejected. It requires PONTOON_PROFILE_SERVICE.
//
// Pass a new random `storage_id` in every call. It is used only if `stored` has no identity yet.
// Storage needs no change: it keeps the identity in entries of kind PONTOON_ENTRY_CHANGE whose
// first byte is 3. Such an entry is stored in place of a new entry, or after the last one, and
// pontoon_apply never returns it. The node works with nodes of pontoon_make, so a cluster can
// switch one server at a time. A server cannot switch back, and no node of pontoon_make can join
// once the cluster has its ID.
//
// If a server with a replaced disk is bootstrapped with a first entry that lists other members
// than the cluster's first entry, it discards its own entry. pontoon_apply then returns index 1 a
// second time, with the cluster's entry.
//
// Errors: as for pontoon_make, and UNKNOWN_PEER (the storage belongs to another server).
PONTOON_MUST_USE
PontoonStatus pontoon_make_with_identity(const struct PontoonConfig *config,
                                         const struct PontoonStored *stored,
                                         uint64_t storage_id,
                                         uint64_t now_ms,
                                         PontoonNode *node,
                                         char *error,
                                         size_t error_len);

// Returns the node's storage ID and cluster ID, and what it has detected about servers with lost
// storage or from other clusters. It clears PONTOON_READY_IDENTITY. What `*identity` points to is
// valid until the next pontoon_get_identity or pontoon_free.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, NO_WORK (the node is
// not from pontoon_make_with_identity).
PONTOON_MUST_USE
PontoonStatus pontoon_get_identity(PontoonNode node,
                                   struct PontoonIdentity *identity);

// Reports which followers have lost acknowledged entries, and whether the cluster has lost too
// much storage to elect a leader. Call it when PONTOON_READY_IDENTITY is set. What `*losses`
// points to is valid until the next pontoon_take_losses or pontoon_free.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE.
PONTOON_MUST_USE PontoonStatus pontoon_take_losses(PontoonNode node, struct PontoonLosses *losses);

// Writes a request to `buffer` that checks whether server `to` is the one listening at an address.
// Send it to that address, and pass the reply to pontoon_check_probe, not to pontoon_receive. The
// request changes nothing on its receiver, and every version of Pontoon replies to it with
// PONTOON_PROFILE_SERVICE. `to` may be this server.
//
// At most `len` bytes are written, and `*needed` is the request's length, which is below 64.
//
// Errors: the common errors (see the top of this file), NULL.
PONTOON_MUST_USE
PontoonStatus pontoon_probe(PontoonNode node,
                            uint64_t to,
                            uint8_t *buffer,
                            size_t len,
                            size_t *needed);

// Checks that the reply to a pontoon_probe request comes from server `to`, and that this server
// belongs to the cluster or can join it. `*is_new` is set to 1 if that server has new storage, and
// so does not count toward a majority until a leader has brought it up to date. The node is not
// changed.
//
// Errors: the common errors (see the top of this file), NULL, DECODE, VERSION, TOO_LARGE,
// UNKNOWN_PEER (another server replied; pontoon_last_error says which).
PONTOON_MUST_USE
PontoonStatus pontoon_check_probe(PontoonNode node,
                                  uint64_t to,
                                  const uint8_t *data,
                                  size_t len,
                                  uint32_t *is_new);

// Makes this server the only member of a new cluster, which starts with its whole log. It is the
// last resort after a majority of the storages is lost: committed entries that this server lacks
// are lost, and its uncommitted entries take effect. The next batch of work stores the result.
// Pass a random `cluster_id` other than 0. The old servers are rejected from then on.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE, MEMBERS (the node is not from
// pontoon_make_with_identity, or its storage has no data to recover).
PONTOON_MUST_USE
PontoonStatus pontoon_recover(PontoonNode node,
                              uint64_t now_ms,
                              uint64_t cluster_id,
                              struct PontoonStep *step);

// Like pontoon_recover, and attaches `context` to the membership change that makes this server the
// only member. The bytes are the application's own, for instance the server's new address.
//
// Errors: as for pontoon_recover, and NULL, TOO_LARGE.
PONTOON_MUST_USE
PontoonStatus pontoon_recover_with_context(PontoonNode node,
                                           uint64_t now_ms,
                                           uint64_t cluster_id,
                                           const uint8_t *context,
                                           size_t len,
                                           struct PontoonStep *step);

// Opens the on-disk log store in the directory `folder`, and creates the directory if it does not
// exist. A store can be open only once, in one process. A write that a crash interrupted is
// discarded. With any other corruption, the call fails and changes nothing. A store of format 1 is
// migrated to format 2. That needs free space for a second copy of the log, and older libraries
// cannot open the result. Only the owner has access to the files.
//
// On failure an error message is written to `error`, unless that is NULL: at most `error_len`
// bytes, including the final NUL. All store functions report errors this way.
//
// Errors: NULL, BUSY (it is open already), DECODE (it is corrupt: the message says where, and what
// to do), VERSION, STORAGE, PANIC.
PONTOON_MUST_USE
PontoonStatus pontoon_store_open(const char *folder,
                                 PontoonStore *store,
                                 char *error,
                                 size_t error_len);

// Opens an existing store of any format for pontoon_store_load. No file changes:
// pontoon_store_save and pontoon_store_drop fail with OUT_OF_RANGE.
//
// Errors: as for pontoon_store_open.
PONTOON_MUST_USE
PontoonStatus pontoon_store_open_read_only(const char *folder,
                                           PontoonStore *store,
                                           char *error,
                                           size_t error_len);

// Reads the persistent state of the node that was saved under the key `group`, to be passed to
// pontoon_make. An unused key yields the state of a server that has never run. What `*stored`
// points to is valid until the next pontoon_store_load or pontoon_store_close. If `stored` is
// NULL, the call only frees that memory.
//
// Errors: BAD_HANDLE, STRUCT_SIZE, DECODE, STORAGE, PANIC.
PONTOON_MUST_USE
PontoonStatus pontoon_store_load(PontoonStore store,
                                 uint64_t group,
                                 struct PontoonStored *stored,
                                 char *error,
                                 size_t error_len);

// Makes the changes of any number of nodes durable atomically, with one write and one sync. Save
// the changes of many nodes together, because the sync takes most of the time. No two elements of
// `saves` may have the same `group`.
//
// Errors: BAD_HANDLE, NULL, STRUCT_SIZE, CONFIG (whole_state is set), DECODE (a change is
// inconsistent), OUT_OF_RANGE (it cannot follow the stored state), TOO_LARGE (above 2 GiB). After
// these, nothing has changed. After STORAGE or PANIC it is unknown what is durable, and every
// later call fails: free all nodes of the store, close it, and open it again.
PONTOON_MUST_USE
PontoonStatus pontoon_store_save(PontoonStore store,
                                 const struct PontoonSave *saves,
                                 size_t saves_len,
                                 char *error,
                                 size_t error_len);

// Durably deletes the state of the node that was saved under the key `group`.
//
// Errors: BAD_HANDLE, STORAGE and PANIC as for pontoon_store_save.
PONTOON_MUST_USE
PontoonStatus pontoon_store_drop(PontoonStore store,
                                 uint64_t group,
                                 char *error,
                                 size_t error_len);

// Closes a store, after its calls in other threads have returned. No data is lost if a program
// exits without this call. The store is closed even if the call fails.
//
// Errors: BAD_HANDLE, STORAGE, PANIC.
PontoonStatus pontoon_store_close(PontoonStore store, char *error, size_t error_len);

// Verifies the store in the directory `folder`, which must not be open, and writes a summary to
// `report`: one line for the store and one for each node's state, or on failure an error message.
// At most `report_len` bytes are written, including the final NUL. Unless `needed` is NULL,
// `*needed` is set to the required report_len. The store is not changed.
//
// Errors: as for pontoon_store_open.
PONTOON_MUST_USE
PontoonStatus pontoon_store_check(const char *folder,
                                  char *report,
                                  size_t report_len,
                                  size_t *needed);

// Reports that the request with ID `ticket` to server `to`, or its reply, was lost, so that the
// node need not wait for its own timeout. It is not needed for correctness.
//
// Errors: the common errors (see the top of this file), STRUCT_SIZE, UNKNOWN_PEER.
PONTOON_MUST_USE
PontoonStatus pontoon_undelivered(PontoonNode node,
                                  uint64_t now_ms,
                                  uint64_t to,
                                  uint64_t ticket,
                                  struct PontoonStep *step);

// Takes the events that the node has recorded since the last call, if PontoonConfig.trace_events
// is not 0. An empty list is not an error. What `*events` points to is valid until the next
// pontoon_events or pontoon_free.
//
// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE.
PONTOON_MUST_USE PontoonStatus pontoon_events(PontoonNode node, struct PontoonEvents *events);

// Writes the error message of the last failed call on this node, in any thread. NO_WORK does not
// count as a failure. At most `buffer_len` bytes are written to `buffer`, including the final NUL,
// and a longer message is truncated. Unless `needed` is NULL, `*needed` is set to the required
// buffer_len: to query it, pass NULL and 0. May be called from a callback.
//
// Errors: BAD_HANDLE, NULL.
PontoonStatus pontoon_last_error(PontoonNode node, char *buffer, size_t buffer_len, size_t *needed);

// Decodes the `len` bytes of any PontoonMessage into `*info`. It is for programs that observe the
// network.
//
// Errors: NULL, STRUCT_SIZE, TOO_LARGE, VERSION, DECODE.
PONTOON_MUST_USE
PontoonStatus pontoon_describe(const uint8_t *data,
                               size_t len,
                               struct PontoonMessageInfo *info);

// Extracts the reference to an out-of-band snapshot from an InstallSnapshot message, and writes it
// to `buffer`. These are the bytes that the leader passed to pontoon_snapshot. At most
// `buffer_len` bytes are written. `*needed` is set to the reference's length: to query it, pass
// NULL and 0.
//
// Errors: NULL, TOO_LARGE, VERSION, DECODE (also if the message has no snapshot).
PONTOON_MUST_USE
PontoonStatus pontoon_snapshot_reference(const uint8_t *data,
                                         size_t len,
                                         uint8_t *buffer,
                                         size_t buffer_len,
                                         size_t *needed);

// Returns a short description of a status, as a static string. It accepts any number.
const char *pontoon_status_text(int32_t status);

// Returns the library's PONTOON_ABI_VERSION, which must equal the header's.
uint32_t pontoon_abi_version(void);

#ifdef __cplusplus
}  // extern "C"
#endif  // __cplusplus

#endif  /* PONTOON_H */
