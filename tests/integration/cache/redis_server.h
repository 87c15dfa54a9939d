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

/* The cmocka fixture. It starts no server and opens no client, but tear_down ends both. */
int set_up(void **state);
/* The same, but the loop polls only while the server sleeps or is stopped. The client polls once more before it counts
 * a timeout, so a server that waits for a processor causes none. */
int set_up_in_step(void **state);
int tear_down(void **state);

#endif
