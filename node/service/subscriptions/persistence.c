/* Stores and loads a subscription. */
#include "node/model/command.h"
#include "node/service/subscriptions/queue.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/service/request/text.h"
#include "node/service/subscriptions/foreign.h"
#include "node/service/subscriptions/member.h"
#include "node/service/subscriptions/regions.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <string.h>

enum { DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8, WRITE_OPS = 4 };

/* Finds this region's member, or else the most recently written one. */
static bool find_stored(struct gs_queue *queue, struct gs_slice state, struct gs_queue_member *ret_stored) {
    queue->ours = gs_queue_member_find(state, gs_text_slice(queue->region), ret_stored);
    if (queue->ours || gs_map_get(gs_map_get(state, queue->region), GS_QUEUE_MEMBER_FORGET).length > 0) {
        return queue->ours;
    }
    struct gs_items members = gs_items_of(state);
    struct gs_queue_member member;
    bool found = false;
    while (gs_queue_members_next(&members, &member)) {
        if (!found || member.written_ms > ret_stored->written_ms) {
            *ret_stored = member;
            found = true;
        }
    }
    return found;
}

/* Looks up the positions of the events in progress in this region's log. */
static int place_items(struct gs_queue *queue, struct gs_work *read) {
    int error = 0;
    for (uint32_t i = 0; i < read->count && error == 0; i++) {
        struct gs_work_item item = read->items[i];
        error = gs_queue_describe(queue, &item);
        if (error == GS_ENOTFOUND) {
            queue->reach.gap++;
            error = 0;
            continue;
        }
        if (error == 0) {
            gs_work_add(&queue->work, &item);
        }
    }
    return error;
}

static int read_settings(struct gs_queue *queue, const struct gs_queue_member *stored) {
    struct gs_problem problem = {0};
    int error = gs_queue_settings_read(gs_text_copy(&queue->arena, stored->settings), true, &queue->arena,
                                       &queue->settings, &problem);
    return error != 0 ? error : gs_paused_read(stored->paused, &queue->paused);
}

/* Another region's subscription with `regions` may have delivered other writing regions than it does here. Each origin
 * therefore continues from its own source. */
static int take_over_regions(struct gs_queue *queue, struct gs_slice state) {
    int error = gs_reach_move(&queue->reach, gs_text_slice("now"), &queue->log, queue->past.reader);
    for (uint32_t i = 0; i < queue->paused.count; i++) {
        queue->paused.origins[i].stopped_ms = 0;
    }
    return error != 0 ? error : gs_queue_regions_change(queue, NULL, state, (struct gs_queue_sources){0});
}

static int take_over(struct gs_queue *queue, struct gs_slice state, const struct gs_queue_member *stored) {
    struct gs_work read = {0};
    struct gs_place_statement statement = {0};
    queue->stored_ms = stored->written_ms;
    int error = read_settings(queue, stored);
    if (error == 0 && !queue->ours && gs_queue_settings_has_regions(&queue->settings)) {
        return take_over_regions(queue, state);
    }
    error = error != 0 ? error : gs_statement_read_place(stored->place, &statement, &read);
    error = error != 0 ? error : gs_statement_read_parked(stored->parked, &queue->work);
    error = error != 0 ? error : gs_reach_move(&queue->reach, statement.cursor, &queue->log, queue->past.reader);
    queue->reach.gone += statement.gone;
    error = error != 0 ? error : place_items(queue, &read);
    if (error == 0) {
        queue->work.leases = read.leases;
        queue->work.lease_count = read.lease_count;
        queue->work.lease_capacity = read.lease_capacity;
        queue->work.lease_last = read.lease_last;
        read.leases = NULL;
        read.count = 0; /* their keys have moved */
    }
    gs_work_close(&read);
    return error != 0 ? error : gs_queue_drop_foreign(queue);
}

int gs_queue_read_state(const struct gs_queue *queue, struct gs_buffer *document, struct gs_slice *ret_state) {
    struct gs_problem problem;
    int error = 0;
    *ret_state = (struct gs_slice){0};
    struct gs_view *view =
        gs_gateway_view(queue->gateway, gs_text_slice(GS_SUBSCRIPTION_TYPE), gs_text_slice(queue->name), &error);
    if (view == NULL) {
        return error;
    }
    error = view->exists
                ? gs_json_parse((const char *)view->json.bytes, view->json.length, DEPTH_MAX, document, &problem)
                : GS_ENOTFOUND;
    gs_view_release(view);
    *ret_state = gs_map_get(gs_slice_make(document->bytes, error == 0 ? document->length : 0), "state");
    return error;
}

static uint64_t hash_own_member(const struct gs_queue *queue, struct gs_slice state) {
    struct gs_slice member = gs_map_get(state, queue->region);
    uint64_t hash = 0;
    if (member.length > 0) {
        crypto_shorthash((uint8_t *)&hash, member.bytes, member.length, queue->secret);
    }
    return hash;
}

/* After a restore, the region's own later writes arrive from its peers and change its member. The member is therefore
 * compared with the loaded one until this process has written it. */
int gs_queue_load(struct gs_queue *queue) {
    struct gs_history_pool *pool = gs_gateway_history(queue->gateway);
    uint64_t generation = pool == NULL ? 0 : gs_history_generation(pool);
    bool is_cached = queue->loaded && queue->ours && queue->generation == generation;
    if (is_cached && queue->written) {
        return 0;
    }
    struct gs_buffer document = {0};
    struct gs_queue_member stored;
    struct gs_slice state;
    int error = gs_queue_read_state(queue, &document, &state);
    uint64_t hash = hash_own_member(queue, state);
    if (is_cached && (error == 0 ? hash == queue->loaded_hash : error != GS_ENOTFOUND)) {
        gs_buffer_close(&document);
        return error;
    }
    gs_queue_unload(queue);
    queue->generation = generation;
    error = error == 0 ? gs_queue_begin_read(queue) : error; /* the log now has all events that the view names */
    error = error != 0 ? error : find_stored(queue, state, &stored) ? take_over(queue, state, &stored) : GS_ENOTFOUND;
    gs_buffer_close(&document);
    queue->loaded = error == 0;
    queue->loaded_hash = hash;
    queue->stored_position = queue->reach.position;
    if (error != 0) {
        gs_queue_unload(queue);
    }
    return error;
}

void gs_queue_unload(struct gs_queue *queue) {
    queue->loaded = queue->ours = queue->written = queue->is_stale = false;
    gs_arena_close(&queue->arena);
    queue->settings = (struct gs_queue_settings){0};
    gs_reach_close(&queue->reach);
    gs_paused_close(&queue->paused);
    gs_work_close(&queue->work);
    memset(&queue->ahead, 0, sizeof queue->ahead);
    queue->lag = (struct gs_queue_lag){0};
    queue->floor = queue->parked_since_ms = 0;
    queue->quiet.was = false;
}

/* Moves `value` into the op, and leaves the buffer empty. */
static void add_op(struct gs_queue *queue, struct gs_command *command, struct gs_op *op, const char *member,
                   struct gs_buffer *value) {
    struct gs_slice *path = gs_arena_alloc(&command->arena, 2 * sizeof *path);
    path[0] = gs_text_slice(queue->region);
    path[1] = gs_text_slice(member);
    *op = (struct gs_op){
        .kind = GS_OP_SET, .path = {.depth = 2, .names = path}, .value = gs_text_move(&command->arena, value)};
}

/* The members that have changed. */
static void make_ops(struct gs_queue *queue, enum gs_queue_part part, struct gs_command *command, struct gs_op *ops,
                     uint32_t *count) {
    struct gs_buffer cursor = {0};
    struct gs_buffer value = {0};
    gs_reach_write(&queue->reach, &queue->log, &cursor);
    const struct gs_place_statement statement = {
        .cursor = gs_slice_make(cursor.bytes, cursor.length), .gone = queue->reach.gone, .written_ms = gs_wall_ms()};
    gs_statement_write_place(&statement, &queue->work, &value);
    add_op(queue, command, &ops[(*count)++], "place", &value);
    if (part == GS_QUEUE_ALL || queue->work.parked_changed) {
        gs_statement_write_parked(&queue->work, &value);
        add_op(queue, command, &ops[(*count)++], "parked", &value);
    }
    if (part == GS_QUEUE_ALL) {
        gs_write_array(&value, 1); /* an object would become fields; an element of an array stays one value */
        gs_queue_settings_write(&queue->settings, &value);
        add_op(queue, command, &ops[(*count)++], "settings", &value);
        gs_paused_write(&queue->paused, &value);
        add_op(queue, command, &ops[(*count)++], "paused", &value);
    }
    gs_buffer_close(&cursor);
}

static void make_removal(struct gs_queue *queue, enum gs_queue_part part, struct gs_command *command, struct gs_op *ops,
                         uint32_t *count) {
    struct gs_slice *path = gs_arena_alloc(&command->arena, sizeof *path);
    *path = gs_text_slice(queue->region);
    ops[(*count)++] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = path}};
    if (part != GS_QUEUE_FORGOTTEN) {
        return;
    }
    struct gs_buffer value = {0};
    gs_write_bool(&value, true);
    add_op(queue, command, &ops[(*count)++], GS_QUEUE_MEMBER_FORGET, &value);
}

static bool is_removal(enum gs_queue_part part) {
    return part == GS_QUEUE_NOTHING || part == GS_QUEUE_FORGOTTEN;
}

static void make_write(struct gs_queue *queue, enum gs_queue_part part, struct gs_slice actor,
                       struct gs_command *command) {
    struct gs_op *ops = gs_arena_alloc(&command->arena, WRITE_OPS * sizeof *ops);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    uint32_t count = 0;
    const bool is_progress = part == GS_QUEUE_PLACE;
    part = is_progress && !queue->ours ? GS_QUEUE_ALL : part;
    (is_removal(part) ? make_removal : make_ops)(queue, part, command, ops, &count);
    *change = (struct gs_write_change){.aggregate_type = gs_text_slice(GS_SUBSCRIPTION_TYPE),
                                       .aggregate_id = gs_text_slice(queue->name),
                                       .kind = GS_WRITE_OPS,
                                       .ops = ops,
                                       .op_count = count,
                                       .prefix = ""};
    *write = (struct gs_write){.event_type = gs_text_slice(GS_SUBSCRIPTION_TYPE),
                               .actor = actor,
                               .internal = true,
                               .keeps_definition = is_progress,
                               .change_count = 1,
                               .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
}

int gs_queue_store(struct gs_queue *queue, enum gs_queue_part part, struct gs_slice actor, struct gs_problem *problem) {
    GS_ASSERT(queue->reach.gap == 0 || is_removal(part));
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    gs_queue_end_read(queue); /* frees a scarce reader during the commit */
    make_write(queue, part, actor, command);
    gs_gateway_call(queue->gateway, command);
    int error = command->error;
    *problem = error != 0 ? command->problem : *problem;
    if (error == 0 && (error = command->result.write.items[0].error) != 0) {
        *problem = command->result.write.items[0].problem;
    }
    gs_command_free(command);
    if (error != 0 || is_removal(part)) {
        gs_queue_unload(queue);
        return error;
    }
    if (part == GS_QUEUE_ALL || !queue->ours) { /* it may need earlier events, or those of other types */
        gs_history_drop_holds(gs_gateway_history(queue->gateway));
    }
    queue->ours = queue->written = true;
    queue->work.parked_changed = false;
    queue->is_stale = false;
    queue->stored_position = queue->reach.position;
    queue->stored_ms = gs_wall_ms();
    return 0;
}
