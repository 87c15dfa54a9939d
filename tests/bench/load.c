/* The load generator of the benchmarks: its command line and its report. `usage` describes both. */
#include "load.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum { CLIENTS_MAX = 100000, PLAYERS_MAX = 1000000000, BATCH_MAX = 1000, SECONDS_MAX = 14400, FILL_BATCH = 250 };
enum { ITEMS_MAX = 10000, POISSON_MAX = 100000000 };

static const char usage[] =
    "usage: load PROTOCOL PORT [OPTION]...\n"
    "Reads players and increments their gold on 127.0.0.1. PROTOCOL is http, websocket or redis.\n"
    "  --token JWT      the bearer token; repeat it, or use --tokens, to give the clients different tokens\n"
    "  --tokens FILE    a file with one token per line\n"
    "  --clients N      connections (64); each sends one read before the measurement starts\n"
    "  --players N      each request chooses one of N players at random (1000)\n"
    "  --writes N       the percentage of writes (100)\n"
    "  --seconds N      the duration (3)\n"
    "  --requests N     sends N requests, regardless of --seconds\n"
    "  --rate N         sends N requests per second in total, and times each request from when it was due;\n"
    "                   without this option, a client sends a request whenever it receives a response\n"
    "  --poisson        the requests of --rate arrive at random times, as those of pgbench do, instead of evenly\n"
    "  --periods N      also reports the p99 of the successes in each of N equal parts of --seconds\n"
    "  --fill           creates each player once, instead of a measurement (http, redis)\n"
    "  --player FILE    --fill sends this body with PUT (http), or these fields and values, one per line (redis)\n"
    "  --items N        a write purchases one of N items: it changes the gold, the item's count and the xp\n"
    "  --action         makes such a purchase by calling the action `purchase` (http, websocket)\n"
    "  --ids FILE       a player id (pl_...) per line, instead of --players; the action then gets no player\n"
    "  --transfer       a write moves gold between two players, by the action `transfer` (websocket) or --script\n"
    "  --zipf           chooses the players by a Zipf law with the exponent 1.5\n"
    "  --script SHA     the loaded script that makes a purchase or a transfer (redis)\n"
    "  --minimal        requests return=minimal, and operations instead of states for the listener (http)\n"
    "  --listener PORT  like --listen, over a second connection: a WebSocket (http) or SUBSCRIBE (redis)\n"
    "  --keyed          sends an Idempotency-Key with each write (http, websocket)\n"
    "  --batch N        writes with POST /events, N events per request, instead of PATCH (http)\n"
    "  --depth N        requests in flight on each connection (1; websocket, or --transfer)\n"
    "  --listen         each client uses only its own player, and listens to its changes (websocket)\n"
    "  --postgres PORT  each write also inserts a row into history(player, change), concurrently (redis)\n"
    "  --pid N          reports this server's memory per idle client, and its CPU time during the measurement\n"
    "  --patience N     seconds to wait for connections at the start, and for responses at the end (10)\n"
    "  --wait           prints \"connected\" and waits for input before the measurement starts\n"
    "  --hold           prints \"finished\" and waits for input before the clients disconnect\n"
    "Prints one JSON object. A request succeeds only if its response has the expected status and content. Percentiles\n"
    "cover all requests, and rank a failed or unanswered request after all successes; such a percentile is null.\n"
    "The exit status is 0 if every request and client succeeded, 1 if not, and 2 if the load could not run.\n";

void load_require(bool condition, const char *what) {
    if (!condition) {
        fprintf(stderr, "load: %s: %s\n", what, strerror(errno));
        exit(2);
    }
}

static void require_usage(bool condition, const char *argument) {
    if (!condition) {
        fprintf(stderr, "load: invalid use of %s\n%s", argument, usage);
        exit(2);
    }
}

static double number(const char *name, const char *text, double least, double most) {
    char *end = NULL;
    double value = strtod(text, &end);
    require_usage(end != text && *end == '\0' && value >= least && value <= most, name);
    return value;
}

static void add_token(struct load_options *options, const char *text) {
    require_usage(options->token_count < CLIENTS_MAX, "--tokens");
    char *token = strndup(text, strcspn(text, "\r\n"));
    load_require(token != NULL, "memory");
    options->tokens[options->token_count++] = token;
}

static void read_tokens(struct load_options *options, const char *path) {
    char line[8192];
    FILE *file = fopen(path, "re");
    load_require(file != NULL, path);
    while (fgets(line, sizeof line, file) != NULL) {
        add_token(options, line);
    }
    fclose(file);
}

static void read_file(const char *name, const char *path, struct gs_buffer *out) {
    char bytes[8192];
    FILE *file = fopen(path, "re");
    load_require(file != NULL, path);
    for (size_t count; (count = fread(bytes, 1, sizeof bytes, file)) > 0;) {
        gs_buffer_append(out, bytes, count);
    }
    load_require(ferror(file) == 0 && out->failed == 0, path);
    require_usage(out->length > 0, name);
    fclose(file);
}

static void add_link(struct load_options *options, const char *name, const char *port,
                     const struct load_protocol *protocol) {
    require_usage(options->link_count < LOAD_LINKS_MAX, name);
    options->ports[options->link_count] = (uint16_t)number(name, port, 1, UINT16_MAX);
    options->protocols[options->link_count++] = protocol;
}

static bool set_flag(struct load_options *options, const char *name) {
    bool *flag = strcmp(name, "--fill") == 0       ? &options->fill
                 : strcmp(name, "--keyed") == 0    ? &options->keyed
                 : strcmp(name, "--listen") == 0   ? &options->listen
                 : strcmp(name, "--wait") == 0     ? &options->wait
                 : strcmp(name, "--hold") == 0     ? &options->hold
                 : strcmp(name, "--action") == 0   ? &options->action
                 : strcmp(name, "--minimal") == 0  ? &options->minimal
                 : strcmp(name, "--transfer") == 0 ? &options->transfer
                 : strcmp(name, "--zipf") == 0     ? &options->zipf
                 : strcmp(name, "--poisson") == 0  ? &options->poisson
                                                   : NULL;
    if (flag != NULL) {
        *flag = true;
    }
    return flag != NULL;
}

static void set_value(struct load_options *options, const char *name, const char *text) {
    if (strcmp(name, "--token") == 0) {
        add_token(options, text);
    } else if (strcmp(name, "--tokens") == 0) {
        read_tokens(options, text);
    } else if (strcmp(name, "--clients") == 0) {
        options->clients = (uint32_t)number(name, text, 1, CLIENTS_MAX);
    } else if (strcmp(name, "--players") == 0) {
        options->players = (uint32_t)number(name, text, 1, PLAYERS_MAX);
    } else if (strcmp(name, "--writes") == 0) {
        options->write_percent = (uint32_t)number(name, text, 0, 100);
    } else if (strcmp(name, "--seconds") == 0) {
        options->seconds = number(name, text, 0.001, SECONDS_MAX);
    } else if (strcmp(name, "--requests") == 0) {
        options->requests = (uint64_t)number(name, text, 1, 1e9);
    } else if (strcmp(name, "--rate") == 0) {
        options->rate = number(name, text, 1, 1e7);
    } else if (strcmp(name, "--periods") == 0) {
        options->periods = (uint32_t)number(name, text, 1, LOAD_PERIODS_MAX);
    } else if (strcmp(name, "--batch") == 0) {
        options->batch = (uint32_t)number(name, text, 1, BATCH_MAX);
    } else if (strcmp(name, "--depth") == 0) {
        options->depth = (uint32_t)number(name, text, 1, LOAD_DEPTH_MAX);
    } else if (strcmp(name, "--pid") == 0) {
        options->pid = (uint32_t)number(name, text, 1, INT32_MAX);
    } else if (strcmp(name, "--patience") == 0) {
        options->patience_s = number(name, text, 0.001, SECONDS_MAX);
    } else if (strcmp(name, "--items") == 0) {
        options->items = (uint32_t)number(name, text, 1, ITEMS_MAX);
    } else if (strcmp(name, "--script") == 0) {
        options->script = text;
    } else if (strcmp(name, "--player") == 0) {
        read_file(name, text, &options->player);
    } else if (strcmp(name, "--ids") == 0) {
        read_file(name, text, &options->ids);
        require_usage(options->ids.length % (LOAD_ID_BYTES + 1) == 0, name);
    } else if (strcmp(name, "--listener") == 0) {
        add_link(options, name, text, options->protocols[0] == &load_redis ? &load_redis_listener : &load_websocket);
        options->has_listener = true;
    } else {
        require_usage(strcmp(name, "--postgres") == 0 && options->protocols[0] == &load_redis, name);
        add_link(options, name, text, &load_postgres);
    }
}

static void parse_options(struct load_options *options, int argc, char **argv) {
    const struct load_protocol *const protocols[] = {&load_http, &load_websocket, &load_redis};
    const struct load_protocol *protocol = NULL;
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0] && argc > 2; i++) {
        protocol = strcmp(argv[1], protocols[i]->name) == 0 ? protocols[i] : protocol;
    }
    require_usage(protocol != NULL, "PROTOCOL");
    options->protocols[0] = protocol;
    options->ports[0] = (uint16_t)number("PORT", argv[2], 1, UINT16_MAX);
    for (int i = 3; i < argc; i++) {
        if (!set_flag(options, argv[i])) {
            require_usage(i + 1 < argc, argv[i]);
            set_value(options, argv[i], argv[i + 1]);
            i++;
        }
    }
    if (options->ids.length > 0) {
        options->players = (uint32_t)(options->ids.length / (LOAD_ID_BYTES + 1));
    }
    require_usage(!options->transfer || (protocol != &load_http && options->players > 1 && options->items == 0 &&
                                         options->link_count == 1),
                  "--transfer");
    require_usage(options->depth == 1 || options->transfer || protocol == &load_websocket, "--depth");
    require_usage(options->periods == 0 || (options->requests == 0 && !options->fill), "--periods");
    require_usage(!options->poisson ||
                      (options->rate > 0 && options->rate * options->seconds <= POISSON_MAX && options->requests == 0),
                  "--poisson");
    require_usage(!options->listen || protocol == &load_websocket, "--listen");
    require_usage(options->batch == 0 || protocol == &load_http, "--batch");
    require_usage(!options->keyed || protocol != &load_redis, "--keyed");
    require_usage(!options->action || (protocol != &load_redis && options->items > 0), "--action");
    require_usage(!options->minimal || (protocol == &load_http && options->batch == 0), "--minimal");
    require_usage(options->items == 0 || (options->batch == 0 && !options->fill), "--items");
    require_usage((options->script != NULL) == ((options->items > 0 || options->transfer) && protocol == &load_redis),
                  "--script");
    require_usage(options->player.length == 0 || (options->fill && options->batch == 0), "--player");
    require_usage(!options->has_listener || (protocol != &load_websocket && options->clients <= options->players),
                  "--listener");
    options->listen = options->listen || options->has_listener;
    require_usage(!options->fill || (protocol != &load_websocket && options->rate == 0), "--fill");
    if (options->fill) {
        bool is_batched = protocol == &load_http && options->player.length == 0;
        options->batch = options->batch == 0 && is_batched ? FILL_BATCH : options->batch;
        options->requests = 1 + (options->players - 1) / (options->batch > 0 ? options->batch : 1);
        options->write_percent = 100;
    }
}

static int compare_latencies(const void *a, const void *b) {
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Nearest rank. The latencies are sorted. */
static void print_percentile(const struct load_result *result, const char *name, uint64_t per_mille) {
    uint64_t rank = (result->requests * per_mille + 999) / 1000;
    uint32_t latency_us = 0;
    if (rank == 0 || rank > result->successes) {
        printf(",\"%s\":null", name);
        return;
    }
    memcpy(&latency_us, result->latencies_us.bytes + (rank - 1) * sizeof latency_us, sizeof latency_us);
    printf(",\"%s\":%.3f", name, latency_us / 1e3);
}

/* The latencies must be in the order of their arrival. Sorts those of each period. */
static void print_periods(const struct load_options *options, struct load_result *result) {
    size_t offset = 0;
    for (uint32_t i = 0; i < options->periods; i++) {
        uint64_t count = result->period_successes[i];
        uint32_t latency_us = 0;
        printf("%s", i == 0 ? ",\"periodP99Ms\":[" : ",");
        if (count == 0) {
            printf("null");
            continue;
        }
        uint8_t *first = result->latencies_us.bytes + offset;
        qsort(first, count, sizeof latency_us, compare_latencies);
        memcpy(&latency_us, first + ((count * 99 + 99) / 100 - 1) * sizeof latency_us, sizeof latency_us);
        printf("%.3f", latency_us / 1e3);
        offset += count * sizeof latency_us;
    }
    printf("%s", options->periods > 0 ? "]" : "");
}

static void report(const struct load_options *options, struct load_result *result) {
    double per_success_us = result->successes > 0 ? 1e6 / (double)result->successes : 0;
    printf("{\"perSecond\":%.1f,\"seconds\":%.3f,\"requests\":%" PRIu64 ",\"successes\":%" PRIu64 ",\"writes\":%" PRIu64
           ",\"errors\":%" PRIu64 ",\"unanswered\":%" PRIu64 ",\"changes\":%" PRIu64,
           (double)result->successes / result->seconds, result->seconds, result->requests, result->successes,
           result->writes, result->errors, result->requests - result->successes - result->errors, result->changes);
    printf(",\"rejectedClients\":%u,\"disconnectedClients\":%u,\"unansweredClients\":%u,\"unnotifiedClients\":%u",
           result->rejected_clients, result->disconnected_clients, result->unanswered_clients,
           result->unnotified_clients);
    print_periods(options, result);
    if (result->successes > 0) {
        qsort(result->latencies_us.bytes, result->successes, sizeof(uint32_t), compare_latencies);
    }
    print_percentile(result, "p50Ms", 500);
    print_percentile(result, "p99Ms", 990);
    print_percentile(result, "maxMs", 1000);
    printf(",\"clientCpuUs\":%.1f", result->client_cpu_s * per_success_us);
    if (options->pid != 0) {
        printf(",\"serverCpuUs\":%.1f,\"idleClientBytes\":%" PRId64, result->server_cpu_s * per_success_us,
               result->idle_bytes / options->clients);
    }
    printf("}\n");
}

int main(int argc, char **argv) {
    static char *tokens[CLIENTS_MAX];
    struct load_options options = {.tokens = tokens,
                                   .link_count = 1,
                                   .clients = 64,
                                   .depth = 1,
                                   .players = 1000,
                                   .write_percent = 100,
                                   .seconds = 3,
                                   .patience_s = 10};
    struct load_result result = {0};
    struct rlimit files;
    parse_options(&options, argc, argv);
    load_require(getrlimit(RLIMIT_NOFILE, &files) == 0, "getrlimit");
    files.rlim_cur = files.rlim_max;
    load_require(setrlimit(RLIMIT_NOFILE, &files) == 0, "setrlimit");
    load_run(&options, &result);
    report(&options, &result);
    gs_buffer_close(&options.player);
    gs_buffer_close(&options.ids);
    gs_buffer_close(&result.latencies_us);
    uint32_t failed_clients =
        result.rejected_clients + result.disconnected_clients + result.unanswered_clients + result.unnotified_clients;
    return result.successes == result.requests && failed_clients == 0 ? 0 : 1;
}
