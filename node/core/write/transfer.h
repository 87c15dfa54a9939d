/* Resolves the recipient (`to`) of an operation that transfers rights of a bounded counter. Clients name a region, but
 * rights are held by origins. */
#ifndef GS_NODE_CORE_WRITE_TRANSFER_H
#define GS_NODE_CORE_WRITE_TRANSFER_H

#include "node/model/command.h"

struct gs_core;

/* Sets `*ret_ops` to the change's operations, with the recipient of each transfer of rights resolved from a region name
 * to an origin. They are copied to the arena if there is a transfer. Returns 0 or GS_EINVAL with a problem that points
 * to the invalid `to`. */
int gs_transfers_resolve(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                         const struct gs_op **ret_ops, struct gs_problem *problem);
/* Returns 0 if rights of a bounded counter can be transferred to the region now. Otherwise returns GS_EINVAL, with a
 * problem that names the request's `field`. */
int gs_transfer_admit(const struct gs_core *core, struct gs_slice region, const char *field,
                      struct gs_problem *problem);

#endif
