#include "node/core/timers/dropped.h"

#include <globalstate/timers.h>

#include <string.h>

enum { LISTED_MAX = 256 };

static void write_text(struct gs_buffer *out, const char *text) {
    gs_write_str(out, text, strlen(text));
}

static void write_member(struct gs_buffer *out, const char *name, struct gs_slice text) {
    write_text(out, name);
    gs_write_str(out, text.bytes, text.length);
}

static void write_record(const struct gs_timer *timer, struct gs_slice reason, struct gs_buffer *out) {
    gs_write_map(out, 3);
    write_member(out, "action", timer->action);
    write_member(out, "key", timer->key);
    write_member(out, "reason", reason);
}

/* The reason may quote the player's input, so the event names the player, and an erasure finds it. */
void gs_timer_write_skipped(const struct gs_timer *timer, struct gs_slice reason, struct gs_buffer *out) {
    gs_write_map(out, timer->player.length > 0 ? 2 : 1);
    write_text(out, "data");
    write_record(timer, reason, out);
    if (timer->player.length > 0) {
        write_text(out, "metadata");
        gs_write_map(out, 1);
        write_member(out, "player", timer->player);
    }
}

struct listing {
    struct gs_buffer *out; /* NULL: the timers are only counted */
    uint32_t count;
};

static int list_timer(void *context, const struct gs_timer *timer) {
    struct listing *listing = context;
    if (listing->count++ < LISTED_MAX && listing->out != NULL) {
        write_record(timer, gs_slice_make("expired", strlen("expired")), listing->out);
    }
    return 0;
}

uint32_t gs_timers_write_expired(const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    struct listing all = {0};
    (void)gs_aggregate_visit_timers(aggregate, list_timer, &all);
    if (all.count > 0) {
        gs_write_map(out, 1);
        write_text(out, "data");
        gs_write_map(out, 1);
        write_text(out, "skippedTimers");
        gs_write_array(out, all.count < LISTED_MAX ? all.count : LISTED_MAX);
        (void)gs_aggregate_visit_timers(aggregate, list_timer, &(struct listing){.out = out});
    }
    return all.count;
}
