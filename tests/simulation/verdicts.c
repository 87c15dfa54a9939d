#include "tests/simulation/verdicts.h"

#include "node/core/replica.h"
#include "node/core/rules/gains_recall.h"
#include "node/core/rules/rules.h"
#include "node/verdicts/validator.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/log_reader.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    EVERY_MS = 20,
    ROUND_MS = 400,
    WRITE_PERCENT = 15, /* of the times, all nodes are asked to write at once */
    WRITES_MAX = 400,
    IDLE_ROUNDS = 4,
    SETTLE_MS = 90000,
    PATIENCE_MS = 30000
};

struct sim_verdicts {
    struct actor {
        struct gs_validator *judge;
        struct gs_history_reader *reader;
        struct gs_command *asked; /* the judge's command that the core has */
        bool is_answered;
        uint64_t round_ms;        /* when the last round began */
        struct gs_command *write; /* the client's command that the core has; owned */
    } actors[SIM_NODES_MAX];
    uint32_t writes;
    uint32_t items; /* names that were given out */
};

static struct gs_slice parse(struct gs_command *command, const char *json) {
    struct gs_buffer value = {0};
    struct gs_problem problem;
    if (gs_json_parse(json, strlen(json), GS_VALUE_DEPTH_MAX, &value, &problem) != 0) {
        abort();
    }
    return sim_copy_value(&command->arena, &value);
}

static struct gs_write_change make_change(struct gs_command *command, const char *type, const char *id,
                                          const char *ops) {
    struct gs_write_change change = {.aggregate_type = sim_copy_text(&command->arena, type),
                                     .aggregate_id = sim_copy_text(&command->arena, id),
                                     .kind = GS_WRITE_OPS,
                                     .prefix = "/ops"};
    struct gs_op *parsed = NULL;
    struct gs_problem problem;
    if (gs_ops_parse(parse(command, ops), "", &command->arena, &parsed, &change.op_count, &problem) != 0) {
        abort();
    }
    change.ops = parsed;
    return change;
}

static struct gs_write_change make_schema(struct gs_command *command, const char *type, const char *action) {
    char ops[512];
    snprintf(ops, sizeof ops,
             "[{\"op\":\"set\",\"path\":\"/schema\",\"value\":[{\"onRemoteBreach\":\"%s\",\"fields\":{"
             "\"/items\":{\"type\":\"set\",\"maxSize\":%d},\"/gold\":{\"type\":\"counter\",\"min\":0,\"max\":%d},"
             "\"/xp\":{\"type\":\"counter\",\"maxGain\":{\"by\":%d,\"perSeconds\":86400}},"
             "\"/owner\":{\"type\":\"register\",\"immutable\":true}}}]}]",
             action, SIM_SET_SIZE, SIM_GOLD_MAX, SIM_XP_MAX);
    return make_change(command, GS_SCHEMA_TYPE, type, ops);
}

/* One of the items that the node shows in the aggregate, or -1. */
static int64_t pick_item(struct sim_world *world, const struct sim_node *node, const char *type, const char *id) {
    const struct gs_slice name = gs_slice_make("items", 5);
    const struct gs_cell *cell = gs_cell_find(node->core, gs_slice_make(type, strlen(type)), gs_slice_make(id, 1));
    struct gs_buffer items = {0};
    struct gs_reader reader;
    int64_t item = -1;
    if (cell != NULL && cell->warm != NULL) {
        (void)gs_aggregate_field(cell->aggregate, &(struct gs_path){.depth = 1, .names = &name}, &items);
    }
    gs_reader_init(&reader, items.bytes, items.length);
    uint32_t count = items.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    for (uint64_t left = count > 0 ? 1 + sim_below(&world->rng, count) : 0; left > 0; left--) {
        item = gs_read_int(&reader);
    }
    gs_buffer_close(&items);
    return item;
}

static struct gs_write_change draw_change(struct sim_world *world, const struct sim_node *node,
                                          struct gs_command *command, uint64_t aggregate) {
    const char *type = aggregate % (2 * SIM_RULED_IDS) < SIM_RULED_IDS ? SIM_BAG : SIM_PILE;
    const char id[] = {(char)('0' + aggregate % SIM_RULED_IDS), '\0'};
    long long item = pick_item(world, node, type, id);
    long long amount = 1 + (long long)sim_below(&world->rng, 7);
    uint64_t choice = sim_below(&world->rng, 10);
    char ops[256];
    if (choice < 3 && item >= 0) {
        snprintf(ops, sizeof ops, "[{\"op\":\"remove\",\"path\":\"/items\",\"value\":%lld}]", item);
    } else if (choice == 3 && item >= 0) {
        snprintf(ops, sizeof ops,
                 "[{\"op\":\"remove\",\"path\":\"/items\",\"value\":%lld},"
                 "{\"op\":\"add\",\"path\":\"/items\",\"value\":%u}]",
                 item, (unsigned)world->verdicts->items++);
    } else if (choice < 5) {
        snprintf(ops, sizeof ops, "[{\"op\":\"add\",\"path\":\"/items\",\"value\":%u}]",
                 (unsigned)world->verdicts->items++);
    } else if (choice == 5) {
        snprintf(ops, sizeof ops, "[{\"op\":\"increment\",\"path\":\"/xp\",\"by\":%lld}]", amount);
    } else if (choice == 6 && strcmp(type, SIM_BAG) == 0) {
        snprintf(ops, sizeof ops, "[{\"op\":\"set\",\"path\":\"/owner\",\"value\":%lld}]", amount);
    } else {
        snprintf(ops, sizeof ops, "[{\"op\":\"increment\",\"path\":\"/gold\",\"by\":%lld}]",
                 choice >= 8 ? -amount : amount);
    }
    return make_change(command, type, id, ops);
}

/* The schemas, if the node has none yet; else an event on `aggregate`, and at times on the next one too. */
static void write_one(struct sim_world *world, struct sim_node *node, uint64_t aggregate) {
    bool has_schemas = gs_rules_find(node->core, gs_slice_make(SIM_BAG, strlen(SIM_BAG))) != NULL;
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, 2 * sizeof *changes);
    *write = (struct gs_write){.event_type = sim_copy_text(&command->arena, has_schemas ? "deed" : GS_SCHEMA_TYPE),
                               .actor = sim_copy_text(&command->arena, "client"),
                               .internal = !has_schemas,
                               .change_count = has_schemas && sim_chance(&world->rng, 65) ? 1 : 2,
                               .changes = changes};
    for (uint32_t i = 0; has_schemas && i < write->change_count; i++) {
        changes[i] = draw_change(world, node, command, aggregate + i * (1 + sim_below(&world->rng, SIM_RULED_IDS)));
    }
    if (!has_schemas) {
        changes[0] = make_schema(command, SIM_BAG, "compensate");
        changes[1] = make_schema(command, SIM_PILE, "flag");
    }
    command->request.write.writes = write;
    command->request.write.count = 1;
    world->verdicts->actors[node->index].write = command;
    world->verdicts->writes++;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
}

/* One step of what node/runtime/jobs/verdicts.c does. Now and then a round is abandoned, or gets no reader. */
static void run_judge(struct sim_world *world, struct sim_node *node) {
    struct actor *actor = &world->verdicts->actors[node->index];
    if (actor->judge == NULL) {
        actor->judge = gs_validator_new(NULL);
        gs_validator_limit_compensations(actor->judge, sim_compensations_max(world));
        actor->reader = sim_log_reader_new(&node->disk);
    }
    if (actor->is_answered) {
        bool lent = gs_validator_needs_log(actor->judge) && (world->healed || !sim_chance(&world->rng, 5)) &&
                    actor->reader->methods->begin(actor->reader) == 0;
        actor->asked = gs_validator_step(actor->judge, lent ? actor->reader : NULL);
        actor->asked = sim_chance(&world->rng, 5) ? NULL : actor->asked;
    } else if (actor->asked == NULL &&
               (world->now_ms >= actor->round_ms + ROUND_MS || gs_validator_is_behind(actor->judge))) {
        actor->round_ms = world->now_ms;
        actor->asked = gs_validator_begin(actor->judge);
    } else {
        return;
    }
    actor->is_answered = false;
    if (actor->asked != NULL) {
        sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = actor->asked});
    }
}

void sim_verdicts_act(struct sim_world *world) {
    if (world->verdicts == NULL && (world->verdicts = calloc(1, sizeof *world->verdicts)) == NULL) {
        abort();
    }
    bool writes = !world->healed && world->verdicts->writes < WRITES_MAX && sim_chance(&world->rng, WRITE_PERCENT);
    uint64_t aggregate = sim_below(&world->rng, 2 * SIM_RULED_IDS);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        struct sim_node *node = &world->nodes[i];
        if (node->core == NULL || node->paused_until_ms > world->now_ms) {
            continue;
        }
        if (writes && world->verdicts->actors[i].write == NULL && sim_chance(&world->rng, 60)) {
            write_one(world, node, aggregate);
        }
        if (node->core != NULL) {
            run_judge(world, node);
        }
    }
    sim_schedule(world, EVERY_MS, (struct sim_event){.type = SIM_VERDICTS});
}

bool sim_verdicts_answered(struct sim_world *world, const struct sim_node *node, const struct gs_command *command) {
    struct actor *actor = world->verdicts != NULL ? &world->verdicts->actors[node->index] : NULL;
    if (actor != NULL && command == actor->write) {
        gs_command_free(actor->write);
        actor->write = NULL;
        return true;
    }
    if (actor != NULL && command == actor->asked) {
        actor->is_answered = true;
        return true;
    }
    return false;
}

void sim_verdicts_recovered(struct sim_world *world, const struct sim_node *node, struct gs_core *core) {
    if (!world->plan.verdicts || core == NULL) {
        return;
    }
    const struct gs_gains_recall recall = gs_gains_recall_range(core);
    for (uint64_t position = recall.last; position > 0; position--) {
        const struct sim_record *record = &node->disk.records[position - 1];
        if (!record->gone) {
            gs_gains_recall_record(core, &recall, position, gs_slice_make(record->bytes, record->length));
        }
    }
}

static void close_actor(struct actor *actor) {
    gs_validator_free(actor->judge);
    gs_command_free(actor->write);
    if (actor->reader != NULL) {
        actor->reader->methods->close(actor->reader);
    }
    *actor = (struct actor){0};
}

void sim_verdicts_crashed(struct sim_world *world, const struct sim_node *node) {
    if (world->verdicts != NULL) {
        close_actor(&world->verdicts->actors[node->index]);
    }
}

static bool are_idle(const struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct actor *actor = &world->verdicts->actors[i];
        if (!sim_is_out(world, i) &&
            (actor->judge == NULL || actor->write != NULL || !gs_validator_is_idle(actor->judge))) {
            return false;
        }
    }
    return sim_all_agree(world);
}

/* A judge is idle as of its last round, so all must stay idle for some rounds. */
static bool await_idle(struct sim_world *world) {
    uint64_t end_ms = world->now_ms + SETTLE_MS;
    uint32_t idle = 0;
    while (idle < IDLE_ROUNDS && !world->failed && world->now_ms < end_ms) {
        sim_run_for(world, ROUND_MS);
        idle = are_idle(world) ? idle + 1 : 0;
    }
    return idle == IDLE_ROUNDS;
}

/* Only a snapshot may keep a region from recording its violations, and thus leave them to the others. */
static bool settle(struct sim_world *world) {
    const bool is_idle = await_idle(world);
    if (is_idle || world->reseeded + world->installed + world->aside == 0) {
        return is_idle;
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (world->verdicts->actors[i].judge != NULL) {
            gs_validator_limit_patience(world->verdicts->actors[i].judge, PATIENCE_MS);
        }
    }
    return await_idle(world);
}

void sim_verdicts_settle(struct sim_world *world) {
    if (!settle(world)) {
        sim_fail(world, "the validators do not become idle");
    }
}

void sim_verdicts_check(struct sim_world *world) {
    const bool is_idle = settle(world);
    if (!world->failed) {
        sim_verdicts_compare(world, is_idle);
    }
}

void sim_verdicts_close(struct sim_world *world) {
    for (uint32_t i = 0; world->verdicts != NULL && i < SIM_NODES_MAX; i++) {
        close_actor(&world->verdicts->actors[i]);
    }
    free(world->verdicts);
}
