/* The check "unaided": regions converge without an operator. Where the documentation tells an operator to reseed a node
 * (truncation.c) or to wipe one (apart.c), the simulator does so. Only a disk fault can make that necessary. One fault
 * can make it necessary again, because others remove whatever the lost disk had acknowledged, and the copy may lack
 * some of that. The floors of "unaided" and "unwiped" limit the share of worlds that need an operator at all. */
#include "tests/simulation/checks.h"

enum { REPAIRS_PER_FAULT_MAX = 3 /* of one node */ };

void sim_operator_replaced_disk(struct sim_world *world, struct sim_node *node, enum sim_repair repair) {
    static const char *const reasons[] = {[SIM_REPAIR_RESEED] = "an operator reseeded a node",
                                          [SIM_REPAIR_SNAPSHOT] = "a disk was copied in place of a snapshot",
                                          [SIM_REPAIR_WIPE] = "an operator wiped a node"};
    uint32_t faults = world->disk_changes - world->reseeded;
    world->wiped = world->wiped || repair == SIM_REPAIR_WIPE;
    world->reseeded++;
    sim_tell(world, node->index, "gets another disk: %s", reasons[repair]);
    sim_node_disk_changed(node);
    sim_forgive(world, node);
    if (++node->replaced > REPAIRS_PER_FAULT_MAX * faults) {
        sim_fail(world, "unaided: node %u needs an operator more often than %u disk faults explain", node->index,
                 faults);
    }
    (void)sim_judges(world, SIM_CHECK_UNAIDED, reasons[repair]);
}

void sim_operator_count_world(struct sim_world *world) {
    if (world->reseeded == 0) {
        sim_judged(world, SIM_CHECK_UNAIDED);
    }
    (void)sim_judges(world, SIM_CHECK_UNWIPED, world->wiped ? "logs had grown apart for good" : NULL);
}
