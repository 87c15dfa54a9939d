#include "node/service/subscriptions/regions.h"

#include "node/base/clock.h"
#include "node/service/subscriptions/foreign.h"
#include "node/service/subscriptions/member.h"

#include <stdlib.h>
#include <string.h>

/* Where an origin resumes. */
struct source {
    bool is_added;
    uint64_t seq;
    uint64_t delivered_ms; /* 0 if no region has delivered the origin */
    struct gs_queue_member member;
};

void gs_queue_regions_restart(struct gs_queue *queue) {
    gs_paused_close(&queue->paused);
    for (uint32_t i = 0; i < queue->reach.count && gs_queue_settings_has_regions(&queue->settings); i++) {
        const struct gs_causal_head *head = &queue->reach.heads[i];
        gs_paused_set(&queue->paused, &(struct gs_paused_origin){.origin = head->origin, .seq = head->seq});
    }
}

/* Replaces each source that is older than the member's position. `cursor` is scratch space. */
static int offer_member(const struct gs_queue *queue, const struct gs_queue_member *member,
                        struct gs_queue_sources wanted, struct gs_cursor *cursor, struct source *sources) {
    struct gs_arena arena = {0};
    struct gs_queue_settings settings = {0};
    struct gs_problem problem = {0};
    struct gs_place_statement statement = {0};
    struct gs_work work = {0};
    struct gs_paused paused = {0};
    int error = gs_queue_settings_read(member->settings, true, &arena, &settings, &problem);
    error = error != 0 ? error : gs_statement_read_place(member->place, &statement, &work);
    error = error != 0 ? error : gs_paused_read(member->paused, &paused);
    error = error != 0 || gs_cursor_parse(statement.cursor, cursor) ? error : GS_ECORRUPT;
    bool applies = error == 0 && (wanted.from.length == 0 || gs_slice_compare(wanted.from, settings.from) == 0) &&
                   (!wanted.has_same_filter || gs_queue_settings_filter_alike(&settings, &queue->settings));
    for (uint32_t i = 0; i < queue->past.origin_count && applies; i++) {
        const struct gs_origin_name *name = &queue->past.origins[i];
        struct gs_paused_origin position = gs_paused_get(&paused, &name->origin);
        if (gs_queue_settings_deliver(&settings, member->region, name->region)) {
            position.seq = cursor->has_cut ? gs_causal_token_seq(&cursor->cut, &name->origin) : 0;
            position.stopped_ms = member->written_ms;
        }
        if (sources[i].is_added && position.stopped_ms > sources[i].delivered_ms) {
            sources[i] = (struct source){
                .is_added = true, .seq = position.seq, .delivered_ms = position.stopped_ms, .member = *member};
        }
    }
    gs_paused_close(&paused);
    gs_work_close(&work);
    gs_arena_close(&arena);
    return error;
}

static bool is_parked(const struct gs_work *work, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < work->parked_count; i++) {
        if (work->parked[i].seq == seq && gs_origin_equal(&work->parked[i].origin, origin)) {
            return true;
        }
    }
    return false;
}

static bool is_listed(const struct gs_work *work, const gs_origin *origin, uint64_t seq) {
    return gs_work_find(work, origin, seq) != NULL || is_parked(work, origin, seq);
}

/* The other region's worker keeps the event until its lease expires. */
static int adopt_item(struct gs_queue *queue, const struct gs_work *theirs, struct gs_work_item item) {
    for (uint32_t i = 0; i < theirs->lease_count; i++) {
        item.due_ms = theirs->leases[i].number == item.lease ? theirs->leases[i].until_ms : item.due_ms;
    }
    item.lease = 0;
    int error = gs_queue_describe(queue, &item);
    if (error == 0) {
        gs_work_add(&queue->work, &item);
    }
    return error;
}

/* Adopts the origin's unfinished events. If one does not fit or was removed, `*seq` moves before it, so that it is
 * read again, or found to be missing. */
static int adopt_events(struct gs_queue *queue, const gs_origin *origin, const struct gs_queue_member *member,
                        uint64_t *seq) {
    struct gs_work *ours = &queue->work;
    struct gs_work theirs = {0};
    struct gs_place_statement statement;
    int error = gs_statement_read_place(member->place, &statement, &theirs);
    error = error != 0 ? error : gs_statement_read_parked(member->parked, &theirs);
    for (uint32_t i = 0; i < theirs.count && error == 0; i++) {
        const struct gs_work_item *item = &theirs.items[i];
        if (!gs_origin_equal(&item->origin, origin) || item->seq > *seq || is_listed(ours, origin, item->seq)) {
            continue;
        }
        error = ours->count < GS_WORK_ITEMS_MAX ? adopt_item(queue, &theirs, *item) : GS_ENOTFOUND;
        if (error == GS_ENOTFOUND) {
            error = 0;
            *seq = item->seq - 1;
        }
    }
    for (uint32_t i = 0; i < theirs.parked_count && error == 0; i++) {
        const struct gs_parked *parked = &theirs.parked[i];
        if (!gs_origin_equal(&parked->origin, origin) || parked->seq > *seq || is_listed(ours, origin, parked->seq)) {
            continue;
        }
        if (ours->parked_count < GS_PARKED_MAX) {
            gs_work_add_parked(ours, parked);
        } else {
            *seq = parked->seq - 1;
        }
    }
    gs_work_close(&theirs);
    return error;
}

static int resume(struct gs_queue *queue, const gs_origin *origin, const struct source *source) {
    uint64_t seq = source->seq;
    int error = source->delivered_ms > 0 ? adopt_events(queue, origin, &source->member, &seq) : 0;
    gs_work_drop_after(&queue->work, origin, seq);
    return error != 0 ? error : gs_reach_resume(&queue->reach, origin, seq, queue->past.reader);
}

/* Pauses the origins that are no longer delivered, and marks those that are added. */
static void compare_settings(struct gs_queue *queue, const struct gs_queue_settings *before, struct source *sources) {
    const struct gs_slice here = gs_slice_make(queue->region, strlen(queue->region));
    for (uint32_t i = 0; i < queue->past.origin_count; i++) {
        const struct gs_origin_name *name = &queue->past.origins[i];
        bool was_delivered = before != NULL && gs_queue_settings_deliver(before, here, name->region);
        bool is_delivered = gs_queue_settings_deliver(&queue->settings, here, name->region);
        sources[i] = (struct source){.is_added = is_delivered && !was_delivered,
                                     .seq = gs_paused_get(&queue->paused, &name->origin).seq};
        if (was_delivered && !is_delivered) {
            const struct gs_paused_origin entry = {
                .origin = name->origin, .seq = gs_reach_seq(&queue->reach, &name->origin), .stopped_ms = gs_wall_ms()};
            gs_paused_set(&queue->paused, &entry);
        }
    }
}

int gs_queue_regions_change(struct gs_queue *queue, const struct gs_queue_settings *before, struct gs_slice state,
                            struct gs_queue_sources wanted) {
    struct source *sources = calloc(queue->past.origin_count + 1, sizeof *sources);
    struct gs_cursor *cursor = malloc(sizeof *cursor);
    struct gs_items members = gs_items_of(state);
    struct gs_queue_member member;
    compare_settings(queue, before, sources);
    int error = 0;
    while (error == 0 && gs_queue_members_next(&members, &member)) {
        error = offer_member(queue, &member, wanted, cursor, sources);
    }
    for (uint32_t i = 0; i < queue->past.origin_count && error == 0; i++) {
        error = sources[i].is_added ? resume(queue, &queue->past.origins[i].origin, &sources[i]) : 0;
    }
    free(cursor);
    free(sources);
    return error != 0 ? error : gs_queue_drop_foreign(queue);
}
