/* `globalstate retire REGION`: asks a running region to retire another one for good. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/sync_show.h"

#include "gossip/identity.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

struct request {
    const char *region, *url, *token_file, *rights_to, *reason, *shard;
    bool json;
};

static int make_body(const struct request *request, struct gs_buffer *body) {
    gs_json_object(body, NULL);
    if (request->rights_to != NULL) {
        gs_json_text(body, "rightsTo", request->rights_to);
    }
    if (request->reason != NULL) {
        gs_json_text(body, "reason", request->reason);
    }
    gs_json_end_object(body);
    return body->failed;
}

/* Prints the response, which is a JSON object, with the shard as its first member. */
static void print_json(const struct gs_http_answer *answer, struct gs_shard shard) {
    const char *text = (const char *)answer->body.bytes;
    if (shard.count > 0 && answer->body.length > 2 && text[0] == '{') {
        gs_print("{\"shard\":%u,%.*s\n", shard.index, (int)answer->body.length - 1, text + 1);
    } else {
        gs_print("%.*s\n", (int)answer->body.length, text);
    }
}

static bool is_retired(const struct request *request, struct gs_http_client *client) {
    struct gs_region_view view = {.url = request->url, .client = client};
    struct gs_reader reader;
    bool found = false;
    const struct gs_slice peers =
        gs_region_refresh(&view) == 0 ? gs_region_member(&view, "peers") : (struct gs_slice){0};
    gs_reader_init(&reader, peers.bytes, peers.length);
    for (uint32_t left = peers.length > 0 ? gs_read_array(&reader, GS_REGIONS_MAX) : 0; left > 0 && !found; left--) {
        const struct gs_slice peer = gs_skip_value(&reader);
        found = gs_slice_is(gs_map_text(peer, "region"), request->region) && gs_show_flag(peer, "retired");
    }
    gs_buffer_close(&view.cluster);
    return found;
}

static int retire(const struct request *request, const struct gs_shards *shards) {
    const struct gs_shard shard = shards->current;
    struct gs_http_client *client = gs_http_client_new(request->url, shards->token);
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    struct gs_buffer body = {0};
    char path[GS_REGION_NAME_MAX + 32];
    char refusal[512] = "";
    gs_http_client_name_shard(client, shard);
    snprintf(path, sizeof path, "/peers/%s/retire", request->region);
    int error = client == NULL || make_body(request, &body) != 0
                    ? GS_ENOMEM
                    : gs_http_client_call(client, "POST", path, gs_slice_make(body.bytes, body.length), NULL, &answer,
                                          &problem);
    /* An earlier attempt may have succeeded in some shards. */
    if (error == 0 && answer.status == 404 && gs_shards_are_several(shards) && is_retired(request, client)) {
        gs_print(request->json ? "{\"shard\":%u,\"region\":\"%s\",\"alreadyRetired\":true}\n"
                               : "shard %u: %s is already retired\n",
                 shard.index, request->region);
    } else if (error == 0 && answer.status != 200) {
        gs_http_answer_refusal(&answer, refusal, sizeof refusal);
    } else if (error == 0 && request->json) {
        print_json(&answer, shard);
    } else if (error == 0) {
        gs_shard_print_label(shard);
        gs_print("%s is retired; %s receives its bounded-counter rights\n", request->region,
                 request->rights_to != NULL ? request->rights_to : "the region at --url");
    }
    gs_buffer_close(&body);
    gs_buffer_close(&answer.body);
    gs_http_client_free(client);
    if (error != 0) {
        return gs_cli_fail("retire", "%s: %s", request->url,
                           problem.detail[0] != '\0' ? problem.detail : gs_error_message(error));
    }
    return refusal[0] == '\0' ? 0 : gs_cli_fail("retire", "%s: %s", request->url, refusal);
}

int gs_cli_retire(int argc, char **argv) {
    static const char synopsis[] =
        "REGION [--url URL] [--rights-to REGION] [--reason TEXT] [--token-file FILE] [--shard I] [--json]";
    struct request request = {.url = "http://127.0.0.1:8087"};
    const char *region = NULL;
    struct gs_option options[] = {
        {"url", &request.url, 1, 0, "node of a remaining region (default http://127.0.0.1:8087)"},
        {"rights-to", &request.rights_to, 1, 0,
         "region that receives the bounded-counter rights (default: the region at --url)"},
        {"reason", &request.reason, 1, 0, "reason for the retirement, recorded in the event history"},
        {"token-file", &request.token_file, 1, 0, "file containing a JWT with scope admin"},
        {"json", NULL, 1, 0, "print JSON"},
        {"shard", &request.shard, 1, 0, GS_SHARD_HELP_ALL},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse("retire", synopsis, argc, argv, options, &region, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (words != 1) {
        return gs_cli_usage("retire", "specify the one region to retire permanently");
    }
    if (!gs_region_name_valid(region, strlen(region))) {
        return gs_cli_usage("retire", "\"%s\" is not a region name (1 to %d characters from A-Z a-z 0-9 _ . -)", region,
                            GS_REGION_NAME_MAX);
    }
    request.region = region;
    request.json = options[4].count > 0;
    struct gs_buffer token = {0};
    if (gs_region_token("retire", request.token_file, &token) != 0) {
        return 1;
    }
    struct gs_shards shards = {
        .command = "retire", .url = request.url, .token = (const char *)token.bytes, .option = request.shard};
    int status = gs_shards_select_all(&shards);
    while (status == 0 && gs_shards_next(&shards)) {
        gs_shards_record(&shards, retire(&request, &shards));
    }
    status = status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
    gs_buffer_close(&token);
    return status;
}
