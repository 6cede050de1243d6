/* Membership changes in a program that takes its entries with pontoon_apply. */
#include "check.h"

enum { NOW_MS = 5000 };

static void work(PontoonNode node) {
    PontoonWork batch;
    batch.struct_size = sizeof batch;
    while (pontoon_work(node, NOW_MS, &batch) == PONTOON_OK) OK(pontoon_work_done(node, NOW_MS, batch.sequence, NULL));
}

/* A leader that is alone, and has committed a change that adds a learner and then a command. */
static PontoonNode leader_with_committed_change(void) {
    static const uint64_t voter = 1;
    static const uint8_t add_learner[14] = {0, 1, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 2};
    PontoonConfig config = config_of(1, &voter, 1);
    PontoonStep step = {sizeof step, 0, 0, 0};
    PontoonNode node;
    config.profile = PONTOON_PROFILE_SERVICE;
    OK(pontoon_make(&config, empty_storage(), 0, &node, NULL, 0));
    OK(pontoon_tick(node, 0, &step));
    OK(pontoon_tick(node, step.deadline_ms, NULL));
    work(node);
    OK(pontoon_start_change(node, NOW_MS, add_learner, sizeof add_learner, 0, NULL, NULL));
    OK(pontoon_start(node, NOW_MS, text("a"), 1, NULL, NULL));
    work(node);
    return node;
}

/* Returns the last index that the state machine has. */
static uint64_t take_all(PontoonNode node) {
    PontoonApply apply;
    PontoonStatus status;
    apply.struct_size = sizeof apply;
    do status = pontoon_apply(node, 1 << 20, &apply);
    while (status == PONTOON_OK);
    CHECK_STATUS(PONTOON_ERR_NO_WORK, status);
    return state_of(node).delivered_index;
}

static size_t count_members(PontoonNode node) {
    size_t len = 0;
    OK(pontoon_get_members(node, NULL, 0, &len));
    return len / 9;
}

static void a_program_that_ignores_changes_gets_later_entries(void) {
    PontoonNode node = leader_with_committed_change();
    CHECK(take_all(node) == 3 && count_members(node) == 2);
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_enable_change_decisions(node));
    check_error(node, "already taken effect");
    CHECK_STATUS(PONTOON_ERR_CONFIG, pontoon_decide_change(node, NOW_MS, 0, NULL));
    check_error(node, "pontoon_enable_change_decisions");
    OK(pontoon_free(node));
}

static void a_program_that_decides_may_be_slow(uint32_t accepted) {
    PontoonNode node = leader_with_committed_change();
    OK(pontoon_enable_change_decisions(node));
    CHECK(take_all(node) == 2);
    OK(pontoon_tick(node, 3600 * 1000, NULL));
    CHECK(take_all(node) == 2 && count_members(node) == 1);
    OK(pontoon_decide_change(node, NOW_MS, accepted, NULL));
    CHECK(take_all(node) == 3 && count_members(node) == 1 + accepted);
    CHECK_STATUS(PONTOON_ERR_OUT_OF_RANGE, pontoon_decide_change(node, NOW_MS, accepted, NULL));
    OK(pontoon_free(node));
}

int main(void) {
    a_program_that_ignores_changes_gets_later_entries();
    a_program_that_decides_may_be_slow(0);
    a_program_that_decides_may_be_slow(1);
    puts("changes: ok");
    return 0;
}
