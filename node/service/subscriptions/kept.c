/* A subscription as it is stored, and back. */
#include "node/model/command.h"
#include "node/service/subscriptions/queue.h"

#include "node/base/clock.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <string.h>

enum { DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8, WRITE_OPS = 3 };

static struct gs_slice slice_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* What a region has written: {"settings":[{…}],"place":[…],"parked":[…]}. */
struct kept {
    struct gs_slice settings, place, parked;
    uint64_t written_ms;
};

static bool read_kept(struct gs_slice member, struct kept *ret_kept) {
    struct kept kept = {.place = gs_map_get(member, "place"), .parked = gs_map_get(member, "parked")};
    struct gs_slice list = gs_map_get(member, "settings");
    struct gs_work none = {0};
    struct gs_place_statement statement;
    struct gs_reader reader;
    gs_reader_init(&reader, list.bytes, list.length);
    kept.settings = list.length > 0 && gs_read_array(&reader, 1) == 1 ? gs_read_value(&reader) : (struct gs_slice){0};
    bool is = kept.settings.length > 0 && gs_statement_read_place(kept.place, &statement, &none) == 0;
    gs_work_close(&none);
    if (is) {
        kept.written_ms = statement.written_ms;
        *ret_kept = kept;
    }
    return is;
}

/* Ours, or else what was written last. */
static bool find_kept(struct gs_queue *queue, struct gs_slice state, struct kept *ret_kept) {
    struct gs_reader reader;
    struct kept kept;
    queue->ours = read_kept(gs_map_get(state, queue->region), ret_kept);
    bool found = queue->ours;
    gs_reader_init(&reader, state.bytes, state.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && !queue->ours && reader.error == 0; left--) {
        (void)gs_read_str(&reader, SIZE_MAX);
        if (read_kept(gs_skip_value(&reader), &kept) && (!found || kept.written_ms > ret_kept->written_ms)) {
            *ret_kept = kept;
            found = true;
        }
    }
    return found;
}

/* Events that were under way take their places in this region's log. */
static int place_items(struct gs_queue *queue, struct gs_work *read) {
    int error = 0;
    for (uint32_t i = 0; i < read->count && error == 0; i++) {
        struct gs_under_way item = read->items[i];
        error = gs_queue_describe(queue, &item);
        if (error == GS_ENOTFOUND) {
            queue->reach.gone++;
            error = 0;
            continue;
        }
        error = error == 0 ? gs_work_add(&queue->work, &item) : error;
    }
    return error;
}

static int take_over(struct gs_queue *queue, const struct kept *kept) {
    struct gs_work read = {0};
    struct gs_place_statement statement = {0};
    struct gs_problem problem = {0};
    const void *copy = gs_arena_copy(&queue->arena, kept->settings.bytes, kept->settings.length);
    int error = copy == NULL ? GS_ENOMEM
                             : gs_queue_settings_read(gs_slice_make(copy, kept->settings.length), true, &queue->arena,
                                                      &queue->settings, &problem);
    error = error != 0 ? error : gs_statement_read_place(kept->place, &statement, &read);
    error = error != 0 ? error : gs_statement_read_parked(kept->parked, &queue->work);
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
    return error;
}

/* Appends the subscription's aggregate, parsed. GS_ENOTFOUND if it does not exist. */
static int read_document(const struct gs_queue *queue, struct gs_buffer *document) {
    struct gs_problem problem;
    int error = 0;
    struct gs_view *view =
        gs_gateway_view(queue->gateway, slice_of(GS_SUBSCRIPTION_TYPE), slice_of(queue->name), &error);
    if (view == NULL) {
        return error;
    }
    error = view->exists
                ? gs_json_parse((const char *)view->json.bytes, view->json.length, DEPTH_MAX, document, &problem)
                : GS_ENOTFOUND;
    gs_view_release(view);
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
    struct kept kept;
    int error = read_document(queue, &document);
    struct gs_slice state = gs_map_get(gs_slice_make(document.bytes, error == 0 ? document.length : 0), "state");
    uint64_t hash = hash_own_member(queue, state);
    if (is_cached && (error == 0 ? hash == queue->loaded_hash : error != GS_ENOTFOUND)) {
        gs_buffer_close(&document);
        return error;
    }
    gs_queue_forget(queue);
    error = error == 0 ? gs_queue_look(queue) : error; /* after it: whatever the view speaks of is in the log */
    error = error != 0 ? error : find_kept(queue, state, &kept) ? take_over(queue, &kept) : GS_ENOTFOUND;
    gs_buffer_close(&document);
    queue->loaded = error == 0;
    queue->loaded_hash = hash;
    queue->generation = generation;
    queue->stored_position = queue->reach.position;
    if (error != 0) {
        gs_queue_forget(queue);
    }
    return error;
}

void gs_queue_forget(struct gs_queue *queue) {
    queue->loaded = queue->ours = queue->written = false;
    gs_arena_close(&queue->arena);
    queue->settings = (struct gs_queue_settings){0};
    gs_reach_close(&queue->reach);
    gs_work_close(&queue->work);
    memset(&queue->ahead, 0, sizeof queue->ahead);
    queue->lag = (struct gs_queue_lag){0};
    queue->floor = queue->parked_since_ms = 0;
    queue->quiet.was = false;
}

static int add_op(struct gs_queue *queue, struct gs_command *command, struct gs_op *op, const char *member,
                  const struct gs_buffer *value) {
    struct gs_slice *path = gs_arena_alloc(&command->arena, 2 * sizeof *path);
    const void *copy = gs_arena_copy(&command->arena, value->bytes, value->length);
    if (path == NULL || copy == NULL || value->failed != 0) {
        return GS_ENOMEM;
    }
    path[0] = slice_of(queue->region);
    path[1] = slice_of(member);
    *op = (struct gs_op){
        .kind = GS_OP_SET, .path = {.depth = 2, .names = path}, .value = gs_slice_make(copy, value->length)};
    return 0;
}

/* The members that have changed. */
static int make_ops(struct gs_queue *queue, enum gs_queue_part part, struct gs_command *command, struct gs_op *ops,
                    uint32_t *count) {
    struct gs_buffer cursor = {0};
    struct gs_buffer values[WRITE_OPS] = {{0}};
    gs_reach_write(&queue->reach, &queue->log, &cursor);
    const struct gs_place_statement statement = {
        .cursor = gs_slice_make(cursor.bytes, cursor.length), .gone = queue->reach.gone, .written_ms = gs_wall_ms()};
    gs_statement_write_place(&statement, &queue->work, &values[0]);
    int error = cursor.failed != 0 ? GS_ENOMEM : add_op(queue, command, &ops[(*count)++], "place", &values[0]);
    if (error == 0 && (part == GS_QUEUE_ALL || queue->work.parked_changed)) {
        gs_statement_write_parked(&queue->work, &values[1]);
        error = add_op(queue, command, &ops[(*count)++], "parked", &values[1]);
    }
    if (error == 0 && part == GS_QUEUE_ALL) {
        gs_write_array(&values[2], 1); /* an object would become fields; an element of an array stays one value */
        gs_queue_settings_write(&queue->settings, &values[2]);
        error = add_op(queue, command, &ops[(*count)++], "settings", &values[2]);
    }
    for (uint32_t i = 0; i < WRITE_OPS; i++) {
        gs_buffer_close(&values[i]);
    }
    gs_buffer_close(&cursor);
    return error;
}

static int make_write(struct gs_queue *queue, enum gs_queue_part part, struct gs_slice actor,
                      struct gs_command *command) {
    struct gs_op *ops = gs_arena_alloc(&command->arena, WRITE_OPS * sizeof *ops);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_slice *path = gs_arena_alloc(&command->arena, sizeof *path);
    uint32_t count = 0;
    if (ops == NULL || change == NULL || write == NULL || path == NULL) {
        return GS_ENOMEM;
    }
    *path = slice_of(queue->region);
    if (part == GS_QUEUE_NOTHING) {
        ops[count++] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = path}};
    }
    int error = part == GS_QUEUE_NOTHING ? 0 : make_ops(queue, part, command, ops, &count);
    *change = (struct gs_write_change){.aggregate_type = slice_of(GS_SUBSCRIPTION_TYPE),
                                       .aggregate_id = slice_of(queue->name),
                                       .kind = GS_WRITE_OPS,
                                       .ops = ops,
                                       .op_count = count,
                                       .prefix = ""};
    *write = (struct gs_write){.event_type = slice_of(GS_SUBSCRIPTION_TYPE),
                               .actor = actor,
                               .internal = true,
                               .change_count = 1,
                               .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
    return error;
}

int gs_queue_store(struct gs_queue *queue, enum gs_queue_part part, struct gs_slice actor, struct gs_problem *problem) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    gs_queue_rest(queue); /* readers are few, and a disk may take its time */
    part = part == GS_QUEUE_PLACE && !queue->ours ? GS_QUEUE_ALL : part;
    int error = command == NULL ? GS_ENOMEM : make_write(queue, part, actor, command);
    if (error == 0) {
        gs_gateway_call(queue->gateway, command);
        error = command->error;
        *problem = error != 0 ? command->problem : *problem;
        if (error == 0 && (error = command->result.write.items[0].error) != 0) {
            *problem = command->result.write.items[0].problem;
        }
    }
    gs_command_free(command);
    if (error != 0 || part == GS_QUEUE_NOTHING) {
        gs_queue_forget(queue);
        return error;
    }
    queue->ours = queue->written = true;
    queue->work.parked_changed = false;
    queue->stored_position = queue->reach.position;
    return 0;
}
