/* The operations that give a log the entries of a document, or those of an earlier state. */
#include "crdt/types/log_align.h"
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>

/* Collects deletions of visible entries, which are named from the oldest to the newest. */
struct deleting {
    struct gs_op_list *list;
    const struct gs_path *path;
    uint32_t first;   /* the number of the first of these ops in the list */
    uint32_t staying; /* entries so far that are not deleted */
    bool is_rewrite;
};

static int delete_next(struct deleting *deleting) {
    struct gs_op_list *list = deleting->list;
    if (list->count > deleting->first && list->ops[list->count - 1].kind == GS_OP_DELETE &&
        list->ops[list->count - 1].position == deleting->staying) {
        list->ops[list->count - 1].count++;
        return 0;
    }
    const struct gs_op op = {.kind = GS_OP_DELETE,
                             .path = *deleting->path,
                             .position = deleting->staying,
                             .count = 1,
                             .is_rewrite = deleting->is_rewrite};
    return gs_op_list_append(list, &op);
}

/* Adds `op`, whose value is the array in `values`, and closes that buffer. */
static int push_append(struct gs_op_list *list, struct gs_op op, struct gs_buffer *values) {
    op.value.length = values->length;
    op.value.bytes = values->failed ? NULL : gs_arena_copy(list->arena, values->bytes, values->length);
    gs_buffer_close(values);
    return op.value.bytes ? gs_op_list_append(list, &op) : GS_ENOMEM;
}

static struct gs_log_cursor first_visible(const union gs_store *store) {
    const struct gs_log_store *log = store ? store->own : NULL;
    return gs_log_cursor_at(log, gs_log_store_hidden(log));
}

/* A cursor with its current entry, which is NULL at the end. */
struct reading {
    struct gs_log_cursor cursor;
    const struct gs_log_entry *entry;
    struct gs_slice value;
};

static void advance(struct reading *reading) {
    reading->entry = gs_log_cursor_next(&reading->cursor);
    reading->value = reading->entry ? gs_log_store_value(reading->cursor.log, reading->entry) : (struct gs_slice){0};
}

/* Keeps the entry, and gives it a copy of `value` unless that is empty. */
static int keep_next(struct deleting *deleting, const struct gs_log_entry *entry, struct gs_slice value) {
    struct gs_arena *arena = deleting->list->arena;
    deleting->staying++;
    if (value.length == 0) {
        return 0;
    }
    const struct gs_op op = {.kind = GS_OP_UPDATE,
                             .path = *deleting->path,
                             .value = {gs_arena_copy(arena, value.bytes, value.length), value.length},
                             .ids = gs_arena_copy(arena, &entry->place.dot, sizeof(gs_dot))};
    return op.value.bytes && op.ids ? gs_op_list_append(deleting->list, &op) : GS_ENOMEM;
}

/* Aligns the entries from `now` on with the values that `reader` has left. The counts are set already. */
static int align_rest(struct reading now, struct gs_reader *reader, struct gs_arena *arena,
                      struct gs_alignment *alignment) {
    struct gs_slice *old = gs_arena_alloc(arena, ((size_t)alignment->old_count + 1) * sizeof(*old));
    struct gs_slice *new = gs_arena_alloc(arena, ((size_t)alignment->new_count + 1) * sizeof(*new));
    if (!old || !new) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; now.entry; advance(&now)) {
        old[i++] = now.value;
    }
    for (uint32_t i = 0; i < alignment->new_count; i++) {
        new[i] = gs_skip_value(reader);
    }
    alignment->old = old;
    alignment->new = new;
    return gs_log_align(alignment, arena);
}

static int push_aligned(struct deleting *deleting, struct reading now, const struct gs_alignment *alignment) {
    const bool appends = alignment->paired < alignment->new_count;
    int error = 0;
    if (now.entry && appends && deleting->staying + alignment->paired == 0) { /* the field must not vanish meanwhile */
        const struct gs_op create = {.kind = GS_OP_CREATE, .path = *deleting->path, .type = GS_TYPE_LOG};
        error = gs_op_list_append(deleting->list, &create);
    }
    /* If as many values replace the last entries, they may be edits that bear no resemblance. */
    const uint32_t tail = alignment->paired > 0 ? alignment->partners[alignment->paired - 1] + 1 : 0;
    const bool replaces_tail = alignment->old_count - tail == alignment->new_count - alignment->paired;
    /* A new value beside moved ones may be an edit of any omitted entry. */
    const bool moves = alignment->moved.count > 0;
    for (uint32_t i = 0, j = 0; now.entry && error == 0; i++, advance(&now)) {
        if (j < alignment->paired && alignment->partners[j] == i) {
            const struct gs_slice wanted = alignment->new[j++];
            error = keep_next(deleting, now.entry, gs_value_same(now.value, wanted) ? (struct gs_slice){0} : wanted);
        } else {
            deleting->is_rewrite = (moves && alignment->has_new) || (replaces_tail && i >= tail);
            error = delete_next(deleting);
            const bool ends_run = i + 1 == (j < alignment->paired ? alignment->partners[j] : alignment->old_count);
            if (error == 0 && moves && ends_run && !deleting->is_rewrite) {
                struct gs_op *run = &deleting->list->ops[deleting->list->count - 1];
                error = gs_value_index_mark_moved(&alignment->moved, alignment->old + i + 1 - run->count,
                                                  deleting->list->arena, run);
            }
        }
    }
    if (error != 0 || !appends) {
        return error;
    }
    struct gs_buffer rest = {.memory = deleting->list->arena->memory};
    gs_write_array(&rest, alignment->new_count - alignment->paired);
    for (uint32_t j = alignment->paired; j < alignment->new_count; j++) {
        gs_buffer_append(&rest, alignment->new[j].bytes, alignment->new[j].length);
    }
    return push_append(deleting->list, (struct gs_op){.kind = GS_OP_APPEND, .path = *deleting->path}, &rest);
}

int gs_log_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    if (!gs_is_array(value)) {
        return GS_ETYPE;
    }
    struct gs_reader reader = gs_value_open(value);
    const uint32_t count = gs_read_array(&reader, UINT32_MAX);
    struct deleting deleting = {.list = list, .path = path, .first = list->count};
    struct reading now = {.cursor = first_visible(store)};
    for (advance(&now); now.entry && deleting.staying < count; advance(&now), deleting.staying++) {
        struct gs_reader ahead = reader;
        if (!gs_value_same(now.value, gs_skip_value(&ahead))) {
            break;
        }
        reader = ahead;
    }
    if (!now.entry && deleting.staying == count) {
        return 0;
    }
    struct gs_arena scratch = {.memory = list->arena->memory};
    struct gs_alignment alignment = {.old_count = gs_type_log.count(store) - deleting.staying,
                                     .new_count = count - deleting.staying};
    int error = align_rest(now, &reader, &scratch, &alignment);
    error = error != 0 ? error : push_aligned(&deleting, now, &alignment);
    gs_arena_close(&scratch);
    return error;
}

static bool is_at(const struct reading *reading, gs_hlc clock) {
    return reading->entry && reading->entry->place.clock == clock;
}

/* The order of two readings, where the end comes last. */
static int compare(const struct reading *a, const struct reading *b) {
    return !a->entry ? 1 : !b->entry ? -1 : gs_log_place_compare(&a->entry->place, &b->entry->place);
}

/* Passes over the entries with this clock if both logs have the same values there. Ids are not compared, because
 * version 0.3 restores entries under new ones. */
static void skip_equal(struct reading *now, struct reading *past, gs_hlc clock, struct deleting *deleting) {
    struct reading a = *now;
    struct reading b = *past;
    uint32_t count = 0;
    for (; is_at(&a, clock) && is_at(&b, clock) && a.entry->keep == b.entry->keep &&
           gs_slice_compare(a.value, b.value) == 0;
         count++) {
        advance(&a);
        advance(&b);
    }
    if (!is_at(&a, clock) && !is_at(&b, clock)) {
        *now = a;
        *past = b;
        deleting->staying += count;
    }
}

/* Restores the next entries before `now` that have one clock and one limit. Updates can have enlarged them, so a run
 * also ends before it could exceed the limit on the nodes of a value. */
static int restore_run(struct reading *past, const struct reading *now, const struct gs_path *path,
                       struct gs_op_list *list) {
    struct gs_op op = {
        .kind = GS_OP_RESTORE, .path = *path, .keep = past->entry->keep, .placed = past->entry->place.clock};
    struct reading ahead = *past;
    size_t bytes = 0;
    do {
        bytes += ahead.value.length;
        op.count++;
        advance(&ahead);
    } while (is_at(&ahead, op.placed) && ahead.entry->keep == op.keep && compare(&ahead, now) < 0 &&
             bytes + ahead.value.length < GS_VALUE_NODES_MAX);
    gs_dot *ids = gs_arena_alloc(list->arena, op.count * sizeof(*ids));
    if (!ids) {
        return GS_ENOMEM;
    }
    struct gs_buffer values = {.memory = list->arena->memory};
    gs_write_array(&values, (uint32_t)op.count);
    for (uint32_t i = 0; i < op.count && past->entry; i++, advance(past)) {
        ids[i] = past->entry->place.dot;
        gs_buffer_append(&values, past->value.bytes, past->value.length);
    }
    op.ids = ids;
    return push_append(list, op, &values);
}

/* Restored entries return to the positions of their clocks and ids. They come last, because deletions name positions.
 */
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
        const gs_hlc clock = (compare(&now, &past) < 0 ? now.entry : past.entry)->place.clock;
        skip_equal(&now, &past, clock, &deleting);
        while (error == 0 && (is_at(&now, clock) || is_at(&past, clock))) {
            const int order = compare(&now, &past);
            if (order > 0) {
                error = restore_run(&past, &now, path, &restoring);
            } else if (order < 0) {
                error = delete_next(&deleting);
                advance(&now);
            } else {
                const bool is_same = gs_slice_compare(now.value, past.value) == 0;
                error = keep_next(&deleting, now.entry, is_same ? (struct gs_slice){0} : past.value);
                advance(&now);
                advance(&past);
            }
        }
    }
    for (uint32_t i = 0; i < restoring.count && error == 0; i++) {
        error = gs_op_list_append(list, &restoring.ops[i]);
    }
    return error;
}
