/* Plans and applies the purge of a list, and keeps the inserts of an old base away from purged positions. */
#include "crdt/list/purge.h"

#include "crdt/list/impl.h"

#include <globalstate/codec.h>

enum { SPANS_AN_ELEMENT = 4 }; /* about the most that a purge leaves */

uint32_t gs_list_count_spans(const struct gs_list *list) {
    return list != NULL ? list->live + list->archive.count : 0;
}

bool gs_list_is_crowded(const struct gs_list *list, uint32_t divisor) {
    return gs_list_count_spans(list) >=
           (GS_LIST_PURGE_SPANS + ((uint64_t)SPANS_AN_ELEMENT * gs_list_alive(list))) / divisor;
}

/* What a purge does with one span. */
struct plan {
    uint32_t moves_to; /* one more than the new parent, or 0 */
    uint8_t ways;      /* its children that are alive or have live descendants, at most 2 */
    bool is_needed;    /* it is alive or has a live descendant */
    bool stays;
};

/* Gives the first, second and last element of each deleted span a span of its own. No other one can have to stay. */
static int split_deleted(struct gs_list *list, struct gs_memory *memory) {
    int error = 0;
    for (uint32_t i = 0, count = list->span_count, later = 0; i < count && error == 0; i++) {
        const uint32_t cuts[] = {list->spans[i].length - 1, 2, 1};
        for (size_t j = 0; j < sizeof cuts / sizeof *cuts && error == 0; j++) {
            if ((list->spans[i].flags & GS_SPAN_DELETED) != 0 && cuts[j] > 0 && cuts[j] < list->spans[i].length) {
                error = gs_list_split(list, memory, i, cuts[j], &later);
            }
        }
    }
    return error;
}

static bool is_junction(const struct gs_list *list, const struct plan *plans, uint32_t span) {
    return span == GS_SPAN_NONE || gs_span_is_alive(&list->spans[span]) || plans[span].ways > 1;
}

/* Returns the highest ancestor below the next junction that can replace the span's parent, or that parent. It must have
 * the span on the same side, and a smaller dot than the parent, because concurrent purges keep the smallest. */
static uint32_t find_parent(const struct gs_list *list, const struct plan *plans, uint32_t span) {
    uint32_t best = list->spans[span].parent;
    if (is_junction(list, plans, best)) {
        return best;
    }
    const gs_dot parent = gs_span_dot(list, best, 0);
    for (const struct gs_span *below = &list->spans[best]; !is_junction(list, plans, below->parent);
         below = &list->spans[below->parent]) {
        const gs_dot dot = gs_span_dot(list, below->parent, 0);
        if (((below->flags ^ list->spans[span].flags) & GS_SPAN_BEFORE) == 0 && gs_dot_compare(&dot, &parent) < 0) {
            best = below->parent;
        }
    }
    return best;
}

static void plan_spans(const struct gs_list *list, uint32_t moves_left, struct plan *plans) {
    for (uint32_t i = 0; i < list->span_count; i++) {
        for (uint32_t at = i; gs_span_is_alive(&list->spans[i]) && at != GS_SPAN_NONE && !plans[at].is_needed;) {
            plans[at].is_needed = true;
            at = list->spans[at].parent;
            if (at != GS_SPAN_NONE && plans[at].ways < 2) {
                plans[at].ways++;
            }
        }
    }
    for (uint32_t i = GS_SPAN_NONE; (i = gs_list_next_by_dot(list, i)) != GS_SPAN_NONE;) {
        for (uint32_t at = i; gs_span_is_alive(&list->spans[i]) && at != GS_SPAN_NONE && !plans[at].stays;) {
            const uint32_t parent = moves_left > 0 ? find_parent(list, plans, at) : list->spans[at].parent;
            if (parent != list->spans[at].parent) {
                plans[at].moves_to = parent + 1;
                moves_left--;
            }
            plans[at].stays = true;
            at = parent;
        }
    }
}

static int write_plans(const struct gs_list *list, const struct plan *plans, uint32_t most, struct gs_arena *arena,
                       struct gs_change *purge) {
    const size_t size = (2 * (size_t)list->live < most ? 2 * (size_t)list->live : most) * sizeof(gs_dot);
    gs_dot *bounds = gs_arena_alloc(arena, size);
    gs_dot *moves = gs_arena_alloc(arena, size);
    if (bounds == NULL || moves == NULL) {
        return GS_ENOMEM;
    }
    uint32_t author = GS_SPAN_NONE; /* of the range that is open */
    for (uint32_t i = GS_SPAN_NONE; (i = gs_list_next_by_dot(list, i)) != GS_SPAN_NONE;) {
        const struct gs_span *span = &list->spans[i];
        if (plans[i].moves_to > 0) {
            moves[purge->id_count++] = gs_span_dot(list, i, 0);
            moves[purge->id_count++] = gs_span_dot(list, plans[i].moves_to - 1, 0);
        }
        if (plans[i].stays || gs_span_point(span, span->length - 1).index == UINT32_MAX ||
            (span->author != author && purge->dot_count + 2 > most)) {
            author = GS_SPAN_NONE;
            continue;
        }
        if (span->author != author) {
            author = span->author;
            bounds[purge->dot_count] = gs_span_dot(list, i, 0);
            purge->dot_count += 2;
        }
        bounds[purge->dot_count - 1] = gs_span_dot(list, i, span->length - 1);
        bounds[purge->dot_count - 1].at.index++;
    }
    purge->dots = bounds;
    purge->ids = moves;
    return 0;
}

int gs_list_plan_purge(const struct gs_list *list, uint32_t most, struct gs_arena *arena, struct gs_change *purge) {
    for (uint32_t i = 0; i < list->span_count; i++) {
        if ((list->spans[i].flags & (GS_SPAN_FREE | GS_SPAN_ATTACHED)) == 0) {
            return 0; /* it waits for an element */
        }
    }
    struct gs_list *whole = gs_list_unpacked(list, NULL);
    int error = whole != NULL ? split_deleted(whole, NULL) : GS_ENOMEM;
    const size_t size = error == 0 ? (whole->span_count + 1) * sizeof(struct plan) : 0;
    struct plan *plans = error == 0 ? gs_memory_zalloc(NULL, size) : NULL;
    if (plans != NULL) {
        plan_spans(whole, most / 2, plans);
    }
    error = plans != NULL ? write_plans(whole, plans, most, arena, purge) : GS_ENOMEM;
    gs_memory_free(NULL, plans, size);
    gs_list_free(whole, NULL);
    return error;
}

bool gs_list_purge_is_valid(const struct gs_change *purge) {
    bool is_valid = purge->dot_count % 2 == 0 && purge->id_count % 2 == 0;
    for (uint32_t i = 0; is_valid && i < purge->dot_count; i += 2) {
        is_valid = gs_origin_equal(&purge->dots[i].origin, &purge->dots[i + 1].origin);
    }
    for (uint32_t i = 0; is_valid && i < purge->id_count; i += 2) {
        const gs_dot *move = &purge->ids[i];
        is_valid = (i == 0 || gs_dot_compare(move - 2, move) < 0) &&
                   (!gs_origin_equal(&move[0].origin, &move[1].origin) || gs_dot_compare(&move[1], &move[0]) < 0);
    }
    return is_valid;
}

static bool is_applied(const struct gs_context *seen, const gs_dot *dot) {
    return seen == NULL || gs_context_contains_events(seen, &dot->origin, dot->at.seq - 1, dot->at.seq);
}

static bool is_phantom(const struct gs_list *list, const gs_dot *dot) {
    const uint32_t span = gs_list_locate(list, dot, &(uint32_t){0});
    return span != GS_SPAN_NONE && (list->spans[span].flags & GS_SPAN_PHANTOM) != 0;
}

int gs_list_restore(struct gs_list *list, struct gs_memory *memory, const gs_dot *dot, const struct gs_context *seen) {
    if (!is_phantom(list, dot) || !is_applied(seen, dot)) {
        return 0;
    }
    return gs_list_insert(list, memory, &(struct gs_list_run){.first = *dot, .count = 1}, NULL);
}

/* A pass over a flat list, and over the purge, in the order of dots. */
struct purging {
    const struct gs_list *flat;
    const struct gs_change *purge;
    uint32_t bound, move; /* the first of `dots` and of `ids` that lies ahead */
};

/* Returns the first offset in [from, to) whose element is not less than `key`, or else `to`. */
static uint32_t find_offset(const struct gs_list *flat, uint32_t span, uint32_t from, uint32_t to, const gs_dot *key) {
    while (from < to) {
        const uint32_t middle = from + ((to - from) / 2);
        const gs_dot dot = gs_span_dot(flat, span, middle);
        if (gs_dot_compare(&dot, key) < 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return to;
}

/* Returns the elements of a span from `at` on that the purge treats alike, with their new anchor. */
static struct gs_list_run next_run(struct purging *purging, uint32_t span, uint32_t at) {
    const struct gs_change *purge = purging->purge;
    const struct gs_list *flat = purging->flat;
    struct gs_list_run run = gs_span_run(flat, span);
    run.first = gs_span_dot(flat, span, at);
    if (at > 0) {
        run.anchor = (struct gs_list_anchor){.side = GS_LIST_AFTER, .dot = gs_span_dot(flat, span, at - 1)};
    }
    while (purging->bound < purge->dot_count && gs_dot_compare(&purge->dots[purging->bound], &run.first) <= 0) {
        purging->bound++;
    }
    for (; purging->move < purge->id_count && gs_dot_compare(&purge->ids[purging->move], &run.first) <= 0;
         purging->move += 2) {
        const gs_dot *move = &purge->ids[purging->move];
        if (gs_dot_compare(&move[0], &run.first) == 0 && run.anchor.side != GS_LIST_START &&
            gs_dot_compare(&move[1], &run.anchor.dot) < 0) {
            run.anchor.dot = move[1];
        }
    }
    uint32_t end = run.count;
    end = purging->bound < purge->dot_count ? find_offset(flat, span, at, end, &purge->dots[purging->bound]) : end;
    end = purging->move < purge->id_count ? find_offset(flat, span, at, end, &purge->ids[purging->move]) : end;
    run.count = end - at;
    if (run.values.bytes != NULL) {
        run.values = gs_span_value(flat, &flat->spans[span], at);
        run.values.length *= run.count;
    }
    return run;
}

struct gs_list *gs_list_purged(const struct gs_list *list, struct gs_memory *memory, const struct gs_change *purge,
                               const struct gs_context *seen) {
    struct gs_list flat = {0};
    struct purging purging = {.flat = &flat, .purge = purge};
    struct gs_list *made = gs_list_flatten(list, memory, &flat) == 0 ? gs_list_new(memory) : NULL;
    int error = made != NULL ? 0 : GS_ENOMEM;
    for (uint32_t i = 0; error == 0 && i < flat.span_count; i++) {
        const uint32_t length = (flat.spans[i].flags & GS_SPAN_PHANTOM) == 0 ? flat.spans[i].length : 0;
        for (uint32_t at = 0; error == 0 && at < length;) {
            const struct gs_list_run run = next_run(&purging, i, at);
            error = purging.bound % 2 == 0 ? gs_list_insert(made, memory, &run, NULL) : 0;
            at += run.count;
        }
    }
    for (uint32_t i = 0; error == 0 && i < made->span_count; i++) {
        const gs_dot dot = gs_span_dot(made, i, 0);
        error = is_phantom(list, &dot) ? 0 : gs_list_restore(made, memory, &dot, seen);
    }
    gs_list_close_flat(&flat, memory);
    if (error != 0) {
        gs_list_free(made, memory);
    }
    return error == 0 ? made : NULL;
}

/* Returns a changeable copy without an archive, or NULL when out of memory. */
static struct gs_list *copy_whole(const struct gs_list *list) {
    return gs_list_is_packed(list) ? gs_list_unpacked(list, NULL) : gs_list_borrow(list, NULL);
}

/* True if the anchor of an insert is neither alive in `list` nor from this event. With `is_purged`, only if it is
 * missing there. */
static bool has_dead_anchor(const struct gs_list_rebasing *rebasing, const struct gs_list *list, bool is_purged) {
    for (uint32_t i = 0, unused = 0; i < rebasing->count; i++) {
        const struct gs_list_anchor *anchor = rebasing->changes[i].anchor;
        if (anchor != NULL && is_applied(rebasing->seen, &anchor->dot) &&
            (is_purged ? gs_list_locate(list, &anchor->dot, &unused) == GS_SPAN_NONE
                       : !gs_list_find(list, &anchor->dot, &unused))) {
            return true;
        }
    }
    return false;
}

/* Makes the insert in `guide` as it is, and in `now` before the next element of `guide` that is alive there. */
static int rebase_insert(struct gs_list *guide, struct gs_list *now, gs_dot first, struct gs_change *insert,
                         struct gs_arena *arena) {
    first.at.index = insert->index;
    struct gs_reader reader;
    gs_reader_init(&reader, insert->value.bytes, insert->value.length);
    struct gs_list_run run = {.first = first, .count = gs_read_array(&reader, UINT32_MAX)};
    run.values = gs_slice_make(reader.at, (size_t)(reader.end - reader.at));
    run.anchor = insert->anchor != NULL ? *insert->anchor : run.anchor;
    uint32_t at = 0;
    uint32_t index = gs_list_length(now);
    int error = gs_list_insert(guide, NULL, &run, NULL);
    if (error != 0 || !gs_list_find(guide, &first, &at)) {
        return error;
    }
    while (error == 0 && at + run.count < gs_list_length(guide)) {
        gs_dot next;
        (void)gs_list_at(guide, at + run.count, &next);
        if (gs_list_find(now, &next, &index)) {
            break;
        }
        error = gs_list_delete(guide, NULL, &next, 1, false, true); /* so that no later insert passes it again */
    }
    run.anchor = gs_list_anchor_at(now, index);
    insert->anchor = run.anchor.side != GS_LIST_START ? gs_arena_copy(arena, &run.anchor, sizeof run.anchor) : NULL;
    if (error != 0 || (run.anchor.side != GS_LIST_START && insert->anchor == NULL)) {
        return GS_ENOMEM;
    }
    return gs_list_insert(now, NULL, &run, NULL);
}

int gs_list_rebase(const struct gs_list_rebasing *rebasing, struct gs_arena *arena) {
    if (!has_dead_anchor(rebasing, rebasing->now, false)) {
        return 0;
    }
    struct gs_list *now = copy_whole(rebasing->now);
    if (now == NULL) {
        return GS_ENOMEM;
    }
    const bool is_purged = has_dead_anchor(rebasing, now, true);
    int error = 0;
    if (is_purged || gs_list_is_crowded(now, 2)) {
        struct gs_list *guide = copy_whole(is_purged ? rebasing->base : now);
        error = guide != NULL ? 0 : GS_ENOMEM;
        for (uint32_t i = 0; i < rebasing->count && error == 0; i++) {
            if (rebasing->changes[i].kind == GS_OP_INSERT) {
                error = rebase_insert(guide, now, rebasing->event, &rebasing->changes[i], arena);
            }
        }
        gs_list_free(guide, NULL);
    }
    gs_list_free(now, NULL);
    return error;
}
