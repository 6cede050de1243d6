/* A process forks while its store is open. Whichever copy is saved or closed, no acknowledged entry is lost. */
#define _DEFAULT_SOURCE /* for syscall */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "child.h"

static void idle_child_leaves_the_lock(void) {
    start_child();
    OK(in_child(close_store));
    end_child();
    CHECK(is_locked());
    OK(append());
    OK(close_store());
    CHECK(marked_record() == 2);
}

static void idle_child_leaves_the_manifest(void) {
    start_child();
    end_child();
    CHECK(marked_record() == 0);
    OK(close_store());
}

static void idle_child_leaves_the_lock_before_the_first_save(void) {
    OK(close_store());
    OK(open_store());
    start_child();
    end_child();
    CHECK(is_locked());
    OK(close_store());
}

static void reopen_to_read(void) {
    OK(close_store());
    OK(pontoon_store_open_read_only("store", &store, message, sizeof message));
}

static void idle_child_leaves_the_lock_of_a_reader(void) {
    PontoonStore writer;
    reopen_to_read();
    start_child();
    end_child();
    CHECK_STATUS(PONTOON_ERR_BUSY, pontoon_store_open("store", &writer, NULL, 0));
    OK(close_store());
}

static void reader_unlocks_beside_its_child(void) {
    reopen_to_read();
    start_child();
    OK(close_store());
    OK(open_store());
    end_child();
    OK(close_store());
}

static void outdated_child_leaves_the_manifest(void) {
    start_child();
    OK(append_segment());
    OK(in_child(close_store));
    end_child();
    CHECK(entries_after_crash() == acknowledged && is_locked());
    OK(close_store());
}

static void outdated_child_cannot_save(void) {
    start_child();
    OK(append());
    OK(in_child(expect_outdated));
    end_child();
    OK(append());
    CHECK(entries_after_crash() == 3 && is_locked());
    OK(close_store());
}

static void outdated_parent_cannot_save(void) {
    start_child();
    OK(in_child(append));
    OK(expect_outdated());
    CHECK_STATUS(PONTOON_ERR_STORAGE, close_store());
    OK(in_child(append));
    CHECK(entries_after_crash() == 3 && is_locked());
    end_child();
}

/* The shrink removes files that the parent would reuse for its next segment. */
static void shrink_in_a_child_outdates_the_parent(void) {
    for (int i = 0; i < 4; i++) OK(append_segment());
    OK(pontoon_store_drop(store, 1, NULL, 0));
    acknowledged = 0;
    start_child();
    OK(in_child(shrink));
    OK(expect_outdated());
    end_child();
    CHECK_STATUS(PONTOON_ERR_STORAGE, close_store());
    CHECK(entries_after_crash() == 0);
}

static void daemon_saves_before_its_parent_closes(void) {
    start_child();
    OK(in_child(append_segment));
    OK(close_store());
    CHECK(entries_after_crash() == 1 + ENTRIES_PER_SEGMENT && is_locked());
    end_child();
    CHECK(marked_record() == 1 + ENTRIES_PER_SEGMENT);
}

static PontoonStatus append_without_descriptors(void) { return with_descriptors_below(0, append); }

/* A daemon may have given up the rights or the descriptors that it would need. */
static void daemon_takes_over_without_a_free_descriptor(void) {
    start_child();
    OK(in_child(append_without_descriptors));
    OK(close_store());
    CHECK(entries_after_crash() == 2 && is_locked());
    end_child();
}

/* The daemon cannot read the manifest or list the files, so they count as unchanged. */
static void daemon_takes_over_a_closed_store_without_a_free_descriptor(void) {
    start_child();
    OK(close_store());
    OK(in_child(append_without_descriptors));
    CHECK(entries_after_crash() == 2 && is_locked());
    end_child();
}

/* The only free descriptor goes to the new segment, so the manifest on disk lags behind the store. */
static void daemon_repeats_a_save_that_lacked_a_descriptor(void) {
    while (acknowledged < ENTRIES_PER_SEGMENT) OK(append());
    int lowest_free = dup(STDERR_FILENO);
    close(lowest_free);
    CHECK(with_descriptors_below(lowest_free + 1, append) != PONTOON_OK && strstr(message, "manifest") != NULL);
    start_child();
    OK(in_child(append));
    OK(close_store());
    CHECK(entries_after_crash() == 1 + ENTRIES_PER_SEGMENT && is_locked());
    end_child();
}

static void daemon_saves_while_a_segment_is_missing(void) {
    start_child();
    OK(close_store());
    CHECK(rename("store/log-1", "away") == 0);
    OK(in_child(append));
    CHECK(rename("away", "store/log-1") == 0);
    OK(in_child(append));
    CHECK(entries_after_crash() == 3 && is_locked());
    end_child();
}

static void daemon_saves_after_its_parent_closes(void) {
    start_child();
    OK(close_store());
    OK(in_child(append));
    CHECK(is_locked());
    end_child();
    CHECK(marked_record() == 2);
}

/* The daemon then shares the lock with the reader, which still keeps every writer out. */
static void daemon_takes_over_beside_a_reader(void) {
    PontoonStore reader;
    start_child();
    OK(close_store());
    OK(pontoon_store_open_read_only("store", &reader, NULL, 0));
    OK(in_child(append));
    OK(pontoon_store_close(reader, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_BUSY, open_store());
    end_child();
    CHECK(marked_record() == 2);
}

static PontoonStatus reuse_all_descriptors(void) {
    int own = open("own", O_RDWR | O_CREAT, 0600);
    struct stat file;
    for (int fd = STDERR_FILENO + 1; fd < 256; fd++) {
        if (fstat(fd, &file) == 0 && (S_ISREG(file.st_mode) || S_ISDIR(file.st_mode))) CHECK(dup2(own, fd) == fd);
    }
    return PONTOON_OK;
}

/* A daemon has closed what it inherited, and opened files of its own. A save into those would be lost. */
static void daemon_cannot_save_into_its_own_file(void) {
    start_child();
    OK(in_child(reuse_all_descriptors));
    OK(in_child(expect_outdated));
    end_child();
    OK(close_store());
}

/* Both calls succeed, however they interleave. */
static void daemon_saves_while_its_parent_closes(void) {
    start_child();
    begin_in_child(append);
    OK(close_store());
    OK(result_of_child());
    CHECK(entries_after_crash() == 2);
    end_child();
    CHECK(marked_record() == 2);
}

static void child_reopens_while_its_parent_waits(void) {
    start_child();
    OK(in_child(append));
    OK(in_child(close_store));
    OK(in_child(open_store));
    OK(in_child(append_segment));
    OK(close_store());
    CHECK(entries_after_crash() == 2 + ENTRIES_PER_SEGMENT && is_locked());
    end_child();
}

static void child_cannot_save_beside_a_new_owner(void) {
    reopen_beside_child();
    OK(in_child(expect_outdated));
    end_child();
    CHECK(is_locked());
    OK(close_store());
}

/* Unlike a failed save, a failed shrink leaves the store usable, so only the guard stops the next call. */
static void child_stays_outdated_after_a_failed_takeover(void) {
    reopen_beside_child();
    CHECK_STATUS(PONTOON_ERR_STORAGE, in_child(shrink));
    OK(in_child(expect_outdated));
    end_child();
    OK(close_store());
}

static void child_cannot_overwrite_a_later_record(void) {
    reopen_beside_child();
    OK(append());
    OK(close_store());
    OK(in_child(expect_outdated));
    CHECK(!is_locked());
    end_child();
    CHECK(entries_after_crash() == acknowledged);
}

static void child_cannot_overwrite_a_later_segment(void) {
    while (acknowledged < ENTRIES_PER_SEGMENT) OK(append());
    child_cannot_overwrite_a_later_record();
}

/* Opening a store removes its spare files. */
static void child_cannot_reuse_a_removed_file(void) {
    for (int i = 0; i < 4; i++) OK(append_segment());
    OK(pontoon_store_drop(store, 1, NULL, 0));
    acknowledged = 0;
    OK(append_segment());
    reopen_beside_child();
    OK(close_store());
    OK(in_child(expect_outdated));
    end_child();
    CHECK(entries_after_crash() == acknowledged);
}

static void child_cannot_keep_a_removed_segment(void) {
    for (int i = 0; i < 4; i++) OK(append_segment());
    OK(pontoon_store_drop(store, 1, NULL, 0));
    acknowledged = 0;
    reopen_beside_child();
    OK(pontoon_store_shrink(store, NULL, 0));
    OK(close_store());
    OK(in_child(expect_outdated));
    end_child();
    CHECK(entries_after_crash() == 0);
}

#ifdef __linux__
/* The library calls these two functions in place of the system's. */
static int are_locks_denied, are_descriptors_taken;

int flock(int fd, int operation) {
    if (!are_locks_denied) return (int)syscall(SYS_flock, fd, operation);
    errno = ENOLCK;
    return -1;
}

/* Leaving a descriptor open has the effect of another thread that takes it at once. */
int close(int fd) { return are_descriptors_taken ? 0 : (int)syscall(SYS_close, fd); }

static PontoonStatus deny_locks(void) {
    are_locks_denied = 1;
    return PONTOON_OK;
}

static void daemon_needs_no_lock_that_it_has_inherited(void) {
    start_child();
    OK(in_child(deny_locks));
    OK(in_child(append));
    OK(close_store());
    CHECK(entries_after_crash() == 2 && is_locked());
    end_child();
}

static void child_cannot_save_without_the_lock(void) {
    reopen_beside_child();
    OK(in_child(deny_locks));
    OK(in_child(expect_outdated));
    end_child();
    OK(close_store());
}

static void daemon_locks_only_at_its_first_save(void) {
    start_child();
    OK(close_store());
    OK(in_child(append));
    OK(in_child(deny_locks));
    OK(in_child(append));
    CHECK(entries_after_crash() == 3 && is_locked());
    end_child();
}

/* The idle child has released nothing, so the daemon has no reason to lock again. */
static void daemon_needs_no_lock_after_an_idle_child_has_closed(void) {
    start_child();
    end_child();
    daemon_needs_no_lock_that_it_has_inherited();
}

/* The store begins a segment in a reused file, which neither the save nor the close can add to the manifest. */
static void child_with_an_unlisted_segment_cannot_hide_a_later_record(void) {
    while (acknowledged < 2 * ENTRIES_PER_SEGMENT - 1) OK(append());
    OK(pontoon_store_drop(store, 1, NULL, 0));
    acknowledged = 0;
    OK(append());
    are_descriptors_taken = 1;
    message[0] = 0;
    for (int spare = 0; strstr(message, "manifest.new") == NULL; spare++) {
        CHECK(with_descriptors_below(dup(STDERR_FILENO) + 1 + spare, append) != PONTOON_OK);
    }
    are_descriptors_taken = 0;
    start_child();
    CHECK_STATUS(PONTOON_ERR_STORAGE, with_descriptors_below(0, close_store));
    OK(open_store());
    OK(pontoon_store_drop(store, 1, NULL, 0));
    OK(close_store());
    OK(in_child(expect_outdated));
    end_child();
    CHECK(entries_after_crash() == 0);
}
#endif

int main(void) {
    with_new_store(idle_child_leaves_the_lock);
    with_new_store(idle_child_leaves_the_manifest);
    with_new_store(idle_child_leaves_the_lock_before_the_first_save);
    with_new_store(idle_child_leaves_the_lock_of_a_reader);
    with_new_store(reader_unlocks_beside_its_child);
    with_new_store(outdated_child_leaves_the_manifest);
    with_new_store(outdated_child_cannot_save);
    with_new_store(outdated_parent_cannot_save);
    with_new_store(shrink_in_a_child_outdates_the_parent);
    with_new_store(daemon_saves_before_its_parent_closes);
    with_new_store(daemon_takes_over_without_a_free_descriptor);
    with_new_store(daemon_takes_over_a_closed_store_without_a_free_descriptor);
    with_new_store(daemon_repeats_a_save_that_lacked_a_descriptor);
    with_new_store(daemon_saves_while_a_segment_is_missing);
    with_new_store(daemon_saves_after_its_parent_closes);
    with_new_store(daemon_takes_over_beside_a_reader);
    with_new_store(daemon_cannot_save_into_its_own_file);
    for (int i = 0; i < 5; i++) with_new_store(daemon_saves_while_its_parent_closes);
    with_new_store(child_reopens_while_its_parent_waits);
    with_new_store(child_cannot_save_beside_a_new_owner);
    with_new_store(child_stays_outdated_after_a_failed_takeover);
    with_new_store(child_cannot_overwrite_a_later_record);
    with_new_store(child_cannot_overwrite_a_later_segment);
    with_new_store(child_cannot_reuse_a_removed_file);
    with_new_store(child_cannot_keep_a_removed_segment);
#ifdef __linux__
    with_new_store(daemon_needs_no_lock_that_it_has_inherited);
    with_new_store(child_cannot_save_without_the_lock);
    with_new_store(daemon_locks_only_at_its_first_save);
    with_new_store(daemon_needs_no_lock_after_an_idle_child_has_closed);
    with_new_store(child_with_an_unlisted_segment_cannot_hide_a_later_record);
#endif
    puts("fork: ok");
    return 0;
}
