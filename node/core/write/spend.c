#include "node/core/write/spend.h"
#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/core/drain/drain.h"
#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/ops_preview.h"
#include "node/core/write/prepare.h"
#include "node/core/write/private.h"
#include "node/model/arena_take.h"
#include "node/model/op_properties.h"
#include "node/model/paths.h"

#include <globalstate/rights.h>

#include <stdlib.h>
#include <string.h>

struct spending {
    const struct gs_core *core;
    struct gs_slice type, id; /* the aggregate's name */
    struct gs_arena *arena;
    struct gs_op *ops;
    uint32_t count, capacity;
    bool left;       /* a pool remains that this node may not draw now */
    bool asks;       /* the command also requests the shares of other regions, and waits for them */
    bool only_unset; /* spend only counters that are already unset, and unset each again; otherwise spend all */
};

/* A write with a base removes only what its client saw, and does not wait. */
static bool asks(const struct gs_write_change *change) {
    return !change->leaves_shares && change->base == NULL;
}

static void add(struct spending *spending, const struct gs_op *op) {
    gs_arena_grow(spending->arena, &spending->ops, spending->count, &spending->capacity, 8, sizeof *op);
    spending->ops[spending->count++] = *op;
}

struct gs_slice gs_spend_encode_amount(struct gs_arena *arena, int64_t amount) {
    struct gs_buffer number = {0};
    gs_write_int(&number, amount);
    return gs_arena_take(arena, &number);
}

static void spend(struct spending *spending, const struct gs_rights *rights, int64_t held) {
    struct gs_op op = {.kind = GS_OP_INCREMENT, .value = gs_spend_encode_amount(spending->arena, -held)};
    gs_path_copy(&rights->path, spending->arena, &op.path);
    add(spending, &op);
    struct gs_op unset = {.kind = GS_OP_UNSET, .path = op.path, .type = GS_TYPE_BOUNDED_COUNTER, .leaves_rights = true};
    if (spending->only_unset) {
        add(spending, &unset);
    }
}

/* What this region is to spend of the counter. */
static int64_t find_share(struct spending *spending, const struct gs_rights *rights) {
    int64_t held = 0;
    for (uint32_t i = 0; i < rights->count; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        bool ours = gs_drain_may_spend(spending->core, &holder->origin) ||
                    gs_origin_equal(&holder->origin, &gs_volatile_writer);
        if (ours && holder->rights > 0) {
            held = held < INT64_MAX - holder->rights ? held + holder->rights : INT64_MAX;
        }
    }
    bool draws = rights->pool > 0 && gs_keeper_is_self(spending->core, spending->type, spending->id);
    if (draws) { /* spending draws the pool */
        held = held < INT64_MAX - rights->pool ? held + rights->pool : INT64_MAX;
    }
    if (spending->asks && __builtin_sub_overflow(rights->value, rights->bound, &held)) {
        held = INT64_MAX;
    }
    spending->left = spending->left || (rights->pool > 0 && !draws);
    return held;
}

static int spend_counter(void *context, const struct gs_rights *rights) {
    struct spending *spending = context;
    int64_t held = rights->is_unset || !spending->only_unset ? find_share(spending, rights) : 0;
    if (held > 0) {
        spend(spending, rights, held);
    }
    return 0;
}

void gs_spend_delete_ops(const struct gs_core *core, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count) {
    struct spending spending = {
        .core = core, .type = change->aggregate_type, .id = change->aggregate_id, .arena = arena, .asks = asks(change)};
    gs_aggregate_visit_rights(aggregate, spend_counter, &spending);
    add(&spending, &(struct gs_op){.kind = GS_OP_UNSET, .leaves_rights = true});
    *ret_ops = spending.ops;
    *ret_count = spending.count;
}

void gs_spend_dropped_ops(const struct gs_core *core, const struct gs_write_change *change,
                          const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                          uint32_t *ret_count) {
    struct spending spending = {
        .core = core, .type = change->aggregate_type, .id = change->aggregate_id, .arena = arena, .only_unset = true};
    gs_aggregate_visit_rights(aggregate, spend_counter, &spending);
    *ret_ops = spending.ops;
    *ret_count = spending.count;
}

bool gs_spend_is_touched(const struct gs_op *ops, uint32_t count, const struct gs_path *path) {
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].kind != GS_OP_EXPIRE && gs_paths_overlap(&ops[i].path, path)) {
            return true;
        }
    }
    return false;
}

/* One unset among the ops of a change. */
struct dropping {
    struct spending *spending;
    const struct gs_op *ops;
    uint32_t count;
    uint32_t index;
    bool forced;
};

/* Applies the increments before the unset to `*held`. False if an earlier op does anything else to the counter. */
static bool follow_earlier(const struct dropping *dropping, const struct gs_path *path, int64_t *held) {
    for (uint32_t i = 0; i < dropping->index; i++) {
        const struct gs_op *op = &dropping->ops[i];
        if (gs_op_has(op->kind, GS_OPS_KEEPS_RIGHTS) || gs_op_is_marker(op) || !gs_spend_is_touched(op, 1, path)) {
            continue;
        }
        if (op->kind != GS_OP_INCREMENT || __builtin_add_overflow(*held, gs_item_integer(op->value), held)) {
            return false;
        }
    }
    return true;
}

static bool is_written_again(const struct dropping *dropping, const struct gs_path *path) {
    for (uint32_t i = dropping->index + 1; i < dropping->count; i++) {
        const struct gs_op *op = &dropping->ops[i];
        if (op->kind != GS_OP_UNSET && op->kind != GS_OP_REQUIRE && !gs_op_is_marker(op) &&
            gs_spend_is_touched(op, 1, path)) {
            return true;
        }
    }
    return false;
}

/* A share that cannot be computed here is spent a moment later. A counter that the same event writes again must be
 * gone by then, so the shares of all regions are spent. */
static int drop_counter(void *context, const struct gs_rights *rights) {
    const struct dropping *dropping = context;
    bool all = dropping->forced && is_written_again(dropping, &rights->path);
    int64_t held = find_share(dropping->spending, rights);
    if (all && __builtin_sub_overflow(rights->value, rights->bound, &held)) {
        held = INT64_MAX;
    }
    if (follow_earlier(dropping, &rights->path, &held) && held > 0) {
        spend(dropping->spending, rights, held);
    }
    return 0;
}

/* An increment creates the bounded counter that a schema declares. */
static bool may_create_counter(const struct gs_schema *schema, const struct gs_op *op) {
    const struct gs_schema_field *field = op->kind == GS_OP_INCREMENT ? gs_schema_find(schema, &op->path) : NULL;
    return field != NULL && field->type == GS_TYPE_BOUNDED_COUNTER;
}

static bool needs_preview(const struct dropping *dropping, const struct gs_schema *schema) {
    for (uint32_t i = 0; i < dropping->index; i++) {
        const struct gs_op *op = &dropping->ops[i];
        if (gs_spend_is_touched(op, 1, &dropping->ops[dropping->index].path) &&
            (gs_op_has(op->kind, GS_OPS_IMPLIES_RIGHTS) || may_create_counter(schema, op))) {
            return true;
        }
    }
    return false;
}

/* True if an earlier unset has removed all that this one could. follow_earlier would then fail for each counter. */
static bool is_repeated(const struct dropping *dropping) {
    const struct gs_path *path = &dropping->ops[dropping->index].path;
    for (const struct gs_op *op = dropping->ops; op < dropping->ops + dropping->index; op++) {
        if (op->kind == GS_OP_UNSET && op->path.depth <= path->depth && gs_spend_is_touched(op, 1, path)) {
            return true;
        }
    }
    return false;
}

/* `preview` is NULL if the node made the ops. */
static void drop_counters(struct dropping dropping, const struct gs_aggregate *aggregate,
                          struct gs_ops_preview *preview) {
    const struct gs_op *unset = &dropping.ops[dropping.index];
    if (preview != NULL && !preview->has_failed && needs_preview(&dropping, preview->stamp.schema)) {
        gs_ops_preview_advance(preview, aggregate, dropping.spending->ops, dropping.spending->count);
        if (!preview->has_failed) {
            aggregate = preview->state;
            dropping.ops = unset;
            dropping.count -= dropping.index;
            dropping.index = 0;
        }
    }
    if (!is_repeated(&dropping)) {
        gs_aggregate_visit_rights_below(aggregate, &unset->path, drop_counter, &dropping);
    }
}

static bool takes_away(const struct gs_write_change *change, const struct gs_op *op) {
    bool all =
        change->kind == GS_WRITE_BACK || (change->kind == GS_WRITE_PUT && gs_document_is_empty(change->document));
    bool forced = change->kind == GS_WRITE_OPS && op->leaves_rights;
    return op->kind == GS_OP_UNSET && (forced || (!op->leaves_rights && (all || op->path.depth == 0)));
}

bool gs_spend_is_asking(const struct gs_write_change *change) {
    bool asked = asks(change) && change->kind == GS_WRITE_DELETE;
    const struct gs_op unset = {.kind = GS_OP_UNSET, .path.depth = 1}; /* an op that a PUT can produce */
    asked = asked || (asks(change) && change->kind == GS_WRITE_PUT && takes_away(change, &unset));
    for (uint32_t i = 0; i < change->op_count && asks(change) && !asked; i++) {
        const struct gs_op *op = &change->ops[i];
        asked = takes_away(change, op) ||
                (change->kind == GS_WRITE_OPS && gs_op_sets_document(op) && gs_document_is_empty(op->value));
    }
    return asked;
}

bool gs_spend_stop_asking(struct gs_write_change *change) {
    bool asked = gs_spend_is_asking(change);
    change->leaves_shares = change->leaves_shares || asked;
    return asked;
}

void gs_spend_unset_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, const struct gs_stamp *stamp, struct gs_arena *arena,
                        const struct gs_op **ops, uint32_t *count, const uint32_t **ret_numbers) {
    struct spending spending = {
        .core = core, .type = change->aggregate_type, .id = change->aggregate_id, .arena = arena};
    spending.asks = !write->internal && asks(change);
    uint32_t *numbers = NULL;
    uint32_t capacity = 0;
    uint32_t numbered = 0;
    bool any = false;
    for (uint32_t i = 0; i < *count; i++) {
        any = any || takes_away(change, &(*ops)[i]);
    }
    *ret_numbers = NULL;
    if (!any) {
        return;
    }
    struct gs_ops_preview preview = gs_ops_preview_begin(stamp);
    const bool is_from_client = change->kind == GS_WRITE_OPS && !write->internal;
    /* An unset relative to a base cannot remove the decrement before it, so gs_spend_tick spends those rights. */
    const bool spends = change->base == NULL;
    gs_drain_list_lenders(core, arena, &preview.stamp.takes_from, &preview.stamp.takes_count);
    for (uint32_t i = 0; i < *count; i++) {
        struct gs_op op = (*ops)[i];
        if (takes_away(change, &op)) {
            bool forced = op.leaves_rights || change->kind == GS_WRITE_BACK || is_from_client;
            struct dropping dropping = {
                .spending = &spending, .ops = *ops, .count = *count, .index = i, .forced = forced};
            op.leaves_rights = true;
            if (spends) {
                drop_counters(dropping, aggregate, is_from_client ? &preview : NULL);
            }
        }
        add(&spending, &op);
        for (; numbered < spending.count; numbered++) {
            gs_arena_grow(arena, &numbers, numbered, &capacity, 8, sizeof *numbers);
            numbers[numbered] = i;
        }
    }
    gs_aggregate_free(preview.state);
    *ops = spending.ops;
    *count = spending.count;
    *ret_numbers = numbers;
}

static int is_there(void *context, const struct gs_rights *rights) {
    (void)context;
    return rights->is_unset ? 1 : 0;
}

/* True if the delta removes bounded counters, or gives rights to a region that may have applied such a removal. */
static bool may_leave_rights(const struct gs_aggregate *aggregate, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if ((change->kind == GS_OP_UNSET &&
             (change->path.depth == 0 ||
              gs_aggregate_visit_rights_below(aggregate, &change->path, is_there, NULL) != 0)) ||
            gs_op_has(change->kind, GS_OPS_MOVES_RIGHTS)) {
            return true;
        }
    }
    return false;
}

static void note(struct gs_core *core, struct gs_cell *cell) {
    cell->leaves_rights = true;
    struct gs_spend_note *note = malloc(sizeof *note + gs_cell_type(cell).length + gs_cell_id(cell).length);
    *note = (struct gs_spend_note){
        .next = core->spend->notes, .type_length = gs_cell_type(cell).length, .id_length = gs_cell_id(cell).length};
    memcpy(note->bytes, gs_cell_type(cell).bytes, gs_cell_type(cell).length);
    memcpy(note->bytes + gs_cell_type(cell).length, gs_cell_id(cell).bytes, gs_cell_id(cell).length);
    core->spend->notes = note;
}

void gs_spend_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    bool left = may_leave_rights(cell->aggregate, delta) && gs_aggregate_exists(cell->aggregate);
    if (left) {
        note(core, cell);
    }
}

void gs_spend_restored(struct gs_core *core, struct gs_cell *cell) {
    bool left =
        cell->aggregate != NULL ? gs_aggregate_visit_rights(cell->aggregate, is_there, NULL) != 0 : cell->leaves_rights;
    if (left) {
        note(core, cell);
    }
}

void gs_spend_leftover_ops(struct gs_core *core, const struct gs_cell *cell, struct gs_arena *arena,
                           const struct gs_op **ret_ops, uint32_t *ret_count) {
    GS_ASSERT(cell->aggregate != NULL);
    struct spending spending = {
        .core = core, .type = gs_cell_type(cell), .id = gs_cell_id(cell), .arena = arena, .only_unset = true};
    gs_aggregate_visit_rights(cell->aggregate, spend_counter, &spending);
    if (spending.left) {
        gs_keepers_note_unspent_pool(core);
    }
    *ret_ops = spending.ops;
    *ret_count = spending.count;
}
