/* The types, single values and sizes that a delta leaves in an aggregate, at the cost of what the delta changes.
 *
 * For each name of the root that is asked for, it copies only the entries that the changes name (prepare_copy.c), and
 * applies the changes to the copy. Everything else is read from the aggregate. */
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

/* A field as the delta leaves it. */
struct gs_outlined {
    const struct gs_field *field; /* NULL: there is none */
    bool is_complete;             /* false: it is a collection of which only the type is right */
    uint32_t entries;             /* of a collection, if they were asked for */
};

/* `path` has at least one name, and its first name is borrowed until the outline is closed. 0 or GS_ENOMEM; after an
 * error the outline may only be closed. */
int gs_outline_find(struct gs_outline *outline, const struct gs_path *path, bool counts, struct gs_outlined *ret_found);
void gs_outline_close(struct gs_outline *outline);

/* The number of entries of a field of an aggregate; 0 for NULL, and for a field that is no collection. */
uint32_t gs_field_count_entries(const struct gs_field *field);

#endif
