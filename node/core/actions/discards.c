#include "node/core/actions/discards.h"

#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/model/op_properties.h"

#include <globalstate/fields.h>
#include <globalstate/timers.h>

enum { COMPARED_BYTES_MAX = 1024 * 1024 /* of one run; beyond it, a replaced operation only gets a warning */ };
enum { COMPARED_PATHS_MAX = 50000 /* of one run, in the search for a repeated unset */ };

/* The position of an operation with a name, and the end of the list that ctx.change received it in. */
struct gs_named_op {
    uint32_t index, list_end;
};

enum effect { KEPT, DOUBTFUL, LOST };

/* The values of a field. An empty slice stands for an absent one. */
struct field {
    struct gs_slice old;  /* before the named operation, apart from the call's increments */
    struct gs_slice last; /* what the replacing operation leaves */
    double added;         /* the sum of the increments in between */
};

int gs_discards_watch(struct gs_action_run *run, struct gs_action_target *target, uint32_t count, bool is_named) {
    const uint32_t end = target->change->op_count;
    for (uint32_t i = end - count; i < end; i++) {
        const struct gs_op *op = &target->change->ops[i];
        if (is_named || op->kind == GS_OP_INCREMENT_ONCE) {
            if (gs_arena_grow(run->arena, &target->watched, target->watched_count, &target->watched_capacity, 4,
                              sizeof *target->watched) != 0) {
                return GS_ENOMEM;
            }
            target->watched[target->watched_count++] = (struct gs_named_op){i, end};
        }
    }
    return 0;
}

static bool is_write(const struct gs_op *op) {
    return !gs_op_has(op->kind, GS_OPS_WRITES_NO_VALUE) && !gs_path_is_timer(&op->path);
}

static bool is_within(const struct gs_path *path, const struct gs_path *outer) {
    bool is = outer->depth <= path->depth;
    for (uint32_t i = 0; is && i < outer->depth; i++) {
        is = gs_slice_compare(outer->names[i], path->names[i]) == 0;
    }
    return is;
}

static bool replaces(const struct gs_op *op, const struct gs_path *path) {
    return (op->kind == GS_OP_SET || op->kind == GS_OP_UNSET) && is_within(path, &op->path);
}

static struct gs_slice member_of(struct gs_slice value, struct gs_slice name) {
    return gs_items_of(value).is_map ? gs_items_find(value, name) : (struct gs_slice){0};
}

/* Returns the value that an operation leaves at a path that it replaces. */
static struct gs_slice value_left(const struct gs_op *op, const struct gs_path *path) {
    struct gs_slice value = op->kind == GS_OP_SET ? op->value : (struct gs_slice){0};
    for (uint32_t i = op->path.depth; i < path->depth; i++) {
        value = member_of(value, path->names[i]);
    }
    return value;
}

static double number_of(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    const enum gs_kind kind = value.length > 0 ? gs_value_kind(value) : GS_KIND_NIL;
    return kind == GS_KIND_INT ? (double)gs_read_int(&reader) : kind == GS_KIND_DOUBLE ? gs_read_double(&reader) : 0;
}

static bool has_element(struct gs_slice list, struct gs_slice element) {
    bool has = false;
    for (struct gs_items each = gs_items_of(list); !has && gs_items_next(&each);) {
        has = gs_slice_compare(each.value, element) == 0;
    }
    return has;
}

static enum effect judge_value(struct gs_slice old, struct gs_slice wanted, struct gs_slice last, size_t *bytes) {
    if (gs_slice_compare(wanted, last) == 0 || gs_slice_compare(wanted, old) == 0) {
        return KEPT;
    }
    struct gs_items each = gs_items_of(wanted);
    if (!each.is_map || !gs_items_of(last).is_map) {
        return last.length == 0 || gs_slice_compare(last, old) == 0 ? LOST : DOUBTFUL;
    }
    enum effect worst = KEPT;
    while (worst != LOST && gs_items_next(&each)) {
        *bytes += old.length + last.length;
        const enum effect effect = *bytes > COMPARED_BYTES_MAX ? DOUBTFUL
                                                               : judge_value(member_of(old, each.name), each.value,
                                                                             member_of(last, each.name), bytes);
        worst = effect > worst ? effect : worst;
    }
    return worst;
}

static enum effect judge(const struct gs_op *op, const struct field *field, size_t *bytes) {
    const double by = number_of(op->value);
    const double gain = number_of(field->last) - number_of(field->old);
    const bool is_true = gs_item_is_true(field->last);
    switch (op->kind) {
    case GS_OP_INCREMENT:
    case GS_OP_INCREMENT_ONCE:
        if (by == 0 || gain == field->added || gain == by) {
            return KEPT;
        }
        return gain == field->added - by || gain == 0 ? LOST : DOUBTFUL;
    case GS_OP_SET:
        return judge_value(field->old, op->value, field->last, bytes);
    case GS_OP_UNSET:
        return judge_value(field->old, (struct gs_slice){0}, field->last, bytes);
    case GS_OP_ADD:
        return has_element(field->last, op->value) ? KEPT : LOST;
    case GS_OP_REMOVE:
        return has_element(field->last, op->value) ? LOST : KEPT;
    case GS_OP_ENABLE:
        return is_true ? KEPT : LOST;
    case GS_OP_DISABLE:
        return is_true ? LOST : KEPT;
    case GS_OP_MAX:
        return field->last.length > 0 && number_of(field->last) >= by ? KEPT : LOST;
    case GS_OP_MIN:
        return field->last.length > 0 && number_of(field->last) <= by ? KEPT : LOST;
    default:
        return field->last.length == 0 || gs_slice_compare(field->last, field->old) == 0 ? LOST : DOUBTFUL;
    }
}

/* `stored` receives the bytes that the result may point to. */
static int trace_field(struct gs_action_run *run, const struct gs_action_target *target, uint32_t named, uint32_t later,
                       struct gs_buffer *stored, struct field *ret_field) {
    const struct gs_op *ops = target->change->ops;
    const struct gs_path *path = &ops[named].path;
    const struct gs_rules *rules = gs_rules_find(run->core, target->key.aggregate_type);
    struct gs_path resolved = *path;
    if (target->state != NULL && path->depth == 0) {
        gs_aggregate_write_value(target->state, stored);
    } else if (target->state != NULL) {
        if (gs_schema_resolve_path(rules != NULL ? &rules->schema : NULL, target->state, run->arena, &resolved) != 0) {
            return GS_ENOMEM;
        }
        (void)gs_aggregate_field(target->state, &resolved, stored);
    }
    *ret_field = (struct field){.old = gs_contents_of(stored), .last = value_left(&ops[later], path)};
    for (uint32_t i = 0; i < later; i++) {
        if (i < named && replaces(&ops[i], path)) {
            ret_field->old = value_left(&ops[i], path);
            ret_field->added = 0;
        } else if ((ops[i].kind == GS_OP_INCREMENT || ops[i].kind == GS_OP_INCREMENT_ONCE) &&
                   is_within(path, &ops[i].path)) {
            ret_field->added += number_of(ops[i].value);
        }
    }
    return stored->failed;
}

/* False if `later` names the field itself, removes it, or sets its parent to a new empty table. */
static bool saves_copy(const struct gs_action_run *run, const struct gs_op *named, const struct gs_op *later,
                       const struct field *field) {
    const bool restores = gs_slice_compare(field->last, field->old) == 0;
    if (later->kind != GS_OP_SET || (gs_items_of(later->value).left == 0 && !run->has_copied)) {
        return false;
    }
    return later->path.depth < named->path.depth ? restores || field->last.length > 0
                                                 : later->path.depth == 0 && (restores || run->change_count == 1);
}

/* Without `failure`, it only warns. */
static int report(const struct gs_action_run *run, const struct gs_action_target *target, const struct gs_op *op,
                  const char *fault, const char *advice, struct gs_problem *failure) {
    const struct gs_slice type = target->key.aggregate_type;
    struct gs_buffer path = {0};
    struct gs_problem warning;
    gs_path_write(&op->path, &path);
    (void)gs_problem_set(failure != NULL ? failure : &warning, GS_ECHECK, "", "%s %.*s%.*s: %s", fault,
                         (int)type.length, (const char *)type.bytes, (int)path.length,
                         path.length > 0 ? (const char *)path.bytes : "", advice);
    gs_buffer_close(&path);
    return failure != NULL ? GS_ECHECK : gs_action_run_warn(run, gs_characters_of(warning.detail));
}

static int check_op(struct gs_action_run *run, const struct gs_action_target *target, struct gs_named_op named,
                    size_t *bytes, struct gs_problem *problem) {
    const struct gs_op *ops = target->change->ops;
    const struct gs_op *op = &ops[named.index];
    uint32_t later = target->change->op_count - 1;
    while (later > named.index && !replaces(&ops[later], &op->path)) {
        later--;
    }
    const bool saves = ops[later].kind == GS_OP_SET && ops[later].path.depth == 0;
    /* One list has the meaning that it has in a PATCH, unless it saves a copy. */
    if (later == named.index || !is_write(op) || (later < named.list_end && !saves)) {
        return 0;
    }
    struct gs_buffer stored = {0};
    struct field field = {0};
    const bool compares = *bytes <= COMPARED_BYTES_MAX;
    int error = compares ? trace_field(run, target, named.index, later, &stored, &field) : 0;
    *bytes += stored.length + ops[later].value.length + target->change->op_count;
    const enum effect effect = error != 0 ? KEPT : compares ? judge(op, &field, bytes) : DOUBTFUL;
    if (effect != KEPT) {
        const bool fails = effect == LOST && saves_copy(run, op, &ops[later], &field);
        error =
            report(run, target, op,
                   fails ? "a later set would discard the change with \"once\" of"
                         : "a later set, unset or deletion replaces the change with \"once\" of",
                   fails ? "make that change last" : "make that change last, or reduce its amount in place of a cap",
                   fails ? problem : NULL);
    }
    gs_buffer_close(&stored);
    return error;
}

/* An action still sees an item that it has removed, so a list that names the item twice can sell it twice. */
static int check_unsets(const struct gs_action_run *run, const struct gs_action_target *target, size_t *paths) {
    const struct gs_op *ops = target->change->ops;
    for (uint32_t i = 1; i < target->change->op_count && *paths < COMPARED_PATHS_MAX; i++) {
        const struct gs_path *path = &ops[i].path;
        bool searches = ops[i].kind == GS_OP_UNSET && is_write(&ops[i]);
        for (const struct gs_op *op = &ops[i]; searches && op != ops; ++*paths) {
            op--;
            searches = !(is_within(&op->path, path) || replaces(op, path)) || !is_write(op);
            if (!searches && op->kind == GS_OP_UNSET && op->path.depth == path->depth) {
                return report(run, target, op, "the call repeats the unset of", "test for duplicate ids", NULL);
            }
        }
    }
    return 0;
}

int gs_discards_check(struct gs_action_run *run, struct gs_problem *problem) {
    size_t bytes = 0;
    size_t paths = 0;
    int error = 0;
    for (const struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        for (uint32_t i = 0; i < target->watched_count && error == 0; i++) {
            error = check_op(run, target, target->watched[i], &bytes, problem);
        }
        error = error != 0 || target->change == NULL ? error : check_unsets(run, target, &paths);
    }
    return error;
}
