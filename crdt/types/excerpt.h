/* A substitute for a counter that has many `once` names, for callers that would otherwise copy all of them.
 *
 * It has the counter's value and the names that were asked for, with their generations and markers. One series that no
 * client can name holds the sum of all the others. A copy of it accepts increments, and grants under those names, with
 * the same results as the counter. It must not be unset, inverted or encoded. */
#ifndef GS_CRDT_EXCERPT_H
#define GS_CRDT_EXCERPT_H

#include "crdt/types/bounded_counter.h"
#include "crdt/types/type.h"

struct gs_excerpt {
    int type;
    union gs_store store;
    const struct gs_once *all; /* NULL: the store is used as it is */
    struct gs_memory *memory;
    int error;
    struct gs_once once; /* owned */
};

/* Borrows the store. A store of another type, or with few names, is its own excerpt. */
struct gs_excerpt gs_excerpt_open(int type, const union gs_store *store, struct gs_memory *memory);
/* These add a client's name, and all series of `once`, which may be NULL. gs_excerpt_copy reports their errors. */
void gs_excerpt_add_name(struct gs_excerpt *excerpt, struct gs_slice name);
void gs_excerpt_add_lines(struct gs_excerpt *excerpt, const struct gs_once *once);
/* Copies the excerpt into an empty store of its type, and closes the excerpt. 0 or GS_ENOMEM. */
int gs_excerpt_copy(struct gs_excerpt *excerpt, union gs_store *copy);

#endif
