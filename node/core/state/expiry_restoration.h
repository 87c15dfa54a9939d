/* Queues the automatic restoration of a renewed aggregate (node/verdicts/postponement.h). It follows only a deletion
 * without an announcement, so it finishes what earlier releases have begun: 0.3 to 0.6 never announced an expiry, and
 * 0.7 did not while a trusted region had not declared its level. Their deletion and the renewal can still be in
 * different stores after an upgrade. This version writes such a deletion only in a home, or before it has an event of
 * any other region.
 *
 * Call these functions before the delta is applied. They return 0 or GS_ENOMEM. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_RESTORATION_H
#define GS_NODE_CORE_STATE_EXPIRY_RESTORATION_H

#include "gossip/batch.h"

struct gs_cell;
struct gs_core;

/* A write to an absent aggregate may be a renewal that its deletion has missed, or may precede one. */
int gs_restoration_note_write(struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                              const struct gs_delta *delta);
/* Notes a deletion that has missed some writes. `is_own` says that this region has merged it, and `ends_time` that it
 * removes the expiry time that this region knows. */
int gs_restoration_note_deletion(struct gs_core *core, const struct gs_delta *delta, bool is_own, bool ends_time);

#endif
