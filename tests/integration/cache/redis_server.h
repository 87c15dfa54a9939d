/* A private redis-server on a Unix socket in its own folder, and its clients. */
#ifndef GS_TESTS_REDIS_SERVER_H
#define GS_TESTS_REDIS_SERVER_H

#include "tests/integration/cache/redis_fixture.h"

#include <sys/types.h>

struct world {
    uv_loop_t *loop;
    struct client client, other;
    char folder[64], socket[96], url[128];
    pid_t process;
    uv_prepare_t before_poll;
};

/* Starts a server that does not outlive this process. `memory` is Redis's maxmemory, or "0" for no limit. `password`
 * may be "" for none. */
void server_start(struct world *world, const char *memory, const char *password);
/* Stops the server at once, without saving its data. */
void server_end(struct world *world);

/* The cmocka setup function, which creates an event loop and a temporary folder. The test starts the server and the
 * clients itself, and tear_down ends them. */
int set_up(void **state);
/* Like set_up, but before each poll, the event loop waits until the Redis server is idle or stopped. The client polls
 * once more before it counts a timeout, so a busy machine that delays the server causes no timeouts. */
int set_up_in_step(void **state);
int tear_down(void **state);

#endif
