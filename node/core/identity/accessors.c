/* The functions through which other folders read and change the state of identity/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/identity/catch_up.h"
#include "node/core/identity/private.h"
#include "node/core/identity/start.h"
#include "node/core/replica.h"

void gs_start_wait_for_snapshot(struct gs_core *core) {
    core->start->deadline_mono_ms = UINT64_MAX;
}

bool gs_catch_up_is_importing(const struct gs_core *core) {
    return core->catch_up->is_importing;
}

bool gs_catch_up_has_waited_after_reboot(const struct gs_core *core) {
    return core->start->noted_doubt == GS_DOUBT_REBOOTED;
}

bool gs_start_awaits_only_clocks(const struct gs_core *core) {
    return core->start->awaits_only_clocks;
}
