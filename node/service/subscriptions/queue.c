#include "node/service/subscriptions/queue.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/model/event_types.h"
#include "node/model/render/event_changes.h"
#include "node/service/history/look.h"
#include "node/service/subscriptions/expiries.h"
#include "node/service/subscriptions/losses.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { SCAN_MS = 50 /* the time limit of a scan without matches, because other calls wait meanwhile */ };

_Static_assert((int)GS_QUEUE_SECRET_SIZE == crypto_shorthash_KEYBYTES, "a secret is a key for hashes");

struct gs_queue *gs_queue_new(struct gs_gateway *gateway, const char *region, struct gs_shelf *shelf,
                              struct gs_slice name) {
    struct gs_queue *queue = calloc(1, sizeof *queue);
    pthread_mutex_init(&queue->lock, NULL);
    memcpy(queue->name, name.bytes, name.length < GS_ID_BYTES_MAX ? name.length : GS_ID_BYTES_MAX);
    queue->gateway = gateway;
    queue->region = region;
    queue->shelf = shelf;
    randombytes_buf(queue->secret, sizeof queue->secret);
    return queue;
}

void gs_queue_free(struct gs_queue *queue) {
    gs_queue_end_read(queue);
    gs_queue_unload(queue);
    pthread_mutex_destroy(&queue->lock);
    free(queue);
}

static int copy_names(struct gs_queue *queue) {
    struct gs_command *names = gs_command_new(GS_COMMAND_ORIGINS);
    names->request.origins.stored_in = queue->settings.stored_in > 0 ? queue->settings.stored_in : 1; /* if unloaded */
    gs_gateway_call(queue->gateway, names);
    int error = names->error;
    if (error != 0) {
        gs_command_free(names);
        return error;
    }
    gs_command_free(queue->names);
    queue->names = names;
    queue->past.origins = names->result.origins.names;
    queue->past.origin_count = names->result.origins.count;
    queue->past.shard = names->result.origins.shard;
    queue->past.region = queue->region;
    memcpy(queue->source, names->result.origins.source, sizeof queue->source);
    queue->log = gs_cursor_log_of(queue->region, queue->past.origins, queue->past.origin_count, queue->gateway);
    return 0;
}

static int begin_read(struct gs_queue *queue,
                      int (*borrow)(struct gs_history_pool *pool, struct gs_history_reader **reader)) {
    struct gs_history_pool *pool = gs_gateway_history(queue->gateway);
    gs_queue_end_read(queue);
    int error = copy_names(queue);
    if (error != 0 || pool == NULL) {
        return error != 0 ? error : GS_EUNSUPPORTED;
    }
    error = borrow(pool, &queue->past.reader);
    if (error != 0) {
        queue->past.reader = NULL;
        return error;
    }
    if (queue->past.reader->generation != queue->generation) {
        gs_queue_end_read(queue);
        return GS_ESTORE; /* the loaded positions may belong to another log */
    }
    gs_history_use_feed(pool, queue->past.reader);
    return queue->past.reader->methods->extent(queue->past.reader, &queue->last, &queue->indexed);
}

int gs_queue_begin_read(struct gs_queue *queue) {
    return begin_read(queue, gs_history_borrow);
}

int gs_queue_begin_read_now(struct gs_queue *queue) {
    return begin_read(queue, gs_history_borrow_early);
}

void gs_queue_end_read(struct gs_queue *queue) {
    if (queue->past.reader != NULL) {
        gs_history_return(gs_gateway_history(queue->gateway), queue->past.reader);
    }
    if (queue->cache != NULL) {
        gs_shelf_return(queue->shelf, queue->cache);
        queue->cache = NULL;
    }
    queue->past = (struct gs_past){0};
    queue->cursor = (struct gs_event_cursor){0};
    queue->log.origins = NULL;
    queue->log.origin_count = 0;
    gs_command_free(queue->names);
    queue->names = NULL;
}

static void open_cursor(struct gs_queue *queue) {
    queue->cache = queue->cache != NULL ? queue->cache : gs_shelf_take(queue->shelf);
    queue->cursor.past = &queue->past;
    queue->cursor.publishes = true;
    queue->cursor.cache = &queue->cache->records;
    queue->past.records = queue->cursor.cache;
}

static int note_damage(const struct gs_queue *queue, int error) {
    if (error == GS_ECORRUPT) {
        gs_history_pool_note_damage(gs_gateway_history(queue->gateway));
    }
    return error;
}

int gs_queue_seek(struct gs_queue *queue, uint64_t position, uint32_t number) {
    open_cursor(queue);
    return note_damage(queue, gs_event_cursor_seek(&queue->cursor, position, number));
}

int gs_queue_find(struct gs_queue *queue, const gs_origin *origin, uint64_t seq) {
    open_cursor(queue);
    return note_damage(queue, gs_event_cursor_find(&queue->cursor, origin, seq));
}

int gs_queue_write_event(const struct gs_queue *queue, const struct gs_principal *who, struct gs_buffer *out) {
    const struct gs_past_filter filter = gs_look_filter_of(who);
    return gs_event_cursor_write(&queue->cursor, &filter, out, NULL);
}

/* An origin that has no name counts as selected, because delivery is at least once. */
static bool is_of_selected_region(const struct gs_queue *queue, const struct gs_past_record *record) {
    const struct gs_origin_name *name = gs_past_origin(&queue->past, &record->head.origin);
    const struct gs_slice here = gs_slice_make(queue->region, strlen(queue->region));
    return name == NULL || gs_queue_settings_deliver(&queue->settings, here, name->region);
}

/* Reads a record for filtering. Its origin can be newer than the names, which were copied before the log was opened. */
static int read_named(struct gs_queue *queue, uint64_t position) {
    int error = gs_queue_seek(queue, position, 0);
    bool is_unnamed = error == 0 && gs_queue_settings_has_regions(&queue->settings) &&
                      gs_past_origin(&queue->past, &queue->cursor.record->head.origin) == NULL;
    return is_unnamed ? copy_names(queue) : error;
}

static bool is_wanted(const void *context, const struct gs_event_cursor *cursor) {
    const struct gs_queue *queue = context;
    return !gs_reach_has(&queue->reach, &cursor->record->head.origin, cursor->event->seq) &&
           ((gs_queue_settings_want(&queue->settings, cursor->event) && is_of_selected_region(queue, cursor->record)) ||
            gs_queue_examines_deletion(queue, cursor));
}

/* One record can have thousands of silent deletions, and each may have cost a rebuild. */
static int pass(void *context, const struct gs_event_cursor *cursor) {
    struct gs_queue *queue = context;
    const gs_origin *origin = &cursor->record->head.origin;
    if (gs_reach_seq(&queue->reach, origin) == 0 && strcmp(gs_past_region(&queue->past, origin), queue->region) != 0) {
        queue->is_stale = true;
    }
    const bool is_new = !gs_reach_has(&queue->reach, &cursor->record->head.origin, cursor->event->seq);
    gs_reach_pass(&queue->reach, &cursor->record->head.origin, cursor->event->seq);
    const bool was_examined = is_new && gs_event_type_has(cursor->event->event_type, GS_EVENTS_SILENT);
    return was_examined && gs_mono_ms() > queue->scan_end_ms ? GS_EBUSY : 0;
}

static int read_on(struct gs_queue *queue) {
    struct gs_reach *reach = &queue->reach;
    const uint64_t end_ms = queue->scan_end_ms = gs_mono_ms() + SCAN_MS;
    while (reach->position <= queue->indexed && gs_mono_ms() <= end_ms) {
        struct gs_event_scan scan = {.last = reach->position, .wants = is_wanted, .skip = pass, .context = queue};
        int result = read_named(queue, reach->position);
        if (result == GS_ENOTFOUND) {
            result = gs_reach_skip_removed(reach, &queue->settings, &queue->past);
        } else if (result == 0) {
            result = gs_event_cursor_next(&queue->cursor, &scan, &reach->position, &reach->event);
        }
        if (result != 0) {
            reach->event = result > 0 ? queue->cursor.number : reach->event; /* gs_queue_meet passes the event */
            return result > 0 ? 0 : result;
        }
    }
    return reach->position <= queue->indexed ? GS_EBUSY : GS_ENOTFOUND;
}

int gs_queue_next(struct gs_queue *queue) {
    const uint64_t position = queue->reach.position;
    int error = gs_reach_check(&queue->reach, &queue->past, queue->last);
    if (queue->reach.position < position) {
        memset(&queue->ahead, 0, sizeof queue->ahead);
    }
    return error == 0 || error == GS_EGONE ? read_on(queue) : error;
}

int gs_queue_check_held(struct gs_queue *queue, const gs_origin *origin, uint64_t seq, bool *ret_held) {
    GS_ASSERT(queue->names != NULL);
    /* The settings may have been loaded or changed during this read transaction. */
    const int error = queue->names->request.origins.stored_in != queue->settings.stored_in ? copy_names(queue) : 0;
    *ret_held = error == 0 && queue->settings.stored_in > 1 &&
                seq > gs_vector_seq(&queue->names->result.origins.copied, origin);
    if (*ret_held && (queue->quiet.held.seq != seq || !gs_origin_equal(&queue->quiet.held.origin, origin))) {
        queue->quiet.held = (struct gs_event_name){.origin = *origin, .seq = seq};
        queue->quiet.held_since_ms = gs_wall_ms();
    }
    return error;
}

static uint64_t hash_aggregate(const struct gs_queue *queue, const struct gs_event_change *change) {
    uint8_t name[2 * GS_ID_BYTES_MAX + 1];
    uint64_t hash = 0;
    size_t length = change->aggregate_type.length;
    memcpy(name, change->aggregate_type.bytes, length);
    name[length++] = '/';
    memcpy(name + length, change->aggregate_id.bytes, change->aggregate_id.length);
    crypto_shorthash((uint8_t *)&hash, name, length + change->aggregate_id.length, queue->secret);
    return hash == 0 ? 1 : hash;
}

/* Describes the event at the cursor. */
static void describe(const struct gs_queue *queue, struct gs_work_item *item) {
    const struct gs_event *event = queue->cursor.event;
    item->keys = malloc(event->change_count * sizeof *item->keys + 1);
    for (uint32_t i = 0; i < event->change_count; i++) {
        item->keys[i] = hash_aggregate(queue, &event->changes[i]);
    }
    item->key_count = event->change_count;
    item->origin = queue->cursor.record->head.origin;
    item->seq = event->seq;
    item->position = queue->cursor.record->position;
    item->event = queue->cursor.number;
    item->written_ms = gs_hlc_ms(event->clock);
    item->announces_expiry = gs_event_announces_expiry(event);
}

void gs_queue_meet(struct gs_queue *queue) {
    struct gs_reach *reach = &queue->reach;
    struct gs_work_item item = {0};
    describe(queue, &item);
    gs_reach_pass(reach, &item.origin, item.seq);
    gs_work_add(&queue->work, &item);
    queue->ahead.events -= reach->position < queue->ahead.position && queue->ahead.events > 0 ? 1 : 0;
    reach->event++;
}

int gs_queue_describe(struct gs_queue *queue, struct gs_work_item *item) {
    int error = gs_queue_find(queue, &item->origin, item->seq);
    if (error == 0) {
        describe(queue, item);
    }
    return error;
}

/* Counts the events ahead in the record at the cursor. */
static void count_record(struct gs_queue *queue) {
    struct gs_event_scan scan = {.last = queue->ahead.position, .wants = is_wanted, .context = queue};
    uint64_t position = queue->ahead.position;
    uint64_t number = queue->ahead.event;
    while (gs_event_cursor_next(&queue->cursor, &scan, &position, &number) > 0) {
        queue->ahead.events++;
    }
}

int gs_queue_count(struct gs_queue *queue) {
    const struct gs_reach *reach = &queue->reach;
    int error = gs_losses_collect(queue);
    if (error != 0) {
        return error;
    }
    error = gs_queue_next(queue);
    uint64_t since_ms = queue->work.count > 0 ? queue->work.items[0].written_ms
                        : error == 0          ? gs_hlc_ms(queue->cursor.event->clock)
                                              : 0;
    bool is_held = false;
    if (error == 0) {
        error = gs_queue_check_held(queue, &queue->cursor.record->head.origin, queue->cursor.event->seq, &is_held);
    }
    error = error == GS_ENOTFOUND || error == GS_EBUSY ? 0 : error;
    if (queue->ahead.position <= reach->position) {
        queue->ahead.events = 0;
        queue->ahead.position = reach->position;
        queue->ahead.event = reach->event;
    }
    const uint64_t end_ms = gs_mono_ms() + SCAN_MS;
    while (error == 0 && queue->ahead.position <= queue->indexed && gs_mono_ms() <= end_ms) {
        error = read_named(queue, queue->ahead.position);
        if (error == 0) {
            count_record(queue);
        }
        if (error == 0 || error == GS_ENOTFOUND) { /* retention may have removed the record */
            queue->ahead.position++;
            queue->ahead.event = 0;
            error = 0;
        }
    }
    queue->lag = (struct gs_queue_lag){.events = queue->work.count + queue->ahead.events,
                                       .since_ms = since_ms,
                                       .is_held = is_held,
                                       .held_ms = is_held ? gs_wall_ms() - queue->quiet.held_since_ms : 0,
                                       .more = queue->ahead.position <= queue->indexed};
    memcpy(queue->lag.awaited, queue->names->result.origins.awaited, sizeof queue->lag.awaited);
    return error;
}
