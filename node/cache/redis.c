/* The connection's state machine and its commands in flight.
 *
 *     WAITING ──back-off over, breaker allows──▶ CONNECTING ──▶ GREETING ──GET───▶ UP
 *        ▲                                           │             │               │
 *        └───────────────── lose() ──────────────────┴─────────────┴───────────────┘
 *
 * Only UP serves requests. The breaker's probe is a connection and its greeting, never a client's read. The greeting
 * reads one of the node's own keys, because a server that responds to PING may still reject reads. */
#include "node/cache/redis.h"

#include "gossip/batch.h"
#include "node/base/clock.h"
#include "node/cache/redis_link.h"
#include "node/cache/redis_url.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONNECT_US = 1000000,      /* No request waits for a connection. */
    BACKOFF_FIRST_US = 50000,  /* The initial backoff, which then doubles. */
    BACKOFF_LAST_US = 2000000, /* The maximum backoff. */
    POLL_US = 10000000,        /* The interval of status polls, which also detect a dead idle connection. */
    PUT_PAUSE_US = 1000000,    /* The pause after Redis rejects a put. */
    REJECTION_US = 60000000,   /* A rejected put is reported for this long, unless a later put succeeds. */
    PUT_WINDOW = 1024 * 1024,  /* The bytes of puts in flight, which bounds the delay for a read. */
    PREFIX_BYTES_MAX = 2 * GS_CLUSTER_SIZE + GS_REGION_NAME_MAX + 8,
    KEY_BYTES_MAX = 2 * GS_ID_BYTES_MAX + 1
};

enum state { WAITING, CONNECTING, GREETING, UP, CLOSING };

/* What was sent, in the order in which the replies come. */
struct command {
    enum { HELLO, PROBE, GET, SET, LOOK } kind;
    struct gs_redis_read *read; /* The read of a GET, or NULL if it no longer waits. */
    size_t bytes;               /* The size of a SET command. */
    size_t value_bytes;         /* The size of a SET's value. */
    uint64_t sent_us;
};

struct put {
    struct put *next;
    struct gs_buffer command;
    size_t value_bytes;
};

struct reads {
    struct gs_redis_read *first, **end;
};

struct entry_name {
    uint8_t bytes[PREFIX_BYTES_MAX + KEY_BYTES_MAX];
};

struct gs_redis {
    struct gs_redis_url url;
    uv_loop_t *loop;
    uv_timer_t timer;
    bool in_timer;
    uint32_t parts; /* the timer, and links that are not closed yet */
    void (*closed)(void *context);
    void *closed_context;

    char prefix[PREFIX_BYTES_MAX]; /* The prefix of every key. */
    size_t prefix_length;
    /* The key that the greeting reads: the last one that Redis rejected, since it may reject only some keys. */
    struct entry_name probe;
    size_t probe_length;
    char expiry[16]; /* "": none */
    uint64_t timeout_us;

    enum state state;
    struct gs_redis_link *link; /* NULL: WAITING, CLOSING */
    uint64_t next_us; /* The time of the next attempt (WAITING) or status poll (UP); otherwise the deadline. */
    uint64_t backoff_us;
    uint32_t attempt;

    struct command commands[GS_REDIS_COMMANDS_MAX]; /* a ring */
    uint32_t first, count;
    uint32_t late;      /* The number of commands at the ring's front that have timed out. */
    uint64_t silent_us; /* While commands are late, the time of the last reply or counted failure. */
    bool second_look;   /* time is up, and the loop is reading what has come meanwhile */

    struct reads answers; /* The reads that ended without a reply. The timer calls their callbacks. */
    struct put *puts, **puts_end;
    uint32_t put_count; /* waiting or sent */
    size_t put_bytes;
    size_t window;       /* bytes of puts that are sent */
    uint64_t refused_us; /* The time of the last rejected put, or 0. */
    struct gs_redis_stats stats;
};

static void on_timer(uv_timer_t *timer);

static struct command *command_at(struct gs_redis *redis, uint32_t index) {
    return &redis->commands[(redis->first + index) % GS_REDIS_COMMANDS_MAX];
}

/* When the next failure is to be counted: a command becomes late, or the silence since the last failure has lasted a
 * time-out more, so that one read is enough to notice a Redis that has stopped. */
static uint64_t next_failure_us(struct gs_redis *redis) {
    uint64_t late_us = redis->late < redis->count ? command_at(redis, redis->late)->sent_us : UINT64_MAX / 2;
    uint64_t silent_us = redis->late > 0 ? redis->silent_us : UINT64_MAX / 2;
    return (late_us < silent_us ? late_us : silent_us) + redis->timeout_us;
}

/* Sets the timer to whatever is due next. It may fire early, because the loop's own idea of the time is older. From
 * within itself a timer is set to 1 ms at least: with 0 libuv would call it again before it looks at any socket. */
static void arm(struct gs_redis *redis) {
    uint64_t now_us = gs_mono_us();
    uint64_t failure_us = next_failure_us(redis);
    uint64_t due_us = failure_us < redis->next_us ? failure_us : redis->next_us;
    bool at_once = redis->answers.first != NULL || redis->state == CLOSING || redis->second_look || due_us <= now_us;
    uint64_t delay_ms = at_once ? (redis->in_timer ? 1 : 0) : (due_us - now_us + 999) / 1000;
    (void)uv_timer_start(&redis->timer, on_timer, delay_ms, 0);
}

static void defer_completion(struct gs_redis *redis, struct gs_redis_read *read, enum gs_redis_outcome outcome) {
    read->outcome = outcome;
    read->next = NULL;
    *redis->answers.end = read;
    redis->answers.end = &read->next;
}

static void drop_put(struct gs_redis *redis, size_t command_bytes) {
    redis->put_count--;
    redis->put_bytes -= command_bytes;
    redis->stats.dropped++;
}

static void drop_waiting_puts(struct gs_redis *redis) {
    while (redis->puts != NULL) {
        struct put *put = redis->puts;
        redis->puts = put->next;
        drop_put(redis, put->command.length);
        gs_buffer_close(&put->command);
        free(put);
    }
    redis->puts_end = &redis->puts;
}

/* Whatever is under way ends here. */
static void drop_all(struct gs_redis *redis) {
    for (uint32_t i = 0; i < redis->count; i++) {
        struct command *command = command_at(redis, i);
        if (command->kind == SET) {
            drop_put(redis, command->bytes);
        } else if (command->read != NULL) {
            defer_completion(redis, command->read, GS_REDIS_UNAVAILABLE);
        }
    }
    redis->first = redis->count = redis->late = 0;
    redis->second_look = false;
    redis->window = 0;
    drop_waiting_puts(redis);
}

static void disconnect(struct gs_redis *redis) {
    if (redis->link != NULL) {
        gs_redis_link_close(redis->link);
        redis->link = NULL;
    }
    drop_all(redis);
}

static void set_text(char target[GS_PROBLEM_DETAIL_MAX], const char *text) {
    struct gs_problem problem;
    (void)gs_problem_set(&problem, GS_ESTORE, NULL, "%s", text); /* as valid UTF-8, whatever Redis said */
    memcpy(target, problem.detail, sizeof problem.detail);
}

/* The connection is given up, or could not be made. */
static void lose(struct gs_redis *redis, const char *reason) {
    set_text(redis->stats.reason, reason);
    if (redis->state != UP) {
        redis->attempt++; /* another address of the name */
    }
    disconnect(redis);
    gs_breaker_failed(&redis->stats.breaker, gs_mono_ms());
    redis->state = WAITING;
    /* Half of the back-off to all of it, so that nodes that lost Redis together do not come back together. */
    uint64_t half_us = redis->backoff_us / 2;
    redis->next_us = gs_mono_us() + half_us + randombytes_uniform((uint32_t)half_us + 1);
    redis->backoff_us = redis->backoff_us < BACKOFF_LAST_US / 2 ? redis->backoff_us * 2 : BACKOFF_LAST_US;
    arm(redis);
}

/* ---- sending ---- */

static bool send_command(struct gs_redis *redis, struct command command, struct gs_buffer *bytes) {
    bool sent = redis->count < GS_REDIS_COMMANDS_MAX && gs_redis_link_send(redis->link, bytes) == 0;
    gs_buffer_close(bytes);
    if (sent) {
        command.sent_us = gs_mono_us();
        *command_at(redis, redis->count++) = command;
    }
    return sent;
}

static struct gs_slice word(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* Empty: the key is longer than any aggregate's. */
static struct gs_slice name_entry(const struct gs_redis *redis, struct gs_slice key, struct entry_name *ret_name) {
    if (key.length == 0 || key.length > KEY_BYTES_MAX) {
        return gs_slice_make(NULL, 0);
    }
    memcpy(ret_name->bytes, redis->prefix, redis->prefix_length);
    memcpy(ret_name->bytes + redis->prefix_length, key.bytes, key.length);
    return gs_slice_make(ret_name->bytes, redis->prefix_length + key.length);
}

static bool send_words(struct gs_redis *redis, struct command command, const struct gs_slice *words, size_t count) {
    struct gs_buffer bytes = {0};
    gs_redis_write_command(words, count, &bytes);
    return send_command(redis, command, &bytes);
}

/* Puts go out a window at a time, so that reads do not wait behind all of them. */
static void send_puts(struct gs_redis *redis) {
    while (redis->puts != NULL && redis->state == UP &&
           (redis->window == 0 || redis->window + redis->puts->command.length <= PUT_WINDOW)) {
        struct put *put = redis->puts;
        size_t bytes = put->command.length;
        redis->puts = put->next;
        redis->puts_end = redis->puts != NULL ? redis->puts_end : &redis->puts;
        struct command command = {.kind = SET, .bytes = bytes, .value_bytes = put->value_bytes};
        if (send_command(redis, command, &put->command)) {
            redis->window += bytes;
        } else {
            drop_put(redis, bytes);
        }
        free(put);
    }
}

/* Polls Redis's memory use for metrics. The server may forbid that command. */
static void poll_status(struct gs_redis *redis) {
    struct gs_slice stats[] = {word("INFO"), word("stats")};
    struct gs_slice memory[] = {word("INFO"), word("memory")};
    (void)send_words(redis, (struct command){.kind = LOOK}, stats, 2);
    (void)send_words(redis, (struct command){.kind = LOOK}, memory, 2);
    redis->next_us = gs_mono_us() + POLL_US;
}

static void on_connected(void *context) {
    struct gs_redis *redis = context;
    const struct gs_redis_url *url = &redis->url;
    char database[16];
    (void)snprintf(database, sizeof database, "%u", (unsigned)url->database);
    struct gs_slice auth[] = {word("AUTH"), word(url->user), word(url->password)};
    struct gs_slice old_auth[] = {word("AUTH"), word(url->password)};
    struct gs_slice select[] = {word("SELECT"), word(database)};
    struct gs_slice probe[] = {word("GET"), gs_slice_make(redis->probe.bytes, redis->probe_length)};
    struct command hello = {.kind = HELLO};
    redis->state = GREETING;
    redis->next_us = gs_mono_us() + CONNECT_US;
    bool sent = url->password[0] == '\0' ||
                (url->user[0] != '\0' ? send_words(redis, hello, auth, 3) : send_words(redis, hello, old_auth, 2));
    sent = sent && (url->database == 0 || send_words(redis, hello, select, 2));
    if (!sent || !send_words(redis, (struct command){.kind = PROBE}, probe, 2)) {
        lose(redis, "cannot send the handshake to Redis");
        return;
    }
    arm(redis);
}

/* ---- replies ---- */

static void find_number(struct gs_slice text, const char *name, uint64_t *ret_number) {
    size_t length = strlen(name);
    for (size_t i = 0; i + length < text.length; i++) {
        if (memcmp(text.bytes + i, name, length) == 0) {
            uint64_t number = 0;
            for (i += length; i < text.length && text.bytes[i] >= '0' && text.bytes[i] <= '9'; i++) {
                number = number * 10 + (uint64_t)(text.bytes[i] - '0');
            }
            *ret_number = number;
            return;
        }
    }
}

/* This must be the caller's last action, because `done` may call any function. */
static void complete_read(struct gs_redis *redis, struct gs_redis_read *read, enum gs_redis_outcome outcome,
                          struct gs_slice bytes) {
    redis->stats.hits += outcome == GS_REDIS_HIT;
    redis->stats.misses += outcome == GS_REDIS_MISS;
    redis->stats.away += outcome == GS_REDIS_UNAVAILABLE;
    redis->stats.timed_out += outcome == GS_REDIS_TIMED_OUT;
    redis->stats.read_bytes += bytes.length;
    read->done(read, outcome, bytes);
}

static bool is_error(const struct gs_redis_reply *reply, const char *code) {
    size_t length = strlen(code);
    return reply->kind == GS_REDIS_ERROR && reply->bytes.length >= length &&
           memcmp(reply->bytes.bytes, code, length) == 0;
}

/* /health shows the result without a token, so errors that can quote a key are described, not repeated. */
static void describe(const struct gs_redis_reply *reply, char ret_text[GS_PROBLEM_DETAIL_MAX]) {
    if (is_error(reply, "MOVED") || is_error(reply, "ASK") || is_error(reply, "CLUSTERDOWN")) {
        set_text(ret_text, "Redis runs in cluster mode, which is not supported");
    } else if (is_error(reply, "NOPERM")) {
        set_text(ret_text, "Redis returned an error: NOPERM, the user needs GET and SET on the keys gs/*");
    } else if (reply->kind == GS_REDIS_ERROR) {
        char text[GS_PROBLEM_DETAIL_MAX];
        int length = reply->bytes.length < 160 ? (int)reply->bytes.length : 160;
        (void)snprintf(text, sizeof text, "Redis returned an error: %.*s", length, (const char *)reply->bytes.bytes);
        set_text(ret_text, text);
    } else {
        set_text(ret_text, "the server is not Redis: its reply does not match the command");
    }
}

static void lose_to_reply(struct gs_redis *redis, const struct gs_redis_reply *reply) {
    char reason[GS_PROBLEM_DETAIL_MAX];
    describe(reply, reason);
    lose(redis, reason);
}

static bool answers_read(const struct gs_redis_reply *reply) {
    return reply->kind == GS_REDIS_BYTES || reply->kind == GS_REDIS_NIL || is_error(reply, "WRONGTYPE");
}

static void on_greeted(struct gs_redis *redis, const struct command *command, const struct gs_redis_reply *reply) {
    if (command->kind == PROBE ? !answers_read(reply) : reply->kind != GS_REDIS_STATUS) {
        lose_to_reply(redis, reply);
    } else if (command->kind == PROBE) {
        redis->state = UP;
        gs_breaker_succeeded(&redis->stats.breaker);
        poll_status(redis);
    }
}

static void on_got(struct gs_redis *redis, struct gs_redis_read *read, const struct gs_redis_reply *reply) {
    enum gs_redis_outcome outcome = GS_REDIS_MISS;
    if (reply->kind == GS_REDIS_BYTES) {
        outcome = read->is_wanted(read, reply->bytes) ? GS_REDIS_HIT : GS_REDIS_MISS;
        redis->stats.stale += outcome == GS_REDIS_MISS;
    } else if (!answers_read(reply)) {
        outcome = GS_REDIS_UNAVAILABLE;
        if (reply->kind == GS_REDIS_ERROR) {
            redis->probe_length = name_entry(redis, read->key, &redis->probe).length;
        }
        lose_to_reply(redis, reply);
    }
    arm(redis);
    complete_read(redis, read, outcome, outcome == GS_REDIS_HIT ? reply->bytes : gs_slice_make(NULL, 0));
}

/* Redis can still be read. A full Redis is no fault; a replica may be the former primary of a failover. */
static void on_put_rejected(struct gs_redis *redis, const struct gs_redis_reply *reply) {
    redis->stats.refused++;
    redis->refused_us = gs_mono_us();
    drop_waiting_puts(redis);
    redis->stats.refusal[0] = '\0';
    if (!is_error(reply, "OOM")) {
        describe(reply, redis->stats.refusal);
    }
    if (is_error(reply, "READONLY")) {
        redis->attempt++;
        lose_to_reply(redis, reply);
    }
}

static void on_put(struct gs_redis *redis, const struct command *command, const struct gs_redis_reply *reply) {
    redis->window -= command->bytes;
    redis->put_bytes -= command->bytes;
    redis->put_count--;
    if (reply->kind == GS_REDIS_STATUS) {
        redis->stats.puts++;
        redis->stats.refusal[0] = '\0';
        redis->stats.put_bytes += command->value_bytes;
        send_puts(redis);
    } else if (reply->kind == GS_REDIS_ERROR) {
        on_put_rejected(redis, reply);
    } else {
        lose_to_reply(redis, reply);
    }
}

static void on_replied(void *context, const struct gs_redis_reply *reply) {
    struct gs_redis *redis = context;
    if (redis->count == 0) { /* An unsolicited reply means that the server has too many clients, or is not Redis. */
        lose_to_reply(redis, reply);
        return;
    }
    struct command command = *command_at(redis, 0);
    bool in_time = redis->late == 0;
    redis->first = (redis->first + 1) % GS_REDIS_COMMANDS_MAX;
    redis->count--;
    redis->late -= !in_time;
    redis->second_look = false;
    redis->silent_us = gs_mono_us();
    if (command.kind != SET) {
        uint32_t took_us = (uint32_t)(gs_mono_us() - command.sent_us);
        uint32_t before_us = redis->stats.round_trip_us;
        redis->stats.round_trip_us = before_us == 0 ? took_us : before_us - before_us / 8 + took_us / 8;
    }
    if (in_time && redis->state == UP && reply->kind != GS_REDIS_ERROR) {
        gs_breaker_succeeded(&redis->stats.breaker);
        redis->backoff_us = BACKOFF_FIRST_US;
    }
    if (command.kind == HELLO || command.kind == PROBE) {
        on_greeted(redis, &command, reply);
    } else if (command.kind == SET) {
        on_put(redis, &command, reply);
    } else if (command.kind == LOOK) {
        find_number(reply->bytes, "evicted_keys:", &redis->stats.evictions);
        find_number(reply->bytes, "used_memory:", &redis->stats.memory_bytes);
    } else if (command.read != NULL) {
        on_got(redis, command.read, reply);
        return;
    }
    arm(redis);
}

/* ---- time ---- */

static void on_lost(void *context, const char *reason) {
    lose(context, reason);
}

static void part_closed(void *context) {
    struct gs_redis *redis = context;
    if (--redis->parts > 0) {
        return;
    }
    void (*closed)(void *context) = redis->closed;
    void *closed_context = redis->closed_context;
    sodium_memzero(&redis->url, sizeof redis->url);
    free(redis);
    closed(closed_context);
}

static void connect_now(struct gs_redis *redis) {
    const struct gs_redis_link_events events = {
        .context = redis, .connected = on_connected, .replied = on_replied, .lost = on_lost, .closed = part_closed};
    uint64_t now_ms = gs_mono_ms();
    if (redis->parts > 1) { /* The previous DNS lookup is pending, and lookups must not accumulate. */
        redis->next_us = gs_mono_us() + BACKOFF_FIRST_US;
        return;
    }
    if (!gs_breaker_try(&redis->stats.breaker, now_ms)) {
        redis->next_us = redis->stats.breaker.next_ms * 1000;
        return;
    }
    redis->state = CONNECTING;
    redis->next_us = gs_mono_us() + CONNECT_US;
    redis->link = gs_redis_link_new(redis->loop, redis->url.host[0] == '\0', &events);
    redis->parts++;
    if (gs_redis_link_connect(redis->link, &redis->url, redis->attempt) != 0) {
        lose(redis, "cannot connect to Redis");
    }
}

/* Commands time out in the order in which they were sent. A busy loop may not have read their replies yet, so it polls
 * the socket once more first. */
static void expire(struct gs_redis *redis, uint64_t now_us) {
    if (next_failure_us(redis) > now_us || !redis->second_look) {
        redis->second_look = next_failure_us(redis) <= now_us;
        return;
    }
    redis->second_look = false;
    for (; next_failure_us(redis) <= now_us; redis->silent_us = now_us) {
        struct command *command = redis->late < redis->count ? command_at(redis, redis->late) : NULL;
        bool is_late = command != NULL && command->sent_us + redis->timeout_us <= now_us;
        gs_breaker_failed(&redis->stats.breaker, now_us / 1000);
        redis->late += is_late;
        if (is_late && command->read != NULL) {
            defer_completion(redis, command->read, GS_REDIS_TIMED_OUT);
            command->read = NULL;
        }
    }
    if (redis->state == GREETING || redis->stats.breaker.state != GS_BREAKER_CLOSED) {
        lose(redis, "Redis did not respond in time");
    }
}

static void complete_deferred(struct gs_redis *redis) {
    struct gs_redis_read *read = redis->answers.first;
    redis->answers = (struct reads){.end = &redis->answers.first};
    while (read != NULL) {
        struct gs_redis_read *next = read->next;
        complete_read(redis, read, read->outcome, gs_slice_make(NULL, 0));
        read = next;
    }
}

static void on_timer_closed(uv_handle_t *handle) {
    part_closed(handle->data);
}

static void on_timer(uv_timer_t *timer) {
    struct gs_redis *redis = timer->data;
    uint64_t now_us = gs_mono_us();
    if (redis->state == CLOSING && redis->answers.first == NULL) {
        uv_close((uv_handle_t *)timer, on_timer_closed);
        return;
    }
    redis->in_timer = true;
    expire(redis, now_us);
    if (now_us >= redis->next_us) {
        if (redis->state == WAITING) {
            connect_now(redis);
        } else if (redis->state == UP) {
            poll_status(redis);
        } else if (redis->state != CLOSING) {
            lose(redis, "cannot connect to Redis: timed out");
        }
    }
    complete_deferred(redis);
    arm(redis);
    redis->in_timer = false;
}

/* ---- for callers ---- */

void gs_redis_get(struct gs_redis *redis, struct gs_redis_read *read) {
    struct entry_name name;
    struct gs_slice words[] = {word("GET"), name_entry(redis, read->key, &name)};
    struct command command = {.kind = GET, .read = read};
    if (redis->state != UP || words[1].length == 0 || !send_words(redis, command, words, 2)) {
        defer_completion(redis, read, GS_REDIS_UNAVAILABLE);
    }
    arm(redis);
}

static bool takes_put(const struct gs_redis *redis, size_t length) {
    return redis->state == UP && length <= GS_REDIS_ENTRY_BYTES_MAX && redis->put_count < GS_REDIS_PUTS_MAX &&
           redis->put_bytes + length <= GS_REDIS_PUT_BYTES_MAX &&
           (redis->refused_us == 0 || gs_mono_us() >= redis->refused_us + PUT_PAUSE_US);
}

void gs_redis_put(struct gs_redis *redis, struct gs_slice key, struct gs_slice bytes) {
    struct entry_name name;
    struct gs_slice words[] = {word("SET"), name_entry(redis, key, &name), bytes, word("EX"), word(redis->expiry)};
    if (words[1].length == 0 || !takes_put(redis, bytes.length)) {
        redis->stats.dropped++;
        return;
    }
    struct put *put = calloc(1, sizeof *put);
    gs_redis_write_command(words, redis->expiry[0] != '\0' ? 5 : 3, &put->command);
    put->value_bytes = bytes.length;
    redis->put_count++;
    redis->put_bytes += put->command.length;
    *redis->puts_end = put;
    redis->puts_end = &put->next;
    send_puts(redis);
    arm(redis);
}

void gs_redis_get_stats(const struct gs_redis *redis, struct gs_redis_stats *ret_stats) {
    *ret_stats = redis->stats;
    ret_stats->connected = redis->state == UP;
    if (gs_mono_us() > redis->refused_us + REJECTION_US) {
        ret_stats->refusal[0] = '\0';
    }
}

int gs_redis_open(const struct gs_redis_config *config, struct gs_redis **ret_redis, struct gs_problem *problem) {
    struct gs_redis_url url;
    char cluster[2 * GS_CLUSTER_SIZE + 1];
    int error = gs_redis_url_parse(config->url, &url, problem);
    if (error != 0) {
        return error;
    }
    struct gs_redis *redis = calloc(1, sizeof *redis);
    (void)uv_timer_init(config->loop, &redis->timer);
    redis->url = url;
    redis->loop = config->loop;
    redis->timer.data = redis;
    redis->parts = 1;
    (void)snprintf(redis->prefix, sizeof redis->prefix, "gs/%s/%.*s/",
                   sodium_bin2hex(cluster, sizeof cluster, config->cluster.bytes, sizeof config->cluster.bytes),
                   GS_REGION_NAME_MAX, config->region);
    redis->prefix_length = strlen(redis->prefix);
    redis->probe_length = name_entry(redis, word("gs.probe/"), &redis->probe).length;
    if (config->expiry_s > 0) {
        (void)snprintf(redis->expiry, sizeof redis->expiry, "%u", (unsigned)config->expiry_s);
    }
    redis->timeout_us = 1000 * (uint64_t)(config->timeout_ms > 0 ? config->timeout_ms : GS_REDIS_TIMEOUT_MS);
    redis->backoff_us = BACKOFF_FIRST_US;
    redis->answers.end = &redis->answers.first;
    redis->puts_end = &redis->puts;
    gs_breaker_set(&redis->stats.breaker, config->breaker_threshold);
    arm(redis);
    *ret_redis = redis;
    return 0;
}

void gs_redis_set_cluster(struct gs_redis *redis, const gs_cluster *cluster) {
    char text[2 * GS_CLUSTER_SIZE + 1];
    sodium_bin2hex(text, sizeof text, cluster->bytes, sizeof cluster->bytes);
    memcpy(redis->prefix + strlen("gs/"), text, sizeof text - 1);
    redis->probe_length = name_entry(redis, word("gs.probe/"), &redis->probe).length;
}

void gs_redis_close(struct gs_redis *redis, void (*closed)(void *context), void *context) {
    redis->closed = closed;
    redis->closed_context = context;
    disconnect(redis);
    redis->state = CLOSING;
    arm(redis);
}
