#include "tests/simulation/checks.h"
#include "tests/simulation/items.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/standbys.h"

static void cut_link(struct sim_world *world) {
    uint32_t a = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    uint32_t b = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    if (a == b) {
        return;
    }
    struct sim_link *link = a < b ? &world->links[a][b] : &world->links[b][a];
    bool one_way = world->plan.one_way && sim_chance(&world->rng, 50);
    link->cut[0] = true;
    link->cut[1] = !one_way;
    if (!one_way) {
        sim_link_down(world, a, b);
    }
}

static void mend_links(struct sim_world *world) {
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            if (sim_chance(&world->rng, 60) || world->healed) {
                world->links[a][b].cut[0] = world->links[a][b].cut[1] = false;
            }
        }
    }
}

/* One node against all others. */
static void isolate(struct sim_world *world) {
    uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i != node) {
            struct sim_link *link = i < node ? &world->links[i][node] : &world->links[node][i];
            link->cut[0] = link->cut[1] = true;
            sim_link_down(world, i, node);
        }
    }
}

/* The disk that was lost is found, and put in the place of the one that was used since. */
static void find(struct sim_world *world, struct sim_node *node) {
    world->found++;
    sim_node_crash(world, node);
    sim_tell(world, node->index, "gets its lost disk back");
    sim_disk_copy(&node->disk, &node->lost);
    sim_disk_clear(&node->lost);
    node->goes_on = false;
    node->has_numbered = node->lost_has_numbered; /* in the machine that it was in, which may be as it was left */
    node->numbered = node->lost_numbered;
    node->machine = node->lost_machine;
    sim_node_disk_changed(node);
    sim_forgive(world, node);
    sim_items_disk_found(world, node);
    node->is_found = true;
}

/* The disk is lost, maybe for good; the key is kept. Where disks are found again, one region loses its own only: what
 * others have decided without it, and remember, is what a found disk is measured by. */
static void wipe(struct sim_world *world, struct sim_node *node) {
    bool spared = world->plan.found_disks && node->index != world->plan.seed % world->plan.nodes;
    /* A retirement after the loss of all other disks would start a separate cluster, which keepers.h does not cover. */
    spared = spared || (world->plan.grants && world->plan.retires && node->index == 0);
    if (node->core == NULL || spared) {
        return;
    }
    if (node->lost.count > 0 && sim_chance(&world->rng, 70)) {
        find(world, node);
        return;
    }
    bool kept = world->plan.found_disks && node->lost.count == 0;
    sim_node_crash(world, node);
    if (kept) {
        sim_disk_copy(&node->lost, &node->disk);
        node->lost_has_numbered = node->has_numbered;
        node->lost_numbered = node->numbered;
        node->lost_machine = node->machine;
        sim_witness_move(node); /* the one with the lost disk is as it was left: it has not heard of what comes now */
    }
    node->goes_on = false;
    world->has_lost_disk = true;
    sim_tell(world, node->index, "loses its disk");
    sim_disk_clear(&node->disk);
    sim_node_disk_changed(node);
    sim_forgive(world, node);
}

void sim_set_links(struct sim_world *world, const struct sim_node *node, uint64_t set, bool cut) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i != node->index && (set >> i & 1) != 0) {
            struct sim_link *link = i < node->index ? &world->links[i][node->index] : &world->links[node->index][i];
            link->cut[0] = link->cut[1] = cut;
            if (cut) {
                sim_link_down(world, i, node->index);
            }
        }
    }
}

/* True if every disk has lost the record, and a node other than `restored` has reused its sequence numbers or may be
 * about to. That node's check at startup cannot detect a batch that exists only in a backup. */
static bool is_renumbered(const struct sim_world *world, const struct sim_node *restored,
                          const struct sim_record *record) {
    bool is_reused = false;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct sim_node *node = &world->nodes[i];
        if (sim_disk_has(&node->disk, &record->head)) {
            return false;
        }
        if (node != restored) {
            const gs_origin origin = node->core != NULL ? gs_core_origin(node->core) : node->life;
            const bool continues = node->core != NULL || node->has_numbered;
            is_reused = is_reused || (continues && gs_origin_equal(&origin, &record->head.origin)) ||
                        sim_region_holds(world, sim_region_of(world, i), &record->head.origin, record->first_seq);
        }
    }
    return is_reused;
}

static bool backup_would_fork(const struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 0; i < node->backup.count; i++) {
        if (is_renumbered(world, node, &node->backup.records[i])) {
            return true;
        }
    }
    return false;
}

/* A backup is taken, or the disk is put back to the last one. The worst that can come with it: after the backup some
 * nodes hear nothing, and when it is put back these are the only ones in reach. */
static void restore(struct sim_world *world, struct sim_node *node) {
    if (!node->backup_due) {
        sim_tell(world, node->index, "is backed up");
        sim_disk_copy(&node->backup, &node->disk);
        node->backup_due = node->backup.count > 0;
        node->unaware = sim_chance(&world->rng, 50) ? sim_random(&world->rng) : 0;
        sim_set_links(world, node, node->unaware, true);
        return;
    }
    if (node->core == NULL) {
        return;
    }
    node->backup_due = false;
    if (world->plan.grants && sim_disk_is_unrelated(world, &node->backup)) {
        return; /* all disks were lost since, so this would join two clusters, which keepers.h does not cover */
    }
    if (world->plan.grants && backup_would_fork(world, node)) {
        sim_tell(world, node->index, "is not restored, because its backup would cause a fork");
        return;
    }
    sim_node_crash(world, node);
    node->goes_on = false;
    if (node->epoch % 2 == 0) {
        sim_witness_move(node);
    }
    sim_tell(world, node->index, "is put back to its backup");
    sim_homes_restored(world, &node->backup);
    sim_disk_copy(&node->disk, &node->backup);
    sim_node_disk_changed(node);
    sim_forgive(world, node);
    sim_check_chain(world, node);
    if (node->unaware != 0) {
        sim_set_links(world, node, ~node->unaware, true);
        sim_set_links(world, node, node->unaware, false);
    }
}

void sim_disk_fault(struct sim_world *world, struct sim_node *node) {
    if (world->plan.restored_disks && (!world->plan.wiped_disks || sim_chance(&world->rng, 70))) {
        restore(world, node);
    } else if (world->plan.wiped_disks) {
        wipe(world, node);
    }
}

/* Two halves, one of which may still hear the other, or which one node still reaches both of. */
static void split(struct sim_world *world) {
    uint64_t side = sim_random(&world->rng);
    uint32_t bridge = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    bool one_way = world->plan.one_way && sim_chance(&world->rng, 40);
    bool bridged = world->plan.bridges && sim_chance(&world->rng, 50);
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            bool crosses = (side >> a & 1) != (side >> b & 1);
            if (!crosses || (bridged && (a == bridge || b == bridge))) {
                continue;
            }
            struct sim_link *link = &world->links[a][b];
            link->cut[0] = !one_way || (side >> a & 1) != 0;
            link->cut[1] = !one_way || (side >> b & 1) != 0;
            if (!one_way) {
                sim_link_down(world, a, b);
            }
        }
    }
}

static void slow_down(struct sim_world *world) {
    uint32_t a = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    for (uint32_t b = 0; b < world->plan.nodes; b++) {
        if (b != a && sim_chance(&world->rng, 50)) {
            struct sim_link *link = a < b ? &world->links[a][b] : &world->links[b][a];
            link->slow_ms = sim_chance(&world->rng, 40) ? 0 : (uint32_t)sim_below(&world->rng, 2500);
        }
    }
}

/* More of them in worlds whose plan has them. */
static void swarm_fault(struct sim_world *world, struct sim_node *node) {
    const struct sim_plan *plan = &world->plan;
    switch (sim_below(&world->rng, 4)) {
    case 0:
        if (plan->partitions) {
            split(world);
        }
        break;
    case 1:
        if (plan->slow_links) {
            slow_down(world);
        }
        break;
    case 2:
        if (plan->pauses) {
            node->paused_until_ms =
                world->now_ms + 50 + sim_below(&world->rng, sim_chance(&world->rng, 20) ? 20000 : 2000);
            if (node->paused_until_ms > plan->chaos_ms) {
                node->paused_until_ms =
                    plan->chaos_ms; /* what is put off until then must not come after it has healed */
            }
        }
        break;
    default:
        if (plan->clock_drift) {
            node->drift_ppm = (int64_t)sim_below(&world->rng, 400000) - 200000;
        }
        break;
    }
}

void sim_fault(struct sim_world *world) {
    const struct sim_plan *plan = &world->plan;
    if (world->healed) {
        return;
    }
    struct sim_node *node = &world->nodes[sim_below(&world->rng, plan->nodes)];
    if (plan->wrong_clocks) {
        sim_clock_fault(world);
    }
    switch (sim_below(&world->rng, 14)) {
    case 0:
    case 1:
        if (plan->crashes) {
            sim_node_crash(world, node);
        }
        break;
    case 2:
        if (plan->partitions) {
            cut_link(world);
        }
        break;
    case 3:
        if (plan->partitions) {
            isolate(world);
        }
        break;
    case 4:
    case 5:
        mend_links(world);
        break;
    case 6:
        if (plan->wiped_disks) {
            wipe(world, node);
        }
        break;
    case 7:
    case 8:
        if (plan->restored_disks) {
            restore(world, node);
        }
        break;
    case 9:
    case 10:
    case 11:
        swarm_fault(world, node);
        break;
    case 12:
        if (plan->leaves) {
            sim_node_leave(world, node);
        }
        break;
    default:
        if (plan->clock_steps && !plan->wrong_clocks) {
            node->clock_offset_ms = (int64_t)sim_below(&world->rng, 40000) - 20000;
        }
        break;
    }
    sim_check_agreement(world);
    sim_check_stable(world);
    sim_schedule(world, 1 + sim_below(&world->rng, 2 * plan->fault_every_ms), (struct sim_event){.type = SIM_FAULT});
}

void sim_heal(struct sim_world *world) {
    world->healed = true;
    sim_clone_heal(world);
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        sim_replaced_exit(world, &world->nodes[a]);
        world->nodes[a].paused_until_ms = 0;
        world->nodes[a].clock_offset_ms = world->plan.wrong_clocks ? 0 : world->nodes[a].clock_offset_ms;
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            world->links[a][b].slow_ms = 0;
        }
        if (sim_has_guest(world)) {
            sim_link_down(world, a, world->plan.nodes);
        }
    }
    mend_links(world);
}
