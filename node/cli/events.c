/* `globalstate events`: the history of an aggregate, or a region's whole feed, a line an event.
 * `globalstate watch`: what happens to aggregates from now on, also when the node falls: then in another region. */
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PAGE = 500,
    POLL_MS = 500,
    WAIT_MS = 25000, /* for the next event, in one request */
    PAUSE_MS = 500,  /* before another region is asked, then doubled … */
    PAUSE_LAST_MS = 8000,
    URLS_MAX = 16
};

struct wanted {
    struct gs_shards shards;
    char type[129];        /* watch: of what is watched … */
    const char *id;        /* … and its id; NULL: all of them */
    const char *aggregate; /* "type/id"; NULL: the feed */
    const char *cursor;
    bool newest_first;
    bool follow;
    bool json;
    uint64_t limit;
    unsigned page; /* events in one request, at most */
    uint64_t printed;
};

static void print_change(struct gs_slice change) {
    gs_show_print_text(change, "aggregateType", "/");
    gs_show_print_text(change, "aggregateId", " v");
    gs_show_print_json(change, "version", " ");
    if (gs_map_get(change, "once").length > 0) {
        gs_print("once=");
        gs_show_print_json(change, "once", " ");
    }
    gs_show_print_json(change, "ops", "");
}

/* time region seq type actor [signature]  aggregate version ops */
static void print_line(struct gs_slice event) {
    gs_show_print_text(event, "timestamp", "  ");
    gs_show_print_text(event, "region", "#");
    gs_show_print_json(event, "seq", "  ");
    gs_show_print_text(event, "eventType", "  by ");
    gs_show_print_text(event, "actor", "  [");
    gs_show_print_text(event, "signature", "]  ");
    struct gs_slice changes = gs_map_get(event, "changes");
    if (gs_value_kind(changes) != GS_KIND_ARRAY) {
        print_change(event);
    } else {
        for (struct gs_items each = gs_items_of(changes); gs_items_next(&each);) {
            print_change(each.value);
            gs_print("%s", each.left > 0 ? "; " : "");
        }
    }
    gs_print("\n");
}

static void print_events(struct wanted *wanted, struct gs_slice answer) {
    for (struct gs_items each = gs_show_items(answer, "events");
         wanted->printed < wanted->limit && gs_items_next(&each);) {
        wanted->printed++;
        if (wanted->json) {
            gs_show_print_value(each.value, "\n");
        } else {
            print_line(each.value);
        }
    }
    fflush(stdout);
}

static int fetch_page(const struct wanted *wanted, struct gs_cli_client *client, const char *cursor) {
    uint64_t left = wanted->limit - wanted->printed;
    unsigned limit = left < wanted->page ? (unsigned)left : wanted->page;
    if (wanted->type[0] != '\0') {
        return gs_cli_request(client, "GET", NULL, "/events?limit=%u&type=%s%s%s&since=%s&wait=%d", limit, wanted->type,
                              wanted->id != NULL ? "&id=" : "", wanted->id != NULL ? wanted->id : "", cursor,
                              strcmp(cursor, "now") == 0 ? 0 : WAIT_MS);
    }
    if (wanted->aggregate == NULL) {
        return gs_cli_request(client, "GET", NULL, "/events?limit=%u%s%s", limit, cursor != NULL ? "&since=" : "",
                              cursor != NULL ? cursor : "");
    }
    return gs_cli_request(client, "GET", NULL, "/events/%s?limit=%u&order=%s%s%s", wanted->aggregate, limit,
                          wanted->newest_first ? "desc" : "asc", cursor != NULL ? "&cursor=" : "",
                          cursor != NULL ? cursor : "");
}

/* One page: the exit status, with the next cursor (owned by the caller; NULL at the end) and whether there is more now.
 */
static int show_page(struct wanted *wanted, struct gs_cli_client *client, const char *cursor, char **ret_next,
                     bool *ret_more) {
    const int status = fetch_page(wanted, client, cursor);
    if (status == 0) {
        struct gs_slice map = client->json;
        struct gs_slice next = gs_map_text(map, "next");
        print_events(wanted, map);
        *ret_next = next.bytes != NULL ? malloc(next.length + 1) : NULL;
        if (*ret_next != NULL) {
            memcpy(*ret_next, next.bytes, next.length);
            (*ret_next)[next.length] = '\0';
        }
        struct gs_slice more = gs_map_get(map, "more");
        *ret_more = more.bytes != NULL ? more.bytes[0] == 0xc3 : next.bytes != NULL;
    }
    return status;
}

static int show(struct wanted *wanted) {
    struct gs_cli_client client = {.shards = &wanted->shards, .reports_body = true};
    char *cursor = wanted->cursor != NULL ? strdup(wanted->cursor) : NULL;
    bool more = true;
    int status = 0;
    while (status == 0 && wanted->printed < wanted->limit && (more || wanted->follow)) {
        if (!more) {
            gs_cli_pause(POLL_MS);
        }
        char *next = NULL;
        status = show_page(wanted, &client, cursor, &next, &more);
        free(cursor);
        cursor = next;
    }
    free(cursor);
    gs_cli_client_close(&client);
    return status;
}

int gs_cli_events(int argc, char **argv) {
    const char *limit = "1000000000";
    const char *since = NULL;
    struct wanted wanted = {.shards.command = "events", .page = PAGE};
    struct gs_option options[] = {
        gs_option_url(&wanted.shards, GS_URL_HELP),
        gs_option_token_file(&wanted.shards, GS_TOKEN_HELP),
        {"limit", "maximum number of events", .value = &limit},
        {"since", "without TYPE/ID: start the feed at this cursor, or at \"now\"", .value = &since},
        {"newest", "with TYPE/ID: print the newest events first", .flag = &wanted.newest_first},
        {"follow", "without TYPE/ID: keep running and print new events", .flag = &wanted.follow},
        {"json", "print one JSON document per line", .flag = &wanted.json},
        gs_option_shard(&wanted.shards,
                        "without TYPE/ID: the shard whose feed to print; required if --url is the router"),
        {0},
    };
    const uint32_t words = gs_options_parse("events", "[TYPE/ID] [--url URL] [--token-file FILE] …", argc, argv,
                                            options, &wanted.aggregate, 1);
    if (!gs_option_number("events", "limit", limit, 1, UINT64_MAX / 2, &wanted.limit)) {
        return 2;
    }
    wanted.cursor = since;
    if (words > 0 && (since != NULL || wanted.follow)) {
        return gs_cli_usage("events", "--since and --follow apply to the event feed and cannot be used with TYPE/ID");
    }
    if (words > 0 && wanted.shards.option != NULL) {
        return gs_cli_usage("events", GS_SHARD_IMPLIED);
    }
    if (!gs_connection_read_token(&wanted.shards)) {
        return 1;
    }
    int status = words == 0 ? gs_shards_select_one(&wanted.shards) : 0;
    return status != 0 ? status : show(&wanted);
}

/* Will asking again help? Not where the request is refused; a region that lacks what another one showed catches up. */
static bool may_try_again(long status) {
    return status < 400 || status >= 500 || status == 409 || status == 429;
}

/* Determines the shard at the first URL that responds. Cursors belong to a shard, so it stays the same afterward.
 * Returns an exit status: 1 if the URL is unavailable. */
static int select_shard(struct wanted *wanted) {
    return wanted->id != NULL ? gs_shards_select_owner(&wanted->shards, wanted->id)
                              : gs_shards_select_one(&wanted->shards);
}

/* From region to region, with the same cursor: what happens meanwhile is not missed. */
static int watch(struct wanted *wanted, const char *const *urls, uint32_t url_count) {
    char *cursor = strdup(wanted->cursor);
    long pause_ms = PAUSE_MS;
    bool has_shard = false;
    int status = 0;
    for (uint32_t at = 0; cursor != NULL && wanted->printed < wanted->limit; at = (at + 1) % url_count) {
        char *next = NULL;
        bool more = false;
        struct gs_cli_client client = {.shards = &wanted->shards, .reports_body = true};
        wanted->shards.url = urls[at];
        if (!has_shard) {
            status = select_shard(wanted);
            has_shard = status == 0;
        }
        while (has_shard && wanted->printed < wanted->limit &&
               (status = show_page(wanted, &client, cursor, &next, &more)) == 0) {
            free(cursor);
            cursor = next;
            pause_ms = PAUSE_MS;
            wanted->page = 2 * wanted->page < PAGE ? 2 * wanted->page : PAGE;
        }
        wanted->page = 1; /* connections may be too short for a whole page */
        gs_cli_client_close(&client);
        if (status == 2 || (status != 0 && !may_try_again(client.answer.status))) {
            break;
        }
        gs_cli_pause(pause_ms);
        pause_ms = pause_ms < PAUSE_LAST_MS ? pause_ms * 2 : pause_ms;
    }
    free(cursor);
    return status;
}

/* "player/ada" or "guild/\*". */
static bool read_watched(struct wanted *wanted) {
    const char *slash = wanted->aggregate == NULL ? NULL : strchr(wanted->aggregate, '/');
    size_t length = slash == NULL ? 0 : (size_t)(slash - wanted->aggregate);
    if (length == 0 || length >= sizeof wanted->type || slash[1] == '\0') {
        return false;
    }
    memcpy(wanted->type, wanted->aggregate, length);
    wanted->id = strcmp(slash + 1, "*") == 0 ? NULL : slash + 1;
    return true;
}

int gs_cli_watch(int argc, char **argv) {
    const char *urls[URLS_MAX];
    uint32_t url_count = 1;
    const char *limit = "1000000000";
    struct wanted wanted = {.shards.command = "watch", .cursor = "now", .page = PAGE};
    struct gs_option options[] = {
        gs_option_urls(urls, URLS_MAX, &url_count,
                       "node URL; repeat it to name nodes for failover" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&wanted.shards, GS_TOKEN_HELP),
        {"limit", "exit after this many events", .value = &limit},
        {"since", "start at this cursor (default: now)", .value = &wanted.cursor},
        {"json", "print one JSON document per line", .flag = &wanted.json},
        gs_option_shard(&wanted.shards, "with TYPE/*: the shard to watch; required if --url is the router"),
        {0},
    };
    gs_options_parse("watch", "TYPE/ID|'TYPE/*' [--url URL]… [--token-file FILE] …", argc, argv, options,
                     &wanted.aggregate, 1);
    if (!gs_option_number("watch", "limit", limit, 1, UINT64_MAX / 2, &wanted.limit)) {
        return 2;
    }
    if (!read_watched(&wanted)) {
        return gs_cli_usage("watch", "specify an aggregate such as player/ada, or a type such as 'guild/*'");
    }
    if (wanted.id != NULL && wanted.shards.option != NULL) {
        return gs_cli_usage("watch", GS_SHARD_IMPLIED);
    }
    if (!gs_connection_read_token(&wanted.shards)) {
        return 1;
    }
    return watch(&wanted, urls, url_count);
}
