#include "tests/integration/cache/redis_fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TICK_MS = 5 };

struct loop {
    uv_loop_t uv;
    uv_timer_t tick;
    uint64_t turned_ms; /* monotonic time, without what was lost between ticks */
    uint64_t last_ms;
};

static void on_tick(uv_timer_t *timer) {
    struct loop *loop = timer->data;
    uint64_t now_ms = gs_mono_ms();
    uint64_t gap_ms = now_ms - loop->last_ms;
    loop->turned_ms += gap_ms < 2 * TICK_MS ? gap_ms : 2 * TICK_MS;
    loop->last_ms = now_ms;
}

uint64_t turned_ms(const uv_loop_t *loop) {
    return ((const struct loop *)loop)->turned_ms;
}

uv_loop_t *loop_new(void) {
    struct loop *loop = calloc(1, sizeof *loop);
    assert_non_null(loop);
    assert_int_equal(uv_loop_init(&loop->uv), 0);
    uv_timer_init(&loop->uv, &loop->tick);
    loop->tick.data = loop;
    loop->last_ms = gs_mono_ms();
    uv_timer_start(&loop->tick, on_tick, TICK_MS, TICK_MS);
    return &loop->uv;
}

void loop_end(uv_loop_t *uv) {
    struct loop *loop = (struct loop *)uv;
    uv_close((uv_handle_t *)&loop->tick, NULL);
    uv_run(uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(uv), 0);
    free(loop);
}

struct client client_open(uv_loop_t *loop, const char *url, const char *region) {
    return client_open_timed(loop, url, region, TIMEOUT_MS);
}

struct client client_open_timed(uv_loop_t *loop, const char *url, const char *region, uint32_t timeout_ms) {
    struct client client = {.loop = loop, .timeout_ms = timeout_ms};
    struct gs_problem problem = {0};
    struct gs_redis_config config = {.loop = loop,
                                     .url = url,
                                     .cluster = gs_cluster_from_name("test"),
                                     .region = region,
                                     .timeout_ms = timeout_ms,
                                     .breaker_threshold = THRESHOLD,
                                     .expiry_s = 600};
    if (gs_redis_open(&config, &client.redis, &problem) != 0) {
        fail_msg("%s", problem.detail);
    }
    return client;
}

static void on_closed(void *context) {
    struct client *client = context;
    assert_false(client->closed);
    client->closed = true;
}

void client_begin_close(struct client *client) {
    gs_redis_close(client->redis, on_closed, client);
    assert_false(client->closed);
}

void client_close(struct client *client) {
    client_begin_close(client);
    TURN_UNTIL(client, client->closed);
}

struct gs_redis_stats client_stats(const struct client *client) {
    struct gs_redis_stats stats;
    gs_redis_get_stats(client->redis, &stats);
    return stats;
}

struct gs_slice text(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static void on_done(struct gs_redis_read *read, enum gs_redis_outcome outcome, struct gs_slice bytes) {
    struct asked *asked = read->context;
    asked->answers++;
    asked->took_ms = turned_ms(asked->loop) - asked->asked_ms;
    asked->outcome = outcome;
    asked->length = bytes.length;
    if (bytes.length > 0 && bytes.length < sizeof asked->text) {
        memcpy(asked->text, bytes.bytes, bytes.length);
    }
}

static bool is_remembered(const struct gs_redis_read *read, struct gs_slice bytes) {
    return gs_slice_is(bytes, ((const struct asked *)read)->remembered);
}

void ask(struct client *client, struct asked *asked, const char *key, const char *remembered) {
    *asked = (struct asked){.read = {.key = text(key), .is_wanted = is_remembered, .done = on_done, .context = asked},
                            .remembered = remembered,
                            .loop = client->loop,
                            .asked_ms = turned_ms(client->loop)};
    gs_redis_get(client->redis, &asked->read);
    assert_int_equal(asked->answers, 0);
}

enum gs_redis_outcome outcome_of(struct client *client, const char *key, const char *remembered) {
    struct asked asked;
    ask(client, &asked, key, remembered);
    TURN_UNTIL(client, asked.answers > 0);
    assert_in_range(asked.took_ms, 0, client->timeout_ms + SLACK_MS);
    assert_int_equal(asked.length, asked.outcome == GS_REDIS_HIT ? strlen(remembered) : 0);
    assert_memory_equal(asked.text, remembered, asked.length);
    return asked.outcome;
}

void put(struct client *client, const char *key, const char *value) {
    uint64_t before = client_stats(client).puts;
    gs_redis_put(client->redis, text(key), text(value));
    TURN_UNTIL(client, client_stats(client).puts > before);
}

void put_many(struct client *client, uint32_t count, size_t bytes) {
    char key[32];
    uint8_t *value = calloc(1, bytes);
    assert_non_null(value);
    for (uint32_t i = 0; i < count; i++) {
        (void)snprintf(key, sizeof key, "many/%u", (unsigned)i);
        gs_redis_put(client->redis, text(key), gs_slice_make(value, bytes));
    }
    free(value);
}
