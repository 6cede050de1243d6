/* A server that commits every command by itself. The command, or $FAULT in tick, names a fault. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pontoon_lab.h"

#ifndef VERSION
#define VERSION PONTOON_LAB_VERSION
#endif
#ifndef TICK
#define TICK tick
#endif

static const PontoonLabHost *host;
static uint64_t last;
static bool killed;

static PontoonLabBytes text(const char *s) { return (PontoonLabBytes){(const uint8_t *)s, strlen(s)}; }
static void *idle(void *unused) { return unused; }
static int recurse(volatile int *depth) {
  volatile int deeper = *depth + 1;
  return deeper < 0 ? 0 : recurse(&deeper) + deeper;
}

static void misbehave(const char *fault) {
  pthread_t thread;
  volatile int *volatile nowhere = NULL, depth = 0;
  if (!strcmp(fault, "crash")) *nowhere = 1;
  if (!strcmp(fault, "overflow")) recurse(&depth);
  if (!strcmp(fault, "abort")) fputs("last words\n", stderr), abort();
  if (!strcmp(fault, "exit")) exit(0);
  while (!strcmp(fault, "loop")) depth++;
  if (!strcmp(fault, "sleep")) sleep(1000);
  while (!strcmp(fault, "flood")) host->send(0, text(""));
  if (!strcmp(fault, "thread")) pthread_create(&thread, NULL, idle, NULL);
  if (!strcmp(fault, "fail")) host->fail(text("first")), host->fail(text("second"));
  if (!strcmp(fault, "peer")) host->send(7, text(""));
  if (!strcmp(fault, "reply")) host->reply(text(""));
  if (!strcmp(fault, "no-op")) host->apply(++last, text(""));
  if (!strcmp(fault, "print")) printf("to stdout\n"), fflush(stdout), fputs("to stderr\n", stderr);
  if (!strcmp(fault, "send")) host->send(0, text("a")), host->persist(text("saved"), NULL);
  if (!strcmp(fault, "save")) {
    PontoonLabBytes snapshot = text("snapshot");
    host->persist(text("old"), &snapshot), host->persist(text("new"), NULL);
  }
}

#ifdef LOOP_IN_CONSTRUCTOR
__attribute__((constructor)) static void load(void) { misbehave("loop"); }
#endif

static void *make(const PontoonLabHost *h, uint32_t me, uint32_t servers, uint64_t seed, uint64_t now,
                  PontoonLabBytes state, PontoonLabBytes snapshot) {
  host = h;
  if (now < UINT64_C(3600000000000)) host->fail(text("the clock is too close to 0"));
  return NULL;
}

static uint64_t start(void *server, uint64_t now, PontoonLabBytes command) {
  char fault[32] = "";
  memcpy(fault, command.data + 1, command.size - 1); /* a string follows one byte */
  misbehave(fault);
  host->apply(++last, command);
  return last;
}

static uint64_t tick(void *server, uint64_t now) {
  if (getenv("FAULT")) misbehave(getenv("FAULT"));
  return UINT64_MAX;
}

static bool get_state(void *server, uint64_t *term) { return *term = 4, true; }
static void snapshot(void *server, uint64_t now, uint64_t index, PontoonLabBytes data) {}
static void step(void *server, uint64_t now, uint32_t kind, uint32_t peer, PontoonLabBytes a, PontoonLabBytes b) {
  if (killed) abort();
  if (kind == PONTOON_LAB_FAILED && a.size == 1) host->apply_snapshot(9, peer, a);
}
static void destroy(void *server) { killed = true; }

/* The messages of this library are JSON already. */
static void describe(bool is_reply, PontoonLabBytes message) { host->reply(message); }

const PontoonLab pontoon_lab = {VERSION, make, start, get_state, snapshot, step, TICK, destroy, describe};
