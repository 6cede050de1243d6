/* A program has closed some of its standard descriptors. None of them becomes a file of the store. */
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>

#include "journal.h"

enum { STANDARD = 3, ALL = (1 << STANDARD) - 1 };

static int originals[STANDARD];
static pthread_mutex_t serving = PTHREAD_MUTEX_INITIALIZER;

/* A set has one bit for each standard descriptor. */
static void close_standard(int set) {
    for (int fd = 0; fd < STANDARD; fd++) {
        if (set & (1 << fd)) close(fd);
    }
}

/* Returns the set that was closed. Until this call, a failed check cannot print. */
static int restore_standard(void) {
    int set = 0;
    for (int fd = 0; fd < STANDARD; fd++) {
        if (fcntl(fd, F_GETFD) < 0) set |= 1 << fd;
        CHECK(dup2(originals[fd], fd) == fd);
    }
    return set;
}

/* Opens each kind of file: the directory, the lock, the manifest, old segments and a new one. */
static PontoonStatus restart_and_append(void) {
    PontoonStatus status = close_store();
    if (status == PONTOON_OK) status = open_store();
    return status == PONTOON_OK ? append_segment() : status;
}

static void closed_descriptors_stay_closed(void) {
    for (int set = 1; set <= ALL; set++) {
        close_standard(set);
        PontoonStatus status = restart_and_append();
        CHECK(restore_standard() == set);
        OK(status);
        OK(append());
    }
    CHECK(entries_after_crash() == acknowledged);
    OK(close_store());
}

static void *print_while_serving(void *printed) {
    while (pthread_mutex_trylock(&serving) != 0) {
        for (int fd = 0; fd < STANDARD; fd++) *(int *)printed += write(fd, "a line\n", 7) > 0;
        sched_yield();
    }
    pthread_mutex_unlock(&serving);
    return NULL;
}

static void another_thread_prints_into_no_file(void) {
    PontoonStatus status = PONTOON_OK;
    pthread_t printer;
    int printed = 0;
    pthread_mutex_lock(&serving);
    close_standard(ALL);
    CHECK(pthread_create(&printer, NULL, print_while_serving, &printed) == 0);
    for (int i = 0; i < 10 && status == PONTOON_OK; i++) status = restart_and_append();
    pthread_mutex_unlock(&serving);
    pthread_join(printer, NULL);
    restore_standard();
    CHECK(printed == 0);
    OK(status);
    CHECK(entries_after_crash() == acknowledged);
    OK(close_store());
}

int main(void) {
    for (int fd = 0; fd < STANDARD; fd++) originals[fd] = dup(fd);
    with_new_store(closed_descriptors_stay_closed);
    with_new_store(another_thread_prints_into_no_file);
    puts("closed_descriptors: ok");
    return 0;
}
