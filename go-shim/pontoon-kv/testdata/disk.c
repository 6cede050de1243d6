// What disks do to a server, for the test that runs whole servers. It is preloaded, and the
// file that PONTOON_DISK names says what happens: "full" lets writes fail, "broken" lets
// syncs fail, "hung" lets them wait until the file is gone, and "directories" lets only the
// syncs of directories fail. It needs Linux.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

static char fault(void) {
    char first = 0;
    int file = open(getenv("PONTOON_DISK"), O_RDONLY | O_CLOEXEC);
    if (file >= 0) {
        if (read(file, &first, 1) != 1) first = 0;
        close(file);
    }
    return first;
}

int fdatasync(int file) {
    while (fault() == 'h') usleep(1000);
    if (fault() == 'b') {
        errno = EIO;
        return -1;
    }
    int (*sync)(int) = dlsym(RTLD_NEXT, "fdatasync");
    return sync(file);
}

int fsync(int file) {
    struct stat found;
    if (fault() == 'd' && fstat(file, &found) == 0 && S_ISDIR(found.st_mode)) {
        errno = EINVAL;
        return -1;
    }
    int (*sync)(int) = dlsym(RTLD_NEXT, "fsync");
    return sync(file);
}

ssize_t pwrite64(int file, const void *bytes, size_t len, off64_t offset) {
    if (fault() == 'f') {
        errno = ENOSPC;
        return -1;
    }
    ssize_t (*write)(int, const void *, size_t, off64_t) = dlsym(RTLD_NEXT, "pwrite64");
    return write(file, bytes, len, offset);
}
