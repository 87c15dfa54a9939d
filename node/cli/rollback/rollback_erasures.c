#include "node/cli/rollback/rollback_erasures.h"

#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/model/actor.h"
#include "node/model/erasure.h"

#include "gossip/actor.h"

#include <inttypes.h>

enum { LINES_MAX = 100 };

struct check {
    struct gs_event_filter filter; /* selects the events of one aggregate, whatever their subject */
    uint64_t count;
    bool has_erasure;
};

static void report(struct check *check, struct gs_slice id, struct gs_slice aggregate, const char *why) {
    if (check->count++ < LINES_MAX) {
        gs_print("erased: %.*s stays in effect on %.*s, and %s\n", (int)id.length, (const char *)id.bytes,
                 (int)aggregate.length, (const char *)aggregate.bytes, why);
    }
}

static int note_erasure(void *context, struct gs_slice event) {
    (void)event;
    ((struct check *)context)->has_erasure = true;
    return 1;
}

/* A player's own call keeps its actor, so it has matched if it is the subject's. */
static int report_unattributed(void *context, struct gs_slice event) {
    struct check *check = context;
    const struct gs_slice actor = gs_map_text(event, "actor");
    if (gs_item_is_true(gs_map_get(event, "dataErased")) && !gs_actor_is_player(actor) &&
        !gs_slice_is(actor, GS_ERASED_ACTOR)) {
        report(check, gs_map_text(event, "eventId"), check->filter.aggregate, "may have been written for this subject");
    }
    return 0;
}

static void report_spent(struct check *check, const struct gs_event_group *matches) {
    for (uint32_t i = 0; i < matches->count; i++) {
        const struct gs_found_event *cause = matches->events[i];
        const struct gs_found_amount *spent = NULL;
        for (uint32_t later = i; cause->has_erased_side && spent == NULL && later-- > 0;) {
            spent = matches->events[later]->has_erased_side ? NULL : gs_found_spent(matches->events[later], cause);
        }
        if (spent != NULL) {
            report(check, gs_characters_of(cause->id), spent->aggregate->entry.key, "its gain would be refunded");
        }
    }
}

bool gs_rollback_check_erasures(struct gs_shards *shards, const struct gs_event_filter *filter,
                                const struct gs_found_events *found) {
    GS_ASSERT(filter->subject != NULL);
    const struct gs_event_filter erasures = {
        .since_ms = filter->since_ms, .until_ms = UINT64_MAX, .event_type = GS_ERASE_EVENT_TYPE};
    struct check check = {.filter = *filter};
    check.filter.subject = NULL;
    int error = 0;
    while (gs_shards_next(shards)) {
        const struct gs_found_shard *shard = &found->shards[shards->current.index];
        if (error == 0 && (shards->failed >> shards->current.index & 1) == 0) {
            error = gs_rollback_visit(shards, &erasures, note_erasure, &check);
        }
        for (void *each = NULL;
             error == 0 && check.has_erasure && (each = gs_table_next(&shard->aggregates, each)) != NULL;) {
            const struct gs_found_aggregate *aggregate = each;
            check.filter.aggregate = aggregate->entry.key;
            error = aggregate->is_erased ? 0 : gs_rollback_visit(shards, &check.filter, report_unattributed, &check);
        }
        report_spent(&check, &shard->matches);
    }
    if (error != 0) {
        gs_print("The search for events with erased data has failed: %s\n", gs_error_message(error));
    } else if (check.count > LINES_MAX) {
        gs_print("%" PRIu64 " more lines are not shown; see the histories of the aggregates.\n",
                 check.count - LINES_MAX);
    } else if (check.count == 0 && check.has_erasure) {
        gs_print("An aggregate was erased after --since. If a server changed it for this subject, that event stays.\n");
    }
    return error == 0 && check.count == 0;
}
