/* Ordinary mistakes of a program with default settings. None may lose a write or give a stale read. */
#include <unistd.h>

#include "check.h"

typedef struct Server {
    PontoonNode node; /* 0 while it is down */
    PontoonStore store;
    char words[32];
    uint64_t applied_index;
    int persist_result, apply_result;
} Server;

static const uint64_t voters[] = {1, 2, 3};
static Server servers[4];
static uint64_t now_ms;

/* While holds_read_replies is set, the last reply to a read is kept here instead of being delivered. */
static int holds_read_replies;
static uint8_t held[256];
static size_t held_len;

static int on_persist(void *context, const PontoonStored *change) {
    Server *server = (Server *)context;
    PontoonSave save;
    save.group = 1, save.change = change;
    if (server->persist_result == PONTOON_DONE) OK(pontoon_store_save(server->store, &save, 1, NULL, 0));
    return server->persist_result;
}

static void on_send(void *context, const PontoonMessage *message) {
    PontoonNode to = servers[message->to].node;
    (void)context;
    if (holds_read_replies && message->kind == PONTOON_MESSAGE_READ_INDEX && message->is_reply) {
        CHECK(message->data.len <= sizeof held);
        memcpy(held, message->data.data, held_len = message->data.len);
    } else if (to != 0) {
        OK(pontoon_receive(to, now_ms, message->ticket, message->data.data, message->data.len, NULL));
    }
}

static int on_apply(void *context, const PontoonApply *apply) {
    Server *server = (Server *)context;
    size_t at;
    if (apply->snapshot.index != 0) memcpy(server->words, apply->snapshot.data.data, sizeof server->words);
    for (at = 0; at < apply->entries_len; at++) {
        const PontoonEntry *entry = &apply->entries[at];
        if (entry->kind == PONTOON_ENTRY_COMMAND) server->words[strlen(server->words)] = (char)entry->data.data[0];
        server->applied_index = entry->index;
    }
    return server->apply_result;
}

static PontoonStatus drain(Server *server) {
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, on_apply};
    return pontoon_drain(server->node, now_ms, &callbacks, server, NULL);
}

static void run(uint64_t duration_ms) {
    uint64_t end_ms = now_ms + duration_ms, id;
    for (; now_ms < end_ms; now_ms += 20) {
        for (id = 1; id <= 3; id++) {
            if (servers[id].node == 0) continue;
            OK(pontoon_tick(servers[id].node, now_ms, NULL));
            OK(drain(&servers[id]));
        }
    }
}

static void start(uint64_t id, size_t voters_len, const char *prefix) {
    Server *server = (Server *)memset(&servers[id], 0, sizeof servers[id]);
    PontoonConfig config = config_of(id, voters, voters_len);
    PontoonStored stored;
    char directory[32];
    snprintf(directory, sizeof directory, "%s%d", prefix, (int)id);
    config.profile = PONTOON_PROFILE_SERVICE;
    stored.struct_size = sizeof stored;
    server->persist_result = server->apply_result = PONTOON_DONE;
    OK(pontoon_store_open_sized(directory, 4096, &server->store, NULL, 0));
    OK(pontoon_store_load(server->store, 1, &stored, NULL, 0));
    OK(pontoon_make(&config, &stored, now_ms, &server->node, NULL, 0));
}

static void stop(uint64_t id) {
    OK(pontoon_free(servers[id].node));
    OK(pontoon_store_close(servers[id].store, NULL, 0));
    servers[id].node = 0;
}

/* Waits for an election, and returns the server that has accepted the word, or 0. */
static uint64_t write_word(const char *word) {
    uint64_t id;
    run(8000);
    for (id = 1; id <= 3; id++) {
        if (servers[id].node == 0 || pontoon_start(servers[id].node, now_ms, text(word), 1, NULL, NULL) != PONTOON_OK) continue;
        run(400);
        return id;
    }
    return 0;
}

static void a_restart_delivers_the_stored_snapshot(void) {
    Server *server = &servers[1];
    start(1, 1, "snapshot");
    CHECK(write_word("a"));
    OK(pontoon_snapshot(server->node, now_ms, server->applied_index, text(server->words), sizeof server->words, NULL));
    CHECK(write_word("b"));
    stop(1);
    start(1, 1, "snapshot");
    CHECK(write_word("c") && strcmp(server->words, "abc") == 0);
    stop(1);
}

static void a_mistyped_directory_and_a_lagging_server_do_not_serve(void) {
    uint64_t id, leader, lagging, third;
    for (id = 1; id <= 3; id++) start(id, 3, "data");
    leader = write_word("a"), lagging = leader % 3 + 1, third = lagging % 3 + 1;
    stop(lagging);
    CHECK(write_word("b") == leader);
    stop(leader), stop(third);
    start(lagging, 3, "data"), start(third, 3, "date");
    CHECK(write_word("x") == 0);
    start(leader, 3, "data");
    CHECK(write_word("c") == leader);
    for (id = 1; id <= 3; id++) CHECK(strcmp(servers[id].words, "abc") == 0);
    for (id = 1; id <= 3; id++) stop(id);
}

static void a_callback_that_returns_zero_stops_the_node(int *result, const char *message) {
    start(1, 1, "zero");
    CHECK(write_word("a"));
    *result = 0;
    OK(pontoon_start(servers[1].node, now_ms, text("b"), 1, NULL, NULL));
    CHECK_STATUS(PONTOON_ERR_STORAGE, drain(&servers[1]));
    check_error(servers[1].node, message);
    CHECK_STATUS(PONTOON_ERR_STORAGE, pontoon_tick(servers[1].node, now_ms, NULL));
    stop(1);
}

static void a_reply_from_before_a_restart_completes_no_read(void) {
    PontoonReads reads = {sizeof reads, NULL, 0};
    uint64_t id, leader, reader;
    for (id = 1; id <= 3; id++) start(id, 3, "reads");
    leader = write_word("a"), reader = leader % 3 + 1;
    holds_read_replies = 1;
    OK(pontoon_read(servers[reader].node, now_ms, 1, NULL));
    run(100);
    holds_read_replies = 0;
    stop(reader), start(reader, 3, "reads");
    CHECK(write_word("b") == leader);
    OK(pontoon_read(servers[reader].node, now_ms, 1, NULL));
    OK(pontoon_receive(servers[reader].node, now_ms, 0, held, held_len, NULL));
    run(100);
    OK(pontoon_reads(servers[reader].node, &reads));
    CHECK(reads.reads_len == 1 && reads.reads[0].read == 1 && reads.reads[0].index == servers[leader].applied_index);
    for (id = 1; id <= 3; id++) stop(id);
}

static void a_log_needs_its_voters_and_its_kinds(void) {
    PontoonConfig config = config_of(1, voters, 0);
    PontoonEntry entries[8];
    PontoonStored stored;
    PontoonNode node;
    char error[256];
    size_t at;
    start(1, 1, "kinds");
    CHECK(write_word("a"));
    CHECK_STATUS(PONTOON_ERR_MEMBERS, pontoon_recover(servers[1].node, now_ms, 0, NULL));
    config.profile = PONTOON_PROFILE_SERVICE;
    stored.struct_size = sizeof stored;
    OK(pontoon_store_load(servers[1].store, 1, &stored, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_make(&config, &stored, now_ms, &node, error, sizeof error));
    CHECK(strstr(error, "the voters that the cluster began with") != NULL);

    CHECK(stored.entries_len <= 8);
    for (at = 0; at < stored.entries_len; at++) entries[at] = stored.entries[at], entries[at].kind = 0;
    stored.entries = entries, config.voters_len = 1;
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_make(&config, &stored, now_ms, &node, error, sizeof error));
    CHECK(strstr(error, "entry 1 has lost its kind") != NULL);
    stop(1);
}

static void a_node_for_inspection_neither_writes_nor_sends(void) {
    PontoonConfig config = config_of(1, voters, 1);
    Server *server = &servers[1];
    PontoonStored stored;
    PontoonApply apply;
    PontoonWork work;
    PontoonNode node;
    size_t len;
    start(1, 1, "inspection");
    CHECK(write_word("a") && write_word("b"));
    OK(pontoon_free(server->node));
    config.profile = PONTOON_PROFILE_SERVICE;
    stored.struct_size = sizeof stored, apply.struct_size = sizeof apply, work.struct_size = sizeof work;
    OK(pontoon_store_load(server->store, 1, &stored, NULL, 0));
    stored.commit_index = server->applied_index;
    OK(pontoon_make_for_inspection(&config, &stored, now_ms, &node, NULL, 0));
    server->node = node;
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_tick(node, now_ms + 8000, NULL));
    check_error(node, "only for inspection");
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_receive(node, now_ms, 0, held, held_len, NULL));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_start(node, now_ms, text("c"), 1, NULL, NULL));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_start_change(node, now_ms, text("\0\0\0\0\0"), 5, 0, NULL, NULL));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_recover(node, now_ms, 7, NULL));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_read(node, now_ms, 1, NULL));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_probe(node, 2, NULL, 0, &len));
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_work(node, now_ms, &work));
    CHECK_STATUS(PONTOON_ERR_CONFIG, drain(server));
    OK(pontoon_apply(node, 1 << 20, &apply));
    CHECK(state_of(node).delivered_index == server->applied_index);
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_snapshot(node, now_ms, server->applied_index, text("ab"), 2, NULL));
    stop(1);
}

static void a_removal_that_stops_the_cluster_must_be_forced(void) {
    uint8_t removal[14] = {0, 1};
    uint64_t id, leader, down, healthy;
    for (id = 1; id <= 3; id++) start(id, 3, "removal");
    leader = write_word("a"), down = leader % 3 + 1, healthy = down % 3 + 1;
    stop(down);
    CHECK(write_word("b") == leader);
    removal[5] = (uint8_t)healthy;
    CHECK_STATUS(PONTOON_ERR_BUSY,
                 pontoon_start_change(servers[leader].node, now_ms, removal, sizeof removal, 0, NULL, NULL));
    OK(pontoon_force_change(servers[leader].node, now_ms, removal, sizeof removal, 0, NULL, NULL));
    stop(leader), stop(healthy);
}

int main(void) {
    char directory[] = "/tmp/pontoon-mistakes-XXXXXX", command[64];
    CHECK(mkdtemp(directory) != NULL && chdir(directory) == 0);
    a_restart_delivers_the_stored_snapshot();
    a_mistyped_directory_and_a_lagging_server_do_not_serve();
    a_callback_that_returns_zero_stops_the_node(&servers[1].persist_result, "persist returned 0");
    a_callback_that_returns_zero_stops_the_node(&servers[1].apply_result, "apply returned 0");
    a_reply_from_before_a_restart_completes_no_read();
    a_log_needs_its_voters_and_its_kinds();
    a_node_for_inspection_neither_writes_nor_sends();
    a_removal_that_stops_the_cluster_must_be_forced();
    snprintf(command, sizeof command, "rm -r %s", directory);
    CHECK(chdir("/") == 0 && system(command) == 0);
    puts("mistakes: ok");
    return 0;
}
