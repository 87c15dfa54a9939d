/* Plans a store's return to its rewind point (node/model/rewind_point.h), before the end of its log is removed.
 *
 * The states that were stored after that point are deleted. An aggregate's preceding state takes over if it has all
 * events before the point's replay, and otherwise its state at the point is rebuilt from its history. All states are
 * then as the point's attestation describes them. The manifest is corrected by the same differences, so it still
 * reveals a row that was missing before. */
#ifndef GS_NODE_HISTORY_REWIND_H
#define GS_NODE_HISTORY_REWIND_H

#include "node/store/store.h"

/* Passes the store's checkpoint to `visitor`, like gs_store_methods.visit_kept. */
typedef int (*gs_visit_kept_fn)(void *context, const struct gs_kept_visitor *visitor);

/* Sets `*ret_checkpoint` to gs_rewind.checkpoint for a log that is to end at `after`. The caller frees it. It is NULL
 * if the store's checkpoint includes no later record. The reader's transaction must see the whole log in the index.
 *
 * Returns GS_EUNSUPPORTED if the store cannot return: it has no checkpoint or no rewind point up to `after`, a state is
 * damaged, retention has removed the events for one, an erasure has already removed a state that the point attests, or
 * a rebuilt state has only rights and has changed since. Other errors: GS_ESTORE, GS_EIO. */
int gs_rewind_plan_checkpoint(struct gs_history_reader *reader, gs_visit_kept_fn visit, void *context, uint64_t after,
                              struct gs_keep **ret_checkpoint);

#endif
