/* The memory that an aggregate holds for its past: metadata that no read returns, and that no removal frees.
 *
 * This header is not installed. */
#ifndef GLOBALSTATE_TOMBSTONES_H
#define GLOBALSTATE_TOMBSTONES_H

#include <globalstate/aggregate.h>

enum gs_tombstone_kind {
    GS_TOMBSTONE_POSITIONS, /* of deleted list elements */
    GS_TOMBSTONE_MEMBERS,   /* removed elements of remove-wins sets */
    GS_TOMBSTONE_NAMES,     /* `once` names */
    GS_TOMBSTONE_FIELDS,    /* the rest of the fields that no longer exist */
    GS_TOMBSTONE_KINDS
};

struct gs_tombstones {
    size_t bytes[GS_TOMBSTONE_KINDS];
};

/* Estimates these parts of gs_aggregate_bytes. It visits every field that is not packed, but no entry of a field. */
struct gs_tombstones gs_aggregate_tombstones(const struct gs_aggregate *aggregate);

#endif
