/* Reads the bans from the replica. */
#ifndef GS_NODE_CORE_SHOW_BANS_H
#define GS_NODE_CORE_SHOW_BANS_H

#include "node/model/ban.h"

struct gs_core;

/* Visits the stored ban decisions in id order, or only the one with `id`. An aggregate without a valid decision counts
 * as a lifted ban. Decisions that are not stored yet are skipped, and are published once stored. Returns 0, GS_ENOMEM,
 * or the first nonzero result of `visit`. */
typedef int (*gs_ban_fn)(void *context, struct gs_slice id, const struct gs_ban *ban);
int gs_core_visit_bans(const struct gs_core *core, struct gs_slice id, gs_ban_fn visit, void *context);

#endif
