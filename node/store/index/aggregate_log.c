#include "node/store/index/aggregate_log.h"

enum { PAGE = 256 };

void gs_aggregate_log_close(struct gs_aggregate_log *log) {
    gs_buffer_close(&log->record);
    gs_arena_close(&log->arena);
    log->position = 0;
}

static int decode(struct gs_aggregate_log *log, uint64_t position) {
    struct gs_record parts;
    int error = gs_record_parse(gs_slice_make(log->record.bytes, log->record.length), &parts);
    error = error != 0 ? error : gs_batch_read_head(parts.batch.bytes, parts.batch.length, &log->head);
    error = error != 0 ? error : gs_batch_decode(&log->head, &log->arena, &log->events);
    error = error != 0 ? error : gs_record_attach(&parts, log->events, log->head.count);
    log->position = error == 0 ? position : 0;
    return error == 0 || error == GS_ENOMEM ? error : GS_ECORRUPT;
}

static int select_event(struct gs_aggregate_log *log, uint64_t number) {
    for (uint32_t i = 0; number < log->head.count && i < log->events[number].change_count; i++) {
        const struct gs_event_change *change = &log->events[number].changes[i];
        if (gs_slice_compare(change->aggregate_id, log->id) == 0 &&
            gs_slice_compare(change->aggregate_type, log->type) == 0) {
            log->event = &log->events[number];
            log->delta = &change->delta;
            return 0;
        }
    }
    return GS_ENOTFOUND;
}

static int visit(struct gs_aggregate_log *log, const struct gs_history_entry *entry) {
    int error = 0;
    if (log->position != entry->position) {
        gs_aggregate_log_close(log);
        error = log->reader->methods->record(log->reader, entry->position, &log->record);
        error = error != 0 ? error : decode(log, entry->position);
    }
    return error != 0 ? error : select_event(log, entry->event);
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
    uint64_t position = 0;
    gs_aggregate_log_close(log);
    int error = log->reader->methods->origin_record(log->reader, origin, seq, &log->record, &position);
    error = error != 0 ? error : decode(log, position);
    return error != 0 ? error : select_event(log, seq - log->head.first_seq);
}

int gs_aggregate_log_rebuild(struct gs_aggregate_log *log, uint64_t version, struct gs_aggregate **ret_state) {
    struct gs_kept_state kept = {0};
    struct gs_aggregate *state = NULL;
    int error = log->reader->methods->state(log->reader, log->type, log->id, version, &kept);
    if (error == 0) {
        error = gs_aggregate_decode(kept.state.bytes, kept.state.length, NULL, &state);
    }
    gs_buffer_close(&kept.state);
    if (error != 0 && error != GS_EIO && error != GS_ENOMEM) { /* the log has the same information */
        kept.version = 0;
        state = gs_aggregate_new(NULL);
        error = state == NULL ? GS_ENOMEM : 0;
    }
    for (uint64_t done = kept.version; error == 0 && done < version; done += PAGE) {
        struct gs_history_entry entries[PAGE];
        const uint32_t count = version - done < PAGE ? (uint32_t)(version - done) : PAGE;
        error = list(log, done + 1, count, entries);
        for (uint32_t i = 0; error == 0 && i < count; i++) {
            error = visit(log, &entries[i]);
            error = error != 0 ? error : gs_aggregate_apply(state, log->delta);
        }
    }
    if (error != 0) {
        gs_aggregate_free(state);
        return error;
    }
    *ret_state = state;
    return 0;
}
