/* Max and min: the number furthest out that anyone put in. An entry supersedes those that its writer saw; concurrent
 * entries are all kept, the greatest (min: the least) is shown (integers and floats compare as numbers, and of equal
 * ones the integer is shown), and none of this is a conflict. Store: DotFun of numbers, clock 0. */
#include "crdt/encoding/number.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>

/* 1: the greatest number is shown; -1: the least. */
enum direction { LEAST = -1, GREATEST = 1 };

static bool beats(const struct gs_entry *a, const struct gs_entry *b, enum direction direction) {
    int order = gs_number_compare(gs_entry_value(a), gs_entry_value(b)) * (int)direction;
    return order > 0 || (order == 0 && gs_value_kind(gs_entry_value(a)) == GS_KIND_INT &&
                         gs_value_kind(gs_entry_value(b)) != GS_KIND_INT);
}

static const struct gs_entry *find_winner(const struct gs_dot_fun *fun, enum direction direction) {
    const struct gs_entry *winner = NULL;
    for (uint32_t i = 0; i < fun->count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(fun, i);
        winner = !winner || beats(entry, winner, direction) ? entry : winner;
    }
    return winner;
}

static void write_value(const union gs_store *store, enum direction direction, struct gs_buffer *out) {
    const struct gs_entry *winner = find_winner(&store->fun, direction);
    if (winner) {
        gs_buffer_append(out, winner->bytes, winner->length);
    } else {
        gs_write_nil(out);
    }
}

static void write_json(const union gs_store *store, enum direction direction, struct gs_buffer *out) {
    const struct gs_entry *winner = find_winner(&store->fun, direction);
    if (winner) {
        gs_json_write(gs_entry_value(winner), out);
    } else {
        gs_buffer_text(out, "null");
    }
}

static int resolve(const union gs_store *store, enum direction direction, const struct gs_op *op,
                   struct gs_arena *arena, struct gs_change *change) {
    const struct gs_entry *winner = store ? find_winner(&store->fun, direction) : NULL;
    if (!winner) {
        return 1;
    }
    const bool is_better = gs_number_compare(op->value, gs_entry_value(winner)) * (int)direction > 0;
    return is_better ? gs_store_fun_resolve(store, arena, change) : 0;
}

static int resolve_runner_up(const union gs_store *store, struct gs_arena *arena, struct gs_change *change) {
    enum direction direction = change->kind == GS_OP_MAX ? GREATEST : LEAST;
    const struct gs_entry *winner = find_winner(&store->fun, direction);
    for (uint32_t i = 0; i < store->fun.count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(&store->fun, i);
        int order = gs_number_compare(change->value, gs_entry_value(entry)) * (int)direction;
        if (order == 0 || (order < 0 && entry != winner)) {
            return 0;
        }
    }
    return gs_store_fun_resolve_beside(&store->fun, winner, arena, change);
}

static int diff(const union gs_store *store, enum direction direction, enum gs_op_kind kind, const struct gs_path *path,
                struct gs_slice value, struct gs_op_list *list) {
    const struct gs_entry *winner = find_winner(&store->fun, direction);
    if (!winner && gs_value_kind(value) == GS_KIND_NIL) {
        return 0;
    }
    if (!gs_is_number(value)) {
        return GS_ETYPE;
    }
    int order = winner ? gs_number_compare(value, gs_entry_value(winner)) * (int)direction : 1;
    if (order == 0) {
        return 0;
    }
    int error = order < 0 ? gs_op_list_push(list, GS_OP_UNSET, path, (struct gs_slice){0}) : 0;
    return error != 0 ? error : gs_op_list_push(list, kind, path, value);
}

/* A winner and its runner-up are no conflict. */
static bool is_settled(const union gs_store *store) {
    return store->fun.count <= 2;
}

static bool accept(gs_hlc clock, struct gs_slice value) {
    return clock == 0 && gs_is_number(value);
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_store_fun_decode(store, decoding, accept);
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    return gs_store_fun_apply(store, applying, 0, applying->change->value);
}

static const struct gs_op_form form = {.needs = {"by"}};

static const struct gs_entry *max_winner(const struct gs_dot_fun *fun) {
    return find_winner(fun, GREATEST);
}

static void max_write_value(const union gs_store *store, struct gs_buffer *out) {
    write_value(store, GREATEST, out);
}

static void max_write_json(const union gs_store *store, struct gs_buffer *out) {
    write_json(store, GREATEST, out);
}

static int max_resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer,
                       struct gs_arena *arena, struct gs_change *change) {
    (void)writer;
    return resolve(store, GREATEST, op, arena, change);
}

static int max_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                    struct gs_op_list *list) {
    return diff(store, GREATEST, GS_OP_MAX, path, value, list);
}

const struct gs_type_ops gs_type_max = {
    .name = "max",
    .traits = GS_TRAIT_NUMERIC | GS_TRAIT_NULL_IF_EMPTY | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_VALUE_RULE |
              GS_TRAIT_LIMIT_RULES,
    .takes = "a number",
    .winner = max_winner,
    GS_STORE_FUN_METHODS_WITH(is_settled),
    .write_value = max_write_value,
    .write_json = max_write_json,
    .decode = decode,
    .apply = apply,
    .resolve = max_resolve,
    .resolve_runner_up = resolve_runner_up,
    .diff = max_diff,
};

const struct gs_kind_info gs_kind_max = {
    .op = "max",
    .type = GS_TYPE_MAX,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_BEST | GS_KIND_ATTEMPT,
    .member = "by",
    .fits = gs_is_number,
    .misfit = "\"by\" must be a number",
    .form = &form,
};

static const struct gs_entry *min_winner(const struct gs_dot_fun *fun) {
    return find_winner(fun, LEAST);
}

static void min_write_value(const union gs_store *store, struct gs_buffer *out) {
    write_value(store, LEAST, out);
}

static void min_write_json(const union gs_store *store, struct gs_buffer *out) {
    write_json(store, LEAST, out);
}

static int min_resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer,
                       struct gs_arena *arena, struct gs_change *change) {
    (void)writer;
    return resolve(store, LEAST, op, arena, change);
}

static int min_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                    struct gs_op_list *list) {
    return diff(store, LEAST, GS_OP_MIN, path, value, list);
}

const struct gs_type_ops gs_type_min = {
    .name = "min",
    .traits = GS_TRAIT_NUMERIC | GS_TRAIT_NULL_IF_EMPTY | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_VALUE_RULE |
              GS_TRAIT_LIMIT_RULES,
    .takes = "a number",
    .winner = min_winner,
    GS_STORE_FUN_METHODS_WITH(is_settled),
    .write_value = min_write_value,
    .write_json = min_write_json,
    .decode = decode,
    .apply = apply,
    .resolve = min_resolve,
    .resolve_runner_up = resolve_runner_up,
    .diff = min_diff,
};

const struct gs_kind_info gs_kind_min = {
    .op = "min",
    .type = GS_TYPE_MIN,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_BEST | GS_KIND_ATTEMPT,
    .member = "by",
    .fits = gs_is_number,
    .misfit = "\"by\" must be a number",
    .form = &form,
};
