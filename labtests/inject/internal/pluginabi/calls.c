/* Loads the library, calls it, and queues what it asks for. Callbacks never enter Go. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "glue.h"

/* Limits of one call. They stop an endless loop before it exhausts the memory. */
#define MAX_EFFECTS (1 << 20)
#define MAX_BYTES (1 << 30)

static const PontoonLab *lab;
static uint32_t servers;
static bool may_reply;
static Effect effects[MAX_EFFECTS];
static size_t count, bytes;

static void record(const char *callback, int kind, uint64_t number, uint64_t term, PontoonLabBytes b) {
  guard_check_caller(callback);
  /* Only the last state is saved. */
  Effect *e = &effects[count];
  if (kind == DO_SAVE_STATE && count > 0 && e[-1].kind == kind) {
    e--, count--, bytes -= e->size;
    free(e->data);
  }
  if (count == MAX_EFFECTS || b.size > MAX_BYTES - bytes)
    guard_die("passed over a million messages or 1 GiB to the host", "look for an endless loop");
  *e = (Effect){kind, number, term, malloc(b.size + 1), b.size};
  if (!e->data) guard_die("ran out of memory", NULL);
  if (b.size > 0) memcpy(e->data, b.data, b.size);
  count++, bytes += b.size;
}

static void on_send(uint32_t peer, PontoonLabBytes request) {
  record("send", DO_SEND, peer, 0, request);
  if (peer >= servers) guard_die("sent a request to a server that does not exist", "servers are numbered from 0");
}

static void on_reply(PontoonLabBytes reply) {
  record("reply", DO_REPLY, 0, 0, reply);
  if (!may_reply) guard_die("replied without a request, or twice", NULL);
  may_reply = false;
}

static void on_persist(PontoonLabBytes state, const PontoonLabBytes *snapshot) {
  if (snapshot) record("persist", DO_SAVE_SNAPSHOT, 0, 0, *snapshot);
  record("persist", DO_SAVE_STATE, 0, 0, state);
}

static void on_apply(uint64_t index, PontoonLabBytes command) { record("apply", DO_APPLY, index, 0, command); }

static void on_apply_snapshot(uint64_t index, uint64_t term, PontoonLabBytes snapshot) {
  record("apply_snapshot", DO_APPLY_SNAPSHOT, index, term, snapshot);
}

static const PontoonLabHost host = {on_send, on_reply, on_persist, on_apply, on_apply_snapshot, guard_fail};

const char *glue_open(const char *path) {
  static char why[2048];
  guard_watch();
  guard_enter("its initialization", -1);
  void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
  guard_leave();
  if (!library) {
    snprintf(why, sizeof why, "cannot be loaded: %s", dlerror());
    return why;
  }
  if (!(lab = dlsym(library, "pontoon_lab")))
    return "does not export the symbol pontoon_lab: in Rust, add pontoon_lab::export!(YourType); in C, define it as "
           "pontoon_lab.h declares it";
  if (lab->version != PONTOON_LAB_VERSION) {
    snprintf(why, sizeof why, "has version %u of the interface pontoon_lab, but this labrun has version %d: %s",
             lab->version, PONTOON_LAB_VERSION,
             lab->version > PONTOON_LAB_VERSION ? "install a newer labrun" : "rebuild it with labrun's version");
    return why;
  }
#define NEED(call) \
  if (!lab->call) return "does not implement " #call ": that field of pontoon_lab is NULL";
  NEED(make) NEED(start) NEED(get_state) NEED(snapshot) NEED(step) NEED(tick) NEED(kill)
  return NULL;
}

/* Makes one call, unless an earlier one has failed. */
static void invoke(int op, const Input *in, Output *out, PontoonLabBytes a, PontoonLabBytes b) {
  static const char *const names[] = {"make", "start", "get_state", "snapshot", "step", "tick", "kill", "describe"};
  if (guard_failure()) return;
  void *server = (void *)out->server;
  may_reply = op == OP_DESCRIBE || (op == OP_STEP && in->kind == PONTOON_LAB_REQUEST);
  guard_enter(names[op], op == OP_DESCRIBE ? -1 : (int)in->me);
  switch (op) {
  case OP_MAKE: out->server = (uintptr_t)lab->make(&host, in->me, in->servers, in->number, in->now, a, b); break;
  case OP_START: out->index = lab->start(server, in->now, a); break;
  case OP_GET_STATE: out->leads = lab->get_state(server, &out->term); break;
  case OP_SNAPSHOT: lab->snapshot(server, in->now, in->number, a); break;
  case OP_STEP: lab->step(server, in->now, in->kind, in->peer, a, b); break;
  case OP_TICK: out->deadline = lab->tick(server, in->now); break;
  case OP_KILL: lab->kill(server); break;
  case OP_DESCRIBE:
    if (lab->describe) lab->describe(in->kind == PONTOON_LAB_REPLY, a);
    break;
  }
  guard_leave();
}

Output glue_call(Input in, const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size) {
  while (count > 0) free(effects[--count].data);
  bytes = 0, servers = in.servers;
  Output out = {.server = in.server, .effects = effects};
  PontoonLabBytes first = {a, a_size}, second = {b, b_size};

  if (in.op != OP_DESCRIBE) guard_capture();
  invoke(in.op, &in, &out, first, second);
  if (in.op == OP_START) invoke(OP_GET_STATE, &in, &out, first, second);
  if (in.op == OP_MAKE || in.op == OP_START || in.op == OP_SNAPSHOT || in.op == OP_STEP)
    invoke(OP_TICK, &in, &out, first, second);
  out.printed = guard_release();
  out.count = count, out.failure = guard_failure();
  return out;
}
