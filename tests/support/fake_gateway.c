#include "tests/support/fake_gateway.h"

#include "tests/support/fake_quarantine.h"

#include "node/base/action_type.h"
#include "node/core/home/home.h"
#include "node/core/peers/forms.h"
#include "node/core/show/ends.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/write/write.h"
#include "node/insight/feed.h"
#include "node/model/erasure.h"
#include "node/runtime/gateway/action_list.h"
#include "node/runtime/gateway/bans.h"
#include "node/runtime/gateway/gateway_overload.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/gateway/public_types.h"
#include "node/runtime/gateway/renames.h"
#include "node/script/script.h"
#include "node/store/subject_removal.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct gs_gateway {
    pthread_mutex_t lock;
    struct gs_core *core;
    struct gs_trust trust;
    struct gs_trust_entry regions[3]; /* this one, us-east, ap-south */
    struct gs_update update;
    struct gs_causal_gate *causal_gate;
    struct gs_bans *bans;
    struct gs_action_list *actions;
    struct gs_public_types *public_types;
    struct gs_rename_table *renames;
    struct gs_store *store;
    struct gs_history_pool *history;
    struct gs_insight_feed *insight;
    struct gs_news *news;
    bool store_down;
    bool stuck;
    _Atomic bool is_catching_up;
    bool holds, requires_recall;
    const struct gs_command *recalled;
    struct gs_buffer held; /* pointers to commands */
};

static uint64_t clock_ms(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* All events of the origin eeee… are lost. */
static void announce_ends(struct gs_gateway *gateway) {
    struct gs_ends ends = {0};
    struct gs_head head = {.seq = 1};
    memset(head.origin.bytes, 0xee, sizeof head.origin.bytes);
    (void)gs_vector_set(&ends.first_lost, &head);
    (void)gs_causal_gate_set_ends(gateway->causal_gate, &ends);
}

static void announce(struct gs_gateway *gateway) {
    const struct gs_vector *stored = gs_core_stored(gateway->core);
    struct gs_causal_head heads[4] = {0};
    uint32_t count = 0;
    for (; count < stored->count && count < 4; count++) {
        heads[count].origin = stored->heads[count].origin;
        heads[count].seq = stored->heads[count].seq;
        gs_core_write_name(gateway->core, &heads[count].origin, heads[count].region, sizeof heads[count].region);
        gs_insight_feed_name(gateway->insight, &heads[count].origin, heads[count].region);
    }
    gs_causal_gate_announce(gateway->causal_gate, heads, count);
    announce_ends(gateway);
    gs_causal_gate_open(gateway->causal_gate);
    gs_news_tell(gateway->news);
}

/* The store is in memory, so the removal from disk is complete at once. */
static int erase_subject(void *erased, struct gs_slice id, gs_hlc cutoff) {
    struct gs_actor_id actor;
    memcpy(actor.text, id.bytes, sizeof actor.text);
    gs_erased_add_subject(erased, id, cutoff);
    gs_erased_report_removal(erased, actor, (struct gs_subject_removal){.completed = cutoff});
    return 0;
}

/* Steps once and carries out what the core asks for, which may be another step: a commit is on disk at once. */
static int run(struct gs_gateway *gateway, struct gs_core_event event) {
    bool more = true;
    int error = 0;
    while (more && error == 0) {
        event.now_ms = clock_ms(CLOCK_REALTIME);
        event.mono_ms = clock_ms(CLOCK_MONOTONIC);
        error = gs_core_step(gateway->core, &event, &gateway->update);
        gs_erased_add(gs_gateway_erased(gateway), gateway->update.erased, gateway->update.erased_count, false);
        (void)gs_core_visit_erased_subjects(gateway->core, &gateway->update, erase_subject, gs_gateway_erased(gateway));
        gs_bans_follow(gateway->bans, gateway->core, &gateway->update, event.type == GS_CORE_START, event.now_ms);
        gs_action_list_follow(gateway->actions, gateway->core, event.type == GS_CORE_START);
        gs_rename_table_follow(gateway->renames, gateway->core, event.type, &gateway->update);
        gs_public_types_follow(gateway->public_types, gateway->core, event.type, &gateway->update, NULL, NULL);
        more = gateway->update.has_commit;
        if (event.type == GS_CORE_STORED || event.type == GS_CORE_START) {
            announce(gateway);
        }
        if (more) {
            const struct gs_commit *commit = &gateway->update.commit;
            struct gs_fed_commit *fed = gs_fed_commit_copy(
                &(struct gs_fed_commit){.records = gs_slice_make(commit->records.bytes, commit->records.length)});
            gs_insight_feed_stored(gateway->insight, fed, 0, event.now_ms);
            gs_fed_commit_release(fed);
            bool behind = true;
            error = gateway->store->methods->append(
                gateway->store, gs_slice_make(commit->records.bytes, commit->records.length), commit->count);
            while (error == 0 && behind) {
                error = gateway->store->methods->project(gateway->store, 1000, &behind);
            }
        }
        event = (struct gs_core_event){.type = GS_CORE_STORED, .stored = {.commit = gateway->update.commit.number}};
        gs_update_clear(&gateway->update);
    }
    return error;
}

static int step_one(void *context, struct gs_core_event event) {
    return run(context, event);
}

struct gs_gateway *fake_gateway_new(const char *region, struct gs_shard shard) {
    static const uint8_t seed[GS_SEED_SIZE] = {7};
    struct gs_gateway *gateway = calloc(1, sizeof *gateway);
    struct gs_core_config config = {
        .cluster = gs_cluster_from_name("test"),
        .max_skew_ms = 60000,
        .sync_interval_ms = 500,
        .ack_interval_ms = 5000,
        .idempotency_ms = 86400000,
        .idempotency_max = 100000,
        .scripts = &gs_script_calls,
        .shard = shard,
        .now_ms = clock_ms(CLOCK_REALTIME),
    };
    if (gateway == NULL) {
        return NULL;
    }
    gs_key_pair_from_seed(seed, &config.keys);
    static const char *const others[] = {"us-east", "ap-south"};
    gateway->regions[0].key = config.keys.public_key;
    memcpy(gateway->regions[0].region, region, strnlen(region, GS_REGION_NAME_MAX));
    for (uint8_t i = 1; i <= 2; i++) {
        const uint8_t other[GS_SEED_SIZE] = {0xfa, i};
        struct gs_key_pair pair;
        gs_key_pair_from_seed(other, &pair);
        gateway->regions[i].key = pair.public_key;
        memcpy(gateway->regions[i].region, others[i - 1], strlen(others[i - 1]));
    }
    gateway->trust = (struct gs_trust){.entries = gateway->regions, .count = 3};
    config.trust = &gateway->trust;
    config.reads = GS_FORM_NEWEST;
    pthread_mutex_init(&gateway->lock, NULL);
    gateway->causal_gate = gs_causal_gate_new();
    gateway->bans = gs_bans_new();
    gateway->actions = gs_action_list_new();
    gateway->public_types = gs_public_types_new();
    gateway->renames = gs_rename_table_new();
    gateway->history = gs_history_pool_new();
    gateway->insight = gs_insight_feed_new(region, shard);
    gateway->news = gs_news_new();
    if (gateway->causal_gate == NULL || gateway->bans == NULL || gateway->public_types == NULL ||
        gateway->renames == NULL || gateway->history == NULL || gateway->insight == NULL || gateway->news == NULL ||
        gateway->actions == NULL || gs_store_open("memory:", &gateway->store, NULL) != 0 ||
        gs_history_pool_attach(gateway->history, gateway->store) != 0) {
        fake_gateway_free(gateway);
        return NULL;
    }
    gs_causal_gate_set_shard(gateway->causal_gate, shard);
    gs_causal_gate_set_lineage(gateway->causal_gate, &(struct gs_lineage){0});
    if (gs_core_new(&config, &gateway->core) != 0 || run(gateway, (struct gs_core_event){.type = GS_CORE_START}) != 0 ||
        fake_quarantine_fill(&config, step_one, gateway) != 0) {
        fake_gateway_free(gateway);
        return NULL;
    }
    return gateway;
}

void fake_gateway_free(struct gs_gateway *gateway) {
    gs_history_pool_free(gateway->history);
    gs_insight_feed_free(gateway->insight);
    gs_news_free(gateway->news);
    if (gateway->store != NULL) {
        gateway->store->methods->close(gateway->store);
    }
    gs_core_free(gateway->core);
    gs_public_types_free(gateway->public_types);
    gs_rename_table_free(gateway->renames);
    gs_bans_free(gateway->bans);
    gs_action_list_free(gateway->actions);
    gs_causal_gate_free(gateway->causal_gate);
    gs_update_clear(&gateway->update);
    gs_buffer_close(&gateway->held);
    pthread_mutex_destroy(&gateway->lock);
    free(gateway);
}

struct gs_causal_gate *gs_gateway_causal_gate(struct gs_gateway *gateway) {
    return gateway->causal_gate;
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

static bool slice_is(struct gs_slice slice, const char *text) {
    return slice.length == strlen(text) && memcmp(slice.bytes, text, slice.length) == 0;
}

/* The fault that an address asks for, or 0. */
static int fault_of(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id) {
    static const struct {
        const char *id;
        int error;
    } faults[] = {{"overloaded", GS_EOVERLOADED}, {"starting", GS_EBUSY},   {"store", GS_ESTORE},
                  {"elsewhere", GS_ENOTSTORED},   {"doubt", GS_EUNCERTAIN}, {"shutdown", GS_ESHUTDOWN},
                  {"memory", GS_ENOMEM},          {"away", GS_EHOME},       {"indexing", GS_EINDEXING}};
    if (!slice_is(type, "fault") && !slice_is(type, GS_HOME_PREFIX "fault")) {
        return 0;
    }
    if (slice_is(id, "catching-up")) {
        gateway->is_catching_up = true;
    }
    if (slice_is(id, "store-down") || slice_is(id, "stuck") || slice_is(id, "well")) {
        gateway->store_down = slice_is(id, "store-down");
        gateway->stuck = slice_is(id, "stuck");
    }
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        if (slice_is(id, faults[i].id)) {
            return faults[i].error;
        }
    }
    return 0;
}

static int write_fault(struct gs_gateway *gateway, const struct gs_write_request *request) {
    int error = 0;
    for (uint32_t i = 0; i < request->count && error == 0; i++) {
        for (uint32_t j = 0; j < request->writes[i].change_count && error == 0; j++) {
            const struct gs_write_change *change = &request->writes[i].changes[j];
            size_t chosen = request->new_id != NULL ? GS_NEW_ID_DIGITS : 0; /* the prefix names the fault */
            error = fault_of(gateway, change->aggregate_type,
                             gs_slice_make(change->aggregate_id.bytes, change->aggregate_id.length - chosen));
        }
    }
    return error;
}

static int keys_fault(struct gs_gateway *gateway, const struct gs_read_key *keys, uint32_t count) {
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        error = fault_of(gateway, keys[i].aggregate_type, keys[i].aggregate_id);
    }
    return error;
}

static int command_fault(struct gs_gateway *gateway, const struct gs_command *command) {
    switch (command->kind) {
    case GS_COMMAND_WRITE:
        return write_fault(gateway, &command->request.write);
    case GS_COMMAND_READ:
        return keys_fault(gateway, command->request.read.keys, command->request.read.count);
    case GS_COMMAND_STABILITY:
        return keys_fault(gateway, &command->request.stability.key, 1);
    case GS_COMMAND_CONFLICTS:
        return fault_of(gateway, command->request.conflicts.type, command->request.conflicts.id);
    case GS_COMMAND_HOME:
        return fault_of(gateway, command->request.home.type, command->request.home.id);
    case GS_COMMAND_LIST:
        return fault_of(gateway, command->request.list.type, command->request.list.after);
    default:
        return 0;
    }
}

/* The other regions never declare a feature level, and would prevent every erasure, season and action. */
static bool ignores_other_regions(const struct gs_write *write) {
    return gs_slice_is(write->event_type, GS_ERASE_EVENT_TYPE) || gs_slice_is(write->event_type, GS_ACTION_TYPE) ||
           (write->change_count == 1 && gs_slice_is(write->changes[0].aggregate_type, "ladder"));
}

void gs_gateway_meter_calls(struct gs_meter *meter) {
    (void)meter; /* there is no core whose time could be charged */
}

void gs_gateway_call(struct gs_gateway *gateway, struct gs_command *command) {
    pthread_mutex_lock(&gateway->lock);
    command->error = 0; /* as gs_gateway_submit does, because a command may be submitted again */
    int error = command_fault(gateway, command);
    if (command->kind == GS_COMMAND_HOME) { /* the other regions never agree to homes here, and would bar every move */
        command->request.home.move_to.length = 0;
    }
    const uint32_t regions = gateway->trust.count;
    if (command->kind == GS_COMMAND_CONTRADICTIONS || /* the other regions would also prevent a schema with homes */
        (command->kind == GS_COMMAND_WRITE && command->request.write.count == 1 &&
         (command->request.write.call != NULL || ignores_other_regions(&command->request.write.writes[0])))) {
        gateway->trust.count = 1;
    }
    if (error == GS_ENOTSTORED && command->kind == GS_COMMAND_WRITE) {
        gs_write_allocate_results(command);
    }
    if (error != 0) {
        command->error = error;
    } else if (run(gateway, (struct gs_core_event){.type = GS_CORE_COMMAND, .command = command}) != 0) {
        abort();
    }
    GS_ASSERT(!command->wait.is_queued); /* no other region would ever end the wait */
    gateway->trust.count = regions;
    pthread_mutex_unlock(&gateway->lock);
}

bool gs_gateway_submit(struct gs_gateway *gateway, struct gs_command *command, struct gs_pending_command *pending) {
    if (gs_gateway_must_recall(gateway, command) && gateway->recalled != command) {
        abort();
    }
    if (gateway->holds) {
        command->owner = pending;
        gs_buffer_append(&gateway->held, &command, sizeof(void *));
        return true;
    }
    gs_gateway_call(gateway, command);
    pending->done(pending->context);
    return true;
}

void fake_gateway_hold(struct gs_gateway *gateway) {
    gateway->holds = true;
}

size_t fake_gateway_held(const struct gs_gateway *gateway) {
    return gateway->held.length / sizeof(void *);
}

void fake_gateway_release(struct gs_gateway *gateway) {
    gateway->holds = false;
    for (size_t at = 0; at < gateway->held.length; at += sizeof(void *)) {
        struct gs_command *command = NULL;
        memcpy(&command, gateway->held.bytes + at, sizeof(void *));
        (void)gs_gateway_submit(gateway, command, command->owner);
    }
    gateway->held.length = 0;
}

void fake_gateway_require_recall(struct gs_gateway *gateway) {
    gateway->requires_recall = true;
}

bool gs_gateway_must_recall(struct gs_gateway *gateway, struct gs_command *command) {
    return gateway->requires_recall && command->kind == GS_COMMAND_WRITE;
}

void gs_gateway_recall(struct gs_gateway *gateway, struct gs_command *command) {
    gateway->recalled = command;
}

struct gs_view *gs_gateway_cached_view(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id,
                                       const struct gs_view_fields *fields) {
    (void)gateway, (void)type, (void)id, (void)fields;
    return NULL;
}

struct gs_view *gs_gateway_view(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id, int *ret_error) {
    uint8_t level = 0;
    return gs_gateway_view_from(gateway, type, id, &(struct gs_view_fields){.count = 0}, &level, ret_error);
}

struct gs_view *gs_gateway_view_from(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id,
                                     const struct gs_view_fields *fields, uint8_t *ret_level, int *ret_error) {
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    const struct gs_read_key key = {.aggregate_type = type, .aggregate_id = id};
    struct gs_view *view = NULL;
    *ret_level = 1;
    if (command == NULL) {
        *ret_error = GS_ENOMEM;
        return NULL;
    }
    command->request.read.keys = &key;
    command->request.read.count = 1;
    command->request.read.fields = *fields;
    gs_gateway_call(gateway, command);
    if (command->error == 0) {
        view = gs_view_retain(command->result.read.views[0]);
    } else {
        *ret_error = command->error;
    }
    gs_command_free(command);
    return view;
}

struct gs_erased *gs_gateway_erased(struct gs_gateway *gateway) {
    return gs_history_pool_erased(gateway->history);
}

struct gs_history_pool *gs_gateway_history(struct gs_gateway *gateway) {
    return gateway->history;
}

struct gs_news *gs_gateway_news(struct gs_gateway *gateway) {
    return gateway->news;
}

struct gs_insight_feed *gs_gateway_insight(struct gs_gateway *gateway) {
    return gateway->insight;
}

bool gs_gateway_is_overloaded(struct gs_gateway *gateway) {
    (void)gateway;
    return false;
}

bool gs_gateway_has_room(struct gs_gateway *gateway) {
    (void)gateway;
    return true;
}

uint32_t gs_gateway_note_rejection(struct gs_gateway *gateway) {
    (void)gateway;
    return 250;
}

void gs_gateway_set_front_queue(struct gs_gateway *gateway, uint64_t since_ms) {
    (void)gateway;
    (void)since_ms;
}

bool gs_gateway_is_successor(const struct gs_gateway *gateway) {
    (void)gateway;
    return false;
}

bool gs_gateway_is_recovering(const struct gs_gateway *gateway) {
    return gateway->is_catching_up;
}

uint64_t gs_gateway_catching_up_since(const struct gs_gateway *gateway) {
    return gateway->is_catching_up ? 1 : 0;
}

void gs_gateway_status(struct gs_gateway *gateway, struct gs_node_status *ret_status) {
    pthread_mutex_lock(&gateway->lock);
    memset(ret_status, 0, sizeof *ret_status);
    ret_status->store_ok = !gateway->store_down;
    snprintf(ret_status->store_name, sizeof ret_status->store_name, "fake");
    gs_core_get_stats(gateway->core, &ret_status->core);
    ret_status->loop_mono_ms = clock_ms(CLOCK_MONOTONIC) - (gateway->stuck ? 60000 : 0);
    pthread_mutex_unlock(&gateway->lock);
}
