/* A program has closed some of its standard descriptors. None of them becomes a file of the store. */
#define _DEFAULT_SOURCE /* for syscall */
#include <fcntl.h>
#include <stdarg.h>
#include <sys/syscall.h>

#include "journal.h"

enum { STANDARD = 3, ALL = (1 << STANDARD) - 1 };

static int originals[STANDARD];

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

#ifdef __linux__
static int is_printing, attempts, printed;

/* The library calls this function in place of the system's, to move what it has just opened above the standard
 * descriptors. Another thread could print at that moment. */
int fcntl(int fd, int command, ...) {
    long argument = 0;
    if (command == F_DUPFD_CLOEXEC) {
        va_list rest;
        va_start(rest, command);
        argument = va_arg(rest, int);
        va_end(rest);
    }
    if (is_printing) {
        attempts++;
        for (int standard = 0; standard < STANDARD; standard++) printed += write(standard, "a line\n", 7) > 0;
    }
    return (int)syscall(SYS_fcntl, fd, command, argument);
}

static void print_during_an_open_reaches_no_file(void) {
    close_standard(ALL);
    is_printing = 1;
    PontoonStatus status = restart_and_append();
    is_printing = 0;
    restore_standard();
    CHECK(attempts > 0); /* at least the directory is moved */
    CHECK(printed == 0);
    OK(status);
    CHECK(entries_after_crash() == acknowledged);
    OK(close_store());
}
#endif

int main(void) {
    for (int fd = 0; fd < STANDARD; fd++) originals[fd] = dup(fd);
    with_new_store(closed_descriptors_stay_closed);
#ifdef __linux__
    with_new_store(print_during_an_open_reaches_no_file);
#endif
    puts("closed_descriptors: ok");
    return 0;
}
