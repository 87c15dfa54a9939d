#include "node/cli/split_check.h"

#include "gossip/batch.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/model/event_types.h"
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

/* An event type with events that would span shards, or an action with such timers. */
struct crossing {
    char event_type[GS_ID_BYTES_MAX + 1];
    uint64_t events;
    struct placed example[2];
};

struct crossings {
    uint64_t examined, found;
    uint32_t count;
    struct crossing of_type[EVENT_TYPES_MAX];
};

struct check {
    struct gs_shards shards;
    struct gs_http_client *client;
    uint32_t count;
    uint64_t events_per_shard;

    uint64_t aggregates, shares[GS_SHARDS_MAX];
    struct crossings events, timers;
    uint64_t unknown_timers; /* whose dry run failed or wrote nothing */
    bool lacks_timers;       /* the token may not list them */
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

/* Passes the items of the list `member` to `visit`, page by page, until it has returned true `most` times. `query` ends
 * with ? or &. */
static int visit_pages(struct check *check, const char *query, const char *member, uint64_t most,
                       bool (*visit)(struct check *check, struct gs_slice item)) {
    struct gs_buffer page = {0};
    char cursor[PATH_SIZE / 4] = "";
    int limit = PAGE;
    int status = 0;
    while (status == 0 && most > 0) {
        char path[PATH_SIZE];
        (void)snprintf(path, sizeof path, "%slimit=%d%s", query, limit, cursor);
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
            (void)snprintf(query, sizeof query, "/state/%s?fields=/gs.none&", type);
            status = visit_pages(check, query, "items", UINT64_MAX, count_aggregate);
        }
    }
    gs_buffer_close(&list);
    return status;
}

static void add_crossing(struct crossings *all, struct gs_slice event_type, const struct placed example[2]) {
    uint32_t at = 0;
    while (at < all->count && !gs_slice_is(event_type, all->of_type[at].event_type)) {
        at++;
    }
    all->found++;
    if (at < EVENT_TYPES_MAX && all->of_type[at].events++ == 0) {
        copy_name(event_type, all->of_type[at].event_type);
        memcpy(all->of_type[at].example, example, sizeof all->of_type[at].example);
        all->count++;
    }
}

static void place(const struct check *check, struct gs_slice item, struct placed *ret_placed) {
    copy_name(gs_map_text(item, "aggregateType"), ret_placed->type);
    copy_name(gs_map_text(item, "aggregateId"), ret_placed->id);
    ret_placed->shard = gs_shard_of(gs_map_text(item, "aggregateId"), check->count);
}

/* `found` already has `count` aggregates of the event. */
static void examine_changes(const struct check *check, struct crossings *all, struct gs_slice event_type,
                            struct gs_slice changes, struct placed found[2], uint32_t count) {
    for (struct gs_items each = gs_items_of(changes); count < 2 && gs_items_next(&each);) {
        place(check, each.value, &found[count]);
        if (!is_bookkeeping(gs_map_text(each.value, "aggregateType")) &&
            (count == 0 || found[1].shard != found[0].shard)) {
            count++;
        }
    }
    if (count == 2) {
        add_crossing(all, event_type, found);
    }
    all->examined++;
}

/* Returns false for an event of the node itself, such as an expiry, which each shard writes separately. */
static bool examine_event(struct check *check, struct gs_slice event) {
    const struct gs_slice event_type = gs_map_text(event, "eventType");
    struct placed found[2];
    if (!gs_event_type_has(event_type, GS_EVENTS_PLAY)) {
        return false;
    }
    examine_changes(check, &check->events, event_type, gs_map_get(event, "changes"), found, 0);
    return true;
}

/* Returns the changes of a dry run of the timer's action, which are in `value`, or an empty slice. */
static struct gs_slice try_timer(const struct check *check, struct gs_slice timer, struct gs_buffer *value) {
    const struct gs_slice action = gs_map_text(timer, "action");
    const struct gs_slice player = gs_map_text(timer, "player");
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    struct gs_buffer args = {0};
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "/actions/%.*s?dryRun=true%s%.*s", (int)action.length, (const char *)action.bytes,
                   player.length > 0 ? "&player=" : "", (int)player.length,
                   player.length > 0 ? (const char *)player.bytes : "");
    gs_json_value(&args, NULL, gs_map_get(timer, "args"));
    const bool has_run =
        args.failed == 0 &&
        gs_http_client_call(check->client, "POST", path, gs_contents_of(&args), NULL, &answer, &problem) == 0 &&
        answer.status == 200 &&
        gs_json_parse((const char *)answer.body.bytes, answer.body.length, RESPONSE_DEPTH, value, &problem) == 0;
    gs_buffer_close(&args);
    gs_buffer_close(&answer.body);
    return has_run ? gs_map_get(gs_map_get(gs_contents_of(value), "event"), "changes") : (struct gs_slice){0};
}

/* A timer runs in the shard of its aggregate. */
static bool examine_timer(struct check *check, struct gs_slice timer) {
    struct gs_buffer value = {0};
    const struct gs_slice changes = try_timer(check, timer, &value);
    struct placed found[2];
    place(check, timer, &found[0]);
    examine_changes(check, &check->timers, gs_map_text(timer, "action"), changes, found, 1);
    check->unknown_timers += changes.length == 0 ? 1 : 0;
    gs_buffer_close(&value);
    return true;
}

/* A release before 0.4 has no timers. */
static int examine_timers(struct check *check) {
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    const int error =
        gs_http_client_call(check->client, "GET", "/timers?limit=1", (struct gs_slice){0}, NULL, &answer, &problem);
    gs_buffer_close(&answer.body);
    check->lacks_timers = check->lacks_timers || (error == 0 && answer.status == 403);
    return error == 0 && (answer.status == 403 || answer.status == 404)
               ? 0
               : visit_pages(check, "/timers?", "items", check->events_per_shard, examine_timer);
}

static bool is_successor(const struct check *check, uint32_t index) {
    const uint32_t predecessor = check->shards.count > 0 ? index % check->shards.count : 0;
    return predecessor >= check->shards.first && predecessor < check->shards.end;
}

static void write_crossing(const struct crossing *crossing, const char *name, const char *unit, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, name, crossing->event_type);
    gs_json_uint(out, unit, crossing->events);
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
    gs_json_uint(&out, "events", check->events.examined);
    gs_json_uint(&out, "crossShardEvents", check->events.found);
    gs_json_array(&out, "crossShard");
    for (uint32_t i = 0; i < check->events.count; i++) {
        write_crossing(&check->events.of_type[i], "eventType", "events", &out);
    }
    gs_json_end_array(&out);
    if (check->timers.examined > 0) {
        gs_json_uint(&out, "timers", check->timers.examined);
        gs_json_uint(&out, "undeterminedTimers", check->unknown_timers);
        gs_json_array(&out, "crossShardTimers");
        for (uint32_t i = 0; i < check->timers.count; i++) {
            write_crossing(&check->timers.of_type[i], "action", "timers", &out);
        }
        gs_json_end_array(&out);
    }
    gs_json_end_object(&out);
    gs_cli_print_line(stdout, &out);
}

static const char *plural(uint64_t count) {
    return count == 1 ? "" : "s";
}

static void print_crossings(const struct crossings *all, const char *unit, const char *fate) {
    if (all->found == 0) {
        gs_print("None of them would span shards.\n");
        return;
    }
    gs_print("%" PRIu64 " of them %s with cross_shard:\n", all->found, fate);
    for (uint32_t i = 0; i < all->count; i++) {
        const struct crossing *crossing = &all->of_type[i];
        const struct placed *example = crossing->example;
        gs_print("  %s: %" PRIu64 " %s%s, for example on %s/%s (shard %u) and %s/%s (shard %u)\n", crossing->event_type,
                 crossing->events, unit, plural(crossing->events), example[0].type, example[0].id, example[0].shard,
                 example[1].type, example[1].id, example[1].shard);
    }
    if (all->count == EVENT_TYPES_MAX) {
        gs_print("  (the list is limited to %d event types)\n", EVENT_TYPES_MAX);
    }
}

static void print_text(const struct check *check) {
    for (uint32_t i = 0; i < check->count; i++) {
        if (is_successor(check, i)) {
            gs_print("shard %u/%u: %" PRIu64 " aggregate%s (%.1f%%)\n", i, check->count, check->shares[i],
                     plural(check->shares[i]),
                     check->aggregates > 0 ? 100.0 * (double)check->shares[i] / (double)check->aggregates : 0.0);
        }
    }
    gs_print("Examined %" PRIu64 " recent event%s (at most %" PRIu64 " per shard; see --events).\n",
             check->events.examined, plural(check->events.examined), check->events_per_shard);
    print_crossings(&check->events, "event", "would have been rejected");
    if (check->timers.examined > 0) {
        gs_print("Examined %" PRIu64 " pending timer%s with dry runs.\n", check->timers.examined,
                 plural(check->timers.examined));
        print_crossings(&check->timers, "timer", "would fail");
    }
    if (check->unknown_timers > 0) {
        gs_print("%" PRIu64
                 " dry run%s failed or changed nothing, so those timers may still span shards when they are due.\n",
                 check->unknown_timers, plural(check->unknown_timers));
    }
    if (check->events.found > 0 || check->timers.found > 0) {
        gs_print("Give aggregates that change together the same tag, as in realm7::ada, or write them separately.\n");
    }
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
        status = visit_pages(check, "/history?order=desc&", "events", check->events_per_shard, examine_event);
        status = status != 0 ? status : examine_timers(check);
        status = status != 0 ? status : count_aggregates(check);
    }
    if (status != 0) {
        return NO_REPORT;
    }
    (json ? print_json : print_text)(check);
    if (check->lacks_timers) {
        (void)gs_cli_fail("split", "warning: pending timers were not examined, because the token may not list them");
    }
    return check->events.found > 0 || check->timers.found > 0 ? 1 : 0;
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
