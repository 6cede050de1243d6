/* A server whose state is on disk: it is freed at any moment and goes on from there. */
#include <unistd.h>

#include "check.h"

typedef struct Disk {
    PontoonStore store;
    uint64_t group;
} Disk;

static int on_persist(void *context, const PontoonStored *change) {
    Disk *disk = (Disk *)context;
    PontoonSave save;
    char error[256] = "";
    save.group = disk->group, save.change = change;
    if (pontoon_store_save(disk->store, &save, 1, error, sizeof error) == PONTOON_OK) return PONTOON_DONE;
    fprintf(stderr, "%s\n", error);
    return 1;
}

static void on_send(void *context, const PontoonMessage *message) { (void)context, (void)message; }

static int on_apply(void *context, const PontoonApply *apply) {
    (void)context, (void)apply;
    return PONTOON_DONE;
}

static const PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, on_apply};

/* The only server of a cluster, as the store has it. */
static PontoonNode start(Disk *disk) {
    static const uint64_t voters[] = {1};
    PontoonConfig config = config_of(1, voters, 1);
    PontoonStored stored;
    PontoonNode node;
    config.profile = PONTOON_PROFILE_SERVICE;
    stored.struct_size = sizeof stored;
    OK(pontoon_store_load(disk->store, disk->group, &stored, NULL, 0));
    OK(pontoon_make(&config, &stored, 0, &node, NULL, 0));
    OK(pontoon_store_load(disk->store, disk->group, NULL, NULL, 0));
    return node;
}

static void lead(PontoonNode node, Disk *disk) {
    PontoonStep step = {sizeof step, 0, 0, 0};
    OK(pontoon_tick(node, 0, &step));
    OK(pontoon_tick(node, step.deadline_ms, &step));
    OK(pontoon_drain(node, 0, &callbacks, disk, NULL));
    OK(pontoon_start(node, 0, text("command"), 7, NULL, NULL));
    OK(pontoon_drain(node, 0, &callbacks, disk, NULL));
}

static void lives(const char *folder) {
    uint64_t life;
    Disk disk = {0, 7};
    PontoonStored stored;
    for (life = 1; life <= 5; life++) {
        PontoonNode node;
        OK(pontoon_store_open(folder, &disk.store, NULL, 0));
        node = start(&disk);
        CHECK(state_of(node).term == life - 1 && state_of(node).last_index == 2 * (life - 1));
        CHECK(state_of(node).snapshot_index == (life > 3 ? 5 : 0));
        lead(node, &disk);
        CHECK(state_of(node).commit_index == 2 * life);
        if (life == 3) {
            OK(pontoon_snapshot(node, 0, 5, text("state"), 5, NULL));
            OK(pontoon_drain(node, 0, &callbacks, &disk, NULL));
        }
        OK(pontoon_free(node));
        OK(pontoon_store_close(disk.store, NULL, 0));
    }
    OK(pontoon_store_open(folder, &disk.store, NULL, 0));
    stored.struct_size = sizeof stored;
    OK(pontoon_store_load(disk.store, disk.group, &stored, NULL, 0));
    CHECK(stored.term == 5 && stored.entries_from == 6 && stored.entries_len == 5);
    CHECK(stored.snapshot.data.len == 5 && memcmp(stored.snapshot.data.data, "state", 5) == 0);
    char warning[8] = "x";
    OK(pontoon_store_check_files(disk.store, warning, sizeof warning));
    CHECK(strcmp(warning, "x") == 0);
    OK(pontoon_store_check_files(disk.store, NULL, 0));
    OK(pontoon_store_drop(disk.store, disk.group, NULL, 0));
    OK(pontoon_store_load(disk.store, disk.group, &stored, NULL, 0));
    CHECK(stored.term == 0 && stored.snapshot.index == 0 && stored.entries_len == 0);
    OK(pontoon_store_close(disk.store, NULL, 0));
}

static void refusals(const char *folder) {
    char error[512] = "", report[512];
    size_t needed = 0;
    PontoonStore store = 0, second = 99;
    PontoonStored stored;
    PontoonSave save = {1, NULL};
    PontoonEntry entry = {5, 1, 0, 0, {NULL, 0}};

    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_store_open_sized(folder, (16 << 20) + 1, &store, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_store_open(NULL, &store, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_store_open(folder, NULL, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_STORAGE, pontoon_store_open("/dev/null/store", &store, error, sizeof error));
    CHECK(strstr(error, "cannot open /dev/null/store") != NULL);
    OK(pontoon_store_open(folder, &store, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_BUSY, pontoon_store_open(folder, &second, error, sizeof error));
    CHECK(second == 99 && strstr(error, "is in use") != NULL);

    OK(pontoon_store_save(store, &save, 1, NULL, 0)); /* nothing has changed */
    memset(&stored, 0, sizeof stored);
    stored.struct_size = sizeof stored;
    save.change = &stored;
    stored.entries_from = 5, stored.entries = &entry, stored.entries_len = 1;
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_store_save(store, &save, 1, error, sizeof error));
    CHECK(strstr(error, "group 1 can change its log from entry 1 to 1 on, not from 5") != NULL);
    entry.index = 6;
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_store_save(store, &save, 1, NULL, 0));
    stored.whole_state.len = stored.whole_snapshot.len = (size_t)-1;
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_store_save(store, &save, 1, NULL, 0));
    stored.whole_state.len = stored.whole_snapshot.len = 0;
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_store_save(store, NULL, 1, NULL, 0));
    stored.entries_from = 1, entry.index = 1, entry.data.data = text("first"), entry.data.len = 5;
    OK(pontoon_store_save(store, &save, 1, NULL, 0));
    stored.struct_size--;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_store_load(store, 1, &stored, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_BUSY, pontoon_store_check(folder, report, sizeof report, NULL));
    OK(pontoon_store_close(store, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_store_close(store, error, sizeof error));
    CHECK(strstr(error, "no such store") != NULL);

    OK(pontoon_store_check(folder, report, sizeof report, &needed));
    CHECK(needed == strlen(report) + 1 && strstr(report, "group 1: term 0, no vote, entries 1 to 1") != NULL);
}

/* Runs first, when nodes and stores have the same positions in their tables. */
static void kinds(const char *folder) {
    const uint64_t voter = 1;
    PontoonConfig config = config_of(1, &voter, 1);
    int round;
    for (round = 0; round < 3; round++) {
        PontoonNode node;
        PontoonStore store;
        OK(pontoon_make(&config, empty_storage(), 0, &node, NULL, 0));
        OK(pontoon_store_open(folder, &store, NULL, 0));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_store_drop(node, 1, NULL, 0));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_store_close(node, NULL, 0));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_kill(store));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_free(store));
        OK(pontoon_tick(node, 0, NULL));
        OK(pontoon_free(node));
        OK(pontoon_store_close(store, NULL, 0));
    }
}

/* A daemon leaves the folder in which it was started. */
static void elsewhere(const char *folder) {
    PontoonStore store;
    PontoonStored stored;
    PontoonSave save = {1, &stored};
    memset(&stored, 0, sizeof stored);
    stored.struct_size = sizeof stored;
    stored.term = 1;
    CHECK(chdir(folder) == 0);
    OK(pontoon_store_open("relative", &store, NULL, 0));
    CHECK(chdir("/") == 0);
    OK(pontoon_store_save(store, &save, 1, NULL, 0));
    OK(pontoon_store_close(store, NULL, 0));
}

static void truncated_segment_is_reported(const char *folder) {
    PontoonStore store;
    PontoonStored stored;
    PontoonSave save = {1, &stored};
    char error[256];
    memset(&stored, 0, sizeof stored);
    stored.struct_size = sizeof stored;
    stored.term = 1;
    CHECK(chdir(folder) == 0);
    OK(pontoon_store_open("truncated", &store, NULL, 0));
    OK(pontoon_store_save(store, &save, 1, NULL, 0));
    CHECK(truncate("truncated/log-1", 0) == 0);
    CHECK_STATUS(PONTOON_ERR_TRUNCATED, pontoon_store_check_files(store, error, sizeof error));
    CHECK(strstr(error, "log-1: it was truncated") != NULL);
    OK(pontoon_store_close(store, NULL, 0));
    CHECK(chdir("/") == 0);
}

int main(void) {
    char folder[] = "/tmp/pontoon-store-XXXXXX", command[64];
    CHECK(mkdtemp(folder) != NULL);
    kinds(folder);
    lives(folder);
    refusals(folder);
    elsewhere(folder);
    truncated_segment_is_reported(folder);
    sprintf(command, "rm -r %s", folder);
    CHECK(system(command) == 0);
    puts("store: ok");
    return 0;
}
