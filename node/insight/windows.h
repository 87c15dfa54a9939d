/* Sliding windows of tallies for the last minute, hour and day.
 *
 * Each window has GS_WINDOW_PARTS complete parts and the current one, of 5 seconds, 5 minutes or 2 hours. Parts are
 * aligned to the Unix epoch, so they match across nodes. An event is counted in one part, in the shortest window that
 * covers it. An expired part is merged into the next longer window. A response covers the window's length and up to one
 * more part, starting exactly at gs_windows_begin.
 *
 * Events are counted by their timestamps, and may arrive in any order. The current time never decreases, and a later
 * event is counted at the current time. */
#ifndef GS_NODE_INSIGHT_WINDOWS_H
#define GS_NODE_INSIGHT_WINDOWS_H

#include "node/insight/tally.h"

enum gs_window { GS_WINDOW_MINUTE, GS_WINDOW_HOUR, GS_WINDOW_DAY, GS_WINDOW_COUNT };
enum { GS_WINDOW_PARTS = 12 };

/* The name ("1m", "1h", "24h") and the length of each window. */
extern const char *const gs_window_names[GS_WINDOW_COUNT];
extern const uint64_t gs_window_ms[GS_WINDOW_COUNT];

struct gs_windows {
    const struct gs_tally_kind *kind;
    struct gs_memory *memory; /* the allocator for the statistics; borrowed */
    uint64_t now_ms;
    struct {
        uint64_t number; /* The index of this time interval, counted from 1970. */
        void *tally;     /* The interval's statistics, or NULL if it has none; owned. */
    } parts[GS_WINDOW_COUNT][GS_WINDOW_PARTS + 1];
    uint64_t lost_ms; /* Some data before this time was dropped for lack of memory. It is 0 if none was. */
};

void gs_windows_open(struct gs_windows *windows, const struct gs_tally_kind *kind, struct gs_memory *memory);
void gs_windows_close(struct gs_windows *windows);

/* Advances the current time to `now_ms`, unless it is already later. */
void gs_windows_advance(struct gs_windows *windows, uint64_t now_ms);
/* Returns the tally (statistics) of the interval that contains `at_ms`. It is valid until the windows' time advances.
 * Returns NULL if `at_ms` is more than a day ago or memory runs out. */
void *gs_windows_at(struct gs_windows *windows, uint64_t at_ms);
/* Merges the statistics of all intervals in `window` into `tally`. Returns 0, or GS_ENOMEM after a partial merge. */
int gs_windows_gather(const struct gs_windows *windows, enum gs_window window, void *tally);
/* Returns the start of the period that a window covers. */
uint64_t gs_windows_begin(enum gs_window window, uint64_t now_ms);

#endif
