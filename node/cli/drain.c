/* `globalstate drain`: prepares a running region for a planned stop, or ends drains. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/shards.h"

#include "gossip/trust.h"
#include "node/base/items.h"
#include "node/cli/connection.h"
#include "node/cli/request.h"
#include "node/cli/show.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 512 };

static const char command[] = "drain";

static struct gs_slice text_of(struct gs_slice object, const char *name) {
    const struct gs_slice text = gs_map_text(object, name);
    return text.length > 0 ? text : gs_characters_of("?");
}

static void print_drained(struct gs_slice drain, struct gs_shard shard) {
    const struct gs_slice region = text_of(drain, "region");
    const struct gs_slice to = text_of(drain, "to");
    gs_shard_print_label(shard);
    gs_print("%.*s is drained and may be stopped: %.*s takes over its homes and rights\n", (int)region.length,
             (const char *)region.bytes, (int)to.length, (const char *)to.bytes);
}

static void print_left(struct gs_slice answer, struct gs_shard shard) {
    struct gs_items drains = gs_show_items(answer, "drains");
    if (drains.left == 0) {
        gs_shard_print_label(shard);
        gs_print("no region is drained\n");
    }
    while (gs_items_next(&drains)) {
        const struct gs_slice region = text_of(drains.value, "region");
        gs_shard_print_label(shard);
        gs_print("%.*s %s\n", (int)region.length, (const char *)region.bytes,
                 gs_show_flag(drains.value, "returning") ? "returns when all members are linked and it has caught up"
                                                         : "remains drained");
    }
}

/* `region` is a valid name, or NULL. */
static int ask(struct gs_shards *shards, const char *region, bool ends) {
    struct gs_buffer body = {0};
    char path[TEXT_MAX] = "/cluster/drain";
    if (region != NULL && ends) {
        (void)snprintf(path, sizeof path, "/cluster/drain?region=%s", region);
    } else if (region != NULL) {
        gs_buffer_printf(&body, "{\"to\":\"%s\"}", region);
    }
    const int status = ends ? gs_cli_request_all(shards, "DELETE", &body, path, print_left, GS_SHARDS_REPEAT)
                            : gs_cli_request_all(shards, "POST", &body, path, print_drained,
                                                 "do not stop the region yet; " GS_SHARDS_REPEAT);
    gs_buffer_close(&body);
    return status;
}

int gs_cli_drain(int argc, char **argv) {
    const char *to = NULL;
    const char *region = NULL;
    struct gs_shards shards = {.command = command};
    bool ends = false;
    struct gs_option options[] = {
        {"end", "bring drained regions back instead; --url may name any region", .flag = &ends},
        {"to", "region that takes over the homes and rights (default: the nearest one)", .value = &to},
        {"region", "with --end: the region to bring back (default: all)", .value = &region},
        gs_option_url(&shards, "URL of the node to drain" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        gs_option_shard(&shards, GS_SHARD_HELP_ALL),
        {0},
    };
    gs_options_parse(command, "[--to REGION | --end [--region REGION]] [--url URL] [--token-file FILE] [--shard I]",
                     argc, argv, options, NULL, 0);
    const char *name = ends ? region : to;
    if ((ends ? to : region) != NULL) {
        return gs_cli_usage(command, "use --to without --end, as in: globalstate drain --to us-east; and --region only "
                                     "with --end");
    }
    if (name != NULL && !gs_region_name_valid(name, strlen(name))) {
        return gs_cli_usage(command, "--%s must be the name of a region, such as us-east", ends ? "region" : "to");
    }
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    int status = gs_shards_select_all(&shards);
    return status != 0 ? status : ask(&shards, name, ends);
}
