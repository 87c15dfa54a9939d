#include "node/history/overtaken.h"

#include <string.h>

enum { PAGE = 64 };

static bool is_ours(const struct gs_past *past, const gs_public_key *key, const gs_origin *origin) {
    const struct gs_origin_name *name = gs_past_origin(past, origin);
    return name != NULL && memcmp(&name->key, key, sizeof name->key) == 0;
}

static bool is_of(const struct gs_event_change *change, struct gs_slice type, struct gs_slice id) {
    return gs_slice_compare(change->aggregate_type, type) == 0 && gs_slice_compare(change->aggregate_id, id) == 0;
}

/* The node's own events and rollbacks break no rule. */
static bool is_own(const struct gs_event *event) {
    return event->event_type.length >= 3 && memcmp(event->event_type.bytes, "gs.", 3) == 0;
}

static int tell(const struct gs_overtaken_looking *looking, const struct gs_event_change *of,
                const struct gs_history_entry *entry, struct gs_problem *problem) {
    struct gs_past_record *record = NULL;
    int error = gs_past_records_get(looking->past, looking->past->records, entry->position, &record, problem);
    if (error != 0 || !is_ours(looking->past, &looking->key, &record->head.origin)) {
        return error;
    }
    const struct gs_event *event = entry->event < record->head.count ? &record->events[entry->event] : NULL;
    for (uint32_t i = 0; event != NULL && !is_own(event) && i < event->change_count; i++) {
        if (is_of(&event->changes[i], of->aggregate_type, of->aggregate_id)) {
            const struct gs_overtaken overtaken = {
                .position = entry->position, .event = entry->event, .change = i, .clock = entry->clock};
            return looking->found(looking->context, &overtaken);
        }
    }
    return 0;
}

/* Back from the change's version for as long as what came before it was written later. Behind the first that was not,
 * that one has told of what it overtook itself. */
static int look_back(const struct gs_overtaken_looking *looking, const struct gs_event_change *change, uint64_t version,
                     struct gs_problem *problem) {
    struct gs_history_reader *reader = looking->past->reader;
    struct gs_history_entry entries[PAGE];
    struct gs_history_range range = {.first = 1, .last = version - 1, .descending = true};
    uint32_t count = PAGE;
    int error = 0;
    bool later = true;
    while (error == 0 && later && count == PAGE && range.last > 0) {
        error = reader->methods->entries(reader, change->aggregate_type, change->aggregate_id, &range, entries, PAGE,
                                         &count);
        for (uint32_t i = 0; error == 0 && later && i < count; i++) {
            later = entries[i].clock > change->delta.clock;
            error = later ? tell(looking, change, &entries[i], problem) : 0;
            range.last = entries[i].version - 1;
        }
    }
    return error;
}

static int tell_inherited(const struct gs_overtaken_looking *looking, const struct gs_past_record *record) {
    const struct gs_origin_name *writer = gs_past_origin(looking->past, &record->head.origin);
    int error = 0;
    for (uint32_t i = 0; writer != NULL && writer->is_inherited && error == 0 && i < record->head.count; i++) {
        const struct gs_event *event = &record->events[i];
        for (uint32_t j = 0; error == 0 && !is_own(event) && j < event->change_count; j++) {
            const struct gs_overtaken inherited = {
                .position = record->position, .event = i, .change = j, .clock = event->clock};
            bool wanted = looking->wants(looking->context, event->changes[j].aggregate_type);
            error = wanted ? looking->found(looking->context, &inherited) : 0;
        }
    }
    return error;
}

int gs_overtaken_find(const struct gs_overtaken_looking *looking, uint64_t position, struct gs_problem *problem) {
    struct gs_past_record record = {0}; /* not a shared one: those change while one looks back */
    int error = gs_past_record_load(looking->past, position, &record, problem);
    struct gs_slice versions = gs_slice_make(record.versions.bytes, record.versions.length);
    uint32_t index = 0; /* in what is left of them */
    bool ours = error == 0 && is_ours(looking->past, &looking->key, &record.head.origin);
    error = error == 0 ? tell_inherited(looking, &record) : error;
    for (uint32_t i = 0; error == 0 && !ours && i < record.head.count; i++) {
        for (uint32_t j = 0; error == 0 && j < record.events[i].change_count; j++, index++) {
            const struct gs_event_change *change = &record.events[i].changes[j];
            struct gs_version_vector vector = {0};
            uint64_t version = 0;
            if (change->delta.count == 0 || !looking->wants(looking->context, change->aggregate_type)) {
                continue;
            }
            error = gs_version_list_skip(&versions, index);
            index = 0;
            error = error == 0 ? gs_version_list_get(versions, 0, &version, &vector) : error;
            error = error == 0 ? look_back(looking, change, version, problem) : error;
            gs_version_vector_close(&vector);
        }
    }
    gs_past_record_close(&record);
    return error;
}

/* Who asks what a counter had gained: the events of its aggregate that come before one. */
struct gaining {
    const struct gs_past *past;
    const struct gs_event_change *change;
    int error;
    struct gs_problem *problem;
};

static bool same_path(const struct gs_path *a, const struct gs_path *b) {
    bool same = a->depth == b->depth;
    for (uint32_t i = 0; same && i < a->depth; i++) {
        same = gs_slice_compare(a->names[i], b->names[i]) == 0;
    }
    return same;
}

static int64_t add_gains(struct gaining *gaining, const struct gs_history_entry *entry, const struct gs_path *path) {
    const struct gs_event_change *of = gaining->change;
    struct gs_past_record *record = NULL;
    int64_t sum = 0;
    gaining->error =
        gs_past_records_get(gaining->past, gaining->past->records, entry->position, &record, gaining->problem);
    const struct gs_event *event =
        gaining->error == 0 && entry->event < record->head.count ? &record->events[entry->event] : NULL;
    for (uint32_t i = 0; event != NULL && i < event->change_count; i++) {
        const struct gs_delta *delta = &event->changes[i].delta;
        for (uint32_t j = 0; is_of(&event->changes[i], of->aggregate_type, of->aggregate_id) && j < delta->count; j++) {
            int64_t gain = same_path(&delta->changes[j].path, path) ? gs_change_gain(&delta->changes[j]) : 0;
            sum = __builtin_add_overflow(sum, gain, &sum) ? INT64_MAX : sum;
        }
    }
    return sum;
}

static int64_t tell_gained(void *context, const struct gs_schema_field *rule, const struct gs_path *path) {
    struct gaining *gaining = context;
    const struct gs_event_change *change = gaining->change;
    struct gs_history_reader *reader = gaining->past->reader;
    struct gs_history_entry entries[PAGE];
    uint64_t span_ms = rule->gain_seconds * UINT64_C(1000);
    uint64_t now_ms = gs_hlc_ms(change->delta.clock);
    struct gs_history_range range = {.first = 1, .descending = true};
    gaining->error = reader->methods->version(reader, change->aggregate_type, change->aggregate_id, &range.last);
    uint32_t count = PAGE;
    int64_t sum = 0;
    while (gaining->error == 0 && count == PAGE && range.last > 0) {
        gaining->error = reader->methods->entries(reader, change->aggregate_type, change->aggregate_id, &range, entries,
                                                  PAGE, &count);
        bool any = false;
        for (uint32_t i = 0; gaining->error == 0 && i < count; i++) {
            bool recent = gs_hlc_ms(entries[i].clock) + span_ms > now_ms;
            int64_t gained =
                recent && entries[i].clock < change->delta.clock ? add_gains(gaining, &entries[i], path) : 0;
            sum = __builtin_add_overflow(sum, gained, &sum) ? INT64_MAX : sum;
            any = any || recent;
            range.last = entries[i].version - 1;
        }
        count = any ? count : 0; /* a page of older ones: what lies behind it is older still, but for stragglers */
    }
    return sum;
}

int gs_overtaken_judge(const struct gs_past *past, const struct gs_overtaken *overtaken, const struct gs_schema *schema,
                       struct gs_past_record *ret_record, struct gs_past_state *ret_state,
                       struct gs_violations *violations, struct gs_problem *problem) {
    int error = gs_past_record_load(past, overtaken->position, ret_record, problem);
    if (error != 0) {
        return error;
    }
    const struct gs_event_change *change = &ret_record->events[overtaken->event].changes[overtaken->change];
    const struct gs_past_point point = {
        .kind = GS_POINT_BEFORE, .clock = overtaken->clock, .origin = ret_record->head.origin};
    struct gaining gaining = {.past = past, .change = change, .problem = problem};
    error = gs_past_rebuild(past, change->aggregate_type, change->aggregate_id, &point, ret_state, problem);
    if (error == 0) {
        error = gs_schema_judge(schema, ret_state->aggregate, &change->delta, tell_gained, &gaining, violations);
    }
    return error != 0 ? error : gaining.error;
}
