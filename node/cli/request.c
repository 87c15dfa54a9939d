#include "node/cli/request.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"

#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

enum { ATTEMPTS = 15 /* of 20 s each */, REFUSAL_SIZE = 512 };

void gs_cli_client_close(struct gs_cli_client *client) {
    gs_http_client_free(client->http);
    gs_buffer_close(&client->answer.body);
    gs_buffer_close(&client->value);
}

static char *format_path(const char *format, va_list arguments) {
    va_list copy;
    va_copy(copy, arguments);
    const int length = vsnprintf(NULL, 0, format, copy);
    va_end(copy);
    char *path = malloc((size_t)length + 1);
    (void)vsnprintf(path, (size_t)length + 1, format, arguments);
    return path;
}

/* Takes `path`. */
static void exchange(struct gs_cli_client *client, const char *method, const struct gs_buffer *body, char *path) {
    const struct gs_shards *shards = client->shards;
    client->http = client->http != NULL ? client->http : gs_http_client_new(shards->url, shards->token);
    client->answer.status = 0;
    client->json = (struct gs_slice){0};
    client->problem = (struct gs_problem){0};
    const struct gs_slice text = body == NULL       ? (struct gs_slice){0}
                                 : body->length > 0 ? gs_contents_of(body)
                                                    : gs_characters_of("");
    if (client->timeout_s > 0) {
        gs_http_client_limit(client->http, client->timeout_s);
    }
    gs_http_client_name_shard(client->http, shards->current);
    (void)gs_http_client_json(client->http, method, path, text, &client->answer, &client->value, &client->problem);
    client->json = gs_contents_of(&client->value);
    free(path);
}

int gs_cli_request(struct gs_cli_client *client, const char *method, const struct gs_buffer *body, const char *path,
                   ...) {
    va_list arguments;
    va_start(arguments, path);
    exchange(client, method, body, format_path(path, arguments));
    va_end(arguments);
    return gs_cli_check(client);
}

long gs_cli_send(struct gs_cli_client *client, const char *method, const struct gs_buffer *body, const char *path,
                 ...) {
    va_list arguments;
    va_start(arguments, path);
    exchange(client, method, body, format_path(path, arguments));
    va_end(arguments);
    return client->answer.status;
}

int gs_cli_check(const struct gs_cli_client *client) {
    const char *command = client->shards->command;
    const char *url = client->shards->url;
    const struct gs_http_answer *answer = &client->answer;
    if (answer->status == 0) {
        return gs_cli_fail(command, "%s: %s", url, client->problem.detail);
    }
    if (answer->status == 200) {
        return client->json.length > 0 || client->accepts_text
                   ? 0
                   : gs_cli_fail(command, "%s returned invalid JSON: %s", url, client->problem.detail);
    }
    if (client->reports_body) {
        return gs_cli_fail(command, "%s returned %ld: %.*s", url, answer->status, (int)answer->body.length,
                           (const char *)answer->body.bytes);
    }
    char refusal[REFUSAL_SIZE];
    gs_http_answer_refusal(answer, refusal, sizeof refusal);
    return gs_cli_fail(command, "%s: %s", url, refusal);
}

int gs_cli_request_all(struct gs_shards *shards, const char *method, const struct gs_buffer *body, const char *path,
                       void (*print)(struct gs_slice json, struct gs_shard shard), const char *advice) {
    while (gs_shards_next(shards)) {
        struct gs_cli_client client = {.shards = shards};
        for (int i = 1; gs_cli_send(&client, method, body, "%s", path) == 504 && i < ATTEMPTS; i++) {
            char refusal[REFUSAL_SIZE];
            gs_http_answer_refusal(&client.answer, refusal, sizeof refusal);
            (void)gs_cli_fail(shards->command, "still waiting: %s", refusal);
        }
        const int status = client.answer.status == 200 && client.json.length == 0
                               ? gs_cli_fail(shards->command, "%s: the response is not JSON", shards->url)
                               : gs_cli_check(&client);
        if (status == 0) {
            print(client.json, shards->current);
        }
        gs_shards_record(shards, status);
        gs_cli_client_close(&client);
    }
    return gs_shards_finish(shards, advice);
}

bool gs_cli_confirm(const char *question) {
    char line[16];
    (void)fflush(stdout);
    gs_print_to(stderr, "%s [y/N] ", question);
    return fgets(line, sizeof line, stdin) != NULL && (strcasecmp(line, "y\n") == 0 || strcasecmp(line, "yes\n") == 0);
}

void gs_cli_pause(long ms) {
    (void)nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L}, NULL);
}
