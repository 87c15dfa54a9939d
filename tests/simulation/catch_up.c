#include "tests/simulation/catch_up.h"

#include "node/core/identity/catch_up.h"
#include "node/core/origins/stable.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/options.h"

#include <string.h>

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

static uint64_t nodes_with_key(const struct sim_world *world, const gs_public_key *key) {
    uint64_t nodes = 0;
    for (uint32_t i = 0; i < world->plan.nodes + (sim_has_guest(world) ? 1 : 0) && i < SIM_NODES_MAX; i++) {
        nodes |= memcmp(&world->nodes[i].keys.public_key, key, sizeof *key) == 0 ? UINT64_C(1) << i : 0;
    }
    return nodes;
}

static void note_dials(const struct sim_world *world, struct sim_node *node, const struct gs_core_event *event) {
    struct sim_catch_up *catch_up = &node->catch_up;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        catch_up->refused |= world->nodes[i].core == NULL ? UINT64_C(1) << i : 0;
        catch_up->undialed |= node->knows[i] ? 0 : UINT64_C(1) << i;
    }
    if (sim_has_guest(world) && world->plan.nodes < SIM_NODES_MAX) {
        catch_up->undialed |= UINT64_C(1) << world->plan.nodes; /* it only dials */
    }
    catch_up->connected |= event->type == GS_CORE_PEER_UP ? nodes_with_key(world, &event->peer.key) : 0;
    catch_up->refused &= ~catch_up->connected;
    catch_up->undialed &= ~catch_up->connected;
}

/* Returns why the node may stop waiting for a member that is running, or NULL. */
static const char *why_not_awaited(const struct sim_world *world, const struct sim_node *node, uint64_t member) {
    bool has_closed_address = world->plan.has_closed_address;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        has_closed_address = has_closed_address || (sim_is_out(world, i) && world->nodes[i].core == NULL);
    }
    if (has_closed_address && (node->catch_up.undialed & member) != 0) {
        return sim_options_tolerate(&world->plan,
                                    "no address of a member (expected failure closed_address_hides_peer)");
    }
    return NULL;
}

static void check_members(struct sim_world *world, const struct sim_node *node) {
    const struct gs_core_config *config = &node->core->config;
    for (uint32_t i = 0; i < config->trust->count; i++) {
        const struct gs_trust_entry *entry = &config->trust->entries[i];
        const uint64_t member = nodes_with_key(world, &entry->key);
        const bool is_absent = gs_absent_has(node->core, &entry->key) && (node->catch_up.connected & member) == 0;
        /* No node has a key that was rotated, so no dial can reach it. */
        const bool is_down = member != 0 ? (node->catch_up.refused & member) != 0 : world->plan.dials;
        if (!node->catch_up.has_reported[i] && gs_stable_counts(node->core, entry) && !is_absent && !is_down &&
            world->now_ms < node->catch_up.start_ms + config->start_wait_ms &&
            sim_judges(world, SIM_CHECK_CURRENT, why_not_awaited(world, node, member))) {
            sim_fail(world, "current: node %u is ready without waiting for %s", node->index, entry->region);
        }
    }
}

static void check_empty_store(struct sim_world *world, const struct sim_node *node) {
    const struct gs_core *core = node->core;
    bool has_peer = false;
    bool has_met = false;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        has_peer =
            has_peer || (gs_stable_counts(core, entry) && strcmp(entry->region, core->origins.self->region) != 0);
        has_met = has_met || node->catch_up.has_reported[i];
    }
    if (core->config.awaits_peer && !core->mode.began_with_log && !core->mode.retired && has_peer && !has_met) {
        sim_fail(world, "current: node %u is ready with an empty store, and has met no peer", node->index);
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
    if (node->catch_up.is_due && world->plan.dials) {
        note_dials(world, node, event);
    }
    if (node->catch_up.is_due && event->type == GS_CORE_MESSAGE) {
        note_vector(node, event);
    }
    if (node->catch_up.is_due && (!gs_core_is_catching_up(node->core) || gs_catch_up_is_importing(node->core))) {
        node->catch_up.is_due = false;
        check_members(world, node);
        check_empty_store(world, node);
        check_events(world, node);
    }
}
