/* Saves memory between commands by *packing* aggregates: their unused fields are held as encoded bytes
 * (globalstate/packer.h). gs_cell_account queues the aggregates to pack. */
#ifndef GS_NODE_CORE_STATE_PACKING_H
#define GS_NODE_CORE_STATE_PACKING_H

#include <stdint.h>

struct gs_core;

/* Converts a limited amount of queued aggregates to their compact form in memory. No pointer into any aggregate may be
 * held across this call. */
void gs_packing_step(struct gs_core *core);
uint64_t gs_packing_deadline(const struct gs_core *core);

#endif
