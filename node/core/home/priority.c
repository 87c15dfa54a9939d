/* Orders the local writes that wait for homes against the requests of other regions. */
#include "node/core/home/home.h"

#include "node/base/assertion.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

#include <stdlib.h>

/* This is a logical clock. With wall clocks alone, regions whose clocks are behind would always be first. */
uint64_t gs_homes_turn_ms(const struct gs_core *core) {
    return core->now_ms > core->homes->latest_since_ms ? core->now_ms : core->homes->latest_since_ms + 1;
}

static int compare_names(const void *a, const void *b) {
    uint64_t left = ((const struct gs_home_need *)a)->name;
    uint64_t right = ((const struct gs_home_need *)b)->name;
    return left < right ? -1 : left > right;
}

/* Sorts the needs and merges duplicates. Returns the new count. */
static uint32_t fold_needs(struct gs_home_need *needs, uint32_t count) {
    uint32_t kept = 0;
    qsort(needs, count, sizeof *needs, compare_names);
    for (uint32_t i = 0; i < count; i++) {
        if (kept == 0 || needs[kept - 1].name != needs[i].name) {
            needs[kept++] = needs[i];
        } else if (needs[i].last_write > needs[kept - 1].last_write) {
            needs[kept - 1].last_write = needs[i].last_write;
        }
    }
    return kept;
}

/* Lists every aggregate that the command changes, because a type may get homes while the command waits. */
static void list_needs(const struct gs_core *core, struct gs_command *command) {
    const uint32_t earlier = command->progress.write.need_count;
    uint32_t count = earlier;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        count += command->request.write.writes[i].change_count;
    }
    struct gs_home_need *needs = gs_arena_alloc(&command->arena, ((size_t)count + 1) * sizeof *needs);
    for (uint32_t i = 0; i < earlier; i++) {
        needs[i] = command->progress.write.needs[i];
    }
    for (uint32_t i = 0, at = earlier; i < command->request.write.count; i++) {
        for (uint32_t j = 0; j < command->request.write.writes[i].change_count; j++) {
            struct gs_slice type;
            (void)gs_home_is_needed(core, &command->request.write.writes[i], j, &type);
            needs[at++] = (struct gs_home_need){
                .name = gs_home_name(type, command->request.write.writes[i].changes[j].aggregate_id), .last_write = i};
        }
    }
    command->progress.write.needs = needs;
    command->progress.write.need_count = fold_needs(needs, count);
}

void gs_homes_stand_in_line(const struct gs_core *core, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    if (core->homes->types.count > 0 && command->progress.write.needs == NULL) {
        list_needs(core, command);
    }
    command->progress.write.in_line = command->progress.write.needs != NULL;
}

void gs_homes_extend_needs(const struct gs_core *core, struct gs_command *command) {
    const struct gs_write *write = command->request.write.writes;
    for (uint32_t i = 0; command->progress.write.needs != NULL && i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        if (gs_home_need_find(command, gs_home_name(change->aggregate_type, change->aggregate_id)) == NULL) {
            list_needs(core, command);
            return;
        }
    }
}

struct gs_home_need *gs_home_need_find(const struct gs_command *command, uint64_t name) {
    const struct gs_home_need wanted = {.name = name};
    return bsearch(&wanted, command->progress.write.needs, command->progress.write.need_count, sizeof wanted,
                   compare_names);
}

static bool comes_before(const struct gs_core *core, const struct gs_command *ours, const gs_origin *asker,
                         uint64_t since_ms) {
    uint64_t since = ours->progress.write.since_ms;
    return since != since_ms ? since < since_ms : gs_origin_compare(&core->origins.self->origin, asker) < 0;
}

/* A write whose first parts are written can no longer be rejected, so it has priority over all requests. */
static bool has_priority(const struct gs_core *core, const struct gs_command *command, uint64_t name,
                         const gs_origin *asker, uint64_t since_ms) {
    bool before = command->progress.write.in_parts || (core->mono_ms < command->progress.write.home_until_mono_ms &&
                                                       comes_before(core, command, asker, since_ms));
    const struct gs_home_need *need =
        command->progress.write.in_line && before ? gs_home_need_find(command, name) : NULL;
    return need != NULL && need->last_write >= command->progress.write.next;
}

bool gs_homes_comes_first(const struct gs_core *core, uint64_t name, const gs_origin *asker, uint64_t since_ms) {
    for (enum gs_line line = 0; line < GS_LINE_COMMIT; line++) { /* the other lines have nothing left to write */
        for (const struct gs_command *it = gs_waits_first(core, line); it != NULL; it = it->wait.newer) {
            if (it->kind == GS_COMMAND_WRITE && has_priority(core, it, name, asker, since_ms)) {
                return true;
            }
        }
    }
    return false;
}
