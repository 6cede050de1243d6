/* The rest of the program around the event loop in docs/c.md, which the test puts before this file.
 * It is a cluster of one, on a simulated clock. */
#include <stdio.h>

static uint64_t clock_ms;

uint64_t now_ms(void) { return clock_ms; }

/* A command before the election, an invalid message, timeouts, and a command for the leader. */
Event next_event(uint64_t deadline_ms) {
    static int count;
    Event event = {TIMEOUT, 0, {(const uint8_t *)"hello", 5}};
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

void on_send(void *context, const PontoonMessage *message) { (void)context, (void)message; }

void restore(PontoonBytes snapshot) { (void)snapshot; }

void execute(const PontoonEntry *entry) {
    printf("applied %d: %.*s\n", (int)entry->index, (int)entry->data.len, (const char *)entry->data.data);
}

int main(int argc, char **argv) {
    uint64_t voters[] = {1};
    PontoonConfig config = {.struct_size = sizeof config, .id = 1, .voters = voters, .voters_len = 1};
    PontoonStored stored = {.struct_size = sizeof stored};
    Server server = {.id = 1};
    config.profile = PONTOON_PROFILE_SERVICE;
    if (argc != 2 || pontoon_store_open(argv[1], &server.store, NULL, 0)) return 1;
    if (pontoon_store_load(server.store, server.id, &stored, NULL, 0)) return 1;
    if (pontoon_make(&config, &stored, now_ms(), &server.node, NULL, 0)) return 1;
    return run(&server) || pontoon_free(server.node) || pontoon_store_close(server.store, NULL, 0);
}
