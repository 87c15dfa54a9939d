/* A past season of a leaderboard, rebuilt from the aggregate's deltas.
 *
 * A reset discards the members of earlier seasons, and every later change records its season. A state that receives all
 * changes except those of later seasons therefore has the board as the season left it, late scores included.
 * A `strike` removes a member from that state, whether its scores are applied before or after it. */
#ifndef GLOBALSTATE_SEASONS_H
#define GLOBALSTATE_SEASONS_H

#include <globalstate/aggregate.h>

/* Identifies one season of the leaderboard at `path`. If `schema` has renamed the field, the path may use any of its
 * names. `schema` may be NULL. */
struct gs_season {
    const struct gs_schema *schema;
    struct gs_path path;
    uint32_t number;
};

/* True if the aggregate's leaderboard has advanced past `season`, even if reads do not show the leaderboard. */
bool gs_season_is_over(const struct gs_season *season, const struct gs_aggregate *aggregate);

/* Applies the delta like gs_aggregate_apply, but skips its changes to the leaderboard's seasons after `season`.
 * `*ret_is_later` reports whether it skipped any. The resulting aggregate is only for reading, and must not be merged
 * with other states. */
int gs_season_apply(const struct gs_season *season, struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    bool *ret_is_later);

/* Returns the operations, in `arena`, that bring the leaderboards of an empty aggregate into the seasons that they have
 * in `aggregate`. The boards stay absent. The operations borrow names from `aggregate`. Returns 0 or GS_ENOMEM. */
int gs_aggregate_copy_seasons(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_op **ret_ops,
                              uint32_t *ret_count);

#endif
