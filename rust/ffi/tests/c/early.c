/* A leader replicates while a batch is outstanding, and the view of that batch stays valid. */
#include "host.h"

static uint32_t start(Server *leader, uint64_t command) {
    PontoonStep step = {sizeof step, 0, 0, 0};
    leader->host->now_ms += 20; /* longer than entries are held back */
    OK(pontoon_start(leader->node, leader->host->now_ms, (const uint8_t *)&command, sizeof command, NULL, &step));
    return step.ready;
}

int main(void) {
    static Host host;
    PontoonEarly early = {sizeof early, NULL, 0};
    PontoonStep step = {sizeof step, 0, 0, 0};
    PontoonWork work;
    Server *leader;
    size_t at;
    host_start(&host);
    agree(&host, 1);
    leader = leader_of(&host);
    CHECK_STATUS(PONTOON_ERR_NO_WORK, pontoon_early(leader->node, host.now_ms, &early, NULL));

    start(leader, 2);
    work.struct_size = sizeof work;
    OK(pontoon_work(leader->node, host.now_ms, &work));
    CHECK(start(leader, 3) == 0); /* the flag needs pontoon_enable_early */
    OK(pontoon_enable_early(leader->node));
    CHECK(start(leader, 4) == PONTOON_READY_EARLY);
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_early(leader->node, host.now_ms, NULL, NULL));
    OK(pontoon_early(leader->node, host.now_ms, &early, &step));
    CHECK(early.messages_len == SERVERS - 1 && step.ready == 0);

    for (at = 0; at < work.early_len; at++) on_send(leader, &work.early[at]);
    for (at = 0; at < early.messages_len; at++) on_send(leader, &early.messages[at]);
    for (at = 0; at < SERVERS; at++) CHECK(state_of(host.servers[at].node).last_index == 4);
    CHECK(on_persist(leader, work.persist) == PONTOON_DONE);
    OK(pontoon_work_done(leader->node, host.now_ms, work.sequence, &step));
    CHECK(step.ready == PONTOON_READY_WORK && state_of(leader->node).stable_index == 2);
    settle(&host);
    CHECK(leader->applied == 4);
    host_stop(&host);
    puts("early: ok");
    return 0;
}
