/* Logs that have grown apart for good. A region that lost its disk begins with the states of another one, and its own
 * log begins behind them. When that other one loses its disk, too, before everybody had its newest records, no log has
 * these any more. Who lacks them would have to begin with such states as well, and may not while it has something that
 * these lack. Where that is so on both sides, no exchange ever brings them together: the product waits for an operator
 * (docs/operations/runbook.md, "A region needs a snapshot"), who keeps one side and starts the others anew, empty;
 * what only they had is lost, as it is with a disk. */
#include "tests/simulation/checks.h"

enum { PATIENCE_MS = 30000 };

/* What each node can still come to have: see know_all. */
struct outlook {
    struct gs_vector has[SIM_NODES_MAX];
};

static bool is_noticed(const struct sim_world *world) {
    bool noticed = false;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct sim_node *node = &world->nodes[i];
        if (node->core == NULL) {
            return false;
        }
        noticed = noticed || (node->behind_ms > 0 && world->now_ms - node->behind_ms >= PATIENCE_MS);
    }
    return noticed && world->healed;
}

/* True if it had not all of it before. */
static bool join(struct gs_vector *to, const struct gs_vector *from) {
    bool grows = !gs_vector_covers(to, from);
    for (uint32_t i = 0; i < from->count; i++) {
        if (gs_vector_seq(to, &from->heads[i].origin) < from->heads[i].seq) {
            (void)gs_vector_set(to, &from->heads[i]);
        }
    }
    return grows;
}

/* Everybody gets what others' logs still have, or the states of one who has all that it has, until nothing moves. */
static void know_all(const struct sim_world *world, struct outlook *outlook) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        gs_vector_copy(&outlook->has[i], gs_core_stored(world->nodes[i].core));
    }
    for (bool moved = true; moved;) {
        moved = false;
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            for (uint32_t j = 0; j < world->plan.nodes; j++) {
                bool by_log = !gs_base_is_behind(&world->nodes[j].disk.base, &outlook->has[i]);
                if (by_log || gs_vector_covers(&outlook->has[j], &outlook->has[i])) {
                    moved = join(&outlook->has[i], &outlook->has[j]) || moved;
                }
            }
        }
    }
}

/* One of those that most others can be as one with. */
static uint32_t choose(const struct sim_world *world, const struct outlook *outlook) {
    uint32_t best = 0;
    uint32_t most = 0;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        uint32_t count = 0;
        for (uint32_t j = 0; j < world->plan.nodes; j++) {
            count += gs_vector_equal(&outlook->has[i], &outlook->has[j]) ? 1 : 0;
        }
        best = count > most ? i : best;
        most = count > most ? count : most;
    }
    return best;
}

void sim_join_sides(struct sim_world *world) {
    if (!is_noticed(world)) {
        return;
    }
    struct outlook outlook = {0};
    know_all(world, &outlook);
    uint32_t kept = choose(world, &outlook);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        struct sim_node *node = &world->nodes[i];
        if (!gs_vector_equal(&outlook.has[i], &outlook.has[kept])) {
            sim_node_crash(world, node);
            node->wants_snapshot = node->goes_on = false;
            sim_disk_clear(&node->disk);
            sim_operator_replaced_disk(world, node, SIM_REPAIR_WIPE);
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        gs_vector_close(&outlook.has[i]);
    }
}
