/* node/cache/redis.h before a redis-server of its own, on a Unix socket in a folder of its own: well, stopped, full,
 * restarted, closed to us. Whatever it does, each read is answered once and in time. */
#include "tests/integration/cache/redis_server.h"

#include <hiredis/hiredis.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A client that a server without limits serves, and that has nothing under way. */
static struct client *served(struct world *world) {
    server_start(world, "0", "");
    world->client = client_open(world->loop, world->url, "earth");
    TURN_UNTIL(&world->client, client_stats(&world->client).memory_bytes > 0);
    return &world->client;
}

static void test_reads_what_was_put(void **state) {
    struct client *client = served(*state);
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_MISS);
    put(client, "player/1", "one");
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_HIT);
    assert_int_equal(outcome_of(client, "player/1", "another"), GS_REDIS_MISS);
    assert_int_equal(outcome_of(client, "player/2", "one"), GS_REDIS_MISS);
    struct gs_redis_stats stats = client_stats(client);
    assert_int_equal(stats.hits, 1);
    assert_int_equal(stats.misses, 3);
    assert_int_equal(stats.stale, 1);
    assert_int_equal(stats.read_bytes, 3);
    assert_int_equal(stats.put_bytes, 3);
    assert_true(stats.round_trip_us > 0);
    client_close(client);
}

/* Somebody else's hand in Redis: entries have a name that says whose they are, and an expiry. */
static redisReply *by_hand(const struct world *world, const char *command, const char *key) {
    redisContext *context = redisConnectUnix(world->socket);
    assert_int_equal(context->err, 0);
    redisReply *reply = redisCommand(context, command, key);
    assert_non_null(reply);
    redisFree(context);
    return reply;
}

static void test_names_and_types(void **state) {
    struct world *world = *state;
    struct client *client = served(world);
    struct client *other = &world->other;
    *other = client_open(world->loop, world->url, "mars");
    char name[128];
    put(client, "player/1", "one");
    TURN_UNTIL(client, client_stats(other).connected);
    assert_int_equal(outcome_of(other, "player/1", "one"), GS_REDIS_MISS);

    redisReply *names = by_hand(world, "KEYS %s", "gs/*/earth/player/1");
    assert_int_equal(names->elements, 1);
    (void)snprintf(name, sizeof name, "%s", names->element[0]->str);
    freeReplyObject(names);
    redisReply *expiry = by_hand(world, "TTL %s", name);
    assert_in_range(expiry->integer, 590, 600);
    freeReplyObject(expiry);
    freeReplyObject(by_hand(world, "DEL %s", name));
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_MISS);
    freeReplyObject(by_hand(world, "LPUSH %s one", name));
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_MISS);
    put(client, "player/1", "one");
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_HIT);
    assert_int_equal(client_stats(client).breaker.failures, 0);

    client_close(other);
    client_close(client);
}

static void test_stopped(void **state) {
    struct world *world = *state;
    struct client *client = served(world);
    struct asked asked[THRESHOLD];
    put(client, "player/1", "one");
    kill(world->process, SIGSTOP);
    for (uint32_t i = 0; i < THRESHOLD; i++) {
        ask(client, &asked[i], "player/1", "one");
    }
    TURN_UNTIL(client, asked[0].answers > 0 && asked[1].answers > 0 && asked[2].answers > 0);
    for (uint32_t i = 0; i < THRESHOLD; i++) {
        assert_int_equal(asked[i].outcome, GS_REDIS_TIMED_OUT);
        assert_in_range(asked[i].took_ms, 0, TIMEOUT_MS + SLACK_MS);
    }
    assert_int_equal(client_stats(client).breaker.state, GS_BREAKER_OPEN);
    /* Nobody waits any more, not even while a connection is tried: Linux takes it although Redis does not run. */
    for (uint64_t end_ms = gs_mono_ms() + 3 * GS_BREAKER_PAUSE_MS; gs_mono_ms() < end_ms;) {
        ask(client, &asked[0], "player/1", "one");
        put_many(client, 1, 100);
        TURN_UNTIL(client, asked[0].answers > 0);
        assert_int_equal(asked[0].outcome, GS_REDIS_UNAVAILABLE);
        assert_in_range(asked[0].took_ms, 0, TIMEOUT_MS / 4);
    }
    assert_int_equal(client_stats(client).breaker.opened, 1);
    kill(world->process, SIGCONT);
    TURN_UNTIL(client, client_stats(client).connected);
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_HIT);
    assert_int_equal(client_stats(client).breaker.state, GS_BREAKER_CLOSED);
    client_close(client);
}

/* One read is enough to find out: nobody else has to wait in vain. */
static void test_stopped_and_seldom_asked(void **state) {
    struct world *world = *state;
    struct client *client = served(world);
    kill(world->process, SIGSTOP);
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_TIMED_OUT);
    uint64_t end_ms = turned_ms(client->loop) + 2 * THRESHOLD * TIMEOUT_MS;
    TURN_UNTIL(client, client_stats(client).breaker.state == GS_BREAKER_OPEN || turned_ms(client->loop) > end_ms);
    assert_int_equal(client_stats(client).breaker.state, GS_BREAKER_OPEN);
    client_close(client);
}

static void test_restarted_empty(void **state) {
    struct world *world = *state;
    struct client *client = &world->client;
    *client = client_open(world->loop, world->url, "earth"); /* before there is any */
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_UNAVAILABLE);
    TURN_UNTIL(client, client_stats(client).breaker.state == GS_BREAKER_OPEN);
    assert_non_null(strstr(client_stats(client).reason, "no such file"));
    for (int i = 0; i < 3; i++) {
        server_start(world, "0", "");
        TURN_UNTIL(client, client_stats(client).connected);
        assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_MISS);
        put(client, "player/1", "one");
        assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_HIT);
        server_end(world);
        TURN_UNTIL(client, !client_stats(client).connected);
        assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_UNAVAILABLE);
    }
    client_close(client);
}

/* A Redis that takes nothing more can still be read. */
static void test_full(void **state) {
    struct world *world = *state;
    struct client *client = &world->client;
    server_start(world, "4mb", "");
    *client = client_open_timed(world->loop, world->url, "earth", TURN_MS); /* a large put takes many turns */
    TURN_UNTIL(client, client_stats(client).connected);
    put(client, "player/1", "one");
    put_many(client, 20, 500000);
    TURN_UNTIL(client, client_stats(client).refused > 0);
    uint64_t dropped = client_stats(client).dropped;
    put_many(client, 1, 100);
    assert_int_equal(client_stats(client).dropped, dropped + 1); /* it is left alone for a while */
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_HIT);
    assert_int_equal(client_stats(client).breaker.state, GS_BREAKER_CLOSED);
    freeReplyObject(by_hand(world, "FLUSHALL%s", ""));
    TURN_UNTIL(client, (gs_redis_put(client->redis, text("player/1"), text("two")),
                        outcome_of(client, "player/1", "two") == GS_REDIS_HIT));
    client_close(client);
}

/* Checks that the client accepts all of the puts. On a busy machine they can time out, and the result is false. */
static bool are_puts_confirmed(struct client *client, uint32_t count, size_t size) {
    TURN_UNTIL(client, client_stats(client).connected);
    const struct gs_redis_stats before = client_stats(client);
    put_many(client, count, size);
    assert_int_equal(client_stats(client).dropped, before.dropped);
    TURN_UNTIL(client, client_stats(client).puts == before.puts + count || !client_stats(client).connected);
    return client_stats(client).puts == before.puts + count;
}

static void test_bounds_what_is_not_read(void **state) {
    struct world *world = *state;
    struct client *client = served(world);
    const size_t size = 1000000;
    kill(world->process, SIGSTOP);
    put_many(client, 100, size);
    uint64_t taken = 100 - client_stats(client).dropped;
    assert_in_range(taken, 10, GS_REDIS_PUT_BYTES_MAX / size);
    put_many(client, 1, GS_REDIS_ENTRY_BYTES_MAX + 1);
    assert_int_equal(client_stats(client).dropped, 101 - taken);
    /* A read behind them is answered in time all the same, and what was taken is given back with the connection. */
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_TIMED_OUT);
    TURN_UNTIL(client, client_stats(client).dropped == 101);
    kill(world->process, SIGCONT);
    TURN_UNTIL(client, are_puts_confirmed(client, 10, size));
    client_close(client);
}

static void test_bounds_reads(void **state) {
    enum { COUNT = GS_REDIS_COMMANDS_MAX + 100 };
    static struct asked asked[COUNT];
    struct world *world = *state;
    struct client *client = served(world);
    kill(world->process, SIGSTOP);
    for (uint32_t i = 0; i < COUNT; i++) {
        ask(client, &asked[i], "player/1", "one");
    }
    TURN_UNTIL(client, asked[COUNT - 1].answers > 0);
    assert_int_equal(asked[COUNT - 1].outcome, GS_REDIS_UNAVAILABLE);
    assert_in_range(asked[COUNT - 1].took_ms, 0, TIMEOUT_MS / 4);
    client_close(client);
    for (uint32_t i = 0; i < COUNT; i++) {
        assert_int_equal(asked[i].answers, 1);
    }
}

/* A reply that comes too late belongs to the read that gave up, not to the next one. */
static void test_late_reply(void **state) {
    struct world *world = *state;
    struct client *client = served(world);
    put(client, "player/1", "one");
    put(client, "player/2", "two");
    kill(world->process, SIGSTOP);
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_TIMED_OUT);
    kill(world->process, SIGCONT);
    assert_int_equal(outcome_of(client, "player/2", "two"), GS_REDIS_HIT);
    assert_int_equal(outcome_of(client, "player/2", "two"), GS_REDIS_HIT);
    /* … and with it the failure is over: silence is none when nobody asks. */
    uint64_t end_ms = gs_mono_ms() + 2 * TIMEOUT_MS;
    TURN_UNTIL(client, gs_mono_ms() > end_ms);
    assert_int_equal(client_stats(client).breaker.failures, 0);
    client_close(client);
}

/* ---- what a caller may do while it is answered ---- */

struct chain {
    struct gs_redis_read read;
    struct client *client;
    uint32_t answers;
    struct asked beside;
};

static bool is_not_empty(const struct gs_redis_read *read, struct gs_slice bytes) {
    (void)read;
    return bytes.length > 0;
}

static void on_link(struct gs_redis_read *read, enum gs_redis_outcome outcome, struct gs_slice bytes) {
    struct chain *chain = read->context;
    (void)outcome;
    (void)bytes;
    if (++chain->answers < 5) {
        gs_redis_put(chain->client->redis, read->key, text("one"));
        gs_redis_get(chain->client->redis, read);
    } else {
        ask(chain->client, &chain->beside, "player/2", "two");
        client_begin_close(chain->client);
    }
}

static void test_calls_from_answers(void **state) {
    struct world *world = *state;
    for (int connected = 0; connected < 2; connected++) {
        struct client *client = connected ? served(world) : &world->client;
        if (!connected) {
            *client = client_open(world->loop, world->url, "earth");
        }
        struct chain chain = {.client = client};
        chain.read = (struct gs_redis_read){
            .key = text("player/1"), .is_wanted = is_not_empty, .done = on_link, .context = &chain};
        gs_redis_get(client->redis, &chain.read);
        TURN_UNTIL(client, client->closed);
        assert_int_equal(chain.answers, 5);
        assert_int_equal(chain.beside.answers, 1);
        assert_int_equal(chain.beside.outcome, GS_REDIS_UNAVAILABLE);
    }
}

/* What the loop was too busy to read is no failure of Redis. */
static void test_busy_loop(void **state) {
    struct client *client = served(*state);
    struct asked asked;
    put(client, "player/1", "one");
    ask(client, &asked, "player/1", "one");
    uv_sleep(2 * TIMEOUT_MS);
    TURN_UNTIL(client, asked.answers > 0);
    assert_int_equal(asked.outcome, GS_REDIS_HIT);
    assert_int_equal(client_stats(client).breaker.failures, 0);
    client_close(client);
}

static void test_password_and_database(void **state) {
    struct world *world = *state;
    struct client *client = &world->client;
    char url[256];
    server_start(world, "0", "a@b c");
    *client = client_open(world->loop, world->url, "earth");
    TURN_UNTIL(client, strstr(client_stats(client).reason, "NOAUTH") != NULL);
    assert_false(client_stats(client).connected);
    client_close(client);
    (void)snprintf(url, sizeof url, "unix://:wrong@%s", world->socket);
    *client = client_open(world->loop, url, "earth");
    TURN_UNTIL(client, strstr(client_stats(client).reason, "WRONGPASS") != NULL);
    client_close(client);
    (void)snprintf(url, sizeof url, "unix://default:a%%40b%%20c@%s?db=3", world->socket);
    *client = client_open(world->loop, url, "earth");
    TURN_UNTIL(client, client_stats(client).connected);
    put(client, "player/1", "one");
    client_close(client);
    (void)snprintf(url, sizeof url, "unix://:a%%40b%%20c@%s", world->socket);
    *client = client_open(world->loop, url, "earth");
    TURN_UNTIL(client, client_stats(client).connected);
    assert_int_equal(outcome_of(client, "player/1", "one"), GS_REDIS_MISS); /* it is in another database */
    client_close(client);
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_reads_what_was_put, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_names_and_types, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_stopped, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_stopped_and_seldom_asked, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_restarted_empty, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_full, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_bounds_what_is_not_read, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_bounds_reads, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_late_reply, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_calls_from_answers, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_busy_loop, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_password_and_database, set_up_in_step, tear_down),
    };
    return cmocka_run_group_tests_name("redis", tests, NULL, NULL);
}
