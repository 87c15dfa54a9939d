/* The state of the modules in waits/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_WAITS_PRIVATE_H
#define GS_NODE_CORE_WAITS_PRIVATE_H

#include "node/base/order.h"
#include "node/core/waits/waits.h"

/* The wait queue (waits.h). */
struct gs_waits {
    struct gs_wait_line {
        struct gs_command *oldest, *newest;
        uint32_t count;
        uint64_t due_mono_ms; /* unless the line is empty, no command in it has an earlier deadline */
    } lines[GS_LINE_COUNT];
    struct gs_stored_waits {
        struct gs_order by_time, by_need;
        size_t bytes;
        uint64_t last_number;
        bool news;           /* a confirmation has arrived */
    } stored;                /* the indexes of GS_LINE_STORED (confirmations.h) */
    struct gs_vector copied; /* owned; what peers have confirmed, also on links that have closed since (copies.h) */
    bool saves_copied;
    uint64_t saved_seq, saved_mono_ms; /* this region's last event in the saved `copied`, and when that was saved */
    uint32_t unanswered;               /* the shell's commands that the core has taken and not returned */
    bool news;                         /* something has changed that may unblock a command */
    bool shut;                         /* no more commands may wait */
    uint64_t started_mono_ms;          /* the time of the core's first step */
    uint64_t scan_mono_ms;             /* when the next client's deadline is due (deadlines.h), or 0 */
};

static inline uint64_t gs_waits_due(const struct gs_waits *waits, enum gs_line line) {
    return waits->lines[line].count > 0 ? waits->lines[line].due_mono_ms : UINT64_MAX;
}

#endif
