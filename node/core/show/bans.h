/* Reads the bans from the replica. */
#ifndef GS_NODE_CORE_SHOW_BANS_H
#define GS_NODE_CORE_SHOW_BANS_H

#include "node/model/ban.h"

struct gs_core;

/* Calls `visit` for each ban or lifted ban in id order, or only for `id` if it is not empty. A ban's aggregate with
 * invalid contents counts as a lifted ban. Bans whose last change is not on disk yet are skipped; the core publishes
 * them once they are. Returns 0 or the first nonzero result of `visit`. */
typedef int (*gs_ban_fn)(void *context, struct gs_slice id, const struct gs_ban *ban);
int gs_core_visit_bans(const struct gs_core *core, struct gs_slice id, gs_ban_fn visit, void *context);

#endif
