#include "node/store/index/projection.h"

#include "node/store/log/row.h"

#include <globalstate/aggregate.h>

#include <stdlib.h>
#include <string.h>

struct gs_projected {
    struct gs_table_entry entry; /* key: "type/id" */
    struct gs_projected *next;
    uint64_t number;
    uint64_t version;
    struct gs_version_vector vector;
    bool changed; /* in this slice */
    uint8_t key[];
};

static struct gs_projected *load(struct gs_projection *projection, const struct gs_event_change *change,
                                 int *ret_error) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    const struct gs_slice key = gs_history_name(change->aggregate_type, change->aggregate_id, bytes);
    struct gs_projected *found = (struct gs_projected *)gs_table_find(&projection->aggregates, key);
    if (found != NULL) {
        return found;
    }
    struct gs_projected *aggregate = calloc(1, sizeof *aggregate + key.length);
    memcpy(aggregate->key, key.bytes, key.length);
    aggregate->entry.key = gs_slice_make(aggregate->key, key.length);
    int error = projection->sink.load(projection->sink.context, change->aggregate_type, change->aggregate_id,
                                      &aggregate->number, &aggregate->version, &aggregate->vector);
    if (error != 0) {
        gs_version_vector_close(&aggregate->vector);
        free(aggregate);
        *ret_error = error;
        return NULL;
    }
    gs_table_insert(&projection->aggregates, &aggregate->entry);
    *(projection->first != NULL ? &projection->last->next : &projection->first) = aggregate;
    projection->last = aggregate;
    return aggregate;
}

/* Takes the change's entry off the earlier list, and sets the aggregate back if it has that version already. A damaged
 * list is ignored, because the log alone determines the entry of every aggregate that is not ahead. */
static void follow_earlier_list(struct gs_slice *list, struct gs_projected *aggregate) {
    struct gs_version_vector vector = {0};
    uint64_t version = 0;
    int error = gs_version_number_read(list, &version);
    error = error == 0 ? gs_version_vector_read(list, &vector) : error;
    if (error == 0 && version > 0 && version <= aggregate->version && !aggregate->changed) {
        gs_version_vector_close(&aggregate->vector);
        aggregate->vector = vector;
        aggregate->version = version - 1;
        return;
    }
    gs_version_vector_close(&vector);
    list->length = error == 0 ? list->length : 0;
}

static int index_change(struct gs_projection *projection, const struct gs_event_change *change, uint32_t origin,
                        struct gs_history_entry *entry, struct gs_buffer *list) {
    int error = 0;
    if (projection->base != NULL && entry->position <= gs_base_floor(projection->base, change->aggregate_type)) {
        const struct gs_version_vector none = {0};
        gs_version_number_write(0, list);
        gs_version_vector_write(&none, list);
        return 0;
    }
    struct gs_projected *aggregate = load(projection, change, &error);
    if (aggregate == NULL) {
        return error;
    }
    if (projection->earlier_list.length > 0) {
        follow_earlier_list(&projection->earlier_list, aggregate);
    }
    gs_version_vector_set(&aggregate->vector, origin, change->delta.seq);
    aggregate->changed = true;
    entry->version = ++aggregate->version;
    gs_version_number_write(aggregate->version, list);
    gs_version_vector_write(&aggregate->vector, list);
    projection->events++;
    return projection->sink.event(projection->sink.context, aggregate->number, entry);
}

static int index_events(struct gs_projection *projection, uint64_t position, const struct gs_batch_head *head,
                        const struct gs_event *events, struct gs_buffer *list) {
    uint32_t origin = 0;
    int error = projection->sink.origin(projection->sink.context, &head->origin, &origin);
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        struct gs_history_entry entry = {.position = position, .event = i, .clock = events[i].clock};
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            error = index_change(projection, &events[i].changes[j], origin, &entry, list);
        }
    }
    return error;
}

int gs_projection_record(struct gs_projection *projection, uint64_t position, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_buffer list = {0};
    int error = gs_log_decode(bytes, &arena, &record, &head, &events) == 0 ? 0 : GS_ECORRUPT;
    if (error == 0) {
        error = index_events(projection, position, &head, events, &list);
    }
    if (error == 0) {
        error = projection->sink.versions(projection->sink.context, position, gs_slice_make(list.bytes, list.length));
    }
    projection->events++; /* records without events cost something, too */
    gs_buffer_close(&list);
    gs_arena_close(&arena);
    return error;
}

int gs_projection_vector(const struct gs_projection_sink *sink, struct gs_slice state,
                         struct gs_version_vector *vector) {
    struct gs_aggregate *aggregate = NULL;
    int error = gs_aggregate_decode_context(state.bytes, state.length, NULL, &aggregate);
    if (error != 0) {
        return GS_ECORRUPT;
    }
    const struct gs_context *context = gs_aggregate_context(aggregate);
    for (uint32_t i = 0; error == 0 && i < context->count; i++) {
        uint32_t origin = 0;
        error = sink->origin(sink->context, &context->entries[i].origin, &origin);
        if (error == 0) {
            gs_version_vector_set(vector, origin, gs_context_seq(context, &context->entries[i].origin));
        }
    }
    gs_aggregate_free(aggregate);
    return error;
}

int gs_projection_state(const struct gs_projection_sink *sink, const struct gs_keep_state *state) {
    struct gs_version_vector vector = {0};
    uint64_t number = 0;
    uint64_t version = 0;
    int error = sink->load(sink->context, state->type, state->id, &number, &version, &vector);
    if (error == 0) {
        error = gs_projection_vector(sink, gs_slice_make(state->state.bytes, state->state.length), &vector);
    }
    if (error == 0) {
        error = sink->store(sink->context, number, state->version, &vector);
    }
    gs_version_vector_close(&vector);
    return error;
}

int gs_projection_finish(struct gs_projection *projection) {
    int error = 0;
    for (const struct gs_projected *each = projection->first; error == 0 && each != NULL; each = each->next) {
        error = projection->sink.store(projection->sink.context, each->number, each->version, &each->vector);
    }
    return error;
}

void gs_projection_reset(struct gs_projection *projection) {
    while (projection->first != NULL) {
        struct gs_projected *aggregate = projection->first;
        projection->first = aggregate->next;
        gs_version_vector_close(&aggregate->vector);
        free(aggregate);
    }
    gs_table_close(&projection->aggregates);
    projection->events = 0;
}
