#include "node/core/cold/redo.h"

#include "node/base/assertion.h"
#include "node/core/cold/private.h"
#include "node/core/digest/digest.h"
#include "node/core/log/base.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/delta_list.h"
#include "node/model/internal_types.h"
#include "node/model/op_properties.h"

#include <stdlib.h>
#include <string.h>

struct gs_redo_list {
    struct gs_table_entry entry; /* the key is borrowed from the cell */
    struct gs_cell *cell;        /* NULL once the list is applied */
    struct gs_redo_list *next;
    uint64_t stored_version;
    gs_hlc stored_updated;
    bool is_doubtful;        /* the aggregate may not exist after these deltas */
    struct gs_buffer deltas; /* node/model/delta_list.h */
};

static struct gs_redo_list *find_list(const struct gs_core *core, const struct gs_cell *cell) {
    struct gs_redo_list *list = (struct gs_redo_list *)gs_table_find(&core->cold->redo.lists, cell->entry.key);
    GS_ASSERT(cell->has_redo_list && list != NULL && list->cell == cell);
    return list;
}

static void enqueue(struct gs_redo *redo, struct gs_redo_list *list) {
    list->next = NULL;
    *(redo->first != NULL ? &redo->last->next : &redo->first) = list;
    redo->last = list;
}

void gs_redo_allow(struct gs_core *core) {
    GS_ASSERT(core->mode.recovering && gs_redo_count(core) == 0);
    core->cold->redo.is_allowed = gs_keep_matches_manifest(core);
    memcpy(core->cold->redo.lists.secret, core->cells.table.secret, sizeof core->cells.table.secret);
}

/* Internal types and fields have this prefix. The fields hold an aggregate's expiry time and its timers. */
static bool is_internal(struct gs_slice name) {
    return gs_name_is_reserved(name);
}

static bool clears_bounded_counter(const struct gs_cleared *fields, uint32_t count) {
    bool clears = false;
    for (uint32_t i = 0; i < count && !clears; i++) {
        clears = fields[i].type == GS_TYPE_BOUNDED_COUNTER ||
                 (fields[i].type == GS_TYPE_MAP && clears_bounded_counter(fields[i].children, fields[i].child_count));
    }
    return clears;
}

static bool may_postpone(const struct gs_cell *cell, const struct gs_event *event, const struct gs_delta *delta) {
    bool may = cell->aggregate == NULL && cell->listed && !cell->leaves_rights && !is_internal(gs_cell_type(cell)) &&
               !delta->erases && !gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE);
    for (uint32_t i = 0; may && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        may = change->path.depth > 0 && !is_internal(change->path.names[0]) &&
              !gs_op_has(change->kind, GS_OPS_OFFERS_RIGHTS) &&
              (cell->has_rights ||
               !gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_DRAWS_POOL | GS_OPS_MOVES_RIGHTS)) &&
              !clears_bounded_counter(change->cleared, change->cleared_count);
    }
    return may;
}

/* An aggregate certainly exists after a change that leaves a value, unless a later change concerns the same field. */
static bool is_doubtful_after(const struct gs_delta *delta, bool is_doubtful) {
    const struct gs_slice *field = NULL;
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (gs_op_has(change->kind, GS_OPS_LEAVES_VALUE)) {
            field = &change->path.names[0];
            is_doubtful = false;
        } else if (!gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_MOVES_RIGHTS) &&
                   (field == NULL || gs_slice_compare(*field, change->path.names[0]) == 0)) {
            field = NULL;
            is_doubtful = true;
        }
    }
    return is_doubtful;
}

static struct gs_redo_list *add_list(struct gs_core *core, struct gs_cell *cell) {
    struct gs_redo *redo = &core->cold->redo;
    struct gs_redo_list *list = malloc(sizeof *list);
    *list = (struct gs_redo_list){.entry = {.key = cell->entry.key},
                                  .cell = cell,
                                  .stored_version = cell->version,
                                  .stored_updated = cell->updated};
    redo->position = gs_redo_position(core);
    gs_table_insert(&redo->lists, &list->entry);
    enqueue(redo, list);
    cell->has_redo_list = true;
    return list;
}

int gs_redo_postpone(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                     const struct gs_delta *delta, bool *ret_is_postponed) {
    GS_ASSERT(core->mode.recovering);
    *ret_is_postponed = false;
    if (!core->cold->redo.is_allowed || !may_postpone(cell, event, delta)) {
        return 0;
    }
    struct gs_redo_list *list = cell->has_redo_list ? find_list(core, cell) : add_list(core, cell);
    const int error = gs_delta_list_append(delta, &list->deltas);
    if (error != 0) {
        return error;
    }
    list->is_doubtful = is_doubtful_after(delta, list->is_doubtful);
    cell->version++;
    cell->silent_versions = 0;
    cell->updated = gs_hlc_observe(cell->updated, delta->clock);
    *ret_is_postponed = true;
    return 0;
}

int gs_redo_visit_doubtful(struct gs_core *core, int (*load)(struct gs_core *core, struct gs_cell *cell)) {
    int error = 0;
    for (const struct gs_redo_list *list = core->cold->redo.first; list != NULL && error == 0; list = list->next) {
        error = list->cell != NULL && list->is_doubtful ? load(core, list->cell) : 0;
    }
    return error;
}

void gs_redo_verify_root_later(struct gs_core *core) {
    GS_ASSERT(gs_redo_count(core) > 0);
    struct gs_redo *redo = &core->cold->redo;
    gs_digest_tree_close(&redo->at_checkpoint);
    gs_digest_tree_share(&redo->at_checkpoint, gs_digest_flushed_tree(core));
    redo->verifies_root = true;
}

void gs_redo_describe(const struct gs_core *core, const struct gs_cell *cell, struct gs_core_load *load) {
    const struct gs_redo_list *list = find_list(core, cell);
    load->version = list->stored_version;
    load->updated = list->stored_updated;
}

int gs_redo_visit(const struct gs_core *core, const struct gs_cell *cell,
                  int (*visit)(void *context, const struct gs_delta *delta), void *context) {
    const struct gs_buffer *deltas = &find_list(core, cell)->deltas;
    return gs_delta_list_visit(gs_slice_make(deltas->bytes, deltas->length), visit, context);
}

struct applying {
    struct gs_packer *packer;
    struct gs_cell *cell;
};

static int apply_delta(void *context, const struct gs_delta *delta) {
    const struct applying *applying = context;
    gs_packer_apply(applying->packer, applying->cell->aggregate, delta, applying->cell);
    return 0;
}

/* The state is as it was at the checkpoint's position, because any later change would have needed this load. */
static void complete_leaf(struct gs_core *core, struct gs_cell *cell) {
    struct gs_digest_tree *tree = &core->cold->redo.at_checkpoint;
    const gs_digest_path path = gs_digest_path_of(tree->key, cell->entry.key);
    struct gs_digest_leaf leaf;
    gs_digest_refresh(core, cell);
    if (gs_digest_tree_find(gs_digest_flushed_tree(core), &path, &leaf)) {
        gs_digest_tree_set(tree, &path, cell->entry.key, &leaf.hash);
    }
}

/* The state is not recorded as lost, because the next recovery would then discard the checkpoint, which may be the only
 * intact copy. */
static void abandon(struct gs_core *core) {
    core->cold->redo.has_failed = true;
    core->cold->lost = (struct gs_lost){.stage = GS_LOST_RELOADING};
}

/* Runs when the last list has been applied. */
static int finish(struct gs_core *core) {
    struct gs_redo *redo = &core->cold->redo;
    gs_hash root;
    uint64_t count = 0;
    gs_digest_tree_root(&redo->at_checkpoint, &root, &count);
    const bool is_wrong = redo->verifies_root && !gs_base_attests(core, &root, count);
    redo->verifies_root = false;
    gs_digest_tree_close(&redo->at_checkpoint);
    gs_keep_flush(core);
    return is_wrong ? GS_ECORRUPT : 0;
}

int gs_redo_apply(struct gs_core *core, struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL);
    struct gs_redo *redo = &core->cold->redo;
    struct gs_redo_list *list = find_list(core, cell);
    int error = gs_redo_visit(core, cell, apply_delta, &(struct applying){&core->cells.packer, cell});
    gs_cell_account(core, cell);
    cell->warm->kept_version = list->stored_version;
    gs_digest_changed(core, cell);
    gs_keep_touch(core, cell);
    if (error == 0 && redo->verifies_root) {
        complete_leaf(core, cell);
    }
    gs_table_remove(&redo->lists, &list->entry);
    gs_buffer_close(&list->deltas);
    list->cell = NULL;
    cell->has_redo_list = false;
    redo->give_up_mono_ms = 0;
    error = error == 0 && redo->lists.count == 0 ? finish(core) : error;
    core->mode.must_reload = core->mode.must_reload || error != 0;
    if (error != 0) {
        abandon(core);
        return GS_ECORRUPT;
    }
    return 0;
}

void gs_redo_note_failed_load(struct gs_core *core, const struct gs_cell *cell, uint64_t retry_mono_ms) {
    struct gs_redo *redo = &core->cold->redo;
    redo->retry_mono_ms = retry_mono_ms;
    if (redo->give_up_mono_ms == 0) {
        redo->give_up_mono_ms = core->mono_ms + GS_REDO_PATIENCE_MS;
    }
    if (cell->unreadable || core->mono_ms >= redo->give_up_mono_ms) {
        abandon(core);
    }
}

bool gs_redo_has_failed(const struct gs_core *core) {
    return core->cold->redo.has_failed;
}

/* A list moves to the end of the queue, from where it comes up again if its load fails. */
struct gs_cell *gs_redo_next(struct gs_core *core) {
    struct gs_redo *redo = &core->cold->redo;
    while (redo->first != NULL && (redo->first->cell == NULL || !redo->first->cell->asked)) {
        struct gs_redo_list *list = redo->first;
        redo->first = list->next;
        if (list->cell != NULL) {
            enqueue(redo, list);
            return list->cell;
        }
        free(list);
    }
    return NULL;
}

void gs_redo_close(struct gs_core *core) {
    struct gs_redo *redo = &core->cold->redo;
    while (redo->first != NULL) {
        struct gs_redo_list *list = redo->first;
        redo->first = list->next;
        gs_buffer_close(&list->deltas);
        free(list);
    }
    gs_table_close(&redo->lists);
    gs_digest_tree_close(&redo->at_checkpoint);
}
