#include "crdt/dots/root.h"
#include "crdt/types/once.h"

#include <globalstate/schema.h>
#include <globalstate/traits.h>

static bool is_any(struct gs_slice name) {
    return name.length == 1 && name.bytes[0] == '*';
}

static bool fits(const struct gs_schema_field *field, const struct gs_path *path) {
    const struct gs_path *pattern = &field->path;
    bool same = pattern->depth == path->depth;
    for (uint32_t i = 0; same && i < path->depth; i++) {
        same = i == 0 && field->rename
                   ? gs_rename_has(field->rename, path->names[0])
                   : is_any(pattern->names[i]) || gs_slice_compare(pattern->names[i], path->names[i]) == 0;
    }
    return same;
}

const struct gs_schema_field *gs_schema_find(const struct gs_schema *schema, const struct gs_path *path) {
    for (uint32_t i = 0; schema && i < schema->count && !gs_expiry_is_at(path); i++) {
        if (fits(&schema->fields[i], path)) {
            return &schema->fields[i];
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
        gain = gs_once_effect(change->once);
    }
    return gain <= 0 ? 0 : gain > INT64_MAX ? INT64_MAX : (int64_t)gain;
}
