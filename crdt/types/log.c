/* Log: entries in the order of their events' clocks, any JSON values. Concurrent appends are all retained. An append
 * with `keep` limits the log to that many entries up to its own, including entries that arrive later and are older
 * (log_store.h). A delete or an unset removes the entries that its writer saw. There are no conflicts to report, and
 * removed entries leave no tombstones. Store: struct gs_log_store. */
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdlib.h>

enum {
    FEATURE_LEVEL = 15, /* GS_FORM_LOGS */
    ENTRY_MEMBERS = 6,  /* of the encoding */
    TRIM_MAX = 4096     /* entries that one append supersedes beyond the number of its own */
};

static struct gs_log_store *obtain(union gs_store *store, struct gs_memory *memory) {
    store->own = store->own ? store->own : gs_log_store_new(memory);
    return store->own;
}

static void close_store(union gs_store *store, struct gs_memory *memory) {
    gs_log_store_free(store->own, memory);
    store->own = NULL;
}

static bool is_alive(const union gs_store *store) {
    return gs_log_store_count(store->own) > 0;
}

static bool is_empty(const union gs_store *store) {
    return !is_alive(store);
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    if (is_empty(store) && is_empty(other)) {
        return 0;
    }
    return obtain(store, joining->memory) ? gs_log_store_join(store->own, other->own, joining) : GS_ENOMEM;
}

static void retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen) {
    if (store->own) {
        gs_log_store_retain(store->own, memory, seen);
    }
}

static uint32_t count_visible(const union gs_store *store) {
    return gs_log_store_count(store->own) - gs_log_store_hidden(store->own);
}

/* The cursor before the visible entry `index`. */
static struct gs_log_cursor visible_from(const union gs_store *store, uint32_t index) {
    return gs_log_cursor_at(store->own, gs_log_store_hidden(store->own) + index);
}

static void write_entries(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    struct gs_log_cursor cursor = visible_from(store, from);
    for (uint32_t i = from; i < from + count; i++) {
        gs_json_object(out, NULL);
        gs_json_uint(out, "index", i);
        gs_json_value(out, "value", gs_log_entry_value(gs_log_cursor_next(&cursor)));
        gs_json_end_object(out);
    }
}

/* The key is the position of the entry before the gap: its clock and dot. */
static void mark(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    struct gs_log_cursor cursor = visible_from(store, place - 1);
    const struct gs_log_entry *last = gs_log_cursor_next(&cursor);
    gs_write_uint(out, last->place.clock);
    gs_dot_write_key(&last->place.dot, out);
}

static bool seek(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    struct gs_reader reader;
    gs_reader_init(&reader, key.bytes, key.length);
    struct gs_log_place last = {.clock = gs_read_uint(&reader)};
    last.dot = gs_dot_read_key(&reader);
    if (gs_reader_finish(&reader) != 0) {
        return false;
    }
    uint32_t passed = gs_log_store_before(store->own, &last) + gs_log_store_contains(store->own, &last.dot);
    uint32_t hidden = gs_log_store_hidden(store->own);
    *ret_place = passed > hidden ? passed - hidden : 0;
    return true;
}

static const struct gs_type_entries places = {
    .count = count_visible, .write = write_entries, .mark = mark, .seek = seek};

void gs_log_write_last(const union gs_store *store, uint32_t limit, struct gs_buffer *out) {
    uint32_t count = count_visible(store) < limit ? count_visible(store) : limit;
    struct gs_log_cursor cursor = visible_from(store, count_visible(store) - count);
    gs_write_array(out, count);
    for (const struct gs_log_entry *entry = NULL; (entry = gs_log_cursor_next(&cursor));) {
        gs_buffer_append(out, entry->bytes, entry->length);
    }
}

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    gs_log_write_last(store, UINT32_MAX, out);
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    struct gs_log_cursor cursor = visible_from(store, 0);
    const char *separator = "";
    gs_buffer_byte(out, '[');
    for (const struct gs_log_entry *entry = NULL; (entry = gs_log_cursor_next(&cursor)); separator = ",") {
        gs_buffer_text(out, separator);
        gs_json_write(gs_log_entry_value(entry), out);
    }
    gs_buffer_byte(out, ']');
}

static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    struct gs_log_cursor cursor = gs_log_cursor_at(store->own, 0);
    struct gs_buffer *out = encoding->out;
    gs_write_array(out, gs_log_store_count(store->own));
    for (const struct gs_log_entry *entry = NULL; (entry = gs_log_cursor_next(&cursor));) {
        gs_write_array(out, ENTRY_MEMBERS);
        gs_origin_encode(&entry->place.dot.origin, encoding);
        gs_write_uint(out, entry->place.dot.at.seq);
        gs_write_uint(out, entry->place.dot.at.index);
        gs_write_uint(out, entry->place.clock);
        gs_write_uint(out, entry->keep);
        gs_buffer_append(out, entry->bytes, entry->length);
    }
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    struct gs_log_place previous = {.clock = 0};
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && reader->error == 0; i++) {
        struct gs_log_place place = {.clock = 0};
        gs_read_array_exact(reader, ENTRY_MEMBERS);
        bool has_dot = gs_dot_decode(decoding, &place.dot);
        place.clock = gs_read_uint(reader);
        uint32_t keep = gs_read_u32(reader, UINT32_MAX);
        struct gs_slice value = gs_read_value(reader);
        if (!has_dot || reader->error != 0) {
            return;
        }
        if (gs_log_place_compare(&previous, &place) >= 0 || gs_log_store_contains(store->own, &place.dot)) {
            gs_reader_fail(reader, GS_EFORMAT);
        } else if (!obtain(store, decoding->memory) ||
                   gs_log_store_add(store->own, decoding->memory, &place, keep, value) != 0) {
            gs_reader_fail(reader, GS_ENOMEM);
        }
        previous = place;
    }
}

/* Values that the change's own limit hides are not stored at all. */
static int add_values(struct gs_log_store *log, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    struct gs_log_place place = {.clock = change->placed > 0 ? change->placed : applying->clock, .dot = applying->dot};
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, change->value.bytes, change->value.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && error == 0; left--, place.dot.at.index++) {
        struct gs_slice value = gs_skip_value(&reader);
        if ((change->keep == 0 || left <= change->keep) &&
            !(applying->seen && gs_context_contains(applying->seen, &place.dot))) {
            error = gs_log_store_add(log, applying->memory, &place, change->keep, value);
        }
    }
    return error;
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    struct gs_log_store *log = obtain(store, applying->memory);
    int error = log ? gs_log_store_remove(log, applying->memory, change->dots, change->dot_count) : GS_ENOMEM;
    error = error == 0 && change->kind == GS_OP_APPEND ? add_values(log, applying) : error;
    if (error == 0 && change->trims) {
        gs_log_store_remove_hidden(log, applying->memory);
    }
    return error;
}

static int compare_dots(const void *a, const void *b) {
    return gs_dot_compare(a, b);
}

/* The sorted dots of the `oldest` first stored entries, and of `count` stored entries from `from` on. NULL when out of
 * memory. */
static const gs_dot *take_dots(const struct gs_log_store *log, uint32_t oldest, uint32_t from, uint32_t count,
                               struct gs_arena *arena) {
    gs_dot *dots = gs_arena_alloc(arena, ((size_t)oldest + count + 1) * sizeof(*dots));
    struct gs_log_cursor cursor = gs_log_cursor_at(log, 0);
    for (uint32_t i = 0; dots && i < oldest + count; i++) {
        cursor = i == oldest ? gs_log_cursor_at(log, from) : cursor;
        dots[i] = gs_log_cursor_next(&cursor)->place.dot;
    }
    if (dots) {
        qsort(dots, (size_t)oldest + count, sizeof(*dots), compare_dots);
    }
    return dots;
}

/* An unset in parts takes the oldest entries first, so that no hidden entry becomes visible in between. */
static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    ret_cleared->dot_count = gs_collecting_take(collecting, gs_log_store_count(store->own), GS_COLLECTED_DOT);
    ret_cleared->dots = take_dots(store->own, ret_cleared->dot_count, 0, 0, collecting->arena);
    return ret_cleared->dots ? 0 : GS_ENOMEM;
}

static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    return store->own ? gs_log_store_remove(store->own, memory, cleared->dots, cleared->dot_count) : 0;
}

/* 0, or GS_EDEPTH if peers could not read the values. */
static int count_values(struct gs_slice values, uint32_t *ret_count) {
    struct gs_reader reader;
    gs_reader_init(&reader, values.bytes, values.length);
    gs_read_value(&reader);
    if (gs_reader_finish(&reader) != 0) {
        return GS_EDEPTH;
    }
    gs_reader_init(&reader, values.bytes, values.length);
    *ret_count = gs_read_array(&reader, UINT32_MAX);
    return 0;
}

/* An append supersedes the entries that are hidden, or that it hides. Of very many it leaves some to later appends, so
 * that it fits into an event. `change->keep` is set already. */
static int resolve_append(const struct gs_log_store *log, const struct gs_op *op, struct gs_arena *arena,
                          struct gs_change *change) {
    uint32_t values = 0;
    int error = count_values(op->value, &values);
    if (error != 0) {
        return error;
    }
    uint32_t stored = gs_log_store_count(log);
    uint32_t staying = stored - gs_log_store_hidden(log);
    uint32_t room = change->keep > values ? change->keep - values : 0;
    staying = change->keep > 0 && op->placed == 0 && room < staying ? room : staying;
    uint32_t most = op->placed == 0 ? values + TRIM_MAX : UINT32_MAX;
    change->placed = op->placed;
    change->dot_count = stored - staying < most ? stored - staying : most;
    if (change->dot_count == 0) {
        return 1;
    }
    change->dots = take_dots(log, change->dot_count, 0, 0, arena);
    return change->dots ? 1 : GS_ENOMEM;
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    const struct gs_log_store *log = store ? store->own : NULL;
    (void)writer;
    if (change->kind == GS_OP_APPEND) {
        return resolve_append(log, op, arena, change);
    }
    uint32_t hidden = gs_log_store_hidden(log);
    uint32_t visible = gs_log_store_count(log) - hidden;
    if (op->position > visible || op->count > visible - op->position || op->count == 0) {
        return GS_ERANGE;
    }
    change->dot_count = hidden + (uint32_t)op->count;
    change->dots = take_dots(log, hidden, hidden + (uint32_t)op->position, (uint32_t)op->count, arena);
    return change->dots ? 1 : GS_ENOMEM;
}

const struct gs_type_ops gs_type_log = {
    .name = "log",
    .traits = GS_TRAIT_ELEMENTS | GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE,
    .feature_level = FEATURE_LEVEL,
    .takes = "an array",
    .count = count_visible,
    .clears = GS_CLEARS_DOTS,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .retain = retain,
    .entries = &places,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .diff = gs_log_diff,
    .invert = gs_log_invert,
};

static bool is_filled_array(struct gs_slice value) {
    return gs_is_array(value) && value.length > 1;
}

static int read_append(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice keep = gs_asked_member(asked, "keep");
    int64_t limit = 0;
    if (keep.length > 0 && (!gs_whole_read(keep, &limit) || limit < 1 || limit > UINT32_MAX)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/keep",
                               "\"keep\" must be an integer from 1 to 4294967295, as in \"keep\":100");
    }
    op->keep = (uint32_t)limit;
    return gs_asked_values(asked, op);
}

static void write_values(struct gs_slice values, uint32_t keep, struct gs_buffer *out) {
    gs_json_value(out, "values", values);
    if (keep > 0) {
        gs_json_uint(out, "keep", keep);
    }
}

static void write_append(const struct gs_op *op, struct gs_buffer *out) {
    write_values(op->value, op->keep, out);
}

static void write_appended(const struct gs_change *change, struct gs_buffer *out) {
    write_values(change->value, change->keep, out);
    if (change->placed > 0) {
        gs_json_time(out, "restoredAt", gs_hlc_ms(change->placed));
    }
}

static void write_delete(const struct gs_op *op, struct gs_buffer *out) {
    gs_kind_delete.write_op(op, out);
}

static void write_deleted(const struct gs_change *change, struct gs_buffer *out) {
    gs_kind_delete.write_change(change, out);
}

static const struct gs_op_form form = {.may = {"value", "values", "keep"}, .read = read_append};

const struct gs_kind_info gs_kind_append = {
    .op = "append",
    .type = GS_TYPE_LOG,
    .parts = GS_PART_DOTS | GS_PART_VALUE | GS_PART_KEEP,
    .traits = GS_KIND_MARKS | GS_KIND_RUN | GS_KIND_NOT_IDEMPOTENT,
    .member = "values",
    .fits = is_filled_array,
    .form = &form,
    .write_op = write_append,
    .write_change = write_appended,
};

const struct gs_kind_info gs_kind_delete_entries = {
    .op = "delete",
    .type = GS_TYPE_LOG,
    .parts = GS_PART_DOTS,
    .traits = GS_KIND_TAKES | GS_KIND_NOT_IDEMPOTENT,
    .write_op = write_delete,
    .write_change = write_deleted,
};
