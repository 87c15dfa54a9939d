/* The state of the modules in write/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_WRITE_PRIVATE_H
#define GS_NODE_CORE_WRITE_PRIVATE_H

#include "node/core/write/spend.h"

/* The aggregates in which this region may still have to spend rights of removed bounded counters (spend.h). */
struct gs_spend {
    struct gs_spend_note *notes; /* owned list */
    bool again; /* all aggregates have to be scanned, because rights of others may have passed to this region */
};

#endif
