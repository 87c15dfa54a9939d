/* The scratch state on which each op sees the effects of earlier ones. It copies only what the ops can read.
 *
 * For maps on their paths, and for leaderboards and sets whose members they name, it has the named members and one
 * presence dot in place of the rest. No change names that dot, because an op that reads a whole collection gets a full
 * copy. A large collection that is first unset is borrowed until that unset is prepared. A counter that is only
 * incremented becomes an excerpt (excerpt.h), and the copy of a log borrows its entries (log_store.h). The packed
 * tombstones of a list are borrowed too, and those of a remove-wins set are copied only for the named elements. */
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/list/list.h"
#include "crdt/types/elements.h"
#include "crdt/types/excerpt.h"
#include "crdt/types/log_store.h"
#include "crdt/types/set_rw.h"

#include <stdlib.h>

enum { OPS_FEW = 16 };

static const gs_dot the_rest;

static struct gs_joining copying(struct gs_memory *memory) {
    static const struct gs_context nothing;
    return (struct gs_joining){.memory = memory, .mine = &nothing, .theirs = &nothing};
}

/* Ops in the order of their paths, which agree in their first `depth` names. */
struct looking {
    const struct gs_op *const *ops;
    uint32_t count;
    uint32_t depth;
    bool is_sparing;
    struct gs_memory *memory;
    struct gs_loans *loans;
};

/* An `expire` has no path, and is about a single field. */
static const struct gs_path *path_of(const struct gs_op *op) {
    return op->kind == GS_OP_EXPIRE ? &gs_expiry_path : &op->path;
}

static int compare_ops(const void *a, const void *b) {
    return gs_path_compare(path_of(*(const struct gs_op *const *)a), path_of(*(const struct gs_op *const *)b));
}

/* The member that an op names of the leaderboard at `depth` names. */
static bool read_member(const struct gs_op *op, uint32_t depth, struct gs_slice *ret_name) {
    struct gs_slice entry;
    if (op->kind == GS_OP_REQUIRE && op->path.depth > depth) {
        *ret_name = op->path.names[depth];
        return true;
    }
    if (gs_require_is_about_entry(op, &entry)) {
        return gs_text_read(entry, ret_name);
    }
    *ret_name = op->member;
    return gs_op_names_member((int)op->kind) || (op->kind == GS_OP_REMOVE && gs_text_read(op->value, ret_name));
}

/* The element that an op names of the set at `depth` names; empty if there is none. */
static struct gs_slice read_element(const struct gs_op *op, uint32_t depth) {
    struct gs_slice element = op->value;
    return op->path.depth > depth || (op->kind == GS_OP_REQUIRE && !gs_require_is_about_entry(op, &element))
               ? (struct gs_slice){0}
               : element;
}

/* True if each op addresses a single member of the field. */
static bool address_members(struct looking looking, int type) {
    bool within = looking.is_sparing;
    for (uint32_t i = 0; i < looking.count && within; i++) {
        const struct gs_op *op = looking.ops[i];
        bool has_entries = type == GS_TYPE_SET || type == GS_TYPE_LEADERBOARD;
        struct gs_slice entry;
        if (path_of(op)->depth > looking.depth) {
            within = type == GS_TYPE_MAP || (has_entries && op->kind == GS_OP_REQUIRE);
        } else if (gs_require_is_about_entry(op, &entry)) {
            within = has_entries;
        } else if (type == GS_TYPE_SET) {
            within = op->kind == GS_OP_ADD || op->kind == GS_OP_REMOVE;
        } else {
            within = type == GS_TYPE_LEADERBOARD && (op->kind == GS_OP_RESET || read_member(op, looking.depth, &entry));
        }
    }
    return within;
}

static int copy_below(struct gs_dot_map *copy, const struct gs_dot_map *map, struct looking looking);

static int copy_way(struct gs_dot_map *copy, const struct gs_dot_map *map, struct looking looking) {
    int error = copy_below(copy, map, looking);
    bool has_more = map->presence.count > 0 || map->pages;
    for (const struct gs_field *f = NULL; !has_more && (f = gs_dot_map_next_alive(map, f));) {
        has_more = !gs_dot_map_find(copy, gs_field_name(f), f->type);
    }
    return error == 0 && has_more ? gs_dot_set_add(&copy->presence, looking.memory, &the_rest) : error;
}

static int copy_members(struct gs_field *copy, const struct gs_field *field, struct looking looking) {
    const struct gs_type_entries *entries = gs_field_ops(field)->entries;
    int error = 0;
    for (uint32_t i = 0; i < looking.count && error == 0; i++) {
        struct gs_slice name;
        if (field->type == GS_TYPE_SET) {
            struct gs_slice element = read_element(looking.ops[i], looking.depth);
            error = gs_is_scalar(element)
                        ? gs_elements_copy_same(&copy->store.elements, looking.memory, &field->store.elements, element)
                        : 0;
        } else if (read_member(looking.ops[i], looking.depth, &name) &&
                   !gs_dot_map_next_named(copy->store.map, name, NULL)) {
            error = gs_dot_map_copy_named(copy->store.map, looking.memory, field->store.map, name);
        }
    }
    if (field->type == GS_TYPE_LEADERBOARD) {
        copy->store.map->season = field->store.map->season;
    }
    if (error != 0 || (!field->presence && entries->count(&copy->store) == entries->count(&field->store))) {
        return error;
    }
    struct gs_dot_set *presence = gs_field_obtain_presence(copy, looking.memory);
    if (!presence) {
        return GS_ENOMEM;
    }
    const struct gs_joining joining = copying(looking.memory);
    return field->presence ? gs_dot_set_join(presence, field->presence, &joining)
                           : gs_dot_set_add(presence, looking.memory, &the_rest);
}

/* True if the field is a counter, and the ops need no other `once` names than their own. A bounded counter without
 * presence may have to be created again, which looks at the names of its earlier initial values. */
static bool only_count(struct looking looking, const struct gs_field *field) {
    bool only = looking.is_sparing &&
                (field->type == GS_TYPE_COUNTER || (field->type == GS_TYPE_BOUNDED_COUNTER && field->presence));
    for (uint32_t i = 0; i < looking.count && only; i++) {
        enum gs_op_kind kind = looking.ops[i]->kind;
        only = kind == GS_OP_INCREMENT || kind == GS_OP_INCREMENT_ONCE || kind == GS_OP_INCREMENT_BC ||
               kind == GS_OP_GRANT_ONCE || kind == GS_OP_DRAW || kind == GS_OP_TRANSFER || kind == GS_OP_REQUIRE;
    }
    return only;
}

/* True if the field is a remove-wins set, and the ops need the tombstones of no other elements than their own. */
static bool only_name_elements(struct looking looking, const struct gs_field *field) {
    bool only = looking.is_sparing && field->type == GS_TYPE_SET_RW;
    for (uint32_t i = 0; i < looking.count && only; i++) {
        enum gs_op_kind kind = looking.ops[i]->kind;
        only = kind == GS_OP_ADD || kind == GS_OP_REMOVE || kind == GS_OP_ADD_RW || kind == GS_OP_REMOVE_RW ||
               kind == GS_OP_REQUIRE;
    }
    return only;
}

static int copy_presence(struct gs_field *copy, const struct gs_field *field, struct gs_memory *memory) {
    if (!field->presence) {
        return 0;
    }
    const struct gs_joining joining = copying(memory);
    struct gs_dot_set *presence = gs_field_obtain_presence(copy, memory);
    return presence ? gs_dot_set_join(presence, field->presence, &joining) : GS_ENOMEM;
}

static int copy_counter(struct gs_field *copy, const struct gs_field *field, struct looking looking) {
    struct gs_excerpt excerpt = gs_excerpt_open(field->type, &field->store, looking.memory);
    for (uint32_t i = 0; i < looking.count; i++) {
        gs_excerpt_add_name(&excerpt, looking.ops[i]->member);
        gs_excerpt_add_lines(&excerpt, looking.ops[i]->once);
    }
    int error = gs_excerpt_copy(&excerpt, &copy->store);
    return error != 0 ? error : copy_presence(copy, field, looking.memory);
}

static int copy_field(struct gs_dot_map *into, const struct gs_field *field, struct looking looking) {
    struct gs_field *copy = gs_dot_map_obtain(into, looking.memory, gs_field_name(field), field->type);
    if (!copy) {
        return GS_ENOMEM;
    }
    if (field->type == GS_TYPE_LOG) {
        copy->store.own = gs_log_store_borrow(field->store.own, looking.memory);
        return copy->store.own ? copy_presence(copy, field, looking.memory) : GS_ENOMEM;
    }
    if (field->type == GS_TYPE_LIST) {
        copy->store.list = gs_list_borrow(field->store.list, looking.memory);
        return copy->store.list ? copy_presence(copy, field, looking.memory) : GS_ENOMEM;
    }
    if (only_name_elements(looking, field)) {
        int error = gs_set_rw_copy_for(&copy->store, looking.memory, &field->store, looking.ops, looking.count);
        return error != 0 ? error : copy_presence(copy, field, looking.memory);
    }
    if (only_count(looking, field)) {
        return copy_counter(copy, field, looking);
    }
    if (!address_members(looking, field->type)) {
        const struct gs_joining joining = copying(looking.memory);
        return gs_field_join_with(copy, field, &joining);
    }
    int error = field->type == GS_TYPE_MAP ? copy_way(copy->store.map, field->store.map, looking)
                                           : copy_members(copy, field, looking);
    gs_dot_map_prune(into, looking.memory, copy);
    return error;
}

struct gs_field *gs_field_copy_for_op(const struct gs_field *field, const struct gs_op *op, struct gs_memory *memory) {
    const struct looking looking = {.ops = &op, .count = 1, .is_sparing = true, .memory = memory};
    const struct gs_joining joining = copying(memory);
    struct gs_field *copy = gs_field_new(memory, gs_field_name(field), field->type);
    if (copy && (only_count(looking, field) ? copy_counter(copy, field, looking)
                                            : gs_field_join_with(copy, field, &joining)) != 0) {
        gs_field_free(copy, memory);
        return NULL;
    }
    return copy;
}

/* Returns the op that removes the whole field before any other op reads it, or NULL. */
static const struct gs_op *find_emptying(const struct gs_field *field, struct looking looking) {
    const struct gs_op *first = looking.ops[0];
    if (!looking.is_sparing || (field->type != GS_TYPE_LEADERBOARD && field->type != GS_TYPE_SET)) {
        return NULL;
    }
    for (uint32_t i = 1; i < looking.count; i++) {
        first = looking.ops[i] < first ? looking.ops[i] : first;
    }
    bool empties = first->kind == GS_OP_UNSET
                       ? first->type == 0 || first->type == field->type
                       : first->kind == GS_OP_SET && gs_is_array(first->value) && first->value.length == 1;
    bool is_large = empties && !first->again && gs_field_ops(field)->count(&field->store) > GS_OPS_PER_EVENT_MAX;
    return is_large && first->path.depth == looking.depth && gs_field_is_alive(field) ? first : NULL;
}

static int copy_named(struct gs_dot_map *copy, const struct gs_dot_map *map, struct gs_slice name,
                      struct looking looking) {
    struct gs_loans *loans = looking.loans;
    struct gs_field *field = gs_dot_map_next_named(map, name, NULL);
    const struct gs_op *emptying = field && loans->count < GS_LOANS_MAX ? find_emptying(field, looking) : NULL;
    if (emptying && !gs_dot_map_next_named(map, name, field)) {
        if (gs_dot_map_attach(copy, looking.memory, field) != 0) {
            return GS_ENOMEM;
        }
        loans->list[loans->count++] = (struct gs_loan){.path = &emptying->path, .map = copy, .field = field};
        return 0;
    }
    int error = 0;
    for (; field && error == 0; field = gs_dot_map_next_named(map, name, field)) {
        error = copy_field(copy, field, looking);
    }
    return error;
}

/* After the unset of a borrowed field, later ops need only its season. */
static int end_loan(struct gs_preparing *preparing, uint32_t at) {
    const struct gs_loan loan = preparing->loans.list[at];
    preparing->loans.list[at] = preparing->loans.list[--preparing->loans.count];
    gs_dot_map_detach(loan.map, preparing->memory, loan.field);
    if (loan.field->type != GS_TYPE_LEADERBOARD || loan.field->store.map->season == 0) {
        return 0;
    }
    struct gs_field *left = gs_dot_map_obtain(loan.map, preparing->memory, gs_field_name(loan.field), loan.field->type);
    if (!left) {
        return GS_ENOMEM;
    }
    left->store.map->season = loan.field->store.map->season;
    return 0;
}

int gs_preparing_see(struct gs_preparing *preparing, const struct gs_applying *applying) {
    for (uint32_t i = 0; i < preparing->loans.count; i++) {
        if (gs_path_compare(&applying->change->path, preparing->loans.list[i].path) == 0) {
            return end_loan(preparing, i);
        }
    }
    return gs_dot_map_apply(preparing->scratch, applying);
}

void gs_preparing_close(struct gs_preparing *preparing) {
    for (uint32_t i = 0; i < preparing->loans.count; i++) {
        gs_dot_map_detach(preparing->loans.list[i].map, preparing->memory, preparing->loans.list[i].field);
    }
    if (preparing->scratch) {
        gs_dot_map_close(preparing->scratch, preparing->memory);
    }
}

static int copy_below(struct gs_dot_map *copy, const struct gs_dot_map *map, struct looking looking) {
    int error = 0;
    for (uint32_t i = 0, end = 0; i < looking.count && error == 0; i = end) {
        struct gs_slice name = path_of(looking.ops[i])->names[looking.depth];
        while (end < looking.count && gs_slice_compare(path_of(looking.ops[end])->names[looking.depth], name) == 0) {
            end++;
        }
        struct looking below = looking;
        below.ops += i;
        below.count = end - i;
        below.depth++;
        error = copy_named(copy, map, name, below);
    }
    return error;
}

int gs_preparing_copy(struct gs_preparing *preparing, struct gs_dot_map *scratch, const struct gs_op *ops,
                      uint32_t count, bool is_sparing) {
    const struct gs_dot_map *root = preparing->view;
    struct gs_memory *memory = preparing->memory;
    const struct gs_op *few[OPS_FEW];
    const struct gs_op **sorted = count > OPS_FEW ? gs_memory_alloc(memory, count * sizeof(struct gs_op *)) : few;
    if (!sorted) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        sorted[i] = &ops[i];
    }
    qsort(sorted, count, sizeof(struct gs_op *), compare_ops);
    bool is_whole = count > 0 && path_of(sorted[0])->depth == 0;
    const struct looking looking = {
        .ops = sorted, .count = count, .is_sparing = is_sparing, .memory = memory, .loans = &preparing->loans};
    const struct gs_joining joining = copying(memory);
    int error = is_whole ? gs_dot_map_join(scratch, root, &joining) : copy_below(scratch, root, looking);
    preparing->rest = is_whole ? NULL : root;
    preparing->view = preparing->scratch = scratch;
    if (sorted != few) {
        gs_memory_free(memory, sorted, count * sizeof(struct gs_op *));
    }
    return error;
}
