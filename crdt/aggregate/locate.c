#include "crdt/aggregate/locate.h"

#include "crdt/delta/path.h"
#include "crdt/list/list.h"
#include "crdt/types/board.h"
#include "crdt/types/entry_id.h"
#include "crdt/types/log_store.h"
#include "crdt/types/wide.h"

#include <globalstate/json.h>

static const struct gs_located absent = {.kind = GS_LOCATED_ABSENT};
static const struct gs_located below_scalar = {.kind = GS_LOCATED_BELOW_SCALAR,
                                               .reason = "continues below a scalar value"};
static const struct gs_located no_index = {.kind = GS_LOCATED_UNKNOWN,
                                           .reason = "enters an array without an index: add an index, or use contains"};

static struct gs_located unknown(const char *reason) {
    return (struct gs_located){.kind = GS_LOCATED_UNKNOWN, .reason = reason};
}

/* An array index of RFC 6901: digits without a leading zero. One past the end of every array is UINT32_MAX. */
static bool read_index(struct gs_slice name, uint32_t *ret_index) {
    uint64_t index = 0;
    if (name.length == 0 || (name.length > 1 && name.bytes[0] == '0')) {
        return false;
    }
    for (size_t i = 0; i < name.length; i++) {
        if (name.bytes[i] < '0' || name.bytes[i] > '9') {
            return false;
        }
        index = index * 10 + (uint64_t)(name.bytes[i] - '0');
        index = index < UINT32_MAX ? index : UINT32_MAX;
    }
    *ret_index = (uint32_t)index;
    return true;
}

/* The member `name` of a map or the element `index` of an array; empty if there is none. */
static struct gs_slice find_part(struct gs_slice value, struct gs_slice name, uint32_t index) {
    struct gs_reader reader = gs_value_open(value);
    bool is_map = !gs_is_array(value);
    uint32_t count = is_map ? gs_read_map(&reader, UINT32_MAX) : gs_read_array(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count; i++) {
        bool fits = is_map ? gs_slice_compare(gs_read_str(&reader, SIZE_MAX), name) == 0 : i == index;
        struct gs_slice part = gs_read_nested(&reader);
        if (fits) {
            return part;
        }
    }
    return (struct gs_slice){0};
}

static struct gs_located in_value(struct gs_slice value, const struct gs_slice *names, uint32_t count) {
    const size_t searched_bytes = value.length;
    for (uint32_t i = 0; i < count && value.length > 0; i++) {
        uint32_t index = 0;
        if (gs_is_scalar(value)) {
            return below_scalar;
        }
        if (gs_is_array(value) && !read_index(names[i], &index)) {
            return no_index;
        }
        value = find_part(value, names[i], index);
    }
    return (struct gs_located){.kind = value.length > 0 ? GS_LOCATED_VALUE : GS_LOCATED_ABSENT,
                               .value = value,
                               .searched_bytes = searched_bytes};
}

static struct gs_located in_list(const struct gs_list *list, const struct gs_slice *names, uint32_t count) {
    uint32_t index = 0;
    gs_dot dot;
    if (!read_index(names[0], &index)) {
        return no_index;
    }
    return index < gs_list_length(list) ? in_value(gs_list_at(list, index, &dot), names + 1, count - 1) : absent;
}

static struct gs_located in_log(const struct gs_log_store *log, const struct gs_slice *names, uint32_t count) {
    uint32_t index = 0;
    uint32_t hidden = gs_log_store_hidden(log);
    gs_dot id;
    if (gs_entry_id_parse(names[0], &id)) {
        const struct gs_log_entry *entry = gs_log_store_find(log, &id, &index);
        return entry ? in_value(gs_log_store_value(log, entry), names + 1, count - 1) : absent;
    }
    if (!read_index(names[0], &index)) {
        return no_index;
    }
    if (index >= gs_log_store_count(log) - hidden) {
        return absent;
    }
    struct gs_log_cursor cursor = gs_log_cursor_at(log, hidden + index);
    return in_value(gs_log_store_value(log, gs_log_cursor_next(&cursor)), names + 1, count - 1);
}

static struct gs_located in_board(const struct gs_dot_map *board, const struct gs_slice *names, uint32_t count,
                                  struct gs_buffer *buffer) {
    struct gs_member member;
    if (count > 1) {
        return unknown("continues below a leaderboard member: end the path at the member to test its score");
    }
    if (!gs_board_find(board, names[0], &member)) {
        return absent;
    }
    gs_write_int(buffer, gs_wide_clamp(gs_board_score(&member)));
    return (struct gs_located){.kind = GS_LOCATED_VALUE, .value = gs_slice_make(buffer->bytes, buffer->length)};
}

/* One name or more below a field that is no map. */
static struct gs_located in_field(const struct gs_field *field, const struct gs_slice *names, uint32_t count,
                                  struct gs_buffer *buffer) {
    switch (field->type) {
    case GS_TYPE_LEADERBOARD:
        return in_board(field->store.map, names, count, buffer);
    case GS_TYPE_LIST:
        return in_list(field->store.list, names, count);
    case GS_TYPE_LOG:
        return in_log(field->store.own, names, count);
    default:
        if (gs_field_ops(field)->opaque) {
            return unknown(gs_field_ops(field)->opaque);
        }
        gs_field_ops(field)->write_value(&field->store, buffer);
        return buffer->failed ? absent : in_value(gs_slice_make(buffer->bytes, buffer->length), names, count);
    }
}

struct gs_located gs_locate(const struct gs_dot_map *root, const struct gs_path *path, struct gs_buffer *buffer) {
    const struct gs_field *field = gs_dot_map_shown(root, path->names[0]);
    for (uint32_t i = 1; field && i < path->depth; i++) {
        if (field->type != GS_TYPE_MAP) {
            return in_field(field, path->names + i, path->depth - i, buffer);
        }
        field = gs_dot_map_shown(field->store.map, path->names[i]);
    }
    return field ? (struct gs_located){.kind = GS_LOCATED_FIELD, .field = field} : absent;
}
