/* The types that anybody may read, and which of their aggregates change.
 *
 * The loop follows the core: which schemas say `public`, and which aggregates of such types have changed. Any thread
 * asks. */
#ifndef GS_NODE_SERVE_PUBLIC_TYPES_H
#define GS_NODE_SERVE_PUBLIC_TYPES_H

#include "node/core/core.h"

struct gs_public_types;

/* NULL when out of memory; NULL may be freed. */
struct gs_public_types *gs_public_types_new(void);
void gs_public_types_free(struct gs_public_types *types);

/* How many seconds an answer of this type may be kept; 0: it is not public. */
uint32_t gs_public_types_seconds(struct gs_public_types *types, struct gs_slice type);

/* What has changed: TYPE/ID, or TYPE, when its schema has, and all that is shown of it may look different. */
typedef void (*gs_public_changed_fn)(void *context, struct gs_slice key);

/* The loop's: `event` has led to `update`, whose views are published. So whoever hears of a change finds the new state.
 * `changed` may be NULL. Out of memory: the types are read again after the next step. */
void gs_public_types_follow(struct gs_public_types *types, const struct gs_core *core, enum gs_core_event_type event,
                            const struct gs_update *update, gs_public_changed_fn changed, void *context);

#endif
