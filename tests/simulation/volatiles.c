/* Worlds with a volatile type: any node writes a few of its aggregates at any time. None may be seen anywhere when its
 * ttl and the ways have passed since its last write; when everything has healed and nobody writes, all nodes show the
 * same, and then nothing.
 *
 * In one more aggregate, the lobby, a server at the first node replaces the only member again and again, while that
 * member writes at every node, and in some worlds servers at other nodes replace a guest. A member who was replaced at
 * a node must never return there. */
#include "node/core/peers/forms.h"
#include "node/core/storage.h"
#include "node/core/write/write.h"
#include "tests/simulation/checks.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TTL_MS = 60000,
    EVERY_MS = 50,   /* between two writes */
    LOST_MS = 18000, /* by then it was noticed that the last message of a link is lost, and said again */
    IDS = 3,
    MEMBER_SIZE = 24,
    TIME_BITS = 24,
    TIME_MASK = (1 << TIME_BITS) - 1
};

static const struct gs_slice type = {(const uint8_t *)"spot", 4};
static const struct gs_slice lobby = {(const uint8_t *)"lobby", 5};

/* It is in the arena of its command. */
struct sim_volatile_write {
    struct sim_volatile_write *next;
    struct gs_command *command;
    const struct sim_node *node;
    uint64_t epoch;
};

/* The type's schema, by the first node, until it is there. */
static void declare(struct sim_world *world, struct sim_node *node) {
    static const char schema[] = "[{\"fields\":{},\"lifetime\":{\"kind\":\"volatile\",\"ttlSeconds\":60},"
                                 "\"access\":{\"read\":[\"/guest\"],"
                                 "\"write\":{\"/at\":{\"who\":[\"/member\"],\"ops\":[\"set\"]}}}}]";
    const struct gs_core *core = node->core;
    struct gs_buffer value = {0};
    struct gs_problem problem;
    struct gs_slice name = gs_slice_make("schema", 6);
    bool able = node->index == 0 && !core->mode.waiting_for_peers && !core->mode.store_away && !core->mode.halted &&
                !core->mode.must_reload && !core->bootstrap->active;
    if (!able || gs_json_parse(schema, strlen(schema), GS_VALUE_DEPTH_MAX, &value, &problem) != 0) {
        return;
    }
    const struct gs_op op = {
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &name}, .value = gs_slice_make(value.bytes, value.length)};
    const struct gs_write_change change = {.aggregate_type = gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE)),
                                           .aggregate_id = type,
                                           .kind = GS_WRITE_OPS,
                                           .ops = &op,
                                           .op_count = 1};
    (void)gs_write_own(node->core, &(struct gs_write){.event_type = gs_slice_make("gs.schema", 9),
                                                      .internal = true,
                                                      .change_count = 1,
                                                      .changes = &change});
    gs_buffer_close(&value);
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_TICK});
}

/* A member's name is a number of three parts: the epoch of the first node, the time at which it joined, and that time
 * of the member of the same epoch whom it replaced. 0 if the node has no lobby. */
static uint64_t member_at(const struct sim_node *node) {
    const struct gs_volatile_cell *cell = node->core != NULL ? gs_volatile_find(node->core, type, lobby) : NULL;
    struct gs_buffer value = {0};
    char name[MEMBER_SIZE] = "0";
    if (cell != NULL && gs_aggregate_write_value(cell->aggregate, &value) == 0) {
        const struct gs_slice text = gs_map_text(gs_slice_make(value.bytes, value.length), "member");
        snprintf(name, sizeof name, "%.*s", (int)text.length, (const char *)text.bytes);
    }
    gs_buffer_close(&value);
    return strtoull(name, NULL, 10);
}

static bool has_guests(const struct sim_world *world) {
    return world->plan.chaos_ms % 2 == 0;
}

static uint64_t name_successor(const struct sim_world *world, const struct sim_node *node) {
    const uint64_t member = member_at(node);
    const uint64_t replaced = member >> 2 * TIME_BITS == node->epoch ? member >> TIME_BITS & TIME_MASK : 0;
    return (node->epoch << TIME_BITS | world->now_ms) << TIME_BITS | replaced;
}

/* A restart loses the state that records a removal. A change of the guest can bring back a member whom nobody has
 * removed, because it wins against the member's successor as a whole. */
static void check_removals(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes && world->now_ms < TTL_MS; i++) {
        struct sim_node *node = &world->nodes[i];
        const uint64_t member = member_at(node);
        const bool was_removed = has_guests(world)
                                     ? (member >> TIME_BITS & TIME_MASK) == (node->lobby_member & TIME_MASK)
                                     : member < node->lobby_member;
        if (member != 0 && was_removed && member >> 2 * TIME_BITS == node->lobby_member >> 2 * TIME_BITS &&
            node->lobby_epoch == node->epoch) {
            sim_fail(world, "volatile: a member who was removed has returned at node %u", i);
        }
        node->lobby_member = member;
        node->lobby_epoch = node->epoch;
    }
}

static bool all_merge_removals(const struct sim_world *world) {
    bool all = true;
    for (uint32_t i = 0; i < world->plan.nodes && all; i++) {
        const struct gs_core *core = world->nodes[i].core;
        all = core != NULL && gs_forms_may_write(core, GS_FORM_ANSWERS) && gs_volatile_ttl_ms(core, type) > 0;
    }
    return all;
}

/* Turns the change into one of the lobby. `second` is the place for another operation. */
static void write_lobby(struct sim_world *world, const struct sim_node *node, struct gs_command *command,
                        struct gs_write_change *change, struct gs_op *second) {
    static const struct gs_slice fields[] = {{(const uint8_t *)"member", 6}, {(const uint8_t *)"guest", 5}};
    const bool replaces = node->index == 0 ? sim_chance(&world->rng, 30)
                                           : has_guests(world) && world->now_ms % 3 == 0 && member_at(node) != 0 &&
                                                 all_merge_removals(world);
    char *name = gs_arena_alloc(&command->arena, MEMBER_SIZE);
    snprintf(name, MEMBER_SIZE, "%llu", (unsigned long long)(replaces ? name_successor(world, node) : member_at(node)));
    change->aggregate_id = lobby;
    change->kind = GS_WRITE_OPS;
    if (!replaces) {
        command->player = gs_slice_make(name, strlen(name));
        return;
    }
    struct gs_buffer value = {0};
    gs_write_str(&value, name, strlen(name));
    *second =
        (struct gs_op){.kind = GS_OP_SET,
                       .path = {.depth = 1, .names = &fields[node->index != 0]},
                       .value = gs_slice_make(gs_arena_copy(&command->arena, value.bytes, value.length), value.length)};
    gs_buffer_close(&value);
    change->op_count = 2;
}

/* Says in the aggregate when it was written; now and then deletes it. */
static void write_one(struct sim_world *world, struct sim_node *node, bool in_lobby) {
    static const char ids[] = "012";
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_op *op = gs_arena_alloc(&command->arena, 2 * sizeof *op);
    struct gs_slice *name = gs_arena_alloc(&command->arena, sizeof *name);
    struct gs_buffer value = {0};
    gs_write_uint(&value, world->now_ms);
    *name = gs_slice_make("at", 2);
    *op =
        (struct gs_op){.kind = GS_OP_SET,
                       .path = {.depth = 1, .names = name},
                       .value = gs_slice_make(gs_arena_copy(&command->arena, value.bytes, value.length), value.length)};
    gs_buffer_close(&value);
    *change = (struct gs_write_change){.aggregate_type = type,
                                       .aggregate_id = gs_slice_make(ids + sim_below(&world->rng, IDS), 1),
                                       .kind = sim_chance(&world->rng, 10) ? GS_WRITE_DELETE : GS_WRITE_OPS,
                                       .ops = op,
                                       .op_count = 1};
    if (in_lobby) {
        write_lobby(world, node, command, change, &op[1]);
    }
    *write = (struct gs_write){.event_type = type, .change_count = 1, .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
    command->owner = world;
    struct sim_volatile_write *open = gs_arena_alloc(&command->arena, sizeof *open);
    *open = (struct sim_volatile_write){
        .next = world->volatile_writes, .command = command, .node = node, .epoch = node->epoch};
    world->volatile_writes = open;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
}

bool sim_volatile_answered(struct sim_world *world, const struct gs_command *command) {
    if (command->owner != world) {
        return false;
    }
    struct sim_volatile_write **at = &world->volatile_writes;
    while ((*at)->command != command) {
        at = &(*at)->next;
    }
    *at = (*at)->next;
    world->volatiles += command->error == 0 && command->result.write.items[0].error == 0 ? 1 : 0;
    return true;
}

void sim_volatile_act(struct sim_world *world) {
    struct sim_node *node = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    if (node->core != NULL && gs_volatile_ttl_ms(node->core, type) == 0) {
        declare(world, node);
    } else if (node->core != NULL) {
        write_one(world, node, false);
    }
    if (node->core != NULL && gs_volatile_ttl_ms(node->core, type) > 0) {
        write_one(world, node, true);
    }
    check_removals(world);
    if (!world->healed) {
        sim_schedule(world, 1 + sim_below(&world->rng, 2 * EVERY_MS), (struct sim_event){.type = SIM_VOLATILE});
    }
}

static uint64_t written_ms(const struct gs_volatile_cell *cell) {
    struct gs_buffer value = {0};
    struct gs_reader reader;
    uint64_t ms = 0;
    if (gs_aggregate_write_value(cell->aggregate, &value) == 0) {
        struct gs_slice at = gs_map_get(gs_slice_make(value.bytes, value.length), "at");
        gs_reader_init(&reader, at.bytes, at.length);
        ms = gs_read_uint(&reader);
    }
    gs_buffer_close(&value);
    return ms;
}

void sim_volatile_look(struct sim_world *world) {
    uint64_t ways_ms = (uint64_t)world->plan.nodes * 2 * world->plan.delay_ms_max + 100;
    for (uint32_t i = 0; i < world->plan.nodes && world->plan.volatiles; i++) {
        const struct gs_core *core = world->nodes[i].core;
        for (const struct gs_volatile_cell *cell = core != NULL ? core->volatiles->oldest : NULL; cell != NULL;
             cell = cell->newer) {
            /* Each removal can cause one merge, which sends the remaining time on its way again. */
            const uint64_t trips = 1 + (has_guests(world) ? cell->removals.length / GS_VOLATILE_REMOVAL_SIZE : 0);
            if (cell->aggregate != NULL && cell->until_mono_ms > world->now_ms &&
                sim_judges(world, SIM_CHECK_VOLATILE, NULL) &&
                written_ms(cell) + TTL_MS + trips * ways_ms < cell->until_mono_ms) {
                sim_fail(world, "volatile: node %u is to show %s until %llu ms, written at %llu ms", i, cell->name,
                         (unsigned long long)cell->until_mono_ms, (unsigned long long)written_ms(cell));
            }
        }
    }
}

static bool same(const struct gs_core *a, const struct gs_core *b) {
    for (const struct gs_volatile_cell *cell = a->volatiles->oldest; cell != NULL; cell = cell->newer) {
        const struct gs_volatile_cell *other = gs_volatile_find(b, cell->type, cell->id);
        if (other == NULL || other->clock != cell->clock || !gs_origin_equal(&other->origin, &cell->origin) ||
            other->version != cell->version) {
            return false;
        }
    }
    return a->volatiles->cells.count == b->volatiles->cells.count;
}

void sim_volatile_check(struct sim_world *world) {
    uint64_t healed_ms = world->plan.chaos_ms;
    if (!world->failed) {
        sim_run_for(world, LOST_MS);
        check_removals(world);
    }
    for (uint32_t i = 1; i < world->plan.nodes && !world->failed; i++) {
        bool late = world->now_ms >= healed_ms + TTL_MS / 2;
        if (sim_judges(world, SIM_CHECK_VOLATILE_SAME, late ? "the world settled so late that states expire" : NULL) &&
            !same(world->nodes[0].core, world->nodes[i].core)) {
            sim_fail(world, "volatile: nodes 0 and %u differ, and nobody writes", i);
        }
    }
    if (!world->failed) {
        sim_run_for(world, TTL_MS);
    }
    for (uint32_t i = 0; i < world->plan.nodes && !world->failed; i++) {
        if (world->nodes[i].core->volatiles->cells.count > 0) {
            sim_fail(world, "volatile: node %u has some left", i);
        }
    }
    for (const struct sim_volatile_write *open = world->volatile_writes; open != NULL && !world->failed;
         open = open->next) {
        if (open->epoch == open->node->epoch) {
            sim_fail(world, "volatile: node %u has not answered a write", open->node->index);
        }
    }
}

void sim_volatile_close(struct sim_world *world) {
    while (world->volatile_writes != NULL) {
        struct gs_command *command = world->volatile_writes->command;
        world->volatile_writes = world->volatile_writes->next;
        gs_command_free(command);
    }
}
