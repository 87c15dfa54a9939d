#include "crdt/schema/maps.h"

#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"

#include <globalstate/json.h>
#include <globalstate/map_keys.h>

#include <string.h>

enum { NIL_BYTE = 0xc0 };

bool gs_schema_declares_map(const struct gs_schema *schema, const struct gs_path *path) {
    const struct gs_schema_field *own = gs_schema_find(schema, path);
    bool found = own && own->type == GS_TYPE_MAP;
    for (uint32_t i = 0; schema && !own && !found && path->depth > 0 && i < schema->count; i++) {
        const struct gs_schema_field *rule = &schema->fields[i];
        found = gs_schema_rule_is_below(rule, path) && (path->depth > 1 || !gs_slice_is(rule->path.names[0], "*"));
    }
    return found && !gs_expiry_is_at(path);
}

bool gs_op_may_set_null(const struct gs_op *op) {
    return op->kind == GS_OP_SET && op->value.length > 0 && memchr(op->value.bytes, NIL_BYTE, op->value.length);
}

static void write_kept(const struct gs_schema *schema, struct gs_slice names[GS_PATH_DEPTH_MAX], uint32_t depth,
                       struct gs_slice value, struct gs_buffer *out) {
    if (depth == GS_PATH_DEPTH_MAX || gs_value_kind(value) != GS_KIND_MAP ||
        !memchr(value.bytes, NIL_BYTE, value.length)) {
        gs_buffer_append(out, value.bytes, value.length);
        return;
    }
    struct gs_buffer members = {};
    uint32_t count = 0;
    struct gs_reader reader = gs_value_open(value);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && reader.error == 0; left--) {
        names[depth] = gs_read_str(&reader, SIZE_MAX);
        const struct gs_slice member = gs_skip_value(&reader);
        if (gs_value_kind(member) != GS_KIND_NIL ||
            !gs_schema_declares_map(schema, &(struct gs_path){.depth = depth + 1, .names = names})) {
            gs_write_str(&members, names[depth].bytes, names[depth].length);
            write_kept(schema, names, depth + 1, member, &members);
            count++;
        }
    }
    if (reader.error == 0) {
        gs_write_map(out, count);
        gs_buffer_append(out, members.bytes, members.length);
    } else { /* preparing the change reports it */
        gs_buffer_append(out, value.bytes, value.length);
    }
    out->failed = out->failed != 0 ? out->failed : members.failed;
    gs_buffer_close(&members);
}

int gs_schema_drop_nulls(const struct gs_schema *schema, const struct gs_path *path, struct gs_arena *arena,
                         struct gs_slice *value) {
    if (!schema || path->depth >= GS_PATH_DEPTH_MAX ||
        !gs_op_may_set_null(&(struct gs_op){.kind = GS_OP_SET, .value = *value})) {
        return 0;
    }
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_buffer out = {};
    for (uint32_t i = 0; i < path->depth; i++) {
        names[i] = path->names[i];
    }
    write_kept(schema, names, path->depth, *value, &out);
    int error = out.failed;
    if (error == 0 && out.length < value->length) {
        *value = gs_slice_make(gs_arena_copy(arena, out.bytes, out.length), out.length);
        error = value->bytes ? 0 : GS_ENOMEM;
    }
    gs_buffer_close(&out);
    return error;
}
