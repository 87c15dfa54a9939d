/* `globalstate suspend REGION` lets the other regions use a failed region's homes and rights until it returns.
 * `globalstate unfence` lets a region that has lost all its peers continue. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/shards.h"

#include "gossip/identity.h"
#include "node/cli/connection.h"
#include "node/cli/request.h"
#include "node/cli/show.h"

#include <stdio.h>
#include <string.h>

static void print_suspended(struct gs_slice suspension, struct gs_shard shard) {
    gs_shard_print_label(shard);
    gs_show_print_text(suspension, "region", " is suspended until it returns: ");
    gs_show_print_text(suspension, "heir", " takes over its homes and rights\n");
}

static void print_unfenced(struct gs_slice response, struct gs_shard shard) {
    gs_shard_print_label(shard);
    gs_print("%s\n", gs_show_flag(response, "wasFenced")
                         ? "the fence is lifted until a peer is reachable again or the node restarts"
                         : "the region is not fenced");
}

static int post_to_all(struct gs_shards *shards, const char *path,
                       void (*print)(struct gs_slice response, struct gs_shard shard)) {
    const int status = gs_connection_read_token(shards) ? gs_shards_select_all(shards) : 1;
    return status != 0 ? status
                       : gs_cli_request_all(shards, "POST", &(struct gs_buffer){0}, path, print, GS_SHARDS_REPEAT);
}

int gs_cli_suspend(int argc, char **argv) {
    struct gs_shards shards = {.command = "suspend"};
    const char *region = NULL;
    bool is_stopped = false;
    bool is_forced = false;
    struct gs_option options[] = {
        {"stopped", "state that the region is stopped; its unreplicated writes can be lost", .flag = &is_stopped},
        {"force", "vote although this region's earlier incarnation may have voted against another", .flag = &is_forced},
        gs_option_url(&shards, "node of the region that takes over" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        gs_option_shard(&shards, GS_SHARD_HELP_ALL),
        {0},
    };
    const uint32_t words =
        gs_options_parse(shards.command, "REGION [--stopped] [--force] [--url URL] [--token-file FILE] [--shard I]",
                         argc, argv, options, &region, 1);
    if (words != 1 || !gs_region_name_valid(region, strlen(region))) {
        return gs_cli_usage(shards.command, "name the failed region, as in: globalstate suspend eu-west");
    }
    /* Also `false` is sent, so that a node which would not check the region rejects the request. */
    char path[GS_REGION_NAME_MAX + sizeof "/peers//suspend?stopped=false&force=true"];
    (void)snprintf(path, sizeof path, "/peers/%s/suspend?stopped=%s%s", region, is_stopped ? "true" : "false",
                   is_forced ? "&force=true" : "");
    return post_to_all(&shards, path, print_suspended);
}

int gs_cli_unfence(int argc, char **argv) {
    struct gs_shards shards = {.command = "unfence"};
    struct gs_option options[] = {
        gs_option_url(&shards, "node of the fenced region" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        gs_option_shard(&shards, GS_SHARD_HELP_ALL),
        {0},
    };
    gs_options_parse(shards.command, "[--url URL] [--token-file FILE] [--shard I]", argc, argv, options, NULL, 0);
    return post_to_all(&shards, "/cluster/unfence", print_unfenced);
}
