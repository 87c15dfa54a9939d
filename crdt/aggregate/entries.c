#include <globalstate/entries.h>

#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/places.h"
#include "crdt/schema/alias.h"
#include "crdt/types/board.h"
#include "crdt/types/log_since.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdlib.h>

/* A cursor is the base64url form of one byte and a key. The byte is the type of the collection, whose `mark` wrote the
 * key, or BY_PLACE. ASCENDING marks a leaderboard in that order, and BACKWARD a list or log in descending order. */
enum {
    BY_PLACE = 0,
    BACKWARD = 0x40,
    ASCENDING = 0x80,
    CURSOR_BYTES_MAX = 1024,
    BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING
};

/* A source of entries: a map, another collection field, or an array in a register. */
struct collection {
    const struct gs_merged_runs *merges;
    const struct gs_aggregate *aggregate;
    const struct gs_type_entries *entries;
    const union gs_store *store; /* The store, if the collection is a field. */
    const struct gs_dot_map *board;
    uint32_t total;
    int type; /* 0: an array in a register, or nothing */
    bool is_ascending;
    bool is_backward;       /* places count from the end of a list or log */
    struct gs_dot_map *map; /* a map field or the root, which have no `entries` and no `store` */
    bool is_root;
    struct gs_shown_name *aliases; /* the root's additional names for renamed fields, sorted */
    uint32_t alias_count;
    /* What a register shows: a canonical array. */
    struct gs_slice array;
};

/* Opens a map. The root lists its renamed fields under all their names; `schema` is NULL for any other map. */
static int open_map(struct gs_dot_map *map, const struct gs_schema *schema, struct gs_arena *arena,
                    struct collection *collection) {
    const size_t room = schema ? (size_t)schema->rename_count * GS_SCHEMA_NAMES_MAX : 0;
    collection->aliases = gs_arena_alloc(arena, (room + 1) * sizeof(*collection->aliases));
    if (!collection->aliases) {
        return GS_ENOMEM;
    }
    collection->alias_count = gs_schema_list_aliases(schema, collection->aggregate, collection->aliases, 0);
    collection->map = map;
    collection->is_root = map == &collection->aggregate->root;
    collection->type = GS_TYPE_MAP;
    collection->total = gs_map_places_count(map, collection->is_root) + collection->alias_count;
    return 0;
}

/* Returns the number of a map's entries before `name`. */
static uint32_t count_before(const struct collection *collection, struct gs_slice name) {
    uint32_t aliases = 0;
    while (aliases < collection->alias_count && gs_slice_compare(collection->aliases[aliases].name, name) < 0) {
        aliases++;
    }
    return aliases + gs_map_places_before(collection->map, collection->is_root, name);
}

/* Returns a map's entry of that name. Its field is NULL if there is none. */
static struct gs_shown_name find_shown(const struct collection *collection, struct gs_slice name) {
    const struct gs_field *field =
        collection->is_root && gs_expiry_is_name(name) ? NULL : gs_dot_map_shown(collection->map, name);
    const struct gs_shown_name *alias = bsearch(&(struct gs_shown_name){.name = name}, collection->aliases,
                                                collection->alias_count, sizeof(*alias), gs_shown_name_compare);
    return alias ? *alias : (struct gs_shown_name){.name = field ? gs_field_name(field) : name, .field = field};
}

/* Appends `count` entries of a map, which must exist, unless `out` is NULL. Returns the name of the last one. */
static struct gs_slice visit_map(const struct collection *collection, uint32_t from, uint32_t count,
                                 struct gs_buffer *out) {
    const struct gs_shown_name *alias = collection->aliases;
    const struct gs_shown_name *end = alias + collection->alias_count;
    while (alias < end && count_before(collection, alias->name) < from) {
        alias++;
    }
    struct gs_map_members members =
        gs_map_places_seek(collection->map, collection->is_root, from - (uint32_t)(alias - collection->aliases));
    struct gs_shown_name entry = {0};
    for (bool has_member = gs_map_members_next(&members); count > 0; count--) {
        const bool is_alias = alias < end && (!has_member || gs_slice_compare(alias->name, members.name) < 0);
        entry = is_alias ? *alias++ : (struct gs_shown_name){.name = members.name, .field = members.field};
        if (out && entry.field) {
            gs_map_write_entry(entry.name, entry.field, out);
        } else if (out) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "key", entry.name);
            gs_json_raw(out, "value", members.json);
            gs_json_end_object(out);
        }
        has_member = is_alias || count == 1 ? has_member : gs_map_members_next(&members);
    }
    return entry.name;
}

/* Reads the array that a register or multi-value register shows. */
static int read_array(const struct gs_field *field, struct gs_arena *arena, struct collection *collection) {
    struct gs_buffer value = {0};
    gs_field_ops(field)->write_value(&field->store, &value);
    struct gs_slice shown = gs_slice_make(value.bytes, value.length);
    int error = value.failed != 0 ? GS_ENOMEM : gs_value_kind(shown) == GS_KIND_ARRAY ? 0 : GS_ETYPE;
    if (error == 0) {
        collection->total = gs_value_count(shown);
        error = gs_value_keep(&value, arena, &collection->array);
    }
    gs_buffer_close(&value);
    return error;
}

static int open_collection(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                           const struct gs_path *path, const struct gs_entries_wanted *wanted, struct gs_arena *arena,
                           struct collection *collection) {
    struct gs_path stored = *path;
    int error = gs_schema_resolve_path(schema, aggregate, arena, &stored);
    if (error != 0 || path->depth == 0) {
        return error != 0 ? error : open_map((struct gs_dot_map *)&aggregate->root, schema, arena, collection);
    }
    const struct gs_field *field = gs_expiry_is_at(&stored) ? NULL : gs_dot_map_shown_at(&aggregate->root, &stored);
    const struct gs_field *board = wanted->has_season ? gs_board_at(&aggregate->root, &stored) : NULL;
    if (board) {
        field = board->store.map->season == wanted->season ? board : NULL;
    }
    if (!field) {
        return 0;
    }
    if (field->type == GS_TYPE_MAP) {
        return open_map(field->store.map, NULL, arena, collection);
    }
    collection->entries = gs_field_ops(field)->entries;
    if (!collection->entries) {
        return read_array(field, arena, collection);
    }
    collection->store = &field->store;
    collection->type = field->type;
    collection->board = field->type == GS_TYPE_LEADERBOARD ? field->store.map : NULL;
    collection->total = collection->entries->count(&field->store);
    return 0;
}

/* Writes `count` elements, which must exist, starting at `from`. */
static void write_array(struct gs_slice array, uint32_t from, uint32_t count, struct gs_buffer *out) {
    struct gs_reader reader = gs_value_open(array);
    (void)gs_read_array(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < from + count; i++) {
        struct gs_slice value = gs_skip_value(&reader);
        if (i >= from) {
            gs_json_object(out, NULL);
            gs_json_uint(out, "index", i);
            gs_json_value(out, "value", value);
            gs_json_end_object(out);
        }
    }
}

static void write_stored(const struct collection *collection, uint32_t from, uint32_t count, struct gs_buffer *out) {
    if (collection->merges && collection->type == GS_TYPE_LOG) {
        gs_log_write_entries(collection->merges, collection->store, from, count, out);
    } else if (collection->merges && collection->type == GS_TYPE_LIST) {
        gs_list_write_entries(collection->merges, collection->store, from, count, out);
    } else {
        collection->entries->write(collection->store, from, count, out);
    }
}

static void write_some(const struct collection *collection, uint32_t from, uint32_t count, struct gs_buffer *out) {
    if (collection->entries && collection->is_backward) {
        for (uint32_t i = from; i < from + count; i++) {
            write_stored(collection, collection->total - 1 - i, 1, out);
        }
    } else if (collection->entries) {
        write_stored(collection, from, count, out);
    } else if (collection->map) {
        visit_map(collection, from, count, out);
    } else if (count > 0) {
        write_array(collection->array, from, count, out);
    }
}

/* Finds a map's member, matching `text` as a name or else as a JSON string. Returns 0, GS_ENOTFOUND or GS_ENOMEM. */
static int find_name(const struct collection *collection, struct gs_slice text, struct gs_shown_name *ret_found) {
    struct gs_buffer value = {0};
    struct gs_shown_name found = find_shown(collection, text);
    if (!found.field && gs_json_parse((const char *)text.bytes, text.length, 1, &value, NULL) == 0 &&
        gs_text_read(gs_slice_make(value.bytes, value.length), &text)) {
        found = find_shown(collection, text);
    }
    const int error = value.failed == GS_ENOMEM ? GS_ENOMEM : found.field ? 0 : GS_ENOTFOUND;
    gs_buffer_close(&value);
    *ret_found = found;
    return error;
}

/* Finds the position of a member, matching `text` as a string or else as a number or literal. */
static int find_member(const struct collection *collection, struct gs_slice text, uint32_t *ret_place) {
    struct gs_buffer value = {0};
    if (collection->map) {
        struct gs_shown_name found;
        const int error = find_name(collection, text, &found);
        *ret_place = error == 0 ? count_before(collection, found.name) : 0;
        return error;
    }
    gs_write_str(&value, text.bytes, text.length);
    bool found = value.failed == 0 &&
                 collection->entries->find(collection->store, gs_slice_make(value.bytes, value.length), ret_place);
    if (!found && value.failed == 0) {
        value.length = 0;
        found = gs_json_parse((const char *)text.bytes, text.length, 1, &value, NULL) == 0 &&
                collection->entries->find(collection->store, gs_slice_make(value.bytes, value.length), ret_place);
    }
    int error = value.failed == GS_ENOMEM ? GS_ENOMEM : found ? 0 : GS_ENOTFOUND;
    gs_buffer_close(&value);
    return error;
}

/* The 0-based positions in [first, end). */
struct range {
    uint32_t first, end;
};

static struct range range_of_scores(const struct collection *collection, const struct gs_entries_wanted *wanted) {
    static const struct gs_slice least; /* no name comes before it */
    struct range range = {.end = collection->total};
    if (wanted->has_scores && collection->board) {
        range.first = gs_board_before(collection->board, wanted->max_score, least);
        range.end = wanted->min_score > INT64_MIN ? gs_board_before(collection->board, wanted->min_score - 1, least)
                                                  : collection->total;
        range.end = range.end > range.first ? range.end : range.first;
    }
    return collection->is_ascending
               ? (struct range){.first = collection->total - range.end, .end = collection->total - range.first}
               : range;
}

static void write_cursor(const struct collection *collection, const char *name, uint32_t place, struct gs_buffer *out) {
    struct gs_buffer bytes = {.memory = out->memory};
    char text[sodium_base64_ENCODED_LEN(CURSOR_BYTES_MAX, BASE64)];
    gs_buffer_byte(&bytes, (uint8_t)(collection->type | (collection->is_ascending ? ASCENDING : 0) |
                                     (collection->is_backward ? BACKWARD : 0)));
    if (collection->entries) {
        collection->entries->mark(collection->store, collection->is_backward ? collection->total - place + 1 : place,
                                  &bytes);
    } else if (collection->map) { /* the name before the gap */
        const struct gs_slice last = visit_map(collection, place - 1, 1, NULL);
        gs_buffer_append(&bytes, last.bytes, last.length);
    }
    if (collection->type == 0 || bytes.length > CURSOR_BYTES_MAX) { /* set elements with a very long common prefix */
        bytes.length = 0;
        gs_buffer_byte(&bytes, BY_PLACE);
        gs_write_uint(&bytes, place);
    }
    if (bytes.failed) {
        out->failed = out->failed ? out->failed : bytes.failed;
    } else {
        gs_json_text(out, name, sodium_bin2base64(text, sizeof(text), bytes.bytes, bytes.length, BASE64));
    }
    gs_buffer_close(&bytes);
}

static bool is_sequence(const struct collection *collection) {
    return collection->entries && collection->entries->seek_back;
}

static void use_order(struct collection *collection, bool is_ascending) {
    collection->is_ascending = is_ascending && collection->board;
    collection->entries = collection->is_ascending ? &gs_board_ascending : collection->entries;
}

/* The place after the gap that the key of a cursor names. False if the cursor is not one of this collection. */
static bool seek(const struct collection *collection, int type, struct gs_slice key, uint32_t *ret_place) {
    struct gs_reader reader;
    *ret_place = 0;
    if (type == BY_PLACE) {
        gs_reader_init(&reader, key.bytes, key.length);
        *ret_place = gs_read_u32(&reader, UINT32_MAX);
        return gs_reader_finish(&reader) == 0 && !collection->is_backward &&
               (collection->type == 0 || collection->type == GS_TYPE_SET || collection->type == GS_TYPE_SET_RW);
    }
    if (type != collection->type) { /* the collection may have been removed since */
        return collection->total == 0 && gs_type_has(type, GS_TRAIT_COLLECTION);
    }
    if (collection->is_backward) {
        const bool is_valid =
            is_sequence(collection) && collection->entries->seek_back(collection->store, key, ret_place);
        if (is_valid) {
            *ret_place = *ret_place < collection->total ? collection->total - *ret_place : 0;
        }
        return is_valid;
    }
    if (collection->entries) {
        return collection->entries->seek(collection->store, key, ret_place);
    }
    if (collection->map) { /* the least name after the key is the key with a zero byte */
        uint8_t after[CURSOR_BYTES_MAX] = {0};
        memcpy(after, key.bytes, key.length);
        *ret_place = count_before(collection, gs_slice_make(after, key.length + 1));
    }
    return true;
}

/* Like seek, but finds entries that have been merged since. The key of a list or log consists of dots and one number,
 * which comes first in a log, and second in a list. */
static bool seek_merged(const struct collection *collection, int type, struct gs_slice key, uint32_t *ret_place) {
    struct gs_buffer moved = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, key.bytes, key.length);
    for (int i = 0; collection->merges && is_sequence(collection) && reader.error == 0 && reader.at != reader.end;
         i++) {
        if (i == (type == GS_TYPE_LOG ? 0 : 1)) {
            gs_write_uint(&moved, gs_read_uint(&reader));
        } else {
            gs_dot dot = gs_dot_read_key(&reader);
            gs_merges_resolve(collection->merges, collection->aggregate, &dot);
            gs_dot_write_key(&dot, &moved);
        }
    }
    key = moved.length > 0 && reader.error == 0 ? gs_slice_make(moved.bytes, moved.length) : key;
    const bool is_valid = moved.failed == 0 && seek(collection, type, key, ret_place);
    gs_buffer_close(&moved);
    return is_valid;
}

/* Sets the order of the collection, and finds the first place that the request asks for. Returns 0,
 * GS_EINVAL or GS_EGONE. */
static int find_start(struct collection *collection, const struct gs_entries_wanted *wanted, uint64_t *ret_place,
                      struct gs_problem *problem) {
    uint8_t bytes[CURSOR_BYTES_MAX];
    size_t length = 0;
    uint32_t place = 0;
    if (!wanted->cursor.bytes) {
        use_order(collection, wanted->order == GS_ORDER_ASCENDING);
        collection->is_backward = wanted->order == GS_ORDER_DESCENDING && is_sequence(collection);
        uint32_t last = collection->total > wanted->limit ? collection->total - wanted->limit : 0;
        *ret_place = wanted->is_last ? (collection->is_backward ? 0 : last) : wanted->from - 1;
        return 0;
    }
    bool is_valid = sodium_base642bin(bytes, sizeof(bytes), (const char *)wanted->cursor.bytes, wanted->cursor.length,
                                      NULL, &length, NULL, BASE64) == 0 &&
                    length > 0;
    bool is_ascending = is_valid && (bytes[0] & ASCENDING);
    use_order(collection, is_ascending);
    const int type = is_valid ? bytes[0] & ~(ASCENDING | BACKWARD) : BY_PLACE;
    collection->is_backward = is_valid && (bytes[0] & BACKWARD);
    is_ascending = type == GS_TYPE_LIST || type == GS_TYPE_LOG ? !collection->is_backward : is_ascending;
    if (!is_valid || !seek_merged(collection, type, gs_slice_make(bytes + 1, length - 1), &place)) {
        if (type == GS_TYPE_LIST && place == GS_PLACE_GONE) {
            return gs_problem_set(problem, GS_EGONE, "cursor",
                                  "names an element whose place this region does not have: read the list again");
        }
        return gs_problem_set(problem, GS_EINVAL, "cursor",
                              "is not a cursor of this collection: send the \"cursor\" of the previous page unchanged");
    }
    if (wanted->order != GS_ORDER_DEFAULT && is_ascending != (wanted->order == GS_ORDER_ASCENDING)) {
        return gs_problem_set(problem, GS_EINVAL, "cursor", "belongs to order=%s", is_ascending ? "asc" : "desc");
    }
    *ret_place = place;
    return 0;
}

/* Selects the part of `all` that the response includes. */
static int choose(const struct collection *collection, const struct gs_entries_wanted *wanted, struct range all,
                  uint64_t first, struct range *ret_some) {
    if (wanted->around) {
        uint32_t place = 0;
        int error = collection->total > 0 ? find_member(collection, *wanted->around, &place) : GS_ENOTFOUND;
        if (error != 0 || place < all.first || place >= all.end) {
            *ret_some = (struct range){.first = all.end, .end = all.end};
            return error == GS_ENOTFOUND ? 0 : error;
        }
        uint32_t before = place - all.first;
        uint32_t last = all.end - all.first > wanted->limit ? all.end - wanted->limit : all.first;
        first = place - (before < wanted->limit / 2 ? before : wanted->limit / 2);
        first = first < last ? first : last;
    }
    first = first < all.first ? all.first : first > all.end ? all.end : first;
    ret_some->first = (uint32_t)first;
    ret_some->end = all.end - (uint32_t)first > wanted->limit ? (uint32_t)first + wanted->limit : all.end;
    return 0;
}

static int compare_places(const void *a, const void *b) {
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

/* A map is ordered by name, so its members need no positions. */
static int write_map_members(const struct collection *collection, const struct gs_entries_wanted *wanted,
                             struct gs_arena *arena, struct gs_buffer *out) {
    struct gs_shown_name *found = gs_arena_alloc(arena, (wanted->member_count + 1) * sizeof(*found));
    uint32_t count = 0;
    if (!found) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < wanted->member_count; i++) {
        const int error = find_name(collection, wanted->members[i], &found[count]);
        if (error == GS_ENOMEM) {
            return error;
        }
        count += error == 0;
    }
    qsort(found, count, sizeof(*found), gs_shown_name_compare);
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || gs_shown_name_compare(&found[i], &found[i - 1]) != 0) {
            gs_map_write_entry(found[i].name, found[i].field, out);
        }
    }
    return 0;
}

static int write_members(const struct collection *collection, const struct gs_entries_wanted *wanted, struct range all,
                         struct gs_arena *arena, struct gs_buffer *out) {
    if (collection->map) {
        return write_map_members(collection, wanted, arena, out);
    }
    uint32_t *places = gs_arena_alloc(arena, (wanted->member_count + 1) * sizeof(*places));
    uint32_t count = 0;
    for (uint32_t i = 0; places && collection->total > 0 && i < wanted->member_count; i++) {
        int error = find_member(collection, wanted->members[i], &places[count]);
        if (error == GS_ENOMEM) {
            return error;
        }
        count += error == 0 && places[count] >= all.first && places[count] < all.end;
    }
    if (count > 0) {
        qsort(places, count, sizeof(*places), compare_places);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || places[i] != places[i - 1]) {
            write_some(collection, places[i], 1, out);
        }
    }
    return places ? 0 : GS_ENOMEM;
}

/* Returns the reason why the collection does not support this request, or NULL. */
static const char *rejection_reason(const struct collection *collection, const struct gs_entries_wanted *wanted) {
    bool has_members = collection->map || (collection->entries && collection->entries->find);
    if (wanted->since.bytes && collection->type != GS_TYPE_LOG && (collection->type != 0 || collection->total > 0)) {
        return "is not a log, so \"since\" does not apply";
    }
    if (collection->total == 0) {
        return NULL;
    }
    if (wanted->is_last && has_members) {
        return "is not a log or list, so \"last\" does not apply: use top or from";
    }
    if (((wanted->order != GS_ORDER_DEFAULT && !is_sequence(collection)) || wanted->has_season) && !collection->board) {
        return wanted->has_season ? "is not a leaderboard, so it has no seasons"
                                  : "is not a leaderboard, list or log, so its order cannot be chosen";
    }
    if ((wanted->around || wanted->members) && !has_members) {
        return collection->type == GS_TYPE_LOG ? "is a log; log entries are addressed by position, not by name"
                                               : "is a list; list entries are addressed by position, not by name";
    }
    return wanted->has_scores && !collection->board ? "is not a leaderboard, so it has no scores" : NULL;
}

static int write_collection(const struct collection *collection, const struct gs_entries_wanted *wanted, uint64_t start,
                            struct gs_arena *arena, struct gs_buffer *out) {
    struct range all = range_of_scores(collection, wanted);
    struct range some = {0};
    gs_json_object(out, NULL);
    gs_json_uint(out, "total", collection->total);
    if (wanted->has_season) {
        gs_json_uint(out, "season", wanted->season);
    } else if (collection->board && collection->board->season > 0) {
        gs_json_uint(out, "season", collection->board->season);
    }
    gs_json_array(out, "entries");
    int error = wanted->members ? write_members(collection, wanted, all, arena, out)
                                : choose(collection, wanted, all, start, &some);
    if (error == 0 && some.end > some.first) {
        write_some(collection, some.first, some.end - some.first, out);
    }
    gs_json_end_array(out);
    if (some.end > some.first && some.end < all.end) {
        gs_json_uint(out, "next", (uint64_t)some.end + 1);
        write_cursor(collection, "cursor", some.end, out);
    }
    if (wanted->is_last && some.first > 0 && some.end > some.first && is_sequence(collection)) {
        struct collection backward = *collection;
        backward.is_backward = true;
        write_cursor(&backward, "older", collection->total - some.first, out);
    }
    if (error == 0 && collection->type == GS_TYPE_LOG) {
        error = gs_log_write_token(collection->store, arena, out);
    }
    if (!wanted->stays_open) {
        gs_json_end_object(out);
    }
    return error;
}

static int write_since(const struct collection *collection, const struct gs_entries_wanted *wanted,
                       struct gs_arena *arena, struct gs_buffer *out, struct gs_problem *problem) {
    gs_json_object(out, NULL);
    gs_json_uint(out, "total", collection->total);
    int error = gs_log_write_since(collection->merges, collection->store, wanted->since, wanted->limit, arena, out);
    if (!wanted->stays_open) {
        gs_json_end_object(out);
    }
    return error == GS_EINVAL
               ? gs_problem_set(problem, error, "since", "must be 0, or the \"since\" of an earlier page")
               : error;
}

int gs_aggregate_write_entries(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                               const struct gs_path *path, const struct gs_entries_wanted *wanted,
                               struct gs_buffer *out, struct gs_problem *problem) {
    return gs_merges_write_entries(NULL, aggregate, schema, path, wanted, out, problem);
}

int gs_merges_write_entries(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate,
                            const struct gs_schema *schema, const struct gs_path *path,
                            const struct gs_entries_wanted *wanted, struct gs_buffer *out, struct gs_problem *problem) {
    struct gs_arena arena = {0};
    struct collection collection = {.merges = merges, .aggregate = aggregate};
    uint64_t start = 0;
    int error = open_collection(aggregate, schema, path, wanted, &arena, &collection);
    const char *why = error == GS_ETYPE ? "is not a leaderboard, set, map, list or log, so it has no entries"
                      : error == 0      ? rejection_reason(&collection, wanted)
                                        : NULL;
    if (why) {
        error = gs_problem_set(problem, GS_ETYPE, "path", "%s", why);
    }
    error = error != 0 ? error : find_start(&collection, wanted, &start, problem);
    if (error == 0) {
        error = wanted->since.bytes ? write_since(&collection, wanted, &arena, out, problem)
                                    : write_collection(&collection, wanted, start, &arena, out);
    }
    gs_arena_close(&arena);
    return error != 0 ? error : out->failed;
}
