/* The asynchronous client's lifetime, its list of tasks, and the poll that runs them. */
#include "async.h"

#include "errors.h"

#include <stdlib.h>
#include <string.h>

enum { BUDGET_US = 250 };

static bool open_links(struct gs_async *client, const struct gs_async_options *options) {
    client->links = calloc(client->policy.region_count, sizeof *client->links);
    bool ready = client->links != NULL;
    for (size_t i = 0; ready && i < client->policy.region_count; i++) {
        const char *stream = options->streams != NULL ? options->streams[i] : NULL;
        client->links[i].region = &client->policy.regions[i];
        ready = gs_text_is_printable(options->regions[i]) && gs_text_is_printable(stream) &&
                gs_text_set(&client->links[i].health.url, stream) == 0;
    }
    return ready;
}

static void close_client(struct gs_async *client) {
    for (size_t i = 0; client->links != NULL && i < client->policy.region_count; i++) {
        free(client->links[i].health.url.bytes);
        gs_message_free(client->links[i].abort);
    }
    free(client->links);
    gs_causal_clear(&client->causal);
    gs_policy_close(&client->policy);
}

static void close_shards(struct gs_async *shards) {
    for (uint32_t i = 0; i < shards->policy.routing.count; i++) {
        close_client(&shards[i]);
    }
}

static bool open_shard(struct gs_async *shard, const struct gs_async *from, uint32_t index, uint32_t count) {
    shard->loop = from->loop;
    shard->links = calloc(from->policy.region_count, sizeof *shard->links);
    bool ready =
        gs_policy_open_shard(&shard->policy, &from->loop->root->policy, index, count) == 0 && shard->links != NULL;
    for (size_t i = 0; ready && i < from->policy.region_count; i++) {
        shard->links[i].region = &shard->policy.regions[i];
        ready = gs_text_set(&shard->links[i].health.url, from->links[i].health.url.bytes) == 0;
    }
    for (size_t i = 0; ready && i < from->causal.count; i++) {
        const struct gs_causal_token *token = &from->causal.tokens[i];
        ready = gs_causal_add(&shard->causal, token->text,
                              gs_policy_same_region(&shard->policy, &from->policy, token->region)) == 0;
    }
    return ready;
}

static int add_causal_token(void *context, uint32_t shard, const char *token) {
    struct gs_causal *causal = &((struct gs_loop *)context)->shards[shard].causal;
    return causal->count < GS_ASYNC_TASKS_MAX ? gs_causal_add(causal, token, NULL) : GS_EBUSY;
}

int gs_async_grow(struct gs_loop *loop, uint32_t count) {
    struct gs_async *shards = calloc(count, sizeof *shards);
    if (shards == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!open_shard(&shards[i], &loop->shards[i % loop->shard_count], i, count)) {
            close_shards(shards);
            free(shards);
            return GS_ENOMEM;
        }
    }
    for (struct gs_async *retired = loop->shards; retired < loop->shards + loop->shard_count; retired++) {
        for (size_t i = 0; i < retired->policy.region_count; i++) {
            gs_link_close(retired, &retired->links[i], false);
        }
        gs_causal_clear(&retired->causal);
        gs_queries_wake(retired);
    }
    shards->retired = loop->shards;
    loop->shards = shards;
    loop->shard_count = loop->root->policy.layout.count = count;
    return gs_tokens_release(&loop->root->policy, (struct gs_token_sink){add_causal_token, loop});
}

struct gs_async *gs_async_new(const struct gs_async_options *options) {
    struct gs_async *root = calloc(1, sizeof *root);
    struct gs_loop *loop = root != NULL ? calloc(1, sizeof *loop) : NULL;
    if (loop == NULL) {
        free(root);
        return NULL;
    }
    root->loop = loop;
    loop->root = root;
    loop->shards = root;
    loop->shard_count = 1;
    loop->renew_token = options->renew_token;
    loop->context = options->context;
    loop->http_only = options->http_only;
    loop->budget_us = options->poll_budget_us != 0 ? options->poll_budget_us : BUDGET_US;
    bool ready = gs_policy_open(&root->policy, options->regions, options->timeout_ms, options->shards) == 0 &&
                 open_links(root, options) &&
                 (!root->policy.routing.routes || gs_async_grow(loop, options->shards) == 0) &&
                 gs_async_set_token(root, options->token) == 0;
    uint32_t most_shards = root->policy.layout.is_auto ? GS_CLIENT_SHARDS_MAX : options->shards;
    loop->io = ready ? gs_io_new(root->policy.region_count, most_shards, options->ca_file) : NULL;
    if (loop->io == NULL) {
        gs_async_free(root);
        return NULL;
    }
    loop->due_ms = GS_NEVER;
    return root;
}

struct gs_async *gs_async_shard(struct gs_async *client, uint32_t shard) {
    return shard < client->loop->shard_count ? &client->loop->shards[shard] : NULL;
}

uint32_t gs_async_shard_count(const struct gs_async *client) {
    return client->loop->shard_count;
}

uint32_t gs_async_shard_of(const struct gs_async *client, const char *id) {
    return gs_route_id(id, client->loop->shard_count);
}

static void free_task(struct gs_task *task) {
    task->kind->close(task);
    free(task);
}

/* Runs on the I/O thread if the client has one, because the duration grows with the number of tasks and states. */
static void free_members(void *context) {
    struct gs_loop *loop = context;
    for (struct gs_task *task = loop->first, *next = NULL; task != NULL; task = next) {
        next = task->next;
        free_task(task);
    }
    for (struct gs_async *shards = loop->shards; shards != loop->root; shards = shards->retired) {
        close_shards(shards);
    }
    close_client(loop->root);
    gs_messages_clear(&loop->inbox);
    free(loop->token.bytes);
    free(loop->causal_list.bytes);
}

static void stop(struct gs_loop *loop) {
    if (!loop->stopping) {
        loop->stopping = true;
        gs_io_stop(loop->io, free_members, loop);
    }
}

void gs_async_free(struct gs_async *client) {
    if (client == NULL || client != client->loop->root) {
        return;
    }
    struct gs_loop *loop = client->loop;
    if (loop->io != NULL) {
        stop(loop);
        gs_io_free(loop->io);
    } else {
        free_members(loop);
    }
    for (struct gs_async *shards = loop->shards, *retired = NULL; shards != client; shards = retired) {
        retired = shards->retired;
        free(shards);
    }
    free(loop);
    free(client);
}

bool gs_async_try_free(struct gs_async *client) {
    if (client != NULL && client == client->loop->root) {
        stop(client->loop);
        if (!gs_io_has_stopped(client->loop->io)) {
            return false;
        }
    }
    gs_async_free(client);
    return true;
}

int64_t gs_task_start(struct gs_async *client, struct gs_task *task, const struct gs_task_kind *kind, int error,
                      gs_done_callback *done, void *context) {
    struct gs_loop *loop = client->loop;
    *task = (struct gs_task){
        .previous = loop->last, .due_ms = GS_NEVER, .kind = kind, .client = client, .done = done, .context = context};
    if (error != 0 || loop->task_count == GS_ASYNC_TASKS_MAX) {
        free_task(task);
        return error != 0 ? error : GS_EBUSY;
    }
    do {
        task->id = ++loop->last_id;
    } while (loop->tasks[task->id % GS_ASYNC_TASKS_MAX] != NULL);
    loop->tasks[task->id % GS_ASYNC_TASKS_MAX] = task;
    loop->task_count++;
    *(loop->last != NULL ? &loop->last->next : &loop->first) = task;
    loop->last = task;
    return task->id;
}

struct gs_task *gs_task_find(const struct gs_async *client, int64_t id, const struct gs_task_kind *kind) {
    struct gs_task *task = id > 0 ? client->loop->tasks[id % GS_ASYNC_TASKS_MAX] : NULL;
    return task != NULL && task->id == id && (kind == NULL || task->kind == kind) ? task : NULL;
}

void gs_async_schedule(struct gs_async *client, uint64_t due_ms) {
    client->loop->due_ms = due_ms < client->loop->due_ms ? due_ms : client->loop->due_ms;
}

void gs_task_schedule(struct gs_task *task, uint64_t due_ms) {
    task->due_ms = task->canceled ? 0 : due_ms;
    gs_async_schedule(task->client, task->due_ms);
}

void gs_task_end(struct gs_task *task, int error, const struct gs_reply *reply) {
    struct gs_loop *loop = task->client->loop;
    if (reply == NULL) {
        gs_task_end_with(task, error, &(struct gs_client_response){0}, "");
        return;
    }
    *(task->previous != NULL ? &task->previous->next : &loop->first) = task->next;
    *(task->next != NULL ? &task->next->previous : &loop->last) = task->previous;
    loop->tasks[task->id % GS_ASYNC_TASKS_MAX] = NULL;
    loop->task_count--;
    if (task->done != NULL) {
        task->done(task->context, error, reply);
    }
    free_task(task);
}

void gs_task_end_with(struct gs_task *task, int error, const struct gs_client_response *response, const char *key) {
    char code[64] = "", detail[1024] = "";
    struct gs_reply reply = {.status = response->status,
                             .json = gs_text_or_empty(&response->body),
                             .etag = gs_text_or_empty(&response->etag),
                             .code = code,
                             .detail = detail,
                             .key = key};
    if (error != 0) {
        bool unanswered = error == GS_ENOANSWER || error == GS_EUNCERTAIN;
        reply.code = unanswered              ? "no_answer"
                     : error == GS_ECANCELED ? "canceled"
                     : error == GS_ENOMEM    ? "out_of_memory"
                                             : "too_large";
        reply.detail = unanswered && response->error[0] != '\0' ? response->error : gs_client_strerror(error);
    } else if (response->status >= 400) {
        gs_json_find_text(reply.json, "/code", code, sizeof code);
        gs_json_find_text(reply.json, "/detail", detail, sizeof detail);
        error = gs_error_of_problem(code);
    }
    gs_task_end(task, error, &reply);
}

struct rejection {
    struct gs_task task;
    struct gs_client_response response;
};

static void step_rejection(struct gs_async *client, struct gs_task *task) {
    (void)client;
    gs_task_end_with(task, 0, &((struct rejection *)task)->response, "");
}

static void close_rejection(struct gs_task *task) {
    gs_client_response_close(&((struct rejection *)task)->response);
}

int64_t gs_task_reject(struct gs_async *client, enum gs_routing_problem problem, gs_done_callback *done,
                       void *context) {
    static const struct gs_task_kind kind = {step_rejection, close_rejection};
    struct rejection *rejection = calloc(1, sizeof *rejection);
    if (rejection == NULL) {
        return GS_ENOMEM;
    }
    int error = gs_routing_reject(problem, &rejection->response);
    int64_t id = gs_task_start(client, &rejection->task, &kind, error, done, context);
    struct gs_task *task = gs_task_find(client, id, &kind);
    if (task != NULL) {
        gs_task_schedule(task, 0);
    }
    return id;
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
    struct gs_loop *loop = client->loop;
    bool ran = false;
    loop->due_ms = GS_NEVER;
    for (uint32_t i = 0; i < loop->shard_count; i++) {
        gs_links_step(&loop->shards[i], now_ms);
    }
    for (struct gs_task *task = loop->first, *next = NULL; task != NULL; task = next) {
        next = task->next;
        if (task->due_ms > now_ms) {
            gs_async_schedule(client, task->due_ms);
        } else if (ran && gs_system_us() >= loop->budget_end_us) {
            gs_async_schedule(client, 0);
            return;
        } else {
            ran = true;
            task->due_ms = GS_NEVER;
            task->kind->step(task->client, task);
        }
    }
}

static void receive(struct gs_loop *loop, struct gs_message *message) {
    if (message->kind == GS_MESSAGE_HTTP) {
        gs_call_receive_http(loop->root, message);
        return;
    }
    for (uint32_t i = 0; i < loop->shard_count && !gs_links_receive(&loop->shards[i], message); i++) {
    }
}

bool gs_async_poll(struct gs_async *client) {
    struct gs_loop *loop = client->loop;
    if (loop->polling) {
        return false;
    }
    loop->polling = true;
    uint64_t start_us = gs_system_us(), now_us = start_us;
    loop->budget_end_us = start_us + loop->budget_us;
    /* Timers fire only up to the arrival of the oldest unhandled message. Otherwise, a late poll would time out a
     * request whose response is waiting. */
    uint64_t now_ms = loop->inbox.first != NULL ? loop->inbox.last->at_ms : start_us / 1000;
    if (loop->inbox.first == NULL) {
        gs_io_receive(loop->io, &loop->inbox);
    }
    /* Messages get only half of the budget while a task is due. */
    while (loop->inbox.first != NULL && now_us - start_us <= loop->budget_us / (loop->due_ms <= now_ms ? 2 : 1)) {
        struct gs_message *message = gs_messages_pop(&loop->inbox);
        receive(loop, message);
        gs_message_free(message);
        now_us = gs_system_us();
    }
    if (loop->inbox.first == NULL) {
        now_ms = now_us / 1000;
        gs_io_receive(loop->io, &loop->inbox);
    }
    now_ms = loop->inbox.first != NULL ? loop->inbox.first->at_ms : now_ms;
    if (loop->due_ms <= now_ms) {
        run_tasks(client, now_ms);
    }
    loop->polling = false;
    return loop->inbox.first != NULL || loop->due_ms <= now_ms;
}

void gs_async_wait(struct gs_async *client, uint32_t timeout_ms) {
    struct gs_loop *loop = client->loop;
    uint64_t now = gs_system_ms();
    if (loop->inbox.first == NULL && loop->due_ms > now) {
        gs_io_wait(loop->io, loop->due_ms - now < timeout_ms ? (uint32_t)(loop->due_ms - now) : timeout_ms);
    }
}

int gs_async_set_token(struct gs_async *client, const char *token) {
    struct gs_loop *loop = client->loop;
    if (!gs_text_is_printable(token)) {
        return GS_EINVAL;
    }
    if (strcmp(token != NULL ? token : "", gs_text_or_empty(&loop->token)) == 0) {
        return 0;
    }
    if (gs_text_set(&loop->token, token) != 0) {
        return GS_ENOMEM;
    }
    loop->token_serial++;
    loop->token_promised_until_ms = 0;
    for (uint32_t i = 0; i < loop->shard_count; i++) {
        loop->shards[i].live_due_ms = 0;
    }
    gs_calls_wake(client);
    gs_async_schedule(client, 0);
    return 0;
}

bool gs_async_renew(struct gs_async *client, uint64_t token_serial) {
    struct gs_loop *loop = client->loop;
    uint64_t now = gs_system_ms();
    if (token_serial == loop->token_serial && loop->token_promised_until_ms <= now && loop->renew_token != NULL &&
        loop->renew_token(loop->context, loop->root) && token_serial == loop->token_serial) {
        loop->token_promised_until_ms = now + client->policy.timeout_ms;
    }
    return token_serial != loop->token_serial || loop->token_promised_until_ms > now;
}

static const char *newest_token(const struct gs_causal *causal) {
    return causal->count > 0 ? causal->tokens[causal->count - 1].text : "";
}

const char *gs_async_causal_token(const struct gs_async *client) {
    struct gs_loop *loop = client->loop;
    if (!client->policy.routing.routes && !gs_policy_is_retired(&client->policy)) {
        return newest_token(&client->causal);
    }
    gs_text_clear(&loop->causal_list);
    for (uint32_t i = 0; i < loop->shard_count; i++) {
        if (gs_policy_covers(&client->policy, i)) {
            gs_tokens_list(&loop->causal_list, &loop->shards[i].policy, newest_token(&loop->shards[i].causal));
        }
    }
    return loop->causal_list.failed ? "" : gs_text_or_empty(&loop->causal_list);
}

int gs_async_add_causal_token(struct gs_async *client, const char *token) {
    struct gs_loop *loop = client->loop;
    if (token == NULL || token[0] == '\0') {
        for (uint32_t i = 0; i < loop->shard_count; i++) {
            if (gs_policy_covers(&client->policy, i)) {
                gs_causal_clear(&loop->shards[i].causal);
                gs_text_clear(&loop->shards[i].policy.loss);
            }
        }
        gs_text_clear(&client->policy.layout.held);
        return 0;
    }
    const struct gs_token_sink sink = {add_causal_token, loop};
    return gs_text_is_printable(token) ? gs_tokens_import(&client->policy, token, sink) : GS_EINVAL;
}
