/* The part of a rollback that concerns `once` names (crdt/types/release.h). Names outlive their fields, so the walk
 * includes fields and maps that are not visible. */
#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/release.h"
#include "crdt/types/type.h"

#include <string.h>

/* A grant needs a name, and a state has only the hashes of names. */
static const char grant_name[] = "gs.rollback";

struct walk {
    struct gs_op_list list; /* the ops of the inverse, then those for names */
    uint32_t inverse_count;
    uint32_t cursor; /* in the ops of the inverse, which are in the order of the walk */
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

/* The op with which the inverse raises the bounded counter at `path`, and by how much; or NULL. */
static struct gs_op *find_raise(struct walk *walk, const struct gs_path *path, int64_t *ret_amount) {
    while (walk->cursor < walk->inverse_count && gs_path_compare(&walk->list.ops[walk->cursor].path, path) < 0) {
        walk->cursor++;
    }
    for (uint32_t i = walk->cursor; i < walk->inverse_count; i++) {
        struct gs_op *op = &walk->list.ops[i];
        int64_t by = 0;
        if (gs_path_compare(&op->path, path) != 0) {
            break;
        }
        if (op->kind == GS_OP_CREATE && op->type == GS_TYPE_BOUNDED_COUNTER) {
            by = gs_wide_clamp((gs_wide)op->initial - op->bound);
        } else if (op->kind == GS_OP_INCREMENT) {
            (void)gs_integer_read(op->value, &by);
        }
        if (by > 0) {
            *ret_amount = by;
            return op;
        }
    }
    return NULL;
}

static int make_op(struct walk *walk, enum gs_op_kind kind, const struct gs_path *path, int64_t by,
                   const struct gs_once *once, struct gs_op *ret_op) {
    struct gs_op_list one = {.arena = walk->list.arena};
    struct gs_path copy;
    if (gs_path_copy(path, one.arena, &copy) != 0 || gs_op_list_push_integer(&one, kind, &copy, by) != 0) {
        return GS_ENOMEM;
    }
    one.ops->once = once ? gs_once_copy(once, one.arena) : NULL;
    *ret_op = *one.ops;
    return once && !ret_op->once ? GS_ENOMEM : 0;
}

static int push_markers(struct walk *walk, const struct gs_path *path, const struct gs_once *markers) {
    struct gs_op op;
    if (markers->count == 0) {
        return 0;
    }
    int error = make_op(walk, GS_OP_INCREMENT_ONCE, path, 0, markers, &op);
    return error != 0 ? error : gs_op_list_append(&walk->list, &op);
}

/* The grants take the place of `granted` of what `raise` adds. */
static int push_grants(struct walk *walk, const struct gs_field *field, struct gs_op *raise, int64_t granted,
                       const struct gs_names_change *change) {
    const struct gs_path path = raise->path;
    struct gs_op grant;
    if (make_op(walk, GS_OP_GRANT_ONCE, &path, granted, &change->grants, &grant) != 0) {
        return GS_ENOMEM;
    }
    grant.member = gs_slice_make(grant_name, strlen(grant_name));
    grant.bound = field->store.bounded->bound;
    if (raise->kind == GS_OP_CREATE) {
        raise->initial -= granted;
    } else if (change->budget == 0) {
        *raise = grant;
        return 0;
    } else if (make_op(walk, GS_OP_INCREMENT, &path, change->budget, NULL, raise) != 0) {
        return GS_ENOMEM;
    }
    return gs_op_list_append(&walk->list, &grant);
}

static int invert_field(struct walk *walk, const struct gs_dot_map *now, const struct gs_dot_map *past,
                        const struct gs_field *field, const struct gs_path *path) {
    bool bounded = field->type == GS_TYPE_BOUNDED_COUNTER;
    const struct gs_names is = gs_names_find(now, gs_field_name(field), bounded);
    const struct gs_names was = gs_names_find(past, gs_field_name(field), bounded);
    int64_t raised = 0;
    struct gs_op *raise = bounded && is.markers ? find_raise(walk, path, &raised) : NULL;
    struct gs_names_change change = {.budget = raised};
    int error = gs_names_invert(&is, &was, &change);
    if (error == 0 && raise && change.grants.count > 0) {
        error = push_grants(walk, field, raise, raised - change.budget, &change);
    }
    error = error != 0 ? error : push_markers(walk, path, &change.reservations);
    error = error != 0 ? error : push_markers(walk, path, &change.releases);
    gs_names_change_close(&change);
    return error;
}

/* `past` may be NULL. */
static int invert_map(struct walk *walk, const struct gs_dot_map *now, const struct gs_dot_map *past, uint32_t depth) {
    const struct gs_path path = {.depth = depth + 1, .names = walk->names};
    int error = 0;
    for (const struct gs_field *f = NULL; error == 0 && (f = gs_dot_map_next(now, f));) {
        walk->names[depth] = gs_field_name(f);
        if (f->type == GS_TYPE_MAP) {
            const struct gs_field *below = past ? gs_dot_map_find(past, gs_field_name(f), GS_TYPE_MAP) : NULL;
            error = invert_map(walk, f->store.map, below ? below->store.map : NULL, depth + 1);
        } else if (f->type == GS_TYPE_COUNTER || f->type == GS_TYPE_BOUNDED_COUNTER) {
            error = invert_field(walk, now, past, f, &path);
        }
    }
    return error;
}

int gs_aggregate_inverse_names(const struct gs_aggregate *now, const struct gs_aggregate *past, struct gs_arena *arena,
                               struct gs_op **ops, uint32_t *count) {
    struct walk walk = {.list = {.arena = arena, .ops = *ops, .count = *count, .capacity = *count},
                        .inverse_count = *count};
    int error = invert_map(&walk, &now->root, &past->root, 0);
    if (error == 0) {
        *ops = walk.list.ops;
        *count = walk.list.count;
    }
    return error;
}

bool gs_op_is_marker(const struct gs_op *op) {
    return op->kind == GS_OP_INCREMENT_ONCE && gs_once_is_markers(op->once);
}

bool gs_op_releases_names(const struct gs_op *op) {
    return op->kind == GS_OP_INCREMENT_ONCE && gs_once_is_releases(op->once);
}
