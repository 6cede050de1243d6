/* A child has its parent's process ID, as in a new PID namespace. It still cannot use the store. */
#include "child.h"

#ifdef __linux__
#include <signal.h>
#include <sys/syscall.h>

#ifndef __cplusplus
long syscall(long number, ...); /* strict C hides it */
#endif

/* Like clone and _Fork, it runs no handler of pthread_atfork. */
static pid_t fork_without_handlers(void) { return (pid_t)syscall(SYS_clone, (long)SIGCHLD, 0L, 0L, 0L, 0L); }

/* Replaces the C library's function, because a namespace needs root. */
#if defined(__cplusplus) && defined(__GLIBC__)
pid_t getpid(void) noexcept { return 1; }
#else
pid_t getpid(void) { return 1; }
#endif

/* Like qemu-user, it can accept MADV_WIPEONFORK without an effect. */
enum { WIPE_ON_FORK = 18 };
static int ignores_advice;

#ifdef __cplusplus
extern "C"
#endif
int madvise(void *start, size_t len, int advice) {
    return ignores_advice && advice == WIPE_ON_FORK ? 0 : (int)syscall(SYS_madvise, start, len, (long)advice);
}
#endif

static void child_cannot_use_the_store(void) {
    start_child();
    OK(append());
    OK(append());
    OK(in_child(expect_every_call_to_fail));
    CHECK_STATUS(PONTOON_ERR_STORAGE, in_child(close_store));
    end_child();
    CHECK(entries_after_crash() == 3 && is_locked());
    OK(close_store());
}

int main(void) {
    with_new_store(child_cannot_use_the_store);
#ifdef __linux__
    ignores_advice = 1;
    with_new_store(child_cannot_use_the_store);
    ignores_advice = 0;
    create_child = fork_without_handlers;
    with_new_store(child_cannot_use_the_store);
#endif
    puts("fork_with_same_id: ok");
    return 0;
}
