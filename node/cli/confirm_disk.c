/* `globalstate confirm-disk`: tells a running region that its disk holds all that it wrote, and waits until the region
 * has taken over its earlier rights and homes. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"

#include <globalstate/json.h>

#include <time.h>

enum { PAUSE_MS = 500, ATTEMPTS = 120, REFUSAL_MAX = 512, ANSWER_DEPTH = 4 };

static const char command[] = "confirm-disk";

static bool is_done(const struct gs_buffer *body) {
    struct gs_buffer value = {0};
    struct gs_reader reader;
    bool done = false;
    if (gs_json_parse((const char *)body->bytes, body->length, ANSWER_DEPTH, &value, NULL) == 0) {
        struct gs_slice member = gs_map_get(gs_slice_make(value.bytes, value.length), "done");
        gs_reader_init(&reader, member.bytes, member.length);
        done = gs_read_bool(&reader);
    }
    gs_buffer_close(&value);
    return done;
}

/* One request. Returns the exit status. */
static int ask(struct gs_http_client *client, const char *url, bool *ret_done) {
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    char refusal[REFUSAL_MAX] = "";
    int status = 0;
    int error =
        gs_http_client_call(client, "POST", "/cluster/confirm-disk", (struct gs_slice){0}, NULL, &answer, &problem);
    if (error != 0) {
        status =
            gs_cli_fail(command, "%s: %s", url, problem.detail[0] != '\0' ? problem.detail : gs_error_message(error));
    } else if (answer.status != 200) {
        gs_http_answer_refusal(&answer, refusal, sizeof refusal);
        status = gs_cli_fail(command, "%s: %s", url, refusal);
    } else {
        *ret_done = is_done(&answer.body);
    }
    gs_buffer_close(&answer.body);
    return status;
}

static int confirm(const char *url, const char *token, struct gs_shard shard) {
    struct gs_http_client *client = gs_http_client_new(url, token);
    gs_http_client_name_shard(client, shard);
    bool done = false;
    int status = client != NULL ? ask(client, url, &done) : gs_cli_fail(command, "%s", gs_error_message(GS_ENOMEM));
    for (int i = 1; status == 0 && !done && i < ATTEMPTS; i++) {
        nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
        status = ask(client, url, &done);
    }
    gs_http_client_free(client);
    if (status == 0 && !done) {
        return gs_cli_fail(command, "%s accepted the confirmation but has not finished applying it; check its /health",
                           url);
    }
    if (status == 0) {
        gs_print("the disk is confirmed: the region can use its bounded-counter rights and its homes again\n");
    }
    return status;
}

int gs_cli_confirm_disk(int argc, char **argv) {
    const char *url = "http://127.0.0.1:8087";
    const char *token_file = NULL;
    const char *shard = NULL;
    struct gs_option options[] = {
        {"url", &url, 1, 0, "URL of the node whose /health reports disk_unconfirmed (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT with scope admin"},
        {"shard", &shard, 1, 0, GS_SHARD_HELP_ONE},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed =
        gs_options_parse(command, "[--url URL] [--token-file FILE] [--shard I]", argc, argv, options, NULL, 0, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    struct gs_buffer token = {0};
    if (gs_region_token(command, token_file, &token) != 0) {
        return 1;
    }
    struct gs_shards shards = {.command = command, .url = url, .token = (const char *)token.bytes, .option = shard};
    int status = gs_shards_select_one(&shards);
    status = status != 0 ? status : confirm(url, shards.token, shards.current);
    gs_buffer_close(&token);
    return status;
}
