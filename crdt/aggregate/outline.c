#include "crdt/aggregate/outline.h"

#include "crdt/aggregate/preparing.h"
#include "crdt/list/list.h"

struct gs_outlined_name {
    struct gs_slice name;
    bool is_copied;
    const struct gs_field *list; /* not copied, although the only change under the name edits it; or NULL */
    uint32_t list_length;        /* after that change */
};

uint32_t gs_field_count_entries(const struct gs_field *field) {
    const struct gs_type_entries *entries = field ? gs_field_ops(field)->entries : NULL;
    if (!entries) {
        return 0;
    }
    return field->type == GS_TYPE_MAP ? gs_dot_map_count_shown(field->store.map) : entries->count(&field->store);
}

static const struct gs_field *find(const struct gs_dot_map *map, struct gs_slice name, int type) {
    return map ? gs_dot_map_find(map, name, type) : NULL;
}

static const struct gs_dot_map *enter(const struct gs_dot_map *map, struct gs_slice name) {
    const struct gs_field *field = find(map, name, GS_TYPE_MAP);
    return field ? field->store.map : NULL;
}

/* The field of this type at the path, whether it is shown or not; or NULL. */
static const struct gs_field *find_at(const struct gs_dot_map *map, const struct gs_path *path, int type) {
    for (uint32_t i = 0; i + 1 < path->depth; i++) {
        map = enter(map, path->names[i]);
    }
    return find(map, path->names[path->depth - 1], type);
}

static bool is_under(const struct gs_change *change, struct gs_slice name) {
    return change->path.depth > 0 && gs_slice_compare(change->path.names[0], name) == 0;
}

/* True if the change edits a list that has elements before and after it, and its new length is certain. */
static bool measure_list(const struct gs_outline *outline, const struct gs_change *change,
                         struct gs_outlined_name *entry) {
    bool edits = change->kind == GS_OP_INSERT || change->kind == GS_OP_DELETE;
    const struct gs_field *field = edits ? find_at(&outline->aggregate->root, &change->path, GS_TYPE_LIST) : NULL;
    const struct gs_list *list = field ? field->store.list : NULL;
    uint32_t length = gs_list_length(list);
    uint32_t index = 0;
    if (length <= change->dot_count || length != gs_list_alive(list) ||
        gs_context_seq(&outline->aggregate->context, &outline->delta->origin) >= outline->delta->seq) {
        return false;
    }
    if (change->kind == GS_OP_INSERT) {
        const struct gs_list_anchor *anchor = change->anchor;
        if (anchor && anchor->side != GS_LIST_START && !gs_list_find(list, &anchor->dot, &index)) {
            return false;
        }
        length += gs_change_last_index(change) - change->index + 1;
    }
    for (uint32_t i = 0; change->kind == GS_OP_DELETE && i < change->dot_count; i++) {
        length -= gs_list_find(list, &change->dots[i], &index);
    }
    entry->list = field;
    entry->list_length = length;
    return true;
}

/* An op that needs the same entries as the change. A change of the season needs the whole leaderboard, as a `create`
 * does. `again` prevents a field from being lent instead of copied. */
static struct gs_op op_like(const struct gs_outline *outline, const struct gs_change *change) {
    bool is_score = gs_type_of_kind((int)change->kind) == GS_TYPE_LEADERBOARD;
    const struct gs_field *board =
        is_score ? find_at(&outline->aggregate->root, &change->path, GS_TYPE_LEADERBOARD) : NULL;
    bool needs_all = change->kind == GS_OP_RESET ||
                     (board && change->kind != GS_OP_STRIKE && board->store.map->season != gs_season_of(change));
    return (struct gs_op){.kind = needs_all ? GS_OP_CREATE : change->kind,
                          .path = change->path,
                          .value = change->value,
                          .member = change->member,
                          .once = change->once,
                          .again = change};
}

static int copy_entries(struct gs_outline *outline, struct gs_dot_map *into, const struct gs_op *ops, uint32_t count) {
    struct gs_preparing preparing = {.view = &outline->aggregate->root, .memory = outline->memory};
    return gs_preparing_copy(&preparing, into, ops, count, true);
}

static bool is_copied_in_part(int type) {
    return type == GS_TYPE_MAP || type == GS_TYPE_SET || type == GS_TYPE_LEADERBOARD;
}

/* Copies what the `count` changes under the name need, and applies them. */
static int apply_under(struct gs_outline *outline, struct gs_slice name, uint32_t count) {
    const struct gs_delta *delta = outline->delta;
    struct gs_op *ops = gs_memory_alloc(outline->memory, count * sizeof(*ops));
    if (!ops) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0, made = 0; i < delta->count; i++) {
        if (is_under(&delta->changes[i], name)) {
            ops[made++] = op_like(outline, &delta->changes[i]);
        }
    }
    bool needs_before = false;
    for (const struct gs_field *f = NULL; (f = gs_dot_map_next_named(&outline->aggregate->root, name, f));) {
        needs_before = needs_before || is_copied_in_part(f->type);
    }
    int error = needs_before ? copy_entries(outline, &outline->before, ops, count) : 0;
    error = error != 0 ? error : copy_entries(outline, &outline->after, ops, count);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        const struct gs_applying applying = {.memory = outline->memory,
                                             .dot = {.origin = delta->origin, .at = {delta->seq, ops[i].again->index}},
                                             .clock = delta->clock,
                                             .change = ops[i].again};
        error = gs_dot_map_apply(&outline->after, &applying);
    }
    gs_memory_free(outline->memory, ops, count * sizeof(*ops));
    return error;
}

/* NULL when out of memory. */
static const struct gs_outlined_name *obtain_name(struct gs_outline *outline, struct gs_slice name) {
    for (uint32_t i = outline->count; i > 0; i--) {
        if (gs_slice_compare(outline->names[i - 1].name, name) == 0) {
            return &outline->names[i - 1];
        }
    }
    const struct gs_change *last = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < outline->delta->count; i++) {
        if (is_under(&outline->delta->changes[i], name)) {
            last = &outline->delta->changes[i];
            count++;
        }
    }
    struct gs_outlined_name entry = {.name = name};
    entry.is_copied = count > 1 || (count == 1 && !measure_list(outline, last, &entry));
    if (gs_array_grow(outline->memory, &outline->names, outline->count, &outline->capacity, 4, sizeof(entry)) != 0 ||
        (entry.is_copied && apply_under(outline, name, count) != 0)) {
        return NULL;
    }
    outline->names[outline->count] = entry;
    return &outline->names[outline->count++];
}

static bool has_name(const struct gs_dot_map *map, struct gs_slice name) {
    return map && gs_dot_map_next_named(map, name, NULL);
}

/* True if the copies decide what is at the path: the changes have touched each of its names. */
static bool is_touched(const struct gs_outline *outline, const struct gs_path *path) {
    const struct gs_dot_map *before = &outline->before;
    const struct gs_dot_map *after = &outline->after;
    bool touched = true;
    for (uint32_t i = 1; i < path->depth && touched; i++) {
        before = enter(before, path->names[i - 1]);
        after = enter(after, path->names[i - 1]);
        touched = has_name(before, path->names[i]) || has_name(after, path->names[i]);
    }
    return touched;
}

static uint32_t count_copied(const struct gs_field *copy) {
    return copy && gs_field_ops(copy)->entries ? gs_field_ops(copy)->entries->count(&copy->store) : 0;
}

int gs_outline_find(struct gs_outline *outline, const struct gs_path *path, bool counts,
                    struct gs_outlined *ret_found) {
    const struct gs_dot_map *root = &outline->aggregate->root;
    const struct gs_outlined_name *entry = obtain_name(outline, path->names[0]);
    if (!entry) {
        return GS_ENOMEM;
    }
    bool touched = entry->is_copied && is_touched(outline, path);
    const struct gs_field *field = gs_dot_map_shown_at(touched ? &outline->after : root, path);
    struct gs_outlined found = {.field = field, .is_complete = true};
    if (field && touched) {
        found.is_complete = !is_copied_in_part(field->type);
        found.entries = counts ? count_copied(field) : 0;
        if (counts && !found.is_complete) { /* the entries that were not copied */
            found.entries += gs_field_count_entries(find_at(root, path, field->type)) -
                             count_copied(find_at(&outline->before, path, field->type));
        }
    } else if (field) {
        found.is_complete = !entry->list || (field != entry->list && field->type != GS_TYPE_MAP);
        found.entries = field == entry->list ? entry->list_length : counts ? gs_field_count_entries(field) : 0;
    }
    *ret_found = found;
    return 0;
}

void gs_outline_close(struct gs_outline *outline) {
    gs_dot_map_close(&outline->before, outline->memory);
    gs_dot_map_close(&outline->after, outline->memory);
    gs_memory_free(outline->memory, outline->names, outline->capacity * sizeof(*outline->names));
}
