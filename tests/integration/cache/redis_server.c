#include "tests/integration/cache/redis_server.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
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
    uv_prepare_init(world->loop, &world->before_poll);
    world->before_poll.data = world;
    *state = world;
    return 0;
}

static bool is_working(pid_t process) {
    char path[32];
    char line[128] = "";
    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)process);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_non_null(fgets(line, sizeof line, file));
    (void)fclose(file);
    return strstr(line, ") R ") != NULL || strstr(line, ") D ") != NULL;
}

static void wait_for_server(uv_prepare_t *handle) {
    const struct world *world = handle->data;
    uint64_t end_ms = gs_mono_ms() + TURN_MS;
    while (world->process > 0 && is_working(world->process) && gs_mono_ms() < end_ms) {
        uv_sleep(1);
    }
}

int set_up_in_step(void **state) {
    set_up(state);
    struct world *world = *state;
    return uv_prepare_start(&world->before_poll, wait_for_server);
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
    uv_close((uv_handle_t *)&world->before_poll, NULL);
    loop_end(world->loop);
    server_end(world);
    (void)snprintf(path, sizeof path, "%s/log", world->folder);
    unlink(path);
    unlink(world->socket);
    rmdir(world->folder);
    free(world);
    return 0;
}
