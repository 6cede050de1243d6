/* Threads share one store, each with its own group, until another thread closes it. */
#include <pthread.h>
#include <unistd.h>

#include "check.h"

#define THREADS 4
#define SAVES 20 /* by each thread before the store is closed */

static PontoonStore store;
/* A load invalidates the result of the previous one, and so does closing the store. */
static pthread_mutex_t loading = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t progress = PTHREAD_COND_INITIALIZER;
static int finished; /* threads that have made SAVES saves; guarded by `loading` */

typedef struct Writer {
    uint64_t group;
    uint64_t saved; /* the last index whose save has succeeded */
} Writer;

/* Appends an entry that holds its group and index. Every seventh save also compacts the log. */
static PontoonStatus append(uint64_t group, uint64_t index, int may_compact) {
    const uint64_t data[2] = {group, index};
    PontoonEntry entry = {index, 1, 0, 0, {(const uint8_t *)data, sizeof data}};
    PontoonStored change;
    PontoonSave save = {group, &change};
    memset(&change, 0, sizeof change);
    change.struct_size = sizeof change;
    change.term = group;
    change.entries_from = index;
    change.entries = &entry;
    change.entries_len = 1;
    if (may_compact && index % 7 == 0) {
        change.snapshot.index = index - 2;
        change.snapshot.term = 1;
        change.snapshot.data = entry.data;
    }
    return pontoon_store_save(store, &save, 1, NULL, 0);
}

static int holds(PontoonBytes bytes, uint64_t group, uint64_t index) {
    const uint64_t data[2] = {group, index};
    return bytes.len == sizeof data && memcmp(bytes.data, data, sizeof data) == 0;
}

/* The group has exactly its successful saves, even while other threads save. */
static void check_group(const Writer *writer) {
    PontoonStored stored;
    size_t at;
    stored.struct_size = sizeof stored;
    OK(pontoon_store_load(store, writer->group, &stored, NULL, 0));
    CHECK(stored.term == writer->group && stored.snapshot.index + stored.entries_len == writer->saved);
    CHECK(writer->saved < 7 || holds(stored.snapshot.data, writer->group, stored.snapshot.index + 2));
    for (at = 0; at < stored.entries_len; at++) {
        CHECK(holds(stored.entries[at].data, writer->group, stored.entries_from + at));
    }
}

static void *write_group(void *argument) {
    Writer *writer = (Writer *)argument;
    PontoonStatus status;
    while (writer->saved < SAVES) {
        OK(append(writer->group, ++writer->saved, 1));
        CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, append(writer->group, writer->saved + 2, 0));
        if (writer->saved % 10 == 0) {
            OK(append(writer->group + THREADS, 1, 0));
            OK(pontoon_store_drop(store, writer->group + THREADS, NULL, 0));
            OK(pontoon_store_check_files(store, NULL, 0));
        }
        CHECK(pthread_mutex_lock(&loading) == 0);
        check_group(writer);
        finished += writer->saved == SAVES;
        CHECK(pthread_cond_signal(&progress) == 0 && pthread_mutex_unlock(&loading) == 0);
    }
    while ((status = append(writer->group, writer->saved + 1, 1)) == PONTOON_OK) writer->saved++;
    CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, status);
    return NULL;
}

int main(void) {
    char directory[] = "/tmp/pontoon-store-XXXXXX", command[64];
    Writer writers[THREADS];
    pthread_t threads[THREADS];
    size_t at;
    CHECK(mkdtemp(directory) != NULL);
    OK(pontoon_store_open(directory, &store, NULL, 0));
    for (at = 0; at < THREADS; at++) {
        writers[at].group = at + 1;
        writers[at].saved = 0;
        CHECK(pthread_create(&threads[at], NULL, write_group, &writers[at]) == 0);
    }
    CHECK(pthread_mutex_lock(&loading) == 0);
    while (finished < THREADS) CHECK(pthread_cond_wait(&progress, &loading) == 0);
    CHECK(pthread_mutex_unlock(&loading) == 0);
    OK(pontoon_store_close(store, NULL, 0));
    for (at = 0; at < THREADS; at++) CHECK(pthread_join(threads[at], NULL) == 0);

    OK(pontoon_store_open(directory, &store, NULL, 0));
    for (at = 0; at < THREADS; at++) check_group(&writers[at]);
    OK(pontoon_store_close(store, NULL, 0));
    sprintf(command, "rm -r %s", directory);
    CHECK(system(command) == 0);
    puts("store_threads: ok");
    return 0;
}
