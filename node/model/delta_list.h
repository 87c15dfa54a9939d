/* A list of deltas as bytes, for a process that applies them later. Each entry is complete without a batch:
 *
 *   entry := its table of origins (a binary), its sequence number, its clock, and what gs_delta_encode writes
 *
 * The format is neither stored permanently nor sent to peers. */
#ifndef GS_NODE_MODEL_DELTA_LIST_H
#define GS_NODE_MODEL_DELTA_LIST_H

#include <globalstate/aggregate.h>

/* Returns 0 or an error of gs_delta_encode. After an error, the list must not be read. */
int gs_delta_list_append(const struct gs_delta *delta, struct gs_buffer *list);

typedef int (*gs_delta_list_fn)(void *context, const struct gs_delta *delta);
/* Passes each delta to `visit`, which borrows it. Stops at the first result other than 0, and returns that or an error
 * of gs_delta_decode. */
int gs_delta_list_visit(struct gs_slice list, gs_delta_list_fn visit, void *context);
/* A gs_delta_list_fn that applies the delta to the aggregate that is its context. */
int gs_delta_list_apply(void *aggregate, const struct gs_delta *delta);

#endif
