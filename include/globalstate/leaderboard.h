/* Leaderboards: who leads, and where somebody stands, without building the whole board.
 *
 * A board is in order from the highest score down, equal scores by the time that they record, if any, and then by the
 * bytes of the member's name; ranks begin at 1. O(log n) time, and what is answered: each change keeps the order up. */
#ifndef GLOBALSTATE_LEADERBOARD_H
#define GLOBALSTATE_LEADERBOARD_H

#include <globalstate/aggregate.h>

struct gs_leader {
    struct gs_slice member; /* UTF-8; borrowed until the aggregate changes */
    int64_t score;
};

/* The first `k` of the board at `path`, in order, fewer if the board has fewer: `ret_leaders` has room for `k`.
 * GS_ENOTFOUND if there is no board; GS_ENOMEM. */
int gs_leaderboard_top(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t k,
                       struct gs_leader *ret_leaders, uint32_t *ret_count);
/* The same from rank `from` on, 1 at least. */
int gs_leaderboard_range(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t from, uint32_t k,
                         struct gs_leader *ret_leaders, uint32_t *ret_count);

/* Where `member` stands, and its score. GS_ENOTFOUND if there is no board or no such member. */
int gs_leaderboard_rank(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice member,
                        uint32_t *ret_rank, int64_t *ret_score);

/* The time that ranks `member` among equal scores. 0 if it has none, or is not on the board. */
gs_hlc gs_leaderboard_reached(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice member);

/* How many have a score from `min` to `max`, both included, and the rank of the first of them: of whoever would be, if
 * there is none. GS_ENOTFOUND if there is no board. */
int gs_leaderboard_count(const struct gs_aggregate *aggregate, const struct gs_path *path, int64_t min, int64_t max,
                         uint32_t *ret_first, uint32_t *ret_count);

#endif
