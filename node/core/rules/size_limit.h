/* Limits the size to which players can grow an aggregate: GS_PLAYER_AGGREGATE_BYTES, or `access.maxBytes`.
 *
 * The size is that of the state's compact JSON. Tiny values cost much more than their JSON shows, so an aggregate is
 * also full when its state takes eight times the limit in memory. Tombstones do not count toward either, because nobody
 * can remove them. Each kind (globalstate/tombstones.h) has a memory limit of its own, which rejects only the writes
 * that can add to that kind. A large state is not rendered for each write: its last measurement is cached, together
 * with an upper bound of what was added since. */
#ifndef GS_NODE_CORE_RULES_SIZE_LIMIT_H
#define GS_NODE_CORE_RULES_SIZE_LIMIT_H

#include "node/model/commands/write.h"

struct gs_core;

/* Checks that a player's change does not grow the aggregate beyond its size limit. The type must have a schema. The
 * limit is the schema's `access.maxBytes`, or else the budget in `write->limits`. A budget of at least 1 MiB does not
 * apply to the player's own entries (own_entries.h). Always sets `result->added_bytes`. Returns 0 or GS_ETOOBIG after
 * setting the result's `problem` and `exceeds_budget`. */
int gs_size_limit_admit(struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                        struct gs_write_result *result);
/* Checks that a state is within `factor` times its size limit. It measures the whole state. Returns as above. */
int gs_size_limit_check(struct gs_core *core, const struct gs_budget_limits *limits, struct gs_slice type,
                        const struct gs_aggregate *aggregate, uint32_t factor, struct gs_write_result *result);
/* Withdraws the rejection by gs_size_limit_admit if `write->ret_overgrown` permits that, and the state is within twice
 * its limit. Returns as above. */
int gs_size_limit_excuse(struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_write_result *result);

#endif
