#include "node/cli/bulk.h"

#include "node/base/items.h"
#include "node/cli/command_line.h"
#include "node/cli/convergence.h"

#include <globalstate/json_response.h>

#include <inttypes.h>
#include <signal.h>
#include <string.h>

enum { CONFLICTS_MAX = 3, BUSY_HOMES_MAX = 25, CATCH_UP_MS = 10000 };

static atomic_bool is_interrupted;

static void interrupt(int number) {
    (void)number;
    atomic_store(&is_interrupted, true);
}

void gs_bulk_catch_interrupts(void) {
    const struct sigaction action = {.sa_handler = interrupt, .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

bool gs_bulk_is_interrupted(void) {
    return atomic_load(&is_interrupted);
}

bool gs_bulk_is_stopped(const struct gs_bulk_job *job) {
    return atomic_load(&is_interrupted) || (atomic_load(&job->bulk->failed_shards) >> job->shard.index & 1) != 0;
}

void gs_bulk_stop(struct gs_bulk_job *job, const char *why) {
    pthread_mutex_lock(&job->bulk->lock);
    if (atomic_fetch_or(&job->bulk->failed_shards, UINT64_C(1) << job->shard.index) == 0) {
        gs_problem_set(&job->bulk->failure, GS_EIO, "", "%s", why);
    }
    pthread_mutex_unlock(&job->bulk->lock);
}

bool gs_bulk_has_code(const struct gs_bulk_job *job, const char *code) {
    return gs_slice_is(gs_map_text(gs_contents_of(&job->response), "code"), code);
}

/* A timer outruns a rollback until the operator deletes it. */
static bool is_outrun(const struct gs_bulk_job *job) {
    return gs_bulk_has_code(job, "version_conflict") &&
           gs_slice_is(gs_map_text(gs_contents_of(&job->response), "field"), "/follow");
}

/* Also parses the response. */
static bool should_retry(void *context, const struct gs_sender_connection *connection) {
    struct gs_bulk_job *job = context;
    const struct gs_buffer *body = &connection->answer.body;
    job->response.length = 0;
    if (connection->error != 0 || body->length == 0 ||
        gs_json_parse_response(gs_contents_of(body), &job->response, NULL) != 0) {
        job->response.length = 0;
    }
    if (gs_bulk_is_stopped(job) || gs_bulk_has_code(job, "draining") || gs_bulk_has_code(job, "region_retired") ||
        is_outrun(job)) {
        return false;
    }
    if (gs_bulk_has_code(job, "home_unreachable")) { /* the response names the home only if that is down */
        return gs_map_get(gs_contents_of(&job->response), "home").length == 0 && ++job->conflicts < BUSY_HOMES_MAX;
    }
    return gs_bulk_has_code(job, "version_conflict")
               ? ++job->conflicts < CONFLICTS_MAX
               : gs_http_may_try_again(connection->error, connection->answer.status);
}

bool gs_bulk_post(struct gs_bulk_job *job, const char *path, const struct gs_buffer *body) {
    const struct gs_sender_request request = {.method = "POST",
                                              .path = path,
                                              .body = gs_contents_of(body),
                                              .shard = job->shard,
                                              .should_retry = should_retry,
                                              .context = job};
    job->conflicts = 0;
    const int error = gs_sender_send(job->connection, &request);
    if (error != 0) {
        gs_bulk_stop(job, job->connection->problem.detail);
        return false;
    }
    const long status = job->connection->answer.status;
    if (status == 200 && job->response.length > 0) {
        return true;
    }
    gs_http_answer_refusal(&job->connection->answer, job->why, sizeof job->why);
    /* A rollback that would break a rule is forbidden only for these events. */
    const bool lacks_access =
        status == 403 && !gs_slice_is(gs_map_text(gs_contents_of(&job->response), "field"), "/events");
    if (job->response.length == 0 || status == 401 || lacks_access || status == 421 || is_outrun(job) ||
        (gs_http_may_try_again(0, status) && !gs_bulk_has_code(job, "home_unreachable"))) {
        gs_bulk_stop(job, job->why);
    }
    return false;
}

int gs_bulk_finish(struct gs_bulk *bulk, struct gs_shards *shards, uint64_t left, const char *advice) {
    (void)fflush(stdout);
    shards->failed |= atomic_load(&bulk->failed_shards);
    return left == 0
               ? 0
               : gs_cli_fail(shards->command, "stopped with %" PRIu64 " %s left (%s); %s", left, bulk->progress.unit,
                             atomic_load(&is_interrupted) ? "interrupted" : bulk->failure.detail, advice);
}

int gs_bulk_fetch(struct gs_sender_connection *connection, struct gs_shard shard, const char *path,
                  struct gs_slice body, struct gs_buffer *response, struct gs_problem *problem) {
    const struct gs_sender_request request = {
        .method = body.length > 0 ? "POST" : "GET", .path = path, .body = body, .shard = shard};
    const struct gs_http_answer *answer = &connection->answer;
    if (gs_sender_send(connection, &request) != 0) {
        *problem = connection->problem;
        return GS_EIO;
    }
    if (answer->status != 200) {
        char why[GS_PROBLEM_DETAIL_MAX];
        gs_http_answer_refusal(answer, why, sizeof why);
        return gs_problem_set(problem, GS_EIO, "", "%.*s returned %s", (int)strcspn(path, "?"), path, why);
    }
    response->length = 0;
    return gs_json_parse_response(gs_contents_of(&answer->body), response, problem);
}

static void note_region(const char *command, bool warns, struct gs_slice region, bool *is_incomplete) {
    *is_incomplete = true;
    if (warns) {
        gs_cli_fail(command, "the node may lack events of %.*s; run the command again when the regions have converged",
                    (int)region.length, (const char *)region.bytes);
    }
}

int gs_bulk_catch_up(const struct gs_shards *shards, bool warns, bool *is_incomplete, struct gs_problem *problem) {
    struct gs_region_view region = {0};
    struct gs_convergence convergence = {0};
    gs_region_open(&region, shards->url, shards->token);
    gs_http_client_name_shard(region.client, shards->current);
    gs_convergence_begin(&convergence, &region, 1, true);
    gs_convergence_wait(&convergence, CATCH_UP_MS);
    int error = region.error;
    if (error != 0) {
        *problem = region.problem;
    }
    for (uint32_t i = 0; error == 0 && i < convergence.lack_count; i++) {
        if (gs_slice_is(gs_item_text(gs_region_member(&region, "region")), convergence.lacks[i].region)) {
            note_region(shards->command, warns, gs_characters_of(convergence.lacks[i].of), is_incomplete);
        }
    }
    for (struct gs_items peer = gs_items_of(gs_region_member(&region, "peers")); error == 0 && gs_items_next(&peer);) {
        if (!gs_item_is_true(gs_map_get(peer.value, "retired")) &&
            !gs_slice_is(gs_map_text(peer.value, "state"), "alive")) {
            note_region(shards->command, warns, gs_map_text(peer.value, "region"), is_incomplete);
        }
    }
    gs_convergence_close(&convergence);
    gs_region_close(&region);
    return error;
}
