/* `globalstate drain`: prepares a running region for a planned stop, or ends drains. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"

#include "gossip/trust.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 512 };

static const char command[] = "drain";

static struct gs_slice text_of(struct gs_slice object, const char *name) {
    const struct gs_slice member = gs_map_get(object, name);
    struct gs_reader reader;
    gs_reader_init(&reader, member.bytes, member.length);
    const struct gs_slice text = gs_read_str(&reader, GS_REGION_NAME_MAX);
    return reader.error == 0 ? text : gs_slice_make("?", 1);
}

static void print_drained(struct gs_slice drain, struct gs_shard shard) {
    const struct gs_slice region = text_of(drain, "region");
    const struct gs_slice to = text_of(drain, "to");
    gs_shard_print_label(shard);
    gs_print("%.*s is drained and may be stopped: %.*s takes over its homes and rights\n", (int)region.length,
             (const char *)region.bytes, (int)to.length, (const char *)to.bytes);
}

static void print_left(struct gs_slice answer, struct gs_shard shard) {
    const struct gs_slice drains = gs_map_get(answer, "drains");
    struct gs_reader reader;
    gs_reader_init(&reader, drains.bytes, drains.length);
    const uint32_t count = gs_read_array(&reader, UINT32_MAX);
    if (count == 0) {
        gs_shard_print_label(shard);
        gs_print("no region is drained\n");
    }
    for (uint32_t i = 0; i < count && reader.error == 0; i++) {
        const struct gs_slice drain = gs_read_value(&reader);
        const struct gs_slice region = text_of(drain, "region");
        const struct gs_slice returning = gs_map_get(drain, "returning");
        struct gs_reader flag;
        gs_reader_init(&flag, returning.bytes, returning.length);
        gs_shard_print_label(shard);
        gs_print("%.*s %s\n", (int)region.length, (const char *)region.bytes,
                 gs_read_bool(&flag) ? "returns when all members are linked and it has caught up" : "remains drained");
    }
}

/* `region` is a valid name, or NULL. */
static int ask(const struct gs_shards *shards, const char *region, bool ends) {
    struct gs_buffer value = {0};
    char path[TEXT_MAX] = "/cluster/drain";
    char body[TEXT_MAX] = "";
    if (region != NULL && ends) {
        (void)snprintf(path, sizeof path, "/cluster/drain?region=%s", region);
    } else if (region != NULL) {
        (void)snprintf(body, sizeof body, "{\"to\":\"%s\"}", region);
    }
    const int status = gs_shards_call(shards, ends ? "DELETE" : "POST", path, body, &value);
    if (status == 0) {
        (ends ? print_left : print_drained)(gs_slice_make(value.bytes, value.length), shards->current);
    }
    gs_buffer_close(&value);
    return status;
}

int gs_cli_drain(int argc, char **argv) {
    const char *url = "http://127.0.0.1:8087";
    const char *token_file = NULL;
    const char *to = NULL;
    const char *region = NULL;
    struct gs_shards shards = {.command = command};
    struct gs_option options[] = {
        {"end", NULL, 1, 0, "bring drained regions back instead; --url may name any region"},
        {"to", &to, 1, 0, "region that takes over the homes and rights (default: the nearest one)"},
        {"region", &region, 1, 0, "with --end: the region to bring back (default: all)"},
        {"url", &url, 1, 0, "URL of the node to drain (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT with scope admin"},
        {"shard", &shards.option, 1, 0, GS_SHARD_HELP_ALL},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed =
        gs_options_parse(command, "[--to REGION | --end [--region REGION]] [--url URL] [--token-file FILE] [--shard I]",
                         argc, argv, options, NULL, 0, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    const bool ends = options[0].count > 0;
    const char *name = ends ? region : to;
    if ((ends ? to : region) != NULL) {
        gs_cli_usage(command, "use --to without --end, as in: globalstate drain --to us-east; and --region only "
                              "with --end");
        return 2;
    }
    if (name != NULL && !gs_region_name_valid(name, strlen(name))) {
        gs_cli_usage(command, "--%s must be the name of a region, such as us-east", ends ? "region" : "to");
        return 2;
    }
    struct gs_buffer token = {0};
    if (gs_region_token(command, token_file, &token) != 0) {
        return 1;
    }
    shards.url = url;
    shards.token = (const char *)token.bytes;
    int status = gs_shards_select_all(&shards);
    while (status == 0 && gs_shards_next(&shards)) {
        gs_shards_record(&shards, ask(&shards, name, ends));
    }
    const char *advice = ends ? GS_SHARDS_REPEAT : "do not stop the region yet; " GS_SHARDS_REPEAT;
    status = status != 0 ? status : gs_shards_finish(&shards, advice);
    gs_buffer_close(&token);
    return status;
}
