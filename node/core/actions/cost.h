/* Estimates the cost of work that cannot be interrupted, before it begins, so that no call occupies the core for long.
 * The unit is the sandbox's step, about 200 machine instructions. The estimates involve no clock.
 * tests/bench/action_figures.py measures the most expensive calls that they admit. */
#ifndef GS_NODE_CORE_ACTIONS_COST_H
#define GS_NODE_CORE_ACTIONS_COST_H

#include "node/core/actions/run.h"

/* Returns the steps of finding one field in `state`, beyond what the sandbox charges. */
uint32_t gs_action_price_lookup(const struct gs_aggregate *state);

/* Charges the run for finding the wanted entries of the collection at `path`. Returns 0 or GS_ETOOBIG if that alone
 * would exceed half of the run's budget. */
int gs_action_charge_search(struct gs_action_run *run, const struct gs_aggregate *state, const struct gs_schema *schema,
                            struct gs_path path, const struct gs_entries_wanted *wanted, struct gs_problem *problem);

/* Charges the call for writing the run's changes, whose aggregates must be loaded. Returns 0, GS_ECHECK if the function
 * produced too much, or GS_ETOOBIG if the changes remove or replace too much existing state. */
int gs_action_charge_write(const struct gs_action_run *run, struct gs_problem *problem);

#endif
