/* The functions through which other folders read and change the state of write/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/replica.h"
#include "node/core/write/private.h"
#include "node/core/write/spend.h"

void gs_spend_request_scan(struct gs_core *core) {
    core->spend->again = true;
}
