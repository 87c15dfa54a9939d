/* The asynchronous client's lifetime, its list of tasks, and the poll that runs them. */
#include "async.h"

#include "errors.h"

#include <stdlib.h>
#include <string.h>

enum { BUDGET_US = 250 };

struct gs_async *gs_async_new(const struct gs_async_options *options) {
    struct gs_async *client = calloc(1, sizeof *client);
    if (client == NULL) {
        return NULL;
    }
    client->renew_token = options->renew_token;
    client->context = options->context;
    client->http_only = options->http_only;
    client->budget_us = options->poll_budget_us != 0 ? options->poll_budget_us : BUDGET_US;
    bool ready = gs_policy_open(&client->policy, options->regions, options->timeout_ms) == 0;
    client->links = ready ? calloc(client->policy.region_count, sizeof *client->links) : NULL;
    ready = client->links != NULL && gs_async_set_token(client, options->token) == 0;
    for (size_t i = 0; ready && i < client->policy.region_count; i++) {
        const char *stream = options->streams != NULL ? options->streams[i] : NULL;
        client->links[i].region = &client->policy.regions[i];
        ready = gs_text_is_printable(options->regions[i]) && gs_text_is_printable(stream) &&
                gs_text_set(&client->links[i].health.url, stream) == 0;
    }
    client->io = ready ? gs_io_new(client->policy.region_count) : NULL;
    if (client->io == NULL) {
        gs_async_free(client);
        return NULL;
    }
    client->due_ms = GS_NEVER;
    return client;
}

static void free_task(struct gs_task *task) {
    task->kind->close(task);
    free(task);
}

void gs_async_free(struct gs_async *client) {
    if (client == NULL) {
        return;
    }
    gs_io_free(client->io);
    for (struct gs_task *task = client->first, *next = NULL; task != NULL; task = next) {
        next = task->next;
        free_task(task);
    }
    for (size_t i = 0; client->links != NULL && i < client->policy.region_count; i++) {
        free(client->links[i].health.url.bytes);
        gs_message_free(client->links[i].abort);
    }
    free(client->links);
    gs_messages_clear(&client->inbox);
    gs_causal_clear(&client->causal);
    gs_policy_close(&client->policy);
    free(client->token.bytes);
    free(client);
}

int64_t gs_task_start(struct gs_async *client, struct gs_task *task, const struct gs_task_kind *kind, int error,
                      gs_done_callback *done, void *context) {
    *task = (struct gs_task){
        .previous = client->last, .due_ms = GS_NEVER, .kind = kind, .client = client, .done = done, .context = context};
    if (error != 0 || client->task_count == GS_ASYNC_TASKS_MAX) {
        free_task(task);
        return error != 0 ? error : GS_EBUSY;
    }
    do {
        task->id = ++client->last_id;
    } while (client->tasks[task->id % GS_ASYNC_TASKS_MAX] != NULL);
    client->tasks[task->id % GS_ASYNC_TASKS_MAX] = task;
    client->task_count++;
    *(client->last != NULL ? &client->last->next : &client->first) = task;
    client->last = task;
    return task->id;
}

struct gs_task *gs_task_find(const struct gs_async *client, int64_t id, const struct gs_task_kind *kind) {
    struct gs_task *task = id > 0 ? client->tasks[id % GS_ASYNC_TASKS_MAX] : NULL;
    return task != NULL && task->id == id && (kind == NULL || task->kind == kind) ? task : NULL;
}

void gs_async_schedule(struct gs_async *client, uint64_t due_ms) {
    client->due_ms = due_ms < client->due_ms ? due_ms : client->due_ms;
}

void gs_task_schedule(struct gs_task *task, uint64_t due_ms) {
    task->due_ms = task->canceled ? 0 : due_ms;
    gs_async_schedule(task->client, task->due_ms);
}

void gs_task_end(struct gs_task *task, int error, const struct gs_reply *reply) {
    struct gs_async *client = task->client;
    if (reply == NULL) {
        gs_task_end_with(task, error, &(struct gs_answer){0}, "");
        return;
    }
    *(task->previous != NULL ? &task->previous->next : &client->first) = task->next;
    *(task->next != NULL ? &task->next->previous : &client->last) = task->previous;
    client->tasks[task->id % GS_ASYNC_TASKS_MAX] = NULL;
    client->task_count--;
    if (task->done != NULL) {
        task->done(task->context, error, reply);
    }
    free_task(task);
}

void gs_task_end_with(struct gs_task *task, int error, const struct gs_answer *answer, const char *key) {
    char code[64] = "", detail[1024] = "";
    struct gs_reply reply = {.status = answer->status,
                             .json = gs_text_or_empty(&answer->body),
                             .etag = gs_text_or_empty(&answer->etag),
                             .code = code,
                             .detail = detail,
                             .key = key};
    if (error != 0) {
        bool unanswered = error == GS_ENOANSWER || error == GS_EUNCERTAIN;
        reply.code = unanswered              ? "no_answer"
                     : error == GS_ECANCELED ? "canceled"
                     : error == GS_ENOMEM    ? "out_of_memory"
                                             : "too_large";
        reply.detail = unanswered && answer->error[0] != '\0' ? answer->error : gs_client_strerror(error);
    } else if (answer->status >= 400) {
        gs_json_find_text(reply.json, "/code", code, sizeof code);
        gs_json_find_text(reply.json, "/detail", detail, sizeof detail);
        error = gs_error_of_problem(code);
    }
    gs_task_end(task, error, &reply);
}

void gs_async_cancel(struct gs_async *client, int64_t id) {
    struct gs_task *task = gs_task_find(client, id, NULL);
    if (task != NULL) {
        task->canceled = true;
        gs_task_schedule(task, 0);
    }
}

void gs_task_disown(struct gs_async *client, int64_t id, bool cancels) {
    struct gs_task *task = gs_task_find(client, id, NULL);
    if (task != NULL) {
        task->done = NULL;
    }
    if (cancels) {
        gs_async_cancel(client, id);
    }
}

static void run_tasks(struct gs_async *client, uint64_t now_ms) {
    bool ran = false;
    client->due_ms = GS_NEVER;
    gs_links_step(client, now_ms);
    for (struct gs_task *task = client->first, *next = NULL; task != NULL; task = next) {
        next = task->next;
        if (task->due_ms > now_ms) {
            gs_async_schedule(client, task->due_ms);
        } else if (ran && gs_system_us() >= client->budget_end_us) {
            gs_async_schedule(client, 0);
            return;
        } else {
            ran = true;
            task->due_ms = GS_NEVER;
            task->kind->step(client, task);
        }
    }
}

bool gs_async_poll(struct gs_async *client) {
    if (client->polling) {
        return false;
    }
    client->polling = true;
    uint64_t start_us = gs_system_us(), now_us = start_us;
    client->budget_end_us = start_us + client->budget_us;
    /* Timers fire only up to the arrival of the oldest unhandled message. Otherwise, a late poll would time out a
     * request whose response is waiting. */
    uint64_t now_ms = client->inbox.first != NULL ? client->inbox.last->at_ms : start_us / 1000;
    if (client->inbox.first == NULL) {
        gs_io_receive(client->io, &client->inbox);
    }
    /* Messages get only half of the budget while a task is due. */
    while (client->inbox.first != NULL && now_us - start_us <= client->budget_us / (client->due_ms <= now_ms ? 2 : 1)) {
        struct gs_message *message = gs_messages_pop(&client->inbox);
        if (message->kind == GS_MESSAGE_HTTP) {
            gs_call_receive_http(client, message);
        } else {
            gs_links_receive(client, message);
        }
        gs_message_free(message);
        now_us = gs_system_us();
    }
    if (client->inbox.first == NULL) {
        now_ms = now_us / 1000;
        gs_io_receive(client->io, &client->inbox);
    }
    now_ms = client->inbox.first != NULL ? client->inbox.first->at_ms : now_ms;
    if (client->due_ms <= now_ms) {
        run_tasks(client, now_ms);
    }
    client->polling = false;
    return client->inbox.first != NULL || client->due_ms <= now_ms;
}

void gs_async_wait(struct gs_async *client, uint32_t timeout_ms) {
    uint64_t now = gs_system_ms();
    if (client->inbox.first == NULL && client->due_ms > now) {
        gs_io_wait(client->io, client->due_ms - now < timeout_ms ? (uint32_t)(client->due_ms - now) : timeout_ms);
    }
}

int gs_async_set_token(struct gs_async *client, const char *token) {
    if (!gs_text_is_printable(token)) {
        return GS_EINVAL;
    }
    if (strcmp(token != NULL ? token : "", gs_text_or_empty(&client->token)) == 0) {
        return 0;
    }
    if (gs_text_set(&client->token, token) != 0) {
        return GS_ENOMEM;
    }
    client->token_serial++;
    client->token_promised_until_ms = client->live_due_ms = 0;
    gs_calls_wake(client);
    gs_async_schedule(client, 0);
    return 0;
}

bool gs_async_renew(struct gs_async *client, uint64_t token_serial) {
    uint64_t now = gs_system_ms();
    if (token_serial == client->token_serial && client->token_promised_until_ms <= now && client->renew_token != NULL &&
        client->renew_token(client->context, client) && token_serial == client->token_serial) {
        client->token_promised_until_ms = now + client->policy.timeout_ms;
    }
    return token_serial != client->token_serial || client->token_promised_until_ms > now;
}

const char *gs_async_causal_token(const struct gs_async *client) {
    return client->causal.count > 0 ? client->causal.tokens[client->causal.count - 1].text : "";
}

int gs_async_add_causal_token(struct gs_async *client, const char *token) {
    if (token == NULL || token[0] == '\0') {
        gs_causal_clear(&client->causal);
        return 0;
    }
    if (!gs_text_is_printable(token)) {
        return GS_EINVAL;
    }
    return client->causal.count < GS_ASYNC_TASKS_MAX ? gs_causal_add(&client->causal, token, NULL) : GS_EBUSY;
}
