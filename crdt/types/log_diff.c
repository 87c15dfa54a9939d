/* The operations that give a log the entries of a document, or those of an earlier state. */
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>

/* Collects deletions of visible entries, which are named from the oldest to the newest. */
struct deleting {
    struct gs_op_list *list;
    const struct gs_path *path;
    uint32_t first;   /* the number of the first of these ops in the list */
    uint32_t staying; /* entries so far that are not deleted */
};

static int delete_next(struct deleting *deleting) {
    struct gs_op_list *list = deleting->list;
    if (list->count > deleting->first && list->ops[list->count - 1].position == deleting->staying) {
        list->ops[list->count - 1].count++;
        return 0;
    }
    const struct gs_op op = {.kind = GS_OP_DELETE, .path = *deleting->path, .position = deleting->staying, .count = 1};
    return gs_op_list_append(list, &op);
}

/* Adds `op`, whose value is the array in `values`, and closes that buffer. */
static int push_append(struct gs_op_list *list, struct gs_op op, struct gs_buffer *values) {
    op.kind = GS_OP_APPEND;
    op.value.length = values->length;
    op.value.bytes = values->failed ? NULL : gs_arena_copy(list->arena, values->bytes, values->length);
    gs_buffer_close(values);
    return op.value.bytes ? gs_op_list_append(list, &op) : GS_ENOMEM;
}

static struct gs_log_cursor first_visible(const union gs_store *store) {
    const struct gs_log_store *log = store ? store->own : NULL;
    return gs_log_cursor_at(log, gs_log_store_hidden(log));
}

/* Entries can only be added at the end, so the entries that stay are those that match the beginning of the array. */
int gs_log_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    if (!gs_is_array(value)) {
        return GS_ETYPE;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    struct gs_slice wanted = count > 0 ? gs_skip_value(&reader) : (struct gs_slice){0};
    struct deleting deleting = {.list = list, .path = path, .first = list->count};
    struct gs_log_cursor cursor = first_visible(store);
    int error = 0;
    for (const struct gs_log_entry *entry = NULL; error == 0 && (entry = gs_log_cursor_next(&cursor));) {
        if (deleting.staying == count || !gs_value_same(gs_log_entry_value(entry), wanted)) {
            error = delete_next(&deleting);
        } else if (++deleting.staying < count) {
            wanted = gs_skip_value(&reader);
        }
    }
    if (error != 0 || deleting.staying == count) {
        return error;
    }
    if (deleting.staying == 0 && list->count > deleting.first) { /* the field must not vanish before the append */
        const struct gs_op all = list->ops[deleting.first];
        list->ops[deleting.first] = (struct gs_op){.kind = GS_OP_CREATE, .path = *path, .type = GS_TYPE_LOG};
        error = gs_op_list_append(list, &all);
    }
    struct gs_buffer rest = {.memory = list->arena->memory};
    gs_write_array(&rest, count - deleting.staying);
    gs_buffer_append(&rest, wanted.bytes, (size_t)(reader.end - wanted.bytes));
    rest.failed = rest.failed ? rest.failed : error;
    return push_append(list, (struct gs_op){.path = *path}, &rest);
}

/* A cursor with its current entry, which is NULL at the end. */
struct reading {
    struct gs_log_cursor cursor;
    const struct gs_log_entry *entry;
};

static void advance(struct reading *reading) {
    reading->entry = gs_log_cursor_next(&reading->cursor);
}

static bool is_at(const struct reading *reading, gs_hlc clock) {
    return reading->entry && reading->entry->place.clock == clock;
}

/* Dots are not compared, because an entry that an earlier rollback restored has a new one. */
static bool is_same(const struct gs_log_entry *a, const struct gs_log_entry *b) {
    return a->place.clock == b->place.clock && a->keep == b->keep &&
           gs_slice_compare(gs_log_entry_value(a), gs_log_entry_value(b)) == 0;
}

/* True if `now` still has all entries of `past` with this clock, in their order. */
static bool has_all(struct reading now, struct reading past, gs_hlc clock) {
    for (; is_at(&now, clock) && is_at(&past, clock); advance(&now)) {
        if (is_same(now.entry, past.entry)) {
            advance(&past);
        }
    }
    return !is_at(&past, clock);
}

/* Restores the next entries that have one clock and one limit. */
static int restore_run(struct reading *past, const struct gs_path *path, struct gs_op_list *list) {
    const struct gs_op op = {.path = *path, .keep = past->entry->keep, .placed = past->entry->place.clock};
    struct gs_buffer values = {.memory = list->arena->memory};
    uint32_t count = 0;
    for (struct reading ahead = *past; is_at(&ahead, op.placed) && ahead.entry->keep == op.keep; advance(&ahead)) {
        count++;
    }
    gs_write_array(&values, count);
    for (; count > 0; count--, advance(past)) {
        gs_buffer_append(&values, past->entry->bytes, past->entry->length);
    }
    return push_append(list, op, &values);
}

/* Restored entries return to the positions of their clocks. Entries with equal clocks are ordered by their dots, so if
 * one of them is missing, all of them are replaced. The deletions come first, because they name positions. */
int gs_log_invert(const union gs_store *now_store, bool alive, const union gs_store *past_store,
                  const struct gs_path *path, struct gs_op_list *list) {
    struct reading now = {.cursor = first_visible(now_store)};
    struct reading past = {.cursor = first_visible(past_store)};
    struct deleting deleting = {.list = list, .path = path, .first = list->count};
    struct gs_op_list restoring = {.arena = list->arena};
    int error = 0;
    (void)alive;
    advance(&now);
    advance(&past);
    while (error == 0 && (now.entry || past.entry)) {
        bool is_next = now.entry && (!past.entry || now.entry->place.clock < past.entry->place.clock);
        gs_hlc clock = (is_next ? now.entry : past.entry)->place.clock;
        bool is_complete = has_all(now, past, clock);
        for (; error == 0 && is_at(&now, clock); advance(&now)) {
            if (is_complete && past.entry && is_same(now.entry, past.entry)) {
                deleting.staying++;
                advance(&past);
            } else {
                error = delete_next(&deleting);
            }
        }
        while (error == 0 && is_at(&past, clock)) {
            error = restore_run(&past, path, &restoring);
        }
    }
    for (uint32_t i = 0; i < restoring.count && error == 0; i++) {
        error = gs_op_list_append(list, &restoring.ops[i]);
    }
    return error;
}
