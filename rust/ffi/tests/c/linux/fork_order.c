/* A parent and its child use their copies of a store at the same time, in a forced order. The order comes from
 * functions that the library calls in place of the system's. */
#define _DEFAULT_SOURCE /* for syscall */
#include <fcntl.h>
#include <sys/syscall.h>

#include "../child.h"

static int seeks_left;
static Action interruption; /* NULL once it has run */
static int pauses_at_manifest;

/* Runs an action in this process right after a seek, with which the guard reads or advances its count. */
static void interrupt_after_seek(int number, Action action) {
    seeks_left = number;
    interruption = action;
}

/* A seek after the flag of a release is not interrupted, because the guard does not cover a takeover there. */
off_t lseek64(int fd, off_t offset, int whence) {
    off_t result = syscall(SYS_lseek, fd, offset, whence);
    Action action = interruption;
    if (action == NULL || (fcntl(fd, F_GETFL) & O_APPEND)) return result;
    seeks_left--;
    if (seeks_left == 0) {
        interruption = NULL;
        OK(action());
    }
    return result;
}

/* The child reports its pause as if it were the result of its action, and then waits for resume_child. */
static void pause_child(void) {
    PontoonStatus status = PONTOON_OK;
    char go;
    CHECK(write(to_parent, &status, sizeof status) == sizeof status);
    CHECK(read(to_parent, &go, 1) == 1);
}

static PontoonStatus resume_child(void) {
    CHECK(write(to_child, "", 1) == 1);
    return result_of_child();
}

int fdatasync(int fd) {
    if (pauses_at_manifest && access("store/manifest.new", F_OK) == 0) {
        pauses_at_manifest = 0;
        pause_child();
    }
    return (int)syscall(SYS_fdatasync, fd);
}

static PontoonStatus child_appends(void) { return in_child(append); }

/* The parent has found its copy current, but the child counts its write first. Both would use the same offset. */
static void slower_of_two_saves_fails(void) {
    start_child();
    interrupt_after_seek(1, child_appends);
    OK(expect_outdated());
    CHECK(interruption == NULL);
    CHECK(entries_after_crash() == 2);
    end_child();
    CHECK_STATUS(PONTOON_ERR_STORAGE, close_store());
}

static PontoonStatus child_appends_a_segment(void) { return in_child(append_segment); }

static int step_of_close, was_close_interrupted;

static void daemon_takes_over_during_a_close(void) {
    start_child();
    interrupt_after_seek(step_of_close, child_appends_a_segment);
    OK(close_store());
    was_close_interrupted = interruption == NULL;
    interruption = NULL;
    if (!was_close_interrupted) OK(child_appends_a_segment());
    CHECK(entries_after_crash() == 1 + ENTRIES_PER_SEGMENT);
    CHECK(is_locked());
    end_child();
}

/* The last round finds no further step, so its daemon takes over after the close. */
static void daemon_takes_over_after_each_step_of_a_close(void) {
    do {
        step_of_close++;
        with_new_store(daemon_takes_over_during_a_close);
    } while (was_close_interrupted);
    CHECK(step_of_close > 1);
}

static PontoonStatus append_segment_with_a_pause(void) {
    pauses_at_manifest = 1;
    return append_segment();
}

static PontoonStatus child_writes_a_new_manifest(void) { return in_child(append_segment_with_a_pause); }

/* The parent would put its old list of segments into the file that the child is about to rename. */
static void close_leaves_the_new_manifest_of_a_daemon(void) {
    start_child();
    interrupt_after_seek(1, child_writes_a_new_manifest);
    OK(close_store());
    CHECK(interruption == NULL);
    OK(resume_child());
    CHECK(entries_after_crash() == 1 + ENTRIES_PER_SEGMENT && is_locked());
    end_child();
}

int main(void) {
    with_new_store(slower_of_two_saves_fails);
    daemon_takes_over_after_each_step_of_a_close();
    with_new_store(close_leaves_the_new_manifest_of_a_daemon);
    puts("linux/fork_order: ok");
    return 0;
}
