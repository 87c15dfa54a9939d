#include "node/core/actions/produce.h"

#include "node/base/local_memory.h"
#include "node/core/actions/cost.h"
#include "node/core/actions/migration.h"
#include "node/core/actions/names.h"
#include "node/core/origins/merged.h"
#include "node/core/replica.h"
#include "node/core/write/prepare.h"
#include "node/model/arena_take.h"
#include "node/model/render/event_changes.h"

#include <stdio.h>
#include <string.h>

enum { RECORDED_VALUES_MAX = 16384 /* in the event's data, which the core has to validate and hash */ };

static void write_key(struct gs_buffer *out, const char *key) {
    gs_write_str(out, key, strlen(key));
}

/* {"data":{"args":…,"result":…},"metadata":{"action":…,"migration":true,"player":…,"revision":…}} */
static int record_call(const struct gs_action_run *run, struct gs_slice args, struct gs_problem *problem) {
    struct gs_action_call *call = run->call;
    GS_LOCAL_MEMORY(local, 1024);
    struct gs_buffer map = {.memory = &local.memory};
    const bool has_revision = call->revision.length > 0;
    const bool is_migration = call->migration.name.length > 0;
    const struct gs_slice action = call->migration.exempt_action; /* which the event's type does not name */
    const uint32_t metadata = (action.length > 0 ? 1U : 0U) + (is_migration ? 1U : 0U) +
                              (call->player.length > 0 ? 1U : 0U) + (has_revision ? 1U : 0U);
    gs_write_map(&map, metadata > 0 ? 2 : 1);
    write_key(&map, "data");
    gs_write_map(&map, 2);
    write_key(&map, "args");
    gs_buffer_append(&map, args.bytes, args.length);
    write_key(&map, "result");
    if (call->result.length > 0) {
        gs_buffer_append(&map, call->result.bytes, call->result.length);
    } else {
        gs_write_nil(&map);
    }
    if (metadata > 0) {
        write_key(&map, "metadata");
        gs_write_map(&map, metadata);
    }
    if (action.length > 0) {
        write_key(&map, "action");
        gs_write_str(&map, action.bytes, action.length);
    }
    if (is_migration) {
        write_key(&map, "migration");
        gs_write_bool(&map, true);
    }
    if (call->player.length > 0) {
        write_key(&map, "player");
        gs_write_str(&map, call->player.bytes, call->player.length);
    }
    if (has_revision) {
        write_key(&map, "revision");
        gs_write_str(&map, call->revision.bytes, call->revision.length);
    }
    call->write.detached = gs_arena_take(run->arena, &map);
    struct gs_reader reader;
    gs_reader_init(&reader, call->write.detached.bytes, call->write.detached.length);
    reader.nodes_left = RECORDED_VALUES_MAX;
    gs_read_value(&reader);
    return reader.error == 0 ? 0
                             : gs_problem_set(problem, GS_ECHECK, "",
                                              "the arguments and the result may have %d values, nested %d levels deep",
                                              RECORDED_VALUES_MAX, GS_VALUE_DEPTH_MAX - 2);
}

/* Requests all evicted aggregates at once. */
static int load_changed(struct gs_action_run *run) {
    int outcome = 0;
    for (struct gs_action_target *target = run->targets; target != NULL && outcome >= 0; target = target->next) {
        const int error = target->change != NULL ? gs_action_run_load(run, target) : 0;
        outcome = error != 0 ? error : outcome;
    }
    return outcome;
}

/* Returns the location of a change's operations in the event, for errors. */
static const char *locate_ops(uint32_t index, struct gs_arena *arena) {
    char prefix[sizeof "/changes/4294967295/ops"];
    static const char *const first[] = {"/changes/0/ops", "/changes/1/ops", "/changes/2/ops", "/changes/3/ops"};
    if (index < sizeof first / sizeof *first) {
        return first[index];
    }
    snprintf(prefix, sizeof prefix, "/changes/%u/ops", (unsigned)index);
    return gs_arena_copy(arena, prefix, strlen(prefix) + 1);
}

int gs_action_produce_write(struct gs_action_run *run, struct gs_slice args, struct gs_write_result *result) {
    int error = load_changed(run);
    error = error != 0 ? error : gs_action_names_finish(run, &result->problem);
    error = error != 0 ? error : gs_migration_record(run, &result->problem);
    if (run->change_count == 0) {
        return error;
    }
    error = error != 0 ? error : record_call(run, args, &result->problem);
    error = error != 0 ? error : gs_action_charge_write(run, &result->problem);
    if (error != 0) {
        return error;
    }
    struct gs_write_change *changes = gs_arena_alloc(run->arena, run->change_count * sizeof *changes);
    result->changes = gs_arena_alloc(run->arena, run->change_count * sizeof *result->changes);
    uint32_t count = 0;
    for (const struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        if (target->change == NULL) {
            continue;
        }
        result->changes[count] = (struct gs_change_result){0};
        changes[count] = *target->change;
        changes[count].prefix = locate_ops(count, run->arena);
        count++;
    }
    run->call->write.changes = changes;
    run->call->write.change_count = count;
    return 0;
}

static void render_changes(const struct gs_action_run *run, const struct gs_event *event) {
    struct gs_buffer json = {0};
    gs_render_event_changes(gs_merged_list(run->core), event, &json);
    run->call->changes_json = gs_arena_take(run->arena, &json);
}

int gs_action_preview_write(const struct gs_action_run *run, struct gs_write_result *result) {
    const struct gs_write *write = &run->call->write;
    struct gs_write_trial trial;
    if (write->change_count == 0) {
        return 0;
    }
    gs_write_try(run->core, run->command, 0, 1, run->arena, &trial);
    if (trial.result.error != 0) {
        *result = trial.result;
        return result->error;
    }
    for (uint32_t i = 0; i < write->change_count; i++) {
        if (write->changes[i].kind == GS_WRITE_OPS || trial.events->changes[i].delta.count > 0) {
            render_changes(run, trial.events);
            return 0;
        }
    }
    return 0;
}
