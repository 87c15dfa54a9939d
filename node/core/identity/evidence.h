/* Weighs the evidence from which a starting node decides whether it continues its incarnation. A node continues if its
 * log is its own and complete, and nothing shows otherwise. These are the sources, all in gs_core_config or the notes:
 *
 *   source                        can prove the log complete     can show lost events
 *   `numbered`, on tmpfs          yes                            yes
 *   `witness`, in the database    yes                            no
 *   `last_write`, on disk         no                             yes
 *   the note `self`, on disk      if every peer agrees           no
 *
 * The functions change nothing. They require a recovered log, whose newest incarnation of this node's key, if it has
 * one, is `origins.self`. */
#ifndef GS_NODE_CORE_IDENTITY_EVIDENCE_H
#define GS_NODE_CORE_IDENTITY_EVIDENCE_H

#include "gossip/identity.h"

#include <stdbool.h>

struct gs_core;

enum gs_verdict {
    GS_VERDICT_COMPLETE,    /* the incarnation continues without the peers' responses */
    GS_VERDICT_LIKELY,      /* it continues, unless a reachable peer has more of its events */
    GS_VERDICT_ASK_ALL,     /* it continues only if every peer responds, and none has more */
    GS_VERDICT_CONFIRMABLE, /* it ends, but an operator may confirm that the log is complete */
    GS_VERDICT_UNPROVEN,    /* it ends, because the log is empty, was shortened on purpose, or may be a copy */
    GS_VERDICT_WENT_BACK    /* it ends, because the log has unexpectedly lost events */
};

enum gs_verdict gs_evidence_weigh(const struct gs_core *core);

/* If the log lacks a batch that this machine or data directory has recorded as stored, returns the batch's incarnation,
 * which is borrowed. Otherwise returns NULL. */
const gs_incarnation *gs_evidence_find_loss(const struct gs_core *core);

#endif
