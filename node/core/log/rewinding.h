/* Chooses the rewind point (node/model/rewind_point.h).
 *
 * The core holds a copy of one checkpoint as a *candidate*. When another region has all of this region's events in it,
 * the next checkpoint stores it as the rewind point, and becomes the candidate itself. That happens at most once in
 * twenty checkpoint intervals. A region without peers has no rewind point. */
#ifndef GS_NODE_CORE_LOG_REWINDING_H
#define GS_NODE_CORE_LOG_REWINDING_H

#include "gossip/vector.h"
#include "node/model/rewind_point.h"

struct gs_cell;
struct gs_core;
struct gs_truncation;

struct gs_rewinding {
    struct gs_rewind_point stored, sent, candidate; /* position 0: there is none; `core` is not used */
    struct gs_buffer candidate_core;
    struct gs_vector unconfirmed; /* the candidate's heads of this region that no other region is known to have */
    uint64_t check_mono_ms;       /* when they are checked next */
    bool is_confirmed;
    bool is_candidate_sent;               /* the candidate is the checkpoint that is being stored */
    uint64_t wanted_low, wanted_position; /* of the last checkpoint that had states */
    uint64_t probe_seq, probe_mono_ms;    /* this region's last event at that time, until another region has it */
    bool is_isolated;                     /* that has taken seconds */
};

/* Makes a restored checkpoint the candidate. `bytes` follow its manifest and scope. */
int gs_rewinding_restore_checkpoint(struct gs_core *core, uint64_t low, uint64_t position, struct gs_slice bytes);
/* Restores the stored rewind point, after the journals. */
void gs_rewinding_restore_point(struct gs_core *core, struct gs_slice bytes);
/* Records that the candidate includes all entries of the journals that are stored so far. */
void gs_rewinding_note_journals(struct gs_core *core);

/* Checks what the other regions have. Call it in each step, before a checkpoint is considered. */
void gs_rewinding_review(struct gs_core *core);
/* True if retention or an erasure waits for a rewind point that the next checkpoint would store or provide. */
bool gs_rewinding_needs_checkpoint(const struct gs_core *core);
/* True if a return from a suspension would need an earlier state of the aggregate than its last stored one. */
bool gs_rewinding_precedes(const struct gs_core *core, const struct gs_cell *cell);
/* True if the aggregate's new state must not replace its last stored one. While no other region receives this region's
 * events, the states of the rewind point stay, so that a return need not rebuild them. With retention, one state also
 * stays for each third of the retention period. Old events would otherwise be covered only by the newest state, which
 * follows the rewind point as long as the aggregate changes, and truncation would wait for every such aggregate. */
bool gs_rewinding_pins(const struct gs_core *core, const struct gs_cell *cell);
/* Adds a confirmed candidate to a checkpoint that is complete except for its manifest. */
int gs_rewinding_add(struct gs_core *core, struct gs_keep *keep, bool is_attested);
/* Handles the store's result for that checkpoint. */
void gs_rewinding_done(struct gs_core *core, int error);

/* Where a suspension is possible, limits a truncation so that the store can still return to its rewind point. */
void gs_rewinding_limit(const struct gs_core *core, struct gs_truncation *truncation);

#endif
