/* Tracks the types whose schemas are `public`, and reports changes of their aggregates.
 *
 * The loop updates the table after each step of the core. Any thread may query it. */
#ifndef GS_NODE_SERVE_PUBLIC_TYPES_H
#define GS_NODE_SERVE_PUBLIC_TYPES_H

#include "node/core/core.h"

struct gs_public_types;

/* gs_public_types_free accepts NULL. */
struct gs_public_types *gs_public_types_new(void);
void gs_public_types_free(struct gs_public_types *types);

/* Returns the number of seconds for which a response of this type may be cached, or 0 if the type is not public. */
uint32_t gs_public_types_seconds(struct gs_public_types *types, struct gs_slice type);

/* Receives the key TYPE/ID of a changed aggregate, or TYPE after a schema change, which can affect all of the type's
 * responses. */
typedef void (*gs_public_changed_fn)(void *context, struct gs_slice key);

/* Updates the table of public types, and reports their changes to `changed`, which may be NULL. The event loop calls
 * this after the core has turned `event` into `update` and the new states are published, so a read that follows
 * `changed` returns the new state. */
void gs_public_types_follow(struct gs_public_types *types, const struct gs_core *core, enum gs_core_event_type event,
                            const struct gs_update *update, gs_public_changed_fn changed, void *context);

#endif
