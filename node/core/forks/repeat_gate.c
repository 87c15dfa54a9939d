/* Compares a lost write with the changes that its repetition would make to today's state.
 *
 * A change names the dots that it supersedes, which are its *claims*. A claim that the lost event lacks belongs to a
 * later write. The log does not record the conditions of a write, such as `require`. An event that is not a call is
 * therefore also held if what it takes away is no longer there. */
#include "node/core/forks/repeat.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/prepare.h"
#include "node/model/op_properties.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/once.h>

struct comparison {
    struct gs_core *core;
    struct gs_repeat *repeat;
    bool is_call;
    uint64_t seq;          /* of the repetition, whose changes can supersede each other */
    struct gs_vector seen; /* the lost write's author had applied at least these events */
};

static bool is_on(const struct gs_event_change *on, struct gs_slice type, struct gs_slice id) {
    return gs_slice_compare(on->aggregate_type, type) == 0 && gs_slice_compare(on->aggregate_id, id) == 0;
}

/* Records the first conflict. */
static void report(struct gs_repeat *repeat, const struct gs_event_change *on, const struct gs_path *path,
                   const char *before, const char *after) {
    struct gs_buffer field = {0};
    gs_path_write(path, &field);
    gs_buffer_byte(&field, '\0');
    if (repeat->conflict[0] == '\0') {
        struct gs_problem problem;
        gs_problem_set(&problem, GS_EPRECONDITION, NULL, "%s %.*s/%.*s%s%s", before, (int)on->aggregate_type.length,
                       (const char *)on->aggregate_type.bytes, (int)on->aggregate_id.length,
                       (const char *)on->aggregate_id.bytes, field.failed == 0 ? (const char *)field.bytes : "", after);
        memcpy(repeat->conflict, problem.detail, sizeof repeat->conflict);
    }
    gs_buffer_close(&field);
}

static int note_seen(void *context, const gs_origin *origin, gs_point at) {
    struct gs_vector *seen = context;
    return at.seq > gs_vector_seq(seen, origin)
               ? gs_vector_set(seen, &(struct gs_head){.origin = *origin, .seq = at.seq})
               : 0;
}

static int is_any(void *context, const gs_origin *origin, gs_point at) {
    (void)context, (void)origin, (void)at;
    return 1;
}

static int is_later(void *context, const gs_origin *origin, gs_point at) {
    const struct comparison *comparison = context;
    const struct gs_repeat *repeat = comparison->repeat;
    const bool is_own = at.seq == comparison->seq && gs_origin_equal(origin, &comparison->core->origins.self->origin);
    bool is = !is_own && (repeat->is_forked || at.seq > gs_vector_seq(&comparison->seen, origin));
    for (uint32_t i = 0; is && i < repeat->predecessor_count; i++) {
        is = at.seq != repeat->predecessors[i].seq || !gs_origin_equal(origin, &repeat->predecessors[i].origin);
    }
    return is;
}

/* True if the change replaces or removes a value for which `visit` is true. */
static bool replaces(const struct gs_change *change, gs_delta_visit_fn visit, void *context) {
    const bool may =
        gs_op_has(change->kind, GS_OPS_OVERWRITES | GS_OPS_REVOKES | GS_OPS_NAMES_ELEMENT | GS_OPS_SUPERSEDES);
    return may && change->kind != GS_OP_MAKE_MAP &&
           gs_delta_visit_claims(&(struct gs_delta){.count = 1, .changes = change}, visit, context) != 0;
}

static uint32_t count_replacing(const struct gs_delta *delta) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        count += replaces(&delta->changes[i], is_any, NULL);
    }
    return count;
}

/* A call that now writes another number has probably computed it from today's state. Other values, such as timers,
 * often differ only by the time or a random draw. */
static bool writes_number(const struct gs_change *change) {
    return change->value.length > 0 &&
           (gs_value_kind(change->value) == GS_KIND_INT || gs_value_kind(change->value) == GS_KIND_DOUBLE);
}

static bool has_same_change(const struct gs_delta *lost, const struct gs_change *change) {
    bool has = false;
    for (const struct gs_change *old = lost->changes; !has && old < lost->changes + lost->count; old++) {
        has = old->kind == change->kind && old->path.depth == change->path.depth &&
              gs_slice_compare(old->value, change->value) == 0;
        for (uint32_t i = 0; has && i < old->path.depth; i++) {
            has = gs_slice_compare(old->path.names[i], change->path.names[i]) == 0;
        }
    }
    return has;
}

static int find_overdraft(const struct comparison *comparison, const struct gs_event_change *now) {
    const struct gs_cell *cell = gs_cell_find(comparison->core, now->aggregate_type, now->aggregate_id);
    struct gs_preview *preview =
        gs_preview_new(cell != NULL ? cell->aggregate : comparison->core->cells.empty, &now->delta);
    int error = preview != NULL ? 0 : GS_ENOMEM;
    for (uint32_t i = 0; error == 0 && i < now->delta.count; i++) {
        const struct gs_change *change = &now->delta.changes[i];
        struct gs_buffer value = {0};
        struct gs_reader reader;
        const int type = change->by < 0 ? gs_preview_field(preview, &change->path, &value) : 0;
        error = type < 0 ? type : value.failed;
        gs_reader_init(&reader, value.bytes, value.length);
        if (type == GS_TYPE_COUNTER && gs_read_int(&reader) < 0) {
            report(comparison->repeat, now, &change->path, "it would make", " negative");
        }
        gs_buffer_close(&value);
    }
    gs_preview_free(preview);
    return error;
}

static void find_past_expiry(const struct comparison *comparison, const struct gs_event_change *now) {
    for (const struct gs_change *it = now->delta.changes; it < now->delta.changes + now->delta.count; it++) {
        if (it->path.depth == 1 && gs_slice_is(it->path.names[0], GS_EXPIRY_NAME) && it->value.length > 0 &&
            gs_value_kind(it->value) == GS_KIND_INT &&
            gs_cell_find(comparison->core, now->aggregate_type, now->aggregate_id) != NULL) {
            struct gs_reader reader;
            gs_reader_init(&reader, it->value.bytes, it->value.length);
            if (gs_read_int(&reader) <= (int64_t)comparison->core->now_ms) {
                report(comparison->repeat, now, &(struct gs_path){0}, "its expiry time has passed, so it would delete",
                       "");
            }
        }
    }
}

static int compare(struct comparison *comparison, const struct gs_event_change *lost,
                   const struct gs_event_change *now) {
    int error = gs_delta_visit_claims(&lost->delta, note_seen, &comparison->seen);
    for (uint32_t i = 0; error == 0 && comparison->repeat->conflict[0] == '\0' && i < now->delta.count; i++) {
        const struct gs_change *change = &now->delta.changes[i];
        if (replaces(change, is_later, comparison) &&
            (!comparison->is_call || !writes_number(change) || has_same_change(&lost->delta, change))) {
            report(comparison->repeat, now, &change->path, "it would overwrite a later change of", "");
        }
    }
    if (error != 0 || comparison->is_call) {
        return error;
    }
    if (count_replacing(&now->delta) < count_replacing(&lost->delta)) {
        report(comparison->repeat, now, &(struct gs_path){0}, "a value that it replaced or removed in", " is gone");
    }
    find_past_expiry(comparison, now);
    return find_overdraft(comparison, now);
}

static int compare_events(struct gs_core *core, const struct gs_command *command, const struct gs_event *now) {
    struct gs_repeat *repeat = command->request.write.repeat;
    struct comparison comparison = {
        .core = core, .repeat = repeat, .is_call = command->request.write.call != NULL, .seq = now->seq};
    const struct gs_event *lost = repeat->event;
    bool has_home = repeat->home == NULL;
    int error = gs_vector_set(&comparison.seen, &repeat->place.event);
    for (const struct gs_event_change *on = now->changes; error == 0 && on < now->changes + now->change_count; on++) {
        for (const struct gs_event_change *old = lost->changes; old < lost->changes + lost->change_count; old++) {
            if (is_on(old, on->aggregate_type, on->aggregate_id)) {
                has_home = has_home || old == repeat->home;
                error = compare(&comparison, old, on);
            }
        }
    }
    if (!has_home && now->change_count > 0) {
        report(repeat, repeat->home, &(struct gs_path){0}, "the call no longer changes",
               ", whose home would know a retry");
    }
    gs_vector_close(&comparison.seen);
    return error;
}

/* Returns true if the name of a change is used. Also reports an aggregate that the operations would bring back. */
static bool review_aggregates(const struct gs_core *core, struct gs_repeat *repeat) {
    bool is_used = false;
    for (uint32_t i = 0; i < repeat->event->change_count; i++) {
        const struct gs_event_change *on = &repeat->event->changes[i];
        const struct gs_cell *cell = gs_cell_find(core, on->aggregate_type, on->aggregate_id);
        const struct gs_slice name = gs_delta_name(&on->delta);
        const bool exists = cell != NULL && !cell->expired && gs_aggregate_exists(cell->aggregate);
        is_used = is_used || (cell != NULL && name.length > 0 && gs_aggregate_has_applied(cell->aggregate, name));
        if (!exists && (on->delta.previous != 0 || (cell != NULL && cell->version > 0))) {
            report(repeat, on, &(struct gs_path){0}, "the aggregate", " has been deleted or has expired");
        }
    }
    return is_used;
}

static int hold(struct gs_command *command, enum gs_repeat_hold reason) {
    struct gs_write_result *result = command->result.write.items;
    command->request.write.repeat->hold = reason;
    result->error = gs_problem_set(&result->problem, GS_EPRECONDITION, NULL, "the lost write was not repeated");
    return GS_GATE_DONE;
}

int gs_repeat_admit(struct gs_core *core, struct gs_command *command) {
    struct gs_repeat *repeat = command->request.write.repeat;
    GS_ASSERT(repeat != NULL && repeat->obstacle == NULL && command->request.write.count == 1);
    repeat->conflict[0] = '\0';
    if (review_aggregates(core, repeat) && command->request.write.call == NULL) {
        return hold(command, GS_REPEAT_NAME_USED);
    }
    struct gs_arena arena = {0};
    struct gs_write_trial trial = {0};
    int error = gs_write_try(core, command, 0, 1, &arena, &trial);
    error = error != 0 || trial.result.error != 0 ? error : compare_events(core, command, trial.events);
    const bool is_rejected = error == 0 && trial.result.error != 0 && !trial.result.awaits_removal;
    gs_arena_close(&arena);
    if (error != 0) {
        return gs_gate_reject(command, error);
    }
    if (is_rejected) {
        command->result.write.items[0] = trial.result;
        return GS_GATE_DONE;
    }
    if (!repeat->is_confirmed && (repeat->doubt != NULL || repeat->conflict[0] != '\0')) {
        return hold(command, GS_REPEAT_DOUBTFUL);
    }
    return repeat->is_preview ? hold(command, GS_REPEAT_PREVIEWED) : GS_GATE_PASS;
}
