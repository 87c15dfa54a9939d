#include "crdt/dots/root.h"
#include "crdt/types/once.h"

#include <globalstate/amounts.h>
#include <globalstate/schema.h>
#include <globalstate/traits.h>

static bool is_any(struct gs_slice name) {
    return name.length == 1 && name.bytes[0] == '*';
}

/* Names are so short that a loop is faster than a call. */
static bool is_same(struct gs_slice a, struct gs_slice b) {
    if (a.length != b.length) {
        return false;
    }
    size_t left = a.length;
    while (left > 0 && a.bytes[left - 1] == b.bytes[left - 1]) {
        left--;
    }
    return left == 0;
}

/* The paths have the same depth. Their last names differ most often, so the comparison begins there. */
static bool fits(const struct gs_schema_field *field, const struct gs_path *path) {
    const struct gs_slice *names = field->path.names;
    for (uint32_t i = path->depth; i-- > 0;) {
        if (i == 0 && field->rename) {
            return gs_rename_has(field->rename, path->names[0]);
        }
        if (!is_any(names[i]) && !is_same(names[i], path->names[i])) {
            return false;
        }
    }
    return true;
}

const struct gs_schema_field *gs_schema_find(const struct gs_schema *schema, const struct gs_path *path) {
    if (!schema || schema->count == 0) {
        return NULL;
    }
    const uint32_t depth = path->depth;
    for (const struct gs_schema_field *field = schema->fields, *end = field + schema->count; field < end; field++) {
        if (field->path.depth == depth && fits(field, path)) {
            return gs_expiry_is_at(path) ? NULL : field;
        }
    }
    return NULL;
}

static bool has_name(const struct gs_schema_field *field) {
    bool any = false;
    for (uint32_t i = 0; i < field->path.depth; i++) {
        any = any || is_any(field->path.names[i]);
    }
    return !any;
}

bool gs_schema_gives(const struct gs_schema_field *field) {
    return field->once && field->initial > field->bound && has_name(field);
}

bool gs_schema_may_index(const struct gs_schema_field *field) {
    return gs_type_has((int)field->type, GS_TRAIT_INDEXABLE) && has_name(field);
}

int64_t gs_change_gain(const struct gs_change *change) {
    gs_wide gain = 0;
    if (change->kind == GS_OP_INCREMENT || change->kind == GS_OP_INCREMENT_BC || change->kind == GS_OP_GRANT) {
        gain = change->by;
    } else if ((change->kind == GS_OP_INCREMENT_ONCE || change->kind == GS_OP_GRANT_ONCE) && change->once) {
        gain = gs_change_is_conversion(change) ? 0 : gs_once_effect(change->once);
    }
    return gain <= 0 ? 0 : gain > INT64_MAX ? INT64_MAX : (int64_t)gain;
}
