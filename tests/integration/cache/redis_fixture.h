/* Test clients for node/cache/redis.h, and reads that record their outcome. */
#ifndef GS_TESTS_REDIS_FIXTURE_H
#define GS_TESTS_REDIS_FIXTURE_H

#include "node/base/clock.h"
#include "node/cache/redis.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum {
    TURN_MS = 20000, /* the timeout of TURN_UNTIL */
    TIMEOUT_MS = 500,
    SLACK_MS = 100,
    THRESHOLD = 3
};

struct client {
    uv_loop_t *loop;
    struct gs_redis *redis;
    uint32_t timeout_ms;
    bool closed;
};

struct asked {
    struct gs_redis_read read; /* the first member, so that its pointer can be cast to this struct */
    const char *remembered;
    uint32_t answers;
    const uv_loop_t *loop;
    uint64_t asked_ms;
    uint64_t took_ms; /* The read's duration, without the time for which a busy machine stalled the event loop. */
    enum gs_redis_outcome outcome;
    char text[64];
    size_t length;
};

/* Runs the loop until the condition holds. */
#define TURN_UNTIL(client, condition)                                    \
    do {                                                                 \
        for (uint64_t vain_ms = gs_mono_ms() + TURN_MS; !(condition);) { \
            if (gs_mono_ms() > vain_ms) {                                \
                fail_msg("in vain: %s", #condition);                     \
            }                                                            \
            uv_run((client)->loop, UV_RUN_ONCE);                         \
        }                                                                \
    } while (0)

/* Creates a loop that iterates even without events. All other handles must be closed before loop_end. */
uv_loop_t *loop_new(void);
void loop_end(uv_loop_t *loop);
/* Monotonic time, without the time for which a busy machine has stalled the loop. */
uint64_t turned_ms(const uv_loop_t *loop);

struct client client_open(uv_loop_t *loop, const char *url, const char *region);
/* Works like client_open, with a timeout other than TIMEOUT_MS. */
struct client client_open_timed(uv_loop_t *loop, const char *url, const char *region, uint32_t timeout_ms);
/* Starts closing the client, without waiting. `client->closed` is set when closing has finished. */
void client_begin_close(struct client *client);
void client_close(struct client *client);

struct gs_redis_stats client_stats(const struct client *client);
struct gs_slice text(const char *text);

/* Starts a read of an entry whose expected value is `remembered`. */
void ask(struct client *client, struct asked *asked, const char *key, const char *remembered);
/* Reads an entry and returns the outcome. Asserts that the callback runs once, in time, and with the expected bytes or
 * none. */
enum gs_redis_outcome outcome_of(struct client *client, const char *key, const char *remembered);
void put(struct client *client, const char *key, const char *value);
/* Stores `count` entries of `bytes` bytes each. */
void put_many(struct client *client, uint32_t count, size_t bytes);

#endif
