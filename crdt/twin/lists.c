/* Lists in a twin. An element has the same dot there, except that a rollback restores it as a copy with a new dot. */
#include "crdt/delta/path.h"
#include "crdt/list/diff.h"
#include "crdt/twin/impl.h"

#include <stdlib.h>

struct copy {
    gs_dot dot, original;
};

static const struct gs_list *find_list(const struct gs_dot_map *root, const struct gs_path *path) {
    const struct gs_field *field = gs_dot_map_field_at(root, path, GS_TYPE_LIST);
    return field != NULL ? field->store.list : NULL;
}

bool gs_twin_find_element(const struct gs_twin *twin, const struct gs_list *list, const gs_dot *dot,
                          uint32_t *ret_index) {
    const struct copy *copy = gs_ordered_find(&twin->copies, gs_dot_order, dot);
    return gs_list_find(list, dot, ret_index) || (copy != NULL && gs_list_find(list, &copy->original, ret_index));
}

/* An insertion follows its nearest left neighbor that the twin has. */
static uint32_t find_position(const struct gs_rerun *run, const struct gs_change *insert, const struct gs_list *list) {
    const struct gs_list *real = find_list(run->real, &insert->path);
    gs_dot dot = {.origin = run->entry->delta->origin, .at = {run->entry->delta->seq, insert->index}};
    uint32_t at = 0;
    uint32_t index = 0;
    for (gs_list_find(real, &dot, &at); at > 0; at--) {
        gs_list_at(real, at - 1, &dot);
        if (gs_twin_find_element(run->twin, list, &dot, &index)) {
            return index + 1;
        }
    }
    return 0;
}

void gs_rerun_list(struct gs_rerun *run, const struct gs_change *change) {
    const struct gs_list *list = find_list(&run->state->root, &change->path);
    struct gs_list_anchor *anchor = gs_twin_alloc(run->twin, 1, sizeof *anchor);
    gs_dot *dots = gs_twin_alloc(run->twin, change->dot_count, sizeof *dots);
    struct gs_change again = {
        .kind = change->kind, .index = change->index, .path = change->path, .value = change->value, .dots = dots};
    if (anchor == NULL || dots == NULL) {
        return;
    }
    if (change->kind == GS_OP_INSERT) {
        *anchor = gs_list_anchor_at(list, find_position(run, change, list));
        again.anchor = anchor->side != GS_LIST_START ? anchor : NULL;
    }
    for (uint32_t i = 0, index = 0; i < change->dot_count; i++) {
        if (gs_twin_find_element(run->twin, list, &change->dots[i], &index)) {
            gs_list_at(list, index, &dots[again.dot_count++]);
        }
    }
    qsort(dots, again.dot_count, sizeof *dots, gs_dot_order);
    if (change->kind == GS_OP_INSERT || again.dot_count > 0) {
        gs_rerun_emit(run, NULL, &again);
    }
}

/* For each real element, its index in the twin's list or UINT32_MAX. Returns NULL when out of memory. */
static uint32_t *pair(const struct gs_twin *twin, const struct gs_list *real, const struct gs_list *list,
                      struct gs_arena *arena) {
    uint32_t *partners = gs_arena_alloc(arena, ((size_t)gs_list_length(real) + 1) * sizeof *partners);
    struct gs_list_cursor cursor = {.list = real};
    gs_dot dot;
    struct gs_slice value;
    for (uint32_t i = 0; partners != NULL && gs_list_next(&cursor, &dot, &value); i++) {
        partners[i] = UINT32_MAX;
        gs_twin_find_element(twin, list, &dot, &partners[i]);
    }
    return partners;
}

/* Earlier releases compared lists by value, so an exact twin also pairs elements that are not copies. */
static void find_originals(struct gs_rerun *run, const struct gs_list *real, const struct gs_list *list) {
    struct gs_twin *twin = run->twin;
    struct gs_arena arena = {0};
    uint32_t *partners = pair(twin, real, list, &arena);
    struct gs_list_cursor cursor = {.list = real};
    struct copy copy;
    struct gs_slice value;
    int error = partners != NULL ? gs_list_pair_equal(real, list, partners, &arena) : GS_ENOMEM;
    for (uint32_t i = 0, index = 0; error == 0 && gs_list_next(&cursor, &copy.dot, &value); i++) {
        const bool is_own =
            copy.dot.at.seq == run->entry->delta->seq && gs_origin_equal(&copy.dot.origin, &run->entry->delta->origin);
        if ((is_own || run->event->is_exact) && partners[i] != UINT32_MAX && !gs_list_find(list, &copy.dot, &index) &&
            gs_ordered_find(&twin->copies, gs_dot_order, &copy.dot) == NULL) {
            gs_list_at(list, partners[i], &copy.original);
            struct copy *kept = gs_arena_copy(&twin->copies_arena, &copy, sizeof copy);
            error = kept != NULL ? gs_ordered_insert(&twin->copies, NULL, gs_dot_order, kept, kept) : GS_ENOMEM;
        }
    }
    gs_twin_check(twin, error);
    gs_arena_close(&arena);
}

void gs_rerun_find_originals(struct gs_rerun *run) {
    const struct gs_delta *delta = run->entry->delta;
    const struct gs_path *done = &(struct gs_path){0};
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        const gs_dot dot = {.origin = delta->origin, .at = {delta->seq, change->index}};
        const bool is_unknown =
            change->kind == GS_OP_INSERT && !gs_ordered_find(&run->twin->copies, gs_dot_order, &dot);
        if ((is_unknown || (run->event->is_exact && change->kind == GS_OP_DELETE)) &&
            gs_path_compare(done, &change->path) != 0) {
            done = &change->path;
            find_originals(run, find_list(run->real, done), find_list(&run->state->root, done));
        }
    }
}

int gs_twin_invert_list(void *twin, const struct gs_list *now, const struct gs_list *past, struct gs_slice past_value,
                        const struct gs_path *path, struct gs_op_list *list) {
    const uint32_t *partners = pair(twin, now, past, list->arena);
    return partners != NULL ? gs_list_diff_paired(now, path, past_value, partners, list) : GS_ENOMEM;
}
