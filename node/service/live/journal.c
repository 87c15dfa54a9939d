#include "node/service/live/journal.h"

#include "node/model/event_types.h"

#include <globalstate/expiry.h>

#include <stdlib.h>
#include <string.h>

static void evict(struct gs_journal *journal, uint32_t slot) {
    if (journal->records[slot] != NULL) {
        journal->bytes -= journal->records[slot]->bytes;
        free(journal->records[slot]);
        journal->records[slot] = NULL;
    }
}

void gs_journal_close(struct gs_journal *journal) {
    for (uint32_t slot = 0; journal->bytes > 0; slot++) {
        evict(journal, slot);
    }
    free((void *)journal->records);
    *journal = (struct gs_journal){0};
}

void gs_journal_follow_erasures(struct gs_journal *journal, uint64_t generation) {
    if (journal->erased == generation) {
        return;
    }
    for (uint32_t slot = 0; journal->has_events && slot < GS_JOURNAL_RECORDS_MAX; slot++) {
        if (journal->records[slot] != NULL && journal->records[slot]->events != NULL) {
            evict(journal, slot);
        }
    }
    journal->has_events = false;
    journal->erased = generation;
}

const struct gs_journal_record *gs_journal_find(const struct gs_journal *journal, uint64_t position) {
    const struct gs_journal_record *record =
        journal->records != NULL ? journal->records[position % GS_JOURNAL_RECORDS_MAX] : NULL;
    return record != NULL && record->position == position ? record : NULL;
}

/* A summary with room for the changes, the events and then their names. */
static struct gs_journal_record *allocate(const struct gs_past_record *record, bool with_events) {
    uint32_t count = 0;
    size_t bytes = sizeof(struct gs_journal_record);
    for (uint32_t i = 0; i < record->head.count; i++) {
        if (with_events) {
            bytes +=
                sizeof(struct gs_journal_event) + record->events[i].event_type.length + record->events[i].actor.length;
        }
        for (uint32_t j = 0; j < record->events[i].change_count; j++, count++) {
            const struct gs_event_change *change = &record->events[i].changes[j];
            bytes += sizeof(struct gs_journal_change) + change->aggregate_type.length + change->aggregate_id.length;
        }
    }
    struct gs_journal_record *summary = malloc(bytes);
    *summary = (struct gs_journal_record){.position = record->position,
                                          .origin = record->head.origin,
                                          .first_seq = record->head.first_seq,
                                          .prefix = gs_cursor_prefix(&record->head.hash),
                                          .previous_prefix = gs_cursor_prefix(&record->head.prev_hash),
                                          .event_count = record->head.count,
                                          .change_count = count,
                                          .bytes = bytes};
    summary->events = with_events ? (struct gs_journal_event *)(summary->changes + count) : NULL;
    return summary;
}

static struct gs_slice copy_name(uint8_t **names, struct gs_slice name) {
    if (name.length > 0) {
        memcpy(*names, name.bytes, name.length);
    }
    *names += name.length;
    return gs_slice_make(*names - name.length, name.length);
}

void gs_journal_name_copy(const struct gs_journal_change *change, struct gs_journal_name *ret_name) {
    uint8_t *names = ret_name->bytes;
    ret_name->type = copy_name(&names, change->type);
    ret_name->id = copy_name(&names, change->id);
}

static int fill(struct gs_journal_record *summary, const struct gs_recent *recent,
                const struct gs_event_cursor *cursor) {
    const struct gs_past_record *record = cursor->record;
    struct gs_slice versions = gs_slice_make(record->versions.bytes, record->versions.length);
    struct gs_version_vector vector = {0};
    struct gs_journal_change *next = summary->changes;
    uint8_t *names = summary->events != NULL ? (uint8_t *)(summary->events + summary->event_count)
                                             : (uint8_t *)(summary->changes + summary->change_count);
    int error = 0;
    for (uint32_t i = 0; i < record->head.count && error == 0; i++) {
        if (summary->events != NULL) {
            summary->events[i].type = copy_name(&names, record->events[i].event_type);
            summary->events[i].actor = copy_name(&names, record->events[i].actor);
        }
        for (uint32_t j = 0; j < record->events[i].change_count && error == 0; j++, next++) {
            const struct gs_event_change *change = &record->events[i].changes[j];
            *next =
                (struct gs_journal_change){.event = i, .part = j, .is_foreign = !gs_event_cursor_owns(cursor, change)};
            next->type = copy_name(&names, change->aggregate_type);
            next->id = copy_name(&names, change->aggregate_id);
            next->hash = gs_recent_hash(recent, next->type, next->id);
            next->type_hash = gs_recent_hash(recent, next->type, (struct gs_slice){0});
            error = gs_version_number_read(&versions, &next->version);
            error = error == 0 ? gs_version_vector_read(&versions, &vector) : error;
            next->clock = record->events[i].clock;
            next->is_plain = vector.count == 1 && gs_event_type_has(record->events[i].event_type, GS_EVENTS_PLAY) &&
                             !change->delta.erases && !gs_delta_changes_expiry(&change->delta) &&
                             !gs_past_is_copy(cursor->past, &record->head.origin, record->events[i].seq);
        }
    }
    gs_version_vector_close(&vector);
    return error;
}

int gs_journal_add(struct gs_journal *journal, const struct gs_recent *recent, const struct gs_event_cursor *cursor,
                   bool with_events, const struct gs_journal_record **ret_summary) {
    const struct gs_past_record *record = cursor->record;
    if (journal->records == NULL) {
        journal->records =
            (struct gs_journal_record **)calloc(GS_JOURNAL_RECORDS_MAX, sizeof(struct gs_journal_record *));
    }
    struct gs_journal_record *summary = allocate(record, with_events);
    int error = fill(summary, recent, cursor);
    if (error != 0) {
        free(summary);
        return error;
    }
    uint32_t slot = (uint32_t)(record->position % GS_JOURNAL_RECORDS_MAX);
    evict(journal, slot);
    while (journal->bytes > 0 && journal->bytes + summary->bytes > GS_JOURNAL_BYTES_MAX) {
        evict(journal, journal->hand);
        journal->hand = (journal->hand + 1) % GS_JOURNAL_RECORDS_MAX;
    }
    journal->records[slot] = summary;
    journal->bytes += summary->bytes;
    journal->has_events = journal->has_events || with_events;
    *ret_summary = summary;
    return 0;
}
