#include "node/verdicts/past_gains.h"

#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/model/claims.h"
#include "node/model/import.h"
#include "node/verdicts/survivors.h"
#include "node/verdicts/violation_record.h"

#include <string.h>

enum { PAGE = 64 };

struct summing {
    struct gs_past_gains *gains;
    const struct gs_path *path;
    struct gs_arena arena;
    struct gs_event_name *compensated; /* by the events that were visited; a compensation follows its event */
    uint32_t count, capacity;
    struct gs_claims claims;
    int64_t sum;
};

static bool same_path(const struct gs_path *a, const struct gs_path *b) {
    bool same = a->depth == b->depth;
    for (uint32_t i = 0; same && i < a->depth; i++) {
        same = gs_slice_compare(a->names[i], b->names[i]) == 0;
    }
    return same;
}

static bool is_compensated(const struct summing *summing, const struct gs_delta *delta) {
    const struct gs_violating_event *violating =
        gs_violation_set_find(summing->gains->violation_set, &delta->origin, delta->seq);
    bool found = violating != NULL && violating->compensates && violating->state != GS_VIOLATION_STAYS;
    for (uint32_t i = 0; !found && i < summing->count; i++) {
        const struct gs_event_name *name = &summing->compensated[i];
        found = name->seq == delta->seq && gs_origin_equal(&name->origin, &delta->origin);
    }
    return found;
}

static void add_event(struct summing *summing, const struct gs_event *event, const struct gs_delta *delta) {
    struct gs_event_name violating;
    if (gs_violation_record_read(event, &violating) == GS_VIOLATION_COMPENSATED) {
        gs_arena_grow(&summing->arena, &summing->compensated, summing->count, &summing->capacity, 8, sizeof violating);
        summing->compensated[summing->count++] = violating;
        return;
    }
    if (!gs_delta_precedes(delta, &summing->gains->change->delta) || is_compensated(summing, delta) ||
        gs_is_admin_import(event->event_type)) {
        return;
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        int64_t gain = 0;
        if (same_path(&delta->changes[i].path, summing->path)) {
            gs_claims_add(&summing->claims, 0, &delta->changes[i], &gain);
        }
        if (__builtin_add_overflow(summing->sum, gain, &summing->sum)) {
            summing->sum = INT64_MAX;
        }
    }
}

int64_t gs_past_gains_sum(void *context, const struct gs_schema_field *rule, const struct gs_path *path) {
    struct gs_past_gains *gains = context;
    const struct gs_event_change *change = gains->change;
    struct gs_history_reader *reader = gains->past->reader;
    struct summing summing = {.gains = gains, .path = path};
    struct gs_event_cursor cursor = {.past = gains->past, .cache = gains->past->records};
    struct gs_history_range range = {.first = 1, .descending = true};
    struct gs_versions versions;
    uint64_t span_ms = rule->gain_seconds * UINT64_C(1000);
    bool goes_on = false; /* it ends at a page of events that are all too old, and had all been passed */
    memcpy(summing.claims.table.secret, gains->violation_set->episodes.secret, sizeof summing.claims.table.secret);
    int error = reader->methods->version(reader, change->aggregate_type, change->aggregate_id, &range.last);
    gs_versions_begin(&versions, reader, change->aggregate_type, change->aggregate_id, range, PAGE);
    for (const struct gs_history_entry *entry; (entry = gs_versions_next(&versions, &error)) != NULL;) {
        bool recent = gs_hlc_ms(entry->clock) + span_ms > gs_hlc_ms(change->delta.clock);
        if (recent && entry->clock <= change->delta.clock) {
            gains->events_read++;
            error = gs_event_cursor_visit(&cursor, change->aggregate_type, change->aggregate_id, entry);
            if (error == 0) {
                add_event(&summing, cursor.event, &cursor.change->delta);
            }
        }
        goes_on = goes_on || recent || entry->position > gains->earlier_position;
        if (gs_versions_ends_page(&versions)) {
            versions.range.last = goes_on ? versions.range.last : 0;
            goes_on = false;
        }
    }
    gs_event_cursor_close(&cursor);
    gs_claims_close(&summing.claims);
    gs_arena_close(&summing.arena);
    gains->error = gains->error != 0 ? gains->error : error;
    return summing.sum;
}
