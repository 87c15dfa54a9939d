#include "node/base/action_type.h"
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/lease.h"
#include "node/core/drain/drain.h"
#include "node/core/home/home.h"
#include "node/core/home/loans.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/origins/merged.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/core/rules/size_limit.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry_acks.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/timers/timers.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/dot_names.h"
#include "node/core/write/personal.h"
#include "node/core/write/prepare.h"
#include "node/core/write/purge.h"
#include "node/core/write/spend.h"
#include "node/core/write/transfer.h"
#include "node/core/write/write_expired.h"
#include "node/model/actor.h"
#include "node/model/ban.h"
#include "node/model/event_types.h"
#include "node/model/import.h"

#include <globalstate/amounts.h>
#include <globalstate/expiry.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>
#include <globalstate/traits.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The aggregate that a change is prepared against, and its version. */
static struct gs_write_target target_of(struct gs_core *core, const struct gs_write_scratch *scratch,
                                        const struct gs_write_change *change, struct gs_cell **ret_cell) {
    struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    struct gs_write_target target = {.version = cell != NULL ? cell->version : 0};
    *ret_cell = cell;
    target.rehearsed = scratch != NULL ? gs_scratch_gains(scratch) : NULL;
    target.aggregate = scratch != NULL ? gs_scratch_aggregate(scratch, change, &target.version)
                       : cell != NULL  ? cell->aggregate
                                       : core->cells.empty;
    /* A state in a rehearsal that has gone on from there has none. */
    if (gs_write_wants_etag(change) && cell != NULL && cell->version == target.version) {
        gs_cell_etag(cell, target.etag);
    }
    return target;
}

/* True if the target has expired and still exists. A state in a rehearsal that has gone on from there stays hidden as
 * the cell will: while nothing but rights is left of it. */
static bool is_hidden(const struct gs_cell *cell, const struct gs_write_target *target) {
    return cell != NULL && cell->expired && gs_aggregate_exists(target->aggregate) &&
           (cell->version == target->version || gs_aggregate_has_only_rights(target->aggregate));
}

/* The change's place in the request: its prefix is where its ops stand. */
static void name_member(const char *prefix, const char *member, char ret_field[GS_PROBLEM_FIELD_MAX]) {
    size_t length = prefix != NULL ? strlen(prefix) : 0;
    bool has_ops = length >= 4 && strcmp(prefix + length - 4, "/ops") == 0;
    snprintf(ret_field, GS_PROBLEM_FIELD_MAX, "%.*s/%s", has_ops ? (int)length - 4 : 0, prefix != NULL ? prefix : "",
             member);
}

bool gs_write_wants_etag(const struct gs_write_change *change) {
    return change->precondition.has_etag || change->precondition.has_base;
}

static int check_precondition(const struct gs_write_change *change, const struct gs_write_target *target,
                              struct gs_write_result *result) {
    const struct gs_precondition *wanted = &change->precondition;
    uint64_t version = target->version;
    bool exists = gs_aggregate_exists(target->aggregate);
    struct gs_problem *problem = &result->problem;
    int error = 0;
    if (wanted->has_version && wanted->version != version) {
        char field[GS_PROBLEM_FIELD_MAX];
        name_member(change->prefix, "expectedVersion", field);
        error = gs_problem_set(problem, GS_EVERSIONCONFLICT, field, "the aggregate is at version %llu, not %llu",
                               (unsigned long long)version, (unsigned long long)wanted->version);
    } else if (wanted->has_base && strcmp(target->etag, wanted->base) != 0) {
        error = gs_problem_set(problem, GS_EVERSIONCONFLICT, "Base-Version",
                               "the aggregate has changed since the base version");
    } else if (wanted->must_not_exist && exists) {
        error = gs_problem_set(problem, GS_EPRECONDITION, "If-None-Match", "the aggregate already exists");
    } else if (wanted->must_exist && !exists) {
        error = gs_problem_set(problem, GS_EPRECONDITION, "If-Match", "the aggregate does not exist");
    } else if (wanted->has_etag && strcmp(target->etag, wanted->etag) != 0) {
        error = gs_problem_set(problem, GS_EPRECONDITION, "If-Match", "the aggregate has changed: its ETag is %s",
                               target->etag[0] != '\0' ? target->etag : "none");
    }
    if (error != 0) {
        result->has_current_version = true;
        result->current_version = version;
    }
    return error;
}

/* A region that cannot reach its heir serves clients before its merge, with versions that it has served before. */
static int check_merged(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_write_target *target, struct gs_problem *problem) {
    return change->precondition.has_version && !target->write->internal &&
                   gs_lost_write_is_awaited(core, change->aggregate_type, change->aggregate_id)
               ? gs_problem_set(problem, GS_EOVERLOADED, "",
                                "the aggregate's version is not known until this region has merged the writes that "
                                "preceded its suspension")
               : 0;
}

/* A client may not create an aggregate that no URL can name. */
static int check_new_name(const struct gs_write_change *change, const struct gs_write_target *target,
                          struct gs_problem *problem) {
    bool bad_type = gs_is_dot_name(change->aggregate_type);
    if ((!bad_type && !gs_is_dot_name(change->aggregate_id)) || target->write->internal ||
        gs_aggregate_exists(target->aggregate)) {
        return 0;
    }
    char field[GS_PROBLEM_FIELD_MAX];
    name_member(change->prefix, bad_type ? "aggregateType" : "aggregateId", field);
    return gs_problem_set(problem, GS_EINVAL, field, GS_DOT_NAME_REASON);
}

static int check_home(const struct gs_core *core, const struct gs_write_change *change, struct gs_problem *problem) {
    char field[GS_PROBLEM_FIELD_MAX];
    name_member(change->prefix, "home", field);
    return gs_home_step_of(core, change->aggregate_type) == GS_HOME_OWNED
               ? gs_transfer_admit(core, change->home, field, problem)
               : gs_problem_set(problem, GS_EINVAL, field, "the type's schema does not have \"writes\":\"home\"");
}

void gs_write_stored_ops(const struct gs_core *core, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops) {
    const struct gs_rules *rules = change->kind == GS_WRITE_OPS ? gs_rules_find(core, change->aggregate_type) : NULL;
    *ret_ops = change->ops;
    gs_schema_store_ops(rules != NULL ? &rules->schema : NULL, aggregate, arena, ret_ops, change->op_count);
}

/* The ops of a change: as given, or "unset everything". */
static int list_ops(const struct gs_core *core, const struct gs_aggregate *aggregate,
                    const struct gs_write_change *change, struct gs_arena *arena, const struct gs_op **ret_ops,
                    uint32_t *ret_count, struct gs_problem *problem) {
    static const struct gs_op unset_root = {.kind = GS_OP_UNSET, .leaves_rights = true};
    if (change->kind == GS_WRITE_OPS) {
        *ret_count = change->op_count;
        return gs_transfers_resolve(core, change, arena, ret_ops, problem);
    }
    if (change->kind == GS_WRITE_BACK) {
        *ret_ops = change->ops;
        *ret_count = change->op_count;
        return 0;
    }
    if (change->kind == GS_WRITE_DELETE && change->base == NULL) {
        gs_spend_delete_ops(core, change, aggregate, arena, ret_ops, ret_count);
        return 0;
    }
    *ret_ops = &unset_root;
    *ret_count = 1;
    return 0;
}

/* What is wrong with one of the ops that a document became is told by the field that it is about: nobody has numbered
 * these ops but we. */
static void name_field(const struct gs_op *ops, uint32_t count, struct gs_problem *problem) {
    unsigned long number = problem->field[0] == '/' ? strtoul(problem->field + 1, NULL, 10) : count;
    struct gs_buffer path = {0};
    if (number < count) {
        gs_path_write(&ops[number].path, &path);
        gs_buffer_byte(&path, '\0');
        snprintf(problem->field, sizeof problem->field, "%s", (const char *)path.bytes);
        gs_buffer_close(&path);
    }
}

/* What does not fit the current state, though it fitted what the writer saw: the two have to be brought together by who
 * knows what is meant. */
static int refuse_merge(uint64_t version, struct gs_write_result *result) {
    struct gs_problem cause = result->problem;
    result->has_current_version = true;
    result->current_version = version;
    return gs_problem_set(&result->problem, GS_EVERSIONCONFLICT, cause.field, "%s", cause.detail);
}

/* "/ops/3/by": of the ops as they were given. With `given`, an op that came from a document blames its value. */
static void renumber(const char *prefix, const uint32_t *numbers, uint32_t count, const struct gs_op *given,
                     struct gs_problem *problem) {
    size_t length = strlen(prefix);
    char *end = NULL;
    char rest[32];
    if (strncmp(problem->field, prefix, length) != 0 || problem->field[length] != '/') {
        return;
    }
    unsigned long number = strtoul(problem->field + length + 1, &end, 10);
    if (number < count) {
        snprintf(rest, sizeof rest, "%.31s",
                 given != NULL && gs_op_sets_document(&given[numbers[number]]) ? "/value" : end);
        snprintf(problem->field, sizeof problem->field, "%s/%u%s", prefix, (unsigned)numbers[number], rest);
    }
}

/* The op of the change that the problem is about, if it is a `require` with a reason; or NULL. */
static const struct gs_op *find_guard(const struct gs_write_change *change, const char *prefix,
                                      const struct gs_problem *problem) {
    size_t length = strlen(prefix);
    if (change->kind != GS_WRITE_OPS || strncmp(problem->field, prefix, length) != 0 || problem->field[length] != '/') {
        return NULL;
    }
    unsigned long number = strtoul(problem->field + length + 1, NULL, 10);
    return number < change->op_count && gs_op_reason(&change->ops[number]).length > 0 ? &change->ops[number] : NULL;
}

static bool grants(const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->count && !any; i++) {
        any = delta->changes[i].kind == GS_OP_GRANT_ONCE;
    }
    return any;
}

/* True if the delta should also record operations that have no effect now, such as a `max` below the current value. */
static bool records_attempts(const struct gs_core *core, const struct gs_write *write,
                             const struct gs_write_change *change) {
    bool any = false;
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && !write->internal && i < change->op_count && !any; i++) {
        any = gs_op_may_be_attempt((int)change->ops[i].kind);
    }
    return any && gs_volatile_ttl_ms(core, change->aggregate_type) == 0;
}

/* What this region lacks may be its to draw, and what it grants may be nobody's to draw yet (keepers.h): that is only
 * looked at when it matters. */
static int prepare_ops(const struct gs_core *core, const struct gs_write_change *change,
                       const struct gs_aggregate *aggregate, const struct gs_op *ops, uint32_t count,
                       struct gs_stamp *stamp, const char *prefix, struct gs_arena *arena, struct gs_delta *ret_delta,
                       struct gs_problem *problem) {
    stamp->draws = stamp->overdraws;
    stamp->adds_initial = false;
    stamp->takes_count = 0;
    /* Few writes need the rights of other origins. One that may overdraw would not report that it does. */
    if (stamp->overdraws) {
        gs_drain_list_lenders(core, arena, &stamp->takes_from, &stamp->takes_count);
    }
    int error = gs_aggregate_prepare(aggregate, ops, count, stamp, prefix, arena, ret_delta, problem);
    if (error == GS_EBOUND && !stamp->overdraws) {
        gs_drain_list_lenders(core, arena, &stamp->takes_from, &stamp->takes_count);
        if (stamp->takes_count > 0) {
            *problem = (struct gs_problem){0};
            error = gs_aggregate_prepare(aggregate, ops, count, stamp, prefix, arena, ret_delta, problem);
        }
    }
    if (error == GS_EBOUND && !stamp->draws && gs_keeper_is_self(core, change->aggregate_type, change->aggregate_id)) {
        *problem = (struct gs_problem){0};
        stamp->draws = true;
        error = gs_aggregate_prepare(aggregate, ops, count, stamp, prefix, arena, ret_delta, problem);
        if (error == 0 && gs_loan_lender(core, change->aggregate_type, change->aggregate_id) != NULL) {
            gs_loan_limit_draws(aggregate, ret_delta);
        }
    }
    struct gs_keeper keeper;
    if ((error == GS_EBOUND || (error == 0 && grants(ret_delta))) && !gs_keepers_can_begin(core, &keeper)) {
        *problem = (struct gs_problem){0};
        stamp->adds_initial = true;
        error = gs_aggregate_prepare(aggregate, ops, count, stamp, prefix, arena, ret_delta, problem);
    }
    return error;
}

/* What the node writes itself is what others have written, or leads back to what was: it must get in as it is. */
static const struct gs_rules *find_rules(const struct gs_core *core, const struct gs_write *write,
                                         const struct gs_write_change *change) {
    return !write->internal && change->kind != GS_WRITE_BACK ? gs_rules_find(core, change->aggregate_type) : NULL;
}

int gs_write_resolve_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_aggregate *aggregate,
                         const struct gs_write_change *change, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count, struct gs_problem *problem) {
    const struct gs_rules *rules = find_rules(core, write, change);
    const struct gs_schema *schema = rules != NULL ? &rules->schema : NULL;
    const struct gs_aggregate *seen = change->base != NULL ? change->base : aggregate;
    if (change->kind == GS_WRITE_PUT) {
        return gs_document_resolve(schema, seen, change->document, arena, ret_ops, ret_count, problem);
    }
    struct gs_write_change stored = *change;
    stored.leaves_shares = change->leaves_shares || write->internal;
    if (change->kind == GS_WRITE_OPS) {
        gs_schema_store_ops(schema, aggregate, arena, &stored.ops, stored.op_count);
        gs_merges_resolve_ops(gs_merged_list(core), aggregate, arena, &stored.ops, stored.op_count);
    }
    return list_ops(core, aggregate, &stored, arena, ret_ops, ret_count, problem);
}

static bool has_client_ops(const struct gs_write *write, const struct gs_write_change *change) {
    return change->kind == GS_WRITE_OPS && !write->internal;
}

static int add_used_names(const struct gs_write_change *change, const struct gs_aggregate *aggregate,
                          struct gs_arena *arena, const struct gs_op **ops, uint32_t *count,
                          struct gs_problem *problem) {
    int error = gs_aggregate_use_names(aggregate, change->used_names, arena, ops, count);
    if (error != GS_EINVAL) {
        return error;
    }
    char field[GS_PROBLEM_FIELD_MAX];
    name_member(change->prefix, "usedNames", field);
    return gs_problem_set(problem, error, field, "must be a list of used names, exactly as an export returns it");
}

/* Removes the violations from `first` on that do not apply to an administrator's import. */
static void exempt_import(struct gs_violations *violations, uint32_t first) {
    uint32_t count = first;
    for (uint32_t i = first; i < violations->count; i++) {
        const char *rule = violations->items[i].rule;
        if (strcmp(rule, "transitions") != 0 && strcmp(rule, "maxGain") != 0) {
            violations->items[count++] = violations->items[i];
        }
    }
    violations->count = count;
}

/* Returns "type/id" in the arena, or NULL. */
static const char *copy_name(const struct gs_write_change *change, struct gs_arena *arena) {
    uint8_t key[GS_CELL_KEY_MAX];
    const struct gs_slice name = gs_cell_key(change->aggregate_type, change->aggregate_id, key);
    char *copy = gs_arena_alloc(arena, name.length + 1);
    memcpy(copy, name.bytes, name.length);
    copy[name.length] = '\0';
    return copy;
}

/* Only an operation on the whole aggregate depends on the result. */
static bool retains_expiry(const struct gs_core *core, const struct gs_write *write,
                           const struct gs_write_change *change, const struct gs_op *ops, uint32_t count) {
    bool matters = false;
    for (uint32_t i = 0; i < count && !matters; i++) {
        matters = ops[i].path.depth == 0 && ops[i].kind != GS_OP_REQUIRE &&
                  (ops[i].kind != GS_OP_EXPIRE || gs_map_get(ops[i].value, "at").length > 0);
    }
    return matters && !gs_event_type_has(write->event_type, GS_EVENTS_EXPIRE) && gs_joining_has_others(core) &&
           gs_home_step_of(core, change->aggregate_type) != GS_HOME_OWNED;
}

/* The previous release cannot read a stated amount, and counts a converted number toward `maxGain`. */
static int settle_amounts(const struct gs_core *core, const struct gs_write *write, const struct gs_rules *rules,
                          struct gs_arena *arena, struct gs_delta *delta, struct gs_problem *problem) {
    bool converts = false;
    for (uint32_t i = 0; rules != NULL && rules->counts_gains && i < delta->count; i++) {
        converts = converts || (gs_change_is_conversion(&delta->changes[i]) && !gs_is_admin_import(write->event_type));
    }
    gs_delta_state_first_amount(delta, arena);
    if ((!converts && delta->attempt_count == 0) || gs_forms_may_write(core, GS_FORM_ANSWERS)) {
        return 0;
    }
    if (converts) {
        return gs_problem_set(problem, GS_EOLDREGION, NULL,
                              "a register with maxGain can become a counter only after all regions are upgraded");
    }
    gs_delta_omit_amounts(delta, arena);
    return 0;
}

int gs_write_prepare_change(struct gs_core *core, const struct gs_write_change *change,
                            const struct gs_write_target *target, struct gs_stamp *stamp,
                            struct gs_violations *violations, struct gs_delta *ret_delta,
                            struct gs_write_result *result) {
    struct gs_arena *arena = violations->arena;
    const struct gs_rules *rules = find_rules(core, target->write, change);
    const struct gs_aggregate *aggregate = target->aggregate;
    gs_write_stamp_name(core, change, stamp);
    int error = check_new_name(change, target, &result->problem);
    error = error != 0 || change->home.length == 0 ? error : check_home(core, change, &result->problem);
    error = error != 0 ? error : check_merged(core, change, target, &result->problem);
    error = error != 0 ? error : check_precondition(change, target, result);
    error = error != 0 ? error : gs_write_check_base(core, change, target, result);
    const struct gs_op *ops = NULL;
    const uint32_t *numbers = NULL;
    uint32_t count = 0;
    const struct gs_schema *schema = rules != NULL ? &rules->schema : NULL;
    if (error == 0) {
        error = gs_write_resolve_ops(core, target->write, aggregate, change, arena, &ops, &count, &result->problem);
    }
    if (error == 0 && change->used_names.length > 0) {
        error = add_used_names(change, aggregate, arena, &ops, &count, &result->problem);
    }
    stamp->schema = schema;
    const struct gs_op *given = ops;
    const uint32_t *given_numbers = NULL;
    if (error == 0 && has_client_ops(target->write, change)) {
        error = gs_document_expand_sets(aggregate, stamp, arena, &ops, &count, &given_numbers, &result->problem);
    }
    const uint32_t expanded_count = count;
    if (error == 0) {
        gs_spend_unset_ops(core, target->write, change, aggregate, stamp, arena, &ops, &count, &numbers);
    }
    stamp->base = change->base;
    stamp->retains_expiry = error == 0 && retains_expiry(core, target->write, change, ops, count);
    stamp->records_attempts = records_attempts(core, target->write, change);
    if (error == 0) {
        const char *prefix = change->kind == GS_WRITE_OPS && change->prefix != NULL ? change->prefix : "";
        error = prepare_ops(core, change, aggregate, ops, count, stamp, prefix, arena, ret_delta, &result->problem);
        if (error != 0 && change->kind != GS_WRITE_OPS) {
            name_field(ops, count, &result->problem);
        } else if (error != 0 && numbers != NULL) {
            renumber(prefix, numbers, count, NULL, &result->problem);
        }
        if (error != 0 && given_numbers != NULL) {
            renumber(prefix, given_numbers, expanded_count, given, &result->problem);
        }
        result->guard = error == GS_EGUARD ? find_guard(change, prefix, &result->problem) : NULL;
        error = error == GS_ETYPE && change->base != NULL ? refuse_merge(target->version, result) : error;
    }
    error = error != 0 ? error : settle_amounts(core, target->write, rules, arena, ret_delta, &result->problem);
    if (error == 0 && target->write->limits != NULL) {
        error = gs_size_limit_admit(core, target->write, change, aggregate, ret_delta, result);
        error = error == GS_ETOOBIG ? gs_size_limit_excuse(core, target->write, change, aggregate, result) : error;
    }
    if (error == 0 && rules != NULL && rules->counts_gains) {
        uint8_t key[GS_CELL_KEY_MAX];
        error = gs_gains_admit(gs_rules_gains(core), &rules->schema,
                               gs_cell_key(change->aggregate_type, change->aggregate_id, key), target->write->actor,
                               ret_delta, &result->problem);
    }
    if (error == 0 && rules != NULL) {
        const uint32_t earlier = violations->count;
        gs_rules_judge(core, change, aggregate, ret_delta, target->rehearsed, violations);
        if (gs_is_admin_import(target->write->event_type)) {
            exempt_import(violations, earlier);
            return 0;
        }
        error = gs_check_judge(core, change, target, ret_delta, violations, &result->problem);
        if (earlier == 0 && violations->count > 0) {
            result->violated = copy_name(change, result->arena);
        }
        if (error == 0 && violations->count == 0 &&
            !gs_check_accepts_runners_up(core, change, target, ret_delta, arena)) {
            stamp->records_attempts = false;
            error = prepare_ops(core, change, aggregate, ops, count, stamp, "", arena, ret_delta, &result->problem);
            error = error != 0 ? error : settle_amounts(core, target->write, rules, arena, ret_delta, &result->problem);
        }
    }
    return error;
}

/* Two changes of one event to one aggregate would each be blind to the other. */
static int check_distinct(const struct gs_write *write, struct gs_problem *problem) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (gs_slice_compare(write->changes[i].aggregate_type, write->changes[j].aggregate_type) == 0 &&
                gs_slice_compare(write->changes[i].aggregate_id, write->changes[j].aggregate_id) == 0) {
                return gs_problem_set(problem, GS_EINVAL, "/changes", "changes %u and %u name the same aggregate", j,
                                      i);
            }
        }
    }
    return 0;
}

static int check_ops(const struct gs_write_change *change, struct gs_problem *problem) {
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && i < change->op_count; i++) {
        if (change->ops[i].kind == GS_OP_TAKEOVER) {
            char field[GS_PROBLEM_FIELD_MAX];
            snprintf(field, sizeof field, "%s/%u/op", change->prefix != NULL ? change->prefix : "", (unsigned)i);
            return gs_problem_set(problem, GS_EUNKNOWNOP, field, "the takeover op is reserved for internal use");
        }
    }
    return 0;
}

static int check_reserved(const struct gs_write *write, struct gs_problem *problem) {
    for (uint32_t i = 0; i < write->change_count && !write->internal; i++) {
        struct gs_slice type = write->changes[i].aggregate_type;
        struct gs_slice home_of;
        if (gs_home_names(type, &home_of)) {
            return gs_problem_set(problem, GS_EINVAL, "aggregateType",
                                  "the aggregate types %s… are reserved for internal use", GS_HOME_PREFIX);
        }
        if (gs_type_is_internal(type)) {
            return gs_problem_set(problem, GS_EINVAL, "aggregateType",
                                  "the aggregate type %.*s is reserved for internal use", (int)type.length,
                                  (const char *)type.bytes);
        }
        int error = check_ops(&write->changes[i], problem);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

int gs_write_check(const struct gs_write *write, struct gs_problem *problem) {
    int error = check_distinct(write, problem);
    return error != 0 ? error : check_reserved(write, problem);
}

/* A foreign aggregate can only be erased (state/foreign_erasure.h). */
static int check_owned(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem) {
    for (uint32_t i = 0; core->config.is_successor && i < write->change_count; i++) {
        const struct gs_slice id = write->changes[i].aggregate_id;
        if (write->changes[i].kind != GS_WRITE_ERASE &&
            gs_core_is_foreign(core, write->changes[i].aggregate_type, id)) {
            return gs_problem_set(problem, GS_EINVAL, "aggregateId", "the id %.*s belongs to shard %u", (int)id.length,
                                  (const char *)id.bytes, (unsigned)gs_shard_of(id, core->config.shard.count));
        }
    }
    return 0;
}

/* Neither in an event of durable state, nor in one command that stands or falls with it. */
static int check_durable(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_slice type = write->changes[i].aggregate_type;
        if (gs_volatile_ttl_ms(core, type) > 0 && write->changes[i].kind != GS_WRITE_ERASE) {
            return gs_problem_set(problem, GS_EVOLATILE, "aggregateType",
                                  "aggregates of type %.*s are volatile, and cannot change together with durable ones",
                                  (int)type.length, (const char *)type.bytes);
        }
    }
    return 0;
}

static int prepare_erasure(const struct gs_write_change *change, const struct gs_stamp *stamp,
                           struct gs_delta *ret_delta, struct gs_problem *problem) {
    if (gs_erasure_is_forbidden(change->aggregate_type)) {
        return gs_problem_set(problem, GS_EINVAL, "type", "the types gs.… belong to the node and cannot be erased");
    }
    *ret_delta = (struct gs_delta){.origin = stamp->origin, .seq = stamp->seq, .clock = stamp->clock, .erases = true};
    return 0;
}

/* An erasure is recorded once: a second one writes no event, unless it is meant to repeat the removal. */
static bool repeats_erasure(const struct gs_core *core, const struct gs_write *write) {
    return write->change_count > 0 && write->changes[0].kind == GS_WRITE_ERASE &&
           gs_slice_is(write->event_type, GS_ERASE_EVENT_TYPE) &&
           !(write->change_count > 1 &&
             gs_slice_is(write->changes[1].ops[0].path.names[0], GS_ERASURE_REPEATED_MEMBER)) &&
           gs_erasure_is_recorded(core, write->changes[0].aggregate_type, write->changes[0].aggregate_id);
}

static int check_feature_level(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem) {
    const char *region = gs_forms_who_lacks(core, write->feature_level);
    return region == NULL ? 0
                          : gs_problem_set(problem, GS_EOLDREGION, NULL,
                                           "region %s has not yet declared support for this feature: upgrade, start or "
                                           "retire that region",
                                           region);
}

static void fill_event(const struct gs_write *write, const struct gs_stamp *stamp, struct gs_event *event) {
    *event = (struct gs_event){
        .seq = stamp->seq,
        .clock = stamp->clock,
        .event_type = write->event_type,
        .actor = write->actor,
        .idempotency = gs_personal_add_salt(&write->idempotency),
        .has_detached = write->detached.length > 0,
        .detached = write->detached,
        .change_count = write->change_count,
    };
}

int gs_write_prepare_part(struct gs_core *core, const struct gs_write *write, size_t bytes, struct gs_arena *arena,
                          struct gs_event *ret_event) {
    struct gs_event_change *changes = gs_arena_alloc(arena, (write->change_count + 1) * sizeof *changes);
    struct gs_stamp stamp = {
        .origin = core->origins.self->origin,
        .seq = core->log.writer.first_seq + core->log.writer.count,
        .clock = gs_clocks_next_timestamp(core),
    };
    struct gs_problem problem;
    uint32_t count = 0;
    int error = 0;
    for (uint32_t i = 0; i < write->change_count && error == 0; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct gs_event_change part = {.aggregate_type = change->aggregate_type,
                                       .aggregate_id = change->aggregate_id,
                                       .seal = gs_personal_seal(core, change)};
        struct gs_cell *cell;
        const struct gs_aggregate *aggregate = target_of(core, NULL, change, &cell).aggregate;
        const struct gs_op *ops = NULL;
        uint32_t op_count = 0;
        error = gs_write_resolve_ops(core, write, aggregate, change, arena, &ops, &op_count, &problem);
        stamp.base = change->base;
        if (error == 0 && has_client_ops(write, change)) {
            const struct gs_rules *rules = find_rules(core, write, change);
            const uint32_t *numbers = NULL;
            struct gs_stamp typed = stamp;
            typed.schema = rules != NULL ? &rules->schema : NULL;
            error = gs_document_expand_sets(aggregate, &typed, arena, &ops, &op_count, &numbers, &problem);
        }
        if (error == 0) {
            stamp.retains_expiry = retains_expiry(core, write, change, ops, op_count);
            error = gs_aggregate_prepare_part(aggregate, ops, op_count, &stamp, bytes / write->change_count, arena,
                                              &part.delta);
            error = error != 0 ? error : settle_amounts(core, write, NULL, arena, &part.delta, &problem);
        }
        if (error == 0 && part.delta.count > 0) {
            changes[count++] = part;
            stamp.first_index = gs_change_last_index(&part.delta.changes[part.delta.count - 1]) + 1;
        }
    }
    *ret_event = (struct gs_event){.seq = stamp.seq,
                                   .clock = stamp.clock,
                                   .event_type = write->event_type,
                                   .actor = write->actor,
                                   .change_count = count,
                                   .changes = changes};
    return error;
}

int gs_write_prepare(struct gs_core *core, struct gs_write_scratch *scratch, const struct gs_write *write,
                     struct gs_arena *arena, struct gs_prepared *ret_prepared, struct gs_write_result *result) {
    int error = gs_write_check(write, &result->problem);
    error = error != 0 ? error : check_owned(core, write, &result->problem);
    error = error != 0 ? error : check_durable(core, write, &result->problem);
    error = error != 0 ? error : gs_erasure_admit(core, write, &result->problem);
    error = error != 0 ? error : check_feature_level(core, write, &result->problem);
    if (error != 0) {
        return error;
    }
    struct gs_event_change *changes = gs_arena_alloc(arena, (write->change_count + 1) * sizeof *changes);
    struct gs_cell **cells = gs_arena_alloc(arena, (write->change_count + 1) * sizeof *cells);
    struct gs_stamp stamp = {
        .origin = core->origins.self->origin,
        .seq = core->log.writer.first_seq + core->log.writer.count,
        .clock = gs_clocks_next_timestamp(core),
    };
    struct gs_write_trial *trial = scratch != NULL ? gs_scratch_trial(scratch) : NULL;
    struct gs_searches searches = {0};
    /* An internal write carries what a region has already accepted, and a rehearsed write must not fail. */
    if (!write->internal && !gs_checks_are_rehearsed(core)) {
        stamp.searches = scratch != NULL ? gs_scratch_searches(scratch) : &searches;
    }
    stamp.overdraws = trial != NULL;
    stamp.ret_lacking = trial != NULL ? &trial->path : NULL;
    const uint64_t earlier_check_steps = gs_check_total_steps(core);
    bool has_changes = write->cancels;
    struct gs_violations violations = {.arena = arena};
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct gs_write_target target = target_of(core, scratch, change, &cells[i]);
        target.write = write;
        target.earlier_check_steps = earlier_check_steps;
        changes[i] = (struct gs_event_change){.aggregate_type = change->aggregate_type,
                                              .aggregate_id = change->aggregate_id,
                                              .seal = gs_personal_seal(core, change)};
        if (result->changes != NULL) {
            result->changes[i].awaits_expiry = false;
        }
        result->already_applied = gs_write_is_applied(change, target.aggregate);
        if (result->already_applied) {
            continue;
        }
        if (trial != NULL) {
            trial->change = change;
        }
        const struct gs_aggregate *const stored = target.aggregate;
        struct gs_aggregate *spent = NULL;
        if (!write->internal && is_hidden(cells[i], &target) &&
            !gs_timers_write_precedes_expiry(core, write, cells[i])) {
            gs_write_after_expiry(core, target.aggregate, &spent);
            target.aggregate = spent;
        }
        if (change->kind == GS_WRITE_ERASE) {
            error = prepare_erasure(change, &stamp, &changes[i].delta, &result->problem);
            has_changes = has_changes || cells[i] == NULL || !cells[i]->erased;
        } else {
            error = gs_write_prepare_change(core, change, &target, &stamp, &violations, &changes[i].delta, result);
        }
        if (error == 0 && trial == NULL && !write->internal) { /* a trial assumes that other regions respond */
            const bool is_hidden = gs_write_meets_expired(core, write, cells[i]);
            if (is_hidden || gs_write_comes_too_early(core, cells[i], &changes[i])) {
                GS_ASSERT(result->changes != NULL);
                result->changes[i].awaits_expiry = !is_hidden || changes[i].delta.count > 0;
            } else if (spent != NULL) {
                error = gs_write_check_recreation(core, stored, &changes[i].delta, &result->problem);
            } else if (change->kind != GS_WRITE_BACK && cells[i] != NULL &&
                       (cells[i]->leaves_rights || scratch != NULL)) {
                error = gs_write_check_counters(core, change, stored, &changes[i].delta, result);
            }
        }
        gs_aggregate_free(spent);
        result->spends = result->spends || (error == 0 && gs_delta_spends(&changes[i].delta));
        /* A suspension may let the aggregate expire at its old time. */
        result->renews = result->renews || (error == 0 && cells[i] != NULL && cells[i]->expiry != 0 &&
                                            gs_expiry_renews(&changes[i].delta));
        if ((result->spends || result->renews || error == GS_EBOUND) && (!write->internal || write->cancels) &&
            gs_peer_lease_is_fenced(core)) {
            return gs_peer_lease_refuse(core, &result->problem);
        }
        if (error != 0) {
            if (result->problem.code == 0) {
                gs_problem_set(&result->problem, error, "", "%s", gs_error_message(error));
            }
            return error;
        }
        const struct gs_delta *delta = &changes[i].delta;
        has_changes = has_changes || delta->count > 0 || change->kind == GS_WRITE_OPS;
        if (delta->count > 0) {
            stamp.first_index = gs_change_last_index(&delta->changes[delta->count - 1]) + 1;
        }
    }
    if (violations.count > 0) {
        return gs_rules_refuse(&violations, result);
    }
    if (scratch == NULL && gs_write_check_reuse(write, result) != 0) {
        return GS_EOVERLOADED;
    }
    if (scratch == NULL) {
        gs_write_add_purges(core, write, cells, changes, arena);
    }
    fill_event(write, &stamp, &ret_prepared->event);
    ret_prepared->event.changes = changes;
    ret_prepared->cells = cells;
    ret_prepared->has_changes = has_changes && !repeats_erasure(core, write);
    return 0;
}
