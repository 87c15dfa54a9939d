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
 * GS_TURN_LINGER_MS, so that a new plan for a busy aggregate does not become outdated during another round trip.
 *
 * Version 0.2 writes the same records and also gives precedence to the lesser name. It ignores a claim whose value is
 * more than 5 seconds behind its wall clock, which is the only reason why that value is a time. It proceeds after
 * timeouts and does not notice that its claim is void, so the guarantee covers such a region only within its limits. */
#ifndef GS_NODE_CORE_TURNS_H
#define GS_NODE_CORE_TURNS_H

#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_trust_entry;
struct gs_update;

enum {
    GS_TURNS_MAX = 4096,        /* the limit of aggregates whose turn this region has or waits for */
    GS_TURN_WAIT_MS = 20000,    /* a command is rejected after this wait, which exceeds a silent link's timeout */
    GS_TURN_PATIENCE_MS = 5000, /* the wait for another region's claim, plus two round trips of the slowest link */
    GS_TURN_LINGER_MS = 500,    /* longer than GS_WAIT_RETRY_MS, so a command that waits for rights retains the turn */
    GS_TURN_ID_SIZE = 33
};

/* This region's interest in the turn of one aggregate. It is not stored, so a restart ends every claim. */
struct gs_turn {
    char id[GS_TURN_ID_SIZE]; /* the id of the turn record */
    gs_origin origin;         /* the origin that wrote the claim */
    uint64_t seq;             /* the sequence number of the claim; 0: there is no claim */
    bool is_void;
    uint64_t blocked_mono_ms; /* since when this region has waited for the newest claim of another; 0: it has not */
    uint64_t until_mono_ms;   /* the entry is released then, unless a command needs it again */
};

/* turns.c: the state. These functions write no event. */

/* The id of an aggregate's turn record. */
void gs_turn_id(struct gs_slice type, struct gs_slice id, char ret_id[GS_TURN_ID_SIZE]);
/* NULL if there is no entry. The pointer is valid until an entry is added or removed. */
struct gs_turn *gs_turns_find(const struct gs_core *core, struct gs_slice record_id);
/* True if this region has a claim that is not void. */
bool gs_turn_is_claimed(const struct gs_core *core, const struct gs_turn *turn);
/* True if the region is another live member that has a link to this one, or that responds through other members. */
bool gs_turns_is_linked(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* The name of a linked region that has not confirmed the claim, or NULL. There must be a claim. */
const char *gs_turn_find_unconfirmed(const struct gs_core *core, const struct gs_turn *turn);
/* A delta was applied to the cell. Voids this region's claim, and schedules the confirmation of another region's. */
void gs_turns_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta);
uint64_t gs_turns_deadline(const struct gs_core *core);
void gs_turns_close(struct gs_core *core);

/* claim.c: the events. */

/* Must precede every attempt to carry out a write command, in the same step. Sets `*ret_taken` if the command must not
 * be carried out now: it then waits, or has been rejected with GS_EOVERLOADED. 0 or a failure of the core. */
int gs_turns_await(struct gs_core *core, struct gs_command *command, bool *ret_taken, struct gs_update *update);
/* The command has its results. Its turns are released, unless it met a version conflict. */
void gs_turns_finish(struct gs_core *core, const struct gs_command *command);
/* Releases the claims that are void or no longer needed. 0 or a failure of the core. */
int gs_turns_tick(struct gs_core *core, struct gs_update *update);

#endif
