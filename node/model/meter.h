/* The budgets of a player (docs/players.md), and the interface through which the core charges a command to them. */
#ifndef GS_NODE_MODEL_METER_H
#define GS_NODE_MODEL_METER_H

#include <globalstate/error.h>

#include <stdint.h>

enum gs_budget {
    GS_BUDGET_WRITE_BYTES, /* per day */
    GS_BUDGET_BYTES,       /* per second */
    GS_BUDGET_CPU_MS,      /* per second */
    GS_BUDGET_UNSENT_BYTES,
    GS_BUDGET_QUERIES,
    GS_BUDGET_AGGREGATE_BYTES,
    GS_BUDGETS
};

struct gs_budget_limits {
    uint64_t of[GS_BUDGETS]; /* 0: unlimited */
};

/* The core's thread calls these functions. They do not block. */
struct gs_meter {
    const struct gs_meter_methods {
        /* Returns 0, or the error with which a command is rejected before it has any effect. */
        int (*admit)(struct gs_meter *meter, struct gs_problem *problem);
        /* Returns 0, or the error with which a read ends that has collected this many bytes. */
        int (*admit_size)(struct gs_meter *meter, uint64_t bytes, struct gs_problem *problem);
        void (*charge)(struct gs_meter *meter, uint64_t busy_us);
        /* Changes the count of bytes that commands hold as views. gs_command_free also calls it, on any thread. */
        void (*hold)(struct gs_meter *meter, int64_t bytes);
    } * methods;
};

#endif
