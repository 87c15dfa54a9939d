/* `globalstate retire REGION`: asks a running region to retire another one for good. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/shards.h"

#include "gossip/identity.h"
#include "node/base/items.h"
#include "node/cli/connection.h"
#include "node/cli/request.h"
#include "node/cli/show.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

struct request {
    const char *region, *rights_to, *reason;
    bool is_stopped, json;
};

static void make_body(const struct request *request, struct gs_buffer *body) {
    gs_json_object(body, NULL);
    if (request->rights_to != NULL) {
        gs_json_text(body, "rightsTo", request->rights_to);
    }
    if (request->reason != NULL) {
        gs_json_text(body, "reason", request->reason);
    }
    gs_json_end_object(body);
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

static bool is_retired(const struct request *request, const struct gs_shards *shards) {
    struct gs_cli_client client = {.shards = shards};
    bool found = false;
    (void)gs_cli_send(&client, "GET", NULL, "/cluster");
    for (struct gs_items peer = gs_show_items(client.json, "peers"); !found && gs_items_next(&peer);) {
        found = gs_slice_is(gs_map_text(peer.value, "region"), request->region) && gs_show_flag(peer.value, "retired");
    }
    gs_cli_client_close(&client);
    return found;
}

static int retire(const struct request *request, const struct gs_shards *shards) {
    const struct gs_shard shard = shards->current;
    struct gs_cli_client client = {.shards = shards};
    struct gs_buffer body = {0};
    int status = 0;
    make_body(request, &body);
    /* Also `false` is sent, so that a node which would not check the region rejects the request. */
    const long code = gs_cli_send(&client, "POST", &body, "/peers/%s/retire?stopped=%s", request->region,
                                  request->is_stopped ? "true" : "false");
    /* An earlier attempt may have succeeded in some shards. */
    if (code == 404 && gs_shards_are_several(shards) && is_retired(request, shards)) {
        gs_print(request->json ? "{\"shard\":%u,\"region\":\"%s\",\"alreadyRetired\":true}\n"
                               : "shard %u: %s is already retired\n",
                 shard.index, request->region);
    } else if (code != 200) {
        status = gs_cli_check(&client);
    } else if (request->json) {
        print_json(&client.answer, shard);
    } else {
        gs_shard_print_label(shard);
        gs_print("%s is retired; %s receives its bounded-counter rights\n", request->region,
                 request->rights_to != NULL ? request->rights_to : "the region at --url");
    }
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    return status;
}

int gs_cli_retire(int argc, char **argv) {
    static const char synopsis[] =
        "REGION [--stopped] [--url URL] [--rights-to REGION] [--reason TEXT] [--token-file FILE] [--shard I] [--json]";
    struct request request = {0};
    const char *region = NULL;
    struct gs_shards shards = {.command = "retire"};
    struct gs_option options[] = {
        {"stopped", "state that the region is stopped; its unreplicated writes are discarded",
         .flag = &request.is_stopped},
        gs_option_url(&shards, "node of a remaining region" GS_URL_HELP_DEFAULT),
        {"rights-to", "region that receives the bounded-counter rights (default: the region at --url)",
         .value = &request.rights_to},
        {"reason", "reason for the retirement, recorded in the event history", .value = &request.reason},
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        gs_option_json(&request.json),
        gs_option_shard(&shards, GS_SHARD_HELP_ALL),
        {0},
    };
    const uint32_t words = gs_options_parse("retire", synopsis, argc, argv, options, &region, 1);
    if (words != 1) {
        return gs_cli_usage("retire", "specify the one region to retire permanently");
    }
    if (!gs_region_name_valid(region, strlen(region))) {
        return gs_cli_usage("retire", "\"%s\" is not a region name (1 to %d characters from A-Z a-z 0-9 _ . -)", region,
                            GS_REGION_NAME_MAX);
    }
    request.region = region;
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    int status = gs_shards_select_all(&shards);
    while (status == 0 && gs_shards_next(&shards)) {
        gs_shards_record(&shards, retire(&request, &shards));
    }
    return status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
}
