#include "node/core/waits/deadlines.h"

#include "node/core/log/congestion.h"
#include "node/core/replica.h"
#include "node/core/waits/private.h"

enum { SCAN_MS = 20 /* the least time between two scans of the queue */ };

/* Returns the time from which it is too late to run the command, or UINT64_MAX. */
static uint64_t latest_start_ms(const struct gs_core *core, const struct gs_command *command) {
    const bool is_write = command->kind == GS_COMMAND_WRITE;
    if (command->deadline_mono_ms == 0 || gs_command_abandon_error(command, 0) != 0 ||
        (is_write && command->progress.write.in_parts)) {
        return UINT64_MAX;
    }
    const uint64_t needed_ms = is_write && !gs_congestion_is_idle(core) ? gs_congestion_commit_ms(core) : 0;
    return command->deadline_mono_ms > needed_ms ? command->deadline_mono_ms - needed_ms : 0;
}

bool gs_deadlines_is_missed(const struct gs_core *core, const struct gs_command *command, uint64_t wait_ms) {
    return core->mono_ms + wait_ms >= latest_start_ms(core, command);
}

void gs_deadlines_watch(struct gs_core *core, const struct gs_command *command) {
    const uint64_t latest_ms = latest_start_ms(core, command);
    if (latest_ms < gs_deadlines_next(core)) {
        core->waits->scan_mono_ms = latest_ms > core->mono_ms + SCAN_MS ? latest_ms : core->mono_ms + SCAN_MS;
    }
}

uint64_t gs_deadlines_next(const struct gs_core *core) {
    return core->waits->scan_mono_ms != 0 ? core->waits->scan_mono_ms : UINT64_MAX;
}
