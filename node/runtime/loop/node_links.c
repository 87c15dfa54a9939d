/* Starts the transport, and turns its links and messages into events of the core. */
#include "node/base/clock.h"
#include "node/core/closing/dismissal.h"
#include "node/runtime/loop/advertise.h"
#include "node/runtime/loop/node_impl.h"

#include <stdio.h>
#include <string.h>

static void on_peer_up(void *context, uint64_t link_id, const gs_public_key *key, const char *region) {
    struct gs_core_event event = {.type = GS_CORE_PEER_UP, .peer = {.peer = link_id, .key = *key}};
    struct gs_node *node = context;
    if (node->link_count == GS_CORE_PEERS_MAX || !gs_node_may_link(node)) {
        (void)gs_transport_drop(node->transport, link_id);
        return;
    }
    (void)snprintf(node->link_regions[node->link_count], sizeof node->link_regions[0], "%s", region);
    node->links[node->link_count++] = link_id;
    char address[GS_TRANSPORT_ADDRESS_MAX + 1];
    gs_transport_address(node->transport, link_id, address);
    event.peer.address = gs_slice_make(address, strlen(address));
    gs_node_step(node, &event);
}

static void on_message(void *context, uint64_t link_id, struct gs_slice message) {
    struct gs_node *node = context;
    if (!gs_node_may_link(node)) {
        return;
    }
    if (gs_message_is_report(message)) {
        gs_node_hear_report(node, link_id, message);
        return;
    }
    if (gs_recovery_is_in(node->recovery, GS_PHASE_EVACUATING)) {
        gs_evacuator_message(node->evacuator, link_id, message);
    }
    if (gs_recovery_is_in(node->recovery, GS_PHASE_GRAFTING)) {
        gs_graft_message(node->graft, node->config.core.trust, link_id, message);
    }
    gs_healer_message(node->healer, link_id, message, gs_mono_ms());
    gs_node_step(context,
                 &(struct gs_core_event){.type = GS_CORE_MESSAGE, .peer = {.peer = link_id, .message = message}});
}

static void on_peer_down(void *context, uint64_t link_id, int error) {
    struct gs_node *node = context;
    for (uint32_t i = 0; i < node->link_count; i++) {
        if (node->links[i] == link_id) {
            node->links[i] = node->links[--node->link_count];
            memmove(node->link_regions[i], node->link_regions[node->link_count], sizeof node->link_regions[i]);
        }
    }
    if (node->evacuator != NULL) {
        gs_evacuator_link_down(node->evacuator, link_id);
    }
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_PEER_DOWN,
                                               .peer = {.peer = link_id, .replaced = error == GS_EBUSY}});
}

static void on_relative(void *context, const struct gs_relative *relative) {
    struct gs_node *node = context;
    const struct gs_shard_settings own = {.shard = node->config.shard, .lineage = node->config.lineage};
    gs_relatives_add(&node->relatives, &own, relative, gs_mono_ms());
}

static bool on_revoked(void *context, const gs_public_key *key, struct gs_buffer *out) {
    struct gs_node *node = context;
    return gs_node_may_link(node) && node->core != NULL && gs_dismissal_write(node->core, key, out);
}

/* A new core must receive every link's events from the beginning, also for links that came up while there was no
 * core. */
void gs_node_drop_links(struct gs_node *node) {
    for (uint32_t i = 0; i < node->link_count; i++) {
        (void)gs_transport_drop(node->transport, node->links[i]);
    }
}

/* The problem says in `field` which address it means; a line that is printed alone must say it too. */
static int name_address(int error, struct gs_problem *problem) {
    struct gs_problem cause = *problem;
    return cause.field[0] == '\0' ? error
                                  : gs_problem_set(problem, error, cause.field, "%s: %s", cause.field, cause.detail);
}

int gs_node_start_transport(struct gs_node *node, struct gs_problem *problem) {
    struct gs_transport_config config = {
        .loop = node->config.loop,
        .listen = node->config.gossip_addr,
        .seeds = node->config.seeds,
        .seed_count = node->config.seed_count,
        .keys = &node->config.core.keys,
        .trust = node->config.core.trust,
        .cluster = node->config.links,
        .callbacks = {.peer_up = on_peer_up,
                      .message = on_message,
                      .peer_down = on_peer_down,
                      .relative = on_relative,
                      .revoked = on_revoked},
        .context = node,
    };
    int error = gs_transport_start(&config, &node->transport, problem);
    if (error != 0) {
        return name_address(error, problem);
    }
    error = gs_advertise(node->config.advertise_addr, node->config.gossip_addr, gs_transport_port(node->transport),
                         &node->config.core, problem);
    return error == 0 ? 0 : name_address(error, problem);
}
