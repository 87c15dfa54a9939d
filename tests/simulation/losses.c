#include "tests/simulation/losses.h"

#include "node/core/exchange/update.h"

void sim_losses_record(struct sim_world *world, struct sim_node *node, enum sim_loss_cause cause) {
    struct gs_vector now = {0};
    sim_disk_raise_heads(&node->disk, &now);
    for (uint32_t i = 0; i < node->held.count; i++) {
        const struct gs_head *before = &node->held.heads[i];
        const struct sim_loss loss = {.cause = cause,
                                      .region = sim_region_of(world, node->index),
                                      .origin = before->origin,
                                      .after = gs_vector_seq(&now, &before->origin),
                                      .last = before->seq,
                                      .life = node->life,
                                      .links_made = world->links_made};
        if (loss.after >= loss.last) {
            continue;
        }
        gs_array_reserve((void **)&world->losses, &world->loss_capacity, world->loss_count, sizeof loss);
        world->losses[world->loss_count++] = loss;
    }
    gs_vector_close(&node->held);
    node->held = now;
}

const struct sim_loss *sim_loss_find(const struct sim_world *world, uint32_t region, const gs_origin *origin,
                                     uint64_t seq) {
    for (uint32_t i = world->loss_count; i-- > 0;) {
        const struct sim_loss *loss = &world->losses[i];
        if (loss->region == region && loss->after < seq && seq <= loss->last &&
            gs_origin_equal(&loss->origin, origin)) {
            return loss;
        }
    }
    return NULL;
}

const char *sim_loss_reason(const struct sim_loss *loss) {
    static const char *const reasons[] = {[SIM_LOSS_FAULT] = "a disk had the batch and lost it",
                                          [SIM_LOSS_CUT] = "a node cut the batch out after a fork",
                                          [SIM_LOSS_SET_ASIDE] = "a node put the log with the batch aside"};
    return reasons[loss->cause];
}

bool sim_region_holds(const struct sim_world *world, uint32_t region, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct sim_disk *disk = &world->nodes[i].disk;
        for (uint32_t j = sim_region_of(world, i) == region ? disk->count : 0; j-- > 0;) {
            if (disk->records[j].head.seq >= seq && gs_origin_equal(&disk->records[j].head.origin, origin)) {
                return true;
            }
        }
    }
    return false;
}
