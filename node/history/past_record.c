#include "node/history/past.h"

#include "gossip/peek.h"
#include "node/core/rules/rules.h"
#include "node/history/index_check.h"

const struct gs_origin_name *gs_past_origin(const struct gs_past *past, const gs_origin *origin) {
    uint32_t low = 0;
    uint32_t high = past->origin_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = gs_origin_compare(&past->origins[middle].origin, origin);
        if (order == 0) {
            return &past->origins[middle];
        }
        low = order < 0 ? middle + 1 : low;
        high = order > 0 ? middle : high;
    }
    return NULL;
}

static void write_name(const void *context, const gs_origin *origin, struct gs_buffer *out) {
    const struct gs_origin_name *name = gs_past_origin(context, origin);
    if (name != NULL) {
        gs_buffer_text(out, name->name);
    } else {
        gs_buffer_printf(out, "unknown~%02x%02x", origin->bytes[0], origin->bytes[1]);
    }
}

const char *gs_past_region(const struct gs_past *past, const gs_origin *origin) {
    const struct gs_origin_name *name = gs_past_origin(past, origin);
    return name != NULL ? name->region : "";
}

struct gs_namer gs_past_namer(const struct gs_past *past) {
    return (struct gs_namer){.write = write_name, .context = past};
}

void gs_past_record_close(struct gs_past_record *record) {
    gs_buffer_close(&record->bytes);
    gs_buffer_close(&record->versions);
    gs_arena_close(&record->arena);
    *record = (struct gs_past_record){0};
}

static void forget(struct gs_past_record *record) {
    record->position = 0;
    record->bytes.length = 0;
    record->versions.length = 0;
    record->listed = (struct gs_slice){0};
    record->signature = NULL;
    record->verified = false;
    record->hidden = 0;
    gs_arena_close(&record->arena);
}

static int decode(struct gs_past_record *record) {
    struct gs_record parts;
    int error = gs_record_parse_head(gs_slice_make(record->bytes.bytes, record->bytes.length), &parts, &record->head);
    if (error == 0) {
        error = gs_batch_decode(&record->head, &record->arena, &record->events);
    }
    if (error == 0) {
        error = record->only > 0 ? gs_record_attach_event(&parts, record->events, record->head.count, record->only - 1)
                                 : gs_record_attach(&parts, record->events, record->head.count);
    }
    return error == 0 ? error : GS_ECORRUPT;
}

/* Each change to an erased aggregate becomes an erasing delta, and its event loses the detached data. */
static void hide_aggregates(struct gs_erased *erased, struct gs_event *events, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            if (gs_erased_has(erased, change->aggregate_type, change->aggregate_id)) {
                struct gs_delta *delta = (struct gs_delta *)&change->delta; /* it is in the decoder's arena */
                *delta = (struct gs_delta){
                    .origin = delta->origin, .seq = delta->seq, .clock = delta->clock, .erases = true};
                events[i].detached = (struct gs_slice){0};
            }
        }
    }
}

bool gs_past_quotes_erased(const struct gs_past *past, struct gs_slice type, struct gs_slice value) {
    struct gs_violation_subject subject;
    return gs_slice_is(type, GS_VIOLATION_TYPE) && gs_violation_subject(value, &subject) &&
           (gs_erased_has(past->reader->erased, subject.type, subject.id) ||
            gs_erased_hides_actor(past->reader->erased, subject.actor, subject.clock));
}

/* The clocks of a batch ascend, so an actor that is visible in one event needs no lookup for the following ones. */
static void hide_actors(struct gs_erased *erased, struct gs_event *events, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || gs_slice_compare(events[i].actor, events[i - 1].actor) != 0) {
            events[i].actor = gs_erased_show_actor(erased, events[i].actor, events[i].clock);
        }
        if (gs_erased_hides_data(erased, events[i].detached, events[i].clock)) {
            events[i].detached = (struct gs_slice){0};
        }
    }
}

/* A cached record may have been loaded before an erasure. */
static void hide(const struct gs_past *past, struct gs_past_record *record) {
    uint64_t generation = gs_erased_generation(past->reader->erased);
    if (record->hidden != generation) {
        record->hidden = generation;
        hide_aggregates(past->reader->erased, record->events, record->head.count);
        if (!past->keeps_actors) {
            hide_actors(past->reader->erased, record->events, record->head.count);
        }
    }
}

int gs_past_record_load(const struct gs_past *past, uint64_t position, struct gs_past_record *record,
                        struct gs_problem *problem) {
    if (record->position == position && position != 0 && record->generation == past->reader->generation) {
        hide(past, record);
        return 0;
    }
    const struct gs_history_methods *methods = past->reader->methods;
    forget(record);
    int error = methods->record(past->reader, position, &record->bytes);
    if (error == 0 && !past->defers_versions) {
        uint64_t last = 0;
        uint64_t indexed = 0;
        error = methods->versions(past->reader, position, &record->versions);
        if (error == GS_ENOTFOUND && methods->extent(past->reader, &last, &indexed) == 0 && position <= indexed) {
            error = gs_index_note_damage(past->reader);
        }
    }
    if (error == 0) {
        error = decode(record);
    }
    if (error == 0) {
        hide(past, record);
    }
    if (error == GS_ECORRUPT) {
        gs_problem_set(problem, error, NULL, "log record %llu is damaged", (unsigned long long)position);
    }
    record->position = error == 0 ? position : 0;
    record->generation = past->reader->generation;
    return error;
}

/* The place that was used longest ago is taken; what is encoded in all of them is bounded, what is decoded with it. */
static struct gs_past_record *make_room(struct gs_past_records *records) {
    for (;;) {
        size_t bytes = 0;
        int oldest = 0;
        int largest = 0;
        for (int i = 0; i < GS_PAST_RECORDS_MAX; i++) {
            bytes += records->items[i].bytes.length;
            oldest = records->used[i] < records->used[oldest] ? i : oldest;
            bool larger = records->items[i].bytes.length > records->items[largest].bytes.length;
            largest = larger ? i : largest;
        }
        if (bytes <= GS_PAST_RECORDS_BYTES_MAX) {
            records->used[oldest] = ++records->uses;
            return &records->items[oldest];
        }
        gs_past_record_close(&records->items[largest]);
        records->used[largest] = 0;
    }
}

int gs_past_records_get(const struct gs_past *past, struct gs_past_records *records, uint64_t position,
                        struct gs_past_record **ret_record, struct gs_problem *problem) {
    struct gs_past_record *record = NULL;
    for (int i = 0; i < GS_PAST_RECORDS_MAX && record == NULL; i++) {
        if (records->items[i].position == position) {
            records->used[i] = ++records->uses;
            record = &records->items[i];
        }
    }
    record = record != NULL ? record : make_room(records);
    *ret_record = record;
    return gs_past_record_load(past, position, record, problem);
}

void gs_past_records_close(struct gs_past_records *records) {
    for (int i = 0; i < GS_PAST_RECORDS_MAX; i++) {
        gs_past_record_close(&records->items[i]);
    }
}
