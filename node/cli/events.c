/* `globalstate events`: the history of an aggregate, or a region's whole feed, a line an event.
 * `globalstate watch`: what happens to aggregates from now on, also when the node falls: then in another region. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    PAGE = 500,
    POLL_MS = 500,
    ANSWER_DEPTH = GS_VALUE_DEPTH_MAX + 8,
    WAIT_MS = 25000, /* for the next event, in one request */
    PAUSE_MS = 500,  /* before another region is asked, then doubled … */
    PAUSE_LAST_MS = 8000,
    URLS_MAX = 16
};

struct wanted {
    const char *command;
    struct gs_region_view region;
    long status;           /* of the last answer; 0: there was none */
    char type[129];        /* watch: of what is watched … */
    const char *id;        /* … and its id; NULL: all of them */
    const char *aggregate; /* "type/id"; NULL: the feed */
    const char *cursor;
    const char *shard; /* the value of --shard */
    bool newest_first;
    bool follow;
    bool json;
    uint64_t limit;
    unsigned page; /* events in one request, at most */
    uint64_t printed;
};

static void print_text(struct gs_slice map, const char *name, const char *after) {
    struct gs_slice text = gs_map_text(map, name);
    gs_print("%.*s", (int)text.length, text.bytes != NULL ? (const char *)text.bytes : "");
    gs_print_lines(stdout, gs_slice_make(after, strlen(after)));
}

static void print_json(struct gs_slice value, const char *after) {
    struct gs_buffer out = {0};
    if (value.length > 0) {
        gs_json_write(value, &out);
    }
    gs_print("%.*s", (int)out.length, out.bytes != NULL ? (const char *)out.bytes : "");
    gs_print_lines(stdout, gs_slice_make(after, strlen(after)));
    gs_buffer_close(&out);
}

static void print_change(struct gs_slice change) {
    print_text(change, "aggregateType", "/");
    print_text(change, "aggregateId", " v");
    print_json(gs_map_get(change, "version"), " ");
    if (gs_map_get(change, "once").length > 0) {
        gs_print("once=");
        print_json(gs_map_get(change, "once"), " ");
    }
    print_json(gs_map_get(change, "ops"), "");
}

/* time region seq type actor [signature]  aggregate version ops */
static void print_line(struct gs_slice event) {
    print_text(event, "timestamp", "  ");
    print_text(event, "region", "#");
    print_json(gs_map_get(event, "seq"), "  ");
    print_text(event, "eventType", "  by ");
    print_text(event, "actor", "  [");
    print_text(event, "signature", "]  ");
    struct gs_slice changes = gs_map_get(event, "changes");
    if (gs_value_kind(changes) != GS_KIND_ARRAY) {
        print_change(event);
    } else {
        struct gs_reader reader;
        gs_reader_init(&reader, changes.bytes, changes.length);
        for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
            print_change(gs_skip_value(&reader));
            gs_print("%s", left > 1 ? "; " : "");
        }
    }
    gs_print("\n");
}

static void print_events(struct wanted *wanted, struct gs_slice answer) {
    struct gs_slice events = gs_map_get(answer, "events");
    struct gs_reader reader;
    gs_reader_init(&reader, events.bytes, events.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t left = gs_value_kind(events) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
         left > 0 && wanted->printed < wanted->limit; left--) {
        struct gs_slice event = gs_skip_value(&reader);
        wanted->printed++;
        if (wanted->json) {
            print_json(event, "\n");
        } else {
            print_line(event);
        }
    }
    fflush(stdout);
}

static void write_path(const struct wanted *wanted, const char *cursor, struct gs_buffer *path) {
    uint64_t left = wanted->limit - wanted->printed;
    unsigned limit = left < wanted->page ? (unsigned)left : wanted->page;
    if (wanted->type[0] != '\0') {
        gs_buffer_printf(path, "/events?limit=%u&type=%s%s%s&since=%s&wait=%d", limit, wanted->type,
                         wanted->id != NULL ? "&id=" : "", wanted->id != NULL ? wanted->id : "", cursor,
                         strcmp(cursor, "now") == 0 ? 0 : WAIT_MS);
    } else if (wanted->aggregate == NULL) {
        gs_buffer_printf(path, "/events?limit=%u%s%s", limit, cursor != NULL ? "&since=" : "",
                         cursor != NULL ? cursor : "");
    } else {
        gs_buffer_printf(path, "/events/%s?limit=%u&order=%s%s%s", wanted->aggregate, limit,
                         wanted->newest_first ? "desc" : "asc", cursor != NULL ? "&cursor=" : "",
                         cursor != NULL ? cursor : "");
    }
    gs_buffer_byte(path, '\0');
}

/* One page: the exit status, with the next cursor (owned by the caller; NULL at the end) and whether there is more now.
 */
static int show_page(struct wanted *wanted, const char *cursor, char **ret_next, bool *ret_more) {
    struct gs_buffer path = {0};
    struct gs_buffer value = {0};
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    write_path(wanted, cursor, &path);
    int status = 0;
    if (gs_http_client_call(wanted->region.client, "GET", (const char *)path.bytes, (struct gs_slice){0}, NULL, &answer,
                            &problem) != 0) {
        status = gs_cli_fail(wanted->command, "%s: %s", wanted->region.url, problem.detail);
    } else if (answer.status != 200) {
        status = gs_cli_fail(wanted->command, "%s returned %ld: %.*s", wanted->region.url, answer.status,
                             (int)answer.body.length, (const char *)answer.body.bytes);
    } else if (gs_json_parse((const char *)answer.body.bytes, answer.body.length, ANSWER_DEPTH, &value, &problem) !=
               0) {
        status = gs_cli_fail(wanted->command, "%s returned invalid JSON: %s", wanted->region.url, problem.detail);
    }
    wanted->status = answer.status;
    if (status == 0) {
        struct gs_slice map = gs_slice_make(value.bytes, value.length);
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
    gs_buffer_close(&path);
    gs_buffer_close(&value);
    gs_buffer_close(&answer.body);
    return status;
}

static int show(struct wanted *wanted) {
    char *cursor = wanted->cursor != NULL ? strdup(wanted->cursor) : NULL;
    bool more = true;
    int status = 0;
    while (status == 0 && wanted->printed < wanted->limit && (more || wanted->follow)) {
        static const struct timespec pause = {.tv_nsec = POLL_MS * 1000000L};
        if (!more) {
            nanosleep(&pause, NULL);
        }
        char *next = NULL;
        status = show_page(wanted, cursor, &next, &more);
        free(cursor);
        cursor = next;
    }
    free(cursor);
    return status;
}

int gs_cli_events(int argc, char **argv) {
    const char *url = "http://127.0.0.1:8087";
    const char *token_file = NULL;
    const char *limit = "1000000000";
    const char *since = NULL;
    struct wanted wanted = {.command = "events", .page = PAGE};
    struct gs_option options[] = {
        {"url", &url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT"},
        {"limit", &limit, 1, 0, "maximum number of events"},
        {"since", &since, 1, 0, "without TYPE/ID: start the feed at this cursor, or at \"now\""},
        {"newest", NULL, 1, 0, "with TYPE/ID: print the newest events first"},
        {"follow", NULL, 1, 0, "without TYPE/ID: keep running and print new events"},
        {"json", NULL, 1, 0, "print one JSON document per line"},
        {"shard", &wanted.shard, 1, 0,
         "without TYPE/ID: the shard whose feed to print; required if --url is the router"},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse("events", "[TYPE/ID] [--url URL] [--token-file FILE] …", argc, argv, options,
                                  &wanted.aggregate, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (!gs_option_number("events", "limit", limit, 1, UINT64_MAX / 2, &wanted.limit)) {
        return 2;
    }
    wanted.newest_first = options[4].count > 0;
    wanted.follow = options[5].count > 0;
    wanted.json = options[6].count > 0;
    wanted.cursor = since;
    if (words > 0 && (since != NULL || wanted.follow)) {
        return gs_cli_usage("events", "--since and --follow apply to the event feed and cannot be used with TYPE/ID");
    }
    if (words > 0 && wanted.shard != NULL) {
        return gs_cli_usage("events", GS_SHARD_IMPLIED);
    }
    struct gs_buffer token = {0};
    if (gs_region_token("events", token_file, &token) != 0) {
        return 1;
    }
    struct gs_shards shards = {
        .command = "events", .url = url, .token = (const char *)token.bytes, .option = wanted.shard};
    int status = words == 0 ? gs_shards_select_one(&shards) : 0;
    if (status == 0 && gs_region_open(&wanted.region, url, shards.token) != 0) {
        status = gs_cli_fail("events", "out of memory");
    }
    gs_http_client_name_shard(wanted.region.client, shards.current);
    status = status != 0 ? status : show(&wanted);
    gs_region_close(&wanted.region);
    gs_buffer_close(&token);
    return status;
}

/* Will asking again help? Not where the request is refused; a region that lacks what another one showed catches up. */
static bool may_try_again(long status) {
    return status < 400 || status >= 500 || status == 409 || status == 429;
}

/* Determines the shard at the first URL that responds. Cursors belong to a shard, so it stays the same afterward.
 * Returns an exit status: 1 if the URL is unavailable. */
static int select_shard(const struct wanted *wanted, const char *url, const char *token, struct gs_shard *ret_shard) {
    struct gs_shards shards = {.command = wanted->command, .url = url, .token = token, .option = wanted->shard};
    int status = wanted->id != NULL ? gs_shards_select_owner(&shards, wanted->id) : gs_shards_select_one(&shards);
    *ret_shard = shards.current;
    return status;
}

/* From region to region, with the same cursor: what happens meanwhile is not missed. */
static int watch(struct wanted *wanted, const char *const *urls, uint32_t url_count, const char *token) {
    char *cursor = strdup(wanted->cursor);
    long pause_ms = PAUSE_MS;
    struct gs_shard shard = {0};
    bool has_shard = false;
    int status = 0;
    for (uint32_t at = 0; cursor != NULL && wanted->printed < wanted->limit; at = (at + 1) % url_count) {
        char *next = NULL;
        bool more = false;
        if (gs_region_open(&wanted->region, urls[at], token) != 0) {
            status = gs_cli_fail(wanted->command, "out of memory");
            break;
        }
        if (!has_shard) {
            status = select_shard(wanted, urls[at], token, &shard);
            has_shard = status == 0;
        }
        gs_http_client_name_shard(wanted->region.client, shard);
        while (has_shard && wanted->printed < wanted->limit &&
               (status = show_page(wanted, cursor, &next, &more)) == 0) {
            free(cursor);
            cursor = next;
            pause_ms = PAUSE_MS;
            wanted->page = 2 * wanted->page < PAGE ? 2 * wanted->page : PAGE;
        }
        wanted->page = 1; /* connections may be too short for a whole page */
        gs_region_close(&wanted->region);
        wanted->region = (struct gs_region_view){0};
        if (status == 2 || (status != 0 && !may_try_again(wanted->status))) {
            break;
        }
        const struct timespec pause = {.tv_sec = pause_ms / 1000, .tv_nsec = pause_ms % 1000 * 1000000L};
        nanosleep(&pause, NULL);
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
    const char *urls[URLS_MAX] = {"http://127.0.0.1:8087"};
    const char *token_file = NULL;
    const char *limit = "1000000000";
    struct wanted wanted = {.command = "watch", .cursor = "now", .page = PAGE};
    struct gs_option options[] = {
        {"url", urls, URLS_MAX, 0, "node URL; repeat it to name nodes for failover (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT"},
        {"limit", &limit, 1, 0, "exit after this many events"},
        {"since", &wanted.cursor, 1, 0, "start at this cursor (default: now)"},
        {"json", NULL, 1, 0, "print one JSON document per line"},
        {"shard", &wanted.shard, 1, 0, "with TYPE/*: the shard to watch; required if --url is the router"},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse("watch", "TYPE/ID|'TYPE/*' [--url URL]… [--token-file FILE] …", argc, argv, options,
                                  &wanted.aggregate, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (!gs_option_number("watch", "limit", limit, 1, UINT64_MAX / 2, &wanted.limit)) {
        return 2;
    }
    if (!read_watched(&wanted)) {
        return gs_cli_usage("watch", "specify an aggregate such as player/ada, or a type such as 'guild/*'");
    }
    if (wanted.id != NULL && wanted.shard != NULL) {
        return gs_cli_usage("watch", GS_SHARD_IMPLIED);
    }
    wanted.json = options[4].count > 0;
    struct gs_buffer token = {0};
    if (gs_region_token("watch", token_file, &token) != 0) {
        return 1;
    }
    int status = watch(&wanted, urls, options[0].count > 0 ? options[0].count : 1, (const char *)token.bytes);
    gs_buffer_close(&token);
    return status;
}
