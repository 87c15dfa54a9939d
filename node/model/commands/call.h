/* The call of an action: a GS_COMMAND_WRITE whose changes the core computes by running a function
 * (node/core/actions/call.h).
 *
 * The outcome is in `command->error` and `command->result.write.items[0]`, as for any write. That result is `unchanged`
 * if the call wrote nothing. If it is `replayed`, the function's result is only in the original event. Besides the
 * errors of a write, it can have these:
 *
 *   GS_ENOTFOUND   no action has this name
 *   GS_EACCESS     `command->player` is set, and the action is not for players
 *   GS_EINVAL      the arguments do not match their declaration
 *   GS_EGUARD      the function called ctx.reject
 *   GS_ECHECK      the function raised an error or exceeded a limit */
#ifndef GS_NODE_MODEL_COMMANDS_CALL_H
#define GS_NODE_MODEL_COMMANDS_CALL_H

#include "node/base/table.h"
#include "node/model/commands/write.h"

struct gs_call_hooks;
struct gs_command;
struct gs_scout;

/* The core's private record of a call's draws (node/core/actions/draws.h). */
struct gs_call_draw {
    struct gs_table_entry entry; /* in the table of the calls that hold back writes, by player */
    uint64_t order;              /* its place among those calls, or 0 if `entry` is not in the table */
    uint8_t seed[32];
    const struct gs_write_change *overgrown; /* see gs_write.ret_overgrown */
    bool has_drawn;                          /* one of the runs has drawn for a player */
    bool is_new;                             /* no earlier call has left `seed` */
    bool has_shrunk;                         /* the aggregate that an earlier call had overgrown is within its limit */
    bool has_written;                        /* the call has written a record of draws, which its player pays for */
    bool is_used;                            /* the latest run has drawn */
};

/* The core's private record of a call. */
struct gs_call_progress {
    struct gs_table_entry entry; /* in the table of unanswered calls, by idempotency key */
    struct gs_arena arena;       /* holds what the latest run produced */
    uint8_t seed[32];            /* for new ids, and for draws unless an earlier call has left a seed */
    struct gs_call_draw draw;
    struct gs_scout *scout; /* NULL, or a paused run in `scout_arena` (node/core/actions/scout.h) */
    struct gs_arena scout_arena;
    uint64_t draws_number, ids_number; /* its places in the sequences of a seeded node, or 0 (actions/seeding.h) */
    uint32_t loads;                    /* the times that the call has waited for an evicted aggregate */
    uint32_t restarts;                 /* the ordinary runs that have ended at one, minus the scouts */
    bool holds_key;                    /* `entry` is in the table */
    bool is_open;                      /* the core has accepted the call, and has not responded yet */
    /* The action has `storedIn`, so its caller may not have allowed for that wait. */
    bool declares_stored_in;
};

struct gs_action_call {
    /* The caller sets `event_type` to the action's name, and `actor`, `idempotency` and `limits`. The core sets the
     * changes and the detached data, which stay empty for a replay. */
    struct gs_write write;
    struct gs_slice args;              /* a canonical map; empty stands for {} */
    struct gs_slice player;            /* the player id for ctx.player, or empty */
    bool is_dry_run;                   /* the core writes nothing, and ignores the idempotency key */
    const struct gs_call_hooks *hooks; /* NULL, except for calls that the core starts (node/core/actions/run.h) */
    struct {
        struct gs_slice type, name; /* both are empty, except in a migration (node/core/actions/migration.h) */
        /* The action's name if the call skips rules, or else empty. `write` is then an import (node/model/import.h). */
        struct gs_slice exempt_action;
    } migration;
    const char *request_id; /* borrowed; NULL for a timer */
    struct gs_slice timer;  /* "type/id/key" of the timer that makes the call, or empty */

    /* The core sets the remaining members, which are valid until the command is freed. */
    struct gs_slice result; /* after a success that is not a replay: the function's result, as a canonical value */
    struct gs_slice reason; /* with GS_EGUARD: the text from ctx.reject or from the failed `require`, or empty */
    uint32_t line;          /* the line at which the function failed, or 0; the problem's field names the source */
    bool crosses_shards;    /* the cause of GS_ECHECK is an aggregate of another shard */
    bool is_skipped;        /* the migration has no need of this call, so the function did not run */
    uint64_t steps;         /* the cost of all runs */
    const char *warning;    /* a likely mistake in the function, or NULL */
    /* What the latest run has printed, and where its function has failed. Both are lines of UTF-8, or empty. */
    struct gs_slice output, traceback;
    struct gs_slice revision; /* that of the action in the latest run, or empty */
    /* After a dry run that would write: [{"aggregateType":…,"aggregateId":…,"ops":[…]}, …] as JSON. */
    struct gs_slice changes_json;
    struct gs_call_progress progress;
};

/* Returns the name of the action that the call runs. */
static inline struct gs_slice gs_call_action(const struct gs_action_call *call) {
    return call->migration.exempt_action.length > 0 ? call->migration.exempt_action : call->write.event_type;
}

/* Turns a new GS_COMMAND_WRITE into a call. Returns the zeroed call, in the command's arena, or NULL. */
struct gs_action_call *gs_command_add_call(struct gs_command *command);

#endif
