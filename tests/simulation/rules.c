/* Schemas that change while regions are apart: clients send them like any write, and are refused what breaks them where
 * they are known. That each node keeps to the newest one that it has is an invariant of the core (node/core/check.h).
 */
#include "node/core/rules/rules.h"
#include "tests/simulation/checks.h"

#include <globalstate/json.h>

#include <string.h>

/* Of the fields that clients write (clients.c); /n is a counter in all of them: its sum is checked. That indexes follow
 * is an invariant, too. */
static const char *const schemas[] = {
    "[{\"fields\":{\"/n\":{\"type\":\"counter\",\"index\":true},\"/max\":{\"type\":\"max\",\"max\":600000},\"/set/"
    "*\":{\"type\":\"set\","
    "\"maxSize\":3}}}]",
    "[{\"fields\":{\"/n\":{\"type\":\"counter\",\"maxGain\":{\"by\":900000,\"perSeconds\":2}},\"/reg/*\":{\"type\":"
    "\"register\",\"immutable\":true}}}]",
    "[{\"fields\":{\"/n\":{\"type\":\"counter\"},\"/set/*\":{\"type\":\"set_rw\"},\"/set/a\":{\"type\":\"set_rw\","
    "\"index\":true},\"/cnt/a\":{\"type\":\"counter\",\"max\":9,\"index\":true},\"/"
    "max\":{\"type\":\"max\",\"index\":true},\"/map\":{\"type\":\"map\"}},\"closed\":true}]",
};

bool sim_rules_constrain(const struct gs_core *core, struct gs_slice field) {
    const struct gs_rules *rules = gs_rules_find(core, gs_slice_make("t", 1));
    if (rules == NULL) {
        return false;
    }
    if (rules->counts_gains) {
        return gs_slice_is(field, "n") || gs_slice_is(field, "reg");
    }
    if (rules->schema.closed) {
        return !gs_slice_is(field, "n") && !gs_slice_is(field, "max");
    }
    return gs_slice_is(field, "max") || gs_slice_is(field, "set");
}

struct gs_command *sim_draw_schema(struct sim_call *call, struct sim_rng *rng) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_op *op = gs_arena_alloc(&command->arena, sizeof *op);
    struct gs_slice *name = gs_arena_alloc(&command->arena, sizeof *name);
    uint64_t which = sim_below(rng, 4); /* the last one takes the schema away */
    struct gs_buffer value = {0};
    struct gs_problem problem;
    if (which < 3) {
        (void)gs_json_parse(schemas[which], strlen(schemas[which]), GS_VALUE_DEPTH_MAX, &value, &problem);
    }
    *name = gs_slice_make("schema", 6);
    *op =
        (struct gs_op){.kind = GS_OP_SET,
                       .path = {.depth = 1, .names = name},
                       .value = gs_slice_make(gs_arena_copy(&command->arena, value.bytes, value.length), value.length)};
    gs_buffer_close(&value);
    *change = (struct gs_write_change){.aggregate_type = gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE)),
                                       .aggregate_id = gs_slice_make("t", 1),
                                       .kind = which < 3 ? GS_WRITE_OPS : GS_WRITE_DELETE,
                                       .ops = op,
                                       .op_count = 1};
    *write = (struct gs_write){.event_type = gs_slice_make("gs.schema", 9),
                               .actor = gs_slice_make("client", 6),
                               .idempotency = {.present = true},
                               .internal = true,
                               .change_count = 1,
                               .changes = change};
    memcpy(write->idempotency.key, &call->number, sizeof call->number);
    memcpy(write->idempotency.request, &call->number, sizeof call->number);
    command->request.write.writes = write;
    command->request.write.count = 1;
    return command;
}
