/* The point at which a player has lost the permission to read an aggregate. A stream delivers the changes up to that
 * point, and then ends. */
#ifndef GS_NODE_MODEL_ACCESS_LOSS_H
#define GS_NODE_MODEL_ACCESS_LOSS_H

#include "node/model/view.h"

struct gs_access_loss {
    uint64_t version;      /* the last version in the log that the player may read; 0: none */
    struct gs_view *state; /* a reference to the last readable state of a volatile aggregate, or NULL */
};

/* Returns the point at which a player lost read access, according to `change`. The caller releases the result's
 * `state`, which is. If `change` grants access, the player must have lost it at an unknown earlier point, so the result
 * allows no version to be read. */
struct gs_access_loss gs_access_loss_from(const struct gs_reader_change *change);

/* Returns true if `loss` is obsolete: `change` was reported later but comes earlier in the aggregate's history, so the
 * events that led to `loss` were never committed. Another loss at the same version does not count, because one write
 * reports a loss for each field that named the player. */
static inline bool gs_access_loss_is_outdated(const struct gs_access_loss *loss,
                                              const struct gs_reader_change *change) {
    return !change->is_volatile &&
           (change->is_loss ? change->version < loss->version : change->version <= loss->version);
}

#endif
