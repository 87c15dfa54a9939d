#include "node/core/closing/dismissal.h"
#include "node/core/replica.h"
#include "tests/simulation/byzantine.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/dials.h"
#include "tests/simulation/standbys.h"

struct sim_link *sim_link_between(struct sim_world *world, uint32_t a, uint32_t b) {
    return a < b ? &world->links[a][b] : &world->links[b][a];
}

struct sim_node *sim_link_other(struct sim_world *world, const struct sim_node *node, uint64_t id) {
    for (uint32_t i = 0; i < world->plan.nodes + (sim_has_guest(world) ? 1 : 0); i++) {
        const struct sim_link *link = sim_link_between(world, node->index, i);
        if (i != node->index && link->up && link->id == id) {
            return &world->nodes[i];
        }
    }
    return NULL;
}

static void schedule_copy(struct sim_world *world, const struct sim_link *link, const struct sim_node *to,
                          const struct gs_core_send *send) {
    struct sim_event event = {.type = SIM_DELIVER, .node = to->index, .number = send->peer};
    gs_buffer_append(&event.bytes, send->message.bytes, send->message.length);
    sim_schedule(world, 1 + link->slow_ms + sim_below(&world->rng, world->plan.delay_ms_max), event);
}

void sim_send(struct sim_world *world, struct sim_node *from, const struct gs_core_send *send) {
    sim_check_sent(world, from, gs_slice_make(send->message.bytes, send->message.length));
    sim_trace(world, send->message.bytes, send->message.length);
    world->sent_bytes += send->message.length;
    struct sim_node *to = sim_link_other(world, from, send->peer);
    if (to == NULL) {
        return;
    }
    const struct sim_link *link = sim_link_between(world, from->index, to->index);
    bool lost =
        link->cut[from->index > to->index] || (!world->healed && sim_chance(&world->rng, world->plan.loss_percent));
    if (lost) {
        return;
    }
    schedule_copy(world, link, to, send);
    if (!world->healed && sim_chance(&world->rng, world->plan.dup_percent)) {
        schedule_copy(world, link, to, send);
    }
}

void sim_send_now(struct sim_world *world, struct sim_node *from, const struct gs_core_send *send) {
    struct sim_node *to = sim_link_other(world, from, send->peer);
    bool lost = to == NULL || sim_link_between(world, from->index, to->index)->cut[from->index > to->index] ||
                to->paused_until_ms > world->now_ms;
    if (!lost) {
        struct sim_event event = {.node = to->index, .number = send->peer};
        gs_buffer_append(&event.bytes, send->message.bytes, send->message.length);
        sim_deliver(world, &event);
        sim_event_close(&event);
    }
}

void sim_deliver(struct sim_world *world, const struct sim_event *event) {
    struct sim_node *to = &world->nodes[event->node];
    if (world->byzantine != NULL && to->index == sim_byzantine_index(world)) {
        sim_byzantine_receive(world, event->number, gs_slice_make(event->bytes.bytes, event->bytes.length));
        return;
    }
    if (to->index == world->plan.nodes) {
        return; /* the forker hears nothing */
    }
    if (sim_replaced_has_link(to, event->number)) {
        if (sim_link_other(world, to, event->number) != NULL) {
            sim_replaced_receive(world, to, event->number, &event->bytes);
        }
        return;
    }
    const struct sim_node *from = to->core != NULL ? sim_link_other(world, to, event->number) : NULL;
    if (from == NULL) {
        return;
    }
    sim_tell_message(world, to, from->index, gs_slice_make(event->bytes.bytes, event->bytes.length));
    sim_node_step(world, to,
                  &(struct gs_core_event){.type = GS_CORE_MESSAGE,
                                          .peer = {.peer = event->number,
                                                   .message = gs_slice_make(event->bytes.bytes, event->bytes.length)}});
}

/* `replaced`: for `a`, by another link to the same key. */
static void link_down(struct sim_world *world, uint32_t a, uint32_t b, bool replaced) {
    struct sim_link *link = sim_link_between(world, a, b);
    if (!link->up) {
        return;
    }
    link->up = false;
    sim_tell(world, a, "loses its link to node %u", b);
    uint32_t ends[2] = {a, b};
    for (int i = 0; i < 2; i++) {
        struct sim_node *node = &world->nodes[ends[i]];
        if (sim_replaced_has_link(node, link->id)) {
            sim_replaced_receive(world, node, link->id, NULL);
        } else if (node->paused_until_ms > world->now_ms) { /* it hears of it when it wakes */
            struct sim_event event = {
                .type = SIM_PEER_DOWN, .node = node->index, .epoch = node->epoch, .number = link->id};
            sim_schedule(world, 0, event);
        } else {
            sim_node_step(world, node,
                          &(struct gs_core_event){.type = GS_CORE_PEER_DOWN,
                                                  .peer = {.peer = link->id, .replaced = replaced && i == 0}});
        }
    }
}

void sim_link_down(struct sim_world *world, uint32_t a, uint32_t b) {
    link_down(world, a, b, false);
}

void sim_link_displace(struct sim_world *world, uint32_t a, uint32_t b) {
    link_down(world, a, b, true);
}

/* True if the link is up, and one of its ends belongs to a process that was replaced. */
static bool is_outdated(const struct sim_world *world, const struct sim_link *link, uint32_t a, uint32_t b) {
    return link->up &&
           (sim_replaced_has_link(&world->nodes[a], link->id) || sim_replaced_has_link(&world->nodes[b], link->id));
}

/* A node has one link to a key: that to a copy takes the place of that to its original, and the other way round. */
static void make_room(struct sim_world *world, uint32_t node, uint32_t other) {
    for (uint32_t i = 0; sim_is_cloned(world, other) && i < world->plan.nodes; i++) {
        if (sim_is_cloned(world, i)) {
            link_down(world, node, i, true);
        }
    }
}

static void link_up(struct sim_world *world, uint32_t a, uint32_t b) {
    struct sim_link *link = sim_link_between(world, a, b);
    link->up = true;
    sim_tell(world, a, "links to node %u", b);
    link->id = ++world->links_made;
    uint64_t id = link->id;
    uint32_t ends[2] = {a, b};
    for (int i = 0; i < 2 && link->up && link->id == id; i++) { /* the first end may crash over it */
        struct gs_core_event event = {.type = GS_CORE_PEER_UP,
                                      .peer = {.peer = link->id, .key = world->nodes[ends[1 - i]].keys.public_key}};
        sim_node_step(world, &world->nodes[ends[i]], &event);
    }
}

bool sim_trusts(const struct sim_world *world, uint32_t node, uint32_t other) {
    const struct gs_trust *trust = world->nodes[node].trust;
    const struct gs_trust_entry *entry =
        trust != NULL ? gs_trust_find_key(trust, &world->nodes[other].keys.public_key) : NULL;
    return trust == NULL || (entry != NULL && !entry->revoked);
}

bool sim_all_linked(struct sim_world *world) {
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            if (!sim_link_between(world, a, b)->up) {
                return false;
            }
        }
    }
    return true;
}

static bool has_left(const struct sim_node *node) {
    return node->is_out && node->core->mode.retired;
}

/* A node completes the handshake with a revoked key only to send its dismissal (gossip/HANDSHAKE.md). */
static void dismiss(struct sim_world *world, uint32_t member, uint32_t index) {
    struct sim_node *node = &world->nodes[index];
    struct gs_buffer message = {0};
    if (!sim_trusts(world, index, member) ||
        gs_trust_find_key(world->nodes[member].trust, &node->keys.public_key) == NULL || !sim_chance(&world->rng, 50) ||
        !gs_dismissal_write(world->nodes[member].core, &node->keys.public_key, &message)) {
        return;
    }
    sim_tell(world, index, "is dismissed by node %u", member);
    struct gs_core_event event = {.peer = {.peer = ++world->links_made,
                                           .key = world->nodes[member].keys.public_key,
                                           .message = gs_slice_make(message.bytes, message.length)}};
    static const enum gs_core_event_type types[] = {GS_CORE_PEER_UP, GS_CORE_MESSAGE, GS_CORE_PEER_DOWN};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        event.type = types[i];
        sim_node_step(world, node, &event);
    }
    gs_buffer_close(&message);
}

void sim_relink(struct sim_world *world) {
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            const struct sim_link *link = sim_link_between(world, a, b);
            bool awake =
                world->nodes[a].paused_until_ms <= world->now_ms && world->nodes[b].paused_until_ms <= world->now_ms;
            bool known = awake && sim_region_of(world, a) != sim_region_of(world, b) &&
                         (world->nodes[a].knows[b] || world->nodes[b].knows[a]);
            bool possible =
                known && world->nodes[a].core != NULL && world->nodes[b].core != NULL && !link->cut[0] && !link->cut[1];
            /* Links to a region that has its retirement are closed at once, so the transport backs off. */
            if (possible && (has_left(&world->nodes[a]) || has_left(&world->nodes[b]))) {
                possible = sim_chance(&world->rng, 10);
            }
            if (possible && !sim_trusts(world, a, b)) {
                dismiss(world, a, b);
            } else if (possible && !sim_trusts(world, b, a)) {
                dismiss(world, b, a);
            } else if (possible && (!link->up || is_outdated(world, link, a, b)) && sim_chance(&world->rng, 50)) {
                bool a_stays = !sim_replaced_has_link(&world->nodes[a], link->id);
                sim_link_displace(world, a_stays ? a : b, a_stays ? b : a);
                make_room(world, a, b);
                make_room(world, b, a);
                sim_dials_cross(world, a, b);
                if (world->nodes[a].core != NULL && world->nodes[b].core != NULL) { /* none has died of that */
                    link_up(world, a, b);
                }
            }
        }
        uint32_t evil = world->plan.nodes;
        if (sim_has_guest(world) && world->nodes[a].core != NULL && !world->links[a][evil].up && !world->healed) {
            link_up(world, a, evil);
        }
    }
}
