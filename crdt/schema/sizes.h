/* Measures one field for the rules `maxLength` and `maxBytes`.
 *
 * The rules limit *values*: that of a register, each element of a collection, or a whole map. A valid write to a
 * collection costs the elements that it writes. A write to a map costs a copy of that map, which `maxBytes` bounds.
 * Values that already exceed a limit may be removed, moved, or replaced with values that are no larger. */
#ifndef GS_CRDT_SCHEMA_SIZES_H
#define GS_CRDT_SCHEMA_SIZES_H

#include <globalstate/fields.h>
#include <globalstate/schema.h>

enum gs_size_limit {
    GS_SIZE_STRINGS_ONLY, /* maxLength: a value must be a string or null */
    GS_SIZE_CHARACTERS,   /* maxLength */
    GS_SIZE_BYTES         /* maxBytes */
};

/* All pointers are borrowed. */
struct gs_sized_field {
    const struct gs_schema_field *rule;
    const struct gs_path *path;
    int type; /* after the delta, or as declared if the field is gone: a map, a register or a type with elements */
    const struct gs_aggregate *aggregate;
    /* The remaining members are zero if a state is measured as it is. */
    const struct gs_delta *delta;
    struct gs_preview *preview;
    const struct gs_change *const *changes; /* those of the delta that affect the field, in their order */
    uint32_t change_count;
};

/* Sets `*ret_size` to the size of the largest value that violates the limit, or to 0 if the field passes. 0 or
 * GS_ENOMEM. */
int gs_size_find_violation(const struct gs_sized_field *field, enum gs_size_limit limit, size_t *ret_size);

/* The number of Unicode code points in a string; 0 for any other value. */
uint32_t gs_size_count_characters(struct gs_slice value);

#endif
