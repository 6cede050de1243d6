/* Turns a library's misbehaviour into one message that names the library and the call. Go
 * cannot do that: it sees no frames of C, and cannot interrupt a call. The message starts with
 * "panic: " and the exit code is 2, so labrun reports it like a panic in a Go Raft. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#if __has_include(<execinfo.h>)
#include <execinfo.h>
#else
#define backtrace(frames, room) 0
#endif

#include "glue.h"

static const char *library;
static _Atomic(const char *) call = "its initialization"; /* in progress, or the last one */
static atomic_int server;                                 /* of that call, or -1 */
static _Atomic(pthread_t) caller;
static atomic_ulong edges; /* counts entries and exits, so it is odd during a call */
static char failure[4096];

static int capture = -1, saved_stdout, saved_stderr;
static atomic_bool capturing;

void guard_enter(const char *name, int me) { call = name, server = me, caller = pthread_self(), edges++; }
void guard_leave(void) { edges++; }
static bool inside(void) { return edges % 2 == 1 && pthread_equal(caller, pthread_self()); }
static bool loading(void) { return edges == 1; } /* dlopen is running, and holds the loader's lock */

/* Output. The lab's own prints share these descriptors, so they are redirected only during calls. */

void guard_capture(void) {
  if (capture < 0) return;
  capturing = true;
  dup2(capture, STDOUT_FILENO);
  dup2(capture, STDERR_FILENO);
}

static size_t restore(void) {
  if (!atomic_exchange(&capturing, false)) return 0;
  dup2(saved_stdout, STDOUT_FILENO);
  dup2(saved_stderr, STDERR_FILENO);
  off_t size = lseek(capture, 0, SEEK_CUR);
  return size > 0 ? (size_t)size : 0;
}

size_t guard_release(void) {
  fflush(stdout);
  size_t size = restore();
  if (size > 0) lseek(capture, 0, SEEK_SET);
  return size;
}

/* Failures. Signal handlers use these functions, so they do not allocate or use stdio. */

static void append(const char *text, size_t size) {
  size_t used = strlen(failure), room = sizeof failure - 1 - used;
  if (size > 0) memcpy(failure + used, text, size < room ? size : room);
}

static void add(const char *text) { append(text, strlen(text)); }

static void add_number(uintptr_t rest, unsigned base) {
  char digits[24], *first = digits + sizeof digits;
  do *--first = "0123456789abcdef"[rest % base];
  while (rest /= base);
  append(first, (size_t)(digits + sizeof digits - first));
}

static void begin_failure(const char *what) {
  add("panic: "), add(library), add(" "), add(what), add(" in "), add(call);
  if (server >= 0) add(" of server "), add_number((uintptr_t)server, 10);
}

const char *guard_failure(void) { return failure[0] ? failure : NULL; }

void guard_fail(PontoonLabBytes message) {
  guard_check_caller("fail");
  if (failure[0]) add("\n");
  else begin_failure("failed"), add(": ");
  append((const char *)message.data, message.size);
}

static void put(const char *text, size_t size) {
  if (write(capture < 0 ? STDERR_FILENO : saved_stderr, text, size) < 0) _exit(2);
}

/* Lists the calling thread's innermost frames in the library, as offsets. labrun turns them into lines. */
static void add_frames(void) {
  static void *frames[48];
  bool first = true;
  for (int i = 0, count = backtrace(frames, 48); i < count; i++) {
    Dl_info in;
    if (!dladdr(frames[i], &in) || !in.dli_fname || !strstr(in.dli_fname, library)) continue;
    if (first) add("\n    frames in "), add(in.dli_fname), add(":");
    /* A return address is that of the instruction after the call, which may be on another line. */
    add(" 0x"), add_number((uintptr_t)frames[i] - (uintptr_t)in.dli_fbase - !first, 16);
    first = false;
  }
}

/* An earlier failure takes precedence: with panic = "abort", a Rust panic ends in SIGABRT. */
void guard_die(const char *what, const char *advice) {
  static atomic_flag dying = ATOMIC_FLAG_INIT;
  while (atomic_flag_test_and_set(&dying)) pause();
  if (!failure[0]) {
    begin_failure(what);
    if (advice) add(": "), add(advice);
    if (inside() && !loading()) add_frames();
  }
  static char tail[1 << 16];
  off_t printed = capturing ? lseek(capture, 0, SEEK_CUR) : 0;
  off_t from = printed > (off_t)sizeof tail ? printed - (off_t)sizeof tail : 0;
  ssize_t size = printed > 0 ? pread(capture, tail, (size_t)(printed - from), from) : 0;
  if (size > 0) put(tail, (size_t)size);
  /* One write, because a looping library may still be printing. */
  size_t length = strlen(failure);
  tail[0] = '\n', memcpy(tail + 1, failure, length), tail[length + 1] = '\n';
  put(tail, length + 2);
  _exit(2);
}

/* Crashes. Go keeps the signals that arrive outside the library, such as for a nil pointer. */

static const struct {
  int number;
  const char *what;
} crashes[] = {
    {SIGSEGV, "crashed with SIGSEGV (an invalid pointer or a stack overflow)"},
    {SIGBUS, "crashed with SIGBUS (an invalid pointer or a stack overflow)"},
    {SIGILL, "crashed with SIGILL"},
    {SIGFPE, "crashed with SIGFPE"},
    {SIGTRAP, "crashed with SIGTRAP"},
    {SIGABRT, "aborted"},
};
#define CRASHES (sizeof crashes / sizeof crashes[0])
static struct sigaction go_handlers[CRASHES];

static atomic_bool stuck; /* the watchdog has sent SIGABRT to the caller */
static void die_stuck(void) { guard_die("is stuck", "look for an endless loop, a sleep or a deadlock"); }

static void on_signal(int number, siginfo_t *info, void *context) {
  if (stuck) die_stuck();
  for (size_t i = 0; i < CRASHES; i++) {
    if (crashes[i].number != number) continue;
    if (inside()) guard_die(crashes[i].what, NULL);
    go_handlers[i].sa_sigaction(number, info, context);
  }
}

static void on_process_exit(void) {
  if (inside()) fflush(stdout), guard_die("ended the process", NULL);
}

/* Threads. */

static const char passive[] = "a Raft under this interface must be passive; do periodic work in tick";

void guard_check_caller(const char *callback) {
  if (inside()) return;
  static char what[128];
  snprintf(what, sizeof what, "used the callback %s on its own thread; the host last called it", callback);
  guard_die(what, passive);
}

#ifdef __APPLE__
#include <pthread/introspection.h>

static pthread_introspection_hook_t next_hook;

/* The creating thread reports this event. */
static void on_thread(unsigned int event, pthread_t thread, void *address, size_t size) {
  if (event == PTHREAD_INTROSPECTION_THREAD_CREATE && inside()) guard_die("started a thread", passive);
  if (next_hook) next_hook(event, thread, address, size);
}

static void watch_threads(void) { next_hook = pthread_introspection_hook_install(on_thread); }
#else
/* A definition in the program takes precedence over libc's, also for the library. */
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
  if (inside()) guard_die("started a thread", passive);
  int (*create)(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *) = dlsym(RTLD_NEXT, "pthread_create");
  return create(thread, attributes, run, argument);
}

static void watch_threads(void) {}
#endif

/* Endless calls. A call is stuck after two seconds of CPU time, after three seconds without any,
 * or after thirty in all, so a busy machine does not trigger the watchdog. It counts its own
 * polls, so neither does a suspended process. */

#ifdef __APPLE__
#include <mach/mach.h>

static double cpu_seconds(pthread_t thread) {
  thread_basic_info_data_t info = {0};
  mach_msg_type_number_t size = THREAD_BASIC_INFO_COUNT;
  thread_info(pthread_mach_thread_np(thread), THREAD_BASIC_INFO, (thread_info_t)&info, &size);
  return info.user_time.seconds + info.system_time.seconds +
         (info.user_time.microseconds + info.system_time.microseconds) / 1e6;
}
#else
static double cpu_seconds(pthread_t thread) {
  clockid_t clock;
  struct timespec used = {0};
  if (pthread_getcpuclockid(thread, &clock) == 0) clock_gettime(clock, &used);
  return (double)used.tv_sec + (double)used.tv_nsec / 1e9;
}
#endif

static void *watchdog(void *unused) {
  unsigned long seen = 0;
  double first = 0;
  for (int polls = 0;; polls++) {
    nanosleep(&(struct timespec){.tv_nsec = 100 * 1000 * 1000}, NULL);
    unsigned long now = edges;
    if (now != seen || now % 2 == 0) {
      seen = now, polls = 0;
      continue;
    }
    double used = cpu_seconds(caller);
    if (polls == 1) first = used;
    /* dlopen may wait for the disk, or for macOS to check the file. */
    bool overdue = used - first > 2 || (polls >= 30 && used - first < 0.001 && !loading()) || polls >= 300;
    if (!overdue || edges != seen) continue;
    /* Only the caller's own thread can list its frames. */
    stuck = true;
    pthread_kill(caller, SIGABRT);
    sleep(3);
    die_stuck();
  }
  return unused;
}

void guard_watch(void) {
  void *frame;
  (void)backtrace(&frame, 1); /* the first call loads the unwinder, which a signal handler must not do */
  if (getenv("PONTOON_VIRTUAL_DEBUG")) return; /* a call may stay at a breakpoint for any time */
  sigset_t all, before;
  pthread_t thread;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before); /* the new thread must not receive Go's signals */
  pthread_create(&thread, NULL, watchdog, NULL);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void guard_install(const char *name, int file) {
  library = name, capture = file;
  if (capture >= 0) {
    saved_stdout = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
    saved_stderr = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
  }
  struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART};
  sigfillset(&action.sa_mask);
  for (size_t i = 0; i < CRASHES; i++) sigaction(crashes[i].number, &action, &go_handlers[i]);
  atexit(on_process_exit);
  watch_threads();
}
