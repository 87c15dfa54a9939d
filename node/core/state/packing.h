/* Packs the aggregates of cells between commands (globalstate/packer.h). gs_cell_account queues them. */
#ifndef GS_NODE_CORE_STATE_PACKING_H
#define GS_NODE_CORE_STATE_PACKING_H

#include <stdint.h>

struct gs_core;

/* Packs a bounded amount. Nothing may be borrowed from any cell's aggregate during this call. */
void gs_packing_step(struct gs_core *core);
uint64_t gs_packing_deadline(const struct gs_core *core);

#endif
