#include "node/service/subscriptions/registry.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/log.h"
#include "node/model/truncation.h"
#include "node/service/subscriptions/losses.h"
#include "node/service/subscriptions/member.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    MONITOR_EVERY_MS = 5000,
    COUNTS_MAX = 20, /* consecutive counting steps for one subscription; workers can run between them */
    PAGE = 100,
    DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8
};

static struct gs_queue *use(struct gs_queues *queues, struct gs_slice name) {
    pthread_mutex_lock(&queues->lock);
    struct gs_queue *queue = queues->list;
    while (queue != NULL && !gs_slice_is(name, queue->name)) {
        queue = queue->next;
    }
    if (queue == NULL) {
        queue = gs_queue_new(queues->gateway, queues->region, &queues->shelf, name);
        queue->next = queues->list;
        queues->list = queue;
    }
    queue->users++;
    pthread_mutex_unlock(&queues->lock);
    return queue;
}

int gs_queues_enter(struct gs_queues *queues, struct gs_slice name, struct gs_queue **ret_queue) {
    *ret_queue = use(queues, name);
    pthread_mutex_lock(&(*ret_queue)->lock);
    return gs_queue_load(*ret_queue);
}

/* A subscription that this region does not have is freed when its last user leaves, unless health reports it. */
void gs_queues_leave(struct gs_queues *queues, struct gs_queue *queue) {
    struct gs_queue_shown shown = {.ours = queue->loaded && queue->ours,
                                   .lag = queue->lag,
                                   .leased = gs_work_leased(&queue->work),
                                   .parked = queue->work.parked_count,
                                   .gone = queue->reach.gone,
                                   .gap = queue->reach.gap,
                                   .refused_ms = queue->refused_ms,
                                   .parked_since_ms = queue->work.parked_count > 0 ? queue->parked_since_ms : 0,
                                   .retention_ms =
                                       gs_losses_retention_ms(&queue->settings, atomic_load(&queues->retention))};
    memcpy(shown.source, queue->source, sizeof shown.source);
    gs_queue_end_read(queue);
    pthread_mutex_unlock(&queue->lock);
    pthread_mutex_lock(&queues->lock);
    shown.stopped_ms = queue->shown.gap > 0 ? queue->shown.stopped_ms : gs_wall_ms();
    queue->shown = shown;
    if (--queue->users == 0 && !gs_queue_is_reported(&shown)) {
        struct gs_queue **link = &queues->list;
        while (*link != queue) {
            link = &(*link)->next;
        }
        *link = queue->next;
        gs_queue_free(queue);
    }
    pthread_mutex_unlock(&queues->lock);
}

int gs_queue_call_enter(struct gs_queue_call *call, struct gs_queue **ret_queue) {
    int error = gs_queues_enter(call->queues, call->name, ret_queue);
    if (error == GS_ENOTFOUND) {
        return gs_problem_set(call->problem, error, "subscription", "there is no subscription with this name");
    }
    if (error == 0 && !gs_queue_settings_open_to(&(*ret_queue)->settings, call->who)) {
        call->forbidden = true;
        error = GS_EINVAL;
    }
    return error;
}

/* `stored` is one region's member of the subscription's aggregate (member.h). */
static bool has_patterns(struct gs_slice stored) {
    struct gs_slice list = gs_map_get(stored, "settings");
    struct gs_reader reader;
    gs_reader_init(&reader, list.bytes, list.length);
    return list.length > 0 && gs_read_array(&reader, 1) == 1 &&
           gs_map_get(gs_read_value(&reader), "aggregates").length > 0;
}

static void write_others(const char *region, struct gs_slice name, struct gs_slice state, struct gs_buffer *out) {
    struct gs_queue_member member;
    for (struct gs_items all = gs_items_of(state); out != NULL && gs_queue_members_next(&all, &member);) {
        if (!gs_slice_is(member.region, region)) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "name", name);
            gs_json_slice(out, "region", member.region);
            gs_json_end_object(out);
        }
    }
}

static int read_page(struct gs_queues *queues, const struct gs_list_result *page, struct gs_buffer *ret_names,
                     struct gs_queue_counts *ret_count) {
    struct gs_buffer item = {0};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < page->view_count; i++) {
        struct gs_slice json = page->views[i]->json;
        struct gs_slice name = gs_view_id(page->views[i]);
        item.length = 0;
        error = gs_json_parse((const char *)json.bytes, json.length, DEPTH_MAX, &item, NULL);
        struct gs_slice document = gs_slice_make(item.bytes, error == 0 ? item.length : 0);
        struct gs_slice ours = gs_map_get(gs_map_get(document, "state"), queues->region);
        write_others(queues->region, name, gs_map_get(document, "state"), ret_count->others);
        if (gs_map_get(ours, "settings").length > 0) {
            gs_buffer_append(ret_names, name.bytes, name.length);
            gs_buffer_byte(ret_names, 0);
            ret_count->all++;
            ret_count->limited += has_patterns(ours) ? 1 : 0;
        }
    }
    gs_buffer_close(&item);
    return error;
}

/* `after` holds the last name of the previous page, and receives that of this page. It becomes empty after the last
 * page. */
static int list_page(struct gs_queues *queues, char after[GS_ID_BYTES_MAX + 1], struct gs_buffer *ret_names,
                     struct gs_queue_counts *ret_count) {
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    command->request.list.type = gs_slice_make(GS_SUBSCRIPTION_TYPE, strlen(GS_SUBSCRIPTION_TYPE));
    command->request.list.after = gs_slice_make(after, strlen(after));
    command->request.list.limit = PAGE;
    gs_gateway_call(queues->gateway, command);
    int error = command->error != 0 ? command->error : read_page(queues, &command->result.list, ret_names, ret_count);
    struct gs_slice next = command->result.list.next;
    memcpy(after, next.bytes == NULL ? "" : (const char *)next.bytes, next.length);
    after[next.length] = '\0';
    gs_command_free(command);
    return error;
}

int gs_queues_names(struct gs_queues *queues, struct gs_buffer *ret_names, struct gs_queue_counts *ret_count) {
    char after[GS_ID_BYTES_MAX + 1] = "";
    int error = 0;
    ret_count->all = ret_count->limited = 0;
    do {
        error = list_page(queues, after, ret_names, ret_count);
    } while (error == 0 && after[0] != '\0');
    return error;
}

static bool read_event_name(struct gs_slice text, struct gs_event_name *ret_name) {
    const size_t hex = 2 * GS_ORIGIN_SIZE;
    struct gs_event_name name = {0};
    size_t length = 0;
    if (text.length < hex + 2 || text.length > hex + 20 || text.bytes[hex] != '-' ||
        sodium_hex2bin(name.origin.bytes, GS_ORIGIN_SIZE, (const char *)text.bytes, hex, NULL, &length, NULL) != 0) {
        return false;
    }
    for (size_t i = hex + 1; i < text.length; i++) {
        if (text.bytes[i] < '0' || text.bytes[i] > '9') {
            return false;
        }
        name.seq = name.seq * 10 + (uint64_t)(text.bytes[i] - '0');
    }
    *ret_name = name;
    return true;
}

int gs_event_names_read(struct gs_slice value, const char *field, struct gs_arena *arena,
                        struct gs_event_name **ret_names, uint32_t *ret_count, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (value.length > 0 && gs_value_kind(value) != GS_KIND_ARRAY) {
        return gs_problem_set(problem, GS_EINVAL, field, "must be an array of event ids");
    }
    uint32_t count = value.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    struct gs_event_name *names = gs_arena_alloc(arena, count * sizeof *names + 1);
    for (uint32_t i = 0; i < count; i++) {
        struct gs_slice item = gs_skip_value(&reader);
        if (!read_event_name(gs_item_text(item), &names[i])) {
            char at[GS_PROBLEM_FIELD_MAX];
            snprintf(at, sizeof at, "%s/%u", field, (unsigned)i);
            return gs_problem_set(problem, GS_EINVAL, at, "must be the eventId of an event");
        }
    }
    *ret_names = names;
    *ret_count = count;
    return 0;
}

static uint64_t shortest_retention_ms(struct gs_queues *queues) {
    static const struct gs_queue_settings all_types;
    return gs_losses_retention_ms(&all_types, atomic_load(&queues->retention));
}

/* Counts a subscription's events, and appends its holds. Returns 0 also if it has been deleted. */
static int examine(struct gs_queues *queues, struct gs_slice name, struct gs_buffer *holds) {
    const size_t length = holds->length;
    int error = 0;
    bool more = true;
    for (uint32_t counts = 0; more && counts < COUNTS_MAX; counts++) {
        struct gs_queue *queue = NULL;
        error = gs_queues_enter(queues, name, &queue);
        const bool is_deleted = error == GS_ENOTFOUND || (error == 0 && !queue->ours);
        error = error != 0 || queue->past.reader != NULL ? error : gs_queue_begin_read(queue);
        error = error != 0 ? error : gs_queue_count(queue);
        error = error != 0 ? error : gs_losses_store(queue, shortest_retention_ms(queues));
        holds->length = length;
        if (error == 0 && !is_deleted) {
            gs_losses_add_holds(queue, holds);
        }
        more = error == 0 && queue->lag.more && !atomic_load(&queues->ended);
        error = is_deleted ? 0 : error;
        gs_queues_leave(queues, queue);
    }
    return error;
}

/* Frees the subscriptions that were last loaded before `generation`. */
static void free_outdated(struct gs_queues *queues, uint64_t generation) {
    pthread_mutex_lock(&queues->lock);
    for (struct gs_queue **link = &queues->list; *link != NULL;) {
        struct gs_queue *queue = *link;
        if (queue->users == 0 && (queue->generation < generation || !gs_queue_is_reported(&queue->shown))) {
            *link = queue->next;
            gs_queue_free(queue);
        } else {
            link = &queue->next;
        }
    }
    pthread_mutex_unlock(&queues->lock);
}

/* After a restore, later records can bring subscriptions that are not listed yet, so all of these records are held. */
static void hold_later_records(struct gs_history_pool *pool, struct gs_buffer *holds) {
    struct gs_truncation_hold hold = {0};
    struct gs_history_reader *reader = NULL;
    uint64_t indexed = 0;
    if (gs_history_borrow_early(pool, &reader) == 0) {
        (void)reader->methods->extent(reader, &hold.position, &indexed);
        gs_history_return(pool, reader);
    }
    gs_buffer_append(holds, &hold, sizeof hold);
}

/* Updates the lags of this region's subscriptions for /metrics, and their holds on retention. */
static void update_lags(struct gs_queues *queues, struct gs_history_pool *pool) {
    struct gs_buffer names = {0};
    struct gs_buffer holds = {0};
    struct gs_queue_counts count = {0};
    const uint64_t generation = gs_history_generation(pool);
    const uint64_t epoch = gs_history_holds_epoch(pool);
    if (atomic_load(&queues->retention) != NULL) {
        hold_later_records(pool, &holds);
    }
    int error = gs_queues_names(queues, &names, &count);
    uint32_t examined = 0;
    const char *name = (const char *)names.bytes;
    for (uint32_t i = 0; i < count.all && error == 0 && !atomic_load(&queues->ended); i++, name += strlen(name) + 1) {
        examined += examine(queues, gs_slice_make(name, strlen(name)), &holds) == 0 ? 1 : 0;
    }
    if (error == 0 && examined == count.all) {
        gs_history_set_holds(pool, epoch, &holds);
    }
    if (error == 0) {
        free_outdated(queues, generation);
    }
    gs_buffer_close(&names);
    gs_buffer_close(&holds);
    gs_shelf_return(&queues->shelf, NULL);
}

/* Retention advances only with the holds. */
static uint64_t pause_ms(struct gs_queues *queues) {
    uint64_t ms = shortest_retention_ms(queues) / 4;
    return ms < MONITOR_EVERY_MS ? ms : MONITOR_EVERY_MS;
}

static void monitor(void *context) {
    struct gs_queues *queues = context;
    struct gs_history_pool *pool = gs_gateway_history(queues->gateway);
    if (pool != NULL && gs_gateway_catching_up_since(queues->gateway) == 0) {
        update_lags(queues, pool);
    }
    for (enum gs_queue_trouble kind = 0; kind < GS_QUEUE_TROUBLES; kind++) {
        struct gs_trouble trouble = {0};
        struct gs_trouble *logged = &queues->logged[kind];
        if (gs_queues_get_trouble(queues, kind, &trouble) && logged->code[0] == '\0') {
            gs_log(GS_LOG_WARNING, trouble.code, "%s; %s", trouble.detail, trouble.remedy);
        } else if (trouble.code[0] == '\0' && logged->code[0] != '\0') {
            gs_log(GS_LOG_INFO, "over", "%s: resolved", logged->code);
        }
        *logged = trouble;
    }
    gs_background_request(&queues->monitor, pause_ms(queues));
}

static const struct gs_background_kind monitor_kind = {.step = monitor, .is_low_priority = true};

struct gs_queues *gs_queues_new(struct gs_gateway *gateway, const char *region) {
    struct gs_queues *queues = calloc(1, sizeof *queues);
    queues->gateway = gateway;
    queues->region = region;
    pthread_mutex_init(&queues->lock, NULL);
    (void)gs_background_start(&queues->monitor, &monitor_kind, queues, pause_ms(queues));
    return queues;
}

void gs_queues_set_retention(struct gs_queues *queues, const struct gs_retention *retention) {
    if (gs_retention_is_bounded(retention)) {
        atomic_store(&queues->retention, retention);
        gs_background_hurry(&queues->monitor);
    }
}

void gs_queues_end(struct gs_queues *queues) {
    atomic_store(&queues->ended, true);
    gs_background_stop(&queues->monitor);
}

void gs_queues_free(struct gs_queues *queues) {
    if (queues == NULL) {
        return;
    }
    gs_queues_end(queues);
    gs_background_close(&queues->monitor);
    while (queues->list != NULL) {
        struct gs_queue *queue = queues->list;
        queues->list = queue->next;
        gs_queue_free(queue);
    }
    gs_shelf_return(&queues->shelf, NULL);
    pthread_mutex_destroy(&queues->lock);
    free(queues);
}
