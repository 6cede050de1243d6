/* What pontoon_make refuses: a sentence says why, and there is no node. */
#include "check.h"

static const uint64_t voters[] = {1, 2, 3};

static void refuse(PontoonConfig config, const PontoonStored *stored, PontoonStatus expected, const char *part) {
    char error[512] = "", tiny[4];
    PontoonNode node = 99;
    CHECK_STATUS(expected, pontoon_make(&config, stored, 0, &node, error, sizeof error));
    if (strstr(error, part) == NULL) {
        fprintf(stderr, "\"%s\" is not in \"%s\"\n", part, error);
        exit(1);
    }
    CHECK_STATUS(expected, pontoon_make(&config, stored, 0, &node, tiny, sizeof tiny));
    CHECK(strlen(tiny) == 3 && memcmp(tiny, error, 3) == 0);
    CHECK_STATUS(expected, pontoon_make(&config, stored, 0, &node, NULL, 0));
    CHECK(node == 99);
}

#define BAD_CONFIG(change, expected, part) (config = good, change, refuse(config, empty_storage(), expected, part))

static void configurations(void) {
    static const uint64_t twice[] = {1, 2, 2};
    const PontoonConfig good = config_of(1, voters, 3);
    PontoonConfig config;
    char error[64] = "untouched";
    PontoonNode node = 99;

    BAD_CONFIG(config.struct_size = 0, PONTOON_ERR_STRUCT_SIZE, "struct_size of PontoonConfig is 0");
    BAD_CONFIG(config.struct_size--, PONTOON_ERR_STRUCT_SIZE, "sizeof");
    BAD_CONFIG(config.struct_size = (size_t)-1, PONTOON_ERR_STRUCT_SIZE, "struct_size");
    BAD_CONFIG(config.voters = NULL, PONTOON_ERR_NULL, "voters is NULL");
    BAD_CONFIG(config.voters_len = 0, PONTOON_ERR_CONFIG, "voters is empty");
    BAD_CONFIG(config.voters_len = (size_t)-1, PONTOON_ERR_CONFIG, "limit is 1024");
    BAD_CONFIG(config.voters = twice, PONTOON_ERR_CONFIG, "server 2 twice");
    BAD_CONFIG(config.id = 4, PONTOON_ERR_CONFIG, "this server, 4");
    BAD_CONFIG(config.profile = 0, PONTOON_ERR_CONFIG, "profile is 0");
    BAD_CONFIG(config.profile = 3, PONTOON_ERR_CONFIG, "profile is 3");
    BAD_CONFIG(config.without_identity = 2, PONTOON_ERR_CONFIG, "without_identity is 2");
    BAD_CONFIG(config.struct_size = offsetof(PontoonConfig, incarnation), PONTOON_ERR_STRUCT_SIZE, "compile against the header");
    refuse(good, NULL, PONTOON_ERR_NULL, "PontoonStored is NULL");
    BAD_CONFIG(config.election_timeout_ms_min = 10, PONTOON_ERR_CONFIG, "heartbeat_interval_ms");
    BAD_CONFIG(config.max_append_bytes = PONTOON_COMMAND_BYTES_MAX + 1, PONTOON_ERR_CONFIG, "max_append_bytes");
    BAD_CONFIG(config.snapshot_chunk_bytes = (size_t)-1, PONTOON_ERR_CONFIG, "snapshot_chunk_bytes");

    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_make(NULL, NULL, 0, &node, NULL, 0));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_make(&good, empty_storage(), 0, NULL, NULL, 0));
    CHECK(node == 99 && strcmp(error, "untouched") == 0);
    OK(pontoon_make(&good, empty_storage(), 0, &node, error, sizeof error));
    CHECK(strcmp(error, "untouched") == 0);
    OK(pontoon_free(node));
}

/* ---- what was stored ---- */

static const PontoonEntry entries[] = {{4, 2, 0, 0, {NULL, 0}}, {5, 3, 1, 0, {NULL, 0}}};

static PontoonStored good_stored(void) {
    PontoonStored stored;
    memset(&stored, 0, sizeof stored);
    stored.struct_size = sizeof stored;
    stored.is_loaded = 1;
    stored.term = 3, stored.has_vote = 1, stored.voted_for = 2;
    stored.snapshot.index = 3, stored.snapshot.term = 1;
    stored.entries_from = 4, stored.entries = entries, stored.entries_len = 2;
    return stored;
}

#define BAD_STORED(change, expected, part) (stored = good, change, refuse(config, &stored, expected, part))
#define BAD_ENTRY(change, expected, part) \
    BAD_STORED((memcpy(spoiled, entries, sizeof entries), stored.entries = spoiled, change), expected, part)

static void contradictions(void) {
    const PontoonBytes lost = {NULL, 5}, junk = {text("#!/bin/sh\nexit 0\n"), 17};
    const PontoonStored good = good_stored();
    PontoonConfig config = config_of(1, voters, 3);
    PontoonNode node = 0;
    PontoonStored stored;
    PontoonEntry spoiled[2];

    OK(pontoon_make(&config, &good, 0, &node, NULL, 0));
    CHECK(state_of(node).last_index == 5 && state_of(node).last_term == 3 && state_of(node).snapshot_index == 3);
    OK(pontoon_free(node));
    stored = good, stored.term = 2; /* the log has an entry of term 3 */
    OK(pontoon_make(&config, &stored, 0, &node, NULL, 0));
    CHECK(state_of(node).term == 3);
    OK(pontoon_free(node));

    BAD_STORED(stored.struct_size--, PONTOON_ERR_STRUCT_SIZE, "PontoonStored");
    BAD_STORED(stored.has_vote = 0, PONTOON_ERR_DECODE, "voted_for is 2, but has_vote is 0");
    BAD_STORED(stored.has_vote = 2, PONTOON_ERR_DECODE, "has_vote is 2");
    BAD_STORED(stored.voted_for = 4, PONTOON_ERR_DECODE, "not a voter");
    BAD_STORED(stored.snapshot.index = 0, PONTOON_ERR_DECODE, "its index is 0");
    BAD_STORED(stored.snapshot.term = 0, PONTOON_ERR_DECODE, "index without a term");
    BAD_STORED(stored.snapshot.term = 3, PONTOON_ERR_DECODE, "terms fall");
    BAD_STORED(stored.snapshot.index = UINT64_MAX, PONTOON_ERR_DECODE, "entries_from is 4");
    BAD_STORED(stored.snapshot.data = lost, PONTOON_ERR_NULL, "snapshot.data is NULL");
    BAD_STORED(stored.entries_from = 5, PONTOON_ERR_DECODE, "entries_from is 5, but the snapshot ends with entry 3");
    BAD_STORED((stored.entries_from = 5, stored.entries_len = 0), PONTOON_ERR_DECODE, "entries_from is 5");
    BAD_STORED(stored.entries_from = 0, PONTOON_ERR_DECODE, "entries_from is 0");
    BAD_STORED(stored.entries = NULL, PONTOON_ERR_NULL, "entries is NULL");
    BAD_ENTRY(spoiled[1].index = 6, PONTOON_ERR_DECODE, "entry 6 stands in the place of entry 5");
    BAD_ENTRY(spoiled[0].kind = 3, PONTOON_ERR_DECODE, "entry 4 is of kind 3");
    BAD_ENTRY(spoiled[0].kind = 2, PONTOON_ERR_DECODE, "a membership change is damaged");
    BAD_ENTRY(spoiled[1].data = junk, PONTOON_ERR_DECODE, "entry 5 is of kind 1 and has 17 bytes");
    BAD_ENTRY(spoiled[0].data = lost, PONTOON_ERR_NULL, "an entry's data is NULL");
    BAD_STORED(stored.whole_state = junk, PONTOON_ERR_DECODE, "both whole_state and plain fields");
    memset(&stored, 0, sizeof stored), stored.struct_size = sizeof stored;
    refuse(config, &stored, PONTOON_ERR_CONFIG, "fill PontoonStored with pontoon_store_load");
    stored.is_loaded = 1, stored.whole_state = junk;
    refuse(config, &stored, PONTOON_ERR_DECODE, "no state of a Pontoon server");
    stored.whole_state = lost;
    refuse(config, &stored, PONTOON_ERR_NULL, "whole_state is NULL");
    stored.whole_state.len = 0, stored.whole_snapshot = junk;
    refuse(config, &stored, PONTOON_ERR_DECODE, "no state");
}

/* A caller compiled against a later header. */
static void larger_structs(void) {
    struct {
        PontoonConfig config;
        uint64_t later;
    } larger;
    struct {
        PontoonState state;
        uint64_t later;
    } state;
    char error[256];
    PontoonNode node = 0;
    memset(&larger, 0, sizeof larger);
    larger.config = config_of(1, voters, 3);
    OK(pontoon_make(&larger.config, empty_storage(), 0, &node, NULL, 0));
    memset(&state, 0xff, sizeof state);
    state.state.struct_size = sizeof state;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_get_state(node, &state.state));
    CHECK(state.state.id == UINT64_MAX && state.later == UINT64_MAX);
    OK(pontoon_free(node));
    larger.config.struct_size = sizeof larger;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_make(&larger.config, empty_storage(), 0, &node, error, sizeof error));
    CHECK(strstr(error, "compile against the header of this library") != NULL);
}

int main(void) {
    configurations();
    contradictions();
    larger_structs();
    puts("making: ok");
    return 0;
}
