#include "node/history/audit_source.h"

#include "node/base/items.h"
#include "node/core/timers/timers.h"
#include "node/history/event_cursor.h"
#include "node/model/internal_types.h"

#include <stdio.h>

enum { SLICE_WORK = 8192 /* records and changes that one call reads */ };

static bool is_for_clients(struct gs_slice type) {
    const size_t length = strlen(GS_HOME_PREFIX);
    return !gs_type_is_internal(type) && (type.length < length || memcmp(type.bytes, GS_HOME_PREFIX, length) != 0);
}

/* The first aggregate is the entry's target, and the others get references. */
static void derive_entry(struct gs_audit *audit, const gs_origin *origin, const struct gs_event *event) {
    if (event->actor.length == 0 || gs_slice_is(event->actor, GS_TIMER_ACTOR)) {
        return;
    }
    char action[GS_AUDIT_TEXT_MAX];
    char path[GS_AUDIT_TEXT_MAX];
    struct gs_buffer id = {0};
    gs_past_event_id_write(origin, event->seq, &id);
    (void)snprintf(action, sizeof action, "audit.derived (%.*s)", (int)event->event_type.length,
                   (const char *)event->event_type.bytes);
    struct gs_audit_entry entry = {.kind = GS_AUDIT_WRITE,
                                   .time_ms = gs_hlc_ms(event->clock),
                                   .subject = event->actor,
                                   .address = gs_characters_of("unknown"),
                                   .action = gs_characters_of(action),
                                   .status = 200,
                                   .request_id = gs_slice_make(id.bytes, id.length)};
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        if (is_for_clients(on->aggregate_type)) {
            (void)snprintf(path, sizeof path, GS_AUDIT_AGGREGATES "%.*s/%.*s", (int)on->aggregate_type.length,
                           (const char *)on->aggregate_type.bytes, (int)on->aggregate_id.length,
                           (const char *)on->aggregate_id.bytes);
            entry.target = gs_characters_of(path);
            gs_audit_add_derived(audit, &entry);
            entry.is_reference = true;
        }
    }
    gs_buffer_close(&id);
}

/* Returns false if the record has events beyond the gap, so that the next call must read it again. */
static bool visit(struct gs_log_audit_source *source, const struct gs_past_record *record, struct gs_audit_gap *gap) {
    const struct gs_batch_head *head = &record->head;
    const gs_origin own = gs_origin_derive(source->key, &head->incarnation);
    if (!gs_origin_equal(&own, &head->origin)) {
        return true;
    }
    if (source->goes_back) {
        source->newest = head->clock_last > source->newest ? head->clock_last : source->newest;
        source->goes_back = head->clock_first > gap->after;
        return source->goes_back;
    }
    for (const struct gs_event *event = record->events; event < record->events + head->count; event++) {
        if (event->clock > gap->until) {
            gap->reached = gap->until;
            return false;
        }
        if (event->clock > gap->after && !gs_audit_spans_have(&gap->spans, event->clock)) {
            derive_entry(gap->audit, &own, event);
        }
        gap->reached = event->clock > gap->reached ? event->clock : gap->reached;
    }
    return true;
}

/* A damaged record is skipped, because it may never be repaired. */
static int search(struct gs_log_audit_source *source, struct gs_event_cursor *cursor, struct gs_log_span log,
                  struct gs_audit_gap *gap) {
    for (uint64_t work = 0; work < SLICE_WORK; work++) {
        if (source->position <= log.base) {
            source->position = log.base + 1;
            source->goes_back = false;
        }
        if (source->position > log.last) {
            gap->reached = gap->until;
            return 0;
        }
        const bool went_back = source->goes_back;
        const int error = gs_event_cursor_seek(cursor, source->position, 0);
        if (error != 0 && error != GS_ECORRUPT && error != GS_ENOTFOUND) {
            return error;
        }
        for (uint32_t i = 0; error == 0 && i < cursor->record->head.count; i++) {
            work += cursor->record->events[i].change_count;
        }
        if (error != 0 || visit(source, cursor->record, gap)) {
            source->position = went_back ? source->position - 1 : source->position + 1;
        } else if (!went_back) {
            return 0;
        }
    }
    return 0;
}

static void derive(struct gs_audit_source *base, struct gs_audit_gap *gap) {
    struct gs_log_audit_source *source = (struct gs_log_audit_source *)base;
    struct gs_past past = {.defers_versions = true};
    if (gs_history_borrow_early(source->pool, &past.reader) != 0) {
        return;
    }
    struct gs_event_cursor cursor = {.past = &past};
    struct gs_base begin = {0};
    uint64_t last = 0;
    uint64_t indexed = 0;
    if (past.reader->methods->base(past.reader, &begin) == 0 &&
        past.reader->methods->extent(past.reader, &last, &indexed) == 0) {
        if (source->reached != gap->after || source->generation != past.reader->generation) {
            source->position = last;
            source->generation = past.reader->generation;
            source->goes_back = true;
            source->newest = 0;
        }
        gap->has_read = search(source, &cursor, (struct gs_log_span){begin.position, last}, gap) == 0;
        gap->newest = source->goes_back ? gap->newest : source->newest;
        source->reached = gap->reached;
    }
    gs_base_close(&begin);
    gs_event_cursor_close(&cursor);
    gs_history_return(source->pool, past.reader);
}

static bool is_open(struct gs_audit_source *base) {
    return gs_history_pool_is_attached(((struct gs_log_audit_source *)base)->pool);
}

static void hold(struct gs_audit_source *base, gs_hlc clock) {
    gs_history_hold_unaudited(((struct gs_log_audit_source *)base)->pool, clock);
}

void gs_log_audit_source_init(struct gs_log_audit_source *source, struct gs_history_pool *pool,
                              const gs_public_key *key) {
    *source = (struct gs_log_audit_source){
        .base = {.is_open = is_open, .derive = derive, .hold = hold, .erased = gs_history_pool_erased(pool)},
        .pool = pool,
        .key = key,
        .reached = UINT64_MAX};
}
