#include "node/core/actions/discards.h"

#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/core/write/prepare.h"
#include "node/model/op_properties.h"

#include <globalstate/fields.h>
#include <globalstate/timers.h>

#include <string.h>

enum { BYTES_PER_STEP = 64, COMPARISONS_PER_STEP = 16 };

struct gs_watched_op {
    uint32_t index;    /* among the target's operations */
    uint32_t list_end; /* the end of the list that ctx.change received it in */
    const void *copy;  /* identifies its value if that is a copy of a part of a state */
    bool is_named;
};

/* The values of a field. An empty slice stands for an absent one. */
struct field {
    struct gs_slice old;  /* before the earlier operation, apart from the call's increments */
    struct gs_slice last; /* what the later operation leaves */
    double added;         /* the sum of the increments in between */
};

static bool is_same(struct gs_slice a, struct gs_slice b) {
    return a.length == b.length && (a.length == 0 || memcmp(a.bytes, b.bytes, a.length) == 0);
}

/* The paths of one call mostly differ in their last names. */
static bool is_within(const struct gs_path *path, const struct gs_path *outer) {
    bool is = outer->depth <= path->depth;
    for (uint32_t i = outer->depth; is && i > 0; i--) {
        is = is_same(outer->names[i - 1], path->names[i - 1]);
    }
    return is;
}

static bool replaces(const struct gs_op *op, const struct gs_path *path) {
    return (op->kind == GS_OP_SET || op->kind == GS_OP_UNSET) && is_within(path, &op->path);
}

static bool is_increment(const struct gs_op *op) {
    return op->kind == GS_OP_INCREMENT || op->kind == GS_OP_INCREMENT_ONCE;
}

static bool removes_element(const struct gs_op *op) {
    return (gs_op_has(op->kind, GS_OPS_REMOVES) &&
            (gs_op_has(op->kind, GS_OPS_NAMES_ELEMENT) || op->member.length > 0)) ||
           ((op->kind == GS_OP_DELETE || op->kind == GS_OP_DELETE_ENTRIES) && op->ids != nullptr);
}

/* True if `later` concerns the field or the element that `earlier` has removed. */
static bool follows_removal(const struct gs_op *earlier, const struct gs_op *later) {
    if (earlier->kind == GS_OP_UNSET) {
        return is_within(&later->path, &earlier->path);
    }
    if (!removes_element(earlier) || !is_within(&later->path, &earlier->path)) {
        return false;
    }
    if (earlier->ids != nullptr) {
        return later->ids != nullptr && gs_dot_compare(earlier->ids, later->ids) == 0;
    }
    return earlier->member.length > 0 ? is_same(earlier->member, later->member) : is_same(earlier->value, later->value);
}

/* Returns the value that an operation leaves at a path that it replaces. */
static struct gs_slice value_left(const struct gs_op *op, const struct gs_path *path) {
    struct gs_slice value = op->kind == GS_OP_SET ? op->value : (struct gs_slice){};
    for (uint32_t i = op->path.depth; i < path->depth; i++) {
        value = gs_items_of(value).is_map ? gs_items_find(value, path->names[i]) : (struct gs_slice){};
    }
    return value;
}

static double number_of(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    const enum gs_kind kind = value.length > 0 ? gs_value_kind(value) : GS_KIND_NIL;
    return kind == GS_KIND_INT ? (double)gs_read_int(&reader) : kind == GS_KIND_DOUBLE ? gs_read_double(&reader) : 0;
}

/* Returns a member of a map whose names are requested in their order. */
static struct gs_slice advance_to(struct gs_items *map, struct gs_slice name) {
    while ((map->value.length == 0 || gs_slice_compare(map->name, name) < 0) && gs_items_next(map)) {
    }
    return is_same(map->name, name) ? map->value : (struct gs_slice){};
}

/* True if `last` has the `old` value of a member, at any depth, that `wanted` has changed. */
static bool reverts(struct gs_slice old, struct gs_slice wanted, struct gs_slice last) {
    if (is_same(wanted, old) || is_same(last, old) || !gs_items_of(wanted).is_map || !gs_items_of(last).is_map) {
        return is_same(last, old) && !is_same(wanted, old);
    }
    bool does = false;
    struct gs_items olds = gs_items_of(old), lasts = gs_items_of(last);
    for (struct gs_items each = gs_items_of(wanted); !does && gs_items_next(&each);) {
        does = reverts(advance_to(&olds, each.name), each.value, advance_to(&lasts, each.name));
    }
    struct gs_items kept = gs_items_of(wanted);
    lasts = gs_items_of(last);
    for (olds = gs_items_of(old); !does && olds.is_map && gs_items_next(&olds);) {
        does = advance_to(&kept, olds.name).length == 0 && is_same(advance_to(&lasts, olds.name), olds.value);
    }
    return does;
}

static bool has_element(struct gs_slice list, struct gs_slice element) {
    bool has = false;
    for (struct gs_items each = gs_items_of(list); !has && gs_items_next(&each);) {
        has = is_same(each.value, element);
    }
    return has;
}

/* True if the field's last value has the effect of `op`. The same copy may be edited and saved several times. */
static bool is_kept(const struct gs_op *op, const struct field *field) {
    switch (op->kind) {
    case GS_OP_INCREMENT:
    case GS_OP_INCREMENT_ONCE:
        return number_of(field->last) == number_of(field->old) + field->added;
    case GS_OP_SET:
        return gs_items_of(op->value).is_map && gs_items_of(field->last).is_map
                   ? !reverts(field->old, op->value, field->last)
                   : is_same(op->value, field->last);
    case GS_OP_UNSET:
        return field->last.length == 0;
    case GS_OP_ADD:
    case GS_OP_REMOVE:
        return has_element(field->last, op->value) == (op->kind == GS_OP_ADD);
    case GS_OP_ENABLE:
    case GS_OP_DISABLE:
        return gs_item_is_true(field->last) == (op->kind == GS_OP_ENABLE);
    case GS_OP_MAX:
        return field->last.length > 0 && number_of(field->last) >= number_of(op->value);
    case GS_OP_MIN:
        return field->last.length > 0 && number_of(field->last) <= number_of(op->value);
    default:
        return false;
    }
}

/* `stored` receives the bytes that the result may point to. Only a state that the function has read can be copied. */
static void trace_field(struct gs_action_run *run, const struct gs_action_target *target, const struct gs_op *earlier,
                        const struct gs_op *later, struct gs_buffer *stored, struct field *ret_field) {
    const struct gs_rules *rules = gs_rules_find(run->core, target->key.aggregate_type);
    const struct gs_aggregate *state = target->is_read ? target->state : nullptr;
    struct gs_path path = earlier->path;
    if (state != nullptr && path.depth == 0) {
        gs_aggregate_write_value(state, stored);
    } else if (state != nullptr) {
        gs_schema_resolve_path(rules != nullptr ? &rules->schema : nullptr, state, run->arena, &path);
        (void)gs_aggregate_field(state, &path, stored);
    }
    struct field field = {.old = gs_contents_of(stored), .last = value_left(later, &earlier->path)};
    for (const struct gs_op *op = target->change->ops; is_increment(earlier) && op < later; op++) {
        if (replaces(op, &earlier->path)) {
            field.old = value_left(op, &earlier->path);
            field.added = 0;
        } else if (is_increment(op) && is_within(&earlier->path, &op->path)) {
            field.added += number_of(op->value);
        }
    }
    run->steps += ((stored->length + later->value.length) / BYTES_PER_STEP) + (run->op_count / COMPARISONS_PER_STEP);
    *ret_field = field;
}

static int describe(const struct gs_action_target *target, const struct gs_op *op, const char *fault,
                    const char *advice, struct gs_problem *problem) {
    const struct gs_slice type = target->key.aggregate_type;
    struct gs_buffer path = {};
    gs_path_write(&op->path, &path);
    (void)gs_problem_set(problem, GS_ECHECK, "", "%s %.*s%.*s: %s", fault, (int)type.length, (const char *)type.bytes,
                         (int)path.length, path.length > 0 ? (const char *)path.bytes : "", advice);
    gs_buffer_close(&path);
    return GS_ECHECK;
}

/* A cap leaves a number between the old one and the increased one. */
static bool is_cap(const struct gs_op *earlier, const struct gs_op *later, const struct field *field) {
    const double gain = number_of(field->last) - number_of(field->old);
    return is_increment(earlier) && later->kind == GS_OP_SET && later->path.depth == earlier->path.depth &&
           gain * (field->added - gain) >= 0;
}

/* True if a copy that is saved at the path of `op` lacks its effect. */
static bool is_outdated(const struct gs_op *op, const struct field *field) {
    if (op->kind != GS_OP_DELETE && op->kind != GS_OP_INSERT) {
        return op->kind == GS_OP_ADD || op->kind == GS_OP_REMOVE ||
               (op->kind == GS_OP_SET && gs_items_of(op->value).is_map && gs_items_of(field->last).is_map);
    }
    struct gs_items olds = gs_items_of(field->old), lasts = gs_items_of(field->last), added = gs_items_of(op->value);
    if (op->kind == GS_OP_INSERT) {
        return gs_items_next(&added) && !has_element(field->last, added.value);
    }
    bool has_all = olds.left > 0;
    while (has_all && gs_items_next(&olds)) {
        has_all = gs_items_next(&lasts) && is_same(olds.value, lasts.value);
    }
    return has_all;
}

static bool sets_null(const struct gs_op *op) {
    return op->kind == GS_OP_SET && gs_value_kind(op->value) == GS_KIND_NIL;
}

/* `copy` is as in gs_watched_op, for `later`. */
static int check_replacement(struct gs_action_run *run, const struct gs_action_target *target,
                             const struct gs_watched_op *watched, const struct gs_op *later, const void *copy,
                             struct gs_problem *problem) {
    const struct gs_op *earlier = &target->change->ops[watched->index];
    const bool has_same_path = later->path.depth == earlier->path.depth;
    /* A copy that is saved again has had the earlier value, so each difference is an edit. */
    const bool is_edit = copy != nullptr && copy == watched->copy && has_same_path;
    /* After a deletion, or without a read, a state that has a removed field again is a new one. */
    const bool saves_state = !is_edit && gs_op_sets_document(later) &&
                             (earlier->kind != GS_OP_UNSET || (earlier->path.depth > 0 && target->is_read));
    const bool saves_copy = !is_edit && copy != nullptr && target->is_read;
    const bool clears_again = has_same_path && sets_null(earlier) && sets_null(later) && target->is_read;
    /* A named change may set a field, such as the state of a quest, that the call removes when it is done. */
    const bool cleans_up = earlier->kind == GS_OP_SET && later->kind == GS_OP_UNSET && later->path.depth > 0;
    /* One list has the meaning that it has in a PATCH, unless it saves a copy. */
    const bool is_named = watched->is_named && !cleans_up && later >= target->change->ops + watched->list_end;
    if (!saves_state && !saves_copy && !clears_again && !is_named) {
        return 0;
    }
    struct gs_buffer stored = {};
    struct field field = {};
    trace_field(run, target, earlier, later, &stored, &field);
    int error = 0;
    const bool is_lost = !is_kept(earlier, &field);
    if (clears_again && field.old.length > 0 && gs_value_kind(field.old) != GS_KIND_NIL) {
        error = describe(target, later, "the call repeats the set to null of", GS_DUPLICATES_ADVICE, problem);
    } else if (is_lost && is_named && is_cap(earlier, later, &field)) {
        struct gs_problem warning;
        (void)describe(target, earlier, "a later set caps the change with \"once\" of", "reduce its amount instead",
                       &warning);
        gs_action_run_warn(run, gs_characters_of(warning.detail));
    } else if (is_lost && is_named) {
        error = describe(target, earlier, "this would discard the change with \"once\" of",
                         "make that change last, or leave the field out of it", problem);
    } else if (is_lost &&
               (saves_state || (has_same_path ? is_outdated(earlier, &field) : is_same(field.last, field.old)))) {
        error = describe(target, earlier, "this set would discard the call's earlier change of",
                         "make that change in the copy, or after the set; to reset a state, call ctx.delete first",
                         problem);
    }
    gs_buffer_close(&stored);
    return error;
}

/* Compares `later` with the watched operations, and drops those that it replaces. */
static int check_op(struct gs_action_run *run, struct gs_action_target *target, const struct gs_op *later,
                    const void *copy, struct gs_problem *problem) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < target->watched_count; i++) {
        const struct gs_op *earlier = &target->change->ops[target->watched[i].index];
        const bool follows = follows_removal(earlier, later);
        if (follows && later->kind == earlier->kind && later->path.depth == earlier->path.depth) {
            const bool is_unset = later->kind == GS_OP_UNSET;
            return describe(target, later,
                            is_unset ? "the call repeats the unset of" : "the call repeats a removal from",
                            GS_DUPLICATES_ADVICE, problem);
        }
        const bool is_replaced = replaces(later, &earlier->path);
        const int error = is_replaced ? check_replacement(run, target, &target->watched[i], later, copy, problem) : 0;
        if (error != 0 || run->steps > GS_SCRIPT_STEPS_MAX) { /* The sandbox then ends the run. */
            return error;
        }
        const bool refills = follows || (sets_null(earlier) && is_within(&later->path, &earlier->path));
        if (!is_replaced && (!refills || later->kind == GS_OP_UNSET)) {
            target->watched[kept++] = target->watched[i];
        }
    }
    target->watched_count = kept;
    return 0;
}

int gs_discards_check(struct gs_action_run *run, struct gs_action_target *target, uint32_t count, bool is_named,
                      struct gs_problem *problem) {
    GS_ASSERT(run->outcome != nullptr);
    const uint32_t end = target->change->op_count;
    for (uint32_t i = end - count; i < end && run->steps <= GS_SCRIPT_STEPS_MAX; i++) {
        const struct gs_op *op = &target->change->ops[i];
        if (gs_op_has(op->kind, GS_OPS_WRITES_NO_VALUE) || gs_path_is_timer(&op->path)) {
            continue;
        }
        const void **copies = op->kind == GS_OP_SET ? run->outcome->copies : nullptr;
        const void *copy = copies != nullptr ? copies[i - (end - count)] : nullptr;
        int error = check_op(run, target, op, copy, problem);
        if (error != 0) {
            return error;
        }
        gs_arena_grow(run->arena, &target->watched, target->watched_count, &target->watched_capacity, 4,
                      sizeof *target->watched);
        target->watched[target->watched_count++] =
            (struct gs_watched_op){i, end, copy, is_named || op->kind == GS_OP_INCREMENT_ONCE};
    }
    return 0;
}
