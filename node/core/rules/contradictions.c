/* What is there already and a schema would refuse: so that a designer hears of it before players do. A part of the type
 * at a time, between which writes go on. */
#include "node/core/exchange/command.h"
#include "node/core/exchange/update.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"

#include <globalstate/json_document.h>

#include <string.h>

static int judge(struct gs_command *command, const struct gs_schema *schema, const struct gs_cell *cell) {
    struct gs_arena arena = {0};
    struct gs_violations violations = {.arena = &arena};
    int error = gs_schema_judge_state(schema, cell->aggregate, &violations);
    if (violations.count > 0 && command->against.found++ < command->against.show) {
        struct gs_buffer *out = &command->json;
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateId", gs_cell_id(cell));
        gs_json_array(out, "violations");
        gs_rules_write(&violations, out);
        gs_json_end_array(out);
        gs_json_end_object(out);
    }
    gs_arena_close(&arena);
    return error;
}

/* "type/after", the place in the order of names where the walk goes on. */
static struct gs_slice make_key(struct gs_command *command) {
    struct gs_slice type = command->list_type;
    struct gs_slice after = command->list_after;
    uint8_t *key = gs_arena_alloc(&command->arena, type.length + 1 + after.length);
    if (key != NULL) {
        memcpy(key, type.bytes, type.length);
        key[type.length] = '/';
    }
    if (key != NULL && after.length > 0) {
        memcpy(key + type.length + 1, after.bytes, after.length);
    }
    return gs_slice_make(key, key != NULL ? type.length + 1 + after.length : 0);
}

static int look(struct gs_core *core, struct gs_command *command) {
    struct gs_rules rules = {0};
    struct gs_problem problem;
    struct gs_order_place place;
    struct gs_slice key = make_key(command);
    int error =
        key.bytes == NULL ? GS_ENOMEM : gs_rules_read(command->against.document, &command->arena, &rules, &problem);
    error = error != 0 ? error : gs_volatile_admit(core, command->list_type, rules.volatile_ttl_ms, &command->problem);
    error = error != 0 ? error : gs_homes_admit(core, command->list_type, rules.at_home, &command->problem);
    if (error != 0) {
        return error;
    }
    if (rules.check.length > 0) {
        error = gs_check_try(core, rules.check, &command->problem);
        if (error != 0) {
            return error;
        }
    }
    const struct gs_cell *cell = (const struct gs_cell *)gs_order_after(&core->listed, key, &place);
    const struct gs_cell *last = NULL;
    while (error == 0 && cell != NULL && command->against.looked < command->list_limit &&
           gs_slice_compare(gs_cell_type(cell), command->list_type) == 0) {
        error = judge(command, &rules.schema, cell);
        command->against.looked++;
        last = cell;
        cell = (const struct gs_cell *)gs_order_next(&core->listed, &place);
    }
    if (last != NULL && command->against.looked == command->list_limit) {
        const void *id = gs_arena_copy(&command->arena, gs_cell_id(last).bytes, gs_cell_id(last).length);
        command->against.last = gs_slice_make(id, gs_cell_id(last).length);
        error = id == NULL ? GS_ENOMEM : error;
    }
    return error != 0 ? error : command->json.failed;
}

int gs_contradictions_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    struct gs_slice key = make_key(command);
    int lost = 0;
    if (key.bytes != NULL &&
        (gs_cold_holds_page(core, command, key, command->list_limit, update, &lost) || lost != 0)) {
        return lost;
    }
    command->error = look(core, command);
    return gs_update_answer(update, command);
}
