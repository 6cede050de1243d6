/* A save notices that its file is lost, even if no descriptor is free to list the directory. */
#include <sys/resource.h>

#include "journal.h"

static PontoonStatus append_without_descriptors(void) {
    struct rlimit usual, lowered;
    CHECK(getrlimit(RLIMIT_NOFILE, &usual) == 0);
    lowered = usual;
    lowered.rlim_cur = 3;
    CHECK(setrlimit(RLIMIT_NOFILE, &lowered) == 0);
    PontoonStatus status = append();
    CHECK(setrlimit(RLIMIT_NOFILE, &usual) == 0);
    return status;
}

static void save_fails_after(const char *accident) {
    CHECK(system(accident) == 0);
    CHECK_STATUS(PONTOON_ERR_STORAGE, append_without_descriptors());
    CHECK(rename("aside", "store/log-1") == 0);
    OK(append());
    CHECK(entries_after_crash() == 2);
    OK(close_store());
}

static void missing_segment(void) { save_fails_after("mv store/log-1 aside"); }

static void replaced_segment(void) { save_fails_after("mv store/log-1 aside && cp aside store/log-1"); }

static void intact_segment(void) {
    OK(append_without_descriptors());
    OK(close_store());
}

int main(void) {
    with_new_store(intact_segment);
    with_new_store(missing_segment);
    with_new_store(replaced_segment);
    puts("lost_files: ok");
    return 0;
}
