/* Decides what a change removes in the twin.
 *
 * Normally that is all that its writer sees there. A write with an older base, a part of a large removal and a removal
 * after an expiry spare some of what their region had applied, and they spare it in the twin too. */
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/twin/impl.h"

#include <stdlib.h>

struct dots {
    const gs_dot *items; /* sorted */
    uint32_t count;
};

static bool has_dot(struct dots dots, const gs_dot *dot) {
    return dots.count > 0 && bsearch(dot, dots.items, dots.count, sizeof *dot, gs_dot_order) != NULL;
}

/* The history does not say whether an older base had a value that only the twin shows. It is taken to have had it if it
 * had a write of an omitted event, or all that the real history has in that place. */
static void restrict_dots(struct gs_rerun *run, const struct gs_path *path, const gs_dot **dots, uint32_t *count,
                          struct dots full, struct dots recorded) {
    bool is_full = full.count == recorded.count;
    bool saw_omitted = false;
    for (uint32_t i = 0; i < recorded.count; i++) {
        is_full = is_full && has_dot(full, &recorded.items[i]);
        saw_omitted = saw_omitted || gs_context_contains(&run->twin->omitted, &recorded.items[i]);
    }
    gs_dot *kept = run->spares ? gs_twin_alloc(run->twin, *count, sizeof *kept) : NULL;
    if (kept == NULL) {
        return;
    }
    uint32_t length = 0;
    for (uint32_t i = 0; i < *count; i++) {
        const gs_dot *dot = &(*dots)[i];
        const bool is_unknown = !has_dot(recorded, dot) && !has_dot(full, dot);
        if (is_unknown && !(is_full && saw_omitted)) {
            gs_twin_doubt(run->twin, path, "older_base");
        }
        if (is_full || has_dot(recorded, dot) || (is_unknown && saw_omitted)) {
            kept[length++] = *dot;
        }
    }
    *dots = kept;
    *count = length;
}

static gs_point find_mark(const struct gs_cleared *node, const gs_origin *origin) {
    for (uint32_t i = 0; i < node->mark_count; i++) {
        if (gs_origin_equal(&node->marks[i].origin, origin)) {
            return node->marks[i].at;
        }
    }
    return (gs_point){0};
}

static bool is_really_fresh(const struct gs_delta *delta, uint32_t index) {
    bool is_fresh = false;
    for (uint32_t i = 0; i < delta->count && !is_fresh; i++) {
        is_fresh = delta->changes[i].index == index && delta->changes[i].fresh;
    }
    return is_fresh;
}

/* Moves a mark of the twin back to `to`. Returns false if it then cancels nothing. Sets `*ret_passes_restored` if it
 * passes increments that the real counter had lost. */
static bool rewind_mark(const struct gs_twin *twin, struct gs_counter_mark *mark, gs_point to,
                        bool *ret_passes_restored) {
    const struct gs_change *last = NULL;
    for (uint32_t i = twin->count; i-- > 0;) {
        const struct gs_twin_entry *entry = &twin->entries[i];
        for (uint32_t j = gs_origin_equal(&entry->delta->origin, &mark->origin) ? entry->step_count : 0; j-- > 0;) {
            const struct gs_change *change = entry->steps[j].change;
            const gs_point at = {entry->delta->seq, change->index};
            last = last == NULL && gs_point_compare(at, mark->at) == 0 ? change : last;
            if (last == NULL || change->kind != last->kind || gs_path_compare(&change->path, &last->path) != 0 ||
                gs_slice_compare(change->member, last->member) != 0) {
                continue;
            }
            if (gs_point_compare(at, to) <= 0 || change->fresh) {
                *mark =
                    (struct gs_counter_mark){.origin = mark->origin, .at = at, .total = change->before + change->by};
                return gs_point_compare(at, to) <= 0;
            }
            mark->total = change->before;
            *ret_passes_restored |= is_really_fresh(entry->delta, change->index);
        }
    }
    mark->at = to;
    return to.seq > 0;
}

static void restrict_marks(struct gs_rerun *run, const struct gs_path *path, struct gs_cleared *node,
                           const struct gs_cleared *full, const struct gs_cleared *recorded) {
    struct gs_counter_mark *kept = gs_twin_alloc(run->twin, node->mark_count, sizeof *kept);
    uint32_t length = 0;
    for (uint32_t i = 0; kept != NULL && i < node->mark_count; i++) {
        struct gs_counter_mark *mark = &kept[length];
        *mark = node->marks[i];
        const gs_point end = find_mark(recorded, &mark->origin);
        if (gs_point_compare(end, find_mark(full, &mark->origin)) == 0 || gs_point_compare(mark->at, end) <= 0) {
            length++;
            continue;
        }
        struct gs_counter_mark rewound = *mark;
        bool spares_restored = false;
        const bool cancels = rewind_mark(run->twin, &rewound, end, &spares_restored);
        if (spares_restored) {
            gs_twin_doubt(run->twin, path, "older_base");
        }
        if (end.seq > gs_context_seq(&run->twin->base->context, &mark->origin)) {
            *mark = rewound;
            length += cancels;
        } else { /* the twin and the real history share the increments of the base state */
            for (uint32_t j = 0; j < recorded->mark_count; j++) {
                *mark = gs_origin_equal(&recorded->marks[j].origin, &mark->origin) ? recorded->marks[j] : *mark;
            }
            length += end.seq > 0;
        }
    }
    node->marks = kept;
    node->mark_count = length;
}

static int compare_nodes(const void *a, const void *b) {
    const struct gs_cleared *left = a;
    const struct gs_cleared *right = b;
    const int order = gs_slice_compare(left->name, right->name);
    return order != 0 ? order : (int)left->type - (int)right->type;
}

static const struct gs_cleared *find_child(const struct gs_cleared *parent, const struct gs_cleared *like) {
    static const struct gs_cleared nothing;
    const struct gs_cleared *found =
        parent->child_count > 0 ? bsearch(like, parent->children, parent->child_count, sizeof *like, compare_nodes)
                                : NULL;
    return found != NULL ? found : &nothing;
}

static void restrict_node(struct gs_rerun *run, const struct gs_path *path, struct gs_cleared *node,
                          const struct gs_cleared *full, const struct gs_cleared *recorded) {
    restrict_dots(run, path, &node->dots, &node->dot_count, (struct dots){full->dots, full->dot_count},
                  (struct dots){recorded->dots, recorded->dot_count});
    restrict_dots(run, path, &node->presence, &node->presence_count,
                  (struct dots){full->presence, full->presence_count},
                  (struct dots){recorded->presence, recorded->presence_count});
    if (node->mark_count > 0) {
        restrict_marks(run, path, node, full, recorded);
    }
    if (full->once != NULL &&
        (recorded->once == NULL || gs_once_effect(full->once) != gs_once_effect(recorded->once))) {
        gs_twin_doubt(run->twin, path, "older_base");
        node->once = recorded->once;
    } else if (run->spares && node->once != NULL && full->once == NULL && recorded->once == NULL) {
        gs_twin_doubt(run->twin, path, "older_base"); /* the base may have preceded these restored increments */
    }
    for (uint32_t i = 0; i < node->child_count; i++) {
        struct gs_cleared *child = (struct gs_cleared *)&node->children[i];
        restrict_node(run, path, child, find_child(full, child), find_child(recorded, child));
    }
}

/* True if `recorded` lacks a dot or an increment of `full`. */
static bool spares_any(const struct gs_cleared *full, const struct gs_cleared *recorded) {
    bool spares = full->dot_count != recorded->dot_count || full->presence_count != recorded->presence_count;
    for (uint32_t i = 0; !spares && i < full->dot_count; i++) {
        spares = gs_dot_compare(&full->dots[i], &recorded->dots[i]) != 0;
    }
    for (uint32_t i = 0; !spares && i < full->presence_count; i++) {
        spares = gs_dot_compare(&full->presence[i], &recorded->presence[i]) != 0;
    }
    for (uint32_t i = 0; !spares && i < full->mark_count; i++) {
        spares = gs_point_compare(find_mark(recorded, &full->marks[i].origin), full->marks[i].at) != 0;
    }
    for (uint32_t i = 0; !spares && i < full->child_count; i++) {
        spares = spares_any(&full->children[i], find_child(recorded, &full->children[i]));
    }
    return spares;
}

static struct gs_cleared node_of(const struct gs_change *change) {
    return (struct gs_cleared){.dots = change->dots,
                               .dot_count = change->dot_count,
                               .marks = change->marks,
                               .mark_count = change->mark_count,
                               .children = change->cleared,
                               .child_count = change->cleared_count};
}

/* True if the node has a write that only the twin has, such as that of an attempt. */
static bool has_spare_dot(const struct gs_cleared *node) {
    bool any = false;
    for (uint32_t i = 0; i < node->dot_count && !any; i++) {
        any = node->dots[i].at.index >= FIRST_SPARE_INDEX;
    }
    for (uint32_t i = 0; i < node->child_count && !any; i++) {
        any = has_spare_dot(&node->children[i]);
    }
    return any;
}

void gs_rerun_restrict(struct gs_rerun *run, struct gs_change *change, const struct gs_change *full,
                       const struct gs_change *recorded) {
    struct gs_cleared nodes[] = {node_of(change), node_of(full), node_of(recorded)};
    /* A removal with an older base looks current if the writes after that base had already been removed. */
    run->spares = spares_any(&nodes[1], &nodes[2]) || spares_any(&nodes[2], &nodes[1]) ||
                  (run->event->may_have_base && change->kind == GS_OP_UNSET);
    if (run->event->may_have_base &&
        has_spare_dot(&nodes[0])) { /* the history does not show whether the base had that attempt */
        gs_twin_doubt(run->twin, &change->path, "older_base");
    }
    restrict_node(run, &change->path, &nodes[0], &nodes[1], &nodes[2]);
    change->dots = nodes[0].dots;
    change->dot_count = nodes[0].dot_count;
    change->marks = nodes[0].marks;
    change->mark_count = nodes[0].mark_count;
}

struct gs_change gs_twin_collect(struct gs_twin *twin, const struct gs_dot_map *root, const struct gs_path *path,
                                 int type) {
    struct gs_collecting all = {.arena = &twin->arena, .left = SIZE_MAX, .leaves_rights = true};
    struct gs_cleared nodes[GS_TYPE_COUNT] = {{.type = GS_TYPE_MAP}};
    struct gs_change unset = {.kind = GS_OP_UNSET, .path = *path};
    if (path->depth == 0) {
        unset.cleared_count = gs_dot_map_is_alive(root) && gs_twin_check(twin, gs_dot_map_collect(root, &all, nodes));
    } else if (gs_dot_map_shown_at(root, path) != NULL) {
        const struct gs_dot_map *parent = gs_dot_map_parent(root, path);
        for (const struct gs_field *f = NULL; (f = gs_dot_map_next_named(parent, path->names[path->depth - 1], f));) {
            if ((type == 0 || f->type == type) &&
                gs_twin_check(twin, gs_field_collect(f, &all, &nodes[unset.cleared_count]))) {
                nodes[unset.cleared_count++].name = (struct gs_slice){0};
            }
        }
    }
    struct gs_cleared *copy = gs_twin_alloc(twin, unset.cleared_count, sizeof *copy);
    unset.cleared = copy != NULL ? memcpy(copy, nodes, unset.cleared_count * sizeof *copy) : NULL;
    unset.cleared_count = copy != NULL ? unset.cleared_count : 0;
    return unset;
}

/* Takes `like` out of an unset of the whole aggregate that gs_twin_collect has made. */
static void drop_child(const struct gs_change *unset, const struct gs_cleared *like) {
    struct gs_cleared *root = (struct gs_cleared *)unset->cleared;
    struct gs_cleared *child = unset->cleared_count > 0 ? (struct gs_cleared *)find_child(root, like) : NULL;
    if (child != NULL && child->dot_count > 0) {
        root->child_count--;
        memmove(child, child + 1, (size_t)(root->children + root->child_count - child) * sizeof *child);
    }
}

/* A deletion that retains the expiry time does so in the twin too. That is no sign of an older base. */
static void retain_expiry(const struct gs_change *unset, const struct gs_change *full,
                          const struct gs_change *recorded) {
    const struct gs_cleared expiry = {.name = gs_expiry_path.names[0], .type = GS_TYPE_REGISTER};
    if (full->path.depth == 0 && full->cleared_count > 0 && recorded->cleared_count > 0 &&
        find_child(full->cleared, &expiry)->dot_count > 0 && find_child(recorded->cleared, &expiry)->dot_count == 0) {
        drop_child(unset, &expiry);
        drop_child(full, &expiry);
    }
}

void gs_rerun_remove(struct gs_rerun *run, const struct gs_path *path, int type, const struct gs_change *recorded) {
    const bool is_real = recorded != NULL && recorded->cleared_count > 0;
    struct gs_change unset = gs_twin_collect(run->twin, &run->state->root, path, type);
    gs_rerun_review_removal(run, path, recorded == NULL);
    if (recorded != NULL) {
        const struct gs_change full = gs_twin_collect(run->twin, run->real, path, type);
        retain_expiry(&unset, &full, recorded);
        gs_rerun_restrict(run, &unset, &full, recorded);
    }
    if (unset.cleared_count > 0) {
        run->depends |= !is_real;
        unset.index = is_real ? recorded->index : run->spare_index++;
        gs_rerun_emit(run, NULL, &unset);
    }
    gs_rerun_discard_rights(run, path);
}
