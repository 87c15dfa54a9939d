/* Reads the bans from the replica. */
#ifndef GS_NODE_CORE_SHOW_BANS_H
#define GS_NODE_CORE_SHOW_BANS_H

#include "node/model/ban.h"

struct gs_core;

/* Visits what is decided and stored, in the order of ids: of all subjects, or with `id` of one. An aggregate that says
 * nothing of the kind counts as a lifting. What is on its way to the store is left out: it is published once it is
 * there. Stops at the first non-zero result and returns it; GS_ENOMEM. */
typedef int (*gs_ban_fn)(void *context, struct gs_slice id, const struct gs_ban *ban);
int gs_core_visit_bans(const struct gs_core *core, struct gs_slice id, gs_ban_fn visit, void *context);

#endif
