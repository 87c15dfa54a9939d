/* The functions through which other folders read and change the state of home/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/home/follow.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/replica.h"

void gs_homes_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    ret_stats->homes_came = core->homes->came;
    ret_stats->homes_went = core->homes->went;
    ret_stats->homes_inherited = core->homes->inherited;
    ret_stats->homes_waits = core->homes->waits;
    ret_stats->homes_waited_ms = core->homes->waited_ms;
    ret_stats->homes_refused = core->homes->refused;
}

bool gs_homes_are_used(const struct gs_core *core) {
    return core->homes->types.count > 0;
}

uint64_t gs_homes_last_transfer_commit(const struct gs_core *core) {
    return core->homes->transfer_commit;
}

void gs_homes_note_write_finished(struct gs_core *core) {
    core->homes->asked.line_moved = true;
}

void gs_follow_retry_now(struct gs_core *core) {
    core->follow->retry_mono_ms = 0;
}
