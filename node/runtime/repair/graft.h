/* Replaces the damaged checkpoint of a truncated log with a staged snapshot, and retains the log.
 *
 * A checkpoint must reflect the log up to one position. The graft therefore first fetches and appends exactly the
 * records that the snapshot includes and the log lacks. The next recovery verifies the result against the snapshot's
 * attestation, also after a crash half-way. The graft runs on the loop, and only while there is no core. */
#ifndef GS_NODE_RUNTIME_REPAIR_GRAFT_H
#define GS_NODE_RUNTIME_REPAIR_GRAFT_H

#include "gossip/transport_uv.h"
#include "gossip/trust.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/store/thread/store_thread.h"

struct gs_graft;

/* Takes `install` on success, and borrows `stage_path` (node/runtime/snapshot/stage.h), `staged` and `transport`. */
struct gs_graft *gs_graft_new(struct gs_core_install *install, const char *stage_path, const struct gs_staged *staged,
                              struct gs_transport *transport);
/* The store's thread must have ended. NULL is allowed. */
void gs_graft_free(struct gs_graft *graft);

/* Begins the work. `store` is borrowed, and must be stopped before the graft is freed. */
void gs_graft_begin(struct gs_graft *graft, struct gs_store_thread *store);
/* Handles a peer's version vector or batches, and ignores other messages. Borrows its arguments for the call. */
void gs_graft_message(struct gs_graft *graft, const struct gs_trust *trust, uint64_t link, struct gs_slice bytes);
/* True once the graft has ended. `*ret_error` is then 0, GS_ESTORE after any error that a new attempt may avoid, or the
 * reason why the log cannot be retained. */
bool gs_graft_is_done(const struct gs_graft *graft, int *ret_error);

#endif
