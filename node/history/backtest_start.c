/* Finds where a time range begins in the log. Remote events can arrive late, so clocks do not increase with position. A
 * local event's clock, however, exceeds those of all earlier events in the log, so a binary search finds the last local
 * record before the range. */
#include "node/history/backtest.h"

#include <string.h>

/* The records scanned for a local one. A region that rarely writes starts earlier than necessary. */
enum { SCAN_MAX = 256 };

struct search {
    struct gs_history_reader *reader;
    const gs_origin *own;
    struct gs_buffer bytes;
};

/* Finds the first local record in [from, end). The position is 0 if none is near. */
static int find_own(struct search *search, uint64_t from, uint64_t end, uint64_t *ret_position, uint64_t *ret_ms) {
    int error = 0;
    *ret_position = 0;
    for (uint64_t at = from; error == 0 && at < end && at < from + SCAN_MAX; at++) {
        struct gs_record record;
        struct gs_batch_head head;
        search->bytes.length = 0;
        error = search->reader->methods->record(search->reader, at, &search->bytes);
        if (error == GS_ENOTFOUND) {
            error = 0; /* it is gone */
            continue;
        }
        error = error != 0 ? error : gs_record_parse(gs_slice_make(search->bytes.bytes, search->bytes.length), &record);
        error = error != 0 ? error : gs_batch_parse_head(record.batch.bytes, record.batch.length, &head);
        if (error == 0 && memcmp(&head.origin, search->own, sizeof head.origin) == 0) {
            *ret_position = at;
            *ret_ms = gs_hlc_ms(head.clock_last);
            return 0;
        }
    }
    return error;
}

int gs_backtest_find_start(struct gs_history_reader *reader, const gs_origin *own, uint64_t ms, uint64_t first,
                           uint64_t last, uint64_t *ret_position) {
    struct search search = {.reader = reader, .own = own};
    uint64_t low = first;
    uint64_t high = last + 1;
    int error = 0;
    while (error == 0 && low < high) {
        uint64_t middle = low + (high - low) / 2;
        uint64_t found = 0;
        uint64_t found_ms = 0;
        error = find_own(&search, middle, high, &found, &found_ms);
        if (found > 0 && found_ms < ms) {
            low = found + 1;
        } else {
            high = middle;
        }
    }
    gs_buffer_close(&search.bytes);
    *ret_position = low;
    return error;
}
