#include "node/cli/split_check.h"

#include "gossip/batch.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/items.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/model/internal_types.h"
#include "node/model/split.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    DEFAULT_EVENTS = 100000,
    EVENT_TYPES_MAX = 1000, /* that the report names */
    PAGE = 1000,
    PATH_SIZE = 1024,
    RESPONSE_DEPTH = GS_VALUE_DEPTH_MAX + 16,
    TIMEOUT_S = 30,
    TRIES = 40,
    PAUSE_MS = 250,
    NO_REPORT = 2
};

struct placed {
    char type[GS_ID_BYTES_MAX + 1], id[GS_ID_BYTES_MAX + 1];
    uint32_t shard;
};

/* An event type with events that would span shards. */
struct crossing {
    char event_type[GS_ID_BYTES_MAX + 1];
    uint64_t events;
    struct placed example[2];
};

struct check {
    struct gs_shards shards;
    struct gs_http_client *client;
    uint32_t count;
    uint64_t events_per_shard;

    uint64_t aggregates, shares[GS_SHARDS_MAX];
    uint64_t events, crossing_events;
    uint32_t crossing_count;
    struct crossing crossings[EVENT_TYPES_MAX];
};

static void copy_name(struct gs_slice name, char ret_text[GS_ID_BYTES_MAX + 1]) {
    (void)snprintf(ret_text, GS_ID_BYTES_MAX + 1, "%.*s", (int)name.length,
                   name.length > 0 ? (const char *)name.bytes : "");
}

static bool has_prefix(struct gs_slice text, const char *prefix) {
    return text.length >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

static bool is_bookkeeping(struct gs_slice type) {
    return gs_type_is_internal(type) || has_prefix(type, GS_HOME_PREFIX);
}

/* Replaces `value` with the response. Returns an exit status, or GS_ETOOBIG if the response is too large to parse and
 * the caller `can_shrink` it. */
static int fetch(const struct check *check, const char *path, bool can_shrink, struct gs_buffer *value) {
    static const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000L};
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    int error = gs_http_client_call(check->client, "GET", path, (struct gs_slice){0}, NULL, &answer, &problem);
    for (int i = 1; i < TRIES && error == 0 && gs_http_may_try_again(error, answer.status); i++) {
        (void)nanosleep(&pause, NULL);
        error = gs_http_client_call(check->client, "GET", path, (struct gs_slice){0}, NULL, &answer, &problem);
    }
    value->length = 0;
    if (error == 0 && answer.status != 200) {
        gs_http_answer_refusal(&answer, problem.detail, sizeof problem.detail);
        error = GS_EIO;
    } else if (error == 0) {
        error = gs_json_parse((const char *)answer.body.bytes, answer.body.length, RESPONSE_DEPTH, value, &problem);
    }
    gs_buffer_close(&answer.body);
    if (error == GS_ETOOBIG && can_shrink) {
        return error;
    }
    return error != 0 ? gs_cli_fail("split", "GET %s%s: %s", check->shards.url, path, problem.detail) : 0;
}

/* Passes the items of the list `member` to `visit`, page by page, until it has returned true `most` times. */
static int visit_pages(struct check *check, const char *query, const char *member, uint64_t most,
                       bool (*visit)(struct check *check, struct gs_slice item)) {
    struct gs_buffer page = {0};
    char cursor[PATH_SIZE / 4] = "";
    int limit = PAGE;
    int status = 0;
    while (status == 0 && most > 0) {
        char path[PATH_SIZE];
        (void)snprintf(path, sizeof path, "%s&limit=%d%s", query, limit, cursor);
        status = fetch(check, path, limit > 1, &page);
        if (status == GS_ETOOBIG) {
            limit /= 2;
            status = 0;
        } else if (status == 0) {
            struct gs_items each = gs_items_of(gs_map_get(gs_contents_of(&page), member));
            while (most > 0 && gs_items_next(&each)) {
                most -= visit(check, each.value) ? 1 : 0;
            }
            const struct gs_slice next = gs_map_text(gs_contents_of(&page), "next");
            if (next.length == 0) {
                break;
            }
            (void)snprintf(cursor, sizeof cursor, "&cursor=%.*s", (int)next.length, (const char *)next.bytes);
            limit = 2 * limit < PAGE ? 2 * limit : PAGE;
        }
    }
    gs_buffer_close(&page);
    return status;
}

static bool count_aggregate(struct check *check, struct gs_slice item) {
    check->shares[gs_shard_of(gs_map_text(item, "aggregateId"), check->count)]++;
    check->aggregates++;
    return true;
}

static int count_aggregates(struct check *check) {
    struct gs_buffer list = {0};
    int status = fetch(check, "/state", false, &list);
    const struct gs_slice response = gs_slice_make(list.bytes, status == 0 ? list.length : 0);
    if (gs_map_get(response, "truncated").length > 0) {
        (void)gs_cli_fail("split", "the shares cover only the first 1,000 aggregate types");
    }
    for (struct gs_items each = gs_items_of(gs_map_get(response, "types")); status == 0 && gs_items_next(&each);) {
        char type[GS_ID_BYTES_MAX + 1];
        char query[PATH_SIZE / 2];
        copy_name(gs_map_text(each.value, "aggregateType"), type);
        if (!is_bookkeeping(gs_characters_of(type))) {
            /* Selecting a field that does not exist leaves the values out. */
            (void)snprintf(query, sizeof query, "/state/%s?fields=/gs.none", type);
            status = visit_pages(check, query, "items", UINT64_MAX, count_aggregate);
        }
    }
    gs_buffer_close(&list);
    return status;
}

static void add_crossing(struct check *check, struct gs_slice event_type, const struct placed example[2]) {
    uint32_t at = 0;
    while (at < check->crossing_count && !gs_slice_is(event_type, check->crossings[at].event_type)) {
        at++;
    }
    check->crossing_events++;
    if (at < EVENT_TYPES_MAX && check->crossings[at].events++ == 0) {
        copy_name(event_type, check->crossings[at].event_type);
        memcpy(check->crossings[at].example, example, sizeof check->crossings[at].example);
        check->crossing_count++;
    }
}

/* Returns false for an event of the node itself, such as an expiry, which each shard writes separately. */
static bool examine_event(struct check *check, struct gs_slice event) {
    const struct gs_slice event_type = gs_map_text(event, "eventType");
    struct placed found[2];
    uint32_t count = 0;
    if (has_prefix(event_type, "gs.")) {
        return false;
    }
    for (struct gs_items each = gs_items_of(gs_map_get(event, "changes")); count < 2 && gs_items_next(&each);) {
        const struct gs_slice type = gs_map_text(each.value, "aggregateType");
        const struct gs_slice id = gs_map_text(each.value, "aggregateId");
        const uint32_t shard = gs_shard_of(id, check->count);
        if (!is_bookkeeping(type) && (count == 0 || shard != found[0].shard)) {
            copy_name(type, found[count].type);
            copy_name(id, found[count].id);
            found[count++].shard = shard;
        }
    }
    if (count == 2) {
        add_crossing(check, event_type, found);
    }
    check->events++;
    return true;
}

static bool is_successor(const struct check *check, uint32_t index) {
    const uint32_t predecessor = check->shards.count > 0 ? index % check->shards.count : 0;
    return predecessor >= check->shards.first && predecessor < check->shards.end;
}

static void write_crossing(const struct crossing *crossing, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "eventType", crossing->event_type);
    gs_json_uint(out, "events", crossing->events);
    gs_json_array(out, "example");
    for (int i = 0; i < 2; i++) {
        gs_json_object(out, NULL);
        gs_json_text(out, "aggregateType", crossing->example[i].type);
        gs_json_text(out, "aggregateId", crossing->example[i].id);
        gs_json_uint(out, "shard", crossing->example[i].shard);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

static void print_json(const struct check *check) {
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    gs_json_uint(&out, "shards", check->count);
    gs_json_uint(&out, "aggregates", check->aggregates);
    gs_json_array(&out, "successors");
    for (uint32_t i = 0; i < check->count; i++) {
        if (is_successor(check, i)) {
            gs_json_object(&out, NULL);
            gs_json_uint(&out, "shard", i);
            gs_json_uint(&out, "aggregates", check->shares[i]);
            gs_json_end_object(&out);
        }
    }
    gs_json_end_array(&out);
    gs_json_uint(&out, "events", check->events);
    gs_json_uint(&out, "crossShardEvents", check->crossing_events);
    gs_json_array(&out, "crossShard");
    for (uint32_t i = 0; i < check->crossing_count; i++) {
        write_crossing(&check->crossings[i], &out);
    }
    gs_json_end_array(&out);
    gs_json_end_object(&out);
    gs_cli_print_line(stdout, &out);
}

static const char *plural(uint64_t count) {
    return count == 1 ? "" : "s";
}

static void print_text(const struct check *check) {
    for (uint32_t i = 0; i < check->count; i++) {
        if (is_successor(check, i)) {
            gs_print("shard %u/%u: %" PRIu64 " aggregate%s (%.1f%%)\n", i, check->count, check->shares[i],
                     plural(check->shares[i]),
                     check->aggregates > 0 ? 100.0 * (double)check->shares[i] / (double)check->aggregates : 0.0);
        }
    }
    gs_print("Examined %" PRIu64 " recent event%s (at most %" PRIu64 " per shard; see --events).\n", check->events,
             plural(check->events), check->events_per_shard);
    if (check->crossing_events == 0) {
        gs_print("None of them would span shards.\n");
        return;
    }
    gs_print("%" PRIu64 " of them would have been rejected with cross_shard:\n", check->crossing_events);
    for (uint32_t i = 0; i < check->crossing_count; i++) {
        const struct crossing *crossing = &check->crossings[i];
        const struct placed *example = crossing->example;
        gs_print("  %s: %" PRIu64 " event%s, for example on %s/%s (shard %u) and %s/%s (shard %u)\n",
                 crossing->event_type, crossing->events, plural(crossing->events), example[0].type, example[0].id,
                 example[0].shard, example[1].type, example[1].id, example[1].shard);
    }
    if (check->crossing_count == EVENT_TYPES_MAX) {
        gs_print("  (the list is limited to %d event types)\n", EVENT_TYPES_MAX);
    }
    gs_print("Give aggregates that change together the same tag, as in realm7::ada, or write them separately.\n");
}

static int select_shards(struct check *check) {
    struct gs_shards *shards = &check->shards;
    struct gs_layout layout = {0};
    struct gs_problem problem = {0};
    if (gs_layout_read(shards->url, shards->token, TIMEOUT_S, &layout, &problem) != 0) {
        return gs_cli_fail("split", "%s: %s", shards->url, problem.detail);
    }
    if (!gs_shard_descends((struct gs_shard){.count = check->count}, (struct gs_shard){.count = layout.count})) {
        return gs_cli_usage("split", "the deployment has %u shards, so --check needs a larger multiple of %u, not %u",
                            layout.count, layout.count, check->count);
    }
    return layout.is_router ? gs_shards_select_in(shards, &layout) : gs_shards_select_one(shards);
}

static int run(struct check *check, bool json) {
    int status = select_shards(check);
    while (status == 0 && gs_shards_next(&check->shards)) {
        gs_http_client_name_shard(check->client, check->shards.current);
        status = visit_pages(check, "/history?order=desc", "events", check->events_per_shard, examine_event);
        status = status != 0 ? status : count_aggregates(check);
    }
    if (status != 0) {
        return NO_REPORT;
    }
    (json ? print_json : print_text)(check);
    return check->crossing_events > 0 ? 1 : 0;
}

int gs_split_check(const struct gs_split_check_options *options) {
    const char *url = options->url != NULL ? options->url : "http://127.0.0.1:8087";
    struct gs_buffer token = {0};
    uint64_t count = 0;
    uint64_t events = DEFAULT_EVENTS;
    if (!gs_option_number("split", "check", options->count, 2, GS_SHARDS_MAX, &count) ||
        (options->events != NULL && !gs_option_number("split", "events", options->events, 1, INT64_MAX, &events)) ||
        gs_region_token("split", options->token_file, &token) != 0) {
        return NO_REPORT;
    }
    struct gs_http_client *client = gs_http_client_new(url, (const char *)token.bytes);
    struct check *check = calloc(1, sizeof *check);
    int status = NO_REPORT;
    if (client == NULL || check == NULL) {
        (void)gs_cli_fail("split", "out of memory");
    } else {
        check->shards = (struct gs_shards){.command = "split", .url = url, .token = (const char *)token.bytes};
        check->client = client;
        check->count = (uint32_t)count;
        check->events_per_shard = events;
        status = run(check, options->json);
    }
    free(check);
    gs_http_client_free(client);
    gs_buffer_close(&token);
    return status;
}
