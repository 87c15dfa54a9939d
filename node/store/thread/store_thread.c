/* The queue between the loop and the store's thread.
 *
 *     loop: submit → [waiting] → thread: perform → [done] → wake.h → loop: deliver → free
 *
 * Jobs are made and freed on the loop's thread; the other one only fills in results. `outstanding` counts them over the
 * whole round, so that neither list grows past it. */
#include "node/store/thread/store_thread.h"

#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/base/system/wake.h"
#include "node/store/commit_feed.h"
#include "node/store/failpoint.h"
#include "node/store/outage.h"
#include "node/store/reason.h"
#include "node/store/thread/longest_commit.h"
#include "node/store/thread/project_thread.h"
#include "node/store/thread/stall.h"

#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

enum {
    INDEX_IDLE_MS = 20,          /* without work for so long, the log is indexed */
    INDEX_RECORDS_BEHIND = 1024, /* records not indexed: then between two appends, too */
    INDEX_SLICE = 512,           /* events a slice: an append that comes meanwhile waits a millisecond or two */
    INDEX_RECORDS_MAX = 16384,   /* records not indexed at which slices become, while there are ever more, … */
    INDEX_SLICE_LATE = 8192,     /* … this large, so that the lag stays bounded */
    INDEX_LONG_MS = 10,          /* a slice of so long, as a record of thousands of events makes it, … */
    INDEX_REST = 4,              /* … is followed by so many times its length without one, while appends come */
    APART_RECORDS_MAX = 65536,   /* records that a projection apart may be behind; then each append … */
    APART_YIELD_MS = 20,         /* … gives way so long */
    FILE_RETRY_MS = 1000,
    WATCH_MS = 500 /* how often somebody looks after the store while nothing is to be done */
};

enum job_type { JOB_APPEND, JOB_NOTES, JOB_READ, JOB_KEEP, JOB_TRUNCATE, JOB_CALL };

struct job {
    struct job *next;
    enum job_type type;
    uint64_t tag;
    int error;
    struct gs_buffer records; /* to append, or that were read */
    uint32_t count;
    struct gs_note_changes notes;
    struct gs_keep *keep;             /* owned */
    struct gs_truncation *truncation; /* owned */
    struct gs_truncated truncated;
    char reason[GS_PROBLEM_DETAIL_MAX]; /* of a truncation that failed */
    struct gs_vector have;
    size_t bytes_max;
    bool more;
    bool is_step;                     /* a call that counts as stalled if it waits too long */
    struct gs_background *background; /* whose step this is, or NULL */
    int (*call)(struct gs_store *store, void *context);
    void (*called)(void *context, int error);
    void *context;
};

struct job_list {
    struct job *first;
    struct job *last;
};

struct gs_store_thread {
    uv_thread_t thread;
    struct gs_wake wake_loop; /* its descriptor stays open until the thread has been joined */
    struct gs_store *store;   /* the thread's; NULL if it should end without closing it */

    uv_mutex_t mutex; /* guards the members up to `probe_failed` */
    uv_cond_t wake;
    struct job_list waiting;
    struct job_list done;
    bool stopping;
    bool hurry; /* somebody waits for the index */
    bool ended; /* the store is closed, the thread returns */
    bool away;
    char reason[GS_PROBLEM_DETAIL_MAX]; /* why it is */
    struct gs_breaker breaker;          /* of appends */
    struct gs_stall stall;
    int final_error;   /* that gs_store_methods.watch has found */
    long id;           /* gs_thread_id of the store's thread */
    bool probe_failed; /* gs_store_methods.watch found the store unavailable, and no commit has succeeded since */

    struct gs_durations commits; /* anybody's */
    _Atomic uint64_t waits;      /* of gs_outage_count_waits */

    struct gs_project_thread *projector; /* writes the index apart; NULL: this thread does */

    /* The thread's own. */
    bool behind;               /* there may be something to index */
    bool unmerged;             /* records were indexed since the last slice that found none (gs_sqlite_project) */
    bool continues;            /* the last slice left work, so the next one does not count as idle */
    uint64_t lag;              /* records that were not indexed, before the last slice */
    uint64_t rest_ns;          /* until then no slice between two appends */
    int notes_error;           /* of a commit whose notes are lost; no later record may rely on them */
    struct gs_note_list files; /* that are not written yet */
    uint64_t files_retry_ms;   /* 0 unless the last write of a file has failed */

    /* The loop's own. */
    struct gs_store_callbacks callbacks;
    uint32_t outstanding;
    bool told_away, told_open; /* what the loop has been told */
    bool stopped;              /* stop was called: nothing is delivered any more */
    void (*closed)(void *context);
    void *closed_context;
};

static void push(struct job_list *list, struct job *job) {
    job->next = NULL;
    if (list->last != NULL) {
        list->last->next = job;
    } else {
        list->first = job;
    }
    list->last = job;
}

static struct job *pop(struct job_list *list) {
    struct job *job = list->first;
    if (job != NULL) {
        list->first = job->next;
        list->last = list->first != NULL ? list->last : NULL;
    }
    return job;
}

static void job_free(struct job *job) {
    gs_buffer_close(&job->records);
    gs_note_changes_close(&job->notes);
    gs_vector_close(&job->have);
    gs_keep_free(job->keep);
    gs_truncation_free(job->truncation);
    gs_vector_close(&job->truncated.heads);
    free(job);
}

static uint64_t now_ms(void) {
    return uv_hrtime() / 1000000;
}

static void begin_operation(struct gs_store_thread *thread, enum gs_stall_kind kind, size_t bytes) {
    uv_mutex_lock(&thread->mutex);
    gs_stall_begin(&thread->stall, kind, bytes);
    uv_mutex_unlock(&thread->mutex);
}

/* The loop learns that a stall is over before it gets the operation's completion, or else with its next check. */
static void end_operation(struct gs_store_thread *thread, int error) {
    uv_mutex_lock(&thread->mutex);
    if (thread->stall.kind == GS_STALL_PROBE || (thread->stall.kind == GS_STALL_COMMIT && error == 0)) {
        thread->probe_failed = error == GS_ESTORE;
    }
    gs_stall_end(&thread->stall, error != GS_ESTORE);
    uv_mutex_unlock(&thread->mutex);
}

/* An attempt to append found the store away. Whether the breaker is open. */
static bool note_away(struct gs_store_thread *thread, const char *reason) {
    uv_mutex_lock(&thread->mutex);
    gs_breaker_failed(&thread->breaker, now_ms());
    bool open = thread->breaker.state != GS_BREAKER_CLOSED;
    if (!thread->away) {
        memcpy(thread->reason, reason, sizeof thread->reason);
    }
    thread->away = true;
    gs_wake_send(&thread->wake_loop);
    uv_mutex_unlock(&thread->mutex);
    return open;
}

static void note_back(struct gs_store_thread *thread) {
    uv_mutex_lock(&thread->mutex);
    gs_breaker_succeeded(&thread->breaker);
    if (thread->away) {
        thread->away = false;
        gs_wake_send(&thread->wake_loop);
    }
    uv_mutex_unlock(&thread->mutex);
}

/* Waits before the next attempt, and lets it through; false when the thread is to stop. A wake-up for a new job does
 * not shorten it. */
static bool pause_append(struct gs_store_thread *thread, uint64_t ms) {
    const uint64_t end = uv_hrtime() + ms * 1000000;
    uv_mutex_lock(&thread->mutex);
    for (uint64_t now = uv_hrtime(); !thread->stopping && now < end; now = uv_hrtime()) {
        (void)uv_cond_timedwait(&thread->wake, &thread->mutex, end - now);
    }
    bool go_on = !thread->stopping;
    (void)gs_breaker_try(&thread->breaker, now_ms()); /* it says yes: nobody else tries, and the pause is over */
    uv_mutex_unlock(&thread->mutex);
    return go_on;
}

static uint64_t records_behind(const struct gs_store *store) {
    uint64_t projected = store->projected; /* first: it only grows */
    uint64_t stored = store->stored;
    return stored > projected ? stored - projected : 0;
}

/* A projection that cannot keep up gets time to: its lag is bounded by what one append adds in that time. Time
 * does not help one that fails, for example because of a lock. */
static void give_way(struct gs_store_thread *thread) {
    if (thread->projector != NULL && records_behind(thread->store) > APART_RECORDS_MAX &&
        !gs_project_thread_is_failing(thread->projector)) {
        gs_project_thread_hurry(thread->projector);
        uv_sleep(APART_YIELD_MS);
    }
}

static int append_once(struct gs_store_thread *thread, const struct job *job) {
    struct gs_store *store = thread->store;
    uint64_t begun_ns = uv_hrtime();
    begin_operation(thread, GS_STALL_COMMIT, job->records.length);
    const struct gs_slice records = gs_slice_make(job->records.bytes, job->records.length);
    int error = job->notes.rows.first != NULL ? gs_note_rows_commit(store, records, job->count, &job->notes.rows)
                                              : store->methods->append(store, records, job->count);
    end_operation(thread, error);
    if (error == 0 && job->type == JOB_APPEND) {
        const uint64_t took_us = (uv_hrtime() - begun_ns) / 1000;
        if (took_us > gs_longest_commit_us) {
            gs_longest_commit_us = took_us;
        }
        gs_durations_add(&thread->commits, took_us);
    }
    return error;
}

static void set_reason(struct gs_store_thread *thread) {
    uv_mutex_lock(&thread->mutex);
    memcpy(thread->reason, thread->store->trouble, sizeof thread->reason);
    uv_mutex_unlock(&thread->mutex);
}

/* Until the store has it, or something else than being away is wrong. */
static int append(struct gs_store_thread *thread, const struct job *job) {
    struct gs_store *store = thread->store;
    give_way(thread);
    GS_FAILPOINT_IF(job->type == JOB_APPEND, "append.before");
    int error = append_once(thread, job);
    for (uint64_t ms = GS_STORE_RETRY_FIRST_MS; error == GS_ESTORE; ms *= 2) {
        ms = note_away(thread, store->trouble) && ms < GS_BREAKER_PAUSE_MS ? GS_BREAKER_PAUSE_MS : ms;
        ms = ms < GS_STORE_RETRY_LAST_MS ? ms : GS_STORE_RETRY_LAST_MS;
        if (!pause_append(thread, ms)) {
            return GS_ESHUTDOWN;
        }
        error = append_once(thread, job);
    }
    if (error == 0) {
        GS_FAILPOINT_IF(job->type == JOB_APPEND, "append.after");
        if (job->type == JOB_APPEND && thread->callbacks.committed != NULL) {
            thread->callbacks.committed(thread->callbacks.context);
        }
        note_back(thread);
    } else {
        set_reason(thread);
    }
    return error;
}

static void write_files(struct gs_store_thread *thread, bool is_last_chance) {
    if (thread->files.first == NULL || (now_ms() < thread->files_retry_ms && !is_last_chance)) {
        return;
    }
    const int error = gs_note_files_write(thread->callbacks.notes_directory, &thread->files);
    if (error != 0 && thread->files_retry_ms == 0) {
        gs_log(GS_LOG_ERROR, "note_failed", "cannot write the metadata file %s in %s; the write will be retried",
               thread->files.first->name, thread->callbacks.notes_directory);
    }
    gs_job_health_report(GS_JOB_ID_METADATA, error, NULL);
    thread->files_retry_ms = error != 0 ? now_ms() + FILE_RETRY_MS : 0;
}

static int commit(struct gs_store_thread *thread, struct job *job) {
    const bool has_rows = job->notes.rows.first != NULL;
    gs_note_list_move(&thread->files, &job->notes.files);
    write_files(thread, false);
    if (job->type == JOB_NOTES && !has_rows) {
        return 0;
    }
    const int error = thread->notes_error != 0 ? thread->notes_error : append(thread, job);
    thread->notes_error = has_rows ? error : thread->notes_error;
    return error;
}

static void work_on_first(struct gs_store_thread *thread);

/* Between the pieces of a large state. What waits now, and no more: the keep goes on however busy the store is. */
static void let_pass(void *context) {
    struct gs_store_thread *thread = context;
    uv_mutex_lock(&thread->mutex);
    uint32_t count = 0;
    for (const struct job *job = thread->waiting.first; job != NULL && job->type != JOB_KEEP && job->type != JOB_CALL;
         job = job->next) {
        count++;
    }
    for (; count > 0; count--) {
        work_on_first(thread);
    }
    gs_stall_begin(&thread->stall, GS_STALL_BACKGROUND, 0);
    uv_mutex_unlock(&thread->mutex);
}

static int keep(struct gs_store_thread *thread, struct gs_keep *keep) {
    struct gs_store *store = thread->store;
    if (store->methods->keep == NULL) {
        return GS_EUNSUPPORTED;
    }
    GS_FAILPOINT("keep.before");
    int error = gs_pieces_keep(store, keep, let_pass, thread);
    GS_FAILPOINT("keep.after");
    gs_job_health_report(GS_JOB_ID_CHECKPOINT, error, gs_store_reason(store, error));
    return error;
}

/* On the store's thread. A read that nobody will receive is skipped; appends were promised. */
static void perform(struct gs_store_thread *thread, struct job *job, bool stopping) {
    struct gs_store *store = thread->store;
    if (job->type == JOB_CALL) { /* it may change any record */
        gs_commit_feed_forget(store->feed, UINT64_MAX);
    }
    if (job->type == JOB_APPEND || job->type == JOB_NOTES) {
        job->error = commit(thread, job);
    } else if ((stopping && job->type != JOB_KEEP) || (thread->notes_error != 0 && job->type != JOB_READ)) {
        job->error = GS_ESHUTDOWN; /* in the second case, the job may rely on the lost notes */
    } else if (job->type == JOB_KEEP) {
        job->error = keep(thread, job->keep);
    } else if (job->type == JOB_TRUNCATE) {
        GS_FAILPOINT("truncate.before");
        job->error = store->methods->truncate(store, job->truncation, &job->truncated);
        gs_commit_feed_forget(store->feed, store->log_base.position);
        memcpy(job->reason, store->trouble, sizeof job->reason);
        gs_job_health_report(GS_JOB_ID_RETENTION, job->error, job->reason);
        if (thread->projector != NULL && job->truncated.records > 0) { /* it drops the partitions that are empty now */
            gs_project_thread_wake(thread->projector);
        }
    } else if (job->type == JOB_CALL) {
        job->error = job->call(store, job->context);
    } else {
        job->error =
            store->methods->read_lacking(store, &job->have, job->bytes_max, &job->records, &job->count, &job->more);
        if (job->error == GS_ECORRUPT) {
            store->met_damage = true;
        }
    }
}

/* One slice of the index. What fails is tried again after the next append; readers say that they wait in vain. */
static void index_slice(struct gs_store_thread *thread) {
    struct gs_store *store = thread->store;
    uint64_t lag = records_behind(store);
    bool late = lag > INDEX_RECORDS_MAX && lag > thread->lag;
    bool more = false;
    uint64_t projected = store->projected;
    uint64_t begun_ns = uv_hrtime();
    thread->lag = lag;
    thread->hurry = false;
    uv_mutex_unlock(&thread->mutex);
    GS_FAILPOINT("project.before");
    begin_operation(thread, GS_STALL_BACKGROUND, 0);
    int error = store->methods->project(store, late ? INDEX_SLICE_LATE : INDEX_SLICE, &more);
    end_operation(thread, error);
    GS_FAILPOINT("project.after");
    uint64_t took_ns = uv_hrtime() - begun_ns;
    thread->rest_ns = took_ns > INDEX_LONG_MS * UINT64_C(1000000) ? begun_ns + (INDEX_REST + 1) * took_ns : 0;
    if (error == GS_ECORRUPT) {
        store->met_damage = true;
    }
    uv_mutex_lock(&thread->mutex);
    thread->behind = error == 0 && more;
    thread->unmerged = error == 0 && (lag > 0 || store->projected > projected || thread->continues);
    thread->continues = more;
}

/* With the mutex held: waits for work, and probes the store meanwhile. */
static void watch(struct gs_store_thread *thread) {
    struct gs_store *store = thread->store;
    if (store == NULL || store->methods->watch == NULL) {
        uv_cond_wait(&thread->wake, &thread->mutex);
    } else if (uv_cond_timedwait(&thread->wake, &thread->mutex, WATCH_MS * UINT64_C(1000000)) != 0) {
        uv_mutex_unlock(&thread->mutex);
        begin_operation(thread, GS_STALL_PROBE, 0);
        const int error = store->methods->watch(store);
        end_operation(thread, error);
        if (error != 0 && error != GS_ESTORE) {
            set_reason(thread);
        }
        write_files(thread, false);
        thread->behind = thread->unmerged;
        uv_mutex_lock(&thread->mutex);
        thread->final_error = error != GS_ESTORE ? error : 0;
    }
}

/* Nothing to store or read: waits for work, and indexes when it is time to. */
static void idle(struct gs_store_thread *thread) {
    uint64_t lag = records_behind(thread->store);
    bool rests = uv_hrtime() < thread->rest_ns && lag <= INDEX_RECORDS_MAX;
    bool due = thread->hurry || (lag >= INDEX_RECORDS_BEHIND && !rests);
    if (!thread->behind) {
        thread->hurry = false;
        watch(thread);
    } else if (due || uv_cond_timedwait(&thread->wake, &thread->mutex, INDEX_IDLE_MS * UINT64_C(1000000)) != 0) {
        if (thread->waiting.first == NULL && !thread->stopping) {
            index_slice(thread);
        }
    }
}

static void note_append(struct gs_store_thread *thread) {
    if (thread->projector != NULL) {
        gs_project_thread_wake(thread->projector);
    } else {
        thread->behind = true;
    }
}

/* With the mutex held. Where there is no thread for it, this one indexes. */
static void start_projector(struct gs_store_thread *thread) {
    if (thread->store == NULL || !thread->store->methods->projects_apart ||
        gs_project_thread_start(thread->store, &thread->projector) != 0) {
        thread->behind = true; /* the process before may have left the log ahead of its index */
    }
}

/* With the mutex held, which is let go meanwhile. */
static void work_on_first(struct gs_store_thread *thread) {
    struct job *job = pop(&thread->waiting);
    bool stopping = thread->stopping;
    /* Appends time each attempt themselves. An erasure or a call may scan the whole database in one statement. */
    bool is_limited = job->type == JOB_READ || job->type == JOB_KEEP || job->type == JOB_TRUNCATE || job->is_step;
    gs_stall_begin(&thread->stall, is_limited ? GS_STALL_BACKGROUND : GS_STALL_UNLIMITED, 0);
    uv_mutex_unlock(&thread->mutex);
    perform(thread, job, stopping);
    if ((job->type == JOB_APPEND || job->type == JOB_CALL) && job->error == 0) {
        note_append(thread);
    }
    uv_mutex_lock(&thread->mutex);
    gs_stall_end(&thread->stall, job->error != GS_ESTORE);
    push(&thread->done, job);
    uv_mutex_unlock(&thread->mutex); /* the loop may preempt this thread, and needs the mutex first */
    gs_wake_send(&thread->wake_loop);
    uv_mutex_lock(&thread->mutex);
}

/* With the mutex held, which is released meanwhile. */
static void sample_stall(struct gs_store_thread *thread) {
    if (thread->stall.kind != GS_STALL_UNLIMITED) {
        const long id = thread->id;
        uv_mutex_unlock(&thread->mutex); /* a thread that waits for the mutex would count as blocked */
        struct gs_thread_sample sample = gs_thread_sample_read(id);
        const uint64_t waits = thread->waits;
        sample.waits = waits % 2 == 1 ? ~waits : sample.waits; /* the slices of one wait count once */
        uv_mutex_lock(&thread->mutex);
        gs_stall_sample(&thread->stall, &sample, now_ms());
    }
}

static bool is_stalled(void *context) {
    struct gs_store_thread *thread = context;
    uv_mutex_lock(&thread->mutex);
    sample_stall(thread);
    const bool stalled = thread->stall.stalled;
    uv_mutex_unlock(&thread->mutex);
    return stalled;
}

static void run(void *argument) {
    struct gs_store_thread *thread = argument;
    (void)prctl(PR_SET_NAME, "store");
    gs_outage_watch(is_stalled, thread);
    gs_outage_count_waits(&thread->waits);
    uv_mutex_lock(&thread->mutex);
    thread->id = gs_thread_id();
    start_projector(thread);
    for (;;) {
        if (thread->waiting.first != NULL) {
            work_on_first(thread);
        } else if (thread->stopping) {
            break;
        } else {
            idle(thread);
        }
    }
    struct gs_store *store = thread->store;
    struct gs_project_thread *projector = thread->projector;
    thread->projector = NULL;
    uv_mutex_unlock(&thread->mutex);
    gs_project_thread_stop(projector);
    gs_outage_unwatch(thread);
    if (store == NULL) {
        return;
    }
    write_files(thread, true);
    gs_note_list_close(&thread->files);
    store->methods->close(store);
    uv_mutex_lock(&thread->mutex);
    thread->ended = true;
    gs_wake_send(&thread->wake_loop);
    uv_mutex_unlock(&thread->mutex);
}

static void deliver(struct gs_store_thread *thread, const struct job *job) {
    const struct gs_store_callbacks *callbacks = &thread->callbacks;
    if (job->type == JOB_NOTES) {
        if (job->error != 0 && callbacks->notes_failed != NULL) {
            callbacks->notes_failed(callbacks->context, job->error);
        }
    } else if (job->type == JOB_APPEND) {
        callbacks->appended(callbacks->context, job->tag, job->error);
    } else if (job->type == JOB_KEEP) {
        callbacks->kept(callbacks->context, job->error);
    } else if (job->type == JOB_TRUNCATE) {
        callbacks->truncated(callbacks->context, job->error, &job->truncated, job->reason);
    } else if (job->type == JOB_CALL) {
        job->called(job->context, job->error);
        if (job->background != NULL && gs_background_end_step(job->background)) {
            (void)gs_store_thread_step(thread, job->background, job->call, job->called, job->context);
        }
    } else {
        callbacks->log_read(callbacks->context, job->tag, job->error,
                            gs_slice_make(job->records.bytes, job->records.length), job->count, job->more);
    }
}

static void destroy(struct gs_store_thread *thread) {
    uv_cond_destroy(&thread->wake);
    uv_mutex_destroy(&thread->mutex);
    free(thread);
}

static void on_wake_closed(uv_handle_t *handle) {
    struct gs_store_thread *thread = handle->data;
    void (*closed)(void *context) = thread->closed;
    void *context = thread->closed_context;
    gs_wake_end(&thread->wake_loop);
    destroy(thread);
    closed(context);
}

/* Tells the loop if the store has become unavailable, or available again. Called with the mutex held; releases it. */
static void report_availability(struct gs_store_thread *thread) {
    bool away = thread->away || thread->stall.stalled;
    bool open = thread->breaker.state != GS_BREAKER_CLOSED;
    char reason[sizeof thread->reason] = "the database or its disk does not respond";
    if (thread->away) {
        memcpy(reason, thread->reason, sizeof reason);
    }
    uv_mutex_unlock(&thread->mutex);
    bool news = away != thread->told_away || open != thread->told_open;
    if (news && !thread->stopped && thread->callbacks.away != NULL) {
        thread->told_away = away;
        thread->told_open = open;
        thread->callbacks.away(thread->callbacks.context, away, open, reason);
    }
}

static void on_wake(uv_poll_t *poll, int status, int events) {
    struct gs_store_thread *thread = poll->data;
    (void)status;
    (void)events;
    gs_wake_heard(&thread->wake_loop);
    uv_mutex_lock(&thread->mutex);
    struct job_list done = thread->done;
    bool ended = thread->ended;
    thread->done = (struct job_list){0};
    report_availability(thread);
    for (struct job *job = pop(&done); job != NULL; job = pop(&done)) {
        thread->outstanding -= job->type == JOB_NOTES ? 0 : 1;
        if (!thread->stopped) {
            deliver(thread, job);
        }
        job_free(job);
    }
    if (ended) {
        (void)uv_thread_join(&thread->thread); /* fails only for a thread that is not there */
        uv_close((uv_handle_t *)&thread->wake_loop.poll, on_wake_closed);
    }
}

/* Makes the thread end and waits for it; the store is left as it is. */
static void abandon(struct gs_store_thread *thread) {
    uv_mutex_lock(&thread->mutex);
    thread->store = NULL;
    thread->stopping = true;
    uv_cond_signal(&thread->wake);
    uv_mutex_unlock(&thread->mutex);
    (void)uv_thread_join(&thread->thread); /* fails only for a thread that is not there */
}

/* The handle comes last: closing one would need a turn of the loop. */
static int start(uv_loop_t *loop, struct gs_store_thread *thread) {
    if (uv_mutex_init(&thread->mutex) != 0) {
        return GS_EIO;
    }
    if (uv_cond_init(&thread->wake) != 0) {
        uv_mutex_destroy(&thread->mutex);
        return GS_EIO;
    }
    bool running = uv_thread_create(&thread->thread, run, thread) == 0;
    if (running && gs_wake_open(&thread->wake_loop, loop, on_wake) == 0) {
        thread->wake_loop.poll.data = thread;
        return 0;
    }
    if (running) {
        abandon(thread);
    }
    uv_cond_destroy(&thread->wake);
    uv_mutex_destroy(&thread->mutex);
    return GS_EIO;
}

int gs_store_thread_start(uv_loop_t *loop, struct gs_store *store, const struct gs_store_callbacks *callbacks,
                          struct gs_store_thread **ret_thread) {
    struct gs_store_thread *thread = calloc(1, sizeof *thread);
    thread->store = store;
    thread->callbacks = *callbacks;
    gs_breaker_set(&thread->breaker, callbacks->breaker_threshold);
    int error = start(loop, thread);
    if (error != 0) {
        free(thread);
        return error;
    }
    *ret_thread = thread;
    return 0;
}

static int make_job(const struct gs_store_thread *thread, enum job_type type, uint64_t tag, struct job **ret_job) {
    if (thread->stopped) {
        return GS_ESHUTDOWN;
    }
    if (thread->outstanding >= GS_STORE_JOBS_MAX && type != JOB_NOTES) {
        return GS_EOVERLOADED;
    }
    struct job *job = calloc(1, sizeof *job);
    job->type = type;
    job->tag = tag;
    *ret_job = job;
    return 0;
}

static void submit(struct gs_store_thread *thread, struct job *job) {
    thread->outstanding++;
    uv_mutex_lock(&thread->mutex);
    push(&thread->waiting, job);
    uv_mutex_unlock(&thread->mutex);
    uv_cond_signal(&thread->wake);
}

/* The job takes the place and the notes of a last job that has only notes, which saves a transaction. */
static void submit_commit(struct gs_store_thread *thread, struct job *job) {
    thread->outstanding += job->type == JOB_NOTES ? 0 : 1;
    uv_mutex_lock(&thread->mutex);
    struct job *last = thread->waiting.last;
    if (last != NULL && last->type == JOB_NOTES) {
        gs_note_list_move(&last->notes.rows, &job->notes.rows);
        gs_note_list_move(&last->notes.files, &job->notes.files);
        job->notes = last->notes;
        *last = *job;
        free(job);
    } else {
        push(&thread->waiting, job);
    }
    uv_mutex_unlock(&thread->mutex);
    uv_cond_signal(&thread->wake);
}

int gs_store_thread_commit(struct gs_store_thread *thread, uint64_t tag, struct gs_buffer *records, uint32_t count,
                           struct gs_note_changes *notes) {
    struct job *job;
    int error = make_job(thread, count > 0 ? JOB_APPEND : JOB_NOTES, tag, &job);
    if (error != 0) {
        return error;
    }
    job->notes = *notes;
    *notes = (struct gs_note_changes){0};
    if (count > 0) {
        job->records = *records;
        job->count = count;
        *records = (struct gs_buffer){.memory = records->memory};
    }
    submit_commit(thread, job);
    return 0;
}

int gs_store_thread_read(struct gs_store_thread *thread, uint64_t tag, struct gs_vector *have, size_t bytes_max) {
    struct job *job;
    int error = make_job(thread, JOB_READ, tag, &job);
    if (error != 0) {
        return error;
    }
    job->have = *have;
    job->bytes_max = bytes_max;
    *have = (struct gs_vector){0};
    submit(thread, job);
    return 0;
}

static int submit_call(struct gs_store_thread *thread, bool is_step, struct gs_background *background,
                       int (*call)(struct gs_store *store, void *context), void (*called)(void *context, int error),
                       void *context) {
    struct job *job;
    int error = make_job(thread, JOB_CALL, 0, &job);
    if (error == 0) {
        job->is_step = is_step;
        job->background = background;
        job->call = call;
        job->called = called;
        job->context = context;
        submit(thread, job);
    }
    return error;
}

int gs_store_thread_call(struct gs_store_thread *thread, int (*call)(struct gs_store *store, void *context),
                         void (*called)(void *context, int error), void *context) {
    return submit_call(thread, false, NULL, call, called, context);
}

int gs_store_thread_step(struct gs_store_thread *thread, struct gs_background *background,
                         int (*call)(struct gs_store *store, void *context), void (*called)(void *context, int error),
                         void *context) {
    if (background != NULL && (background->is_stopping || background->phase != GS_BACKGROUND_WAITING ||
                               gs_background_wait_ms(background) > 0)) {
        return 0;
    }
    const int error = submit_call(thread, true, background, call, called, context);
    if (error == 0 && background != NULL) {
        gs_background_begin_step(background);
    }
    return error;
}

bool gs_store_thread_check(struct gs_store_thread *thread) {
    uv_mutex_lock(&thread->mutex);
    sample_stall(thread);
    bool probe_failed = thread->probe_failed;
    const int error = thread->final_error;
    report_availability(thread);
    if (error != 0 && !thread->stopped && thread->callbacks.notes_failed != NULL) {
        thread->callbacks.notes_failed(thread->callbacks.context, error);
    }
    return !probe_failed && error == 0;
}

bool gs_store_thread_met_damage(struct gs_store_thread *thread) {
    return atomic_exchange(&thread->store->met_damage, false);
}

void gs_store_thread_keep(struct gs_store_thread *thread, struct gs_keep *keep) {
    struct job *job;
    if (make_job(thread, JOB_KEEP, 0, &job) != 0) {
        gs_keep_free(keep); /* the core keeps on waiting for it, and keeps no more: the log has it all */
        return;
    }
    job->keep = keep;
    submit(thread, job);
}

void gs_store_thread_truncate(struct gs_store_thread *thread, struct gs_truncation *truncation) {
    struct job *job;
    if (make_job(thread, JOB_TRUNCATE, 0, &job) != 0) {
        gs_truncation_free(truncation); /* the core keeps on waiting for it, and nothing is removed any more */
        return;
    }
    job->truncation = truncation;
    submit(thread, job);
}

void gs_store_thread_hurry(struct gs_store_thread *thread) {
    uv_mutex_lock(&thread->mutex);
    if (thread->projector != NULL) {
        gs_project_thread_hurry(thread->projector);
    } else {
        thread->hurry = true;
        uv_cond_signal(&thread->wake);
    }
    uv_mutex_unlock(&thread->mutex);
}

uint64_t gs_store_thread_behind(const struct gs_store_thread *thread) {
    return records_behind(thread->store);
}

void gs_store_thread_reason(struct gs_store_thread *thread, char ret_reason[GS_PROBLEM_DETAIL_MAX]) {
    uv_mutex_lock(&thread->mutex);
    memcpy(ret_reason, thread->reason, sizeof thread->reason);
    uv_mutex_unlock(&thread->mutex);
}

const struct gs_durations *gs_store_thread_commits(const struct gs_store_thread *thread) {
    return &thread->commits;
}

void gs_store_thread_breaker(struct gs_store_thread *thread, struct gs_breaker *ret_breaker) {
    uv_mutex_lock(&thread->mutex);
    *ret_breaker = thread->breaker;
    uv_mutex_unlock(&thread->mutex);
}

void gs_store_thread_stop(struct gs_store_thread *thread, void (*closed)(void *context), void *context) {
    if (thread->stopped) {
        return;
    }
    thread->stopped = true;
    thread->closed = closed;
    thread->closed_context = context;
    uv_mutex_lock(&thread->mutex);
    thread->stopping = true;
    uv_cond_signal(&thread->wake);
    uv_mutex_unlock(&thread->mutex);
}
