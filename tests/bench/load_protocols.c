/* The requests of the load generator in each protocol, and the validation of their responses. Player N is the aggregate
 * player/pN in Global State and the hash player:pN in Redis; both have the same fields. */
#include "load.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define INCREMENT "{\"op\":\"increment\",\"path\":\"/gold\",\"by\":1}"

enum { FRAME_TEXT = 0x81, FRAME_PING = 0x89, FRAME_PONG = 0x8a, FRAME_MASKED = 0x80, FRAME_SHORT_MAX = 125 };

static const struct load_message incomplete = {.kind = LOAD_INCOMPLETE};
static const struct load_message closed = {.kind = LOAD_CLOSED};
static struct gs_buffer body; /* scratch space for the request that is being encoded */

/* Returns the position after the first occurrence of `text`, or NULL. */
static const char *after(const char *bytes, size_t length, const char *text) {
    const char *found = memmem(bytes, length, text, strlen(text));
    return found != NULL ? found + strlen(text) : NULL;
}

/* Returns true if `text` occurs. Its second character should be rare: for a state of several kilobytes, memchr then
 * takes a fraction of the time of memmem, which the generator would take from the server. */
static bool contains(const char *bytes, size_t length, const char *text) {
    const char *end = bytes + length;
    const size_t size = strlen(text);
    for (const char *at = bytes; (size_t)(end - at) >= size; at++) {
        const char *second = memchr(at + 1, text[1], (size_t)(end - at) - size + 1);
        if (second == NULL) {
            return false;
        }
        at = second - 1;
        if (at[0] == text[0] && memcmp(at, text, size) == 0) {
            return true;
        }
    }
    return false;
}

static uint64_t number_after(const char *bytes, size_t length, const char *text) {
    const char *found = after(bytes, length, text);
    return found != NULL ? strtoull(found, NULL, 10) : 0;
}

static bool starts_with(const char *bytes, size_t length, const char *text) {
    return length >= strlen(text) && memcmp(bytes, text, strlen(text)) == 0;
}

static uint64_t read_big_endian(const char *bytes, size_t count) {
    uint64_t value = 0;
    for (size_t i = 0; i < count; i++) {
        value = value << 8 | (uint8_t)bytes[i];
    }
    return value;
}

static void write_big_endian(struct gs_buffer *out, uint64_t value, size_t count) {
    uint8_t bytes[sizeof value];
    for (size_t i = 0; i < count; i++) {
        bytes[i] = (uint8_t)(value >> (8 * (count - 1 - i)));
    }
    gs_buffer_append(out, bytes, count);
}

/* Prints the first failure, so that a run with errors names a cause. */
static void print_failure(const char *bytes, size_t length) {
    static bool printed;
    if (!printed) {
        fprintf(stderr, "load: first unexpected response: %.*s\n", (int)(length < 1000 ? length : 1000), bytes);
    }
    printed = true;
}

static struct load_message violation(const char *bytes, size_t length) {
    print_failure(bytes, length);
    return closed;
}

static struct load_message response(struct load_request *request, bool success, const char *bytes, size_t length) {
    if (request->awaited == 0) {
        return violation(bytes, length);
    }
    if (!success && !request->warm_up) {
        print_failure(bytes, length);
    }
    return (struct load_message){.kind = LOAD_RESPONSE, .length = length, .request = request, .success = success};
}

/* Global State, on either transport */

static bool is_batch(const struct load_options *options, const struct load_request *request) {
    return request->write && options->batch > 0;
}

static void write_batch(const struct load_options *options, uint32_t first) {
    gs_buffer_text(&body, "{\"events\":[");
    for (uint32_t i = 0; i < options->batch && !(options->fill && first + i >= options->players); i++) {
        uint32_t player = (first + i) % options->players;
        gs_buffer_printf(&body,
                         "%s{\"aggregateType\":\"player\",\"aggregateId\":\"p%u\",\"eventType\":\"gold.earned\","
                         "\"ops\":[" INCREMENT,
                         i > 0 ? "," : "", player);
        if (options->fill) {
            gs_buffer_printf(&body,
                             ",{\"op\":\"set\",\"path\":\"/name\",\"value\":\"p%u\"},"
                             "{\"op\":\"set\",\"path\":\"/level\",\"value\":7},"
                             "{\"op\":\"set\",\"path\":\"/guild\",\"value\":\"stone\"}",
                             player);
        }
        gs_buffer_text(&body, "]}");
    }
    gs_buffer_text(&body, "]}");
}

static uint32_t item_of(const struct load_options *options, const struct load_request *request) {
    return (uint32_t)(request->random % options->items);
}

static void write_patch(const struct load_options *options, const struct load_request *request) {
    if (options->items == 0) {
        gs_buffer_text(&body, "{\"ops\":[" INCREMENT "]}");
        return;
    }
    gs_buffer_printf(&body,
                     "{\"ops\":[{\"op\":\"increment\",\"path\":\"/gold\",\"by\":-5},"
                     "{\"op\":\"increment\",\"path\":\"/bag/i%04u/count\",\"by\":1},"
                     "{\"op\":\"increment\",\"path\":\"/xp\",\"by\":10}]}",
                     item_of(options, request));
}

/* The key has the form and the randomness of a UUID. */
static void write_key(struct gs_buffer *out, const struct load_request *request) {
    uint64_t high = request->random;
    uint64_t low = high * 0x9e3779b97f4a7c15u + request->id;
    gs_buffer_printf(out, "%08" PRIx64 "-%04" PRIx64 "-%04" PRIx64 "-%04" PRIx64 "-%012" PRIx64, high >> 32,
                     high >> 16 & 0xffff, high & 0xffff, low >> 48, low & 0xffffffffffffu);
}

/* The result is valid until the next call. */
static const char *id_of(const struct load_options *options, uint32_t player) {
    static char id[LOAD_ID_BYTES + 1];
    if (options->ids.length > 0) {
        memcpy(id, options->ids.bytes + player * sizeof id, LOAD_ID_BYTES);
    } else {
        (void)snprintf(id, sizeof id, "p%u", player);
    }
    return id;
}

static bool is_call(const struct load_options *options, const struct load_request *request) {
    return request->write && (options->action || options->transfer);
}

static void write_arguments(const struct load_options *options, const struct load_request *request) {
    if (options->transfer) {
        gs_buffer_printf(&body, "{\"payer\":\"p%u\",\"payee\":\"p%u\",\"amount\":5}", request->player, request->payee);
    } else if (options->ids.length > 0) {
        gs_buffer_printf(&body, "{\"item\":\"i%04u\"}", item_of(options, request));
    } else {
        gs_buffer_printf(&body, "{\"player\":\"p%u\",\"item\":\"i%04u\"}", request->player, item_of(options, request));
    }
}

static bool names_player(const char *player, const char *bytes, size_t length) {
    const char *id = after(bytes, length, "\"aggregateId\":\"");
    return id != NULL && strncmp(id, player, strlen(player)) == 0 && id[strlen(player)] == '"';
}

static bool is_state_of(const char *player, const char *bytes, size_t length) {
    return names_player(player, bytes, length) && contains(bytes, length, "\"gold\":");
}

/* HTTP */

static void http_encode(struct load_link *link, const struct load_request *request) {
    struct gs_buffer *out = &link->out;
    body.length = 0;
    if (is_batch(link->options, request)) {
        write_batch(link->options, request->player);
        gs_buffer_text(out, "POST /events");
    } else if (!request->write) {
        gs_buffer_printf(out, "GET /state/player/%s", id_of(link->options, request->player));
    } else if (link->options->fill) {
        gs_buffer_append(&body, link->options->player.bytes, link->options->player.length);
        gs_buffer_printf(out, "PUT /state/player/%s", id_of(link->options, request->player));
    } else if (link->options->action) {
        write_arguments(link->options, request);
        gs_buffer_text(out, "POST /actions/purchase");
    } else {
        write_patch(link->options, request);
        gs_buffer_printf(out, "PATCH /state/player/%s", id_of(link->options, request->player));
    }
    load_require(body.failed == 0, "memory");
    gs_buffer_text(out, " HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer ");
    gs_buffer_text(out, link->client->token);
    if (request->write && link->options->keyed) {
        gs_buffer_text(out, "\r\nIdempotency-Key: ");
        write_key(out, request);
    }
    if (request->write) {
        gs_buffer_text(out, link->options->minimal ? "\r\nPrefer: return=minimal" : "");
        gs_buffer_printf(out, "\r\nContent-Type: application/json\r\nContent-Length: %zu", body.length);
    }
    gs_buffer_text(out, "\r\n\r\n");
    gs_buffer_append(out, body.bytes, body.length);
}

/* Returns the position of the body, or NULL while the head is incomplete. */
static const char *http_head(const char *bytes, size_t length, uint64_t *content_length) {
    static const char name[] = "content-length:";
    const char *end = bytes + length;
    for (const char *line = memchr(bytes, '\n', length); line != NULL;
         line = memchr(line, '\n', (size_t)(end - line))) {
        line++;
        if (starts_with(line, (size_t)(end - line), "\r\n")) {
            return line + 2;
        }
        if ((*line | 0x20) == 'c' && strncasecmp(line, name, sizeof name - 1) == 0) {
            *content_length = strtoull(line + sizeof name - 1, NULL, 10);
        }
    }
    return NULL;
}

static struct load_message http_parse(struct load_link *link, const char *bytes, size_t length) {
    struct load_request *request = link->client->slots;
    uint64_t size = 0;
    const char *content = http_head(bytes, length, &size);
    if (content == NULL || size > length - (size_t)(content - bytes)) {
        return incomplete;
    }
    uint64_t status = starts_with(bytes, length, "HTTP/1.1 ") ? number_after(bytes, length, " ") : 0;
    bool is_created = link->options->fill && status == 201;
    bool success = false;
    if (is_batch(link->options, request)) {
        success = status == 201 && after(content, size, "\"eventId\":") != NULL;
    } else if (request->write && link->options->action) {
        success = status == 200 && after(content, size, "\"eventId\":") != NULL;
    } else if (request->write && link->options->minimal) {
        success = status == 204 || is_created;
    } else {
        success = (status == 200 || is_created) && is_state_of(id_of(link->options, request->player), content, size);
    }
    return response(request, success, bytes, (size_t)(content - bytes) + size);
}

const struct load_protocol load_http = {.name = "http", .encode = http_encode, .parse = http_parse};

/* WebSocket (RFC 6455) */

/* Sends `body`, which is shorter than 64 KiB, as one masked frame. */
static void websocket_frame(struct load_link *link, uint8_t type) {
    static const uint8_t mask[4] = {0x37, 0xfa, 0x21, 0x3d};
    uint8_t *payload = (uint8_t *)body.bytes;
    load_require(body.failed == 0, "memory");
    write_big_endian(&link->out, type, 1);
    write_big_endian(&link->out, FRAME_MASKED | (body.length > FRAME_SHORT_MAX ? 126 : body.length), 1);
    write_big_endian(&link->out, body.length, body.length > FRAME_SHORT_MAX ? 2 : 0);
    gs_buffer_append(&link->out, mask, sizeof mask);
    for (size_t i = 0; i < body.length; i++) {
        payload[i] ^= mask[i % sizeof mask];
    }
    gs_buffer_append(&link->out, payload, body.length);
}

static void websocket_greet(struct load_link *link) {
    gs_buffer_printf(&link->out,
                     "GET /stream HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                     "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
                     "Authorization: Bearer %s\r\n\r\n",
                     link->client->token);
}

static void websocket_encode(struct load_link *link, const struct load_request *request) {
    body.length = 0;
    const struct load_options *options = link->options;
    gs_buffer_printf(&body, "{\"request\":{\"id\":%" PRIu64 ",\"method\":", request->id);
    if (is_call(options, request)) {
        gs_buffer_printf(&body, "\"POST\",\"path\":\"/actions/%s\"", options->transfer ? "transfer" : "purchase");
    } else {
        gs_buffer_printf(&body, "\"%s\",\"path\":\"/state/player/%s\"", request->write ? "PATCH" : "GET",
                         id_of(options, request->player));
    }
    if (request->write && link->options->keyed) {
        gs_buffer_text(&body, ",\"headers\":{\"Idempotency-Key\":\"");
        write_key(&body, request);
        gs_buffer_text(&body, "\"}");
    }
    if (request->write) {
        gs_buffer_text(&body, ",\"body\":");
        (is_call(options, request) ? write_arguments : write_patch)(options, request);
    }
    gs_buffer_text(&body, "}}");
    websocket_frame(link, FRAME_TEXT);
}

static struct load_message websocket_upgrade(struct load_link *link, const char *bytes, size_t length) {
    const char *end = after(bytes, length, "\r\n\r\n");
    if (end == NULL) {
        return incomplete;
    }
    if (!starts_with(bytes, length, "HTTP/1.1 101 ")) {
        return violation(bytes, length);
    }
    link->upgraded = true;
    if (link->options->listen) {
        body.length = 0;
        gs_buffer_printf(&body,
                         "{\"subscribe\":{\"id\":\"me\",\"aggregates\":[{\"type\":\"player\",\"id\":\"%s\"}]%s}}",
                         id_of(link->options, link->client->index % link->options->players),
                         link->options->minimal ? ",\"content\":\"changes\",\"since\":\"now\"" : "");
        websocket_frame(link, FRAME_TEXT);
    }
    return (struct load_message){.kind = link->options->listen ? LOAD_OTHER : LOAD_READY,
                                 .length = (size_t)(end - bytes)};
}

static struct load_message websocket_text(struct load_link *link, const char *text, size_t length) {
    const struct load_options *options = link->options;
    struct load_message message = {.kind = LOAD_OTHER};
    if (starts_with(text, length, "{\"response\":")) {
        uint64_t id = number_after(text, length, "\"id\":");
        if (id % LOAD_DEPTH_MAX >= options->depth || link->client->slots[id % LOAD_DEPTH_MAX].id != id) {
            return violation(text, length);
        }
        struct load_request *request = &link->client->slots[id % LOAD_DEPTH_MAX];
        bool success = number_after(text, length, "\"status\":") == 200 &&
                       (is_call(options, request) ? after(text, length, "\"eventId\":") != NULL
                                                  : is_state_of(id_of(options, request->player), text, length));
        message = response(request, success, text, length);
    } else if (starts_with(text, length, "{\"change\":") &&
               names_player(id_of(options, link->client->index % options->players), text, length) &&
               contains(text, length, options->minimal ? "\"/gold\"" : "\"gold\":")) {
        message.kind = LOAD_CHANGE;
        message.merged = options->has_listener || options->action ? number_after(text, length, "\"merged\":") : 0;
    } else if (starts_with(text, length, "{\"snapshot\":") && !link->ready) {
        message.kind = LOAD_READY;
    } else if (!starts_with(text, length, "{\"notice\":")) {
        return violation(text, length);
    }
    message.version = options->listen ? number_after(text, length, "\"version\":") : 0;
    return message;
}

static struct load_message websocket_parse(struct load_link *link, const char *bytes, size_t length) {
    if (!link->upgraded) {
        return websocket_upgrade(link, bytes, length);
    }
    uint64_t size = (uint8_t)bytes[1];
    size_t head = size == 126 ? 4 : size == 127 ? 10 : 2;
    if (length < head) {
        return incomplete;
    }
    size = head > 2 ? read_big_endian(bytes + 2, head - 2) : size;
    if (size > length - head) {
        return incomplete;
    }
    struct load_message message = {.kind = LOAD_OTHER};
    if ((uint8_t)bytes[0] == FRAME_TEXT) {
        message = websocket_text(link, bytes + head, size);
    } else if ((uint8_t)bytes[0] == FRAME_PING && size <= FRAME_SHORT_MAX) {
        body.length = 0;
        gs_buffer_append(&body, bytes + head, size);
        websocket_frame(link, FRAME_PONG);
    } else {
        return violation(bytes + head, size);
    }
    message.length = head + size;
    return message;
}

const struct load_protocol load_websocket = {
    .name = "websocket", .greet = websocket_greet, .encode = websocket_encode, .parse = websocket_parse};

/* Redis (RESP 2) */

/* Sends the lines of `body` as the words of one command. */
static void redis_command(struct load_link *link) {
    load_require(body.failed == 0, "memory");
    const char *word = (const char *)body.bytes;
    const char *end = word + body.length;
    size_t count = 0;
    for (const char *at = word; at < end; at++) {
        count += *at == '\n' ? 1 : 0;
    }
    gs_buffer_printf(&link->out, "*%zu\r\n", count);
    for (const char *next; (next = memchr(word, '\n', (size_t)(end - word))) != NULL; word = next + 1) {
        gs_buffer_printf(&link->out, "$%td\r\n%.*s\r\n", next - word, (int)(next - word), word);
    }
}

static void redis_encode_realistic(struct load_link *link, const struct load_request *request) {
    const struct load_options *options = link->options;
    body.length = 0;
    if (options->transfer) {
        gs_buffer_printf(&body, "EVALSHA\n%s\n2\nplayer:p%u\nplayer:p%u\n5\n", options->script, request->player,
                         request->payee);
    } else if (options->items == 0) {
        gs_buffer_printf(&body, "HSET\nplayer:p%u\n", request->player);
        gs_buffer_append(&body, options->player.bytes, options->player.length);
    } else {
        gs_buffer_printf(&body, "EVALSHA\n%s\n2\nplayer:p%u\nkey:", options->script, request->player);
        write_key(&body, request);
        gs_buffer_printf(&body, "\nbag/i%04u/count\n", item_of(options, request));
    }
    redis_command(link);
}

static void redis_encode(struct load_link *link, const struct load_request *request) {
    if (request->write && (link->options->script != NULL || link->options->player.length > 0)) {
        redis_encode_realistic(link, request);
        return;
    }
    char name[16];
    int length = snprintf(name, sizeof name, "p%u", request->player);
    bool fill = request->write && link->options->fill;
    gs_buffer_printf(&link->out, "%s\r\n$%d\r\nplayer:%s\r\n",
                     fill             ? "*10\r\n$4\r\nHSET"
                     : request->write ? "*4\r\n$7\r\nHINCRBY"
                                      : "*2\r\n$7\r\nHGETALL",
                     length + (int)strlen("player:"), name);
    gs_buffer_text(&link->out, request->write ? "$4\r\ngold\r\n$1\r\n1\r\n" : "");
    if (fill) {
        gs_buffer_printf(&link->out,
                         "$4\r\nname\r\n$%d\r\n%s\r\n$5\r\nlevel\r\n$1\r\n7\r\n$5\r\nguild\r\n$5\r\nstone\r\n", length,
                         name);
    }
}

/* Returns the size of the first `lines` lines, or 0 if they are incomplete. */
static size_t lines_size(const char *bytes, size_t length, uint64_t lines) {
    size_t size = 0;
    for (; lines > 0; lines--) {
        const char *end = memchr(bytes + size, '\n', length - size);
        if (end == NULL) {
            return 0;
        }
        size = (size_t)(end + 1 - bytes);
    }
    return size;
}

/* Expects one line, a string, or an array of strings. The strings have no line breaks. */
static struct load_message redis_parse(struct load_link *link, const char *bytes, size_t length) {
    struct load_request *request = link->client->slots;
    for (uint32_t i = 1; i < link->options->depth; i++) { /* Redis responds to the oldest request. */
        struct load_request *other = &link->client->slots[i];
        request = other->awaited > 0 && (request->awaited == 0 || other->id < request->id) ? other : request;
    }
    uint64_t elements = bytes[0] == '*' ? (uint32_t)strtoul(bytes + 1, NULL, 10) : 0;
    size_t size = lines_size(bytes, length, bytes[0] == '$' && bytes[1] != '-' ? 2 : 1 + 2 * elements);
    if (size == 0) {
        return incomplete;
    }
    if (request->write) {
        bool is_done = link->options->items > 0 ? after(bytes, size, "\"gold\":") != NULL : bytes[0] == ':';
        return response(request, is_done, bytes, size);
    }
    const char *name = after(bytes, size, "\np");
    bool success = bytes[0] == '*' && name != NULL && strtoul(name, NULL, 10) == request->player &&
                   after(bytes, size, "\ngold\r") != NULL;
    return response(request, success, bytes, size);
}

const struct load_protocol load_redis = {.name = "redis", .encode = redis_encode, .parse = redis_parse};

static void redis_subscribe(struct load_link *link) {
    body.length = 0;
    gs_buffer_printf(&body, "SUBSCRIBE\nplayer:p%u\n", link->client->index);
    redis_command(link);
}

static struct load_message redis_parse_published(struct load_link *link, const char *bytes, size_t length) {
    enum { CONFIRMATION_LINES = 6, MESSAGE_LINES = 7 };
    if (bytes[0] != '*') {
        return violation(bytes, length);
    }
    size_t size = lines_size(bytes, length, link->ready ? MESSAGE_LINES : CONFIRMATION_LINES);
    if (size == 0) {
        return incomplete;
    }
    if (after(bytes, size, link->ready ? "\"gold\":" : "\nsubscribe\r") == NULL) {
        return violation(bytes, size);
    }
    return (struct load_message){.kind = link->ready ? LOAD_CHANGE : LOAD_READY, .length = size, .merged = 1};
}

const struct load_protocol load_redis_listener = {
    .name = "redis", .greet = redis_subscribe, .parse = redis_parse_published};

/* PostgreSQL (protocol 3.0, trust authentication): one prepared INSERT for each write, in its own transaction */

/* A type of 0 is the startup message, which has no type byte. */
static void postgres_message(struct load_link *link, char type, const void *payload, size_t length) {
    gs_buffer_append(&link->out, &type, type != 0 ? 1 : 0);
    write_big_endian(&link->out, length + 4, 4);
    gs_buffer_append(&link->out, payload, length);
}

static void postgres_greet(struct load_link *link) {
    static const char startup[] = "\0\3\0\0user\0postgres\0database\0postgres\0";
    static const char parse[] = "add\0INSERT INTO history (player, change) VALUES ($1, '" INCREMENT "')\0\0";
    postgres_message(link, 0, startup, sizeof startup);
    postgres_message(link, 'P', parse, sizeof parse);
}

static void postgres_encode(struct load_link *link, const struct load_request *request) {
    static const char bind[] = "\0add\0\0\0\0\1"; /* the unnamed portal, the statement, one parameter as text */
    static const char execute[5] = {0};
    if (request->write) {
        char name[16];
        size_t length = (size_t)snprintf(name, sizeof name, "p%u", request->player);
        body.length = 0;
        gs_buffer_append(&body, bind, sizeof bind - 1);
        write_big_endian(&body, length, 4);
        gs_buffer_append(&body, name, length);
        write_big_endian(&body, 0, 2);
        load_require(body.failed == 0, "memory");
        postgres_message(link, 'B', body.bytes, body.length);
        postgres_message(link, 'E', execute, sizeof execute);
    }
    postgres_message(link, 'S', "", 0);
}

/* The server sends ReadyForQuery ('Z') after the commit. */
static struct load_message postgres_parse(struct load_link *link, const char *bytes, size_t length) {
    struct load_request *request = link->client->slots;
    if (length < 5 || read_big_endian(bytes + 1, 4) > length - 1) {
        return incomplete;
    }
    struct load_message message = {.kind = LOAD_OTHER, .length = 1 + read_big_endian(bytes + 1, 4)};
    if (bytes[0] == 'C') {
        link->committed = after(bytes, message.length, "INSERT 0 1") != NULL;
    } else if (bytes[0] == 'E') {
        const char *text = memmem(bytes, message.length, "\0M", 2);
        print_failure(text != NULL ? text + 2 : bytes, message.length);
        link->committed = false;
    } else if (bytes[0] == 'Z' && !link->ready) {
        message.kind = LOAD_READY;
    } else if (bytes[0] == 'Z') {
        message = response(request, link->committed || !request->write, bytes, message.length);
        link->committed = false;
    }
    return message;
}

const struct load_protocol load_postgres = {
    .name = "postgres", .greet = postgres_greet, .encode = postgres_encode, .parse = postgres_parse};
