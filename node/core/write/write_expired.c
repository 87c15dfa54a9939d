#include "node/core/write/write_expired.h"

#include "node/base/assertion.h"
#include "node/core/closing/failover.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/expiry_acks.h"
#include "node/core/state/idempotency.h"
#include "node/core/timers/timers.h"
#include "node/core/write/writers.h"
#include "node/model/deletion.h"
#include "node/model/op_properties.h"

#include <globalstate/expiry.h>
#include <globalstate/rights.h>
#include <globalstate/timers.h>

enum { ACK_WAIT_MS = 1000 };

static struct gs_cell *find_cell(const struct gs_core *core, const struct gs_write_change *change) {
    return gs_cell_find(core, change->aggregate_type, change->aggregate_id);
}

static bool is_undeleted(const struct gs_cell *cell) {
    return cell != NULL && cell->expired && cell->expiry != 0 && gs_aggregate_exists(cell->aggregate);
}

bool gs_write_meets_expired(const struct gs_core *core, const struct gs_write *write, const struct gs_cell *cell) {
    return !write->internal && is_undeleted(cell) && !gs_timers_write_precedes_expiry(core, write, cell);
}

bool gs_write_comes_too_early(const struct gs_core *core, const struct gs_cell *cell,
                              const struct gs_event_change *change) {
    return ((cell != NULL && cell->expiry != 0) || gs_expiry_renews(&change->delta)) &&
           gs_home_step_of(core, change->aggregate_type) != GS_HOME_OWNED && gs_expiry_find_unaware(core) != NULL;
}

struct awaited {
    bool acks;
    bool others; /* timers, or the rights that a deletion has left */
};

/* 0, GS_EBUSY, GS_EINVAL, or a failure of the core. A home has every renewal, so it need not wait for its peers. */
static int advance_one(struct gs_core *core, const struct gs_write *write, struct gs_cell *cell,
                       struct awaited *awaited) {
    gs_expiry_check(core, cell);
    if (!is_undeleted(cell) || !gs_home_is_here(core, gs_cell_type(cell), gs_cell_id(cell))) {
        return 0;
    }
    const bool needs_acks = gs_expiry_needs_acks(core, gs_cell_type(cell));
    const bool is_announced = !gs_aggregate_is_visible(cell->aggregate);
    if (!is_announced && gs_home_step_of(core, gs_cell_type(cell)) != GS_HOME_OWNED && gs_expiry_awaits_peers(core)) {
        return GS_EBUSY;
    }
    if (gs_timers_write_precedes_expiry(core, write, cell)) {
        return 0;
    }
    if (!is_announced && gs_timers_delay_expiry(core, cell, false)) {
        awaited->others = true;
        return 0;
    }
    if (!gs_writer_may(core, GS_WRITER_EXPIRY)) {
        return 0;
    }
    struct gs_expiry expiry;
    const int error = !needs_acks ? 0 : is_announced ? gs_expiry_acks_refresh(core) : gs_expiry_announce(core, cell);
    if (error == 0 && (!needs_acks || (gs_expiry_find(cell, &expiry) && gs_expiry_is_owner(core, cell, &expiry) &&
                                       gs_expiry_is_acknowledged(core, cell)))) {
        return gs_expiry_delete(core, cell);
    }
    awaited->acks = awaited->acks || gs_expiry_awaits_peers(core) || gs_expiry_find_awaited(core, cell, true) != NULL ||
                    gs_expiry_find_awaited(core, cell, false) == NULL; /* the deletion is on its way */
    return error;
}

static int advance_all(struct gs_core *core, const struct gs_command *command, uint32_t first, uint32_t end,
                       struct awaited *awaited) {
    for (uint32_t i = first; i < end && gs_expiry_any(core); i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        uint32_t count = gs_idempotency_known(core, command, i) == NULL ? write->change_count : 0;
        for (uint32_t j = 0; j < count; j++) {
            const struct gs_write_change *change = &write->changes[j];
            struct gs_cell *cell = change->kind != GS_WRITE_ERASE ? find_cell(core, change) : NULL;
            const int error = cell != NULL && cell->aggregate != NULL ? advance_one(core, write, cell, awaited) : 0;
            if (error != 0 && error != GS_EINVAL) { /* gs_write_check_reuse rejects the write after GS_EINVAL */
                return error;
            }
            awaited->others = awaited->others || (cell != NULL && cell->expired && cell->expiry == 0);
        }
    }
    return 0;
}

/* The wait for the rights that a deletion leaves begins after it. */
static void extend_wait(const struct gs_core *core, struct gs_command *command) {
    uint64_t *until_mono_ms = &command->progress.write.until_mono_ms;
    *until_mono_ms =
        *until_mono_ms > core->mono_ms + command->wait_ms ? *until_mono_ms : core->mono_ms + command->wait_ms;
}

int gs_write_await_expiry(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end) {
    struct gs_write_progress *progress = &command->progress.write;
    struct awaited awaited = {0};
    int error = advance_all(core, command, first, end, &awaited);
    if (error == 0 && awaited.acks && progress->expiry_until_mono_ms == 0) { /* a batch waits only once */
        error = advance_all(core, command, end, command->request.write.count, &awaited);
        progress->expiry_until_mono_ms = error == 0 ? core->mono_ms + ACK_WAIT_MS : 0;
    }
    if (error == 0 && awaited.acks && core->mono_ms < progress->expiry_until_mono_ms) {
        extend_wait(core, command);
        return GS_EBUSY;
    }
    return error == 0 && awaited.others && core->mono_ms < progress->until_mono_ms ? GS_EBUSY : error;
}

void gs_write_after_expiry(const struct gs_core *core, const struct gs_aggregate *aggregate,
                           struct gs_aggregate **ret_state) {
    gs_deletion_predict(aggregate, &core->origins.self->origin, ret_state);
}

int gs_write_check_reuse(const struct gs_write *write, struct gs_write_result *result) {
    for (uint32_t i = 0; result->changes != NULL && i < write->change_count; i++) {
        if (result->changes[i].awaits_expiry) {
            result->awaits_removal = true;
            return gs_problem_set(&result->problem, GS_EOVERLOADED, "",
                                  "the aggregate has expired, and this region cannot delete it now");
        }
    }
    return 0;
}

/* The heir of a replaced incarnation discards its rights, unless the incarnation has no event. */
static bool has_discarder(const struct gs_core *core, const struct gs_rights_holder *share) {
    const struct gs_origin_state *holder = share->rights > 0 ? gs_registry_find(core, &share->origin) : NULL;
    const bool has_heir = gs_vector_seq(&core->origins.applied, &share->origin) > 0;
    return holder != NULL && (holder->is_latest || has_heir);
}

static int will_be_discarded(void *core, const struct gs_rights *rights) {
    bool will = rights->pool > 0;
    for (uint32_t i = 0; i < rights->count && !will; i++) {
        will = has_discarder(core, &rights->holders[i]);
    }
    return will;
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

struct search {
    struct gs_core *core;
    const struct gs_delta *delta;
};

static int is_revived(void *context, const struct gs_rights *rights) {
    const struct search *search = context;
    return rights->is_unset && will_be_discarded(search->core, rights) &&
           (search->delta == NULL || gs_delta_writes_at(search->delta, &rights->path));
}

int gs_write_check_counters(struct gs_core *core, const struct gs_write_change *change,
                            const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                            struct gs_write_result *result) {
    int found = 0;
    for (const struct gs_change *it = delta->changes; it < delta->changes + delta->count && found == 0; it++) {
        if (gs_op_has(it->kind, GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL)) {
            found = gs_aggregate_visit_rights_below(aggregate, &it->path, is_revived,
                                                    &(struct search){.core = core, .delta = delta});
        }
    }
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && i < change->op_count && found == 0; i++) {
        const struct gs_op *op = &change->ops[i]; /* the remaining rights make a `create` produce no change */
        if (op->kind == GS_OP_CREATE && op->type == GS_TYPE_BOUNDED_COUNTER) {
            found = gs_aggregate_visit_rights_below(aggregate, &op->path, is_revived, &(struct search){.core = core});
        }
    }
    result->awaits_removal = found > 0;
    return found <= 0 ? found
                      : gs_problem_set(&result->problem, GS_EBOUND, NULL,
                                       "a bounded counter was removed, and cannot be created again until all regions "
                                       "have discarded their rights of it");
}

static int keep_earliest(void *context, const struct gs_timer *timer) {
    struct gs_timer *earliest = context;
    *earliest = timer->at_ms < earliest->at_ms ? *timer : *earliest;
    return 0;
}

/* Names the timer that delays the deletion, if there is one. */
static void explain_timer(const struct gs_core *core, const struct gs_cell *cell, struct gs_problem *problem) {
    struct gs_timer timer = {.at_ms = UINT64_MAX};
    (void)gs_aggregate_visit_timers(cell->aggregate, keep_earliest, &timer);
    if (timer.at_ms <= gs_expiry_at(cell) && gs_timers_delay_expiry(core, cell, false)) {
        gs_problem_set(problem, GS_EOVERLOADED, "",
                       "the aggregate has expired, but its id cannot be reused until the action %.*s has run for its "
                       "timer %.*s; see GET /timers",
                       (int)timer.action.length, (const char *)timer.action.bytes, (int)timer.key.length,
                       (const char *)timer.key.bytes);
    }
}

/* Names what the change waits for. Returns false if that is unlikely to end soon. */
static bool explain_wait(const struct gs_core *core, const struct gs_command *command, const struct gs_cell *cell,
                         struct gs_problem *problem) {
    struct gs_expiry expiry;
    if (!is_undeleted(cell)) {
        gs_problem_set(problem, GS_EOVERLOADED, "",
                       "an aggregate with an expiry time cannot be written until region %s has acknowledged this "
                       "region's start",
                       gs_expiry_find_unaware(core));
        return true;
    }
    if (!gs_expiry_find(cell, &expiry) || !expiry.is_announced) {
        if (command->player.length == 0) { /* players cannot see timers */
            explain_timer(core, cell, problem);
        }
        return false;
    }
    const struct gs_origin_state *owner = gs_expiry_find_owner(core, &expiry.set.origin);
    const char *region = gs_expiry_find_awaited(core, cell, false);
    region = region != NULL ? region : gs_expiry_find_awaited(core, cell, true);
    gs_problem_set(problem, GS_EOVERLOADED, "",
                   "the aggregate has expired, but its id cannot be reused until region %s has confirmed the expiry",
                   region != NULL ? region : (owner != NULL ? owner : core->origins.self)->region);
    return true;
}

bool gs_write_awaits_removal(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end) {
    while (!command->result.write.items[first].awaits_removal) {
        first++;
        GS_ASSERT(first < end);
    }
    struct gs_write_result *rejected = &command->result.write.items[first];
    if (rejected->error == GS_EBOUND) { /* other regions must discard their rights */
        const bool waits = core->mono_ms < command->progress.write.until_mono_ms;
        rejected->is_unreachable = !waits;
        rejected->awaits_failover = !waits && command->wait_ms > 0 && gs_failover_is_expected(core);
        return waits;
    }
    const struct gs_write *write = &command->request.write.writes[first];
    for (uint32_t i = 0; rejected->error == GS_EOVERLOADED && i < write->change_count; i++) {
        if (rejected->changes[i].awaits_expiry) {
            extend_wait(core, command);
            return explain_wait(core, command, find_cell(core, &write->changes[i]), &rejected->problem) &&
                   core->mono_ms < command->progress.write.home_until_mono_ms;
        }
    }
    return false;
}

/* The first version that the writes from `first` on expect of the aggregate decides for all of them. */
static void skip_silent_versions(const struct gs_core *core, struct gs_command *command, uint32_t first,
                                 const struct gs_cell *cell) {
    uint64_t version = cell->version;
    uint64_t skipped = 0;
    for (uint32_t i = first; i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (const struct gs_write_change *it = write->changes; it < write->changes + write->change_count; it++) {
            struct gs_precondition *wanted = (struct gs_precondition *)&it->precondition;
            if (it->kind == GS_WRITE_BACK || gs_slice_compare(it->aggregate_id, gs_cell_id(cell)) != 0 ||
                find_cell(core, it) != cell) {
                continue; /* a rollback is planned again, because it must cancel the deletion too */
            }
            if (wanted->has_version && skipped == 0) {
                if (wanted->version >= version || version - wanted->version > cell->silent_versions) {
                    return;
                }
                skipped = version - wanted->version;
            }
            wanted->version += wanted->version <= UINT64_MAX - skipped ? skipped : 0;
            version++;
        }
    }
}

void gs_write_skip_silent_versions(const struct gs_core *core, struct gs_command *command, uint32_t first,
                                   uint32_t end) {
    const struct gs_write *writes = command->request.write.writes;
    for (const struct gs_write *write = writes + first; write < writes + end; write++) {
        for (const struct gs_write_change *it = write->changes; it < write->changes + write->change_count; it++) {
            const struct gs_cell *cell = it->precondition.has_version ? find_cell(core, it) : NULL;
            if (cell != NULL && cell->silent_versions > 0) {
                skip_silent_versions(core, command, first, cell);
            }
        }
    }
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
