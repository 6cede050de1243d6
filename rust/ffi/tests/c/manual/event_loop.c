/* The rest of the program around the event loop in docs/c.md, which the test puts before this file.
 * It is a cluster of one, on a simulated clock. With a second argument, a server without voters then joins. */
#include <stdio.h>
#include <string.h>

static uint64_t clock_ms;
static Server *leader; /* set while the loop runs the joining server */
static uint8_t request[4096];
static size_t request_len;

uint64_t now_ms(void) { return clock_ms; }

/* The leader's next request to the joining server. */
static Event next_request(void) {
    static int count;
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, on_apply};
    Event event = {QUIT, 0, {request, 0}};
    clock_ms += 50;
    if (pontoon_tick(leader->node, clock_ms, NULL)) return event;
    if (pontoon_drain(leader->node, clock_ms, &callbacks, leader, NULL)) return event;
    if (++count < 100) event.kind = MESSAGE;
    event.bytes.len = request_len;
    return event;
}

/* A command before the election, an invalid message, timeouts, and a command for the leader. */
Event next_event(uint64_t deadline_ms) {
    static int count;
    Event event = {TIMEOUT, 0, {(const uint8_t *)"hello", 5}};
    if (leader != NULL) return next_request();
    switch (++count) {
    case 1:
    case 6: event.kind = COMMAND; break;
    case 2: event.kind = MESSAGE; break;
    case 7: event.kind = QUIT; break;
    default: clock_ms = deadline_ms;
    }
    return event;
}

void on_started(uint64_t request_id, PontoonStatus status, const PontoonStarted *started) {
    (void)request_id;
    if (status == PONTOON_ERR_NOT_LEADER) puts("not the leader");
    if (status == PONTOON_OK) printf("started %d\n", (int)started->index);
}

void on_send(void *context, const PontoonMessage *message) {
    PontoonBytes bytes = message->data;
    (void)context;
    if (message->to == 2 && bytes.len <= sizeof request) memcpy(request, bytes.data, request_len = bytes.len);
    if (message->to == 1 && pontoon_receive(leader->node, clock_ms, 0, bytes.data, bytes.len, NULL)) puts("rejected");
}

void restore(PontoonBytes snapshot) { (void)snapshot; }

void execute(const PontoonEntry *entry) {
    printf("applied %d: %.*s\n", (int)entry->index, (int)entry->data.len, (const char *)entry->data.data);
}

/* Adds server 2, and runs it without the initial voters. Returns 0 if the loop reports that. */
static int join_without_voters(Server *first) {
    static const uint8_t add_learner[14] = {0, 1, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 2};
    PontoonConfig config = {.struct_size = sizeof config, .id = 2, .profile = PONTOON_PROFILE_SERVICE};
    PontoonStored stored = {.struct_size = sizeof stored};
    Server server = {.id = 2, .store = first->store};
    leader = first;
    if (pontoon_start_change(leader->node, clock_ms, add_learner, sizeof add_learner, 0, NULL, NULL)) return 1;
    if (pontoon_store_load(server.store, server.id, &stored, NULL, 0)) return 1;
    if (pontoon_make(&config, &stored, clock_ms, &server.node, NULL, 0)) return 1;
    return run(&server) != PONTOON_ERR_CONFIG || pontoon_free(server.node);
}

int main(int argc, char **argv) {
    uint64_t voters[] = {1};
    PontoonConfig config = {.struct_size = sizeof config, .id = 1, .voters = voters, .voters_len = 1};
    PontoonStored stored = {.struct_size = sizeof stored};
    Server server = {.id = 1};
    config.profile = PONTOON_PROFILE_SERVICE;
    if (argc < 2 || pontoon_store_open(argv[1], &server.store, NULL, 0)) return 1;
    if (pontoon_store_load(server.store, server.id, &stored, NULL, 0)) return 1;
    if (pontoon_make(&config, &stored, now_ms(), &server.node, NULL, 0)) return 1;
    if (run(&server) || (argc > 2 && join_without_voters(&server))) return 1;
    return pontoon_free(server.node) || pontoon_store_close(server.store, NULL, 0);
}
