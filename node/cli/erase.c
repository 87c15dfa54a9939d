/* `globalstate erase`: erases one aggregate or a player in all regions, or with --actor a subject (erase_subject.h). */
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/aggregate_path.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/erase_subject.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { EXIT_RETAINED = 3 };

static void print_wait(struct gs_slice progress) {
    const struct gs_slice cause = gs_map_text(progress, "waitsFor");
    if (cause.length > 0) {
        gs_print("The removal from disk waits until one of these regions has %s: ",
                 gs_slice_is(cause, "snapshot") ? "loaded its snapshot" : "received the erasure");
        gs_show_print_json(progress, "awaitedRegions", "\n");
    }
}

/* Reads the progress of the current shard, and adds its unsealed events to `*unsealed`. */
static int read_progress(struct gs_cli_client *client, const char *path, uint64_t *unsealed) {
    if (gs_cli_request(client, "GET", NULL, "%s", path) != 0) {
        return gs_cli_fail("erase", "the aggregate is erased, but its progress is unknown; repeat the command");
    }
    *unsealed += gs_show_number(client->json, "unsealedEvents");
    return 0;
}

/* After a split, every shard's log has the aggregate's values. The shard that has already recorded the erasure does not
 * record it again. */
static int send_to_all(struct gs_shards *shards, const char *path, const struct gs_buffer *body, uint64_t *unsealed) {
    if (gs_shards_select_all(shards) != 0) {
        return gs_cli_fail("erase", "only one shard has received the erasure, but after a split every shard needs it");
    }
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    while (gs_shards_next(shards)) {
        const int status = gs_cli_erase_post(&client, path, body);
        gs_shards_record(shards, status != 0 ? status : read_progress(&client, path, unsealed));
    }
    gs_cli_client_close(&client);
    return gs_shards_finish(shards, GS_SHARDS_REPEAT);
}

static int erase_aggregate(const char *name, const char *reason, struct gs_shards *shards, bool json) {
    char path[GS_AGGREGATE_PATH_SIZE];
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    struct gs_cli_client progress = {.shards = shards};
    struct gs_buffer body = {0};
    if (!gs_aggregate_path(name, "erase", path)) {
        return 2;
    }
    gs_json_object(&body, NULL);
    gs_json_text(&body, "reason", reason);
    gs_json_end_object(&body);
    int status = gs_connection_read_token(shards) ? 0 : 1;
    if (status == 0 && shards->option != NULL) {
        status = gs_shards_select_one(shards);
    }
    status = status != 0 ? status : gs_cli_erase_post(&client, path, &body);
    uint64_t unsealed = 0;
    const int unknown = status == 0 ? read_progress(&progress, path, &unsealed) : 0;
    if (status == 0 && shards->option == NULL && gs_show_flag(client.json, "needsAllShards")) {
        unsealed = 0;
        status = send_to_all(shards, path, &body, &unsealed);
    }
    if (status == 0 && json) {
        struct gs_buffer line = {0};
        gs_json_value(&line, NULL, client.json);
        gs_cli_print_line(stdout, &line);
    } else if (status == 0) {
        if (shards->option != NULL) {
            gs_shard_print_label(shards->current);
        }
        gs_print("%s is erased; GET %s reports each region's progress on disk\n", name, path);
        print_wait(progress.json);
    }
    if (status == 0 && unsealed > 0) {
        (void)fflush(stdout);
        (void)gs_cli_fail(
            "erase",
            "the log keeps the values of %" PRIu64
            " unsealed event%s, which only retention (GS_RETENTION) removes; the erasure ends as \"retained\"",
            unsealed, unsealed == 1 ? "" : "s");
    }
    gs_buffer_close(&body);
    gs_cli_client_close(&progress);
    gs_cli_client_close(&client);
    return status != 0 ? status : unsealed > 0 ? EXIT_RETAINED : unknown;
}

static void print_name(const char *label, struct gs_slice aggregate, const char *after) {
    gs_print("  %s ", label);
    gs_show_print_text(aggregate, "aggregateType", "/");
    gs_show_print_text(aggregate, "aggregateId", after);
}

static void print_player(struct gs_slice report, struct gs_shard shard) {
    gs_shard_print_label(shard);
    gs_show_print_text(report, "player", " in ");
    gs_show_print_text(report, "region", ": ");
    gs_show_print_text(report, "status", "\n");
    for (struct gs_items each = gs_show_items(report, "erasures"); gs_items_next(&each);) {
        gs_print("  erased at ");
        gs_show_print_text(each.value, "erasedAt", ": ");
        gs_show_print_text(each.value, "reason", "\n");
    }
    for (struct gs_items each = gs_show_items(report, "own"); gs_items_next(&each);) {
        print_name("own", each.value, " (");
        gs_show_print_text(each.value, "removal", "): ");
        gs_show_print_text(
            each.value, "status",
            gs_show_flag(each.value, "blocksSignUp") ? "; an erased id cannot be used for a new sign-up\n" : "\n");
    }
    for (struct gs_items each = gs_show_items(report, "shared"); gs_items_next(&each);) {
        print_name("shared", each.value, ": an erasure does not change it\n");
    }
    for (struct gs_items each = gs_show_items(report, "gaps"); gs_items_next(&each);) {
        gs_print("%.*s\n", (int)gs_item_text(each.value).length, (const char *)gs_item_text(each.value).bytes);
    }
    if (gs_show_number(report, "unsealedEvents") > 0) {
        gs_show_print_json(report, "unsealedEvents",
                           " signed events still hold values, which only retention removes.\n");
    }
    if (gs_slice_is(gs_map_text(report, "status"), "running")) {
        gs_print("The removal from disk continues; --dry-run reports its progress.\n");
    }
}

/* Completes the erasure that one shard has reported, and adds its unsealed events to `*unsealed`. */
static int finish_player(struct gs_shards all, struct gs_slice report, const struct gs_buffer *body,
                         uint64_t *unsealed) {
    int status = 0;
    all.visited = 0;
    all.failed = 0;
    *unsealed += gs_show_number(report, "unsealedEvents");
    for (struct gs_items each = gs_show_items(report, "own"); status == 0 && gs_items_next(&each);) {
        const struct gs_slice type = gs_map_text(each.value, "aggregateType");
        const struct gs_slice id = gs_map_text(each.value, "aggregateId");
        char path[GS_AGGREGATE_PATH_SIZE];
        (void)snprintf(path, sizeof path, "/state/%.*s/%.*s/erase", (int)type.length, (const char *)type.bytes,
                       (int)id.length, (const char *)id.bytes);
        if (gs_show_flag(report, "wasSplit") && gs_slice_is(gs_map_text(each.value, "removal"), "erase")) {
            status = send_to_all(&all, path, body, unsealed);
        }
    }
    return status == 0 && gs_slice_is(gs_map_text(report, "status"), "present")
               ? gs_cli_fail("erase", "the player has written again; end the player's sessions, and erase again")
               : status;
}

/* Erases the player in all shards, or only prints the lists if `reason` is NULL. */
static int erase_player(struct gs_shards *shards, const char *player, const char *reason, bool json) {
    if (!gs_connection_read_token(shards) || gs_shards_select_all(shards) != 0) {
        return 1;
    }
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    struct gs_buffer path = {};
    struct gs_buffer body = {};
    uint64_t unsealed = 0;
    gs_buffer_text(&path, "/players/");
    gs_percent_encode(player, &path);
    gs_buffer_append(&path, "/erase", sizeof "/erase");
    gs_json_object(&body, nullptr);
    gs_json_text(&body, "reason", reason);
    gs_json_end_object(&body);
    while (gs_shards_next(shards)) {
        int status = reason != nullptr ? gs_cli_erase_post(&client, (const char *)path.bytes, &body)
                                       : gs_cli_request(&client, "GET", nullptr, "%s", path.bytes);
        if (status == 0 && json) {
            gs_show_print_value(client.json, "\n");
        } else if (status == 0) {
            print_player(client.json, shards->current);
        }
        status = status != 0 || reason == nullptr ? status : finish_player(*shards, client.json, &body, &unsealed);
        gs_shards_record(shards, status);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    const int status = gs_shards_finish(shards, GS_SHARDS_REPEAT);
    return status == 0 && unsealed > 0 ? EXIT_RETAINED : status;
}

int gs_cli_erase(int argc, char **argv) {
    const char *urls[GS_REGIONS_MAX];
    const char *actor = NULL;
    const char *player = NULL;
    bool is_preview = false;
    const char *reason = NULL;
    const char *name = NULL;
    struct gs_shards shards = {.command = "erase"};
    bool hides_actor = false;
    uint32_t url_count = 0;
    bool json = false;
    struct gs_option options[] = {
        {"player", "erase the aggregates and the subject of the player with this sub or player id", .value = &player},
        {"dry-run", "with --player: only list the player's aggregates and erasures", .flag = &is_preview},
        {"actor", "erase this subject's name and address, and the data of its events, in all regions", .value = &actor},
        gs_option_urls(urls, GS_REGIONS_MAX, &url_count,
                       "URL of a running node (default for TYPE/ID: " GS_DEFAULT_URL
                       "); with --actor, repeat it to wait for several regions"),
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        gs_option_json(&json),
        {"reason", "with TYPE/ID or --player: the reason, which is retained permanently", .value = &reason},
        gs_option_shard(&shards, "with --url: cover only this shard (default: all shards, through the router)"),
        {"hide-actor", "with --actor: hide the actor, which an erasure always does", .flag = &hides_actor},
        {0},
    };
    gs_options_parse(
        "erase",
        "TYPE/ID [--reason TEXT] [--url URL] [--token-file FILE] [--shard I] [--json]\n"
        "   or: globalstate erase --player PLAYER (--reason TEXT | --dry-run) [--url URL] [--token-file FILE] "
        "[--json]\n"
        "   or: globalstate erase --actor SUBJECT --url URL… [--token-file FILE] [--shard I] [--json]",
        argc, argv, options, &name, 1);
    if (player != NULL || is_preview) {
        shards.url = urls[0];
        return player == NULL || name != NULL || actor != NULL || hides_actor || url_count > 1 ||
                       shards.option != NULL || (reason == NULL && !is_preview)
                   ? gs_cli_usage("erase", "--player takes --reason or --dry-run, one --url, and no other target")
                   : erase_player(&shards, player, is_preview ? NULL : reason, json);
    }
    if (name != NULL && (actor != NULL || hides_actor || url_count > 1)) {
        return gs_cli_usage("erase",
                            "TYPE/ID takes one --url, and neither --actor nor --hide-actor: the erasure replicates");
    }
    shards.url = urls[0];
    if (name != NULL) {
        return erase_aggregate(name, reason != NULL ? reason : "erased from the command line", &shards, json);
    }
    if (actor == NULL || reason != NULL || url_count == 0) {
        return gs_cli_usage("erase", "give TYPE/ID, or --actor and --url");
    }
    return gs_cli_erase_subject(actor, &shards, urls, url_count, json);
}
