#include "node/core/write/write_expired.h"

#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/idempotency.h"
#include "node/core/timers/timers.h"
#include "node/core/write/writers.h"

#include <globalstate/expiry.h>
#include <globalstate/rights.h>

/* 0, GS_EBUSY, or a failure of the core. A home has every postponement, so it need not wait for its peers. */
static int delete_one(struct gs_core *core, const struct gs_write *write, struct gs_cell *cell, bool *waits) {
    int error = gs_expiry_check(core, cell);
    if (error != 0 || cell == NULL || !cell->expired || cell->expiry == 0 || !gs_aggregate_exists(cell->aggregate) ||
        !gs_home_is_here(core, gs_cell_type(cell), gs_cell_id(cell))) {
        return error;
    }
    if (gs_home_step_of(core, gs_cell_type(cell)) != GS_HOME_OWNED && gs_expiry_awaits_peers(core)) {
        return GS_EBUSY;
    }
    if (gs_timers_write_precedes_expiry(core, write, cell)) {
        return 0;
    }
    if (gs_timers_delay_expiry(core, cell, false)) {
        *waits = true;
        return 0;
    }
    error = gs_writer_may(core, GS_WRITER_EXPIRY) ? gs_expiry_delete(core, cell, NULL) : 0;
    return error == GS_EINVAL ? 0 : error; /* gs_write_after_expiry rejects the write */
}

int gs_write_delete_expired(struct gs_core *core, const struct gs_command *command, uint32_t first, uint32_t end) {
    bool waits = false; /* for timers, or for the rights that a deletion has left */
    for (uint32_t i = first; i < end && gs_expiry_any(core); i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        uint32_t count = gs_idempotency_known(core, command, i) == NULL ? write->change_count : 0;
        for (uint32_t j = 0; j < count; j++) {
            struct gs_cell *cell = gs_cell_find(core, write->changes[j].aggregate_type, write->changes[j].aggregate_id);
            int error = delete_one(core, write, cell, &waits);
            if (error != 0) {
                return error;
            }
            waits = waits || (cell != NULL && cell->expired && cell->expiry == 0);
        }
    }
    return waits && core->mono_ms < command->progress.write.until_mono_ms ? GS_EBUSY : 0;
}

struct spending {
    const gs_origin *self;
    struct gs_aggregate *state;
};

/* Applies what `holder` will write: it spends `amount`, drawing from the pool what it lacks. 0 or GS_ENOMEM. */
static int spend_as(struct gs_aggregate *state, const gs_origin *holder, const struct gs_path *path, int64_t amount) {
    struct gs_arena arena = {0};
    struct gs_buffer number = {0};
    struct gs_delta delta;
    gs_write_int(&number, -amount);
    const struct gs_op ops[] = {
        {.kind = GS_OP_INCREMENT, .path = *path, .value = gs_slice_make(number.bytes, number.length)},
        {.kind = GS_OP_UNSET, .path = *path, .type = GS_TYPE_BOUNDED_COUNTER, .leaves_rights = true}};
    const struct gs_stamp stamp = {
        .origin = *holder, .seq = gs_context_seq(gs_aggregate_context(state), holder) + 1, .draws = true};
    int error = number.failed != 0 ? GS_ENOMEM : gs_aggregate_prepare(state, ops, 2, &stamp, "", &arena, &delta, NULL);
    error = error != 0 ? error : gs_aggregate_apply(state, &delta);
    gs_buffer_close(&number);
    gs_arena_close(&arena);
    return error == GS_ENOMEM ? error : 0; /* unspendable rights remain, as they will in the real state */
}

static int spend_others(void *context, const struct gs_rights *rights) {
    static const gs_origin keeper; /* stands for the region that will draw the pool */
    const struct spending *spending = context;
    int error = rights->pool > 0 ? spend_as(spending->state, &keeper, &rights->path, rights->pool) : 0;
    for (uint32_t i = 0; i < rights->count && error == 0; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        if (holder->rights > 0 && !gs_origin_equal(&holder->origin, spending->self)) {
            error = spend_as(spending->state, &holder->origin, &rights->path, holder->rights);
        }
    }
    return error;
}

int gs_write_after_expiry(const struct gs_core *core, const struct gs_aggregate *aggregate,
                          struct gs_aggregate **ret_state, struct gs_problem *problem) {
    if (!gs_aggregate_has_only_rights(aggregate)) {
        return gs_problem_set(problem, GS_EOVERLOADED, "",
                              "the aggregate has expired, and this region cannot delete it now");
    }
    struct spending spending = {.self = &core->origins.self->origin, .state = gs_aggregate_clone(aggregate, NULL)};
    if (spending.state == NULL || gs_aggregate_visit_rights(aggregate, spend_others, &spending) != 0) {
        gs_aggregate_free(spending.state);
        return GS_ENOMEM;
    }
    *ret_state = spending.state;
    return 0;
}

/* The heir of a replaced incarnation discards its rights, unless closings are off or the incarnation has no event. */
static int will_be_discarded(void *context, const struct gs_rights *rights) {
    const struct gs_core *core = context;
    for (uint32_t i = 0; i < rights->count; i++) {
        const struct gs_origin_state *holder = gs_registry_find(core, &rights->holders[i].origin);
        if (rights->holders[i].rights > 0 && holder != NULL &&
            (holder->is_latest ||
             (core->config.close_after_ms > 0 && gs_vector_seq(&core->origins.applied, &holder->origin) > 0))) {
            return 1;
        }
    }
    return rights->pool > 0;
}

int gs_write_check_recreation(struct gs_core *core, const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                              struct gs_problem *problem) {
    const int waits = gs_aggregate_visit_rights(aggregate, will_be_discarded, core);
    if (waits <= 0) {
        return waits;
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        if (delta->changes[i].kind != GS_OP_UNSET) {
            return gs_problem_set(problem, GS_EBOUND, NULL,
                                  "the aggregate has expired, and cannot be created again until all regions have "
                                  "discarded their rights of its bounded counters");
        }
    }
    return 0;
}

int gs_write_check_base(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_write_target *target, struct gs_write_result *result) {
    struct gs_expiry expiry;
    if (change->kind != GS_WRITE_PUT || change->base == NULL || gs_aggregate_exists(target->aggregate) ||
        !gs_aggregate_expiry(change->base, &expiry) || expiry.is_left || !gs_expiry_has_passed(core, expiry.at_ms)) {
        return 0;
    }
    result->has_current_version = true;
    result->current_version = target->version;
    return gs_problem_set(&result->problem, GS_EVERSIONCONFLICT, "Base-Version",
                          "the aggregate has expired since it was read");
}
