/* The functions through which other folders read and change the state of snapshot/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/confirmation.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/snapshot/private.h"

bool gs_bootstrap_is_active(const struct gs_core *core) {
    return core->bootstrap->active;
}

struct gs_bootstrap_report gs_bootstrap_report(const struct gs_core *core) {
    const struct gs_bootstrap *bootstrap = core->bootstrap;
    GS_ASSERT(bootstrap->active);
    return (struct gs_bootstrap_report){.region = bootstrap->link != 0 ? bootstrap->region : NULL,
                                        .last_error = bootstrap->trouble,
                                        .received_bytes = bootstrap->bytes,
                                        .total_bytes = bootstrap->root.bytes};
}

const char *gs_bootstrap_confirmed_by(const struct gs_core *core) {
    return core->bootstrap->confirmed ? core->bootstrap->second_region : NULL;
}

bool gs_left_behind_is_stale(const struct gs_core *core) {
    return core->left_behind->is_stale;
}

bool gs_left_behind_is_suspected(const struct gs_core *core) {
    return core->left_behind->since_mono_ms != 0;
}

bool gs_left_behind_is_rejoining(const struct gs_core *core) {
    return core->left_behind->rejoin.active;
}

bool gs_left_behind_lacks_purged_events(const struct gs_core *core) {
    return core->left_behind->gone_mono_ms != 0;
}
