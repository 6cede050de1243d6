/* A process forks while its store is open. Whichever copy is saved or closed, no acknowledged entry is lost. */
#define _DEFAULT_SOURCE /* for syscall */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "journal.h"

typedef PontoonStatus (*Action)(void);

static pid_t child;
static int to_child;

/* Forks a child, which runs the actions that in_child sends. */
static void start_child(void) {
    int ends[2];
    Action action;
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    child = fork();
    CHECK(child >= 0);
    to_child = ends[0];
    close(ends[child == 0 ? 0 : 1]);
    if (child != 0) return;
    while (read(ends[1], &action, sizeof action) == sizeof action) {
        PontoonStatus status = action();
        CHECK(write(ends[1], &status, sizeof status) == sizeof status);
    }
    close_store(); /* as an exit handler would */
    _exit(0);
}

static void begin_in_child(Action action) { CHECK(write(to_child, &action, sizeof action) == sizeof action); }

static PontoonStatus result_of_child(void) {
    PontoonStatus status;
    CHECK(read(to_child, &status, sizeof status) == sizeof status);
    return status;
}

static PontoonStatus in_child(Action action) {
    begin_in_child(action);
    return result_of_child();
}

static void end_child(void) {
    int status;
    close(to_child);
    CHECK(waitpid(child, &status, 0) == child && status == 0);
}

static PontoonStatus expect_outdated(void) {
    CHECK_STATUS(PONTOON_ERR_STORAGE, append());
    CHECK(strstr(message, "since a fork") != NULL);
    CHECK_STATUS(PONTOON_ERR_STORAGE, pontoon_store_drop(store, 1, NULL, 0));
    return PONTOON_OK;
}

static int is_locked(void) { return pontoon_store_check("store", message, sizeof message, NULL) == PONTOON_ERR_BUSY; }

/* The last record that the manifest calls durable, if it is below 256. */
static int marked_record(void) {
    uint8_t fields[4][8];
    FILE *manifest = fopen("store/manifest", "rb");
    CHECK(manifest != NULL && fread(fields, sizeof fields, 1, manifest) == 1 && fclose(manifest) == 0);
    return fields[3][0];
}

static void idle_child_leaves_the_lock(void) {
    start_child();
    OK(in_child(close_store));
    end_child();
    CHECK(is_locked());
    OK(append());
    OK(close_store());
    CHECK(marked_record() == 2);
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

static void daemon_saves_before_its_parent_closes(void) {
    start_child();
    OK(in_child(append_segment));
    OK(close_store());
    CHECK(entries_after_crash() == 1 + ENTRIES_PER_SEGMENT && is_locked());
    end_child();
    CHECK(marked_record() == 1 + ENTRIES_PER_SEGMENT);
}

static PontoonStatus with_descriptors_below(int limit, Action action) {
    struct rlimit usual, lower;
    CHECK(getrlimit(RLIMIT_NOFILE, &usual) == 0);
    lower = usual;
    lower.rlim_cur = (rlim_t)limit;
    CHECK(setrlimit(RLIMIT_NOFILE, &lower) == 0);
    PontoonStatus status = action();
    CHECK(setrlimit(RLIMIT_NOFILE, &usual) == 0);
    return status;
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

static void reopen_beside_child(void) {
    start_child();
    OK(close_store());
    OK(open_store());
}

static void child_cannot_save_beside_a_new_owner(void) {
    reopen_beside_child();
    OK(in_child(expect_outdated));
    end_child();
    CHECK(is_locked());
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
    with_new_store(outdated_child_leaves_the_manifest);
    with_new_store(outdated_child_cannot_save);
    with_new_store(outdated_parent_cannot_save);
    with_new_store(daemon_saves_before_its_parent_closes);
    with_new_store(daemon_takes_over_without_a_free_descriptor);
    with_new_store(daemon_repeats_a_save_that_lacked_a_descriptor);
    with_new_store(daemon_saves_while_a_segment_is_missing);
    with_new_store(daemon_saves_after_its_parent_closes);
    with_new_store(daemon_takes_over_beside_a_reader);
    with_new_store(daemon_cannot_save_into_its_own_file);
    for (int i = 0; i < 5; i++) with_new_store(daemon_saves_while_its_parent_closes);
    with_new_store(child_reopens_while_its_parent_waits);
    with_new_store(child_cannot_save_beside_a_new_owner);
    with_new_store(child_cannot_overwrite_a_later_record);
    with_new_store(child_cannot_overwrite_a_later_segment);
    with_new_store(child_cannot_reuse_a_removed_file);
    with_new_store(child_cannot_keep_a_removed_segment);
#ifdef __linux__
    with_new_store(daemon_needs_no_lock_that_it_has_inherited);
    with_new_store(child_cannot_save_without_the_lock);
    with_new_store(child_with_an_unlisted_segment_cannot_hide_a_later_record);
#endif
    puts("fork: ok");
    return 0;
}
