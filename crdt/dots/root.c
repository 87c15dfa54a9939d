#include "crdt/dots/root.h"

#include <string.h>

const char gs_expiry_reserved[] = "is reserved: use the expire op to set when an aggregate expires";

static const struct gs_slice own_name = {(const uint8_t *)GS_EXPIRY_NAME, sizeof(GS_EXPIRY_NAME) - 1};
const struct gs_path gs_expiry_path = {.depth = 1, .names = &own_name};

bool gs_expiry_is_name(struct gs_slice name) {
    return name.length == own_name.length && memcmp(name.bytes, own_name.bytes, name.length) == 0;
}

bool gs_expiry_is_at(const struct gs_path *path) {
    return path->depth > 0 && gs_expiry_is_name(path->names[0]);
}

const struct gs_dot_map *gs_root_timers(const struct gs_dot_map *root) {
    const struct gs_field *field = gs_dot_map_find_alive(root, own_name, GS_TYPE_MAP);
    return field ? field->store.map : NULL;
}

struct gs_field *gs_root_next_shown(const struct gs_dot_map *root, const struct gs_field *field) {
    struct gs_field *next = gs_dot_map_next_shown(root, field);
    return next && gs_expiry_is_name(gs_field_name(next)) ? gs_dot_map_next_shown(root, next) : next;
}

bool gs_root_is_alive(const struct gs_dot_map *root) {
    if (root->presence.count > 0 || root->pages) {
        return true;
    }
    const struct gs_field *first =
        root->fields.one.count > 0 ? root->fields.one.items[0] : NULL; /* it mostly decides */
    return (first && gs_field_is_alive(first) && !gs_expiry_is_name(gs_field_name(first))) ||
           gs_root_next_shown(root, NULL);
}
