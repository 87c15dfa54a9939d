/* Computes the operations that lead from the real state to its twin. */
#include "crdt/aggregate/inverse.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/twin/impl.h"
#include "crdt/types/elements.h"

#include <globalstate/attempts.h>
#include <globalstate/traits.h>

static struct gs_memory *const libc = NULL;

static const struct gs_counter *find_counter(const struct gs_aggregate *state, const struct gs_path *path) {
    static const struct gs_counter nothing;
    const struct gs_field *field = gs_dot_map_field_at(&state->root, path, GS_TYPE_COUNTER);
    return field != NULL ? &field->store.counter : &nothing;
}

/* Marks an increment as reverted in the line of its origin, before the increment is applied. */
static void revert(struct gs_twin *twin, const struct gs_delta *delta, const struct gs_change *increment) {
    const struct gs_counter *counter = find_counter(twin->base, &increment->path);
    const gs_point at = {delta->seq, increment->index};
    const int64_t before = increment->fresh ? 0 : increment->before;
    struct gs_step steps[] = {{.to = gs_point_before(at), .amount = before},
                              {.to = at, .turn = 1, .amount = before + increment->by}};
    for (uint32_t i = 0; !increment->fresh && i < counter->count; i++) {
        steps->to =
            gs_origin_equal(&counter->tallies[i].origin, &delta->origin) ? counter->tallies[i].last.at : steps->to;
    }
    struct gs_line line = {.id = delta->origin, .count = 2, .steps = steps};
    const struct gs_change change = {
        .kind = GS_OP_INCREMENT_ONCE, .path = increment->path, .once = &(struct gs_once){.lines = &line, .count = 1}};
    gs_twin_apply(twin, twin->base, delta, &delta->origin, &change);
}

/* Gives the counters of the base state all real increments, with the omitted ones reverted. */
static void list_increments(struct gs_twin *twin) {
    for (const struct gs_twin_entry *entry = twin->entries; entry != NULL && entry < twin->entries + twin->count;
         entry++) {
        for (uint32_t i = 0; i < entry->delta->count; i++) {
            const struct gs_change *change = &entry->delta->changes[i];
            if (change->kind == GS_OP_INCREMENT && entry->is_omitted) {
                revert(twin, entry->delta, change);
            }
            if (change->kind == GS_OP_INCREMENT || (change->kind == GS_OP_INCREMENT_ONCE && !entry->is_omitted)) {
                gs_twin_apply(twin, twin->base, entry->delta, &entry->delta->origin, change);
            }
        }
    }
}

/* The operation names the real increments and grants that it reverts, so that it counts once if several regions write
 * it, and not at all beside a removal. Only the remaining difference is a plain amount. */
static int invert_counter(void *context, const union gs_store *now, bool alive, const union gs_store *past,
                          const struct gs_path *path, struct gs_op_list *list) {
    const struct gs_twin *twin = context;
    struct gs_counter wanted = *find_counter(twin->base, path);
    const struct gs_once *grants = past->counter.once;
    const struct gs_line *restored = alive ? gs_once_find(now->counter.once, true, &gs_once_restored) : NULL;
    struct gs_once lines = {0};
    int error = restored != NULL ? gs_once_join_line(&lines, libc, restored) : 0;
    for (uint32_t i = 0; error == 0 && grants != NULL && i < grants->count && grants->lines[i].series; i++) {
        const struct gs_line *line = &grants->lines[i];
        error = gs_origin_equal(&line->id, &gs_once_restored) ? 0 : gs_once_join_line(&lines, libc, line);
    }
    for (uint32_t i = 0; error == 0 && wanted.once != NULL && i < wanted.once->count; i++) {
        error = wanted.once->lines[i].series ? 0 : gs_once_join_line(&lines, libc, &wanted.once->lines[i]);
    }
    wanted.once = &lines;
    error = error != 0 ? error : gs_counter_invert_to(now, alive, &wanted, gs_counter_sum(&past->counter), path, list);
    gs_once_close(&lines, libc);
    return error;
}

/* Returns 0 if the field that `creation` makes is absent, 2 if it stays when it is emptied, and otherwise 1. */
static int rate_presence(const struct gs_dot_map *root, const struct gs_change *creation) {
    if (creation->path.depth == 0) {
        return gs_root_is_alive(root) ? 1 + (root->presence.count > 0) : 0;
    }
    const struct gs_field *field = gs_dot_map_shown_at(root, &creation->path);
    if (field == NULL || !gs_type_has(field->type, GS_TRAIT_COLLECTION)) {
        return 0;
    }
    return 1 + (field->type == GS_TYPE_MAP ? field->store.map->presence.count > 0 : field->presence != NULL);
}

/* No operation removes only the presence of a field. A map that was created with members is an object, whose remains
 * gs_twin_visit_places reports. */
static void doubt_creations(struct gs_twin *twin, const struct gs_delta *delta, const struct gs_aggregate *now) {
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count; change++) {
        const struct gs_path *path = &change->path;
        const bool is_filled = change + 1 < delta->changes + delta->count && change[1].path.depth > path->depth &&
                               gs_path_compare(&(struct gs_path){path->depth, change[1].path.names}, path) == 0;
        if ((change->kind == GS_OP_CREATE || (change->kind == GS_OP_MAKE_MAP && !is_filled)) &&
            rate_presence(&twin->merged->root, change) == 1 && rate_presence(&now->root, change) == 2) {
            gs_twin_doubt(twin, path, "creation_kept");
        }
    }
}

static bool has_restored_long_element(const struct gs_field *set, const struct gs_field *real) {
    struct gs_ordered_cursor cursor = {.ordered = &set->store.elements};
    bool any = false;
    for (const struct gs_element *element; !any && (element = gs_ordered_next(&cursor)) != NULL;) {
        any = element->length > GS_ATTEMPT_BYTES_MAX &&
              (real == NULL || gs_elements_find(&real->store.elements, gs_element_value(element)) == NULL);
    }
    return any;
}

/* Records the sets below the first `depth` names in which a later event may have had an attempt that was too long. */
static void doubt_sets(struct gs_twin *twin, const struct gs_dot_map *map, const struct gs_aggregate *now,
                       struct gs_slice *names, uint32_t depth) {
    const struct gs_path path = {depth + 1, names};
    for (const struct gs_field *f = NULL; (f = gs_level_next_shown(map, f, depth)) != NULL;) {
        names[depth] = gs_field_name(f);
        if (!gs_twin_is_touched(twin, names[0])) {
            continue;
        }
        if (f->type == GS_TYPE_SET && has_restored_long_element(f, gs_dot_map_field_at(&now->root, &path, f->type))) {
            gs_twin_doubt(twin, &path, "long_value");
        } else if (f->type == GS_TYPE_MAP && path.depth < GS_PATH_DEPTH_MAX) {
            doubt_sets(twin, f->store.map, now, names, depth + 1);
        }
    }
}

static bool may_differ(void *twin, struct gs_slice name) {
    return gs_twin_is_touched(twin, name);
}

int gs_twin_finish(struct gs_twin *twin, const struct gs_aggregate *now, struct gs_arena *arena, struct gs_op **ret_ops,
                   uint32_t *ret_count, struct gs_aggregate **ret_target, struct gs_problem *problem) {
    const struct gs_inverse_guide guide = {.context = twin,
                                           .may_differ = may_differ,
                                           .invert_counter = invert_counter,
                                           .invert_list = gs_twin_invert_list};
    if (gs_twin_state(twin) == NULL) {
        return twin->error;
    }
    struct gs_twin_entry last = {.delta = &(struct gs_delta){.seq = 1}};
    struct gs_rerun run = {.twin = twin, .entry = &last, .state = twin->merged, .real = &now->root};
    for (uint32_t i = 0; i < twin->count; i++) {
        if (twin->entries[i].is_omitted) {
            doubt_creations(twin, twin->entries[i].delta, now);
        }
    }
    if (twin->has_rerun) {
        doubt_sets(twin, &twin->merged->root, now, (struct gs_slice[GS_PATH_DEPTH_MAX]){0}, 0);
    }
    list_increments(twin);
    const bool is_settled = gs_twin_check(twin, gs_rerun_settle_rights(&run, problem));
    twin->is_all_touched |= !gs_aggregate_exists(now); /* `now` may predict a deletion that is not among the events */
    if (is_settled && gs_twin_check(twin, gs_aggregate_inverse_guided(now, twin->merged, &guide, arena, ret_ops,
                                                                      ret_count, problem))) {
        *ret_target = twin->merged;
        twin->merged = NULL;
    }
    return twin->error;
}
