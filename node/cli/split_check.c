#include "node/cli/split_check.h"

#include "gossip/batch.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "node/model/split.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    DEFAULT_EVENTS = 100000,
    EVENT_TYPES_MAX = 1000, /* that the report names */
    PAGE = 1000,
    PATH_SIZE = 1024,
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
    struct gs_cli_client pages, other; /* a page stays valid during other requests */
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

/* Returns an exit status. */
static int fetch(struct gs_cli_client *client, const char *path) {
    for (int i = 1; gs_http_may_try_again(0, gs_cli_send(client, "GET", NULL, "%s", path)) && i < TRIES; i++) {
        gs_cli_pause(PAUSE_MS);
    }
    if (client->answer.status != 0 && client->answer.status != 200) {
        gs_http_answer_refusal(&client->answer, client->problem.detail, sizeof client->problem.detail);
    } else if (client->json.length > 0) {
        return 0;
    }
    return gs_cli_fail("split", "GET %s%s: %s", client->shards->url, path, client->problem.detail);
}

/* Passes the items of the list `member` to `visit`, page by page, until it has returned true `most` times. `query` ends
 * with ? or &. */
static int visit_pages(struct check *check, const char *query, const char *member, uint64_t most,
                       bool (*visit)(struct check *check, struct gs_slice item)) {
    struct gs_slice next = gs_characters_of("");
    do {
        char path[PATH_SIZE];
        (void)snprintf(path, sizeof path, "%slimit=%d%s%.*s", query, PAGE, next.length > 0 ? "&cursor=" : "",
                       (int)next.length, (const char *)next.bytes);
        if (fetch(&check->pages, path) != 0) {
            return 1;
        }
        for (struct gs_items each = gs_show_items(check->pages.json, member); most > 0 && gs_items_next(&each);) {
            most -= visit(check, each.value) ? 1 : 0;
        }
        next = gs_map_text(check->pages.json, "next");
    } while (most > 0 && next.length > 0);
    return 0;
}

static bool count_aggregate(struct check *check, struct gs_slice item) {
    check->shares[gs_shard_of(gs_map_text(item, "aggregateId"), check->count)]++;
    check->aggregates++;
    return true;
}

static int count_aggregates(struct check *check) {
    int status = fetch(&check->other, "/state");
    const struct gs_slice response = check->other.json;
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

/* Returns the changes of a dry run of the timer's action, which are in `check->other`, or an empty slice. */
static struct gs_slice try_timer(struct check *check, struct gs_slice timer) {
    const struct gs_slice action = gs_map_text(timer, "action");
    const struct gs_slice player = gs_map_text(timer, "player");
    struct gs_buffer args = {0};
    gs_json_value(&args, NULL, gs_map_get(timer, "args"));
    const long code = gs_cli_send(&check->other, "POST", &args, "/actions/%.*s?dryRun=true%s%.*s", (int)action.length,
                                  (const char *)action.bytes, player.length > 0 ? "&player=" : "", (int)player.length,
                                  player.length > 0 ? (const char *)player.bytes : "");
    gs_buffer_close(&args);
    return code == 200 ? gs_map_get(gs_map_get(check->other.json, "event"), "changes") : (struct gs_slice){0};
}

/* A timer runs in the shard of its aggregate. */
static bool examine_timer(struct check *check, struct gs_slice timer) {
    const struct gs_slice changes = try_timer(check, timer);
    struct placed found[2];
    place(check, timer, &found[0]);
    examine_changes(check, &check->timers, gs_map_text(timer, "action"), changes, found, 1);
    check->unknown_timers += changes.length == 0 ? 1 : 0;
    return true;
}

static int examine_timers(struct check *check) {
    const long code = gs_cli_send(&check->other, "GET", NULL, "/timers?limit=1");
    check->lacks_timers = check->lacks_timers || code == 403;
    return code == 403 ? 0 : visit_pages(check, "/timers?", "items", check->events_per_shard, examine_timer);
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
    struct gs_sharding sharding = {0};
    struct gs_problem problem = {0};
    if (gs_sharding_read(shards->url, shards->token, TIMEOUT_S, &sharding, &problem) != 0) {
        return gs_cli_fail("split", "%s: %s", shards->url, problem.detail);
    }
    if (!gs_shard_descends((struct gs_shard){.count = check->count}, (struct gs_shard){.count = sharding.count})) {
        return gs_cli_usage("split", "the deployment has %u shards, so --check needs a larger multiple of %u, not %u",
                            sharding.count, sharding.count, check->count);
    }
    return sharding.is_router ? gs_shards_select_in(shards, &sharding) : gs_shards_select_one(shards);
}

static int run(struct check *check, bool json) {
    int status = select_shards(check);
    while (status == 0 && gs_shards_next(&check->shards)) {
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
    struct gs_shards shards = options->shards;
    uint64_t count = 0;
    uint64_t events = DEFAULT_EVENTS;
    if (!gs_option_number("split", "check", options->count, 2, GS_SHARDS_MAX, &count) ||
        (options->events != NULL && !gs_option_number("split", "events", options->events, 1, INT64_MAX, &events)) ||
        !gs_connection_read_token(&shards)) {
        return NO_REPORT;
    }
    struct check *check = calloc(1, sizeof *check);
    check->shards = shards;
    check->pages.shards = check->other.shards = &check->shards;
    check->count = (uint32_t)count;
    check->events_per_shard = events;
    const int status = run(check, options->json);
    gs_cli_client_close(&check->pages);
    gs_cli_client_close(&check->other);
    free(check);
    return status;
}
