/* One run of an action's function: what it has read, and the changes that it has collected. A run changes no state.
 *
 * The functions return 0 or an error that ends the run, and describe it in `problem`. */
#ifndef GS_NODE_CORE_ACTIONS_RUN_H
#define GS_NODE_CORE_ACTIONS_RUN_H

#include "node/model/command.h"
#include "node/model/commands/call.h"
#include "node/script/action.h"

struct gs_cell;
struct gs_core;

enum { GS_ACTION_NEEDS_LOAD = 1 /* ends a run, which is repeated when an evicted aggregate is in memory */ };

/* An aggregate that the run has named. */
struct gs_action_target {
    struct gs_action_target *next; /* in the order of first use */
    struct gs_read_key key;
    struct gs_cell *cell;             /* NULL if the aggregate is volatile or was never written */
    const struct gs_aggregate *state; /* set by gs_action_run_load; NULL if the aggregate does not exist for readers */
    const struct gs_script_source *source;
    struct gs_write_change *change; /* NULL unless the aggregate is part of the event */
    uint32_t op_capacity;
    struct gs_action_name *names; /* the `once` names that the function has used for it (names.h) */
    uint32_t name_count, name_capacity;
    uint32_t named_op_count;       /* the operations that belong to those names */
    struct gs_watched_op *watched; /* the writes that no later operation has replaced (discards.h) */
    uint32_t watched_count, watched_capacity;
    bool is_loaded;  /* `state` is valid */
    bool is_read;    /* the function has read it */
    bool is_changed; /* the function has changed, created or deleted it, and so may not read it */
    bool is_deleted; /* the function's last change was a deletion */
};

/* The context of the callbacks in gs_script_host. */
struct gs_action_run {
    struct gs_core *core;
    struct gs_command *command;
    struct gs_action_call *call;
    struct gs_arena *arena; /* lives as long as the run's write */
    struct gs_action_target *targets;
    const struct gs_action_target *missing;  /* the reason for GS_ACTION_NEEDS_LOAD */
    const struct gs_action_target *homeless; /* the first aggregate without a home that has a `once` name */
    uint32_t change_count, op_count, created_count;
    uint32_t next_lost_change;               /* in a repetition, where the search for the next created ID begins */
    uint64_t steps;                          /* the cost of the host's work that the sandbox has not charged yet */
    bool has_started;                        /* the action exists and its arguments are valid */
    const struct gs_script_outcome *outcome; /* valid while the function runs */
    uint32_t function_steps;                 /* the cost of the function, once it has succeeded */
};

/* Extends a call that the core starts. Both hooks are called for every run, and either may be NULL. */
struct gs_call_hooks {
    /* Precedes the lookup of the action. It may set the call's name, `args` and `player`, and add operations. */
    int (*before)(struct gs_action_run *run, struct gs_problem *problem);
    /* Follows the function, whose outcome is `error`, unless `before` failed or the run needs a load. The changes of a
     * failed run are already discarded. Returns the run's final outcome; with 0, the collected changes are written. */
    int (*after)(struct gs_action_run *run, int error, struct gs_problem *problem);
};

/* The operation that has the effect of DELETE. */
extern const struct gs_op gs_action_delete_op;

/* Finds or adds the record of an aggregate, after validating its name and shard. The name must live as long as the
 * run's arena. */
int gs_action_run_find(struct gs_action_run *run, const struct gs_script_target *name,
                       struct gs_action_target **ret_target, struct gs_problem *problem);
/* True if the type is one that actions may use, but no aggregate can have the id. */
bool gs_action_id_is_impossible(const struct gs_script_target *name);
/* Sets `target->state`, and delays the response until that state is durable. May return GS_ACTION_NEEDS_LOAD. */
int gs_action_run_load(struct gs_action_run *run, struct gs_action_target *target);
/* Appends copies of the operations to the aggregate's change. Their paths and values must live as long as the run's
 * arena. It does not set `is_changed`, so the function may still read the aggregate. */
int gs_action_run_add_ops(struct gs_action_run *run, struct gs_action_target *target, const struct gs_op *ops,
                          uint32_t count, struct gs_problem *problem);
/* Gives the aggregate, which must have no change yet, an empty change of this kind. */
int gs_action_run_add_change(struct gs_action_run *run, struct gs_action_target *target, enum gs_write_kind kind,
                             struct gs_problem *problem);
/* Both add the lines of `text` to the call's warnings, unless it has them. The sandbox's warnings have space of their
 * own, so that the host's cannot displace them. */
void gs_action_run_warn(const struct gs_action_run *run, struct gs_slice text);
void gs_action_run_warn_for_sandbox(const struct gs_action_run *run, struct gs_slice text);
void gs_action_run_drop_changes(struct gs_action_run *run);
/* Marks the aggregates that a complete run has only read as recently used, and allows their eviction. */
void gs_action_run_release(const struct gs_action_run *run);

#endif
