#include "node/store/thread/project_thread.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/store/failpoint.h"
#include "node/store/segments.h"

#include <stdlib.h>

enum {
    GATHER_MS = 50,       /* after the log has grown: one large slice costs less than many small ones */
    BUSY_GATHER_MS = 240, /* the same after a slice of BUSY_RECORDS or more */
    BUSY_RECORDS = 4,
    BACKLOG_RECORDS = 512,  /* with so many records to index, the next slice starts at once */
    RETRY_MS = 1000,        /* after a slice that failed */
    SEGMENTS_STEP_MS = 20,  /* no further segment is begun after this time, so that slices do not wait */
    SEGMENTS_SOON_MS = 500, /* the pause after a step that has written all due segments */
    SEGMENTS_IDLE_MS = 3000 /* the same if none was due, or after an error */
};

struct gs_project_thread {
    struct gs_background job;
    struct gs_store *store;
    atomic_bool grown; /* since the last slice began */
    atomic_bool busy;  /* also during a slice, whose size is not known yet */
    atomic_bool is_failing;
    uint64_t segments_ms; /* when segments are due next, or GS_BACKGROUND_NEVER */
    bool has_written;     /* the last attempt has found a segment to write */
};

static int project(struct gs_store *store, bool *ret_more) {
    GS_FAILPOINT("project.before");
    int error = store->methods->project(store, UINT32_MAX, ret_more);
    GS_FAILPOINT("project.after");
    if (error == GS_ECORRUPT) {
        store->met_damage = true;
    }
    return error;
}

/* Segments become due by age, so this also requests the steps of an idle store. */
static void write_segments(struct gs_project_thread *thread) {
    const uint64_t begun_ms = gs_mono_ms();
    uint64_t now_ms = begun_ms;
    while (now_ms >= thread->segments_ms && now_ms - begun_ms < SEGMENTS_STEP_MS) {
        struct gs_segment_step done;
        const int error = gs_store_write_segment(thread->store, GS_SEGMENTS_DUE, &done);
        const uint64_t pause_ms = done.more                           ? 0
                                  : error == 0 && thread->has_written ? SEGMENTS_SOON_MS
                                                                      : SEGMENTS_IDLE_MS;
        thread->has_written = done.more;
        now_ms = gs_mono_ms();
        thread->segments_ms = done.has_segments ? now_ms + pause_ms : GS_BACKGROUND_NEVER;
    }
    if (thread->segments_ms != GS_BACKGROUND_NEVER) { /* late enough that a busy store's next slice comes first */
        gs_background_request(&thread->job, thread->segments_ms > now_ms ? thread->segments_ms - now_ms + BUSY_GATHER_MS
                                                                         : SEGMENTS_STEP_MS);
    }
}

static void step(void *context) {
    struct gs_project_thread *thread = context;
    bool more = false;
    const uint64_t before = thread->store->projected;
    thread->busy = true;
    thread->grown = false;
    const int error = project(thread->store, &more);
    const uint64_t projected = thread->store->projected;
    thread->is_failing = error != 0;
    thread->busy = projected >= before + BUSY_RECORDS;
    if (thread->job.is_stopping) {
        thread->grown = false; /* this was the last slice */
    } else if (error != 0) {
        gs_background_retry(&thread->job, RETRY_MS, RETRY_MS);
    } else if (more && (!thread->grown || thread->store->stored >= projected + BACKLOG_RECORDS)) {
        gs_background_hurry(&thread->job); /* otherwise the records that arrived during this slice wait for others */
    } else if (thread->grown && !thread->busy) {
        gs_background_request(&thread->job, GATHER_MS);
    }
    if (error == 0 && !thread->job.is_stopping) {
        write_segments(thread);
    }
}

static void project_rest(void *context) {
    struct gs_project_thread *thread = context;
    if (thread->grown && !gs_background_is_failing(&thread->job)) {
        (void)project(thread->store, &(bool){false});
    }
}

int gs_project_thread_start(struct gs_store *store, struct gs_project_thread **ret_thread) {
    static const struct gs_background_kind kind = {.step = step, .ended = project_rest};
    struct gs_project_thread *thread = calloc(1, sizeof *thread);
    thread->store = store;
    thread->grown = true; /* the process before may have left something to do */
    if (!gs_background_start(&thread->job, &kind, thread, GATHER_MS)) {
        gs_project_thread_stop(thread);
        return GS_EIO;
    }
    *ret_thread = thread;
    return 0;
}

void gs_project_thread_wake(struct gs_project_thread *thread) {
    if (!atomic_exchange(&thread->grown, true)) {
        gs_background_request(&thread->job, thread->busy ? BUSY_GATHER_MS : GATHER_MS);
    }
}

void gs_project_thread_hurry(struct gs_project_thread *thread) {
    gs_background_hurry(&thread->job);
}

bool gs_project_thread_is_failing(const struct gs_project_thread *thread) {
    return thread->is_failing;
}

void gs_project_thread_stop(struct gs_project_thread *thread) {
    if (thread != NULL) {
        gs_background_close(&thread->job);
        free(thread);
    }
}
