/* The check "clock": hybrid clocks agree with causality, event by event; and regions whose clock is wrong. */
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "tests/simulation/checks.h"

#include <stdlib.h>

struct stamped {
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
};

struct checking {
    struct sim_world *world;
    struct stamped *items; /* every event of the disk, sorted by origin and seq once complete; owned */
    uint32_t count, capacity;
    const struct gs_delta *delta; /* whose claims are looked at */
};

static int compare(const void *a, const void *b) {
    const struct stamped *left = a;
    const struct stamped *right = b;
    int order = gs_origin_compare(&left->origin, &right->origin);
    return order != 0 ? order : (left->seq > right->seq) - (left->seq < right->seq);
}

static void collect(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct checking *checking = context;
    if (checking->count == checking->capacity) {
        checking->capacity = checking->capacity == 0 ? 256 : checking->capacity * 2;
        checking->items = realloc(checking->items, checking->capacity * sizeof *checking->items);
    }
    checking->items[checking->count++] = (struct stamped){.origin = *origin, .seq = event->seq, .clock = event->clock};
}

static const struct stamped *find(const struct checking *checking, const gs_origin *origin, uint64_t seq) {
    struct stamped key = {.origin = *origin, .seq = seq};
    return bsearch(&key, checking->items, checking->count, sizeof key, compare);
}

/* Nobody's clock follows one that was wrong, so their stamps say nothing about before and after. */
static bool is_strange(const struct sim_world *world, const gs_origin *origin) {
    for (uint32_t i = 0; i < world->strange_count; i++) {
        if (gs_origin_equal(&world->strange[i], origin)) {
            return true;
        }
    }
    return false;
}

static int check_claim(void *context, const gs_origin *origin, gs_point at) {
    const struct checking *checking = context;
    const struct gs_delta *delta = checking->delta;
    bool strange = is_strange(checking->world, origin) || is_strange(checking->world, &delta->origin);
    if (!sim_judges(checking->world, SIM_CHECK_CLOCK, strange ? "an origin whose clock was wrong" : NULL)) {
        return 0;
    }
    const struct stamped *claimed = find(checking, origin, at.seq);
    bool itself = gs_origin_equal(origin, &delta->origin) && at.seq == delta->seq;
    if (!itself && (claimed == NULL || claimed->clock >= delta->clock)) {
        sim_fail(checking->world, "clock: event %llu supersedes one that is not earlier (by %lld ms)",
                 (unsigned long long)delta->seq,
                 claimed != NULL ? (long long)(gs_hlc_ms(claimed->clock) - gs_hlc_ms(delta->clock)) : -1LL);
    }
    return 0;
}

static void check_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct checking *checking = context;
    const struct stamped *before = find(checking, origin, event->seq - 1);
    if (before != NULL && sim_judges(checking->world, SIM_CHECK_CLOCK, NULL) && before->clock >= event->clock) {
        sim_fail(checking->world, "clock: event %llu is not later than the one before it",
                 (unsigned long long)event->seq);
    }
    for (uint32_t i = 0; i < event->change_count; i++) {
        checking->delta = &event->changes[i].delta;
        (void)gs_delta_visit_claims(checking->delta, check_claim, checking);
    }
}

void sim_check_clocks(struct sim_world *world, const struct sim_node *node) {
    struct checking checking = {.world = world};
    sim_disk_visit(world, &node->disk, collect, &checking);
    if (checking.count > 0) {
        qsort(checking.items, checking.count, sizeof *checking.items, compare);
    }
    sim_disk_visit(world, &node->disk, check_event, &checking);
    free(checking.items);
}

enum {
    FAR_MS = 120000, /* nobody whose clock is right signs so far ahead, whatever he has heard */
    KNOWS_MS = 4000  /* with two others to ask, a node knows by then that its clock is wrong, or right again */
};

static struct sim_node *find_wrong(struct sim_world *world) {
    return &world->nodes[world->plan.seed % world->plan.nodes];
}

void sim_clock_fault(struct sim_world *world) {
    /* Not a day behind: keys of requests are remembered for a day, by the stamps of their events. */
    static const int64_t seconds[] = {180, 600, 30 * 86400, 365 * 86400, -180, -10 * 3600, 0, 0, 0};
    struct sim_node *node = find_wrong(world);
    if (sim_chance(&world->rng, 30)) {
        node->clock_offset_ms = 1000 * seconds[sim_below(&world->rng, sizeof seconds / sizeof seconds[0])];
        node->clock_set_ms = world->now_ms;
    }
}

void sim_clock_look(struct sim_world *world) {
    struct sim_node *node = find_wrong(world);
    uint32_t others = 0;
    for (uint32_t i = 0; i < world->plan.nodes && world->plan.wrong_clocks; i++) {
        const struct sim_link *link = i < node->index ? &world->links[i][node->index] : &world->links[node->index][i];
        others += i != node->index && link->up && !link->cut[0] && !link->cut[1] && link->slow_ms == 0 &&
                          world->nodes[i].paused_until_ms <= world->now_ms
                      ? 1
                      : 0;
    }
    bool asks = others >= 2 && node->core != NULL && node->paused_until_ms <= world->now_ms;
    node->asked_ms = !asks ? 0 : node->asked_ms != 0 ? node->asked_ms : world->now_ms;
}

void sim_clock_signed(struct sim_world *world, struct sim_node *node, const struct gs_batch_head *head) {
    gs_origin ours = gs_origin_derive(&node->keys.public_key, &head->incarnation);
    if (!world->plan.wrong_clocks || !gs_origin_equal(&ours, &head->origin)) {
        return;
    }
    bool far = gs_hlc_ms(head->clock_last) > sim_wall_ms(world) + FAR_MS;
    bool knows = node->asked_ms != 0 && world->now_ms > node->asked_ms + KNOWS_MS &&
                 world->now_ms > node->clock_set_ms + KNOWS_MS && world->plan.loss_percent == 0;
    if (sim_judges(world, SIM_CHECK_CLOCK_AHEAD, far && !knows ? "the node could not know the time" : NULL) && far) {
        sim_fail(world, "clock: node %u signs with a clock that is %llu s ahead, and has others to ask", node->index,
                 (unsigned long long)(gs_hlc_ms(head->clock_last) - sim_wall_ms(world)) / 1000);
    }
    world->ahead += far ? 1 : 0;
    bool wrong = far || node->clock_set_ms > 0; /* once its clock was wrong, what it knew may have been left out */
    if (wrong && !is_strange(world, &head->origin) && world->strange_count < SIM_STRANGE_MAX) {
        world->strange[world->strange_count++] = head->origin;
    }
}
