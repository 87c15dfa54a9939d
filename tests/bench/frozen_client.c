/* Runs a 60 Hz game loop and reports the longest duration of each function of the asynchronous client.
 * frozen_client.py runs it: frozen_client URL STREAM TOKEN SECONDS. It prints "ready" when the node can be frozen. */
#include <globalstate/client_async.h>

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { NEW, PATCH, GET, SEND, WATCH, STATE, PRESENCE, WORK, TOKEN, CANCEL, POLL, FREE, KINDS };
enum { TARGET_US = 1000, FRAME_NS = 16666667 };

static const char *const names[KINDS] = {"new",          "patch_state", "get_state", "send",   "watch", "state",
                                         "set_presence", "work",        "set_token", "cancel", "poll",  "try_free"};
static struct {
    double longest_us, longest_cpu_us, begun_us, begun_cpu_us;
    long count;
} figures[KINDS];
static long ended;

/* This replaces the resolver for libcurl, so that the second region's DNS lookups hang. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **ret_list) {
    (void)name;
    (void)service;
    (void)hints;
    (void)ret_list;
    sleep(10);
    return EAI_AGAIN;
}

static double now_us(clockid_t clock) {
    struct timespec now = {0};
    clock_gettime(clock, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void begin(int kind) {
    figures[kind].begun_cpu_us = now_us(CLOCK_THREAD_CPUTIME_ID);
    figures[kind].begun_us = now_us(CLOCK_MONOTONIC);
}

static void end(int kind) {
    double us = now_us(CLOCK_MONOTONIC) - figures[kind].begun_us;
    double cpu_us = now_us(CLOCK_THREAD_CPUTIME_ID) - figures[kind].begun_cpu_us;
    figures[kind].longest_us = us > figures[kind].longest_us ? us : figures[kind].longest_us;
    figures[kind].longest_cpu_us = cpu_us > figures[kind].longest_cpu_us ? cpu_us : figures[kind].longest_cpu_us;
    figures[kind].count++;
}

#define TIMED(kind, call) (begin(kind), (void)(call), end(kind))

static void on_done(void *context, int error, const struct gs_reply *reply) {
    (void)context;
    (void)error;
    (void)reply;
    ended++;
}

static enum gs_work_result handle(void *context, const char *event) {
    (void)context;
    (void)event;
    return GS_WORK_DONE;
}

int main(int count, char **arguments) {
    if (count != 5) {
        return 2;
    }
    const char *regions[] = {arguments[1], "https://hanging.invalid", NULL}, *streams[] = {arguments[2], NULL};
    const char *patch = "{\"ops\":[{\"op\":\"increment\",\"path\":\"/gold\",\"by\":1}]}";
    const struct gs_async_options options = {
        .regions = regions, .streams = streams, .token = arguments[3], .timeout_ms = 8000};
    const struct gs_watch_options watch = {.aggregates = &(struct gs_selector){.type = "player"}, .aggregate_count = 1};
    struct gs_async *client = NULL;
    int64_t query = 0, task = 0;
    TIMED(NEW, client = gs_async_new(&options));
    if (client == NULL) {
        return 2;
    }
    TIMED(WATCH, query = gs_async_watch(client, &watch, on_done, NULL));
    TIMED(WORK, gs_async_work(client, &(struct gs_work_options){.subscription = "jobs", .handle = handle}, NULL, NULL));
    int64_t presence = gs_async_presence(client, "position", "ada", "{\"x\":0}", 1000, on_done, NULL);
    gs_async_patch_state(client, "player", "ada", patch, on_done, NULL);
    while (gs_async_state(client, query, "player", "ada") == NULL) {
        gs_async_wait(client, 100);
        gs_async_poll(client);
    }
    printf("ready\n");
    fflush(stdout);
    getchar();
    for (long frame = 0, frames = 60 * strtol(arguments[4], NULL, 10); frame < frames; frame++) {
        for (int i = 0; i < 4; i++) {
            TIMED(PATCH, gs_async_patch_state(client, "player", "ada", patch, on_done, NULL));
        }
        TIMED(GET, task = gs_async_get_state(client, "player", "ada", on_done, NULL));
        TIMED(STATE, gs_async_state(client, query, "player", "ada"));
        TIMED(PRESENCE, gs_async_set_presence(client, presence, "{\"x\":1}"));
        if (frame % 60 == 59) {
            TIMED(CANCEL, gs_async_cancel(client, task));
            TIMED(SEND, gs_async_send(client, &(struct gs_request){.method = "GET", .path = "/cluster"}, NULL, NULL));
            TIMED(TOKEN, gs_async_set_token(client, frame % 120 == 59 ? "another" : arguments[3]));
        }
        TIMED(POLL, gs_async_poll(client));
        nanosleep(&(struct timespec){.tv_nsec = FRAME_NS}, NULL);
    }
    for (bool freed = false; !freed; nanosleep(&(struct timespec){.tv_nsec = FRAME_NS}, NULL)) {
        TIMED(FREE, freed = gs_async_try_free(client));
    }
    double longest_us = 0;
    for (int kind = 0; kind < KINDS; kind++) {
        printf("gs_async_%-13s %6ld calls, longest %6.0f us, most CPU %6.0f us\n", names[kind], figures[kind].count,
               figures[kind].longest_us, figures[kind].longest_cpu_us);
        longest_us = figures[kind].longest_us > longest_us ? figures[kind].longest_us : longest_us;
    }
    printf("longest call: %.0f us (target %d); %ld tasks ended\n", longest_us, TARGET_US, ended);
    return longest_us > TARGET_US;
}
