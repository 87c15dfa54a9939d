#include "node/history/erasure_progress.h"

#include "node/history/locate.h"
#include "node/history/removal.h"
#include "node/store/log/row.h"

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
    error = gs_log_decode(gs_slice_make(stored->bytes.bytes, stored->bytes.length), &stored->arena, &record, &head,
                          &stored->events);
    error = error != 0 ? error : gs_record_attach(&record, stored->events, head.count);
    stored->count = error == 0 ? head.count : 0;
    return error == 0 ? error : GS_ECORRUPT;
}

static void count_event(const struct gs_event *event, struct gs_slice type, struct gs_slice id,
                        struct gs_erasure_progress *progress) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (gs_slice_compare(change->aggregate_type, type) == 0 && gs_slice_compare(change->aggregate_id, id) == 0) {
            progress->events += !change->delta.erases;
            progress->unsealed_events += gs_change_is_unsealed(change);
        }
    }
}

/* Counts one page of entries, and advances `range->first`. GS_ENOTFOUND after the last page. */
static int count_page(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                      struct gs_history_range *range, struct gs_erasure_progress *progress) {
    struct gs_history_entry entries[PAGE];
    struct stored stored = {0};
    uint32_t count = 0;
    int error = reader->methods->version(reader, type, id, &range->last);
    if (error == 0 && range->first <= range->last) {
        error = reader->methods->entries(reader, type, id, range, entries, PAGE, &count);
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = entries[i].position != stored.position ? load(reader, entries[i].position, &stored) : 0;
        if (entries[i].event < stored.count) {
            count_event(&stored.events[entries[i].event], type, id, progress);
        }
        range->first = entries[i].version + 1;
    }
    gs_buffer_close(&stored.bytes);
    gs_arena_close(&stored.arena);
    return error == 0 && count < PAGE ? GS_ENOTFOUND : error;
}

/* False if retention has truncated the log, and has kept no earlier record. The index omits a record that is kept only
 * for another type, and those of a month whose partition an operator has dropped. */
static int may_have_unindexed(struct gs_history_reader *reader, bool *ret_may) {
    struct gs_base base = {};
    int error = reader->methods->base(reader, &base);
    bool may = base.position == 0;
    for (uint32_t i = 0; error == 0 && !may && i < base.heads.count; i++) {
        struct gs_located first = {};
        error = gs_locate_event(reader, &base.heads.heads[i].origin, 1, &first);
        may = error == 0 && first.position <= base.position;
        error = error == GS_ENOTFOUND ? 0 : error;
    }
    gs_base_close(&base);
    *ret_may = may;
    return error;
}

/* The removal must cover all indexed versions. An in-memory store has nothing to remove. */
static int read_mark(struct gs_history_reader *reader, const struct gs_erased_state *state, bool *ret_is_finished,
                     bool *ret_is_unsealed) {
    char id[GS_ERASURE_ID_SIZE];
    const struct gs_erased_state marker = gs_removal_marker(state, id);
    uint64_t removed = 0;
    uint64_t version = 0;
    if (reader->methods->removed_version == NULL) {
        *ret_is_finished = true;
        return 0;
    }
    int error = reader->methods->removed_version(reader, marker.type, marker.id, &removed, ret_is_unsealed);
    error = error != 0 ? error : reader->methods->version(reader, marker.type, marker.id, &version);
    *ret_is_finished = removed > 0 && removed >= version;
    return error;
}

/* The mark is read first, so that a finished removal never has a count from before it. */
int gs_erasure_progress_read(struct gs_history_pool *pool, const struct gs_erased_state *state,
                             struct gs_erasure_progress *ret_progress) {
    struct gs_history_range range = {.first = 1};
    struct gs_history_reader *reader = NULL;
    struct gs_erasure_progress progress = {};
    bool is_unsealed = false;
    bool may_be_unindexed = false;
    int error = gs_history_borrow(pool, &reader);
    if (error == 0) {
        error = read_mark(reader, state, &progress.is_finished, &is_unsealed);
        error = error == 0 && is_unsealed ? may_have_unindexed(reader, &may_be_unindexed) : error;
        gs_history_return(pool, reader);
    }
    while (error == 0 && (error = gs_history_borrow_early(pool, &reader)) == 0) {
        error = count_page(reader, state->type, state->id, &range, &progress);
        gs_history_return(pool, reader);
    }
    if (error != GS_ENOTFOUND) {
        return error;
    }
    progress.needs_repeat = progress.is_finished && !is_unsealed && progress.unsealed_events > 0;
    if (is_unsealed && may_be_unindexed && progress.unsealed_events == 0) {
        progress.unsealed_events = 1;
        progress.events++;
    }
    *ret_progress = progress;
    return 0;
}

const char *gs_erasure_progress_status(const struct gs_erasure_progress *progress) {
    return !progress->is_finished ? "running" : progress->unsealed_events > 0 ? "retained" : "completed";
}
