/* The point at which a player has lost the permission to read an aggregate. A stream delivers the changes up to that
 * point, and then ends. */
#ifndef GS_NODE_MODEL_ACCESS_LOSS_H
#define GS_NODE_MODEL_ACCESS_LOSS_H

#include "node/model/view.h"

struct gs_access_loss {
    uint64_t version;      /* the last version in the log that the player may read; 0: none */
    struct gs_view *state; /* a reference to the last readable state of a volatile aggregate, or NULL */
};

/* The loss that the change describes; the caller releases its `state`, which is NULL when out of memory. A gain reveals
 * an earlier loss at an unknown point, so nothing is readable. */
struct gs_access_loss gs_access_loss_from(const struct gs_reader_change *change);

/* True if a change that was reported after the loss precedes it: the events before the loss were never committed.
 * One write reports a loss for each field that named the player. */
static inline bool gs_access_loss_is_outdated(const struct gs_access_loss *loss,
                                              const struct gs_reader_change *change) {
    return !change->is_volatile &&
           (change->is_loss ? change->version < loss->version : change->version <= loss->version);
}

#endif
