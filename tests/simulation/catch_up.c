#include "tests/simulation/catch_up.h"

#include "node/core/origins/stable.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"

static void note_vector(struct sim_node *node, const struct gs_core_event *event) {
    const struct gs_trust *trust = node->core->config.trust;
    const struct gs_peer_state *peer = gs_peer_find(node->core, event->peer.peer);
    if (peer == NULL || !peer->heard) {
        return;
    }
    bool *has_reported = &node->catch_up.has_reported[gs_trust_find_key(trust, &peer->key) - trust->entries];
    for (uint32_t i = 0; i < peer->told.count && !*has_reported; i++) {
        const struct gs_head *head = &peer->told.heads[i];
        if (head->seq > gs_vector_seq(&node->catch_up.reported, &head->origin)) {
            (void)gs_vector_set(&node->catch_up.reported, head);
        }
    }
    *has_reported = true;
}

static void check_members(struct sim_world *world, const struct sim_node *node) {
    const struct gs_core_config *config = &node->core->config;
    for (uint32_t i = 0; i < config->trust->count; i++) {
        if (!node->catch_up.has_reported[i] && gs_stable_counts(node->core, &config->trust->entries[i]) &&
            !gs_absent_has(node->core, &config->trust->entries[i].key) &&
            world->now_ms < node->catch_up.start_ms + config->start_wait_ms) {
            sim_fail(world, "current: node %u is ready without waiting for %s", node->index,
                     config->trust->entries[i].region);
        }
    }
}

static const char *why_missing(const struct sim_world *world, const struct sim_node *node, const gs_origin *origin) {
    const struct gs_core *core = node->core;
    for (uint32_t i = 0; node->is_out && i < world->plan.nodes; i++) {
        if (world->nodes[i].trust != NULL && world->nodes[i].trust->count > node->trust->count) {
            return "a retired region lacks the newer keys";
        }
    }
    if (core->stats.catch_up.abandoned_events > 0) {
        return "the transfer stalled";
    }
    if (core->stats.held > 0 || core->stats.forks > 0) {
        return "a batch is quarantined or forked";
    }
    if (sim_has_guest(world) && gs_registry_find(core, origin) == NULL) {
        return "the origin may be untrusted";
    }
    return gs_closing_wants(core, origin) ? NULL : "the origin is being closed";
}

static void check_events(struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 0; i < node->catch_up.reported.count; i++) {
        const struct gs_head *head = &node->catch_up.reported.heads[i];
        bool is_missing = gs_vector_seq(gs_core_stored(node->core), &head->origin) < head->seq;
        if (sim_judges(world, SIM_CHECK_CURRENT, is_missing ? why_missing(world, node, &head->origin) : NULL) &&
            is_missing) {
            sim_fail(world, "current: node %u is ready, but lacks events that a peer had", node->index);
        }
    }
}

void sim_catch_up_check(struct sim_world *world, struct sim_node *node, const struct gs_core_event *event) {
    if (event->type == GS_CORE_START) {
        gs_vector_close(&node->catch_up.reported);
        node->catch_up = (struct sim_catch_up){.is_due = world->plan.catches_up, .start_ms = world->now_ms};
    }
    if (node->catch_up.is_due && event->type == GS_CORE_MESSAGE) {
        note_vector(node, event);
    }
    if (node->catch_up.is_due && !gs_core_is_catching_up(node->core)) {
        node->catch_up.is_due = false;
        check_members(world, node);
        check_events(world, node);
    }
}
