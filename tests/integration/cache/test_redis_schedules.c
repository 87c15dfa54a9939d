/* Random schedules of a redis-server that is stopped, killed and started while it is read and written. Whatever the
 * order, each read is answered once, in time, and with what was remembered or nothing; each put is accounted for; and
 * once Redis is well it serves again.
 *
 * usage: test_redis_schedules [SEEDS [FIRST]] */
#include "tests/integration/cache/redis_server.h"
#include "tests/unit/random.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS = 200, KEYS = 4, TEXT_BYTES = 32 };

static const char *const keys[KEYS] = {"player/1", "player/2", "guild/1", "item/1"};
static unsigned long seeds = 6, first_seed = 1;

struct schedule {
    struct world *world;
    struct client *client;
    struct random random;
    bool stopped;
    char put[KEYS][TEXT_BYTES];         /* what was put last */
    char remembered[STEPS][TEXT_BYTES]; /* of each read */
    struct asked asked[STEPS];
    uint32_t reads, versions;
    uint64_t client_puts; /* of the present client */
};

static void turn(struct schedule *schedule, uint32_t ms) {
    uint64_t end_ms = gs_mono_ms() + ms;
    TURN_UNTIL(schedule->client, gs_mono_ms() >= end_ms);
}

static void put_next(struct schedule *schedule, uint32_t key) {
    (void)snprintf(schedule->put[key], TEXT_BYTES, "%s: %u", keys[key], (unsigned)++schedule->versions);
    gs_redis_put(schedule->client->redis, text(keys[key]), text(schedule->put[key]));
    schedule->client_puts++;
}

static void read_next(struct schedule *schedule, uint32_t key) {
    char *remembered = schedule->remembered[schedule->reads];
    memcpy(remembered, schedule->put[key], TEXT_BYTES);
    ask(schedule->client, &schedule->asked[schedule->reads++], keys[key], remembered);
}

static void open_client(struct schedule *schedule) {
    *schedule->client = client_open(schedule->world->loop, schedule->world->url, "earth");
    schedule->client_puts = 0;
}

static void pause_server(struct schedule *schedule, bool stopped) {
    if (schedule->world->process > 0) {
        kill(schedule->world->process, stopped ? SIGSTOP : SIGCONT);
        schedule->stopped = stopped;
    }
}

/* What happens to Redis: it is well most of the time, and away or stopped for some steps. */
static void trouble(struct schedule *schedule) {
    uint32_t chance = random_below(&schedule->random, 100);
    if (schedule->world->process == 0 && chance < 15) {
        server_start(schedule->world, "0", "");
        schedule->stopped = false;
    } else if (schedule->stopped && chance < 20) {
        pause_server(schedule, false);
    } else if (chance == 96) {
        pause_server(schedule, true);
    } else if (chance == 97) {
        server_end(schedule->world);
    } else if (chance == 98) {
        client_close(schedule->client);
        open_client(schedule);
    }
}

static void step(struct schedule *schedule) {
    uint32_t what = random_below(&schedule->random, 20);
    uint32_t key = random_below(&schedule->random, KEYS);
    trouble(schedule);
    if (schedule->stopped && what < 16) { /* few reads: some are answered late, by a connection that is not given up */
        turn(schedule, random_below(&schedule->random, 300));
    } else if (what < 5) {
        turn(schedule, random_below(&schedule->random, 80));
    } else if (what < 10) {
        put_next(schedule, key);
    } else if (what < 17) {
        read_next(schedule, key);
    } else { /* more than goes out at once */
        put_many(schedule->client, 5, 400000);
        schedule->client_puts += 5;
    }
}

/* Redis is well from here on. */
static void check_end(struct schedule *schedule) {
    struct client *client = schedule->client;
    if (schedule->world->process == 0) {
        server_start(schedule->world, "0", "");
    }
    pause_server(schedule, false);
    TURN_UNTIL(client, client_stats(client).connected);
    TURN_UNTIL(client, (put_next(schedule, 0), outcome_of(client, keys[0], schedule->put[0]) == GS_REDIS_HIT));
    assert_int_equal(client_stats(client).breaker.state, GS_BREAKER_CLOSED);
    TURN_UNTIL(client, client_stats(client).puts + client_stats(client).dropped == schedule->client_puts);
    client_close(client);
    for (uint32_t i = 0; i < schedule->reads; i++) {
        const struct asked *asked = &schedule->asked[i];
        assert_int_equal(asked->answers, 1);
        assert_in_range(asked->took_ms, 0, TIMEOUT_MS + SLACK_MS);
        assert_int_equal(asked->length, asked->outcome == GS_REDIS_HIT ? strlen(schedule->remembered[i]) : 0);
        assert_memory_equal(asked->text, schedule->remembered[i], asked->length);
    }
}

static void test_schedules(void **state) {
    struct world *world = *state;
    uint32_t outcomes[4] = {0};
    for (unsigned long seed = first_seed; seed < first_seed + seeds; seed++) {
        struct schedule *schedule = calloc(1, sizeof *schedule);
        assert_non_null(schedule);
        print_message("seed %lu\n", seed);
        *schedule = (struct schedule){.world = world, .client = &world->client, .random = {.state = seed}};
        server_start(world, "0", "");
        open_client(schedule);
        for (int i = 0; i < STEPS; i++) {
            step(schedule);
        }
        check_end(schedule);
        for (uint32_t i = 0; i < schedule->reads; i++) {
            outcomes[schedule->asked[i].outcome]++;
        }
        server_end(world);
        free(schedule);
    }
    print_message("%u hits, %u misses, %u away, %u timed out\n", outcomes[GS_REDIS_HIT], outcomes[GS_REDIS_MISS],
                  outcomes[GS_REDIS_UNAVAILABLE], outcomes[GS_REDIS_TIMED_OUT]);
}

int main(int argc, char **argv) {
    signal(SIGPIPE, SIG_IGN);
    seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : seeds;
    first_seed = argc > 2 ? strtoul(argv[2], NULL, 10) : first_seed;
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(test_schedules, set_up, tear_down)};
    return cmocka_run_group_tests_name("redis_schedules", tests, NULL, NULL);
}
