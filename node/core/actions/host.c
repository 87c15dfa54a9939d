#include "node/core/actions/host.h"

#include "node/core/actions/data.h"
#include "node/core/actions/discards.h"
#include "node/core/actions/entries.h"
#include "node/core/actions/names.h"
#include "node/core/actions/seeding.h"
#include "node/core/actions/shape.h"
#include "node/core/actions/times.h"
#include "node/core/actions/view.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/timers/host.h"
#include "node/core/write/new_id.h"
#include "node/core/write/prepare.h"
#include "node/model/commands/repeat.h"

#include <globalstate/fields.h>
#include <globalstate/map_keys.h>

#include <string.h>

enum { ID_PREFIX_MAX = GS_ID_BYTES_MAX - GS_NEW_ID_DIGITS };

/* An argument that a request would have been rejected for is a mistake in the function, and not one of its caller. */
static int blame_function(const char *function, int error, struct gs_problem *problem) {
    if (error == 0) {
        return 0;
    }
    const struct gs_problem cause = *problem;
    return gs_problem_set(problem, GS_ECHECK, "", "%s: %s%s%s", function, cause.field,
                          cause.field[0] != '\0' ? ": " : "", cause.detail);
}

static const struct gs_schema *find_schema(const struct gs_action_run *run, struct gs_slice type) {
    const struct gs_rules *rules = gs_rules_find(run->core, type);
    return rules != NULL ? &rules->schema : NULL;
}

static unsigned describe_keys(void *context, struct gs_slice type, const struct gs_path *path) {
    return gs_schema_describe_keys(find_schema(context, type), path);
}

static int open_target(struct gs_action_run *run, const struct gs_script_target *name,
                       struct gs_action_target **ret_target, struct gs_problem *problem) {
    const int error = gs_action_run_find(run, name, ret_target, problem);
    if (error != 0) {
        return error;
    }
    if ((*ret_target)->is_changed) {
        return gs_problem_set(problem, GS_ECHECK, "", "cannot read an aggregate after changing it: %.*s/%.*s",
                              (int)name->type.length, (const char *)name->type.bytes, (int)name->id.length,
                              (const char *)name->id.bytes);
    }
    (*ret_target)->is_read = true;
    return gs_action_run_load(run, *ret_target);
}

static int read_state(void *context, const struct gs_script_target *name, const struct gs_script_source **ret_state,
                      struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    if (gs_action_id_is_impossible(name)) {
        *ret_state = NULL;
        return 0;
    }
    const int error = open_target(run, name, &target, problem);
    if (error != 0) {
        return error;
    }
    if (target->state != NULL && target->source == NULL) {
        target->source = gs_action_view(target->state, find_schema(run, name->type), run->arena, &run->steps);
    }
    *ret_state = target->source;
    return 0;
}

static int read_entries(void *context, const struct gs_script_target *name, struct gs_slice path, struct gs_slice query,
                        struct gs_slice *ret_value, struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    int error = gs_action_id_is_impossible(name) ? 0 : open_target(run, name, &target, problem);
    if (error != 0) {
        return error;
    }
    const struct gs_aggregate *state = target != NULL ? target->state : NULL;
    error = gs_action_read_entries(run, state, find_schema(run, name->type), path, query, ret_value, problem);
    return blame_function("ctx.entries", error, problem);
}

static int has_field(void *context, const struct gs_script_target *name, struct gs_slice field, bool *ret_has,
                     struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    int error = gs_action_run_find(run, name, &target, problem);
    error = error != 0 ? error : gs_action_run_load(run, target);
    if (error != 0) {
        return error;
    }
    const struct gs_rules *rules = gs_rules_find(run->core, name->type);
    *ret_has = target->state != NULL && gs_aggregate_field(target->state, &(struct gs_path){1, &field}, NULL) != 0;
    for (uint32_t i = 0; rules != NULL && i < rules->schema.count; i++) {
        *ret_has = *ret_has || gs_slice_compare(rules->schema.fields[i].declared, field) == 0;
    }
    return 0;
}

static int find_name(void *context, const struct gs_script_target *name, struct gs_slice once, bool *ret_is_used,
                     struct gs_problem *problem) {
    struct gs_action_target *target = NULL;
    if (gs_action_id_is_impossible(name)) {
        *ret_is_used = false;
        return 0;
    }
    const int error = gs_action_run_find(context, name, &target, problem);
    return error != 0 ? error : gs_action_name_find(context, target, once, ret_is_used);
}

/* `once` is NULL for a change without a name. */
static int add_change(struct gs_action_run *run, const struct gs_script_target *name, struct gs_slice array,
                      const struct gs_slice *once, bool *ret_was_used, struct gs_problem *problem) {
    struct gs_action_target *target = NULL;
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    int error = blame_function("ctx.change", gs_action_parse_ops(array, run->arena, &ops, &count, problem), problem);
    error = error != 0 ? error : gs_action_run_find(run, name, &target, problem);
    error = error != 0 || once == NULL ? error : gs_action_name_find(run, target, *once, ret_was_used);
    if (error != 0) {
        return error;
    }
    target->is_changed = true;
    const struct gs_action_name named = {once != NULL ? *once : (struct gs_slice){0}, array};
    if (*ret_was_used) {
        return gs_action_name_check_repeat(target, named, problem);
    }
    target->is_deleted = false;
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].kind == GS_OP_SET) {
            gs_action_shape_value(find_schema(run, name->type), &ops[i].path, run->arena, &ops[i].value);
        }
    }
    error = gs_action_run_add_ops(run, target, ops, count, problem);
    error = error != 0 ? error : gs_discards_check(run, target, count, once != NULL, problem);
    if (error == 0 && once != NULL) {
        gs_action_name_add(run, target, named, count);
    }
    return error != 0 ? error : gs_action_names_check(run, problem);
}

static int change_state(void *context, const struct gs_script_target *name, struct gs_slice array,
                        struct gs_problem *problem) {
    bool was_used = false;
    return add_change(context, name, array, NULL, &was_used, problem);
}

static int change_once(void *context, const struct gs_script_target *name, struct gs_slice array, struct gs_slice once,
                       bool *ret_was_used, struct gs_problem *problem) {
    return add_change(context, name, array, &once, ret_was_used, problem);
}

/* The repetition of a lost call creates its aggregates under the same IDs, because clients and later writes have them.
 */
static bool reuse_lost_id(struct gs_action_run *run, struct gs_script_target *name) {
    const struct gs_repeat *repeat = run->command->request.write.repeat;
    for (uint32_t i = run->next_lost_change; repeat != NULL && i < repeat->event->change_count; i++) {
        const struct gs_event_change *lost = &repeat->event->changes[i];
        if (lost->delta.previous == 0 && gs_slice_compare(lost->aggregate_type, name->type) == 0 &&
            lost->aggregate_id.length == name->id.length &&
            memcmp(lost->aggregate_id.bytes, name->id.bytes, name->id.length - GS_NEW_ID_DIGITS) == 0 &&
            gs_cell_find(run->core, name->type, lost->aggregate_id) == NULL) {
            name->id = lost->aggregate_id;
            run->next_lost_change = i + 1;
            return true;
        }
    }
    return false;
}

/* The id depends on the seed and on the number of earlier creations, so a repeated run chooses the same one. */
static int choose_id(struct gs_action_run *run, const struct gs_slice *prefix, struct gs_script_target *name,
                     struct gs_problem *problem) {
    const struct gs_slice start = prefix != NULL ? *prefix : run->call->player;
    const size_t length = start.length + (prefix == NULL && start.length > 0 ? 2 : 0);
    if (length > ID_PREFIX_MAX || (start.length > 0 && !gs_id_valid(start))) {
        return gs_problem_set(problem, GS_ECHECK, "",
                              "ctx.create: the prefix must be 0 to %d of the characters A-Z a-z 0-9 _ . : -",
                              ID_PREFIX_MAX);
    }
    char *id = gs_arena_alloc(run->arena, length + GS_NEW_ID_DIGITS);
    memset(id, ':', length);
    memset(id + length, '0', GS_NEW_ID_DIGITS);
    if (start.length > 0) {
        memcpy(id, start.bytes, start.length);
    }
    name->id = gs_slice_make(id, length + GS_NEW_ID_DIGITS);
    if (reuse_lost_id(run, name)) {
        run->created_count++;
        return 0;
    }
    uint8_t seed[GS_SCRIPT_SEED_BYTES];
    const bool may_be_used = gs_seeding_choose_ids(run->core, run->call, seed);
    for (bool tries = gs_id_valid(name->type); tries;) {
        run->steps += gs_new_id_derive(run->core, seed, run->created_count++, name->type, name->id);
        tries = may_be_used && gs_cell_find(run->core, name->type, name->id) != NULL;
    }
    return 0;
}

static int create_state(void *context, struct gs_slice type, struct gs_slice state, const struct gs_slice *prefix,
                        struct gs_slice *ret_id, struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_script_target name = {.type = type};
    struct gs_action_target *target = NULL;
    int error = choose_id(run, prefix, &name, problem);
    error = error != 0 ? error : gs_action_run_find(run, &name, &target, problem);
    if (error == 0) {
        gs_action_shape_value(find_schema(run, type), &(struct gs_path){0}, run->arena, &state);
    }
    error = error != 0 ? error : gs_action_run_add_change(run, target, GS_WRITE_PUT, problem);
    if (error == 0) {
        target->change->document = state;
        target->is_changed = true;
        *ret_id = name.id;
    }
    return error != 0 ? error : gs_action_names_check(run, problem);
}

static int delete_state(void *context, const struct gs_script_target *name, struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    int error = gs_action_run_find(run, name, &target, problem);
    if (error != 0) {
        return error;
    }
    if (target->is_deleted) {
        return gs_problem_set(
            problem, GS_ECHECK, "", "the call repeats the deletion of %.*s/%.*s: " GS_DUPLICATES_ADVICE,
            (int)name->type.length, (const char *)name->type.bytes, (int)name->id.length, (const char *)name->id.bytes);
    }
    target->is_changed = target->is_deleted = true;
    if (target->change == NULL) {
        return gs_action_run_add_change(run, target, GS_WRITE_DELETE, problem);
    }
    error = gs_action_run_add_ops(run, target, &gs_action_delete_op, 1, problem); /* Earlier ones may be guards. */
    return error != 0 ? error : gs_discards_check(run, target, 1, false, problem);
}

struct gs_script_host gs_action_host(struct gs_action_run *run) {
    return (struct gs_script_host){.context = run,
                                   .read = read_state,
                                   .entries = read_entries,
                                   .change = change_state,
                                   .change_once = change_once,
                                   .find_name = find_name,
                                   .create = create_state,
                                   .remove = delete_state,
                                   .schedule = gs_timers_schedule,
                                   .cancel = gs_timers_cancel,
                                   .data = gs_action_data,
                                   .describe_keys = describe_keys,
                                   .has_field = has_field,
                                   .steps = &run->steps};
}
