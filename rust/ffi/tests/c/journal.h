/* A store with small segments in a temporary directory, to which a test appends numbered entries. */
#ifndef JOURNAL_H
#define JOURNAL_H

#include <unistd.h>

#include "check.h"

enum { SEGMENT_BYTES = 4096, ENTRIES_PER_SEGMENT = 3 };

static PontoonStore store;
static uint64_t acknowledged; /* the last index that this process has saved */
static char message[512];

static inline PontoonStatus open_store(void) {
    return pontoon_store_open_sized("store", SEGMENT_BYTES, &store, message, sizeof message);
}

static inline PontoonStatus close_store(void) { return pontoon_store_close(store, message, sizeof message); }

static inline PontoonStatus append(void) {
    static uint8_t data[1000];
    PontoonEntry entry;
    PontoonStored change;
    PontoonSave save = {1, &change};
    memset(&entry, 0, sizeof entry);
    entry.index = acknowledged + 1;
    entry.term = 1;
    entry.data.data = data;
    entry.data.len = sizeof data;
    memset(&change, 0, sizeof change);
    change.struct_size = sizeof change;
    change.term = 1;
    change.entries_from = entry.index;
    change.entries = &entry;
    change.entries_len = 1;
    PontoonStatus status = pontoon_store_save(store, &save, 1, message, sizeof message);
    if (status == PONTOON_OK) acknowledged++;
    return status;
}

/* Appends enough to need a new segment, and so a new manifest. */
static inline PontoonStatus append_segment(void) {
    PontoonStatus status = PONTOON_OK;
    for (int i = 0; i < ENTRIES_PER_SEGMENT && status == PONTOON_OK; i++) status = append();
    return status;
}

/* How many entries a restart would find if every process were killed now. */
static inline uint64_t entries_after_crash(void) {
    PontoonStore copy;
    PontoonStored stored;
    stored.struct_size = sizeof stored;
    CHECK(system("rm -rf copy && cp -R store copy") == 0);
    OK(pontoon_store_open("copy", &copy, NULL, 0));
    OK(pontoon_store_load(copy, 1, &stored, NULL, 0));
    OK(pontoon_store_close(copy, NULL, 0));
    return stored.entries_len;
}

/* Runs a test on a new, open store that has one entry. The test closes it. */
static inline void with_new_store(void (*test)(void)) {
    char directory[] = "/tmp/pontoon-journal-XXXXXX", command[64];
    CHECK(mkdtemp(directory) != NULL && chdir(directory) == 0);
    acknowledged = 0;
    OK(open_store());
    OK(append());
    test();
    snprintf(command, sizeof command, "rm -r %s", directory);
    CHECK(chdir("/") == 0 && system(command) == 0);
}

#endif
