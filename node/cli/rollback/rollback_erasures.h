/* Protects `globalstate rollback --subject` from rewarding a cheater whose victim has been erased.
 *
 * An event that has changed an erased aggregate cannot be canceled. If a server wrote it, the erasure has also removed
 * the player's id from it, so the search misses it. Canceling the player's other events would then refund the loot. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_ERASURES_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_ERASURES_H

#include "node/cli/rollback/rollback_search.h"

/* Prints such events on the aggregates of the matches. Returns false if there is one, or if a search has failed.
 * The filter must have a subject. */
bool gs_rollback_check_erasures(struct gs_shards *shards, const struct gs_event_filter *filter,
                                const struct gs_found_events *found);

#endif
