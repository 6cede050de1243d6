/* Everything that a caller can get wrong short of a wild pointer has a status,
 * writes no output and changes nothing. */
#include "check.h"

static const uint64_t voters[] = {1, 2, 3};

static PontoonNode make(void) {
    PontoonConfig config = config_of(1, voters, 3);
    PontoonNode node = 0;
    OK(pontoon_make(&config, empty_storage(), 0, &node, NULL, 0));
    return node;
}

/* ---- all functions with one kind of handle ---- */

static void on_send(void *context, const PontoonMessage *message) { (void)context, (void)message; }
static int on_persist(void *context, const PontoonStored *change) {
    (void)context, (void)change;
    return PONTOON_DONE;
}
static int on_apply(void *context, const PontoonApply *apply) {
    (void)context, (void)apply;
    return PONTOON_DONE;
}

static void refuse_all(PontoonNode node, PontoonStatus expected) {
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, NULL};
    PontoonWork work;
    PontoonApply apply;
    PontoonEvents events = {sizeof events, NULL, 0, 81};
    PontoonStarted started = {sizeof started, 77, 78};
    PontoonStep step = {sizeof step, 79, 80, 0};
    memset(&work, 0x55, sizeof work);
    memset(&apply, 0x55, sizeof apply);
    work.struct_size = sizeof work;
    apply.struct_size = sizeof apply;
    CHECK_STATUS(expected, pontoon_start(node, 0, text("x"), 1, &started, &step));
    CHECK_STATUS(expected, pontoon_snapshot(node, 0, 1, text("x"), 1, &step));
    CHECK_STATUS(expected, pontoon_tick(node, 0, &step));
    CHECK_STATUS(expected, pontoon_receive(node, 0, 0, text("x"), 1, &step));
    CHECK_STATUS(expected, pontoon_undelivered(node, 0, 2, 0, &step));
    CHECK_STATUS(expected, pontoon_work(node, 0, &work));
    CHECK_STATUS(expected, pontoon_work_done(node, 0, 1, &step));
    CHECK_STATUS(expected, pontoon_apply(node, 1, &apply));
    CHECK_STATUS(expected, pontoon_events(node, &events));
    CHECK_STATUS(expected, pontoon_drain(node, 0, &callbacks, NULL, &step));
    /* Whatever else is wrong. */
    step.struct_size = 0;
    CHECK_STATUS(expected, pontoon_start(node, 0, NULL, 1, NULL, &step));
    CHECK_STATUS(expected, pontoon_receive(node, 0, 0, NULL, 1, &step));
    CHECK_STATUS(expected, pontoon_work(node, 0, NULL));
    CHECK_STATUS(expected, pontoon_apply(node, 1, NULL));
    CHECK_STATUS(expected, pontoon_events(node, NULL));
    CHECK_STATUS(expected, pontoon_drain(node, 0, NULL, NULL, &step));
    CHECK(started.index == 77 && started.term == 78 && step.deadline_ms == 79 && step.ready == 80);
    CHECK(events.lost == 81);
    CHECK(work.sequence == 0x5555555555555555u && apply.snapshot.index == 0x5555555555555555u);
}

static void handles(void) {
    PontoonNode node = make(), other = make();
    PontoonState state = {sizeof state, 99, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    PontoonNode bad[6];
    size_t at;
    bad[0] = 0;
    bad[1] = 1;
    bad[2] = UINT64_MAX;
    bad[3] = node + 1000000;
    bad[4] = node + ((uint64_t)1 << 32);
    bad[5] = node;
    OK(pontoon_kill(node));
    OK(pontoon_kill(node));
    refuse_all(node, PONTOON_ERR_KILLED);
    check_error(node, "killed");
    CHECK(state_of(node).id == 1);
    OK(pontoon_free(node));
    for (at = 0; at < 6; at++) {
        refuse_all(bad[at], PONTOON_ERR_BAD_HANDLE);
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_get_state(bad[at], &state));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_last_error(bad[at], NULL, 0, NULL));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_kill(bad[at]));
        CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_free(bad[at]));
    }
    CHECK(state.id == 99);
    /* The place is taken again, the number is not. */
    node = make();
    CHECK(node != bad[5]);
    CHECK_STATUS(PONTOON_ERR_BAD_HANDLE, pontoon_tick(bad[5], 0, NULL));
    CHECK(state_of(other).id == 1);
    OK(pontoon_free(node));
    OK(pontoon_free(other));
}

/* ---- arguments ---- */

static void arguments(void) {
    PontoonNode node = make();
    PontoonWork work;
    PontoonApply apply;
    PontoonState state;
    PontoonStep step;
    PontoonStarted started;
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, NULL};
    uint8_t future[] = {3, 1, 1, 1};
    size_t needed = 0;
    char buffer[8];

    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_set_delivery(node, 3));
    check_error(node, "delivery is 3: use a PONTOON_DELIVERY constant");
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_set_tick_driven(node, 2));
    check_error(node, "tick_driven is 2: use 0 or 1");
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_set_volatile_state_machine(node, 2));
    check_error(node, "is_volatile is 2: use 0 or 1");
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_start(node, 0, NULL, 1, NULL, NULL));
    check_error(node, "command is NULL");
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_receive(node, 0, 0, NULL, 1, NULL));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_snapshot(node, 0, 1, NULL, 1, NULL));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_get_state(node, NULL));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_work(node, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_apply(node, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_drain(node, 0, NULL, NULL, NULL));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_last_error(node, NULL, 1, NULL));
    callbacks.persist = NULL;
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_drain(node, 0, &callbacks, NULL, NULL));
    callbacks.persist = on_persist, callbacks.send = NULL;
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_drain(node, 0, &callbacks, NULL, NULL));
    check_error(node, "send is NULL");

    work.struct_size = sizeof work - 1;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_work(node, 0, &work));
    apply.struct_size = 0;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_apply(node, 0, &apply));
    state.struct_size = (size_t)-1;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_get_state(node, &state));
    callbacks.struct_size = 8, callbacks.send = on_send;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_drain(node, 0, &callbacks, NULL, NULL));
    step.struct_size = 1;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_tick(node, 0, &step));
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_undelivered(node, 0, 2, 0, &step));
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_work_done(node, 0, 0, &step));
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_snapshot(node, 0, 0, NULL, 0, &step));
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_receive(node, 0, 0, NULL, 0, &step));
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_server_down(node, 0, 2, &step));
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_expedite_commit(node, 0, 2, &step));
    started.struct_size = 1;
    CHECK_STATUS(PONTOON_ERR_STRUCT_SIZE, pontoon_start(node, 0, NULL, 0, &started, NULL));

    CHECK_STATUS(PONTOON_ERR_NOT_LEADER, pontoon_start(node, 0, NULL, 0, NULL, NULL));
    check_error(node, "none is known");
    /* Of a server of the lab profile. */
    OK(pontoon_server_down(node, 0, 2, NULL));
    OK(pontoon_expedite_commit(node, 0, 2, NULL));
    CHECK_STATUS(PONTOON_ERR_MEMBERS, pontoon_transfer(node, 0, 2, NULL));
    CHECK_STATUS(PONTOON_ERR_MEMBERS, pontoon_start_change(node, 0, text("\0\0\0\0\0"), 5, 0, NULL, NULL));
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_receive(node, 0, 0, NULL, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_receive(node, 0, 0, text("\2\1"), 2, NULL));
    CHECK_STATUS(PONTOON_ERR_VERSION, pontoon_receive(node, 0, 0, future, sizeof future, NULL));
    check_error(node, "version 3, this library knows version 2");
    CHECK_STATUS(PONTOON_ERR_UNKNOWN_PEER, pontoon_undelivered(node, 0, 1, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_UNKNOWN_PEER, pontoon_undelivered(node, 0, 4, 0, NULL));
    OK(pontoon_undelivered(node, 0, 2, 12345, NULL));
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_snapshot(node, 0, 0, NULL, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_snapshot(node, 0, 1, NULL, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_work_done(node, 0, 0, NULL));
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_work_done(node, 0, 1, NULL));
    check_error(node, "batch 1 is not outstanding, none is");
    work.struct_size = sizeof work;
    apply.struct_size = sizeof apply;
    CHECK_STATUS(PONTOON_ERR_NO_WORK, pontoon_work(node, 0, &work));
    CHECK_STATUS(PONTOON_ERR_NO_WORK, pontoon_apply(node, 0, &apply));
    check_error(node, "batch 1 is not outstanding"); /* having nothing to do is no error */

    OK(pontoon_last_error(node, NULL, 0, &needed));
    CHECK(needed == strlen("batch 1 is not outstanding, none is") + 1);
    OK(pontoon_last_error(node, buffer, sizeof buffer, &needed));
    CHECK(strcmp(buffer, "batch 1") == 0);

    {
        /* Too long, and long enough. */
        uint8_t *command = (uint8_t *)calloc(1, PONTOON_MESSAGE_BYTES_MAX + 1);
        CHECK(command != NULL);
        CHECK_STATUS(PONTOON_ERR_TOO_LARGE, pontoon_start(node, 0, command, PONTOON_COMMAND_BYTES_MAX + 1, NULL, NULL));
        CHECK_STATUS(PONTOON_ERR_NOT_LEADER, pontoon_start(node, 0, command, PONTOON_COMMAND_BYTES_MAX, NULL, NULL));
        CHECK_STATUS(PONTOON_ERR_TOO_LARGE,
                     pontoon_receive(node, 0, 0, command, PONTOON_MESSAGE_BYTES_MAX + 1, NULL));
        CHECK_STATUS(PONTOON_ERR_TOO_LARGE, pontoon_start(node, 0, command, (size_t)-1, NULL, NULL));
        free(command);
    }
    state.struct_size = sizeof state;
    OK(pontoon_get_state(node, &state));
    CHECK(state.term == 0 && state.last_index == 0 && state.role == PONTOON_ROLE_FOLLOWER && !state.has_leader);
    OK(pontoon_free(node));
}

/* Any time at all, also one that goes back. */
static void times(void) {
    PontoonNode node = make();
    PontoonStep step = {sizeof step, 0, 0, 0};
    uint64_t deadline_ms;
    OK(pontoon_tick(node, 100, &step));
    deadline_ms = step.deadline_ms;
    OK(pontoon_tick(node, 50, &step));
    CHECK(step.deadline_ms == deadline_ms && step.ready == 0);
    OK(pontoon_tick(node, UINT64_MAX, &step));
    OK(pontoon_tick(node, UINT64_MAX, &step));
    OK(pontoon_tick(node, 0, &step));
    OK(pontoon_free(node));
    {
        PontoonConfig config = config_of(1, voters, 3);
        OK(pontoon_make(&config, empty_storage(), UINT64_MAX, &node, NULL, 0));
        OK(pontoon_tick(node, 0, &step));
        OK(pontoon_free(node));
    }
}

/* The only server of a cluster, with a command that is applied while the clock is at its end. */
static void alone(void) {
    PontoonConfig config = config_of(1, voters, 1);
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, on_apply};
    PontoonStep step = {sizeof step, 0, 0, 0};
    PontoonStored stored;
    PontoonNode node = 0;
    uint8_t *reference = (uint8_t *)calloc(1, PONTOON_COMMAND_BYTES_MAX + 1);
    CHECK(reference != NULL);
    config.snapshots_by_reference = 1;
    OK(pontoon_make(&config, empty_storage(), 0, &node, NULL, 0));
    OK(pontoon_tick(node, 0, &step));
    OK(pontoon_tick(node, step.deadline_ms, NULL));
    OK(pontoon_drain(node, 0, &callbacks, NULL, NULL));
    OK(pontoon_start(node, 0, text("x"), 1, NULL, NULL));
    OK(pontoon_drain(node, UINT64_MAX, &callbacks, NULL, NULL));
    OK(pontoon_tick(node, UINT64_MAX, NULL));
    /* A reference has to fit into a message. */
    CHECK_STATUS(PONTOON_ERR_TOO_LARGE, pontoon_snapshot(node, 0, 1, reference, PONTOON_COMMAND_BYTES_MAX + 1, NULL));
    OK(pontoon_snapshot(node, 0, 1, reference, PONTOON_COMMAND_BYTES_MAX, NULL));
    OK(pontoon_free(node));
    memset(&stored, 0, sizeof stored);
    stored.struct_size = sizeof stored, stored.is_loaded = 1;
    stored.snapshot.index = stored.snapshot.term = stored.term = 1;
    stored.snapshot.data.data = reference, stored.snapshot.data.len = PONTOON_COMMAND_BYTES_MAX + 1;
    CHECK_STATUS(PONTOON_ERR_TOO_LARGE, pontoon_make(&config, &stored, 0, &node, NULL, 0));
    free(reference);
}

/* ---- batches in the wrong order ---- */

static void batches(void) {
    PontoonNode node = make();
    PontoonStep step = {sizeof step, 0, 0, 0};
    PontoonWork work, second;
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, NULL};
    work.struct_size = sizeof work;
    second.struct_size = sizeof second;
    OK(pontoon_tick(node, 0, &step));
    OK(pontoon_tick(node, step.deadline_ms, &step));
    CHECK(step.ready & PONTOON_READY_WORK);
    OK(pontoon_work(node, 0, &work));
    CHECK(work.persist != NULL && work.messages_len == 2 && work.early_len == 0 && work.early == NULL);
    CHECK(work.persist->term == 1 && work.persist->entries_from == 0 && work.persist->entries == NULL);
    OK(pontoon_tick(node, step.deadline_ms, &step));
    CHECK(!(step.ready & PONTOON_READY_WORK)); /* not while it is outstanding */
    CHECK_STATUS(PONTOON_ERR_WORK_OUTSTANDING, pontoon_work(node, 0, &second));
    CHECK_STATUS(PONTOON_ERR_WORK_OUTSTANDING, pontoon_drain(node, 0, &callbacks, NULL, NULL));
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_work_done(node, 0, work.sequence + 1, NULL));
    OK(pontoon_work_done(node, 0, work.sequence, NULL));
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_work_done(node, 0, work.sequence, NULL));
    OK(pontoon_free(node));
}

/* A message between other servers, or to the wrong one. */
static void strangers(void) {
    static const uint64_t four[] = {1, 2, 3, 4};
    PontoonNode node = make(), stranger = 0;
    PontoonConfig config = config_of(4, four, 4);
    PontoonStep step = {sizeof step, 0, 0, 0};
    PontoonWork work;
    size_t at;
    work.struct_size = sizeof work;
    OK(pontoon_make(&config, empty_storage(), 0, &stranger, NULL, 0));
    OK(pontoon_tick(stranger, 0, &step));
    OK(pontoon_tick(stranger, step.deadline_ms, &step));
    OK(pontoon_work(stranger, 0, &work));
    CHECK(work.messages_len == 3);
    for (at = 0; at < 3; at++) {
        const PontoonMessage *message = &work.messages[at];
        CHECK_STATUS(PONTOON_ERR_UNKNOWN_PEER,
                     pontoon_receive(node, 0, 0, message->data.data, message->data.len, NULL));
        check_error(node, message->to == 1 ? "server 4 is not another voter" : "the message is for server");
        /* Its own word comes back. */
        CHECK_STATUS(PONTOON_ERR_UNKNOWN_PEER,
                     pontoon_receive(stranger, 0, 0, message->data.data, message->data.len, NULL));
    }
    CHECK(state_of(node).term == 0);
    OK(pontoon_free(node));
    OK(pontoon_free(stranger));
}

/* ---- callbacks that call back ---- */

typedef struct Reentry {
    PontoonNode node, other;
    int sends, persists, kill_at_persist;
} Reentry;

static void try_all(Reentry *reentry) {
    PontoonState state = {sizeof state, 99, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    refuse_all(reentry->node, PONTOON_ERR_REENTRY);
    CHECK_STATUS(PONTOON_ERR_REENTRY, pontoon_get_state(reentry->node, &state));
    CHECK_STATUS(PONTOON_ERR_REENTRY, pontoon_free(reentry->node));
    CHECK(state.id == 99);
    check_error(reentry->node, "callback"); /* allowed, as is pontoon_kill */
    OK(pontoon_tick(reentry->other, 1, NULL));
    CHECK_STATUS(PONTOON_ERR_REENTRY, pontoon_free(reentry->other));
    CHECK(state_of(reentry->other).id == 1);
}

static void send_back(void *context, const PontoonMessage *message) {
    Reentry *reentry = (Reentry *)context;
    (void)message;
    reentry->sends++;
    try_all(reentry);
}

static int persist_back(void *context, const PontoonStored *change) {
    Reentry *reentry = (Reentry *)context;
    reentry->persists++;
    try_all(reentry);
    CHECK(change->term == 1 && change->has_vote && change->voted_for == 1);
    if (reentry->kill_at_persist) OK(pontoon_kill(reentry->node));
    return PONTOON_DONE;
}

static void from_callbacks(int kill_at_persist) {
    Reentry reentry = {0, 0, 0, 0, 0};
    PontoonCallbacks callbacks = {sizeof callbacks, persist_back, send_back, NULL};
    PontoonStep step = {sizeof step, 0, 0, 0};
    reentry.node = make();
    reentry.other = make();
    reentry.kill_at_persist = kill_at_persist;
    OK(pontoon_tick(reentry.node, 0, &step));
    OK(pontoon_tick(reentry.node, step.deadline_ms, NULL));
    CHECK_STATUS(kill_at_persist ? PONTOON_ERR_KILLED : PONTOON_OK,
                 pontoon_drain(reentry.node, 0, &callbacks, &reentry, &step));
    CHECK(reentry.persists == 1 && reentry.sends == (kill_at_persist ? 0 : 2));
    if (!kill_at_persist) CHECK(state_of(reentry.node).role == PONTOON_ROLE_CANDIDATE);
    OK(pontoon_free(reentry.node));
    OK(pontoon_free(reentry.other));
}

static int persist_fails(void *context, const PontoonStored *change) {
    (void)change;
    ++*(int *)context;
    return 5;
}

static void send_never(void *context, const PontoonMessage *message) {
    (void)context, (void)message;
    CHECK(0);
}

static void a_failing_persist(void) {
    PontoonNode node = make();
    PontoonCallbacks callbacks = {sizeof callbacks, persist_fails, send_never, NULL};
    PontoonStep step = {sizeof step, 0, 0, 0};
    int calls = 0;
    OK(pontoon_tick(node, 0, &step));
    OK(pontoon_tick(node, step.deadline_ms, NULL));
    CHECK_STATUS(PONTOON_ERR_STORAGE, pontoon_drain(node, 0, &callbacks, &calls, NULL));
    CHECK(calls == 1);
    refuse_all(node, PONTOON_ERR_STORAGE);
    check_error(node, "persist returned 5");
    OK(pontoon_free(node));
}

/* A drains, its callback drains B, whose callback calls A. */
typedef struct Ring {
    PontoonNode nodes[3];
    uint64_t now_ms;
    int depth, reentries;
} Ring;

static void send_around(void *context, const PontoonMessage *message) {
    Ring *ring = (Ring *)context;
    PontoonNode to = ring->nodes[message->to - 1];
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, send_around, NULL};
    PontoonStatus status = pontoon_receive(to, ring->now_ms, 1, message->data.data, message->data.len, NULL);
    if (status == PONTOON_ERR_REENTRY) {
        ring->reentries++;
        return;
    }
    OK(status);
    CHECK(ring->depth++ < 3);
    OK(pontoon_drain(to, ring->now_ms, &callbacks, ring, NULL));
    ring->depth--;
}

static void around(void) {
    Ring ring = {{0, 0, 0}, 0, 0, 0};
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, send_around, NULL};
    PontoonStep step = {sizeof step, 0, 0, 0};
    size_t at;
    for (at = 0; at < 3; at++) {
        PontoonConfig config = config_of(at + 1, voters, 3);
        OK(pontoon_make(&config, empty_storage(), 0, &ring.nodes[at], NULL, 0));
    }
    OK(pontoon_tick(ring.nodes[0], 0, &step));
    ring.now_ms = step.deadline_ms;
    OK(pontoon_tick(ring.nodes[0], ring.now_ms, NULL));
    OK(pontoon_drain(ring.nodes[0], ring.now_ms, &callbacks, &ring, NULL));
    CHECK(ring.reentries == 2); /* both votes came back while A was draining */
    for (at = 0; at < 3; at++) OK(pontoon_free(ring.nodes[at]));
}

static void texts(void) {
    int status;
    for (status = 0; status <= PONTOON_ERR_TRUNCATED; status++) {
        int other;
        CHECK(strlen(pontoon_status_text(status)) > 0);
        for (other = 0; other < status; other++) {
            CHECK(strcmp(pontoon_status_text(status), pontoon_status_text(other)) != 0);
        }
    }
    CHECK(strcmp(pontoon_status_text(-1), pontoon_status_text(PONTOON_ERR_TRUNCATED + 1)) == 0);
    CHECK(strlen(pontoon_status_text(INT32_MIN)) > 0);
    CHECK(pontoon_abi_version() == PONTOON_ABI_VERSION);
}

int main(void) {
    handles();
    arguments();
    times();
    alone();
    batches();
    strangers();
    from_callbacks(0);
    from_callbacks(1);
    a_failing_persist();
    around();
    texts();
    puts("misuse: ok");
    return 0;
}
