#include "node/history/index_check.h"

#include "node/history/event_cursor.h"
#include "node/history/locate.h"

enum {
    RECORDS_SEARCHED = 1024,
    DROPPED_RECORDS_MIN = 32 /* if the first month lacks fewer, they were lost, and not dropped */
};
static const uint64_t shortest_month_ms = UINT64_C(28) * 24 * 3600 * 1000;

int gs_index_note_damage(struct gs_history_reader *reader) {
    reader->index_is_damaged = true;
    return GS_ECORRUPT;
}

/* The index lacks an event after the position `floor`. That is damage, unless some month of the log since then is
 * missing too, because operators may drop whole months. */
static int check_months(struct gs_history_reader *reader, uint64_t floor) {
    struct gs_located first = {0};
    struct gs_located last = {0};
    uint64_t end = 0;
    uint64_t indexed = 0;
    if (reader->methods->entries_from == NULL) {
        return gs_index_note_damage(reader);
    }
    struct gs_buffer list = {0}; /* a record without changes has no entries */
    int error = GS_ENOTFOUND;
    for (uint64_t at = floor + 1; error == GS_ENOTFOUND && at <= floor + RECORDS_SEARCHED; at++) {
        error = reader->methods->versions(reader, at, &list);
        error = error != 0 ? error : list.length > 0 ? gs_locate_record(reader, at, &first) : GS_ENOTFOUND;
    }
    gs_buffer_close(&list);
    error = error != 0 ? error : reader->methods->extent(reader, &end, &indexed);
    error = error != 0 ? error : gs_locate_record(reader, indexed, &last);
    uint64_t latest = first.position + DROPPED_RECORDS_MIN;
    for (uint64_t ms = gs_hlc_ms(first.head.clock_first); error == 0; ms += shortest_month_ms) {
        const bool is_last = ms >= gs_hlc_ms(last.head.clock_last);
        uint64_t from = 0;
        error = reader->methods->entries_from(reader, is_last ? last.head.clock_last : gs_hlc_from_ms(ms), &from);
        if (error != 0 || from > latest || is_last) {
            return error != 0 || from > latest ? error : gs_index_note_damage(reader);
        }
        latest = UINT64_MAX - 1;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

static int read_floor(struct gs_history_reader *reader, struct gs_slice type, uint64_t *ret_floor, gs_hlc *ret_clock) {
    struct gs_base base = {0};
    const int error = reader->methods->base(reader, &base);
    *ret_floor = gs_base_floor(&base, type);
    *ret_clock = base.clock;
    gs_base_close(&base);
    return error;
}

int gs_index_check_gap(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t version) {
    struct gs_history_entry earlier;
    uint64_t current = 0;
    uint64_t floor = 0;
    gs_hlc removed_until = 0;
    int error = reader->methods->version(reader, type, id, &current);
    if (error != 0 || version > current) {
        return error;
    }
    error = read_floor(reader, type, &floor, &removed_until);
    if (error == 0 && floor > 0) { /* retention removes only the first events */
        error = gs_locate_version(reader, type, id, (struct gs_history_range){.first = 1, .last = version}, &earlier);
    }
    return error == 0 ? check_months(reader, floor) : error == GS_ENOTFOUND ? 0 : error;
}

/* A state has exactly the events up to its position. */
static int check_newest(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t current,
                        const struct gs_kept_state *kept) {
    const struct gs_history_range around = {.first = kept->version, .last = kept->version + 1};
    struct gs_history_entry entries[2];
    uint32_t count = 0;
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = reader->methods->extent(reader, &last, &indexed);
    error = error != 0 ? error : reader->methods->entries(reader, type, id, &around, entries, 2, &count);
    bool fits = current >= kept->version || kept->position > indexed;
    for (uint32_t i = 0; i < count; i++) {
        fits = fits && (entries[i].version == kept->version) == (entries[i].position <= kept->position);
    }
    return error != 0 || fits ? error : gs_index_note_damage(reader);
}

/* Retention leaves no state that lacks a removed event, and removes no event that is later than the base. */
static int check_removed(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t removed,
                         struct gs_kept_state *kept) {
    uint64_t floor = 0;
    gs_hlc removed_until = 0;
    int error = read_floor(reader, type, &floor, &removed_until);
    error = error != 0 || floor == 0 ? error : reader->methods->state(reader, type, id, removed, kept);
    if (error == 0 && (floor == 0 || kept->version < removed || kept->updated > removed_until)) {
        return check_months(reader, floor);
    }
    return error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
}

/* The oldest entry's event names its origin's preceding one, which must not be among the retained events. */
static int check_oldest(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                        const struct gs_history_entry *entry) {
    struct gs_event_cursor cursor = {.past = past, .problem = &(struct gs_problem){0}};
    struct gs_located found = {0};
    uint64_t floor = 0;
    gs_hlc removed_until = 0;
    int error = read_floor(past->reader, type, &floor, &removed_until);
    error = error != 0 ? error : gs_event_cursor_visit(&cursor, type, id, entry);
    const uint64_t previous = error == 0 ? cursor.change->delta.previous : 0;
    error = previous > 0 ? gs_locate_event(past->reader, &cursor.record->head.origin, previous, &found) : error;
    gs_event_cursor_close(&cursor);
    return error == 0 && found.position > floor && found.head.first_seq <= previous ? check_months(past->reader, floor)
                                                                                    : error;
}

int gs_index_check(const struct gs_past *past, struct gs_slice type, struct gs_slice id) {
    struct gs_history_reader *reader = past->reader;
    struct gs_kept_state kept = {0};
    struct gs_history_entry first = {0};
    uint64_t current = 0;
    int error = reader->methods->version(reader, type, id, &current);
    if (error == 0) { /* a missing or damaged state proves nothing about the index */
        error = reader->methods->state(reader, type, id, UINT64_MAX, &kept);
        error = error == 0                                      ? check_newest(reader, type, id, current, &kept)
                : error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0
                                                                : error;
    }
    if (error == 0) {
        error = gs_locate_version(reader, type, id, (struct gs_history_range){.first = 1, .last = UINT64_MAX}, &first);
        const uint64_t removed = error == 0 ? first.version - 1 : current;
        error = error == GS_ENOTFOUND ? 0 : error;
        error = error != 0 || removed == 0 ? error : check_removed(reader, type, id, removed, &kept);
        error = error != 0 || first.version <= 1 ? error : check_oldest(past, type, id, &first);
    }
    gs_buffer_close(&kept.state);
    return error;
}
