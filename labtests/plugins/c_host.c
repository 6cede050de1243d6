/* Pontoon under the lab's tests, through a host in C: make test-2A C_HOST=1
 *
 * It implements pontoon_lab.h with the calls of pontoon.h that correspond to the lab's interface:
 *
 *   Make       pontoon_make
 *   Start      pontoon_start
 *   GetState   pontoon_get_state
 *   persist    the callback of pontoon_drain
 *   Kill       pontoon_kill
 *
 * pontoon_drain passes a leader's requests to its callback before the save. But the lab buffers what the
 * callbacks give it until this library's function returns, and then saves first. The leader therefore saves
 * its entries before it sends them, as the labs need. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pontoon.h"
#include "pontoon_lab.h"

#define NS_PER_MS UINT64_C(1000000)

/* A request begins with its ticket, which pontoon_undelivered needs if the request is lost. */
#define TICKET_BYTES sizeof(uint64_t)

typedef struct {
  PontoonNode node;
} Server;

/* The lab's callbacks. They act for the server of the current call. */
static const PontoonLabHost *lab;

static PontoonLabBytes to_lab(PontoonBytes bytes) { return (PontoonLabBytes){bytes.data, bytes.len}; }

static PontoonBytes from_lab(PontoonLabBytes bytes) { return (PontoonBytes){bytes.data, bytes.size}; }

static void *allocate(size_t size) {
  void *memory = calloc(1, size);
  if (!memory) abort();
  return memory;
}

static void fail(const char *message) { lab->fail((PontoonLabBytes){(const uint8_t *)message, strlen(message)}); }

/* Fails the test unless a call has succeeded. */
static void check(const Server *s, PontoonStatus status) {
  if (status == PONTOON_OK) return;
  char message[1024];
  bool has_message = pontoon_last_error(s->node, message, sizeof message, NULL) == PONTOON_OK && message[0];
  fail(has_message ? message : pontoon_status_text(status));
}

/* The callbacks of pontoon_drain. */

static int on_persist(void *context, const PontoonStored *change) {
  PontoonLabBytes snapshot = to_lab(change->whole_snapshot);
  bool is_snapshot_new = change->snapshot.index != 0;
  lab->persist(to_lab(change->whole_state), is_snapshot_new ? &snapshot : NULL);
  return PONTOON_DONE;
}

static void on_send(void *context, const PontoonMessage *message) {
  if (message->is_reply) {
    lab->reply(to_lab(message->data));
    return;
  }
  size_t size = TICKET_BYTES + message->data.len;
  uint8_t *request = allocate(size);
  memcpy(request, &message->ticket, TICKET_BYTES);
  memcpy(request + TICKET_BYTES, message->data.data, message->data.len);
  lab->send((uint32_t)message->to, (PontoonLabBytes){request, size});
  free(request);
}

static int on_apply(void *context, const PontoonApply *apply) {
  const PontoonSnapshot *snapshot = &apply->snapshot;
  if (snapshot->index != 0) lab->apply_snapshot(snapshot->index, snapshot->term, to_lab(snapshot->data));
  for (size_t i = 0; i < apply->entries_len; i++) lab->apply(apply->entries[i].index, to_lab(apply->entries[i].data));
  return PONTOON_DONE;
}

/* Does all pending work, and returns the time of the next tick. */
static uint64_t drain(Server *s, uint64_t now) {
  static const PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, on_apply};
  PontoonStep step = {.struct_size = sizeof step};
  check(s, pontoon_drain(s->node, now / NS_PER_MS, &callbacks, NULL, &step));
  return step.deadline_ms > UINT64_MAX / NS_PER_MS ? UINT64_MAX : step.deadline_ms * NS_PER_MS;
}

/* The functions of pontoon_lab.h. The lab calls tick after each input, so tick does the resulting work. */

static void *make(const PontoonLabHost *callbacks, uint32_t me, uint32_t servers, uint64_t seed, uint64_t now,
                  PontoonLabBytes state, PontoonLabBytes snapshot) {
  Server *s = allocate(sizeof *s);
  lab = callbacks;
  uint64_t *voters = allocate(servers * sizeof *voters);
  for (uint32_t i = 0; i < servers; i++) voters[i] = i;
  PontoonConfig config = {.struct_size = sizeof config,
                          .id = me,
                          .voters = voters,
                          .voters_len = servers,
                          .seed = seed,
                          .profile = PONTOON_PROFILE_LAB,
                          .whole_state = 1};
  PontoonStored stored = {
      .struct_size = sizeof stored, .is_loaded = 1, .whole_state = from_lab(state), .whole_snapshot = from_lab(snapshot)};
  char error[1024];
  if (pontoon_make(&config, &stored, now / NS_PER_MS, &s->node, error, sizeof error) != PONTOON_OK) fail(error);
  free(voters);
  /* The stored snapshot comes first. In the labs, the service loads that itself. */
  PontoonApply skipped = {.struct_size = sizeof skipped};
  PontoonState restored = {.struct_size = sizeof restored};
  check(s, pontoon_get_state(s->node, &restored));
  if (restored.snapshot_index != 0) check(s, pontoon_apply(s->node, 0, &skipped));
  return s;
}

static uint64_t start(void *server, uint64_t now, PontoonLabBytes command) {
  const Server *s = server;
  PontoonStarted started = {.struct_size = sizeof started};
  PontoonStatus status = pontoon_start(s->node, now / NS_PER_MS, command.data, command.size, &started, NULL);
  if (status != PONTOON_ERR_NOT_LEADER) check(s, status);
  return started.index;
}

static bool get_state(void *server, uint64_t *term) {
  const Server *s = server;
  PontoonState state = {.struct_size = sizeof state};
  check(s, pontoon_get_state(s->node, &state));
  *term = state.term;
  return state.role == PONTOON_ROLE_LEADER;
}

static void snapshot(void *server, uint64_t now, uint64_t index, PontoonLabBytes state) {
  const Server *s = server;
  PontoonStatus status = pontoon_snapshot(s->node, now / NS_PER_MS, index, state.data, state.size, NULL);
  /* A newer snapshot from the leader may have overtaken the service's. */
  if (status != PONTOON_ERR_OUT_OF_RANGE) check(s, status);
}

static void step(void *server, uint64_t now, uint32_t kind, uint32_t peer, PontoonLabBytes request, PontoonLabBytes reply) {
  Server *s = server;
  uint64_t ticket, now_ms = now / NS_PER_MS;
  memcpy(&ticket, request.data, TICKET_BYTES);
  switch (kind) {
  case PONTOON_LAB_REQUEST:
    check(s, pontoon_receive(s->node, now_ms, ticket, request.data + TICKET_BYTES, request.size - TICKET_BYTES, NULL));
    drain(s, now); /* the lab accepts the reply only during this call */
    break;
  case PONTOON_LAB_REPLY:
    check(s, pontoon_receive(s->node, now_ms, 0, reply.data, reply.size, NULL));
    break;
  case PONTOON_LAB_FAILED:
    check(s, pontoon_undelivered(s->node, now_ms, peer, ticket, NULL));
    break;
  }
}

static uint64_t tick(void *server, uint64_t now) {
  Server *s = server;
  check(s, pontoon_tick(s->node, now / NS_PER_MS, NULL));
  return drain(s, now);
}

static void kill_server(void *server) {
  Server *s = server;
  check(s, pontoon_kill(s->node));
  if (pontoon_tick(s->node, 0, NULL) != PONTOON_ERR_KILLED) fail("the node still accepts calls after pontoon_kill");
  check(s, pontoon_free(s->node));
  free(s);
}

/* Writes a message as JSON, so that labrun can check the rules of Raft. labrun reads only the number of a
 * request's entries and the last one's term, so every entry is given that term. */
static void describe(bool is_reply, PontoonLabBytes message) {
  static const struct { const char *name, *entry, *result; } rpcs[] = {
      [PONTOON_MESSAGE_APPEND_ENTRIES] = {"AppendEntries", "prev_log", "success"},
      [PONTOON_MESSAGE_REQUEST_VOTE] = {"RequestVote", "last_log", "vote_granted"},
      [PONTOON_MESSAGE_INSTALL_SNAPSHOT] = {"InstallSnapshot", "last_included", "success"},
  };
  size_t skip = is_reply ? 0 : TICKET_BYTES;
  PontoonMessageInfo m = {.struct_size = sizeof m};
  if (pontoon_describe(message.data + skip, message.size - skip, &m) != PONTOON_OK) return;
  char *json;
  size_t size;
  FILE *out = open_memstream(&json, &size);
  if (!out) abort();
  fprintf(out, "{\"%s\":{\"term\":%" PRIu64, rpcs[m.kind].name, m.term);
  if (is_reply) {
    fprintf(out, ",\"%s\":%s", rpcs[m.kind].result, m.ok ? "true" : "false");
  } else {
    const char *entry = rpcs[m.kind].entry;
    fprintf(out, ",\"%s_index\":%" PRIu64 ",\"%s_term\":%" PRIu64, entry, m.index, entry, m.log_term);
  }
  if (!is_reply && m.kind == PONTOON_MESSAGE_APPEND_ENTRIES) {
    fprintf(out, ",\"leader_commit\":%" PRIu64 ",\"entries\":[", m.commit_index);
    for (uint64_t i = 0; i < m.entries_len; i++) fprintf(out, "%s{\"term\":%" PRIu64 "}", i ? "," : "", m.entries_term);
    fprintf(out, "]");
  }
  fprintf(out, "}}");
  fclose(out);
  lab->reply((PontoonLabBytes){(const uint8_t *)json, size});
  free(json);
}

const PontoonLab pontoon_lab = {PONTOON_LAB_VERSION, make, start, get_state, snapshot, step, tick, kill_server, describe};
