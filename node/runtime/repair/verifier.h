/* Verifies the checkpointed states that a start has not read (node/core/cold/scan.h), in short steps on libuv's pool.
 */
#ifndef GS_NODE_RUNTIME_REPAIR_VERIFIER_H
#define GS_NODE_RUNTIME_REPAIR_VERIFIER_H

#include "node/base/system/background_pool.h"
#include "node/core/core.h"
#include "node/history/pool.h"

struct gs_verifier;

/* Creates the job, which lives, and borrows its arguments, until `pool` is stopped. `*core` is the current core, or
 * NULL. `repaired` runs on the event loop after the job has changed the core, which then needs a step. */
struct gs_verifier *gs_verifier_new(struct gs_background_pool *pool, struct gs_history_pool *history,
                                    struct gs_core *const *core, void (*repaired)(void *context), void *context);
/* Begins the work if the core needs it. Call it several times a second, while there is a core. */
void gs_verifier_tick(struct gs_verifier *verifier);

#endif
