/* `globalstate ban SUBJECT` and `globalstate unban SUBJECT` send a request to one region, which replicates the
 * change. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/subject_path.h"

#include <globalstate/codec.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { SUBJECT_MAX = 256 }; /* bytes, as in tokens */

struct request {
    struct gs_shards shards; /* its command is "ban" or "unban" */
    const char *subject, *reason, *until;
    bool json;
};

static void make_body(const struct request *request, struct gs_buffer *body) {
    gs_json_object(body, NULL);
    if (request->reason != NULL) {
        gs_json_text(body, "reason", request->reason);
    }
    if (request->until != NULL) {
        gs_json_text(body, "until", request->until);
    }
    gs_json_end_object(body);
}

static void print_done(const struct request *request, const struct gs_shards *shards,
                       const struct gs_http_answer *answer) {
    bool bans = strcmp(request->shards.command, "ban") == 0;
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
    } else {
        gs_print("%s is no longer banned\n", request->subject);
    }
}

static int ask_shards(struct request *request) {
    struct gs_shards *shards = &request->shards;
    struct gs_cli_client client = {.shards = shards};
    struct gs_buffer body = {0};
    struct gs_buffer path = {0};
    const bool bans = strcmp(shards->command, "ban") == 0;
    bool is_changed = false;
    make_body(request, &body);
    gs_subject_path_write(request->subject, "ban", &path);
    gs_buffer_byte(&path, '\0');
    int status = gs_shards_select_all(shards);
    while (status == 0 && gs_shards_next(shards)) {
        const long code = gs_cli_send(&client, bans ? "POST" : "DELETE", &body, "%s", (const char *)path.bytes);
        /* An earlier attempt may have lifted the ban in some shards. */
        const bool is_absent = code == 404 && !bans && gs_shards_are_several(shards);
        gs_shards_record(shards, is_absent || code / 100 == 2 ? 0 : gs_cli_check(&client));
        is_changed = is_changed || !is_absent;
    }
    status = status != 0 ? status : gs_shards_finish(shards, GS_SHARDS_REPEAT);
    if (status == 0 && !is_changed) {
        status = gs_cli_fail(shards->command, "%s is not banned in any shard", request->subject);
    } else if (status == 0) {
        print_done(request, shards, &client.answer);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    return status;
}

static int run(struct request *request, const char *synopsis, struct gs_option *options, int argc, char **argv) {
    const uint32_t words =
        gs_options_parse(request->shards.command, synopsis, argc, argv, options, &request->subject, 1);
    size_t length = words == 1 ? strlen(request->subject) : 0;
    if (length == 0 || length > SUBJECT_MAX || !gs_utf8_valid(request->subject, length)) {
        return gs_cli_usage(request->shards.command, "specify one token subject of 1 to %d bytes", SUBJECT_MAX);
    }
    if (strcmp(request->shards.command, "ban") == 0 && request->reason == NULL) {
        return gs_cli_usage(request->shards.command, "--reason is required");
    }
    return gs_connection_read_token(&request->shards) ? ask_shards(request) : 1;
}

int gs_cli_ban(int argc, char **argv) {
    struct request request = {.shards.command = "ban"};
    struct gs_option options[] = {
        {"reason", "reason for the ban, recorded in the event history (required)", .value = &request.reason},
        {"until", "end of the ban, like 2026-01-31T12:00:00Z (default: indefinite)", .value = &request.until},
        gs_option_url(&request.shards, GS_URL_HELP),
        gs_option_token_file(&request.shards, GS_TOKEN_HELP_ADMIN),
        gs_option_shard(&request.shards, GS_SHARD_HELP_ALL),
        gs_option_json(&request.json),
        {0},
    };
    return run(&request, "SUBJECT --reason TEXT [--until TIME] [--url URL] [--token-file FILE] [--shard I] [--json]",
               options, argc, argv);
}

int gs_cli_unban(int argc, char **argv) {
    struct request request = {.shards.command = "unban"};
    struct gs_option options[] = {
        {"reason", "reason for lifting the ban, recorded in the event history", .value = &request.reason},
        gs_option_url(&request.shards, GS_URL_HELP),
        gs_option_token_file(&request.shards, GS_TOKEN_HELP_ADMIN),
        gs_option_shard(&request.shards, GS_SHARD_HELP_ALL),
        gs_option_json(&request.json),
        {0},
    };
    return run(&request, "SUBJECT [--reason TEXT] [--url URL] [--token-file FILE] [--shard I] [--json]", options, argc,
               argv);
}
