/* The functions through which other folders read and change the state of volatile/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/replica.h"
#include "node/core/volatile/private.h"
#include "node/core/volatile/volatile.h"

void gs_volatile_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    ret_stats->volatiles = core->volatiles->cells.count;
    ret_stats->volatile_bytes = core->volatiles->bytes;
    ret_stats->volatiles_refused = core->volatiles->refused;
}

const struct gs_order *gs_volatile_listed(const struct gs_core *core) {
    return &core->volatiles->listed;
}

void gs_volatile_note_new_link(struct gs_core *core) {
    core->volatiles->look_mono_ms = 0;
}
