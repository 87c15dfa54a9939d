/* Sends a live query's initial states in pages, each of which is consistent. Concurrent changes follow the last page,
 * so the sent versions are retained until then. */
#include "node/service/live/catch_up.h"

#include "node/model/command.h"
#include "node/service/access/player.h"
#include "node/service/live/change.h"
#include "node/service/live/players.h"
#include "node/service/live/resume.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

#include <string.h>

enum { PAGE = 50 };

/* Lists up to PAGE ids after `after` that have the selector's prefix. A shorter page need not be the last. */
static int list_ids(struct gs_hub *hub, const struct gs_selector *selector, struct gs_slice after,
                    struct gs_command *read, bool *ret_more) {
    struct gs_command *list = gs_command_new(GS_COMMAND_LIST);
    struct gs_read_key *keys = gs_arena_alloc(&read->arena, PAGE * sizeof *keys);
    list->request.list.type = selector->type;
    list->request.list.after = after;
    list->request.list.limit = PAGE;
    list->request.list.prefix = selector->id;
    list->request.list.fields = gs_change_no_fields;
    gs_gateway_call(hub->tail.gateway, list);
    int error = list->error;
    const struct gs_list_result *page = &list->result.list;
    for (uint32_t i = 0; error == 0 && i < page->view_count; i++) {
        struct gs_slice id = gs_text_copy(&read->arena, gs_view_id(page->views[i]));
        keys[read->request.read.count++] = (struct gs_read_key){.aggregate_type = selector->type, .aggregate_id = id};
    }
    read->request.read.keys = keys;
    *ret_more = read->request.read.count > 0 && page->next.length > 0;
    gs_command_free(list);
    return error;
}

/* The next page of a pattern, or several selectors that each name one aggregate. */
static int choose_keys(struct gs_hub *hub, struct gs_live_query *query, struct gs_command *read) {
    const struct gs_selector *selector = &query->selectors[query->page_selector];
    const uint32_t most = query->is_player ? GS_PLAYER_AGGREGATES_MAX : PAGE; /* one read admits a player */
    if (query->from_now && !query->is_player) {
        query->from_now = false;
        query->page_selector = query->selector_count;
        return 0;
    }
    if (selector->is_prefix) {
        struct gs_slice after = gs_slice_make(query->page_after, strlen(query->page_after));
        bool more = false;
        int error = list_ids(hub, selector, after, read, &more);
        if (error == 0 && more) {
            struct gs_slice last = read->request.read.keys[read->request.read.count - 1].aggregate_id;
            memcpy(query->page_after, last.bytes, last.length);
            query->page_after[last.length] = '\0';
        } else if (error == 0) {
            query->page_after[0] = '\0';
            query->page_selector++;
        }
        return error;
    }
    struct gs_read_key *keys = gs_arena_alloc(&read->arena, most * sizeof *keys);
    while (read->request.read.count < most && query->page_selector < query->selector_count &&
           !query->selectors[query->page_selector].is_prefix) {
        selector = &query->selectors[query->page_selector++];
        keys[read->request.read.count++] =
            (struct gs_read_key){.aggregate_type = selector->type, .aggregate_id = selector->id};
    }
    read->request.read.keys = keys;
    return 0;
}

static bool shows_states(const struct gs_live_query *query) {
    return query->content != GS_CONTENT_NONE && gs_live_query_takes_states(query, query->client->principal);
}

/* A client that does not request states, or may not read them, receives only the version. */
static void write_item(struct gs_gateway *gateway, const struct gs_live_query *query, const struct gs_read_key *key,
                       const struct gs_view *view, struct gs_buffer *out) {
    if (shows_states(query)) {
        gs_json_name(out, NULL);
        gs_change_write_document(gateway, query, view, out);
        return;
    }
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", key->aggregate_type);
    gs_json_slice(out, "aggregateId", key->aggregate_id);
    gs_json_uint(out, "version", view->version);
    gs_json_raw(out, "vectorClock", gs_json_member(view->json, "vectorClock"));
    gs_json_end_object(out);
}

static void write_items(struct gs_hub *hub, struct gs_live_query *query, const struct gs_command *read,
                        struct gs_buffer *out) {
    const struct gs_principal *principal = query->client->principal;
    for (uint32_t i = 0; i < read->request.read.count; i++) {
        const struct gs_read_key *key = &read->request.read.keys[i];
        const struct gs_view *view = read->result.read.views[i];
        uint64_t hash = gs_recent_hash(&hub->recent, key->aggregate_type, key->aggregate_id);
        if (view == NULL || gs_shown_find(&query->shown, hash) != NULL ||
            !gs_principal_covers(principal, key->aggregate_type, key->aggregate_id)) {
            continue; /* two selectors may name it */
        }
        if (view->exists && !query->from_now) { /* a player's versions are read even then */
            write_item(hub->tail.gateway, query, key, view, out);
        }
        const struct gs_shown_item shown = {.hash = hash, .version = view->is_volatile ? 0 : view->version};
        gs_shown_put(&query->shown, &shown);
        gs_players_note_sent(hub, query, key->aggregate_type, key->aggregate_id, view);
        query->has_volatile = query->has_volatile || view->is_volatile;
    }
}

static int write_page(struct gs_hub *hub, struct gs_live_query *query, struct gs_command *read, struct gs_buffer *out) {
    read->request.read.fields =
        shows_states(query) && !query->from_now ? gs_live_query_view_fields(query) : gs_change_no_fields;
    int error = choose_keys(hub, query, read);
    if (error == 0 && read->request.read.count > 0) {
        read->player = query->client->principal->player_sub;
        gs_gateway_call(hub->tail.gateway, read);
        error = read->error;
        query->is_admitted = query->is_admitted || (query->is_player && error == 0);
        gs_live_query_note_ahead(query, hub->iterations);
    }
    gs_json_object(out, NULL);
    gs_json_object(out, "snapshot");
    gs_json_text(out, "id", query->id);
    gs_json_array(out, "items");
    if (error == 0) {
        write_items(hub, query, read, out);
    }
    gs_json_end_array(out);
    bool more = error != 0 || query->page_selector < query->selector_count;
    query->step = more ? GS_STEP_SNAPSHOT : GS_STEP_FOLLOW;
    gs_json_bool(out, "more", more);
    if (more) {
        gs_json_bool(out, "resumable", true);
    }
    gs_json_open_text(out, "cursor");
    gs_resume_write_cursor(hub, query, out);
    gs_json_close_text(out);
    gs_json_end_object(out);
    gs_json_end_object(out);
    return error != 0 ? error : out->failed;
}

int gs_snapshot_find_volatile(struct gs_hub *hub, struct gs_live_query *query) {
    static const char any_id[] = "gs.nothing"; /* even the view of a missing aggregate shows its type's storage */
    struct gs_command *read = gs_command_new(GS_COMMAND_READ);
    struct gs_read_key *keys = gs_arena_alloc(&read->arena, query->selector_count * sizeof *keys);
    for (uint32_t i = 0; i < query->selector_count; i++) {
        struct gs_slice type = query->selectors[i].type;
        if (i == 0 || gs_slice_compare(type, query->selectors[i - 1].type) != 0) {
            keys[read->request.read.count++] =
                (struct gs_read_key){.aggregate_type = type, .aggregate_id = gs_slice_make(any_id, sizeof any_id - 1)};
        }
    }
    read->request.read.keys = keys;
    gs_gateway_call(hub->tail.gateway, read);
    int error = read->error;
    query->has_volatile = false;
    for (uint32_t i = 0; error == 0 && i < read->request.read.count; i++) {
        query->has_volatile = query->has_volatile || read->result.read.views[i]->is_volatile;
    }
    gs_command_free(read);
    return error;
}

bool gs_snapshot_has_reached_now(const struct gs_hub *hub, struct gs_live_query *query) {
    if (hub->iteration_news < query->now_news) {
        return false;
    }
    if (query->now_position == 0 || query->now_position > hub->tail.last) { /* or the log was replaced */
        query->now_position = hub->tail.last;
    }
    return hub->tail.position >= query->now_position;
}

static int begin_snapshot(struct gs_hub *hub, struct gs_live_query *query) {
    if (query->from_now && !gs_snapshot_has_reached_now(hub, query)) {
        return GS_EBUSY;
    }
    int error = gs_snapshot_find_volatile(hub, query);
    if (error != 0) {
        return error;
    }
    gs_hub_set_behind(query, true);
    query->place = gs_live_position_retain(hub->head);
    query->page_selector = 0;
    query->page_after[0] = '\0';
    return gs_resume_from_place(hub, query);
}

int gs_snapshot_page(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out) {
    if (gs_gateway_catching_up_since(hub->tail.gateway) != 0) { /* the connection has outlived a recovery */
        return GS_ENOTCAUGHTUP;
    }
    int error = query->behind ? 0 : begin_snapshot(hub, query);
    if (error != 0) {
        return error;
    }
    uint32_t selector = query->page_selector;
    char after[GS_ID_BYTES_MAX + 1];
    memcpy(after, query->page_after, sizeof after);
    struct gs_command *read = gs_command_new(GS_COMMAND_READ);
    error = write_page(hub, query, read, out);
    gs_command_free(read);
    if (error != 0) { /* the core is busy or unavailable, so this page is retried shortly */
        query->page_selector = selector;
        memcpy(query->page_after, after, sizeof after);
        out->length = 0;
        return error == GS_EACCESS || error == GS_ETOOBIG ? error : GS_EBUSY;
    }
    query->from_now = false;
    return 1;
}
