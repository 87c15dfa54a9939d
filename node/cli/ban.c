/* `globalstate ban SUBJECT` and `globalstate unban SUBJECT` send a request to one region, which replicates the
 * change. */
#include "gossip/actor.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/subject_path.h"

#include <globalstate/codec.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { SUBJECT_MAX = 256 }; /* bytes, as in tokens */

struct request {
    const char *command; /* "ban" or "unban" */
    const char *subject, *url, *token_file, *reason, *until, *shard;
    bool json;
};

static int make_body(const struct request *request, struct gs_buffer *body) {
    gs_json_object(body, NULL);
    if (request->reason != NULL) {
        gs_json_text(body, "reason", request->reason);
    }
    if (request->until != NULL) {
        gs_json_text(body, "until", request->until);
    }
    gs_json_end_object(body);
    return body->failed;
}

static void print_done(const struct request *request, const struct gs_shards *shards,
                       const struct gs_http_answer *answer) {
    bool bans = strcmp(request->command, "ban") == 0;
    char list[GS_SHARDS_LIST_SIZE];
    if (!request->json && shards->count > 0) {
        gs_print("%s: ", gs_shards_list(gs_shards_selected(shards), list));
    }
    if (request->json && bans) {
        gs_print("%.*s\n", (int)answer->body.length, (const char *)answer->body.bytes);
    } else if (request->json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_text(&out, "subject", request->subject);
        gs_json_bool(&out, "banned", false);
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
    } else if (bans) {
        gs_print("%s is banned %s%s\n", request->subject, request->until != NULL ? "until " : "until the ban is lifted",
                 request->until != NULL ? request->until : "");
        if (!gs_actor_is_player(gs_slice_make(request->subject, strlen(request->subject)))) {
            (void)fflush(stdout);
            gs_print_to(stderr,
                        "note: this ban does not block player tokens; to ban a player, use " GS_PLAYER_PREFIX "%s\n",
                        request->subject);
        }
    } else {
        gs_print("%s is no longer banned\n", request->subject);
    }
}

/* Returns the exit status. With `ret_absent`, a subject that is not banned is no error. */
static int ask(const struct request *request, const struct gs_shards *shards, struct gs_http_answer *answer,
               bool *ret_absent) {
    struct gs_http_client *client = gs_http_client_new(request->url, shards->token);
    struct gs_problem problem = {0};
    struct gs_buffer body = {0};
    struct gs_buffer path = {0};
    char refusal[512];
    const char *method = strcmp(request->command, "ban") == 0 ? "POST" : "DELETE";
    int status = 0;
    gs_http_client_name_shard(client, shards->current);
    gs_subject_path_write(request->subject, "ban", &path);
    gs_buffer_byte(&path, '\0');
    int error = client == NULL || path.failed != 0 || make_body(request, &body) != 0
                    ? gs_problem_set(&problem, GS_ENOMEM, "", "out of memory")
                    : gs_http_client_call(client, method, (const char *)path.bytes,
                                          gs_slice_make(body.bytes, body.length), NULL, answer, &problem);
    if (error != 0) {
        status = gs_cli_fail(request->command, "%s: %s", request->url, problem.detail);
    } else if (answer->status == 404 && ret_absent != NULL) {
        *ret_absent = true;
    } else if (answer->status >= 300) {
        gs_http_answer_refusal(answer, refusal, sizeof refusal);
        status = gs_cli_fail(request->command, "%s: %s", request->url, refusal);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_http_client_free(client);
    return status;
}

static int ask_shards(const struct request *request, const char *token) {
    struct gs_shards shards = {
        .command = request->command, .url = request->url, .token = token, .option = request->shard};
    struct gs_http_answer answer = {0};
    bool is_changed = false;
    int status = gs_shards_select_all(&shards);
    /* An earlier attempt may have lifted the ban in some shards. */
    const bool may_be_absent = status == 0 && gs_shards_are_several(&shards) && strcmp(request->command, "unban") == 0;
    while (status == 0 && gs_shards_next(&shards)) {
        bool is_absent = false;
        gs_shards_record(&shards, ask(request, &shards, &answer, may_be_absent ? &is_absent : NULL));
        is_changed = is_changed || !is_absent;
    }
    status = status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
    if (status == 0 && !is_changed) {
        status = gs_cli_fail(request->command, "%s is not banned in any shard", request->subject);
    } else if (status == 0) {
        print_done(request, &shards, &answer);
    }
    gs_buffer_close(&answer.body);
    return status;
}

/* The last option is the switch `json`. */
static int run(struct request *request, const char *synopsis, struct gs_option *options, int argc, char **argv) {
    uint32_t words = 0;
    int parsed = gs_options_parse(request->command, synopsis, argc, argv, options, &request->subject, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    size_t length = words == 1 ? strlen(request->subject) : 0;
    if (length == 0 || length > SUBJECT_MAX || !gs_utf8_valid(request->subject, length)) {
        return gs_cli_usage(request->command, "specify one token subject of 1 to %d bytes", SUBJECT_MAX);
    }
    if (strcmp(request->command, "ban") == 0 && request->reason == NULL) {
        return gs_cli_usage(request->command, "--reason is required");
    }
    struct gs_buffer token = {0};
    if (gs_region_token(request->command, request->token_file, &token) != 0) {
        return 1;
    }
    while (options[1].name != NULL) {
        options++;
    }
    request->json = options->count > 0;
    int status = ask_shards(request, (const char *)token.bytes);
    gs_buffer_close(&token);
    return status;
}

int gs_cli_ban(int argc, char **argv) {
    struct request request = {.command = "ban", .url = "http://127.0.0.1:8087"};
    struct gs_option options[] = {
        {"reason", &request.reason, 1, 0, "reason for the ban, recorded in the event history (required)"},
        {"until", &request.until, 1, 0, "end of the ban, like 2026-01-31T12:00:00Z (default: indefinite)"},
        {"url", &request.url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &request.token_file, 1, 0, "file containing a JWT with scope admin"},
        {"shard", &request.shard, 1, 0, GS_SHARD_HELP_ALL},
        {"json", NULL, 1, 0, "print JSON"},
        {NULL, NULL, 0, 0, NULL},
    };
    return run(&request, "SUBJECT --reason TEXT [--until TIME] [--url URL] [--token-file FILE] [--shard I] [--json]",
               options, argc, argv);
}

int gs_cli_unban(int argc, char **argv) {
    struct request request = {.command = "unban", .url = "http://127.0.0.1:8087"};
    struct gs_option options[] = {
        {"reason", &request.reason, 1, 0, "reason for lifting the ban, recorded in the event history"},
        {"url", &request.url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &request.token_file, 1, 0, "file containing a JWT with scope admin"},
        {"shard", &request.shard, 1, 0, GS_SHARD_HELP_ALL},
        {"json", NULL, 1, 0, "print JSON"},
        {NULL, NULL, 0, 0, NULL},
    };
    return run(&request, "SUBJECT [--reason TEXT] [--url URL] [--token-file FILE] [--shard I] [--json]", options, argc,
               argv);
}
