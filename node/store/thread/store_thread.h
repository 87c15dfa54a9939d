/* A store on its own thread: the loop hands over work and gets completions back on the loop.
 *
 * Appends are carried out in order. Reads of the log run on the same thread between appends, so that a long catch-up
 * delays a commit by one chunk at most; so does the index over the log (gs_store_methods.project), which is written
 * when there is nothing else to do, when it has fallen behind, or when somebody waits for it. An append that finds
 * the store away or full (GS_ESTORE) is tried again until it succeeds: its completion comes late, but exactly once.
 * Meanwhile the loop is told, and once more when the breaker opens (breaker.h): then nobody is to wait for it. */
#ifndef GS_NODE_STORE_THREAD_STORE_THREAD_H
#define GS_NODE_STORE_THREAD_STORE_THREAD_H

#include "node/base/durations.h"
#include "node/base/system/background.h"
#include "node/store/breaker.h"
#include "node/store/note_place.h"
#include "node/store/store.h"

#include <uv.h>

struct gs_store_thread;

enum {
    GS_STORE_JOBS_MAX = 256,      /* handed over and not yet completed */
    GS_STORE_RETRY_FIRST_MS = 50, /* then doubled, and a breaker's pause if that is open … */
    GS_STORE_RETRY_LAST_MS = 2000 /* … up to this */
};

/* Called on the loop's thread, in the order in which the work was handed over; a keep of large states lets others pass.
 * `records` are borrowed for the call. */
struct gs_store_callbacks {
    void *context;
    void (*appended)(void *context, uint64_t tag, int error);
    /* Unlike the others, this runs on the store's thread: after an append has succeeded, and before `appended`. It may
     * block. May be NULL. */
    void (*committed)(void *context);
    /* A commit of notes without records has failed for good. Every later append gets the same error. May be NULL. */
    void (*notes_failed)(void *context, int error);
    void (*kept)(void *context, int error);
    /* `reason` says why it failed, one line. */
    void (*truncated)(void *context, int error, const struct gs_truncated *result, const char *reason);
    void (*log_read)(void *context, uint64_t tag, int error, struct gs_slice records, uint32_t count, bool more);
    /* An append found the store away, the breaker opened, or an append succeeded after that. `open`: new writes are
     * better refused than kept waiting. `reason` is one line. May be NULL. */
    void (*away)(void *context, bool away, bool open, const char *reason);
    uint32_t breaker_threshold;  /* failures in a row; 0: GS_BREAKER_THRESHOLD */
    const char *notes_directory; /* borrowed; needed only for changes of files */
};

/* Takes `store` on success. GS_EIO (no thread or no handle to be had). */
int gs_store_thread_start(uv_loop_t *loop, struct gs_store *store, const struct gs_store_callbacks *callbacks,
                          struct gs_store_thread **ret_thread);

/* Commits `records` with the rows of `notes`, and takes the contents of both (the buffer becomes empty) on success.
 * `tag` comes back with the completion. GS_EOVERLOADED (GS_STORE_JOBS_MAX), GS_ESHUTDOWN (after stop). If `count` is 0,
 * `records` is ignored, no completion follows, and the queue has no limit, because the notes join those that are still
 * waiting. A file of `notes` that cannot be written fails no commit, and is tried again every second. */
int gs_store_thread_commit(struct gs_store_thread *thread, uint64_t tag, struct gs_buffer *records, uint32_t count,
                           struct gs_note_changes *notes);
/* Takes the contents of `have` on success. Errors as above. */
int gs_store_thread_read(struct gs_store_thread *thread, uint64_t tag, struct gs_vector *have, size_t bytes_max);

/* Takes `keep`; what becomes of it is told by `kept`; if it cannot be handed over, it is freed and nothing is told. */
void gs_store_thread_keep(struct gs_store_thread *thread, struct gs_keep *keep);

/* Takes `truncation`; what becomes of it is told by `truncated`; if it cannot be handed over, it is freed and nothing
 * is told. */
void gs_store_thread_truncate(struct gs_store_thread *thread, struct gs_truncation *truncation);
/* Runs `call` on the store's thread, in turn with appends and reads, then `called` on the loop with its result.
 * `context` is the thread's until then, or until the thread is stopped and its `closed` was called: then `called` never
 * comes. Errors as gs_store_thread_read. */
int gs_store_thread_call(struct gs_store_thread *thread, int (*call)(struct gs_store *store, void *context),
                         void (*called)(void *context, int error), void *context);
/* Like gs_store_thread_call, for a call whose statements each do a bounded amount of work. A store that hangs during
 * such a step is reported (stall.h), whereas a plain call may take any time.
 *
 * Unless `background` is NULL, the call and `called` are a step of that job, and nothing happens unless one is due. A
 * step that is requested without a delay follows at once; any other needs another call of this function. Zero the job
 * after the thread has ended. */
int gs_store_thread_step(struct gs_store_thread *thread, struct gs_background *background,
                         int (*call)(struct gs_store *store, void *context), void (*called)(void *context, int error),
                         void *context);

/* Call it several times a second: it reports an operation that hangs (stall.h), and its end, through `away`. Returns
 * false if the probe of an idle store has found it unavailable; the next append is tried all the same. If the store
 * has failed for good, as after an error in a background write, the call also passes that error to `notes_failed`. */
bool gs_store_thread_check(struct gs_store_thread *thread);

/* True once after a read or the index has met a damaged record. Not after stop. */
bool gs_store_thread_met_damage(struct gs_store_thread *thread);

/* Somebody waits for the index over the log to catch up. Any thread may call it, as long as the store's is not stopped.
 */
void gs_store_thread_hurry(struct gs_store_thread *thread);

/* Records that are stored and not yet projected. Not after stop. */
uint64_t gs_store_thread_behind(const struct gs_store_thread *thread);

/* Why the store is away, or failed; "": it did not say. Not after stop. */
void gs_store_thread_reason(struct gs_store_thread *thread, char ret_reason[GS_PROBLEM_DETAIL_MAX]);
/* A copy of the breaker of appends. Not after stop. */
void gs_store_thread_breaker(struct gs_store_thread *thread, struct gs_breaker *ret_breaker);

/* What the store took for each append that succeeded, pauses before it apart. Borrowed; not after stop. */
const struct gs_durations *gs_store_thread_commits(const struct gs_store_thread *thread);

/* Finishes queued appends (unless the store is away; queued reads are dropped), closes the store, joins the thread;
 * then `closed` is called on the loop. No completion comes after this call, which may be made from within one. A second
 * call does nothing. */
void gs_store_thread_stop(struct gs_store_thread *thread, void (*closed)(void *context), void *context);

#endif
