/* The C client, moved by a test: it reads a command a line, and answers with a line.
 *
 *     METHOD PATH [BODY]     → ERROR STATUS CODE KEY JSON, with tabs between
 *     ACTION NAME [KEY]      → the same, for a call of an action without arguments
 *     CAUSAL [TOKEN]         → ERROR and the causal token, after setting it if one is given
 *     LISTEN [TYPE [SINCE]]  → each event as it comes, until stdin ends; then the cursor
 *     FOLLOW [ID]            → the result of one poll for the changes of a player, or of all players
 *     ME                     → the identity of the token
 *     DISCOVER               → the number of shards, or an error
 *     SHARD [I]              → nothing; later requests and FOLLOW use this shard client, or the client itself
 *     TAKE COUNT SINCE       → the cursor after so many events
 *
 * usage: client_shell TIMEOUT_MS REGION… (TOKEN and optionally SHARDS in the environment) */
#include <globalstate/client.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_MAX_BYTES = 65536 };

static int show(void *context, const char *event) {
    (void)context;
    printf("%s\n", event);
    fflush(stdout);
    return 0;
}

static bool has_ended(void) {
    struct pollfd input = {.fd = 0, .events = POLLIN};
    return poll(&input, 1, 0) > 0;
}

static void listen_to(struct gs_client *client, const char *type, const char *since) {
    struct gs_live *live = gs_live_new(type, NULL, since);
    while (live != NULL && gs_live_listen(live, client, 0, show, NULL) != 0 && !has_ended()) {
    }
    printf("listening\n");
    fflush(stdout);
    while (live != NULL && !has_ended()) {
        int error = gs_live_listen(live, client, 500, show, NULL);
        if (error != 0) {
            printf("error %d\n", error);
        }
        fflush(stdout);
    }
    printf("%s\n", live != NULL ? gs_live_cursor(live) : "");
    gs_live_free(live);
}

static int count_down(void *context, const char *event) {
    (void)event;
    unsigned long *left = context;
    return *left > 0 ? (--*left, 0) : 1;
}

static void take(struct gs_client *client, unsigned long count, const char *since) {
    struct gs_live *live = gs_live_new(NULL, NULL, since);
    while (live != NULL && count > 0 && gs_live_listen(live, client, 0, count_down, &count) == 0) {
    }
    printf("%s\n", live != NULL ? gs_live_cursor(live) : "");
    gs_live_free(live);
}

static void send_request(struct gs_client *client, const char *method, const char *path, const char *body) {
    const struct gs_request request = {.method = method, .path = path, .body = body};
    struct gs_reply reply;
    const struct gs_client_action action = {.name = path, .key = body};
    int error = strcmp(method, "ACTION") == 0 ? gs_client_call_action(client, &action, &reply)
                                              : gs_client_send(client, &request, &reply);
    printf("%d\t%ld\t%s\t%s\t%s\n", error, reply.status, reply.code, reply.key, reply.json);
    fflush(stdout);
}

int main(int count, char **arguments) {
    static char line[LINE_MAX_BYTES];
    const struct gs_client_options options = {.regions = (const char *const *)arguments + 2,
                                              .token = getenv("TOKEN"),
                                              .timeout_ms = (uint32_t)strtoul(arguments[1], NULL, 10)};
    const char *shards = getenv("SHARDS");
    struct gs_client *client =
        count <= 2 ? NULL
        : shards != NULL
            ? gs_client_new_sharded(&options, strcmp(shards, "auto") == 0 ? GS_CLIENT_SHARDS_AUTO
                                                                          : (uint32_t)strtoul(shards, NULL, 10))
            : gs_client_new(&options);
    struct gs_client *target = client;
    while (target != NULL && fgets(line, sizeof line, stdin) != NULL) {
        char *words[3] = {NULL};
        char *rest = line;
        line[strcspn(line, "\n")] = '\0';
        for (size_t i = 0; i < 3 && rest != NULL; i++) {
            words[i] = rest;
            rest = i < 2 ? strchr(rest, ' ') : NULL;
            if (rest != NULL) {
                *rest++ = '\0';
            }
        }
        if (strcmp(words[0], "LISTEN") == 0) {
            listen_to(client, words[1], words[2]);
            break;
        }
        if (strcmp(words[0], "TAKE") == 0 && words[2] != NULL) {
            take(client, strtoul(words[1], NULL, 10), words[2]);
            break;
        }
        if (strcmp(words[0], "CAUSAL") == 0) {
            int error = words[1] != NULL ? gs_client_set_causal_token(client, words[1]) : 0;
            printf("%d\t%s\n", error, gs_client_causal_token(client));
            fflush(stdout);
            continue;
        }
        if (strcmp(words[0], "FOLLOW") == 0) {
            struct gs_live *live = gs_live_new("player", words[1], "c0");
            printf("%d\n", live != NULL ? gs_live_listen(live, target, 0, show, NULL) : GS_ENOMEM);
            fflush(stdout);
            gs_live_free(live);
            continue;
        }
        if (strcmp(words[0], "ME") == 0) {
            struct gs_reply reply;
            printf("%s\n", gs_client_get_me(target, &reply) == 0 ? reply.json : reply.code);
            fflush(stdout);
            continue;
        }
        if (strcmp(words[0], "DISCOVER") == 0) {
            int error = gs_client_discover_shards(target, &(struct gs_reply){0});
            printf("%d\n", error != 0 ? error : (int)gs_client_shard_count(target));
            fflush(stdout);
            continue;
        }
        if (strcmp(words[0], "SHARD") == 0) {
            target = words[1] != NULL ? gs_client_shard(client, (uint32_t)strtoul(words[1], NULL, 10)) : client;
            continue;
        }
        send_request(target, words[0], words[1], words[2]);
    }
    gs_client_free(client);
    return client == NULL;
}
