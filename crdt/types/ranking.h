/* Who stands where on a leaderboard: an order-statistic B+-tree over its members, from the highest score down, equal
 * scores by when they were reached, and then by the bytes of the names.
 *
 * It is made of the board's fields and holds nothing of its own: it is not encoded, and a board that has none (a small
 * one, or after an allocation that failed) answers the same by looking at all of its members. Everything O(log n);
 * some 30 bytes a member. */
#ifndef GS_CRDT_RANKING_H
#define GS_CRDT_RANKING_H

#include "crdt/dots/dot_map.h"

struct gs_ranked {
    int64_t score;
    gs_hlc reached;
    const struct gs_field *field; /* that the member is named by: alive, and owned by the board */
};

/* What decides a member's place. */
struct gs_standing {
    int64_t score;
    gs_hlc reached;
    struct gs_slice name;
};

static inline struct gs_standing gs_ranked_standing(const struct gs_ranked *entry) {
    return (struct gs_standing){.score = entry->score, .reached = entry->reached, .name = gs_field_name(entry->field)};
}

struct gs_ranking;

/* Of entries in their order. NULL when out of memory. */
struct gs_ranking *gs_ranking_new(struct gs_memory *memory, const struct gs_ranked *entries, uint32_t count);
/* NULL is allowed. */
void gs_ranking_free(struct gs_ranking *ranking, struct gs_memory *memory);

/* <0, 0, >0: `a` stands before, is, stands behind `member`. */
int gs_ranked_compare(const struct gs_ranked *a, const struct gs_standing *member);

uint32_t gs_ranking_count(const struct gs_ranking *ranking);
/* Does nothing if it is in. 0 or GS_ENOMEM (then unchanged). */
int gs_ranking_insert(struct gs_ranking *ranking, struct gs_memory *memory, const struct gs_ranked *entry);
/* Does nothing if it is not in. Cannot fail. */
void gs_ranking_remove(struct gs_ranking *ranking, struct gs_memory *memory, const struct gs_standing *member);

/* How many stand before `member`, whether that is in or not. */
uint32_t gs_ranking_before(const struct gs_ranking *ranking, const struct gs_standing *member);
/* The entries from place `from` on, counted from 0, at most `count`; returns how many there were. */
uint32_t gs_ranking_read(const struct gs_ranking *ranking, uint32_t from, uint32_t count,
                         struct gs_ranked *ret_entries);

#endif
