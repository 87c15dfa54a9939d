#include "node/history/removal.h"

#include "node/base/assertion.h"
#include "node/history/locate.h"
#include "node/store/log/rewrite.h"
#include "node/store/log/row.h"

#include <stdlib.h>

enum {
    EMPTY_RECORDS_MAX = 64,
    READS_MAX = 1024, /* of one step, so that its read transaction is short */
    READ_BYTES_MAX = 4 * 1024 * 1024,
    REWRITES_MAX = 32, /* of one step, because commits wait while the store writes them */
    SEGMENTS_MAX = 2,  /* that those records are in */
    REWRITE_BYTES_MAX = 128 * 1024
};

struct step {
    struct gs_removal_walk *walk;
    struct gs_history_reader *reader;
    struct gs_removal_list list;
    struct gs_base base;
    struct gs_buffer record, stripped;
    struct gs_buffer *rewrites;
    uint32_t reads, rewrite_count, segment_count;
    uint64_t segment; /* the last position in the segment of the last rewrite */
    size_t read_bytes;
};

const struct gs_removal *gs_removal_list_find(void *list, const struct gs_event_change *change) {
    const struct gs_removal_list *all = list;
    for (uint32_t i = 0; i < all->count; i++) {
        if (gs_slice_compare(all->removals[i].id, change->aggregate_id) == 0 &&
            gs_slice_compare(all->removals[i].type, change->aggregate_type) == 0) {
            return &all->removals[i];
        }
    }
    return NULL;
}

/* `next` is the position of the next record, or UINT64_MAX if it is unknown. */
static bool is_full(const struct step *step, uint64_t next) {
    return step->reads >= READS_MAX || step->read_bytes >= READ_BYTES_MAX || step->rewrite_count >= REWRITES_MAX ||
           (step->segment_count >= SEGMENTS_MAX && next > step->segment) || step->rewrites->length >= REWRITE_BYTES_MAX;
}

/* Notes the unsealed changes of erased aggregates in `step->record`. Returns an error of gs_batch_decode. */
static int find_unsealed(struct step *step, bool *ret_found) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_arena arena = {};
    struct gs_event *events = NULL;
    int error = gs_log_decode(gs_slice_make(step->record.bytes, step->record.length), &arena, &record, &head, &events);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        for (const struct gs_event_change *it = events[i].changes; it != events[i].changes + events[i].change_count;
             it++) {
            const struct gs_removal *erased = gs_change_is_unsealed(it) ? gs_removal_list_find(&step->list, it) : NULL;
            if (erased != NULL) {
                step->walk->unsealed |= 1U << (erased - step->list.removals);
                *ret_found = true;
            }
        }
    }
    gs_arena_close(&arena);
    return error;
}

/* Adds the replacement of `step->record`, if it or its derived rows need one. */
static int strip(struct step *step, uint64_t position) {
    const struct gs_strip what = {.find = gs_removal_list_find, .context = &step->list};
    bool changed = false;
    bool has_unsealed = false;
    step->reads++;
    step->read_bytes += step->record.length;
    step->stripped.length = 0;
    int error =
        gs_record_strip(gs_slice_make(step->record.bytes, step->record.length), &what, &step->stripped, &changed);
    error = error != 0 ? error : find_unsealed(step, &has_unsealed);
    if (error != 0) {
        return GS_ECORRUPT;
    }
    if (changed || has_unsealed) {
        const struct gs_buffer *record = changed ? &step->stripped : &step->record;
        gs_store_rewrite_add(step->rewrites, position, gs_slice_make(record->bytes, record->length));
        step->rewrite_count++;
    }
    if (changed) {
        const struct gs_history_methods *methods = step->reader->methods;
        const uint64_t segment = methods->last_segment != NULL ? methods->last_segment(step->reader) : 0;
        step->segment_count += segment != step->segment;
        step->segment = segment;
    }
    return 0;
}

/* Looks for the index entry of a record's first change, given its version list. GS_ENOTFOUND if there is none. */
static int find_first_entry(struct step *step, uint64_t position, struct gs_slice list) {
    struct gs_located found = {.bytes = &step->record};
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_history_entry entry = {0};
    uint64_t version = 0;
    int error = gs_version_number_read(&list, &version);
    error = error != 0 ? error : gs_locate_record(step->reader, position, &found);
    error = error != 0 ? error : gs_batch_decode(&found.head, &arena, &events);
    uint32_t i = 0;
    while (error == 0 && i < found.head.count && events[i].change_count == 0) {
        i++;
    }
    if (error == 0 && i < found.head.count) {
        error = gs_locate_version(step->reader, events[i].changes[0].aggregate_type, events[i].changes[0].aggregate_id,
                                  (struct gs_history_range){.first = version, .last = version}, &entry);
    }
    gs_arena_close(&arena);
    return error == 0 && entry.position != position ? GS_ENOTFOUND : error;
}

/* Whether the index certainly lists the first change after the position `after`. This takes a few lookups, whereas
 * `entries_from` may read a month. */
static bool lists_next_change(struct step *step, uint64_t after) {
    struct gs_buffer list = {0};
    uint64_t position = after;
    int error = 0;
    while (error == 0 && list.length == 0 && position < after + EMPTY_RECORDS_MAX) {
        error = step->reader->methods->versions(step->reader, ++position, &list);
    }
    const bool is_listed = error == 0 && find_first_entry(step, position, gs_slice_make(list.bytes, list.length)) == 0;
    gs_buffer_close(&list);
    return is_listed;
}

/* The position from which the index lists all records, unless an operator has dropped a month after an older one. */
static int find_index_start(struct step *step, uint64_t *ret_position) {
    const struct gs_history_methods *methods = step->reader->methods;
    struct gs_located first = {0};
    uint64_t from = 0;
    int error = 0;
    if (methods->entries_from != NULL && !lists_next_change(step, step->base.position)) {
        error = gs_locate_record(step->reader, step->base.position + 1, &first);
        error = error != 0 ? error : methods->entries_from(step->reader, first.head.clock_last, &from);
    }
    *ret_position = from > step->base.position ? from : step->base.position + 1;
    return error == GS_ENOTFOUND ? 0 : error; /* the log ends at its base */
}

/* The calendar month in which a record begins, or -1 if the record cannot be read. */
static int month_of(struct step *step, uint64_t position) {
    struct gs_located found = {0};
    char text[25]; /* such as "2026-01-31T12:00:00.123Z" */
    const int error = gs_locate_record(step->reader, position, &found);
    gs_hlc_format(found.head.clock_first, text);
    return error == 0 ? (int)(strtol(text, NULL, 10) * 12 + strtol(text + 5, NULL, 10) - 1) : -1;
}

/* Whether the index has the first record of every month that begins between `first` and `last`. A dropped month lacks
 * it, even if a later event has created the month again. The search ends at `indexed`, because `last` may be a late
 * record of an earlier month. Such records can also make it skip a month, which therefore counts as missing. */
static bool lists_months(struct step *step, uint64_t first, uint64_t last, uint64_t indexed) {
    for (int month = month_of(step, first); month >= 0; month++) {
        uint64_t next = indexed + 1;
        int next_month = 0;
        while (first + 1 < next && first < last) {
            const uint64_t middle = first + (next - first) / 2;
            const int found = month_of(step, middle);
            if (found < 0) {
                return false;
            }
            *(found > month ? &next : &first) = middle;
            next_month = found > month ? found : next_month;
        }
        if (next > last || next > indexed) {
            return true;
        }
        if (next_month != month + 1 || !lists_next_change(step, first)) {
            return false;
        }
        first = next;
    }
    return false;
}

/* The index lacks the versions after `cursor->version`, whose records are not after the one at `position`. */
static int note_gap(struct step *step, const struct gs_removal_cursor *cursor, uint64_t position) {
    uint64_t until = position + 1;
    uint64_t start = UINT64_MAX;
    int error = cursor->version == 0 ? find_index_start(step, &start) : 0;
    if (error == 0 && start < until && step->reader->methods->entries_from != NULL) {
        uint64_t last = 0, indexed = 0;
        error = step->reader->methods->extent(step->reader, &last, &indexed);
        start = error == 0 && lists_months(step, start, position, indexed) ? start : until;
    }
    until = start < until ? start : until;
    step->walk->scan_until = until > step->walk->scan_until ? until : step->walk->scan_until;
    return error;
}

/* The same for versions that are known to exist. If retention has removed no event of the type, it explains no gap. */
static int note_missing(struct step *step, const struct gs_removal_cursor *cursor, const struct gs_erased_state *state,
                        uint64_t position) {
    if (gs_base_floor(&step->base, state->type) > 0) {
        return note_gap(step, cursor, position);
    }
    step->walk->scan_until = position >= step->walk->scan_until ? position + 1 : step->walk->scan_until;
    return 0;
}

/* Sets the last version to read. If the index was rebuilt without a foreign aggregate's states, its versions begin at 1
 * again, and do not reveal the records before the index. */
static int bound_foreign(struct step *step, const struct gs_removal_cursor *cursor, const struct gs_erased_state *state,
                         uint64_t *ret_last) {
    int error = cursor->version == 0 && step->base.position > 0 ? note_gap(step, cursor, GS_SEQ_MAX) : 0;
    return error != 0 ? error : step->reader->methods->version(step->reader, state->type, state->id, ret_last);
}

/* Gives the cursor its next positions, or ends it. */
static int read_entries(struct step *step, struct gs_removal_cursor *cursor, const struct gs_erased_state *state) {
    struct gs_history_reader *reader = step->reader;
    struct gs_history_entry entries[GS_REMOVAL_ENTRIES_AT_ONCE];
    struct gs_history_range range = {.first = cursor->version + 1, .last = state->version};
    int error = state->is_foreign ? bound_foreign(step, cursor, state, &range.last) : 0;
    cursor->next = cursor->count = 0;
    if (error == 0 && range.first <= range.last) {
        error = reader->methods->entries(reader, state->type, state->id, &range, entries, GS_REMOVAL_ENTRIES_AT_ONCE,
                                         &cursor->count);
    }
    if (error == 0 && cursor->count == 0) {
        error = cursor->version < range.last ? note_missing(step, cursor, state, GS_SEQ_MAX) : 0;
        cursor->is_done = true;
    }
    for (uint32_t i = 0; error == 0 && i < cursor->count; i++) {
        error = entries[i].version > cursor->version + 1 ? note_missing(step, cursor, state, entries[i].position) : 0;
        cursor->version = entries[i].version;
        cursor->positions[i] = entries[i].position;
    }
    step->reads++;
    return error;
}

/* Advances all cursors past the position `done`, and finds the least that remains. UINT64_MAX if there is none. */
static int find_next(struct step *step, const struct gs_erased_state *states, uint64_t done, uint64_t *ret_position) {
    uint64_t least = UINT64_MAX;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < step->list.count; i++) {
        struct gs_removal_cursor *cursor = &step->walk->cursors[i];
        while (error == 0 && !cursor->is_done) {
            if (cursor->next == cursor->count) {
                error = read_entries(step, cursor, &states[i]);
            } else if (cursor->positions[cursor->next] == done) {
                cursor->next++;
            } else {
                least = cursor->positions[cursor->next] < least ? cursor->positions[cursor->next] : least;
                break;
            }
        }
    }
    *ret_position = least;
    return error;
}

/* `position` is the first one that find_next has found. */
static int read_indexed(struct step *step, const struct gs_erased_state *states, uint64_t position) {
    int error = 0;
    while (error == 0 && position != UINT64_MAX && !is_full(step, position)) {
        step->record.length = 0;
        error = step->reader->methods->record(step->reader, position, &step->record);
        error = error == 0 ? strip(step, position) : error == GS_ENOTFOUND ? 0 : error;
        error = error != 0 ? error : find_next(step, states, position, &position);
    }
    return error;
}

/* Enumerates the origins of the base, and then the others of the index. GS_ENOTFOUND after the last one. */
static int find_origin(struct step *step, gs_origin *ret_origin) {
    const struct gs_vector *heads = &step->base.heads;
    struct gs_removal_walk *walk = step->walk;
    if (walk->origin < heads->count) {
        *ret_origin = heads->heads[walk->origin].origin;
        return 0;
    }
    for (;; walk->origin++) {
        int error = step->reader->methods->origin(step->reader, walk->origin - heads->count + 1, ret_origin);
        if (error != 0 || gs_vector_find(heads, ret_origin) == NULL) {
            return error;
        }
    }
}

/* Reads the next record of an origin. Positions cannot be counted through, because most old records are removed. */
static int scan(struct step *step) {
    struct gs_removal_walk *walk = step->walk;
    struct gs_located found = {.bytes = &step->record};
    gs_origin origin;
    int error = walk->scan_until > 1 ? find_origin(step, &origin) : GS_ENOTFOUND;
    if (error != 0) {
        walk->is_done = error == GS_ENOTFOUND;
        return walk->is_done ? 0 : error;
    }
    error = gs_locate_event(step->reader, &origin, walk->seq + 1, &found);
    if (error == GS_ENOTFOUND || (error == 0 && found.position >= walk->scan_until)) {
        walk->origin++;
        walk->seq = 0;
        return 0;
    }
    walk->seq = error == 0 ? gs_batch_last_seq(&found.head) : walk->seq;
    return error != 0 ? error : strip(step, found.position);
}

int gs_removal_walk_step(struct gs_removal_walk *walk, struct gs_history_reader *reader,
                         const struct gs_erased_state *states, const struct gs_removal *removals, uint32_t count,
                         struct gs_buffer *rewrites) {
    static_assert(GS_REMOVAL_AGGREGATES_MAX <= 8 * sizeof walk->unsealed);
    GS_ASSERT(count <= GS_REMOVAL_AGGREGATES_MAX);
    struct step step = {
        .walk = walk, .reader = reader, .list = {.removals = removals, .count = count}, .rewrites = rewrites};
    int error = reader->methods->base(reader, &step.base);
    if (error == 0 && walk->origin_count != step.base.heads.count) {
        walk->origin_count = step.base.heads.count;
        walk->origin = 0;
        walk->seq = 0;
    }
    uint64_t position = 0;
    error = error != 0 ? error : find_next(&step, states, 0, &position);
    if (error == 0 && position != UINT64_MAX) {
        error = read_indexed(&step, states, position);
    } else {
        while (error == 0 && !walk->is_done && !is_full(&step, UINT64_MAX)) {
            error = scan(&step);
        }
    }
    gs_base_close(&step.base);
    gs_buffer_close(&step.record);
    gs_buffer_close(&step.stripped);
    return error;
}

struct gs_erased_state gs_removal_marker(const struct gs_erased_state *state, char id[GS_ERASURE_ID_SIZE]) {
    if (!state->is_foreign) {
        return *state;
    }
    return (struct gs_erased_state){.type = gs_slice_make(GS_ERASURE_TYPE, sizeof GS_ERASURE_TYPE - 1),
                                    .id = gs_erasure_id(state->type, state->id, id),
                                    .version = state->version};
}
