/* List: elements in an order, any JSON values. Inserting and deleting by index. Of elements that are inserted at one
 * place at the same time all stay, each run in one piece, in the order that Fugue gives (list.h); a delete takes away
 * the elements that its writer saw there, so what is inserted beside or between them at the same time stays. An element
 * is never changed, only replaced. Nothing is lost and nothing chosen: there are no conflicts to report.
 *
 * Where deleted elements were is bookkeeping: it is not in the canonical form, and a purge or gs_aggregate_compact
 * drops it once everything is causally stable. Until then it is packed. Store: struct gs_list. */
#include "crdt/list/diff.h"
#include "crdt/list/format.h"
#include "crdt/list/purge.h"
#include "crdt/types/entry_id.h"
#include "crdt/types/purge.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>

static struct gs_list *obtain(union gs_store *store, struct gs_memory *memory) {
    if (!store->list) {
        store->list = gs_list_new(memory);
    }
    return store->list;
}

static void close_store(union gs_store *store, struct gs_memory *memory) {
    gs_list_free(store->list, memory);
    store->list = NULL;
}

static bool is_empty(const union gs_store *store) {
    return gs_list_is_empty(store->list);
}

static bool is_alive(const union gs_store *store) {
    return gs_list_alive(store->list) > 0;
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    if (gs_list_is_empty(store->list) && gs_list_is_empty(other->list)) {
        return 0;
    }
    struct gs_list *list = obtain(store, joining->memory);
    return list ? gs_list_join(list, other->list, joining->memory, joining->mine, joining->theirs) : GS_ENOMEM;
}

static void retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen) {
    if (store->list) {
        gs_list_retain(store->list, memory, seen);
    }
}

static void compact(union gs_store *store, const struct gs_compacting *compacting) {
    if (store->list && compacting->all && !compacting->keep_places) {
        gs_list_drop_deleted(store->list, compacting->memory);
        if (gs_list_is_empty(store->list)) {
            close_store(store, compacting->memory);
        }
    }
    if (store->list) {
        gs_list_pack(store->list, compacting->memory, NULL, GS_LIST_IF_WORTHWHILE);
    }
}

/* A packed list is decoded for every write to the item that contains it, so it must be short. */
static bool is_settled(const union gs_store *store) {
    enum { ELEMENTS_MAX = 16 };
    return gs_list_length(store->list) <= ELEMENTS_MAX && gs_list_shows_all(store->list);
}

static uint32_t count_entries(const union gs_store *store) {
    return gs_list_length(store->list);
}

void gs_list_write_entries(const struct gs_merged_runs *merges, const union gs_store *store, uint32_t from,
                           uint32_t count, struct gs_buffer *out) {
    struct gs_list_cursor cursor = gs_list_cursor_at(store->list, from);
    gs_dot dot;
    struct gs_slice value;
    for (uint32_t i = from; i < from + count && gs_list_next(&cursor, &dot, &value); i++) {
        gs_json_object(out, NULL);
        gs_json_uint(out, "index", i);
        gs_merges_show(merges, &dot);
        gs_entry_id_write(out, "id", &dot);
        gs_json_value(out, "value", value);
        gs_json_end_object(out);
    }
}

static void write_entries(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    gs_list_write_entries(NULL, store, from, count, out);
}

/* The key is the dot of the element before the gap, and the place, which only release 0.8 uses. If a purge
 * may be near, the element's two neighbors follow. */
static void mark(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    const uint32_t length = gs_list_length(store->list);
    gs_dot dot;
    (void)gs_list_at(store->list, place - 1, &dot);
    gs_dot_write_key(&dot, out);
    gs_write_uint(out, place);
    if (length + gs_list_count_spans(store->list) >= GS_LIST_PURGE_SPANS / 2) {
        (void)gs_list_at(store->list, place > 1 ? place - 2 : 0, &dot);
        gs_dot_write_key(&dot, out);
        (void)gs_list_at(store->list, place < length ? place : place - 1, &dot);
        gs_dot_write_key(&dot, out);
    }
}

/* The gap before an element, which may be deleted; false if it has no position. */
static bool find_gap_before(const struct gs_list *list, const gs_dot *dot, uint32_t *ret_place) {
    return gs_list_find(list, dot, ret_place) || gs_list_count_through(list, dot, ret_place);
}

static bool find_gap(const struct gs_list *list, struct gs_slice key, bool is_back, uint32_t *ret_place) {
    struct gs_reader reader;
    gs_reader_init(&reader, key.bytes, key.length);
    const gs_dot last = gs_dot_read_key(&reader);
    (void)gs_read_u32(&reader, UINT32_MAX);
    const bool has_neighbors = reader.error == 0 && reader.at != reader.end;
    const gs_dot before = has_neighbors ? gs_dot_read_key(&reader) : last;
    const gs_dot after = has_neighbors ? gs_dot_read_key(&reader) : last;
    if (gs_reader_finish(&reader) != 0) {
        return false;
    }
    const bool is_found = (is_back ? find_gap_before : gs_list_count_through)(list, &last, ret_place) ||
                          gs_list_count_through(list, &before, ret_place) || find_gap_before(list, &after, ret_place);
    *ret_place = is_found ? *ret_place : GS_PLACE_GONE;
    return is_found;
}

static bool seek(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    return find_gap(store->list, key, false, ret_place);
}

static bool seek_back(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    return find_gap(store->list, key, true, ret_place);
}

static const struct gs_type_entries places = {
    .count = count_entries, .write = write_entries, .mark = mark, .seek = seek, .seek_back = seek_back};

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    struct gs_list_cursor cursor = {.list = store->list};
    gs_dot dot;
    struct gs_slice value;
    gs_write_array(out, gs_list_length(store->list));
    while (gs_list_next(&cursor, &dot, &value)) {
        gs_buffer_append(out, value.bytes, value.length);
    }
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    struct gs_list_cursor cursor = {.list = store->list};
    gs_dot dot;
    struct gs_slice value;
    gs_buffer_byte(out, '[');
    for (bool first = true; gs_list_next(&cursor, &dot, &value); first = false) {
        gs_buffer_text(out, first ? "" : ",");
        gs_json_write(value, out);
    }
    gs_buffer_byte(out, ']');
}

static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    gs_list_encode(store->list, encoding);
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    struct gs_list *list = obtain(store, decoding->memory);
    if (!list) {
        gs_reader_fail(decoding->reader, GS_ENOMEM);
        return;
    }
    gs_list_decode(list, decoding);
}

static int visit_origins(const union gs_store *store, enum gs_encode_form form, gs_origin_visit_fn visit,
                         void *context) {
    return form == GS_ENCODE_FULL ? gs_list_visit_origins(store->list, visit, context) : 0;
}

/* The values of an array, without its head. */
static struct gs_slice read_values(struct gs_slice array, uint32_t *ret_count) {
    struct gs_reader reader;
    gs_reader_init(&reader, array.bytes, array.length);
    *ret_count = gs_read_array(&reader, UINT32_MAX);
    return gs_slice_make(reader.at, (size_t)(reader.end - reader.at));
}

/* True if `b` continues a run of dots that goes on by event, or by index, after `a`. */
static bool goes_on(const gs_dot *a, const gs_dot *b, bool by_event) {
    bool next = by_event ? a->at.seq + 1 == b->at.seq && a->at.index == b->at.index
                         : a->at.seq == b->at.seq && a->at.index + 1 == b->at.index;
    return next && gs_origin_equal(&a->origin, &b->origin);
}

/* Deletes what has these dots, which are sorted, run by run. `own`: see gs_list_delete. */
static int delete_dots(struct gs_list *list, struct gs_memory *memory, const gs_dot *dots, uint32_t count, bool own) {
    int error = 0;
    for (uint32_t at = 0; list && at < count && error == 0;) {
        uint32_t end = at + 1;
        bool by_event = end < count && goes_on(&dots[at], &dots[end], true);
        while (end < count && goes_on(&dots[end - 1], &dots[end], by_event)) {
            end++;
        }
        error = gs_list_delete(list, memory, &dots[at], end - at, by_event, own);
        at = end;
    }
    return error;
}

static int purge(union gs_store *store, const struct gs_applying *applying) {
    if (gs_list_is_empty(store->list)) {
        return 0;
    }
    struct gs_list *purged = gs_list_purged(store->list, applying->memory, applying->change, applying->seen);
    if (!purged) {
        return GS_ENOMEM;
    }
    gs_list_free(store->list, applying->memory);
    store->list = purged;
    return 0;
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    if (gs_change_is_purge(change)) {
        return purge(store, applying);
    }
    if (change->kind == GS_OP_INSERT) {
        struct gs_list *list = obtain(store, applying->memory);
        struct gs_list_run run = {.first = applying->dot};
        if (change->anchor) {
            run.anchor = *change->anchor;
        }
        run.values = read_values(change->value, &run.count);
        if (list && applying->seen) { /* a scratch copy is not worth it */
            gs_list_pack(list, applying->memory, applying->seen, GS_LIST_IF_GROWN);
        }
        int error = list ? gs_list_insert(list, applying->memory, &run, applying->seen) : GS_ENOMEM;
        return error == 0 && change->anchor ? gs_list_restore(list, applying->memory, &run.anchor.dot, applying->seen)
                                            : error;
    }
    bool own = false;
    for (uint32_t i = 0; i < change->dot_count && !own; i++) {
        own = gs_origin_equal(&change->dots[i].origin, &applying->dot.origin) &&
              change->dots[i].at.seq == applying->dot.at.seq;
    }
    return delete_dots(store->list, applying->memory, change->dots, change->dot_count, own);
}

static bool is_sorted(const gs_dot *dots, uint32_t count) {
    bool sorted = true;
    for (uint32_t i = 1; i < count && sorted; i++) {
        sorted = gs_dot_compare(&dots[i - 1], &dots[i]) < 0;
    }
    return sorted;
}

static void sort_dots(gs_dot *dots, uint32_t count) {
    if (!is_sorted(dots, count)) { /* what was typed from left to right is */
        qsort(dots, count, sizeof(*dots), gs_dot_order);
    }
}

static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    uint32_t count = gs_collecting_take(collecting, gs_list_alive(store->list), GS_COLLECTED_DOT);
    gs_dot *dots = gs_arena_alloc(collecting->arena, ((size_t)count + 1) * sizeof(*dots));
    if (!dots) {
        return GS_ENOMEM;
    }
    struct gs_list_cursor shown = {.list = store->list};
    struct gs_list_cursor hidden = {.list = store->list, .hidden = true};
    uint32_t taken = gs_list_take_dots(&shown, dots, count);
    gs_list_take_dots(&hidden, dots + taken, count - taken);
    sort_dots(dots, count);
    ret_cleared->dots = dots;
    ret_cleared->dot_count = count;
    return 0;
}

/* Which event this belongs to is not known here: it is taken for one that brought elements itself. */
static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    return delete_dots(store->list, memory, cleared->dots, cleared->dot_count, true);
}

/* 1 or GS_ENOMEM. */
static int find_anchor(const struct gs_list *list, uint32_t index, struct gs_arena *arena,
                       const struct gs_list_anchor **ret_anchor) {
    struct gs_list_anchor anchor = gs_list_anchor_at(list, index);
    *ret_anchor = anchor.side != GS_LIST_START ? gs_arena_copy(arena, &anchor, sizeof(anchor)) : NULL;
    return anchor.side != GS_LIST_START && !*ret_anchor ? GS_ENOMEM : 1;
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    (void)writer;
    const struct gs_list *list = store ? store->list : NULL;
    uint64_t length = gs_list_length(list);
    if (op->kind == GS_OP_INSERT) {
        return op->position > length              ? GS_ERANGE
               : !gs_value_is_readable(op->value) ? GS_EDEPTH
                                                  : find_anchor(list, (uint32_t)op->position, arena, &change->anchor);
    }
    if (op->ids) {
        uint32_t index = 0;
        change->dots = op->ids;
        change->dot_count = 1;
        return length > 0 && gs_list_find(list, op->ids, &index) ? 1 : GS_EGUARD;
    }
    if (op->position > length || op->count > length - op->position || op->count == 0) {
        return GS_ERANGE;
    }
    gs_dot *dots = gs_arena_alloc(arena, op->count * sizeof(*dots));
    if (!dots) {
        return GS_ENOMEM;
    }
    struct gs_list_cursor cursor = gs_list_cursor_at(list, (uint32_t)op->position);
    change->dot_count = gs_list_take_dots(&cursor, dots, (uint32_t)op->count);
    sort_dots(dots, change->dot_count);
    change->dots = dots;
    return 1;
}

static bool is_current(const union gs_store *now, const union gs_store *seen, const struct gs_change *change) {
    bool has_all = gs_list_length(now->list) > 0;
    (void)seen;
    for (uint32_t i = 0, index = 0; i < change->dot_count && has_all; i++) {
        has_all = gs_list_find(now->list, &change->dots[i], &index);
    }
    return has_all;
}

static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    return gs_list_diff(store->list, path, value, list);
}

static uint32_t count(const union gs_store *store) {
    return gs_list_length(store->list);
}

const struct gs_type_ops gs_type_list = {
    .name = "list",
    .traits = GS_TRAIT_ELEMENTS | GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE,
    .takes = "an array",
    .count = count,
    .clears = GS_CLEARS_DOTS,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .retain = retain,
    .compact = compact,
    .is_settled = is_settled,
    .entries = &places,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .visit_origins = visit_origins,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .is_current = is_current,
    .diff = diff,
};

/* An integer from `least` on; `*ret_number` keeps what it is where the member is absent. */
static int read_natural(const struct gs_asked *asked, const char *name, int64_t least, uint64_t *ret_number) {
    int64_t number = 0;
    struct gs_slice value = gs_asked_member(asked, name);
    if (value.length == 0) {
        return 0;
    }
    char place[32];
    snprintf(place, sizeof(place), "/%s", name);
    if (!gs_whole_read(value, &number)) {
        return gs_asked_refuse(asked, GS_ETYPE, place, "must be an integer");
    }
    if (number < least) {
        return gs_asked_refuse(asked, GS_ERANGE, place, least > 0 ? "must be at least 1" : "must not be negative");
    }
    *ret_number = (uint64_t)number;
    return 0;
}

int gs_asked_values(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice one = gs_asked_member(asked, "value");
    struct gs_slice many = gs_asked_member(asked, "values");
    if ((one.length > 0) == (many.length > 0)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/value", "the op requires exactly one of \"value\" and \"values\"");
    }
    if (many.length > 0 && !gs_is_filled_array(many)) {
        return gs_asked_refuse(asked, GS_ETYPE, "/values", "\"values\" must be a non-empty array");
    }
    op->value = many;
    if (one.length > 0 && gs_value_wrap(one, gs_asked_arena(asked), &op->value) != 0) {
        return gs_asked_refuse(asked, GS_ENOMEM, "", gs_error_message(GS_ENOMEM));
    }
    return 0;
}

static int read_insert(const struct gs_asked *asked, struct gs_op *op) {
    int error = gs_asked_values(asked, op);
    return error != 0 ? error : read_natural(asked, "index", 0, &op->position);
}

static int read_delete(const struct gs_asked *asked, struct gs_op *op) {
    const bool has_index = gs_asked_member(asked, "index").length > 0;
    if (gs_asked_member(asked, "id").length > 0) {
        return has_index || gs_asked_member(asked, "count").length > 0
                   ? gs_asked_refuse(asked, GS_EINVAL, "/id", "\"id\" cannot be combined with \"index\" or \"count\"")
                   : gs_asked_id(asked, op);
    }
    if (!has_index) {
        return gs_asked_refuse(asked, GS_EINVAL, "/index", "the op requires \"index\" or \"id\"");
    }
    op->count = 1;
    int error = read_natural(asked, "index", 0, &op->position);
    return error != 0 ? error : read_natural(asked, "count", 1, &op->count);
}

static void write_insert(const struct gs_op *op, struct gs_buffer *out) {
    gs_json_uint(out, "index", op->position);
    gs_json_value(out, "values", op->value);
}

static void write_inserted(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_value(out, "values", change->value);
    if (change->anchor) {
        gs_entry_id_write(out, change->anchor->side == GS_LIST_AFTER ? "after" : "before", &change->anchor->dot);
    }
}

static void write_delete(const struct gs_op *op, struct gs_buffer *out) {
    if (op->ids) {
        gs_entry_id_write(out, "id", op->ids);
        return;
    }
    gs_json_uint(out, "index", op->position);
    gs_json_uint(out, "count", op->count);
}

/* Where it was is not known any more. */
static void write_deleted(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_uint(out, "count", change->dot_count);
    gs_entry_ids_write(out, change->dots, change->dot_count);
}

static const struct gs_op_form insert_form = {.needs = {"index"}, .may = {"value", "values"}, .read = read_insert};
static const struct gs_op_form delete_form = {.may = {"index", "count", "id"}, .read = read_delete};

const struct gs_kind_info gs_kind_insert = {
    .op = "insert",
    .type = GS_TYPE_LIST,
    .parts = GS_PART_VALUE | GS_PART_ANCHOR,
    .traits = GS_KIND_MARKS | GS_KIND_RUN | GS_KIND_NOT_IDEMPOTENT,
    .member = "values",
    .fits = gs_is_filled_array,
    .form = &insert_form,
    .write_op = write_insert,
    .write_change = write_inserted,
};

const struct gs_kind_info gs_kind_purge_positions = {
    .op = "purge",
    .type = GS_TYPE_LIST,
    .parts = GS_PART_DOTS | GS_PART_IDS,
    .traits = GS_KIND_TAKES | GS_KIND_OWN,
    .is_valid = gs_list_purge_is_valid,
};

const struct gs_kind_info gs_kind_delete = {
    .op = "delete",
    .type = GS_TYPE_LIST,
    .parts = GS_PART_DOTS,
    .traits = GS_KIND_TAKES | GS_KIND_NOT_IDEMPOTENT,
    .form = &delete_form,
    .write_op = write_delete,
    .write_change = write_deleted,
};
