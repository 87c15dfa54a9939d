/* Decides whether a new incarnation may vote for a suspension, and grant leases, before its earlier ones are closed.
 *
 * An earlier incarnation may have an open vote in events that this node lacks, and a second vote could then let two
 * regions suspend each other. Its closing rules that out, but may itself need a suspension. The new incarnation
 * therefore also votes once every other member has *acknowledged* it, with a batch that depends on one of its events:
 *   - That batch depends on all earlier votes that the member had, so this node has them, and honors them.
 *   - A vote that reaches the member later is *superseded*, and the member does not hold a suspension with it.
 *
 * If a member has failed before it acknowledged the incarnation, the other logs are the same whether or not that member
 * and the earlier incarnation have suspended a third region. Only an operator can then tell. */
#ifndef GS_NODE_CORE_CLOSING_EARLIER_VOTES_H
#define GS_NODE_CORE_CLOSING_EARLIER_VOTES_H

#include "gossip/batch.h"

struct gs_core;

/* True if this node has every vote of its region's earlier incarnations that can still count, or if an operator has
 * asserted that. */
bool gs_earlier_votes_are_known(const struct gs_core *core);
/* Records the operator's assertion. It lasts until the incarnation or the process ends. */
void gs_earlier_votes_waive(struct gs_core *core);
/* True if the origin is not closed, and a later incarnation of its key has an applied event. */
bool gs_origin_is_superseded(const struct gs_core *core, const gs_origin *origin);

#endif
