#include "node/core/rules/checks.h"

#include "node/base/work.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/rules/check_ops.h"
#include "node/core/rules/private.h"
#include "node/core/write/prepare.h"
#include "node/model/arena_take.h"
#include "node/model/command.h"
#include "node/script/script.h"

#include <globalstate/attempts.h>
#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/purge.h>
#include <globalstate/timers.h>
#include <globalstate/traits.h>

#include <string.h>

enum { START_STEPS = 100 /* the cost of preparing the sandbox for a check */ };

/* A state that a script reads: the aggregate before or after the delta. */
struct looking {
    const struct gs_aggregate *aggregate;
    struct gs_preview *preview;     /* NULL: the aggregate as it is */
    const struct gs_schema *schema; /* resolves the aliases of fields; may be NULL */
    struct gs_arena *arena;
};

struct gs_scripts *gs_check_sandbox(struct gs_core *core) {
    if (core->rules->scripts == NULL) {
        (void)core->config.scripts->open(NULL, &core->rules->scripts); /* only an allocator with a limit can fail */
    }
    return core->rules->scripts;
}

int gs_check_compile(struct gs_core *core, struct gs_slice text, struct gs_script **ret_script,
                     struct gs_problem *problem) {
    const struct gs_script_calls *calls = core->config.scripts;
    if (calls == NULL) {
        *ret_script = NULL;
        return 0;
    }
    gs_check_sandbox(core);
    return calls->compile(core->rules->scripts, text, ret_script, problem);
}

void gs_check_free(struct gs_core *core, struct gs_script *script) {
    if (script != NULL) {
        core->config.scripts->free(script);
    }
}

int gs_check_try(struct gs_core *core, struct gs_slice text, struct gs_problem *problem) {
    struct gs_script *script = NULL;
    int error = gs_check_compile(core, text, &script, problem);
    gs_check_free(core, error == 0 ? script : NULL);
    return error;
}

static int field(const struct looking *looking, const struct gs_path *path, struct gs_buffer *out) {
    struct gs_path stored = *path;
    gs_schema_resolve_path(looking->schema, looking->aggregate, looking->arena, &stored);
    return looking->preview != NULL ? gs_preview_field(looking->preview, &stored, out)
                                    : gs_aggregate_field(looking->aggregate, &stored, out);
}

static int find(void *context, const struct gs_path *path, struct gs_script_found *ret_found) {
    const struct looking *looking = context;
    struct gs_buffer value = {0};
    int type = field(looking, path, NULL);
    struct gs_script_found found = {.kind = type == 0             ? GS_SCRIPT_ABSENT
                                            : type == GS_TYPE_MAP ? GS_SCRIPT_MAP
                                                                  : GS_SCRIPT_VALUE};
    int error = type < 0 ? type : 0;
    if (error == 0 && found.kind == GS_SCRIPT_VALUE) {
        type = field(looking, path, &value);
        found.value = gs_arena_take(looking->arena, &value);
    }
    *ret_found = found;
    return type < 0 ? type : error;
}

static int peek(void *context, const struct gs_path *path, struct gs_script_found *ret_found) {
    int type = field(context, path, NULL);
    if (type != GS_TYPE_MAP && gs_type_has(type, GS_TRAIT_COLLECTION)) {
        *ret_found = (struct gs_script_found){.kind = GS_SCRIPT_LIST};
        return 0;
    }
    return type < 0 ? type : find(context, path, ret_found);
}

static int count_entries(void *context, const struct gs_path *path, uint32_t *ret_count) {
    const struct looking *looking = context;
    struct gs_path stored = *path;
    gs_schema_resolve_path(looking->schema, looking->aggregate, looking->arena, &stored);
    if (looking->preview != NULL) {
        return gs_preview_count_entries(looking->preview, &stored, ret_count);
    }
    *ret_count = gs_aggregate_count_entries(looking->aggregate, &stored);
    return 0;
}

static int list_names(void *context, const struct gs_path *path, struct gs_slice *ret_names) {
    const struct looking *looking = context;
    struct gs_buffer names = {0};
    struct gs_path stored = *path;
    if (path->depth > 0) {
        gs_schema_resolve_path(looking->schema, looking->aggregate, looking->arena, &stored);
    }
    if (looking->preview != NULL) {
        gs_preview_names(looking->preview, &stored, &names);
    } else {
        gs_aggregate_names(looking->aggregate, &stored, &names);
    }
    *ret_names = gs_arena_take(looking->arena, &names);
    return 0;
}

static struct gs_slice text_value(struct gs_slice text, struct gs_arena *arena) {
    struct gs_buffer value = {0};
    gs_write_str(&value, text.bytes, text.length);
    return gs_arena_take(arena, &value);
}

static struct gs_slice time_value(gs_hlc clock, struct gs_arena *arena) {
    struct gs_buffer value = {0};
    gs_write_uint(&value, gs_hlc_ms(clock));
    return gs_arena_take(arena, &value);
}

/* Returns false if the change deletes the aggregate or removes all its fields. */
static bool is_left(const struct gs_check_case *check_case, struct looking *after) {
    bool takes_all = false;
    for (uint32_t i = 0; i < check_case->delta->count && !check_case->deletes; i++) {
        const struct gs_change *change = &check_case->delta->changes[i];
        takes_all = takes_all || (change->kind == GS_OP_UNSET && change->path.depth == 0);
    }
    if (takes_all) {
        struct gs_slice names = {0};
        list_names(after, &(struct gs_path){0}, &names);
        return names.length > 1; /* an empty array is one byte */
    }
    return !check_case->deletes;
}

static void add(struct gs_violations *violations, struct gs_slice text) {
    gs_arena_grow(violations->arena, &violations->items, violations->count, &violations->capacity, 4,
                  sizeof *violations->items);
    char *detail = gs_arena_alloc(violations->arena, text.length + 1);
    memcpy(detail, text.bytes, text.length);
    detail[text.length] = '\0';
    violations->items[violations->count++] = (struct gs_violation){.rule = "check", .detail = detail};
}

static uint32_t count_updates(const struct gs_delta *delta) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        count += delta->changes[i].kind == GS_OP_UPDATE;
    }
    return count;
}

/* Each requested `update` becomes one change, so any further one is inferred. */
static enum gs_update_source find_update_source(const struct gs_write_change *change, const struct gs_delta *delta) {
    uint32_t requested = 0;
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && i < change->op_count; i++) {
        requested += change->ops[i].kind == GS_OP_UPDATE;
    }
    return count_updates(delta) > requested ? GS_UPDATES_INFERRED : GS_UPDATES_REQUESTED;
}

/* The arguments of a check, which may run several times. */
struct invocation {
    const struct gs_script_calls *calls;
    const struct gs_script *script;
    const struct gs_script_source *before, *after;
    const struct gs_script_event *event;
    struct gs_check_ops *ops;
};

static int invoke(const struct invocation *invocation, enum gs_update_listing listing, uint64_t *trace,
                  struct gs_script_result *result, struct gs_problem *problem) {
    struct gs_script_event event = *invocation->event;
    event.trace = trace;
    invocation->ops->listing = listing;
    result->count = 0;
    return invocation->calls->run(invocation->script, invocation->before, invocation->after, &event, result, problem);
}

/* A check that was written before `update` existed would overlook the edit, or reject an unknown operation. Its source
 * does not reveal that, because the word may be an event type or a field. But such a check runs in exactly the same way
 * if the operation has another name. It then gets the edit as a `delete` and an `append`. */
static int invoke_with_update(const struct invocation *invocation, struct gs_script_result *result,
                              struct gs_problem *problem) {
    uint64_t renamed_trace = 0;
    uint64_t trace = 0;
    const int renamed_error = invoke(invocation, GS_UPDATE_RENAMED, &renamed_trace, result, problem);
    const uint32_t renamed_count = result->count;
    if (!invocation->ops->was_listed || (renamed_error != 0 && renamed_error != GS_ECHECK)) {
        return renamed_error;
    }
    int error = invoke(invocation, GS_UPDATE_AS_STORED, &trace, result, problem);
    if (trace != renamed_trace || error != renamed_error || result->count != renamed_count) {
        return error;
    }
    const bool has_failed = error == GS_ECHECK;
    if (has_failed || result->count > 0) { /* A rejection stands if the `id` or `value` has caused it. */
        error = invoke(invocation, GS_UPDATE_BARE, NULL, result, problem);
        if (error != 0 && error != GS_ECHECK) {
            return error;
        }
        if (result->count == 0 && !(has_failed && error == GS_ECHECK)) {
            return invoke(invocation, GS_UPDATE_AS_STORED, NULL, result, problem);
        }
    }
    return invoke(invocation, GS_UPDATE_AS_REPLACEMENT, NULL, result, problem);
}

static int invoke_for(const struct invocation *invocation, const struct gs_check_case *check_case,
                      struct gs_script_result *result, struct gs_problem *problem) {
    const enum gs_update_source source =
        count_updates(check_case->delta) > 0 ? check_case->updates : GS_UPDATES_REQUESTED;
    if (source != GS_UPDATES_INFERRED) {
        const int error = invoke(invocation, GS_UPDATE_AS_STORED, NULL, result, problem);
        if (source == GS_UPDATES_REQUESTED || (error == 0 && result->count == 0)) {
            return error;
        }
    }
    return invoke_with_update(invocation, result, problem);
}

static int run(const struct gs_script_calls *calls, const struct gs_script *script,
               const struct gs_check_case *check_case, struct gs_arena *arena, struct gs_violations *violations,
               struct gs_problem *problem) {
    struct looking before = {.aggregate = check_case->aggregate, .schema = check_case->schema, .arena = arena};
    struct looking after = {.aggregate = check_case->aggregate,
                            .preview = gs_preview_new(check_case->aggregate, check_case->delta),
                            .schema = check_case->schema,
                            .arena = arena};
    struct gs_script_source sources[2] = {{&before, find, list_names, peek, count_entries, NULL, NULL},
                                          {&after, find, list_names, peek, count_entries, NULL, NULL}};
    struct gs_check_ops ops = {
        .delta = check_case->delta, .schema = check_case->schema, .merges = check_case->merges, .arena = arena};
    struct gs_script_result verdict = {0};
    const struct gs_script_event event = {
        .actor = text_value(check_case->actor, arena),
        .event_type = text_value(check_case->event_type, arena),
        .type = text_value(check_case->type, arena),
        .id = text_value(check_case->id, arena),
        .region = text_value(check_case->region, arena),
        .data = gs_map_get(check_case->detached, "data"),
        .time = time_value(check_case->delta->clock, arena),
        .context = &ops,
        .ops = gs_check_ops_list,
        .attempts = gs_delta_has_attempts(check_case->delta) ? gs_check_ops_list_attempts : NULL};
    const bool left = is_left(check_case, &after);
    const struct invocation invocation = {.calls = calls,
                                          .script = script,
                                          .before = gs_aggregate_exists(check_case->aggregate) ? &sources[0] : NULL,
                                          .after = left ? &sources[1] : NULL,
                                          .event = &event,
                                          .ops = &ops};
    int error = invoke_for(&invocation, check_case, &verdict, problem);
    if (check_case->steps != NULL) {
        *check_case->steps += error == 0 ? START_STEPS + verdict.steps : GS_SCRIPT_STEPS_MAX;
    }
    for (uint32_t i = 0; i < verdict.count && error == 0; i++) {
        add(violations, verdict.violations[i]);
    }
    gs_preview_free(after.preview);
    return error;
}

int gs_check_run(const struct gs_script_calls *calls, const struct gs_script *script,
                 const struct gs_check_case *check_case, struct gs_violations *violations, struct gs_problem *problem) {
    struct gs_arena arena = {0};
    gs_work_begin_check(check_case->type);
    int error = gs_delta_changes_only_timers(check_case->delta)
                    ? 0
                    : run(calls, script, check_case, &arena, violations, problem);
    gs_work_end_check();
    gs_arena_close(&arena);
    return error;
}

int gs_check_judge(struct gs_core *core, const struct gs_write_change *change, const struct gs_write_target *target,
                   const struct gs_delta *delta, struct gs_violations *violations, struct gs_problem *problem) {
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    bool is_event = delta->count > 0 || change->kind == GS_WRITE_OPS;
    if (rules == NULL || rules->check.length == 0 || core->config.scripts == NULL || !is_event ||
        (core->rules->has_rehearsed && problem != NULL)) {
        return 0;
    }
    const uint32_t steps_max = target->write->check_steps_max;
    if (steps_max > 0 && core->rules->check_steps - target->earlier_check_steps >= steps_max) {
        return gs_problem_set(problem, GS_ECHECK, "",
                              "the checks of the event have used more than %u steps: change fewer aggregates",
                              (unsigned)steps_max);
    }
    const char *region = core->origins.self->region;
    struct gs_problem cause = {0};
    const struct gs_check_case check_case = {.aggregate = target->aggregate,
                                             .merges = gs_merged_list(core),
                                             .schema = &rules->schema,
                                             .delta = delta,
                                             .updates = find_update_source(change, delta),
                                             .deletes = change->kind == GS_WRITE_DELETE,
                                             .type = change->aggregate_type,
                                             .id = change->aggregate_id,
                                             .actor = target->write->actor,
                                             .event_type = target->write->event_type,
                                             .region = gs_slice_make(region, strlen(region)),
                                             .detached = target->write->detached,
                                             .steps = &core->rules->check_steps};
    gs_timing_lap(core->timing, GS_TIMING_WORK);
    int error = rules->script == NULL
                    ? gs_problem_set(&cause, GS_ECHECK, "", "the check does not compile")
                    : gs_check_run(core->config.scripts, rules->script, &check_case, violations, &cause);
    gs_timing_lap(core->timing, GS_TIMING_LUA);
    if (error == GS_ECHECK && problem != NULL) {
        core->stats.checks_failed++;
        gs_problem_set(problem, error, "", "the check of \"%.*s\" failed: %s", (int)change->aggregate_type.length,
                       (const char *)change->aggregate_type.bytes, cause.detail);
    }
    return error;
}

bool gs_check_accepts_runners_up(struct gs_core *core, const struct gs_write_change *change,
                                 const struct gs_write_target *target, const struct gs_delta *delta,
                                 struct gs_arena *arena) {
    bool has_runner_up = false;
    for (uint32_t i = 0; delta->attempt_count > 0 && i < delta->count && !has_runner_up; i++) {
        has_runner_up = gs_change_is_runner_up(&delta->changes[i], delta);
    }
    struct gs_violations violations = {.arena = arena};
    struct gs_delta listed = *delta;
    listed.attempt_count = 0;
    return !has_runner_up ||
           (gs_check_judge(core, change, target, &listed, &violations, NULL) == 0 && violations.count == 0);
}

void gs_checks_set_rehearsed(struct gs_core *core, bool has_rehearsed) {
    core->rules->has_rehearsed = has_rehearsed;
}

bool gs_checks_are_rehearsed(const struct gs_core *core) {
    return core->rules->has_rehearsed;
}

uint64_t gs_check_total_steps(const struct gs_core *core) {
    return core->rules->check_steps;
}
