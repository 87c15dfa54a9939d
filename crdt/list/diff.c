#include "crdt/list/diff.h"

#include "crdt/list/likeness.h"

#include <globalstate/json.h>

struct text {
    struct gs_slice *at; /* elements */
    uint32_t count;
    bool *stays; /* by element: it is in both */
};

/* Two lists, without the beginning and the end that they share. */
struct diffing {
    struct gs_arena *arena;
    struct text old;
    struct text new;
    uint32_t start; /* length of the common beginning */
};

static int allocate(struct gs_arena *arena, uint32_t count, struct text *ret_text) {
    ret_text->at = gs_arena_alloc(arena, ((size_t)count + 1) * sizeof(*ret_text->at));
    ret_text->stays = gs_arena_alloc(arena, (size_t)count + 1);
    ret_text->count = count;
    if (!ret_text->at || !ret_text->stays) {
        return GS_ENOMEM;
    }
    memset(ret_text->stays, 0, (size_t)count + 1);
    return 0;
}

static int read_list(struct gs_arena *arena, const struct gs_list *list, struct text *ret_text) {
    struct gs_list_cursor cursor = {.list = list};
    gs_dot dot;
    const int error = allocate(arena, gs_list_length(list), ret_text);
    for (uint32_t i = 0; error == 0 && gs_list_next(&cursor, &dot, &ret_text->at[i]); i++) {
    }
    return error;
}

static int read_both(struct diffing *diffing, const struct gs_list *list, struct gs_slice value) {
    struct gs_reader reader = gs_value_open(value);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    if (read_list(diffing->arena, list, &diffing->old) != 0 || allocate(diffing->arena, count, &diffing->new) != 0) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        diffing->new.at[i] = gs_skip_value(&reader);
    }
    return 0;
}

static bool same(const struct diffing *diffing, uint32_t old, uint32_t new) {
    return gs_value_same(diffing->old.at[old], diffing->new.at[new]);
}

static void trim(struct diffing *diffing) {
    struct text *old = &diffing->old;
    struct text *new = &diffing->new;
    while (old->count > 0 && new->count > 0 && same(diffing, 0, 0)) {
        old->at++;
        new->at++;
        old->count--;
        new->count--;
        diffing->start++;
    }
    while (old->count > 0 && new->count > 0 && same(diffing, old->count - 1, new->count - 1)) {
        old->count--;
        new->count--;
    }
}

/* How far into the old list the furthest paths with `d` edits reach, on the diagonals -d, -d + 2 … d. */
static uint32_t *reach_from(const uint32_t *before, uint32_t d, struct diffing *diffing, bool *ret_done) {
    uint32_t *reach = gs_arena_alloc(diffing->arena, ((size_t)d + 1) * sizeof(*reach));
    for (uint32_t i = 0; reach && i <= d && !*ret_done; i++) {
        int64_t k = 2 * (int64_t)i - d;
        /* before[i] lies on diagonal k + 1 (an insertion leads here), before[i - 1] on k - 1 (a deletion). */
        bool inserts = i == 0 || (i < d && before[i - 1] < before[i]);
        int64_t x = d == 0 ? 0 : inserts ? before[i] : (int64_t)before[i - 1] + 1;
        while (x < diffing->old.count && x - k < diffing->new.count &&x - k >= 0 &&
               same(diffing, (uint32_t)x, (uint32_t)(x - k))) {
            x++;
        }
        reach[i] = (uint32_t)x;
        *ret_done = x >= diffing->old.count && x - k >= diffing->new.count;
    }
    return reach;
}

/* Marks what stays, from the end of the path back to its beginning. */
static void mark(struct diffing *diffing, uint32_t *const *reach, uint32_t d) {
    int64_t x = diffing->old.count;
    int64_t y = diffing->new.count;
    for (; d > 0; d--) {
        const uint32_t *before = reach[d - 1];
        uint32_t i = (uint32_t)((x - y + d) / 2);
        bool inserts = i == 0 || (i < d && before[i - 1] < before[i]);
        int64_t from = inserts ? before[i] : (int64_t)before[i - 1] + 1;
        while (x > from) {
            diffing->old.stays[--x] = true;
            diffing->new.stays[--y] = true;
        }
        x -= inserts ? 0 : 1;
        y -= inserts ? 1 : 0;
    }
    while (x > 0) {
        diffing->old.stays[--x] = true;
        diffing->new.stays[--y] = true;
    }
}

/* For each old element, the new one that is the same occurrence of its value, or UINT32_MAX. */
static int pair_occurrences(const struct diffing *diffing, uint32_t *partners) {
    struct gs_value_index old;
    struct gs_value_index new;
    if (gs_value_index_build(diffing->old.at, diffing->old.stays, diffing->old.count, diffing->arena, &old) != 0 ||
        gs_value_index_build(diffing->new.at, diffing->new.stays, diffing->new.count, diffing->arena, &new) != 0) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0, j = 0; i < old.count; i++) {
        while (j < new.count &&new.items[j].hash < old.items[i].hash) {
            j++;
        }
        const bool is_pair = j < new.count &&same(diffing, old.items[i].position, new.items[j].position);
        partners[old.items[i].position] = is_pair ? new.items[j++].position : UINT32_MAX;
    }
    return 0;
}

/* Marks the longest increasing subsequence of those pairs, in O(N log N). It is optimal if the values are distinct. */
static int mark_in_order(struct diffing *diffing, const uint32_t *partners) {
    const size_t size = (size_t)diffing->old.count + 1;
    /* by length: the last element of the best subsequence */
    uint32_t *ends = gs_arena_alloc(diffing->arena, 2 * size * sizeof(*ends));
    if (!ends) {
        return GS_ENOMEM;
    }
    uint32_t *previous = ends + size;
    uint32_t longest = 0;
    ends[0] = UINT32_MAX;
    for (uint32_t i = 0; i < diffing->old.count; i++) {
        if (partners[i] == UINT32_MAX) {
            continue;
        }
        uint32_t length = 0;
        for (uint32_t most = longest; length < most;) {
            const uint32_t middle = most - (most - length) / 2;
            if (partners[ends[middle]] < partners[i]) {
                length = middle;
            } else {
                most = middle - 1;
            }
        }
        previous[i] = ends[length];
        ends[length + 1] = i;
        longest += length == longest;
    }
    for (uint32_t i = ends[longest]; i != UINT32_MAX; i = previous[i]) {
        diffing->old.stays[i] = diffing->new.stays[partners[i]] = true;
    }
    return 0;
}

static int find_script(struct diffing *diffing) {
    uint32_t *reach[GS_LIST_DIFF_MAX + 1];
    bool done = diffing->old.count == 0 || diffing->new.count == 0;
    for (uint32_t d = 0; d <= GS_LIST_DIFF_MAX && !done; d++) {
        reach[d] = reach_from(d > 0 ? reach[d - 1] : NULL, d, diffing, &done);
        if (!reach[d]) {
            return GS_ENOMEM;
        }
        if (done) {
            mark(diffing, reach, d);
        }
    }
    if (done) {
        return 0;
    }
    uint32_t *partners = gs_arena_alloc(diffing->arena, diffing->old.count * sizeof(*partners));
    return partners && pair_occurrences(diffing, partners) == 0 ? mark_in_order(diffing, partners) : GS_ENOMEM;
}

static int push_insert(const struct diffing *diffing, uint32_t from, uint32_t to, uint64_t position,
                       const struct gs_path *path, struct gs_op_list *ops) {
    struct gs_slice first = diffing->new.at[from];
    struct gs_slice last = diffing->new.at[to - 1];
    struct gs_buffer array = {.memory = diffing->arena->memory};
    gs_write_array(&array, to - from);
    gs_buffer_append(&array, first.bytes, (size_t)(last.bytes + last.length - first.bytes));
    const uint8_t *bytes = array.failed ? NULL : gs_arena_copy(diffing->arena, array.bytes, array.length);
    int error = bytes ? gs_op_list_push(ops, GS_OP_INSERT, path, gs_slice_make(bytes, array.length)) : GS_ENOMEM;
    gs_buffer_close(&array);
    if (error == 0) {
        ops->ops[ops->count - 1].position = position;
    }
    return error;
}

/* Two bytes count as at least one node, so that an insert also fits into an event. */
static uint32_t count_nodes(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    gs_skip_value(&reader);
    const uint32_t nodes = GS_VALUE_NODES_MAX - reader.nodes_left;
    return nodes > value.length / 2 ? nodes : (uint32_t)(value.length / 2);
}

/* As few inserts as there can be whose arrays are values that others can read. */
static int push_inserts(const struct diffing *diffing, uint32_t from, uint32_t to, uint64_t position,
                        const struct gs_path *path, struct gs_op_list *ops) {
    int error = 0;
    while (from < to && error == 0) {
        uint32_t end = from + 1;
        uint32_t nodes = 1 + count_nodes(diffing->new.at[from]);
        uint32_t more = 0;
        while (end < to && nodes + (more = count_nodes(diffing->new.at[end])) <= GS_VALUE_NODES_MAX) {
            nodes += more;
            end++;
        }
        error = push_insert(diffing, from, end, position, path, ops);
        position += end - from;
        from = end;
    }
    return error;
}

static int push_delete(uint64_t count, uint64_t position, bool is_rewrite, const struct gs_path *path,
                       struct gs_op_list *ops) {
    int error = gs_op_list_push(ops, GS_OP_DELETE, path, (struct gs_slice){0});
    if (error == 0) {
        ops->ops[ops->count - 1].position = position;
        ops->ops[ops->count - 1].count = count;
        ops->ops[ops->count - 1].is_rewrite = is_rewrite;
    }
    return error;
}

/* True if as many values replace the deleted ones, or if one of these is inserted elsewhere or resembles a replacement.
 */
static bool is_rewrite(struct text deleted, struct text replacing, const struct gs_value_index *inserted) {
    enum { NEAR = 8 }; /* positions on each side that are compared */
    bool found = deleted.count == replacing.count;
    for (uint32_t i = 0; i < deleted.count && !found; i++) {
        found = gs_value_index_has(inserted, deleted.at[i]);
        for (uint32_t j = i > NEAR ? i - NEAR : 0; j < replacing.count && j <= i + NEAR && !found; j++) {
            found = gs_value_likeness(deleted.at[i], replacing.at[j]) > 0;
        }
    }
    return found;
}

/* What comes goes in before what goes is taken out: the list must not vanish in between. */
static int push_ops(const struct diffing *diffing, const struct gs_path *path, struct gs_op_list *ops) {
    const struct text *old = &diffing->old;
    const struct text *new = &diffing->new;
    uint64_t position = diffing->start;
    uint32_t i = 0;
    uint32_t j = 0;
    struct gs_value_index inserted = {0};
    int error = old->count > 0 ? gs_value_index_build(new->at, new->stays, new->count, diffing->arena, &inserted) : 0;
    while (error == 0 && (i < old->count || j < new->count)) {
        uint32_t old_from = i;
        uint32_t new_from = j;
        while (i < old->count && !old->stays[i]) {
            i++;
        }
        while (j < new->count && !new->stays[j]) {
            j++;
        }
        if (j > new_from) {
            error = push_inserts(diffing, new_from, j, position, path, ops);
            position += j - new_from;
        }
        if (error == 0 && i > old_from) {
            const struct text deleted = {.at = old->at + old_from, .count = i - old_from};
            const struct text replacing = {.at = new->at + new_from, .count = j - new_from};
            const bool is_replaced = replacing.count > 0;
            error = push_delete(deleted.count, position, is_replaced && is_rewrite(deleted, replacing, &inserted), path,
                                ops);
            if (error == 0 && !is_replaced && inserted.count > 0) {
                error = gs_value_index_mark_moved(&inserted, deleted.at, ops->arena, &ops->ops[ops->count - 1]);
            }
        }
        while (i < old->count && j < new->count && old->stays[i] && new->stays[j]) {
            i++;
            j++;
            position++;
        }
    }
    return error;
}

int gs_list_diff(const struct gs_list *list, const struct gs_path *path, struct gs_slice value,
                 struct gs_op_list *ops) {
    struct diffing diffing = {.arena = ops->arena};
    if (gs_value_kind(value) != GS_KIND_ARRAY) {
        return GS_ETYPE;
    }
    int error = read_both(&diffing, list, value);
    if (error == 0) {
        trim(&diffing);
        error = find_script(&diffing);
    }
    return error != 0 ? error : push_ops(&diffing, path, ops);
}

int gs_list_diff_paired(const struct gs_list *list, const struct gs_path *path, struct gs_slice value,
                        const uint32_t *partners, struct gs_op_list *ops) {
    struct diffing diffing = {.arena = ops->arena};
    int error = read_both(&diffing, list, value);
    error = error != 0 ? error : mark_in_order(&diffing, partners);
    return error != 0 ? error : push_ops(&diffing, path, ops);
}

int gs_list_pair_equal(const struct gs_list *list, const struct gs_list *other, uint32_t *partners,
                       struct gs_arena *arena) {
    struct diffing diffing = {.arena = arena};
    if (read_list(arena, list, &diffing.old) != 0 || read_list(arena, other, &diffing.new) != 0) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < diffing.old.count; i++) {
        if (partners[i] != UINT32_MAX) {
            diffing.old.stays[i] = diffing.new.stays[partners[i]] = true;
        }
    }
    return pair_occurrences(&diffing, partners);
}
