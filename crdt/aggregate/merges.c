#include <globalstate/merges.h>

#include "crdt/aggregate/impl.h"
#include "crdt/types/entry_id.h"

const struct gs_merged_run *gs_merged_runs_to_original(const struct gs_merged_runs *runs, gs_origin *origin,
                                                       uint64_t *seq) {
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct gs_merged_run *run = &runs->items[i];
        if (*seq >= run->copy_seq && *seq - run->copy_seq < run->count) {
            *origin = run->origin;
            *seq = run->first_seq + (*seq - run->copy_seq);
            return run;
        }
    }
    return NULL;
}

const struct gs_merged_run *gs_merged_runs_find(const struct gs_merged_runs *runs, const gs_origin *origin,
                                                uint64_t seq) {
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct gs_merged_run *run = &runs->items[i];
        if (gs_origin_equal(origin, &run->origin) && seq >= run->first_seq && seq - run->first_seq < run->count) {
            return run;
        }
    }
    return NULL;
}

uint64_t gs_merged_runs_find_copy(const struct gs_merged_runs *runs, const gs_origin *origin, uint64_t seq) {
    const struct gs_merged_run *run = gs_merged_runs_find(runs, origin, seq);
    return run != NULL ? run->copy_seq + (seq - run->first_seq) : 0;
}

static const struct gs_merged_runs *find_merge(const struct gs_merged_runs *merges, const gs_origin *origin) {
    while (merges != NULL && !gs_origin_equal(&merges->origin, origin)) {
        merges = merges->next;
    }
    return merges;
}

int gs_merges_copy(const struct gs_merged_runs *merges, struct gs_arena *arena,
                   const struct gs_merged_runs **ret_copy) {
    const struct gs_merged_runs *list = NULL;
    for (; merges != NULL; merges = merges->next) {
        if (find_merge(list, &merges->origin) == NULL) {
            struct gs_merged_runs copy = *merges;
            copy.items = gs_arena_copy(arena, copy.items, copy.count * sizeof *copy.items);
            copy.needs = gs_arena_copy(arena, copy.needs, copy.need_count * sizeof *copy.needs);
            copy.next = list;
            list = gs_arena_copy(arena, &copy, sizeof copy);
            if (list == NULL || copy.items == NULL || copy.needs == NULL) {
                return GS_ENOMEM;
            }
        }
    }
    *ret_copy = list;
    return 0;
}

const struct gs_merged_run *gs_merges_show(const struct gs_merged_runs *merges, gs_dot *dot) {
    const struct gs_merged_runs *merge = find_merge(merges, &dot->origin);
    return merge != NULL ? gs_merged_runs_to_original(merge, &dot->origin, &dot->at.seq) : NULL;
}

/* Several origins can declare a copy of one event, but all except one have ended before it. */
bool gs_merges_resolve(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate, gs_dot *id) {
    gs_dot original = *id;
    gs_merges_show(merges, &original);
    for (; merges != NULL; merges = merges->next) {
        const uint64_t seq = gs_merged_runs_find_copy(merges, &original.origin, original.at.seq);
        if (seq > 0 && seq <= gs_context_seq(gs_aggregate_context(aggregate), &merges->origin)) {
            *id = (gs_dot){merges->origin, {seq, id->at.index}};
            return true;
        }
    }
    return false;
}

/* A guard's path can name an entry of a log. The same text as the key of a map is the client's own, and stays. */
static int resolve_path(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate,
                        struct gs_arena *arena, struct gs_path *path) {
    for (uint32_t i = 1; i < path->depth; i++) {
        gs_dot id;
        const bool is_merged = gs_entry_id_parse(path->names[i], &id) && gs_merges_resolve(merges, aggregate, &id);
        const struct gs_field *field =
            is_merged ? gs_dot_map_shown_at(&aggregate->root, &(struct gs_path){i, path->names}) : NULL;
        if (field != NULL && field->type == GS_TYPE_LOG) {
            struct gs_slice *names = gs_arena_copy(arena, path->names, path->depth * sizeof *names);
            path->names = names;
            return names != NULL ? gs_entry_id_format(&id, arena, &names[i]) : GS_ENOMEM;
        }
    }
    return 0;
}

int gs_merges_resolve_ops(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate,
                          struct gs_arena *arena, const struct gs_op **ops, uint32_t count) {
    struct gs_op *copy = NULL;
    for (uint32_t i = 0; merges != NULL && i < count; i++) {
        struct gs_op op = (*ops)[i];
        gs_dot id = op.ids != NULL && op.kind != GS_OP_RESTORE ? *op.ids : (gs_dot){0};
        int error = op.kind == GS_OP_REQUIRE ? resolve_path(merges, aggregate, arena, &op.path) : 0;
        if (id.at.seq > 0 && gs_merges_resolve(merges, aggregate, &id)) {
            op.ids = gs_arena_copy(arena, &id, sizeof id);
            error = op.ids != NULL ? error : GS_ENOMEM;
        }
        if (op.ids != (*ops)[i].ids || op.path.names != (*ops)[i].path.names) {
            copy = copy != NULL ? copy : gs_arena_copy(arena, *ops, count * sizeof *copy);
            if (error != 0 || copy == NULL) {
                return GS_ENOMEM;
            }
            copy[i] = op;
            *ops = copy;
        }
    }
    return 0;
}
