/* Lets a request run ahead of an heir's walk, which closing.h declares. */
#ifndef GS_NODE_CORE_CLOSING_TAKEOVER_H
#define GS_NODE_CORE_CLOSING_TAKEOVER_H

#include "node/core/closing/closing.h"

/* Discards the inherited rights of the aggregate's predecessor (gs_tombstone_late_rights). Call it before a request
 * uses rights. Returns 0, GS_EBUSY if the request must be retried shortly, or a failure of the core. */
int gs_takeover_discard_late(struct gs_core *core, struct gs_slice type, struct gs_slice id);

#endif
