#include "node/verdicts/sweep.h"

#include "node/core/exchange/update.h"
#include "node/history/locate.h"

#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 4096, WAYS = 8 };

/* An origin's last events on the most recently changed aggregates whose names have this bucket. */
struct gs_sweep_bucket {
    uint64_t rest; /* an upper bound for all other names */
    uint64_t seqs[WAYS];
    uint32_t names[WAYS];
};

/* The index of the first cursor whose origin is not less. */
static uint32_t lower_bound(const struct gs_sweep *sweep, const gs_origin *origin) {
    uint32_t low = 0;
    uint32_t high = sweep->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (gs_origin_compare(&sweep->cursors[middle].origin, origin) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct gs_sweep_cursor *gs_sweep_find(const struct gs_sweep *sweep, const gs_origin *origin) {
    uint32_t at = lower_bound(sweep, origin);
    return at < sweep->count && gs_origin_equal(&sweep->cursors[at].origin, origin) ? &sweep->cursors[at] : NULL;
}

struct gs_sweep_cursor *gs_sweep_obtain(struct gs_sweep *sweep, const gs_origin *origin) {
    struct gs_sweep_cursor *cursor = gs_sweep_find(sweep, origin);
    if (cursor != NULL) {
        return cursor;
    }
    gs_array_reserve((void **)&sweep->cursors, &sweep->capacity, sweep->count, sizeof *sweep->cursors);
    uint32_t at = lower_bound(sweep, origin);
    memmove(&sweep->cursors[at + 1], &sweep->cursors[at], (sweep->count++ - at) * sizeof *sweep->cursors);
    sweep->cursors[at] = (struct gs_sweep_cursor){.origin = *origin};
    return &sweep->cursors[at];
}

static void forget_latest(struct gs_sweep_cursor *cursor) {
    free(cursor->latest);
    cursor->latest = NULL;
}

void gs_sweep_begin(struct gs_sweep *sweep, const struct gs_command *command) {
    static const struct gs_verdict_origin unknown = {.is_complete = false};
    for (uint32_t i = 0; i < sweep->count; i++) {
        sweep->cursors[i].facts = &unknown;
    }
    for (uint32_t i = 0; i < command->result.origins.count; i++) {
        struct gs_sweep_cursor *cursor = gs_sweep_obtain(sweep, &command->result.origins.names[i].origin);
        cursor->facts = &command->request.origins.verdicts->origins[i];
        if (cursor->facts->is_complete && cursor->seq >= cursor->facts->seq) {
            forget_latest(cursor);
            gs_vector_close(&cursor->seen);
        }
    }
}

void gs_sweep_skip(struct gs_sweep_cursor *cursor, uint64_t seq) {
    if (seq > cursor->seq) {
        cursor->seq = cursor->floor = seq;
        gs_event_cursor_close(&cursor->events);
    }
}

/* The cursor's next event. A batch names only the dependencies that are new, so `seen` accumulates them. */
static int load_next(struct gs_sweep_cursor *cursor, const struct gs_past *past) {
    struct gs_event_cursor *events = &cursor->events;
    if (events->event != NULL && events->event->seq == cursor->seq + 1) {
        return 0;
    }
    const uint64_t loaded = events->event != NULL ? events->record->position : 0;
    events->past = past;
    int error = gs_event_cursor_find(events, &cursor->origin, cursor->seq + 1);
    const struct gs_past_record *record = events->record;
    for (uint32_t i = 0; error == 0 && record->position != loaded && i < record->head.dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(&record->head, i, &dep);
        error = dep.seq > gs_vector_seq(&cursor->seen, &dep.origin) ? gs_vector_set(&cursor->seen, &dep) : 0;
    }
    if (error != 0) {
        gs_event_cursor_close(events);
    }
    return error;
}

int gs_sweep_peek(struct gs_sweep *sweep, const struct gs_past *past, gs_hlc final_clock,
                  const struct gs_event_cursor **ret_next) {
    const struct gs_event_cursor *first = NULL;
    bool is_final = false;
    for (uint32_t i = 0; i < sweep->count; i++) {
        struct gs_sweep_cursor *cursor = &sweep->cursors[i];
        const struct gs_event_cursor *next = &cursor->events;
        if (cursor->seq >= cursor->facts->seq) {
            continue;
        }
        int error = load_next(cursor, past);
        if (error != 0) {
            return error;
        }
        if (first == NULL || next->event->clock < first->event->clock) { /* of equal clocks, the least origin */
            first = next;
            /* No region acknowledges an acknowledgement, and its place in the order does not matter. */
            is_final = next->event->change_count == 0 || next->event->clock <= final_clock ||
                       next->event->seq <= cursor->facts->acknowledged;
        }
    }
    *ret_next = is_final ? first : NULL;
    return 0;
}

void gs_sweep_pass_damaged(struct gs_sweep *sweep, const struct gs_past *past) {
    for (uint32_t i = 0; i < sweep->count; i++) {
        struct gs_sweep_cursor *cursor = &sweep->cursors[i];
        while (cursor->seq < cursor->facts->seq && load_next(cursor, past) == GS_ECORRUPT) {
            cursor->seq++;
        }
    }
}

/* FNV-1a. A collision costs a lookup in the history index. Returns the bucket, and other bits of the hash as a name. */
static uint32_t hash_name(const struct gs_event_change *change, uint32_t *ret_name) {
    const struct gs_slice names[] = {change->aggregate_type, change->aggregate_id};
    uint64_t hash = UINT64_C(14695981039346656037);
    for (size_t i = 0; i < 2; i++) {
        for (size_t j = 0; j < names[i].length; j++) {
            hash = (hash ^ names[i].bytes[j]) * UINT64_C(1099511628211);
        }
    }
    *ret_name = (uint32_t)hash;
    return (uint32_t)(hash ^ hash >> 32) % BUCKETS;
}

/* Returns the entry with the name, or else the oldest one. */
static int find_way(const struct gs_sweep_bucket *bucket, uint32_t name) {
    int way = 0;
    for (int i = 1; i < WAYS && bucket->names[way] != name; i++) {
        way = bucket->names[i] == name || bucket->seqs[i] < bucket->seqs[way] ? i : way;
    }
    return way;
}

static uint64_t latest_of(const struct gs_sweep_cursor *cursor, const struct gs_event_change *change) {
    uint32_t name = 0;
    const struct gs_sweep_bucket *bucket = &cursor->latest[hash_name(change, &name)];
    const int way = find_way(bucket, name);
    return bucket->names[way] == name && bucket->seqs[way] > 0 ? bucket->seqs[way] : bucket->rest;
}

void gs_sweep_pass(struct gs_sweep *sweep, const struct gs_event_cursor *next) {
    struct gs_sweep_cursor *cursor = gs_sweep_find(sweep, &next->record->head.origin);
    const struct gs_event *event = next->event;
    if (cursor->latest == NULL && event->change_count > 0) {
        cursor->latest = calloc(BUCKETS, sizeof *cursor->latest);
        for (uint32_t i = 0; i < BUCKETS; i++) {
            cursor->latest[i].rest = cursor->seq;
        }
    }
    for (uint32_t i = 0; cursor->latest != NULL && i < event->change_count; i++) {
        uint32_t name = 0;
        struct gs_sweep_bucket *bucket = &cursor->latest[hash_name(&event->changes[i], &name)];
        const int way = find_way(bucket, name);
        bucket->rest = bucket->names[way] != name && bucket->seqs[way] > 0 ? bucket->seqs[way] : bucket->rest;
        bucket->names[way] = name;
        bucket->seqs[way] = event->seq;
    }
    cursor->seq = event->seq;
    if (event->change_count > 0) {
        sweep->clock = gs_hlc_observe(sweep->clock, event->clock);
    }
}

uint64_t gs_sweep_position(const struct gs_sweep *sweep, uint64_t limit) {
    for (uint32_t i = 0; i < sweep->count; i++) {
        const struct gs_sweep_cursor *cursor = &sweep->cursors[i];
        const uint64_t position = cursor->events.event != NULL ? cursor->events.record->position : 0;
        if (cursor->seq < cursor->facts->seq && position <= limit) {
            limit = position > 0 ? position - 1 : 0;
        }
    }
    return limit;
}

static bool has_applied(const struct gs_sweep_cursor *writer, const struct gs_sweep_cursor *other, uint64_t seq) {
    return other == writer || seq <= other->floor || seq <= gs_vector_seq(&writer->seen, &other->origin);
}

bool gs_sweep_may_be_overtaken(const struct gs_sweep *sweep, const gs_origin *writer,
                               const struct gs_event_change *change) {
    const struct gs_sweep_cursor *cursor = gs_sweep_find(sweep, writer);
    for (uint32_t i = 0; i < sweep->count; i++) {
        const struct gs_sweep_cursor *other = &sweep->cursors[i];
        if (!has_applied(cursor, other, other->seq) &&
            (other->latest == NULL || !has_applied(cursor, other, latest_of(other, change)))) {
            return true;
        }
    }
    return false;
}

bool gs_sweep_has_seen_all(const struct gs_sweep *sweep, const struct gs_past *past,
                           const struct gs_event_change *change) {
    const struct gs_sweep_cursor *writer = gs_sweep_find(sweep, &change->delta.origin);
    struct gs_history_range last = {0};
    struct gs_event_cursor newest = {.past = past, .cache = past->records};
    struct gs_version_vector vector = {0};
    struct gs_history_entry entry;
    const int error =
        past->reader->methods->version(past->reader, change->aggregate_type, change->aggregate_id, &last.last);
    last.first = last.last;
    bool has_seen = error == 0 &&
                    gs_locate_version(past->reader, change->aggregate_type, change->aggregate_id, last, &entry) == 0 &&
                    gs_event_cursor_visit(&newest, change->aggregate_type, change->aggregate_id, &entry) == 0 &&
                    gs_event_cursor_version(&newest, newest.change, &(uint64_t){0}, &vector) == 0;
    for (uint32_t i = 0; has_seen && i < vector.count; i++) {
        gs_origin origin;
        const bool is_known = past->reader->methods->origin(past->reader, vector.pairs[i].origin, &origin) == 0;
        const struct gs_sweep_cursor *other = is_known ? gs_sweep_find(sweep, &origin) : NULL;
        has_seen = other != NULL && has_applied(writer, other, vector.pairs[i].seq);
    }
    gs_version_vector_close(&vector);
    gs_event_cursor_close(&newest);
    return has_seen;
}

bool gs_sweep_is_overtaken(const struct gs_sweep *sweep, const gs_origin *writer, const struct gs_context *earlier) {
    const struct gs_sweep_cursor *cursor = gs_sweep_find(sweep, writer);
    for (uint32_t i = 0; i < earlier->count; i++) {
        const struct gs_sweep_cursor *other = gs_sweep_find(sweep, &earlier->entries[i].origin);
        if (other != NULL && !has_applied(cursor, other, gs_context_seq(earlier, &other->origin))) {
            return true;
        }
    }
    return false;
}

void gs_sweep_end(struct gs_sweep *sweep) {
    for (uint32_t i = 0; i < sweep->count; i++) {
        gs_event_cursor_close(&sweep->cursors[i].events);
    }
}

void gs_sweep_close(struct gs_sweep *sweep) {
    gs_sweep_end(sweep);
    for (uint32_t i = 0; i < sweep->count; i++) {
        forget_latest(&sweep->cursors[i]);
        gs_vector_close(&sweep->cursors[i].seen);
    }
    free(sweep->cursors);
    *sweep = (struct gs_sweep){0};
}
