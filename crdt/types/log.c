/* Log: entries in the order of their events' clocks, any JSON values. Concurrent appends are all retained. An append
 * with `keep` limits the log to that many entries up to its own, including entries that arrive later and are older
 * (log_store.h). A delete or an unset removes the entries that its writer saw, even if others update them concurrently.
 * Of concurrent updates the last one wins. No conflicts are reported, and removed entries leave no tombstones. Store:
 * struct gs_log_store. */
#include "crdt/types/entry_id.h"
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

enum {
    ENTRY_MEMBERS = 6,     /* of the encoding of an appended record */
    REVISION_MEMBERS = 10, /* of any other record */
    TRIM_MAX = 4096        /* entries that one append supersedes beyond the number of its own */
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
    return !is_alive(store) && gs_log_store_count_revisions(store->own) == 0;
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

/* A packed log is decoded for every write to the item that contains it, so it must be short. */
static bool is_settled(const union gs_store *store) {
    enum { ENTRIES_MAX = 8 };
    return gs_log_store_count(store->own) <= ENTRIES_MAX && gs_log_store_count_revisions(store->own) == 0;
}

static uint32_t count_visible(const union gs_store *store) {
    return gs_log_store_count(store->own) - gs_log_store_hidden(store->own);
}

/* The cursor before the visible entry `index`. */
static struct gs_log_cursor visible_from(const union gs_store *store, uint32_t index) {
    return gs_log_cursor_at(store->own, gs_log_store_hidden(store->own) + index);
}

void gs_log_write_entries(const struct gs_merged_runs *merges, const union gs_store *store, uint32_t from,
                          uint32_t count, struct gs_buffer *out) {
    struct gs_log_cursor cursor = visible_from(store, from);
    for (uint32_t i = from; i < from + count; i++) {
        const struct gs_log_entry *entry = gs_log_cursor_next(&cursor);
        gs_json_object(out, NULL);
        gs_json_uint(out, "index", i);
        gs_dot id = entry->place.dot;
        gs_merges_show(merges, &id);
        gs_entry_id_write(out, "id", &id);
        gs_json_time(out, "time", gs_hlc_ms(entry->place.clock));
        gs_json_value(out, "value", gs_log_store_value(store->own, entry));
        gs_json_end_object(out);
    }
}

static void write_entries(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    gs_log_write_entries(NULL, store, from, count, out);
}

/* The key is the position of the entry before the gap: its clock and dot. */
static void mark(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    struct gs_log_cursor cursor = visible_from(store, place - 1);
    const struct gs_log_entry *last = gs_log_cursor_next(&cursor);
    gs_write_uint(out, last->place.clock);
    gs_dot_write_key(&last->place.dot, out);
}

static bool seek_beside(const union gs_store *store, struct gs_slice key, bool is_after, uint32_t *ret_place) {
    struct gs_reader reader;
    gs_reader_init(&reader, key.bytes, key.length);
    struct gs_log_place last = {.clock = gs_read_uint(&reader)};
    last.dot = gs_dot_read_key(&reader);
    if (gs_reader_finish(&reader) != 0) {
        return false;
    }
    uint32_t passed = gs_log_store_before(store->own, &last);
    struct gs_log_cursor cursor = gs_log_cursor_at(store->own, passed);
    const struct gs_log_entry *next = gs_log_cursor_next(&cursor);
    passed += is_after && next && gs_log_place_compare(&next->place, &last) == 0;
    uint32_t hidden = gs_log_store_hidden(store->own);
    *ret_place = passed > hidden ? passed - hidden : 0;
    return true;
}

static bool seek(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    return seek_beside(store, key, true, ret_place);
}

static bool seek_back(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    return seek_beside(store, key, false, ret_place);
}

static const struct gs_type_entries places = {
    .count = count_visible, .write = write_entries, .mark = mark, .seek = seek, .seek_back = seek_back};

void gs_log_write_last(const union gs_store *store, uint32_t limit, struct gs_buffer *out) {
    uint32_t count = count_visible(store) < limit ? count_visible(store) : limit;
    struct gs_log_cursor cursor = visible_from(store, count_visible(store) - count);
    gs_write_array(out, count);
    for (const struct gs_log_entry *entry = NULL; (entry = gs_log_cursor_next(&cursor));) {
        const struct gs_slice value = gs_log_store_value(store->own, entry);
        gs_buffer_append(out, value.bytes, value.length);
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
        gs_json_write(gs_log_store_value(store->own, entry), out);
    }
    gs_buffer_byte(out, ']');
}

static void encode_record(const struct gs_log_entry *record, const struct gs_encoding *encoding) {
    struct gs_buffer *out = encoding->out;
    const gs_dot *dot = gs_log_record_dot(record);
    gs_write_array(out, record->role == GS_LOG_APPENDED ? ENTRY_MEMBERS : REVISION_MEMBERS);
    gs_origin_encode(&dot->origin, encoding);
    gs_write_uint(out, dot->at.seq);
    gs_write_uint(out, dot->at.index);
    gs_write_uint(out, record->place.clock);
    gs_write_uint(out, record->keep);
    gs_buffer_append(out, gs_log_record_value(record).bytes, record->length);
    if (record->role != GS_LOG_APPENDED) {
        gs_write_uint(out, record->role);
        gs_dot_write_key(&record->place.dot, out);
    }
}

static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    const struct gs_log_store *log = store->own;
    struct gs_log_cursor cursor = gs_log_cursor_at(log, 0);
    gs_write_array(encoding->out, gs_log_store_count_records(log));
    for (const struct gs_log_entry *entry = NULL; (entry = gs_log_cursor_next(&cursor));) {
        entry = entry->role == GS_LOG_APPENDED ? entry : gs_log_store_appended(log, entry);
        if (entry) {
            encode_record(entry, encoding);
        }
    }
    for (const struct gs_log_entry *record = NULL; (record = gs_log_store_next_revision(log, record));) {
        encode_record(record, encoding);
    }
}

/* False after an error. */
static bool decode_record(struct gs_decoding *decoding, struct gs_log_record *record) {
    struct gs_reader *reader = decoding->reader;
    const uint32_t members = gs_read_array(reader, UINT32_MAX);
    const bool has_dot = gs_dot_decode(decoding, &record->dot);
    record->place = (struct gs_log_place){.clock = gs_read_uint(reader), .dot = record->dot};
    record->keep = gs_read_u32(reader, UINT32_MAX);
    record->value = gs_read_value(reader);
    if (members == REVISION_MEMBERS) {
        record->role = (enum gs_log_role)gs_read_u32(reader, GS_LOG_UPDATED);
        record->place.dot = gs_dot_read_key(reader);
    }
    if ((record->role == GS_LOG_APPENDED && members != ENTRY_MEMBERS) || record->place.dot.at.seq == 0 ||
        (record->role == GS_LOG_UPDATED && record->keep > 0)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    return has_dot && reader->error == 0;
}

static bool is_in_order(const struct gs_log_record *a, const struct gs_log_record *b) {
    if (a->role == GS_LOG_APPENDED) {
        return b->role != GS_LOG_APPENDED || gs_log_place_compare(&a->place, &b->place) < 0;
    }
    const int order = gs_dot_compare(&a->place.dot, &b->place.dot);
    return b->role != GS_LOG_APPENDED && (order != 0 ? order : gs_dot_compare(&a->dot, &b->dot)) < 0;
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    struct gs_log_record previous = {.role = GS_LOG_APPENDED};
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && reader->error == 0; i++) {
        struct gs_log_record record = {.role = GS_LOG_APPENDED};
        if (!decode_record(decoding, &record)) {
            return;
        }
        if (!is_in_order(&previous, &record) || gs_log_store_contains(store->own, &record.dot)) {
            gs_reader_fail(reader, GS_EFORMAT);
        } else if (!obtain(store, decoding->memory) || gs_log_store_add(store->own, decoding->memory, &record) != 0) {
            gs_reader_fail(reader, GS_ENOMEM);
        }
        previous = record;
    }
}

static bool is_seen(const struct gs_applying *applying, const gs_dot *dot) {
    return applying->seen && gs_context_contains(applying->seen, dot);
}

/* Values that the change's own limit hides are not stored at all. */
static int add_values(struct gs_log_store *log, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    struct gs_log_record record = {
        .role = change->kind == GS_OP_RESTORE ? GS_LOG_RESTORED : GS_LOG_APPENDED,
        .keep = change->keep,
        .dot = applying->dot,
        .place.clock = change->placed > 0 || change->kind == GS_OP_RESTORE ? change->placed : applying->clock};
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, change->value.bytes, change->value.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && error == 0; left--, record.dot.at.index++) {
        record.value = gs_skip_value(&reader);
        record.place.dot = record.role == GS_LOG_RESTORED ? change->ids[change->id_count - left] : record.dot;
        if ((change->keep == 0 || left <= change->keep) && !is_seen(applying, &record.dot)) {
            error = gs_log_store_add(log, applying->memory, &record);
        }
    }
    return error;
}

static int add_update(struct gs_log_store *log, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    const struct gs_log_record record = {.role = GS_LOG_UPDATED,
                                         .dot = applying->dot,
                                         .place = {.clock = applying->clock, .dot = change->ids[change->id_count - 1]},
                                         .value = change->value};
    const bool is_deleted = is_seen(applying, &record.place.dot) && !gs_log_store_contains(log, &record.place.dot);
    return is_deleted || is_seen(applying, &record.dot) ? 0 : gs_log_store_add(log, applying->memory, &record);
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    struct gs_log_store *log = obtain(store, applying->memory);
    int error = log ? gs_log_store_remove(log, applying->memory, change->dots, change->dot_count) : GS_ENOMEM;
    if (error == 0 && (change->kind == GS_OP_APPEND || change->kind == GS_OP_RESTORE)) {
        error = add_values(log, applying);
    } else if (error == 0 && change->kind == GS_OP_UPDATE) {
        error = add_update(log, applying);
    }
    if (error == 0 && change->trims) {
        gs_log_store_remove_hidden(log, applying->memory);
    }
    return error;
}

/* An unset in parts takes the oldest entries first, so that no hidden entry becomes visible in between. */
static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    uint32_t count = gs_collecting_take(collecting, gs_log_store_count(store->own), GS_COLLECTED_DOT);
    ret_cleared->dots = gs_log_store_dots(store->own, count, 0, 0, collecting->arena, &ret_cleared->dot_count);
    return ret_cleared->dots ? 0 : GS_ENOMEM;
}

static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    return store->own ? gs_log_store_remove(store->own, memory, cleared->dots, cleared->dot_count) : 0;
}

/* 0, or GS_EDEPTH if peers could not read the values. */
static int count_values(struct gs_slice values, uint32_t *ret_count) {
    if (!gs_value_is_readable(values)) {
        return GS_EDEPTH;
    }
    struct gs_reader reader;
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
    if (change->kind == GS_OP_RESTORE) {
        if (!op->ids || op->count != values) {
            return GS_EINVAL;
        }
        change->ids = op->ids;
        change->id_count = values;
    }
    const bool is_new = op->placed == 0 && change->kind == GS_OP_APPEND;
    uint32_t stored = gs_log_store_count(log);
    uint32_t staying = stored - gs_log_store_hidden(log);
    uint32_t room = change->keep > values ? change->keep - values : 0;
    staying = change->keep > 0 && is_new && room < staying ? room : staying;
    uint32_t most = is_new ? values + TRIM_MAX : UINT32_MAX;
    change->placed = op->placed;
    change->dot_count = stored - staying < most ? stored - staying : most;
    if (change->dot_count == 0) {
        return 1;
    }
    change->dots = gs_log_store_dots(log, change->dot_count, 0, 0, arena, &change->dot_count);
    return change->dots ? 1 : GS_ENOMEM;
}

static int resolve_update(const struct gs_log_store *log, const struct gs_op *op, struct gs_arena *arena,
                          struct gs_change *change) {
    uint32_t unused = 0;
    struct gs_slice wrapped; /* as a rollback would restore it */
    int error = op->ids ? gs_value_wrap(op->value, arena, &wrapped) : GS_EINVAL;
    error = error != 0 ? error : count_values(wrapped, &unused);
    if (error != 0) {
        return error;
    }
    const struct gs_log_entry *entry = gs_log_store_find(log, op->ids, &unused);
    if (!entry) {
        return GS_EGUARD;
    }
    const gs_dot ids[] = {entry->place.dot, *gs_log_record_dot(entry)};
    change->id_count = entry->role == GS_LOG_APPENDED ? 1 : 2;
    change->ids = gs_arena_copy(arena, ids, sizeof(ids));
    change->dots = gs_log_store_updates(log, entry, arena, &change->dot_count);
    return change->ids && change->dots ? 1 : GS_ENOMEM;
}

/* The ids are encoded only if the dots do not give them. */
static int resolve_delete(const struct gs_log_store *log, const struct gs_op *op, struct gs_arena *arena,
                          struct gs_change *change) {
    const uint32_t hidden = gs_log_store_hidden(log);
    const uint32_t visible = gs_log_store_count(log) - hidden;
    uint32_t index = (uint32_t)op->position;
    if (op->ids && !gs_log_store_find(log, op->ids, &index)) {
        return GS_EGUARD;
    }
    if (op->position > visible || op->count > visible - index || op->count == 0) {
        return GS_ERANGE;
    }
    gs_dot *ids = gs_arena_alloc(arena, op->count * sizeof(*ids));
    change->ids = ids;
    change->id_count = (uint32_t)op->count;
    change->dots = gs_log_store_dots(log, hidden, hidden + index, change->id_count, arena, &change->dot_count);
    bool are_dots = change->dot_count == change->id_count;
    struct gs_log_cursor cursor = gs_log_cursor_at(log, hidden + index);
    for (uint32_t i = 0; ids && i < change->id_count; i++) {
        const struct gs_log_entry *entry = gs_log_cursor_next(&cursor);
        ids[i] = entry->place.dot;
        are_dots = are_dots && entry->role == GS_LOG_APPENDED;
    }
    change->kind = are_dots ? GS_OP_DELETE_ENTRIES : GS_OP_DELETE_IDS;
    return ids && change->dots ? 1 : GS_ENOMEM;
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    const struct gs_log_store *log = store ? store->own : NULL;
    (void)writer;
    if (change->kind == GS_OP_APPEND || change->kind == GS_OP_RESTORE) {
        return resolve_append(log, op, arena, change);
    }
    return change->kind == GS_OP_UPDATE ? resolve_update(log, op, arena, change)
                                        : resolve_delete(log, op, arena, change);
}

/* An entry that has the new value already is a conflict too: both writers may have paid for the same mark. */
static bool is_current(const union gs_store *now, const union gs_store *seen, const struct gs_change *change) {
    const uint32_t count = change->kind == GS_OP_UPDATE ? 1 : change->id_count;
    bool is_same = true;
    for (uint32_t i = 0, index = 0; i < count && is_same; i++) {
        const struct gs_log_entry *before = gs_log_store_find(seen->own, &change->ids[i], &index);
        const struct gs_log_entry *after = gs_log_store_find(now->own, &change->ids[i], &index);
        is_same = before && after && gs_log_store_contains(now->own, gs_log_record_dot(before)) &&
                  gs_value_same(gs_log_store_value(seen->own, before), gs_log_store_value(now->own, after));
    }
    return is_same;
}

const struct gs_type_ops gs_type_log = {
    .name = "log",
    .traits = GS_TRAIT_ELEMENTS | GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE,
    .takes = "an array",
    .count = count_visible,
    .clears = GS_CLEARS_DOTS,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .retain = retain,
    .is_settled = is_settled,
    .entries = &places,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .is_current = is_current,
    .diff = gs_log_diff,
    .invert = gs_log_invert,
};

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

static void write_deleted_ids(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_uint(out, "count", change->id_count);
    gs_entry_ids_write(out, change->ids, change->id_count);
}

static void write_restore(const struct gs_op *op, struct gs_buffer *out) {
    write_append(op, out);
    gs_entry_ids_write(out, op->ids, (uint32_t)op->count);
}

static int read_update(const struct gs_asked *asked, struct gs_op *op) {
    op->value = gs_asked_member(asked, "value");
    return gs_asked_id(asked, op);
}

static void write_update(const struct gs_op *op, struct gs_buffer *out) {
    gs_entry_id_write(out, "id", op->ids);
    gs_json_value(out, "value", op->value);
}

static void write_updated(const struct gs_change *change, struct gs_buffer *out) {
    write_update(&(struct gs_op){.ids = change->ids, .value = change->value}, out);
}

static bool has_valid_ids(const struct gs_change *change) {
    if (change->kind == GS_OP_RESTORE) {
        return change->id_count == gs_change_last_index(change) - change->index + 1;
    }
    return change->id_count > 0 && change->id_count <= (change->kind == GS_OP_UPDATE ? 2 : change->dot_count);
}

/* `ids` and `time` are ignored, so that a client can send an append as the history shows it. */
static const struct gs_op_form form = {.may = {"value", "values", "keep", "ids", "time"}, .read = read_append};
static const struct gs_op_form update_form = {.needs = {"id", "value"}, .read = read_update};

const struct gs_kind_info gs_kind_append = {
    .op = "append",
    .type = GS_TYPE_LOG,
    .parts = GS_PART_DOTS | GS_PART_VALUE | GS_PART_KEEP,
    .traits = GS_KIND_MARKS | GS_KIND_RUN | GS_KIND_NOT_IDEMPOTENT,
    .member = "values",
    .fits = gs_is_filled_array,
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

const struct gs_kind_info gs_kind_delete_ids = {
    .op = "delete",
    .type = GS_TYPE_LOG,
    .parts = GS_PART_DOTS | GS_PART_IDS,
    .traits = GS_KIND_TAKES | GS_KIND_NOT_IDEMPOTENT,
    .is_valid = has_valid_ids,
    .write_op = write_delete,
    .write_change = write_deleted_ids,
};

const struct gs_kind_info gs_kind_update = {
    .op = "update",
    .type = GS_TYPE_LOG,
    .parts = GS_PART_DOTS | GS_PART_VALUE | GS_PART_IDS,
    .member = "value",
    .form = &update_form,
    .is_valid = has_valid_ids,
    .write_op = write_update,
    .write_change = write_updated,
};

const struct gs_kind_info gs_kind_restore = {
    .op = "append",
    .type = GS_TYPE_LOG,
    .parts = GS_PART_DOTS | GS_PART_VALUE | GS_PART_KEEP | GS_PART_IDS,
    .traits = GS_KIND_MARKS | GS_KIND_RUN | GS_KIND_NOT_IDEMPOTENT,
    .member = "values",
    .fits = gs_is_filled_array,
    .is_valid = has_valid_ids,
    .write_op = write_restore,
    .write_change = write_appended,
};
