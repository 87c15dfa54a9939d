#include "tests/integration/redis_server.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

void server_start(struct world *world, const char *memory, const char *password) {
    world->process = fork();
    if (world->process == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        execlp("redis-server", "redis-server", "--port", "0", "--unixsocket", world->socket, "--dir", world->folder,
               "--save", "", "--appendonly", "no", "--maxmemory", memory, "--maxmemory-policy", "noeviction",
               "--logfile", "log", "--requirepass", password, (char *)NULL);
        _exit(127);
    }
    assert_true(world->process > 0);
}

void server_end(struct world *world) {
    if (world->process > 0) {
        kill(world->process, SIGKILL);
        waitpid(world->process, NULL, 0);
        world->process = 0;
    }
}

int set_up(void **state) {
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    (void)snprintf(world->folder, sizeof world->folder, "/tmp/gs-redis-XXXXXX");
    assert_non_null(mkdtemp(world->folder));
    (void)snprintf(world->socket, sizeof world->socket, "%s/socket", world->folder);
    (void)snprintf(world->url, sizeof world->url, "unix://%s", world->socket);
    world->loop = loop_new();
    *state = world;
    return 0;
}

int tear_down(void **state) {
    struct world *world = *state;
    char path[128];
    struct client *clients[] = {&world->client, &world->other};
    for (int i = 0; i < 2; i++) {
        if (clients[i]->redis != NULL && !clients[i]->closed) { /* the test has failed */
            client_close(clients[i]);
        }
    }
    loop_end(world->loop);
    server_end(world);
    (void)snprintf(path, sizeof path, "%s/log", world->folder);
    unlink(path);
    unlink(world->socket);
    rmdir(world->folder);
    free(world);
    return 0;
}
