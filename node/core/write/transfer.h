/* Resolves the `to` of a transfer. Clients name a region, but rights are held by origins. */
#ifndef GS_NODE_CORE_WRITE_TRANSFER_H
#define GS_NODE_CORE_WRITE_TRANSFER_H

#include "node/model/command.h"

struct gs_core;

/* Returns the change's ops with each transfer's recipient resolved to an origin. The ops are copied to the arena if
 * there is a transfer. Fails with GS_ENOMEM, or with GS_EINVAL and the problem at PREFIX/N/to. */
int gs_transfers_resolve(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                         const struct gs_op **ret_ops, struct gs_problem *problem);
/* Returns 0 if a transfer to the region would be accepted now, and otherwise GS_EINVAL with the problem at `field`. */
int gs_transfer_admit(const struct gs_core *core, struct gs_slice region, const char *field,
                      struct gs_problem *problem);

#endif
