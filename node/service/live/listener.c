#include "node/service/live/listener.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/base/system/priority.h"
#include "node/base/system/queue_delay.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/budget.h"
#include "node/service/context.h"
#include "node/service/live/hub.h"
#include "node/service/pipeline/outbox.h"

#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/queue.h>

enum {
    BATCH_MESSAGES = 16, /* received or built for one listener, before the others are served */
    BATCH_BYTES = 16384, /* a batch ends with the message that exceeds this */
    SERVED_MAX = 256,    /* listeners between two checks for new work */
    NOTIFY_EVERY = 16,   /* listeners whose messages share a wake-up of the front */
    REST_MS = 50         /* the idle time after which the hub's read transaction ends */
};

/* A message of the client, or a renewal with its notice. */
struct input {
    STAILQ_ENTRY(input) link;
    struct gs_credentials *credentials; /* a reference to a renewal's credentials */
    struct gs_problem limited;          /* its code is 0 unless a rate limit was exceeded */
    size_t length;
    uint8_t bytes[];
};

STAILQ_HEAD(input_queue, input);

struct gs_listener {
    struct gs_listeners *all;
    void *owner;
    struct gs_account *account; /* a player's account, or NULL; borrowed from the credentials, whose subject stays */
    bool packed;
    atomic_size_t backlog; /* bytes of inputs */

    /* The front's. */
    struct gs_outbox taken;
    struct gs_unsent taken_bytes;
    bool has_batch; /* `built` may hold messages */

    /* Guarded by the lock. */
    struct input_queue received;
    struct gs_outbox built;
    struct gs_unsent built_bytes;
    bool closed, is_posted, is_ready;
    bool waits_for_front; /* the hub has more to do as soon as `built` is taken */
    STAILQ_ENTRY(gs_listener) of_posted;
    TAILQ_ENTRY(gs_listener) of_ready;

    /* The hub's. */
    struct gs_credentials *credentials; /* a reference */
    struct gs_client *client;           /* NULL until it is served for the first time */
    struct input_queue inputs;
    bool is_due, is_deferred, leaves;
    uint64_t due_ms; /* when it became due */
    TAILQ_ENTRY(gs_listener) of_deferred;
    STAILQ_ENTRY(gs_listener) of_due;
};

struct gs_listeners {
    struct gs_service *service;
    void (*notify)(void *context);
    void *context;
    struct gs_background job; /* runs the hub */
    atomic_bool has_changes;  /* the log has grown since the hub's last iteration began */
    atomic_bool has_ready;    /* `ready` may not be empty */

    pthread_mutex_t lock;
    STAILQ_HEAD(, gs_listener) posted; /* the front has left work for the hub */
    TAILQ_HEAD(, gs_listener) ready;   /* the hub has left work for the front */

    /* The hub's. */
    struct gs_hub hub;
    STAILQ_HEAD(, gs_listener) due;
    TAILQ_HEAD(, gs_listener) deferred;    /* players whose changes wait for their budgets */
    uint64_t turn_ms, rest_ms, recheck_ms; /* monotonic: when each is due; 0: not scheduled */
    struct gs_buffer json;
    bool must_notify; /* the front has not been told about `ready` */
};

static void free_input(struct input *input) {
    gs_credentials_release(input->credentials);
    free(input);
}

/* The hub's thread. */

static void make_due(void *owner) {
    struct gs_listener *listener = owner;
    if (!listener->is_due) {
        listener->is_due = true;
        listener->due_ms = gs_mono_ms();
        STAILQ_INSERT_TAIL(&listener->all->due, listener, of_due);
    }
}

/* With the lock held. A closed listener is never posted again, so from here on only `due` refers to it. */
static void take_posted(struct gs_listeners *all) {
    while (!STAILQ_EMPTY(&all->posted)) {
        struct gs_listener *listener = STAILQ_FIRST(&all->posted);
        STAILQ_REMOVE_HEAD(&all->posted, of_posted);
        STAILQ_CONCAT(&listener->inputs, &listener->received);
        listener->is_posted = false;
        listener->leaves = listener->closed;
        make_due(listener);
    }
}

static void defer(struct gs_listener *listener) {
    struct gs_listeners *all = listener->all;
    if (!listener->is_deferred) {
        listener->is_deferred = true;
        TAILQ_INSERT_TAIL(&all->deferred, listener, of_deferred);
        all->recheck_ms = all->recheck_ms != 0 ? all->recheck_ms : gs_mono_ms() + GS_BUDGET_RECHECK_MS;
    }
}

static void recheck_deferred(struct gs_listeners *all) {
    for (struct gs_listener *one = TAILQ_FIRST(&all->deferred); one != NULL; one = TAILQ_NEXT(one, of_deferred)) {
        one->is_deferred = false;
        make_due(one);
    }
    TAILQ_INIT(&all->deferred);
    all->recheck_ms = 0;
}

static void free_listener(struct gs_listener *listener) {
    if (listener->is_deferred) {
        TAILQ_REMOVE(&listener->all->deferred, listener, of_deferred);
    }
    gs_unsent_set(&listener->built_bytes, NULL, 0);
    if (listener->client != NULL) {
        gs_hub_leave(&listener->all->hub, listener->client);
    }
    for (struct input *input = STAILQ_FIRST(&listener->inputs), *next; input != NULL; input = next) {
        next = STAILQ_NEXT(input, link);
        free_input(input);
    }
    gs_credentials_release(listener->credentials);
    gs_outbox_close(&listener->built);
    free(listener);
}

static void handle_input(struct gs_listener *listener) {
    struct gs_hub *hub = &listener->all->hub;
    struct input *input = STAILQ_FIRST(&listener->inputs);
    const struct gs_slice bytes = gs_slice_make(input->bytes, input->length);
    STAILQ_REMOVE_HEAD(&listener->inputs, link);
    if (input->credentials != NULL) {
        struct gs_credentials *previous = listener->credentials;
        listener->credentials = input->credentials;
        input->credentials = previous;
        gs_client_renew(listener->client, gs_credentials_principal(listener->credentials), bytes);
    } else {
        gs_hub_receive(hub, listener->client, bytes, listener->packed,
                       input->limited.code != 0 ? &input->limited : NULL);
    }
    atomic_fetch_sub(&listener->backlog, sizeof *input + input->length);
    free_input(input);
}

/* Replies come first, then the client's messages, then changes. 1: there may be more; 0: there is not; or an error. */
static int step(struct gs_listener *listener, struct gs_outbox *batch) {
    struct gs_buffer *json = &listener->all->json;
    if (listener->client->replies.length == 0 && !STAILQ_EMPTY(&listener->inputs)) {
        handle_input(listener);
        return 1;
    }
    if (!gs_client_has_more(listener->client)) {
        return 0;
    }
    if (listener->account != NULL && listener->client->replies.length == 0 &&
        gs_account_defers_changes(listener->account)) {
        defer(listener);
        return 0;
    }
    json->length = 0;
    int result = gs_hub_next(&listener->all->hub, listener->client, json);
    if (result == 1) {
        gs_outbox_add(batch, gs_slice_make(json->bytes, json->length), listener->packed);
    }
    if (json->failed != 0 || json->capacity > BATCH_BYTES) {
        gs_buffer_close(json);
    }
    return result;
}

static int build_batch(struct gs_listener *listener, struct gs_outbox *batch) {
    if (listener->client == NULL) {
        listener->client = gs_hub_join(&listener->all->hub, gs_credentials_principal(listener->credentials), listener);
    }
    listener->client->account = listener->account;
    int result = 1;
    for (int i = 0; i < BATCH_MESSAGES && result == 1 && gs_outbox_size(batch) < BATCH_BYTES; i++) {
        result = step(listener, batch);
    }
    return result;
}

/* The player pays for this thread's work, and for the views that the core renders for it. */
static int build_player_batch(struct gs_listener *listener, struct gs_outbox *batch) {
    const uint64_t begun_us = gs_account_begin_work(listener->account);
    gs_gateway_meter_calls(gs_account_meter(listener->account));
    const int result = build_batch(listener, batch);
    gs_gateway_meter_calls(NULL);
    gs_account_end_work(listener->account, begun_us);
    gs_account_charge_sent(listener->account, gs_outbox_size(batch));
    return result;
}

static void publish(struct gs_listener *listener, struct gs_outbox *batch) {
    struct gs_listeners *all = listener->all;
    pthread_mutex_lock(&all->lock);
    listener->built = *batch;
    gs_unsent_set(&listener->built_bytes, listener->account, gs_outbox_size(batch));
    if (!listener->closed && !listener->is_ready) {
        listener->is_ready = true;
        TAILQ_INSERT_TAIL(&all->ready, listener, of_ready);
        all->must_notify = !atomic_exchange(&all->has_ready, true) || all->must_notify;
    }
    pthread_mutex_unlock(&all->lock);
}

static void serve(struct gs_listener *listener) {
    struct gs_listeners *all = listener->all;
    struct gs_outbox batch = {0};
    pthread_mutex_lock(&all->lock);
    bool waits = listener->closed || gs_outbox_size(&listener->built) > 0 || listener->built.bytes.failed != 0;
    listener->waits_for_front = waits;
    pthread_mutex_unlock(&all->lock);
    if (waits) {
        return;
    }
    const bool had_inputs = !STAILQ_EMPTY(&listener->inputs);
    int result = listener->account != NULL ? build_player_batch(listener, &batch) : build_batch(listener, &batch);
    if (result < 0) {
        batch.bytes.failed = GS_ENOMEM; /* which ends the connection */
    }
    if (had_inputs || result < 0 || batch.bytes.failed != 0 || gs_outbox_size(&batch) > 0) {
        publish(listener, &batch);
    }
    if (result == 1) {
        make_due(listener);
    }
}

/* The front outranks this thread, and can take its processor at once. The lock must therefore not be held. */
static void notify_front(struct gs_listeners *all) {
    if (all->must_notify && atomic_load(&all->has_ready)) {
        all->notify(all->context);
    }
    all->must_notify = false;
}

static void serve_due(struct gs_listeners *all) {
    for (int i = 1; i <= SERVED_MAX && !STAILQ_EMPTY(&all->due); i++) {
        struct gs_listener *listener = STAILQ_FIRST(&all->due);
        STAILQ_REMOVE_HEAD(&all->due, of_due);
        listener->is_due = false;
        if (i == 1) {
            gs_queue_delay_note(GS_QUEUE_LIVE, listener->due_ms, gs_mono_ms());
        }
        if (listener->leaves) {
            free_listener(listener);
        } else {
            serve(listener);
        }
        if (i % NOTIFY_EVERY == 0) {
            notify_front(all);
        }
    }
    notify_front(all);
}

/* A scheduled iteration is not brought forward, because the hub has chosen its time. */
static bool needs_turn(struct gs_listeners *all, uint64_t now_ms) {
    if (all->turn_ms != 0) {
        return now_ms >= all->turn_ms;
    }
    return all->hub.client_count > 0 && (atomic_load(&all->has_changes) || all->hub.waiting > 0);
}

static void run_timers(struct gs_listeners *all) {
    const uint64_t now_ms = gs_mono_ms();
    if (all->recheck_ms != 0 && now_ms >= all->recheck_ms) {
        recheck_deferred(all);
    }
    if (needs_turn(all, now_ms)) {
        gs_queue_delay_note(GS_QUEUE_LIVE, all->turn_ms, now_ms);
        atomic_store(&all->has_changes, false);
        uint32_t again_ms = gs_hub_iterate(&all->hub);
        all->turn_ms = again_ms > 0 ? now_ms + again_ms : 0;
        if (again_ms > 0) {
            atomic_store(&all->has_changes, true); /* so that no commit wakes the thread before then */
        }
        all->rest_ms = now_ms + REST_MS;
    } else if (all->rest_ms != 0 && now_ms >= all->rest_ms) {
        all->rest_ms = 0;
        gs_tail_end_read(&all->hub.tail);
    }
}

static uint64_t idle_ms(struct gs_listeners *all) {
    const uint64_t now_ms = gs_mono_ms();
    const uint64_t turn_ms = all->turn_ms != 0 ? all->turn_ms : UINT64_MAX;
    uint64_t until_ms = all->rest_ms != 0 && all->rest_ms < turn_ms ? all->rest_ms : turn_ms;
    until_ms = all->recheck_ms != 0 && all->recheck_ms < until_ms ? all->recheck_ms : until_ms;
    if (!STAILQ_EMPTY(&all->due) || needs_turn(all, now_ms) || until_ms <= now_ms) {
        return 0;
    }
    return until_ms == UINT64_MAX ? GS_BACKGROUND_NEVER : until_ms - now_ms;
}

static void begin_hub(void *context) {
    (void)context;
    (void)prctl(PR_SET_NAME, "listeners");
    gs_priority_below_loops();
}

static void run_hub(void *context) {
    struct gs_listeners *all = context;
    pthread_mutex_lock(&all->lock);
    take_posted(all);
    pthread_mutex_unlock(&all->lock);
    run_timers(all);
    serve_due(all);
    gs_background_request(&all->job, idle_ms(all));
}

static void end_hub(void *context) {
    gs_tail_end_read(&((struct gs_listeners *)context)->hub.tail);
}

static const struct gs_background_kind hub_kind = {.began = begin_hub, .step = run_hub, .ended = end_hub};

/* Runs on the core's thread. Without clients the flag stays set, so that writes wake no thread. */
static void on_changes(void *context) {
    struct gs_listeners *all = context;
    if (!atomic_exchange(&all->has_changes, true)) {
        gs_background_request(&all->job, 0);
    }
}

/* The front's thread. */

struct gs_listeners *gs_listeners_new(struct gs_service *service, void (*notify)(void *context), void *context) {
    struct gs_listeners *all = calloc(1, sizeof *all);
    gs_hub_open(&all->hub, service->gateway, service->region, make_due);
    all->service = service;
    all->notify = notify;
    all->context = context;
    STAILQ_INIT(&all->posted);
    STAILQ_INIT(&all->due);
    TAILQ_INIT(&all->deferred);
    TAILQ_INIT(&all->ready);
    pthread_mutex_init(&all->lock, NULL);
    if (!gs_background_start(&all->job, &hub_kind, all, GS_BACKGROUND_NEVER)) {
        gs_listeners_free(all);
        return NULL;
    }
    gs_news_listen(gs_gateway_news(service->gateway), on_changes, all);
    return all;
}

void gs_listeners_stop(struct gs_listeners *listeners) {
    if (listeners != NULL && !listeners->job.is_stopping) {
        gs_news_listen(gs_gateway_news(listeners->service->gateway), NULL, NULL);
        gs_background_join(&listeners->job);
    }
}

void gs_listeners_free(struct gs_listeners *listeners) {
    if (listeners == NULL) {
        return;
    }
    gs_listeners_stop(listeners);
    take_posted(listeners);
    while (!STAILQ_EMPTY(&listeners->due)) {
        serve_due(listeners);
    }
    GS_ASSERT(listeners->hub.client_count == 0);
    gs_hub_close(&listeners->hub);
    gs_buffer_close(&listeners->json);
    gs_background_close(&listeners->job);
    pthread_mutex_destroy(&listeners->lock);
    free(listeners);
}

void gs_listeners_collect(struct gs_listeners *listeners, void (*wake)(void *owner)) {
    if (!atomic_load(&listeners->has_ready)) {
        return;
    }
    pthread_mutex_lock(&listeners->lock);
    for (struct gs_listener *one = TAILQ_FIRST(&listeners->ready); one != NULL; one = TAILQ_NEXT(one, of_ready)) {
        one->is_ready = false;
        one->has_batch = true;
        wake(one->owner);
    }
    TAILQ_INIT(&listeners->ready);
    atomic_store(&listeners->has_ready, false);
    pthread_mutex_unlock(&listeners->lock);
}

/* Leaves work for the hub, and releases the lock. A closed listener may be freed from then on. */
static void post_and_unlock(struct gs_listener *listener) {
    struct gs_listeners *all = listener->all;
    if (!listener->is_posted) {
        listener->is_posted = true;
        STAILQ_INSERT_TAIL(&all->posted, listener, of_posted);
    }
    pthread_mutex_unlock(&all->lock);
    gs_background_request(&all->job, 0);
}

struct gs_listener *gs_listener_open(struct gs_listeners *listeners, struct gs_credentials *credentials, bool packed,
                                     void *owner) {
    struct gs_listener *listener = calloc(1, sizeof *listener);
    listener->all = listeners;
    listener->owner = owner;
    listener->packed = packed;
    listener->account = gs_credentials_account(credentials);
    listener->credentials = gs_credentials_retain(credentials);
    STAILQ_INIT(&listener->received);
    STAILQ_INIT(&listener->inputs);
    return listener;
}

void gs_listener_close(struct gs_listener *listener) {
    if (listener == NULL) {
        return;
    }
    gs_outbox_close(&listener->taken);
    gs_unsent_set(&listener->taken_bytes, NULL, 0);
    pthread_mutex_lock(&listener->all->lock);
    listener->closed = true;
    if (listener->is_ready) {
        TAILQ_REMOVE(&listener->all->ready, listener, of_ready);
    }
    post_and_unlock(listener);
}

static struct input *new_input(struct gs_slice bytes) {
    struct input *input = malloc(sizeof *input + bytes.length);
    *input = (struct input){.length = bytes.length};
    if (bytes.length > 0) {
        memcpy(input->bytes, bytes.bytes, bytes.length);
    }
    return input;
}

static void post_input(struct gs_listener *listener, struct input *input) {
    atomic_fetch_add(&listener->backlog, sizeof *input + input->length);
    pthread_mutex_lock(&listener->all->lock);
    STAILQ_INSERT_TAIL(&listener->received, input, link);
    post_and_unlock(listener);
}

void gs_listener_receive(struct gs_listener *listener, struct gs_slice message, const struct gs_problem *limited) {
    struct input *input = new_input(message);
    input->limited = limited != NULL ? *limited : input->limited;
    post_input(listener, input);
}

void gs_listener_renew(struct gs_listener *listener, struct gs_credentials *credentials, struct gs_slice notice) {
    struct input *input = new_input(notice);
    input->credentials = gs_credentials_retain(credentials);
    post_input(listener, input);
}

bool gs_listener_is_full(const struct gs_listener *listener) {
    return atomic_load(&listener->backlog) > GS_LISTENER_BACKLOG_MAX;
}

static int take_message(struct gs_listener *listener, struct gs_slice *ret_message) {
    const int result = gs_outbox_take(&listener->taken, ret_message);
    gs_unsent_set(&listener->taken_bytes, listener->account, gs_outbox_size(&listener->taken));
    return result;
}

int gs_listener_next(struct gs_listener *listener, struct gs_slice *ret_message) {
    int result = take_message(listener, ret_message);
    if (result != 0 || !listener->has_batch) {
        return result;
    }
    listener->has_batch = false;
    pthread_mutex_lock(&listener->all->lock);
    listener->taken = listener->built;
    listener->built = (struct gs_outbox){0};
    gs_unsent_set(&listener->taken_bytes, listener->account, gs_outbox_size(&listener->taken));
    gs_unsent_set(&listener->built_bytes, NULL, 0);
    if (listener->waits_for_front) {
        listener->waits_for_front = false;
        post_and_unlock(listener);
    } else {
        pthread_mutex_unlock(&listener->all->lock);
    }
    return take_message(listener, ret_message);
}
