#include "tests/simulation/rollbacks.h"

#include "node/core/replica.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/verdicts/validator.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { ROUND_MS = 400, RUN_MS_MAX = 300000, WAITS_MAX = 100 };

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

/* The command's owner is NULL again when the core has returned it. */
static void send(struct sim_world *world, uint32_t node, struct gs_command *command) {
    command->owner = &world->asked;
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
}

static struct gs_history_reader *open_reader(struct sim_world *world, uint32_t node) {
    struct gs_history_reader *reader = sim_log_reader_new(&world->nodes[node].disk);
    assert_int_equal(reader->methods->begin(reader), 0);
    return reader;
}

static void replace_command(struct sim_rollback *rollback, struct gs_command *command) {
    gs_command_free(rollback->command);
    rollback->command = command;
    rollback->is_sent = rollback->is_writing = false;
}

static void drop_plan(struct sim_rollback *rollback) {
    if (rollback->plan != NULL) {
        gs_rollback_plan_close(rollback->plan);
    }
    free(rollback->plan);
    rollback->plan = NULL;
}

static void end(const struct sim_world *world, struct sim_rollback *rollback, enum sim_rollback_outcome outcome) {
    replace_command(rollback, NULL);
    drop_plan(rollback);
    rollback->outcome = outcome;
    rollback->ended_ms = world->now_ms;
}

static struct gs_command *make_write(const struct sim_rollback *rollback) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_buffer data = {0};
    gs_rollback_write_data(rollback->plan, (struct gs_slice){0}, &data);
    *change = (struct gs_write_change){.aggregate_type = text(SIM_THING),
                                       .aggregate_id = text(rollback->id),
                                       .kind = GS_WRITE_BACK,
                                       .ops = rollback->plan->ops,
                                       .op_count = rollback->plan->op_count,
                                       .precondition = {.has_version = true, .version = rollback->plan->current}};
    *write = (struct gs_write){.event_type = text(GS_ROLLBACK_EVENT_TYPE),
                               .detached = sim_copy_value(&command->arena, &data),
                               .cancels = true,
                               .change_count = 1,
                               .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
    command->wait_ms = rollback->is_impatient ? 0 : 10 * SIM_SESSION_WAIT_MS;
    command->waits_max = WAITS_MAX;
    return command;
}

static void plan(struct sim_world *world, struct sim_rollback *rollback) {
    const struct gs_rollback_event event = {.origin = rollback->event.origin, .seq = rollback->event.seq};
    const struct gs_rollback_goal goal = {
        .version = rollback->to_version, .event_count = event.seq != 0, .events = &event};
    const struct gs_past past = {.reader = open_reader(world, rollback->node),
                                 .defers_versions = true,
                                 .region = world->nodes[rollback->node].core->origins.self->region,
                                 .origins = rollback->command->result.origins.names,
                                 .origin_count = rollback->command->result.origins.count};
    struct gs_problem problem = {0};
    drop_plan(rollback);
    rollback->plan = calloc(1, sizeof *rollback->plan);
    assert_non_null(rollback->plan);
    rollback->error =
        gs_rollback_plan_make(&past, text(SIM_THING), text(rollback->id), &goal, rollback->plan, &problem);
    past.reader->methods->close(past.reader);
    if (rollback->error != 0 || gs_rollback_plan_is_empty(rollback->plan)) {
        end(world, rollback, rollback->error != 0 ? SIM_ROLLBACK_REJECTED : SIM_ROLLBACK_NOTHING_TO_DO);
        return;
    }
    replace_command(rollback, make_write(rollback));
    rollback->due_ms = world->now_ms + rollback->plan_ms;
}

static void take_response(struct sim_world *world, struct sim_rollback *rollback) {
    const struct gs_command *command = rollback->command;
    if (command->error == 0 && command->kind == GS_COMMAND_ORIGINS) {
        plan(world, rollback);
        return;
    }
    rollback->error = command->error != 0 ? command->error : command->result.write.items[0].error;
    if (rollback->error == GS_EVERSIONCONFLICT && ++rollback->attempts < SIM_ROLLBACK_ATTEMPTS) {
        replace_command(rollback, NULL);
    } else if (rollback->error != 0) {
        end(world, rollback, SIM_ROLLBACK_REJECTED);
    } else {
        end(world, rollback,
            command->result.write.items[0].unchanged ? SIM_ROLLBACK_NOTHING_TO_DO : SIM_ROLLBACK_WRITTEN);
    }
}

bool sim_rollback_step(struct sim_world *world, struct sim_rollback *rollback) {
    const struct sim_node *node = &world->nodes[rollback->node];
    if (rollback->outcome != SIM_ROLLBACK_RUNNING) {
        return false;
    }
    if (rollback->command != NULL && node->epoch != rollback->epoch) {
        end(world, rollback, SIM_ROLLBACK_LOST);
    } else if (node->core == NULL || node->paused_until_ms > world->now_ms || rollback->due_ms > world->now_ms) {
        return true;
    } else if (rollback->command == NULL || !rollback->is_sent) {
        rollback->is_writing = rollback->command != NULL;
        rollback->command = rollback->is_writing ? rollback->command : gs_command_new(GS_COMMAND_ORIGINS);
        rollback->epoch = node->epoch;
        rollback->is_sent = true;
        send(world, rollback->node, rollback->command);
    } else if (rollback->command->owner == NULL) {
        take_response(world, rollback);
    }
    return rollback->outcome == SIM_ROLLBACK_RUNNING;
}

void sim_rollbacks_run(struct sim_world *world, struct sim_rollback *rollbacks, uint32_t count) {
    bool running = true;
    for (uint32_t ms = 0; running && !world->failed && ms < RUN_MS_MAX; ms++) {
        running = false;
        for (uint32_t i = 0; i < count; i++) {
            running = sim_rollback_step(world, &rollbacks[i]) || running;
        }
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_false(running);
}

bool sim_compensator_step(struct sim_world *world, struct sim_compensator *compensator) {
    struct gs_command *next = NULL;
    compensator->judge = compensator->judge != NULL ? compensator->judge : gs_validator_new(NULL);
    if (compensator->command != NULL && compensator->command->owner == NULL) {
        struct gs_history_reader *reader = open_reader(world, compensator->node);
        compensator->command = next = gs_validator_step(compensator->judge, reader);
        reader->methods->close(reader);
    } else if (compensator->command == NULL && world->now_ms >= compensator->round_ms) {
        compensator->round_ms = world->now_ms + ROUND_MS;
        compensator->command = next = gs_validator_begin(compensator->judge);
    }
    if (next != NULL) {
        send(world, compensator->node, next);
    }
    return compensator->command != NULL && compensator->command->kind == GS_COMMAND_WRITE;
}

void sim_compensator_close(struct sim_world *world, struct sim_compensator *compensator) {
    while (compensator->command != NULL && compensator->command->owner != NULL && !world->failed) {
        sim_run(world, 1);
    }
    gs_validator_free(compensator->judge);
}

struct search {
    const char *id;
    struct gs_head last;
    uint32_t rollbacks;
};

static void search_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct search *search = context;
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (gs_slice_is(event->changes[i].aggregate_type, SIM_THING) &&
            gs_slice_is(event->changes[i].aggregate_id, search->id)) {
            search->last = (struct gs_head){.origin = *origin, .seq = event->seq};
            search->rollbacks += gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) ? 1 : 0;
        }
    }
}

struct gs_head sim_rollbacks_find_last(struct sim_world *world, uint32_t node, const char *id) {
    struct search search = {.id = id};
    sim_disk_visit(world, &world->nodes[node].disk, search_event, &search);
    return search.last;
}

uint32_t sim_rollbacks_count(struct sim_world *world, uint32_t node, const char *id) {
    struct search search = {.id = id};
    sim_disk_visit(world, &world->nodes[node].disk, search_event, &search);
    return search.rollbacks;
}
