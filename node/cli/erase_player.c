#include "node/cli/erase_player.h"

#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/erase_subject.h"
#include "node/cli/request.h"
#include "node/cli/show.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

enum { EXIT_RETAINED = 3 };

static bool has_status(struct gs_slice report, const char *status) {
    return gs_slice_is(gs_map_text(report, "status"), status);
}

static void print_name(const char *label, struct gs_slice aggregate, const char *after) {
    gs_print("  %s ", label);
    gs_show_print_text(aggregate, "aggregateType", "/");
    gs_show_print_text(aggregate, "aggregateId", after);
}

static void print_report(struct gs_slice report, struct gs_shard shard) {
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
    if (has_status(report, "running")) {
        gs_print("The removal from disk continues; --dry-run reports its progress.\n");
    }
}

/* After a split, every shard's log has the values of the player's aggregates. */
static int erase_in_successors(struct gs_shards shards, struct gs_slice report, const struct gs_buffer *body) {
    struct gs_cli_client client = {.shards = &shards, .reports_body = true};
    struct gs_buffer path = {};
    int status = 0;
    shards.visited = 0;
    for (struct gs_items each = gs_show_items(report, "own"); gs_items_next(&each);) {
        const struct gs_slice type = gs_map_text(each.value, "aggregateType");
        const struct gs_slice id = gs_map_text(each.value, "aggregateId");
        path.length = 0;
        gs_buffer_printf(&path, "/state/%.*s/%.*s/erase", (int)type.length, (const char *)type.bytes, (int)id.length,
                         (const char *)id.bytes);
        gs_buffer_byte(&path, '\0');
        while (gs_show_flag(each.value, "needsAllShards") && gs_shards_next(&shards)) {
            status |= gs_cli_erase_post(&client, (const char *)path.bytes, body);
        }
    }
    gs_buffer_close(&path);
    gs_cli_client_close(&client);
    return status;
}

int gs_cli_erase_player(struct gs_shards *shards, const char *player, const char *reason, bool json) {
    if (!gs_connection_read_token(shards) || gs_shards_select_all(shards) != 0) {
        return 1;
    }
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    struct gs_buffer path = {};
    struct gs_buffer body = {};
    bool is_retained = false;
    gs_buffer_text(&path, "/players/");
    gs_percent_encode(player, &path);
    gs_buffer_append(&path, "/erase", sizeof "/erase");
    gs_json_object(&body, nullptr);
    gs_json_text(&body, "reason", reason);
    gs_json_end_object(&body);
    while (gs_shards_next(shards)) {
        int status = reason != nullptr ? gs_cli_erase_post(&client, (const char *)path.bytes, &body)
                                       : gs_cli_request(&client, "GET", nullptr, "%s", path.bytes);
        status = status != 0 || reason == nullptr ? status : erase_in_successors(*shards, client.json, &body);
        if (status == 0 && json) {
            gs_show_print_value(client.json, "\n");
        } else if (status == 0) {
            print_report(client.json, shards->current);
        }
        if (status == 0 && reason != nullptr && has_status(client.json, "present")) {
            status = gs_cli_fail("erase", "the player has written again; end the player's sessions, and erase again");
        }
        is_retained = is_retained || (reason != nullptr && gs_show_number(client.json, "unsealedEvents") > 0);
        gs_shards_record(shards, status);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    const int status = gs_shards_finish(shards, GS_SHARDS_REPEAT);
    return status == 0 && is_retained ? EXIT_RETAINED : status;
}
