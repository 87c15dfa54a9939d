/* The game servers of peak_figures.py: nine asynchronous clients with their default options, three in each region.
 *
 * usage: peak_client URL URL URL TOKEN PLAYERS FIRST_NUMBER RATE:SECONDS...
 *
 * Each phase makes purchases at its rate. With a negative rate, that many calls are always in progress instead. Each
 * call prints a line: its number, the seconds at which it was due and at which it ended, and its outcome. */
#include <globalstate/client_async.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { REGIONS = 3, CLIENTS = 9, FIRST_PHASE = 7, FRAME_NS = 5000000, POLL_BUDGET_US = 20000 };

struct call {
    long number;
    double due;
};

static struct gs_async *clients[CLIENTS];
static long open_counts[CLIENTS], open_count, players, next_number;
static double origin;

static double now(void) {
    struct timespec time;
    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9 - origin;
}

static void on_done(void *context, int error, const struct gs_reply *reply) {
    struct call *call = context;
    const char *outcome = error == 0                            ? "acknowledged"
                          : error == GS_EUNCERTAIN              ? "uncertain"
                          : reply != NULL && reply->status != 0 ? reply->code
                                                                : "not_sent";
    printf("%ld %.3f %.3f %s\n", call->number, call->due, now(), outcome);
    open_counts[call->number % CLIENTS]--;
    open_count--;
    free(call);
}

/* A call's number determines its client, and a player of that client's region. */
static void buy(long number, double due) {
    char args[96];
    struct call *call = malloc(sizeof *call);
    if (call == NULL) {
        abort();
    }
    *call = (struct call){.number = number, .due = due};
    (void)snprintf(args, sizeof args, "{\"id\":\"r%ldp%ld\",\"call\":%ld}", number % REGIONS,
                   number / REGIONS % players, number);
    open_counts[number % CLIENTS]++;
    open_count++;
    const struct gs_client_action action = {.name = "buy", .args = args};
    if (gs_async_call_action(clients[number % CLIENTS], &action, on_done, call) < 0) {
        on_done(call, GS_ENOANSWER, NULL);
    }
}

static void end_frame(void) {
    for (int i = 0; i < CLIENTS; i++) {
        (void)gs_async_poll(clients[i]);
    }
    (void)nanosleep(&(struct timespec){.tv_nsec = FRAME_NS}, NULL);
}

static void run_phase(double rate, double begin, double end) {
    for (double due = begin; now() < end; end_frame()) {
        for (const double frame = now(); rate > 0 && due <= frame && due < end;) { /* a late frame still polls */
            buy(next_number++, due);
            due += 1 / rate;
        }
        for (int i = 0; rate < 0 && i < CLIENTS; i++) {
            for (; (double)open_counts[i] < -rate / CLIENTS; next_number += CLIENTS) {
                buy(next_number - next_number % CLIENTS + i, now());
            }
        }
    }
}

int main(int count, char **words) {
    if (count <= FIRST_PHASE) {
        return 2;
    }
    players = strtol(words[5], NULL, 10);
    next_number = strtol(words[6], NULL, 10);
    for (int i = 0; i < CLIENTS; i++) {
        const char *regions[] = {words[1 + i % REGIONS], words[1 + (i + 1) % REGIONS], words[1 + (i + 2) % REGIONS],
                                 NULL};
        clients[i] = gs_async_new(
            &(struct gs_async_options){.regions = regions, .token = words[4], .poll_budget_us = POLL_BUDGET_US});
        if (clients[i] == NULL) {
            return 1;
        }
    }
    origin = now();
    double begin = 0;
    for (int i = FIRST_PHASE; i < count; i++) {
        char *rest = NULL;
        const double rate = strtod(words[i], &rest);
        const double end = begin + (*rest == ':' ? strtod(rest + 1, NULL) : 0);
        run_phase(rate, begin, end);
        begin = end;
    }
    while (open_count > 0) {
        end_frame();
    }
    for (int i = 0; i < CLIENTS; i++) {
        gs_async_free(clients[i]);
    }
    return 0;
}
