/* A redis-server of the test's own, on a Unix socket in a folder of its own, and what talks to it. */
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

/* `memory`: as Redis' maxmemory, "0" is no limit. `password`: "" is none. It ends with this process at the latest. */
void server_start(struct world *world, const char *memory, const char *password);
/* At once, and it remembers nothing. */
void server_end(struct world *world);

/* For cmocka. No server runs yet, and no client is open; both are ended. */
int set_up(void **state);
/* The same, but the loop polls only while the server sleeps or is stopped. The client polls once more before it counts
 * a timeout, so a server that waits for a processor causes none. */
int set_up_in_step(void **state);
int tear_down(void **state);

#endif
