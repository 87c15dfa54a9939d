#include "node/history/index_check.h"
#include "node/history/locate.h"
#include "node/history/rollback/restoration.h"
#include "node/history/rollback/rollback_expiry.h"
#include "node/model/op_properties.h"
#include "node/store/erased.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/seasons.h>
#include <globalstate/timers.h>
#include <globalstate/traits.h>

#include <inttypes.h>

enum { PAGE = 128 };

void gs_rollback_plan_close(struct gs_rollback_plan *plan) {
    gs_aggregate_free(plan->before);
    gs_aggregate_free(plan->target);
    gs_arena_close(&plan->arena);
    *plan = (struct gs_rollback_plan){0};
}

static bool is_same(const struct gs_kept_season *a, const struct gs_kept_season *b) {
    bool same = a->number == b->number && a->is_reset == b->is_reset && a->path.depth == b->path.depth;
    for (uint32_t i = 0; same && i < a->path.depth; i++) {
        same = gs_slice_compare(a->path.names[i], b->path.names[i]) == 0;
    }
    return same;
}

static void note_season(struct gs_rollback_plan *plan, const struct gs_change *change) {
    struct gs_kept_season season = {
        .path = change->path, .number = change->season, .is_reset = change->kind == GS_OP_RESET};
    if (season.is_reset) {
        struct gs_reader reader;
        gs_reader_init(&reader, change->value.bytes, change->value.length);
        season.number = gs_read_u32(&reader, UINT32_MAX);
    } else if (!gs_op_names_member((int)change->kind) ||
               !gs_season_is_over(&(struct gs_season){.path = season.path, .number = season.number}, plan->before)) {
        return;
    }
    for (uint32_t i = 0; i < plan->season_count; i++) {
        if (is_same(&plan->seasons[i], &season)) {
            return;
        }
    }
    gs_path_copy(&change->path, &plan->arena, &season.path);
    plan->seasons[plan->season_count++] = season;
}

/* Reports the ended seasons and season numbers that a rollback leaves of a canceled event. */
static void note_kept(struct gs_rollback_plan *plan, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count && plan->season_count < GS_ROLLBACK_SEASONS_MAX; i++) {
        note_season(plan, &delta->changes[i]);
    }
}

/* A rollback to a version leaves the expiry time of an existing aggregate by definition. */
static bool loses_expiry(const struct gs_rollback_plan *plan) {
    return (plan->picks || !gs_aggregate_exists(plan->before)) && gs_aggregate_exists(plan->target) &&
           gs_rollback_expiry_ms(plan->target) != gs_rollback_expiry_ms(plan->before);
}

/* Of the values of the expiry register, only a time can be overwritten. */
static int is_named(void *window, const gs_origin *origin, gs_point at) {
    const struct gs_window_event *event = gs_window_find(window, &(struct gs_rollback_event){*origin, at.seq});
    if (event == NULL || !event->is_named) {
        return 0;
    }
    const struct gs_change *change = gs_delta_find_change(&event->delta, at);
    return change == NULL || change->path.depth != 1 || !gs_slice_is(change->path.names[0], GS_EXPIRY_NAME) ||
           gs_value_kind(change->value) == GS_KIND_INT;
}

/* True if the event overwrote, removed or was placed next to a change of a named event. Renewing presence and trimming
 * a log do not count. */
static bool builds_on_named(struct gs_window *window, const struct gs_delta *delta) {
    bool builds = false;
    for (uint32_t i = 0; i < delta->count && !builds; i++) {
        const struct gs_delta one = {
            .origin = delta->origin, .seq = delta->seq, .count = 1, .changes = &delta->changes[i]};
        builds = !gs_op_has(one.changes->kind, GS_OPS_INDEPENDENT) && !gs_change_marks_deletion(one.changes) &&
                 gs_delta_visit_claims(&one, is_named, window) != 0;
    }
    return builds;
}

/* Fills in the plan's lists of events. Later twins need the silent deletions of a version that had expired. */
static int list_events(struct gs_window *window, const struct gs_rollback_goal *goal, const bool *depends,
                       bool stays_expired, struct gs_rollback_plan *plan) {
    const size_t most = window->count < GS_ROLLBACK_NAMED_MAX ? window->count + 1 : GS_ROLLBACK_NAMED_MAX;
    plan->cancelled = gs_arena_alloc(&plan->arena, most * sizeof *plan->cancelled);
    plan->dependents = gs_arena_alloc(&plan->arena, most * sizeof *plan->dependents);
    plan->confirmed = gs_arena_alloc(&plan->arena, ((size_t)window->count + 1) * sizeof *plan->confirmed);
    int error = 0;
    for (uint32_t i = window->count; error == 0 && i-- > 0;) {
        const struct gs_window_event *event = &window->events[i];
        const bool is_new = event->is_named && !event->is_canceled && !goal->only_repairs &&
                            !(stays_expired && !plan->picks && gs_window_is_silent(event));
        if (is_new && plan->count == GS_ROLLBACK_NAMED_MAX) {
            error = gs_problem_set(window->problem, GS_ETOOBIG, "/toVersion",
                                   "is more than %d events back: roll back in several steps", GS_ROLLBACK_NAMED_MAX);
        } else if (is_new) {
            plan->cancelled[plan->count++] = event->shown;
        } else if (event->is_named && plan->picks) {
            plan->confirmed[plan->confirmed_count++] =
                (struct gs_rollback_event){event->delta.origin, event->delta.seq};
        } else if (!event->is_omitted && plan->count > 0 && plan->dependent_count < most &&
                   (depends[i] || builds_on_named(window, &event->delta))) {
            plan->dependents[plan->dependent_count++] = event->shown;
        }
        if (error == 0 && (is_new || !plan->picks)) {
            note_kept(plan, &event->delta);
        }
    }
    return error;
}

/* A timer has no path in the API, so its place is the aggregate. */
static int add_uncertain(void *context, const struct gs_uncertainty *place) {
    struct gs_rollback_plan *plan = context;
    struct gs_uncertainty copy = {.reason = place->reason};
    if (!gs_path_is_timer(&place->path)) {
        gs_path_copy(&place->path, &plan->arena, &copy.path);
    }
    gs_arena_grow(&plan->arena, &plan->uncertain, plan->uncertain_count, &plan->uncertain_capacity, 4, sizeof copy);
    plan->uncertain[plan->uncertain_count++] = copy;
    return 0;
}

static void list_uncertain(const struct gs_twin *twin, struct gs_rollback_plan *plan) {
    uint32_t count = 0;
    const struct gs_uncertainty *doubts = gs_twin_doubts(twin, &count);
    for (uint32_t i = 0; i < count; i++) {
        add_uncertain(plan, &doubts[i]);
    }
}

/* Drops the operations if they only rename the increments that make up a counter's value. Concurrent repairs need not
 * agree on these, and would repair each other without end. */
static void drop_needless_ops(struct gs_rollback_plan *plan) {
    struct gs_buffer now = {0};
    struct gs_buffer wanted = {0};
    bool is_needless = true;
    for (uint32_t i = 0; is_needless && i < plan->op_count; i++) {
        const struct gs_op *op = &plan->ops[i];
        now.length = wanted.length = 0;
        is_needless =
            op->kind == GS_OP_INCREMENT_ONCE && !gs_op_is_marker(op) &&
            gs_aggregate_field(plan->before, &op->path, &now) == GS_TYPE_COUNTER &&
            gs_aggregate_field(plan->target, &op->path, &wanted) == GS_TYPE_COUNTER &&
            gs_slice_compare(gs_slice_make(now.bytes, now.length), gs_slice_make(wanted.bytes, wanted.length)) == 0;
    }
    plan->op_count = is_needless ? 0 : plan->op_count;
    gs_buffer_close(&now);
    gs_buffer_close(&wanted);
}

struct pruning {
    struct gs_erased *erased;
    struct gs_rollback_plan *plan;
    struct gs_op removal;
};

/* Returns 1 if it has set `removal`. */
static int find_erased_timer(void *context, const struct gs_timer *timer) {
    struct pruning *pruning = context;
    struct gs_buffer detached = {0}; /* that of the event which set the timer */
    gs_write_map(&detached, 1);
    gs_write_str(&detached, "metadata", sizeof "metadata" - 1);
    gs_write_map(&detached, 1);
    gs_write_str(&detached, "player", sizeof "player" - 1);
    gs_write_str(&detached, timer->player.bytes, timer->player.length);
    const bool is_erased = pruning->erased->hides_data(pruning->erased, gs_slice_make(detached.bytes, detached.length),
                                                       gs_aggregate_timer_clock(pruning->plan->target, timer->key));
    gs_buffer_close(&detached);
    if (!is_erased) {
        return 0;
    }
    gs_timer_make_unset(timer->key, &pruning->plan->arena, &pruning->removal);
    return 1;
}

/* A restored timer would count as set after the erasure of its player, so the target must not have it. */
static int drop_erased_timers(struct gs_erased *erased, struct gs_rollback_plan *plan) {
    struct pruning pruning = {.erased = erased, .plan = plan};
    struct gs_stamp stamp = {0};
    int error = 0;
    while (error == 0 && erased != NULL &&
           (error = gs_aggregate_visit_timers(plan->target, find_erased_timer, &pruning)) == 1) {
        struct gs_delta delta;
        stamp.seq = gs_context_seq(gs_aggregate_context(plan->target), &stamp.origin) + 1;
        error = gs_aggregate_prepare(plan->target, &pruning.removal, 1, &stamp, "", &plan->arena, &delta, NULL);
        if (error == 0) {
            gs_aggregate_apply(plan->target, &delta);
        }
    }
    return error;
}

static int plan_window(struct gs_window *window, const struct gs_rollback_goal *goal, struct gs_rollback_plan *plan) {
    struct gs_arena *arena = &plan->arena;
    struct gs_twin *twin = NULL;
    bool *depends = gs_arena_alloc(arena, (size_t)window->count + 1);
    struct gs_expiry_effect expiry = {0};
    int error = gs_window_resolve_expiry(window, goal, &expiry);
    plan->is_hidden = expiry.is_hidden;
    plan->before = window->now;
    window->now = NULL;
    for (uint32_t i = 0; goal->finds_places && i < window->count; i++) {
        window->events[i].is_watched = window->events[i].is_named;
    }
    error = error != 0 ? error : gs_window_build_twin(window, goal, &twin, depends);
    error = error != 0 ? error : list_events(window, goal, depends, expiry.stays_expired, plan);
    if (error == 0 && goal->finds_places) {
        error = gs_twin_visit_places(twin, expiry.stays_expired ? plan->before : NULL, add_uncertain, plan);
    }
    if (error == 0 && expiry.is_hidden && expiry.stays_expired) {
        plan->target = gs_aggregate_clone(plan->before, NULL);
    } else if (error == 0) {
        error = gs_twin_finish(twin, plan->before, arena, &plan->ops, &plan->op_count, &plan->target, window->problem);
    }
    error = error != 0 ? error : drop_erased_timers(window->past->reader->erased, plan);
    if (error == 0 && !goal->keeps_timers) {
        error = gs_aggregate_inverse_timers(plan->before, plan->target, arena, &plan->ops, &plan->op_count);
    }
    if (error == 0 && goal->releases_names && (!plan->is_hidden || plan->op_count > 0)) {
        gs_aggregate_inverse_names(plan->before, plan->target, arena, &plan->ops, &plan->op_count);
    }
    if (error == 0 && goal->only_repairs) {
        drop_needless_ops(plan);
    }
    if (error == 0 && goal->alive_at_ms != 0) {
        gs_restoration_add_expiry(goal->alive_at_ms, plan);
    } else if (error == 0 && loses_expiry(plan)) {
        gs_twin_doubt(twin, &(struct gs_path){0}, "expiry_kept");
    }
    if (error == 0) {
        list_uncertain(twin, plan);
    }
    plan->lacks_history = window->lacks_history;
    gs_twin_free(twin);
    return error;
}

static bool has_bounded_counter(const struct gs_cleared *nodes, uint32_t count) {
    bool any = false;
    for (uint32_t i = 0; i < count && !any; i++) {
        any = nodes[i].type == GS_TYPE_BOUNDED_COUNTER || has_bounded_counter(nodes[i].children, nodes[i].child_count);
    }
    return any;
}

/* Other regions discard their rights when they apply such a removal, unless a later write has renewed the counter. */
static bool removes_bounded_counter(const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->count && !any; i++) {
        any = has_bounded_counter(delta->changes[i].cleared, delta->changes[i].cleared_count);
    }
    return any;
}

/* The version at which the rollback and all events that can make its result wrong had arrived, or 0 if there is no such
 * event. Sets `*ret_is_repaired` if a repair has followed. */
static uint64_t find_merge(const struct gs_window *window, const struct gs_window_event *rollback,
                           bool *ret_is_repaired) {
    for (const struct gs_window_event *event = window->events; event < window->events + window->count; event++) {
        if (!gs_window_has_seen(event, rollback) && !gs_window_has_seen(rollback, event)) {
            return (event < rollback ? event : rollback)->shown.version;
        }
        *ret_is_repaired |= event < rollback && event->named_count > event->cancel_count;
    }
    return rollback > window->events && removes_bounded_counter(&rollback->delta) ? window->last : 0;
}

/* True if a write that the rollback has not seen replaces what it restores. Only a repair can record that place. */
static bool has_new_place(const struct gs_rollback_plan *plan, const struct gs_window_event *rollback) {
    bool is_replaced = false;
    for (uint32_t i = 0; i < plan->uncertain_count; i++) {
        const char *reason = plan->uncertain[i].reason;
        is_replaced |= strcmp(reason, "type_changed") == 0 || strcmp(reason, "created_again") == 0;
    }
    const bool is_repair = rollback->named_count > rollback->cancel_count;
    return is_replaced && !is_repair && !plan->lacks_history && plan->uncertain_count > rollback->uncertain_count;
}

/* Later events may have overwritten a wrong result. The repair is then written without operations, because a rollback
 * of those events must not begin with that result. */
static int plan_repair(struct gs_window *window, const struct gs_rollback_goal *goal, struct gs_rollback_plan *plan) {
    struct gs_rollback_plan then = {.picks = true};
    struct gs_window merged = {
        .past = window->past, .type = window->type, .id = window->id, .arena = &then.arena, .problem = window->problem};
    bool is_repaired = false;
    merged.last = find_merge(window, gs_window_find(window, goal->events), &is_repaired);
    int error = merged.last != 0 ? plan_window(window, goal, plan) : 0;
    if (error == 0 && merged.last != 0) {
        gs_restoration_yield_expiry(window, gs_window_find(window, goal->events), plan);
    }
    if (error == 0 && merged.last != 0 && merged.last < window->last && plan->op_count == 0 && !is_repaired) {
        error = gs_window_load(&merged, goal);
        error = error != 0 ? error : plan_window(&merged, goal, &then);
    }
    plan->confirmed_count = plan->op_count + then.op_count > 0 ||
                            (error == 0 && !is_repaired && has_new_place(plan, gs_window_find(window, goal->events)));
    gs_window_close(&merged);
    gs_rollback_plan_close(&then);
    return error;
}

/* The last version before the first event that is stamped later. */
static int version_at(const struct gs_window *window, uint64_t ms, uint64_t current, uint64_t *ret_version) {
    const struct gs_history_entry *entry = NULL;
    struct gs_past_oldest oldest = {0};
    struct gs_versions versions;
    int error = gs_past_oldest(window->past, window->type, window->id, &oldest);
    uint64_t version = gs_hlc_ms(oldest.updated) <= ms ? oldest.gone : 0; /* 0, which is gone, too */
    const struct gs_history_range range = {.first = oldest.gone + 1, .last = current};
    gs_versions_begin(&versions, window->past->reader, window->type, window->id, range, PAGE);
    while ((entry = gs_versions_next(&versions, &error)) != NULL && gs_hlc_ms(entry->clock) <= ms) {
        version = entry->version;
    }
    *ret_version = version;
    return error;
}

static int resolve_goal(const struct gs_window *window, const struct gs_rollback_goal *goal,
                        struct gs_rollback_plan *plan) {
    struct gs_history_reader *reader = window->past->reader;
    int error = gs_index_check(window->past, window->type, window->id);
    error = error != 0 ? error : reader->methods->version(reader, window->type, window->id, &plan->current);
    plan->to_version = goal->version;
    if (error == 0 && plan->current == 0) {
        return gs_problem_set(window->problem, GS_ENOTFOUND, NULL, "the aggregate does not exist");
    }
    if (error == 0 && goal->has_time) {
        error = version_at(window, goal->time_ms, plan->current, &plan->to_version);
    }
    if (error == 0 && plan->to_version > plan->current) {
        error = gs_problem_set(window->problem, GS_ENOTFOUND, "/toVersion",
                               "the aggregate has not reached this version: it is at version %" PRIu64, plan->current);
    }
    return error;
}

int gs_rollback_plan_make(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                          const struct gs_rollback_goal *goal, struct gs_rollback_plan *plan,
                          struct gs_problem *problem) {
    struct gs_window window = {.past = past, .type = type, .id = id, .arena = &plan->arena, .problem = problem};
    plan->picks = goal->event_count > 0;
    plan->is_repair = goal->only_repairs;
    plan->keeps_timers = goal->keeps_timers;
    int error = resolve_goal(&window, goal, plan);
    if (error == 0 && (plan->picks || plan->to_version < plan->current)) {
        window.first = plan->picks ? 0 : plan->to_version + 1;
        window.last = plan->current;
        error = gs_window_load(&window, goal);
        error = error != 0 ? error : (goal->only_repairs ? plan_repair : plan_window)(&window, goal, plan);
    }
    gs_window_close(&window);
    return error;
}

bool gs_rollback_plan_is_empty(const struct gs_rollback_plan *plan) {
    return plan->op_count == 0 && (plan->count == 0 || !plan->picks || plan->season_count > 0);
}
