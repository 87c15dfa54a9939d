/* A partial copy of a counter that has many `once` names, for callers that would otherwise copy all of them.
 *
 * An excerpt has the counter's value, and the complete state (release.h) of only the names that the caller selects. One
 * reserved name holds the sum of all other grants. The result of gs_excerpt_copy handles increments, and grants under
 * the selected names, exactly as the counter does. It must not be unset, inverted or encoded. */
#ifndef GS_CRDT_EXCERPT_H
#define GS_CRDT_EXCERPT_H

#include "crdt/types/bounded_counter.h"
#include "crdt/types/type.h"

struct gs_excerpt {
    int type;
    union gs_store store;
    const struct gs_once *all; /* All of the counter's `once` names, or NULL if the whole field is to be copied. */
    struct gs_memory *memory;
    int error;
    struct gs_once once; /* The selected `once` names; owned. */
};

/* Starts a partial copy of a counter, which will have only the `once` names that the caller selects. Borrows `store`,
 * the field's data. A field that is not a counter, or has few names, will be copied whole. */
struct gs_excerpt gs_excerpt_open(int type, const union gs_store *store, struct gs_memory *memory);
/* These select the `once` names that the partial copy of a counter includes: one `name`, or all names in `once`, which
 * may be NULL. gs_excerpt_copy reports their errors. */
void gs_excerpt_add_name(struct gs_excerpt *excerpt, struct gs_slice name);
void gs_excerpt_add_lines(struct gs_excerpt *excerpt, const struct gs_once *once);
/* Copies the field, with the selected `once` names, into `copy`, which must be empty and of the same field type. Closes
 * the excerpt. Returns 0 or GS_ENOMEM. */
int gs_excerpt_copy(struct gs_excerpt *excerpt, union gs_store *copy);

#endif
