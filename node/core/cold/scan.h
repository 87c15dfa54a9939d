/* The *scan* follows a start that did not read the checkpointed states although the log is or will be truncated. The
 * runtime verifies the states in the background (node/runtime/repair/verifier.h), and the log is not truncated until
 * each is known to be intact or has been rebuilt. A load verifies its state anyway, so requests need not wait. */
#ifndef GS_NODE_CORE_COLD_SCAN_H
#define GS_NODE_CORE_COLD_SCAN_H

#include <globalstate/codec.h>

struct gs_cell;
struct gs_core;

struct gs_scan {
    bool is_running;
    size_t bucket, listed;         /* in the table of cells: the first that is not verified, and not listed */
    const struct gs_cell *rebuilt; /* the last state that needed a new checkpoint, or NULL; borrowed */
    uint64_t keeps;                /* the number of the last checkpoint before that */
};

/* A checkpointed state. The names are borrowed from the core until its next step. */
typedef void (*gs_scan_fn)(void *context, struct gs_slice type, struct gs_slice id, uint64_t version);

void gs_scan_begin(struct gs_core *core);
/* True while the log must not be truncated. */
bool gs_scan_is_pending(struct gs_core *core);

/* Lists about `count` states that are next to be verified, possibly none. Returns false if no scan is running. */
bool gs_scan_list(struct gs_core *core, uint32_t count, gs_scan_fn visit, void *context);
/* Has a damaged or missing state rebuilt from the log, which blocks the core, or else treats it as lost (lost.h).
 * Returns false if it must be repeated, because the store is unavailable or the log is being repaired. */
bool gs_scan_repair(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Records that the states last listed were verified or repaired. Returns true if that ends the scan. */
bool gs_scan_advance(struct gs_core *core);

#endif
