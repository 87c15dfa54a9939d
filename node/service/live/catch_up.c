#include "node/service/live/catch_up.h"

#include "node/history/locate.h"
#include "node/service/live/players.h"
#include "node/service/live/resume.h"
#include "node/service/live/scan.h"
#include "node/service/live/views.h"

#include <stdlib.h>

/* The results of a step, beside errors. */
enum { NOTHING = 0, SENT = 1, FILTERED = 2 };
enum { FILTERED_MAX = 256 /* changes that one call drops before other clients are served */ };

void gs_live_query_settle(struct gs_live_query *query) {
    gs_hub_set_behind(query, false);
    query->resumed = false;
    query->unindexed = 0;
    gs_live_position_release(query->place);
    query->place = NULL;
    gs_live_progress_close(&query->progress);
    gs_shown_close(&query->shown);
    free(query->since);
    query->since = NULL;
    query->shown_iteration = query->shown_end = query->round_end = query->unlogged_due = 0;
}

void gs_live_query_reset(struct gs_live_query *query, const char *reason) {
    gs_live_query_settle(query);
    query->volatile_is_stale = false;
    query->step = GS_STEP_RESET;
    query->reason = reason;
}

/* Sent states may include events that the hub has not read yet. Their versions must be retained until it has. */
static bool is_read(const struct gs_hub *hub, struct gs_live_query *query) {
    if (query->shown_end == 0 && hub->iterations > query->shown_iteration) {
        query->shown_end = hub->tail.last + 1;
    }
    return query->shown_iteration == 0 || (query->shown_end != 0 && hub->tail.position + 1 >= query->shown_end);
}

/* No later change would wake a query that has to end at a position. */
static bool may_settle(const struct gs_hub *hub, struct gs_live_query *query) {
    return is_read(hub, query) && !query->ends_at_position;
}

/* The volatile or repaired aggregate that is to be sent next; NULL: there is none. */
static const struct gs_recent_item *next_unlogged(const struct gs_hub *hub, struct gs_live_query *query) {
    const struct gs_recent *recent = &hub->unlogged;
    const struct gs_recent_item *first = NULL;
    uint32_t at = gs_recent_after(recent, query->unlogged_tick);
    bool by_name = !query->has_patterns && recent->order_count - at > query->selector_count;
    for (uint32_t i = 0; by_name && i < query->selector_count; i++) {
        const struct gs_selector *selector = &query->selectors[i];
        const struct gs_recent_item *item = gs_recent_find(recent, selector->hash, selector->type, selector->id);
        if (item != NULL && item->changed > query->unlogged_tick && (first == NULL || item->changed < first->changed)) {
            first = item;
        }
    }
    for (; !by_name && first == NULL && at < recent->order_count; at++) {
        const struct gs_recent_item *item = recent->order[at].item;
        if (item->changed == recent->order[at].tick &&
            gs_live_query_wants(query, item->hash, item->type_hash, gs_recent_type(item), gs_recent_id(item))) {
            first = item;
        }
    }
    query->unlogged_tick = first != NULL ? first->changed - 1 : recent->tick;
    return first;
}

/* Writes the message up to its cursor. SENT, FILTERED, or an error. */
static int write_change(struct gs_hub *hub, struct gs_live_query *query, const struct gs_change_ask *ask,
                        struct gs_buffer *out) {
    size_t length = out->length;
    bool wanted = false;
    int error = gs_players_check_change(hub, query, ask);
    if (error != 0) {
        return error;
    }
    gs_buffer_text(out, "{\"change\":{\"id\":\"");
    gs_buffer_text(out, ask->query->id);
    gs_buffer_text(out, "\",");
    error = gs_hub_change_text(hub, ask, out, &wanted);
    if (error != 0 || !wanted) {
        out->length = length;
        return error != 0 ? error : FILTERED;
    }
    return SENT;
}

static bool takes_states(const struct gs_live_query *query) {
    return gs_live_query_takes_states(query, query->client->principal);
}

/* Writes the current state of a volatile or repaired aggregate, or the last one that the player could read. */
static int write_unlogged(struct gs_hub *hub, struct gs_live_query *query, struct gs_change_ask *ask,
                          struct gs_buffer *out) {
    int result = 0;
    ask->loss = gs_players_find_loss(query, ask->type, ask->id);
    if (ask->loss != NULL) {
        ask->unlogged = ask->loss->state;
        result = ask->unlogged == NULL ? FILTERED : 0;
    } else if (takes_states(query) || query->is_player) {
        result = gs_hub_current_view(hub, ask, 0, &ask->unlogged);
    }
    ask->view = takes_states(query) ? ask->unlogged : NULL;
    result = result == 0 ? write_change(hub, query, ask, out) : result;
    if (result == SENT) {
        query->has_volatile = query->has_volatile || ask->view == NULL || ask->view->is_volatile;
        gs_players_note_sent(hub, query, ask->type, ask->id, ask->unlogged);
    }
    return result;
}

static int send_unlogged(struct gs_hub *hub, struct gs_live_query *query, const struct gs_recent_item *item,
                         struct gs_buffer *out) {
    struct gs_change_ask ask = {
        .hash = item->hash, .type = gs_recent_type(item), .id = gs_recent_id(item), .query = query};
    int result = write_unlogged(hub, query, &ask, out);
    if (result > 0) {
        query->unlogged_tick = item->changed;
    }
    return result;
}

/* Sends at most one more unlogged change for each selector of a player's query, and then returns GS_EACCESS. */
static int flush_unlogged(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out) {
    if (query->flushed == query->selector_count) {
        return GS_EACCESS;
    }
    const struct gs_selector *selector = &query->selectors[query->flushed];
    const struct gs_recent_item *item = gs_recent_find(&hub->unlogged, selector->hash, selector->type, selector->id);
    struct gs_change_ask ask = {.hash = selector->hash, .type = selector->type, .id = selector->id, .query = query};
    const bool is_due = selector->loss != NULL || (item != NULL && item->changed > query->unlogged_tick);
    const int result = is_due ? write_unlogged(hub, query, &ask, out) : FILTERED;
    query->flushed += result > 0 ? 1 : 0;
    return result;
}

/* The last version in the run of the aggregate's changes that begins at the scan's; 0 if more than
 * GS_ORDERED_CHANGES_MAX changes are due, or that cannot be found out quickly. It is also 0 if the client takes states
 * and has received a later change in another region, which the state at the run's end would undo. Uses the journal. */
static uint64_t find_run_end(const struct gs_scan *scan, uint64_t hash, uint64_t newest) {
    struct gs_live_progress copy = {0};
    struct gs_scan ahead = {.hub = scan->hub, .query = scan->query, .progress = &copy};
    uint64_t version = 0;
    uint64_t due_later = 0;
    bool in_run = true;
    gs_live_progress_copy(scan->progress, &copy);
    int result = 0;
    for (uint32_t count = 0; (result = gs_scan_next(&ahead)) == 1 && count < GS_ORDERED_CHANGES_MAX; count++) {
        in_run = in_run && ahead.change->hash == hash;
        version = in_run ? ahead.change->version : version;
        due_later += !in_run && ahead.change->hash == hash ? 1 : 0;
        gs_live_progress_pass(&copy, ahead.record, copy.index + 1);
    }
    gs_live_progress_close(&copy);
    const bool undoes = scan->query->resumed && takes_states(scan->query) && version + due_later < newest;
    return result == 0 && !undoes ? version : 0;
}

/* Merges all of the aggregate's versions after `ask->from` into one change. */
static int choose_newest(struct gs_hub *hub, struct gs_change_ask *ask, uint64_t newest) {
    ask->to = newest;
    if (ask->loss != NULL && newest == ask->loss->version && takes_states(ask->query)) {
        return gs_hub_last_readable_view(hub, ask, &ask->view);
    }
    int error = takes_states(ask->query) ? gs_hub_current_view(hub, ask, newest, &ask->view) : 0;
    if (error == 0 && ask->view != NULL) { /* if the type has become volatile, only its present state can be sent */
        ask->to = ask->view->is_volatile ? ask->from : ask->view->version;
    }
    return error;
}

/* Decides which versions the next change stands for, and with which state. */
static int choose(struct gs_scan *scan, struct gs_change_ask *ask, uint64_t newest) {
    struct gs_hub *hub = scan->hub;
    const struct gs_live_query *query = scan->query;
    struct gs_live_progress *progress = scan->progress;
    bool merges_all = gs_live_query_merges_all(query);
    if (!merges_all && !ask->is_reordered && newest - ask->from <= GS_SINGLE_CHANGES_MAX) {
        ask->to = ask->from + 1;
        ask->ops = query->content == GS_CONTENT_CHANGES;
        return 0;
    }
    bool alone = query->selector_count == 1 && !query->has_patterns;
    if (alone || newest == ask->from + 1 || progress->window_end != 0) {
        return choose_newest(hub, ask, newest);
    }
    ask->to = merges_all && !ask->is_reordered ? find_run_end(scan, ask->hash, newest) : 0;
    if (ask->to >= newest) {
        return choose_newest(hub, ask, newest);
    }
    if (ask->to != 0 && (!takes_states(query) || (ask->view = gs_hub_earlier_view(hub, ask)) != NULL)) {
        return 0;
    }
    gs_live_progress_open_window(progress, hub->tail.position + 1, hub->tail.heads, hub->tail.head_count);
    return choose_newest(hub, ask, newest);
}

/* Returns true if the change satisfies the invariant of the open merge window. A busy aggregate's view may be older
 * than its newest event. The index is queried only for clients that have resumed before. */
static bool covers_window(struct gs_hub *hub, const struct gs_change_ask *ask, uint64_t newest) {
    const struct gs_live_query *query = ask->query;
    uint64_t last = 0;
    return ask->to >= newest || (query->resumed &&
                                 gs_locate_before(hub->tail.past.reader, ask->type, ask->id, query->progress.window_end,
                                                  0, newest, &last) == 0 &&
                                 ask->to >= last);
}

/* Moves the progress past the change, and remembers the later ones that it stands for. */
static int pass_change(struct gs_scan *scan, const struct gs_change_ask *ask, uint64_t newest) {
    struct gs_live_query *query = scan->query;
    struct gs_live_progress *progress = scan->progress;
    bool is_volatile = ask->to == ask->from;
    bool is_single = ask->view == NULL && ask->to == ask->from + 1;
    bool breaks = progress->window_end != 0 && !is_single && !is_volatile && !covers_window(scan->hub, ask, newest);
    const struct gs_shown_item shown = {.hash = ask->hash,
                                        .version = is_volatile ? newest : ask->to,
                                        .window = progress->window_end != 0 && !breaks ? progress->window : 0};
    int error = gs_scan_reload(scan);
    if (error == 0 && shown.version > ask->from + 1) {
        gs_shown_put(&query->shown, &shown);
    }
    if (error != 0) {
        return error;
    }
    uint64_t seq = scan->record->first_seq + scan->change->event;
    if (seq != query->last_seq || !gs_origin_equal(&scan->record->origin, &query->last_origin)) {
        query->events_begun++;
        query->last_origin = scan->record->origin;
        query->last_seq = seq;
    }
    query->has_volatile = query->has_volatile || is_volatile;
    gs_live_progress_pass(progress, scan->record, progress->index + 1);
    if (breaks) {
        gs_live_progress_restart_window(progress);
    }
    return 0;
}

/* Adapts a copy of `ask`, because the progress also passes silent versions. */
static int write_logged(const struct gs_scan *scan, struct gs_change_ask ask, struct gs_buffer *out) {
    const int result = gs_hiding_adapt(scan->hub, &ask);
    return result > 0 ? write_change(scan->hub, scan->query, &ask, out) : result == 0 ? FILTERED : result;
}

static int send_logged(struct gs_scan *scan, struct gs_buffer *out) {
    struct gs_journal_name name;
    gs_journal_name_copy(scan->change, &name);
    struct gs_change_ask ask = {.hash = scan->change->hash,
                                .type = name.type,
                                .id = name.id,
                                .from = scan->change->version - 1,
                                .first = {.version = scan->change->version,
                                          .position = scan->record->position,
                                          .event = scan->change->event,
                                          .clock = scan->change->clock},
                                .query = scan->query};
    uint64_t newest = 0;
    int result = gs_scan_index(scan);
    result = result == 0 ? gs_scan_newest(scan, scan->change, &newest) : result;
    ask.loss = gs_players_find_loss(scan->query, ask.type, ask.id);
    newest = ask.loss != NULL && ask.loss->version < newest ? ask.loss->version : newest;
    result = result == 0 ? gs_hiding_examine(scan->hub, &ask, newest) : result;
    result = result == 0 ? choose(scan, &ask, newest) : result;
    result = result == 0 ? write_logged(scan, ask, out) : result;
    int error = result > 0 ? pass_change(scan, &ask, newest) : 0;
    return error != 0 ? error : result;
}

/* A round ends when the live query has passed the records that existed at its beginning. Volatile changes are then due
 * even if the client never reaches the end of the log. Returns true if a round has ended. */
static bool end_round(const struct gs_hub *hub, struct gs_live_query *query) {
    bool ends = query->round_end != 0 && query->progress.position >= query->round_end;
    if (ends) {
        query->unlogged_due = hub->unlogged.tick;
    }
    if (ends || query->round_end == 0) {
        query->round_end = hub->tail.position + 1;
    }
    return ends;
}

/* Sends the earlier of the next logged and the next unlogged change. */
static int step(struct gs_scan *scan, struct gs_buffer *out) {
    struct gs_hub *hub = scan->hub;
    struct gs_live_query *query = scan->query;
    int found = gs_scan_next(scan);
    if (found < 0) {
        return found;
    }
    if (query->has_loss && gs_players_reached_loss(hub, query, found == 1 ? scan->change : NULL)) {
        return flush_unlogged(hub, query, out);
    }
    if (query->unlogged_tick < hub->unlogged.floor && query->has_volatile) {
        query->volatile_is_stale = true;
    }
    if ((end_round(hub, query) || found == 0) && query->volatile_is_stale && is_read(hub, query)) {
        return GS_EGONE; /* only now, so that the durable changes are not lost with it */
    }
    const struct gs_recent_item *item = query->volatile_is_stale ? NULL : next_unlogged(hub, query);
    if (item != NULL && (found == 0 || item->changed >> GS_TICK_BITS < scan->progress->position ||
                         item->changed <= query->unlogged_due)) {
        return send_unlogged(hub, query, item, out);
    }
    return found == 1 ? send_logged(scan, out) : NOTHING;
}

/* Passes the following changes that need not be sent, so that the cursor advances as far as possible. An error can be
 * ignored, because it will recur. */
static void end_message(struct gs_scan *scan, struct gs_buffer *out) {
    struct gs_hub *hub = scan->hub;
    struct gs_live_query *query = scan->query;
    if (gs_scan_next(scan) == 0 && !query->volatile_is_stale && next_unlogged(hub, query) == NULL &&
        may_settle(hub, query)) {
        gs_live_query_settle(query);
    }
    gs_buffer_text(out, ",\"cursor\":\"");
    gs_resume_write_cursor(hub, query, out);
    gs_buffer_text(out, "\"}}");
}

/* Patterns need a scan of every record that `recent` does not reach. */
static bool is_too_long_ago(const struct gs_hub *hub, const struct gs_live_query *query) {
    uint64_t position = query->progress.position;
    return query->has_patterns && position + GS_PAST_RECORDS_READ <= gs_recent_floor(&hub->recent) &&
           position > gs_scan_floor(hub, query);
}

int gs_catch_up(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out) {
    struct gs_scan scan = {.hub = hub, .query = query, .progress = &query->progress};
    int result = gs_resume_from_place(hub, query);
    if (result != 0) {
        return result;
    }
    if (is_too_long_ago(hub, query)) {
        gs_live_query_reset(query, "too_long_ago");
        return GS_EBUSY;
    }
    result = FILTERED;
    for (int i = 0; i < FILTERED_MAX && result == FILTERED; i++) {
        result = step(&scan, out);
    }
    if (result == SENT) {
        end_message(&scan, out);
    } else if (result == GS_EGONE) {
        gs_live_query_reset(query, "history_gone");
        result = GS_EBUSY;
    } else if (result == NOTHING && may_settle(hub, query)) {
        gs_live_query_settle(query);
    } else if (result >= 0) {
        result = GS_EBUSY;
    }
    return result;
}
