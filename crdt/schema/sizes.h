/* Measures one field for the schema rules `maxLength` and `maxBytes`.
 *
 * The rules limit the value of a register, each element of a collection, or a whole map. For a valid write to a
 * collection, only the written elements are measured. Measuring a write to a map copies that map, whose size `maxBytes`
 * bounds. Values that already exceed a limit may be removed, moved, or replaced with values that are no larger. */
#ifndef GS_CRDT_SCHEMA_SIZES_H
#define GS_CRDT_SCHEMA_SIZES_H

#include <globalstate/fields.h>
#include <globalstate/schema.h>

enum gs_size_limit {
    GS_SIZE_STRINGS_ONLY, /* maxLength: an element must be a string or null */
    GS_SIZE_CHARACTERS,   /* maxLength: limits the number of characters in a string, or in a register's array */
    GS_SIZE_BYTES         /* maxBytes: limits the size of a value in bytes */
};

/* A field to validate against its schema's size limits. All pointers are borrowed. */
struct gs_sized_field {
    const struct gs_schema_field *rule;
    const struct gs_path *path;
    /* The field's type after the delta, or its declared type if it no longer exists. It is a map, a register or a type
     * with elements. */
    int type;
    const struct gs_aggregate *aggregate;
    /* The remaining members describe the write to validate. They are zero if only the existing state is measured. */
    const struct gs_delta *delta;
    struct gs_preview *preview;
    const struct gs_change *const *changes; /* the delta's changes that affect the field, in order */
    uint32_t change_count;
};

/* Sets `*ret_size` to the size of the largest value that violates the limit, or to 0 if the field passes. 0 or
 * GS_ENOMEM. */
int gs_size_find_violation(const struct gs_sized_field *field, enum gs_size_limit limit, size_t *ret_size);

/* The number of Unicode code points in a string; 0 for any other value. */
uint32_t gs_size_count_characters(struct gs_slice value);

#endif
