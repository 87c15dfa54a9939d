/* `globalstate home TYPE/ID` shows an aggregate's home. With --move, it transfers the ownership. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"

#include "gossip/identity.h"
#include "node/base/items.h"
#include "node/cli/connection.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/core/state/cells.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

struct request {
    const char *aggregate, *move;
    bool json;
};

static void show_missing(struct gs_slice missing) {
    gs_print("Homes are not active for this type yet. Its writes fail until these regions confirm the schema:");
    for (struct gs_items each = gs_items_of(missing); gs_items_next(&each);) {
        const struct gs_slice name = gs_item_text(each.value);
        gs_print(" %.*s", (int)name.length, (const char *)name.bytes);
    }
    gs_print("\n");
}

static void show(const struct request *request, struct gs_slice answer) {
    struct gs_slice region = gs_map_text(answer, "region");
    struct gs_slice since = gs_map_text(answer, "since");
    if (!gs_show_flag(answer, "agreed")) {
        show_missing(gs_map_get(answer, "missing"));
    } else if (region.length == 0) {
        gs_print("%s has no home yet: the regions are still agreeing on the cluster membership\n", request->aggregate);
    } else if (since.length == 0) {
        gs_print("%.*s becomes the home of %s at the first write\n", (int)region.length, (const char *)region.bytes,
                 request->aggregate);
    } else {
        gs_print("%.*s is the home of %s since %.*s\n", (int)region.length, (const char *)region.bytes,
                 request->aggregate, (int)since.length, (const char *)since.bytes);
    }
}

static int call(const struct request *request, const struct gs_shards *shards) {
    struct gs_cli_client client = {.shards = shards, .accepts_text = request->json};
    struct gs_buffer body = {0};
    if (request->move != NULL) {
        gs_json_object(&body, NULL);
        gs_json_text(&body, "region", request->move);
        gs_json_end_object(&body);
    }
    const int status = gs_cli_request(&client, request->move != NULL ? "POST" : "GET",
                                      request->move != NULL ? &body : NULL, "/state/%s/home", request->aggregate);
    if (status == 0 && request->json) {
        gs_print("%.*s\n", (int)client.answer.body.length, (const char *)client.answer.body.bytes);
    } else if (status == 0) {
        show(request, client.json);
    }
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    return status;
}

int gs_cli_home(int argc, char **argv) {
    static const char synopsis[] = "TYPE/ID [--move REGION] [--url URL] [--token-file FILE] [--json]";
    struct request request = {0};
    struct gs_shards shards = {.command = "home"};
    struct gs_option options[] = {
        {"move", "transfer ownership to this region", .value = &request.move},
        gs_option_url(&shards, GS_URL_HELP),
        gs_option_token_file(&shards, GS_TOKEN_HELP "; --move requires scope admin"),
        gs_option_json(&request.json),
        {0},
    };
    const uint32_t words = gs_options_parse("home", synopsis, argc, argv, options, &request.aggregate, 1);
    struct gs_slice type, id;
    if (words != 1 || !gs_name_split(gs_characters_of(request.aggregate), &type, &id)) {
        return gs_cli_usage("home", "specify one aggregate, such as sword/excalibur");
    }
    if (request.move != NULL && !gs_region_name_valid(request.move, strlen(request.move))) {
        return gs_cli_usage("home", "\"%s\" is not a region name (1 to %d characters from A-Z a-z 0-9 _ . -)",
                            request.move, GS_REGION_NAME_MAX);
    }
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    return call(&request, &shards);
}
