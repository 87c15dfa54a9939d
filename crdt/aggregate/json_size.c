#include <globalstate/json_size.h>

#include "crdt/aggregate/impl.h"
#include "crdt/list/list.h"
#include "crdt/packed/members.h"
#include "crdt/types/board.h"
#include "crdt/types/elements.h"
#include "crdt/types/log_store.h"
#include "crdt/types/set_rw.h"

#include <string.h>

/* Each function returns a lower bound of the size in JSON, and may stop once that exceeds `limit`. */

/* A value's encoding is not longer than its JSON with a separator, except for a float: 9 bytes may become "0,". */
static size_t measure_value(struct gs_slice value) {
    enum { FLOAT = 0xCB, FLOAT_EXCESS = 7 };
    const uint8_t *end = value.bytes + value.length;
    size_t size = value.length;
    for (const uint8_t *at = value.bytes; size > FLOAT_EXCESS && (at = memchr(at, FLOAT, (size_t)(end - at))); at++) {
        size -= FLOAT_EXCESS;
    }
    return size;
}

static size_t measure_board(const struct gs_dot_map *board, size_t limit) {
    enum { MEMBER_BYTES = sizeof "{'member':'','score':0}" };
    struct gs_member_cursor cursor = {.fields = {.ordered = &board->fields}};
    size_t size = (size_t)gs_board_count(board) * MEMBER_BYTES;
    for (struct gs_member member; size <= limit && gs_board_next(&cursor, &member);) {
        size += member.name.length;
    }
    return size;
}

static size_t measure_set(const struct gs_field *field, size_t limit) {
    const bool may_hide = field->type == GS_TYPE_SET_RW;
    struct gs_ordered_cursor cursor = {.ordered = may_hide ? gs_set_rw_adds(&field->store) : &field->store.elements};
    size_t size = 0;
    for (const struct gs_element *element; size <= limit && (element = gs_ordered_next(&cursor));) {
        const struct gs_slice value = gs_element_value(element);
        size += !may_hide || gs_field_ops(field)->has(&field->store, value) ? measure_value(value) : 0;
    }
    return size;
}

static size_t measure_list(const struct gs_list *list, size_t limit) {
    struct gs_list_cursor cursor = {.list = list};
    struct gs_slice value;
    size_t size = 0;
    for (gs_dot dot; size <= limit && gs_list_next(&cursor, &dot, &value);) {
        size += measure_value(value);
    }
    return size;
}

static size_t measure_log(const struct gs_log_store *log, size_t limit) {
    struct gs_log_cursor cursor = gs_log_cursor_at(log, gs_log_store_hidden(log));
    size_t size = 0;
    for (const struct gs_log_entry *entry; size <= limit && (entry = gs_log_cursor_next(&cursor));) {
        size += measure_value(gs_log_store_value(log, entry));
    }
    return size;
}

static size_t measure_map(const struct gs_dot_map *map, bool is_root, size_t limit);

static size_t measure_field(const struct gs_field *field, size_t limit) {
    switch (field->type) {
    case GS_TYPE_MAP:
        return measure_map(field->store.map, false, limit);
    case GS_TYPE_LEADERBOARD:
        return measure_board(field->store.map, limit);
    case GS_TYPE_SET:
    case GS_TYPE_SET_RW:
        return measure_set(field, limit);
    case GS_TYPE_LIST:
        return measure_list(field->store.list, limit);
    case GS_TYPE_LOG:
        return measure_log(field->store.own, limit);
    case GS_TYPE_REGISTER:
    case GS_TYPE_MVREGISTER:
        return field->store.fun.count > 0 ? measure_value(gs_entry_value(gs_store_fun_latest(&field->store.fun))) : 0;
    default:
        return 1;
    }
}

static size_t measure_map(const struct gs_dot_map *map, bool is_root, size_t limit) {
    struct gs_map_members members = gs_map_members_begin(map, is_root);
    size_t size = 0;
    while (size <= limit && gs_map_members_next(&members)) {
        const size_t value = members.field ? measure_field(members.field, limit - size) : members.json.length + 1;
        size += members.name.length + strlen("'':") + value;
    }
    return size;
}

bool gs_aggregate_json_exceeds(const struct gs_aggregate *aggregate, uint16_t limit) {
    return measure_map(&aggregate->root, true, limit) > limit;
}
