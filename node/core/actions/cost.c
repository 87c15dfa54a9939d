#include "node/core/actions/cost.h"

#include "node/core/rules/rules.h"
#include "node/core/write/prepare.h"

#include <globalstate/fields.h>
#include <globalstate/packer.h>
#include <globalstate/workload.h>

enum {
    WRITE_STEPS_MAX = GS_SCRIPT_STEPS_MAX,
    CALL_STEPS_MAX = 120 * 1000,     /* of the function and its write together, which run in one step of the core */
    LARGE_STATE_BYTES = 1024 * 1024, /* of memory; an access to such a state usually unpacks a page, or misses caches */
    SEARCH_STEPS_MAX = GS_SCRIPT_STEPS_MAX / 2, /* a search is charged only after it has run */
    LOOKUP_STEPS = 16,
    LARGE_LOOKUP_STEPS = 64,
    LARGE_OP_STEPS = 150,
    VALIDATION_FACTOR = 3, /* for a type with field rules */
    CHANGE_STEPS = 150,
    FIELD_STEPS = 25,
    ELEMENT_STEPS = 16,
    REPLACED_STEPS = 35,
    SCANNED_STEPS = 12,
    GUARDED_BYTES_PER_STEP = 2,
    BYTES_PER_STEP = 5,
    ENTRY_STEPS = 2,
    COUNTED_PER_STEP = 4,
    ROOT_ENTRY_STEPS = 5, /* pricing counts the root's names */
    PAGE_STEPS = 30,
    MEMBER_STEPS = 15
};

static bool is_large(const struct gs_aggregate *state) {
    return state != NULL && gs_aggregate_unpacked_bytes(state) > LARGE_STATE_BYTES;
}

uint32_t gs_action_price_lookup(const struct gs_aggregate *state) {
    return is_large(state) ? LARGE_LOOKUP_STEPS : LOOKUP_STEPS;
}

/* An upper bound: a page counts the map's members if they have no cached count, and then finds its position. */
static uint64_t price_map_search(const struct gs_aggregate *state, const struct gs_path *path,
                                 const struct gs_entries_wanted *wanted) {
    const uint64_t items = gs_workload_of_map_scan(state, path);
    if (wanted->members != NULL) {
        return items / COUNTED_PER_STEP + (uint64_t)wanted->member_count * gs_action_price_lookup(state);
    }
    const bool may_scan_all = wanted->cursor.bytes != NULL || wanted->around != NULL || wanted->from > items;
    return may_scan_all ? items * ENTRY_STEPS : items / COUNTED_PER_STEP + wanted->from * ENTRY_STEPS;
}

int gs_action_charge_search(struct gs_action_run *run, const struct gs_aggregate *state, const struct gs_schema *schema,
                            struct gs_path path, const struct gs_entries_wanted *wanted, struct gs_problem *problem) {
    gs_schema_resolve_path(schema, state, run->arena, &path);
    const int type = path.depth > 0 ? gs_aggregate_field(state, &path, NULL) : GS_TYPE_MAP;
    uint64_t steps = PAGE_STEPS + (uint64_t)wanted->member_count * MEMBER_STEPS;
    if (path.depth == 0) {
        steps += (uint64_t)gs_aggregate_count_names(state, SEARCH_STEPS_MAX / ROOT_ENTRY_STEPS + 1) * ROOT_ENTRY_STEPS;
    } else if (type == GS_TYPE_MAP) {
        steps += price_map_search(state, &path, wanted);
    } else if (type == GS_TYPE_SET_RW) { /* it is scanned for each member (globalstate/entries.h) */
        steps += (uint64_t)gs_aggregate_count_entries(state, &path) * (ENTRY_STEPS + wanted->member_count);
    } else if (type == GS_TYPE_REGISTER || type == GS_TYPE_MVREGISTER) {
        steps += gs_workload_of_field(state, &path, SEARCH_STEPS_MAX / REPLACED_STEPS + 1) * REPLACED_STEPS;
    }
    if (steps > SEARCH_STEPS_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "path", "is too large to scan: read single members with ctx.read");
    }
    run->steps += steps;
    return 0;
}

/* Each member of an object becomes a field, with a change of its own. The elements of an array share one. */
static uint64_t price_value(struct gs_reader *reader, uint64_t steps) {
    const enum gs_kind kind = gs_peek_kind(reader);
    if (kind != GS_KIND_MAP && kind != GS_KIND_ARRAY) {
        (void)gs_skip_value(reader);
        return steps;
    }
    const bool is_map = kind == GS_KIND_MAP;
    const uint64_t each = is_map && steps == FIELD_STEPS ? FIELD_STEPS : ELEMENT_STEPS;
    for (uint32_t left = is_map ? gs_read_map(reader, UINT32_MAX) : gs_read_array(reader, UINT32_MAX);
         left > 0 && steps <= WRITE_STEPS_MAX; left--) {
        if (is_map) {
            (void)gs_skip_value(reader);
        }
        steps += price_value(reader, each);
    }
    return steps;
}

static uint64_t price_new_value(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 ? value.length / BYTES_PER_STEP + price_value(&reader, FIELD_STEPS) : FIELD_STEPS;
}

static uint64_t price_new_values(const struct gs_write_change *change) {
    uint64_t steps = change->document.length > 0 ? price_new_value(change->document) : 0;
    size_t bytes = 0;
    for (uint32_t i = 0; i < change->op_count && steps <= WRITE_STEPS_MAX; i++) {
        const struct gs_op *op = &change->ops[i];
        steps += price_new_value(op->value);
        if (op->kind == GS_OP_REQUIRE) { /* a guard may read what the earlier operations have written */
            steps += bytes / GUARDED_BYTES_PER_STEP;
        } else {
            bytes += op->value.length;
        }
    }
    return steps;
}

static uint64_t price_change(const struct gs_action_run *run, const struct gs_action_target *target) {
    const struct gs_rules *rules = gs_rules_find(run->core, target->key.aggregate_type);
    const uint64_t factor = rules != NULL && rules->schema.count > 0 ? VALIDATION_FACTOR : 1;
    const uint64_t op_steps = is_large(target->state) ? LARGE_OP_STEPS : 0;
    return factor * (CHANGE_STEPS + price_new_values(target->change)) + op_steps * target->change->op_count;
}

static void add_workload(const struct gs_action_run *run, const struct gs_action_target *target,
                         struct gs_workload *workload) {
    const bool deletes = target->change->kind == GS_WRITE_DELETE;
    const struct gs_op *ops = &gs_action_delete_op;
    if (!deletes) {
        gs_write_stored_ops(run->core, target->change, target->state, run->arena, &ops);
    }
    gs_workload_add_ops(workload, target->state, ops, deletes ? 1 : target->change->op_count,
                        (CALL_STEPS_MAX - run->function_steps) / SCANNED_STEPS);
}

int gs_action_charge_write(const struct gs_action_run *run, struct gs_problem *problem) {
    struct gs_workload workload = {0};
    uint64_t steps = run->call->write.detached.length / BYTES_PER_STEP;
    for (const struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        steps += target->change != NULL ? price_change(run, target) : 0;
        if (target->change != NULL && target->state != NULL) {
            add_workload(run, target, &workload);
        }
    }
    if (steps > WRITE_STEPS_MAX) {
        return gs_problem_set(problem, GS_ECHECK, "",
                              "the event would take more than %d steps to write: write fewer values in one call",
                              WRITE_STEPS_MAX);
    }
    steps += workload.replaced * REPLACED_STEPS + workload.scanned * SCANNED_STEPS;
    if (steps > WRITE_STEPS_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "",
                              "the call removes, replaces or scans too much state for an action: change a part in "
                              "each call, let the aggregate expire, or use PATCH or DELETE");
    }
    if (run->function_steps + steps > CALL_STEPS_MAX) {
        return gs_problem_set(problem, GS_ECHECK, "",
                              "the function took %u steps and its event would take %u, but the limit for both is %d",
                              (unsigned)run->function_steps, (unsigned)steps, CALL_STEPS_MAX);
    }
    run->call->steps += steps;
    return 0;
}
