/* The actions in force in this region, and the statistics of their calls.
 *
 * An action comes from the replicated aggregate gs.action/NAME, or else from a revision (backend.h). It is compiled by
 * the first call after a change, so replaying the log or loading a snapshot compiles nothing. */
#ifndef GS_NODE_CORE_ACTIONS_DEFINITIONS_H
#define GS_NODE_CORE_ACTIONS_DEFINITIONS_H

#include "node/model/action.h"
#include "node/model/revision.h"

struct gs_cell;
struct gs_core;
struct gs_script;
struct gs_script_calls;

struct gs_stored_action {
    struct gs_action_definition definition; /* of a revision's action, its skeleton */
    char revision[GS_REVISION_ID_SIZE];     /* empty if a single PUT has stored the action */
    struct gs_script *script;               /* the compiled source and libraries (node/script/action.h) */
};

/* Tests whether a definition compiles, in a temporary sandbox, so any thread may call it. Returns the errors of
 * gs_script_compile_action, and sets `*line` to the line of the error, or to 0. `busy_us` is the clock for the time
 * limit, or NULL. */
int gs_action_try_compiling(const struct gs_script_calls *calls, const struct gs_action_definition *definition,
                            uint64_t (*busy_us)(void), uint32_t *line, struct gs_problem *problem);

/* Does the compiling that gs_actions_find would do on its first call, and leaves errors to that function. Returns the
 * microseconds of processor time that it took. */
uint64_t gs_actions_precompile(struct gs_core *core, struct gs_slice name);

/* Finds an action. The result is borrowed until its definition changes. Returns 0, GS_ENOTFOUND, or GS_ECHECK if this
 * version cannot read or compile the definition. */
int gs_actions_find(struct gs_core *core, struct gs_slice name, const struct gs_stored_action **ret_action,
                    struct gs_problem *problem);

/* Returns an action's definition without compiling it, or NULL. It is borrowed until it changes. */
const struct gs_action_definition *gs_actions_definition(struct gs_core *core, struct gs_slice name);

/* Appends the body of GET /actions/{name}, as MessagePack. Returns 0 or GS_ENOTFOUND. */
int gs_actions_document(struct gs_core *core, struct gs_slice name, struct gs_buffer *out, struct gs_problem *problem);

/* Returns true if the error indicates a mistake in the function, and not in the call or the state of the cluster. */
bool gs_actions_is_failure(int error);
/* Adds a finished call to the action's statistics. `error` is 0 if it succeeded, and `problem` may be NULL. `steps` is
 * the cost of all its runs. An unknown name is ignored. */
void gs_actions_count(struct gs_core *core, struct gs_slice name, int error, const struct gs_problem *problem,
                      uint64_t steps);

/* Call after each change of an aggregate. */
void gs_actions_follow(struct gs_core *core, const struct gs_cell *cell);

/* Calls `receive` for each action whose definition or statistics have changed since it was last reported, or for `all`.
 * If `receive` fails, the next call continues with that action. */
typedef int (*gs_action_report_fn)(void *context, enum gs_action_change change,
                                   const struct gs_action_summary *summary);
void gs_actions_report(struct gs_core *core, bool all, gs_action_report_fn receive, void *context);

void gs_actions_close(struct gs_core *core);

#endif
