#include "node/runtime/jobs/insight_keeper.h"

#include "node/base/clock.h"
#include "node/history/locate.h"

#include <stdlib.h>

#define WEEK_MS (UINT64_C(7) * 24 * 3600 * 1000)

enum { FIRST_AFTER_MS = 50, ROUND_EVERY_MS = 1000, ROUND_MS = 500 };

struct gs_insight_keeper {
    struct gs_gateway *gateway;
    struct gs_pooled_job pooled;
    /* The running round owns the following members. */
    struct gs_insight_reads reads; /* the totals at the last sample */
    bool filling;
    uint64_t position, last; /* the read position, and the log's last record when reading began */
    uint64_t since_ms;       /* older events are not needed, or were removed */
};

/* Finds the position just before the first record, from `low` on, whose time is `since_ms` or later. Records are
 * ordered by time, except for late arrivals. */
static int search(struct gs_history_reader *reader, uint64_t low, uint64_t high, uint64_t since_ms, uint64_t *ret) {
    int error = 0;
    while (error == 0 && low < high) {
        uint64_t middle = low + (high - low) / 2;
        struct gs_located found = {0};
        error = gs_locate_record(reader, middle + 1, &found);
        bool early = error == 0 && gs_hlc_ms(found.head.clock_last) < since_ms;
        low = early ? middle + 1 : low;
        high = early ? high : middle;
    }
    *ret = low;
    return error;
}

/* Finds where to begin, and the time from which the counts will be complete: `since_ms`, or the start of the log if
 * that is later. */
static int find_start(struct gs_insight_keeper *keeper, struct gs_history_reader *reader, uint64_t since_ms) {
    struct gs_base base = {0};
    struct gs_located found = {0};
    uint64_t indexed = 0;
    int error = reader->methods->extent(reader, &keeper->last, &indexed);
    error = error == 0 ? reader->methods->base(reader, &base) : error;
    uint64_t first = keeper->last > GS_INSIGHT_RECORDS_MAX ? keeper->last - GS_INSIGHT_RECORDS_MAX : 0;
    first = base.position > first ? base.position : first;
    error = error == 0 ? search(reader, first, keeper->last, since_ms, &keeper->position) : error;
    keeper->since_ms = keeper->position > 0 ? since_ms : 0;
    if (error == 0 && keeper->position == first && first > 0) {
        uint64_t gone_ms = gs_hlc_ms(base.clock);
        if (first > base.position) {
            error = gs_locate_record(reader, first, &found);
            gone_ms = error == 0 ? gs_hlc_ms(found.head.clock_last) : 0;
        }
        keeper->since_ms = gone_ms > since_ms ? gone_ms : since_ms;
    }
    gs_base_close(&base);
    return error;
}

/* Reads some of the missing records. It skips damaged and removed ones. */
static void fill(struct gs_insight_keeper *keeper, struct gs_insight_feed *feed, struct gs_history_reader *reader) {
    struct gs_buffer bytes = {0};
    uint64_t end_ms = gs_mono_ms() + ROUND_MS;
    while (keeper->position < keeper->last && gs_mono_ms() < end_ms) {
        bytes.length = 0;
        int error = reader->methods->record(reader, keeper->position + 1, &bytes);
        if (error == GS_ESTORE || error == GS_EIO) {
            break;
        }
        if (error == 0) {
            (void)gs_insight_feed_fill(feed, gs_slice_make(bytes.bytes, bytes.length));
        }
        keeper->position++;
    }
    gs_buffer_close(&bytes);
    if (keeper->position >= keeper->last) {
        keeper->filling = false;
        gs_insight_feed_filled(feed, keeper->since_ms);
    }
}

static void backfill_from_log(struct gs_insight_keeper *keeper, struct gs_insight_feed *feed) {
    struct gs_history_reader *reader = NULL;
    uint64_t since_ms = 0;
    uint64_t week_ms = gs_wall_ms() - WEEK_MS;
    if ((!keeper->filling && !gs_insight_feed_lacks(feed, &since_ms)) ||
        gs_history_borrow_for_job(gs_gateway_history(keeper->gateway), true, &reader) != 0) {
        return;
    }
    if (!keeper->filling) {
        keeper->filling = find_start(keeper, reader, since_ms > week_ms ? since_ms : week_ms) == 0;
    }
    if (keeper->filling) {
        fill(keeper, feed, reader);
    }
    gs_history_return_from_job(gs_gateway_history(keeper->gateway), reader);
}

static void note_reads(struct gs_insight_keeper *keeper, struct gs_insight_feed *feed) {
    struct gs_node_status status;
    gs_gateway_status(keeper->gateway, &status);
    const struct gs_redis_stats *redis = &status.redis;
    const struct gs_insight_reads now = {.hits = status.cache_hits + status.reads_from[1],
                                         .misses = status.reads_from[2] + status.reads_from[3],
                                         .far_hits = redis->hits,
                                         .far_misses = redis->misses + redis->away + redis->timed_out};
    const struct gs_insight_reads since = {.hits = now.hits - keeper->reads.hits,
                                           .misses = now.misses - keeper->reads.misses,
                                           .far_hits = now.far_hits - keeper->reads.far_hits,
                                           .far_misses = now.far_misses - keeper->reads.far_misses};
    keeper->reads = now;
    gs_insight_reads(gs_insight_feed_lock(feed), gs_wall_ms(), &since);
    gs_insight_feed_unlock(feed);
}

static void run_round(void *context) {
    struct gs_insight_keeper *keeper = context;
    struct gs_insight_feed *feed = gs_gateway_insight(keeper->gateway);
    note_reads(keeper, feed);
    if (gs_gateway_catching_up_since(keeper->gateway) == 0 && gs_mono_ms() >= gs_insight_feed_postponed_until(feed)) {
        backfill_from_log(keeper, feed);
    }
}

static const struct gs_background_kind kind = {
    .step = run_round, .ended = free, .is_low_priority = true, .period_ms = ROUND_EVERY_MS};

void gs_insight_keeper_start(struct gs_background_pool *pool, struct gs_gateway *gateway) {
    struct gs_insight_keeper *keeper = calloc(1, sizeof *keeper);
    keeper->gateway = gateway;
    gs_background_pool_add(pool, &keeper->pooled, &kind, keeper, FIRST_AFTER_MS);
}
