/* The functions through which other folders read and change the state of write/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/replica.h"
#include "node/core/write/backlog.h"
#include "node/core/write/private.h"
#include "node/core/write/spend.h"

const struct gs_command *gs_backlog_at(const struct gs_core *core, uint32_t index) {
    GS_ASSERT(index < core->backlog->count);
    return core->backlog->ring[(core->backlog->head + index) % core->backlog->capacity];
}

uint32_t gs_backlog_count(const struct gs_core *core) {
    return core->backlog->count;
}

void gs_spend_request_scan(struct gs_core *core) {
    core->spend->again = true;
}
