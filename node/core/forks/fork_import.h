/* Imports the events that an operator's fork decision removed from the log, by writing them again as new events; see
 * fork.h. */
#ifndef GS_NODE_CORE_FORKS_FORK_IMPORT_H
#define GS_NODE_CORE_FORKS_FORK_IMPORT_H

#include "node/core/forks/fork.h"

struct gs_command;
struct gs_core;
struct gs_import;
struct gs_core_stats;
struct gs_update;
struct gs_write;

/* Verifies a note that holds removed records, and loads it unless it is a GS_NOTE_LEFT. It ignores other notes, and
 * removes a damaged copy. Returns 0 or an error of gs_saved_records_verify. */
int gs_import_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* False for an event that a node wrote for its own bookkeeping, which is neither written again nor listed. */
bool gs_import_is_worth_writing(const struct gs_core *core, const struct gs_event *event);
/* Hashes an aggregate's name. Different names can have the same hash. */
uint64_t gs_import_hash(struct gs_slice type, struct gs_slice id);
/* Decodes a saved record into `arena`. */
int gs_import_decode(struct gs_slice bytes, struct gs_arena *arena, struct gs_batch_head *ret_head,
                     struct gs_event **ret_events);
/* Makes the idempotency key under which an event without one is written again. No client has such a key. */
void gs_import_make_key(const struct gs_batch_head *head, uint64_t seq, struct gs_idempotency *ret_key);
/* Makes the internal write that repeats an event's operations, in `arena`. It omits the changes to foreign aggregates.
 * Returns 0, GS_EUNSUPPORTED if the event names entries whose places are unknown, or an error of the store. */
int gs_import_make_write(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *event,
                         struct gs_arena *arena, struct gs_write *ret_write);
/* Stores the progress of a note, or removes the note if nothing is left to do or to list. */
void gs_import_save_note(struct gs_core *core, uint32_t number);
/* Call it when a merge has ended. Lists the events that it has omitted. */
void gs_import_settle_merged(struct gs_core *core);
int gs_import_tick(struct gs_core *core, struct gs_update *update);
/* Returns the monotonic time at which to write more events of a discarded fork branch again. That is now if the node's
 * readiness waits for those events and a write is possible, and otherwise UINT64_MAX. */
uint64_t gs_import_deadline(const struct gs_core *core);
/* True if the node may now write the events of a discarded fork branch again. It may not while, for example, it is
 * drained or its store is unavailable. */
bool gs_import_may_write(const struct gs_core *core);
/* True if a discarded fork branch has an event that this node must write again, and whose first attempt has not
 * finished. Events that are left for their original region to write do not count. */
bool gs_import_has_work(const struct gs_core *core);
/* True if the command is a retry of a request whose events were discarded with a fork branch and are about to be
 * written again. The node must not run the retry yet, because it could reject a request that then takes effect. The
 * command must have at least one write. */
bool gs_import_is_pending(const struct gs_core *core, const struct gs_command *command);
/* Handles the response to the internal command that writes the events of a discarded fork branch again. It records the
 * results, and removes the response from `update` because no client waits for it. */
void gs_import_answered(struct gs_core *core, struct gs_update *update);
/* Returns how many events of discarded fork branches this node has yet to write again. Events that an operator must
 * repeat by hand do not count. */
uint32_t gs_import_waiting(const struct gs_import *import);
/* Removes a listed event. gs_lost_copies_tick stores that. */
void gs_import_settle(struct gs_import *import, struct gs_import_item *item);
/* Removes the listed events of `note` and `origin` up to `last_seq`. Each of the two may be NULL, for all. Events that
 * are retried automatically remain. */
void gs_import_dismiss(struct gs_core *core, const struct gs_import_note *note, const gs_origin *origin,
                       uint64_t last_seq);
void gs_import_write_note(const struct gs_import *import, const struct gs_import_note *note, struct gs_buffer *out);
/* Lists and stores another region's verified note, without erased data. Does nothing while a write postpones the
 * removal of that data. */
int gs_import_add_copy(struct gs_core *core, const uint8_t id[GS_LIST_ID_SIZE], struct gs_slice bytes);
void gs_import_close(struct gs_core *core);

/* Removes the values of erased aggregates, and the data of erased subjects, from quarantined batches and from the saved
 * records of discarded fork branches, in memory and in their notes. For the latter, this is postponed while a write
 * uses them. */
void gs_import_strip(struct gs_core *core);

/* Fills in the statistics about the events of discarded fork branches that this node writes again. */
void gs_import_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* Returns the number of events of discarded fork branches that have been neither written again nor rejected. */
uint32_t gs_import_untried_count(const struct gs_core *core);
/* Returns the number of those events that only an operator can repeat, and that none has dismissed. It includes
 * the copies from other regions. */
uint32_t gs_import_listed_count(const struct gs_core *core);
/* True while a command that writes events of a discarded fork branch again is in progress. */
bool gs_import_is_writing(const struct gs_core *core);

#endif
