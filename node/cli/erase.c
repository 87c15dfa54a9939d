/* `globalstate erase`: erases one aggregate in all regions. With --actor, it instead removes the data and metadata of
 * one subject's events from the logs of running nodes, or from a stopped node's log. Running nodes can also hide
 * the subject's name. */
#include "node/history/erase.h"
#include "node/base/system/terminal.h"
#include "node/cli/aggregate_path.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/subject_path.h"
#include "node/store/engine.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { ANSWER_DEPTH = 4, OVERLOADED = 503, TRIES = 20, PAUSE_MS = 250 };

struct subject {
    const char *name;
    bool hides_actor; /* it is requested, … */
    bool is_hidden;   /* … and the current node has confirmed it */
};

static void print_what_stays(const struct subject *subject) {
    gs_print("%s\n", subject->is_hidden
                         ? "Responses of all regions now hide this actor in its past events and audit entries."
                         : "Responses still show this actor, unless it was hidden earlier (--hide-actor with --url).");
    gs_print("The signed log keeps the actor and its operations until retention purges the events (GS_RETENTION).\n"
             "On disk, the audit log and its damaged copies keep the subject and its addresses (GS_AUDIT_DAYS).\n"
             "No state has changed: what the subject wrote to shared aggregates stays readable.\n"
             "Erase its own aggregates with: globalstate erase TYPE/ID\n");
    if (subject->is_hidden) {
        gs_print("If the subject is a player, its pending timers are canceled.\n");
    }
}

static void on_progress(void *context, uint64_t done) {
    gs_progress_update(context, done);
}

static void print_report(const char *where, struct gs_shard shard, const struct gs_erasure_report *report,
                         bool is_hidden, bool json) {
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        if (where != NULL) {
            gs_json_text(&out, "url", where);
        }
        gs_shard_write_member(shard, &out);
        gs_json_uint(&out, "events", report->events);
        gs_json_uint(&out, "erased", report->erased);
        gs_json_uint(&out, "records", report->records);
        if (is_hidden) {
            gs_json_bool(&out, "actorHidden", true);
        }
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
    } else {
        gs_shard_print_label(shard);
        gs_print("%s%s%" PRIu64 " events of this actor; the data of %" PRIu64 " was erased, in %" PRIu64 " records\n",
                 where != NULL ? where : "", where != NULL ? ": " : "", report->events, report->erased,
                 report->records);
    }
}

static int erase_store(const char *url, const char *actor, bool json) {
    struct gs_store *store = NULL;
    struct gs_problem problem = {0};
    if (gs_store_open_existing(url, &store, &problem) != 0) {
        return gs_cli_fail("erase", "%s", problem.detail);
    }
    struct gs_progress progress;
    struct gs_erasure_report report = {0};
    const struct gs_erasure erasure = {
        .actor = gs_slice_make(actor, strlen(actor)), .progress = on_progress, .context = &progress};
    gs_progress_start(&progress, "scanning", "records", 0, json);
    int error = gs_erase_actor(store, &erasure, &report);
    int status = 0;
    if (error != 0) {
        status = gs_cli_fail("erase", "after %" PRIu64 " events: %s", report.erased, gs_error_message(error));
    } else {
        print_report(NULL, (struct gs_shard){0}, &report, false, json);
    }
    store->methods->close(store);
    return status;
}

static uint64_t number_of(struct gs_slice map, const char *name) {
    struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_value_kind(value) == GS_KIND_INT ? gs_read_uint(&reader) : 0;
}

static bool is_true(struct gs_slice map, const char *name) {
    struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_read_bool(&reader);
}

/* One piece of the log; a node that is busy is asked again. */
static int call(struct gs_region_view *region, const char *path, const struct gs_buffer *body,
                struct gs_buffer *ret_value) {
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    int status = 0;
    for (int i = 0; i < TRIES && (i == 0 || answer.status == OVERLOADED); i++) {
        static const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000L};
        if (i > 0) {
            nanosleep(&pause, NULL);
        }
        if (gs_http_client_call(region->client, "POST", path, gs_slice_make(body->bytes, body->length), NULL, &answer,
                                &problem) != 0) {
            status = gs_cli_fail("erase", "%s: %s", region->url, problem.detail);
            break;
        }
    }
    if (status == 0 && answer.status != 200) {
        status = gs_cli_fail("erase", "%s returned %ld: %.*s", region->url, answer.status, (int)answer.body.length,
                             (const char *)answer.body.bytes);
    } else if (status == 0 && gs_json_parse((const char *)answer.body.bytes, answer.body.length, ANSWER_DEPTH,
                                            ret_value, &problem) != 0) {
        status = gs_cli_fail("erase", "%s returned invalid JSON: %s", region->url, problem.detail);
    }
    gs_buffer_close(&answer.body);
    return status;
}

/* The body for the next piece; false at the end. */
static bool go_on(struct gs_slice answer, struct gs_buffer *body) {
    struct gs_slice next = gs_map_get(answer, "next");
    struct gs_reader reader;
    if (gs_value_kind(next) != GS_KIND_STR) {
        return false;
    }
    gs_reader_init(&reader, next.bytes, next.length);
    struct gs_slice cursor = gs_read_str(&reader, SIZE_MAX);
    body->length = 0;
    gs_json_object(body, NULL);
    gs_json_slice(body, "cursor", cursor);
    gs_json_end_object(body);
    return true;
}

static int erase_region(const char *url, const char *token, struct gs_shard shard, struct subject *subject, bool json) {
    struct gs_region_view region = {0};
    struct gs_erasure_report report = {0};
    struct gs_progress progress;
    struct gs_buffer path = {0};
    struct gs_buffer body = {0};
    if (gs_region_open(&region, url, token) != 0) {
        return gs_cli_fail("erase", "out of memory");
    }
    gs_http_client_name_shard(region.client, shard);
    gs_subject_path_write(subject->name, "erase", &path);
    gs_buffer_byte(&path, '\0');
    gs_buffer_text(&body, subject->hides_actor ? "{\"hideActor\":true}" : "{}");
    subject->is_hidden = false;
    gs_progress_start(&progress, "scanning", "records", 0, json);
    int status = path.failed != 0 ? gs_cli_fail("erase", "out of memory") : 0;
    for (bool more = true; status == 0 && more;) {
        struct gs_buffer value = {0};
        status = call(&region, (const char *)path.bytes, &body, &value);
        struct gs_slice answer = gs_slice_make(value.bytes, value.length);
        if (status == 0) {
            subject->is_hidden = subject->is_hidden || is_true(answer, "actorHidden");
            report.events += number_of(answer, "events");
            report.erased += number_of(answer, "erased");
            report.records += number_of(answer, "records");
            progress.total = number_of(answer, "of");
            gs_progress_update(&progress, number_of(answer, "lookedThrough"));
            more = go_on(answer, &body);
        }
        gs_buffer_close(&value);
    }
    if (status == 0) {
        print_report(url, shard, &report, subject->is_hidden, json);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_region_close(&region);
    return status;
}

/* A subject's events can be in any shard. */
static int erase_shards(const char *url, const char *token, const char *shard, struct subject *subject, bool json) {
    struct gs_shards shards = {.command = "erase", .url = url, .token = token, .option = shard};
    int status = gs_shards_select_all(&shards);
    while (status == 0 && gs_shards_next(&shards)) {
        gs_shards_record(&shards, erase_region(url, token, shards.current, subject, json));
    }
    return status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
}

/* Each region has a copy of its own: one that fails keeps none of the others from it. */
static int erase_regions(const char *const *urls, uint32_t count, const char *token_file, const char *shard,
                         struct subject *subject, bool json) {
    struct gs_buffer token = {0};
    int status = gs_region_token("erase", token_file, &token) != 0 ? 1 : 0;
    for (uint32_t i = 0; i < count && (i > 0 || status == 0); i++) {
        int failed = erase_shards(urls[i], (const char *)token.bytes, shard, subject, json);
        status = status != 0 ? status : failed;
    }
    gs_buffer_close(&token);
    return status;
}

/* After a split, every shard's log has the aggregate's values. The shard that has already recorded the erasure does not
 * record it again. */
static int send_to_all(struct gs_shards *shards, struct gs_region_view *region, const char *path,
                       const struct gs_buffer *body) {
    if (gs_shards_select_all(shards) != 0) {
        return gs_cli_fail("erase", "only one shard has received the erasure, but after a split every shard needs it");
    }
    while (gs_shards_next(shards)) {
        struct gs_buffer value = {0};
        gs_http_client_name_shard(region->client, shards->current);
        gs_shards_record(shards, call(region, path, body, &value));
        gs_buffer_close(&value);
    }
    return gs_shards_finish(shards, GS_SHARDS_REPEAT);
}

static int erase_aggregate(const char *name, const char *reason, const char *url, const char *token_file,
                           const char *shard, bool json) {
    char path[GS_AGGREGATE_PATH_SIZE];
    struct gs_region_view region = {0};
    struct gs_buffer token = {0};
    struct gs_buffer body = {0};
    struct gs_buffer value = {0};
    if (!gs_aggregate_path(name, "erase", path)) {
        return 2;
    }
    gs_json_object(&body, NULL);
    gs_json_text(&body, "reason", reason);
    gs_json_end_object(&body);
    int status = gs_region_token("erase", token_file, &token) != 0 ? 1 : 0;
    if (status == 0 && (body.failed != 0 || gs_region_open(&region, url, (const char *)token.bytes) != 0)) {
        status = gs_cli_fail("erase", "out of memory");
    }
    struct gs_shards shards = {.command = "erase", .url = url, .token = (const char *)token.bytes, .option = shard};
    if (status == 0 && shard != NULL) {
        status = gs_shards_select_one(&shards);
        gs_http_client_name_shard(region.client, shards.current);
    }
    status = status != 0 ? status : call(&region, path, &body, &value);
    if (status == 0 && shard == NULL && is_true(gs_slice_make(value.bytes, value.length), "needsAllShards")) {
        status = send_to_all(&shards, &region, path, &body);
    }
    if (status == 0 && json) {
        struct gs_buffer line = {0};
        gs_json_value(&line, NULL, gs_slice_make(value.bytes, value.length));
        gs_cli_print_line(stdout, &line);
    } else if (status == 0) {
        if (shard != NULL) {
            gs_shard_print_label(shards.current);
        }
        gs_print("%s is erased; GET %s reports each region's progress on disk\n", name, path);
    }
    gs_buffer_close(&value);
    gs_buffer_close(&body);
    gs_buffer_close(&token);
    gs_region_close(&region);
    return status;
}

int gs_cli_erase(int argc, char **argv) {
    const char *urls[GS_REGIONS_MAX] = {"http://127.0.0.1:8087"};
    const char *store = NULL;
    const char *actor = NULL;
    const char *token_file = NULL;
    const char *reason = NULL;
    const char *name = NULL;
    const char *shard = NULL;
    struct gs_option options[] = {
        {"actor", &actor, 1, 0, "erase the data and metadata of this subject's events; for a player, hide the actor"},
        {"url", urls, GS_REGIONS_MAX, 0,
         "URL of a running node (default for TYPE/ID: http://127.0.0.1:8087); for an actor that is not hidden, repeat "
         "for every region"},
        {"token-file", &token_file, 1, 0, "file containing a JWT with scope admin"},
        {"store", &store, 1, 0, "with --actor: store of a stopped node, in DATABASE_URL format"},
        {"json", NULL, 1, 0, "print JSON"},
        {"reason", &reason, 1, 0, "with TYPE/ID: the reason, which is retained permanently"},
        {"shard", &shard, 1, 0, "with --url: cover only this shard (default: all shards, through the router)"},
        {"hide-actor", NULL, 1, 0, "with --actor and --url: also hide an actor that is not a player"},
        {NULL, NULL, 0, 0, NULL},
    };
    uint32_t words = 0;
    int parsed = gs_options_parse(
        "erase",
        "TYPE/ID [--reason TEXT] [--url URL] [--token-file FILE] [--shard I] [--json]\n"
        "   or: globalstate erase --actor SUBJECT (--url URL… [--token-file FILE] [--shard I] [--hide-actor] | "
        "--store URL) [--json]",
        argc, argv, options, &name, 1, &words);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    bool json = options[4].count > 0;
    if (name != NULL && (actor != NULL || store != NULL || options[1].count > 1)) {
        return gs_cli_usage("erase",
                            "TYPE/ID takes one --url, and neither --actor nor --store: the erasure replicates");
    }
    if (shard != NULL && store != NULL) {
        return gs_cli_usage("erase", "--shard applies only to --url");
    }
    struct subject subject = {.name = actor, .hides_actor = options[7].count > 0};
    if (subject.hides_actor && (name != NULL || store != NULL)) {
        return gs_cli_usage("erase", "--hide-actor applies only to --actor with --url");
    }
    if (name != NULL) {
        return erase_aggregate(name, reason != NULL ? reason : "erased from the command line", urls[0], token_file,
                               shard, json);
    }
    if (actor == NULL || reason != NULL || (store == NULL) == (options[1].count == 0)) {
        return gs_cli_usage("erase", "give TYPE/ID, or --actor and exactly one of --url and --store");
    }
    int status = store != NULL ? erase_store(store, actor, json)
                               : erase_regions(urls, options[1].count, token_file, shard, &subject, json);
    if (status == 0 && !json) {
        print_what_stays(&subject);
    }
    return status;
}
