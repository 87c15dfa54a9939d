#include "node/history/rollback_causality.h"

enum {
    RECORD_COST = 1024,                  /* in bytes, besides the record's length */
    SEARCH_BYTES_MAX = 32 * 1024 * 1024, /* for all searches of one replay */
};

struct gs_replayed_event {
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
    uint64_t last_stamp;
    bool is_canceled;
    struct gs_vector claims; /* owned */
};

/* At the log position `searched`, `writer` had applied the events of `origin` up to `seq`. */
struct gs_dependency {
    gs_origin writer, origin;
    uint64_t seq; /* UINT64_MAX: the search gave up */
    uint64_t searched;
};

int gs_causality_add(struct gs_causality *causality, const struct gs_past_record *record, const struct gs_delta *delta,
                     const struct gs_replay *replay, bool is_canceled) {
    if (gs_arena_grow(&causality->arena, &causality->events, causality->event_count, &causality->event_capacity, 16,
                      sizeof *causality->events) != 0) {
        return GS_ENOMEM;
    }
    causality->first_position = causality->event_count == 0 ? record->position : causality->first_position;
    struct gs_replayed_event *event = &causality->events[causality->event_count++];
    *event = (struct gs_replayed_event){.origin = delta->origin,
                                        .seq = delta->seq,
                                        .clock = delta->clock,
                                        .last_stamp = replay->stamps,
                                        .is_canceled = is_canceled};
    return gs_seen_add_claims(&event->claims, delta);
}

/* True if the batch states the dependency, which is then updated. */
static bool read_dependency(const struct gs_batch_head *head, struct gs_dependency *dependency) {
    for (uint32_t i = 0; gs_origin_equal(&head->origin, &dependency->writer) && i < head->dep_count; i++) {
        struct gs_head listed;
        gs_batch_dep(head, i, &listed);
        if (gs_origin_equal(&listed.origin, &dependency->origin)) {
            dependency->seq = listed.seq;
            return true;
        }
    }
    return false;
}

static int search(struct gs_causality *causality, struct gs_history_reader *reader, const struct gs_past_record *from,
                  struct gs_dependency *dependency) {
    struct gs_buffer bytes = {0};
    bool is_found = dependency->searched >= from->position || read_dependency(&from->head, dependency);
    int error = 0;
    for (uint64_t position = from->position - 1; error == 0 && !is_found && position > dependency->searched;
         position--) {
        struct gs_record record;
        struct gs_batch_head head;
        bytes.length = 0;
        error =
            causality->bytes_read < SEARCH_BYTES_MAX ? reader->methods->record(reader, position, &bytes) : GS_ETOOBIG;
        causality->bytes_read += RECORD_COST + bytes.length;
        error = error != 0 ? error : gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record);
        error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
        is_found = error == 0 && read_dependency(&head, dependency);
    }
    gs_buffer_close(&bytes);
    dependency->searched = from->position;
    dependency->seq = error != 0 ? UINT64_MAX : dependency->seq;
    return error == GS_ENOMEM || error == GS_EIO || error == GS_ESTORE ? error : 0;
}

/* NULL when out of memory. */
static struct gs_dependency *obtain_dependency(struct gs_causality *causality, const gs_origin *writer,
                                               const gs_origin *origin) {
    for (uint32_t i = 0; i < causality->dependency_count; i++) {
        struct gs_dependency *dependency = &causality->dependencies[i];
        if (gs_origin_equal(&dependency->writer, writer) && gs_origin_equal(&dependency->origin, origin)) {
            return dependency;
        }
    }
    if (gs_arena_grow(&causality->arena, &causality->dependencies, causality->dependency_count,
                      &causality->dependency_capacity, 8, sizeof *causality->dependencies) != 0) {
        return NULL;
    }
    struct gs_dependency *added = &causality->dependencies[causality->dependency_count++];
    *added = (struct gs_dependency){.writer = *writer, .origin = *origin, .searched = causality->first_position};
    return added;
}

static int include_claims(struct gs_vector *events, const struct gs_vector *claims) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < claims->count; i++) {
        const struct gs_head *head = &claims->heads[i];
        error = gs_vector_seq(events, &head->origin) < head->seq ? gs_vector_set(events, head) : 0;
    }
    return error;
}

int gs_causality_find(struct gs_causality *causality, struct gs_history_reader *reader,
                      const struct gs_past_record *record, const struct gs_delta *delta,
                      const struct gs_seen **ret_seen) {
    struct gs_buffer *stamps = &causality->seen_stamps;
    int error = 0;
    *ret_seen = NULL;
    stamps->length = 0;
    gs_vector_close(&causality->seen_events);
    for (uint32_t i = 0; error == 0 && i < causality->event_count; i++) {
        const struct gs_replayed_event *event = &causality->events[i];
        bool is_known = gs_origin_equal(&event->origin, &delta->origin);
        bool is_proven = is_known;
        if (!is_known && event->clock < delta->clock) {
            struct gs_dependency *dependency = obtain_dependency(causality, &delta->origin, &event->origin);
            error = dependency != NULL ? search(causality, reader, record, dependency) : GS_ENOMEM;
            is_known = error == 0 && event->seq <= dependency->seq;
            is_proven = is_known && dependency->seq != UINT64_MAX;
        }
        while (stamps->length <= event->last_stamp && stamps->failed == 0) {
            gs_buffer_append(stamps, &is_known, sizeof is_known);
        }
        if (is_proven || (is_known && event->is_canceled)) {
            error = include_claims(&causality->seen_events, &event->claims);
        }
        *ret_seen = is_known && event->is_canceled ? &causality->seen : *ret_seen;
    }
    causality->seen = (struct gs_seen){
        .events = &causality->seen_events, .stamps = (const bool *)stamps->bytes, .stamp_count = stamps->length};
    return error != 0 ? error : stamps->failed;
}

void gs_causality_close(struct gs_causality *causality) {
    for (uint32_t i = 0; i < causality->event_count; i++) {
        gs_vector_close(&causality->events[i].claims);
    }
    gs_vector_close(&causality->seen_events);
    gs_buffer_close(&causality->seen_stamps);
    gs_arena_close(&causality->arena);
    *causality = (struct gs_causality){0};
}
