/* The aggregates whose views live queries need after each change. The loop renders those views while the store writes a
 * commit, and publishes them with it, so that a listener does not wait for the core.
 *
 * This only fills the view cache. A reader that misses a view there still gets it with a read command. */
#ifndef GS_NODE_RUNTIME_GATEWAY_FOLLOWED_H
#define GS_NODE_RUNTIME_GATEWAY_FOLLOWED_H

#include <globalstate/memory.h>

struct gs_core;
struct gs_follow;
struct gs_followed;
struct gs_update;

struct gs_followed *gs_followed_new(void);
/* Every result of gs_followed_add must have been removed. NULL is allowed. */
void gs_followed_free(struct gs_followed *followed);

/* Follows an aggregate, or all of a type whose ids begin with `id`. Unless the caller `needs_all` fields, only small
 * states are rendered. Returns a reference for gs_followed_remove. Any thread may call these two functions. */
struct gs_follow *gs_followed_add(struct gs_followed *followed, struct gs_slice type, struct gs_slice id,
                                  bool is_prefix, bool needs_all);
void gs_followed_remove(struct gs_followed *followed, struct gs_follow *follow, bool needs_all);

/* The loop calls this after it has passed a commit to the store, and before the core's next step. */
void gs_followed_render(struct gs_followed *followed, struct gs_core *core);
/* The loop calls this before it publishes any update. If the update's commit `is_stored`, this adds the rendered views
 * that the core has dropped since, because their aggregates have changed again. */
void gs_followed_supply(struct gs_followed *followed, struct gs_update *update, bool is_stored);

#endif
