#include "node/core/index/where.h"

#include "gossip/batch.h"
#include "gossip/bytes.h"
#include "gossip/identity.h"
#include "node/core/index/key.h"
#include "node/model/paths.h"

#include <globalstate/json.h>
#include <globalstate/traits.h>

#include <sodium.h>
#include <string.h>

enum { CHECK_SIZE = 4, BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING, TEXT_SHOWN_MAX = 64 };

enum how { EQ, LT, LTE, GT, GTE, HAS, OPERATORS };
static const char *const operators[OPERATORS] = {":eq:", ":lt:", ":lte:", ":gt:", ":gte:", ":has:"};

struct reading {
    const struct gs_index_params *params;
    struct gs_arena *arena;
    struct gs_problem *problem;
};

static int shown_length(struct gs_slice text) {
    return (int)(text.length < TEXT_SHOWN_MAX ? text.length : TEXT_SHOWN_MAX);
}

static int reject_name(const struct reading *reading, int code, struct gs_slice pointer, const char *text) {
    char field[GS_PROBLEM_FIELD_MAX];
    size_t length = pointer.length < sizeof field - 1 ? pointer.length : sizeof field - 1;
    memcpy(field, pointer.bytes != NULL ? pointer.bytes : (const uint8_t *)"", length);
    field[length] = '\0';
    return gs_problem_set(reading->problem, code, field, "\"%.*s\" %s", shown_length(pointer), field, text);
}

bool gs_index_is_path(const struct gs_path *a, const struct gs_path *b) {
    return a->depth == b->depth && gs_paths_overlap(a, b);
}

bool gs_index_is_field(const struct gs_index_fields *fields, uint32_t number, const struct gs_schema_field *field) {
    const struct gs_rename *rename = &fields->renames[number];
    bool same = gs_index_is_path(&fields->paths[number], &field->path) &&
                rename->count == (field->rename != NULL ? field->rename->count : 0);
    for (uint32_t i = 0; same && field->rename != NULL && i < rename->count; i++) {
        same = gs_slice_compare(rename->names[i], field->rename->names[i]) == 0;
    }
    return same;
}

/* The number of the field that `pointer` names, and what the schema says of it. */
static int find_field(const struct reading *reading, const char *parameter, struct gs_slice pointer,
                      const struct gs_schema_field **ret_field, uint32_t *ret_number) {
    const struct gs_index_params *params = reading->params;
    struct gs_path path = {0};
    int error = gs_path_parse(pointer, reading->arena, &path);
    if (error != 0 || path.depth == 0) {
        return gs_problem_set(reading->problem, GS_EINVAL, parameter,
                              "must name a field with a JSON Pointer, like /price");
    }
    const struct gs_schema_field *field = gs_schema_find(params->schema, &path);
    if (field == NULL || !field->index) {
        return reject_name(reading, GS_ENOTINDEXED, pointer,
                           "has no index: set \"index\":true for this field in the type's schema");
    }
    for (uint32_t i = 0; params->fields != NULL && i < params->fields->count; i++) {
        if (gs_index_is_field(params->fields, i, field)) {
            *ret_field = field;
            *ret_number = i;
            return 0;
        }
    }
    return reject_name(reading, GS_EINDEXING, pointer,
                       "is still being indexed: GET /schema/{type} reports the progress");
}

static bool holds_elements(const struct gs_schema_field *field) {
    return gs_type_has((int)field->type, GS_TRAIT_ELEMENTS);
}

static bool holds_numbers(const struct gs_schema_field *field) {
    return gs_type_has((int)field->type, GS_TRAIT_NUMERIC) || field->value == GS_SCHEMA_INTEGER ||
           field->value == GS_SCHEMA_NUMBER;
}

static bool holds_switches(const struct gs_schema_field *field) {
    return gs_type_has((int)field->type, GS_TRAIT_BOOLEAN) || field->value == GS_SCHEMA_BOOLEAN;
}

/* Parses a filter's operand into a canonical value. */
static int read_operand(const struct reading *reading, const struct gs_schema_field *field, struct gs_slice text,
                        struct gs_buffer *out) {
    struct gs_problem ignored;
    bool quoted = text.length > 0 && text.bytes[0] == '"';
    bool is_text = field->value == GS_SCHEMA_STRING && !quoted;
    int error = is_text ? GS_EJSON : gs_json_parse((const char *)text.bytes, text.length, 0, out, &ignored);
    if (error != 0) {
        out->length = 0;
        if (quoted || !gs_utf8_valid(text.bytes, text.length)) {
            return gs_problem_set(reading->problem, GS_EINVAL, "where",
                                  "contains a quoted string that is not valid JSON");
        }
        gs_write_str(out, text.bytes, text.length);
    }
    enum gs_kind kind = gs_value_kind(gs_slice_make(out->bytes, out->length));
    if (holds_numbers(field) && kind != GS_KIND_INT && kind != GS_KIND_DOUBLE) {
        return gs_problem_set(reading->problem, GS_EINVAL, "where",
                              "compares a numeric field with \"%.*s\", which is not a number", shown_length(text),
                              (const char *)text.bytes);
    }
    if (holds_switches(field) && kind != GS_KIND_BOOL) {
        return gs_problem_set(reading->problem, GS_EINVAL, "where",
                              "compares a boolean field with \"%.*s\", which is not true or false", shown_length(text),
                              (const char *)text.bytes);
    }
    return 0;
}

/* Concatenates `key` and `more` in the arena. With `end`, the bound covers every id after the key, but no longer string
 * with that prefix (key.h). */
static struct gs_slice make_bound(const struct reading *reading, struct gs_slice key, struct gs_slice more, bool end) {
    uint8_t *bytes = gs_arena_alloc(reading->arena, key.length + more.length + 1);
    memcpy(bytes, key.bytes, key.length);
    if (more.length > 0) {
        memcpy(bytes + key.length, more.bytes, more.length);
    }
    bytes[key.length + more.length] = 0xfe;
    return gs_slice_make(bytes, key.length + more.length + (end ? 1 : 0));
}

static void make_range(const struct reading *reading, enum how how, struct gs_slice key, struct gs_index_range *range) {
    const struct gs_slice nothing = {0};
    const uint8_t next_kind = (uint8_t)(key.bytes[0] + 1);
    bool exact = how == EQ || how == HAS;
    range->value = make_bound(reading, key, nothing, false);
    range->from = exact        ? make_bound(reading, key, reading->params->prefix, false)
                  : how == GT  ? make_bound(reading, key, nothing, true)
                  : how == GTE ? range->value
                               : make_bound(reading, gs_slice_make(key.bytes, 1), nothing, false);
    range->last = exact        ? make_bound(reading, key, reading->params->prefix, true)
                  : how == LT  ? range->value
                  : how == LTE ? make_bound(reading, key, nothing, true)
                               : make_bound(reading, gs_slice_make(&next_kind, 1), nothing, false);
}

/* Where the first operator begins in the text; its length if there is none. */
static size_t find_operator(struct gs_slice text, enum how *ret_how) {
    for (size_t at = 0; at < text.length; at++) {
        for (int i = 0; i < OPERATORS; i++) {
            size_t length = strlen(operators[i]);
            if (text.length - at >= length && memcmp(text.bytes + at, operators[i], length) == 0) {
                *ret_how = (enum how)i;
                return at;
            }
        }
    }
    return text.length;
}

static int read_filter(const struct reading *reading, struct gs_slice text, struct gs_index_range *ret_range) {
    enum how how = EQ;
    size_t at = find_operator(text, &how);
    if (at == text.length) {
        return gs_problem_set(reading->problem, GS_EINVAL, "where",
                              "must have the form /price:lte:100, with the operator eq, lt, lte, gt, gte or has");
    }
    size_t end = at + strlen(operators[how]);
    const struct gs_schema_field *field = NULL;
    uint32_t number = 0;
    struct gs_slice pointer = gs_slice_make(text.bytes, at);
    int error = find_field(reading, "where", pointer, &field, &number);
    if (error != 0 || field == NULL) {
        return error;
    }
    if (holds_elements(field) != (how == HAS) && !gs_type_has((int)field->type, GS_TRAIT_ANY_VALUE)) {
        return gs_problem_set(reading->problem, GS_EINVAL, "where",
                              "a %s does not support the operator \"%.*s\": use %s", gs_type_name((int)field->type),
                              (int)(end - at - 2), operators[how] + 1, how == HAS ? "eq, lt, lte, gt or gte" : "has");
    }
    struct gs_buffer value = {0};
    struct gs_buffer key = {0};
    error = read_operand(reading, field, gs_slice_make(text.bytes + end, text.length - end), &value);
    if (error == 0) {
        gs_index_key_write(gs_slice_make(value.bytes, value.length), how == HAS, &key);
        make_range(reading, how, gs_slice_make(key.bytes, key.length), ret_range);
    }
    ret_range->place = number | (how == HAS ? GS_INDEX_ELEMENTS : 0);
    gs_buffer_close(&value);
    gs_buffer_close(&key);
    return error;
}

/* A cursor for a field's order consists of a checksum of that order, the value's length, the value and the id. */
static void make_check(struct gs_slice order, uint8_t ret_check[CHECK_SIZE]) {
    uint8_t hash[16];
    gs_hash16("gs-index-page-v1", order.bytes, order.length, "", 0, hash);
    memcpy(ret_check, hash, CHECK_SIZE);
}

static int read_cursor(const struct reading *reading, struct gs_index_query *query) {
    enum { HEAD = CHECK_SIZE + 2 };
    struct gs_slice cursor = reading->params->cursor;
    uint8_t check[CHECK_SIZE];
    size_t length = 0;
    query->goes_on = cursor.length > 0;
    query->after_id = cursor;
    if (!query->goes_on || (!query->by_field && gs_id_valid(cursor))) {
        return 0;
    }
    if (!query->by_field) {
        return gs_problem_set(reading->problem, GS_EINVAL, "cursor",
                              "is not the \"next\" value of a page sorted by id");
    }
    uint8_t *bytes = gs_arena_alloc(reading->arena, cursor.length + 1);
    make_check(reading->params->order, check);
    int malformed =
        sodium_base642bin(bytes, cursor.length, (const char *)cursor.bytes, cursor.length, NULL, &length, NULL, BASE64);
    size_t value = malformed == 0 && length > HEAD ? (size_t)gs_get_be(bytes + CHECK_SIZE, 2) : 0;
    bool fits = value > 0 && length > HEAD + value && length - HEAD <= GS_INDEX_KEY_MAX &&
                memcmp(bytes, check, CHECK_SIZE) == 0;
    if (!fits) {
        return gs_problem_set(
            reading->problem, GS_EINVAL, "cursor",
            "is not the \"next\" value of a page with this sort order: omit it to start from the first page");
    }
    query->after_value = gs_slice_make(bytes + HEAD, value);
    query->after_id = gs_slice_make(bytes + HEAD + value, length - HEAD - value);
    return 0;
}

const char *gs_index_params_cursor(const struct gs_index_params *params, const struct gs_index_query *query,
                                   const struct gs_indexed *last, struct gs_arena *arena) {
    struct gs_slice id = last->entry.key;
    if (!query->by_field) {
        char *copy = gs_arena_alloc(arena, id.length + 1);
        memcpy(copy, id.bytes, id.length);
        copy[id.length] = '\0';
        return copy;
    }
    const struct gs_index_item *item = gs_indexed_item(last, query->field);
    size_t length = CHECK_SIZE + 2 + item->entry.key.length;
    size_t size = sodium_base64_encoded_len(length, BASE64);
    uint8_t *bytes = gs_arena_alloc(arena, length);
    char *text = gs_arena_alloc(arena, size);
    make_check(params->order, bytes);
    gs_put_be(bytes + CHECK_SIZE, gs_index_item_value(item).length, 2);
    memcpy(bytes + CHECK_SIZE + 2, item->entry.key.bytes, item->entry.key.length);
    return sodium_bin2base64(text, size, bytes, length, BASE64);
}

int gs_index_params_read(const struct gs_index_params *params, struct gs_arena *arena, struct gs_index_query *ret_query,
                         struct gs_problem *problem) {
    const struct reading reading = {params, arena, problem};
    struct gs_index_query query = {.prefix = params->prefix, .range_count = params->where_count};
    struct gs_slice order = params->order;
    const struct gs_schema_field *field = NULL;
    struct gs_index_range *ranges = gs_arena_alloc(arena, (params->where_count + 1) * sizeof *ranges);
    query.ranges = ranges;
    int error = 0;
    for (uint32_t i = 0; i < params->where_count && error == 0; i++) {
        error = read_filter(&reading, params->where[i], &ranges[i]);
    }
    if (error == 0 && order.length > 0) {
        query.by_field = true;
        query.descending = order.bytes[0] == '-';
        order = query.descending ? gs_slice_make(order.bytes + 1, order.length - 1) : order;
        error = find_field(&reading, "order", order, &field, &query.field);
    }
    error = error != 0 ? error : read_cursor(&reading, &query);
    if (error == 0) {
        *ret_query = query;
    }
    return error;
}
