/* The check "refusal": a node refuses an item only for a cause that existed at that node at some moment between the
 * call and its answer. The causes are sampled before and after each step of the node. They accumulate over the attempts
 * of a call, because a node repeats a refusal that it remembers. */
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "tests/simulation/checks.h"

#include <globalstate/rights.h>

#include <string.h>

enum cause {
    CAUSE_RULE = 1,         /* the schema in force constrains a field that the item changes */
    CAUSE_LACKS_RIGHTS = 2, /* the node holds fewer rights than the item takes */
    CAUSE_HAS_RIGHTS = 4,   /* the item unsets a counter that is above its bound */
    CAUSE_TARGET = 8        /* the item transfers rights to the node itself, or to a region that cannot take them */
};

struct counter {
    gs_origin self;
    int64_t held; /* by `self` */
    bool above_bound;
};

static int read_counter(void *context, const struct gs_rights *rights) {
    struct counter *counter = context;
    int64_t created = counter->held;
    counter->held = 0;
    counter->above_bound = rights->value > rights->bound || (rights->is_unset && counter->above_bound);
    for (uint32_t i = 0; i < rights->count; i++) {
        counter->held += gs_origin_equal(&rights->holders[i].origin, &counter->self) ? rights->holders[i].rights : 0;
    }
    if (rights->is_unset && created < counter->held) {
        counter->held = created; /* The node spends its share of the old counter before it creates the new one. */
    }
    return 0;
}

/* True if the region is another one, is neither revoked nor being retired, and the node has applied a batch of each
 * known life of it.
 */
static bool can_take_rights(const struct sim_world *world, const struct gs_core *core, struct gs_slice region) {
    bool known = false;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *life = core->origins.list[i];
        if (!gs_slice_is(region, life->region)) {
            continue;
        }
        bool out = life->is_latest && gs_trust_find_key(core->config.trust, &life->key)->revoked;
        for (uint32_t j = 0; j < world->plan.nodes; j++) {
            out = out ||
                  (sim_is_out(world, j) && memcmp(&life->key, &world->nodes[j].keys.public_key, sizeof life->key) == 0);
        }
        if (life == core->origins.self || life->forked || out ||
            gs_vector_seq(&core->origins.applied, &life->origin) == 0) {
            return false;
        }
        known = true;
    }
    return known;
}

/* The first operation of a call on a bounded counter creates the counter if it does not exist. The second uses it, and
 * a third may spend what the second grants. */
static bool uses_rights(const struct gs_write_change *change) {
    return change->op_count >= 2 && change->ops[0].kind == GS_OP_CREATE;
}

static void sample_rights(const struct sim_world *world, const struct gs_core *core,
                          const struct gs_write_change *change, struct sim_item *item) {
    const struct gs_op *op = &change->ops[change->op_count - 1];
    const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    int64_t created = change->ops[0].initial - change->ops[0].bound;
    struct counter counter = {.self = gs_core_origin(core), .held = created, .above_bound = created > 0};
    if (op->kind == GS_OP_TRANSFER && !can_take_rights(world, core, op->target_name)) {
        item->causes |= CAUSE_TARGET;
    }
    if (cell != NULL && cell->aggregate == NULL) {
        item->cause_unknown = "the state was not in memory";
        return;
    }
    if (cell != NULL) {
        (void)gs_aggregate_visit_rights(cell->aggregate, read_counter, &counter);
    }
    struct gs_reader reader;
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    int64_t by = gs_read_int(&reader);
    if ((op->kind == GS_OP_TRANSFER && counter.held < by) || (op->kind == GS_OP_INCREMENT && counter.held < -by)) {
        item->causes |= CAUSE_LACKS_RIGHTS;
    }
    if (op->kind == GS_OP_UNSET && counter.above_bound) {
        item->causes |= CAUSE_HAS_RIGHTS;
    }
}

static void sample_change(const struct sim_world *world, const struct gs_core *core,
                          const struct gs_write_change *change, struct sim_item *item) {
    if (uses_rights(change)) {
        sample_rights(world, core, change, item);
    }
    for (uint32_t i = 0; i < change->op_count; i++) {
        const struct gs_op *op = &change->ops[i];
        if (sim_rules_constrain(core, op->path.names[0])) {
            item->causes |= CAUSE_RULE;
        }
    }
}

static bool is_writing(const struct sim_call *call, const struct sim_node *node) {
    return call->active && call->node == node->index && call->command->kind == GS_COMMAND_WRITE;
}

/* A node can carry out several queued calls in one step, so a cause that one of them makes may never be sampled. */
static bool has_rival(const struct sim_world *world, const struct sim_node *node, const struct sim_call *call) {
    const struct gs_write_change *own = call->command->request.write.writes[0].changes;
    for (uint32_t i = 0; i < world->call_count; i++) {
        const struct sim_call *other = &world->calls[i];
        if (other == call || !is_writing(other, node)) {
            continue;
        }
        const struct gs_write_change *change = other->command->request.write.writes[0].changes;
        if (gs_slice_is(change->aggregate_type, GS_SCHEMA_TYPE) ||
            (uses_rights(own) && uses_rights(change) &&
             gs_slice_compare(own->aggregate_id, change->aggregate_id) == 0)) {
            return true;
        }
    }
    return false;
}

void sim_refusals_sample(struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 0; i < world->call_count; i++) {
        struct sim_call *call = &world->calls[i];
        for (uint32_t j = 0; is_writing(call, node) && j < call->writes; j++) {
            const struct gs_write *write = &call->command->request.write.writes[j];
            for (uint32_t k = 0; k < write->change_count; k++) {
                sample_change(world, node->core, &write->changes[k], &call->items[j]);
            }
            if (has_rival(world, node, call)) {
                call->items[j].cause_unknown = "another open call at the node could make the cause";
            }
        }
    }
}

/* Returns 0 if no write of a simulated client may get this error. */
static uint32_t cause_of(int error, const struct gs_write_change *change) {
    switch (error) {
    case GS_ERULE:
        return CAUSE_RULE;
    case GS_EBOUND:
        return CAUSE_LACKS_RIGHTS;
    case GS_ERIGHTS:
        return CAUSE_HAS_RIGHTS;
    case GS_EINVAL:
        return uses_rights(change) && change->ops[1].kind == GS_OP_TRANSFER ? CAUSE_TARGET : 0;
    default:
        return 0;
    }
}

void sim_check_refusal(struct sim_world *world, const struct gs_command *command, uint32_t index) {
    const struct sim_call *call = command->owner;
    const struct sim_item *item = &call->items[index];
    const struct gs_write_result *result = &command->result.write.items[index];
    uint32_t cause = cause_of(result->error, command->request.write.writes[index].changes);
    bool due = (item->causes & cause) != 0;
    bool may_be_unseen = !due && (cause & (CAUSE_RULE | CAUSE_LACKS_RIGHTS | CAUSE_HAS_RIGHTS)) != 0;
    if (sim_judges(world, SIM_CHECK_REFUSAL, may_be_unseen ? item->cause_unknown : NULL) && !due) {
        sim_fail(world, "refusal: node %u refused item %u of call %u without cause: %s %s", call->node, index,
                 call->number, gs_error_name(result->error), result->problem.detail);
    }
}
