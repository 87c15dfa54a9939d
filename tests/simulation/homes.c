/* Worlds with a type whose aggregates have one home each (node/core/home). At any node and any time clients set things,
 * swap them on a guard, delete them, read the newest state, move homes by hand, and repeat in one region what they have
 * asked of another; now and then on two things in one event. homes_model.c judges what they were told. In a third of
 * the worlds, most writes borrow their homes.
 *
 * At the end all nodes write all things at once, and then read them. Each of these calls must succeed: at the first
 * try, unless a link broke. No loan may be open then, and writes that borrow must leave every home where it was. */
#include "tests/simulation/homes.h"

#include "node/core/home/home.h"
#include "node/core/home/laggards.h"
#include "node/core/home/loans.h"
#include "node/core/peers/relay.h"
#include "node/core/storage.h"
#include "node/core/write/write.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/suspension_checks.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    EVERY_MS = 40, /* between two calls */
    RECENT = 8,    /* calls, of which one is repeated */
    ROUNDS = 6,
    ROUND_MS = 10000,
    LAST_CALLS = 2 * ROUNDS * SIM_THINGS * 5,
    LOOK_MS = 50,
    LAG_MS = 3000,    /* a node that lacks an event for this long lags far behind, at any simulated distance */
    MOVE_MS = 20000,  /* the request for an operator's move may be served for this long */
    SPREAD_MS = 10000 /* until all have what was written */
};

static const struct gs_slice type = {(const uint8_t *)SIM_THING, sizeof SIM_THING - 1};
static const char ids[] = "012";

void sim_homes_declare(struct sim_world *world, struct sim_node *node) {
    static const char schema[] = "[{\"fields\":{},\"writes\":\"home\"}]";
    const struct gs_core *core = node->core;
    struct gs_buffer value = {0};
    struct gs_problem problem;
    struct gs_slice name = gs_slice_make("schema", 6);
    bool able = node->index == 0 && !core->mode.waiting_for_peers && !core->mode.store_away && !core->mode.halted &&
                !core->mode.must_reload && !core->bootstrap->active && !core->mode.retired;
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

static void write_ops(const struct sim_home_call *made, bool is_first, struct gs_buffer *out) {
    gs_buffer_text(out, "[");
    if (made->kind == SIM_HOME_SWAP && is_first && made->value == 0) {
        gs_buffer_text(out, "{\"op\":\"require\",\"path\":\"/last\",\"exists\":false},");
    } else if (made->kind == SIM_HOME_SWAP && is_first) {
        gs_buffer_printf(out, "{\"op\":\"require\",\"path\":\"/last\",\"equals\":%u},", made->value);
    }
    if (made->kind == SIM_HOME_MOVE) {
        gs_buffer_printf(out, "{\"op\":\"transfer\",\"path\":\"/home\",\"by\":1,\"to\":\"region-%u\"}]", made->value);
    } else {
        gs_buffer_printf(out, "{\"op\":\"set\",\"path\":\"/%s\",\"value\":%u}]",
                         made->kind == SIM_HOME_EARLY ? "early" : "last", made->request);
    }
}

static struct gs_write_change make_change(const struct sim_home_call *made, uint32_t index, struct gs_arena *arena) {
    static const char record[] = GS_HOME_PREFIX SIM_THING;
    struct gs_write_change change = {
        .aggregate_type = made->kind == SIM_HOME_MOVE ? gs_slice_make(record, sizeof record - 1) : type,
        .aggregate_id = gs_slice_make(&ids[(made->first + index) % SIM_THINGS], 1),
        .kind = made->kind == SIM_HOME_DELETE && index == 0 ? GS_WRITE_DELETE : GS_WRITE_OPS};
    struct gs_buffer text = {0};
    struct gs_buffer value = {0};
    struct gs_op *ops = NULL;
    write_ops(made, index == 0, &text);
    if (gs_json_parse((const char *)text.bytes, text.length, GS_VALUE_DEPTH_MAX, &value, NULL) != 0 ||
        gs_ops_parse(gs_slice_make(gs_arena_copy(arena, value.bytes, value.length), value.length), "", arena, &ops,
                     &change.op_count, NULL) != 0) {
        abort();
    }
    change.ops = ops;
    gs_buffer_close(&text);
    gs_buffer_close(&value);
    return change;
}

/* Its event has the number of the call for an actor. */
static struct gs_command *make_write(const struct sim_world *world, const struct sim_home_call *made, uint32_t number) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, SIM_THINGS * sizeof *changes);
    char actor[16];
    size_t length = (size_t)snprintf(actor, sizeof actor, "%u", number);
    for (uint32_t i = 0; i < made->count; i++) {
        changes[i] = make_change(made, i, &command->arena);
    }
    *write = (struct gs_write){.event_type = type,
                               .actor = gs_slice_make(gs_arena_copy(&command->arena, actor, length), length),
                               .internal = made->kind == SIM_HOME_MOVE,
                               .change_count = made->count,
                               .changes = changes};
    if (!sim_requests_are_few(world) && (made->kind == SIM_HOME_SET || made->kind == SIM_HOME_SWAP)) {
        write->idempotency.present = true;
        gs_hash16("homes", &made->request, sizeof made->request, "", 0, write->idempotency.key);
    }
    command->request.write.writes = write;
    command->request.write.count = 1;
    command->request.write.borrows = made->borrows;
    return command;
}

static void make_batch(struct gs_command *command, const struct sim_home_batch *batch) {
    const struct gs_write whole = command->request.write.writes[0];
    struct gs_write *writes = gs_arena_alloc(&command->arena, batch->events * sizeof *writes);
    uint8_t *text = memset(gs_arena_alloc(&command->arena, batch->ballast + 1), 'x', batch->ballast);
    struct gs_buffer data = {0};
    gs_write_map(&data, 1);
    gs_write_str(&data, "data", 4);
    gs_write_str(&data, text, batch->ballast);
    for (uint32_t i = 0; i < batch->events; i++) {
        struct gs_write_change *change =
            gs_arena_copy(&command->arena, &whole.changes[i % whole.change_count], sizeof *change);
        if (batch->apart) {
            char id[16];
            size_t length = (size_t)snprintf(id, sizeof id, "ware-%u", i);
            change->aggregate_id = gs_slice_make(gs_arena_copy(&command->arena, id, length), length);
        }
        writes[i] = (struct gs_write){
            .event_type = whole.event_type,
            .actor = whole.actor,
            .detached = gs_slice_make(gs_arena_copy(&command->arena, data.bytes, data.length), data.length),
            .change_count = 1,
            .changes = change};
    }
    command->request.write.writes = writes;
    command->request.write.count = batch->events;
    command->request.write.atomic = batch->atomic;
    gs_buffer_close(&data);
}

static struct gs_command *make_read(const struct sim_home_call *made) {
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    const struct gs_read_key key = {.aggregate_type = type, .aggregate_id = gs_slice_make(&ids[made->first], 1)};
    command->request.read.keys = gs_arena_copy(&command->arena, &key, sizeof key);
    command->request.read.count = 1;
    command->request.read.newest = true;
    return command;
}

const struct sim_home_call *sim_homes_call(struct sim_world *world, struct sim_node *node,
                                           const struct sim_home_call *wanted, uint32_t wait_ms) {
    struct sim_homes *homes = world->homes;
    uint32_t number = ++homes->count;
    struct sim_home_call *made = &homes->calls[number];
    *made = (struct sim_home_call){.kind = wanted->kind,
                                   .node = node->index,
                                   .first = wanted->first,
                                   .count = wanted->count,
                                   .value = wanted->value,
                                   .borrows = wanted->borrows,
                                   .batch_of = wanted->batch_of,
                                   .request = wanted->request != 0 ? wanted->request : number,
                                   .begun_ms = world->now_ms};
    if (node->core == NULL) {
        return made;
    }
    made->command = made->kind == SIM_HOME_READ ? make_read(made) : make_write(world, made, number);
    if (made->batch_of.events > 0) {
        make_batch(made->command, &made->batch_of);
    }
    sim_tell(world, node->index, "is called: call %u, kind %d, %u things from %u on", number, (int)made->kind,
             made->count, made->first);
    made->command->wait_ms = wait_ms;
    made->command->waits_max = 100;
    made->command->owner = made;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = made->command});
    return made;
}

static uint32_t read_value(const struct gs_view *view) {
    struct gs_buffer document = {0};
    struct gs_reader reader;
    uint32_t value = 0;
    if (view->exists &&
        gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX, &document, NULL) == 0) {
        struct gs_slice last = gs_map_get(gs_map_get(gs_slice_make(document.bytes, document.length), "state"), "last");
        gs_reader_init(&reader, last.bytes, last.length);
        value = last.length > 0 ? gs_read_u32(&reader, SIM_HOME_CALLS_MAX) : 0;
    }
    gs_buffer_close(&document);
    return value;
}

/* Returns why the others may have ended this incarnation of the node without its knowing, or NULL. An incarnation that
 * began after the copy was switched off, or after the old disk came back, has no such excuse. */
static const char *why_overruled(const struct sim_world *world, uint32_t node, const gs_origin *life) {
    if (sim_is_out(world, node)) {
        return "decided by a region that is being retired";
    }
    if (sim_is_cloned(world, node) && !world->healed) {
        return "decided by a region that runs twice";
    }
    if (sim_is_suspended_without_fence(world, node, life)) {
        return "decided by a suspended region that has no fence";
    }
    return gs_origin_equal(life, &world->stale_life) ? "decided by an incarnation that another one has replaced" : NULL;
}

static void note_read(struct sim_world *world, const struct gs_command *command, struct sim_home_call *made) {
    gs_public_key key;
    bool asked = gs_core_origin_key(world->nodes[made->node].core, &command->progress.read.said.origin, &key);
    for (uint32_t i = 0; asked && made->overruled == NULL && i < world->plan.nodes; i++) {
        if (memcmp(&world->nodes[i].keys.public_key, &key, sizeof key) == 0) {
            made->overruled = why_overruled(world, i, &command->progress.read.said.origin);
        }
    }
    made->outcome = SIM_HOME_SAW;
    made->value = world->homes->told[made->first] = read_value(command->result.read.views[0]);
}

static const struct sim_record *find_record(const struct sim_disk *disk, const struct sim_home_call *made) {
    for (uint32_t i = disk->count; i-- > 0;) {
        const struct sim_record *record = &disk->records[i];
        if (record->first_seq <= made->seq && made->seq <= record->head.seq &&
            gs_origin_equal(&record->head.origin, &made->origin)) {
            return record;
        }
    }
    return NULL;
}

static void note_write(struct sim_world *world, const struct gs_write_result *result, struct sim_home_call *made) {
    snprintf(made->why, sizeof made->why, "%s", result->problem.detail);
    if (result->error == GS_EDRAINING && world->plan.suspensions) {
        made->outcome = SIM_HOME_REFUSED;
    } else if (result->error == GS_EOVERLOADED && result->home.region[0] != '\0' && made->kind != SIM_HOME_MOVE) {
        made->outcome = SIM_HOME_REFUSED;
        made->is_declined = true;
    } else if (result->error == GS_EHOME || (result->error == GS_EINVAL && made->kind == SIM_HOME_MOVE)) {
        made->outcome = SIM_HOME_REFUSED;
        made->starved = result->home.region[0] == '\0';
    } else if (result->error == GS_EGUARD || (result->error == 0 && result->unchanged)) {
        made->outcome = SIM_HOME_SAW;
    } else if (result->error == 0) {
        made->outcome = SIM_HOME_WRITTEN;
        made->origin = result->origin;
        made->seq = result->seq;
        const struct sim_record *record = find_record(&world->nodes[made->node].disk, made);
        if (record == NULL) {
            sim_fail(world, "homes: node %u acknowledges a write that is not on its disk", made->node);
            return;
        }
        made->batch = record->head.hash;
        sim_check_fence(world, made->node, result);
        if (made->kind == SIM_HOME_SET || made->kind == SIM_HOME_SWAP) {
            world->homes->told[made->first] = made->request;
        }
    } else {
        sim_fail(world, "homes: node %u refused a write: %s %s", made->node, gs_error_name(result->error), made->why);
    }
}

bool sim_homes_answered(struct sim_world *world, struct gs_command *command) {
    struct sim_home_call *made = command->owner;
    if (world->homes == NULL || made < world->homes->calls || made > world->homes->calls + SIM_HOME_CALLS_MAX) {
        return false;
    }
    made->command = NULL;
    made->ended_ms = world->now_ms;
    const gs_origin life = gs_core_origin(world->nodes[made->node].core);
    const struct gs_head *branch = gs_vector_find(gs_core_applied(world->nodes[made->node].core), &world->image_life);
    made->overruled = why_overruled(world, made->node, &life);
    made->branch = branch != NULL ? *branch : (struct gs_head){0};
    if (command->error != 0) {
        snprintf(made->why, sizeof made->why, "%s", gs_error_name(command->error));
    } else if (made->kind == SIM_HOME_READ) {
        note_read(world, command, made);
    } else {
        note_write(world, &command->result.write.items[0], made);
    }
    sim_tell(world, made->node, "answers call %u: outcome %d %s", (unsigned)(made - world->homes->calls),
             (int)made->outcome, made->why);
    return true;
}

void sim_homes_crashed(struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 1; world->homes != NULL && i <= world->homes->count; i++) {
        struct sim_home_call *made = &world->homes->calls[i];
        if (made->command != NULL && made->node == node->index) {
            gs_command_free(made->command);
            made->command = NULL;
        }
    }
}

/* Of a region that stays. */
static bool is_on_a_disk(const struct sim_world *world, const struct sim_home_call *made) {
    for (uint32_t i = 0; i < world->plan.nodes - (world->plan.retires ? 1 : 0); i++) {
        const struct sim_record *record = world->nodes[i].is_out ? NULL : find_record(&world->nodes[i].disk, made);
        if (record != NULL && memcmp(&record->head.hash, &made->batch, sizeof made->batch) == 0) {
            return true;
        }
    }
    return false;
}

void sim_homes_forgive(struct sim_world *world, const struct sim_node *node) {
    if (world->homes == NULL) {
        return;
    }
    world->homes->loss_ms[node->index] = world->now_ms;
    for (uint32_t i = 1; i <= world->homes->count; i++) {
        struct sim_home_call *made = &world->homes->calls[i];
        made->lost = made->lost || (made->outcome == SIM_HOME_WRITTEN && !is_on_a_disk(world, made));
    }
}

void sim_homes_restored(struct sim_world *world, const struct sim_disk *backup) {
    bool is_alien = false;
    for (uint32_t i = 1; world->homes != NULL && i <= world->homes->count && !is_alien; i++) {
        const struct sim_home_call *made = &world->homes->calls[i];
        is_alien = made->kind != SIM_HOME_EARLY && made->lost && find_record(backup, made) != NULL;
    }
    if (is_alien && sim_disk_is_unrelated(world, backup)) {
        world->homes->joined = true;
    }
}

uint32_t sim_homes_holder(struct sim_world *world, uint32_t node, uint32_t thing) {
    const struct gs_core *core = world->nodes[node].core;
    const struct gs_slice id = gs_slice_make(&ids[thing], 1);
    const struct gs_origin_state *holder = NULL;
    if (gs_loan_lender(core, type, id) != NULL || gs_home_recorded_holder(core, type, id, &holder) != 0 ||
        holder == NULL) {
        return UINT32_MAX;
    }
    return (uint32_t)strtoul(holder->region + strlen("region-"), NULL, 10);
}

static bool has_loans(const struct sim_world *world) {
    return world->plan.seed % 3 == 1;
}

static bool is_moved_to(const struct sim_world *world, uint32_t thing, uint32_t to) {
    bool is_moved = false;
    for (const struct sim_home_call *it = &world->homes->calls[world->homes->count];
         !is_moved && it > world->homes->calls && world->now_ms < it->begun_ms + MOVE_MS; it--) {
        is_moved = it->kind == SIM_HOME_MOVE && it->first == thing && (it->node == to || it->value == to);
    }
    return is_moved;
}

/* Returns why the node `to` may have received the home although it lags, or NULL. */
static const char *excuse_lag(const struct sim_world *world, const struct gs_core *core, uint32_t thing, uint32_t to) {
    const struct gs_peer_state *peer = gs_relay_peer(core, &world->nodes[to].keys.public_key);
    if (is_moved_to(world, thing, to)) {
        return "an operator moves the home";
    }
    if (world->plan.drains || world->plan.chains || world->plan.suspensions ||
        (has_loans(world) && !world->homes->scripted)) {
        return "the home may be drained or returned";
    }
    if (world->plan.clock_steps || world->plan.wrong_clocks) {
        return "the holder's clock may have stepped";
    }
    if (world->homes->loss_ms[to] != 0 || world->disk_changes > 0 || world->copy != 0) {
        return "the receiver may have lost what it confirmed";
    }
    return peer == NULL || peer->round_trip_ms + GS_HOME_LAG_MS >= LAG_MS ? "the round trip is very long" : NULL;
}

void sim_homes_check_lag(struct sim_world *world, const struct sim_node *node) {
    if (world->homes == NULL || node->core == NULL) {
        return;
    }
    const struct gs_core *core = node->core;
    struct sim_home_past *past = &world->homes->past[node->index];
    const struct gs_head *stored = gs_vector_find(&core->log.stored, &core->origins.self->origin);
    if (stored != NULL && world->now_ms >= past->newer_ms + LAG_MS) {
        *past = (struct sim_home_past){past->newer, *stored, world->now_ms, past->went};
    }
    const bool may_judge =
        core->homes->went > past->went && gs_origin_equal(&past->older.origin, &core->origins.self->origin);
    past->went = core->homes->went;
    for (uint32_t i = 0; may_judge && i < SIM_THINGS; i++) {
        const struct gs_slice id = gs_slice_make(&ids[i], 1);
        const struct gs_cell *cell = gs_cell_find(core, type, id);
        const uint64_t name = gs_home_name(type, id);
        const struct gs_home_moves *moves = &core->homes->moves[name % GS_HOME_MOVES_KEPT];
        const bool is_in_use = cell != NULL && gs_hlc_ms(cell->updated) + GS_HOME_IN_USE_MS > core->now_ms;
        const uint32_t to = is_in_use && moves->name == name && moves->went_mono_ms == core->mono_ms
                                ? sim_homes_holder(world, node->index, i)
                                : UINT32_MAX;
        if (to >= world->plan.nodes) {
            continue;
        }
        const bool lags = !sim_disk_has(&world->nodes[to].disk, &past->older);
        if (sim_judges(world, SIM_CHECK_HOME_LAG, lags ? excuse_lag(world, core, i, to) : NULL) && lags) {
            sim_fail(world, "home-lag: node %u gives thing %u, which is in use, to node %u, which lags far behind",
                     node->index, i, to);
        }
    }
}

static bool is_declared(const struct gs_core *core) {
    const struct gs_home_type *home = gs_home_type_find(core, type);
    return home != NULL && home->wanted;
}

/* Only a node that lacks the schema may write without a home. The model requires a single line of all other writes. */
static struct sim_home_call draw_call(struct sim_world *world, const struct sim_node *node) {
    static const enum sim_home_kind kinds[] = {SIM_HOME_SET,  SIM_HOME_SET,  SIM_HOME_SET,    SIM_HOME_SET,
                                               SIM_HOME_SWAP, SIM_HOME_SWAP, SIM_HOME_DELETE, SIM_HOME_READ,
                                               SIM_HOME_READ, SIM_HOME_MOVE};
    const struct sim_homes *homes = world->homes;
    struct sim_home_call drawn = {.first = (uint32_t)sim_below(&world->rng, SIM_THINGS)};
    drawn.count = sim_chance(&world->rng, 30) ? 2 : 1;
    if (!is_declared(node->core) && gs_home_step_of(node->core, type) == GS_HOME_NONE) {
        return drawn;
    }
    if (homes->count > RECENT && !sim_requests_are_few(world) && sim_chance(&world->rng, 20)) {
        const struct sim_home_call *before = &homes->calls[homes->count - sim_below(&world->rng, RECENT)];
        if (before->kind == SIM_HOME_SET || before->kind == SIM_HOME_SWAP) {
            return *before;
        }
    }
    drawn.kind = kinds[sim_below(&world->rng, sizeof kinds / sizeof kinds[0])];
    drawn.count = drawn.kind == SIM_HOME_READ || drawn.kind == SIM_HOME_MOVE ? 1 : drawn.count;
    drawn.borrows = has_loans(world) && sim_chance(&world->rng, 70);
    if (drawn.kind == SIM_HOME_SWAP) {
        drawn.value = homes->told[drawn.first];
    } else if (drawn.kind == SIM_HOME_MOVE) {
        drawn.value = (node->index + 1 + (uint32_t)sim_below(&world->rng, world->plan.nodes - 1)) % world->plan.nodes;
    }
    return drawn;
}

void sim_homes_act(struct sim_world *world) {
    struct sim_node *node = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    if (world->homes == NULL) {
        world->homes = calloc(1, sizeof *world->homes);
    }
    if (world->healed || world->homes->scripted) {
        return;
    }
    if (node->core != NULL && !is_declared(node->core) && sim_chance(&world->rng, 70)) {
        sim_homes_declare(world, node);
    } else if (node->core != NULL &&
               world->homes->count < SIM_HOME_CALLS_MAX - LAST_CALLS * (has_loans(world) ? 2U : 1U)) {
        const struct sim_home_call drawn = draw_call(world, node);
        sim_homes_call(world, node, &drawn, 0);
    }
    sim_schedule(world, 1 + sim_below(&world->rng, 2 * EVERY_MS), (struct sim_event){.type = SIM_HOMES});
}

void sim_homes_close(struct sim_world *world) {
    for (uint32_t i = 1; world->homes != NULL && i <= world->homes->count; i++) {
        gs_command_free(world->homes->calls[i].command);
    }
    free(world->homes);
    world->homes = NULL;
}

/* All calls are answered, all nodes agree, and the type has homes for each. */
static bool is_calm(const struct sim_world *world) {
    bool calm = sim_all_agree(world);
    for (uint32_t i = 1; calm && i <= world->homes->count; i++) {
        calm = world->homes->calls[i].command == NULL || sim_is_out(world, world->homes->calls[i].node);
    }
    for (uint32_t i = 0; calm && i < world->plan.nodes; i++) {
        calm = sim_is_out(world, i) || gs_home_step_of(world->nodes[i].core, type) == GS_HOME_OWNED;
    }
    return calm;
}

static void calm_down(struct sim_world *world) {
    uint64_t until_ms = world->now_ms + world->plan.settle_ms;
    while (!world->failed && !is_calm(world)) {
        sim_run_for(world, LOOK_MS);
        if (world->now_ms > until_ms) {
            sim_fail(world, "homes: everything is well, and a call is not answered, or nodes do not agree");
        }
    }
}

/* Every node on every thing, at the same time. Who is refused tries again, as a client would. */
static void call_all(struct sim_world *world, enum sim_home_kind kind, uint32_t things, bool borrows) {
    const struct sim_home_call *last[SIM_NODES_MAX * SIM_THINGS] = {0};
    bool done[SIM_NODES_MAX * SIM_THINGS] = {0};
    uint32_t count = SIM_THINGS * world->plan.nodes;
    bool open = true;
    for (int round = 1; open && !world->failed; round++) {
        for (uint32_t i = 0; i < count; i++) {
            if (!done[i] && !sim_is_out(world, i / SIM_THINGS)) {
                const struct sim_home_call wanted = {
                    .kind = kind, .first = i % SIM_THINGS, .count = things, .borrows = borrows};
                last[i] = sim_homes_call(world, &world->nodes[i / SIM_THINGS], &wanted, ROUND_MS);
            }
        }
        calm_down(world);
        open = false;
        for (uint32_t i = 0; i < count; i++) {
            done[i] = last[i] == NULL || last[i]->outcome == SIM_HOME_WRITTEN || last[i]->outcome == SIM_HOME_SAW;
            open = open || !done[i];
            if (!done[i] && (last[i]->starved || round == ROUNDS)) {
                sim_fail(world, "homes: everything is well, and a call in node %u %s: %s", last[i]->node,
                         last[i]->starved ? "starved" : "is refused", last[i]->why);
            }
        }
        sim_run_for(world, open ? SPREAD_MS : 0);
    }
}

static void check_loans(struct sim_world *world) {
    uint32_t before[SIM_THINGS];
    sim_run_for(world, SPREAD_MS); /* earlier requests for homes expire */
    for (uint32_t i = 0; i < SIM_THINGS; i++) {
        before[i] = sim_homes_holder(world, sim_next_member(world, 0), i);
    }
    call_all(world, SIM_HOME_SET, 2, true);
    sim_run_for(world, SPREAD_MS);
    for (uint32_t i = 0; i < SIM_THINGS && !world->failed; i++) {
        const uint32_t after = sim_homes_holder(world, sim_next_member(world, 0), i);
        if (before[i] == UINT32_MAX || after != before[i]) {
            sim_fail(world, "homes: the loans of thing %u began in node %d and ended in node %d", i, (int)before[i],
                     (int)after);
        }
    }
}

void sim_homes_check(struct sim_world *world) {
    const struct sim_node *first = &world->nodes[sim_next_member(world, 0)];
    if (world->homes == NULL || world->failed || !is_declared(first->core)) {
        return; /* nobody has come to declare the type */
    }
    calm_down(world);
    call_all(world, SIM_HOME_SET, 2, false);
    if (has_loans(world) && !world->failed) {
        check_loans(world);
    }
    call_all(world, SIM_HOME_READ, 1, false);
    if (!world->failed) {
        sim_homes_judge(world, first);
    }
}
