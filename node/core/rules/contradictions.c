/* Finds existing aggregates that violate a proposed schema, before the schema affects players. The scan runs one page
 * at a time, and writes continue in between. */
#include "node/base/assertion.h"
#include "node/base/time_slice.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/log/group.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/acting.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/core/rules/renames.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"
#include "node/model/command.h"

#include <globalstate/json.h>

#include <string.h>

static void add_item(struct gs_contradictions_result *result, struct gs_slice id,
                     const struct gs_violations *violations, struct gs_arena *arena) {
    struct gs_contradiction item = {.id = gs_slice_make(gs_arena_copy(arena, id.bytes, id.length), id.length)};
    gs_violations_copy(violations, arena, &item.violations);
    gs_arena_grow(arena, &result->items, result->count, &result->capacity, 8, sizeof item);
    result->items[result->count++] = item;
}

static void validate(struct gs_command *command, const struct gs_schema *schema, struct gs_slice id,
                     const struct gs_aggregate *aggregate) {
    struct gs_arena arena = {0};
    struct gs_violations violations = {.arena = &arena};
    gs_schema_judge_state(schema, aggregate, &violations);
    if (violations.count > 0 && command->result.contradictions.found++ < command->request.contradictions.show) {
        add_item(&command->result.contradictions, id, &violations, &command->arena);
    }
    gs_arena_close(&arena);
}

/* Returns "type/after", the key at which the scan resumes. */
static struct gs_slice make_key(struct gs_command *command) {
    struct gs_slice type = command->request.contradictions.type;
    struct gs_slice after = command->request.contradictions.after;
    uint8_t *key = gs_arena_alloc(&command->arena, type.length + 1 + after.length);
    memcpy(key, type.bytes, type.length);
    key[type.length] = '/';
    if (after.length > 0) {
        memcpy(key + type.length + 1, after.bytes, after.length);
    }
    return gs_slice_make(key, type.length + 1 + after.length);
}

/* The id in the entry's name; empty if there is no entry, or it is of another type. */
static struct gs_slice id_of(const struct gs_table_entry *entry, struct gs_slice type) {
    bool fits = entry != NULL && entry->key.length > type.length && entry->key.bytes[type.length] == '/' &&
                memcmp(entry->key.bytes, type.bytes, type.length) == 0;
    return fits ? gs_slice_make(entry->key.bytes + type.length + 1, entry->key.length - type.length - 1)
                : (struct gs_slice){0};
}

/* Reads the proposed schema, and checks what needs no aggregate. */
static int admit(struct gs_core *core, struct gs_command *command, bool has_aggregates, struct gs_rules *rules) {
    struct gs_slice type = command->request.contradictions.type;
    struct gs_arena *arena = &command->arena;
    struct gs_problem *problem = &command->problem;
    const struct gs_cell *current = gs_cell_find(core, gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE)), type);
    command->result.contradictions.version = current != NULL ? current->version : 0;
    int error = gs_rules_read(command->request.contradictions.document, arena, rules, problem);
    error = error != 0 ? error : gs_volatile_admit(core, type, rules->volatile_ttl_ms, problem);
    error = error != 0 || !rules->at_home ? error : gs_homes_admit(core, type, problem);
    error = error != 0 || rules->check.length == 0 ? error : gs_check_try(core, rules->check, problem);
    error = error != 0 ? error
                       : gs_renames_admit(core, type, has_aggregates, command->request.contradictions.restored_links,
                                          &rules->schema, arena, problem);
    if (error == 0) {
        gs_schema_links(&rules->schema, arena, &command->result.contradictions.links);
    }
    return error;
}

static int check_renames(const struct gs_core *core, struct gs_command *command, const struct gs_schema *schema,
                         struct gs_slice id, const struct gs_aggregate *aggregate) {
    return command->request.contradictions.force || command->request.contradictions.deletes
               ? 0
               : gs_renames_check(core, command->request.contradictions.type, schema, id, aggregate, &command->problem);
}

/* True if a region that lacks the schema would store a write where the schema hides it. */
static bool moves_values(const struct gs_core *core, struct gs_command *command, const struct gs_rules *proposed) {
    const struct gs_rules *current = gs_rules_find(core, command->request.contradictions.type);
    struct gs_slice links = {0};
    gs_schema_links(current != NULL ? &current->schema : NULL, &command->arena, &links);
    return (current != NULL && current->volatile_ttl_ms > 0) != (proposed->volatile_ttl_ms > 0) ||
           gs_slice_compare(links, command->result.contradictions.links) != 0;
}

/* Counts the regions that the schema has to reach. One that is not acting accepts no write before it has caught up. */
static int count_awaited(const struct gs_core *core, struct gs_command *command) {
    command->result.contradictions.stored_in = 1;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (!gs_stable_counts(core, trusted) || gs_suspension_excludes(core, &trusted->key)) {
            continue;
        }
        const bool is_reached = gs_relay_surely_reaches(core, &trusted->key);
        command->result.contradictions.stored_in += is_reached;
        if (!is_reached && gs_acting_counts(core, trusted) && !command->request.contradictions.force) {
            return gs_problem_set(&command->problem, GS_ENOTLINKED, NULL,
                                  "every region needs a new lifetime or field name, but %s is unreachable; if it is "
                                  "stopped, repeat the request with force",
                                  trusted->region);
        }
    }
    return 0;
}

static int look(struct gs_core *core, struct gs_command *command, struct gs_slice key) {
    struct gs_rules rules = {0};
    struct gs_order_place place;
    struct gs_slice type = command->request.contradictions.type;
    bool is_volatile = gs_volatile_ttl_ms(core, type) > 0;
    const struct gs_order *listed = is_volatile ? gs_volatile_listed(core) : &core->cells.listed;
    const struct gs_table_entry *entry = gs_order_after(listed, key, &place);
    struct gs_slice id = id_of(entry, type);
    struct gs_slice last = {0};
    int error = admit(core, command, id.length > 0 || command->request.contradictions.after.length > 0, &rules);
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    while (error == 0 && id.length > 0 &&
           command->result.contradictions.scanned < command->request.contradictions.limit &&
           gs_time_slice_continues(&slice)) {
        const struct gs_aggregate *aggregate = is_volatile ? ((const struct gs_volatile_cell *)entry)->aggregate
                                                           : ((const struct gs_cell *)entry)->aggregate;
        error = check_renames(core, command, &rules.schema, id, aggregate);
        if (error == 0) {
            validate(command, &rules.schema, id, aggregate);
        }
        command->result.contradictions.scanned++;
        last = id;
        entry = gs_order_next(listed, &place);
        id = id_of(entry, type);
    }
    if (error == 0 && id.length > 0) {
        const void *copy = gs_arena_copy(&command->arena, last.bytes, last.length);
        command->result.contradictions.last = gs_slice_make(copy, last.length);
    }
    if (error == 0 && id.length > 0 && command->request.contradictions.is_last) {
        error = check_renames(core, command, &rules.schema, id, NULL);
    }
    /* This comes last, so that nobody forces a schema without having seen its other faults. */
    if (error == 0 && (id.length == 0 || command->request.contradictions.is_last) &&
        moves_values(core, command, &rules)) {
        error = count_awaited(core, command);
    }
    return error;
}

void gs_contradictions_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_CONTRADICTIONS);
    struct gs_slice key = make_key(command);
    const struct gs_list_request page = {.type = command->request.contradictions.type,
                                         .limit = command->request.contradictions.limit};
    if (gs_cold_holds_page(core, command, &page, key, update)) {
        return;
    }
    command->error = look(core, command, key);
    gs_update_answer(update, command);
}
