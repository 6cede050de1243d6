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
 * of a function, without PONTOON_ERR_. "The usual" are BAD_HANDLE, REENTRY, KILLED, PANIC
 * and STORAGE. They are checked first, in this order. If an invariant of Raft is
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

// PontoonConfig.profile: for MIT's labs. Every index has a command.
#define PONTOON_PROFILE_LAB 0

// PontoonConfig.profile: for services. A new leader appends a no-op entry, so that entries of
// older terms commit without waiting for a command (section 8 of the Raft paper). The membership
// can change, elections use PreVote, and a leader without recent contact with a majority steps
// down (CheckQuorum).
#define PONTOON_PROFILE_SERVICE 1

// pontoon_set_delivery: messages may be reordered, and lost without a report. Data without a reply
// is sent again after about a second per MiB, or later on a link that is known to be slower.
#define PONTOON_DELIVERY_BEST_EFFORT 0

// pontoon_set_delivery: messages from one server to another arrive in order, if at all. Data
// without a reply is sent again when a later request has one.
#define PONTOON_DELIVERY_ORDERED 1

// pontoon_set_delivery: every request gets a reply or a call of pontoon_undelivered. Without
// either, data is sent again after the longest election timeout plus a second per 16 KiB.
#define PONTOON_DELIVERY_REPORTED 2

// PontoonStep.ready: call pontoon_work.
#define PONTOON_READY_WORK 1

// PontoonStep.ready: call pontoon_apply.
#define PONTOON_READY_APPLY 2

// PontoonStep.ready: call pontoon_events.
#define PONTOON_READY_EVENTS 4

// PontoonStep.ready: call pontoon_reads.
#define PONTOON_READY_READS 8

// PontoonStep.ready: the result of pontoon_get_identity has changed.
#define PONTOON_READY_IDENTITY 16

// PontoonStep.ready: call pontoon_early. Set only after pontoon_enable_early.
#define PONTOON_READY_EARLY 32

// PontoonState.role: replies to candidates and leaders.
#define PONTOON_ROLE_FOLLOWER 0

// PontoonState.role: asks for votes.
#define PONTOON_ROLE_CANDIDATE 1

// PontoonState.role: takes commands and replicates them.
#define PONTOON_ROLE_LEADER 2

// PontoonState.role: asks whether it would win an election (PreVote).
#define PONTOON_ROLE_PRE_CANDIDATE 3

// PontoonEntry.kind: a command for the service.
#define PONTOON_ENTRY_COMMAND 0

// PontoonEntry.kind: a no-op. It only occupies an index, and `data` is empty.
#define PONTOON_ENTRY_NOOP 1

// PontoonEntry.kind: a membership change. Call pontoon_apply_change after applying it.
//
// `data` has the transition (1 byte), the number of servers (4 bytes), each server's ID (8 bytes)
// and new role (1 byte), and then any bytes of the program's own. Integers are little-endian. The
// role is 0 for removed, 1 for voter and 2 for learner.
//
// Transition 0 changes a single server in one step, and several through a joint configuration.
// Transition 1 always uses a joint configuration. Transition 2 does too, and stays in it until the
// program proposes a change without servers.
#define PONTOON_ENTRY_CHANGE 2

// PontoonSnapshot.members: the server is a voter.
#define PONTOON_SEAT_VOTER 1

// PontoonSnapshot.members: the server is a voter of the old configuration during a joint
// configuration, and still counts.
#define PONTOON_SEAT_OUTGOING 2

// PontoonSnapshot.members: the server receives the log and has no vote.
#define PONTOON_SEAT_LEARNER 4

// PontoonSnapshot.members: the server becomes a learner when the joint configuration ends.
#define PONTOON_SEAT_DEMOTED 8

// PontoonSnapshot.members: the server was removed. Its ID must not be used again.
#define PONTOON_SEAT_REMOVED 16

// PontoonPeer.mode: the leader is finding out where the logs agree.
#define PONTOON_PEER_PROBE 0

// PontoonPeer.mode: the leader sends entries as they come.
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

// PontoonEvent.kind: the server voted for `peer` in `term`. The last entry of
// `peer` is `index`, of term `log_term`. Candidates vote for themselves.
#define PONTOON_EVENT_VOTE 4

// PontoonEvent.kind: entries `index` to `last`, all of term `log_term`, were appended to the log,
// in `term`. `peer` is the leader that sent them, or this server. `digest` is the hash of the last
// command.
#define PONTOON_EVENT_APPEND 5

// PontoonEvent.kind: entries `index` to `last`, the end of the log, were removed,
// because `peer` sent other ones in `term`. `log_term` is the term of the first.
#define PONTOON_EVENT_TRUNCATE 6

// PontoonEvent.kind: a batch of work is done. What is durable now: `term`, the vote
// for `peer` (if has_peer), and the log up to `index`, an entry of `log_term`.
#define PONTOON_EVENT_PERSIST 7

// PontoonEvent.kind: the commit index moved from `last` to `index`, an entry of `log_term`. A
// leader (see `role`) counted replicas; a follower learned the index.
#define PONTOON_EVENT_COMMIT 8

// PontoonEvent.kind: pontoon_apply returned entry `index`, of term `log_term`, with a command of
// this `digest`.
#define PONTOON_EVENT_APPLY 9

// PontoonEvent.kind: pontoon_snapshot was given the state up to `index`, an entry
// of `log_term`.
#define PONTOON_EVENT_SNAPSHOT 10

// PontoonEvent.kind: a snapshot from `peer` replaced the log up to `index`, an
// entry of `log_term`.
#define PONTOON_EVENT_INSTALL 11

// PontoonEvent.kind: a membership takes effect, from entry `index` or from a snapshot up to there.
// There is one event for each server: `peer` is the server, and `role` is the sum of its
// PONTOON_SEAT flags. A node of the service profile also records these events when it starts.
#define PONTOON_EVENT_MEMBER 12

// PontoonMessageInfo.kind: new entries, or a heartbeat (section 5.3 of the paper).
#define PONTOON_MESSAGE_APPEND_ENTRIES 1

// PontoonMessageInfo.kind: a candidate asks for a vote (section 5.2).
#define PONTOON_MESSAGE_REQUEST_VOTE 2

// PontoonMessageInfo.kind: a chunk of a snapshot (section 7).
#define PONTOON_MESSAGE_INSTALL_SNAPSHOT 3

// PontoonMessageInfo.kind: the leader asks the transfer target to start an election.
#define PONTOON_MESSAGE_TIMEOUT_NOW 4

// PontoonMessageInfo.kind: a server asks its leader for a read index, for pontoon_read.
#define PONTOON_MESSAGE_READ_INDEX 5

// PontoonMessageInfo.kind: a server asks whether it would be elected.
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
    // A callback called a function on its own node, or pontoon_free. Nothing
    // changed.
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
    // An index that cannot be snapshotted, or a batch that is not outstanding.
    // Nothing changed.
    PONTOON_ERR_OUT_OF_RANGE = 12,
    // There is nothing to do. Not an error.
    PONTOON_ERR_NO_WORK = 13,
    // The last batch of work is not done yet, or another thread is draining
    // the node. Nothing changed.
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
    // sizeof(PontoonConfig).
    size_t struct_size;
    // This server's ID.
    uint64_t id;
    // The IDs of all servers in the cluster, including this one. In the service profile these are the
    // initial voters, which entries and snapshots change later. A server that joins later passes the
    // same list as the initial members did. It is empty if the first entry names them.
    const uint64_t *voters;
    // Number of servers, at most PONTOON_VOTERS_MAX.
    size_t voters_len;
    // Seed of the random election timeouts. Give every server its own: with equal
    // timeouts no election succeeds.
    uint64_t seed;
    // PONTOON_PROFILE_LAB or PONTOON_PROFILE_SERVICE.
    uint32_t profile;
    // Limit of the messages with entries that are in flight to one peer.
    uint32_t max_inflight;
    // Shortest election timeout.
    uint64_t election_timeout_ms_min;
    // Election timeouts are shorter than this.
    uint64_t election_timeout_ms_max;
    // Longest time in which a leader sends nothing to a peer.
    uint64_t heartbeat_interval_ms;
    // Longest time for which a leader holds back new entries while earlier ones are in flight to the
    // peer, so that many entries share a message. With UINT64_MAX it holds none back.
    uint64_t coalesce_ms;
    // Limit of the entries in one message, in bytes, with 32 added for each entry. A single entry that
    // is larger is still sent. At most PONTOON_COMMAND_BYTES_MAX.
    size_t max_append_bytes;
    // Limit of the snapshot chunk in one message, in bytes. At most PONTOON_COMMAND_BYTES_MAX.
    size_t snapshot_chunk_bytes;
    // Number of events that are kept for pontoon_events. If there are more, the
    // oldest are lost. 0 records none.
    size_t trace_events;
    // 1: PontoonStored has whole_state and whole_snapshot. The node then keeps a
    // second copy of its log in memory. 0: they are empty.
    uint32_t whole_state;
    // 1: the program transfers snapshots out of band. It passes pontoon_snapshot a short reference to
    // the state, which the leader sends in one message. The receiver's program fetches the state and
    // then passes that message to pontoon_receive_snapshot. The leader's program calls
    // pontoon_snapshot_sent.
    uint32_t snapshots_by_reference;
    // 1: a leader serves reads under a lease, for most of an election timeout, without contacting
    // other servers. That needs bounded clock drift: no server's clock may run 10% faster than
    // another's, or pause. Give all servers the same value.
    uint32_t read_lease;
    // 0.
    uint32_t reserved;
} PontoonConfig;

// A byte string. `data` may be NULL if `len` is 0.
typedef struct PontoonBytes {
    // The first byte.
    const uint8_t *data;
    // Number of bytes.
    size_t len;
} PontoonBytes;

// A snapshot of the service's state, which replaces the log up to `index`.
typedef struct PontoonSnapshot {
    // Last entry that is part of the state; 0 if there is no snapshot.
    uint64_t index;
    // Term of that entry.
    uint64_t term;
    // The state, exactly as it was given to pontoon_snapshot.
    struct PontoonBytes data;
    // The membership after that entry; empty in the lab profile. Store it with the snapshot, and pass
    // it back to pontoon_make and pontoon_receive_snapshot. pontoon_snapshot ignores it. The first
    // byte is 1 if the leader leaves a joint configuration automatically. Each server follows as its
    // ID (8 bytes, little-endian) and the sum of its PONTOON_SEAT flags (1 byte).
    struct PontoonBytes members;
} PontoonSnapshot;

// One entry of the log.
typedef struct PontoonEntry {
    // The entry's index. The first entry of a log has index 1.
    uint64_t index;
    // The term in which a leader appended it.
    uint64_t term;
    // PONTOON_ENTRY_COMMAND, _NOOP or _CHANGE.
    uint32_t kind;
    // 0.
    uint32_t reserved;
    // The command or the change, exactly as it was given to pontoon_start or
    // pontoon_start_change.
    struct PontoonBytes data;
} PontoonEntry;

// A server's persistent state, or a change of it. pontoon_work returns the change since the last
// batch, and pontoon_make takes the whole state. Storage keeps either the individual fields or, if
// that is simpler, the two byte strings whole_state and whole_snapshot.
//
// To apply a change to the individual fields: replace the term and the vote. If there is a new
// snapshot, replace the old one and remove the entries up to snapshot.index. If entries_from is not 0,
// remove every entry from that index on, and append `entries`.
typedef struct PontoonStored {
    // sizeof(PontoonStored).
    size_t struct_size;
    // The server's current term.
    uint64_t term;
    // The server that got this one's vote in that term; 0 if has_vote is 0.
    uint64_t voted_for;
    // Whether the server has voted in that term. Store it atomically with the term: a server that
    // loses its vote can vote twice.
    uint32_t has_vote;
    // 0.
    uint32_t reserved;
    // The snapshot. In a change, its index is 0 if the stored snapshot is unchanged.
    struct PontoonSnapshot snapshot;
    // Index of the first of `entries`. In a change, 0 if the log stays as it is. For
    // pontoon_make, snapshot.index + 1, or 0 if there are no entries.
    uint64_t entries_from;
    // Consecutive entries. In a change there may be none: the log ends before
    // entries_from.
    const struct PontoonEntry *entries;
    // Number of entries.
    size_t entries_len;
    // All fields above except the snapshot's data, as one byte string. In a change it is empty unless
    // PontoonConfig.whole_state is 1. pontoon_make accepts it in place of the individual fields, which
    // must then be 0.
    struct PontoonBytes whole_state;
    // The snapshot's data, also in a change that has no new snapshot. It belongs to
    // whole_state: store both or neither.
    struct PontoonBytes whole_snapshot;
    // The commit index. Storage need not keep it: pontoon_make also accepts 0. If it is kept, the
    // entries up to it are applied immediately after a restart. Keep it if the membership can change:
    // a server that restarts after the last change may otherwise wait for votes from removed servers.
    uint64_t commit_index;
} PontoonStored;

// A node's handle. It is never 0, and never used again after pontoon_free.
typedef uint64_t PontoonNode;

// The node's next deadline and its pending outputs, after a call.
typedef struct PontoonStep {
    // sizeof(PontoonStep).
    size_t struct_size;
    // When to call pontoon_tick, unless a later call returns another deadline.
    uint64_t deadline_ms;
    // The sum of the PONTOON_READY flags that apply.
    uint32_t ready;
    // 0.
    uint32_t reserved;
} PontoonStep;

// The log position of a proposed command. The command is committed when pontoon_apply returns an entry
// with this index and this term. If the entry with this index has another term, the command is lost.
typedef struct PontoonStarted {
    // sizeof(PontoonStarted).
    size_t struct_size;
    // Index of the new entry.
    uint64_t index;
    // Its term.
    uint64_t term;
} PontoonStarted;

// A message for another server.
typedef struct PontoonMessage {
    // The receiver's ID.
    uint64_t to;
    // The request ID. For a request, pass it to pontoon_undelivered if the message is lost. For a
    // reply, it is the `ticket` that was passed to pontoon_receive with the request.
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
    // sizeof(PontoonApply).
    size_t struct_size;
    // If its index is not 0, the service's whole state is replaced by it, and there
    // are no entries.
    struct PontoonSnapshot snapshot;
    // Consecutive entries, to be applied in order.
    const struct PontoonEntry *entries;
    // Number of entries.
    size_t entries_len;
} PontoonApply;

// The callbacks of pontoon_drain. Their pointer arguments are valid only during the callback. A
// callback must return normally: no longjmp and no C++ exception may leave it.
typedef struct PontoonCallbacks {
    // sizeof(PontoonCallbacks).
    size_t struct_size;
    // Makes the change durable atomically, and returns 0. Any other result stops the node with
    // PONTOON_ERR_STORAGE. Must not be NULL.
    int (*persist)(void *context, const struct PontoonStored *change);
    // Sends a message. The network may lose it. Must not be NULL.
    void (*send)(void *context, const struct PontoonMessage *message);
    // Gives entries or a snapshot to the service. If NULL, they wait for
    // pontoon_apply, which any thread may call.
    void (*apply)(void *context, const struct PontoonApply *apply);
} PontoonCallbacks;

// One batch of work. Do it in the order of the fields: send `early`, make `persist`
// durable, send `messages`, call pontoon_work_done.
typedef struct PontoonWork {
    // sizeof(PontoonWork).
    size_t struct_size;
    // The batch's number, for pontoon_work_done.
    uint64_t sequence;
    // A leader's requests. They may leave before `persist` is durable (Raft thesis,
    // section 10.2.1).
    const struct PontoonMessage *early;
    // Number of early messages.
    size_t early_len;
    // What has changed and must be durable, all of it or nothing, before any of
    // `messages` leaves. NULL if nothing has changed.
    const struct PontoonStored *persist;
    // All other messages.
    const struct PontoonMessage *messages;
    // Number of messages.
    size_t messages_len;
} PontoonWork;

// A leader's requests that need not wait for the outstanding batch.
typedef struct PontoonEarly {
    // sizeof(PontoonEarly).
    size_t struct_size;
    // Send them like PontoonWork.early.
    const struct PontoonMessage *messages;
    // Number of messages.
    size_t messages_len;
} PontoonEarly;

// A node's state, from pontoon_get_state.
typedef struct PontoonState {
    // sizeof(PontoonState).
    size_t struct_size;
    // This server.
    uint64_t id;
    // Its current term.
    uint64_t term;
    // PONTOON_ROLE_FOLLOWER, _PRE_CANDIDATE, _CANDIDATE or _LEADER.
    uint32_t role;
    // Whether the leader of this term is known.
    uint32_t has_leader;
    // That leader; 0 if has_leader is 0.
    uint64_t leader;
    // Highest index that is known to be committed.
    uint64_t commit_index;
    // Highest index that pontoon_apply has returned.
    uint64_t delivered_index;
    // Highest index that is durable on this server.
    uint64_t stable_index;
    // Last index of the log.
    uint64_t last_index;
    // Term of that entry.
    uint64_t last_term;
    // Last index in the snapshot; 0 without one.
    uint64_t snapshot_index;
    // Term of that entry.
    uint64_t snapshot_term;
    // Size of all stored entries in bytes, with 32 added for each. Use it to decide when to take a
    // snapshot.
    uint64_t log_bytes;
} PontoonState;

// What a leader knows of another server.
typedef struct PontoonPeer {
    // The server.
    uint64_t id;
    // Highest index that is known to be durable there.
    uint64_t match_index;
    // Index of the next entry to send, after the snapshot if that is being sent.
    uint64_t next_index;
    // PONTOON_PEER_PROBE, _REPLICATE or _SNAPSHOT.
    uint32_t mode;
    // Whether the server replied within the shortest election timeout.
    uint32_t is_active;
    // For a learner: whether it has caught up with the log.
    uint32_t is_caught_up;
    // 0.
    uint32_t reserved;
} PontoonPeer;

// The result of a pontoon_read.
typedef struct PontoonRead {
    // The read ID that was passed to pontoon_read.
    uint64_t read;
    // The service may serve the read once it has applied the log up to this index.
    uint64_t index;
    // 0 if no leader was found: retry the read.
    uint32_t has_index;
    // 0.
    uint32_t reserved;
} PontoonRead;

// The results of pontoon_read calls since the last pontoon_reads.
typedef struct PontoonReads {
    // sizeof(PontoonReads).
    size_t struct_size;
    // The results, in any order.
    const struct PontoonRead *reads;
    // Number of results.
    size_t reads_len;
} PontoonReads;

// The identity of a node that was created by pontoon_make_with_identity.
typedef struct PontoonIdentity {
    // sizeof(PontoonIdentity).
    size_t struct_size;
    // The ID of the node's storage.
    uint64_t storage_id;
    // The cluster's ID; 0 until it is final.
    uint64_t cluster_id;
    // 1 if the storage is empty and the cluster already exists. The node waits for a leader.
    uint32_t is_waiting;
    // 1 if a majority of the node's voters belongs to another cluster. Stop the node.
    uint32_t is_rejected;
    // Servers that have a new or rolled-back storage and do not count in a majority yet, in
    // ascending order. This server may be one of them.
    const uint64_t *untrusted;
    // Number of such servers.
    size_t untrusted_len;
    // One line of UTF-8 for each server of another cluster that the node recently had
    // contact with. It names both sides.
    struct PontoonBytes conflicts;
} PontoonIdentity;

// What a node with an identity knows about storages that lost data.
typedef struct PontoonLosses {
    // sizeof(PontoonLosses).
    size_t struct_size;
    // 1 if so many voters have lost their storage that no leader can be elected, even with
    // all servers running. pontoon_recover is the way out.
    uint32_t needs_recovery;
    // 0.
    uint32_t reserved;
    // Followers that have lost entries after acknowledging them to this leader, since the
    // last pontoon_take_losses.
    const uint64_t *rolled_back;
    // Number of such servers.
    size_t rolled_back_len;
} PontoonLosses;

// A store's handle. It is never 0, and never used again after pontoon_store_close.
typedef uint64_t PontoonStore;

// One node's change, for pontoon_store_save.
typedef struct PontoonSave {
    // The node's group in the store: any number that belongs to no other node.
    uint64_t group;
    // The change from PontoonWork.persist or from the persist callback. NULL if nothing has changed.
    const struct PontoonStored *change;
} PontoonSave;

// Something that happened inside a node. Each PONTOON_EVENT says which fields it
// has; the others are 0.
typedef struct PontoonEvent {
    // PONTOON_EVENT_TIMEOUT, _TIMER_RESET and so on.
    uint32_t kind;
    // A PONTOON_ROLE constant, or for PONTOON_EVENT_MEMBER a sum of PONTOON_SEAT flags.
    uint32_t role;
    // Whether there is a `peer`.
    uint32_t has_peer;
    // 0.
    uint32_t reserved;
    // A server; 0 if has_peer is 0.
    uint64_t peer;
    // A term.
    uint64_t term;
    // An index.
    uint64_t index;
    // The term of an entry.
    uint64_t log_term;
    // A second index.
    uint64_t last;
    // A hash of a command. Equal commands have equal hashes.
    uint64_t digest;
} PontoonEvent;

// What happened inside a node since the last pontoon_events.
typedef struct PontoonEvents {
    // sizeof(PontoonEvents).
    size_t struct_size;
    // The oldest first.
    const struct PontoonEvent *events;
    // Number of events.
    size_t events_len;
    // Number of events before these that were lost, because there were more than
    // PontoonConfig.trace_events.
    uint64_t lost;
} PontoonEvents;

// The decoded fields of a message. Fields that its type does not have are 0.
typedef struct PontoonMessageInfo {
    // sizeof(PontoonMessageInfo).
    size_t struct_size;
    // The server that sends it.
    uint64_t from;
    // The server that it is for.
    uint64_t to;
    // A PONTOON_MESSAGE number.
    uint32_t kind;
    // Whether it is the reply to a request of that kind.
    uint32_t is_reply;
    // The sender's term.
    uint64_t term;
    // In a request: prevLogIndex, the candidate's last index, or the snapshot's last index. In a reply
    // to AppendEntries: the last index at which the logs match or, if `ok` is 0, a hint where the
    // leader should look for it.
    uint64_t index;
    // The term of that entry, if the message has it.
    uint64_t log_term;
    // Number of entries.
    uint64_t entries_len;
    // Term of the last one.
    uint64_t entries_term;
    // leaderCommit.
    uint64_t commit_index;
    // In a reply: success, vote granted, or snapshot installed.
    uint32_t ok;
    // 0.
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
// Errors: the usual, STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_tick(PontoonNode node,
                           uint64_t now_ms,
                           struct PontoonStep *step);

// Passes the node a message: the `len` bytes of a PontoonMessage from another server. `ticket` is
// a request ID that the caller chooses. A request gets exactly one reply, with this `ticket`, in a
// later batch of work, however long that takes. For a reply, `ticket` is ignored.
//
// Errors: the usual, NULL, STRUCT_SIZE, TOO_LARGE, VERSION, DECODE, UNKNOWN_PEER, SNAPSHOT. Treat
// a rejected message as lost.
PONTOON_MUST_USE
PontoonStatus pontoon_receive(PontoonNode node,
                              uint64_t now_ms,
                              uint64_t ticket,
                              const uint8_t *data,
                              size_t len,
                              struct PontoonStep *step);

// Like pontoon_receive, for a message that refers to a snapshot. Call it after the program has
// fetched that snapshot. `snapshot` is NULL if the program fetched the snapshot that the message
// names. Otherwise it describes the fetched one, whose index may be higher. Only with
// PontoonConfig.snapshots_by_reference.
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
// Errors: the usual, NULL, STRUCT_SIZE, TOO_LARGE, NOT_LEADER.
PONTOON_MUST_USE
PontoonStatus pontoon_start(PontoonNode node,
                            uint64_t now_ms,
                            const uint8_t *command,
                            size_t len,
                            struct PontoonStarted *started,
                            struct PontoonStep *step);

// Gives the node the service's state after it has applied entry `index`, and none
// after it. The node then drops the entries up to there.
//
// Errors: the usual, NULL, STRUCT_SIZE, TOO_LARGE (above 1.5 GiB, or a reference above
// PONTOON_COMMAND_BYTES_MAX), OUT_OF_RANGE (the last snapshot already has `index`, or
// pontoon_apply has not returned it yet).
PONTOON_MUST_USE
PontoonStatus pontoon_snapshot(PontoonNode node,
                               uint64_t now_ms,
                               uint64_t index,
                               const uint8_t *data,
                               size_t len,
                               struct PontoonStep *step);

// Does all the work that a node has, by callbacks: for each batch it sends the early
// messages, persists the change, sends the other messages, and applies what is
// committed. `context` is passed to every callback.
//
// Other threads may call the node meanwhile, and the drain also does the work that their calls
// cause. A callback may call other nodes. On its own node it may call only pontoon_kill and
// pontoon_last_error: other functions fail with REENTRY.
//
// Errors: the usual, NULL, STRUCT_SIZE, STORAGE (persist failed), WORK_OUTSTANDING (a batch of
// pontoon_work is not done, or another thread is draining the node and will do all pending work).
PONTOON_MUST_USE
PontoonStatus pontoon_drain(PontoonNode node,
                            uint64_t now_ms,
                            const struct PontoonCallbacks *callbacks,
                            void *context,
                            struct PontoonStep *step);

// Takes the next batch of work. What it points to is valid, and does not change,
// until pontoon_work_done or pontoon_free; all other functions may be called
// meanwhile. If the change cannot be made durable, send none of `messages`, free the
// node, and make it again from what is stored.
//
// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK, WORK_OUTSTANDING.
PONTOON_MUST_USE
PontoonStatus pontoon_work(PontoonNode node,
                           uint64_t now_ms,
                           struct PontoonWork *work);

// Reports that batch `sequence` is durable and that its messages were sent.
//
// Errors: the usual, STRUCT_SIZE, OUT_OF_RANGE (that batch is not outstanding),
// WORK_OUTSTANDING (another thread is draining the node).
PONTOON_MUST_USE
PontoonStatus pontoon_work_done(PontoonNode node,
                                uint64_t now_ms,
                                uint64_t sequence,
                                struct PontoonStep *step);

// Makes later steps report PONTOON_READY_EARLY. A program that does not call this never
// sees that flag.
//
// Errors: the usual.
PONTOON_MUST_USE PontoonStatus pontoon_enable_early(PontoonNode node);

// Takes the requests that a leader would otherwise hold until the outstanding batch is
// done: new entries, the commit index, heartbeats, read confirmations and snapshots. They
// may leave before that batch is durable (Raft thesis, section 10.2.1). The leader still
// counts itself only for durable entries, and the next batch writes the entries that were
// sent this way. Calling this is optional. Stop calling it when a write hangs: the
// heartbeats would keep a leader in place that can apply nothing.
//
// What `*early` points to is valid until the next pontoon_early or pontoon_free. The
// outstanding batch is not changed, so another thread may be writing it.
//
// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK (nothing is due, no batch is outstanding,
// or this server is not the leader).
PONTOON_MUST_USE
PontoonStatus pontoon_early(PontoonNode node,
                            uint64_t now_ms,
                            struct PontoonEarly *early,
                            struct PontoonStep *step);

// Takes the next thing to apply: a snapshot, or at least one entry. Further entries are included
// while the total is at most `max_bytes`, with 32 added for each entry. A node returns every
// committed entry once, in order, starting after the snapshot that was passed to pontoon_make.
// What `*apply` points to is valid until the next pontoon_apply, pontoon_drain with an apply
// callback, or pontoon_free.
//
// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK, WORK_OUTSTANDING (another thread is
// draining the node, with an apply callback).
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
// log. Only the service profile can change its membership.
//
// Errors: the usual, NULL, STRUCT_SIZE, TOO_LARGE, DECODE, NOT_LEADER, BUSY (possible later),
// MEMBERS (the change is invalid).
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
// Errors: the usual, STRUCT_SIZE, OUT_OF_RANGE (there is no such entry; perhaps a snapshot
// took its place).
PONTOON_MUST_USE
PontoonStatus pontoon_apply_change(PontoonNode node,
                                   uint64_t now_ms,
                                   uint32_t accepted,
                                   struct PontoonStep *step);

// Writes the membership in effect, in the form of PontoonSnapshot.members: at most `buffer_len`
// bytes. `*needed` is set to its length: to query it, pass NULL and 0.
//
// Errors: the usual, NULL.
PONTOON_MUST_USE
PontoonStatus pontoon_get_members(PontoonNode node,
                                  uint8_t *buffer,
                                  size_t buffer_len,
                                  size_t *needed);

// Writes the leader's view of every other server, in order of ID: at most `peers_len` structs.
// `*needed` is set to the number of those servers, or to 0 if this server is not the leader.
//
// Errors: the usual, NULL.
PONTOON_MUST_USE
PontoonStatus pontoon_get_peers(PontoonNode node,
                                struct PontoonPeer *peers,
                                size_t peers_len,
                                size_t *needed);

// Transfers leadership to server `to`, another voter, as soon as it has the whole log. Until then,
// and for at most one election timeout, the leader accepts no commands. Only in the service
// profile.
//
// Errors: the usual, STRUCT_SIZE, NOT_LEADER, MEMBERS (`to` is not another voter).
PONTOON_MUST_USE
PontoonStatus pontoon_transfer(PontoonNode node,
                               uint64_t now_ms,
                               uint64_t to,
                               struct PontoonStep *step);

// Makes a follower forget its leader, so that it can grant votes without waiting for the election
// timeout. Call it when you know that the leader is down. It has no effect if
// PontoonConfig.read_lease is set.
//
// Errors: the usual, STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_forget_leader(PontoonNode node,
                                    uint64_t now_ms,
                                    struct PontoonStep *step);

// Requests the index up to which the log must be applied for a linearizable read. It works on any
// server. pontoon_reads returns the result, unless a message is lost: retry after an election
// timeout, with a new ID. `read` is an ID that this server has never used, even before a restart,
// such as the time in nanoseconds. In the lab profile the result may be the index of the next
// command, because a new leader commits nothing until it gets one.
//
// Errors: the usual, STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_read(PontoonNode node,
                           uint64_t now_ms,
                           uint64_t read,
                           struct PontoonStep *step);

// Takes the results of pontoon_read since the last call. What `*reads` points to is valid until
// the next pontoon_reads or pontoon_free.
//
// Errors: the usual, NULL, STRUCT_SIZE.
PONTOON_MUST_USE PontoonStatus pontoon_reads(PontoonNode node, struct PontoonReads *reads);

// Reports to the leader that the program has transferred a snapshot to server `to`. If the
// transfer failed, call pontoon_undelivered instead. Until one of these calls, that server gets
// only heartbeats. Only with PontoonConfig.snapshots_by_reference.
//
// Errors: the usual, STRUCT_SIZE.
PONTOON_MUST_USE
PontoonStatus pontoon_snapshot_sent(PontoonNode node,
                                    uint64_t now_ms,
                                    uint64_t to,
                                    struct PontoonStep *step);

// Keeps the last `bytes` of entries that a snapshot replaces, with 32 added for each entry. A
// follower that is only slightly behind then gets entries instead of the snapshot. The default is
// 0, and a change applies from the next snapshot. The tail is only in memory: it is empty after
// pontoon_make, and after a snapshot from a leader.
//
// Errors: the usual.
PONTOON_MUST_USE PontoonStatus pontoon_set_log_tail(PontoonNode node, size_t bytes);

// Stops sending entries to a follower while `bytes` or more of them are in flight, with 32 added
// for each entry. The last message may exceed the limit. The default is 16 MiB, and 0 is no limit.
//
// Errors: the usual.
PONTOON_MUST_USE PontoonStatus pontoon_set_max_inflight_bytes(PontoonNode node, size_t bytes);

// Declares what the program's transport guarantees, so that a leader can tell lost data from slow
// data. The default is PONTOON_DELIVERY_BEST_EFFORT. A wrong declaration costs time or bandwidth,
// and never safety.
//
// Errors: the usual, CONFIG (`delivery` is not a PONTOON_DELIVERY constant).
PONTOON_MUST_USE PontoonStatus pontoon_set_delivery(PontoonNode node, uint32_t delivery);

// Replaces the membership in effect, without a log entry: `len` bytes in the form of
// PontoonSnapshot.members. This is for a program that keeps the membership itself, as programs
// written for etcd's Raft do. Nothing is stored, and the program is responsible for safety: all
// servers must go through the same memberships. Only in the service profile, and without
// identities.
//
// Errors: the usual, NULL, STRUCT_SIZE, DECODE, MEMBERS.
PONTOON_MUST_USE
PontoonStatus pontoon_set_members(PontoonNode node,
                                  uint64_t now_ms,
                                  const uint8_t *members,
                                  size_t len,
                                  struct PontoonStep *step);

// Like pontoon_make, for a node of the service profile that detects lost and foreign
// storage. A server that restarts with an empty storage does not count in a majority until
// a leader has brought it up to date, and messages of other clusters are rejected.
//
// Draw `storage_id` at random for every call. It is used only if `stored` has no identity yet.
// Storage needs no change: it keeps the identity in entries of kind PONTOON_ENTRY_CHANGE whose
// first byte is 3. Such an entry is stored in place of a new entry, or after the last one, and
// pontoon_apply never returns it. The node works with nodes of pontoon_make, so a cluster can
// switch one server at a time. A server cannot switch back, and no node of pontoon_make can join
// once the cluster has its ID.
//
// A replaced storage may be bootstrapped with other members than the initial ones. The node
// then discards that entry, and pontoon_apply returns index 1 again with the cluster's.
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

// Describes the node's identity, and clears PONTOON_READY_IDENTITY. What `*identity` points
// to is valid until the next pontoon_get_identity or pontoon_free.
//
// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK (pontoon_make made the node).
PONTOON_MUST_USE
PontoonStatus pontoon_get_identity(PontoonNode node,
                                   struct PontoonIdentity *identity);

// Describes storages that lost data. Call it with pontoon_get_identity. What `*losses` points to
// is valid until the next pontoon_take_losses or pontoon_free.
//
// Errors: the usual, NULL, STRUCT_SIZE.
PONTOON_MUST_USE PontoonStatus pontoon_take_losses(PontoonNode node, struct PontoonLosses *losses);

// Writes a request that finds out which server replies at an address. It changes nothing at its
// receiver, and every version of the service profile replies to it. `to` may be this server.
// Pass the reply to pontoon_check_probe, not to pontoon_receive.
//
// At most `len` bytes are written, and `*needed` is the request's length, which is below 64.
//
// Errors: the usual, NULL.
PONTOON_MUST_USE
PontoonStatus pontoon_probe(PontoonNode node,
                            uint64_t to,
                            uint8_t *buffer,
                            size_t len,
                            size_t *needed);

// Checks that the reply to pontoon_probe is from server `to` of this cluster, or from one that
// can join it. `*is_new` is 1 if that server counts only after a leader has admitted its
// storage, and otherwise 0. Nothing changes.
//
// Errors: the usual, NULL, DECODE, VERSION, TOO_LARGE, UNKNOWN_PEER (another server replied;
// pontoon_last_error says which).
PONTOON_MUST_USE
PontoonStatus pontoon_check_probe(PontoonNode node,
                                  uint64_t to,
                                  const uint8_t *data,
                                  size_t len,
                                  uint32_t *is_new);

// Makes this server the only member of a new cluster, which starts with its whole log. It is
// the last resort after a majority of the storages is lost: committed entries that this server
// lacks are lost, and its uncommitted entries take effect. The next batch of work stores the
// result. Draw `cluster_id` at random, and not 0. The old servers are rejected from then on.
//
// Errors: the usual, STRUCT_SIZE, MEMBERS (the node has no identity, or no entry of a cluster).
PONTOON_MUST_USE
PontoonStatus pontoon_recover(PontoonNode node,
                              uint64_t now_ms,
                              uint64_t cluster_id,
                              struct PontoonStep *step);

// Like pontoon_recover. The last change, which names only this server, has these bytes as its
// context, for instance the server's new address.
//
// Errors: as for pontoon_recover, and NULL, TOO_LARGE.
PONTOON_MUST_USE
PontoonStatus pontoon_recover_with_context(PontoonNode node,
                                           uint64_t now_ms,
                                           uint64_t cluster_id,
                                           const uint8_t *context,
                                           size_t len,
                                           struct PontoonStep *step);

// Opens the store in the directory `folder`, and creates the directory if it does not exist. A
// store can be open only once, in one process. A write that a crash interrupted is discarded. With
// any other corruption, the call fails and changes nothing. A store of format 1 is migrated to
// format 2. That needs free space for a second copy of the log, and older libraries cannot open
// the result. Only the owner has access to the files.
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

// Reads all that was saved for a group, for pontoon_make. A group without saves yields the state
// of a server that has never run. What `*stored` points to is valid until the next
// pontoon_store_load or pontoon_store_close. If `stored` is NULL, the call only frees that memory.
//
// Errors: BAD_HANDLE, STRUCT_SIZE, DECODE, STORAGE, PANIC.
PONTOON_MUST_USE
PontoonStatus pontoon_store_load(PontoonStore store,
                                 uint64_t group,
                                 struct PontoonStored *stored,
                                 char *error,
                                 size_t error_len);

// Makes the changes of any number of nodes durable atomically, with one write and one sync. Save
// the changes of many nodes together, because the sync takes most of the time. Each group may
// appear only once.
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

// Removes all that was saved for a group, durably.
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
// `report`: one line for the store and one for each group, or on failure an error message. At most
// `report_len` bytes are written, including the final NUL. Unless `needed` is NULL, `*needed` is
// set to the required report_len. The store is not changed.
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
// Errors: the usual, STRUCT_SIZE, UNKNOWN_PEER.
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
// Errors: the usual, NULL, STRUCT_SIZE.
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

// Writes the snapshot reference in a message to `buffer`, as it was passed to pontoon_snapshot. At
// most `buffer_len` bytes are written. `*needed` is set to the reference's length: to query it,
// pass NULL and 0.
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
