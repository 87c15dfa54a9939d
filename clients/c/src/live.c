/* Receives live changes by long polling. */
#include "client.h"
#include "json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    REMEMBERED = 1024, /* event ids for deduplication, because another region may repeat recent events */
    WAIT_MAX_MS = 30000,
    RESPONSE_MS = 5000,
    LIMIT_DEFAULT = 100
};

struct gs_live {
    struct gs_text query;        /* "&type=…&id=…" */
    struct gs_text id;           /* the id of the only aggregate; `bytes` is NULL if there are several */
    struct gs_text cursor;       /* the position after the last delivered event */
    struct gs_text page;         /* a partly delivered response, or "" */
    uint32_t heard;              /* the number of delivered events of `page` */
    uint64_t events[REMEMBERED]; /* hashes of the ids of delivered events */
    uint32_t event_count;
    uint32_t limit; /* the page size after a lost response; 0 selects the node's default */
};

static int add_parameter(struct gs_text *query, const char *name, const char *value) {
    char *escaped = value != NULL ? curl_easy_escape(NULL, value, (int)strlen(value)) : NULL;
    int error = value != NULL && escaped == NULL ? GS_ENOMEM : 0;
    if (escaped != NULL) {
        error = gs_text_append(query, name, strlen(name));
        error = error == 0 ? gs_text_append(query, escaped, strlen(escaped)) : error;
    }
    curl_free(escaped);
    return error;
}

struct gs_live *gs_live_new(const char *type, const char *id, const char *since) {
    struct gs_live *live = calloc(1, sizeof *live);
    if (live == NULL || add_parameter(&live->query, "&type=", type) != 0 ||
        add_parameter(&live->query, "&id=", id) != 0 || gs_text_set(&live->cursor, since) != 0 ||
        (id != NULL && gs_text_set(&live->id, id) != 0)) {
        gs_live_free(live);
        return NULL;
    }
    return live;
}

void gs_live_free(struct gs_live *live) {
    if (live != NULL) {
        free(live->query.bytes);
        free(live->id.bytes);
        free(live->cursor.bytes);
        free(live->page.bytes);
        free(live);
    }
}

const char *gs_live_cursor(const struct gs_live *live) {
    return gs_text_or_empty(&live->cursor);
}

/* Fetches the page after `since`. The page is copied, because the callback may use the client. */
static int fetch(struct gs_live *live, struct gs_client *client, const char *since, uint32_t wait_ms) {
    struct gs_text path = {0};
    struct gs_reply reply;
    static const char *const headers[] = {"Prefer: cursors", NULL};
    char wait[32];
    char limit[32];
    snprintf(limit, sizeof limit, "&limit=%u", live->limit);
    snprintf(wait, sizeof wait, "&wait=%u", wait_ms);
    int error = gs_text_set(&path, "/events");
    error = error == 0 ? add_parameter(&path, "?since=", since) : error;
    error = error == 0 ? gs_text_append(&path, gs_text_or_empty(&live->query), live->query.length) : error;
    error = error == 0 && wait_ms > 0 ? gs_text_append(&path, wait, strlen(wait)) : error;
    error = error == 0 && live->limit > 0 ? gs_text_append(&path, limit, strlen(limit)) : error;
    if (error == 0) {
        const struct gs_request request = {.method = "GET", .path = path.bytes, .headers = headers};
        client->is_listening = true;
        error = gs_client_send_for(client, &request, gs_text_or_empty(&live->id), wait_ms, RESPONSE_MS, &reply);
        client->is_listening = false;
    }
    free(path.bytes);
    bool passes = client->response.status == 429 || client->response.status == 503 ||
                  strcmp(client->retry.code, "not_caught_up") == 0;
    if (error != 0 && passes) {
        return GS_ENOANSWER;
    }
    if (error == GS_ENOANSWER) { /* connections may be too short for a whole page */
        live->limit = 1;
    }
    if (error == 0) {
        live->limit = 2 * live->limit < LIMIT_DEFAULT ? 2 * live->limit : 0;
        struct gs_text page = live->page;
        live->page = client->response.body;
        client->response.body = page;
        live->heard = 0;
    }
    return error;
}

/* Advances past a page whose events were all delivered. */
static int finish_page(struct gs_live *live) {
    size_t length = 0;
    const char *next = gs_json_find(gs_text_or_empty(&live->page), "/next", &length);
    gs_text_clear(&live->cursor);
    int error = next != NULL && length > 2 ? gs_text_append(&live->cursor, next + 1, length - 2) : GS_EFORMAT;
    gs_text_clear(&live->page);
    return error;
}

/* Returns false if the event was already delivered. */
static bool is_new(const struct gs_live *live, uint64_t event) {
    for (uint32_t i = 0; i < live->event_count && i < REMEMBERED; i++) {
        if (live->events[i] == event) {
            return false;
        }
    }
    return true;
}

/* On an error the cursor stays as it was. */
static int move_cursor(struct gs_live *live, struct gs_json_part quoted) {
    struct gs_text cursor = {0};
    int error = gs_text_append(&cursor, quoted.at + 1, quoted.length - 2);
    if (error == 0) {
        free(live->cursor.bytes);
        live->cursor = cursor;
    }
    return error;
}

static int deliver(struct gs_live *live, int (*heard)(void *context, const char *event), void *context) {
    struct gs_json_items events = gs_json_items(gs_json_at(gs_json_whole(gs_text_or_empty(&live->page)), "/events"));
    struct gs_json_items cursors = gs_json_items(gs_json_at(gs_json_whole(gs_text_or_empty(&live->page)), "/cursors"));
    for (uint32_t i = 0; gs_json_next(&events); i++) {
        bool has_cursor = gs_json_next(&cursors) && cursors.value.length > 2;
        struct gs_json_part id = gs_json_at(events.value, "/eventId");
        uint64_t event = gs_text_hash(id.at, id.length);
        if (i < live->heard || !is_new(live, event)) {
            continue;
        }
        char *end = live->page.bytes + (events.value.at - live->page.bytes) + events.value.length;
        char behind = *end;
        *end = '\0';
        int stopped = heard(context, events.value.at);
        *end = behind;
        if (stopped != 0) {
            return stopped;
        }
        live->events[live->event_count++ % REMEMBERED] = event;
        live->heard = i + 1;
        if (has_cursor && move_cursor(live, cursors.value) != 0) {
            return GS_ENOMEM;
        }
    }
    return finish_page(live);
}

int gs_live_listen(struct gs_live *live, struct gs_client *client, uint32_t wait_ms,
                   int (*heard)(void *context, const char *event), void *context) {
    if (client->policy.routing.routes) {
        int shard = gs_route_selector(live->id.bytes, NULL, client->policy.routing.count);
        if (shard < 0) {
            return gs_client_reject(client, shard, &(struct gs_reply){0});
        }
        client = &client->shards[shard];
    }
    int error = 0;
    if (live->cursor.length == 0) { /* nothing is missed from here on */
        error = fetch(live, client, "now", 0);
        error = error == 0 ? finish_page(live) : error;
    }
    if (error == 0 && live->page.length == 0) {
        error = fetch(live, client, live->cursor.bytes, wait_ms < WAIT_MAX_MS ? wait_ms : WAIT_MAX_MS);
    }
    if (error == GS_EGONE) {
        error = fetch(live, client, "now", 0);
        error = error == 0 ? finish_page(live) : error;
        return error == 0 ? GS_EGONE : error;
    }
    return error != 0 ? error : deliver(live, heard, context);
}
