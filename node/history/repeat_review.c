#include "node/history/repeat_review.h"

#include "node/history/event_cursor.h"
#include "node/history/locate.h"

#include <stddef.h>
#include <string.h>

enum { PAGE = 64, EVENTS_MAX = 100000 /* for each aggregate */ };

/* Lowers `*position` to that of the first retained record that the author lacked. */
static int find_first_unseen(const struct gs_past *past, const struct gs_vector *seen, uint64_t *position) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < past->origin_count; i++) {
        const gs_origin *origin = &past->origins[i].origin;
        struct gs_located found = {0};
        error = gs_locate_event(past->reader, origin, gs_vector_seq(seen, origin) + 1, &found);
        *position = error == 0 && found.position < *position ? found.position : *position;
        error = error == GS_ENOTFOUND ? 0 : error;
    }
    return error;
}

/* The retry or confirmed repetition of an earlier lost call can have another effect than the author saw. Returns true
 * if the author lacked the event, and it removes something. */
static bool compare(struct gs_repeat *repeat, const struct gs_event_change *lost,
                    const struct gs_event_cursor *cursor) {
    const struct gs_delta *delta = &cursor->change->delta;
    if (delta->seq <= gs_vector_seq(&repeat->seen, &delta->origin)) {
        return false;
    }
    bool removes = false;
    for (uint32_t i = 0; i < delta->count; i++) {
        removes = removes || gs_change_removes(&delta->changes[i]);
    }
    if (gs_repeat_is_predecessor(repeat, &delta->origin, delta->seq) &&
        !(repeat->needs_same_state && (cursor->event->flags & GS_EVENT_CALL))) {
        return removes;
    }
    const struct gs_change *clash = gs_delta_find_clash(delta, &lost->delta);
    if (clash != NULL && clash->path.depth == 0) {
        gs_repeat_report(repeat, "the aggregate", lost, NULL, " has been deleted or has expired since");
    } else if (clash != NULL) {
        gs_repeat_report(repeat, "it would overwrite a later change of", lost, &clash->path, "");
    }
    for (uint32_t i = 0; repeat->needs_same_state && i < delta->count; i++) {
        if (!gs_change_is_incidental(&delta->changes[i])) {
            gs_repeat_report(repeat, "it depended on the state, and another write has changed", lost,
                             &delta->changes[i].path, "");
        }
    }
    return removes;
}

static int review(const struct gs_past *past, const struct gs_base *base, uint64_t first_unseen,
                  struct gs_review_memo *memos, struct gs_repeat *repeat, uint32_t index) {
    const struct gs_event_change *lost = &repeat->event->changes[index];
    const struct gs_slice type = lost->aggregate_type;
    int error = past->reader->methods->version(past->reader, type, lost->aggregate_id, &repeat->versions[index]);
    uint64_t unread = repeat->versions[index];
    struct gs_review_memo next = {.author = lost->delta.origin, .version = unread};
    gs_hash16("gs-lost-name-v1", type.bytes, type.length, lost->aggregate_id.bytes, lost->aggregate_id.length,
              next.name);
    struct gs_review_memo *memo = &memos[next.name[0] % GS_REVIEW_MEMOS];
    const bool is_known = memcmp(memo, &next, offsetof(struct gs_review_memo, version)) == 0 &&
                          !repeat->needs_same_state && gs_delta_find_clash(&lost->delta, &lost->delta) == NULL;
    const uint64_t known = is_known ? memo->version : 0;
    bool has_removals = false;
    if (error != 0 || unread <= known) {
        return error;
    }
    const bool retains_unseen =
        gs_vector_covers(&repeat->seen, &base->heads) && gs_base_floor(base, type) < first_unseen;
    struct gs_event_cursor cursor = {.past = past};
    struct gs_versions versions;
    gs_versions_begin(&versions, past->reader, type, lost->aggregate_id,
                      (struct gs_history_range){.first = known + 1, .last = unread, .descending = true}, PAGE);
    for (const struct gs_history_entry *entry; repeat->conflict[0] == '\0' &&
                                               (entry = gs_versions_next(&versions, &error)) != NULL &&
                                               (!retains_unseen || entry->position >= first_unseen);) {
        unread = entry->version - 1;
        error = gs_event_cursor_visit(&cursor, type, lost->aggregate_id, entry);
        has_removals |= error == 0 && compare(repeat, lost, &cursor);
        if (repeat->versions[index] - unread > EVENTS_MAX) {
            gs_repeat_report(repeat, "the node cannot check all later events of", lost, NULL, "");
        }
    }
    gs_event_cursor_close(&cursor);
    if (error == 0 && unread > known && !retains_unseen) {
        gs_repeat_report(repeat, "this region's log may lack later events of", lost, NULL,
                         ", but another region's may have them");
    }
    *memo = error == 0 && !has_removals && repeat->conflict[0] == '\0' ? next : *memo;
    return error;
}

int gs_past_review_repeat(const struct gs_past *past, struct gs_review_memo memos[GS_REVIEW_MEMOS],
                          struct gs_repeat *repeat) {
    struct gs_base base = {0};
    uint64_t first_unseen = UINT64_MAX;
    int error = past->reader->methods->base(past->reader, &base);
    error = error != 0 ? error : find_first_unseen(past, &repeat->seen, &first_unseen);
    for (uint32_t i = 0; error == 0 && i < repeat->event->change_count; i++) {
        error = review(past, &base, first_unseen, memos, repeat, i);
    }
    gs_base_close(&base);
    return error;
}
