/* Bounded counter: an integer that no schedule of decrements takes below its bound, without asking anyone. Each origin
 * spends only rights that it holds: those it made by increments (and by create: initial - bound), and those that others
 * gave it by `transfer`, or that it took over from one that has ended. Concurrent increments, decrements and transfers
 * all count; nothing is ever a conflict. Of several bounds (concurrent creates) the least counts, and what each create
 * put above its own bound is added up. (Balegas et al. 2015, arXiv 1503.09052.)
 *
 * It is there while it has presence, which create and every increment leave and an unset takes away, or while there are
 * rights: an unset is refused as long as its writer sees any, since nobody could spend what is gone. What has been made
 * and spent stays as bookkeeping, because later changes name cells as they will be, not by how much they grow.
 *
 * What is granted under a name counts once, wherever and however often, and is shown at once. It is nobody's to spend
 * until it is drawn (pool.h): by the one writer that may, with the op that needs it.
 * Store: struct gs_bounded_counter, allocated with the first change. */
#include "crdt/types/bounded_counter.h"
#include "crdt/base/integer_text.h"
#include "crdt/encoding/number.h"
#include "crdt/types/excerpt.h"
#include "crdt/types/release.h"
#include "crdt/types/type.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* All rights that were made and not spent, whoever holds them: how far the value lies above the bound. Below zero only
 * where deltas have arrived before what they build on. `counter` NULL: one that nobody has touched. */
static gs_wide count_rights(const struct gs_bounded_counter *counter) {
    gs_wide rights = 0;
    for (uint32_t i = 0; counter && i < counter->rights.count; i++) {
        const struct gs_rights_cell *cell = &counter->rights.list[i];
        rights += gs_origin_equal(&cell->from, &cell->to) ? cell->total : 0;
    }
    for (uint32_t i = 0; counter && i < counter->spent.count; i++) {
        rights -= counter->spent.list[i].total;
    }
    return rights + gs_pool_granted(counter ? counter->pool : NULL);
}

gs_wide gs_bounded_counter_rights_of(const struct gs_bounded_counter *counter, const gs_origin *origin) {
    if (!counter) {
        return 0;
    }
    gs_wide rights = -(gs_wide)gs_rights_cells_find(&counter->spent, origin, origin);
    rights += gs_pool_drawn(counter->pool, origin);
    for (uint32_t i = 0; i < counter->rights.count; i++) {
        const struct gs_rights_cell *cell = &counter->rights.list[i];
        if (gs_origin_equal(&cell->to, origin)) {
            rights += cell->total;
        } else if (gs_origin_equal(&cell->from, origin)) {
            rights -= cell->total;
        }
    }
    for (uint32_t i = 0; i < counter->taken.count; i++) {
        const struct gs_rights_cell *cell = &counter->taken.list[i];
        rights += gs_origin_equal(&cell->from, origin) ? cell->total : 0;
        rights -= gs_origin_equal(&cell->to, origin) ? cell->total : 0;
    }
    return rights;
}

gs_wide gs_bounded_counter_value(const struct gs_bounded_counter *counter) {
    return (counter ? counter->bound : 0) + count_rights(counter);
}

static void close_store(union gs_store *store, struct gs_memory *memory) {
    if (store->bounded) {
        gs_rights_cells_close(&store->bounded->rights, memory);
        gs_rights_cells_close(&store->bounded->spent, memory);
        gs_rights_cells_close(&store->bounded->taken, memory);
        gs_pool_close(&store->bounded->pool, memory);
        gs_memory_free(memory, store->bounded, sizeof(*store->bounded));
        store->bounded = NULL;
    }
}

static bool is_empty(const union gs_store *store) {
    return !store->bounded;
}

static bool is_alive(const union gs_store *store) {
    return count_rights(store->bounded) > 0;
}

/* The counter to write to, its bound lowered to `bound`; NULL when out of memory. */
static struct gs_bounded_counter *obtain(union gs_store *store, struct gs_memory *memory, int64_t bound) {
    if (!store->bounded) {
        store->bounded = gs_memory_zalloc(memory, sizeof(*store->bounded));
        if (store->bounded) {
            store->bounded->bound = bound;
        }
    } else if (bound < store->bounded->bound) {
        store->bounded->bound = bound;
    }
    return store->bounded;
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    const struct gs_bounded_counter *theirs = other->bounded;
    if (!theirs) {
        return 0;
    }
    struct gs_bounded_counter *counter = obtain(store, joining->memory, theirs->bound);
    if (!counter) {
        return GS_ENOMEM;
    }
    int error = gs_rights_cells_join(&counter->rights, &theirs->rights, joining->memory);
    error = error != 0 ? error : gs_rights_cells_join(&counter->spent, &theirs->spent, joining->memory);
    error = error != 0 ? error : gs_rights_cells_join(&counter->taken, &theirs->taken, joining->memory);
    return error != 0 ? error : gs_pool_join(&counter->pool, joining->memory, theirs->pool);
}

static int64_t shown(const union gs_store *store) {
    return gs_wide_clamp(gs_bounded_counter_value(store->bounded));
}

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    gs_write_int(out, shown(store));
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    gs_buffer_integer(out, shown(store));
}

static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    static const struct gs_bounded_counter nothing;
    const struct gs_bounded_counter *counter = store->bounded ? store->bounded : &nothing;
    bool full = counter->pool != NULL;
    gs_write_array(encoding->out, full ? 6 : counter->taken.count > 0 ? 4 : 3);
    gs_write_int(encoding->out, counter->bound);
    gs_rights_cells_encode(&counter->rights, false, encoding);
    gs_rights_cells_encode(&counter->spent, true, encoding);
    if (full || counter->taken.count > 0) {
        gs_rights_cells_encode(&counter->taken, false, encoding);
    }
    if (full) {
        gs_pool_encode(counter->pool, encoding);
    }
}

static int visit_origins(const union gs_store *store, enum gs_encode_form form, gs_origin_visit_fn visit,
                         void *context) {
    const struct gs_bounded_counter *counter = store->bounded;
    (void)form;
    if (!counter) {
        return 0;
    }
    int error = gs_rights_cells_visit(&counter->rights, visit, context);
    error = error != 0 ? error : gs_rights_cells_visit(&counter->spent, visit, context);
    error = error != 0 ? error : gs_rights_cells_visit(&counter->taken, visit, context);
    return error != 0 || !counter->pool ? error : gs_rights_cells_visit(&counter->pool->drawn, visit, context);
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    uint32_t parts = gs_read_array(decoding->reader, 6);
    int64_t bound = gs_read_int(decoding->reader);
    if (decoding->reader->error != 0) {
        return;
    }
    struct gs_bounded_counter *counter = obtain(store, decoding->memory, bound);
    if (!counter) {
        gs_reader_fail(decoding->reader, GS_ENOMEM);
        return;
    }
    gs_rights_cells_decode(&counter->rights, false, decoding);
    gs_rights_cells_decode(&counter->spent, true, decoding);
    if (parts >= 4) {
        gs_rights_cells_decode(&counter->taken, false, decoding);
    }
    if (parts == 6) {
        gs_pool_decode(&counter->pool, decoding);
    }
    if (parts < 3 || parts == 5 || (parts == 4 && counter->taken.count == 0)) {
        gs_reader_fail(decoding->reader, GS_EFORMAT);
    }
}

/* The cell that a change raises: `before` is what its writer had there, so that deltas may come twice or in any order.
 * The sum is an int64: the decoder has checked it. */
static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    const gs_origin *own = &applying->dot.origin;
    struct gs_bounded_counter *counter = obtain(store, applying->memory, change->bound);
    if (!counter) {
        return GS_ENOMEM;
    }
    if (change->kind == GS_OP_GRANT_ONCE) {
        return gs_pool_grant(&counter->pool, applying->memory, change->once);
    }
    bool spends = change->by < 0;
    bool takes = change->kind == GS_OP_TAKEOVER;
    struct gs_rights_cell cell = {
        .from = *own,
        .to = takes || change->kind == GS_OP_TRANSFER ? change->target : *own,
        .total = gs_wide_clamp(change->before + (spends ? -(gs_wide)change->by : change->by)),
    };
    if (change->kind == GS_OP_DRAW) {
        return gs_pool_draw(&counter->pool, applying->memory, &cell);
    }
    struct gs_rights_cells *cells = takes ? &counter->taken : spends ? &counter->spent : &counter->rights;
    return gs_rights_cells_raise(cells, applying->memory, &cell);
}

static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    (void)ret_cleared;
    return is_alive(store) && !collecting->leaves_rights ? GS_ERIGHTS : 0;
}

/* Only presence goes, and that is the field's. */
static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    (void)store;
    (void)cleared;
    (void)memory;
    return 0;
}

/* Fills `by`, and `before` from the cell that the change will raise. */
static int settle(int64_t cell, gs_wide by, struct gs_change *change) {
    gs_wide size = by < 0 ? -by : by;
    if (by > INT64_MAX || cell + size > INT64_MAX) {
        return GS_EOVERFLOW;
    }
    change->by = (int64_t)by;
    change->before = cell;
    return 1;
}

static int resolve_increment(const struct gs_bounded_counter *counter, int64_t by, const gs_origin *writer,
                             struct gs_change *change) {
    if (by < 0) {
        bool held = gs_bounded_counter_rights_of(counter, writer) >= -(gs_wide)by;
        return held ? settle(gs_rights_cells_find(&counter->spent, writer, writer), by, change) : GS_EBOUND;
    }
    if (gs_bounded_counter_value(counter) + by > INT64_MAX && by > 0) {
        return GS_EOVERFLOW;
    }
    return settle(gs_rights_cells_find(&counter->rights, writer, writer), by, change);
}

static int resolve_transfer(const struct gs_bounded_counter *counter, int64_t by, const gs_origin *writer,
                            struct gs_change *change) {
    if (by <= 0 || gs_origin_equal(writer, &change->target)) {
        return GS_EINVAL;
    }
    bool takes = change->kind == GS_OP_TAKEOVER;
    bool held = gs_bounded_counter_rights_of(counter, takes ? &change->target : writer) >= by;
    const struct gs_rights_cells *cells = takes ? &counter->taken : &counter->rights;
    return held ? settle(gs_rights_cells_find(cells, writer, &change->target), by, change) : GS_EBOUND;
}

int gs_bounded_counter_overdraw(const struct gs_bounded_counter *counter, const struct gs_op *op,
                                const gs_origin *writer, struct gs_change *change) {
    int64_t by = 0;
    (void)gs_integer_read(op->value, &by);
    if (!counter || count_rights(counter) < (by < 0 ? -(gs_wide)by : by)) {
        return GS_EBOUND;
    }
    return change->kind == GS_OP_TRANSFER
               ? settle(gs_rights_cells_find(&counter->rights, writer, &change->target), by, change)
               : settle(gs_rights_cells_find(&counter->spent, writer, writer), by, change);
}

/* Nothing to do where the name has counted. */
static int resolve_once(const struct gs_bounded_counter *counter, const struct gs_op *op, int64_t by,
                        struct gs_arena *arena, struct gs_change *change) {
    const struct gs_once_name first = gs_once_name_read(op->member);
    const struct gs_once_name name = gs_name_generation(&first, op->generation);
    if (op->once) { /* of an event that is written again; what an inverse takes back is none of ours */
        change->once = op->once;
        return op->kind == GS_OP_GRANT_ONCE ? 1 : GS_ETYPE;
    }
    if (by <= 0) {
        return GS_EINVAL;
    }
    if (gs_pool_has(counter->pool, &name)) {
        return 0;
    }
    if (gs_bounded_counter_value(counter) + by > INT64_MAX) {
        return GS_EOVERFLOW;
    }
    return gs_once_make(&name, 1, by, arena, &change->once) == 0 ? 1 : GS_ENOMEM;
}

/* 1 or GS_ENOMEM. */
static int apply_to_copy(const union gs_store *store, const gs_origin *origin, struct gs_memory *memory,
                         const struct gs_change *change, union gs_store *ret_store) {
    const struct gs_applying applying = {.memory = memory, .dot = {.origin = *origin}, .change = change};
    struct gs_excerpt excerpt = gs_excerpt_open(GS_TYPE_BOUNDED_COUNTER, store, memory);
    return gs_excerpt_copy(&excerpt, ret_store) == 0 && apply(ret_store, &applying) == 0 ? 1 : GS_ENOMEM;
}

int gs_bounded_counter_take(const union gs_store *store, const gs_origin *origin, struct gs_memory *memory,
                            struct gs_change *ret_change, union gs_store *ret_store) {
    gs_wide held = gs_bounded_counter_rights_of(store->bounded, &ret_change->target);
    int64_t taken = held > 0 ? gs_rights_cells_find(&store->bounded->taken, origin, &ret_change->target) : INT64_MAX;
    if (taken == INT64_MAX) {
        return 0;
    }
    ret_change->kind = GS_OP_TAKEOVER;
    ret_change->bound = store->bounded->bound;
    ret_change->by = held > INT64_MAX - taken ? INT64_MAX - taken : (int64_t)held;
    ret_change->before = taken;
    return apply_to_copy(store, origin, memory, ret_change, ret_store);
}

int gs_bounded_counter_draw(const union gs_store *store, const gs_origin *origin, struct gs_memory *memory,
                            struct gs_change *ret_change, union gs_store *ret_store) {
    const struct gs_pool *pool = store && store->bounded ? store->bounded->pool : NULL;
    int64_t drawn = gs_pool_drawn(pool, origin);
    gs_wide left = gs_pool_left(pool);
    int64_t by = left > INT64_MAX - drawn ? INT64_MAX - drawn : (int64_t)left;
    if (by <= 0) {
        return 0;
    }
    ret_change->kind = GS_OP_DRAW;
    ret_change->bound = store->bounded->bound;
    ret_change->by = by;
    ret_change->before = drawn;
    return apply_to_copy(store, origin, memory, ret_change, ret_store);
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    static const struct gs_bounded_counter nothing;
    const struct gs_bounded_counter *counter = store && store->bounded ? store->bounded : &nothing;
    int64_t by = 0;
    if (change->kind == GS_OP_GRANT) {
        change->bound = op->bound;
        return settle(gs_rights_cells_find(&counter->rights, writer, writer), (gs_wide)op->initial - op->bound, change);
    }
    if (!gs_integer_read(op->value, &by)) {
        return GS_EINVAL;
    }
    change->bound = op->kind == GS_OP_GRANT_ONCE ? op->bound : counter->bound; /* that kind of op makes the field */
    if (change->kind == GS_OP_GRANT_ONCE) {
        return resolve_once(counter, op, by, arena, change);
    }
    bool moves = change->kind == GS_OP_TRANSFER || change->kind == GS_OP_TAKEOVER;
    return moves ? resolve_transfer(counter, by, writer, change) : resolve_increment(counter, by, writer, change);
}

static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    int64_t wanted = 0;
    if (!gs_whole_read(value, &wanted)) {
        return GS_ETYPE;
    }
    gs_wide by = wanted - gs_bounded_counter_value(store->bounded);
    if (by == 0) {
        return 0;
    }
    return by == gs_wide_clamp(by) ? gs_op_list_push_integer(list, GS_OP_INCREMENT, path, (int64_t)by) : GS_EOVERFLOW;
}

/* Its bound cannot rise again: the value comes back by an increment, or with the `create` that makes it again. */
static int invert(const union gs_store *now, bool alive, const union gs_store *past, const struct gs_path *path,
                  struct gs_op_list *list) {
    int64_t wanted = shown(past);
    if (alive) {
        gs_wide by = wanted - gs_bounded_counter_value(now->bounded);
        return by == 0                   ? 0
               : by == gs_wide_clamp(by) ? gs_op_list_push_integer(list, GS_OP_INCREMENT, path, (int64_t)by)
                                         : GS_EOVERFLOW;
    }
    int64_t bound = now && now->bounded ? now->bounded->bound : past->bounded->bound;
    struct gs_op create = {.kind = GS_OP_CREATE, .path = *path, .type = GS_TYPE_BOUNDED_COUNTER, .bound = bound};
    create.initial = wanted > bound ? wanted : bound; /* below it only where deltas are missing */
    return gs_op_list_append(list, &create);
}

static int check_create(const union gs_store *store, bool alive, const struct gs_op *op, struct gs_refusal *refusal) {
    if (op->initial < op->bound) {
        *refusal = (struct gs_refusal){"/initial", "cannot have an initial value below its bound"};
        return GS_EINVAL;
    }
    int64_t bound = store && store->bounded ? store->bounded->bound : op->bound;
    if (op->bound == bound || (!alive && op->bound < bound)) {
        return 0;
    }
    refusal->member = "/bound";
    snprintf(refusal->text, sizeof(refusal->text), "%s the bound %" PRId64 ", which cannot be changed to %" PRId64,
             alive ? "has" : "had, before it was unset,", bound, op->bound);
    return GS_ETYPE;
}

/* More rights than the writer holds: how many it holds, and how many are missing. */
static void explain(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, int error,
                    struct gs_refusal *refusal) {
    if (error == GS_EINVAL && op->kind == GS_OP_TRANSFER) {
        *refusal = (struct gs_refusal){"/to", "cannot transfer rights to the origin that already holds them"};
    } else if (error == GS_EINVAL && op->kind == GS_OP_INCREMENT_ONCE) {
        *refusal = (struct gs_refusal){
            "/by", "accepts only a positive amount with \"once\", because a grant can be spent immediately"};
    } else if (error == GS_EOVERFLOW && op->kind == GS_OP_GRANT) {
        refusal->member = "/initial";
    }
    if (error != GS_EBOUND) {
        return;
    }
    int64_t by = 0;
    (void)gs_integer_read(op->value, &by);
    const struct gs_bounded_counter *counter = store ? store->bounded : NULL;
    gs_wide asked = by < 0 ? -(gs_wide)by : by;
    bool takes = op->kind == GS_OP_TAKEOVER;
    gs_wide held = gs_bounded_counter_rights_of(counter, takes ? &op->target : writer);
    held = held > 0 ? held : 0;
    refusal->member = "/by";
    /* No more than 2^63 were asked for, and fewer are held. */
    snprintf(refusal->text, sizeof(refusal->text),
             "needs %" PRIu64 " rights; %s holds %" PRIu64 " (of %" PRId64 " in total): %" PRIu64 " missing",
             (uint64_t)asked, takes ? "that origin" : "this region", (uint64_t)held,
             gs_wide_clamp(count_rights(counter)), (uint64_t)(asked - held));
}

static const struct gs_op first = {.kind = GS_OP_GRANT};

const struct gs_type_ops gs_type_bounded_counter = {
    .name = "bounded_counter",
    .traits = GS_TRAIT_NUMERIC | GS_TRAIT_INTEGER | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_LIMIT_RULES |
              GS_TRAIT_GAIN_RULE,
    .takes = "an integer",
    .clears = GS_CLEARS_PRESENCE,
    .first = &first,
    .needs_create = true,
    .check_create = check_create,
    .explain = explain,
    .invert = invert,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .visit_origins = visit_origins,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .diff = diff,
};

/* A transfer's arguments, before anything is resolved. */
static int check_transfer(const struct gs_op *op, struct gs_refusal *refusal) {
    int64_t by = 0;
    if (!gs_integer_read(op->value, &by)) {
        *refusal = (struct gs_refusal){"/by", "can only transfer an integer number of rights"};
        return GS_ETYPE;
    }
    if (by <= 0) {
        *refusal = (struct gs_refusal){"/by", "can only transfer a positive number of rights"};
        return GS_EINVAL;
    }
    *refusal = (struct gs_refusal){"/to", "cannot transfer rights to an unknown origin"};
    return op->has_target ? 0 : GS_EINVAL;
}

/* What an origin's cell grows by, and what it was: its sum is an int64. A decrement counts in the cell of what is
 * spent.
 */
static bool is_valid(const struct gs_change *change) {
    bool moves = change->kind == GS_OP_TRANSFER || change->kind == GS_OP_TAKEOVER || change->kind == GS_OP_DRAW;
    bool small = change->kind == GS_OP_INCREMENT_BC ? change->by > INT64_MIN : change->by >= (moves ? 1 : 0);
    int64_t size = !small ? 0 : change->by < 0 ? -change->by : change->by;
    bool above = change->kind != GS_OP_GRANT || change->bound <= 0 || size <= INT64_MAX - change->bound;
    return small && change->before >= 0 && size <= INT64_MAX - change->before && above;
}

static bool read_digit(uint8_t c, uint8_t *ret_digit) {
    const char *digits = "0123456789abcdef";
    const char *at = c != 0 ? strchr(digits, c) : NULL;
    *ret_digit = at ? (uint8_t)(at - digits) : 0;
    return at != NULL;
}

/* An origin in lower-case hexadecimal, as everything else writes it. */
static bool read_origin(struct gs_slice text, gs_origin *ret_origin) {
    uint8_t high = 0;
    uint8_t low = 0;
    bool good = text.length == 2 * (size_t)GS_ORIGIN_SIZE;
    for (size_t i = 0; good && i < GS_ORIGIN_SIZE; i++) {
        good = read_digit(text.bytes[2 * i], &high) && read_digit(text.bytes[2 * i + 1], &low);
        ret_origin->bytes[i] = (uint8_t)(high << 4 | low);
    }
    return good;
}

static int read_transfer(const struct gs_asked *asked, struct gs_op *op) {
    if (!gs_asked_text(asked, "to", &op->target_name) || op->target_name.length == 0) {
        return gs_asked_refuse(asked, GS_EINVAL, "/to",
                               "\"to\" must be a string that names the recipient of the rights");
    }
    op->has_target = read_origin(op->target_name, &op->target);
    return gs_asked_by(asked, 1, op);
}

static int read_takeover(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice from;
    if (!gs_asked_text(asked, "from", &from) || !read_origin(from, &op->target)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/from",
                               "\"from\" must be the origin, in hexadecimal, that held the rights");
    }
    op->has_target = true;
    return gs_asked_by(asked, 1, op);
}

/* The name that the client used; without one, the origin in hexadecimal. */
static void write_transfer(const struct gs_op *op, struct gs_buffer *out) {
    if (op->target_name.length > 0) {
        gs_json_slice(out, "to", op->target_name);
    } else {
        gs_json_hex(out, op->kind == GS_OP_TAKEOVER ? "from" : "to", op->target.bytes, GS_ORIGIN_SIZE);
    }
    gs_json_value(out, "by", op->value);
}

static void write_transferred(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_hex(out, change->kind == GS_OP_TAKEOVER ? "from" : "to", change->target.bytes, GS_ORIGIN_SIZE);
    gs_json_int(out, "by", change->by);
}

static void write_granted(const struct gs_change *change, struct gs_buffer *out) {
    gs_json_text(out, "type", gs_type_bounded_counter.name);
    gs_json_int(out, "bound", change->bound);
    gs_json_int(out, "initial", change->bound + change->by); /* that they sum to an int64, the decoder has checked */
}

static bool is_grant_valid(const struct gs_change *change) {
    return change->member.length > 0 && gs_pool_takes(change->once);
}

static const struct gs_op_form transfer_form = {.needs = {"to", "by"}, .read = read_transfer};
static const struct gs_op_form takeover_form = {.needs = {"from", "by"}, .read = read_takeover};

const struct gs_kind_info gs_kind_grant = {
    .op = "create",
    .type = GS_TYPE_BOUNDED_COUNTER,
    .parts = GS_PART_DOTS | GS_PART_BOUND | GS_PART_SPAN,
    .traits = GS_KIND_PRESENT | GS_KIND_MARKS,
    .is_valid = is_valid,
    .write_change = write_granted,
};

const struct gs_kind_info gs_kind_increment_bounded = {
    .op = "increment",
    .type = GS_TYPE_BOUNDED_COUNTER,
    .parts = GS_PART_DOTS | GS_PART_BOUND | GS_PART_SPAN,
    .traits = GS_KIND_PRESENT | GS_KIND_MARKS | GS_KIND_NOT_IDEMPOTENT,
    .is_valid = is_valid,
};

const struct gs_kind_info gs_kind_transfer = {
    .op = "transfer",
    .type = GS_TYPE_BOUNDED_COUNTER,
    .parts = GS_PART_BOUND | GS_PART_TARGET | GS_PART_SPAN,
    .traits = GS_KIND_MARKS,
    .form = &transfer_form,
    .check = check_transfer,
    .is_valid = is_valid,
    .write_op = write_transfer,
    .write_change = write_transferred,
};

const struct gs_kind_info gs_kind_grant_once = {
    .op = "increment",
    .type = GS_TYPE_BOUNDED_COUNTER,
    .parts = GS_PART_DOTS | GS_PART_BOUND | GS_PART_ONCE,
    .traits = GS_KIND_PRESENT | GS_KIND_MARKS,
    .is_valid = is_grant_valid,
    .write_op = gs_counter_write_op_once,
    .write_change = gs_counter_write_once,
};

const struct gs_kind_info gs_kind_draw = {
    .op = "draw",
    .type = GS_TYPE_BOUNDED_COUNTER,
    .parts = GS_PART_BOUND | GS_PART_SPAN,
    .traits = GS_KIND_MARKS | GS_KIND_OWN,
    .is_valid = is_valid,
};

const struct gs_kind_info gs_kind_takeover = {
    .op = "takeover",
    .type = GS_TYPE_BOUNDED_COUNTER,
    .parts = GS_PART_BOUND | GS_PART_TARGET | GS_PART_SPAN,
    .traits = GS_KIND_MARKS | GS_KIND_OWN,
    .form = &takeover_form,
    .check = check_transfer,
    .is_valid = is_valid,
    .write_op = write_transfer,
    .write_change = write_transferred,
};
