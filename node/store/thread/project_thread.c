#include "node/store/thread/project_thread.h"

#include "node/base/system/background.h"
#include "node/store/failpoint.h"

#include <stdlib.h>

enum {
    GATHER_MS = 50,       /* after the log has grown: one large slice costs less than many small ones */
    BUSY_GATHER_MS = 240, /* the same after a slice of BUSY_RECORDS or more */
    BUSY_RECORDS = 4,
    BACKLOG_RECORDS = 512, /* with so many records to index, the next slice starts at once */
    RETRY_MS = 1000        /* after a slice that failed */
};

struct gs_project_thread {
    struct gs_background job;
    struct gs_store *store;
    atomic_bool grown; /* since the last slice began */
    atomic_bool busy;  /* also during a slice, whose size is not known yet */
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

static void step(void *context) {
    struct gs_project_thread *thread = context;
    bool more = false;
    const uint64_t before = thread->store->projected;
    thread->busy = true;
    thread->grown = false;
    const int error = project(thread->store, &more);
    const uint64_t projected = thread->store->projected;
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
    if (thread == NULL) {
        return GS_ENOMEM;
    }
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

void gs_project_thread_stop(struct gs_project_thread *thread) {
    if (thread != NULL) {
        gs_background_close(&thread->job);
        free(thread);
    }
}
