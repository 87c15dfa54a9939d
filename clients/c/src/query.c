/* A live query: subscribing, resuming, and removing duplicates (clients/SPECIFICATION.md, section 7). */
#include "async.h"
#include "states.h"

#include <stdlib.h>
#include <string.h>

enum { SUBSCRIBE_MAX = 60000 }; /* the node closes the connection for a message over 64 KiB */

enum { LIMITED_MS = 2000, LIMITED_RETRIES = 3 /* for a query that the node has not accepted yet */ };

struct query {
    struct gs_task task;
    void (*update)(void *context, const struct gs_update *update);
    struct gs_text filter;       /* the members of `subscribe` that never change */
    struct gs_text cursor, page; /* `page` continues an incomplete snapshot */
    int64_t connection;          /* on which the query has subscribed, or 0 */
    bool has_states, has_volatile, is_accepted;
    uint32_t limited;
    struct gs_states states, loading;
    struct gs_recent *events;
    struct gs_text type, id, json, clock; /* buffers for the current message */
};

static void close_query(struct gs_task *task) {
    struct query *query = (struct query *)task;
    struct gs_text *texts[] = {&query->filter, &query->cursor, &query->page, &query->type,
                               &query->id,     &query->json,   &query->clock};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        free(texts[i]->bytes);
    }
    gs_states_clear(&query->states);
    gs_states_clear(&query->loading);
    free(query->events);
    task->client->query_count--;
}

static void add_id(struct gs_text *text, const char *before, const struct query *query) {
    gs_text_add(text, before);
    gs_text_add_integer(text, query->task.id);
    gs_text_add(text, "\"");
}

static void unsubscribe_and_end(struct gs_async *client, struct query *query, int error) {
    if (client->live != NULL && client->live->id == query->connection) {
        struct gs_text text = {0};
        add_id(&text, "{\"unsubscribe\":\"", query);
        gs_text_add(&text, "}");
        gs_link_send(client, client->live, &text); /* if this fails, the query's messages are ignored */
    }
    gs_task_end(&query->task, error, NULL);
}

static int read_text(struct gs_json_part body, const char *pointer, struct gs_text *out) {
    gs_text_clear(out);
    gs_json_decode(gs_json_at(body, pointer), out);
    return out->failed ? GS_ENOMEM : 0;
}

/* Returns the current shard of all selectors, or a gs_routing_problem. Uses the buffers `id` and `type`. */
static int route(struct query *query, uint32_t count) {
    struct gs_json_items items = gs_json_items(gs_json_whole(query->filter.bytes + strcspn(query->filter.bytes, "[")));
    int shard = GS_ROUTING_NO_SHARD;
    while (gs_json_next(&items)) {
        bool is_read =
            read_text(items.value, "/id", &query->id) == 0 && read_text(items.value, "/prefix", &query->type) == 0;
        int own = gs_route_selector(query->id.length > 0 ? query->id.bytes : NULL, query->type.bytes, count);
        if (!is_read || own < 0) {
            return GS_ROUTING_NO_SHARD;
        }
        shard = shard == GS_ROUTING_NO_SHARD || own == shard ? own : GS_ROUTING_SEVERAL_SHARDS;
    }
    return shard;
}

/* Passes the query to the client of its shard, or ends it if no single shard has its aggregates. */
static void move_to_shard(struct gs_async *client, struct query *query) {
    int shard = gs_policy_successor(&client->policy, route(query, client->loop->shard_count));
    if (shard < 0) {
        struct gs_client_response response = {0};
        int error = query->id.failed || query->type.failed ? GS_ENOMEM : gs_routing_reject(shard, &response);
        gs_task_end_with(&query->task, error, &response, "");
        gs_client_response_close(&response);
        return;
    }
    client->query_count--;
    query->task.client = &client->loop->shards[shard];
    query->task.client->query_count++;
    gs_task_schedule(&query->task, 0);
}

static void step(struct gs_async *client, struct gs_task *task) {
    struct query *query = (struct query *)task;
    struct gs_link *link = client->live;
    if (task->canceled) {
        unsubscribe_and_end(client, query, GS_ECANCELED);
        return;
    }
    if (client->policy.routing.routes || gs_policy_is_retired(&client->policy)) {
        move_to_shard(client, query);
        return;
    }
    if (link == NULL || link->state != GS_LINK_OPEN || link->renewing || link->id == query->connection) {
        return;
    }
    struct gs_text text = {0};
    add_id(&text, "{\"subscribe\":{\"id\":\"", query);
    gs_text_add(&text, query->filter.bytes);
    if (query->page.length > 0) {
        gs_text_add_quoted(&text, ",\"page\":", query->page.bytes);
    } else {
        gs_states_clear(&query->loading);
        if (query->cursor.length > 0 && !query->has_volatile) {
            gs_text_add_quoted(&text, ",\"since\":", query->cursor.bytes);
        }
    }
    gs_text_add(&text, "}}");
    query->connection = link->id;
    if (gs_link_send(client, link, &text) != 0) {
        gs_task_end(task, GS_ENOMEM, NULL);
    }
}

static const struct gs_task_kind query_kind = {step, close_query};

static void notify(struct query *query, enum gs_update_kind kind, bool deleted) {
    bool is_change = kind == GS_UPDATE_CHANGE;
    const struct gs_update update = {.kind = kind,
                                     .query = query->task.id,
                                     .type = is_change ? gs_text_or_empty(&query->type) : "",
                                     .id = is_change ? gs_text_or_empty(&query->id) : "",
                                     .deleted = deleted,
                                     .json = kind != GS_UPDATE_SNAPSHOT ? gs_text_or_empty(&query->json) : "",
                                     .cursor = gs_text_or_empty(&query->cursor)};
    if (query->update != NULL) {
        query->update(query->task.context, &update);
    }
}

static bool is_true(struct gs_json_part body, const char *pointer) {
    struct gs_json_part value = gs_json_at(body, pointer);
    return value.at != NULL && *value.at == 't';
}

static bool is_empty(struct gs_json_part clock) {
    struct gs_json_items items = gs_json_items(clock);
    return !gs_json_next(&items);
}

/* Reads the aggregate's type, id and vector clock. */
static int read_aggregate(struct query *query, struct gs_json_part item, struct gs_json_part *ret_clock) {
    *ret_clock = gs_json_at(item, "/vectorClock");
    query->has_volatile = query->has_volatile || (ret_clock->at != NULL && is_empty(*ret_clock));
    int error = read_text(item, "/aggregateType", &query->type);
    return error == 0 ? read_text(item, "/aggregateId", &query->id) : error;
}

static int receive_snapshot(struct query *query, struct gs_json_part body) {
    int error = 0;
    for (struct gs_json_items items = gs_json_items(gs_json_at(body, "/items")); error == 0 && gs_json_next(&items);) {
        struct gs_json_part clock;
        error = read_aggregate(query, items.value, &clock);
        if (error == 0) {
            error = gs_states_put(&query->loading, gs_text_or_empty(&query->type), gs_text_or_empty(&query->id),
                                  gs_json_integer(gs_json_at(items.value, "/version"), 0), clock, items.value);
        }
    }
    gs_text_clear(&query->page);
    if (error != 0 || is_true(body, "/more")) {
        gs_text_clear(&query->cursor); /* only a complete snapshot can be resumed with `since` */
        return error == 0 && is_true(body, "/resumable") ? read_text(body, "/cursor", &query->page) : error;
    }
    gs_states_clear(&query->states);
    query->states = query->loading;
    query->loading = (struct gs_states){0};
    error = read_text(body, "/cursor", &query->cursor);
    if (error == 0) {
        notify(query, GS_UPDATE_SNAPSHOT, false);
    }
    return error;
}

/* Returns a region's entry in a vector clock, or 0. */
static int64_t clock_entry(struct gs_json_part clock, struct gs_json_part region) {
    for (struct gs_json_items items = gs_json_items(clock); gs_json_next(&items);) {
        if (region.length > 0 && items.name.length == region.length &&
            memcmp(items.name.at, region.at, region.length) == 0) {
            return gs_json_integer(items.value, 0);
        }
    }
    return 0;
}

static bool covers(struct gs_json_part known, struct gs_json_part clock) {
    for (struct gs_json_items items = gs_json_items(clock); gs_json_next(&items);) {
        if (clock_entry(known, items.name) < gs_json_integer(items.value, 0)) {
            return false;
        }
    }
    return true;
}

/* Starts a member of the object that `out` ends in. */
static void add_name(struct gs_text *out, struct gs_json_part name) {
    gs_text_add(out, out->length > 1 ? ",\"" : "\"");
    gs_text_append(out, name.at, name.length);
    gs_text_add(out, "\":");
}

/* Writes the maximum of two vector clocks. When a region starts a new incarnation, it counts from 1 again and its old
 * entry is renamed to "name~XXXX". The known clock is then obsolete. */
static void join_clocks(struct gs_text *out, struct gs_json_part known, struct gs_json_part clock) {
    for (struct gs_json_items items = gs_json_items(clock); gs_json_next(&items);) {
        if (items.name.at != NULL && memchr(items.name.at, '~', items.name.length) != NULL &&
            clock_entry(known, items.name) == 0) {
            known = (struct gs_json_part){0};
        }
    }
    gs_text_clear(out);
    gs_text_add(out, "{");
    for (int side = 0; side < 2; side++) {
        for (struct gs_json_items items = gs_json_items(side == 0 ? clock : known); gs_json_next(&items);) {
            int64_t own = gs_json_integer(items.value, 0), other = clock_entry(side == 0 ? known : clock, items.name);
            if (own > other || (own == other && side == 0)) {
                add_name(out, items.name);
                gs_text_add_integer(out, own);
            }
        }
    }
    gs_text_add(out, "}");
}

/* Copies the change to query->json without the events that were already delivered. Returns its `merged` count. */
static int64_t remove_known_events(struct query *query, struct gs_json_part change) {
    struct gs_text *out = &query->json;
    struct gs_json_part events = gs_json_at(change, "/events"), count = gs_json_at(change, "/merged");
    int64_t merged = gs_json_integer(count, 0);
    uint64_t aggregate =
        gs_text_hash(query->type.bytes, query->type.length) * 31 + gs_text_hash(query->id.bytes, query->id.length);
    gs_text_clear(out);
    gs_text_add(out, "{");
    for (struct gs_json_items items = gs_json_items(change); gs_json_next(&items);) {
        if (items.value.at != events.at && items.value.at != count.at) {
            add_name(out, items.name);
            gs_text_append(out, items.value.at, items.value.length);
        }
    }
    gs_text_add(out, ",\"events\":[");
    const char *comma = "";
    for (struct gs_json_items items = gs_json_items(events); gs_json_next(&items);) {
        struct gs_json_part id = gs_json_at(items.value, "/eventId");
        if (gs_recent_add(query->events, aggregate * 31 + gs_text_hash(id.at, id.length))) {
            gs_text_add(out, comma);
            gs_text_append(out, items.value.at, items.value.length);
            comma = ",";
        } else if (merged > 0) {
            merged--;
        }
    }
    gs_text_add(out, "],\"merged\":");
    gs_text_add_integer(out, merged);
    gs_text_add(out, "}");
    return merged;
}

static int receive_change(struct query *query, struct gs_json_part change) {
    struct gs_json_part clock;
    if (read_aggregate(query, change, &clock) != 0 || read_text(change, "/cursor", &query->cursor) != 0) {
        return GS_ENOMEM;
    }
    const char *type = gs_text_or_empty(&query->type), *id = gs_text_or_empty(&query->id);
    const struct gs_known *known = gs_states_find(&query->states, type, id);
    int64_t version = gs_json_integer(gs_json_at(change, "/version"), 0);
    if (known != NULL && !is_empty(clock) && version <= known->version && covers(gs_json_whole(known->clock), clock)) {
        return 0;
    }
    int64_t merged = remove_known_events(query, change);
    bool deleted = is_true(change, "/deleted");
    if (known != NULL && !query->has_states && !deleted) { /* regions deliver concurrent events in different orders */
        join_clocks(&query->clock, gs_json_whole(known->clock), clock);
        clock = (struct gs_json_part){query->clock.bytes, query->clock.length};
        version = known->version + merged > version ? known->version + merged : version;
    }
    struct gs_json_part json = {deleted ? NULL : query->json.bytes, deleted ? 0 : query->json.length};
    int error = query->json.failed || query->clock.failed
                    ? GS_ENOMEM
                    : gs_states_put(&query->states, type, id, version, clock, json);
    if (error == 0) {
        notify(query, GS_UPDATE_CHANGE, deleted);
    }
    return error;
}

static int receive_reset(struct query *query, struct gs_json_part body) {
    gs_states_clear(&query->loading);
    gs_text_clear(&query->page);
    gs_text_clear(&query->cursor);
    gs_text_clear(&query->json);
    int error = gs_text_append(&query->json, body.at, body.length);
    if (error == 0) {
        notify(query, GS_UPDATE_RESET, false);
    }
    return error;
}

static void receive_error(struct query *query, struct gs_json_part body) {
    if (query->page.length > 0 && gs_json_is_text(gs_json_at(body, "/field"), "/page")) {
        gs_text_clear(&query->page);
        query->connection = 0;
        gs_task_schedule(&query->task, 0);
        return;
    }
    /* A player exceeds its rate when it starts or resumes many queries at once. */
    if (gs_json_is_text(gs_json_at(body, "/code"), "rate_limited") &&
        (query->is_accepted || query->limited++ < LIMITED_RETRIES)) {
        query->connection = 0;
        gs_task_schedule(&query->task, gs_system_ms() + gs_policy_jitter_ms(&query->task.client->policy, LIMITED_MS));
        return;
    }
    int64_t status = gs_json_integer(gs_json_at(body, "/status"), 0);
    struct gs_client_response response = {.status = status >= 400 ? (long)status : 400};
    int error = gs_text_append(&response.body, body.at, body.length);
    gs_task_end_with(&query->task, error, &response, "");
    gs_client_response_close(&response);
}

void gs_query_receive(struct gs_async *client, struct gs_json_part kind, struct gs_json_part body) {
    struct gs_json_part id = gs_json_at(body, "/id");
    int64_t number = id.length > 2 ? gs_json_integer((struct gs_json_part){id.at + 1, id.length - 2}, 0) : 0;
    struct query *query = (struct query *)gs_task_find(client, number, &query_kind);
    int error = 0;
    if (query == NULL || query->task.canceled || query->task.client != client) {
        return;
    }
    client->live_attempts = 0;
    query->is_accepted = query->is_accepted || !gs_json_is_name(kind, "error");
    if (gs_json_is_name(kind, "snapshot")) {
        error = receive_snapshot(query, body);
    } else if (gs_json_is_name(kind, "change")) {
        error = receive_change(query, body);
    } else if (gs_json_is_name(kind, "reset")) {
        error = receive_reset(query, body);
    } else if (gs_json_is_name(kind, "error")) {
        receive_error(query, body);
    }
    if (error != 0) {
        unsubscribe_and_end(client, query, error);
    }
}

void gs_queries_wake(struct gs_async *client) {
    for (struct gs_task *task = client->loop->first; task != NULL && client->query_count > 0; task = task->next) {
        if (task->kind == &query_kind && task->client == client) {
            gs_task_schedule(task, 0);
        }
    }
}

void gs_queries_reject(struct gs_async *client, const struct gs_client_response *response) {
    int64_t last_id = client->loop->last_id; /* queries that the callbacks start get their own attempt */
    for (struct gs_task *task = client->loop->first, *next = NULL; task != NULL && task->id <= last_id; task = next) {
        next = task->next;
        if (task->kind == &query_kind && task->client == client && !task->canceled) {
            gs_task_end_with(task, 0, response, "");
        }
    }
}

static void add_optional(struct gs_text *out, const char *before, const char *value) {
    if (value != NULL) {
        gs_text_add_quoted(out, before, value);
    }
}

static void add_paths(struct gs_text *out, const char *before, const char *const *paths) {
    for (size_t i = 0; paths != NULL && paths[i] != NULL; i++) {
        gs_text_add_quoted(out, i == 0 ? before : ",", paths[i]);
        gs_text_add(out, paths[i + 1] == NULL ? "]" : "");
    }
}

static int write_filter(struct gs_text *out, const struct gs_watch_options *options) {
    if (!gs_text_is_printable(options->since)) {
        return GS_EINVAL;
    }
    for (size_t i = 0; i < options->aggregate_count && out->length <= SUBSCRIBE_MAX; i++) {
        const struct gs_selector *selector = &options->aggregates[i];
        if (selector->type == NULL) {
            return GS_EINVAL;
        }
        gs_text_add_quoted(out, i == 0 ? "{\"aggregates\":[{\"type\":" : "},{\"type\":", selector->type);
        add_optional(out, ",\"id\":", selector->id == NULL && selector->prefix == NULL ? "*" : selector->id);
        add_optional(out, ",\"prefix\":", selector->prefix);
    }
    gs_text_add(out, "}]");
    add_optional(out, ",\"content\":", options->content);
    add_paths(out, ",\"fields\":[", options->fields);
    add_paths(out, ",\"show\":[", options->show);
    gs_text_add(out, "}");
    if (out->failed || out->length + (options->since != NULL ? strlen(options->since) : 0) > SUBSCRIBE_MAX) {
        return out->failed ? GS_ENOMEM : GS_ETOOBIG;
    }
    if (!gs_json_is_valid(out->bytes, 3)) {
        return GS_EUTF8;
    }
    out->bytes[0] = ','; /* the members follow the id */
    out->bytes[--out->length] = '\0';
    return 0;
}

int64_t gs_async_watch(struct gs_async *client, const struct gs_watch_options *options, gs_done_callback *done,
                       void *context) {
    if (options->aggregates == NULL || options->aggregate_count == 0) {
        return GS_EINVAL;
    }
    struct query *query = calloc(1, sizeof *query);
    if (query == NULL) {
        return GS_ENOMEM;
    }
    client->query_count++;
    query->update = options->update;
    query->has_states = options->content == NULL || strcmp(options->content, "state") == 0;
    query->events = calloc(1, sizeof *query->events);
    int error = query->events != NULL ? write_filter(&query->filter, options) : GS_ENOMEM;
    error = error == 0 ? gs_text_set(&query->cursor, options->since) : error;
    int64_t id = gs_task_start(client, &query->task, &query_kind, error, done, context);
    if (id > 0) {
        gs_task_schedule(&query->task, 0);
    }
    return id;
}

const char *gs_async_state(const struct gs_async *client, int64_t id, const char *type, const char *aggregate) {
    const struct query *query = (struct query *)gs_task_find(client, id, &query_kind);
    const struct gs_known *known = query != NULL ? gs_states_find(&query->states, type, aggregate) : NULL;
    return known != NULL && known->deletion == 0 ? known->json : NULL;
}

void gs_async_each_state(const struct gs_async *client, int64_t id, void (*visit)(void *context, const char *json),
                         void *context) {
    const struct query *query = (struct query *)gs_task_find(client, id, &query_kind);
    if (query != NULL) {
        gs_states_each(&query->states, visit, context);
    }
}
