/* A region that runs but cannot write has *failed*, and can be suspended like an unreachable one (suspension.h). That
 * includes a region whose store is so slow that it serves almost nobody (log/congestion.h).
 *
 * Such a region requests no lease (lease.h), and sends its peers a *notice* twice a second. The failure is *lasting*
 * once it has gone on for the region's period, or for 2.5 s if it has none. Only a lasting failure starts a suspension
 * without an operator, or makes the driver close an origin, so a short stall costs no incarnation.
 *
 * A region that is suspended during a lasting failure *waits*: it writes nothing and continues its notices, until it
 * has been able to write for a whole period. Each further such suspension doubles that time. Safety does not depend on
 * this module, because the peers may suspect a region at any time. */
#ifndef GS_NODE_CORE_CLOSING_FAILURE_H
#define GS_NODE_CORE_CLOSING_FAILURE_H

#include "gossip/ask_message.h"
#include "gossip/trust.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

/* The numbers are part of a notice (gossip/FORMAT.md). */
enum gs_failure_cause { GS_FAILURE_NONE, GS_FAILURE_STORE, GS_FAILURE_CLOCK, GS_FAILURE_WAIT };

/* What this process has recorded of its own failures. A return replaces the core, so the shell passes it on. */
struct gs_failure {
    uint64_t begun_mono_ms;    /* when the present failure began, or 0 */
    uint64_t ended_mono_ms;    /* when the last one ended */
    uint64_t returned_mono_ms; /* when the last wait ended */
    uint32_t wait_count;       /* the number of waits without a long pause between them */
    bool has_lasted;           /* a lasting failure has occurred, and the region has not worked long enough since */
    bool is_waiting;
};

/* The shell saves the record before it frees a core, and restores it before GS_CORE_START of the next one. */
struct gs_failure gs_failure_save(const struct gs_core *core);
void gs_failure_restore(struct gs_core *core, const struct gs_failure *failure);
/* Records that the region cannot write now. The shell calls it when it cannot open the store for the next core. */
void gs_failure_begin(struct gs_failure *failure, uint64_t mono_ms);
/* Passes on the result of probing an idle store, whose failure no commit reveals. */
void gs_failure_set_probe(struct gs_core *core, bool has_failed);

bool gs_failure_is_waiting(const struct gs_core *core);
/* Returns for how much longer a waiting region must work. */
uint64_t gs_failure_wait_left_ms(const struct gs_core *core);

/* Returns why a member that responds cannot write, as a static clause that follows "because", or NULL. */
const char *gs_failure_reason(const struct gs_core *core, const gs_public_key *key);
/* True if the member responds, has loaded its log, and reports no failure. */
bool gs_failure_peer_works(const struct gs_core *core, const gs_public_key *key);
/* True if the member does not respond, or reports a lasting failure. */
bool gs_failure_peer_is_down(const struct gs_core *core, const gs_public_key *key);

/* Records a lease message if it is a notice, and returns whether it is one. */
bool gs_failure_take_notice(const struct gs_core *core, struct gs_peer_state *peer, const struct gs_lease_word *word);
/* Call in every step, after its event. Updates the record, and sends the notices. */
void gs_failure_step(struct gs_core *core, struct gs_update *update);
uint64_t gs_failure_deadline(const struct gs_core *core);

#endif
