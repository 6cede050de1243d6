/* A Raft of your own under the Go tests of the 6.824 and 6.5840 labs.
 *
 * Build a shared library that defines `pontoon_lab`, and run: labrun test -impl ./libmyraft.so
 * This interface is independent of pontoon.h, and the library links nothing of Pontoon.
 *
 * The library is passive. It starts no thread, reads no clock and never waits, so that tests
 * run in virtual time and a seed repeats them. The host makes one call at a time, for all
 * servers, but not always on the same thread. A call may use two seconds of CPU time.
 *
 * Times are nanoseconds on one monotonic clock, and far from 0. Servers are numbered from 0 and
 * log entries from 1. Bytes are valid until the function that receives them returns. */
#ifndef PONTOON_LAB_H
#define PONTOON_LAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PONTOON_LAB_VERSION 1

/* `data` may be NULL if `size` is 0. */
typedef struct PontoonLabBytes {
  const uint8_t *data;
  size_t size;
} PontoonLabBytes;

/* The callbacks. Use them only during a call; they act for the server of that call. They take
 * effect when it returns: first the last `persist`, then the others in order. */
typedef struct PontoonLabHost {
  /* Sends a request. Later, `step` receives its reply or its failure. */
  void (*send)(uint32_t peer, PontoonLabBytes request);
  /* Replies to the request that `step` is handling. Without a reply, the request fails. */
  void (*reply)(PontoonLabBytes reply);
  /* Saves the state and the snapshot atomically. NULL keeps the saved snapshot. */
  void (*persist)(PontoonLabBytes state, const PontoonLabBytes *snapshot);
  /* Delivers a committed command to the service, with the bytes that `start` received. */
  void (*apply)(uint64_t index, PontoonLabBytes command);
  /* Delivers a leader's snapshot, whose last entry has this index and term. */
  void (*apply_snapshot)(uint64_t index, uint64_t term, PontoonLabBytes snapshot);
  /* Fails the test with a message. Further messages are added as lines. */
  void (*fail)(PontoonLabBytes message);
} PontoonLabHost;

/* What `step` receives. */
#define PONTOON_LAB_REQUEST 0 /* `request` from `peer` */
#define PONTOON_LAB_REPLY 1   /* `reply` from `peer` to this server's `request` */
#define PONTOON_LAB_FAILED 2  /* this server's `request` to `peer`, or its reply, was lost */

typedef struct PontoonLab {
  uint32_t version; /* PONTOON_LAB_VERSION; the first field in every version */

  /* Creates server `me` from what it last persisted; a new server's `state` is empty. `host`
   * stays valid forever. All random numbers must derive from `seed`. */
  void *(*make)(const PontoonLabHost *host, uint32_t me, uint32_t servers, uint64_t seed, uint64_t now,
                PontoonLabBytes state, PontoonLabBytes snapshot);
  /* Appends a command and returns its index, or returns 0 if the server is not the leader. */
  uint64_t (*start)(void *server, uint64_t now, PontoonLabBytes command);
  /* Stores the current term, and reports whether the server believes that it is the leader. */
  bool (*get_state)(void *server, uint64_t *term);
  /* Passes the service's snapshot of all entries through `index`, which the log may now drop. */
  void (*snapshot)(void *server, uint64_t now, uint64_t index, PontoonLabBytes snapshot);
  /* Handles a message. */
  void (*step)(void *server, uint64_t now, uint32_t kind, uint32_t peer, PontoonLabBytes request,
               PontoonLabBytes reply);
  /* Follows every `make`, `start`, `snapshot` and `step`. It returns the time at which to call it
   * again; the host waits at least a millisecond. */
  uint64_t (*tick)(void *server, uint64_t now);
  /* Frees the server. This is its last call, and callbacks have no effect. */
  void (*kill)(void *server);

  /* May be NULL. Passes a message as JSON to the callback `reply`, so that labrun can check the
   * rules of Raft: {"RequestVote": {"term": 2, "last_log_index": 7, "last_log_term": 1}} */
  void (*describe)(bool is_reply, PontoonLabBytes message);
} PontoonLab;

extern const PontoonLab pontoon_lab;

#ifdef __cplusplus
}
#endif

#endif
