/* Computes the types, scalars and sizes that an aggregate will have after a delta, in time proportional to the delta.
 *
 * For each requested top-level name, it copies only the affected entries (prepare_copy.c), and applies the changes to
 * the copy. Everything else is read from the aggregate. */
#ifndef GS_CRDT_OUTLINE_H
#define GS_CRDT_OUTLINE_H

#include "crdt/aggregate/impl.h"

struct gs_outlined_name;

/* Predicts the types, scalar values and sizes of an aggregate's fields after a delta, without changing the aggregate.
 * Set the first three members, which are borrowed, and zero the others. The delta must not unset the whole
 * aggregate. */
struct gs_outline {
    const struct gs_aggregate *aggregate;
    const struct gs_delta *delta;
    struct gs_memory *memory;
    struct gs_dot_map before, after; /* Copies of the entries that the delta affects, before and after it is applied. */
    struct gs_outlined_name *names;
    uint32_t count, capacity;
};

/* A field after the delta is applied. */
struct gs_outlined {
    const struct gs_field *field; /* NULL if no field exists at the path */
    bool is_complete;             /* If false, `field` is a collection and only its type is valid. */
    uint32_t entries;             /* The size of a collection, if it was requested. */
};

/* Looks up the field at `path` as it will be after the outline's delta, and counts its entries if `counts` is true.
 * `path` must not be empty, and its first name is borrowed until the outline is closed. Returns 0 or GS_ENOMEM; after
 * an error, the outline may only be closed. */
int gs_outline_find(struct gs_outline *outline, const struct gs_path *path, bool counts, struct gs_outlined *ret_found);
void gs_outline_close(struct gs_outline *outline);

/* Returns the number of entries in a collection field, or 0 if `field` is NULL or not a collection. */
uint32_t gs_field_count_entries(const struct gs_field *field);

#endif
