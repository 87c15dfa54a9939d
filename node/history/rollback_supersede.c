#include "node/history/rollback_supersede.h"

#include "node/model/op_properties.h"

#include <globalstate/error.h>
#include <globalstate/traits.h>

/* Removals leave no dots, so one origin writes them all. */
static const gs_origin remover = {.bytes = {[sizeof remover.bytes - 1] = 1}};

struct filter {
    const struct gs_seen *seen;
    bool with_names;
    struct gs_arena *arena;
    bool has_kept;            /* the result removes something */
    bool has_bounded_counter; /* one was omitted */
    bool has_failed;
};

static int raise_to(void *context, const gs_origin *origin, gs_point at) {
    const struct gs_head head = {.origin = *origin, .seq = at.seq};
    return gs_vector_seq(context, origin) < at.seq ? gs_vector_set(context, &head) : 0;
}

int gs_seen_add_claims(struct gs_vector *events, const struct gs_delta *delta) {
    int error = raise_to(events, &delta->origin, (gs_point){.seq = delta->seq});
    return error != 0 ? error : gs_delta_visit_claims(delta, raise_to, events);
}

int gs_point_reaches_first(void *firsts, const gs_origin *origin, gs_point at) {
    const uint64_t first = gs_vector_seq(firsts, origin);
    return first != 0 && at.seq >= first;
}

bool gs_op_only_removes(enum gs_op_kind kind) {
    return gs_op_has(kind, GS_OPS_ONLY_REMOVES);
}

static bool keeps(struct filter *filter, const gs_origin *origin, uint64_t seq) {
    const struct gs_seen *seen = filter->seen;
    const uint64_t stamp = gs_replay_stamp_number(origin);
    const bool is_seen =
        stamp != 0 ? stamp >= seen->stamp_count || seen->stamps[stamp] : seq <= gs_vector_seq(seen->events, origin);
    filter->has_kept = filter->has_kept || is_seen;
    return is_seen;
}

static void *allocate(struct filter *filter, uint32_t count, size_t size) {
    void *items = count > 0 ? gs_arena_alloc(filter->arena, count * size) : NULL;
    filter->has_failed = filter->has_failed || (count > 0 && items == NULL);
    return items;
}

static void filter_dots(struct filter *filter, const gs_dot **dots, uint32_t *count) {
    gs_dot *kept = allocate(filter, *count, sizeof *kept);
    uint32_t length = 0;
    for (uint32_t i = 0; kept != NULL && i < *count; i++) {
        kept[length] = (*dots)[i];
        length += keeps(filter, &kept[length].origin, kept[length].at.seq);
    }
    *dots = kept;
    *count = length;
}

static void filter_marks(struct filter *filter, const struct gs_counter_mark **marks, uint32_t *count) {
    struct gs_counter_mark *kept = allocate(filter, *count, sizeof *kept);
    uint32_t length = 0;
    for (uint32_t i = 0; kept != NULL && i < *count; i++) {
        kept[length] = (*marks)[i];
        length += keeps(filter, &kept[length].origin, kept[length].at.seq);
    }
    *marks = kept;
    *count = length;
}

static void filter_cleared(struct filter *filter, const struct gs_cleared **cleared, uint32_t *count) {
    struct gs_cleared *kept = allocate(filter, *count, sizeof *kept);
    uint32_t length = 0;
    for (uint32_t i = 0; kept != NULL && i < *count; i++) {
        struct gs_cleared field = (*cleared)[i];
        if (field.type == GS_TYPE_BOUNDED_COUNTER) {
            filter->has_bounded_counter = true;
            continue;
        }
        filter_dots(filter, &field.presence, &field.presence_count);
        filter_dots(filter, &field.dots, &field.dot_count);
        filter_marks(filter, &field.marks, &field.mark_count);
        filter_cleared(filter, &field.children, &field.child_count);
        field.once = filter->with_names ? field.once : NULL;
        filter->has_kept = filter->has_kept || field.once != NULL;
        kept[length++] = field;
    }
    *cleared = kept;
    *count = length;
}

int gs_replay_remove(struct gs_replay *replay, const struct gs_change *change) {
    const uint64_t previous = replay->removals++;
    const struct gs_delta delta = {
        .origin = remover, .seq = previous + 1, .previous = previous, .clock = 1, .count = 1, .changes = change};
    return gs_aggregate_apply(replay->state, &delta);
}

static void filter_change(struct filter *filter, struct gs_change *change) {
    filter_dots(filter, &change->dots, &change->dot_count);
    filter_marks(filter, &change->marks, &change->mark_count);
    filter_cleared(filter, &change->cleared, &change->cleared_count);
}

/* Removes what `change` supersedes, as far as it was seen. */
static int apply_removal(struct gs_replay *replay, struct gs_change change, struct filter *filter) {
    const struct gs_cleared replaced = {
        .type = (enum gs_type)gs_change_type(&change), .dots = change.dots, .dot_count = change.dot_count};
    if (!gs_op_only_removes(change.kind)) {
        change = (struct gs_change){.kind = GS_OP_UNSET, .path = change.path, .cleared = &replaced, .cleared_count = 1};
    }
    filter_change(filter, &change);
    if (filter->has_failed || !filter->has_kept) {
        return filter->has_failed ? GS_ENOMEM : 0;
    }
    return gs_replay_remove(replay, &change);
}

/* The kind of operation that finds the values that a change of `kind` replaces, or GS_OP_KIND_COUNT for none. */
static enum gs_op_kind probe_kind(enum gs_op_kind kind) {
    if (!gs_op_has(kind, GS_OPS_SUPERSEDES | GS_OPS_ONLY_REMOVES)) {
        return GS_OP_KIND_COUNT;
    }
    return gs_op_names_member((int)kind) ? GS_OP_REMOVE_MEMBER : kind;
}

/* Finds all values of the replayed state that `change` would replace. */
static int probe(const struct gs_replay *replay, const struct gs_change *change, struct gs_arena *arena,
                 struct gs_delta *ret_found) {
    const struct gs_op op = {.kind = probe_kind(change->kind),
                             .path = change->path,
                             .value = change->value,
                             .member = change->member,
                             .leaves_rights = true,
                             .again = change};
    const struct gs_stamp stamp = {.origin = remover, .seq = replay->removals + 1, .clock = 1};
    return gs_aggregate_prepare(replay->state, &op, 1, &stamp, "", arena, ret_found, NULL);
}

int gs_replay_supersede(struct gs_replay *replay, const struct gs_change *change, const struct gs_seen *seen,
                        bool with_names) {
    if (probe_kind(change->kind) == GS_OP_KIND_COUNT || seen->events == NULL) {
        return 0;
    }
    struct gs_arena arena = {0};
    struct filter filter = {.seen = seen, .with_names = with_names, .arena = &arena};
    struct gs_delta found = {0};
    int error = probe(replay, change, &arena, &found);
    for (uint32_t i = 0; error == 0 && i < found.count; i++) {
        error = apply_removal(replay, found.changes[i], &filter);
    }
    gs_arena_close(&arena);
    return error == GS_ENOMEM ? error : filter.has_kept;
}

int gs_replay_widen_removal(const struct gs_replay *replay, const struct gs_seen *seen, struct gs_arena *arena,
                            struct gs_change *removal) {
    struct filter filter = {.seen = seen, .with_names = true, .arena = arena};
    struct gs_delta found = {0};
    const int error = probe(replay, removal, arena, &found);
    if (error != 0 || found.count != 1 || found.changes[0].kind != removal->kind) {
        return error == GS_ENOMEM ? error : 0;
    }
    struct gs_change widened = found.changes[0];
    widened.index = removal->index;
    filter_change(&filter, &widened);
    if (filter.has_kept && !filter.has_bounded_counter && !filter.has_failed) {
        *removal = widened;
    }
    return filter.has_failed ? GS_ENOMEM : 0;
}
