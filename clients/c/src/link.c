/* The WebSocket to each region: opening, token renewal, liveness, and the choice of the one that carries the live
 * queries (clients/SPECIFICATION.md, sections 5 to 7). */
#include "async.h"

#include <stdlib.h>
#include <string.h>

enum { OPEN_MS = 5000, CALLS_WAIT_MS = 1000, TOKEN_ENDED = 4001, REPLACED = 4002 };
enum { REPLACED_MS = 1000, REPLACED_MAX_MS = 30000, REPLACED_MEMORY_MS = 300000 };

/* The time from a ping to the next step, by the number of unanswered pings. Closing takes two unanswered pings, because
 * the process may have been paused before it could read the reply to the first. */
enum { UNANSWERED_MAX = 2 };
static const uint32_t ping_ms[UNANSWERED_MAX + 1] = {20000, 15000, 5000};

int gs_link_send(struct gs_async *client, struct gs_link *link, struct gs_text *text) {
    struct gs_message *message = text->failed ? NULL : gs_message_new(GS_MESSAGE_TEXT, link->id);
    if (message == NULL) {
        free(text->bytes);
        return GS_ENOMEM;
    }
    message->response.body = *text;
    gs_io_send(client->loop->io, message);
    return 0;
}

/* Closes the link if memory runs out. */
static void send_or_close(struct gs_async *client, struct gs_link *link, struct gs_text *text) {
    if (gs_link_send(client, link, text) != 0) {
        gs_link_close(client, link, true);
    }
}

/* Sets the URL that libcurl connects to, and writes the handshake request. */
static bool write_handshake(const struct gs_async *client, const struct gs_link *link, struct gs_transfer *transfer) {
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    bool configured = link->health.url.length > 0;
    const char *url = configured ? link->health.url.bytes : link->region->url.bytes;
    bool secure = curl_strnequal(url, "https:", 6) || curl_strnequal(url, "wss:", 4);
    const char *host = strstr(url, "://") != NULL ? strstr(url, "://") + 3 : url;
    const char *path = host + strcspn(host, "/");
    gs_text_add(&transfer->url, secure ? "https://" : "http://");
    size_t authority = transfer->url.length;
    gs_text_append(&transfer->url, host, (size_t)(path - host));
    uint8_t random[22];
    if (transfer->url.failed || !gs_system_random(random, sizeof random)) {
        return false;
    }
    struct gs_text *out = &transfer->body;
    gs_text_add(out, "GET ");
    gs_text_add(out, path);
    gs_text_add(out, configured && *path != '\0' ? "" : "/stream");
    if (client->policy.routing.count > 0) {
        gs_text_add(out, configured && strchr(path, '?') != NULL ? "&shard=" : "?shard=");
        gs_text_add(out, client->policy.routing.name);
    }
    gs_text_add(out, " HTTP/1.1\r\nHost: ");
    gs_text_add(out, transfer->url.bytes + authority);
    gs_text_add(out, "\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13");
    gs_text_add(out, "\r\nSec-WebSocket-Key: ");
    for (size_t i = 0; i < sizeof random; i++) { /* 16 bytes in base64: the last digit has two significant bits */
        gs_text_append(out, &base64[random[i] & (i + 1 < sizeof random ? 0x3f : 0x30)], 1);
    }
    gs_text_add(out, client->loop->token.length > 0 ? "==\r\nAuthorization: Bearer " : "==");
    gs_text_add(out, gs_text_or_empty(&client->loop->token));
    gs_text_add(out, "\r\n\r\n");
    return !out->failed;
}

/* Leaves the link closed if memory runs out. */
static void open_link(struct gs_async *client, struct gs_link *link) {
    int64_t id = -++client->loop->connections;
    struct gs_message *message = gs_message_new(GS_MESSAGE_OPEN, id);
    struct gs_message *abort = gs_message_new(GS_MESSAGE_ABORT, id);
    if (message == NULL || abort == NULL || !write_handshake(client, link, &message->transfer)) {
        gs_message_free(message);
        gs_message_free(abort);
        gs_region_suspend(&link->health, 0);
        return;
    }
    gs_io_send(client->loop->io, message);
    link->state = GS_LINK_OPENING;
    link->id = id;
    link->abort = abort;
    link->renewing = link->is_missing = false;
    link->token_serial = client->loop->token_serial;
    link->busy_since_ms = link->received_ms = link->pinged_ms = gs_system_ms();
    gs_async_schedule(client, link->received_ms + OPEN_MS);
}

static uint64_t available_ms(const struct gs_link *link) {
    uint64_t own = link->health.suspended_until_ms, region = link->region->suspended_until_ms;
    return own > region ? own : region;
}

/* Returns the first link that is not suspended, or else the link whose suspension ends first. */
static struct gs_link *choose_live(struct gs_async *client, uint64_t now) {
    struct gs_link *best = &client->links[0];
    for (size_t i = 1; i < client->policy.region_count && available_ms(best) > now; i++) {
        best = available_ms(&client->links[i]) < available_ms(best) ? &client->links[i] : best;
    }
    return best;
}

void gs_link_close(struct gs_async *client, struct gs_link *link, bool failed) {
    if (link->state == GS_LINK_CLOSED) {
        return;
    }
    if (failed) {
        gs_region_suspend(link->state == GS_LINK_OPEN ? link->region : &link->health, 0);
    }
    gs_io_send(client->loop->io, link->abort);
    link->abort = NULL;
    link->state = GS_LINK_CLOSED;
    link->id = 0;
    if (client->live == link) {
        uint64_t now = gs_system_ms();
        const struct gs_link *next = choose_live(client, now);
        uint32_t delay_ms = gs_policy_backoff_ms(&client->policy, client->live_attempts++);
        client->live = NULL;
        client->live_due_ms = next != link && available_ms(next) <= now ? 0 : now + delay_ms;
        gs_async_schedule(client, client->live_due_ms);
    }
    gs_calls_wake(client);
}

/* Requests wait until the node accepts the token, so that none runs with the old one. */
static void send_token(struct gs_async *client, struct gs_link *link) {
    if (link->state == GS_LINK_OPEN && !link->renewing && link->token_serial != client->loop->token_serial) {
        struct gs_text text = {0};
        gs_text_add_quoted(&text, "{\"token\":", gs_text_or_empty(&client->loop->token));
        gs_text_add(&text, "}");
        link->token_serial = client->loop->token_serial;
        link->renewing = true;
        link->busy_since_ms = gs_system_ms();
        send_or_close(client, link, &text);
    }
}

uint64_t gs_link_prepare(struct gs_async *client, struct gs_link *link) {
    if (link->state == GS_LINK_CLOSED && client->reopens_ms <= gs_system_ms() &&
        (link->health.suspended_until_ms <= gs_system_ms() || link->token_serial != client->loop->token_serial)) {
        open_link(client, link);
    }
    send_token(client, link);
    if (link->state == GS_LINK_OPEN ? client->loop->http_only
                                    : link->state == GS_LINK_CLOSED || link->health.failures > 0) {
        return GS_NEVER;
    }
    return link->state == GS_LINK_OPEN && !link->renewing ? 0 : link->busy_since_ms + CALLS_WAIT_MS;
}

static void become_ready(struct gs_async *client, struct gs_link *link) {
    link->state = GS_LINK_OPEN;
    link->renewing = false;
    link->health.failures = 0;
    link->health.suspended_until_ms = 0;
    send_token(client, link);
    gs_calls_wake(client);
    gs_queries_wake(client);
}

static void handle_opened(struct gs_async *client, struct gs_link *link) {
    if (client->loop->http_only) {
        become_ready(client, link);
        return;
    }
    struct gs_text text = {0};
    gs_text_add(&text, "{\"request\":{\"id\":0,\"method\":\"POST\",\"path\":\"/state/read\",");
    gs_text_add(&text, "\"body\":{\"aggregates\":[]}}}");
    link->state = GS_LINK_PROBING;
    link->received_ms = gs_system_ms(); /* the time until this poll does not count against the probe */
    send_or_close(client, link, &text);
}

static bool has_code(const struct gs_client_response *response, const char *code) {
    return gs_json_is_text(gs_json_at(gs_json_whole(gs_text_or_empty(&response->body)), "/code"), code);
}

/* A successful connection does not reset the delay. A player's clients would otherwise replace each other endlessly. */
static void delay_reopening(struct gs_async *client) {
    uint64_t now = gs_system_ms();
    uint32_t count = now > client->reopens_ms + REPLACED_MEMORY_MS ? 0 : client->replacements;
    client->reopens_ms =
        now + gs_policy_jitter_ms(&client->policy, count < 5 ? (uint32_t)REPLACED_MS << count : REPLACED_MAX_MS);
    client->replacements = count + 1;
}

/* Ends the live queries if no region serves a WebSocket. */
static void reject_if_all_missing(struct gs_async *client) {
    for (size_t i = 0; i < client->policy.region_count; i++) {
        if (!client->links[i].is_missing) {
            return;
        }
    }
    for (size_t i = 0; i < client->policy.region_count; i++) {
        client->links[i].is_missing = false; /* a later query tries every region again */
    }
    struct gs_client_response response = {.status = 404};
    gs_text_add(&response.body, "{\"status\":404,\"code\":\"unknown_route\",\"detail\":\"no region serves a WebSocket; "
                                "see STREAM_ADDR\"}");
    gs_queries_reject(client, &response);
    gs_client_response_close(&response);
}

static void handle_closed(struct gs_async *client, struct gs_link *link, const struct gs_client_response *response) {
    bool was_live = client->live == link;
    bool denied = response->status == 401 || response->status == 403 || has_code(response, "wrong_shard") ||
                  has_code(response, "shard_required");
    uint64_t serial = link->token_serial;
    gs_link_close(client, link, response->status != TOKEN_ENDED && response->status != REPLACED);
    link->is_missing = has_code(response, "unknown_route");
    if (link->is_missing && was_live) {
        reject_if_all_missing(client);
    } else if (gs_split_is_misrouted(&client->policy, &(struct gs_retry){0}, response)) {
        gs_call_discover(client, link->region);
    } else if (response->status == REPLACED) {
        delay_reopening(client);
    } else if (response->status == TOKEN_ENDED) {
        gs_async_renew(client, serial);
    } else if (denied && was_live && !(response->status == 401 && gs_async_renew(client, serial))) {
        gs_queries_reject(client, response);
    } else if (denied && was_live) { /* the token was at fault, not the region */
        link->health.suspended_until_ms = 0;
        uint64_t retry_ms = gs_system_ms() + gs_policy_backoff_ms(&client->policy, client->live_attempts);
        client->live_due_ms = serial != client->loop->token_serial ? retry_ms : client->loop->token_promised_until_ms;
        gs_async_schedule(client, client->live_due_ms);
    }
}

static void note_name(struct gs_link *link, struct gs_json_part response) {
    struct gs_text name = {0};
    for (struct gs_json_items items = gs_json_items(gs_json_at(response, "/headers")); gs_json_next(&items);) {
        if (items.name.length == strlen("Idempotency-Region") &&
            curl_strnequal(items.name.at, "Idempotency-Region", items.name.length)) {
            gs_json_decode(items.value, &name);
        }
    }
    if (!name.failed) {
        gs_region_set_name(link->region, gs_text_or_empty(&name));
    }
    free(name.bytes);
}

static void handle_text(struct gs_async *client, struct gs_link *link, struct gs_json_part kind,
                        struct gs_json_part body) {
    bool is_general_error = gs_json_is_name(kind, "error") && gs_json_at(body, "/id").at == NULL &&
                            !gs_json_is_text(gs_json_at(body, "/field"), "/unsubscribe");
    if (link->state == GS_LINK_PROBING && gs_json_is_name(kind, "response")) {
        note_name(link, body);
        become_ready(client, link);
    } else if (gs_json_is_name(kind, "response")) {
        gs_call_receive_response(client, body);
    } else if (is_general_error && (link->renewing || link->state == GS_LINK_PROBING)) {
        gs_link_close(client, link, !link->renewing);
    } else if (gs_json_is_name(kind, "notice") && gs_json_is_text(gs_json_at(body, "/code"), "token_accepted")) {
        become_ready(client, link);
    } else if (gs_json_is_name(kind, "notice") && gs_json_is_text(gs_json_at(body, "/code"), "token_expires")) {
        gs_async_renew(client, link->token_serial);
    } else if (link == client->live) {
        gs_query_receive(client, kind, body);
    }
}

bool gs_links_receive(struct gs_async *client, const struct gs_message *message) {
    struct gs_link *link = client->links;
    while (link->id != message->id) {
        if (++link == client->links + client->policy.region_count) {
            return false;
        }
    }
    link->received_ms = message->at_ms;
    link->received_count++;
    link->unanswered_pings = 0;
    if (message->kind == GS_MESSAGE_OPENED) {
        handle_opened(client, link);
    } else if (message->kind == GS_MESSAGE_CLOSED) {
        handle_closed(client, link, &message->response);
    } else {
        struct gs_json_items items = gs_json_items(gs_json_whole(gs_text_or_empty(&message->response.body)));
        while (link->id == message->id && gs_json_next(&items)) {
            handle_text(client, link, items.name, items.value);
        }
    }
    return true;
}

static uint64_t timer_ms(const struct gs_link *link) {
    if (link->state != GS_LINK_OPEN) {
        return link->state == GS_LINK_CLOSED ? GS_NEVER : link->received_ms + OPEN_MS;
    }
    return link->pinged_ms + ping_ms[link->unanswered_pings];
}

void gs_links_step(struct gs_async *client, uint64_t now_ms) {
    for (struct gs_link *link = client->links; link < client->links + client->policy.region_count; link++) {
        send_token(client, link);
        if (timer_ms(link) <= now_ms && link->state == GS_LINK_OPEN && link->unanswered_pings < UNANSWERED_MAX) {
            link->unanswered_pings++;
            link->pinged_ms = gs_system_ms();
            send_or_close(client, link, &(struct gs_text){0});
        } else if (timer_ms(link) <= now_ms) {
            gs_link_close(client, link, true);
        }
        gs_async_schedule(client, timer_ms(link));
    }
    if (client->query_count == 0) {
        client->live = NULL;
        return;
    }
    if (client->live_due_ms < client->reopens_ms) {
        client->live_due_ms = client->reopens_ms;
    }
    if (client->live == NULL && client->live_due_ms <= now_ms) {
        struct gs_link *link = choose_live(client, gs_system_ms());
        if (link->state == GS_LINK_CLOSED) {
            open_link(client, link);
        }
        client->live = link->state != GS_LINK_CLOSED ? link : NULL;
        client->live_due_ms = client->live == NULL ? now_ms + CALLS_WAIT_MS : 0;
        gs_queries_wake(client);
    }
    if (client->live == NULL) {
        gs_async_schedule(client, client->live_due_ms);
    }
}
