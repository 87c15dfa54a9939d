#include "tests/simulation/workers.h"

#include "node/core/closing/suspension.h"
#include "node/core/drain/drain.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/acting.h"
#include "node/core/replica.h"
#include "node/core/waits/copies.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/suspension_checks.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/suspensions.h"

#include <stdlib.h>
#include <string.h>

enum { STORED_IN = 2, POLL_MS = 100, DELIVERY_MS = 15000 };

static uint32_t count_holders(const struct sim_world *world, const struct gs_head *event) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const bool has_stored = sim_region_holds(world, i, &event->origin, event->seq) ||
                                sim_loss_find(world, i, &event->origin, event->seq) != NULL;
        count += has_stored ? 1 : 0;
    }
    return count;
}

/* False if each other region is drained, retired or has been suspended. The retired region is the last one. */
static bool needs_second_region(const struct sim_world *world, uint32_t node) {
    bool needs = false;
    for (uint32_t i = 0; i < world->plan.nodes - (world->retired ? 1 : 0); i++) {
        const struct gs_core *core = world->nodes[node].core;
        const char *region = gs_trust_find_key(core->config.trust, &world->nodes[i].keys.public_key)->region;
        needs = needs || (i != node && !sim_was_suspended(world, i) &&
                          !gs_suspension_holds(core, &world->nodes[i].keys.public_key) &&
                          gs_drain_of_region(core, region) == NULL);
    }
    return needs || gs_acting_count_others(world->nodes[node].core) > 0;
}

static void fail(struct sim_world *world, uint32_t node, const struct gs_head *event, const char *wrong) {
    sim_fail(world, "paid-once: the worker of node %u %s the event %02x%02x:%llu", node, wrong, event->origin.bytes[0],
             event->origin.bytes[1], (unsigned long long)event->seq);
}

static void take(struct sim_world *world, uint32_t node) {
    struct gs_vector *delivered = &world->play->delivered[node];
    const struct gs_core *core = world->nodes[node].core;
    struct gs_vector released = {0};
    if (gs_vector_covers(delivered, &core->log.stored)) {
        return;
    }
    if (gs_copies_vector(core, STORED_IN, &released) != 0) {
        abort();
    }
    for (uint32_t i = 0; i < released.count; i++) {
        const struct gs_head *last = &released.heads[i];
        if (last->seq <= gs_vector_seq(delivered, &last->origin)) {
            continue;
        }
        if (count_holders(world, last) < STORED_IN && needs_second_region(world, node)) {
            fail(world, node, last, "receives, before a second region has stored it,");
        }
        if (gs_vector_set(delivered, last) != 0) {
            abort();
        }
    }
    gs_vector_close(&released);
}

void sim_workers_take(struct sim_world *world) {
    for (uint32_t i = 0; world->play != NULL && i < world->plan.nodes; i++) {
        if (sim_play_reaches(world, i)) {
            take(world, i);
        }
    }
}

static bool is_of_other_region(const struct sim_world *world, uint32_t node, const struct gs_head *event) {
    const struct gs_origin_state *author = gs_registry_find(world->nodes[0].core, &event->origin);
    return author != NULL && memcmp(&author->key, &world->nodes[node].keys.public_key, sizeof author->key) != 0;
}

/* Returns the reason why an event that two regions had stored may be lost, or NULL. */
static const char *find_excuse(const struct sim_world *world, const struct gs_head *event) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct sim_loss *loss = sim_loss_find(world, i, &event->origin, event->seq);
        if (loss != NULL && loss->cause == SIM_LOSS_FAULT) {
            return "one region lost its disk, and the other was suspended";
        }
        const bool is_voter = is_of_other_region(world, i, event) || !sim_was_suspended(world, i);
        if (loss != NULL && world->play->disk_lost_ms[i] > 0 && is_voter) {
            return "a voter stored it after the loss of its disk and its vote";
        }
    }
    return NULL;
}

static void check_kept(struct sim_world *world, uint32_t node, const struct gs_vector *final) {
    const struct gs_vector *delivered = &world->play->delivered[node];
    for (uint32_t i = 0; i < delivered->count; i++) {
        const struct gs_head *last = &delivered->heads[i];
        const bool is_kept = last->seq <= gs_vector_seq(final, &last->origin);
        if (sim_judges(world, SIM_CHECK_PAID_ONCE, is_kept ? NULL : find_excuse(world, last)) && !is_kept) {
            fail(world, node, last, "has acted, although the final log lacks");
        }
    }
}

void sim_workers_check(struct sim_world *world) {
    struct gs_vector final = {0};
    gs_vector_copy(&final, &world->nodes[0].core->log.stored);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        check_kept(world, i, &final);
    }
    const uint64_t end_ms = world->now_ms + DELIVERY_MS;
    const uint32_t members = world->plan.nodes - (world->retired ? 1 : 0); /* a retired region receives nothing */
    for (uint32_t i = 0; i < members; i++) {
        while (!world->failed && !gs_vector_covers(&world->play->delivered[i], &final)) {
            sim_suspensions_pass(world, POLL_MS);
            if (world->now_ms > end_ms) {
                sim_fail(world, "paid-once: the worker of node %u does not receive the whole log", i);
            }
        }
    }
    gs_vector_close(&final);
}
