/* Purging the positions of a list's deleted elements (crdt/SEMANTICS.md, "Purging tombstones").
 *
 * A purged element counts as a deleted child of the root, and is stored only while another element is attached to it.
 * A purge's `dots` are pairs that bound half-open ranges of purged elements. Its `ids` are pairs of a remaining element
 * and its new parent, sorted by the element. */
#ifndef GS_CRDT_LIST_PURGE_H
#define GS_CRDT_LIST_PURGE_H

#include "crdt/list/list.h"

enum { GS_LIST_PURGE_SPANS = 256 }; /* a list with fewer spans is not purged while it has elements */

/* The number of spans, including the deleted and the archived ones. */
uint32_t gs_list_count_spans(const struct gs_list *list);
/* True if the list has at least 1/`divisor` of the spans that make a purge worthwhile. */
bool gs_list_is_crowded(const struct gs_list *list, uint32_t divisor);

/* Sets the `dots` and `ids` of a purge, at most `most` of each, in `arena`. They depend only on the elements and their
 * parents, so that concurrent purges of one state are equal. Returns 0 or GS_ENOMEM. */
int gs_list_plan_purge(const struct gs_list *list, uint32_t most, struct gs_arena *arena, struct gs_change *purge);
/* True if the `dots` and `ids` have the form that gs_list_purged requires. */
bool gs_list_purge_is_valid(const struct gs_change *purge);
/* Returns a copy of the list after the purge, or NULL when out of memory. `seen` is as for gs_list_restore. */
struct gs_list *gs_list_purged(const struct gs_list *list, struct gs_memory *memory, const struct gs_change *purge,
                               const struct gs_context *seen);
/* Stores a purged element again if another one is attached to it. A missing element is purged if its event is in
 * `seen`, or if `seen` is NULL; otherwise it has not arrived. Returns 0 or GS_ENOMEM. */
int gs_list_restore(struct gs_list *list, struct gs_memory *memory, const gs_dot *dot, const struct gs_context *seen);

/* Changes of one event to one list, which were resolved against an earlier state of that list. */
struct gs_list_rebasing {
    const struct gs_list *base, *now; /* either may be NULL */
    const struct gs_context *seen;    /* of `now` */
    gs_dot event;                     /* its index is ignored */
    struct gs_change *changes;
    uint32_t count;
};

/* Attaches the inserts to live elements of `now` if one is attached to a deleted element that is purged, or that
 * another replica may be purging. The new anchors are in `arena`. Returns 0 or GS_ENOMEM. */
int gs_list_rebase(const struct gs_list_rebasing *rebasing, struct gs_arena *arena);

#endif
