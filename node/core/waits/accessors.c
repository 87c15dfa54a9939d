/* The functions through which other folders read and change the state of waits/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/replica.h"
#include "node/core/waits/private.h"
#include "node/core/waits/waits.h"

void gs_waits_wake(struct gs_core *core) {
    core->waits->news = true;
}

bool gs_waits_are_shut(const struct gs_core *core) {
    return core->waits->shut;
}

uint32_t gs_waits_count(const struct gs_core *core) {
    return core->waits->count;
}

const struct gs_wait *gs_waits_at(const struct gs_core *core, uint32_t index) {
    GS_ASSERT(index < core->waits->count);
    return &core->waits->list[index];
}
