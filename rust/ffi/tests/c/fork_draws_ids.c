/* Two children of one process get different IDs for new servers and stores, even if their process IDs are equal. */
#include <sys/wait.h>
#include <unistd.h>

#include "host.h"

/* Replaces the C library's function, because a PID namespace needs root. */
#if defined(__cplusplus) && defined(__GLIBC__)
pid_t getpid(void) noexcept { return 1; }
#else
pid_t getpid(void) { return 1; }
#endif

/* Creates a store in the directory, and returns the storage ID of a new server. */
static uint64_t start_new_server(const char *directory) {
    static const uint64_t voters[1] = {1};
    static Server server;
    PontoonStore journal;
    PontoonIdentity identity;
    PontoonConfig config = config_of(1, voters, 1);
    PontoonStored disk = stored(&server.state, &server.snapshot);
    OK(pontoon_store_open(directory, &journal, NULL, 0));
    OK(pontoon_store_close(journal, NULL, 0));
    config.profile = PONTOON_PROFILE_SERVICE;
    config.without_identity = 0;
    config.incarnation = 0;
    OK(pontoon_make(&config, &disk, 0, &server.node, NULL, 0));
    identity.struct_size = sizeof identity;
    OK(pontoon_get_identity(server.node, &identity));
    crash(&server);
    return identity.storage_id;
}

static uint64_t start_in_child(const char *directory) {
    uint64_t id;
    int ends[2], status;
    CHECK(pipe(ends) == 0);
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        id = start_new_server(directory);
        _exit(write(ends[1], &id, sizeof id) != sizeof id);
    }
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    CHECK(read(ends[0], &id, sizeof id) == sizeof id);
    CHECK(close(ends[0]) == 0 && close(ends[1]) == 0);
    return id;
}

int main(void) {
    char directory[] = "/tmp/pontoon-ids-XXXXXX", command[64];
    CHECK(mkdtemp(directory) != NULL && chdir(directory) == 0);
    start_new_server("parent");
    uint64_t first = start_in_child("first"), second = start_in_child("second");
    CHECK(WEXITSTATUS(system("cmp -s first/manifest second/manifest")) == 1);
    CHECK(first != second);
    snprintf(command, sizeof command, "rm -r %s", directory);
    CHECK(chdir("/") == 0 && system(command) == 0);
    puts("fork_draws_ids: ok");
    return 0;
}
