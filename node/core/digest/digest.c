#include "node/core/digest/digest.h"
#include "gossip/attestation.h"
#include "node/base/local_memory.h"
#include "node/core/cold/redo.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/digest/private.h"
#include "node/core/digest/whole.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <globalstate/parts.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    STEP_KIB = GS_STEP_BYTES / 1024,
    PROMPT_KIB_MAX = 4,               /* hashing a larger aggregate costs more than the write that changed it */
    BACKLOG_KIB_MAX = 384 * STEP_KIB, /* bounds the time for which a flush waits */
    HURRY_ROUNDS = 3,                 /* a flush waits for this multiple of the backlog that it finds */
    ABANDONED_MS = 1000,              /* after which a flush that has not come is no longer expected */
    SHARED_ENTRY_MS = 500,            /* lets the ring of batches reach minutes back, at any rate of commits */
    BUSY_MS = 1                       /* between ticks that have work left */
};

void gs_digest_open(struct gs_core *core) {
    gs_digest_key(&core->config.cluster, core->digest->tree.key);
}

void gs_digest_close(struct gs_core *core) {
    struct gs_digest *digest = core->digest;
    gs_digest_tree_close(&digest->tree);
    gs_digest_tree_close(&digest->sealed);
    free(digest->fingerprinted.cells);
    gs_vector_close(&digest->forgot);
    free(digest->restored);
}

static void take_from_list(struct gs_digest *digest, struct gs_cell *cell) {
    struct gs_warm *warm = cell->warm;
    if (warm->changed == 0) {
        return;
    }
    if (digest->scrub == cell) {
        digest->scrub = warm->changed_newer;
    }
    *(warm->changed_newer != NULL ? &warm->changed_newer->warm->changed_older : &digest->newest) = warm->changed_older;
    *(warm->changed_older != NULL ? &warm->changed_older->warm->changed_newer : &digest->oldest) = warm->changed_newer;
}

/* The cell is the one that has changed last. */
static void put_newest(struct gs_digest *digest, struct gs_cell *cell) {
    struct gs_warm *warm = cell->warm;
    take_from_list(digest, cell);
    warm->changed = ++digest->changes;
    warm->changed_newer = NULL;
    warm->changed_older = digest->newest;
    *(digest->newest != NULL ? &digest->newest->warm->changed_newer : &digest->oldest) = cell;
    digest->newest = cell;
}

void gs_digest_leaves(struct gs_core *core, struct gs_cell *cell) {
    struct gs_digest *digest = core->digest;
    struct gs_digest_gone *gone = &digest->gone[digest->gone_count++ % GS_DIGEST_GONE];
    digest->forgot_change = gone->changed > digest->forgot_change ? gone->changed : digest->forgot_change;
    *gone = (struct gs_digest_gone){.cell = cell, .changed = cell->warm->changed};
    take_from_list(digest, cell);
}

/* When it has changed is in `gone`: here it is as old as any. */
void gs_digest_returned(struct gs_core *core, struct gs_cell *cell) {
    struct gs_digest *digest = core->digest;
    struct gs_warm *warm = cell->warm;
    warm->changed = digest->oldest != NULL ? digest->oldest->warm->changed : digest->changes;
    warm->changed_older = NULL;
    warm->changed_newer = digest->oldest;
    *(digest->oldest != NULL ? &digest->oldest->warm->changed_older : &digest->newest) = cell;
    digest->oldest = cell;
}

uint16_t gs_digest_cost_kib(const struct gs_cell *cell) {
    size_t kib = gs_aggregate_bytes(cell->aggregate) / 1024 + 1;
    return (uint16_t)(kib < STEP_KIB / 2 ? kib : STEP_KIB / 2);
}

static void mark_clean(struct gs_digest *digest, struct gs_cell *cell) {
    struct gs_warm *warm = cell->warm;
    struct gs_dirty_queue *queue = warm->is_deferred ? &digest->deferred : &digest->prompt;
    *(warm->dirty_older != NULL ? &warm->dirty_older->warm->dirty_newer : &queue->oldest) = warm->dirty_newer;
    *(warm->dirty_newer != NULL ? &warm->dirty_newer->warm->dirty_older : &queue->newest) = warm->dirty_older;
    digest->backlog_kib -= warm->dirty_kib;
    digest->dirty_count--;
    cell->dirty = false;
}

/* Puts the cell at the end of a queue. */
static void mark_dirty(struct gs_digest *digest, struct gs_cell *cell, bool is_deferred) {
    struct gs_warm *warm = cell->warm;
    struct gs_dirty_queue *queue = is_deferred ? &digest->deferred : &digest->prompt;
    if (cell->dirty) {
        mark_clean(digest, cell);
    }
    warm->is_deferred = is_deferred;
    warm->dirty_kib = gs_digest_cost_kib(cell);
    warm->dirty_older = queue->newest;
    warm->dirty_newer = NULL;
    *(queue->newest != NULL ? &queue->newest->warm->dirty_newer : &queue->oldest) = cell;
    queue->newest = cell;
    digest->backlog_kib += warm->dirty_kib;
    digest->dirty_count++;
    cell->dirty = true;
}

void gs_digest_changed(struct gs_core *core, struct gs_cell *cell) {
    uint16_t kib = gs_digest_cost_kib(cell);
    bool is_deferred = kib > PROMPT_KIB_MAX && gs_aggregate_bytes(cell->aggregate) < GS_LARGE_BYTES;
    put_newest(core->digest, cell);
    if (!cell->dirty || cell->warm->dirty_kib != kib || cell->warm->is_deferred != is_deferred) {
        mark_dirty(core->digest, cell, is_deferred);
    }
}

void gs_digest_expedite(struct gs_core *core, struct gs_cell *cell) {
    if (cell->warm->is_deferred) {
        mark_dirty(core->digest, cell, false);
    }
}

static int record_batch(struct gs_core *core, const struct gs_head *head, bool own) {
    struct gs_digest *digest = core->digest;
    for (uint64_t age = 1; !core->mode.recovering && age <= digest->batch_count && age <= GS_DIGEST_BATCHES; age++) {
        const uint64_t recent = (digest->batch_count - age) % GS_DIGEST_BATCHES;
        if (core->mono_ms - digest->batches[recent].mono_ms >= SHARED_ENTRY_MS) {
            break;
        }
        if (gs_origin_equal(&digest->batches[recent].origin, &head->origin)) {
            digest->batches[recent].last_seq = head->seq;
            return 0;
        }
    }
    uint64_t at = digest->batch_count % GS_DIGEST_BATCHES;
    if (digest->batch_count >= GS_DIGEST_BATCHES) {
        struct gs_head old = {.origin = digest->batches[at].origin, .seq = digest->batches[at].last_seq};
        int error = gs_vector_set(&digest->forgot, &old);
        if (error != 0) {
            return error;
        }
    }
    digest->batches[at].origin = head->origin;
    digest->batches[at].last_seq = head->seq;
    /* Our own events were applied one by one since our last batch, with others in between. */
    digest->batches[at].changes = own ? digest->changes_own : digest->changes_batch;
    digest->batches[at].mono_ms = core->mono_ms;
    digest->batch_count++;
    return 0;
}

int gs_digest_advanced(struct gs_core *core, const struct gs_head *head, bool own) {
    struct gs_digest *digest = core->digest;
    const int error = record_batch(core, head, own);
    digest->changes_batch = digest->changes;
    digest->changes_own = own ? digest->changes : digest->changes_own;
    return error;
}

void gs_digest_leaf_of(const struct gs_digest_tree *tree, struct gs_slice name, const struct gs_aggregate *aggregate,
                       gs_hash *ret_hash) {
    GS_LOCAL_MEMORY(local, 32768);
    struct gs_buffer bytes = {.memory = &local.memory};
    if (tree->is_whole) {
        gs_aggregate_encode(aggregate, GS_ENCODE_CANONICAL, &bytes);
    } else {
        gs_aggregate_fingerprint(aggregate, &bytes);
    }
    gs_digest_leaf_hash(tree->key, name, gs_slice_make(bytes.bytes, bytes.length), ret_hash);
    gs_buffer_close(&bytes);
}

void gs_digest_hash_cell(struct gs_core *core, const struct gs_digest_tree *tree, struct gs_cell *cell,
                         gs_hash *ret_hash) {
    (void)gs_cell_refresh(core, cell, SIZE_MAX, &(size_t){0});
    if (gs_aggregate_has_parts(cell->aggregate)) {
        gs_fingerprinted_add(core, cell);
    }
    gs_digest_leaf_of(tree, cell->entry.key, cell->aggregate, ret_hash);
}

void gs_digest_restored(struct gs_core *core, struct gs_cell *cell, const gs_hash *leaf) {
    struct gs_digest *digest = core->digest;
    gs_array_grow(NULL, &digest->restored, digest->restored_count, &digest->restored_capacity, 1024,
                  sizeof *digest->restored);
    digest->restored[digest->restored_count++] = (struct gs_digest_leaf){
        .path = gs_digest_path_of(digest->tree.key, cell->entry.key), .hash = *leaf, .name = cell->entry.key};
    digest->forgot_change = ++digest->changes;
}

static void take_restored(struct gs_digest *digest) {
    if (digest->restored_count == 0) {
        return;
    }
    bool is_empty = digest->tree.root == NULL;
    if (is_empty) {
        gs_digest_tree_build(&digest->tree, digest->restored, digest->restored_count);
    }
    for (size_t i = 0; !is_empty && i < digest->restored_count; i++) {
        const struct gs_digest_leaf *leaf = &digest->restored[i];
        gs_digest_tree_set(&digest->tree, &leaf->path, leaf->name, &leaf->hash);
    }
    free(digest->restored);
    digest->restored = NULL;
    digest->restored_count = digest->restored_capacity = 0;
}

/* Sets `leaf->path` for gs_digest_tree_set. Returns true if that needed no hashing; `leaf->hash` is then set too. */
static bool locate_leaf(const struct gs_digest_tree *tree, struct gs_cell *cell, struct gs_digest_leaf *leaf) {
    if (cell->warm != NULL && gs_digest_tree_find_named(tree, cell->warm->path_start, cell->entry.key, leaf)) {
        return true;
    }
    leaf->path = gs_digest_path_of(tree->key, cell->entry.key);
    if (cell->warm != NULL) {
        cell->warm->path_start = (uint16_t)(leaf->path.bytes[0] << 8 | leaf->path.bytes[1]);
    }
    return false;
}

void gs_digest_current_leaf(struct gs_core *core, struct gs_cell *cell, gs_hash *ret_hash) {
    const struct gs_digest_tree *tree = &core->digest->tree;
    struct gs_digest_leaf leaf;
    if (cell->dirty) {
        gs_digest_refresh(core, cell);
    }
    if (locate_leaf(tree, cell, &leaf) || gs_digest_tree_find(tree, &leaf.path, &leaf)) {
        *ret_hash = leaf.hash;
        return;
    }
    gs_digest_hash_cell(core, tree, cell, ret_hash);
}

static void update_leaf(struct gs_core *core, struct gs_cell *cell) {
    struct gs_digest *digest = core->digest;
    struct gs_digest_leaf leaf;
    gs_hash hash;
    (void)locate_leaf(&digest->tree, cell, &leaf);
    gs_digest_hash_cell(core, &digest->tree, cell, &hash);
    gs_digest_tree_set(&digest->tree, &leaf.path, cell->entry.key, &hash);
    mark_clean(digest, cell);
}

void gs_digest_flush(struct gs_core *core) {
    struct gs_digest *digest = core->digest;
    take_restored(digest);
    while (digest->dirty_count > 0) {
        update_leaf(core, digest->prompt.oldest != NULL ? digest->prompt.oldest : digest->deferred.oldest);
    }
    digest->hurries = digest->cells_left = digest->parts_left = false;
}

bool gs_digest_prepare_flush(struct gs_core *core) {
    struct gs_digest *digest = core->digest;
    const bool has_all_leaves = gs_redo_count(core) == 0;
    if (digest->backlog_kib <= STEP_KIB && !digest->parts_left) {
        return has_all_leaves;
    }
    digest->asked_mono_ms = core->mono_ms;
    if (!digest->hurries) {
        digest->hurries = true;
        digest->hurry_kib = HURRY_ROUNDS * digest->backlog_kib;
    }
    return digest->hurry_kib == 0 && has_all_leaves;
}

void gs_digest_start(struct gs_core *core) {
    (void)gs_digest_prepare_flush(core);
    take_restored(core->digest);
}

uint64_t gs_digest_deadline(const struct gs_core *core) {
    const struct gs_digest *digest = core->digest;
    bool may_offer = digest->wanted && !core->log.in_flight && gs_group_is_empty(core);
    if (may_offer || digest->cells_left || (digest->hurries && digest->hurry_kib > 0)) {
        return core->mono_ms + BUSY_MS;
    }
    return digest->parts_left ? digest->parts_mono_ms : UINT64_MAX;
}

/* 0 if a tick hashes the cell now; GS_EBUSY if a later one does. `spent`: what this one has done for parts. */
static int take_turn(struct gs_core *core, struct gs_cell *cell, size_t *spent) {
    struct gs_digest *digest = core->digest;
    bool waits = !digest->hurries && gs_cell_waits(core, cell, digest->large_mono_ms);
    if (waits && !gs_aggregate_has_parts(cell->aggregate)) {
        return GS_EBUSY;
    }
    size_t most = core->mono_ms >= digest->parts_mono_ms ? GS_PARTS_STEP_BYTES : 0;
    gs_aggregate_doubt(cell->aggregate, *spent < most ? 1 : 0); /* what goes on to change is never scrubbed */
    int error = gs_cell_refresh(core, cell, most, spent);
    digest->parts_left = digest->parts_left || error == GS_EBUSY;
    if (error != 0 || gs_aggregate_has_fingerprint(cell->aggregate)) {
        return error;
    }
    if (!waits) {
        gs_cell_looked(core, cell, &digest->large_mono_ms);
    }
    return waits ? GS_EBUSY : 0;
}

/* What one tick has done. */
struct tick_work {
    uint64_t kib;
    size_t part_bytes;
};

/* Hashes cells of the queue until the backlog is down to `goal_kib` or the tick's budget is used up. */
static void hash_queue(struct gs_core *core, struct gs_dirty_queue *queue, uint64_t goal_kib, struct tick_work *work) {
    struct gs_digest *digest = core->digest;
    struct gs_cell *cell = queue->oldest;
    while (cell != NULL && digest->backlog_kib > goal_kib && work->kib < STEP_KIB) {
        struct gs_cell *next = cell->warm->dirty_newer;
        uint16_t share = 1; /* a cell that has to wait counts too, so that a hurry always ends */
        if (take_turn(core, cell, &work->part_bytes) == 0) {
            share = cell->warm->dirty_kib;
            update_leaf(core, cell);
            work->kib += gs_aggregate_has_parts(cell->aggregate) ? PROMPT_KIB_MAX : gs_digest_cost_kib(cell);
        }
        digest->hurry_kib -= share < digest->hurry_kib ? share : digest->hurry_kib;
        cell = next;
    }
}

int gs_digest_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    struct gs_digest *digest = core->digest;
    struct tick_work work = {0};
    take_restored(digest);
    digest->parts_left = false;
    hash_queue(core, &digest->prompt, 0, &work);
    hash_queue(core, &digest->deferred, digest->hurries ? 0 : BACKLOG_KIB_MAX, &work);
    if (work.part_bytes > 0) {
        digest->parts_mono_ms = core->mono_ms + 1 + work.part_bytes / GS_PARTS_BYTES_A_MS;
    }
    digest->cells_left = digest->backlog_kib > BACKLOG_KIB_MAX && work.kib >= STEP_KIB;
    bool is_abandoned = digest->hurry_kib == 0 && core->mono_ms - digest->asked_mono_ms > ABANDONED_MS;
    digest->hurries = digest->hurries && digest->dirty_count > 0 && !is_abandoned;
    return 0;
}

void gs_digest_refresh(struct gs_core *core, struct gs_cell *cell) {
    struct gs_digest *digest = core->digest;
    take_restored(digest);
    if (!gs_aggregate_has_fingerprint(cell->aggregate)) {
        gs_cell_looked(core, cell, &digest->large_mono_ms);
    }
    update_leaf(core, cell);
}

/* The first change that may belong to a batch beyond the cut; what came before lies within it. */
static uint64_t first_beyond(const struct gs_core *core, const struct gs_vector *cut) {
    const struct gs_digest *digest = core->digest;
    uint64_t first = core->log.writer.count > 0 ? digest->changes_own : digest->changes;
    uint64_t kept = digest->batch_count < GS_DIGEST_BATCHES ? digest->batch_count : GS_DIGEST_BATCHES;
    if (!gs_vector_covers(cut, &digest->forgot)) {
        return 0;
    }
    for (uint64_t i = 0; i < kept; i++) {
        if (digest->batches[i].last_seq > gs_vector_seq(cut, &digest->batches[i].origin) &&
            digest->batches[i].changes < first) {
            first = digest->batches[i].changes;
        }
    }
    return first;
}

/* Of a cold or erased one nobody knows: it may be. */
static bool is_beyond(const struct gs_cell *cell, const struct gs_vector *cut) {
    if (cell->aggregate == NULL || cell->erased) {
        return true;
    }
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    for (uint32_t i = 0; i < context->count; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        if (gs_context_seq(context, origin) > gs_vector_seq(cut, origin)) {
            return true;
        }
    }
    return false;
}

typedef int (*visit_fn)(void *context, struct gs_cell *cell);

static bool is_listed(const struct gs_cell *cell, uint64_t after) {
    return cell->warm != NULL && cell->warm->changed > after;
}

/* Those that were out of memory since they changed, and are not in the list for a later change. */
static int visit_gone(const struct gs_core *core, uint64_t first, const struct gs_vector *cut, visit_fn visit,
                      void *context) {
    const struct gs_digest *digest = core->digest;
    uint64_t count = digest->gone_count < GS_DIGEST_GONE ? digest->gone_count : GS_DIGEST_GONE;
    int result = 0;
    if (first >= digest->forgot_change) {
        for (uint64_t i = 0; result == 0 && i < count; i++) {
            struct gs_cell *cell = digest->gone[i].changed > first ? digest->gone[i].cell : NULL;
            result = cell != NULL && !is_listed(cell, first) && is_beyond(cell, cut) ? visit(context, cell) : 0;
        }
        return result;
    }
    if (core->stats.cold > GS_DIGEST_GONE) {
        return GS_EOVERLOADED;
    }
    for (struct gs_table_entry *it = gs_table_next(&core->cells.table, NULL); result == 0 && it != NULL;
         it = gs_table_next(&core->cells.table, it)) {
        struct gs_cell *cell = (struct gs_cell *)it;
        result = !is_listed(cell, first) && is_beyond(cell, cut) ? visit(context, cell) : 0;
    }
    return result;
}

int gs_digest_visit_beyond(const struct gs_core *core, const struct gs_vector *cut, visit_fn visit, void *context) {
    uint64_t first = first_beyond(core, cut);
    int result = 0;
    for (struct gs_cell *cell = core->digest->newest; result == 0 && cell != NULL && cell->warm->changed > first;
         cell = cell->warm->changed_older) {
        if (is_beyond(cell, cut)) {
            result = visit(context, cell);
        }
    }
    return result != 0 ? result : visit_gone(core, first, cut, visit, context);
}

void gs_digest_attest(const struct gs_core *core, const struct gs_digest_tree *tree, const struct gs_vector *vector,
                      struct gs_attestation *ret_attestation) {
    *ret_attestation = (struct gs_attestation){.key = core->config.keys.public_key, .vector = vector};
    gs_digest_tree_root(tree, &ret_attestation->root, &ret_attestation->count);
    gs_attestation_sign(ret_attestation, &core->config.cluster, &core->config.keys);
}

void gs_fingerprinted_add(struct gs_core *core, struct gs_cell *cell) {
    struct gs_fingerprinted *fingerprinted = &core->digest->fingerprinted;
    if (cell->has_fingerprint) {
        return;
    }
    gs_array_grow(NULL, &fingerprinted->cells, fingerprinted->count, &fingerprinted->capacity, 8,
                  sizeof(struct gs_cell *));
    fingerprinted->cells[fingerprinted->count++] = cell;
    cell->has_fingerprint = true;
}
