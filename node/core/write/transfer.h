/* Who is meant by a transfer's `to`: people name regions, rights are held by origins. */
#ifndef GS_NODE_CORE_WRITE_TRANSFER_H
#define GS_NODE_CORE_WRITE_TRANSFER_H

#include "node/model/command.h"

struct gs_core;

/* The change's ops with the origins that their transfers name; copied into the arena if there are any. 0, GS_ENOMEM, or
 * GS_EINVAL with the problem at PREFIX/N/to. */
int gs_transfers_resolve(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                         const struct gs_op **ret_ops, struct gs_problem *problem);
/* Whether a transfer to the region would be taken now: 0, or GS_EINVAL with the problem at `field`. */
int gs_transfer_admit(const struct gs_core *core, struct gs_slice region, const char *field,
                      struct gs_problem *problem);

#endif
