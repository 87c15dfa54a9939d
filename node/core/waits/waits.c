#include "node/core/waits/waits.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/deadlines.h"
#include "node/core/waits/private.h"
#include "node/model/op_properties.h"

#define LINE_OF(reason, label, line, timing) [reason] = (line),
static const enum gs_line line_of[] = {GS_WAIT_REASONS(LINE_OF)};
#define TIMING_OF(reason, label, line, timing) [reason] = (timing),
static const enum gs_timing_kind timing_of[] = {GS_WAIT_REASONS(TIMING_OF)};

bool gs_waits_may(const struct gs_core *core, const struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    /* The calls that queue for a home must not keep the one that has it from waiting for rights. */
    const bool has_homes = command->request.write.call != NULL && command->result.write.items != NULL &&
                           command->result.write.items[0].at_home;
    const uint32_t most = command->waits_max * (has_homes ? GS_HOME_WAITS_SHARE : 1);
    return !core->waits->shut && core->mono_ms < command->progress.write.until_mono_ms &&
           gs_waits_count(core, GS_LINE_REGIONS) < GS_WAITS_MAX &&
           gs_waits_count(core, GS_LINE_REGIONS) < most + gs_timers_waiting_count(core);
}

static uint64_t earlier(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static inline void insert(struct gs_core *core, struct gs_command *command, bool at_front) {
    struct gs_wait *wait = &command->wait;
    struct gs_wait_line *line = &core->waits->lines[line_of[wait->reason]];
    GS_ASSERT(!wait->is_queued);
    wait->is_queued = true;
    wait->older = at_front ? NULL : line->newest;
    wait->newer = at_front ? line->oldest : NULL;
    *(wait->older != NULL ? &wait->older->wait.newer : &line->oldest) = command;
    *(wait->newer != NULL ? &wait->newer->wait.older : &line->newest) = command;
    line->due_mono_ms = earlier(line->count++ > 0 ? line->due_mono_ms : UINT64_MAX, wait->deadline_mono_ms);
    core->stats.waiting[wait->reason]++;
    gs_timing_lap(command->timing, GS_TIMING_WORK);
}

void gs_waits_remove(struct gs_core *core, struct gs_command *command) {
    struct gs_wait *wait = &command->wait;
    struct gs_wait_line *line = &core->waits->lines[line_of[wait->reason]];
    GS_ASSERT(wait->is_queued && line->count > 0);
    wait->is_queued = false;
    *(wait->older != NULL ? &wait->older->wait.newer : &line->oldest) = wait->newer;
    *(wait->newer != NULL ? &wait->newer->wait.older : &line->newest) = wait->older;
    line->count--;
    core->stats.waiting[wait->reason]--;
    gs_timing_lap(command->timing, timing_of[wait->reason]);
}

struct gs_awaited *gs_waits_awaited(struct gs_command *command) {
    if (command->timing != NULL && command->awaited == NULL) {
        command->awaited = gs_arena_copy(&command->arena, &(struct gs_awaited){0}, sizeof *command->awaited);
    }
    return command->awaited;
}

void gs_waits_note_holder(struct gs_command *command, struct gs_slice type, struct gs_slice id, const char *region) {
    struct gs_awaited *awaited = gs_waits_awaited(command);
    if (awaited != NULL && gs_id_valid(type) && gs_id_valid(id)) {
        gs_aggregate_name_format(type, id, awaited->aggregate);
        memcpy(awaited->regions[0], region, strlen(region) + 1);
    }
}

void gs_waits_add(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    struct gs_wait *wait = &command->wait;
    const enum gs_line line = line_of[wait->reason];
    if (line == GS_LINE_REGIONS) {
        const bool is_long = wait->reason == GS_WAIT_HOMES || wait->reason == GS_WAIT_DUPLICATE;
        const uint64_t timeout = command->kind == GS_COMMAND_READ   ? command->progress.read.until_mono_ms
                                 : command->kind == GS_COMMAND_HOME ? UINT64_MAX
                                 : is_long                          ? command->progress.write.home_until_mono_ms
                                                                    : command->progress.write.until_mono_ms;
        wait->deadline_mono_ms = earlier(wait->deadline_mono_ms, earlier(timeout, core->mono_ms + GS_WAIT_RETRY_MS));
    }
    if (line == GS_LINE_REGIONS || line == GS_LINE_STORED || wait->reason == GS_WAIT_EXPIRY) {
        gs_update_wait(update, command);
    }
    insert(core, command, false);
    gs_deadlines_watch(core, command);
    if ((line == GS_LINE_LOCAL || line == GS_LINE_DIGEST) && gs_waits_count(core, line) > GS_CORE_COMMANDS_MAX) {
        gs_waits_abandon(core, command, gs_command_shed(command), update);
    }
}

struct gs_command *gs_waits_first(const struct gs_core *core, enum gs_line line) {
    return core->waits->lines[line].oldest;
}

uint32_t gs_waits_count(const struct gs_core *core, enum gs_line line) {
    return core->waits->lines[line].count;
}

struct gs_command *gs_waits_pop(struct gs_core *core, enum gs_line line) {
    struct gs_command *command = gs_waits_first(core, line);
    GS_ASSERT(command != NULL);
    gs_waits_remove(core, command);
    return command;
}

void gs_waits_move_to_front(struct gs_core *core, struct gs_command *command) {
    gs_waits_remove(core, command);
    insert(core, command, true);
}

int gs_waits_retry(struct gs_core *core, enum gs_line line,
                   int (*resume)(struct gs_core *, struct gs_command *, struct gs_update *), struct gs_update *update) {
    struct gs_command *next = gs_waits_first(core, line);
    int error = 0;
    for (struct gs_command *it = next; it != NULL; it = it->wait.newer) {
        gs_waits_remove(core, it); /* which leaves its `newer` intact */
    }
    for (struct gs_command *it = next; it != NULL; it = next) {
        next = it->wait.newer;
        if (error == 0) {
            error = resume(core, it, update);
        } else {
            insert(core, it, false);
        }
    }
    return error;
}

uint64_t gs_waits_deadline(const struct gs_core *core) {
    const struct gs_waits *waits = core->waits;
    return waits->news && gs_waits_count(core, GS_LINE_REGIONS) > 0
               ? core->mono_ms
               : earlier(gs_waits_due(waits, GS_LINE_REGIONS), gs_waits_due(waits, GS_LINE_LOCAL));
}

void gs_waits_wake(struct gs_core *core) {
    core->waits->news = true;
}

void gs_waits_ask_again(struct gs_core *core) {
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_REGIONS); it != NULL; it = it->wait.newer) {
        if (it->kind == GS_COMMAND_WRITE) {
            it->progress.write.ask_mono_ms = it->progress.write.home_ask_mono_ms = 0;
        } else if (it->wait.reason == GS_WAIT_NEWEST) {
            it->progress.read.ask_mono_ms = 0;
        }
    }
    gs_waits_wake(core);
}

bool gs_waits_are_shut(const struct gs_core *core) {
    return core->waits->shut;
}

/* Waiting commands are retried when another region changes a bounded counter, or when this region gains rights. */
void gs_waits_notice(struct gs_core *core, const struct gs_delta *delta) {
    if (gs_waits_count(core, GS_LINE_REGIONS) == 0) {
        return;
    }
    core->waits->news = core->waits->news || core->stats.waiting[GS_WAIT_NEWEST] > 0;
    bool ours = gs_origin_equal(&delta->origin, &core->origins.self->origin);
    for (uint32_t i = 0; !core->waits->news && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        bool bounded = gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_MOVES_RIGHTS);
        core->waits->news = change->kind == GS_OP_GRANT_ONCE ||
                            (bounded && (!ours || (change->by > 0 && change->kind != GS_OP_TRANSFER)));
    }
}

void gs_waits_abandon(struct gs_core *core, struct gs_command *command, int error, struct gs_update *update) {
    gs_waits_remove(core, command);
    gs_homes_note_write_finished(core); /* a borrowed home may have waited for the command */
    command->error = gs_command_abandon_error(command, error);
    gs_update_answer(update, command);
}

void gs_waits_fail(struct gs_core *core, enum gs_line line, int error, struct gs_update *update) {
    for (struct gs_command *it = gs_waits_first(core, line); it != NULL; it = it->wait.newer) {
        if (it->wait.reason != GS_WAIT_STORED_IN) {
            gs_waits_abandon(core, it, error, update);
        }
    }
}

int gs_waits_shed(struct gs_core *core, struct gs_update *update) {
    static const enum gs_line lines[] = {GS_LINE_BACKLOG, GS_LINE_LOCAL, GS_LINE_REGIONS};
    if (core->mono_ms < gs_deadlines_next(core)) {
        return 0;
    }
    core->waits->scan_mono_ms = 0;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        for (struct gs_command *it = gs_waits_first(core, lines[i]); it != NULL; it = it->wait.newer) {
            if (gs_deadlines_is_missed(core, it, 0)) {
                gs_waits_abandon(core, it, gs_command_shed(it), update);
                gs_waits_wake(core); /* others may have waited behind it */
            } else {
                gs_deadlines_watch(core, it);
            }
        }
    }
    return 0;
}
