/* `globalstate suspend REGION` lets the other regions use a failed region's homes and rights until it returns.
 * `globalstate unfence` lets a region that has lost all its peers continue. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/sync_show.h"

#include "gossip/identity.h"

#include <stdio.h>
#include <string.h>

static void print_suspended(struct gs_slice suspension) {
    const struct gs_slice region = gs_map_text(suspension, "region");
    const struct gs_slice heir = gs_map_text(suspension, "heir");
    gs_print("%.*s is suspended until it returns: %.*s takes over its homes and rights\n", (int)region.length,
             (const char *)region.bytes, (int)heir.length, (const char *)heir.bytes);
}

static void print_unfenced(struct gs_slice response) {
    gs_print("%s\n", gs_show_flag(response, "wasFenced")
                         ? "the fence is lifted until a peer is reachable again or the node restarts"
                         : "the region is not fenced");
}

static int post_to_all(struct gs_shards *shards, const char *token_file, const char *path,
                       void (*print)(struct gs_slice response)) {
    struct gs_buffer token = {0};
    if (gs_region_token(shards->command, token_file, &token) != 0) {
        return 1;
    }
    shards->token = (const char *)token.bytes;
    int status = gs_shards_select_all(shards);
    while (status == 0 && gs_shards_next(shards)) {
        struct gs_buffer value = {0};
        const int failed = gs_shards_call(shards, "POST", path, "", &value);
        if (failed == 0) {
            gs_shard_print_label(shards->current);
            print(gs_slice_make(value.bytes, value.length));
        }
        gs_shards_record(shards, failed);
        gs_buffer_close(&value);
    }
    status = status != 0 ? status : gs_shards_finish(shards, GS_SHARDS_REPEAT);
    gs_buffer_close(&token);
    return status;
}

int gs_cli_suspend(int argc, char **argv) {
    struct gs_shards shards = {.command = "suspend", .url = "http://127.0.0.1:8087"};
    const char *token_file = NULL;
    const char *region = NULL;
    struct gs_option options[] = {
        {"url", &shards.url, 1, 0, "node of the region that takes over (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT with scope admin"},
        {"shard", &shards.option, 1, 0, GS_SHARD_HELP_ALL},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse(shards.command, "REGION [--url URL] [--token-file FILE] [--shard I]", argc, argv,
                                  options, &region, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (words != 1 || !gs_region_name_valid(region, strlen(region))) {
        return gs_cli_usage(shards.command, "name the failed region, as in: globalstate suspend eu-west");
    }
    char path[GS_REGION_NAME_MAX + sizeof "/peers//suspend"];
    (void)snprintf(path, sizeof path, "/peers/%s/suspend", region);
    return post_to_all(&shards, token_file, path, print_suspended);
}

int gs_cli_unfence(int argc, char **argv) {
    struct gs_shards shards = {.command = "unfence", .url = "http://127.0.0.1:8087"};
    const char *token_file = NULL;
    struct gs_option options[] = {
        {"url", &shards.url, 1, 0, "node of the fenced region (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT with scope admin"},
        {"shard", &shards.option, 1, 0, GS_SHARD_HELP_ALL},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse(shards.command, "[--url URL] [--token-file FILE] [--shard I]", argc, argv, options,
                                  NULL, 0, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    return post_to_all(&shards, token_file, "/cluster/unfence", print_unfenced);
}
