/* The C half of package pluginabi. Go serializes all calls, so its state is global. */
#ifndef GLUE_H
#define GLUE_H

#include "pontoon_lab.h"

enum { OP_MAKE, OP_START, OP_GET_STATE, OP_SNAPSHOT, OP_STEP, OP_TICK, OP_KILL, OP_DESCRIBE };
enum { DO_SEND, DO_REPLY, DO_SAVE_STATE, DO_SAVE_SNAPSHOT, DO_APPLY, DO_APPLY_SNAPSHOT };

/* One use of a callback. `number` is a peer or an index. */
typedef struct {
  int kind;
  uint64_t number, term;
  uint8_t *data;
  size_t size;
} Effect;

typedef struct {
  int op;
  uintptr_t server;
  uint32_t me, servers, kind, peer;
  uint64_t now, number; /* the seed of make, or the index of snapshot */
} Input;

/* Its memory is valid until the next call. */
typedef struct {
  uintptr_t server;
  uint64_t index, term, deadline;
  bool leads;
  Effect *effects;
  size_t count;
  size_t printed;      /* bytes in the capture file */
  const char *failure; /* or NULL */
} Output;

/* calls.c. glue_open returns why the library is unusable, or NULL. */
const char *glue_open(const char *path);
Output glue_call(Input in, const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size);

/* guard.c. `capture` is a file that receives the library's output, or -1. */
void guard_install(const char *library, int capture);
void guard_watch(void);
void guard_enter(const char *call, int server);
void guard_leave(void);
void guard_check_caller(const char *callback);
void guard_fail(PontoonLabBytes message);
const char *guard_failure(void);
void guard_capture(void);
size_t guard_release(void);
_Noreturn void guard_die(const char *what, const char *advice);

#endif
