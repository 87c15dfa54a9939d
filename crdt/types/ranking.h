/* The rank index of a leaderboard: an order-statistic B+-tree, sorted by descending score, then by the time at which
 * the score was reached, and then by the bytes of the name.
 *
 * It is derived from the board's fields and is not encoded. A board without one (a small board, or after a failed
 * allocation) gets the same results by scanning its members. Operations take O(log n), and a member takes about 30
 * bytes. */
#ifndef GS_CRDT_RANKING_H
#define GS_CRDT_RANKING_H

#include "crdt/dots/dot_map.h"

struct gs_ranked {
    int64_t score;
    gs_hlc reached;
    const struct gs_field *field; /* The live field that has the member's name. The board owns it. */
};

/* The sort key of a member. */
struct gs_standing {
    int64_t score;
    gs_hlc reached;
    struct gs_slice name;
};

static inline struct gs_standing gs_ranked_standing(const struct gs_ranked *entry) {
    return (struct gs_standing){.score = entry->score, .reached = entry->reached, .name = gs_field_name(entry->field)};
}

struct gs_ranking;

/* Builds a ranking from sorted entries. Returns NULL when out of memory. */
struct gs_ranking *gs_ranking_new(struct gs_memory *memory, const struct gs_ranked *entries, uint32_t count);
/* Frees the rank index. `ranking` may be NULL. */
void gs_ranking_free(struct gs_ranking *ranking, struct gs_memory *memory);

/* Returns <0, 0 or >0 if `a` ranks before, equal to or after `member`. */
int gs_ranked_compare(const struct gs_ranked *a, const struct gs_standing *member);

uint32_t gs_ranking_count(const struct gs_ranking *ranking);
/* Inserts the entry unless it is present. Returns 0, or GS_ENOMEM with the ranking unchanged. */
int gs_ranking_insert(struct gs_ranking *ranking, struct gs_memory *memory, const struct gs_ranked *entry);
/* Removes the member if it is present. Cannot fail. */
void gs_ranking_remove(struct gs_ranking *ranking, struct gs_memory *memory, const struct gs_standing *member);

/* Returns the number of entries before `member`, which need not be present. */
uint32_t gs_ranking_before(const struct gs_ranking *ranking, const struct gs_standing *member);
/* Copies at most `count` entries, starting at the 0-based rank `from`, and returns their number. */
uint32_t gs_ranking_read(const struct gs_ranking *ranking, uint32_t from, uint32_t count,
                         struct gs_ranked *ret_entries);

#endif
