/* `globalstate export`: everything that a region has written down about one aggregate, player or subject, one JSON
 * document a line. */
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/aggregate_path.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void print_item(const char *kind, struct gs_slice item) {
    struct gs_buffer line = {0};
    gs_json_object(&line, NULL);
    gs_json_value(&line, kind, item);
    gs_json_end_object(&line);
    gs_cli_print_line(stdout, &line);
}

static void print_all(struct gs_slice answer, const char *list, const char *kind) {
    for (struct gs_items each = gs_show_items(answer, list); gs_items_next(&each);) {
        print_item(kind, each.value);
    }
    fflush(stdout);
}

/* A player's export has the pages of other exports as its parts, and repeats its lists on every page. */
static void print_page(struct gs_slice page) {
    for (struct gs_items part = gs_show_items(page, "parts"); gs_items_next(&part);) {
        if (gs_map_get(part.value, "state").length > 0) {
            struct gs_buffer name = {0};
            gs_items_set(&name, gs_characters_of("aggregateType"), gs_map_get(part.value, "aggregateType"));
            gs_items_set(&name, gs_characters_of("aggregateId"), gs_map_get(part.value, "aggregateId"));
            print_item("aggregate", gs_contents_of(&name));
            gs_buffer_close(&name);
        }
        print_page(part.value);
    }
    if (gs_map_text(page, "next").bytes == NULL) {
        print_all(page, "shared", "shared");
        print_all(page, "gaps", "gap");
    }
    struct gs_slice state = gs_map_get(page, "state");
    if (state.length > 0) {
        print_item("state", state);
    }
    print_all(page, "timers", "timer");
    print_all(page, "events", "event");
    print_all(page, "conflicts", "conflict");
    print_all(page, "violations", "violation");
    print_all(page, "audit", "audit");
}

/* One page: the exit status; `ret_next` (owned by the caller) is NULL at the end. */
static int show_page(struct gs_cli_client *client, const struct gs_buffer *route, const char *cursor, char **ret_next) {
    if (gs_cli_request(client, "GET", NULL, "%s%s%s", (const char *)route->bytes,
                       cursor == NULL                                    ? ""
                       : strchr((const char *)route->bytes, '?') != NULL ? "&cursor="
                                                                         : "?cursor=",
                       cursor != NULL ? cursor : "") != 0) {
        return 1;
    }
    print_page(client->json);
    const struct gs_slice next = gs_map_text(client->json, "next");
    if (next.bytes == NULL) {
        return 0;
    }
    *ret_next = calloc(1, next.length + 1); /* no strndup: the text has no end of its own */
    memcpy(*ret_next, next.bytes, next.length);
    return 0;
}

static int show(const struct gs_shards *shards, const struct gs_buffer *route, const char *from) {
    char *cursor = from != NULL ? strdup(from) : NULL;
    int status = 0;
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    do {
        char *next = NULL;
        status = show_page(&client, route, cursor, &next);
        if (status != 0 && cursor != NULL && shards->count > 0) {
            gs_print_to(stderr, "to resume the export, add: --shard %u --cursor %s\n", shards->current.index, cursor);
        } else if (status != 0 && cursor != NULL) {
            gs_print_to(stderr, "to resume the export, add: --cursor %s\n", cursor);
        }
        free(cursor);
        cursor = next;
    } while (status == 0 && cursor != NULL);
    free(cursor);
    gs_cli_client_close(&client);
    return status;
}

/* A subject's events can be in any shard, but a cursor belongs to one. */
static int show_shards(struct gs_shards *shards, const struct gs_buffer *route, const char *cursor) {
    int status = cursor != NULL ? gs_shards_select_one(shards) : gs_shards_select_all(shards);
    while (status == 0 && gs_shards_next(shards)) {
        gs_shards_record(shards, show(shards, route, cursor));
    }
    return status != 0 ? status : gs_shards_finish(shards, "the export is incomplete; --shard exports a single shard");
}

int gs_cli_export(int argc, char **argv) {
    const char *subject = NULL;
    const char *player = NULL;
    const char *cursor = NULL;
    struct gs_shards shards = {.command = "export"};
    struct gs_option options[] = {
        {"player", "export the aggregates and the subject of the player with this sub or player id", .value = &player},
        {"subject", "export what this token subject wrote, instead of an aggregate", .value = &subject},
        gs_option_url(&shards, GS_URL_HELP),
        gs_option_token_file(&shards, GS_TOKEN_HELP_ADMIN),
        {"cursor", "resume at the cursor that a failed export printed", .value = &cursor},
        gs_option_shard(&shards,
                        "with --player or --subject: cover only this shard (default: all shards, through the router)"),
        {0},
    };
    const char *name = NULL;
    char path[GS_AGGREGATE_PATH_SIZE];
    gs_options_parse(
        "export",
        "(TYPE/ID | --player PLAYER | --subject SUBJECT) [--shard I] [--url URL] [--token-file FILE] [--cursor CURSOR]",
        argc, argv, options, &name, 1);
    if ((subject != NULL) + (name != NULL) + (player != NULL) != 1) {
        return gs_cli_usage("export", "exactly one of TYPE/ID, --player and --subject is required");
    }
    if (name != NULL && shards.option != NULL) {
        return gs_cli_usage("export", GS_SHARD_IMPLIED);
    }
    if (name != NULL && !gs_aggregate_path(name, "export", path)) {
        return 2;
    }
    struct gs_buffer route = {0};
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    if (name != NULL) {
        gs_buffer_text(&route, path);
    } else if (player != NULL) {
        gs_buffer_text(&route, "/players/");
        gs_percent_encode(player, &route);
        gs_buffer_text(&route, "/export");
    } else {
        gs_subject_path_write(subject, "export", &route);
    }
    gs_buffer_text(&route, player != NULL ? "" : "?limit=500");
    gs_buffer_byte(&route, '\0');
    int status = name != NULL ? show(&shards, &route, cursor) : show_shards(&shards, &route, cursor);
    gs_buffer_close(&route);
    return status;
}
