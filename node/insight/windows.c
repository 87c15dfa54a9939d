#include "node/insight/windows.h"

#include <globalstate/error.h>

#define MINUTE_MS UINT64_C(60000)

const char *const gs_window_names[GS_WINDOW_COUNT] = {"1m", "1h", "24h"};
const uint64_t gs_window_ms[GS_WINDOW_COUNT] = {MINUTE_MS, 60 * MINUTE_MS, 24 * 60 * MINUTE_MS};

static uint64_t part_of(enum gs_window window, uint64_t ms) {
    return ms / (gs_window_ms[window] / GS_WINDOW_PARTS);
}

uint64_t gs_windows_begin(enum gs_window window, uint64_t now_ms) {
    uint64_t part = part_of(window, now_ms);
    return part > GS_WINDOW_PARTS ? (part - GS_WINDOW_PARTS) * (gs_window_ms[window] / GS_WINDOW_PARTS) : 0;
}

void gs_windows_open(struct gs_windows *windows, const struct gs_tally_kind *kind, struct gs_memory *memory) {
    *windows = (struct gs_windows){.kind = kind, .memory = memory};
}

static void drop(struct gs_windows *windows, void **tally) {
    if (*tally != NULL) {
        windows->kind->close(*tally, windows->memory);
        gs_memory_free(windows->memory, *tally, windows->kind->size);
        *tally = NULL;
    }
}

void gs_windows_close(struct gs_windows *windows) {
    for (int window = 0; window < GS_WINDOW_COUNT; window++) {
        for (int i = 0; i <= GS_WINDOW_PARTS; i++) {
            drop(windows, &windows->parts[window][i].tally);
        }
    }
}

static void lose(struct gs_windows *windows, uint64_t at_ms) {
    windows->lost_ms = at_ms >= windows->lost_ms ? at_ms + 1 : windows->lost_ms;
}

/* The part that a time is in, of the first window from `window` on that reaches back to it. */
static void *find(struct gs_windows *windows, int window, uint64_t at_ms) {
    while (window < GS_WINDOW_COUNT && at_ms < gs_windows_begin((enum gs_window)window, windows->now_ms)) {
        window++;
    }
    if (window == GS_WINDOW_COUNT) {
        return NULL;
    }
    uint64_t number = part_of((enum gs_window)window, at_ms);
    uint32_t place = (uint32_t)(number % (GS_WINDOW_PARTS + 1));
    if (windows->parts[window][place].tally == NULL) {
        windows->parts[window][place].number = number;
        windows->parts[window][place].tally = gs_memory_zalloc(windows->memory, windows->kind->size);
        if (windows->parts[window][place].tally == NULL) {
            lose(windows, at_ms);
        }
    }
    return windows->parts[window][place].tally;
}

/* Expired parts move into a longer window or are dropped. The longest window advances first, to free its slots. */
void gs_windows_advance(struct gs_windows *windows, uint64_t now_ms) {
    bool same = part_of(GS_WINDOW_MINUTE, now_ms) == part_of(GS_WINDOW_MINUTE, windows->now_ms);
    if (now_ms <= windows->now_ms) {
        return;
    }
    windows->now_ms = now_ms;
    if (same) {
        return; /* the parts of the other windows end with one of these */
    }
    for (int window = GS_WINDOW_COUNT - 1; window >= 0; window--) {
        uint64_t now = part_of((enum gs_window)window, now_ms);
        for (int i = 0; i <= GS_WINDOW_PARTS; i++) {
            uint64_t number = windows->parts[window][i].number;
            void *old = windows->parts[window][i].tally;
            if (old == NULL || number + GS_WINDOW_PARTS >= now) {
                continue;
            }
            uint64_t begin_ms = number * (gs_window_ms[window] / GS_WINDOW_PARTS);
            void *next = find(windows, window + 1, begin_ms);
            if (next != NULL && windows->kind->merge(next, windows->memory, old) != 0) {
                lose(windows, begin_ms);
            }
            drop(windows, &windows->parts[window][i].tally);
        }
    }
}

void *gs_windows_at(struct gs_windows *windows, uint64_t at_ms) {
    gs_windows_advance(windows, at_ms);
    return find(windows, 0, at_ms);
}

int gs_windows_gather(const struct gs_windows *windows, enum gs_window window, void *tally) {
    int error = 0;
    for (int shorter = 0; shorter <= (int)window; shorter++) {
        for (int i = 0; i <= GS_WINDOW_PARTS; i++) {
            if (windows->parts[shorter][i].tally != NULL) {
                int failed = windows->kind->merge(tally, windows->memory, windows->parts[shorter][i].tally);
                error = error != 0 ? error : failed;
            }
        }
    }
    return error;
}
