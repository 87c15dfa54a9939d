/* Tallies by time, for answers about the last minute, hour and day.
 *
 * Each window has GS_WINDOW_PARTS parts of equal length and the one that time is in: of 5 seconds, 5 minutes and 2
 * hours. They begin at whole multiples of their length since 1970, so those of different nodes are the same. An event
 * is counted in one part only, the shortest whose window still reaches back to it; a part that leaves its window is
 * merged into the one of the next window that its time is in. So an event costs one tally, and what an answer covers is
 * the window's length and up to one part more: `gs_windows_begin` says since when, and every count is of exactly that
 * time.
 *
 * Time is that of events. It may come in any order, and never goes back: what lies ahead of it is counted as of now. */
#ifndef GS_NODE_INSIGHT_WINDOWS_H
#define GS_NODE_INSIGHT_WINDOWS_H

#include "node/insight/tally.h"

enum gs_window { GS_WINDOW_MINUTE, GS_WINDOW_HOUR, GS_WINDOW_DAY, GS_WINDOW_COUNT };
enum { GS_WINDOW_PARTS = 12 };

/* Of a window: "1m", "1h", "24h"; and its length. */
extern const char *const gs_window_names[GS_WINDOW_COUNT];
extern const uint64_t gs_window_ms[GS_WINDOW_COUNT];

struct gs_windows {
    const struct gs_tally_kind *kind;
    struct gs_memory *memory; /* borrowed */
    uint64_t now_ms;
    struct {
        uint64_t number; /* of the part since 1970 */
        void *tally;     /* owned; NULL: nothing came */
    } parts[GS_WINDOW_COUNT][GS_WINDOW_PARTS + 1];
    uint64_t lost_ms; /* there was no memory for some of what came before then; 0: there was for all */
};

void gs_windows_open(struct gs_windows *windows, const struct gs_tally_kind *kind, struct gs_memory *memory);
void gs_windows_close(struct gs_windows *windows);

/* It is `now_ms`, or later. */
void gs_windows_turn(struct gs_windows *windows, uint64_t now_ms);
/* The tally for what happened at `at_ms`; borrowed until time turns. NULL: that was more than a day ago, or there is no
 * memory. */
void *gs_windows_at(struct gs_windows *windows, uint64_t at_ms);
/* Adds all that a window covers to `tally`. 0 or GS_ENOMEM (then some is missing). */
int gs_windows_gather(const struct gs_windows *windows, enum gs_window window, void *tally);
/* Since when a window reaches back. */
uint64_t gs_windows_begin(enum gs_window window, uint64_t now_ms);

#endif
