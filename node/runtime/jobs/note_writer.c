#include "node/runtime/jobs/note_writer.h"

#include "node/base/system/job_health.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { RETRY_MS = 500 };

struct job {
    struct job *next;
    char name[GS_NOTES_NAME_MAX + 1];
    struct gs_buffer bytes; /* owned */
};

struct gs_note_writer {
    struct gs_pooled_job pooled;
    const struct gs_note_place *place;
    void (*failed)(void *context, const char *name, int error);
    void *context;
    struct job *first, *last;
    uint32_t count;
    int error; /* of the job under way; the worker's while it works */
};

static bool has_note(void *context) {
    return !gs_note_writer_is_idle(context);
}

static void step(void *context) {
    struct gs_note_writer *writer = context;
    const struct job *job = writer->first;
    const struct gs_slice bytes = gs_slice_make(job->bytes.bytes, job->bytes.length);
    struct gs_shared *shared = writer->place->shared;
    if (shared != NULL) { /* only a write to the database is retried */
        struct gs_problem problem = {0};
        writer->error = shared->methods->put_note(shared, job->name, bytes, true, &problem);
        gs_job_health_report(GS_JOB_ID_METADATA, writer->error, problem.detail);
    } else {
        writer->error = gs_note_place_put(writer->place, job->name, bytes);
    }
}

static void pop(struct gs_note_writer *writer) {
    struct job *job = writer->first;
    writer->first = job->next;
    writer->last = job->next == NULL ? NULL : writer->last;
    writer->count--;
    gs_buffer_close(&job->bytes);
    free(job);
}

static void done(void *context) {
    struct gs_note_writer *writer = context;
    const int error = writer->error;
    if (error == GS_ESTORE && !writer->pooled.job.is_stopping) {
        gs_background_retry(&writer->pooled.job, RETRY_MS, RETRY_MS);
        return;
    }
    do { /* a writer that closes does not wait for an unavailable database once for each note */
        if (error != 0) {
            writer->failed(writer->context, writer->first->name, error);
        }
        pop(writer);
    } while (error == GS_ESTORE && writer->first != NULL);
    gs_background_request(&writer->pooled.job, 0);
}

static const struct gs_background_kind kind = {
    .prepare = has_note, .step = step, .done = done, .ended = free, .finishes_work = true};

struct gs_note_writer *gs_note_writer_new(struct gs_background_pool *pool, const struct gs_note_place *place,
                                          void (*failed)(void *context, const char *name, int error), void *context) {
    struct gs_note_writer *writer = calloc(1, sizeof *writer);
    if (writer != NULL) {
        *writer = (struct gs_note_writer){.place = place, .failed = failed, .context = context};
        gs_background_pool_add(pool, &writer->pooled, &kind, writer, GS_BACKGROUND_NEVER);
    }
    return writer;
}

void gs_note_writer_put(struct gs_note_writer *writer, const char *name, struct gs_buffer *bytes) {
    struct job *job = writer->count < GS_NOTE_QUEUE_MAX ? calloc(1, sizeof *job) : NULL;
    if (job == NULL) {
        writer->failed(writer->context, name, GS_ENOMEM);
        gs_buffer_close(bytes);
        return;
    }
    strncpy(job->name, name, GS_NOTES_NAME_MAX);
    job->bytes = *bytes;
    *bytes = (struct gs_buffer){0};
    *(writer->last != NULL ? &writer->last->next : &writer->first) = job;
    writer->last = job;
    writer->count++;
    gs_background_hurry(&writer->pooled.job);
}

bool gs_note_writer_is_idle(const struct gs_note_writer *writer) {
    return writer->count == 0;
}
