/* POST /rules/check runs a backtest, which finds the past events that a schema would have rejected. A short backtest
 * responds at once. A long one continues as a job, for GET and DELETE /rules/checks/{id}. Results refer to positions in
 * the log, and their events are filtered for each client as in the feed. */
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/service/access/patterns.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/request/members.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/rules/backtest_jobs.h"
#include "node/service/rules/schema_names.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum {
    BODY_DEPTH_MAX = 9,
    RESPONSE_MS = 3000, /* a longer backtest continues as a job */
    CANCEL_MS = 1000,
    LIMIT = 100, /* events that are shown, unless the request says how many */
    LIMIT_MAX = 1000,
    ACTORS_MAX = 1000
};

enum { TYPE, SCHEMA, SINCE, UNTIL, SHOW, MEMBERS };

static const char *const member_names[MEMBERS] = {"type", "schema", "since", "until", "limit"};

static int read_time(struct gs_slice value, const char *field, uint64_t *ret_ms, struct gs_fault *fault) {
    if (value.length == 0 || gs_value_kind(value) == GS_KIND_NIL) {
        return 0;
    }
    return gs_time_parse(gs_item_text(value), ret_ms) == 0
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, field, "must be a time like 2026-01-31T12:00:00Z");
}

static int read_type(const struct gs_request *request, struct gs_slice value, struct gs_slice *ret_type,
                     struct gs_fault *fault) {
    int error = gs_member_name(value, "", "type", ret_type, &fault->problem);
    if (error == 0 && ret_type->length > 3 && memcmp(ret_type->bytes, "gs.", 3) == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/type",
                              "types that begin with gs. are reserved for internal use");
    }
    return error != 0 ? error : gs_patterns_require_type(request->principal, *ret_type, &fault->problem);
}

/* Errors name members of the schema, which is itself a member of the body. */
static int read_schema(struct gs_slice value, struct gs_backtest_job *job, struct gs_fault *fault) {
    struct gs_problem problem = {0};
    if (value.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/schema",
                              "is required: a schema in the format of PUT /schema/{type}");
    }
    int error = gs_rules_read(value, &job->arena, &job->rules, &problem);
    if (error == 0) {
        return 0;
    }
    char field[GS_FIELD_SIZE + 8];
    snprintf(field, sizeof field, "/schema%s", problem.field);
    field[GS_FIELD_SIZE - 1] = '\0';
    return gs_problem_set(&fault->problem, error, field, "%s", problem.detail);
}

/* A check can quote the `data` of any event, also of one that has changed aggregates outside the token's patterns. */
static int admit_check(const struct gs_request *request, const struct gs_backtest_job *job, struct gs_fault *fault) {
    return job->rules.check.length == 0 || gs_principal_covers_type(request->principal, gs_text_slice("*"))
               ? 0
               : gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL,
                                "the backtest of a check needs a token for all aggregates, because a check reads the "
                                "data of events that also changed other types");
}

static int read_body(struct gs_request *request, struct gs_backtest_job *job, struct gs_fault *fault) {
    struct gs_slice values[MEMBERS] = {{0}};
    struct gs_backtest *backtest = &job->backtest;
    uint64_t limit = LIMIT;
    int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &job->arena, member_names, MEMBERS, values, fault);
    error = error != 0 ? error : read_type(request, values[TYPE], &backtest->type, fault);
    error = error != 0 ? error : read_schema(values[SCHEMA], job, fault);
    error = error != 0 ? error : admit_check(request, job, fault);
    backtest->rules = &job->rules;
    backtest->scripts = request->service->scripts;
    backtest->until_ms = UINT64_MAX;
    error = error != 0 ? error : read_time(values[SINCE], "/since", &backtest->since_ms, fault);
    error = error != 0 ? error : read_time(values[UNTIL], "/until", &backtest->until_ms, fault);
    if (error == 0 && backtest->until_ms < backtest->since_ms) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "/until", "is before \"since\"");
    }
    if (error == 0 && values[SHOW].bytes != NULL) {
        error = gs_member_uint(values[SHOW], "", "limit", &limit, &fault->problem);
    }
    if (error == 0 && limit > LIMIT_MAX) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "/limit", "must be at most %d", LIMIT_MAX);
    }
    backtest->limit = (uint32_t)limit;
    return error;
}

/* Also determines whether any history is available. */
static int read_origins(struct gs_request *request, struct gs_backtest_job *job, struct gs_fault *fault) {
    struct gs_backtest *backtest = &job->backtest;
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    for (uint32_t i = 0; error == 0 && i < look.past.origin_count; i++) {
        const struct gs_origin_name *name = &look.past.origins[i];
        if (name->is_latest && strcmp(name->region, look.past.region) == 0) {
            backtest->own = name->origin;
        }
    }
    if (error == 0) {
        job->generation = look.past.reader->generation;
        backtest->pool = look.pool;
        backtest->shard = look.past.shard;
        backtest->origin_count = look.past.origin_count;
        backtest->origins =
            gs_arena_copy(&job->arena, look.past.origins, look.past.origin_count * sizeof *look.past.origins);
    }
    gs_look_close(&look);
    return error;
}

static int write_found(struct gs_event_cursor *cursor, const struct gs_backtest_found *found,
                       const struct gs_past_filter *filter, struct gs_buffer *out) {
    struct gs_buffer event = {0};
    bool shown = false;
    int error = gs_event_cursor_seek(cursor, found->position, found->event);
    error = error != 0 ? error : gs_event_cursor_write(cursor, filter, &event, &shown);
    for (uint32_t i = 0; error == 0 && shown && i < cursor->event->change_count; i++) {
        shown = !cursor->event->changes[i].delta.erases; /* it was erased after the backtest ran */
    }
    /* The message of a check can quote the actor. */
    if (error == 0 && shown && !gs_slice_is(cursor->event->actor, GS_ERASED_ACTOR)) {
        gs_json_object(out, NULL);
        gs_json_raw(out, "event", gs_slice_make(event.bytes, event.length));
        gs_json_array(out, "violations");
        gs_json_raw(out, NULL, found->violations);
        gs_json_end_array(out);
        gs_json_end_object(out);
    }
    gs_buffer_close(&event);
    return error == GS_ENOTFOUND ? 0 : error; /* retention has removed the event since the backtest */
}

static int write_first(struct gs_request *request, const struct gs_backtest *backtest, struct gs_buffer *out,
                       struct gs_fault *fault) {
    struct gs_look look = {0};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    struct gs_past_filter filter = gs_look_filter(request);
    int error = backtest->found_count > 0 ? gs_look_open(request, &look, fault) : 0;
    gs_json_array(out, "first");
    for (uint32_t i = 0; error == 0 && i < backtest->found_count && out->length <= GS_LOOK_BODY_MAX; i++) {
        error = write_found(&cursor, &backtest->found[i], &filter, out);
    }
    gs_json_end_array(out);
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static void write_actors(const struct gs_backtest *backtest, struct gs_erased *erased, struct gs_buffer *out) {
    gs_json_array(out, "actors");
    for (uint32_t i = 0; i < backtest->actor_count && i < ACTORS_MAX; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "actor",
                      gs_erased_show_actor(erased, backtest->actors[i]->entry.key, backtest->actors[i]->clock));
        gs_json_uint(out, "breaches", backtest->actors[i]->violation_count);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static const char *status_of(const struct gs_backtest_job *job, bool over) {
    return !over                               ? "running"
           : job->problem.code == 0            ? "completed"
           : job->problem.code == GS_ESHUTDOWN ? "cancelled"
                                               : "failed";
}

/* Writes the backtest's current status. */
static int write_job(struct gs_request *request, struct gs_backtest_job *job, bool over, struct gs_buffer *out,
                     struct gs_fault *fault) {
    static const struct gs_backtest nothing;
    struct gs_backtest *backtest = &job->backtest;
    gs_json_object(out, NULL);
    gs_json_text(out, "checkId", job->id);
    gs_json_slice(out, "aggregateType", backtest->type);
    gs_json_text(out, "status", status_of(job, over));
    gs_json_time(out, "startedAt", job->started_ms);
    if (over) {
        gs_json_time(out, "finishedAt", job->finished_ms);
    } else {
        gs_json_null(out, "finishedAt");
    }
    gs_json_uint(out, "percent", atomic_load(&backtest->percent));
    gs_json_text(out, "error", over && job->problem.code != 0 ? job->problem.detail : NULL);
    gs_json_uint(out, "events", atomic_load(&backtest->events));
    gs_json_uint(out, "breaches", atomic_load(&backtest->violation_count));
    gs_json_uint(out, "unknown", atomic_load(&backtest->unknown));
    int error = write_first(request, over ? backtest : &nothing, out, fault);
    write_actors(over ? backtest : &nothing, gs_gateway_erased(request->service->gateway), out);
    gs_json_end_object(out);
    return error;
}

/* A request's use of a job. */
struct watch {
    struct gs_backtest_job *job;
    bool started;    /* the job is in gs_backtest_jobs; until then the request owns it */
    bool over;       /* the job had ended at the last check */
    uint64_t end_ms; /* the monotonic deadline of the wait for the job */
};

static void close_watch(void *state) {
    struct watch *watch = state;
    if (watch->started) {
        gs_backtest_jobs_release(watch->job);
    } else {
        gs_backtest_job_free(watch->job);
    }
}

static int write_response(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct watch *watch = request->state;
    return write_job(request, watch->job, watch->over, &response->body, fault);
}

/* The events that a finished job has found are read from the log. */
static int show_job(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct watch *watch = request->state;
    return watch->over && watch->job->backtest.found_count > 0 ? gs_await_look(request, write_response)
                                                               : write_response(request, response, fault);
}

static int wait_for_job(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct watch *watch = request->state;
    struct gs_signal *ended = gs_backtest_jobs_signal(request->service->backtests);
    uint64_t seen = gs_signal_count(ended);
    (void)response, (void)fault;
    watch->over = gs_backtest_job_is_over(watch->job);
    return watch->over || gs_mono_ms() >= watch->end_ms
               ? 0
               : gs_await_signal(request, ended, seen, watch->end_ms, wait_for_job);
}

static int respond_to_start(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct watch *watch = request->state;
    const struct gs_backtest_job *job = watch->job;
    if (watch->over && job->problem.code != 0) {
        fault->problem = job->problem;
        fault->oldest = (struct gs_oldest){.present = job->problem.code == GS_EGONE,
                                           .position = job->backtest.kept_position,
                                           .ms = job->backtest.kept_ms};
        return job->problem.code;
    }
    if (!watch->over) {
        char location[16 + GS_BACKTEST_JOB_ID_SIZE];
        snprintf(location, sizeof location, "/rules/checks/%s", job->id);
        gs_response_header(response, "Location", location);
    }
    response->status = watch->over ? 200 : 202;
    return show_job(request, response, fault);
}

static int start_job(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct watch *watch = request->state;
    int error = read_origins(request, watch->job, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    error = gs_backtest_jobs_start(request->service->backtests, watch->job);
    if (error == GS_EOVERLOADED) {
        return gs_problem_set(&fault->problem, error, NULL,
                              "%d backtests are already running: wait for one to finish, or cancel one",
                              GS_BACKTEST_JOBS_RUNNING);
    }
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    watch->started = true;
    watch->end_ms = gs_mono_ms() + RESPONSE_MS;
    gs_step_push(request, respond_to_start);
    return gs_step_then(request, wait_for_job);
}

/* Events have the stored names of fields, so the schema inherits them from request->view as it would by PUT. */
static int inherit_names(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_backtest_job *job = ((const struct watch *)request->state)->job;
    struct gs_schema_names names;
    gs_schema_names_read(request->view, &job->arena, &names);
    (void)response;
    (void)fault;
    gs_schema_inherit(&job->rules.schema, names.links, &job->arena);
    return gs_await_look(request, start_job);
}

int gs_handle_check_rules(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct watch *watch = gs_step_state(request, sizeof *watch, close_watch);
    (void)response;
    watch->job = gs_backtest_job_new();
    int error = read_body(request, watch->job, fault);
    return error != 0
               ? error
               : gs_await_view(request, gs_text_slice(GS_SCHEMA_TYPE), watch->job->backtest.type, NULL, inherit_names);
}

/* `cancels`: the job is cancelled first. */
static int respond(struct gs_request *request, bool cancels, struct gs_response *response, struct gs_fault *fault) {
    struct watch *watch = gs_step_state(request, sizeof *watch, close_watch);
    struct gs_backtest_job *job = gs_backtest_jobs_find(request->service->backtests, request->target.segments[2]);
    *watch = (struct watch){.job = job, .started = true};
    if (job == NULL || gs_history_went_back(job->backtest.pool, job->generation)) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, "checkId",
                              "the backtest does not exist, or is no longer retained");
    }
    if (!gs_principal_covers_type(request->principal, job->backtest.type)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL,
                              "the token's aggregates do not include those of the backtest");
    }
    if (admit_check(request, job, fault) != 0) {
        return GS_EFORBIDDEN;
    }
    if (cancels) {
        atomic_store(&job->backtest.cancelled, true);
        watch->end_ms = gs_mono_ms() + CANCEL_MS;
    }
    response->status = 200;
    gs_step_push(request, show_job);
    return gs_step_then(request, wait_for_job);
}

int gs_handle_get_check(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return respond(request, false, response, fault);
}

int gs_handle_delete_check(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return respond(request, true, response, fault);
}
