#include "crdt/packed/text_edit.h"

#include "crdt/aggregate/impl.h"
#include "crdt/list/list.h"
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>

/* Edits take time in proportion to the text, so a text that is no longer rendered is given up after this many. */
enum { EDITS_MAX = 4 };

/* The expected effect of a change on the visible elements. */
struct edit {
    uint32_t count;            /* before the change */
    uint32_t from, removed;    /* the elements that it removes */
    uint32_t to, added;        /* the elements that it adds, by their index afterward */
    struct gs_log_place first; /* of a log: the first and the last entry that stay */
    struct gs_log_place last;
    uint32_t revisions; /* of a log: see count_revisions */
};

static struct gs_log_cursor visible_from(const struct gs_log_store *log, uint32_t index) {
    return gs_log_cursor_at(log, gs_log_store_hidden(log) + index);
}

static const struct gs_log_place *place_at(const struct gs_log_store *log, uint32_t index) {
    struct gs_log_cursor cursor = visible_from(log, index);
    return &gs_log_cursor_next(&cursor)->place;
}

/* The records beyond one for each entry. An append can change an entry's value only by removing one of them. */
static uint32_t count_revisions(const struct gs_log_store *log) {
    return gs_log_store_count_records(log) - gs_log_store_count(log);
}

static bool plan_append(const struct gs_log_store *log, const struct gs_change *change, struct edit *edit) {
    const uint64_t total = (uint64_t)edit->count + edit->added;
    edit->removed = change->keep > 0 && total > change->keep ? (uint32_t)(total - change->keep) : 0;
    if (edit->removed >= edit->count) {
        return false;
    }
    edit->to = edit->count - edit->removed;
    edit->first = *place_at(log, edit->removed);
    edit->last = *place_at(log, edit->count - 1);
    edit->revisions = count_revisions(log);
    return true;
}

/* If all new entries follow the old last one, none has replaced an entry between the two places. */
static bool verify_append(const struct gs_log_store *log, const struct edit *edit, struct gs_buffer *added) {
    if (gs_log_place_compare(place_at(log, 0), &edit->first) != 0 ||
        gs_log_place_compare(place_at(log, edit->to - 1), &edit->last) != 0 ||
        count_revisions(log) != edit->revisions) {
        return false;
    }
    struct gs_log_cursor cursor = visible_from(log, edit->to);
    for (const struct gs_log_entry *entry = NULL; (entry = gs_log_cursor_next(&cursor));) {
        gs_buffer_byte(added, ',');
        gs_json_write(gs_log_store_value(log, entry), added);
    }
    return true;
}

/* An element that waits for its anchor could become visible, so the list must have none. */
static bool plan_list_edit(const struct gs_list *list, const struct gs_change *change, struct edit *edit) {
    uint32_t end = 0;
    edit->removed = change->kind == GS_OP_DELETE ? change->dot_count : 0;
    edit->from = edit->count;
    if (gs_list_alive(list) != edit->count || edit->removed >= edit->count) {
        return false;
    }
    for (uint32_t i = 0, index = 0; i < edit->removed; i++) {
        if (!gs_list_find(list, &change->dots[i], &index)) {
            return false;
        }
        edit->from = index < edit->from ? index : edit->from;
        end = index < end ? end : index + 1;
    }
    return edit->removed == 0 ? edit->added > 0 : end - edit->from == edit->removed;
}

static bool verify_list_edit(const struct gs_list *list, gs_dot dot, struct edit *edit, struct gs_buffer *added) {
    if (edit->added == 0 || !gs_list_find(list, &dot, &edit->to)) {
        return edit->added == 0;
    }
    struct gs_list_cursor cursor = gs_list_cursor_at(list, edit->to);
    struct gs_slice value;
    for (uint32_t i = 0; i < edit->added && gs_list_next(&cursor, &dot, &value); i++) {
        gs_buffer_byte(added, ',');
        gs_json_write(value, added);
    }
    return true;
}

/* Returns the offset of the quote that closes the string at `at`. */
static size_t skip_string(const uint8_t *json, size_t at) {
    for (at++; json[at] != '"';) {
        at += json[at] == '\\' ? 2 : 1;
    }
    return at;
}

/* `at` is the offset of the comma before an element, and `left` is the number of elements after it. Returns the offset
 * of the comma or bracket after `count` of them. */
static size_t skip_elements(const struct gs_text *text, size_t at, uint32_t count, uint32_t left) {
    if (count == left) {
        return text->length - 1;
    }
    for (int depth = 0; count > 0;) {
        const uint8_t byte = text->bytes[++at];
        at = byte == '"' ? skip_string(text->bytes, at) : at;
        depth += (byte == '[' || byte == '{') - (byte == ']' || byte == '}');
        count -= byte == ',' && depth == 0;
    }
    return at;
}

/* The opening bracket counts as the comma before the first element. */
static bool edit_text(struct gs_texts *texts, struct gs_text *text, const struct edit *edit, struct gs_slice added) {
    const size_t bracket = skip_string(text->bytes, 1) + 2;
    text->bytes[bracket] = ',';
    if (edit->removed > 0) {
        const size_t from = skip_elements(text, bracket, edit->from, edit->count);
        gs_text_remove(text, from, skip_elements(text, from, edit->removed, edit->count - edit->from));
    }
    const bool fits =
        added.length == 0 ||
        gs_text_insert(texts, text, skip_elements(text, bracket, edit->to, edit->count - edit->removed), added);
    text->bytes[bracket] = '[';
    return fits;
}

static uint32_t count_elements(const struct gs_field *field) {
    return field ? gs_field_ops(field)->count(&field->store) : 0;
}

int gs_texts_apply(struct gs_texts *texts, struct gs_dot_map *root, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    const bool is_log = change->kind == GS_OP_APPEND;
    const bool adds = is_log || change->kind == GS_OP_INSERT;
    const int type = is_log ? GS_TYPE_LOG : GS_TYPE_LIST;
    const struct gs_field *field = (adds || change->kind == GS_OP_DELETE) && texts->count > 0 && change->path.depth > 0
                                       ? gs_dot_map_field_at(root, &change->path, type)
                                       : NULL;
    struct gs_text *text = field ? gs_texts_find(texts, field) : NULL;
    if (!text || text->edits >= EDITS_MAX) {
        return gs_dot_map_apply(root, applying);
    }
    struct edit edit = {.count = count_elements(field),
                        .added = adds ? gs_change_last_index(change) - change->index + 1 : 0};
    const bool is_planned =
        is_log ? plan_append(field->store.own, change, &edit) : plan_list_edit(field->store.list, change, &edit);
    const int error = gs_dot_map_apply(root, applying);
    field = is_planned && error == 0 ? gs_dot_map_field_at(root, &change->path, type) : NULL; /* it may be freed */
    if (!field || count_elements(field) != (uint64_t)edit.count - edit.removed + edit.added) {
        return error;
    }
    struct gs_memory temporary = gs_memory_like(texts->memory);
    struct gs_buffer added = {.memory = &temporary};
    const bool is_verified = is_log ? verify_append(field->store.own, &edit, &added)
                                    : verify_list_edit(field->store.list, applying->dot, &edit, &added);
    if (is_verified && added.failed == 0 && edit_text(texts, text, &edit, gs_slice_make(added.bytes, added.length))) {
        gs_text_renew(texts, text);
    }
    gs_buffer_close(&added);
    return 0;
}
