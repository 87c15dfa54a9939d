#include "node/service/live/progress.h"

#include <stdlib.h>
#include <string.h>

enum { ORIGINS_FIRST = 4 };

void gs_live_progress_close(struct gs_live_progress *progress) {
    free(progress->origins);
    *progress = (struct gs_live_progress){0};
}

void gs_live_progress_copy(const struct gs_live_progress *progress, struct gs_live_progress *ret_copy) {
    struct gs_origin_progress *origins = calloc(progress->origin_count + 1, sizeof *origins);
    if (progress->origin_count > 0) {
        memcpy(origins, progress->origins, progress->origin_count * sizeof *origins);
    }
    *ret_copy = *progress;
    ret_copy->origins = origins;
    ret_copy->origin_capacity = progress->origin_count + 1;
}

static struct gs_origin_progress *find(const struct gs_live_progress *progress, const gs_origin *origin) {
    for (uint32_t i = 0; i < progress->origin_count; i++) {
        if (gs_origin_equal(&progress->origins[i].origin, origin)) {
            return &progress->origins[i];
        }
    }
    return NULL;
}

const struct gs_origin_progress *gs_live_progress_find(const struct gs_live_progress *progress,
                                                       const gs_origin *origin) {
    return find(progress, origin);
}

struct gs_origin_progress *gs_live_progress_add(struct gs_live_progress *progress, const gs_origin *origin) {
    struct gs_origin_progress *entry = find(progress, origin);
    if (entry == NULL) {
        gs_array_grow(NULL, (void *)&progress->origins, progress->origin_count, &progress->origin_capacity,
                      ORIGINS_FIRST, sizeof *entry);
        entry = &progress->origins[progress->origin_count++];
        *entry = (struct gs_origin_progress){.origin = *origin};
    }
    return entry;
}

bool gs_live_progress_has(const struct gs_live_progress *progress, const struct gs_journal_record *record,
                          const struct gs_journal_change *change) {
    const struct gs_origin_progress *entry = find(progress, &record->origin);
    uint64_t seq = record->first_seq + change->event;
    return (record->position == progress->position && change->event < progress->event) ||
           (entry != NULL && (seq <= entry->passed || (seq == entry->passed + 1 && change->part < entry->parts)));
}

static void raise_passed(struct gs_origin_progress *entry, uint64_t seq, uint32_t prefix) {
    if (seq > entry->passed) {
        entry->passed = seq;
        entry->prefix = prefix;
        entry->parts = 0;
    }
}

void gs_live_progress_pass_heads(struct gs_live_progress *progress, const struct gs_causal_head *heads,
                                 uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        struct gs_origin_progress *entry = gs_live_progress_add(progress, &heads[i].origin);
        raise_passed(entry, heads[i].seq, heads[i].prefix);
    }
}

void gs_live_progress_skip(struct gs_live_progress *progress, uint64_t position) {
    progress->position = position;
    progress->event = progress->index = 0;
    if (progress->window_end == 0 || position < progress->window_end) {
        return;
    }
    progress->window_end = 0;
    progress->inherited = false;
    for (uint32_t i = 0; i < progress->origin_count; i++) {
        raise_passed(&progress->origins[i], progress->origins[i].limit, progress->origins[i].limit_prefix);
        progress->origins[i].first = progress->origins[i].limit = 0;
    }
}

void gs_live_progress_pass(struct gs_live_progress *progress, const struct gs_journal_record *record, uint32_t index) {
    struct gs_origin_progress *entry = gs_live_progress_add(progress, &record->origin);
    bool whole = index >= record->change_count;
    uint32_t event = whole ? record->event_count : record->changes[index].event;
    uint32_t before = progress->event < record->event_count ? progress->event : record->event_count;
    /* a cursor's token may say less than its offset */
    raise_passed(entry, record->first_seq + before - 1, before > 0 ? record->prefix : record->previous_prefix);
    if (progress->window_end != 0 && entry->first == 0) {
        entry->first = entry->passed + 1;
    }
    raise_passed(entry, record->first_seq + event - 1, record->prefix);
    if (whole) {
        gs_live_progress_skip(progress, record->position + 1);
        return;
    }
    if (record->first_seq + event == entry->passed + 1 && record->changes[index].part > entry->parts) {
        entry->parts = record->changes[index].part;
    }
    progress->event = event > before ? event : before;
    progress->index = index;
}

void gs_live_progress_restart_window(struct gs_live_progress *progress) {
    for (uint32_t i = 0; progress->window_end != 0 && i < progress->origin_count; i++) {
        struct gs_origin_progress *entry = &progress->origins[i];
        entry->first = entry->parts > 0 ? entry->passed + 2 : 0; /* an event that is passed in part does not count */
    }
}

void gs_live_progress_open_window(struct gs_live_progress *progress, uint64_t end, const struct gs_causal_head *heads,
                                  uint32_t head_count) {
    for (uint32_t i = 0; i < head_count; i++) {
        struct gs_origin_progress *entry = gs_live_progress_add(progress, &heads[i].origin);
        entry->limit = heads[i].seq;
        entry->limit_prefix = heads[i].prefix;
    }
    progress->window_end = end;
    progress->window++;
    gs_live_progress_restart_window(progress);
}
