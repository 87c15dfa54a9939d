#include "node/service/history/rollback_set.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/core/timers/timers.h"
#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/history/past_schema.h"
#include "node/history/pool.h"
#include "node/model/ownership.h"
#include "node/model/revocable.h"
#include "node/service/request/fault.h"
#include "node/service/request/text.h"
#include "node/store/cache_budget.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { PAGE = 64, TURNS_MAX = GS_HISTORY_READERS / 2 };
enum { CANCELED = 1, CONFIRMED = 2 }; /* the bits of gs_rollback_set.fates */

/* The limit applies to the process, because it also protects the processors. */
static struct {
    pthread_mutex_t lock;
    pthread_cond_t has_ended;
    uint64_t requested, ended;
} turns = {.lock = PTHREAD_MUTEX_INITIALIZER, .has_ended = PTHREAD_COND_INITIALIZER};

void gs_rollback_set_begin_turn(void) {
    pthread_mutex_lock(&turns.lock);
    const uint64_t ticket = turns.requested++;
    while (ticket >= turns.ended + TURNS_MAX) {
        pthread_cond_wait(&turns.has_ended, &turns.lock);
    }
    pthread_mutex_unlock(&turns.lock);
}

void gs_rollback_set_end_turn(void) {
    pthread_mutex_lock(&turns.lock);
    GS_ASSERT(turns.ended < turns.requested);
    turns.ended++;
    pthread_cond_broadcast(&turns.has_ended);
    pthread_mutex_unlock(&turns.lock);
}

void gs_rollback_set_close(struct gs_rollback_set *set) {
    for (uint32_t i = 0; i < set->count; i++) {
        gs_rollback_plan_close(&set->parts[i]->plan);
    }
    gs_arena_close(&set->arena);
    gs_buffer_close(&set->described);
    *set = (struct gs_rollback_set){0};
}

static bool is_part(const struct gs_rollback_part *part, const struct gs_event_change *change) {
    return gs_slice_compare(part->id, change->aggregate_id) == 0 &&
           gs_slice_compare(part->type, change->aggregate_type) == 0;
}

static void add_part(struct gs_rollback_set *set, const struct gs_event_change *change) {
    struct gs_rollback_part *part = gs_arena_alloc(&set->arena, sizeof *part);
    gs_arena_grow(&set->arena, (void *)&set->parts, set->count, &set->capacity, 4, sizeof(void *));
    *part = (struct gs_rollback_part){.type = gs_text_copy(&set->arena, change->aggregate_type),
                                      .id = gs_text_copy(&set->arena, change->aggregate_id)};
    set->parts[set->count++] = part;
}

static int add_change(struct gs_rollback_set *set, const struct gs_rollback_event *named,
                      const struct gs_event_change *change, struct gs_problem *problem) {
    uint32_t index = 0;
    while (index < set->count && !is_part(set->parts[index], change)) {
        index++;
    }
    if (index == GS_EVENT_AGGREGATES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "/events", "the events changed more than %d aggregates",
                              GS_EVENT_AGGREGATES_MAX);
    }
    if (index == set->count) {
        add_part(set, change);
    }
    struct gs_rollback_part *part = set->parts[index];
    gs_arena_grow(&set->arena, (void *)&part->events, part->event_count, &part->event_capacity, 4, sizeof *named);
    part->events[part->event_count++] = *named;
    return 0;
}

static int add_event(struct gs_rollback_set *set, const struct gs_rollback_event *named, const struct gs_event *event,
                     struct gs_problem *problem) {
    if (!gs_event_type_is_revocable(event->event_type) && !gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) &&
        !gs_slice_is(event->event_type, GS_TIMER_SKIPPED_EVENT_TYPE)) {
        return gs_problem_set(problem, GS_EINVAL, "/events", "an event of the type %.*s cannot be canceled",
                              (int)event->event_type.length, (const char *)event->event_type.bytes);
    }
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        if (gs_aggregate_type_is_revocable(event->changes[i].aggregate_type)) {
            error = add_change(set, named, &event->changes[i], problem);
        }
    }
    return error;
}

static int find_parts(struct gs_rollback_set *set, const struct gs_past *past, const struct gs_rollback_goal *goal,
                      struct gs_problem *problem) {
    struct gs_event_cursor cursor = {.past = past};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < goal->event_count; i++) {
        error = gs_event_cursor_find(&cursor, &goal->events[i].origin, goal->events[i].seq);
        error = error == GS_ENOTFOUND ? gs_rollback_explain_missing(past, &goal->events[i], problem) : error;
        error = error != 0 ? error : add_event(set, &goal->events[i], cursor.event, problem);
    }
    gs_event_cursor_close(&cursor);
    return error;
}

static bool is_elsewhere(const struct gs_op *op, const struct gs_change *change) {
    for (uint32_t i = 0; i < op->path.depth && i < change->path.depth; i++) {
        if (gs_slice_compare(op->path.names[i], change->path.names[i]) != 0) {
            return true;
        }
    }
    return false;
}

/* True if the op has the same meaning after the change, and the change would have had the same effect after the op. */
static bool commutes(const struct gs_op *op, const struct gs_change *change) {
    if (is_elsewhere(op, change)) {
        return true;
    }
    return op->path.depth == change->path.depth &&
           ((op->kind == GS_OP_INCREMENT_ONCE && change->kind == GS_OP_INCREMENT && !change->fresh) ||
            (op->kind == GS_OP_INCREMENT && change->kind == GS_OP_INCREMENT_BC));
}

/* The same, and the op also leaves the change as far from a bound as it was, or further. */
static bool spares(const struct gs_op *op, const struct gs_change *change) {
    return is_elsewhere(op, change) || (commutes(op, change) && (gs_item_integer(op->value) < 0) != (change->by < 0));
}

static bool holds_for_all(const struct gs_rollback_part *part, const struct gs_event *event,
                          bool (*holds)(const struct gs_op *op, const struct gs_change *change)) {
    bool independent = gs_event_type_is_revocable(event->event_type); /* another rollback is not */
    independent &= !part->plan.is_hidden;                             /* the event may revive the aggregate */
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_delta *delta = &event->changes[i].delta;
        const uint32_t count = is_part(part, &event->changes[i]) ? delta->count + delta->attempt_count : 0;
        for (uint32_t j = 0; independent && j < count; j++) {
            const struct gs_change *change = j < delta->count ? &delta->changes[j] : &delta->attempts[j - delta->count];
            for (uint32_t k = 0; independent && k < part->plan.op_count; k++) {
                independent = holds(&part->plan.ops[k], change);
            }
        }
    }
    return independent;
}

static bool is_independent(const struct gs_rollback_part *part, const struct gs_event *event) {
    return holds_for_all(part, event, commutes);
}

static bool is_spared(const struct gs_rollback_part *part, const struct gs_event *event) {
    return holds_for_all(part, event, spares);
}

/* An erasure removes the list of canceled events from a rollback, also for its other aggregates. */
static bool is_readable(const struct gs_rollback_part *part, const struct gs_event *event) {
    (void)part;
    return !event->has_detached || event->detached.length > 0 ||
           !gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE);
}

/* Advances `*version` over the following events of the aggregate, as long as they pass the test. */
static int advance(struct gs_rollback_part *part, const struct gs_past *past, uint64_t *version,
                   bool (*passes)(const struct gs_rollback_part *part, const struct gs_event *event)) {
    const struct gs_history_range range = {.first = *version + 1, .last = part->version};
    const struct gs_history_entry *entry = NULL;
    struct gs_event_cursor cursor = {.past = past, .cache = past->records, .problem = &part->obstacle};
    struct gs_versions versions;
    int error = 0;
    gs_versions_begin(&versions, past->reader, part->type, part->id, range, PAGE);
    while ((entry = gs_versions_next(&versions, &error)) != NULL && entry->version == *version + 1 &&
           (error = gs_event_cursor_visit(&cursor, part->type, part->id, entry)) == 0 && passes(part, cursor.event)) {
        ++*version;
    }
    gs_event_cursor_close(&cursor);
    return error;
}

static int check_rollbacks(struct gs_rollback_part *part, const struct gs_past *past) {
    uint64_t version = part->plan.cancelled[0].version;
    const int error = advance(part, past, &version, is_readable);
    return error != 0 || version == part->version
               ? error
               : gs_problem_set(&part->obstacle, GS_EGONE, NULL,
                                "the rollback of version %" PRIu64
                                " may already have canceled the event, but its data is erased",
                                version + 1);
}

/* The core enforces the minimum of a bounded counter for a rollback too. */
static bool has_limits(const struct gs_schema *schema, const struct gs_rollback_plan *plan) {
    bool any = false;
    for (uint32_t i = 0; !any && i < plan->op_count; i++) {
        const struct gs_schema_field *field = gs_schema_find(schema, &plan->ops[i].path);
        any = field != NULL &&
              (field->max.length > 0 || (field->min.length > 0 && field->type != GS_TYPE_BOUNDED_COUNTER));
    }
    return any;
}

static bool touches(const struct gs_op *op, const struct gs_schema_field *field) {
    bool is_same = true;
    for (uint32_t i = 0; is_same && i < op->path.depth && i < field->path.depth; i++) {
        is_same =
            gs_slice_is(field->path.names[i], "*") || gs_slice_compare(field->path.names[i], op->path.names[i]) == 0;
    }
    return is_same;
}

static bool may_gain(const struct gs_op *op) {
    const bool is_increment = op->kind == GS_OP_INCREMENT || op->kind == GS_OP_INCREMENT_ONCE;
    return !is_increment || gs_item_integer(op->value) >= 0;
}

/* Returns the name of a rule that validates a step rather than a state, and that the plan would bypass; or NULL. */
static const char *find_step_rule(const struct gs_rules *rules, const struct gs_rollback_plan *plan) {
    const char *name = plan->op_count > 0 && rules->check.length > 0 ? "check" : NULL;
    for (uint32_t i = 0; i < rules->schema.count; i++) {
        const struct gs_schema_field *field = &rules->schema.fields[i];
        const char *rule = field->immutable ? "immutable" : field->transitions.length > 0 ? "transitions" : NULL;
        for (uint32_t j = 0; name == NULL && (rule != NULL || field->gain_seconds > 0) && j < plan->op_count; j++) {
            if (touches(&plan->ops[j], field)) {
                name = rule == NULL && may_gain(&plan->ops[j]) ? "maxGain" : rule;
            }
        }
    }
    return name;
}

int gs_rollback_check_rules(const struct gs_past *past, struct gs_slice type, const struct gs_rollback_plan *plan,
                            bool *ret_has_limits, struct gs_problem *problem) {
    struct gs_arena arena = {0};
    struct gs_violations broken = {.arena = &arena};
    const struct gs_rules *rules = NULL;
    int error = gs_past_read_rules(past, type, NULL, &arena, &rules, problem);
    const struct gs_schema *schema = rules != NULL ? &rules->schema : NULL;
    const char *rule = error == 0 && rules != NULL ? find_step_rule(rules, plan) : NULL;
    if (rule != NULL) {
        error = gs_problem_set(problem, GS_EFORBIDDEN, NULL,
                               "only the scope admin allows a rollback that bypasses the schema's \"%s\"", rule);
    }
    if (error == 0 && schema != NULL) {
        gs_rollback_compare_rules(schema, plan->before, plan->target, &broken);
    }
    if (error == 0 && broken.count > 0) {
        struct gs_buffer path = {0};
        gs_path_write(&broken.items[0].path, &path);
        error = gs_problem_set(problem, GS_EFORBIDDEN, NULL,
                               "only the scope admin allows a rollback that breaks a rule: %.*s %s", (int)path.length,
                               (const char *)path.bytes, broken.items[0].detail);
        gs_buffer_close(&path);
    }
    if (error == 0 && ret_has_limits != NULL) {
        *ret_has_limits = schema != NULL && has_limits(schema, plan);
    }
    gs_arena_close(&arena);
    return error;
}

static int plan_part(struct gs_rollback_set *set, struct gs_rollback_part *part, const struct gs_past *past) {
    if (gs_is_foreign(past->shard, part->type, part->id)) {
        return gs_problem_set(&part->obstacle, GS_ECROSSSHARD, NULL, "a split has moved the aggregate to shard %u",
                              gs_shard_of(part->id, past->shard.count));
    }
    if (gs_erased_has(past->reader->erased, part->type, part->id)) {
        return GS_EERASED;
    }
    /* A busy aggregate changes faster than a plan is made, so a plan outlives the events that do not affect it. */
    int error =
        part->has_plan ? advance(part, past, &part->plan.current, part->has_limits ? is_spared : is_independent) : 0;
    if (error != 0 || (part->has_plan && part->plan.current == part->version)) {
        return error;
    }
    const struct gs_rollback_goal goal = {.events = part->events,
                                          .event_count = part->event_count,
                                          .releases_names = true,
                                          .keeps_timers = set->keeps_timers};
    gs_rollback_plan_close(&part->plan);
    part->plan.arena.memory = &set->memory;
    error = gs_rollback_plan_make(past, part->type, part->id, &goal, &part->plan, &part->obstacle);
    error = error != 0 || part->plan.count == 0 || !part->plan.lacks_history ? error : check_rollbacks(part, past);
    error = error != 0 || part->plan.count == 0 ? error : gs_rollback_check_size(&part->plan, &part->obstacle);
    part->has_plan = error == 0;
    part->has_expired = error == 0 && gs_rollback_has_expired(part->plan.before, gs_wall_ms());
    if (error != 0 || part->plan.count == 0 || part->has_expired) {
        return error;
    }
    error = gs_rollback_check_bounds(&part->plan, &part->obstacle);
    return error != 0 || set->may_break_rules
               ? error
               : gs_rollback_check_rules(past, part->type, &part->plan, &part->has_limits, &part->obstacle);
}

static int compare_versions(const void *a, const void *b) {
    const uint64_t left = (*(struct gs_rollback_part *const *)a)->version;
    const uint64_t right = (*(struct gs_rollback_part *const *)b)->version;
    return (left > right) - (left < right);
}

static void note_fates(struct gs_rollback_set *set, const struct gs_rollback_goal *goal,
                       const struct gs_rollback_plan *plan) {
    for (uint32_t i = 0; plan->count > 0 && i < goal->event_count; i++) {
        const struct gs_rollback_event *named = &goal->events[i];
        for (uint32_t k = 0; k < plan->count; k++) {
            const struct gs_cancelled *it = &plan->cancelled[k];
            set->fates[i] |= it->seq == named->seq && gs_origin_equal(&it->origin, &named->origin) ? CANCELED : 0;
        }
        for (uint32_t k = 0; k < plan->confirmed_count; k++) {
            const struct gs_rollback_event *it = &plan->confirmed[k];
            set->fates[i] |= it->seq == named->seq && gs_origin_equal(&it->origin, &named->origin) ? CONFIRMED : 0;
        }
    }
}

/* A dry run keeps only the description of a part, which the response will copy. A rollback keeps the whole plan, and
 * adds the memory of its states to `*states`. */
static int keep_part(struct gs_rollback_set *set, struct gs_rollback_part *part, size_t *states,
                     struct gs_problem *problem) {
    if (set->wants_digest && part->has_plan && !part->has_expired && part->plan.count > 0) {
        set->digest += gs_rollback_digest(part->type, part->id, &part->plan);
    }
    if (set->is_dry_run) {
        gs_rollback_set_write_part(set, part, &set->described);
        gs_rollback_plan_close(&part->plan);
    }
    *states += part->plan.before != NULL ? gs_aggregate_bytes(part->plan.before) : 0;
    *states += part->plan.target != NULL ? gs_aggregate_bytes(part->plan.target) : 0;
    const size_t held = *states + set->memory.used + set->described.length;
    /* The memory of a single plan is already spent, and no smaller request could avoid it. */
    if (set->count == 1 || gs_cache_budget_admits(held, set->described.length)) {
        return 0;
    }
    return gs_problem_set(problem, GS_ETOOBIG, "/events",
                          "the rollback does not fit into the memory budget of %" PRIu64
                          " MiB (GS_MEMORY_BYTES): name fewer events, or use globalstate rollback",
                          gs_cache_budget_total() >> 20);
}

/* The longest history comes last, so a request that one player blocks does not replay the history of a whole market. */
static int plan_parts(struct gs_rollback_set *set, const struct gs_past *past, const struct gs_rollback_goal *goal,
                      struct gs_problem *problem) {
    size_t states = 0;
    int error = 0;
    memset(set->fates, 0, goal->event_count);
    for (uint32_t i = 0; error == 0 && i < set->count; i++) {
        struct gs_rollback_part *part = set->parts[i];
        error = past->reader->methods->version(past->reader, part->type, part->id, &part->version);
    }
    if (set->count > 1) {
        qsort((void *)set->parts, set->count, sizeof(void *), compare_versions);
    }
    for (uint32_t i = 0; error == 0 && i < set->count; i++) {
        struct gs_rollback_part *part = set->parts[i];
        const int code = plan_part(set, part, past);
        if (code != 0 && part->obstacle.code != code) {
            gs_problem_set(&part->obstacle, code, NULL, "%s", gs_fault_info(code).title);
        }
        part->obstacle.code = code;
        if (code != 0 && (!set->is_dry_run || gs_fault_info(code).status >= 500)) {
            error = gs_problem_set(problem, code, "/events", "%.*s/%.*s: %s", (int)part->type.length,
                                   (const char *)part->type.bytes, (int)part->id.length, (const char *)part->id.bytes,
                                   part->obstacle.detail);
        }
        note_fates(set, goal, &part->plan);
        error = error != 0 ? error : keep_part(set, part, &states, problem);
    }
    return error;
}

static void list_canceled(struct gs_rollback_set *set, const struct gs_rollback_goal *goal) {
    set->canceled_count = set->confirmed_count = 0;
    for (uint32_t i = 0; i < goal->event_count; i++) {
        if ((set->fates[i] & CANCELED) != 0) {
            set->canceled[set->canceled_count++] = goal->events[i];
        } else if (set->fates[i] != 0) {
            set->confirmed[set->confirmed_count++] = goal->events[i];
        }
    }
}

int gs_rollback_set_plan(struct gs_rollback_set *set, const struct gs_past *past, const struct gs_rollback_goal *goal,
                         struct gs_problem *problem) {
    struct gs_past_records records = {0};
    struct gs_past cached = *past;
    cached.records = &records;
    int error = 0;
    if (set->canceled == NULL) {
        set->keeps_timers = goal->keeps_timers;
        set->canceled = gs_arena_alloc(&set->arena, (2 * goal->event_count + 1) * sizeof *set->canceled);
        set->confirmed = set->canceled + goal->event_count;
        set->fates = gs_arena_alloc(&set->arena, goal->event_count + (size_t)1);
        error = find_parts(set, &cached, goal, problem);
    }
    error = error != 0 ? error : plan_parts(set, &cached, goal, problem);
    if (error == 0) {
        list_canceled(set, goal);
    }
    gs_past_records_close(&records);
    return error;
}

bool gs_rollback_set_spares_new_events(struct gs_rollback_set *set, const struct gs_past *past) {
    bool spares_all = set->count > 0;
    for (uint32_t i = 0; spares_all && i < set->count; i++) {
        struct gs_rollback_part *part = set->parts[i];
        spares_all = part->has_plan &&
                     past->reader->methods->version(past->reader, part->type, part->id, &part->version) == 0 &&
                     advance(part, past, &part->plan.current, is_spared) == 0 && part->plan.current == part->version;
    }
    return spares_all;
}
