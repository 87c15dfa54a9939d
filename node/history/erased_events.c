#include "node/history/erased_events.h"

enum { PAGE = 64 };

/* A record as it is stored: node/history/past.h would hide the operations. */
struct stored {
    uint64_t position;
    struct gs_buffer bytes;
    struct gs_arena arena;
    uint32_t count; /* 0: retention has removed the record */
    struct gs_event *events;
};

static int load(struct gs_history_reader *reader, uint64_t position, struct stored *stored) {
    struct gs_record record;
    struct gs_batch_head head;
    stored->position = position;
    stored->bytes.length = 0;
    stored->count = 0;
    gs_arena_close(&stored->arena);
    int error = reader->methods->record(reader, position, &stored->bytes);
    if (error != 0) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    error = gs_record_parse(gs_slice_make(stored->bytes.bytes, stored->bytes.length), &record);
    error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &stored->arena, &stored->events);
    error = error != 0 ? error : gs_record_attach(&record, stored->events, head.count);
    stored->count = error == 0 ? head.count : 0;
    return error == 0 || error == GS_ENOMEM ? error : GS_ECORRUPT;
}

static bool has_operations(const struct gs_event *event, struct gs_slice type, struct gs_slice id) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (gs_slice_compare(change->aggregate_type, type) == 0 && gs_slice_compare(change->aggregate_id, id) == 0) {
            return !change->delta.erases;
        }
    }
    return false;
}

/* Counts one page of entries, and advances `range->first`. GS_ENOTFOUND after the last page. */
static int count_page(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                      struct gs_history_range *range, uint64_t *total) {
    struct gs_history_entry entries[PAGE];
    struct stored stored = {0};
    uint32_t count = 0;
    int error = reader->methods->version(reader, type, id, &range->last);
    if (error == 0 && range->first <= range->last) {
        error = reader->methods->entries(reader, type, id, range, entries, PAGE, &count);
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = entries[i].position != stored.position ? load(reader, entries[i].position, &stored) : 0;
        *total += entries[i].event < stored.count && has_operations(&stored.events[entries[i].event], type, id);
        range->first = entries[i].version + 1;
    }
    gs_buffer_close(&stored.bytes);
    gs_arena_close(&stored.arena);
    return error == 0 && count < PAGE ? GS_ENOTFOUND : error;
}

int gs_erased_count_events(struct gs_history_pool *pool, struct gs_slice type, struct gs_slice id,
                           uint64_t *ret_count) {
    struct gs_history_range range = {.first = 1};
    struct gs_history_reader *reader = NULL;
    uint64_t total = 0;
    int error = 0;
    while (error == 0 && (error = gs_history_borrow_early(pool, &reader)) == 0) {
        error = count_page(reader, type, id, &range, &total);
        gs_history_return(pool, reader);
    }
    if (error != GS_ENOTFOUND) {
        return error;
    }
    *ret_count = total;
    return 0;
}
