/* Back to an earlier state, by new operations: what rollback uses.
 *
 * The past state says which fields were there, of which types and with which values. Where a field of the type is still
 * there, its type's diff leads back; where it is not, it is made again. What the past did not show goes last, so that
 * no map vanishes before its members are back. The moment at which the aggregate expires stays as it is: what is
 * brought back after its end would be gone at once. */
#include "crdt/aggregate/inverse.h"
#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

struct inverting {
    struct gs_op_list list;
    struct gs_op_list surplus;
    struct gs_problem *problem;
    const struct gs_inverse_guide *guide; /* or NULL */
};

static int push_unset(struct inverting *inverting, const struct gs_path *path) {
    return gs_op_list_push(&inverting->list, GS_OP_UNSET, path, (struct gs_slice){0});
}

static int push_create(struct inverting *inverting, const struct gs_path *path, int type) {
    return gs_op_list_append(&inverting->list,
                             &(struct gs_op){.kind = GS_OP_CREATE, .path = *path, .type = (enum gs_type)type});
}

/* The value that a past store shows, in the arena. */
static int past_value(const struct gs_field *past, struct gs_arena *arena, struct gs_slice *ret_value) {
    struct gs_buffer value = {.memory = arena->memory};
    gs_field_ops(past)->write_value(&past->store, &value);
    return gs_value_keep(&value, arena, ret_value);
}

/* A diff takes 3 and 3.0 for the same number, so a field that differs only in that way is written anew. */
static int diff_exactly(struct inverting *inverting, const struct gs_field *now, const struct gs_field *past,
                        const struct gs_path *path, struct gs_slice value, bool *ret_unset) {
    const struct gs_type_ops *ops = gs_field_ops(past);
    struct gs_op_list *list = &inverting->list;
    const uint32_t count = list->count;
    struct gs_slice shown = value;
    if (past->type == GS_TYPE_LIST) {
        return inverting->guide->invert_list(inverting->guide->context, now->store.list, past->store.list, value, path,
                                             list);
    }
    int error = ops->diff(&now->store, path, value, list);
    if (error == 0 && list->count == count && gs_type_has(past->type, GS_TRAIT_VALUE_RULE) &&
        !gs_type_has(past->type, GS_TRAIT_COLLECTION)) {
        error = past_value(now, list->arena, &shown);
    }
    if (error != 0 || gs_slice_compare(shown, value) == 0) {
        return error;
    }
    union gs_store empty;
    memset(&empty, 0, sizeof(empty));
    *ret_unset = gs_type_has(past->type, GS_TRAIT_NUMERIC);
    error = *ret_unset ? push_unset(inverting, path) : 0;
    return error != 0 ? error : ops->diff(&empty, path, value, list);
}

/* A field that is there, of the type that it had. */
static int lead_back(struct inverting *inverting, const struct gs_field *now, const struct gs_field *past,
                     const struct gs_path *path) {
    const struct gs_type_ops *ops = gs_field_ops(past);
    struct gs_slice value;
    int error = 0;
    bool unset = false;
    if (!ops->is_alive(&past->store)) { /* it was there by its presence alone */
        unset = ops->is_alive(&now->store);
        error = unset ? push_unset(inverting, path) : 0;
    } else if (ops->invert) {
        error = ops->invert(&now->store, true, &past->store, path, &inverting->list);
    } else {
        error = past_value(past, inverting->list.arena, &value);
        error = error != 0         ? error
                : inverting->guide ? diff_exactly(inverting, now, past, path, value, &unset)
                                   : ops->diff(&now->store, path, value, &inverting->list);
    }
    bool may_vanish = past->presence && (unset || !now->presence);
    return error == 0 && may_vanish ? push_create(inverting, path, past->type) : error;
}

/* A field that is not there any more. Its first op makes it, if that op implies the type. */
static int make_again(struct inverting *inverting, const struct gs_field *past, const struct gs_path *path) {
    const struct gs_type_ops *ops = gs_field_ops(past);
    struct gs_op_list made = {.arena = inverting->list.arena};
    union gs_store empty;
    struct gs_dot_map empty_map = {0};
    memset(&empty, 0, sizeof(empty));
    if (ops->open) {
        empty.map = &empty_map;
    }
    struct gs_slice value;
    int error = 0;
    if (ops->invert) {
        error = ops->invert(NULL, false, &past->store, path, &made);
    } else if (ops->is_alive(&past->store)) {
        error = past_value(past, made.arena, &value);
        error = error != 0 ? error : ops->diff(&empty, path, value, &made);
    }
    if (made.count > 0 && past->type == GS_TYPE_SET_RW && !past->presence) { /* `create` would give it presence */
        made.ops[0].kind = (enum gs_op_kind)gs_kind_on_type((int)made.ops[0].kind, GS_TYPE_SET_RW);
    }
    bool implied =
        made.count > 0 && (made.ops[0].kind == GS_OP_CREATE || gs_type_of_kind((int)made.ops[0].kind) == past->type);
    if (error == 0 && (!implied || past->presence)) {
        error = push_create(inverting, path, past->type);
    }
    for (uint32_t i = 0; i < made.count && error == 0; i++) {
        error = gs_op_list_append(&inverting->list, &made.ops[i]);
    }
    return error;
}

static int invert_map(struct inverting *inverting, const struct gs_dot_map *now, const struct gs_dot_map *left,
                      const struct gs_dot_map *past, const struct gs_path *path);

/* One name that the past showed; `map` is what is there now, or NULL, `left` that or what is left of it. */
static int invert_field(struct inverting *inverting, const struct gs_dot_map *map, const struct gs_dot_map *left,
                        const struct gs_field *past, const struct gs_path *path) {
    const struct gs_inverse_guide *guide = inverting->guide;
    if (guide && path->depth == 1 && !guide->may_differ(guide->context, path->names[0])) {
        return 0;
    }
    const struct gs_field *shown = map ? gs_dot_map_shown(map, gs_field_name(past)) : NULL;
    /* A name with two types is made anew: what is hidden would come up while the other is led back. */
    bool same_type = shown && shown->type == past->type && !gs_dot_map_next_type(map, shown);
    int error = shown && !same_type ? push_unset(inverting, path) : 0;
    if (error != 0) {
        return error;
    }
    const struct gs_field *held = left ? gs_dot_map_find(left, gs_field_name(past), past->type) : NULL;
    if (past->type == GS_TYPE_MAP) {
        return invert_map(inverting, same_type ? shown->store.map : NULL, held ? held->store.map : NULL,
                          past->store.map, path);
    }
    const struct gs_type_ops *ops = gs_field_ops(past);
    if (guide && past->type == GS_TYPE_COUNTER) {
        error = guide->invert_counter(guide->context, held ? &held->store : NULL, same_type, &past->store, path,
                                      &inverting->list);
    } else if (ops->needs_create ||
               ops->leads_back) { /* the type knows how it comes and stays, and what its bookkeeping binds it to */
        uint32_t count = inverting->list.count;
        error = ops->invert(held ? &held->store : NULL, same_type, &past->store, path, &inverting->list);
        /* A bounded counter that was dropped, and shows only other regions' shares, needs its presence back. */
        if (error == 0 && inverting->list.count == count && same_type && past->presence && !shown->presence) {
            error = gs_op_list_push_integer(&inverting->list, GS_OP_INCREMENT, path, 0);
        }
    } else {
        error = same_type ? lead_back(inverting, shown, past, path) : make_again(inverting, past, path);
    }
    return error == GS_EOVERFLOW || error == GS_ETYPE
               ? gs_path_fail(path, error, "cannot be restored by a single operation", inverting->problem)
               : error;
}

static int append_name(struct inverting *inverting, const struct gs_path *path, const struct gs_field *field,
                       struct gs_path *ret_path) {
    struct gs_slice name = gs_field_name(field);
    name.bytes = gs_arena_copy(inverting->list.arena, name.bytes, name.length); /* ops outlive the states */
    return name.bytes ? gs_path_append(path, name, inverting->list.arena, ret_path) : GS_ENOMEM;
}

/* `now`: the map that is there, or NULL. `left`: the same, or one that is not shown any more, in which bounded counters
 * may have left what binds those to come; or NULL. */
static int invert_map(struct inverting *inverting, const struct gs_dot_map *now, const struct gs_dot_map *left,
                      const struct gs_dot_map *past, const struct gs_path *path) {
    struct gs_path below;
    int error = 0;
    if (past->presence.count > 0 && (!now || now->presence.count == 0)) {
        error = gs_op_list_push(&inverting->list, GS_OP_MAKE_MAP, path, (struct gs_slice){0});
    }
    for (struct gs_field *f = NULL; error == 0 && (f = gs_level_next_shown(past, f, path->depth));) {
        error = append_name(inverting, path, f, &below);
        error = error != 0 ? error : invert_field(inverting, now, left, f, &below);
    }
    for (struct gs_field *f = NULL; now && error == 0 && (f = gs_level_next_shown(now, f, path->depth));) {
        if (!gs_dot_map_shown(past, gs_field_name(f))) {
            error = append_name(inverting, path, f, &below);
            error =
                error != 0 ? error : gs_op_list_push(&inverting->surplus, GS_OP_UNSET, &below, (struct gs_slice){0});
        }
    }
    return error;
}

int gs_aggregate_inverse(const struct gs_aggregate *now, const struct gs_aggregate *past, struct gs_arena *arena,
                         struct gs_op **ret_ops, uint32_t *ret_count, struct gs_problem *problem) {
    return gs_aggregate_inverse_guided(now, past, NULL, arena, ret_ops, ret_count, problem);
}

int gs_aggregate_inverse_guided(const struct gs_aggregate *now, const struct gs_aggregate *past,
                                const struct gs_inverse_guide *guide, struct gs_arena *arena, struct gs_op **ret_ops,
                                uint32_t *ret_count, struct gs_problem *problem) {
    struct inverting inverting = {
        .list = {.arena = arena}, .surplus = {.arena = arena}, .problem = problem, .guide = guide};
    const struct gs_path root = {0};
    const struct gs_dot_map *there = gs_aggregate_exists(now) ? &now->root : NULL;
    int error = 0;
    if (gs_aggregate_exists(past)) {
        error = invert_map(&inverting, there, &now->root, &past->root, &root);
    } else if (there) {
        error = gs_op_list_push(&inverting.list, GS_OP_UNSET, &root, (struct gs_slice){0});
    }
    for (uint32_t i = 0; i < inverting.surplus.count && error == 0; i++) {
        error = gs_op_list_append(&inverting.list, &inverting.surplus.ops[i]);
    }
    if (error == GS_ENOMEM) {
        gs_problem_set(problem, error, NULL, "%s", gs_error_message(error));
    }
    if (error == 0) {
        *ret_ops = inverting.list.ops;
        *ret_count = inverting.list.count;
    }
    return error;
}
