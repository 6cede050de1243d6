/* A process forks while another thread is in a call on its store. The child's close frees every descriptor. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>

#include "child.h"

enum { FORKS = 20, SEGMENTS = 40, DESCRIPTORS_MAX = 256 };

static int descriptors_without_store;
static pthread_mutex_t stopping = PTHREAD_MUTEX_INITIALIZER;
static int must_stop;

static int count_descriptors(void) {
    int count = 0;
    for (int number = 0; number < DESCRIPTORS_MAX; number++) count += fcntl(number, F_GETFD) != -1;
    return count;
}

static void *keep_calling(void *unused) {
    for (int is_done = 0; !is_done;) {
        PontoonStored stored;
        stored.struct_size = sizeof stored;
        OK(pontoon_store_load(store, 1, &stored, NULL, 0));
        for (int i = 0; i < 100; i++) OK(pontoon_store_save(store, NULL, 0, NULL, 0));
        pthread_mutex_lock(&stopping);
        is_done = must_stop;
        pthread_mutex_unlock(&stopping);
    }
    return unused;
}

static PontoonStatus close_and_count(void) {
    CHECK_STATUS(PONTOON_ERR_STORAGE, close_store());
    CHECK(count_descriptors() == descriptors_without_store + 1); /* the socket to the parent */
    return PONTOON_OK;
}

static void close_frees_the_descriptors(void) {
    pthread_t thread;
    for (int i = 0; i < SEGMENTS; i++) OK(append_segment());
    CHECK(pthread_create(&thread, NULL, keep_calling, NULL) == 0);
    for (int i = 0; i < FORKS; i++) {
        start_child();
        OK(in_child(close_and_count));
        /* At an exit, a leak checker would report the memory of the thread that the child lacks. */
        CHECK(kill(child, SIGKILL) == 0 && waitpid(child, NULL, 0) == child && close(to_child) == 0);
    }
    pthread_mutex_lock(&stopping);
    must_stop = 1;
    pthread_mutex_unlock(&stopping);
    CHECK(pthread_join(thread, NULL) == 0 && is_locked());
    OK(append());
    OK(close_store());
}

/* The child gives every number to another file before it closes the store. */
static PontoonStatus replace_descriptors_and_close(void) {
    int other = open("/dev/null", O_RDONLY), before;
    for (int number = 3; number < other + 16; number++) CHECK(number == to_parent || dup2(other, number) == number);
    before = count_descriptors();
    CHECK_STATUS(PONTOON_ERR_STORAGE, close_store());
    CHECK(count_descriptors() == before);
    return PONTOON_OK;
}

static void close_leaves_other_files_open(void) {
    start_child();
    OK(in_child(replace_descriptors_and_close));
    end_child();
    OK(close_store());
}

int main(void) {
    descriptors_without_store = count_descriptors();
    with_new_store(close_frees_the_descriptors);
    with_new_store(close_leaves_other_files_open);
    puts("fork_during_calls: ok");
    return 0;
}
