/* Rejects new code that has one of the errors for which `schema apply` stops. Stored code is never analyzed.
 *
 * The analysis runs as a disk step, so it never blocks an event loop or the core. */
#ifndef GS_NODE_SERVICE_ACTIONS_ANALYSIS_H
#define GS_NODE_SERVICE_ACTIONS_ANALYSIS_H

#include "node/service/request/steps.h"

struct gs_analyzed {
    struct gs_slice name, definition;
    bool is_action; /* and not a schema */
    bool is_new;    /* otherwise it only describes the data */
};

/* What the service passes to the `analyze` function of its configuration, which borrows it. */
struct gs_analysis {
    struct gs_analyzed *items; /* the schemas, and then the actions */
    uint32_t count;
    struct gs_slice manifest; /* names all actions and tables; if it is empty, any name may exist */
    uint64_t end_mono_ms;     /* no further item is analyzed after this time */
    uint32_t failed, line;    /* the outputs after GS_EINVAL: the item with the first error, and its line or 0 */
};

/* Both continue with `next`, or fail with GS_EINVAL. The first one compares the action that the path names with the
 * stored schemas, and needs a response without a body. The second one analyzes the manifest's own definitions. */
int gs_await_action_analysis(struct gs_request *request, struct gs_slice definition, gs_step_fn next);
int gs_await_revision_analysis(struct gs_request *request, struct gs_slice manifest, gs_step_fn next);

#endif
