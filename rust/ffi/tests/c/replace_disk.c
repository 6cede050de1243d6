/* The manual's steps for a lost disk: a new ID, and for two voters a recovery. */
#define SERVERS 4
#include "host.h"

enum { REMOVED, VOTER, LEARNER, STEPS_MAX = 2 };

static const uint64_t initial_voters[3] = {1, 2, 3};
static size_t initial_voters_len;
static int has_identities;

/* Keeps the commands in server->log, and their number in server->applied. */
static int apply_commands(void *context, const PontoonApply *apply) {
    Server *server = (Server *)context;
    size_t at;
    for (at = 0; at < apply->entries_len; at++) {
        const PontoonEntry *entry = &apply->entries[at];
        if (entry->kind != PONTOON_ENTRY_COMMAND) continue;
        memcpy(&server->log[server->applied++], entry->data.data, sizeof server->log[0]);
    }
    return PONTOON_DONE;
}

static void drain(Server *server) {
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, apply_commands};
    OK(pontoon_drain(server->node, server->host->now_ms, &callbacks, server, NULL));
}

static void run(Host *host, int rounds) {
    while (rounds-- > 0) {
        size_t at;
        host->now_ms += 20;
        for (at = 0; at < SERVERS; at++) {
            if (host->servers[at].node == 0) continue;
            OK(pontoon_tick(host->servers[at].node, host->now_ms, NULL));
            drain(&host->servers[at]);
        }
    }
}

static Server *start(Host *host, uint64_t id) {
    static uint64_t incarnation;
    Server *server = &host->servers[id - 1];
    PontoonConfig config = config_of(id, initial_voters, initial_voters_len);
    PontoonStored disk = stored(&server->state, &server->snapshot);
    config.profile = PONTOON_PROFILE_SERVICE;
    config.whole_state = 1;
    server->id = id, server->host = host, server->applied = 0;
    config.without_identity = !has_identities;
    config.incarnation = ++incarnation;
    OK(pontoon_make(&config, &disk, host->now_ms, &server->node, NULL, 0));
    return server;
}

static Server *await_leader(Host *host) {
    int rounds;
    for (rounds = 0; leader_of(host) == NULL; rounds++) {
        CHECK(rounds < 1000);
        run(host, 1);
    }
    return leader_of(host);
}

static void commit(Host *host, uint64_t command) {
    PontoonStarted started = {sizeof started, 0, 0};
    PontoonNode leader = await_leader(host)->node;
    OK(pontoon_start(leader, host->now_ms, (const uint8_t *)&command, sizeof command, &started, NULL));
    run(host, 20);
}

/* Proposes a change with only_caught_up, and retries while the leader is busy. IDs are below 256. */
static void change(Host *host, const uint8_t (*steps)[2], uint8_t count) {
    uint8_t bytes[5 + 9 * STEPS_MAX] = {0};
    PontoonStarted started = {sizeof started, 0, 0};
    PontoonStatus status = PONTOON_ERR_BUSY;
    int at, attempts;
    bytes[1] = count;
    for (at = 0; at < count; at++) {
        bytes[5 + 9 * at] = steps[at][0];
        bytes[5 + 9 * at + 8] = steps[at][1];
    }
    for (attempts = 0; status == PONTOON_ERR_BUSY && attempts < 100; attempts++) {
        PontoonNode leader = await_leader(host)->node;
        status = pontoon_start_change(leader, host->now_ms, bytes, 5 + 9 * (size_t)count, 1, &started, NULL);
        run(host, 1);
    }
    OK(status);
}

/* Commits the command 7 in a new cluster, whose server 1 then loses its disk. */
static void lose_a_disk(Host *host, size_t voters) {
    uint64_t id;
    memset(host, 0, sizeof *host);
    initial_voters_len = voters;
    for (id = 1; id <= voters; id++) start(host, id);
    commit(host, 7);
    crash(&host->servers[0]);
}

/* The new server has the old command, and the cluster needs it for the next one. */
static void check_serves(Host *host, const Server *fresh) {
    uint8_t members[64];
    size_t len = 0, at;
    commit(host, 8);
    CHECK(fresh->applied == 2 && fresh->log[0] == 7 && fresh->log[1] == 8);
    OK(pontoon_get_members(fresh->node, members, sizeof members, &len));
    for (at = 1; at < len; at += 9) {
        CHECK(members[at + 8] == (members[at] == 1 ? PONTOON_SEAT_REMOVED : PONTOON_SEAT_VOTER));
    }
    CHECK(members[len - 9] == fresh->id);
    host_stop(host);
}

static void replace_one_of_three(Host *host) {
    static const uint8_t add[1][2] = {{4, LEARNER}}, replace[2][2] = {{1, REMOVED}, {4, VOTER}};
    Server *fresh;
    lose_a_disk(host, 3);
    fresh = start(host, 4);
    change(host, add, 1);
    change(host, replace, 2);
    run(host, 20);
    crash(await_leader(host) == &host->servers[1] ? &host->servers[2] : &host->servers[1]);
    check_serves(host, fresh);
}

static void recover_one_of_two(Host *host) {
    static const uint8_t add[1][2] = {{3, LEARNER}}, promote[1][2] = {{3, VOTER}};
    Server *survivor = &host->servers[1], *fresh;
    lose_a_disk(host, 2);
    crash(survivor);
    has_identities = 1;
    OK(pontoon_recover(start(host, 2)->node, host->now_ms, 99, NULL));
    drain(survivor);
    fresh = start(host, 3);
    change(host, add, 1);
    change(host, promote, 1);
    run(host, 20);
    check_serves(host, fresh);
}

int main(void) {
    static Host host;
    int with_identities;
    for (with_identities = 0; with_identities <= 1; with_identities++) {
        has_identities = with_identities;
        replace_one_of_three(&host);
        recover_one_of_two(&host);
    }
    puts("replace_disk: ok");
    return 0;
}
