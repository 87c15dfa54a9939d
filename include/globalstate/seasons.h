/* A past season of a leaderboard, rebuilt from the aggregate's deltas.
 *
 * A reset discards the members of earlier seasons, and every later change records its season. A state that receives all
 * changes except those of later seasons therefore has the board as the season left it, late scores included.
 * A `strike` removes a member from that state, whether its scores are applied before or after it. */
#ifndef GLOBALSTATE_SEASONS_H
#define GLOBALSTATE_SEASONS_H

#include <globalstate/aggregate.h>

/* One season of the leaderboard at `path`, which may use any name that `schema` (NULL: none) gives to the field. */
struct gs_season {
    const struct gs_schema *schema;
    struct gs_path path;
    uint32_t number;
};

/* True if the aggregate's leaderboard is in a later season, whether it is visible or not. */
bool gs_season_is_over(const struct gs_season *season, const struct gs_aggregate *aggregate);

/* As gs_aggregate_apply, without the changes to later seasons of the leaderboard. `*ret_is_later` is true if the delta
 * has such a change. The result is only for reading: it must not be joined with other states. */
int gs_season_apply(const struct gs_season *season, struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    bool *ret_is_later);

#endif
