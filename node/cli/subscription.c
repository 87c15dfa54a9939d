/* `globalstate subscription resume NAME` lets a subscription continue after a gap. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"

#include "gossip/batch.h"

#include <stdio.h>
#include <string.h>

static void print(struct gs_slice json, struct gs_shard shard) {
    (void)json;
    gs_shard_print_label(shard);
    gs_print("the subscription delivers events\n");
}

int gs_cli_subscription(int argc, char **argv) {
    static const char synopsis[] = "resume NAME [--accept-gap] [--url URL] [--token-file FILE] [--shard I]";
    struct gs_shards shards = {.command = "subscription"};
    const char *words[2] = {0};
    bool accepts_gap = false;
    struct gs_option options[] = {
        {"accept-gap", "skip the missing events, instead of continuing where another region has processed them",
         .flag = &accepts_gap},
        gs_option_url(&shards, "URL of the region whose /health reports subscription_gap" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&shards, GS_TOKEN_HELP "; requires scope events:consume"),
        gs_option_shard(&shards, GS_SHARD_HELP_ALL),
        {0},
    };
    if (gs_options_parse(shards.command, synopsis, argc, argv, options, words, 2) != 2 ||
        strcmp(words[0], "resume") != 0 || !gs_id_valid(gs_slice_make(words[1], strlen(words[1])))) {
        return gs_cli_usage(shards.command, "specify resume and the name of a subscription");
    }
    int status = gs_connection_read_token(&shards) ? gs_shards_select_all(&shards) : 1;
    char path[GS_ID_BYTES_MAX + sizeof "/subscriptions//resume"];
    (void)snprintf(path, sizeof path, "/subscriptions/%s/resume", words[1]);
    struct gs_buffer body = {0};
    gs_buffer_printf(&body, "{\"acceptGap\":%s}", accepts_gap ? "true" : "false");
    status = status != 0 ? status : gs_cli_request_all(&shards, "POST", &body, path, print, GS_SHARDS_REPEAT);
    gs_buffer_close(&body);
    return status;
}
