/* Cleans up after deployments. Any region deletes the schemas of a deployment that has lost against one that prunes. To
 * bound memory, it also trims the history, and deletes the parts that no deployment in it needs.
 *
 * A part is stored before its deployment, and a partition can come in between. A sweep therefore first writes its time
 * to the head, as `sweptAt`. Once every region has applied that event, this region has all deployments that began much
 * earlier, and may delete the unused parts of that age. A part that a region stores again meanwhile survives, as any
 * concurrent write survives a deletion. */
#include "node/base/action_type.h"
#include "node/core/actions/backend.h"
#include "node/core/actions/private.h"
#include "node/core/actions/revisions.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"
#include "node/model/internal_types.h"

#include <globalstate/whole.h>

#include <string.h>

enum {
    PERIOD_MS = 5 * 60 * 1000,
    UPLOAD_MS = 60 * 60 * 1000, /* the longest time from storing a part to its deployment */
    HISTORY_MAX = 100,          /* deployments */
    HISTORY_MIN = 2,            /* these stay, whatever their size */
    HISTORY_BYTES_MAX = 128 * 1024 * 1024,
    DROPPED_MAX = 255, /* in one event */
};

struct sweep {
    struct gs_core *core;
    struct gs_arena arena;
    struct gs_table used; /* by the ids of the parts' aggregates; the entries are in `arena` */
    size_t used_bytes;
    struct gs_op ops[DROPPED_MAX + 1];
    struct gs_slice paths[DROPPED_MAX][2];
    uint32_t op_count;
};

static void mark_part(struct sweep *sweep, struct gs_slice name) {
    const struct gs_cell *cell = gs_backend_part_cell(sweep->core, name);
    if (cell != NULL && gs_table_find(&sweep->used, gs_cell_id(cell)) == NULL) {
        const struct gs_table_entry fresh = {.key = gs_cell_id(cell)};
        struct gs_table_entry *entry = gs_arena_copy(&sweep->arena, &fresh, sizeof fresh);
        gs_table_insert(&sweep->used, entry);
        sweep->used_bytes += gs_aggregate_bytes(cell->aggregate);
    }
}

static void mark_manifest(struct sweep *sweep, struct gs_slice name) {
    const struct gs_cell *cell = gs_backend_part_cell(sweep->core, name);
    struct gs_buffer manifest = {0};
    if (cell == NULL || gs_table_find(&sweep->used, gs_cell_id(cell)) != NULL) {
        return;
    }
    mark_part(sweep, name);
    (void)gs_backend_read_part(sweep->core, name, &manifest);
    for (struct gs_items each = gs_items_of(gs_map_get(gs_contents_of(&manifest), "parts")); gs_items_next(&each);) {
        mark_part(sweep, gs_item_text(each.value));
    }
    gs_buffer_close(&manifest);
}

/* Marks the parts of the newest deployments, and adds the operations that drop the others. */
static void mark_history(struct sweep *sweep, const struct gs_backend_head *head) {
    struct gs_items each = gs_items_of(gs_contents_of(&head->entries));
    struct gs_items *records = gs_arena_alloc(&sweep->arena, ((size_t)each.left + 1) * sizeof *records);
    uint32_t count = 0;
    while (gs_items_next(&each)) {
        records[count++] = each;
    }
    for (uint32_t age = 0; age < count; age++) {
        const struct gs_items *record = &records[count - 1 - age];
        if (age < HISTORY_MIN || (age < HISTORY_MAX && sweep->used_bytes < HISTORY_BYTES_MAX) ||
            gs_slice_compare(record->name, head->key) == 0) {
            mark_manifest(sweep, gs_map_text(gs_backend_unwrap(record->value), "manifest"));
        } else if (sweep->op_count < DROPPED_MAX) {
            struct gs_slice *path = sweep->paths[sweep->op_count];
            path[0] = gs_characters_of("history");
            path[1] = record->name;
            sweep->ops[sweep->op_count++] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 2, .names = path}};
        }
    }
}

static int write_changes(struct gs_core *core, const struct gs_write_change *changes, uint32_t count) {
    const struct gs_write write = {.event_type = gs_characters_of("gs.revision.swept"),
                                   .internal = true,
                                   .change_count = count,
                                   .changes = changes};
    const int error = gs_write_own(core, &write);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
}

static int write_mark(struct sweep *sweep) {
    const struct gs_slice name = gs_characters_of("sweptAt");
    struct gs_buffer time = {0};
    gs_write_array(&time, 1);
    gs_write_uint(&time, sweep->core->now_ms);
    sweep->ops[sweep->op_count++] =
        (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &name}, .value = gs_contents_of(&time)};
    const struct gs_write_change change = {.aggregate_type = gs_characters_of(GS_ACTION_TYPE),
                                           .aggregate_id = gs_characters_of(GS_BACKEND_HEAD),
                                           .ops = sweep->ops,
                                           .op_count = sweep->op_count,
                                           .prefix = ""};
    const int error = write_changes(sweep->core, &change, 1);
    gs_buffer_close(&time);
    return error;
}

/* Yields the head's `sweptAt`, or 0. Returns GS_EBUSY if some region has yet to apply an event of the head. */
static int read_mark(const struct gs_core *core, uint64_t *ret_ms) {
    const struct gs_cell *cell = gs_backend_cell(core, gs_characters_of(GS_BACKEND_HEAD));
    struct gs_vector stable = {0};
    struct gs_backend_head head = {0};
    int64_t ms = 0;
    int error = gs_stable_vector(core, &stable);
    if (error == 0) {
        gs_backend_read_head(core, "sweptAt", &head);
    }
    if (error == 0 && cell != NULL && !gs_stable_includes(&stable, gs_aggregate_context(cell->aggregate))) {
        error = GS_EBUSY;
    }
    (void)gs_whole_read(gs_backend_unwrap(gs_contents_of(&head.entries)), &ms);
    *ret_ms = (uint64_t)ms;
    gs_backend_head_close(&head);
    gs_vector_close(&stable);
    return error;
}

static int delete_unused(struct sweep *sweep) {
    static const char prefix[] = GS_ACTION_TYPE "/" GS_PART_PREFIX;
    struct gs_core *core = sweep->core;
    struct gs_write_change *changes = gs_arena_alloc(&sweep->arena, GS_EVENT_AGGREGATES_MAX * sizeof *changes);
    struct gs_order_place place;
    uint64_t swept_ms = 0;
    uint32_t count = 0;
    bool needs_mark = false;
    const int error = read_mark(core, &swept_ms);
    core->backend->may_have_garbage = false;
    for (const struct gs_table_entry *entry = gs_order_after(&core->cells.listed, gs_characters_of(prefix), &place);
         entry != NULL && entry->key.length > strlen(prefix) && memcmp(entry->key.bytes, prefix, strlen(prefix)) == 0;
         entry = gs_order_next(&core->cells.listed, &place)) {
        const struct gs_cell *cell = (const struct gs_cell *)entry;
        const uint64_t unused_ms = gs_hlc_ms(cell->updated) + UPLOAD_MS;
        if (gs_table_find(&sweep->used, gs_cell_id(cell)) != NULL) {
            continue;
        }
        core->backend->may_have_garbage = true;
        needs_mark = needs_mark || unused_ms < core->now_ms;
        if (error == 0 && unused_ms < swept_ms && count < GS_EVENT_AGGREGATES_MAX) {
            changes[count++] = (struct gs_write_change){.aggregate_type = gs_cell_type(cell),
                                                        .aggregate_id = gs_cell_id(cell),
                                                        .kind = GS_WRITE_DELETE,
                                                        .prefix = ""};
        }
    }
    if (error != 0) {
        return error == GS_EBUSY ? 0 : error;
    }
    return count > 0 ? write_changes(core, changes, count) : needs_mark ? write_mark(sweep) : 0;
}

/* Deletes one schema, unless a later PUT has replaced it. That changes the head again. */
static int prune_schema(struct gs_core *core) {
    struct gs_backend_head head;
    gs_backend_read_head(core, "schemas", &head);
    int error = 0;
    struct gs_items each = gs_items_of(gs_contents_of(&head.entries));
    bool is_void = false;
    while (!is_void && gs_items_next(&each)) {
        is_void = gs_backend_is_pruned(&head, each.value);
    }
    core->backend->may_have_void_schemas = is_void;
    if (is_void) {
        const struct gs_slice names[] = {gs_characters_of("schemas"), each.name};
        const struct gs_op op = {.kind = GS_OP_UNSET, .path = {.depth = 2, .names = names}};
        const struct gs_write_change changes[] = {{.aggregate_type = gs_characters_of(GS_ACTION_TYPE),
                                                   .aggregate_id = gs_characters_of(GS_BACKEND_HEAD),
                                                   .ops = &op,
                                                   .op_count = 1,
                                                   .prefix = ""},
                                                  {.aggregate_type = gs_characters_of(GS_SCHEMA_TYPE),
                                                   .aggregate_id = each.name,
                                                   .kind = GS_WRITE_DELETE,
                                                   .prefix = ""}};
        const struct gs_cell *schema =
            gs_id_valid(each.name) ? gs_cell_find(core, changes[1].aggregate_type, each.name) : NULL;
        const bool stays = schema == NULL || gs_hlc_ms(schema->updated) > gs_backend_key_ms(head.pruned);
        error = write_changes(core, changes, stays ? 1 : 2);
    }
    gs_backend_head_close(&head);
    return error;
}

int gs_revisions_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_backend *backend = core->backend;
    (void)update;
    if (!backend->may_have_garbage || !gs_writer_may(core, GS_WRITER_REVISIONS)) {
        return 0;
    }
    if (backend->may_have_void_schemas) {
        return prune_schema(core);
    }
    if (core->now_ms >= backend->swept_ms && core->now_ms < backend->swept_ms + PERIOD_MS) {
        return 0;
    }
    backend->swept_ms = core->now_ms;
    struct sweep sweep = {.core = core};
    struct gs_backend_head head;
    gs_backend_read_head(core, "history", &head);
    mark_history(&sweep, &head);
    const int error = sweep.op_count > 0 ? write_mark(&sweep) : delete_unused(&sweep);
    gs_backend_head_close(&head);
    gs_table_close(&sweep.used);
    gs_arena_close(&sweep.arena);
    return error;
}
