/* Evicts aggregates from memory and loads them again, so that a region can hold more state than fits in memory.
 *
 * A *cell* is the core's entry for one aggregate. It is *cold* (evicted) if its `aggregate` is NULL. It then retains
 * its name, its version and some metadata (struct gs_keep_marks), and its state is in a checkpoint. Only a state that
 * is stored, checkpointed and hashed is evicted, so nothing is lost, and digests, lists and expiry also cover cold
 * cells. Internal aggregates ("gs.…") are never evicted, except for the numerous kinds: violations, rollback locks
 * (turns), homes and erasures.
 *
 * A write, a read, a page of a list or a peer's batch first requests the states that it needs. It waits until they are
 * loaded, while other work continues. Concurrent requests for a state share one load. gs_cold_fetch is for rare cases
 * that cannot wait: it blocks while the store reads a row.
 *
 * evict.h chooses what to evict. A state that was loaded only for a read is evicted first, because its cached document
 * (view) serves the next reader. */
#ifndef GS_NODE_CORE_COLD_H
#define GS_NODE_CORE_COLD_H

#include "node/base/evict.h"
#include "node/core/cold/lost.h"
#include "node/model/command.h"
#include "node/model/keep.h"

struct gs_cell;
struct gs_core;
struct gs_core_event;
struct gs_core_stats;
struct gs_update;

enum {
    GS_COLD_LOADS_MAX = 4096, /* the limit of concurrent loads; the core queues the others */
    GS_COLD_STAY_MS = 250,    /* A loaded state is protected from eviction for this long, or until it is used. */
    /* While any request is waiting, a newly loaded state is protected from eviction for this long, because a request
     * may need several states at once. */
    GS_COLD_WAITED_MS = 10000
};

/* True if eviction is disabled, because the core has no function to load states. */
bool gs_cold_is_off(const struct gs_core *core);
/* Returns the bytes of memory that evicting every aggregate would free, including their bookkeeping (struct
 * gs_warm). */
uint64_t gs_cold_warm_bytes(const struct gs_core_stats *stats);
/* Returns gs_cold_warm_bytes of the core's present state. */
uint64_t gs_cold_state_bytes(const struct gs_core *core);
/* Requests an asynchronous load of an evicted aggregate. Repeated calls cause only one load. */
void gs_cold_ask(struct gs_core *core, struct gs_cell *cell);
/* The same for work that walks over many aggregates. Only a few such loads run at once, so that no request waits behind
 * them. A later gs_cold_ask makes the load urgent. */
void gs_cold_ask_in_background(struct gs_core *core, struct gs_cell *cell);
/* Loads an evicted aggregate into memory, and blocks while the store reads it. Returns 0, GS_ENOMEM, or a store error
 * such as GS_ESTORE, which leaves the aggregate evicted. */
int gs_cold_fetch(struct gs_core *core, struct gs_cell *cell);

/* Reads a copy of an evicted aggregate, and blocks while the store reads it. The aggregate stays evicted, and the
 * caller owns the copy. */
int gs_cold_read(const struct gs_core *core, const struct gs_cell *cell, struct gs_aggregate **ret_aggregate);

/* These gates (enum gs_gate) request the evicted aggregates that the command's remaining writes or the `keys` name, and
 * the records of their homes. They pass if all are in memory. */
int gs_cold_await_write(struct gs_core *core, struct gs_command *command);
int gs_cold_await_keys(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys,
                       uint32_t count);
/* A gate before those, for a command with `limits_loads`. It requests a few states at a time, because their sizes are
 * unknown until then, and rejects the command with GS_ETOOBIG once they fill the cache and others are still missing. */
int gs_cold_await_gradually(struct gs_core *core, struct gs_command *command);
/* gs_cold_await_keys for a read. Returns true if it has passed the command to gs_waits_add. */
bool gs_cold_holds_keys(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys,
                        uint32_t count, struct gs_update *update);
/* Requests the record of an aggregate's home for a GS_COMMAND_HOME, if that record is evicted. Returns true if it has
 * taken the command, which then waits for the load or has failed. */
bool gs_cold_holds_home(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Requests the evicted aggregates on one page of a list. The page has up to `page->limit` aggregates of the requested
 * type and id prefix that follow `after` ("type/id"). Returns true if it has taken the command, which then waits for
 * the loads or has failed. */
bool gs_cold_holds_page(struct gs_core *core, struct gs_command *command, const struct gs_list_request *page,
                        struct gs_slice after, struct gs_update *update);
/* True if all aggregates that the events change are in memory. Otherwise requests the missing states. */
bool gs_cold_has_events(struct gs_core *core, const struct gs_event *events, uint32_t count);

/* Schedules a retry within `ms` of the commands and batches that wait for evicted aggregates, even if no load
 * finishes. */
void gs_cold_retry_in(struct gs_core *core, uint64_t ms);

/* Handles GS_CORE_LOADED, which delivers evicted aggregates from the store. If a load has failed, the commands that
 * wait for it fail too. Returns 0 or GS_ENOMEM. */
int gs_cold_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);

/* These maintain the eviction queues. Call gs_cold_follow when an aggregate's state is new or has changed, and
 * gs_cold_forget before its entry (`cell`) is removed. */
void gs_cold_follow(struct gs_core *core, struct gs_cell *cell);
void gs_cold_forget(struct gs_core *core, struct gs_cell *cell);
/* Records that a write needs this in-memory state, so that eviction treats it as recently written. */
void gs_cold_use(struct gs_core *core, struct gs_cell *cell);
/* Adds the queued loads of evicted aggregates to `update`, and evicts aggregates if memory is over its limit. Runs at
 * the end of gs_core_step. */
void gs_cold_step(struct gs_core *core, struct gs_update *update);
void gs_cold_evict(struct gs_core *core);
/* Evicts the states of `keep`, which has just been stored, unless they take more than `largest_bytes` of memory. */
void gs_cold_evict_kept(struct gs_core *core, const struct gs_keep *keep, size_t largest_bytes);
uint64_t gs_cold_deadline(const struct gs_core *core);
void gs_cold_close(struct gs_core *core);

/* Computes the metadata that a checkpoint stores with an aggregate's state, such as its hash and expiry time. An
 * evicted aggregate must be listed, and have no redo list. */
void gs_cold_mark(struct gs_core *core, struct gs_cell *cell, struct gs_keep_marks *ret_marks);
/* Computes the same metadata for an entry that is not in the core's table, from its state and `updated` alone. The
 * result is not `known` if the state is erased or has only rights left. */
void gs_cold_mark_unattached(const struct gs_core *core, const struct gs_cell *cell, struct gs_keep_marks *ret_marks);
/* Restores an aggregate at startup as evicted, without loading its state. It uses only the checkpoint's metadata,
 * `state->marks`, which must be present. */
void gs_cold_restore(struct gs_core *core, struct gs_cell *cell, const struct gs_keep_state *state);
bool gs_cold_may_begin(const struct gs_core *core, const struct gs_keep_state *state);

/* Returns the number of evicted aggregates whose loads are queued or running. */
uint32_t gs_cold_pending_loads(const struct gs_core *core);
/* True if eviction needs a checkpoint soon in order to free memory. */
bool gs_cold_is_under_pressure(const struct gs_core *core);
/* True if the aggregates in memory exceed their memory budget. */
bool gs_cold_is_over_budget(const struct gs_core *core);
/* True if an aggregate is evicted, or must be evicted as soon as a checkpoint allows it. */
bool gs_cold_is_evicting(const struct gs_core *core);
/* Returns the number of the next checkpoint. A state in it can be evicted once that checkpoint is stored. */
uint64_t gs_cold_next_checkpoint(const struct gs_core *core);
/* Records that a new checkpoint has been passed to the store, which advances gs_cold_next_checkpoint. */
void gs_cold_note_checkpoint_begun(struct gs_core *core);
/* Records that the store has confirmed the latest checkpoint. */
void gs_cold_note_checkpoint_stored(struct gs_core *core);
/* Tells the core whether states can be loaded from Redis, which it assumes until then. Only such a load needs the hash
 * of the checkpointed state. Otherwise the core leaves the hashing to the store's thread. */
void gs_cold_set_second_level(struct gs_core *core, bool exists);
bool gs_cold_needs_hashes(const struct gs_core *core);
/* Returns a counter that advances when evicted aggregates have been loaded or a timed retry is due. A batch that waits
 * for a load is retried only after the counter has changed. */
uint32_t gs_cold_arrival_count(const struct gs_core *core);
/* Records that the received batches which waited for evicted states are being retried. */
void gs_cold_note_batches_retried(struct gs_core *core);
/* True while an evicted state could not be loaded and has not been repaired. */
bool gs_cold_has_lost_state(const struct gs_core *core);
/* Records the new memory size of an aggregate, which must be in an eviction queue. */
void gs_cold_resize(struct gs_core *core, struct gs_cell *cell, size_t bytes);

#endif
