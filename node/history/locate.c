#include "node/history/locate.h"

#include "node/base/assertion.h"
#include "node/history/index_check.h"

enum { NEWEST = 8 /* entries that are checked before a binary search of the rest */ };

/* Reads by position if `origin` is NULL. */
static int read_head(struct gs_history_reader *reader, const gs_origin *origin, uint64_t at, struct gs_located *found) {
    struct gs_buffer own = {0};
    struct gs_buffer *bytes = found->bytes != NULL ? found->bytes : &own;
    struct gs_record record;
    bytes->length = 0;
    int error = origin != NULL ? reader->methods->origin_record(reader, origin, at, bytes, &at)
                               : reader->methods->record(reader, at, bytes);
    if (error == 0 && (gs_record_parse(gs_slice_make(bytes->bytes, bytes->length), &record) != 0 ||
                       (found->needs_hash ? gs_batch_parse_head : gs_batch_read_head)(
                           record.batch.bytes, record.batch.length, &found->head) != 0)) {
        error = GS_ECORRUPT;
    }
    found->position = error == 0 ? at : found->position;
    gs_buffer_close(&own);
    return error;
}

int gs_locate_record(struct gs_history_reader *reader, uint64_t position, struct gs_located *found) {
    return read_head(reader, NULL, position, found);
}

int gs_locate_event(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, struct gs_located *found) {
    GS_ASSERT(origin != NULL);
    return read_head(reader, origin, seq, found);
}

int gs_locate_version(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                      struct gs_history_range range, struct gs_history_entry *ret_entry) {
    uint32_t count = 0;
    const int error = reader->methods->entries(reader, type, id, &range, ret_entry, 1, &count);
    return error == 0 && count == 0 ? GS_ENOTFOUND : error;
}

static bool precedes(const struct gs_history_entry *entry, uint64_t position, uint32_t number) {
    return entry->position < position || (entry->position == position && entry->event < number);
}

int gs_locate_before(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t position,
                     uint32_t number, uint64_t newest, uint64_t *ret_version) {
    struct gs_history_entry entries[NEWEST];
    const struct gs_history_range range = {.first = 1, .last = newest, .descending = true};
    uint32_t count = 0;
    int error = reader->methods->entries(reader, type, id, &range, entries, NEWEST, &count);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        if (precedes(&entries[i], position, number)) {
            *ret_version = entries[i].version;
            return 0;
        }
    }
    uint64_t low = 0;                                                    /* a version before the event */
    uint64_t high = count > 0 ? entries[count - 1].version : newest + 1; /* a version at or after it */
    while (error == 0 && low + 1 < high) {
        const struct gs_history_range upper = {.first = low + ((high - low) / 2), .last = high - 1};
        error = gs_locate_version(reader, type, id, upper, entries);
        if (error == 0 && precedes(entries, position, number)) {
            low = entries[0].version;
        } else {
            high = upper.first;
            error = error == GS_ENOTFOUND ? 0 : error;
        }
    }
    *ret_version = low;
    return error;
}

uint64_t gs_locate_floor(const struct gs_base *base, const struct gs_slice *types, uint32_t count) {
    uint64_t highest = count == 0 ? base->position : 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t floor = gs_base_floor(base, types[i]);
        highest = floor > highest ? floor : highest;
    }
    return highest;
}

void gs_versions_begin(struct gs_versions *versions, struct gs_history_reader *reader, struct gs_slice type,
                       struct gs_slice id, struct gs_history_range range, uint32_t page) {
    GS_ASSERT(page > 0 && page <= GS_VERSIONS_PAGE_MAX);
    versions->reader = reader; /* an initializer would also clear the entries */
    versions->type = type;
    versions->id = id;
    versions->range = range;
    versions->page = versions->count = versions->next = page;
}

/* Checks each gap in the page that was just read, and the one after it if the page is short. */
static int check_page(const struct gs_versions *versions) {
    const struct gs_history_range *range = &versions->range;
    const uint32_t count = versions->count;
    const bool is_short = count < versions->page;
    uint64_t due = range->descending && !is_short ? versions->entries[count - 1].version : range->first;
    int error = 0;
    due = due > 0 ? due : 1;
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        const uint64_t version = versions->entries[range->descending ? count - 1 - i : i].version;
        error = version > due ? gs_index_check_gap(versions->reader, versions->type, versions->id, due) : 0;
        due = version + 1;
    }
    const bool lacks_end = (range->descending || is_short) && due <= range->last;
    return error != 0 || !lacks_end ? error : gs_index_check_gap(versions->reader, versions->type, versions->id, due);
}

const struct gs_history_entry *gs_versions_next(struct gs_versions *versions, int *error) {
    struct gs_history_range *range = &versions->range;
    if (*error == 0 && versions->next == versions->page && range->first <= range->last) {
        versions->next = versions->count = 0;
        *error = versions->reader->methods->entries(versions->reader, versions->type, versions->id, range,
                                                    versions->entries, versions->page, &versions->count);
        *error = *error != 0 ? *error : check_page(versions);
        if (*error == 0 && versions->count > 0) {
            const uint64_t version = versions->entries[versions->count - 1].version;
            range->first = range->descending ? range->first : version + 1;
            range->last = range->descending ? version - 1 : range->last;
        }
    }
    return *error == 0 && versions->next < versions->count ? &versions->entries[versions->next++] : NULL;
}
