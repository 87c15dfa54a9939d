#include "node/core/write/transfer.h"

#include "node/core/closing/closing.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

#include <stdio.h>

/* The origin under which the region of this name writes now, or NULL. An incarnation without an applied event may never
 * get one, so it does not hide the present one. */
static const struct gs_origin_state *find_region(const struct gs_core *core, struct gs_slice name) {
    const struct gs_origin_state *latest = NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *state = core->origins.list[i];
        if (!gs_slice_is(name, state->region)) {
            continue;
        }
        if (gs_registry_is_present(core, state)) {
            return state;
        }
        latest = state->is_latest ? state : latest;
    }
    return latest;
}

/* NULL if the region may get the rights; else why not. */
static const char *why_not(const struct gs_core *core, const struct gs_origin_state *state) {
    /* A life whose first batch has only been heard of may be lost before anybody has it, and the rights with it. */
    if (state == NULL || gs_vector_seq(&core->origins.applied, &state->origin) == 0) {
        return "is not a region from which this region has received any event";
    }
    if (!gs_registry_is_present(core, state)) {
        return "is an earlier incarnation of its region: the rights could never be spent";
    }
    if (state->forked) {
        return "is a region that has signed two histories, so its events are no longer applied";
    }
    if (gs_closing_is_retired(core, &state->key)) {
        return "is a region that has been retired";
    }
    if (state->closed != 0) {
        return "is a region that is suspended";
    }
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &state->key);
    return trusted == NULL || trusted->revoked ? "is a region that is no longer trusted" : NULL;
}

static int refuse(struct gs_slice region, const char *reason, const char *field, struct gs_problem *problem) {
    int length = region.length < 64 ? (int)region.length : 64;
    return gs_problem_set(problem, GS_EINVAL, field, "\"%.*s\" %s", length, (const char *)region.bytes, reason);
}

int gs_transfer_admit(const struct gs_core *core, struct gs_slice region, const char *field,
                      struct gs_problem *problem) {
    const char *reason = why_not(core, find_region(core, region));
    return reason != NULL ? refuse(region, reason, field, problem) : 0;
}

static int resolve_target(const struct gs_core *core, struct gs_op *op, const char *prefix, uint32_t number,
                          struct gs_problem *problem) {
    const struct gs_origin_state *state = find_region(core, op->target_name);
    if (state == NULL && op->has_target) {
        state = gs_registry_find(core, &op->target);
    }
    const char *reason = why_not(core, state);
    if (state == NULL || reason != NULL) {
        char field[GS_PROBLEM_FIELD_MAX];
        snprintf(field, sizeof field, "%s/%u/to", prefix, (unsigned)number);
        return refuse(op->target_name, reason, field, problem);
    }
    op->target = state->origin;
    op->has_target = true;
    return 0;
}

int gs_transfers_resolve(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                         const struct gs_op **ret_ops, struct gs_problem *problem) {
    struct gs_op *copies = NULL;
    for (uint32_t i = 0; i < change->op_count; i++) {
        if (change->ops[i].kind != GS_OP_TRANSFER) {
            continue;
        }
        if (copies == NULL) {
            copies = gs_arena_copy(arena, change->ops, change->op_count * sizeof *copies);
        }
        int error = resolve_target(core, &copies[i], change->prefix != NULL ? change->prefix : "", i, problem);
        if (error != 0) {
            return error;
        }
    }
    *ret_ops = copies != NULL ? copies : change->ops;
    return 0;
}
