/* Quarantine: batches that are validly signed and must not be applied, yet or at all. */
#ifndef GS_NODE_CORE_RECEIVE_HELD_H
#define GS_NODE_CORE_RECEIVE_HELD_H

#include "gossip/batch.h"
#include "node/model/internal_types.h"

struct gs_command;
struct gs_core;
struct gs_update;

enum {
    GS_HELD_ID_SIZE = 33 /* the size of a quarantined batch's id, including the terminating NUL */
};

/* A batch in quarantine. */
struct gs_held {
    struct gs_held *next;
    char id[GS_HELD_ID_SIZE]; /* the first half of the batch's hash, in hexadecimal */
    gs_origin origin;
    uint64_t first_seq;
    uint64_t last_seq;
    gs_hlc clock_last;
    int reason;            /* the error code for which the batch is quarantined */
    uint64_t held_ms;      /* the wall clock when the batch was first quarantined */
    uint64_t rights_moves; /* gs_quarantine.rights_moves at the last attempt to apply the batch */
    bool must_revalidate;  /* the aggregates that the batch was validated against may have been repaired since */
    size_t length;
    uint8_t record[];
};

/* Quarantines a verified batch that is next in order, with the reason why it was not applied. */
void gs_held_put(struct gs_core *core, const struct gs_batch_head *head, struct gs_slice record, int reason);
/* Returns the origin's quarantined batch if it is the next one to apply, and otherwise NULL. */
const struct gs_held *gs_held_find(const struct gs_core *core, const gs_origin *origin);
/* True if the quarantined batch directly follows the last applied event of its origin. It may not if the local log has
 * lost its newest records, which must then be fetched first. */
bool gs_held_is_next(const struct gs_core *core, const struct gs_held *held);
/* Removes the batch at `*link` from the quarantine list, frees it, and deletes its stored copy. */
void gs_held_remove(struct gs_core *core, struct gs_held **link);
/* Removes erased data (state/strip.h) from all quarantined batches and from their notes. */
void gs_held_strip(struct gs_core *core);
/* Parses the batch head of a quarantined record. False if the record is malformed. */
bool gs_held_read_head(const struct gs_held *held, struct gs_batch_head *ret_head);
/* Retries the quarantined batches that may have become valid, or that an operator has released. Discards obsolete
 * batches, such as those that are already applied. */
int gs_held_retry(struct gs_core *core);
int gs_held_tick(struct gs_core *core, struct gs_update *update);
/* Makes the next tick retry the batches that were quarantined for contradicting an aggregate's state. Call after states
 * were repaired or rebuilt. */
void gs_held_revalidate(struct gs_core *core);
bool gs_held_releasable(int reason);
/* True if the error code `reason` means that this release cannot read a quarantined batch, although a newer release
 * might. */
bool gs_held_is_unreadable(int reason);
/* True if an operator has released the batch with this hash from quarantine, and that decision is stored in the log. */
bool gs_held_is_released(const struct gs_core *core, const gs_hash *hash);
int gs_held_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Call after recovery. Drops the batches that were quarantined because their origin was closed, if a fork resolution
 * has since undone that closing, and closings whose dependencies the log lacks. Peers then send them again. Also calls
 * gs_held_revalidate. */
void gs_held_start(struct gs_core *core);
void gs_held_close(struct gs_core *core);
void gs_quarantine_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* Records whether the commit that was just stored may release a quarantined batch. */
void gs_quarantine_note_commit(struct gs_core *core, bool has_release);
/* True if a stored commit may have released a batch from quarantine, and gs_held_retry has not processed that yet. */
bool gs_quarantine_has_release(const struct gs_core *core);
/* Returns the first entry of the list of quarantined batches, or NULL. */
const struct gs_held *gs_quarantine_oldest(const struct gs_core *core);
/* Records that an origin may have gained rights, so that the batches that were quarantined for overspending are
 * retried. */
void gs_quarantine_note_rights_change(struct gs_core *core);

#endif
