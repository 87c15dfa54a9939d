/* The checks on `Stored-In: N`.
 *
 *   stored-in   At the moment of the answer, N regions have the write on disk. A region that had it and lost it counts
 *               only while the answering node cannot know that. A member that lies counts if it claimed the write.
 *   survives    The write is in the final log unless N regions that had it lost it or were retired. A region
 *               that has put its log aside holds the write only in that file. */
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/losses.h"

#include <string.h>

static const char false_claim[] = "a member that lies claimed to have it";

static bool guest_claims(const struct sim_world *world, const struct sim_node *node, const struct sim_item *item) {
    if (!sim_has_guest(world)) {
        return false;
    }
    const gs_public_key *key = &world->nodes[world->plan.nodes].keys.public_key;
    const struct gs_peer_state *peer = gs_members_link(node->core, key);
    struct gs_vector by_log = {0};
    bool claims = gs_stable_known(node->core, key, &by_log) == 0 && gs_vector_seq(&by_log, &item->origin) >= item->seq;
    gs_vector_close(&by_log);
    return claims ||
           (peer != NULL && (gs_vector_seq(&peer->told, &item->origin) >= item->seq ||
                             (gs_origin_equal(&peer->stored.origin, &item->origin) && peer->stored.seq >= item->seq)));
}

/* True if the region has sent the node its vector since the loss, on the link that they have now. */
static bool has_reported(const struct sim_world *world, const struct sim_node *node, const struct sim_loss *loss) {
    const struct gs_peer_state *peer = gs_members_link(node->core, &world->nodes[loss->region].keys.public_key);
    return peer != NULL && peer->heard && peer->id > loss->links_made;
}

/* True if the node has stored a batch of the incarnation that the region began after the loss. */
static bool knows_successor(const struct sim_world *world, const struct sim_node *node, const struct sim_loss *loss) {
    const struct gs_core *other = world->nodes[loss->region].core;
    if (other == NULL) {
        return false;
    }
    gs_origin life = gs_core_origin(other);
    for (uint32_t i = 0; i < world->loss_count; i++) {
        const struct sim_loss *any = &world->losses[i];
        if (any->region == loss->region &&
            (gs_origin_equal(&any->life, &life) || gs_origin_equal(&any->origin, &life))) {
            return false;
        }
    }
    const struct gs_origin_state *known = gs_registry_find(node->core, &life);
    return known != NULL && known->is_latest && sim_region_holds(world, node->index, &life, 1);
}

static void check_answer(struct sim_world *world, const struct sim_node *node, struct sim_item *item) {
    uint32_t holders = 0;
    uint32_t excused = 0;
    const char *exemption = NULL;
    for (uint32_t region = 0; region < world->plan.nodes; region++) {
        const struct sim_loss *loss = sim_loss_find(world, region, &item->origin, item->seq);
        if (sim_region_holds(world, region, &item->origin, item->seq)) {
            holders++;
        } else if (loss != NULL && region != node->index && !has_reported(world, node, loss) &&
                   !knows_successor(world, node, loss)) {
            excused++;
            exemption = sim_loss_reason(loss);
        }
    }
    item->falsely_claimed = holders < item->stored_in && guest_claims(world, node, item);
    if (item->falsely_claimed) {
        excused++;
        exemption = false_claim;
    }
    (void)sim_judges(world, SIM_CHECK_STORED_IN, holders < item->stored_in ? exemption : NULL);
    if (holders + excused < item->stored_in) {
        sim_fail(world, "stored-in: node %u answered that %u regions have event %02x%02x:%llu on disk, and %u do",
                 node->index, item->stored_in, item->origin.bytes[0], item->origin.bytes[1],
                 (unsigned long long)item->seq, holders);
    }
}

void sim_check_stored_in(struct sim_world *world, const struct sim_node *node, const struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    struct sim_call *call = command->owner;
    for (uint32_t i = 0; command->request.write.stored_in > 1 && i < call->writes; i++) {
        struct sim_item *item = &call->items[i];
        if (item->accepted && !command->result.write.items[i].already_applied) {
            item->stored_in = command->request.write.stored_in;
            item->origin = command->result.write.items[i].origin;
            item->seq = command->result.write.items[i].seq;
            check_answer(world, node, item);
        }
    }
}

/* An item is a case only if some copy of it is gone: the check "kept" covers the others. */
static void check_survival(struct sim_world *world, const struct sim_call *call, const struct sim_item *item) {
    uint32_t gone = item->falsely_claimed ? 1 : 0;
    uint32_t moved = 0; /* copies that a node itself took out of its log, into a file beside it */
    for (uint32_t region = 0; region < world->plan.nodes; region++) {
        const struct sim_loss *loss = sim_loss_find(world, region, &item->origin, item->seq);
        bool retired = sim_is_out(world, region) && sim_region_holds(world, region, &item->origin, item->seq);
        if (retired || (loss != NULL && loss->cause == SIM_LOSS_FAULT)) {
            gone++;
        } else if (loss != NULL) {
            moved++;
        }
    }
    const char *exemption = NULL;
    if (gone >= item->stored_in) {
        exemption = "as many copies were lost as were asked for";
    } else if (gone + moved >= item->stored_in && item->in_log == 0) {
        exemption = "the last copy is in a log that was put aside or cut";
    }
    if (gone > 0 && sim_judges(world, SIM_CHECK_SURVIVES, exemption) && item->in_log == 0) {
        sim_fail(world, "survives: a write of call %u was stored in %u regions, %u lost it, and it is not in the log",
                 call->number, item->stored_in, gone);
    }
}

void sim_check_survival(struct sim_world *world) {
    for (uint32_t i = 0; i < world->call_count; i++) {
        for (uint32_t j = 0; j < world->calls[i].writes; j++) {
            if (world->calls[i].items[j].stored_in > 1) {
                check_survival(world, &world->calls[i], &world->calls[i].items[j]);
            }
        }
    }
}
