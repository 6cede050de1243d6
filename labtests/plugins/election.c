/* Leader election without a log or persistence: the smallest C test of pontoon_lab.h.
 *
 *   cc -shared -fPIC -Iinclude -o libelection.so labtests/plugins/election.c
 *   labrun test -impl ./libelection.so -run InitialElection */
#include <stdlib.h>
#include <string.h>

#include "pontoon_lab.h"

#define MS UINT64_C(1000000)

/* A request or a reply. */
typedef struct {
  uint32_t term, is_vote, granted;
} Message;

typedef struct {
  const PontoonLabHost *host;
  uint32_t me, servers, term, votes;
  bool voted, leads;
  uint64_t random, deadline;
} Server;

static PontoonLabBytes bytes(const Message *m) { return (PontoonLabBytes){(const uint8_t *)m, sizeof *m}; }

static void reset_timer(Server *s, uint64_t now) {
  s->random = s->random * 6364136223846793005u + 1442695040888963407u;
  s->deadline = now + (300 + (s->random >> 33) % 300) * MS;
}

static void *make(const PontoonLabHost *host, uint32_t me, uint32_t servers, uint64_t seed, uint64_t now,
                  PontoonLabBytes state, PontoonLabBytes snapshot) {
  Server *s = malloc(sizeof *s);
  *s = (Server){.host = host, .me = me, .servers = servers, .random = seed};
  reset_timer(s, now);
  return s;
}

static bool get_state(void *server, uint64_t *term) {
  Server *s = server;
  *term = s->term;
  return s->leads;
}

static uint64_t tick(void *server, uint64_t now) {
  Server *s = server;
  if (now < s->deadline) return s->deadline;
  if (s->leads) {
    s->deadline = now + 100 * MS;
  } else {
    s->term++, s->votes = 1, s->voted = true;
    reset_timer(s, now);
  }
  Message request = {.term = s->term, .is_vote = !s->leads};
  for (uint32_t peer = 0; peer < s->servers; peer++)
    if (peer != s->me) s->host->send(peer, bytes(&request));
  return s->deadline;
}

static void step(void *server, uint64_t now, uint32_t kind, uint32_t peer, PontoonLabBytes request,
                 PontoonLabBytes reply) {
  if (kind == PONTOON_LAB_FAILED) return;
  Server *s = server;
  Message m;
  memcpy(&m, kind == PONTOON_LAB_REQUEST ? request.data : reply.data, sizeof m);
  if (m.term > s->term) {
    if (s->leads) reset_timer(s, now);
    s->term = m.term, s->votes = 0, s->voted = s->leads = false;
  }
  if (kind == PONTOON_LAB_REQUEST) {
    bool accepts = m.term == s->term && !(m.is_vote && s->voted);
    if (accepts) s->voted = true, s->votes = 0, reset_timer(s, now);
    s->host->reply(bytes(&(Message){.term = s->term, .granted = accepts && m.is_vote}));
  } else if (m.granted && m.term == s->term && s->votes > 0 && ++s->votes == s->servers / 2 + 1) {
    s->leads = true, s->deadline = now;
  }
}

static uint64_t start(void *server, uint64_t now, PontoonLabBytes command) { return 0; }
static void snapshot(void *server, uint64_t now, uint64_t index, PontoonLabBytes data) {}

const PontoonLab pontoon_lab = {PONTOON_LAB_VERSION, make, start, get_state, snapshot, step, tick, free, NULL};
