/* The interface through which the core charges the runs of timers to the budgets of their players (meter.h). */
#ifndef GS_NODE_MODEL_PAYER_H
#define GS_NODE_MODEL_PAYER_H

#include <globalstate/memory.h>

#include <stdint.h>

struct gs_command;

/* The core's thread calls the functions. Both are NULL while no budgets apply. `player` is a player id. */
struct gs_payer {
    void *context;
    /* Charges processor time, and whatever the finished call `command` has written. */
    void (*charge)(void *context, struct gs_slice player, uint64_t busy_us, const struct gs_command *command);
    /* Returns the time until the player's budgets allow another write, or 0 if they do now. */
    uint64_t (*debt_ms)(void *context, struct gs_slice player);
};

#endif
