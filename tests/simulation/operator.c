/* The check "unaided": regions converge without an operator. Where the documentation tells an operator to reseed a node
 * (truncation.c) or to wipe one (apart.c), the simulator does so. Only a disk fault can make that necessary, so a node
 * may need it once for each disk fault of its world, and once more after another node was wiped. The floor of the check
 * limits the share of worlds that need it at all. */
#include "tests/simulation/checks.h"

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
    if (faults == 0 || ++node->replaced > faults + (world->wiped ? 1 : 0)) {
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
