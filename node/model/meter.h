/* The budgets of a player (docs/players.md), and the interface through which the core charges a command to them. */
#ifndef GS_NODE_MODEL_METER_H
#define GS_NODE_MODEL_METER_H

#include <globalstate/error.h>

#include <stdint.h>

enum gs_budget {
    GS_BUDGET_WRITE_BYTES, /* the bytes that a player may write per day */
    GS_BUDGET_BYTES,       /* the bytes that may be sent to a player per second */
    GS_BUDGET_CPU_MS,      /* the milliseconds of CPU time that a player may use per second */
    GS_BUDGET_UNSENT_BYTES,
    GS_BUDGET_QUERIES,
    GS_BUDGET_AGGREGATE_BYTES,
    GS_BUDGETS
};

struct gs_budget_limits {
    uint64_t of[GS_BUDGETS]; /* the limit of each budget, or 0 for no limit */
};

/* The callbacks that charge commands to a player's resource budgets. The core's thread calls them, and they do not
 * block. */
struct gs_meter {
    const struct gs_meter_methods {
        /* Returns 0 if the player's budgets allow a command to begin, and otherwise the error with which it is rejected
         * before it has any effect. */
        int (*admit)(struct gs_meter *meter, struct gs_problem *problem);
        /* Returns 0 if a read whose result has reached `bytes` may continue, and otherwise the error with which it
         * fails. */
        int (*admit_size)(struct gs_meter *meter, uint64_t bytes, struct gs_problem *problem);
        void (*charge)(struct gs_meter *meter, uint64_t busy_us);
        /* Adds `bytes`, which may be negative, to the size of the documents that the player's commands hold in their
         * results. gs_command_free also calls it, on any thread. */
        void (*hold)(struct gs_meter *meter, int64_t bytes);
    } * methods;
};

#endif
