/* The line of the clients that wait for homes here, and whether one of them stands before a region that asks. */
#include "node/core/home/home.h"

#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

uint32_t gs_homes_waiting(const struct gs_core *core) {
    uint32_t count = 0;
    for (uint32_t i = 0; core->homes.types.count > 0 && i < core->waits.count; i++) {
        count += core->waits.list[i].homes || core->waits.list[i].reads ? 1 : 0;
    }
    return count;
}

/* A logical clock: by the time alone, regions whose clocks are behind would always be first. */
uint64_t gs_homes_turn_ms(const struct gs_core *core) {
    return core->now_ms > core->homes.latest_since_ms ? core->now_ms : core->homes.latest_since_ms + 1;
}

static uint64_t bit_of(uint64_t name) {
    return UINT64_C(1) << name % 64;
}

/* Of all that it changes: a type may get homes while the command waits. */
static uint64_t find_names(const struct gs_core *core, const struct gs_command *command) {
    uint64_t names = 0;
    for (uint32_t i = command->waiting.next; i < command->write_count; i++) {
        for (uint32_t j = 0; j < command->writes[i].change_count; j++) {
            struct gs_slice type;
            (void)gs_home_is_needed(core, &command->writes[i], j, &type);
            names |= bit_of(gs_home_name(type, command->writes[i].changes[j].aggregate_id));
        }
    }
    return names;
}

void gs_homes_stand_in_line(const struct gs_core *core, struct gs_command *command) {
    command->waiting.in_line = core->homes.types.count > 0;
    if (command->waiting.in_line && command->waiting.home_names == 0) {
        command->waiting.home_names = find_names(core, command);
    }
}

static bool comes_before(const struct gs_core *core, const struct gs_command *ours, const gs_origin *asker,
                         uint64_t since_ms) {
    uint64_t since = ours->waiting.since_ms;
    return since != since_ms ? since < since_ms : gs_origin_compare(&core->self->origin, asker) < 0;
}

static bool needs(const struct gs_core *core, const struct gs_write *write, const struct gs_home_ask *asked) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_slice type;
        if (gs_slice_compare(write->changes[i].aggregate_id, gs_home_ask_id(asked)) == 0 &&
            gs_home_is_needed(core, write, i, &type) && gs_slice_compare(type, gs_home_ask_type(asked)) == 0) {
            return true;
        }
    }
    return false;
}

static bool stands_before(const struct gs_core *core, const struct gs_command *command,
                          const struct gs_home_ask *asked) {
    if (!command->waiting.in_line || (command->waiting.home_names & bit_of(asked->name)) == 0 ||
        core->mono_ms >= command->waiting.home_until_mono_ms ||
        !comes_before(core, command, &asked->asker, asked->since_ms)) {
        return false;
    }
    for (uint32_t i = command->waiting.next; i < command->write_count; i++) {
        if (needs(core, &command->writes[i], asked)) {
            return true;
        }
    }
    return false;
}

bool gs_homes_comes_first(const struct gs_core *core, const struct gs_home_ask *asked) {
    bool first = false;
    for (uint32_t i = 0; i < core->waits.count && !first; i++) {
        first = core->waits.list[i].homes && stands_before(core, core->waits.list[i].command, asked);
    }
    for (uint32_t i = 0; i < core->cold.wait_count && !first; i++) {
        first = stands_before(core, core->cold.waits[i].command, asked);
    }
    for (uint32_t i = 0; i < core->backlog_count && !first; i++) {
        const struct gs_command *command = core->backlog[(core->backlog_head + i) % core->backlog_capacity];
        /* What is written in parts, and has begun, cannot be refused any more. */
        first = command->in_parts ? needs(core, &command->writes[0], asked) : stands_before(core, command, asked);
    }
    return first;
}
