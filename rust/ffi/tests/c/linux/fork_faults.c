/* The guard against a fork, when the system calls that it uses fail. */
#define _DEFAULT_SOURCE /* for syscall */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "../child.h"

static int are_reads_denied;
static enum Seeks { SEEKS_WORK, SEEKS_FAIL, SEEKS_STAY_AT_ZERO } seeks;

static int fail_with(int error) {
    errno = error;
    return -1;
}

/* The library calls the next two functions in place of the system's. */
ssize_t pread64(int fd, void *buffer, size_t length, off_t offset) {
    return are_reads_denied ? fail_with(EIO) : syscall(SYS_pread64, fd, buffer, length, offset);
}

off_t lseek64(int fd, off_t offset, int whence) {
    if (seeks == SEEKS_FAIL) return fail_with(ESPIPE);
    if (seeks == SEEKS_STAY_AT_ZERO) return 0;
    return syscall(SYS_lseek, fd, offset, whence);
}

static PontoonStatus deny_reads(void) {
    are_reads_denied = 1;
    return PONTOON_OK;
}

/* Makes one command of fcntl fail for the rest of this process. The library makes that call without the C library,
 * so it takes a seccomp filter. */
static PontoonStatus deny_fcntl(unsigned command) {
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fcntl, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, command, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter;
    memset(&filter, 0, sizeof filter);
    filter.len = sizeof steps / sizeof steps[0];
    filter.filter = steps;
    CHECK(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0);
    CHECK(prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &filter, 0L, 0L) == 0);
    return PONTOON_OK;
}

static PontoonStatus deny_setting_flags(void) { return deny_fcntl(F_SETFL); }

static PontoonStatus deny_reading_flags(void) { return deny_fcntl(F_GETFL); }

/* An idle copy could not learn that the lock was released. */
static void close_keeps_the_lock_if_it_cannot_set_the_flag(void) {
    start_child();
    OK(in_child(append));
    OK(in_child(deny_setting_flags));
    end_child();
    CHECK(is_locked());
    OK(close_store());
}

static void child_that_cannot_read_the_flag_cannot_save_beside_a_new_owner(void) {
    reopen_beside_child();
    OK(in_child(deny_reading_flags));
    OK(in_child(expect_outdated));
    end_child();
    OK(close_store());
}

static void daemon_takes_over_files_that_it_cannot_read(void) {
    start_child();
    OK(close_store());
    OK(in_child(deny_reads));
    OK(in_child(append));
    CHECK(entries_after_crash() == 2 && is_locked());
    end_child();
}

static void reopen_and_save_with(enum Seeks behavior) {
    OK(close_store());
    seeks = behavior;
    OK(open_store());
    OK(append_segment());
    OK(close_store());
    seeks = SEEKS_WORK;
    CHECK(marked_record() == 1 + ENTRIES_PER_SEGMENT && entries_after_crash() == acknowledged);
}

static void store_works_where_seeks_fail(void) { reopen_and_save_with(SEEKS_FAIL); }

static void store_works_where_seeks_have_no_effect(void) { reopen_and_save_with(SEEKS_STAY_AT_ZERO); }

int main(void) {
    with_new_store(close_keeps_the_lock_if_it_cannot_set_the_flag);
    with_new_store(child_that_cannot_read_the_flag_cannot_save_beside_a_new_owner);
    with_new_store(daemon_takes_over_files_that_it_cannot_read);
    with_new_store(store_works_where_seeks_fail);
    with_new_store(store_works_where_seeks_have_no_effect);
    puts("linux/fork_faults: ok");
    return 0;
}
