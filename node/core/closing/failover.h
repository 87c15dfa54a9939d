/* Decides which region may apply a write whose Idempotency-Region names another region.
 *
 * One region at a time *decides* for a name, and it has every event that an earlier attempt can have left:
 * - The named region decides, except from the moment at which it applies its own suspension until the end of that.
 * - The driver of the suspension decides from its closing of the region's origins until it writes the end.
 * - After a retirement, the origin that inherits from the region decides for good.
 *
 * An attempt that the suspended region applied beyond its final event can be merged when the region returns. The region
 * merges only after it has applied the end, and so all of the driver's decisions. The driver records the key of each
 * decision, even of a rejection, so the merge skips that attempt. A new incarnation has no final event, so it decides
 * nothing while core->mode.is_outdated is set. */
#ifndef GS_NODE_CORE_CLOSING_FAILOVER_H
#define GS_NODE_CORE_CLOSING_FAILOVER_H

#include "node/model/commands/read.h"

struct gs_core;

/* Returns what a client with an uncertain write for `region` can expect from this node. */
enum gs_failover gs_failover_find(const struct gs_core *core, struct gs_slice region);
/* True if the homes and rights of an unreachable region are likely to pass to an heir without an operator. */
bool gs_failover_is_expected(const struct gs_core *core);

#endif
