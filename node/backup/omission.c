#define _GNU_SOURCE /* memmem */
#include "node/backup/omission.h"

#include "gossip/batch.h"
#include "node/base/items.h"
#include "node/model/internal_types.h"

#include <ctype.h>

enum { TEXT_BYTES_MIN = 3 /* shorter texts match by chance */, TEXT_BYTES_MAX = 64 /* the rest is not compared */ };

bool gs_omission_parse(const char *text, struct gs_arena *arena, struct gs_omission *ret_omission) {
    const struct gs_slice type = gs_slice_make(text, strcspn(text, "/"));
    *ret_omission = (struct gs_omission){.text = text, .type = type};
    return gs_id_valid(type) && !gs_type_is_internal(type) &&
           gs_path_parse(gs_characters_of(text + type.length), arena, &ret_omission->path) == 0;
}

static bool matches_name(const struct gs_omission *omission, uint32_t i, struct gs_slice name) {
    return gs_slice_is(omission->path.names[i], "*") || gs_slice_compare(omission->path.names[i], name) == 0 ||
           (i == 0 && omission->rename != nullptr && gs_rename_has(omission->rename, name));
}

/* Returns the number of the omission's names that `path` does not match. */
static uint32_t count_unmatched(const struct gs_omission *omission, const struct gs_path *path) {
    uint32_t i = 0;
    while (i < omission->path.depth && i < path->depth && matches_name(omission, i, path->names[i])) {
        i++;
    }
    return omission->path.depth - i;
}

void gs_omission_declare(struct gs_omission *omission, const struct gs_schema *schema) {
    omission->is_declared = omission->path.depth == 0;
    omission->rename = omission->path.depth > 0 ? gs_schema_rename(schema, omission->path.names[0]) : nullptr;
    for (uint32_t i = 0; omission->path.depth > 0 && i < schema->count; i++) {
        const bool matches = count_unmatched(omission, &schema->fields[i].path) == 0;
        omission->is_declared |= matches;
        omission->is_required |= matches && schema->fields[i].required;
    }
}

int gs_omission_covers(const struct gs_omission *omission, const struct gs_op *op) {
    const uint32_t matched = omission->path.depth - count_unmatched(omission, &op->path);
    if (matched == omission->path.depth || matched < op->path.depth || op->kind == GS_OP_MAKE_MAP) {
        return matched == omission->path.depth;
    }
    /* The path continues inside a field that is not a map. Only stars select all of its contents. */
    uint32_t last = omission->path.depth;
    while (last > matched && gs_slice_is(omission->path.names[last - 1], "*")) {
        last--;
    }
    const struct gs_slice name = omission->path.names[last > matched ? last - 1 : matched];
    if (last == matched || gs_slice_compare(op->member, name) == 0) {
        return 1;
    }
    const bool is_container = gs_items_of(op->value).left > 0;
    return is_container && memmem(op->value.bytes, op->value.length, name.bytes, name.length) ? GS_EINVAL : 0;
}

static bool scan_text(struct gs_slice text, struct gs_table *texts, struct gs_arena *arena, struct gs_slice id) {
    struct gs_slice key = {text.bytes, text.length < TEXT_BYTES_MAX ? text.length : TEXT_BYTES_MAX};
    if (arena != nullptr && key.length >= TEXT_BYTES_MIN && gs_table_find(texts, key) == nullptr) {
        const struct gs_table_entry entry = {.key = {gs_arena_copy(arena, key.bytes, key.length), key.length}};
        gs_table_insert(texts, gs_arena_copy(arena, &entry, sizeof entry));
    }
    for (size_t at = 0; arena == nullptr && at < text.length; at++) {
        key = gs_slice_make(text.bytes + at, 0);
        while ((at == 0 || !isalnum(key.bytes[-1])) && ++key.length <= TEXT_BYTES_MAX &&
               at + key.length <= text.length) {
            if ((key.length == TEXT_BYTES_MAX || at + key.length == text.length || !isalnum(key.bytes[key.length])) &&
                gs_slice_compare(key, id) != 0 && gs_table_find(texts, key) != nullptr) {
                return true;
            }
        }
    }
    return false;
}

bool gs_omission_scan(const struct gs_omission *omission, uint32_t depth, struct gs_slice value, struct gs_table *texts,
                      struct gs_arena *arena, struct gs_slice id) {
    const uint32_t end = omission->path.depth;
    const enum gs_kind kind = gs_value_kind(value);
    bool is_found =
        depth >= end &&
        scan_text(kind == GS_KIND_INT || kind == GS_KIND_DOUBLE ? value : gs_item_text(value), texts, arena, id);
    /* The names of top-level fields are not data. */
    const bool has_keys =
        depth > 0 && (depth >= end || (depth + 1 == end && matches_name(omission, depth, (struct gs_slice){})));
    for (struct gs_items each = gs_items_of(value); !is_found && gs_items_next(&each);) {
        is_found = (has_keys && scan_text(each.name, texts, arena, id)) ||
                   ((depth >= end || matches_name(omission, depth, each.name)) &&
                    gs_omission_scan(omission, depth + 1, each.value, texts, arena, id));
    }
    return is_found;
}
