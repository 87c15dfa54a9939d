/* Computes the types, scalars and sizes that an aggregate will have after a delta, in time proportional to the delta.
 *
 * For each requested top-level name, it copies only the affected entries (prepare_copy.c), and applies the changes to
 * the copy. Everything else is read from the aggregate. */
#ifndef GS_CRDT_OUTLINE_H
#define GS_CRDT_OUTLINE_H

#include "crdt/aggregate/impl.h"

struct gs_outlined_name;

/* Set the first three members, which are borrowed, and zero the others. The delta must not unset the root. */
struct gs_outline {
    const struct gs_aggregate *aggregate;
    const struct gs_delta *delta;
    struct gs_memory *memory;
    struct gs_dot_map before, after; /* the copied entries, without and with the changes */
    struct gs_outlined_name *names;
    uint32_t count, capacity;
};

/* A field after the delta is applied. */
struct gs_outlined {
    const struct gs_field *field; /* NULL: there is none */
    bool is_complete;             /* If false, `field` is a collection and only its type is valid. */
    uint32_t entries;             /* The size of a collection, if it was requested. */
};

/* `path` has at least one name, and its first name is borrowed until the outline is closed. 0 or GS_ENOMEM; after an
 * error the outline may only be closed. */
int gs_outline_find(struct gs_outline *outline, const struct gs_path *path, bool counts, struct gs_outlined *ret_found);
void gs_outline_close(struct gs_outline *outline);

/* The number of entries of a field of an aggregate; 0 for NULL, and for a field that is no collection. */
uint32_t gs_field_count_entries(const struct gs_field *field);

#endif
