#define _GNU_SOURCE /* memmem */
#include "node/service/actions/failures.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/model/actor.h"
#include "node/model/commands/call.h"
#include "node/runtime/gateway/action_list.h"
#include "node/service/actions/rejections.h"
#include "node/service/handlers.h"

#include <globalstate/json_document.h>

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

enum {
    PER_ACTION = 20,
    WARNINGS_PER_ACTION = 100,
    BYTES_MAX = 4 * 1024 * 1024,
    ARGS_MAX = 8 * 1024, /* bytes as JSON */
    LOGGED_MAX = 512     /* bytes of a player's text in one log line */
};

struct failure {
    TAILQ_ENTRY(failure) link;
    struct gs_actor_id actor;
    struct gs_slice action, json; /* in `bytes` */
    struct gs_slice warning;      /* in `bytes`; empty unless the record is that of a warning */
    uint8_t bytes[];
};

struct gs_failures {
    pthread_mutex_t lock;
    TAILQ_HEAD(failure_list, failure) list; /* the newest first; owns them */
    size_t bytes;
    _Atomic uint64_t erased_ms; /* the time of the last erasure */
};

struct gs_failures *gs_failures_new(void) {
    struct gs_failures *failures = calloc(1, sizeof *failures);
    pthread_mutex_init(&failures->lock, NULL);
    TAILQ_INIT(&failures->list);
    return failures;
}

static size_t size_of(const struct failure *failure) {
    return sizeof *failure + failure->action.length + failure->json.length + failure->warning.length;
}

static void drop(struct gs_failures *failures, struct failure *failure) {
    TAILQ_REMOVE(&failures->list, failure, link);
    failures->bytes -= size_of(failure);
    free(failure);
}

/* `json` begins with `{"` and ends with `}`, which no id contains. A word can follow an escape such as \t. */
static bool mentions(struct gs_slice json, struct gs_slice id) {
    const uint8_t *end = json.bytes + json.length;
    for (const uint8_t *at = json.bytes; (at = memmem(at, (size_t)(end - at), id.bytes, id.length)) != NULL; at++) {
        if ((!isalnum(at[-1]) || at[-2] == '\\') && !isalnum(at[id.length])) {
            return true;
        }
    }
    return false;
}

uint64_t gs_failures_erased_ms(struct gs_failures *failures) {
    return failures->erased_ms;
}

static void erase_failures(struct gs_failures *failures, struct gs_slice id) {
    failures->erased_ms = gs_wall_ms();
    pthread_mutex_lock(&failures->lock);
    for (struct failure *failure = TAILQ_FIRST(&failures->list), *next = NULL; failure != NULL; failure = next) {
        next = TAILQ_NEXT(failure, link);
        if (id.length == 0 || gs_slice_compare(gs_actor_id_text(&failure->actor), id) == 0 ||
            mentions(failure->json, id)) {
            drop(failures, failure);
        }
    }
    pthread_mutex_unlock(&failures->lock);
}

void gs_failures_free(struct gs_failures *failures) {
    if (failures != NULL) {
        erase_failures(failures, (struct gs_slice){0});
        pthread_mutex_destroy(&failures->lock);
        free(failures);
    }
}

/* Removes the record that the newest one displaces: the same warning, or the oldest of too many. Returns false if the
 * action has no other record of that kind. */
static bool displace(struct gs_failures *failures, const struct failure *newest) {
    const bool is_warning = newest->warning.length > 0;
    uint32_t count = 0;
    for (struct failure *one = TAILQ_NEXT(newest, link); one != NULL; one = TAILQ_NEXT(one, link)) {
        if (gs_slice_compare(one->action, newest->action) == 0 && (one->warning.length > 0) == is_warning &&
            (++count == (is_warning ? WARNINGS_PER_ACTION : PER_ACTION) ||
             (is_warning && gs_slice_compare(one->warning, newest->warning) == 0))) {
            drop(failures, one);
            break;
        }
    }
    return count > 0;
}

/* Returns true for the action's first record of its kind. */
static bool add(struct gs_failures *failures, const struct gs_action_call *call, const struct gs_buffer *json,
                struct gs_slice warning) {
    const struct gs_slice action = gs_call_action(call);
    const size_t size = action.length + json->length;
    struct failure *failure = malloc(sizeof *failure + size + warning.length);
    failure->actor = gs_actor_id(call->write.actor);
    failure->action = gs_slice_make(memcpy(failure->bytes, action.bytes, action.length), action.length);
    failure->json = gs_slice_make(memcpy(failure->bytes + action.length, json->bytes, json->length), json->length);
    failure->warning = gs_slice_make(memcpy(failure->bytes + size, warning.bytes, warning.length), warning.length);
    pthread_mutex_lock(&failures->lock);
    TAILQ_INSERT_HEAD(&failures->list, failure, link);
    failures->bytes += size_of(failure);
    const bool is_first = !displace(failures, failure);
    for (struct failure *oldest = TAILQ_LAST(&failures->list, failure_list), *newer = NULL;
         oldest != NULL && failures->bytes > BYTES_MAX; oldest = newer) {
        newer = TAILQ_PREV(oldest, failure_list, link);
        drop(failures, oldest);
    }
    pthread_mutex_unlock(&failures->lock);
    return is_first;
}

static void write_optional(struct gs_buffer *out, const char *name, struct gs_slice text) {
    if (text.length > 0) {
        gs_json_slice(out, name, text);
    } else {
        gs_json_null(out, name);
    }
}

/* `args` is JSON, or empty if the arguments are too large. */
static void write_failure(const struct gs_action_call *call, int error, const char *detail, const char *violated,
                          struct gs_slice args, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_time(out, "time", gs_wall_ms());
    gs_json_text(out, "code", gs_fault_info(error).name);
    gs_json_text(out, "detail", detail);
    if (violated != NULL) {
        gs_json_text(out, "aggregate", violated);
    }
    gs_json_slice(out, "actor", call->write.actor);
    write_optional(out, "player", call->player);
    gs_json_raw(out, "args", args);
    gs_json_text(out, "requestId", call->request_id);
    write_optional(out, "timer", call->timer);
    write_optional(out, "revision", call->revision);
    gs_json_slice(out, "traceback", call->traceback);
    gs_json_slice(out, "output", call->output);
    gs_json_end_object(out);
}

/* Logs each line of the text, and divides one that is long or has a zero byte. */
static void log_lines(const char *event, struct gs_slice action, const char *verb, struct gs_slice text) {
    for (size_t at = 0; at < text.length;) {
        size_t end = at;
        while (end < text.length && text.bytes[end] != '\n' && text.bytes[end] != '\0' &&
               (end - at < LOGGED_MAX || (text.bytes[end] & 0xC0) == 0x80)) {
            end++;
        }
        gs_log(GS_LOG_INFO, event, "%.*s %s %.*s", (int)action.length, (const char *)action.bytes, verb,
               (int)(end - at), (const char *)text.bytes + at);
        at = end < text.length && (text.bytes[end] == '\n' || text.bytes[end] == '\0') ? end + 1 : end;
    }
}

static void log_failure(const struct gs_action_call *call, const char *detail, struct gs_slice args) {
    const struct gs_slice action = gs_call_action(call);
    const struct gs_slice caller = call->timer.length > 0 ? call->timer : call->write.actor;
    gs_log(GS_LOG_WARNING, "action_failed", "%.*s failed for %.*s%s%.*s (%s%s): %s; arguments: %.*s",
           (int)action.length, (const char *)action.bytes, (int)caller.length, (const char *)caller.bytes,
           call->player.length > 0 ? ", " : "", (int)call->player.length,
           call->player.length > 0 ? (const char *)call->player.bytes : "",
           call->request_id != NULL ? "request " : "a timer", call->request_id != NULL ? call->request_id : "", detail,
           args.length > 0 ? (int)args.length : LOGGED_MAX, args.length > 0 ? (const char *)args.bytes : "too large");
    log_lines("action_traceback", action, "failed at", call->traceback);
}

/* A warning can quote a player's data, which no erasure could remove from the log of a production node. */
static void record_warning(const struct gs_service *service, const struct gs_action_call *call, struct gs_slice text) {
    const struct gs_slice action = gs_call_action(call);
    struct gs_buffer json = {0};
    gs_json_object(&json, NULL);
    gs_json_time(&json, "time", gs_wall_ms());
    gs_json_slice(&json, "warning", text);
    gs_json_slice(&json, "actor", call->write.actor);
    write_optional(&json, "player", call->player);
    write_optional(&json, "timer", call->timer);
    write_optional(&json, "revision", call->revision);
    gs_json_end_object(&json);
    const bool is_first = add(service->failures, call, &json, text);
    gs_buffer_close(&json);
    if (gs_service_is_development(service)) {
        gs_log(GS_LOG_WARNING, "action_warning", "%.*s has a warning: %.*s", (int)action.length,
               (const char *)action.bytes, (int)text.length, (const char *)text.bytes);
    } else if (is_first) {
        gs_log(GS_LOG_WARNING, "action_warning", "an action has a warning; see GET /actions/%.*s/errors",
               (int)action.length, (const char *)action.bytes);
    }
}

static void observe_call(void *context, const struct gs_action_call *call, int error, const char *detail,
                         const char *violated) {
    const struct gs_service *service = context;
    struct gs_buffer args = {0};
    struct gs_buffer json = {0};
    if (gs_service_is_development(service)) {
        log_lines("action_output", gs_call_action(call), "printed:", call->output);
    }
    for (const char *line = call->warning; line != NULL && *line != '\0'; line += *line == '\n') {
        const size_t length = strcspn(line, "\n");
        record_warning(service, call, gs_slice_make(line, length));
        line += length;
    }
    if (error == 0) {
        return;
    }
    if (call->args.length <= ARGS_MAX) {
        gs_json_value(&args, NULL, call->args.length > 0 ? call->args : gs_slice_make("\x80", 1));
    }
    const struct gs_slice shown = gs_slice_make(args.bytes, args.length <= ARGS_MAX ? args.length : 0);
    write_failure(call, error, detail, violated, shown, &json);
    (void)add(service->failures, call, &json, gs_slice_make("", 0));
    if (gs_service_is_development(service)) {
        log_failure(call, detail, shown);
    }
    gs_buffer_close(&args);
    gs_buffer_close(&json);
}

/* Removes the failures whose actor has this gs_actor_id, or whose text has `id` as a word, and likewise the
 * rejections. An empty id removes all. */
static void observe_erasure(void *context, struct gs_slice id) {
    const struct gs_service *service = context;
    erase_failures(service->failures, id);
    gs_rejections_erase(service->rejections, id);
}

struct gs_call_observer gs_service_observer(struct gs_service *service) {
    return (struct gs_call_observer){.context = service, .finish = observe_call, .erase = observe_erasure};
}

static uint32_t write_records(const struct gs_failures *failures, struct gs_slice action, bool are_warnings,
                              struct gs_buffer *out) {
    uint32_t count = 0;
    for (const struct failure *one = TAILQ_FIRST(&failures->list); one != NULL; one = TAILQ_NEXT(one, link)) {
        if (gs_slice_compare(one->action, action) == 0 && (one->warning.length > 0) == are_warnings) {
            if (count++ == 0 && are_warnings) {
                gs_json_array(out, "warnings");
            }
            gs_json_raw(out, NULL, one->json);
        }
    }
    if (count > 0 || !are_warnings) {
        gs_json_end_array(out);
    }
    return count;
}

/* The failures of a deleted action remain, because a rollback often removes the action that had them. */
int gs_handle_list_action_errors(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_failures *failures = request->service->failures;
    const struct gs_slice action = request->target.segments[1];
    if (gs_action_check_name(action, &fault->problem) != 0) {
        return GS_EINVAL;
    }
    bool is_known = gs_action_list_has(gs_gateway_actions(request->service->gateway), action);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_array(&response->body, "items");
    pthread_mutex_lock(&failures->lock);
    is_known = write_records(failures, action, false, &response->body) > 0 || is_known;
    is_known = write_records(failures, action, true, &response->body) > 0 || is_known;
    pthread_mutex_unlock(&failures->lock);
    gs_json_end_object(&response->body);
    return is_known ? 0 : gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "there is no action with this name");
}
