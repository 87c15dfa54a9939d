/* The two kinds of purges (crdt/SEMANTICS.md, "Purging tombstones"). No operation has these kinds, and a delta has
 * them only at the end of its `attempts`, with the index UINT32_MAX. */
#ifndef GS_CRDT_TYPES_PURGE_H
#define GS_CRDT_TYPES_PURGE_H

#include "crdt/types/type.h"

enum { GS_KIND_PURGE_POSITIONS = 62, GS_KIND_PURGE_MEMBERS = 63 };
enum { GS_PURGE_DOTS_MAX = 2048 }; /* in `dots`, and again in `ids`; a set may put both into `dots` */

extern const struct gs_kind_info gs_kind_purge_positions;
extern const struct gs_kind_info gs_kind_purge_members;

static inline bool gs_change_is_purge(const struct gs_change *change) {
    return (int)change->kind >= GS_KIND_PURGE_POSITIONS;
}

#endif
