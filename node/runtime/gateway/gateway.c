#include "node/runtime/gateway/gateway.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/system/queue_delay.h"
#include "node/insight/feed.h"
#include "node/model/if_small.h"
#include "node/runtime/gateway/action_list.h"
#include "node/runtime/gateway/admission.h"
#include "node/runtime/gateway/bans.h"
#include "node/runtime/gateway/gateway_loop.h"
#include "node/runtime/gateway/gateway_overload.h"
#include "node/runtime/gateway/gather.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/gateway/overload.h"
#include "node/runtime/gateway/public_types.h"
#include "node/runtime/gateway/renames.h"
#include "node/runtime/health/pulse.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

enum {
    ROOM_MS = 1000,      /* a region whose writes take longer has no room */
    FULL_HOLD_MS = 1500, /* for how long afterward */
    RETRY_MIN_MS = 250,
    RETRY_MAX_MS = 1000
};

struct gs_gateway {
    pthread_mutex_t lock;
    struct gs_command **queue; /* a ring of GS_CORE_COMMANDS_MAX */
    uint32_t head, count;
    bool shut;
    struct gs_admission admission;
    struct gs_overload overload;
    int64_t front_since_ms; /* gs_gateway_set_front_queue */
    uint64_t write_ms;      /* this and the next: gs_gateway_set_outlook */
    bool has_fault;
    int64_t full_until_ms;
    uint64_t shed_count, sampled_shed_count;
    struct gs_gather gather;
    struct gs_pulse pulse;
    struct gs_node_status status;
    _Atomic uint64_t catching_up_since_ms;
    _Atomic bool is_recovering;
    _Atomic bool is_successor;
    struct gs_view_cache *cache;
    _Atomic uint64_t reads_from[4]; /* aggregates that commands have read, by level */
    struct gs_causal_gate *causal_gate;
    struct gs_bans *bans;
    struct gs_action_list *actions;
    struct gs_public_types *public_types;
    struct gs_rename_table *renames;
    struct gs_news *news;
    struct gs_history_pool *history;
    struct gs_old_requests *old_requests; /* NULL: nothing is kept */
    struct gs_insight_feed *insight;
    void (*wake)(void *context);
    void *context;
};

struct gs_gateway *gs_gateway_new(size_t cache_bytes_max, const uint8_t secret[16], void (*wake)(void *context),
                                  void *context) {
    struct gs_gateway *gateway = calloc(1, sizeof *gateway);
    gateway->queue = calloc(GS_CORE_COMMANDS_MAX, sizeof *gateway->queue);
    gateway->cache = gs_view_cache_new(cache_bytes_max, secret);
    gateway->causal_gate = gs_causal_gate_new();
    gateway->bans = gs_bans_new();
    gateway->actions = gs_action_list_new();
    gateway->public_types = gs_public_types_new();
    gateway->renames = gs_rename_table_new();
    gateway->news = gs_news_new();
    gateway->history = gs_history_pool_new();
    pthread_mutex_init(&gateway->lock, NULL);
    gs_admission_init(&gateway->admission);
    gs_causal_gate_set_wake(gateway->causal_gate, wake, context);
    gateway->wake = wake;
    gateway->context = context;
    return gateway;
}

void gs_gateway_free(struct gs_gateway *gateway) {
    if (gateway == NULL) {
        return;
    }
    gs_pulse_stop(&gateway->pulse);
    gs_history_pool_free(gateway->history);
    gs_old_requests_close(gateway->old_requests);
    gs_insight_feed_free(gateway->insight);
    gs_view_cache_free(gateway->cache);
    gs_public_types_free(gateway->public_types);
    gs_rename_table_free(gateway->renames);
    gs_news_free(gateway->news);
    gs_bans_free(gateway->bans);
    gs_action_list_free(gateway->actions);
    gs_causal_gate_free(gateway->causal_gate);
    pthread_mutex_destroy(&gateway->lock);
    free(gateway->queue);
    free(gateway);
}

/* The caller holds the lock. */
static bool must_reject(struct gs_gateway *gateway, int64_t now_ms) {
    const int64_t since_ms = gateway->front_since_ms;
    const uint64_t front_ms = since_ms != 0 && now_ms > since_ms ? (uint64_t)(now_ms - since_ms) : 0;
    struct gs_pulse *pulse = &gateway->pulse;
    if (gateway->admission.waiting >= GS_ADMISSION_ALWAYS) { /* fewer calls are never rejected */
        gs_pulse_quicken(pulse, now_ms);
    }
    const uint64_t processor_ms = gs_pulse_is_quick(pulse, now_ms) ? gs_pulse_delay_ms(pulse, now_ms) : 0;
    return gs_overload_sample(&gateway->overload, &gateway->admission, processor_ms, front_ms, now_ms);
}

/* Operators need the status during an overload, and clients must be able to find a region's heir. */
static bool is_always_taken(const struct gs_command *command) {
    return command->kind == GS_COMMAND_STATUS ||
           (command->kind == GS_COMMAND_READ && command->request.read.region.length > 0);
}

/* A command with a deadline waits in its front, where it can be rejected cheaply, even before an overload has begun.
 * The first second of a peak would otherwise give the core several seconds of work. The caller holds the lock. */
static bool must_wait_in_front(const struct gs_gateway *gateway, const struct gs_command *command, int64_t now_ms) {
    const struct gs_pending_command *call = command->owner;
    const struct gs_admission *admission = &gateway->admission;
    return command->deadline_mono_ms != 0 && call->waiting.will_retry && admission->waiting >= GS_OVERLOAD_CALLS_MIN &&
           gs_admission_limit_ms(admission) > 0 &&
           gs_admission_oldest_ms(admission, now_ms) > gs_admission_limit_ms(admission);
}

/* 0, or why the command is not taken. */
static int enqueue(struct gs_gateway *gateway, struct gs_command *command, bool *ret_wakes) {
    struct gs_pending_command *call = command->owner;
    const int64_t now_ms = (int64_t)gs_mono_ms();
    int error = 0;
    call->waiting.is_player = command->player.length > 0;
    pthread_mutex_lock(&gateway->lock);
    if (gateway->shut) {
        error = GS_ESHUTDOWN;
    } else if (gateway->count == GS_CORE_COMMANDS_MAX) {
        error = gs_command_shed(command);
    } else if (!is_always_taken(command) &&
               (must_reject(gateway, now_ms) || must_wait_in_front(gateway, command, now_ms)) &&
               (call->waiting.is_player || !gs_admission_is_held_by_players(&gateway->admission))) {
        gateway->admission.refused += call->waiting.will_retry ? 0 : 1;
        error = gs_command_shed(command);
    } else {
        gs_admission_enter(&gateway->admission, &call->waiting, now_ms);
        gateway->queue[(gateway->head + gateway->count) % GS_CORE_COMMANDS_MAX] = command;
        gateway->count++;
        *ret_wakes = gs_gather_add(&gateway->gather, command);
    }
    pthread_mutex_unlock(&gateway->lock);
    return error;
}

bool gs_gateway_submit(struct gs_gateway *gateway, struct gs_command *command, struct gs_pending_command *pending) {
    GS_ASSERT(pending->done != NULL);
    bool wakes = false;
    pending->left = false;
    command->owner = pending;
    command->error = 0;
    command->is_shed = false;
    int error = enqueue(gateway, command, &wakes);
    if (error != 0) {
        command->error = error;
        return false;
    }
    /* The command now belongs to the loop, which takes the whole queue whenever it is woken. */
    if (wakes) {
        gateway->wake(gateway->context);
    }
    return true;
}

bool gs_gateway_must_recall(struct gs_gateway *gateway, struct gs_command *command) {
    return command->kind == GS_COMMAND_WRITE && gateway->old_requests != NULL &&
           gs_old_requests_may_hold(gateway->old_requests, command);
}

void gs_gateway_recall(struct gs_gateway *gateway, struct gs_command *command) {
    gs_old_requests_recall(gateway->old_requests, command);
}

static void post(void *context) {
    sem_post(context);
}

static _Thread_local struct gs_meter *calls_meter;

void gs_gateway_meter_calls(struct gs_meter *meter) {
    calls_meter = meter;
}

void gs_gateway_call(struct gs_gateway *gateway, struct gs_command *command) {
    sem_t answered;
    struct gs_pending_command pending = {.done = post, .context = &answered};
    sem_init(&answered, 0, 0);
    command->meter = calls_meter;
    if (gs_gateway_must_recall(gateway, command)) {
        gs_gateway_recall(gateway, command);
    }
    if (gs_gateway_submit(gateway, command, &pending)) {
        while (sem_wait(&answered) != 0) {
        }
    }
    sem_destroy(&answered);
}

int gs_gateway_start_pulse(struct gs_gateway *gateway, const struct gs_priority *priority) {
    return gs_pulse_start(&gateway->pulse, priority);
}

bool gs_gateway_is_overloaded(struct gs_gateway *gateway) {
    int64_t now_ms = (int64_t)gs_mono_ms();
    pthread_mutex_lock(&gateway->lock);
    bool full = must_reject(gateway, now_ms) && !gs_admission_is_held_by_players(&gateway->admission);
    gateway->admission.refused += full ? 1 : 0;
    pthread_mutex_unlock(&gateway->lock);
    return full;
}

void gs_gateway_set_front_queue(struct gs_gateway *gateway, uint64_t since_ms) {
    int64_t now_ms = (int64_t)gs_mono_ms();
    pthread_mutex_lock(&gateway->lock);
    gateway->front_since_ms = (int64_t)since_ms;
    (void)must_reject(gateway, now_ms); /* a sample, because no command arrives while all requests wait in the front */
    pthread_mutex_unlock(&gateway->lock);
}

bool gs_gateway_sample_queues(struct gs_gateway *gateway, uint64_t now_ms) {
    pthread_mutex_lock(&gateway->lock);
    gs_queue_delay_note(GS_QUEUE_HTTP, (uint64_t)gateway->front_since_ms, now_ms);
    gs_queue_delay_note(GS_QUEUE_CORE, now_ms - gs_admission_oldest_ms(&gateway->admission, (int64_t)now_ms), now_ms);
    const bool rejects =
        (int64_t)now_ms < gateway->overload.until_ms || gateway->shed_count != gateway->sampled_shed_count;
    gateway->sampled_shed_count = gateway->shed_count;
    pthread_mutex_unlock(&gateway->lock);
    return rejects;
}

void gs_gateway_set_outlook(struct gs_gateway *gateway, uint64_t write_ms, bool has_fault) {
    const int64_t now_ms = (int64_t)gs_mono_ms();
    pthread_mutex_lock(&gateway->lock);
    if (write_ms >= ROOM_MS || now_ms < gateway->overload.until_ms) {
        gateway->full_until_ms = now_ms + FULL_HOLD_MS;
    }
    gateway->write_ms = write_ms;
    gateway->has_fault = has_fault;
    pthread_mutex_unlock(&gateway->lock);
}

bool gs_gateway_has_room(struct gs_gateway *gateway) {
    const int64_t now_ms = (int64_t)gs_mono_ms();
    pthread_mutex_lock(&gateway->lock);
    const bool has_room = !gateway->has_fault && now_ms >= gateway->full_until_ms;
    pthread_mutex_unlock(&gateway->lock);
    return has_room;
}

uint32_t gs_gateway_note_rejection(struct gs_gateway *gateway) {
    pthread_mutex_lock(&gateway->lock);
    const bool has_fault = gateway->has_fault;
    const uint64_t longest_ms = gateway->write_ms > RETRY_MAX_MS / 2 ? RETRY_MAX_MS : RETRY_MAX_MS / 2;
    const uint64_t jitter = gateway->shed_count * 97; /* spreads the retries of requests that are rejected together */
    gateway->shed_count += has_fault ? 0 : 1;
    pthread_mutex_unlock(&gateway->lock);
    return has_fault ? 0 : RETRY_MIN_MS + (uint32_t)(jitter % (longest_ms - RETRY_MIN_MS));
}

void gs_gateway_excuse_delays(struct gs_gateway *gateway, uint32_t duration_ms) {
    pthread_mutex_lock(&gateway->lock);
    gateway->overload.excused_until_ms = (int64_t)(gs_mono_ms() + duration_ms);
    pthread_mutex_unlock(&gateway->lock);
}

void gs_gateway_set_target(struct gs_gateway *gateway, uint32_t target_ms) {
    pthread_mutex_lock(&gateway->lock);
    gateway->admission.target_ms = target_ms;
    pthread_mutex_unlock(&gateway->lock);
}

void gs_gateway_set_old_requests(struct gs_gateway *gateway, struct gs_old_requests *requests) {
    gateway->old_requests = requests;
}

struct gs_old_requests *gs_gateway_old_requests(struct gs_gateway *gateway) {
    return gateway->old_requests;
}

void gs_gateway_set_insight(struct gs_gateway *gateway, struct gs_insight_feed *insight) {
    gateway->insight = insight;
}

struct gs_insight_feed *gs_gateway_insight(struct gs_gateway *gateway) {
    return gateway->insight;
}

void gs_gateway_committed(struct gs_gateway *gateway, size_t bytes, uint64_t took_ms) {
    pthread_mutex_lock(&gateway->lock);
    gs_admission_committed(&gateway->admission, bytes, took_ms, (int64_t)gs_mono_ms());
    pthread_mutex_unlock(&gateway->lock);
}

uint32_t gs_gateway_take(struct gs_gateway *gateway, struct gs_command **ret_commands, uint32_t max) {
    pthread_mutex_lock(&gateway->lock);
    uint32_t taken = gateway->count < max ? gateway->count : max;
    for (uint32_t i = 0; i < taken; i++) {
        ret_commands[i] = gateway->queue[(gateway->head + i) % GS_CORE_COMMANDS_MAX];
    }
    gateway->count -= taken;
    gateway->head = gateway->count > 0 ? (gateway->head + taken) % GS_CORE_COMMANDS_MAX : 0;
    if (gateway->count == 0) {
        gs_gather_emptied(&gateway->gather);
    }
    pthread_mutex_unlock(&gateway->lock);
    return taken;
}

bool gs_gateway_gather(struct gs_gateway *gateway, bool enabled) {
    pthread_mutex_lock(&gateway->lock);
    bool wakes = gs_gather_expect(&gateway->gather, enabled ? gateway->admission.waiting : 0);
    bool gathers = gateway->gather.wanted > 0;
    pthread_mutex_unlock(&gateway->lock);
    if (wakes) {
        gateway->wake(gateway->context);
    }
    return gathers;
}

void gs_gateway_leave(struct gs_gateway *gateway, struct gs_command *command) {
    struct gs_pending_command *call = command->owner;
    if (!call->left) {
        pthread_mutex_lock(&gateway->lock);
        gs_admission_leave(&gateway->admission, &call->waiting);
        pthread_mutex_unlock(&gateway->lock);
        call->left = true;
    }
    if (call->awaits_copies != NULL && command->wait.is_queued && command->wait.reason == GS_WAIT_STORED_IN) {
        call->awaits_copies(call);
        call->awaits_copies = NULL;
    }
}

void gs_gateway_answer(struct gs_gateway *gateway, struct gs_command *command) {
    struct gs_pending_command *call = command->owner;
    if (command->kind == GS_COMMAND_READ && command->error == 0) {
        atomic_fetch_add(&gateway->reads_from[command->result.read.level & 3], command->request.read.count);
    }
    gs_gateway_leave(gateway, command);
    gs_timing_lap(command->timing, GS_TIMING_WORK);
    call->done(call->context);
}

void gs_gateway_shut(struct gs_gateway *gateway) {
    pthread_mutex_lock(&gateway->lock);
    gateway->shut = true;
    pthread_mutex_unlock(&gateway->lock);
    gs_causal_gate_shut(gateway->causal_gate);
    gs_news_shut(gateway->news);
    struct gs_command *command;
    while (gs_gateway_take(gateway, &command, 1) > 0) {
        command->error = GS_ESHUTDOWN;
        gs_gateway_answer(gateway, command);
    }
}

struct gs_view *gs_gateway_view(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id, int *ret_error) {
    static const struct gs_view_fields all;
    uint8_t level = 0;
    return gs_gateway_view_from(gateway, type, id, &all, &level, ret_error);
}

/* The core decides whether an aggregate has expired: no event invalidates its cached view at that time. */
static bool is_current(const struct gs_view *view) {
    return !view->is_expired && (view->expires_ms == 0 || gs_wall_ms() < view->expires_ms);
}

struct gs_view *gs_gateway_cached_view(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id,
                                       const struct gs_view_fields *fields) {
    uint8_t key[2 * GS_ID_BYTES_MAX + 1];
    memcpy(key, type.bytes, type.length);
    key[type.length] = '/';
    memcpy(key + type.length + 1, id.bytes, id.length);
    struct gs_view *view = gs_view_cache_get(gateway->cache, gs_slice_make(key, type.length + 1 + id.length));
    const bool wants_all = fields->count == 0 && !gs_fields_are_if_small(fields);
    if (view != NULL && is_current(view) && (wants_all || view->json.length < GS_VIEW_LARGE)) {
        return view;
    }
    gs_view_release(view);
    return NULL;
}

struct gs_view *gs_gateway_view_from(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id,
                                     const struct gs_view_fields *fields, uint8_t *ret_level, int *ret_error) {
    struct gs_view *view = gs_gateway_cached_view(gateway, type, id, fields);
    *ret_level = 1;
    if (view != NULL) {
        return view;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    struct gs_read_key wanted = {.aggregate_type = type, .aggregate_id = id};
    command->request.read.keys = &wanted;
    command->request.read.count = 1;
    command->request.read.fields = *fields;
    gs_gateway_call(gateway, command);
    if (command->error == 0) {
        view = gs_view_retain(command->result.read.views[0]);
        *ret_level = command->result.read.level;
    } else {
        *ret_error = command->error;
    }
    gs_command_free(command);
    return view;
}

struct gs_causal_gate *gs_gateway_causal_gate(struct gs_gateway *gateway) {
    return gateway->causal_gate;
}

struct gs_news *gs_gateway_news(struct gs_gateway *gateway) {
    return gateway->news;
}

struct gs_action_list *gs_gateway_actions(struct gs_gateway *gateway) {
    return gateway->actions;
}

struct gs_bans *gs_gateway_bans(struct gs_gateway *gateway) {
    return gateway->bans;
}

struct gs_rename_table *gs_gateway_renames(struct gs_gateway *gateway) {
    return gateway->renames;
}

struct gs_public_types *gs_gateway_public_types(struct gs_gateway *gateway) {
    return gateway->public_types;
}

struct gs_view_cache *gs_gateway_cache(struct gs_gateway *gateway) {
    return gateway->cache;
}

struct gs_erased *gs_gateway_erased(struct gs_gateway *gateway) {
    return gs_history_pool_erased(gateway->history);
}

struct gs_history_pool *gs_gateway_history(struct gs_gateway *gateway) {
    return gateway->history;
}

uint64_t gs_gateway_catching_up_since(const struct gs_gateway *gateway) {
    return atomic_load(&gateway->catching_up_since_ms);
}

bool gs_gateway_is_recovering(const struct gs_gateway *gateway) {
    return atomic_load(&gateway->is_recovering);
}

void gs_gateway_set_recovering(struct gs_gateway *gateway, bool is_recovering) {
    atomic_store(&gateway->is_recovering, is_recovering);
}

bool gs_gateway_is_successor(const struct gs_gateway *gateway) {
    return atomic_load(&gateway->is_successor);
}

void gs_gateway_set_successor(struct gs_gateway *gateway) {
    atomic_store(&gateway->is_successor, true);
}

void gs_gateway_set_catching_up(struct gs_gateway *gateway, bool is_catching_up) {
    atomic_store(&gateway->catching_up_since_ms, is_catching_up ? gs_mono_ms() : 0);
    if (!is_catching_up) {
        gs_news_tell(gateway->news);
    }
}

void gs_gateway_set_status(struct gs_gateway *gateway, const struct gs_node_status *status) {
    pthread_mutex_lock(&gateway->lock);
    gateway->status = *status;
    pthread_mutex_unlock(&gateway->lock);
}

void gs_gateway_status(struct gs_gateway *gateway, struct gs_node_status *ret_status) {
    struct gs_view_cache_stats cache = {0};
    int64_t now_ms = (int64_t)gs_mono_ms();
    gs_view_cache_get_stats(gateway->cache, &cache);
    pthread_mutex_lock(&gateway->lock);
    *ret_status = gateway->status;
    ret_status->calls_waiting = gateway->admission.waiting;
    ret_status->calls_refused = gateway->admission.refused;
    ret_status->requests_shed = gateway->shed_count;
    ret_status->oldest_call_ms = gs_admission_oldest_ms(&gateway->admission, now_ms);
    ret_status->processor_wait_ms = gs_pulse_delay_ms(&gateway->pulse, now_ms);
    pthread_mutex_unlock(&gateway->lock);
    ret_status->cache_hits = cache.hits;
    ret_status->cache_misses = cache.misses;
    ret_status->cache_bytes = cache.bytes;
    ret_status->views_evicted = cache.evictions;
    for (int i = 0; i < 4; i++) {
        ret_status->reads_from[i] = atomic_load(&gateway->reads_from[i]);
    }
}
