#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"
#include "crdt/packed/pages.h"
#include "crdt/schema/maps.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/release.h"
#include "crdt/types/sketch.h"
#include "crdt/types/type.h"

#include <globalstate/attempts.h>
#include <globalstate/json.h>
#include <globalstate/once.h>
#include <globalstate/traits.h>

#include <stdio.h>

int gs_preparing_fail(struct gs_preparing *preparing, int code, const char *member, const struct gs_path *path,
                      const char *message) {
    if (!preparing->problem) {
        return code;
    }
    char field[GS_PROBLEM_FIELD_MAX];
    snprintf(field, sizeof(field), "%s/%u%s", preparing->prefix ? preparing->prefix : "", (unsigned)preparing->number,
             member);
    struct gs_memory memory = {0};
    struct gs_buffer text = {.memory = &memory};
    gs_path_write(path, &text);
    int length = text.length < GS_PROBLEM_DETAIL_MAX / 2 ? (int)text.length : GS_PROBLEM_DETAIL_MAX / 2;
    gs_problem_set(preparing->problem, code, field, "\"%.*s\" %s", length, text.bytes ? (char *)text.bytes : "",
                   message);
    gs_buffer_close(&text);
    return code;
}

int gs_preparing_find(struct gs_preparing *preparing, const struct gs_path *path, struct gs_place *ret_place) {
    const struct gs_dot_map *map = preparing->view;
    for (uint32_t i = 0; i + 1 < path->depth && map; i++) {
        /* Dead maps too: bookkeeping lies in them. */
        const struct gs_field *below = gs_dot_map_find(map, path->names[i], GS_TYPE_MAP);
        if ((!below || !gs_field_is_alive(below)) && gs_dot_map_shown(map, path->names[i])) {
            struct gs_path prefix = {.depth = i + 1, .names = path->names};
            *ret_place = (struct gs_place){0};
            return gs_preparing_fail(preparing, GS_ETYPE, "/path", &prefix,
                                     preparing->stamp && gs_schema_declares_map(preparing->stamp->schema, &prefix)
                                         ? "is not a map, although the schema declares one: unset the field first, "
                                           "in the same event, or set it to an object"
                                         : "is not a map");
        }
        map = below ? below->store.map : NULL;
    }
    struct gs_slice name = path->names[path->depth - 1];
    *ret_place = (struct gs_place){.parent = map, .name = name, .shown = map ? gs_dot_map_shown(map, name) : NULL};
    return 0;
}

/* The fields below a map, which may be absent, as may the map. */
static const struct gs_dot_map *enter(const struct gs_dot_map *map, struct gs_slice name) {
    const struct gs_field *below = map ? gs_dot_map_find(map, name, GS_TYPE_MAP) : NULL;
    return below ? below->store.map : NULL;
}

/* A name that others have given another type since the writer read it would hold two types, of which one is hidden. */
static int check_types_of_now(struct gs_preparing *preparing, const struct gs_change *change) {
    const struct gs_dot_map *now = preparing->now;
    const struct gs_dot_map *before = &preparing->stamp->base->root;
    for (uint32_t i = 0; i < change->path.depth && now; i++) {
        struct gs_slice name = change->path.names[i];
        int own = gs_type_of_kind((int)change->kind);
        int wanted = i + 1 < change->path.depth ? GS_TYPE_MAP : own != 0 ? own : (int)change->type;
        const struct gs_field *shown = gs_dot_map_shown(now, name);
        const struct gs_field *seen = before ? gs_dot_map_shown(before, name) : NULL;
        if (shown && shown->type != wanted && (!seen || seen->type != shown->type)) {
            return gs_preparing_fail(preparing, GS_ETYPE, "", &change->path,
                                     "has changed its type since the base version");
        }
        now = enter(now, name);
        before = enter(before, name);
    }
    return 0;
}

int gs_preparing_emit(struct gs_preparing *preparing, struct gs_change *change) {
    if (preparing->left < SIZE_MAX && change->kind != GS_OP_UNSET) {
        return 0; /* a part of what goes is asked for: see gs_aggregate_prepare_part */
    }
    if (preparing->now && change->kind != GS_OP_UNSET && check_types_of_now(preparing, change) != 0) {
        return GS_ETYPE;
    }
    if (preparing->count == GS_CHANGES_PER_DELTA_MAX || preparing->next_index == UINT32_MAX) {
        return gs_preparing_fail(preparing, GS_ETOOBIG, "", &change->path, "produces too many changes for one event");
    }
    if (gs_arena_grow(preparing->arena, &preparing->changes, preparing->count, &preparing->capacity, 4,
                      sizeof(*change)) != 0) {
        return GS_ENOMEM;
    }
    change->index = preparing->next_index;
    uint32_t more = gs_change_last_index(change) - change->index;
    if (more >= UINT32_MAX - change->index) {
        return gs_preparing_fail(preparing, GS_ETOOBIG, "", &change->path, "produces too many changes for one event");
    }
    preparing->next_index += more + 1;
    preparing->changes[preparing->count++] = *change;
    if (!preparing->scratch) {
        return 0;
    }
    struct gs_applying applying = {
        .memory = preparing->memory,
        .dot = {.origin = preparing->stamp->origin, .at = {preparing->stamp->seq, change->index}},
        .clock = preparing->stamp->clock,
        .change = change,
    };
    return gs_preparing_see(preparing, &applying);
}

/* A change whose dot keeps the field there takes the place of those that its writer sees. */
static int supersede_presence(struct gs_preparing *preparing, const struct gs_field *field, struct gs_change *change) {
    if (!field || !field->presence) {
        return 0;
    }
    const gs_dot *dots = gs_dot_set_dots(field->presence);
    uint32_t first = dots[0].at.seq == 0; /* of no event: prepare_copy.c */
    uint32_t count = field->presence->count - first;
    change->dots = gs_arena_copy(preparing->arena, dots + first, count * sizeof(gs_dot));
    change->dot_count = count;
    return change->dots ? 0 : GS_ENOMEM;
}

/* What the error says; the type may know more. */
static int refuse_field(struct gs_preparing *preparing, const struct gs_op *op, int error,
                        const struct gs_type_ops *ops, const union gs_store *store) {
    struct gs_refusal refusal = {.member = ""};
    const char *text = NULL;
    switch (error) {
    case GS_EOVERFLOW:
        refusal.member = "/by";
        text = "would overflow the range of 64-bit integers";
        break;
    case GS_EDEPTH:
        refusal.member = "/value";
        text = "is set to a value nested deeper than 16 levels";
        break;
    case GS_ETYPE:
        refusal.member = "/value";
        text = "cannot hold a value of this kind";
        break;
    case GS_ERANGE:
        refusal.member = "/index";
        text = "has no element at this index";
        break;
    case GS_EGUARD:
        refusal.member = "/id";
        text = "has no entry with this id";
        break;
    case GS_EBOUND:
    case GS_ESEASON:
    case GS_EINVAL:
        text = gs_error_message(error);
        break;
    default:
        return error;
    }
    if (error == GS_EBOUND && preparing->stamp->ret_lacking) {
        *preparing->stamp->ret_lacking = op->path;
    }
    snprintf(refusal.text, sizeof(refusal.text), "%s", text);
    if (ops->explain) {
        ops->explain(store, op, &preparing->stamp->origin, error, &refusal);
    }
    return gs_preparing_fail(preparing, error, refusal.member, &op->path, refusal.text);
}

/* The writer may take what it lacks from the origins that it acts for, and from the pool, by changes before the op's.
 * It takes all of one source after the other, until it has enough. As `resolve` of a type, with the last error or
 * refusal. */
static int resolve_drawing(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *field,
                           struct gs_change *change) {
    const struct gs_type_ops *ops = &gs_type_bounded_counter;
    const struct gs_stamp *stamp = preparing->stamp;
    const uint32_t sources = stamp->takes_count + (stamp->draws ? 1 : 0);
    struct gs_memory memory = gs_memory_like(preparing->memory);
    union gs_store held = {.bounded = NULL}; /* the counter after the changes so far */
    int result = GS_EBOUND;
    int error = 0;
    for (uint32_t i = 0; i < sources && result == GS_EBOUND && error == 0; i++) {
        const union gs_store *before = held.bounded ? &held : &field->store;
        union gs_store after = {.bounded = NULL};
        struct gs_change taking = {.path = op->path};
        taking.target = i < stamp->takes_count ? stamp->takes_from[i] : taking.target;
        int took = i < stamp->takes_count ? gs_bounded_counter_take(before, &stamp->origin, &memory, &taking, &after)
                                          : gs_bounded_counter_draw(before, &stamp->origin, &memory, &taking, &after);
        if (took != 0) {
            ops->close(&held, &memory);
            held = after;
            error = took < 0 ? took : gs_preparing_emit(preparing, &taking);
            result = error == 0 ? ops->resolve(&held, op, &stamp->origin, preparing->arena, change) : error;
        }
    }
    const union gs_store *store = held.bounded ? &held : &field->store;
    if (result == GS_EBOUND && error == 0 && stamp->overdraws) {
        result = gs_bounded_counter_overdraw(store->bounded, op, &stamp->origin, change);
    }
    if (result < 0 && error == 0) {
        result = refuse_field(preparing, op, result, ops, store);
    }
    ops->close(&held, &memory);
    return result;
}

/* Of the op's and the schema's `keep`, the smaller one applies. */
static uint32_t find_keep(const struct gs_preparing *preparing, const struct gs_op *op) {
    const struct gs_schema_field *declared = gs_schema_find(preparing->stamp->schema, &op->path);
    return declared && declared->keep > 0 && (op->keep == 0 || declared->keep < op->keep) ? declared->keep : op->keep;
}

/* A field that is declared as an integer stores 3.0 as 3, because typed readers reject the float. */
static int normalize_integer(const struct gs_preparing *preparing, int type, struct gs_change *change) {
    if (change->kind != GS_OP_WRITE && gs_value_kind(change->value) != GS_KIND_DOUBLE) {
        return 0;
    }
    const struct gs_schema_field *declared = gs_schema_find(preparing->stamp->schema, &change->path);
    return declared && declared->value == GS_SCHEMA_INTEGER && gs_type_has(type, GS_TRAIT_VALUE_RULE)
               ? gs_whole_normalize(change->value, preparing->arena, &change->value)
               : 0;
}

/* The scores of a whole new board get their ranks as times, so that a copy keeps the order of its ties. */
static gs_hlc find_reached(const struct gs_preparing *preparing, const struct gs_op *op) {
    if (op->reached > 0 || op->again) {
        return op->reached > 0 ? op->reached : op->again->reached;
    }
    const struct gs_schema_field *declared = gs_schema_find(preparing->stamp->schema, &op->path);
    if (!declared || !declared->first_wins_ties) {
        return 0;
    }
    return op->position > 0 && !preparing->now ? op->position : preparing->stamp->clock;
}

static int add_attempt(struct gs_preparing *preparing, struct gs_change change) {
    if (gs_arena_grow(preparing->arena, &preparing->attempts, preparing->attempt_count, &preparing->attempt_capacity, 1,
                      sizeof(change)) != 0) {
        return GS_ENOMEM;
    }
    change.dots = NULL;
    change.dot_count = 0;
    change.index = preparing->next_index;
    preparing->attempts[preparing->attempt_count++] = change;
    return 0;
}

/* Records a change that has no effect, if `op` is the client's own and not one that another op was expanded into. */
static int record_attempt(struct gs_preparing *preparing, const struct gs_op *op, struct gs_change *change) {
    if (!preparing->stamp->records_attempts || !preparing->ops || op != &preparing->ops[preparing->number] ||
        !gs_op_may_be_attempt((int)change->kind) || !gs_name_valid(change->member)) {
        return 0;
    }
    if (change->kind == GS_OP_OBSERVE && change->value.length > GS_ATTEMPT_BYTES_MAX) {
        change->value = gs_observation_write(gs_observation_read(change->value), preparing->arena);
        return change->value.bytes ? add_attempt(preparing, *change) : GS_ENOMEM;
    }
    return change->value.length > GS_ATTEMPT_BYTES_MAX ? 0 : add_attempt(preparing, *change);
}

/* A schema checks only the winner, which bounds the other values on one side. This checks the opposite limit. */
static bool is_out_of_range(const struct gs_preparing *preparing, const struct gs_change *change) {
    bool is_max = change->kind == GS_OP_MAX;
    const struct gs_schema_field *rule =
        is_max || change->kind == GS_OP_MIN ? gs_schema_find(preparing->stamp->schema, &change->path) : NULL;
    return rule && (is_max ? rule->min.length > 0 && gs_number_compare(change->value, rule->min) < 0
                           : rule->max.length > 0 && gs_number_compare(change->value, rule->max) > 0);
}

int gs_preparing_resolve_field(struct gs_preparing *preparing, const struct gs_op *op, int kind,
                               const struct gs_field *field) {
    const struct gs_kind_info *info = gs_kind_find(kind);
    struct gs_change change = {
        .kind = (enum gs_op_kind)kind, .path = op->path, .member = op->member, .target = op->target};
    if (info->parts & GS_PART_VALUE) {
        change.value = op->value;
    }
    if (info->parts & GS_PART_KEEP) {
        change.keep = find_keep(preparing, op);
    }
    if (info->traits & GS_KIND_SCORE) {
        change.reached = find_reached(preparing, op);
    }
    const struct gs_type_ops *ops = gs_type_find(info->type);
    const union gs_store *store = field ? &field->store : NULL;
    int result = ops->resolve(store, op, &preparing->stamp->origin, preparing->arena, &change);
    if (result == 0 && is_out_of_range(preparing, &change)) {
        return 0;
    }
    const bool is_ineffective = result == 0;
    if (result == 0 && store && preparing->stamp->records_attempts && (info->traits & GS_KIND_BEST) && !op->again) {
        result = ops->resolve_runner_up(store, preparing->arena, &change);
    }
    if (result == 0) {
        return record_attempt(preparing, op, &change);
    }
    bool has_sources = preparing->stamp->draws || preparing->stamp->takes_count > 0;
    if (result <= 0 && !(result == GS_EBOUND && has_sources && field && kind != GS_OP_TAKEOVER)) {
        return refuse_field(preparing, op, result, ops, store);
    }
    const int conflict = preparing->now && field ? gs_preparing_check_entries(preparing, op, field, &change) : 0;
    if (conflict != 0) {
        return conflict;
    }
    if ((info->traits & GS_KIND_PRESENT) && supersede_presence(preparing, field, &change) != 0) {
        return GS_ENOMEM;
    }
    if ((info->parts & GS_PART_VALUE) && normalize_integer(preparing, (int)info->type, &change) != 0) {
        return GS_ENOMEM;
    }
    if (is_ineffective && add_attempt(preparing, change) != 0) { /* see gs_change_is_runner_up */
        return GS_ENOMEM;
    }
    result = result > 0 ? result : resolve_drawing(preparing, op, field, &change);
    return result > 0 ? gs_preparing_emit(preparing, &change) : result;
}

int gs_preparing_resolve_list(struct gs_preparing *preparing, const struct gs_op_list *list) {
    int error = 0;
    for (uint32_t i = 0; i < list->count && error == 0; i++) {
        error = gs_preparing_resolve(preparing, &list->ops[i]);
    }
    return error;
}

/* Why a field may not be taken away, for a person. */
static int refuse_unset(struct gs_preparing *preparing, const struct gs_op *op, int error) {
    return error == GS_ENOMEM ? error
                              : gs_preparing_fail(preparing, error, "", &op->path,
                                                  "is or contains a bounded counter above its bound: spend its rights "
                                                  "before removing it, or use unset with \"force\":true");
}

static int emit_unset(struct gs_preparing *preparing, const struct gs_op *op, struct gs_cleared *cleared,
                      uint32_t count) {
    count = op->again ? gs_season_spare(cleared, count, op->again->cleared, op->again->cleared_count) : count;
    struct gs_change change = {.kind = GS_OP_UNSET, .path = op->path, .cleared_count = count, .cleared = cleared};
    const int error = preparing->left == SIZE_MAX ? gs_preparing_state_amounts(preparing, &change) : 0;
    return error == 0 && count > 0 ? gs_preparing_emit(preparing, &change) : error;
}

static int resolve_unset(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_place *place) {
    if (!place->shown) {
        return op->type != 0
                   ? 0
                   : record_attempt(preparing, op, &(struct gs_change){.kind = GS_OP_UNSET, .path = op->path});
    }
    if (preparing->now && gs_preparing_check_unset(preparing, &op->path) != 0) {
        return GS_ETYPE;
    }
    struct gs_cleared *cleared = gs_arena_alloc(preparing->arena, GS_TYPE_COUNT * sizeof(*cleared));
    if (!cleared) {
        return GS_ENOMEM;
    }
    uint32_t count = 0;
    struct gs_collecting collecting = {
        .arena = preparing->arena, .left = preparing->left, .leaves_rights = op->leaves_rights};
    for (const struct gs_field *f = NULL;
         collecting.left > 0 && (f = gs_dot_map_next_named(place->parent, place->name, f));) {
        if (op->type != 0 && f->type != op->type) {
            continue;
        }
        int error = gs_field_collect(f, &collecting, &cleared[count]);
        if (error != 0) {
            return refuse_unset(preparing, op, error);
        }
        cleared[count].name = (struct gs_slice){0};
        count += !gs_cleared_is_empty(&cleared[count]);
    }
    preparing->left = collecting.left;
    if (count == 0 && op->type == 0) { /* only the rights of other origins keep a bounded counter visible */
        return record_attempt(preparing, op, &(struct gs_change){.kind = GS_OP_UNSET, .path = op->path});
    }
    return emit_unset(preparing, op, cleared, count);
}

/* DELETE: everything seen goes, the root's presence included. */
static int resolve_unset_root(struct gs_preparing *preparing, const struct gs_op *op) {
    if (!gs_dot_map_is_alive(preparing->view)) {
        return 0;
    }
    struct gs_cleared *cleared = gs_arena_alloc(preparing->arena, sizeof(*cleared));
    if (!cleared) {
        return GS_ENOMEM;
    }
    *cleared = (struct gs_cleared){.type = GS_TYPE_MAP};
    struct gs_collecting collecting = {
        .arena = preparing->arena, .left = preparing->left, .leaves_rights = op->leaves_rights};
    int error = gs_dot_map_collect(preparing->view, &collecting, cleared);
    if (error != 0) {
        return refuse_unset(preparing, op, error);
    }
    preparing->left = collecting.left;
    error = gs_preparing_retain_expiry(preparing, cleared);
    /* Rights alone can keep a deleted aggregate alive. The format forbids an unset that removes nothing. */
    return error != 0 ? error : emit_unset(preparing, op, cleared, gs_cleared_is_empty(cleared) ? 0 : 1);
}

static int resolve_root(struct gs_preparing *preparing, const struct gs_op *op) {
    switch (op->kind) {
    case GS_OP_UNSET:
        return resolve_unset_root(preparing, op);
    case GS_OP_SET:
        return gs_preparing_set(preparing, &op->path, op->value, false);
    case GS_OP_MAKE_MAP: {
        struct gs_change change = {.kind = GS_OP_MAKE_MAP, .path = op->path};
        return preparing->view->presence.count > 0 ? 0 : gs_preparing_emit(preparing, &change);
    }
    default:
        return gs_preparing_fail(preparing, GS_ETYPE, "", &op->path, "is the aggregate itself, which is a map");
    }
}

/* What clients send has been checked by gs_ops_parse; other callers get the same answers. */
static int check_op(struct gs_preparing *preparing, const struct gs_op *op) {
    int error = gs_path_check(&op->path);
    if (error != 0) {
        return gs_preparing_fail(preparing, error, "/path", &op->path, gs_path_error_message(error));
    }
    const struct gs_kind_info *info = gs_kind_find((int)op->kind);
    if (!info) {
        return gs_preparing_fail(preparing, GS_EINVAL, "/op", &op->path, "is the target of an unknown op");
    }
    if (info->check) {
        struct gs_refusal refusal = {.member = ""};
        error = info->check(op, &refusal);
        return error != 0 ? gs_preparing_fail(preparing, error, refusal.member, &op->path, refusal.text) : 0;
    }
    bool fits = true;
    if (op->kind == GS_OP_SET) {
        fits = op->value.length > 0;
    } else if (info->parts & GS_PART_VALUE) {
        fits = !info->fits || info->fits(op->value);
    } else if ((info->parts & (GS_PART_TALLY | GS_PART_SPAN | GS_PART_ONCE)) && op->kind != GS_OP_GRANT) {
        fits = gs_is_integer(op->value);
    }
    if ((info->parts & GS_PART_MEMBER) && !gs_name_valid(op->member)) {
        return gs_preparing_fail(preparing, GS_EINVAL, "/member", &op->path, "cannot have a member with this name");
    }
    if (fits) {
        return 0;
    }
    char member[16];
    snprintf(member, sizeof(member), "/%s", info->member ? info->member : "by");
    return gs_preparing_fail(preparing, GS_ETYPE, member, &op->path, "does not accept this kind of value");
}

/* The alive field under the name that ops of this kind work on, and the kind that they are there. */
static const struct gs_field *find_field(const struct gs_op *op, const struct gs_place *place, int *ret_kind) {
    const struct gs_field *field = place->shown;
    while (field && (*ret_kind = gs_kind_on_type((int)op->kind, field->type)) < 0) {
        field = gs_dot_map_next_type(place->parent, field);
    }
    return field;
}

/* What a person calls the op: one that counts once is an increment, and not all that take those take it. */
static const char *name_op(const struct gs_op *op) {
    return op->kind == GS_OP_INCREMENT_ONCE ? "increment with \"once\"" : gs_op_name((int)op->kind);
}

/* Names belong to a path, so one that is used in a plain or a bounded counter there is used for both types.
 * `ret_grants`: how often it has counted in the bounded counter. */
static bool is_used_at(const struct gs_op *op, const struct gs_place *place, uint32_t *ret_grants) {
    const struct gs_once_name name = gs_once_name_read(op->member);
    const struct gs_names plain = gs_names_find(place->parent, place->name, false);
    const struct gs_names bounded = gs_names_find(place->parent, place->name, true);
    uint32_t uses = 0;
    return gs_name_is_used(&bounded, &name, ret_grants) || gs_name_is_used(&plain, &name, &uses);
}

/* True for a client's grant whose name is used. It changes nothing, and does not create a field. */
static bool has_counted(const struct gs_op *op, const struct gs_place *place) {
    uint32_t grants = 0;
    return op->kind == GS_OP_INCREMENT_ONCE && !op->once && is_used_at(op, place, &grants);
}

static bool is_used_below(const struct gs_dot_map *root, struct gs_slice first, const struct gs_op *op) {
    const struct gs_dot_map *parent = root;
    struct gs_slice last = first;
    for (uint32_t i = 1; i < op->path.depth; i++) {
        parent = enter(parent, last);
        last = op->path.names[i];
    }
    return has_counted(op, &(struct gs_place){.parent = parent, .name = last});
}

/* An aggregate may have held a renamed field under another of its names, where the `once` names outlive it. */
static bool is_used_under_alias(const struct gs_preparing *preparing, const struct gs_op *op) {
    const struct gs_rename *rename = gs_schema_rename(preparing->stamp->schema, op->path.names[0]);
    bool used = false;
    for (uint32_t i = 0; rename && i < rename->count && !used; i++) {
        used = gs_slice_compare(rename->names[i], op->path.names[0]) != 0 &&
               is_used_below(preparing->root, rename->names[i], op);
    }
    return used;
}

/* A name that a rollback has released is granted in its next generation. */
static int resolve_grant(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_place *place,
                         const struct gs_field *field) {
    struct gs_op grant = *op;
    int64_t by = 0;
    bool is_valid = !op->once && gs_integer_read(op->value, &by) && by > 0; /* the type refuses other amounts */
    if (is_valid && is_used_at(op, place, &grant.generation)) {
        return 0;
    }
    return gs_preparing_resolve_field(preparing, &grant, GS_OP_GRANT_ONCE, field);
}

/* An op on a name that nothing is under: it makes a field of the type that the schema says, or that it implies. */
static int resolve_absent(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_place *place) {
    if (has_counted(op, place)) {
        return 0;
    }
    const struct gs_schema_field *wanted = gs_schema_find(preparing->stamp->schema, &op->path);
    int kind = wanted ? gs_kind_on_type((int)op->kind, (int)wanted->type) : (int)op->kind;
    if (kind < 0) {
        char supported[48];
        char message[144];
        gs_type_list_ops((int)wanted->type, supported, sizeof(supported));
        snprintf(message, sizeof(message), "is declared as a %s, which does not support %s; it supports %s",
                 gs_type_name((int)wanted->type), name_op(op), supported);
        return gs_preparing_fail(preparing, GS_ETYPE, "", &op->path, message);
    }
    const struct gs_type_ops *ops = gs_type_find(gs_type_of_kind(kind));
    bool needs_create = ops->needs_create && op->kind != GS_OP_GRANT_ONCE; /* which says the bound */
    if (wanted && needs_create && !preparing->scratch) { /* resolved against now, it would never see the new field */
        return gs_preparing_fail(preparing, GS_ETYPE, "", &op->path, "has been removed since the base version");
    }
    if (wanted && needs_create) {
        int error = gs_preparing_create_wanted(preparing, &op->path, place, wanted, wanted->initial);
        return error != 0 ? error : gs_preparing_resolve(preparing, op);
    }
    if (needs_create) {
        char message[120];
        snprintf(message, sizeof(message), "does not exist: %s requires a %s; create it first, with its bound",
                 gs_op_name(kind), ops->name);
        return gs_preparing_fail(preparing, GS_ETYPE, "", &op->path, message);
    }
    /* What is dead may still have bookkeeping that the change must build on. */
    const struct gs_field *dead =
        place->parent ? gs_dot_map_find(place->parent, place->name, gs_type_of_kind(kind)) : NULL;
    const int result = gs_preparing_carry(preparing, op, dead);
    return result <= 0 ? result : gs_preparing_resolve_field(preparing, op, kind, dead);
}

/* Sets or unsets the expiry time or one timer. They share the reserved name, and must not displace each other. */
static int resolve_hidden(struct gs_preparing *preparing, const struct gs_op *op) {
    const bool is_timer = op->path.depth == 2;
    struct gs_place place = {.parent = is_timer ? gs_root_timers(preparing->view) : preparing->view,
                             .name = op->path.names[op->path.depth - 1]};
    place.shown = place.parent ? gs_dot_map_find_alive(place.parent, place.name, GS_TYPE_REGISTER) : NULL;
    if (op->kind == GS_OP_UNSET && is_timer && !place.shown) {
        return record_attempt(preparing, op, &(struct gs_change){.kind = GS_OP_UNSET, .path = op->path});
    }
    if (op->kind == GS_OP_UNSET) {
        return resolve_unset(preparing, &(struct gs_op){.kind = op->kind, .path = op->path, .type = GS_TYPE_REGISTER},
                             &place);
    }
    const bool announces = !is_timer && gs_value_kind(op->value) == GS_KIND_ARRAY; /* which supersedes nothing */
    return gs_preparing_resolve_field(preparing, op, GS_OP_SET, announces ? NULL : place.shown);
}

static int resolve(struct gs_preparing *preparing, const struct gs_op *op) {
    if (op->kind == GS_OP_REQUIRE) {
        return gs_preparing_require(preparing, op);
    }
    if (op->kind == GS_OP_EXPIRE) {
        return gs_preparing_expire(preparing, op);
    }
    if (op->path.depth == 0) {
        return resolve_root(preparing, op);
    }
    if ((op->kind == GS_OP_SET || op->kind == GS_OP_UNSET) && op->type != GS_TYPE_MAP && op->path.depth <= 2 &&
        gs_expiry_is_at(&op->path)) {
        return resolve_hidden(preparing, op);
    }
    if (op->kind == GS_OP_SET) {
        return gs_preparing_set(preparing, &op->path, op->value, false);
    }
    if (gs_op_is_marker(op)) { /* it makes nothing visible, so any type may be at its path */
        struct gs_change marker = {.kind = op->kind, .path = op->path, .member = op->member, .once = op->once};
        return gs_preparing_emit(preparing, &marker);
    }
    if (op->kind == GS_OP_INCREMENT_ONCE && !op->once && is_used_under_alias(preparing, op)) {
        return 0;
    }
    struct gs_place place;
    int error = gs_preparing_find(preparing, &op->path, &place);
    if (error != 0) {
        return error;
    }
    if (op->kind == GS_OP_UNSET) {
        return resolve_unset(preparing, op, &place);
    }
    if (op->kind == GS_OP_CREATE) {
        return gs_preparing_create(preparing, op, &place);
    }
    int kind = -1;
    const struct gs_field *field = find_field(op, &place, &kind);
    if (field && kind == GS_OP_INCREMENT_ONCE && has_counted(op, &place)) {
        return 0;
    }
    if (field) {
        return kind == GS_OP_GRANT_ONCE ? resolve_grant(preparing, op, &place, field)
                                        : gs_preparing_resolve_field(preparing, op, kind, field);
    }
    if (place.shown) {
        /* What a PUT made of a number or an array is a register: the way out belongs into the refusal. */
        bool made_by_set = place.shown->type == GS_TYPE_REGISTER;
        char ops[48];
        char message[192];
        gs_type_list_ops(place.shown->type, ops, sizeof(ops));
        snprintf(message, sizeof(message), "is a %s, which supports %s; %s requires a %s%s",
                 gs_type_name(place.shown->type), ops, name_op(op), gs_type_name(gs_type_of_kind((int)op->kind)),
                 made_by_set ? ": unset the field first, in the same event, or declare its type in the schema" : "");
        return gs_preparing_fail(preparing, GS_ETYPE, "", &op->path, message);
    }
    return resolve_absent(preparing, op, &place);
}

int gs_preparing_resolve_now(struct gs_preparing *preparing, const struct gs_op *op) {
    struct gs_preparing before = *preparing;
    preparing->view = preparing->now;
    preparing->scratch = NULL;
    preparing->now = NULL;
    int error = resolve(preparing, op);
    preparing->view = before.view;
    preparing->scratch = before.scratch;
    preparing->now = before.now;
    return error;
}

/* Beside a base, an increment still goes on from the writer's own last one, and a condition is one of now. All else is
 * about what the writer has seen. */
int gs_preparing_resolve(struct gs_preparing *preparing, const struct gs_op *op) {
    if (preparing->now && (op->kind == GS_OP_INCREMENT || op->kind == GS_OP_REQUIRE || op->kind == GS_OP_EXPIRE)) {
        return gs_preparing_resolve_now(preparing, op);
    }
    return resolve(preparing, op);
}

/* True if resolving the op may take several changes of which a later one has to see an earlier one. */
static bool expands(const struct gs_dot_map *root, const struct gs_stamp *stamp, const struct gs_op *op) {
    if (op->path.depth == 0) {
        return op->kind == GS_OP_SET;
    }
    struct gs_preparing quiet = {.view = root, .left = SIZE_MAX};
    struct gs_place place;
    if (gs_preparing_find(&quiet, &op->path, &place) != 0) {
        return false;
    }
    const struct gs_schema_field *wanted = place.shown ? NULL : gs_schema_find(stamp->schema, &op->path);
    if (op->kind != GS_OP_SET) {
        return place.shown ? gs_preparing_converts(root, stamp, op, &(int64_t){0})
                           : wanted && gs_type_find((int)wanted->type)->needs_create;
    }
    return wanted || gs_value_kind(op->value) == GS_KIND_MAP ||
           (place.shown && gs_type_set_kind(place.shown->type, false) < 0);
}

/* True if the op is resolved from the field at its own path, and leaves that field visible. */
static bool only_adds(const struct gs_op *op) {
    const enum gs_op_kind kind = op->kind;
    return !op->once && !op->again &&
           (kind == GS_OP_SET || kind == GS_OP_INCREMENT || kind == GS_OP_INCREMENT_ONCE || kind == GS_OP_MAX ||
            kind == GS_OP_MIN || kind == GS_OP_ADD || kind == GS_OP_APPEND || kind == GS_OP_INSERT);
}

static bool overlap(const struct gs_path *a, const struct gs_path *b) {
    const uint32_t depth = a->depth < b->depth ? a->depth : b->depth;
    return gs_path_compare(&(struct gs_path){depth, a->names}, &(struct gs_path){depth, b->names}) == 0;
}

/* Returns the depth of a `null` or `[]` that is stored along the op's path in the place of a declared map, or 0. */
static uint32_t find_null_map(const struct gs_dot_map *map, const struct gs_stamp *stamp, const struct gs_op *op) {
    const uint32_t depth = op->kind == GS_OP_UNSET && op->path.depth > 0 ? op->path.depth - 1 : op->path.depth;
    for (uint32_t i = 0; stamp->schema && op->kind != GS_OP_REQUIRE && !gs_op_is_marker(op) && map && i < depth; i++) {
        const struct gs_field *shown = gs_dot_map_shown(map, op->path.names[i]);
        if (shown && shown->type == GS_TYPE_REGISTER) {
            const struct gs_entry *entry = gs_store_fun_latest(&shown->store.fun);
            const bool is_null = entry && (gs_value_kind(gs_entry_value(entry)) == GS_KIND_NIL ||
                                           gs_slice_is(gs_entry_value(entry), "\x90")); /* MessagePack's [] */
            return is_null && gs_schema_declares_map(stamp->schema, &(struct gs_path){i + 1, op->path.names}) ? i + 1
                                                                                                              : 0;
        }
        map = shown && shown->type == GS_TYPE_MAP ? shown->store.map : NULL;
    }
    return 0;
}

/* Such a value is older than the schema, and gives way to the first write. */
static int remove_null_map(struct gs_preparing *preparing, const struct gs_op *op) {
    const struct gs_op unset = {.kind = GS_OP_UNSET,
                                .path = {find_null_map(preparing->view, preparing->stamp, op), op->path.names},
                                .type = GS_TYPE_REGISTER};
    return unset.path.depth > 0 ? gs_preparing_resolve(preparing, &unset) : 0;
}

/* False if no change of the ops depends on an earlier one, so that all can be resolved against the state itself. */
static bool needs_scratch(const struct gs_dot_map *root, const struct gs_stamp *stamp, const struct gs_op *ops,
                          uint32_t count) {
    enum { COMPARED_OPS_MAX = 16 };
    bool needs = count > 1 && (count > COMPARED_OPS_MAX || stamp->base);
    for (uint32_t i = 0; count > 1 && i < count && !needs; i++) {
        needs = !only_adds(&ops[i]) || gs_expiry_is_at(&ops[i].path);
        for (uint32_t j = 0; j < i && !needs; j++) {
            needs = overlap(&ops[i].path, &ops[j].path);
        }
    }
    for (uint32_t i = 0; i < count && !needs; i++) {
        needs = expands(root, stamp, &ops[i]) || find_null_map(root, stamp, &ops[i]) > 0;
    }
    return needs;
}

static bool begins_with_fields(const struct gs_aggregate *aggregate, const struct gs_stamp *stamp) {
    bool any = false;
    for (uint32_t i = 0; stamp->schema && i < stamp->schema->count && !any; i++) {
        any = gs_schema_gives(&stamp->schema->fields[i]);
    }
    return any && !gs_aggregate_exists(aggregate) && !(stamp->base && gs_aggregate_exists(stamp->base));
}

/* What is left of them from a life before this one, which they build on. */
static int fill_given(struct gs_preparing *preparing, const struct gs_dot_map *root) {
    const struct gs_schema *schema = preparing->stamp->schema;
    int error = 0;
    for (uint32_t i = 0; i < schema->count && error == 0; i++) {
        struct gs_slice name = schema->fields[i].path.names[0];
        if (gs_schema_gives(&schema->fields[i]) && !gs_dot_map_next_named(preparing->scratch, name, NULL)) {
            error = gs_dot_map_copy_named(preparing->scratch, preparing->memory, root, name);
        }
    }
    return error;
}

/* The aggregate has come to be: it gets those that its writer has not made. */
static int give_fields(struct gs_preparing *preparing) {
    const struct gs_schema *schema = preparing->stamp->schema;
    int error = 0;
    for (uint32_t i = 0; i < schema->count && error == 0; i++) {
        const struct gs_schema_field *field = &schema->fields[i];
        struct gs_place place;
        if (!gs_schema_gives(field)) {
            continue;
        }
        error = gs_preparing_find(preparing, &field->path, &place);
        if (error == 0 && !place.shown) {
            error = gs_preparing_create_wanted(preparing, &field->path, &place, field, field->initial);
        }
    }
    return error;
}

/* The end of a life before this one, set beside the deletion, is not that of an aggregate that comes to be now. */
static int forget_old_end(struct gs_preparing *preparing) {
    bool is_left = !gs_root_is_alive(preparing->view) && !preparing->now &&
                   gs_dot_map_shown(preparing->view, gs_expiry_path.names[0]);
    if (!is_left) {
        return 0;
    }
    struct gs_place place; /* leftover timers are removed too */
    int error = gs_preparing_find(preparing, &gs_expiry_path, &place);
    const struct gs_op unset = {.kind = GS_OP_UNSET,
                                .path = gs_expiry_path, /* other values are left to gs_preparing_discard_expiry */
                                .type = gs_root_has_plain_expiry(preparing->view) ? 0 : GS_TYPE_MAP};
    return error != 0 ? error : resolve_unset(preparing, &unset, &place);
}

static bool changes_root_name(const struct gs_preparing *preparing, struct gs_slice name) {
    for (uint32_t i = 0; i < preparing->count; i++) {
        const struct gs_path *path = &preparing->changes[i].path;
        if (path->depth > 0 && gs_slice_compare(path->names[0], name) == 0) {
            return true;
        }
    }
    return false;
}

/* The view has the fields that were changed, and `rest` has all others. */
static bool exists_after(const struct gs_preparing *preparing) {
    const struct gs_dot_map *rest = preparing->rest;
    bool exists = gs_root_is_alive(preparing->view) || (rest && rest->presence.count > 0);
    for (const struct gs_field *f = NULL; !exists && rest && (f = gs_root_next_shown(rest, f));) {
        exists = !changes_root_name(preparing, gs_field_name(f));
    }
    return exists;
}

/* Rejects a new timer that would be void, unless a later op deletes the aggregate explicitly. */
static int check_new_timers(struct gs_preparing *preparing, const struct gs_op *ops, uint32_t count) {
    for (uint32_t i = count; i-- > 0 && (ops[i].kind != GS_OP_UNSET || ops[i].path.depth > 0);) {
        if (ops[i].kind == GS_OP_SET && ops[i].path.depth == 2 && !ops[i].again && gs_expiry_is_at(&ops[i].path)) {
            return exists_after(preparing)
                       ? 0
                       : gs_problem_set(preparing->problem, GS_ECHECK, preparing->prefix,
                                        "cannot set the timer \"%.*s\", because its aggregate does not exist after "
                                        "the event: create the aggregate, or keep one of its fields",
                                        (int)ops[i].path.names[1].length, (const char *)ops[i].path.names[1].bytes);
        }
    }
    return 0;
}

/* Counts dead fields too, and leaves packed ones packed. A bounded counter takes as long as eight other fields. */
static size_t count_fields(const struct gs_dot_map *map) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    size_t count = 0;
    for (const struct gs_field *f = NULL; (f = gs_ordered_next(&cursor));) {
        count += f->type == GS_TYPE_MAP ? 1 + count_fields(f->store.map) : f->type == GS_TYPE_BOUNDED_COUNTER ? 8 : 1;
    }
    return count;
}

/* Resolves an op, unless the ops together cost the product of their number and a field's size. That happens if they
 * search a log, list or register, which has no index by value, or clear a map, whose tombstones stay. */
static int resolve_within_limit(struct gs_preparing *preparing, const struct gs_op *op) {
    enum { SEARCHES_FREE = 8, SEARCH_BYTES_MIN = 4096, SEARCHED_BYTES_MAX = 16 << 20, FIELD_BYTES = 32 };
    struct gs_searches *searches = &preparing->searches;
    preparing->searched_bytes = 0;
    const int error = gs_preparing_resolve(preparing, op);
    if (error != 0 || preparing->stamp->searches == NULL) {
        return error;
    }
    if (op->kind == GS_OP_UNSET || (op->kind == GS_OP_SET && gs_value_kind(op->value) == GS_KIND_MAP)) {
        const struct gs_field *left =
            op->path.depth > 0 ? gs_dot_map_field_at(preparing->view, &op->path, GS_TYPE_MAP) : NULL;
        const struct gs_dot_map *map = left ? left->store.map : op->path.depth == 0 ? preparing->view : NULL;
        preparing->searched_bytes += map ? count_fields(map) * FIELD_BYTES : 0;
    }
    const bool is_free = preparing->searched_bytes > SEARCH_BYTES_MIN && searches->free_count < SEARCHES_FREE;
    searches->free_count += is_free ? 1 : 0;
    searches->bytes += is_free ? 0 : preparing->searched_bytes;
    if (searches->bytes <= SEARCHED_BYTES_MAX) {
        return 0;
    }
    *preparing->stamp->searches = *searches; /* later changes fail too, which a caller's preview relies on */
    return gs_preparing_fail(preparing, GS_ETOOBIG, "", &op->path,
                             "exceeds the limit on searching and clearing large fields: use fewer operations");
}

int gs_aggregate_prepare(const struct gs_aggregate *aggregate, const struct gs_op *ops, uint32_t count,
                         const struct gs_stamp *stamp, const char *prefix, struct gs_arena *arena,
                         struct gs_delta *ret_delta, struct gs_problem *problem) {
    if (aggregate->is_erased) {
        return gs_problem_set(problem, GS_EERASED, prefix, "%s", gs_error_message(GS_EERASED));
    }
    uint64_t previous = gs_context_seq(&aggregate->context, &stamp->origin);
    if (stamp->seq <= previous) {
        return gs_problem_set(problem, GS_EINVAL, prefix, "the event's sequence number has already been applied");
    }
    if (aggregate->packing) {
        gs_pages_prefetch(&aggregate->root);
    }
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct gs_dot_map scratch = {0};
    const struct gs_dot_map *seen = stamp->base ? &stamp->base->root : &aggregate->root;
    struct gs_preparing preparing = {.view = seen,
                                     .now = stamp->base ? &aggregate->root : NULL,
                                     .root = &aggregate->root,
                                     .memory = &memory,
                                     .ops = ops,
                                     .op_count = count,
                                     .searches = stamp->searches ? *stamp->searches : (struct gs_searches){0},
                                     .stamp = stamp,
                                     .arena = arena,
                                     .next_index = stamp->first_index,
                                     .left = SIZE_MAX,
                                     .prefix = prefix,
                                     .problem = problem};
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        preparing.number = i;
        error = check_op(&preparing, &ops[i]);
    }
    const bool is_restricted = stamp->once.length > 0 && !stamp->is_sole_writer;
    if (error == 0 && stamp->once.length > 0 && gs_aggregate_has_applied(aggregate, stamp->once)) {
        count = 0;
    } else if (error == 0 && stamp->once.length > 0) {
        error = gs_preparing_use_name(&preparing);
        error = error == 0 && is_restricted ? gs_preparing_name_increments(&preparing) : error;
        ops = preparing.ops;
    }
    error = error == 0 && count > 0 ? forget_old_end(&preparing) : error;
    bool begins = count > 0 && begins_with_fields(aggregate, stamp);
    uint32_t first = 0; /* conditions that come before any change need no copy */
    for (; error == 0 && first < count && ops[first].kind == GS_OP_REQUIRE; first++) {
        preparing.number = first;
        error = resolve_within_limit(&preparing, &ops[first]);
    }
    if (error == 0 && (begins || needs_scratch(seen, stamp, ops + first, count - first))) {
        error = gs_preparing_copy(&preparing, &scratch, ops + first, count - first, !begins);
        error = error == 0 && begins ? fill_given(&preparing, seen) : error;
    }
    uint32_t names = count; /* further names of changes stay last in the delta, where validation skips them */
    while (begins && names > first && gs_op_is_marker(&ops[names - 1]) &&
           gs_path_compare(&ops[names - 1].path, &gs_change_names_path) == 0) {
        names--;
    }
    for (uint32_t i = first; i < names && error == 0; i++) {
        preparing.number = i;
        error = preparing.scratch ? remove_null_map(&preparing, &ops[i]) : 0;
        error = error == 0 && preparing.scratch ? gs_preparing_convert(&preparing, &ops[i]) : error;
        error = error == 0 && is_restricted ? gs_preparing_check_named(&preparing, &ops[i]) : error;
        error = error != 0 ? error : resolve_within_limit(&preparing, &ops[i]);
    }
    error = error == 0 && stamp->base ? gs_preparing_check_restored(&preparing, aggregate) : error;
    error = error == 0 && stamp->base ? gs_preparing_keep_emptied(&preparing, aggregate) : error;
    if (is_restricted) {
        gs_preparing_show_name(&preparing);
    }
    if (error == 0 && begins && gs_root_is_alive(&scratch)) {
        error = give_fields(&preparing);
    }
    error = error != 0 ? error : gs_preparing_discard_expiry(&preparing, seen);
    for (preparing.number = names; preparing.number < count && error == 0; preparing.number++) {
        error = gs_preparing_resolve(&preparing, &ops[preparing.number]);
    }
    error = error != 0 ? error : check_new_timers(&preparing, ops, count);
    if (error == 0 && stamp->base) {
        gs_preparing_omit_ended_seasons(&preparing);
        error = gs_preparing_follow_purges(&preparing, &aggregate->context);
    }
    gs_preparing_close(&preparing);
    if (error == GS_ENOMEM) {
        gs_problem_set(problem, GS_ENOMEM, prefix, "%s", gs_error_message(GS_ENOMEM));
    }
    if (error == 0 && stamp->searches) { /* an attempt that lacked rights, and is repeated, counts once */
        *stamp->searches = preparing.searches;
    }
    if (error == 0) {
        *ret_delta = (struct gs_delta){.origin = stamp->origin,
                                       .seq = stamp->seq,
                                       .previous = previous,
                                       .clock = stamp->clock,
                                       .count = preparing.count,
                                       .changes = preparing.changes,
                                       .attempts = preparing.attempts,
                                       .attempt_count = preparing.attempt_count};
    }
    return error;
}

int gs_aggregate_prepare_part(const struct gs_aggregate *aggregate, const struct gs_op *ops, uint32_t count,
                              const struct gs_stamp *stamp, size_t bytes, struct gs_arena *arena,
                              struct gs_delta *ret_delta) {
    uint64_t previous = gs_context_seq(&aggregate->context, &stamp->origin);
    struct gs_preparing preparing = {.view = stamp->base ? &stamp->base->root : &aggregate->root,
                                     .stamp = stamp,
                                     .arena = arena,
                                     .next_index = stamp->first_index,
                                     .left = bytes < SIZE_MAX ? bytes : SIZE_MAX - 1};
    for (uint32_t i = 0; i < count && preparing.left > 0; i++) {
        int error = gs_preparing_resolve(&preparing, &ops[i]);
        if (error == GS_ENOMEM) {
            return error;
        }
        /* An op that needs what an earlier one brings finds nothing here, and takes nothing. */
    }
    *ret_delta = (struct gs_delta){.origin = stamp->origin,
                                   .seq = stamp->seq,
                                   .previous = previous,
                                   .clock = stamp->clock,
                                   .count = preparing.left > 0 ? 0 : preparing.count,
                                   .changes = preparing.changes};
    return 0;
}
