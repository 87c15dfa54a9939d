#include "node/core/write/write.h"
#include "node/base/assertion.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/rules/rules.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/erasure.h"
#include "node/core/volatile/precedence.h"
#include "node/core/volatile/private.h"
#include "node/core/volatile/repeatable.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/counted.h"
#include "node/core/write/prepare.h"
#include "node/model/render/document.h"

#include <string.h>

/* One change, carried out on a copy. */
struct staged {
    struct gs_volatile_state state; /* its aggregate is owned until it is put */
    struct gs_change_result *result;
};

/* The staged changes of one event or of an atomic batch. Each change sees the ones before it. */
struct staging {
    struct gs_searches searches;
    struct gs_arena arena;
    struct staged *items;
    uint32_t count, capacity;
    const struct gs_write *write; /* the write being staged */
};

static void close_staging(struct staging *staging) {
    for (uint32_t i = 0; i < staging->count; i++) {
        gs_aggregate_free(staging->items[i].state.aggregate);
    }
    gs_arena_close(&staging->arena);
}

/* Finds the state to which the change applies, and the stamp that the write must exceed. */
static struct gs_write_target find_target(const struct gs_core *core, const struct staging *staging,
                                          const struct gs_write_change *change, gs_hlc *ret_clock) {
    struct gs_write_target target = {.aggregate = core->cells.empty};
    *ret_clock = core->volatiles->clock;
    for (uint32_t i = staging->count; i > 0; i--) {
        const struct gs_volatile_state *state = &staging->items[i - 1].state;
        if (gs_slice_compare(state->type, change->aggregate_type) == 0 &&
            gs_slice_compare(state->id, change->aggregate_id) == 0) {
            target.aggregate = state->aggregate != NULL ? state->aggregate : core->cells.empty;
            target.version = state->version;
            *ret_clock = state->clock;
            return target;
        }
    }
    const struct gs_volatile_cell *cell = gs_volatile_find(core, change->aggregate_type, change->aggregate_id);
    if (cell != NULL) {
        target.aggregate = cell->aggregate != NULL ? cell->aggregate : core->cells.empty;
        target.version = cell->version;
        *ret_clock = cell->clock > *ret_clock ? cell->clock : *ret_clock;
        if (gs_write_wants_etag(change) && gs_aggregate_exists(target.aggregate)) {
            gs_volatile_etag(cell, target.etag);
        }
    }
    return target;
}

/* Rejects the features that need a log, or responses from other regions. */
static int check_change(const struct gs_write_change *change, uint64_t version, struct gs_write_result *result) {
    if (change->base != NULL) {
        result->has_current_version = true;
        result->current_version = version;
        return gs_problem_set(
            &result->problem, GS_EVERSIONCONFLICT, "Base-Version",
            "the aggregate has changed since the base version, and a volatile aggregate has no history to merge with");
    }
    if (change->kind == GS_WRITE_BACK) {
        return gs_problem_set(&result->problem, GS_EVOLATILE, "", "the aggregate is volatile: it has no history");
    }
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && i < change->op_count; i++) {
        if (change->ops[i].kind == GS_OP_TRANSFER) {
            return gs_problem_set(&result->problem, GS_EVOLATILE, change->prefix,
                                  "the aggregate is volatile: every region holds all rights of its bounded counters");
        }
        if (change->ops[i].kind == GS_OP_EXPIRE) {
            return gs_problem_set(&result->problem, GS_EVOLATILE, change->prefix,
                                  "the aggregate is volatile: the schema of its type sets when it expires");
        }
    }
    return 0;
}

/* An empty document removes everything, including rights of bounded counters, which no later event could spend. It is
 * therefore applied to an empty state. */
static int prepare_empty(struct gs_core *core, const struct gs_write_change *change, struct gs_stamp *stamp,
                         struct gs_arena *arena, struct gs_write_target *target, struct gs_delta *ret_delta) {
    static const uint8_t empty_map = 0x80;
    if (change->kind != GS_WRITE_PUT || change->document.length != 1 || change->document.bytes[0] != empty_map) {
        return 0;
    }
    struct gs_write_change bare = *change;
    struct gs_write validated = *target->write; /* the write was already validated against the real state */
    struct gs_violations none = {.arena = arena};
    struct gs_write_result result = {0};
    bare.precondition = (struct gs_precondition){0};
    validated.internal = true;
    target->aggregate = core->cells.empty;
    const struct gs_write_target on_nothing = {
        .aggregate = core->cells.empty, .write = &validated, .version = target->version};
    return gs_write_prepare_change(core, &bare, &on_nothing, stamp, &none, ret_delta, &result);
}

/* True for a DELETE of a missing aggregate. Every other change writes, if only to renew the TTL. */
static bool is_idle(const struct gs_write_change *change, const struct gs_write_target *target) {
    return change->kind == GS_WRITE_DELETE && !gs_aggregate_exists(target->aggregate);
}

static int stage_change(struct gs_core *core, struct staging *staging, const struct gs_write_change *change,
                        struct gs_violations *violations, struct gs_change_result *ret_change,
                        struct gs_write_result *result) {
    gs_hlc last = 0;
    struct gs_write_target target = find_target(core, staging, change, &last);
    target.write = staging->write;
    struct gs_stamp stamp = {.origin = gs_volatile_writer, .clock = gs_hlc_next(last, core->now_ms)};
    stamp.seq = stamp.clock;
    stamp.searches = staging->write->internal ? NULL : &staging->searches;
    struct gs_delta delta;
    ret_change->version = target.version;
    result->already_applied = gs_write_is_applied(change, target.aggregate);
    if (result->already_applied) {
        return 0;
    }
    int error = check_change(change, target.version, result);
    bool existed = gs_aggregate_exists(target.aggregate);
    error = error != 0 ? error : gs_write_prepare_change(core, change, &target, &stamp, violations, &delta, result);
    error = error != 0 ? error : prepare_empty(core, change, &stamp, &staging->arena, &target, &delta);
    if (error == 0) {
        gs_counted_report(core, change, target.aggregate, &delta, result->arena, ret_change);
    }
    if (error != 0 || is_idle(change, &target)) {
        return error;
    }
    struct staged staged = {.result = ret_change,
                            .state = {.type = change->aggregate_type,
                                      .id = change->aggregate_id,
                                      .version = target.version + 1,
                                      .clock = stamp.clock,
                                      .origin = core->origins.self->origin,
                                      .left_ms = gs_volatile_ttl_ms(core, change->aggregate_type)}};
    if (change->kind != GS_WRITE_DELETE) {
        error = gs_volatile_apply_copy(core, change, target.aggregate, &delta, &staged.state);
    }
    if (error == GS_ETOOBIG) {
        gs_problem_set(&result->problem, error, "", "a volatile aggregate can have at most %d bytes",
                       GS_VOLATILE_AGGREGATE_BYTES_MAX);
    }
    if (error == 0) {
        gs_arena_grow(&staging->arena, &staging->items, staging->count, &staging->capacity, 4, sizeof staged);
        ret_change->created = !existed;
        ret_change->version = staged.state.version;
        staging->items[staging->count++] = staged;
    }
    return error;
}

static int check_write(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem) {
    int error = gs_write_check(write, problem);
    error = error != 0 ? error : gs_erasure_admit(core, write, problem);
    for (uint32_t i = 0; i < write->change_count && error == 0; i++) {
        if (gs_volatile_ttl_ms(core, write->changes[i].aggregate_type) == 0) {
            error = gs_problem_set(problem, GS_EVOLATILE, "/changes",
                                   "volatile and durable aggregates cannot change in one event");
        }
    }
    return error == 0 && write->idempotency.present ? gs_volatile_check_repeatable(write, problem) : error;
}

/* Stages the changes of one event. A rejection is reported in the result. */
static int stage(struct gs_core *core, struct staging *staging, const struct gs_write *write,
                 struct gs_write_result *result) {
    uint32_t before = staging->count;
    staging->write = write;
    struct gs_violations violations = {.arena = &staging->arena};
    int error = check_write(core, write, &result->problem);
    for (uint32_t i = 0; i < write->change_count && error == 0; i++) {
        error = stage_change(core, staging, &write->changes[i], &violations, &result->changes[i], result);
    }
    error = error == 0 && violations.count > 0 ? gs_rules_refuse(&violations, result) : error;
    result->is_volatile = true;
    result->unchanged = error == 0 && staging->count == before && write->change_count > 0;
    result->origin = core->origins.self->origin;
    result->clock = staging->count > before ? staging->items[staging->count - 1].state.clock : 0;
    return error != 0 ? gs_write_fail(result, error) : 0;
}

/* True if there is room for all of it. Players leave a quarter of the capacity to servers. */
static bool has_room(const struct gs_core *core, const struct gs_command *command, const struct staging *staging) {
    const size_t quarters = command->player.length > 0 ? 3 : 4;
    const struct gs_volatile *all = core->volatiles;
    size_t count = all->cells.count;
    size_t bytes = all->bytes;
    for (uint32_t i = 0; i < staging->count; i++) {
        const struct gs_volatile_state *state = &staging->items[i].state;
        const struct gs_volatile_cell *cell = gs_volatile_find(core, state->type, state->id);
        size_t size = state->aggregate != NULL ? gs_aggregate_bytes(state->aggregate) : 0;
        size_t there = cell != NULL ? cell->bytes : 0;
        count += cell == NULL ? 1 : 0;
        bytes += size > there ? size - there : 0;
    }
    return staging->count == 0 || ((count <= GS_VOLATILE_AGGREGATES_MAX * quarters / 4 || count == all->cells.count) &&
                                   (bytes <= GS_VOLATILE_BYTES_MAX * quarters / 4 || bytes == all->bytes));
}

static void put_all(struct gs_core *core, const struct gs_command *command, struct staging *staging,
                    struct gs_update *update) {
    for (uint32_t i = 0; i < staging->count; i++) {
        struct gs_volatile_state *state = &staging->items[i].state;
        core->volatiles->clock = state->clock > core->volatiles->clock ? state->clock : core->volatiles->clock;
        struct gs_buffer removals = {0};
        gs_volatile_rank(core, command->player.length > 0, state, &removals);
        gs_volatile_put(core, state, update);
        state->aggregate = NULL;
        gs_buffer_close(&removals);
    }
}

static int fill_result(struct gs_core *core, struct gs_command *command, uint32_t index) {
    const struct gs_write *write = &command->request.write.writes[index];
    struct gs_write_result *result = &command->result.write.items[index];
    result->region = gs_arena_copy(&command->arena, core->origins.self->region, strlen(core->origins.self->region) + 1);
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        if (command->request.write.want_views || command->request.write.want_tags) {
            const struct gs_volatile_cell *cell = gs_volatile_find(core, change->aggregate_type, change->aggregate_id);
            result->changes[i].view = gs_volatile_view(core, cell, change->aggregate_type, change->aggregate_id);
            if (result->changes[i].view == NULL) {
                return GS_ENOMEM;
            }
        }
    }
    return 0;
}

/* Adds the current ETag to the result of a conflicting write, as the base for the client's retry. */
static void report_current(const struct gs_core *core, struct gs_command *command, uint32_t index) {
    const struct gs_write *write = &command->request.write.writes[index];
    struct gs_write_result *result = &command->result.write.items[index];
    const struct gs_volatile_cell *cell =
        write->change_count == 1
            ? gs_volatile_find(core, write->changes[0].aggregate_type, write->changes[0].aggregate_id)
            : NULL;
    if (!result->has_current_version || cell == NULL || cell->aggregate == NULL) {
        return;
    }
    const struct gs_rules *rules = gs_rules_find(core, cell->type);
    struct gs_buffer tag = {0};
    char etag[GS_ETAG_SIZE];
    gs_volatile_etag(cell, etag);
    gs_document_tag(etag, NULL, gs_document_aliases(rules != NULL ? &rules->schema : NULL, cell->aggregate), &tag);
    gs_buffer_byte(&tag, '\0');
    result->current_tag = gs_arena_copy(&command->arena, tag.bytes, tag.length);
    gs_buffer_close(&tag);
}

int gs_volatile_write(struct gs_core *core, struct gs_command *command, uint32_t index, struct gs_update *update) {
    struct gs_write_result *result = &command->result.write.items[index];
    struct staging staging = {0};
    int failed = 0;
    int error = gs_access_admit_write(core, command, index);
    error = error != 0 ? error : stage(core, &staging, &command->request.write.writes[index], result);
    if (error == 0 && !has_room(core, command, &staging)) {
        error = gs_write_fail(result, GS_EOVERLOADED);
    }
    if (error == 0) {
        put_all(core, command, &staging, update);
        failed = fill_result(core, command, index);
    } else {
        report_current(core, command, index);
    }
    close_staging(&staging);
    return failed;
}

/* Writes several events atomically. */
static int write_atomic(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    struct staging staging = {0};
    int failed = 0;
    int error = 0;
    for (uint32_t i = 0; i < command->request.write.count && error == 0; i++) {
        error = gs_access_admit_write(core, command, i);
        error = error != 0 ? error
                           : stage(core, &staging, &command->request.write.writes[i], &command->result.write.items[i]);
    }
    if (error == 0 && !has_room(core, command, &staging)) {
        error = gs_write_fail(&command->result.write.items[0], GS_EOVERLOADED);
    }
    if (error == 0) {
        put_all(core, command, &staging, update);
    }
    for (uint32_t i = 0; i < command->request.write.count && error == 0 && failed == 0; i++) {
        failed = fill_result(core, command, i);
    }
    close_staging(&staging);
    return failed;
}

bool gs_volatile_concerns(const struct gs_core *core, const struct gs_write *write) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        if (gs_volatile_ttl_ms(core, write->changes[i].aggregate_type) > 0 &&
            write->changes[i].kind != GS_WRITE_ERASE) {
            return true;
        }
    }
    return false;
}

bool gs_volatile_is_all(const struct gs_core *core, const struct gs_command *command) {
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        if (!gs_volatile_concerns(core, &command->request.write.writes[i])) {
            return false;
        }
    }
    return command->request.write.count > 0;
}

/* Why the command cannot be carried out as a whole, or 0. */
static int check_command(const struct gs_core *core, struct gs_command *command) {
    if (command->request.write.stored_in > 0) {
        return gs_problem_set(&command->problem, GS_EVOLATILE, "Stored-In",
                              "the aggregate is volatile: no region stores it on disk");
    }
    if (gs_left_behind_is_stale(core) && !core->mode.retired) {
        return gs_left_behind_refuse(command);
    }
    return core->mode.retired        ? GS_ERETIRED
           : gs_clocks_are_off(core) ? GS_ECLOCK
                                     : gs_drain_admit_write(core, &command->problem);
}

int gs_volatile_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    command->error = check_command(core, command);
    if (command->error == 0) {
        gs_write_allocate_results(command);
    }
    int failed = 0;
    if (command->error == 0 && command->request.write.atomic) {
        failed = write_atomic(core, command, update);
    }
    for (uint32_t i = 0;
         i < command->request.write.count && !command->request.write.atomic && command->error == 0 && failed == 0;
         i++) {
        failed = gs_volatile_write(core, command, i, update);
    }
    return failed;
}

/* True if the order has a name of this type. */
static bool has_any(const struct gs_order *order, struct gs_slice type) {
    struct gs_order_place place;
    struct gs_buffer key = {0};
    gs_buffer_append(&key, type.bytes, type.length);
    gs_buffer_byte(&key, '/');
    const struct gs_table_entry *entry = gs_order_after(order, gs_slice_make(key.bytes, key.length), &place);
    const bool has =
        entry != NULL && entry->key.length > key.length && memcmp(entry->key.bytes, key.bytes, key.length) == 0;
    gs_buffer_close(&key);
    return has;
}

int gs_volatile_admit(const struct gs_core *core, struct gs_slice type, uint32_t ttl_ms, struct gs_problem *problem) {
    bool was = gs_volatile_ttl_ms(core, type) > 0;
    if (was != (ttl_ms > 0) && has_any(was ? &core->volatiles->listed : &core->cells.listed, type)) {
        return gs_problem_set(problem, GS_EVOLATILE, "/lifetime/kind", "the type still has %s aggregates",
                              was ? "volatile" : "durable");
    }
    return 0;
}
