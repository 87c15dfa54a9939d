/* Keeps a volatile aggregate alive with periodic writes, of which at most one is in progress. */
#include "async.h"

#include <stdlib.h>
#include <string.h>

enum { WRITE_MS = 6000, RETRY_MS = 100 }; /* the write's timeout is short, so that the next write can fail over */

struct presence {
    struct gs_task task;
    struct gs_text path, state;
    uint32_t interval_ms;
    uint64_t next_ms;
    bool writing, deleted;
    struct gs_client_response rejection; /* the response that ends the task, if its status is not 0 */
};

static void close_presence(struct gs_task *task) {
    struct presence *presence = (struct presence *)task;
    free(presence->path.bytes);
    free(presence->state.bytes);
    gs_client_response_close(&presence->rejection);
}

static void on_reply(void *context, int error, const struct gs_reply *reply) {
    struct presence *presence = context;
    presence->writing = false;
    if (reply->status >= 400 && !gs_policy_is_transient(error, reply)) {
        presence->rejection.status = reply->status;
        gs_text_add(&presence->rejection.body, reply->json);
        presence->next_ms = 0;
    }
    gs_task_schedule(&presence->task, presence->next_ms);
}

static void step(struct gs_async *client, struct gs_task *task) {
    struct presence *presence = (struct presence *)task;
    if (presence->writing) {
        return;
    }
    if (presence->deleted || presence->rejection.status != 0) {
        gs_task_end_with(task, task->canceled ? GS_ECANCELED : 0, &presence->rejection, "");
        return;
    }
    const struct gs_request request = {.method = task->canceled ? "DELETE" : "PUT",
                                       .path = presence->path.bytes,
                                       .body = task->canceled ? NULL : presence->state.bytes,
                                       .key = ""};
    presence->deleted = task->canceled;
    presence->next_ms = gs_system_ms() + presence->interval_ms;
    presence->writing = gs_call_start(client, &request, true, NULL, WRITE_MS, on_reply, presence) > 0;
    if (!presence->writing) {
        gs_task_schedule(task, gs_system_ms() + RETRY_MS);
    }
}

static const struct gs_task_kind presence_kind = {step, close_presence};

static int set_state(struct presence *presence, const char *state) {
    return state == NULL                       ? GS_EINVAL
           : strlen(state) > GS_ASYNC_BODY_MAX ? GS_ETOOBIG
                                               : gs_text_set(&presence->state, state);
}

int64_t gs_async_presence(struct gs_async *client, const char *type, const char *id, const char *state,
                          uint32_t interval_ms, gs_done_callback *done, void *context) {
    if (type == NULL || id == NULL || interval_ms == 0) {
        return GS_EINVAL;
    }
    struct presence *presence = calloc(1, sizeof *presence);
    if (presence == NULL) {
        return GS_ENOMEM;
    }
    presence->interval_ms = interval_ms;
    gs_text_add_escaped(&presence->path, "/state/", type);
    gs_text_add_escaped(&presence->path, "/", id);
    int error = presence->path.failed ? GS_ENOMEM : set_state(presence, state);
    int64_t task = gs_task_start(client, &presence->task, &presence_kind, error, done, context);
    if (task > 0) {
        gs_task_schedule(&presence->task, 0);
    }
    return task;
}

int gs_async_set_presence(struct gs_async *client, int64_t id, const char *state) {
    struct presence *presence = (struct presence *)gs_task_find(client, id, &presence_kind);
    int error = presence != NULL ? set_state(presence, state) : GS_ENOTFOUND;
    if (error == 0) {
        presence->next_ms = 0;
        gs_task_schedule(&presence->task, 0);
    }
    return error;
}
