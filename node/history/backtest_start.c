/* Finds where a time range begins in the log. Remote events can arrive late, so clocks do not increase with position. A
 * local event's clock, however, exceeds those of all earlier events in the log, so a binary search finds the last local
 * record before the range. */
#include "node/history/backtest.h"

#include "node/history/locate.h"

/* The records scanned for a local one. A region that rarely writes starts earlier than necessary. */
enum { SCAN_MAX = 256 };

/* Finds the first local record in [from, end). GS_ENOTFOUND if none is near. */
static int find_own(struct gs_history_reader *reader, const gs_origin *own, uint64_t from, uint64_t end,
                    struct gs_located *found) {
    int error = GS_ENOTFOUND;
    for (uint64_t at = from; error == GS_ENOTFOUND && at < end && at < from + SCAN_MAX; at++) {
        error = gs_locate_record(reader, at, found);
        error = error == 0 && !gs_origin_equal(&found->head.origin, own) ? GS_ENOTFOUND : error;
    }
    return error;
}

int gs_backtest_find_start(struct gs_history_reader *reader, const gs_origin *own, uint64_t ms, uint64_t first,
                           uint64_t last, uint64_t *ret_position) {
    uint64_t low = first;
    uint64_t high = last + 1;
    int error = 0;
    while (error == 0 && low < high) {
        uint64_t middle = low + (high - low) / 2;
        struct gs_located found = {0};
        error = find_own(reader, own, middle, high, &found);
        if (error == 0 && gs_hlc_ms(found.head.clock_last) < ms) {
            low = found.position + 1;
        } else {
            high = middle;
            error = error == GS_ENOTFOUND ? 0 : error;
        }
    }
    *ret_position = low;
    return error;
}
