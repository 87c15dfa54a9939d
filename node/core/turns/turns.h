/* Rollback turns: mutual exclusion between linked regions for rollbacks that would otherwise count twice.
 *
 * A rollback restores counters, sets and registers with operations that count once, however many regions write them.
 * An amount of a bounded counter and an element of a list have no such operation. The core therefore carries out a
 * rollback with these operations only while its region has the aggregate's *turn*. This applies to every write of the
 * kind GS_WRITE_BACK with a version precondition, whether a client or the node has planned it.
 *
 * Protocol. Each aggregate has a *turn record* of the type GS_TURN_TYPE, with one field for each claiming region.
 * - A region *claims* the turn with an event that sets its own field and unsets all other fields that it sees. It
 *   releases the turn by unsetting its field.
 * - A claim is *void* once its region applies an event of another origin that unsets the region's field, or that sets
 *   the field of a region whose name is not greater. A void claim is never used again.
 * - A peer has *confirmed* a claim once it has applied the claim, and this region has applied everything that the peer
 *   had written until then.
 * - A region has the turn while its claim is not void and every linked peer has confirmed it. The core checks this in
 *   the same step in which it checks the version precondition and writes the rollback.
 *
 * Safety. Suppose that two linked regions each write a rollback of one aggregate.
 * 1. One of their two claims voids the other. If one claim was written after the other was applied, it unsets the
 *    other's field, or follows an event that did. If they are concurrent, the claim of the lesser name voids the other.
 * 2. The region with the voided claim wrote its rollback before it applied the prevailing claim.
 * 3. The region with the prevailing claim wrote after the other had confirmed it, so it had applied the other rollback.
 * 4. Its version precondition held, so its plan was made from a log with the other rollback. Such a plan does not undo
 *    the same events again.
 * No step depends on a clock. A region without a link to this one is not waited for: then both rollbacks can count. The
 * same holds while one of the two regions quarantines the other's batches.
 *
 * Liveness. A region does not claim while it sees the claim of a linked region, for up to GS_TURN_PATIENCE_MS on its
 * own monotonic clock. Then it claims regardless, so a region that has restarted or lost its disk blocks nobody. No
 * client holds a turn: the core releases it when no command needs it. After a version conflict the turn is retained for
 * GS_TURN_LINGER_MS, so that a new plan for a busy aggregate does not become outdated during another round trip. */
#ifndef GS_NODE_CORE_TURNS_H
#define GS_NODE_CORE_TURNS_H

#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_trust_entry;
struct gs_update;

enum {
    GS_TURNS_MAX = 4096, /* the most aggregates whose rollback lock this region holds or waits for */
    /* A rollback is rejected after waiting this long for its lock. This exceeds the timeout of an unresponsive link. */
    GS_TURN_WAIT_MS = 20000,
    /* A region waits this long, plus two round trips of the slowest link, before it overrides another region's claim to
     * a rollback lock. */
    GS_TURN_PATIENCE_MS = 5000,
    /* How long an unused rollback lock is retained. This exceeds GS_WAIT_RETRY_MS, so a command that waits for rights
     * keeps its lock between retries. */
    GS_TURN_LINGER_MS = 500,
    GS_TURN_ID_SIZE = 33
};

/* A turn that this region holds or waits for. A turn is the lock that lets one region at a time roll back an aggregate.
 * This struct is not stored, so a restart ends every claim to a turn. */
struct gs_turn {
    char id[GS_TURN_ID_SIZE]; /* the id of the internal aggregate that records the claims to this lock */
    gs_origin origin;         /* the origin that wrote the claim */
    uint64_t seq;             /* the sequence number of the event that claims the lock; 0: there is no claim */
    bool is_void;
    uint64_t blocked_mono_ms; /* when this region began to wait for another region's newest claim, or 0 */
    uint64_t until_mono_ms;   /* when the lock is released, unless a command needs it again */
};

/* The following functions track the rollback locks, and write no events (turns.c). */

/* Computes the id of the turn record: the internal aggregate in which regions claim the lock for rolling back
 * `type`/`id`. */
void gs_turn_id(struct gs_slice type, struct gs_slice id, char ret_id[GS_TURN_ID_SIZE]);
/* Returns the rollback lock with this id (see gs_turn_id), or NULL if this region neither holds nor awaits it. The
 * pointer is valid until a lock is added or removed. */
struct gs_turn *gs_turns_find(const struct gs_core *core, struct gs_slice record_id);
/* True if this region has claimed the rollback lock, and no other region has overridden the claim. */
bool gs_turn_is_claimed(const struct gs_core *core, const struct gs_turn *turn);
/* True if the region is another live member that has a link to this one, or that responds through other members. */
bool gs_turns_is_linked(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Returns the name of a reachable region that has not yet confirmed this region's claim to the rollback lock, or NULL.
 * The claim must have been written. */
const char *gs_turn_find_unconfirmed(const struct gs_core *core, const struct gs_turn *turn);
/* Call for each applied delta. If the delta overrides this region's claim to a rollback lock, marks that claim as void.
 * If the delta is another region's claim, schedules its confirmation. */
void gs_turns_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta);
uint64_t gs_turns_deadline(const struct gs_core *core);
void gs_turns_close(struct gs_core *core);

/* The following functions claim and release rollback locks by writing events (claim.c). */

/* The gate (enum gs_gate) that acquires the rollback locks that a write command needs, if any. */
int gs_turns_await(struct gs_core *core, struct gs_command *command);
/* Releases the rollback locks of a command that has been executed. After a version conflict, they are retained briefly
 * for a retry. */
void gs_turns_finish(struct gs_core *core, const struct gs_command *command);
/* Releases this region's claims to rollback locks that were overridden or are no longer needed. Returns 0 or a fatal
 * error. */
int gs_turns_tick(struct gs_core *core, struct gs_update *update);

#endif
