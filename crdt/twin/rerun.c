/* Runs an event's changes and attempts again, as operations against its writer's replica of the twin. */
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/twin/impl.h"
#include "crdt/types/log_store.h"
#include "crdt/types/purge.h"
#include "crdt/types/release.h"

#include <globalstate/amounts.h>
#include <globalstate/attempts.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

/* Resolves `op` as gs_aggregate_prepare does. Returns false if it has no effect, or if the field rejects it. */
static bool resolve(struct gs_rerun *run, const struct gs_dot_map *root, const struct gs_op *op,
                    struct gs_change *ret_change) {
    const struct gs_kind_info *info = gs_kind_find((int)op->kind);
    const struct gs_type_ops *type = gs_type_find(info->type);
    const struct gs_field *field = gs_dot_map_field_at(root, &op->path, info->type);
    const union gs_store *store = field != NULL ? &field->store : NULL;
    *ret_change = (struct gs_change){.kind = op->kind, .path = op->path, .member = op->member, .value = op->value};
    if (info->traits & GS_KIND_SCORE) {
        ret_change->reached = op->reached;
    } else {
        ret_change->keep = op->keep;
    }
    int result = type->resolve(store, op, &run->entry->delta->origin, &run->twin->arena, ret_change);
    if (result == 0 && store != NULL && (info->traits & GS_KIND_BEST)) {
        result = type->resolve_runner_up(store, &run->twin->arena, ret_change);
    }
    return gs_twin_check(run->twin, result == GS_ENOMEM || result == GS_EOVERFLOW ? result : 0) && result > 0;
}

/* The id of a real log entry in the twin. Release 0.3 restored entries under new ids, with their clocks and values. */
static const gs_dot *find_entry(struct gs_rerun *run, const struct gs_path *path, const gs_dot *id) {
    const struct gs_field *real = gs_dot_map_field_at(run->real, path, GS_TYPE_LOG);
    const struct gs_field *twin = gs_dot_map_field_at(&run->state->root, path, GS_TYPE_LOG);
    uint32_t index = 0;
    const struct gs_log_entry *copy = real != NULL ? gs_log_store_find(real->store.own, id, &index) : NULL;
    if (copy == NULL || twin == NULL || !gs_context_contains(&run->twin->omitted, id)) {
        return id;
    }
    const struct gs_log_place first = {.clock = copy->place.clock};
    struct gs_log_cursor cursor = gs_log_cursor_at(twin->store.own, gs_log_store_before(twin->store.own, &first));
    for (const struct gs_log_entry *entry;
         (entry = gs_log_cursor_next(&cursor)) && entry->place.clock == first.clock;) {
        if (gs_slice_compare(gs_log_record_value(entry), gs_log_record_value(copy)) == 0 &&
            gs_log_store_find(real->store.own, &entry->place.dot, &index) == NULL) {
            return &entry->place.dot;
        }
    }
    return id;
}

static void rerun_log(struct gs_rerun *run, const struct gs_change *recorded) {
    const bool appends = recorded->kind == GS_OP_APPEND || recorded->kind == GS_OP_RESTORE;
    const bool has_ids = recorded->kind != GS_OP_DELETE_ENTRIES;
    const gs_dot *ids = has_ids ? recorded->ids : recorded->dots;
    const uint32_t count = has_ids ? recorded->id_count : recorded->dot_count;
    for (uint32_t i = 0; i < (appends || recorded->kind == GS_OP_UPDATE ? 1 : count); i++) {
        const struct gs_op op = {.kind = recorded->kind,
                                 .path = recorded->path,
                                 .value = recorded->value,
                                 .keep = recorded->keep,
                                 .placed = recorded->placed,
                                 .ids = appends ? ids : find_entry(run, &recorded->path, &ids[i]),
                                 .count = appends ? count : 1};
        struct gs_change change;
        if (resolve(run, &run->state->root, &op, &change)) {
            change.index = recorded->index;
            gs_rerun_emit(run, NULL, &change);
        }
    }
}

/* Runs a change of a type whose operations supersede what their writer sees. `kind` is its kind in the twin. */
static void rerun_value(struct gs_rerun *run, const struct gs_change *recorded, enum gs_op_kind kind, bool is_attempt) {
    struct gs_op op = {.kind = recorded->kind,
                       .path = recorded->path,
                       .value = recorded->value,
                       .member = recorded->member,
                       .reached = recorded->reached};
    struct gs_op_list number = {.arena = &run->twin->arena};
    if (kind == GS_OP_SCORE_BY &&
        gs_twin_check(run->twin, gs_op_list_push_integer(&number, kind, &op.path, recorded->by))) {
        op.value = number.ops->value;
    }
    struct gs_change full;
    struct gs_change change;
    resolve(run, run->real, &op, &full);
    op.kind = kind;
    if (kind == GS_OP_REMOVE_MEMBER && recorded->kind != kind && !gs_text_read(op.value, &op.member)) {
        return;
    }
    if (resolve(run, &run->state->root, &op, &change)) {
        run->depends |= is_attempt || gs_change_is_runner_up(recorded, run->entry->delta);
        change.index = is_attempt ? run->spare_index++ : recorded->index;
        gs_rerun_restrict(run, &change, &full, recorded);
        gs_rerun_emit(run, NULL, &change);
    }
}

static bool is_alive(const struct gs_field *field) {
    return field != NULL && gs_field_is_alive(field);
}

/* An operation that found no field acts on the twin's field, if that has such an operation. */
static enum gs_op_kind find_kind(const struct gs_rerun *run, const struct gs_change *change) {
    const struct gs_field *shown = gs_dot_map_shown_at(&run->state->root, &change->path);
    const bool creates =
        change->kind == GS_OP_CREATE || change->kind == GS_OP_GRANT || change->kind == GS_OP_GRANT_ONCE;
    if (shown == NULL || creates || is_alive(gs_dot_map_field_at(run->real, &change->path, shown->type)) ||
        gs_kind_find((int)change->kind)->form == NULL || change->kind == GS_OP_DELETE) {
        return change->kind;
    }
    const int kind = gs_kind_on_type((int)change->kind, shown->type);
    return kind >= 0 ? (enum gs_op_kind)kind : change->kind;
}

/* The twin may have only a field of another type, where the writer found none or its own. The write replaces it. */
static void remove_other_types(struct gs_rerun *run, const struct gs_change *change) {
    for (struct gs_path path = {1, change->path.names}; path.depth <= change->path.depth; path.depth++) {
        const int wanted = path.depth < change->path.depth ? GS_TYPE_MAP : gs_change_type(change);
        const struct gs_field *shown = gs_dot_map_shown_at(&run->state->root, &path);
        const bool lacks_own = is_alive(gs_dot_map_field_at(run->real, &path, wanted)) &&
                               !is_alive(gs_dot_map_field_at(&run->state->root, &path, wanted));
        if (shown != NULL && shown->type != wanted &&
            (lacks_own || !is_alive(gs_dot_map_field_at(run->real, &path, shown->type)))) {
            gs_twin_doubt(run->twin, &path, "type_changed");
            gs_rerun_remove(run, &path, shown->type, NULL);
        }
    }
}

/* The object that created a map is complete, so it replaces the twin's map. A document preserves the timers. */
static void rerun_make_map(struct gs_rerun *run, const struct gs_change *change) {
    const uint32_t step_count = run->entry->step_count;
    if (change->path.depth > 0 && !is_alive(gs_dot_map_field_at(run->real, &change->path, GS_TYPE_MAP))) {
        gs_rerun_remove(run, &change->path, GS_TYPE_MAP, NULL);
    } else if (change->path.depth == 0 && !gs_root_is_alive(run->real)) {
        const struct gs_dot_map *root = &run->state->root;
        run->was_created = false;
        for (const struct gs_field *next = gs_root_next_shown(root, NULL); next != NULL;) {
            const struct gs_slice name = gs_field_name(next);
            struct gs_path path;
            next = gs_root_next_shown(root, next);
            if (gs_twin_check(run->twin, gs_path_copy(&(struct gs_path){1, &name}, &run->twin->arena, &path))) {
                gs_rerun_remove(run, &path, 0, NULL);
            }
        }
    }
    if (run->entry->step_count > step_count) {
        gs_twin_doubt(run->twin, &change->path, "created_again");
    }
    gs_rerun_emit(run, NULL, change);
}

bool gs_rerun_creates_field(const struct gs_rerun *run, const struct gs_change *change) {
    return !(gs_kind_find((int)change->kind)->traits & (GS_KIND_TAKES | GS_KIND_OWN)) && change->kind != GS_OP_UNSET &&
           change->kind != GS_OP_TRANSFER && change->kind != GS_OP_STRIKE && !run->event->is_cleanup;
}

static void rerun_change(struct gs_rerun *run, const struct gs_change *recorded, bool is_attempt) {
    struct gs_change change = *recorded;
    if (change.kind == GS_OP_UNSET) {
        gs_rerun_remove(run, &change.path, 0, recorded);
        return;
    }
    const bool is_field = change.path.depth > 0 && !gs_expiry_is_at(&change.path);
    change.kind = is_field ? find_kind(run, recorded) : change.kind;
    gs_rerun_review_write(run, &change);
    if (is_field && gs_rerun_creates_field(run, &change)) {
        remove_other_types(run, &change);
    }
    const int type = gs_type_of_kind((int)change.kind);
    if (type == GS_TYPE_MAP) {
        rerun_make_map(run, &change);
    } else if (type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER) {
        gs_rerun_amount(run, change, gs_change_type(recorded));
    } else if (type == GS_TYPE_LIST) {
        gs_rerun_list(run, &change);
    } else if (type == GS_TYPE_LOG) {
        rerun_log(run, &change);
    } else if (change.kind == GS_OP_CREATE || change.kind == GS_OP_RESET) {
        gs_rerun_emit(run, NULL, &change);
    } else if (change.kind != GS_OP_STRIKE) {
        rerun_value(run, recorded, change.kind, is_attempt);
    }
}

/* Uses the name of a named change. Returns false if it is used in the twin already. */
static bool use_name(struct gs_rerun *run, struct gs_change marker) {
    const struct gs_once *markers = gs_names_find(&run->state->root, marker.path.names[0], false).markers;
    const struct gs_once_name name = gs_once_name_read(marker.member);
    if (gs_change_name_is_used(markers, &name)) {
        return false;
    }
    gs_twin_check(run->twin, gs_change_name_use(markers, &name, &run->twin->arena, &marker.once));
    gs_rerun_emit(run, NULL, &marker);
    return true;
}

static bool may_differ(const struct gs_rerun *run, const struct gs_change *change) {
    return change->path.depth == 0 || gs_twin_is_touched(run->twin, change->path.names[0]);
}

/* True if the change begins the cleanup of a bounded counter that is not removed in the twin. */
static bool cleans_live_counter(const struct gs_rerun *run, const struct gs_change *change) {
    if (!run->event->is_cleanup || change->kind != GS_OP_INCREMENT_BC) {
        return false;
    }
    const struct gs_field *real = gs_dot_map_field_at(run->real, &change->path, GS_TYPE_BOUNDED_COUNTER);
    const struct gs_field *twin = gs_dot_map_field_at(&run->state->root, &change->path, GS_TYPE_BOUNDED_COUNTER);
    return real != NULL && real->presence == NULL && twin != NULL && twin->presence != NULL;
}

/* True if the change only creates an empty bounded counter for the grant after it, which can create it too. */
static bool prepares_grant(const struct gs_delta *delta, uint32_t number) {
    const struct gs_change *change = &delta->changes[number];
    return change->kind == GS_OP_GRANT && change->by == 0 && number + 1 < delta->count &&
           change[1].kind == GS_OP_GRANT_ONCE && gs_path_compare(&change->path, &change[1].path) == 0;
}

/* Runs the attempts from number `*next` on that precede `change`, or all for NULL. A runner-up is also a change. */
static void rerun_attempts(struct gs_rerun *run, uint32_t *next, const struct gs_change *change) {
    const struct gs_delta *delta = run->entry->delta;
    uint32_t end = *next;
    while (end < delta->attempt_count && (change == NULL || delta->attempts[end].index <= change->index)) {
        end++;
    }
    for (uint32_t i = *next; i + (change != NULL && gs_change_is_runner_up(change, delta)) < end; i++) {
        const struct gs_change *attempt = &delta->attempts[i];
        if (!gs_change_is_purge(attempt) && !gs_attempt_is_amount(attempt) && may_differ(run, attempt)) {
            rerun_change(run, attempt, true);
        }
    }
    *next = end;
}

void gs_rerun_event(struct gs_rerun *run, struct gs_aggregate *real) {
    const struct gs_delta *delta = run->entry->delta;
    const bool is_named = gs_delta_name(delta).length > 0;
    const bool is_repeated = is_named && !use_name(run, delta->changes[0]);
    const bool exists = gs_root_is_alive(&run->state->root);
    const bool really_exists = gs_root_is_alive(run->real);
    uint32_t attempt = is_repeated ? delta->attempt_count : 0;
    bool is_dropped = false;
    run->was_created = exists && !really_exists;
    if (!exists && gs_twin_is_touched(run->twin, gs_expiry_path.names[0])) { /* the timers of an earlier life */
        const bool is_retained = !gs_root_has_plain_expiry(&run->state->root) && !gs_root_timers(&run->state->root);
        gs_rerun_remove(run, &gs_expiry_path, 0, NULL);
        run->depends &= !is_retained;
    }
    for (uint32_t i = is_named; i < delta->count && run->twin->error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        const bool is_expiry = change->path.depth == 1 && gs_expiry_is_at(&change->path);
        rerun_attempts(run, &attempt, change);
        if (change->kind == GS_OP_INSERT) {
            gs_twin_apply(run->twin, real, delta, &delta->origin, change);
        }
        is_dropped = cleans_live_counter(run, change) || (is_dropped && change->kind == GS_OP_UNSET);
        if (is_repeated || is_dropped || (is_expiry && exists && !really_exists)) {
            gs_twin_touch(run->twin, change);
        } else if (is_expiry || !may_differ(run, change) || gs_change_is_marker(change)) {
            gs_rerun_review_write(run, change);
            gs_rerun_emit(run, NULL, change);
        } else if (!prepares_grant(delta, i)) {
            rerun_change(run, change, false);
        }
        if (change->kind != GS_OP_INSERT) {
            gs_twin_apply(run->twin, real, delta, &delta->origin, change);
        }
    }
    rerun_attempts(run, &attempt, NULL);
    if (!exists && really_exists && gs_root_is_alive(&run->state->root)) {
        gs_rerun_give_fields(run);
    }
    run->depends |= is_repeated;
}

/* Later increments need the counter. If the twin lacks the register, no number was there to convert. */
static void keep_conversion(struct gs_rerun *run, const struct gs_change *change) {
    if (is_alive(gs_dot_map_field_at(&run->state->root, &change->path, GS_TYPE_REGISTER))) {
        gs_rerun_remove(run, &change->path, GS_TYPE_REGISTER, NULL);
        gs_rerun_emit(run, NULL, change);
    }
}

void gs_rerun_omitted(struct gs_rerun *run, struct gs_aggregate *real) {
    const struct gs_delta *delta = run->entry->delta;
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count; change++) {
        if (gs_change_is_conversion(change)) {
            keep_conversion(run, change);
        } else if (run->event->keeps_timers && gs_path_is_timer(&change->path)) {
            rerun_change(run, change, false);
        } else if (run->event->keeps_timers && change->kind == GS_OP_UNSET && change->path.depth == 0) {
            gs_rerun_remove(run, &gs_expiry_path, GS_TYPE_MAP, NULL);
        }
        gs_twin_apply(run->twin, real, delta, &delta->origin, change);
    }
}
