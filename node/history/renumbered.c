#include "node/history/renumbered.h"

#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/history/rollback/rollback_causality.h"

#include <string.h>

enum { PAGE = 64 };

static bool has_merged(const struct gs_past *past, const struct gs_origin_name *origin) {
    return origin != NULL && origin->merged.count > 0 && past->region != NULL &&
           strcmp(origin->region, past->region) == 0;
}

static bool is_of_return(const struct gs_event_cursor *cursor) {
    const gs_origin *writer = &cursor->record->head.origin;
    return has_merged(cursor->past, gs_past_origin(cursor->past, writer)) &&
           (gs_past_is_copy(cursor->past, writer, cursor->event->seq) ||
            gs_slice_is(cursor->event->event_type, GS_SKIP_EVENT_TYPE));
}

/* The number has stayed if its event preceded the first one that the next return wrote. */
int gs_past_is_renumbered(const struct gs_past *past, struct gs_slice type, struct gs_slice id, uint64_t version) {
    bool has_returned = false;
    for (uint32_t i = 0; i < past->origin_count; i++) {
        has_returned = has_returned || has_merged(past, &past->origins[i]);
    }
    struct gs_history_range range = {.first = version};
    int result = has_returned ? past->reader->methods->version(past->reader, type, id, &range.last) : 0;
    if (result != 0 || range.last <= version) {
        return result;
    }
    struct gs_event_cursor cursor = {.past = past};
    struct gs_versions versions;
    struct gs_logged named = {0};
    struct gs_logged merged = {0};
    gs_versions_begin(&versions, past->reader, type, id, range, PAGE);
    for (const struct gs_history_entry *entry;
         merged.seq == 0 && (entry = gs_versions_next(&versions, &result)) != NULL;) {
        result = gs_event_cursor_visit(&cursor, type, id, entry);
        if (result == 0 && (entry->version == version || is_of_return(&cursor))) {
            *(entry->version == version ? &named : &merged) =
                (struct gs_logged){cursor.record->head.origin, cursor.event->seq, entry->position};
        }
    }
    gs_event_cursor_close(&cursor);
    if (result != 0 || merged.seq == 0 || named.seq == 0) {
        return result;
    }
    struct gs_past signed_only = *past;
    signed_only.region = NULL; /* so that only the dependencies count, and not the order of this log */
    struct gs_causality causality = {.past = &signed_only};
    result = gs_origin_equal(&named.origin, &merged.origin) ? 0 : gs_causality_has_seen(&causality, &merged, named);
    gs_causality_close(&causality);
    return result < 0 ? result : !result;
}
