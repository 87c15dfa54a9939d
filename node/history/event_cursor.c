#include "node/history/event_cursor.h"

#include "node/base/assertion.h"
#include "node/history/index_check.h"
#include "node/history/locate.h"
#include "node/model/ownership.h"

#include <inttypes.h>
#include <stdlib.h>

void gs_event_cursor_close(struct gs_event_cursor *cursor) {
    if (cursor->cache == NULL && cursor->record != NULL) {
        gs_past_record_close(cursor->record);
        free(cursor->record);
    }
    *cursor = (struct gs_event_cursor){
        .past = cursor->past, .cache = cursor->cache, .problem = cursor->problem, .publishes = cursor->publishes};
}

/* Loading also hides what is erased, in a record that is already loaded too. */
static int load(struct gs_event_cursor *cursor, uint64_t position) {
    GS_ASSERT(cursor->past->reader != NULL);
    cursor->event = NULL;
    cursor->change = NULL;
    const bool is_loaded = cursor->record != NULL && cursor->record->position == position && position != 0;
    if (cursor->cache != NULL && !is_loaded) {
        return gs_past_records_get(cursor->past, cursor->cache, position, &cursor->record, cursor->problem);
    }
    cursor->record = cursor->record != NULL ? cursor->record : calloc(1, sizeof *cursor->record);
    return gs_past_record_load(cursor->past, position, cursor->record, cursor->problem);
}

static void set_event(struct gs_event_cursor *cursor, uint64_t number) {
    GS_ASSERT(number < cursor->record->head.count);
    cursor->number = (uint32_t)number;
    cursor->event = &cursor->record->events[number];
}

static int report_damage(const struct gs_event_cursor *cursor, uint64_t position) {
    return gs_problem_set(cursor->problem, GS_ECORRUPT, NULL, "log record %" PRIu64 " is damaged", position);
}

static int report_mismatch(struct gs_event_cursor *cursor) {
    cursor->event = NULL;
    (void)gs_problem_set(cursor->problem, gs_index_note_damage(cursor->past->reader), NULL,
                         "the index does not match log record %" PRIu64, cursor->record->position);
    return GS_ECORRUPT;
}

/* A second event of the same record loads all of them. */
static void narrow(struct gs_event_cursor *cursor, uint64_t position, uint32_t number) {
    GS_ASSERT(cursor->cache == NULL);
    struct gs_past_record *record = cursor->record =
        cursor->record != NULL ? cursor->record : calloc(1, sizeof *record);
    if (record->position != position) {
        record->only = number + 1;
    } else if (record->only != 0 && record->only != number + 1) {
        record->position = record->only = 0;
    }
}

int gs_event_cursor_seek(struct gs_event_cursor *cursor, uint64_t position, uint32_t number) {
    if (cursor->is_sparse) {
        narrow(cursor, position, number);
    }
    const int error = load(cursor, position);
    if (error != 0 || number >= cursor->record->head.count) {
        return error != 0 ? error : report_mismatch(cursor);
    }
    set_event(cursor, number);
    return 0;
}

static bool has_event(const struct gs_batch_head *head, const gs_origin *origin, uint64_t seq) {
    return gs_origin_equal(&head->origin, origin) && head->first_seq <= seq && seq <= gs_batch_last_seq(head);
}

int gs_event_cursor_find(struct gs_event_cursor *cursor, const gs_origin *origin, uint64_t seq) {
    /* A shared cache can outlive the read transaction, so it does not prove that the log still has a record. */
    GS_ASSERT(!cursor->is_sparse);
    struct gs_located found = {0};
    int error = 0;
    if (cursor->cache == NULL && cursor->event != NULL && has_event(&cursor->record->head, origin, seq)) {
        found.position = cursor->record->position;
    } else {
        error = gs_locate_event(cursor->past->reader, origin, seq, &found);
        error = error == 0 && !has_event(&found.head, origin, seq) ? GS_ENOTFOUND : error;
    }
    cursor->event = NULL;
    cursor->change = NULL;
    error = error != 0 ? error : load(cursor, found.position);
    if (error != 0 || !has_event(&cursor->record->head, origin, seq)) {
        return error != 0 ? error : report_mismatch(cursor);
    }
    set_event(cursor, seq - cursor->record->head.first_seq);
    return 0;
}

bool gs_event_cursor_select(struct gs_event_cursor *cursor, struct gs_slice type, struct gs_slice id) {
    GS_ASSERT(cursor->event != NULL);
    cursor->change = NULL;
    cursor->version = 0;
    for (uint32_t i = 0; cursor->change == NULL && i < cursor->event->change_count; i++) {
        const struct gs_event_change *change = &cursor->event->changes[i];
        if (gs_slice_compare(change->aggregate_type, type) == 0 && gs_slice_compare(change->aggregate_id, id) == 0) {
            cursor->change = change;
        }
    }
    return cursor->change != NULL;
}

int gs_event_cursor_visit(struct gs_event_cursor *cursor, struct gs_slice type, struct gs_slice id,
                          const struct gs_history_entry *entry) {
    const int error = gs_event_cursor_seek(cursor, entry->position, entry->event);
    if (error != 0) { /* a record leaves the log after its entries have left the index */
        return error == GS_ENOTFOUND ? gs_index_note_damage(cursor->past->reader) : error;
    }
    const bool fits = cursor->event->clock == entry->clock && gs_event_cursor_select(cursor, type, id);
    cursor->version = entry->version;
    return fits ? 0 : report_mismatch(cursor);
}

/* Returns 0 if a scan may skip the missing record: retention has removed it, or it is newer than the transaction. */
static int check_missing(const struct gs_event_cursor *cursor, struct gs_event_scan *scan, uint64_t position) {
    struct gs_history_reader *reader = cursor->past->reader;
    struct gs_base base = {0};
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = reader->methods->base(reader, &base);
    error = error != 0 ? error : reader->methods->extent(reader, &last, &indexed);
    if (error == 0 && position > base.position && position <= indexed) {
        error = report_damage(cursor, position);
    } else if (error == 0 && scan->type.length > 0 && position <= gs_base_floor(&base, scan->type)) {
        error = gs_problem_set(cursor->problem, GS_EGONE, NULL, "retention has removed events that were not read yet");
    }
    scan->removed_until = error == 0 ? base.position : 0;
    gs_base_close(&base);
    return error;
}

/* Looks for a wanted event in the loaded record, and leaves `*number` at it. */
static int scan_record(struct gs_event_cursor *cursor, const struct gs_event_scan *scan, uint64_t *number) {
    const uint32_t count = cursor->record->head.count;
    *number = scan->is_descending && *number >= count ? count - 1 : *number;
    for (; *number < count; *number = scan->is_descending ? *number - 1 : *number + 1) {
        set_event(cursor, *number);
        if ((scan->wants == NULL || scan->wants(scan->context, cursor)) &&
            (scan->includes_shared || gs_event_cursor_is_owned(cursor))) {
            return 1;
        }
        const int error = scan->skip != NULL ? scan->skip(scan->context, cursor) : 0;
        cursor->event = NULL;
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

int gs_event_cursor_next(struct gs_event_cursor *cursor, struct gs_event_scan *scan, uint64_t *position,
                         uint64_t *number) {
    const bool back = scan->is_descending;
    GS_ASSERT(!cursor->is_sparse);
    GS_ASSERT(!back || (scan->last > 0 && scan->type.length == 0));
    int result = 0;
    while (result == 0 && (back ? *position >= scan->last : *position <= scan->last)) {
        result = load(cursor, *position);
        if (result == GS_ENOTFOUND) {
            result = *position <= scan->removed_until ? 0 : check_missing(cursor, scan, *position);
        } else if (result == 0) {
            result = scan_record(cursor, scan, number);
        }
        if (result == 0 || (result > 0 && back && *number == 0)) {
            *position = back ? *position - 1 : *position + 1;
            *number = back ? UINT64_MAX : 0;
        } else if (result > 0) {
            *number = back ? *number - 1 : *number + 1;
        }
    }
    return result;
}

bool gs_event_cursor_is_owned(const struct gs_event_cursor *cursor) {
    GS_ASSERT(cursor->event != NULL);
    return gs_event_is_owned(cursor->past->shard, cursor->event);
}

bool gs_event_cursor_has_foreign(const struct gs_event_cursor *cursor) {
    GS_ASSERT(cursor->event != NULL);
    return gs_event_has_foreign(cursor->past->shard, cursor->event);
}

bool gs_event_cursor_owns(const struct gs_event_cursor *cursor, const struct gs_event_change *change) {
    return cursor->past->shard.count <= 1 || !gs_change_belongs_elsewhere(cursor->past->shard, change);
}

struct gs_slice gs_event_cursor_actor(const struct gs_event_cursor *cursor) {
    GS_ASSERT(cursor->event != NULL);
    return gs_erased_show_actor(cursor->past->reader->erased, cursor->event->actor, cursor->event->clock);
}

struct gs_slice gs_event_cursor_detached(const struct gs_event_cursor *cursor) {
    const struct gs_event *event = cursor->event;
    struct gs_erased *erased = cursor->past->reader->erased;
    GS_ASSERT(event != NULL);
    const bool is_hidden = gs_erased_hides_actor(erased, event->actor, event->clock) ||
                           gs_erased_hides_data(erased, event->detached, event->clock);
    return is_hidden ? (struct gs_slice){0} : event->detached;
}

/* A vector clock includes its own event. An event before the floor of its type may have no version and no clock. */
static bool is_plausible(const struct gs_event_cursor *cursor, const struct gs_event_change *change, uint64_t version,
                         const struct gs_version_vector *vector) {
    bool has_own = version == 0 && vector->count == 0;
    for (uint32_t i = 0; i < vector->count; i++) {
        has_own = has_own || vector->pairs[i].seq == cursor->event->seq;
    }
    return has_own && (change != cursor->change || cursor->version == 0 || cursor->version == version);
}

int gs_event_cursor_version(const struct gs_event_cursor *cursor, const struct gs_event_change *change,
                            uint64_t *ret_version, struct gs_version_vector *ret_vector) {
    GS_ASSERT(cursor->event != NULL);
    GS_ASSERT(change >= cursor->event->changes && change < cursor->event->changes + cursor->event->change_count);
    struct gs_history_reader *reader = cursor->past->reader;
    struct gs_past_record *record = cursor->record;
    struct gs_version_vector unused = {0};
    int error =
        record->versions.length > 0 ? 0 : reader->methods->versions(reader, record->position, &record->versions);
    if (record->listed.bytes == NULL || cursor->number < record->listed_event) {
        record->listed = gs_slice_make(record->versions.bytes, record->versions.length);
        record->listed_event = 0;
    }
    while (error == 0 && record->listed_event < cursor->number) {
        error = gs_version_list_skip(&record->listed, record->events[record->listed_event++].change_count);
    }
    struct gs_version_vector *vector = ret_vector != NULL ? ret_vector : &unused;
    error = error != 0
                ? error
                : gs_version_list_get(record->listed, (uint32_t)(change - cursor->event->changes), ret_version, vector);
    error = error != 0 || is_plausible(cursor, change, *ret_version, vector) ? error : GS_ECORRUPT;
    record->listed.bytes = error == 0 ? record->listed.bytes : NULL;
    gs_version_vector_close(&unused);
    if (error == GS_ENOTFOUND || error == GS_ECORRUPT) {
        (void)gs_index_note_damage(reader);
        return report_damage(cursor, record->position);
    }
    return error;
}
