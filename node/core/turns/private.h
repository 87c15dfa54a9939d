/* The state of the modules in turns/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_TURNS_PRIVATE_H
#define GS_NODE_CORE_TURNS_PRIVATE_H

#include "node/core/turns/turns.h"

/* The rollback turns (locks between regions) that this region holds or waits for (turns.h). */
struct gs_turns {
    struct gs_turn *list; /* owned */
    uint32_t count, capacity;
};

#endif
