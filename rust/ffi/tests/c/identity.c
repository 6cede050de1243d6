/* A node with an identity: it keeps it in the whole state, and can be recovered. */
#include "host.h"

static const uint64_t voters[1] = {1};

static PontoonStatus make(Server *server, uint64_t storage_id, uint32_t profile, char *error) {
    PontoonConfig config = config_of(server->id, voters, 1);
    PontoonStored disk = stored(&server->state, &server->snapshot);
    config.profile = profile;
    config.whole_state = 1;
    config.without_identity = storage_id == 0;
    config.incarnation = storage_id;
    return pontoon_make(&config, &disk, 0, &server->node, error, 512);
}

static PontoonIdentity identity_of(const Server *server) {
    PontoonIdentity identity;
    identity.struct_size = sizeof identity;
    OK(pontoon_get_identity(server->node, &identity));
    return identity;
}

static uint32_t drain(Server *server, uint64_t now_ms) {
    PontoonCallbacks callbacks = {sizeof callbacks, on_persist, on_send, NULL};
    PontoonStep step = {sizeof step, 0, 0, 0};
    OK(pontoon_drain(server->node, now_ms, &callbacks, server, &step));
    return step.ready;
}

int main(void) {
    static Server server;
    PontoonIdentity identity;
    PontoonStep step = {sizeof step, 0, 0, 0};
    PontoonLosses losses = {sizeof losses, 0, 0, NULL, 0};
    uint8_t probe[64];
    size_t probe_len = 0;
    uint32_t is_new = 0;
    char error[512] = "";
    server.id = 1;
    identity.struct_size = sizeof identity;
    OK(make(&server, 7, PONTOON_PROFILE_LAB, error));
    CHECK_STATUS(PONTOON_ERR_NO_WORK, pontoon_get_identity(server.node, &identity));
    crash(&server);

    OK(make(&server, 0, PONTOON_PROFILE_SERVICE, error));
    CHECK_STATUS(PONTOON_ERR_NO_WORK, pontoon_get_identity(server.node, &identity));
    CHECK_STATUS(PONTOON_ERR_MEMBERS, pontoon_recover(server.node, 0, 99, NULL));
    crash(&server);

    /* The first leader draws the cluster's ID. */
    OK(make(&server, 7, PONTOON_PROFILE_SERVICE, error));
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_get_identity(server.node, NULL));
    CHECK(identity_of(&server).cluster_id == 0);
    OK(pontoon_tick(server.node, 0, &step));
    OK(pontoon_tick(server.node, step.deadline_ms, NULL));
    CHECK(drain(&server, step.deadline_ms) & PONTOON_READY_IDENTITY);
    identity = identity_of(&server);
    CHECK(identity.storage_id == 7 && identity.cluster_id != 0);
    CHECK(identity.untrusted_len == 0 && identity.conflicts.len == 0);
    CHECK(!(drain(&server, step.deadline_ms) & PONTOON_READY_IDENTITY));
    crash(&server);

    /* A restart finds both IDs, and the identity has taken no index. */
    CHECK_STATUS(PONTOON_ERR_CONFIG, make(&server, 0, PONTOON_PROFILE_SERVICE, error));
    CHECK(strstr(error, "has an identity") != NULL);
    OK(make(&server, 8, PONTOON_PROFILE_SERVICE, error));
    CHECK(identity_of(&server).storage_id == 7 && identity_of(&server).cluster_id == identity.cluster_id);
    CHECK(state_of(server.node).last_index == 1);

    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_take_losses(server.node, NULL));
    OK(pontoon_take_losses(server.node, &losses));
    CHECK(!losses.needs_recovery && losses.rolled_back_len == 0);

    /* A probe is a request, so it does not pass for its own reply. */
    OK(pontoon_probe(server.node, 2, probe, sizeof probe, &probe_len));
    CHECK(probe_len > 0 && probe_len < sizeof probe);
    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_check_probe(server.node, 2, probe, probe_len, NULL));
    CHECK_STATUS(PONTOON_ERR_DECODE, pontoon_check_probe(server.node, 2, probe, probe_len - 1, &is_new));
    CHECK_STATUS(PONTOON_ERR_UNKNOWN_PEER, pontoon_check_probe(server.node, 1, probe, probe_len, &is_new));

    CHECK_STATUS(PONTOON_ERR_NULL, pontoon_recover_with_context(server.node, 0, 98, NULL, 1, NULL));
    OK(pontoon_recover_with_context(server.node, 0, 98, (const uint8_t *)"address", 7, NULL));
    OK(pontoon_recover(server.node, 0, 99, NULL));
    drain(&server, 0);
    crash(&server);
    OK(make(&server, 9, PONTOON_PROFILE_SERVICE, error));
    CHECK(identity_of(&server).cluster_id == 99);
    crash(&server);

    free(server.state.data);
    free(server.snapshot.data);
    puts("identity: ok");
    return 0;
}
