#include "crdt/types/log_align.h"

#include "crdt/encoding/number.h"
#include "crdt/list/likeness.h"

#include <globalstate/error.h>

#include <string.h>

enum {
    CELLS_MAX = 1 << 20, /* of the table in match_most */
    CANDIDATES_MAX = 64  /* entries that an edited value is compared with */
};

struct matching {
    struct gs_alignment *alignment;
    struct gs_arena *arena;
    bool *old_matched, *new_matched; /* the entry or value has an equal partner */
};

static void *allocate_zeroed(struct gs_arena *arena, size_t count, size_t size) {
    void *array = gs_arena_alloc(arena, (count + 1) * size);
    return array ? memset(array, 0, (count + 1) * size) : NULL;
}

static uint64_t *hash_all(const struct gs_slice *values, uint32_t count, struct gs_arena *arena) {
    uint64_t *hashes = allocate_zeroed(arena, count, sizeof(*hashes));
    for (uint32_t i = 0; hashes && i < count; i++) {
        hashes[i] = gs_value_hash(values[i]);
    }
    return hashes;
}

static bool match(const struct matching *matching, uint32_t old, uint32_t new) {
    struct gs_alignment *alignment = matching->alignment;
    if (!gs_value_same(alignment->old[old], alignment->new[new])) {
        return false;
    }
    matching->old_matched[old] = matching->new_matched[new] = true;
    alignment->partners[new] = old;
    return true;
}

/* Matches as many values as possible, by dynamic programming. In cell (j, d), value j meets entry j + d after d
 * deletions. Among equal results, deletions come as late as possible. */
static int match_most(const struct matching *matching, uint32_t rows) {
    const struct gs_alignment *alignment = matching->alignment;
    const uint32_t width = alignment->old_count;
    const uint64_t *old = hash_all(alignment->old, width, matching->arena);
    const uint64_t *new = hash_all(alignment->new, rows, matching->arena);
    uint32_t *best = allocate_zeroed(matching->arena, width, sizeof(*best));
    uint8_t *deletes = allocate_zeroed(matching->arena, (size_t)rows * width / 8, 1);
    if (!old || !new || !best || !deletes) {
        return GS_ENOMEM;
    }
    for (uint32_t j = rows; j-- > 0;) {
        for (uint32_t d = width - j; d-- > 0;) {
            best[d] += old[j + d] == new[j];
            if (best[d + 1] > best[d]) {
                best[d] = best[d + 1];
                deletes[(j * width + d) / 8] |= (uint8_t)(1U << (j * width + d) % 8);
            }
        }
    }
    for (uint32_t j = 0, d = 0; j < rows && j + d < width; j++) {
        while (deletes[(j * width + d) / 8] >> (j * width + d) % 8 & 1) {
            d++;
        }
        (void)match(matching, j + d, j);
    }
    return 0;
}

/* For logs that are too large for the table: each value takes the next equal entry, unless that would pass over the
 * partner of the following value. */
static int match_nearest(const struct matching *matching) {
    const struct gs_alignment *alignment = matching->alignment;
    struct gs_value_index index;
    int error =
        gs_value_index_build(alignment->old, matching->old_matched, alignment->old_count, matching->arena, &index);
    for (uint32_t i = 0, j = 0; error == 0 && i < alignment->old_count && j < alignment->new_count; i++, j++) {
        if (match(matching, i, j)) {
            continue;
        }
        const uint32_t found = gs_value_index_find(&index, alignment->new[j], i);
        const bool passes =
            j + 1 < alignment->new_count && gs_value_index_find(&index, alignment->new[j + 1], i + 1) <= found;
        i = found != UINT32_MAX && !passes && match(matching, found, j) ? found : i;
    }
    return error;
}

/* The first of the entries `from` to `end`, without it, that is most like the value. */
static uint32_t find_likest(const struct gs_alignment *alignment, struct gs_slice value, uint32_t from, uint32_t end,
                            uint32_t *ret_likeness) {
    uint32_t likest = from;
    *ret_likeness = 0;
    for (uint32_t i = from; i < end && i - from < CANDIDATES_MAX; i++) {
        const uint32_t likeness = gs_value_likeness(alignment->old[i], value);
        if (likeness > *ret_likeness) {
            *ret_likeness = likeness;
            likest = i;
        }
    }
    return likest;
}

static uint32_t first_unpaired(const struct gs_alignment *alignment) {
    return alignment->paired > 0 ? alignment->partners[alignment->paired - 1] + 1 : 0;
}

/* Finds the entries of the edited values. It stops at the first value that must be appended: a new one after the last
 * match, or one whose update would move a value from one id to another. */
static void pair_edited(const struct matching *matching, const struct gs_value_index *removed,
                        const struct gs_value_index *added) {
    struct gs_alignment *alignment = matching->alignment;
    for (uint32_t j = 0, next = 0; j < alignment->new_count; alignment->paired = ++j) {
        while (next < alignment->new_count && (next < j || !matching->new_matched[next])) {
            next++;
        }
        if (next == j) {
            continue;
        }
        const bool is_at_end = next == alignment->new_count;
        const uint32_t end = is_at_end ? alignment->old_count : alignment->partners[next] - (next - j) + 1;
        uint32_t likeness = 0;
        const uint32_t i = find_likest(alignment, alignment->new[j], first_unpaired(alignment), end, &likeness);
        const bool is_new = likeness == 0 || gs_value_index_has(added, alignment->old[i]);
        if ((is_at_end && is_new) || gs_value_index_has(removed, alignment->new[j])) {
            return;
        }
        alignment->partners[j] = i;
    }
}

int gs_log_align(struct gs_alignment *alignment, struct gs_arena *arena) {
    const uint32_t rows = alignment->new_count < alignment->old_count ? alignment->new_count : alignment->old_count;
    const struct matching matching = {.alignment = alignment,
                                      .arena = arena,
                                      .old_matched = allocate_zeroed(arena, alignment->old_count, sizeof(bool)),
                                      .new_matched = allocate_zeroed(arena, alignment->new_count, sizeof(bool))};
    struct gs_value_index removed;
    struct gs_value_index added;
    alignment->partners = allocate_zeroed(arena, alignment->new_count, sizeof(*alignment->partners));
    if (!matching.old_matched || !matching.new_matched || !alignment->partners) {
        return GS_ENOMEM;
    }
    if (rows == 0) {
        return 0;
    }
    const bool fits = (uint64_t)rows * alignment->old_count <= CELLS_MAX;
    if ((fits ? match_most(&matching, rows) : match_nearest(&matching)) != 0 ||
        gs_value_index_build(alignment->old, matching.old_matched, alignment->old_count, arena, &removed) != 0 ||
        gs_value_index_build(alignment->new, matching.new_matched, alignment->new_count, arena, &added) != 0) {
        return GS_ENOMEM;
    }
    pair_edited(&matching, &removed, &added);
    bool *is_unmoved = matching.new_matched;
    for (uint32_t j = 0; j < alignment->new_count; j++) {
        is_unmoved[j] =
            j < alignment->paired || !(matching.new_matched[j] || gs_value_index_has(&removed, alignment->new[j]));
        alignment->has_new = alignment->has_new || (j >= alignment->paired && is_unmoved[j]);
    }
    return gs_value_index_build(alignment->new, is_unmoved, alignment->new_count, arena, &alignment->moved);
}
