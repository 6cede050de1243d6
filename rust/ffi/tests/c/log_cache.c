/* A server that starts from an outline of its log, and reads the commands from the store. */
#include <unistd.h>

#include "check.h"

#define GROUP 7
#define COMMANDS 300

typedef struct Server {
    PontoonStore store;
    PontoonNode node;
    uint64_t applied; /* how many commands */
} Server;

static int on_persist(void *context, const PontoonStored *change) {
    Server *server = (Server *)context;
    PontoonSave save;
    save.group = GROUP, save.change = change;
    return pontoon_store_save(server->store, &save, 1, NULL, 0) == PONTOON_OK ? PONTOON_DONE : -1;
}

static void on_send(void *context, const PontoonMessage *message) { (void)context, (void)message; }

static int on_apply(void *context, const PontoonApply *apply) {
    Server *server = (Server *)context;
    size_t at;
    for (at = 0; at < apply->entries_len; at++) {
        const PontoonEntry *entry = &apply->entries[at];
        if (entry->kind != PONTOON_ENTRY_COMMAND) continue;
        CHECK(entry->data.len == sizeof server->applied);
        CHECK(memcmp(entry->data.data, &server->applied, entry->data.len) == 0);
        server->applied++;
    }
    return PONTOON_DONE;
}

static const PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, on_apply};

static PontoonStep drain(Server *server) {
    PontoonStep step = {sizeof step, 0, 0, 0};
    OK(pontoon_drain(server->node, 0, &callbacks, server, &step));
    return step;
}

static void start(Server *server) {
    static const uint64_t voters[] = {1};
    PontoonConfig config = config_of(1, voters, 1);
    PontoonStored stored;
    config.profile = PONTOON_PROFILE_SERVICE;
    config.without_identity = 1; /* its entry would follow the snapshot, and keep the entries before it readable */
    stored.struct_size = sizeof stored;
    OK(pontoon_store_load_outline(server->store, GROUP, &stored, NULL, 0));
    CHECK(stored.entries_len < COMMANDS);
    OK(pontoon_make(&config, &stored, 0, &server->node, NULL, 0));
    if (stored.entries_len > 0) {
        PontoonNode other;
        PontoonSave save;
        save.group = GROUP + 1, save.change = &stored;
        CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_store_save(server->store, &save, 1, NULL, 0));
        config.whole_state = 1;
        CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_make(&config, &stored, 0, &other, NULL, 0));
    }
    OK(pontoon_store_load(server->store, GROUP, NULL, NULL, 0));
    OK(pontoon_set_log_cache(server->node, 0));
    server->applied = 0;
}

static void lead(Server *server) {
    OK(pontoon_tick(server->node, drain(server).deadline_ms, NULL));
    drain(server);
}

/* Serves one load, after an attempt with a wrong entry. */
static void load(Server *server) {
    PontoonLoad load = {sizeof load, 0, 0};
    PontoonEntries read = {sizeof read, NULL, 0};
    PontoonEntry wrong;
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_load_done(server->node, 0, NULL, 0, NULL));
    OK(pontoon_load(server->node, &load));
    CHECK_STATUS(PONTOON_ERR_NO_WORK, pontoon_load(server->node, &load));
    OK(pontoon_store_read(server->store, GROUP, load.first_index, load.last_index, 1, &read, NULL, 0));
    CHECK(read.entries_len > 0 && read.entries[0].index == load.first_index);
    wrong = read.entries[0], wrong.term++;
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_load_done(server->node, 0, &wrong, 1, NULL));
    wrong.term--, wrong.index++;
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_load_done(server->node, 0, &wrong, 1, NULL));
    OK(pontoon_load_done(server->node, 0, read.entries, read.entries_len, NULL));
    OK(pontoon_store_read(server->store, GROUP, 0, 0, 0, NULL, NULL, 0));
}

static size_t count_readable(const Server *server, uint64_t index) {
    PontoonEntries read = {sizeof read, NULL, 0};
    OK(pontoon_store_read(server->store, GROUP, index, index, 1, &read, NULL, 0));
    return read.entries_len;
}

static void run(const char *directory) {
    Server server;
    uint64_t command, first_index;
    OK(pontoon_store_open(directory, &server.store, NULL, 0));
    start(&server);
    lead(&server);
    for (command = 0; command < COMMANDS; command++) {
        OK(pontoon_start(server.node, 0, (const uint8_t *)&command, sizeof command, NULL, NULL));
        CHECK(!(drain(&server).ready & PONTOON_READY_LOAD));
    }
    OK(pontoon_free(server.node));

    start(&server);
    lead(&server);
    CHECK(server.applied == 0 && state_of(server.node).log_bytes == 2 * 32 + COMMANDS * (32 + sizeof command));
    while (drain(&server).ready & PONTOON_READY_LOAD) load(&server);
    CHECK(server.applied == COMMANDS);

    OK(pontoon_set_log_tail(server.node, (size_t)-1));
    OK(pontoon_snapshot(server.node, 0, state_of(server.node).last_index, text("state"), 5, NULL));
    OK(pontoon_first_index(server.node, &first_index));
    OK(pontoon_store_keep(server.store, GROUP, first_index, NULL, 0));
    drain(&server);
    CHECK(first_index == 1 && count_readable(&server, 2) == 1);
    OK(pontoon_store_retire_corrupt_files(server.store, NULL, 0));
    OK(pontoon_store_shrink(server.store, NULL, 0));
    CHECK(count_readable(&server, 2) == 1); /* it is in the file that the log uses anyway */
    OK(pontoon_store_keep(server.store, GROUP, UINT64_MAX, NULL, 0));
    CHECK(count_readable(&server, 2) == 0);
    OK(pontoon_free(server.node));
    OK(pontoon_store_close(server.store, NULL, 0));
}

int main(void) {
    static const char *const files[] = {"lock", "log-1", "manifest"};
    char directory[] = "/tmp/pontoon-log-cache-XXXXXX", path[64];
    size_t at;
    CHECK(mkdtemp(directory) != NULL);
    run(directory);
    for (at = 0; at < sizeof files / sizeof files[0]; at++) {
        snprintf(path, sizeof path, "%s/%s", directory, files[at]);
        CHECK(unlink(path) == 0);
    }
    CHECK(rmdir(directory) == 0);
    puts("log_cache: ok");
    return 0;
}
