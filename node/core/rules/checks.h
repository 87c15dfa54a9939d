/* Runs a type's `check`, the Lua function that validates a write before it becomes an event.
 *
 * node/script compiles and runs the function. The core uses only that folder's header, and calls it through
 * config.scripts. */
#ifndef GS_NODE_CORE_RULES_CHECKS_H
#define GS_NODE_CORE_RULES_CHECKS_H

#include "node/core/rules/rules.h"

struct gs_script_calls;
struct gs_scripts;
struct gs_write_target;

/* Returns the core's sandbox, which checks and actions share. config.scripts must be set. */
struct gs_scripts *gs_check_sandbox(struct gs_core *core);

/* Compiles a check. Returns 0 or a compile error with the problem at "/check". The script is NULL if this core runs no
 * scripts. */
int gs_check_compile(struct gs_core *core, struct gs_slice text, struct gs_script **ret_script,
                     struct gs_problem *problem);
void gs_check_free(struct gs_core *core, struct gs_script *script); /* Frees a compiled check, if not NULL. */
/* Compiles a check and discards the result, to validate a schema before it is written. */
int gs_check_try(struct gs_core *core, struct gs_slice text, struct gs_problem *problem);

/* Where the `update` operations of a change come from. A check that does not handle them sees inferred ones as `delete`
 * and `append`. */
enum gs_update_source {
    GS_UPDATES_INFERRED,  /* from a PUT, a `set` or a rollback */
    GS_UPDATES_REQUESTED, /* the client has sent each of them */
    GS_UPDATES_UNKNOWN    /* the change passes if it does so in either form */
};

/* One change that a check validates. */
struct gs_check_case {
    const struct gs_merged_runs *merges;
    const struct gs_aggregate *aggregate; /* the state before the change; borrowed, like all members */
    const struct gs_schema *schema;       /* the type's schema; NULL if its field aliases are unknown */
    const struct gs_delta *delta;
    enum gs_update_source updates;
    bool deletes; /* the change deletes the aggregate; if false, the resulting state decides that */
    struct gs_slice type, id, actor, event_type, region;
    struct gs_slice detached; /* the event's data outside the signed batch: a canonical MessagePack map, or empty */
    uint64_t *steps;          /* if not NULL, the cost of the check is added to it */
};

/* Runs a compiled check, and appends to `violations`. Returns 0 or GS_ECHECK with the script's problem. */
int gs_check_run(const struct gs_script_calls *calls, const struct gs_script *script,
                 const struct gs_check_case *check_case, struct gs_violations *violations, struct gs_problem *problem);

/* Runs the type's check, if any, on the change that `delta` makes to `target`, and appends to `violations`. Returns 0
 * or GS_ECHECK with a problem if the script itself fails. If `problem` is NULL, such a failure does not count as a
 * rejected write. */
int gs_check_judge(struct gs_core *core, const struct gs_write_change *change, const struct gs_write_target *target,
                   const struct gs_delta *delta, struct gs_violations *violations, struct gs_problem *problem);
/* A second-best `max` or `min` is not in event.ops, but it can come to count. Returns false unless the type's check, if
 * any, also accepts the change with those listed as operations. */
bool gs_check_accepts_runners_up(struct gs_core *core, const struct gs_write_change *change,
                                 const struct gs_write_target *target, const struct gs_delta *delta,
                                 struct gs_arena *arena);
/* While this is set, gs_check_judge runs no check, because the same write has passed it in this step's rehearsal. */
void gs_checks_set_rehearsed(struct gs_core *core, bool has_rehearsed);
bool gs_checks_are_rehearsed(const struct gs_core *core);
/* Returns the steps that gs_check_judge has used since the core started. */
uint64_t gs_check_total_steps(const struct gs_core *core);

#endif
