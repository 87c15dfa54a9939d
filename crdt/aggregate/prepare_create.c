/* How a field of a given type comes to be there before it has a value: asked for by `create`, or by the schema. */
#include "crdt/aggregate/preparing.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/type.h"

#include <stdio.h>

static int refuse(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_field *shown, int type) {
    char message[96];
    snprintf(message, sizeof(message), "is already a %s and cannot become a %s", gs_type_name(shown->type),
             gs_type_name(type));
    return gs_preparing_fail(preparing, GS_ETYPE, "/type", path, message);
}

static int refuse_other(struct gs_preparing *preparing, const struct gs_path *path, int wanted, int type) {
    char message[96];
    snprintf(message, sizeof(message), "is declared as a %s and cannot be created as a %s", gs_type_name(wanted),
             gs_type_name(type));
    return gs_preparing_fail(preparing, GS_ETYPE, "/type", path, message);
}

int gs_preparing_create(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_place *place) {
    const struct gs_type_ops *ops = gs_type_find((int)op->type);
    if (!ops) {
        return gs_preparing_fail(preparing, GS_EINVAL, "/type", &op->path, "cannot be created with an unknown type");
    }
    const struct gs_field *field =
        place->parent ? gs_dot_map_find_alive(place->parent, place->name, (int)op->type) : NULL;
    if (!field && place->shown) {
        return refuse(preparing, &op->path, place->shown, (int)op->type);
    }
    const struct gs_schema_field *wanted = field ? NULL : gs_schema_find(preparing->stamp->schema, &op->path);
    if (wanted && wanted->type != op->type) {
        return refuse_other(preparing, &op->path, (int)wanted->type, (int)op->type);
    }
    /* What is dead may still have bookkeeping that the change must build on. */
    const struct gs_field *held = place->parent ? gs_dot_map_find(place->parent, place->name, (int)op->type) : NULL;
    struct gs_refusal refusal = {.member = ""};
    int error = ops->check_create ? ops->check_create(held ? &held->store : NULL, field != NULL, op, &refusal) : 0;
    if (error != 0) {
        return gs_preparing_fail(preparing, error, refusal.member, &op->path, refusal.text);
    }
    if (!field && ops->first) {
        struct gs_op first = *ops->first;
        first.path = op->path;
        first.bound = op->bound;
        first.initial = op->initial;
        return gs_preparing_resolve_field(preparing, &first, (int)first.kind, held);
    }
    struct gs_change change = {.kind = GS_OP_CREATE, .path = op->path, .type = op->type};
    bool stays = field && (field->presence || ops->first);
    return stays ? 0 : gs_preparing_emit(preparing, &change);
}

/* The pool whose names a new counter must avoid. A counter that was removed since an older base has used up its own. */
static const struct gs_pool *find_pool(const struct gs_preparing *preparing, const struct gs_path *path,
                                       const struct gs_field *held) {
    const struct gs_field *now =
        preparing->now ? gs_dot_map_field_at(preparing->now, path, GS_TYPE_BOUNDED_COUNTER) : NULL;
    const struct gs_field *field = now && !now->presence ? now : held;
    return field && field->store.bounded ? field->store.bounded->pool : NULL;
}

/* What lies between the bound and `initial`, granted under a name that all who make the field now find by themselves.
 */
static int grant_first(struct gs_preparing *preparing, const struct gs_op *create, const struct gs_place *place) {
    const struct gs_field *held =
        place->parent ? gs_dot_map_find(place->parent, place->name, GS_TYPE_BOUNDED_COUNTER) : NULL;
    struct gs_refusal refusal = {.member = ""};
    int error = gs_type_bounded_counter.check_create(held ? &held->store : NULL, false, create, &refusal);
    if (error != 0) {
        return gs_preparing_fail(preparing, error, refusal.member, &create->path, refusal.text);
    }
    gs_wide above = (gs_wide)create->initial - create->bound;
    if (above > INT64_MAX) {
        return gs_preparing_fail(preparing, GS_EOVERFLOW, "", &create->path,
                                 "cannot be created: the initial value minus the bound overflows a 64-bit integer");
    }
    struct gs_op_list list = {.arena = preparing->arena};
    error = gs_op_list_push_integer(&list, GS_OP_GRANT_ONCE, &create->path, (int64_t)above);
    if (error != 0) {
        return error;
    }
    list.ops->bound = create->bound;
    list.ops->member = gs_pool_name_first(find_pool(preparing, &create->path, held), preparing->arena);
    return list.ops->member.length > 0 ? gs_preparing_resolve_field(preparing, list.ops, GS_OP_GRANT_ONCE, held)
                                       : GS_ENOMEM;
}

int gs_preparing_create_wanted(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_place *place,
                               const struct gs_schema_field *wanted, int64_t initial) {
    const struct gs_op create = {
        .kind = GS_OP_CREATE, .path = *path, .type = wanted->type, .bound = wanted->bound, .initial = initial};
    bool grants = wanted->type == GS_TYPE_BOUNDED_COUNTER && wanted->once && initial > wanted->bound &&
                  !preparing->stamp->adds_initial;
    return grants ? grant_first(preparing, &create, place) : gs_preparing_create(preparing, &create, place);
}
