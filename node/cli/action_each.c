#include "node/cli/action_each.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/bulk.h"
#include "node/cli/command_line.h"
#include "node/cli/request.h"
#include "node/cli/subject_path.h"

#include <inttypes.h>
#include <string.h>

/* A call can wait a round trip for its home, so the rate depends on the number of connections. These
 * take a third of the waits for homes that a node allows by default. */
enum { CONNECTIONS = 64, PARTS_MAX = 10000, PATH_SIZE = 1024, LINK_ATTEMPTS = 15, LINK_PAUSE_MS = 200 };

#define UNUSED_RUN "gs.dry-run"

struct aggregate {
    struct aggregate *next;
    struct gs_shard shard;
    struct gs_slice id; /* an encoded string */
};

struct run {
    const struct gs_each_options *options;
    char path[PATH_SIZE];
    struct gs_arena arena;
    struct aggregate *first, **end;
    uint64_t count;
    bool has_schema;     /* looked up only while `count` is 0 */
    struct gs_bulk bulk; /* its lock guards the remaining members */
    uint64_t called, skipped, failed;
    struct gs_buffer failures;
};

struct search {
    const struct gs_shards *shards;
    struct gs_sender_connection connection;
    struct gs_buffer response;
    struct gs_problem problem;
};

static int get(struct search *search, const char *path) {
    return gs_bulk_fetch(&search->connection, search->shards->current, path, (struct gs_slice){0}, &search->response,
                         &search->problem);
}

static int get_schema(struct search *search, const char *type) {
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "/schema/%s", type);
    return get(search, path);
}

/* A home arrives with the records of earlier calls. Without homes, only replication brings them. */
static int catch_up(const struct gs_each_options *options, struct search *search) {
    bool is_incomplete = false;
    const int unavailable = gs_bulk_catch_up(search->shards, false, &is_incomplete, &search->problem);
    if (unavailable != 0 || !is_incomplete) {
        return unavailable;
    }
    const bool needs_all =
        !options->is_dry_run && (get_schema(search, options->type) != 0 ||
                                 !gs_slice_is(gs_map_text(gs_contents_of(&search->response), "writes"), "home"));
    search->problem.code = 0;
    for (int left = needs_all ? LINK_ATTEMPTS : 1; left > 0; left--) { /* a node that has just started has no links */
        is_incomplete = false;
        const int error = gs_bulk_catch_up(search->shards, left == 1, &is_incomplete, &search->problem);
        if (error != 0 || !is_incomplete || !needs_all) {
            return error;
        }
        gs_cli_pause(LINK_PAUSE_MS);
    }
    return gs_problem_set(&search->problem, GS_EIO, "",
                          "%s has no homes, so the run could repeat calls that were made there; nothing was called",
                          options->type);
}

/* The search ends before the first call, so it never finds what the run creates. */
static int find_aggregates(struct run *run, struct search *search) {
    struct gs_slice cursor = gs_characters_of("");
    do {
        struct gs_buffer path = {0};
        gs_buffer_printf(&path, "/state/%s?limit=1000&fields=/id&outline=1", run->options->type);
        for (uint32_t i = 0; i < run->options->filter_count; i++) {
            gs_buffer_text(&path, "&where=");
            gs_percent_encode(run->options->filters[i], &path);
        }
        gs_buffer_printf(&path, "%s%.*s%c", cursor.length > 0 ? "&cursor=" : "", (int)cursor.length,
                         (const char *)cursor.bytes, '\0');
        const int error = get(search, (const char *)path.bytes);
        gs_buffer_close(&path);
        if (error != 0) {
            return error;
        }
        const struct gs_slice page = gs_contents_of(&search->response);
        for (struct gs_items each = gs_items_of(gs_map_get(page, "items")); gs_items_next(&each); run->count++) {
            struct aggregate found = {.shard = search->shards->current, .id = gs_map_get(each.value, "aggregateId")};
            found.id.bytes = gs_arena_copy(&run->arena, found.id.bytes, found.id.length);
            *run->end = gs_arena_copy(&run->arena, &found, sizeof found);
            run->end = &(*run->end)->next;
        }
        cursor = gs_map_text(page, "next");
    } while (cursor.length > 0);
    return 0;
}

static int search_shard(struct run *run, const struct gs_shards *shards) {
    struct search search = {.shards = shards, .connection.client = gs_http_client_new(shards->url, shards->token)};
    int error = catch_up(run->options, &search);
    error = error != 0 ? error : find_aggregates(run, &search);
    if (error == 0 && run->count == 0) {
        error = get_schema(&search, run->options->type);
        run->has_schema = run->has_schema || error == 0;
        error = error == GS_EIO && search.connection.answer.status == 404 ? 0 : error;
    }
    gs_buffer_close(&search.response);
    gs_sender_disconnect(&search.connection);
    return error == 0 ? 0 : gs_cli_fail("action", "%s", search.problem.detail);
}

/* Completes `job->why`, and stops the shard if no other aggregate would fare better. */
static void explain(struct gs_bulk_job *job) {
    const struct gs_slice response = gs_contents_of(&job->response);
    const struct gs_slice reason = gs_map_text(response, "reason");
    const struct gs_slice field = gs_map_text(response, "field");
    const size_t length = strlen(job->why);
    const bool is_id = gs_slice_is(field, "/id");
    if (gs_bulk_has_code(job, "guard_failed") && reason.length > 0) {
        (void)snprintf(job->why, sizeof job->why, "rejected: %.*s", (int)reason.length, (const char *)reason.bytes);
    } else if (field.length > 0) {
        (void)snprintf(job->why + length, sizeof job->why - length, " (%.*s)", (int)field.length,
                       (const char *)field.bytes);
    }
    if (is_id && strstr(job->why, "is not an argument") != NULL) {
        gs_bulk_stop(job, "the action's \"args\" must declare \"id\": {\"value\":\"string\"}");
    } else if ((job->connection->answer.status == 400 && !is_id && strstr(job->why, "(/changes/") == NULL) ||
               gs_bulk_has_code(job, "not_found") || gs_bulk_has_code(job, "region_too_old") ||
               gs_bulk_has_code(job, "volatile_type")) {
        gs_bulk_stop(job, job->why);
    }
}

/* Returns false with the reason in `job->why`. */
static bool call_parts(const struct run *run, struct gs_bulk_job *job, const struct gs_buffer *body) {
    for (int part = 1; !gs_bulk_is_stopped(job); part++) {
        if (!gs_bulk_post(job, run->path, body)) {
            explain(job);
            return false;
        }
        const struct gs_slice response = gs_contents_of(&job->response);
        if (run->options->is_dry_run || !gs_item_is_true(gs_map_get(gs_map_get(response, "result"), "again"))) {
            return true;
        }
        if (part == PARTS_MAX || gs_map_get(response, "eventId").length == 0) {
            (void)snprintf(job->why, sizeof job->why, "call %d returned \"again\"%s", part,
                           part == PARTS_MAX ? ", and no more are made" : ", but changed nothing");
            return false;
        }
    }
    return false;
}

static void call_for(void *context, struct gs_sender_connection *connection, void *item) {
    struct run *run = context;
    const struct aggregate *aggregate = item;
    struct gs_bulk_job job = {.bulk = &run->bulk, .connection = connection, .shard = aggregate->shard};
    struct gs_buffer args = {0};
    struct gs_buffer body = {0};
    gs_buffer_append(&args, run->options->args.bytes, run->options->args.length);
    gs_items_set(&args, gs_characters_of("id"), aggregate->id);
    gs_json_write(gs_contents_of(&args), &body);
    const bool is_done = call_parts(run, &job, &body);
    pthread_mutex_lock(&run->bulk.lock);
    if (is_done) {
        ++*(gs_item_is_true(gs_map_get(gs_contents_of(&job.response), "skipped")) ? &run->skipped : &run->called);
    } else if (!gs_bulk_is_stopped(&job)) {
        run->failed++;
        gs_buffer_printf(&run->failures, "%s/", run->options->type);
        gs_terminal_escape(gs_item_text(aggregate->id), &run->failures);
        gs_buffer_text(&run->failures, ": ");
        gs_terminal_escape(gs_characters_of(job.why), &run->failures);
        gs_buffer_byte(&run->failures, '\n');
    }
    gs_progress_update(&run->bulk.progress, run->called + run->skipped + run->failed);
    pthread_mutex_unlock(&run->bulk.lock);
    gs_buffer_close(&job.response);
    gs_buffer_close(&body);
    gs_buffer_close(&args);
}

static int call_all(struct run *run, struct gs_shards *shards, const char *advice) {
    struct gs_sender *sender = gs_sender_open(shards->url, shards->token, CONNECTIONS, call_for, run);
    if (sender == NULL) {
        return gs_cli_fail("action", "cannot start a thread");
    }
    gs_bulk_catch_interrupts();
    gs_progress_start(&run->bulk.progress, "calling", "aggregates", run->count, false);
    for (struct aggregate *each = run->first; each != NULL; each = each->next) {
        gs_sender_put(sender, each);
    }
    gs_sender_close(sender);
    const uint64_t reached = run->called + run->skipped + run->failed;
    gs_progress_finish(&run->bulk.progress, reached);
    gs_print_lines(stdout, gs_contents_of(&run->failures));
    gs_print("%s %s for %" PRIu64 " of %" PRIu64 " aggregates; %" PRIu64 " were already done, %" PRIu64 " failed.\n",
             run->options->is_dry_run ? "Would call" : "Called", run->options->action, run->called, run->count,
             run->skipped, run->failed);
    const int status = gs_bulk_finish(&run->bulk, shards, run->count - reached, advice);
    return status == 0 && run->failed > 0 ? gs_cli_fail("action", "some calls failed; %s", advice) : status;
}

int gs_action_run_each(const struct gs_each_options *options, struct gs_shards *shards) {
    struct run run = {.options = options, .end = &run.first, .bulk.lock = PTHREAD_MUTEX_INITIALIZER};
    const char *advice = options->is_dry_run ? "nothing was written" : "to continue, run the same command again";
    (void)snprintf(run.path, sizeof run.path, "/actions/%s?each=%s&run=%s%s%s", options->action, options->type,
                   options->run != NULL ? options->run : UNUSED_RUN, options->is_dry_run ? "&dryRun=true" : "",
                   options->skips_rules ? "&skipRules=true" : "");
    int status = gs_shards_select_all(shards);
    if (status != 0) {
        return status;
    }
    while (gs_shards_next(shards)) {
        gs_shards_record(shards, search_shard(&run, shards));
    }
    if (shards->failed == 0 && run.count == 0 && !run.has_schema) {
        status = gs_cli_fail("action", "the type %s has no aggregates and no schema; check its name", options->type);
    } else if (shards->failed != gs_shards_selected(shards)) {
        status = call_all(&run, shards, advice);
    }
    gs_buffer_close(&run.failures);
    gs_arena_close(&run.arena);
    return gs_shards_finish(shards, advice) != 0 ? 1 : status;
}
