#include "node/store/index/aggregate_log.h"

#include "node/store/log/row.h"

enum { PAGE = 256 };

static void clear(struct gs_decoded_record *record) {
    gs_buffer_close(&record->bytes);
    gs_arena_close(&record->arena);
    *record = (struct gs_decoded_record){0};
}

void gs_decoded_records_clear(struct gs_decoded_records *records) {
    for (int i = 0; i <= GS_DECODED_RECORDS; i++) {
        clear(&records->slots[i]);
    }
}

static struct gs_decoded_record *find_decoded(struct gs_decoded_records *records, uint64_t position) {
    for (int i = 0; i <= GS_DECODED_RECORDS; i++) {
        if (records->slots[i].position == position && position != 0) {
            return &records->slots[i];
        }
    }
    return NULL;
}

/* Moves `bytes` into a slot. */
static int decode(struct gs_decoded_records *records, uint64_t position, struct gs_buffer *bytes,
                  struct gs_decoded_record **ret_record) {
    size_t total = 0;
    for (int i = 0; i < GS_DECODED_RECORDS; i++) {
        total += records->slots[i].bytes.length;
    }
    if (total > GS_DECODED_TOTAL_MAX) {
        gs_decoded_records_clear(records);
    }
    const uint32_t slot =
        bytes->length > GS_DECODED_BYTES_MAX ? GS_DECODED_RECORDS : records->next++ % GS_DECODED_RECORDS;
    struct gs_decoded_record *record = *ret_record = &records->slots[slot];
    struct gs_record parts;
    clear(record);
    record->bytes = *bytes;
    *bytes = (struct gs_buffer){0};
    int error = gs_log_decode(gs_slice_make(record->bytes.bytes, record->bytes.length), &record->arena, &parts,
                              &record->head, &record->events);
    error = error != 0 ? error : gs_record_attach(&parts, record->events, record->head.count);
    record->position = error == 0 ? position : 0;
    return error == 0 ? error : GS_ECORRUPT;
}

static int select_event(struct gs_aggregate_log *log, const struct gs_decoded_record *record, uint64_t number) {
    for (uint32_t i = 0; number < record->head.count && i < record->events[number].change_count; i++) {
        const struct gs_event_change *change = &record->events[number].changes[i];
        if (gs_slice_compare(change->aggregate_id, log->id) == 0 &&
            gs_slice_compare(change->aggregate_type, log->type) == 0) {
            log->event = &record->events[number];
            log->head = &record->head;
            log->delta = &change->delta;
            return 0;
        }
    }
    return GS_ENOTFOUND;
}

static int visit(struct gs_aggregate_log *log, const struct gs_history_entry *entry) {
    struct gs_decoded_record *record = find_decoded(log->records, entry->position);
    struct gs_buffer bytes = {0};
    int error = record != NULL ? 0 : log->reader->methods->record(log->reader, entry->position, &bytes);
    error = error != 0 || record != NULL ? error : decode(log->records, entry->position, &bytes, &record);
    gs_buffer_close(&bytes);
    return error != 0 ? error : select_event(log, record, entry->event);
}

/* Lists all `count` versions from `first` on. */
static int list(const struct gs_aggregate_log *log, uint64_t first, uint32_t count, struct gs_history_entry *entries) {
    for (const struct gs_unindexed *it = log->newest; it != NULL && count > 0; it = it->previous) {
        if (it->entry.version == first + count - 1) {
            entries[--count] = it->entry;
        }
    }
    const struct gs_history_range range = {.first = first, .last = first + count - 1};
    uint32_t found = 0;
    const int error =
        count > 0 ? log->reader->methods->entries(log->reader, log->type, log->id, &range, entries, count, &found) : 0;
    return error == 0 && found < count ? GS_ENOTFOUND : error;
}

int gs_aggregate_log_seek(struct gs_aggregate_log *log, uint64_t version) {
    struct gs_history_entry entry = {0};
    const int error = list(log, version, 1, &entry);
    return error != 0 ? error : visit(log, &entry);
}

int gs_aggregate_log_find(struct gs_aggregate_log *log, const gs_origin *origin, uint64_t seq) {
    for (const struct gs_decoded_record *it = log->records->slots; it <= log->records->slots + GS_DECODED_RECORDS;
         it++) {
        if (it->position != 0 && gs_origin_equal(&it->head.origin, origin) &&
            seq - it->head.first_seq < it->head.count) {
            return select_event(log, it, seq - it->head.first_seq);
        }
    }
    struct gs_decoded_record *record = NULL;
    struct gs_buffer bytes = {0};
    uint64_t position = 0;
    int error = log->reader->methods->origin_record(log->reader, origin, seq, &bytes, &position);
    error = error != 0 ? error : decode(log->records, position, &bytes, &record);
    gs_buffer_close(&bytes);
    return error != 0 ? error : select_event(log, record, seq - record->head.first_seq);
}

int gs_aggregate_log_rebuild(struct gs_aggregate_log *log, uint64_t version, struct gs_aggregate **ret_state) {
    struct gs_kept_state kept = {0};
    struct gs_aggregate *state = NULL;
    int error = log->reader->methods->state(log->reader, log->type, log->id, version, &kept);
    if (error == 0) {
        error = gs_aggregate_decode(kept.state.bytes, kept.state.length, NULL, &state);
    }
    gs_buffer_close(&kept.state);
    if (error != 0 && error != GS_EIO) { /* the log has the same information */
        kept.version = 0;
        state = gs_aggregate_new(NULL);
        error = 0;
    }
    for (uint64_t done = kept.version; error == 0 && done < version; done += PAGE) {
        struct gs_history_entry entries[PAGE];
        const uint32_t count = version - done < PAGE ? (uint32_t)(version - done) : PAGE;
        error = list(log, done + 1, count, entries);
        for (uint32_t i = 0; error == 0 && i < count; i++) {
            error = visit(log, &entries[i]);
            if (error == 0) {
                gs_aggregate_apply(state, log->delta);
            }
        }
    }
    if (error != 0) {
        gs_aggregate_free(state);
        return error;
    }
    *ret_state = state;
    return 0;
}
