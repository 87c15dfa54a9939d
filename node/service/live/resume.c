#include "node/service/live/resume.h"

#include "node/history/locate.h"
#include "node/service/live/cached_reader.h"
#include "node/service/live/catch_up.h"
#include "node/service/live/players.h"
#include "node/service/live/scan.h"
#include "node/service/request/fault.h"

#include <globalstate/codec.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* annex := flags, checksum, (run, tick)?, (selector, last id)?, ([origin, parts, first, limit]…)? as MessagePack.
 * The high bits of the flags are the XOR of the prefixes of the limits ahead, or 0. */
enum { HAS_VOLATILE = 1, HAS_SNAPSHOT = 2, HAS_ORIGINS = 4, HAS_WINDOW = 8, LIMITS_SHIFT = 8 };
enum { ANNEX_ORIGINS_MAX = 24 /* with more, a cursor has no window */ };

static uint32_t checksum(const struct gs_live_query *query, uint64_t position, uint64_t event,
                         const uint8_t log[GS_CURSOR_LOG_SIZE]) {
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    uint8_t bytes[(3 * sizeof(uint64_t)) + GS_CURSOR_LOG_SIZE];
    uint8_t hash[crypto_shorthash_BYTES];
    const uint64_t numbers[] = {query->fingerprint, position, event};
    for (size_t i = 0; i < sizeof numbers; i++) {
        bytes[i] = (uint8_t)(numbers[i / 8] >> (8 * (i % 8)));
    }
    memcpy(bytes + sizeof numbers, log, GS_CURSOR_LOG_SIZE);
    crypto_shorthash(hash, bytes, sizeof bytes, key);
    return (uint32_t)hash[0] | (uint32_t)hash[1] << 8 | (uint32_t)hash[2] << 16 | (uint32_t)hash[3] << 24;
}

/* After one cut, an event over several aggregates comes again as a whole. A connection that has not come past its first
 * event counts the parts, so that the next one gets further. */
static uint32_t parts_of(const struct gs_live_query *query, const struct gs_origin_progress *entry) {
    bool is_current = gs_origin_equal(&entry->origin, &query->last_origin);
    return query->resumed && (!is_current || query->events_begun <= 1) ? entry->parts : 0;
}

static bool is_in_annex(const struct gs_live_query *query, const struct gs_origin_progress *entry) {
    return parts_of(query, entry) > 0 || entry->limit > entry->passed ||
           (entry->first != 0 && entry->first <= entry->passed);
}

static uint32_t count_origins(const struct gs_live_query *query) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < query->progress.origin_count; i++) {
        count += is_in_annex(query, &query->progress.origins[i]) ? 1 : 0;
    }
    return count <= ANNEX_ORIGINS_MAX ? count : 0;
}

static void write_origins(const struct gs_live_query *query, uint32_t count, struct gs_buffer *annex) {
    gs_write_array(annex, count);
    for (uint32_t i = 0; i < query->progress.origin_count; i++) {
        const struct gs_origin_progress *entry = &query->progress.origins[i];
        if (is_in_annex(query, entry)) {
            gs_write_bin(annex, entry->origin.bytes, GS_ORIGIN_SIZE);
            gs_write_uint(annex, parts_of(query, entry));
            gs_write_uint(annex, entry->first);
            gs_write_uint(annex, entry->limit);
        }
    }
}

static uint32_t combine_limits(const struct gs_origin_progress *origins, uint32_t count) {
    uint32_t combined = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (origins[i].limit > origins[i].passed && origins[i].limit_prefix == 0) {
            return 0;
        }
        combined ^= origins[i].limit > origins[i].passed ? origins[i].limit_prefix : 0;
    }
    return combined;
}

static void write_annex(const struct gs_hub *hub, const struct gs_live_query *query, uint64_t position,
                        struct gs_buffer *annex) {
    uint32_t origins = count_origins(query);
    bool in_snapshot = query->step == GS_STEP_SNAPSHOT;
    uint32_t flags = (query->has_volatile ? HAS_VOLATILE : 0U) | (in_snapshot ? HAS_SNAPSHOT : 0U) |
                     (origins > 0 ? HAS_ORIGINS : 0U) |
                     (origins > 0 && query->progress.window_end != 0 ? HAS_WINDOW : 0U);
    if (flags == 0) {
        return;
    }
    gs_write_uint(annex, flags | combine_limits(query->progress.origins, query->progress.origin_count) << LIMITS_SHIFT);
    gs_write_uint(annex, checksum(query, position, query->progress.event, hub->tail.log.id));
    if (query->has_volatile) {
        gs_write_uint(annex, query->volatile_is_stale ? 0 : hub->run);
        gs_write_uint(annex, query->behind ? query->unlogged_tick : hub->unlogged.tick);
    }
    if (in_snapshot) {
        gs_write_uint(annex, query->page_selector);
        gs_write_str(annex, query->page_after, strlen(query->page_after));
    }
    if (origins > 0) {
        write_origins(query, origins, annex);
    }
}

void gs_resume_write_cursor(struct gs_hub *hub, const struct gs_live_query *query, struct gs_buffer *out) {
    if (!query->behind && !query->has_volatile) {
        gs_buffer_append(out, hub->head->cursor, hub->head->length);
        return;
    }
    const struct gs_live_progress *progress = &query->progress;
    uint64_t position = query->behind ? progress->position : hub->tail.position + 1;
    struct gs_causal_token *cut = &hub->scratch->cut;
    struct gs_buffer annex = {0};
    char token[GS_CAUSAL_TOKEN_MAX + 1];
    cut->count = 0;
    for (uint32_t i = 0; !query->behind && i < hub->tail.head_count; i++) {
        gs_causal_token_raise(cut, &hub->tail.heads[i].origin, hub->tail.heads[i].seq, hub->tail.heads[i].prefix);
    }
    for (uint32_t i = 0; i < progress->origin_count; i++) {
        gs_causal_token_raise(cut, &progress->origins[i].origin, progress->origins[i].passed,
                              progress->origins[i].prefix);
    }
    write_annex(hub, query, position, &annex);
    int error = gs_cursor_add_annex(cut, gs_slice_make(annex.bytes, annex.length));
    gs_buffer_close(&annex);
    out->failed = out->failed != 0 ? out->failed : error;
    gs_causal_token_text(cut, token);
    gs_cursor_write(position, progress->event, &hub->tail.log, gs_slice_make(token, strlen(token)), out);
}

static void begin_progress(struct gs_live_progress *progress, const struct gs_cursor *cursor, uint64_t position,
                           uint64_t event) {
    gs_live_progress_close(progress);
    progress->position = position;
    progress->event = event < GS_BATCH_EVENTS_MAX ? (uint32_t)event : GS_BATCH_EVENTS_MAX;
    for (uint32_t i = 0; cursor->has_cut && i < cursor->cut.count; i++) {
        struct gs_origin_progress *entry = gs_live_progress_add(progress, &cursor->cut.heads[i].origin);
        entry->passed = cursor->cut.heads[i].seq;
        entry->prefix = cursor->cut.heads[i].prefix;
    }
}

int gs_resume_from_place(struct gs_hub *hub, struct gs_live_query *query) {
    struct gs_live_position *place = query->place;
    if (place == NULL) {
        return 0;
    }
    int error = gs_cursor_parse(gs_slice_make(place->cursor, place->length), hub->scratch) ? 0 : GS_EFORMAT;
    if (error == 0) {
        begin_progress(&query->progress, hub->scratch, place->position, 0);
        query->progress.skip_at = place->position + 1; /* the first record usually has the change */
        query->unlogged_tick = place->tick;
        gs_live_position_release(place);
        query->place = NULL;
    }
    return error;
}

/* An annex as it was read. */
struct annex {
    uint32_t flags;
    bool is_valid; /* it is whole, and belongs to this cursor and this request */
    uint64_t run, tick;
    uint32_t selector;
    struct gs_slice after;
    uint32_t origin_count;
    struct gs_origin_progress origins[ANNEX_ORIGINS_MAX];
};

static void read_annex(const struct gs_live_query *query, const struct gs_cursor *since, struct annex *annex) {
    struct gs_reader reader;
    gs_reader_init(&reader, since->annex, since->annex_length);
    *annex = (struct annex){.flags = gs_read_u32(&reader, UINT32_MAX)};
    bool matches = gs_read_uint(&reader) == checksum(query, since->position, since->event, since->log);
    if ((annex->flags & HAS_VOLATILE) != 0) {
        annex->run = gs_read_uint(&reader);
        annex->tick = gs_read_uint(&reader);
    }
    if ((annex->flags & HAS_SNAPSHOT) != 0) {
        annex->selector = gs_read_u32(&reader, query->selector_count - 1);
        annex->after = gs_read_str(&reader, GS_ID_BYTES_MAX);
        matches = matches && (annex->after.length == 0 || gs_id_valid(annex->after));
    }
    annex->origin_count = (annex->flags & HAS_ORIGINS) != 0 ? gs_read_array(&reader, ANNEX_ORIGINS_MAX) : 0;
    for (uint32_t i = 0; i < annex->origin_count && matches; i++) {
        struct gs_slice origin = gs_read_bin(&reader, GS_ORIGIN_SIZE);
        matches = origin.length == GS_ORIGIN_SIZE;
        if (matches) {
            memcpy(annex->origins[i].origin.bytes, origin.bytes, GS_ORIGIN_SIZE);
        }
        annex->origins[i].passed = gs_causal_token_seq(&since->cut, &annex->origins[i].origin);
        annex->origins[i].parts = gs_read_u32(&reader, UINT32_MAX);
        annex->origins[i].first = gs_read_uint(&reader);
        annex->origins[i].limit = gs_read_uint(&reader);
    }
    annex->is_valid = matches && gs_reader_finish(&reader) == 0;
}

/* The first record after all events of the annex's window; 0 if the hub has not read them all. Sets `limit_prefix`. */
static uint64_t find_window_end(const struct gs_tail *tail, struct annex *annex) {
    uint64_t end = 1;
    for (uint32_t i = 0; i < annex->origin_count && end != 0; i++) {
        struct gs_origin_progress *entry = &annex->origins[i];
        struct gs_located found = {.needs_hash = true};
        bool is_read =
            entry->limit == 0 || (gs_locate_event(tail->past.reader, &entry->origin, entry->limit, &found) == 0 &&
                                  found.position <= tail->position);
        entry->limit_prefix = is_read && found.head.first_seq <= entry->limit ? gs_cursor_prefix(&found.head.hash) : 0;
        end = found.position >= end ? found.position + 1 : end;
        end = is_read ? end : 0;
    }
    return end;
}

/* Returns GS_EGONE if the window reaches into another history of a fork. */
static int take_origins(struct gs_hub *hub, struct gs_live_query *query, struct annex *annex) {
    struct gs_live_progress *progress = &query->progress;
    /* Whether single changes were merged depends on a count of events in the window. Where an origin's events in it
     * begin is known only from the offset, until one is passed; so another log leaves such an origin out. */
    bool knows_all = gs_live_query_merges_all(query) || gs_cursor_is_of(query->since, &hub->tail.log);
    uint64_t end = (annex->flags & HAS_WINDOW) != 0 ? find_window_end(&hub->tail, annex) : 0;
    const uint32_t limits = combine_limits(annex->origins, annex->origin_count);
    if (limits != 0 && annex->flags >> LIMITS_SHIFT != 0 && annex->flags >> LIMITS_SHIFT != limits) {
        return GS_EGONE;
    }
    if (end > progress->position) {
        progress->window_end = end;
        progress->window = 1;
        progress->inherited = true;
    }
    for (uint32_t i = 0; i < annex->origin_count; i++) {
        struct gs_origin_progress *entry = gs_live_progress_add(progress, &annex->origins[i].origin);
        entry->parts = annex->origins[i].parts;
        entry->first = progress->inherited ? annex->origins[i].first : 0;
        entry->limit = progress->inherited && (knows_all || entry->first != 0) ? annex->origins[i].limit : 0;
        entry->limit_prefix = annex->origins[i].limit_prefix;
    }
    return 0;
}

/* Volatile changes are known only to the run of the hub that saw them. */
static void take_volatile(const struct gs_hub *hub, struct gs_live_query *query, const struct annex *annex) {
    bool is_known = annex->is_valid && (annex->flags & HAS_VOLATILE) != 0 && annex->run == hub->run &&
                    annex->tick <= hub->unlogged.tick;
    query->has_volatile = query->has_volatile || (annex->flags & HAS_VOLATILE) != 0;
    query->volatile_is_stale = query->has_volatile && !is_known;
    query->unlogged_tick = is_known ? annex->tick : hub->unlogged.tick;
}

static int follow(struct gs_hub *hub, struct gs_live_query *query, uint64_t position, uint64_t event) {
    struct annex annex;
    read_annex(query, query->since, &annex);
    int error = gs_snapshot_find_volatile(hub, query);
    if (error == 0) {
        begin_progress(&query->progress, query->since, position, event);
        error = annex.is_valid ? take_origins(hub, query, &annex) : 0;
    }
    if (error != 0 && error != GS_EGONE) {
        return error;
    }
    take_volatile(hub, query, &annex);
    bool in_snapshot = (annex.flags & HAS_SNAPSHOT) != 0;
    if (error == GS_EGONE || (in_snapshot && (!annex.is_valid || query->volatile_is_stale))) {
        gs_live_query_reset(query, "history_gone");
        return 0;
    }
    if (annex.after.length > 0) {
        memcpy(query->page_after, annex.after.bytes, annex.after.length);
    }
    query->page_after[annex.after.length] = '\0';
    query->page_selector = annex.selector;
    query->step = in_snapshot ? GS_STEP_SNAPSHOT : GS_STEP_FOLLOW;
    gs_hub_set_behind(query, true);
    query->resumed = true;
    query->moved_iteration = gs_cursor_is_of(query->since, &hub->tail.log) ? 0 : hub->iterations;
    gs_live_query_note_ahead(query, hub->iterations); /* the token may cover events that the hub has not read */
    free(query->since);
    query->since = NULL;
    return 0;
}

int gs_resume_from_cursor(struct gs_hub *hub, struct gs_live_query *query) {
    struct gs_tail *tail = &hub->tail;
    const struct gs_cursor *since = query->since;
    struct gs_causal_lag lag;
    uint64_t position = 0;
    uint64_t event = 0;
    if (gs_cursor_rewind(query->since, &tail->log, tail->past.reader)) { /* the listener may have dropped changes */
        gs_live_query_reset(query, "history_gone");
        return 0;
    }
    if (!gs_cursor_is_of(since, &tail->log) &&
        gs_causal_gate_check(gs_gateway_causal_gate(tail->gateway), &since->cut, &lag) != 0) {
        if (!gs_causal_gate_is_lost(gs_gateway_causal_gate(tail->gateway), &since->cut, UINT64_MAX - 1, NULL)) {
            return GS_ENOTCAUGHTUP;
        }
        gs_live_query_reset(query, "history_gone");
        return 0;
    }
    if (query->is_player) { /* the player may not have been a reader of the events since the cursor */
        int denied = gs_players_check_all(hub, query);
        if (denied == 0) {
            gs_live_query_reset(query, "history_gone");
        }
        return denied;
    }
    int error = gs_cursor_check(query->since, tail->past.reader);
    error = error != 0 ? error
                       : gs_cursor_find_above(since, &tail->log, tail->past.reader, gs_scan_floor(hub, query),
                                              &position, &event);
    if (error == GS_EINVAL && (query->doubted_iteration == 0 || query->doubted_iteration == hub->iterations)) {
        query->doubted_iteration = hub->iterations; /* the cursor may be newer than the hub's view of the log */
        gs_cached_reader_refresh(tail->reader);
        return GS_EBUSY;
    }
    if (error == GS_EGONE || error == GS_EINVAL) {
        gs_live_query_reset(query, "history_gone");
        return 0;
    }
    if (error != 0 || position > tail->position + 1) {
        return error != 0 ? error : GS_EBUSY;
    }
    return follow(hub, query, position, event);
}
