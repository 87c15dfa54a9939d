/* Readers of the past for request threads: a few, lent one at a time.
 *
 * A reader that is lent out stands in an unchanging cut of the log that holds, fully indexed, everything that was
 * committed when it was asked for: what a client was told is in its history. The index is written behind, so a borrower
 * may have to wait for it; it tells the store to hurry.
 *
 * While the store is away, a breaker (node/store/breaker.h) lets one borrower at a time find out whether it is back,
 * and refuses the others at once. */
#ifndef GS_NODE_HISTORY_POOL_H
#define GS_NODE_HISTORY_POOL_H

#include "node/store/breaker.h"
#include "node/store/history.h"
#include "node/store/store.h"

struct gs_history_pool;
struct gs_truncation;

enum {
    GS_HISTORY_READERS = 4,
    GS_HISTORY_WAIT_MS = 5000 /* for a free reader, and for the index */
};

struct gs_history_pool *gs_history_pool_new(void);
/* No reader may be lent out. NULL is allowed. */
void gs_history_pool_free(struct gs_history_pool *pool);

/* The aggregates that the pool's readers hide. Borrowed. */
struct gs_erased *gs_history_pool_erased(struct gs_history_pool *pool);

/* Takes readers of a store that was opened. `hurry` may be called by any thread, until gs_history_pool_detach returns:
 * the index is waited for. GS_EIO, GS_ECORRUPT. */
int gs_history_pool_attach(struct gs_history_pool *pool, struct gs_store *store);
void gs_history_pool_set_hurry(struct gs_history_pool *pool, void (*hurry)(void *context), void *context);
/* Failures in a row after which the breaker opens; 0: GS_BREAKER_THRESHOLD, which it is at first. */
void gs_history_pool_set_breaker(struct gs_history_pool *pool, uint32_t threshold);
/* A copy of the breaker. */
void gs_history_pool_breaker(struct gs_history_pool *pool, struct gs_breaker *ret_breaker);
/* The store is going to be closed: nothing is lent any more; what is lent is closed when it comes back. */
void gs_history_pool_detach(struct gs_history_pool *pool);
bool gs_history_pool_is_attached(struct gs_history_pool *pool);

/* Lends a reader. GS_EOVERLOADED (none became free, or the index did not catch up), GS_ESTORE (there is no store, or it
 * is away), GS_EIO, GS_ECORRUPT. */
int gs_history_borrow(struct gs_history_pool *pool, struct gs_history_reader **ret_reader);
/* The same, but it waits at most until the monotonic time `until_ms`, unless that is 0. */
int gs_history_borrow_until(struct gs_history_pool *pool, uint64_t until_ms, struct gs_history_reader **ret_reader);
/* gs_history_borrow without waiting for the index: `extent` says how far that is. */
int gs_history_borrow_early(struct gs_history_pool *pool, struct gs_history_reader **ret_reader);
void gs_history_return(struct gs_history_pool *pool, struct gs_history_reader *reader);

/* Lends a reader to a job that reads round after round, and waits for the index if `settles` is set. SQLite can reuse
 * or empty its WAL only while nobody reads from it, so all such jobs pause together for a moment about twice a second.
 * A job should return its reader that often, with the second function. */
int gs_history_borrow_for_job(struct gs_history_pool *pool, bool settles, struct gs_history_reader **ret_reader);
void gs_history_return_from_job(struct gs_history_pool *pool, struct gs_history_reader *reader);

/* Makes a borrowed reader take recent records from memory (fed_reader.h), until its transaction ends. */
void gs_history_use_feed(struct gs_history_pool *pool, struct gs_history_reader *reader);

/* Lends the one reader that is kept for who follows the log, without waiting: its cut may be ahead of the index
 * (`extent`), which gs_history_hurry has written soon. Goes back with gs_history_return. GS_EOVERLOADED (it is lent),
 * GS_ESTORE (there is no store), GS_EIO, GS_ECORRUPT. */
int gs_history_follow(struct gs_history_pool *pool, struct gs_history_reader **ret_reader);
void gs_history_hurry(struct gs_history_pool *pool);
/* Returns a position that the store's index has reached, or 0. It does not access the store. */
uint64_t gs_history_indexed(struct gs_history_pool *pool);

/* Returns the generation of derived data (node/README.md). Read it before the data is derived. */
uint64_t gs_history_generation(struct gs_history_pool *pool);
/* True if the log has lost events since that generation, so that its positions and versions may be used again. */
bool gs_history_went_back(struct gs_history_pool *pool, uint64_t generation);
/* Only the event loop calls this function. */
void gs_history_raise_generation(struct gs_history_pool *pool, bool went_back);

/* Retention keeps the events that the region's subscriptions need. It removes nothing until their holds are set, which
 * must happen again in each generation and after gs_history_drop_holds. Any thread may call these functions. */
/* Returns a number that changes whenever the holds become invalid. Read it before you collect them. */
uint64_t gs_history_holds_epoch(struct gs_history_pool *pool);
/* Takes `holds`, an array of struct gs_truncation_hold, and leaves the buffer empty. An empty array counts as unset. */
void gs_history_set_holds(struct gs_history_pool *pool, uint64_t epoch, struct gs_buffer *holds);
void gs_history_drop_holds(struct gs_history_pool *pool);
/* Retention keeps the events from this timestamp on, because they may lack audit entries. 0 ends that. */
void gs_history_hold_unaudited(struct gs_history_pool *pool, gs_hlc clock);
/* Blocks until no event lacks its audit entry, but at most for three seconds. Call it before the log is cut. */
void gs_history_await_audit(struct gs_history_pool *pool);
void gs_history_limit_truncation(struct gs_history_pool *pool, struct gs_truncation *truncation);

/* A borrower has met damage (GS_ECORRUPT). */
void gs_history_pool_note_damage(struct gs_history_pool *pool);
/* True once after that. */
bool gs_history_pool_met_damage(struct gs_history_pool *pool);
/* True once after a reader has come back with `index_is_damaged`. */
bool gs_history_pool_met_index_damage(struct gs_history_pool *pool);

#endif
