/* The functions through which other folders read and change the state of drain/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/drain/drain.h"
#include "node/core/drain/private.h"
#include "node/core/replica.h"

uint32_t gs_drains_open_count(const struct gs_core *core) {
    return core->drains->open_count;
}
