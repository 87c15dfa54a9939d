#include "node/runtime/repair/rebuilder.h"

#include "node/base/clock.h"
#include "node/core/digest/digest.h"
#include "node/history/past.h"
#include "node/history/rebuild.h"

#include <stdlib.h>
#include <string.h>

enum { ROUND_MAX = 64, READER_MS = 250 };

struct job {
    struct job *next;
    struct gs_core_rebuild rebuild;
    int error;
    uint64_t version;
    gs_hlc updated;
    struct gs_buffer state;
    gs_hash leaf; /* if that is wanted: a large state is hashed here, while the loop goes on */
};

struct gs_rebuilder {
    struct gs_pooled_job pooled;
    struct gs_history_pool *history;
    gs_rebuild_awaited_fn is_awaited;
    gs_rebuilt_fn rebuilt;
    void *context;
    struct job *first, *last;       /* waiting */
    struct job *last_state;         /* the last waiting job that is not for a leaf; those come first */
    struct job *round;              /* under way: the worker's */
    struct gs_trust_entry *trusted; /* owned; a copy for the worker, replaced between rounds */
    uint32_t trusted_count;
    struct gs_trust_entry *next_trusted; /* owned; as the last request had them, NULL: no news */
    uint32_t next_count;
    bool forgotten; /* nobody waits for the round under way */
};

static void free_jobs(struct job *job) {
    while (job != NULL) {
        struct job *next = job->next;
        gs_vector_close(&job->rebuild.cut);
        gs_buffer_close(&job->state);
        free(job);
        job = next;
    }
}

/* The newest signature of a run covers the older ones, but here each batch stands alone: its own has to hold. */
static int verify(void *context, const struct gs_batch_head *head) {
    const struct gs_rebuilder *rebuilder = context;
    const struct gs_trust trust = {.entries = rebuilder->trusted, .count = rebuilder->trusted_count};
    const struct gs_trust_entry *entry = gs_trust_find_origin(&trust, &head->origin, &head->incarnation);
    return entry != NULL ? gs_batch_verify(head, &entry->key) : GS_EUNTRUSTED;
}

/* Returns true if the job has its result from the checkpoint, which saves decoding and encoding the state. */
static bool copy_kept(const struct gs_past *past, struct gs_slice type, struct gs_slice id, struct job *job) {
    struct gs_kept_state kept = {0};
    if (job->rebuild.kept_version == 0 || !gs_past_read_kept(past, type, id, job->rebuild.kept_version, &kept)) {
        return false;
    }
    job->version = kept.version;
    job->updated = kept.updated;
    job->state = kept.state;
    return true;
}

static void rebuild_one(struct gs_rebuilder *rebuilder, const struct gs_past *past, struct job *job) {
    const char *slash = strchr(job->rebuild.name, '/');
    const struct gs_slice type = gs_slice_make(job->rebuild.name, (size_t)(slash - job->rebuild.name));
    const struct gs_slice id = gs_slice_make(slash + 1, strlen(slash + 1));
    if (copy_kept(past, type, id, job)) {
        return;
    }
    struct gs_past_point point = {.kind = GS_POINT_TIME, .ms = UINT64_MAX};
    struct gs_past_state state = {0};
    struct gs_problem problem = {0};
    if (job->rebuild.has_cut) {
        point.kind = GS_POINT_CUT;
        point.cut = &job->rebuild.cut;
        point.precedes_erasure = job->rebuild.precedes_erasure;
    }
    if (job->rebuild.from_log) {
        point.verify = verify;
        point.verify_context = rebuilder;
    }
    job->error = gs_past_rebuild(past, type, id, &point, &state, &problem);
    if (job->error == 0) {
        job->version = state.version;
        job->updated = state.updated;
        if (job->rebuild.is_leaf) {
            gs_digest_leaf_of(&job->rebuild.like, gs_slice_make(job->rebuild.name, strlen(job->rebuild.name)),
                              state.aggregate, &job->leaf);
        } else {
            gs_aggregate_encode(state.aggregate, GS_ENCODE_FULL, &job->state);
        }
    }
    gs_past_state_close(&state);
}

/* Works with one reader for at most READER_MS and one more job. Returns the next job. The cached records either
 * hide erased aggregates or do not, so the jobs must agree on that. */
static struct job *work_from(struct gs_rebuilder *rebuilder, struct job *job) {
    struct gs_past_records *records = calloc(1, sizeof *records);
    struct gs_past past = {.records = records}; /* without, it takes longer */
    int error = gs_history_borrow_for_job(rebuilder->history, true, &past.reader);
    const uint64_t end_ms = gs_mono_ms() + READER_MS;
    const struct job *first = job;
    if (past.reader != NULL && first->rebuild.precedes_erasure) {
        past.reader->erased = NULL;
    }
    for (; job != NULL && job->rebuild.precedes_erasure == first->rebuild.precedes_erasure &&
           (job == first || gs_mono_ms() < end_ms);
         job = job->next) {
        job->error = job->error != 0 ? job->error : error;
        if (job->error == 0) {
            rebuild_one(rebuilder, &past, job);
        }
    }
    if (past.reader != NULL) {
        past.reader->erased = gs_history_pool_erased(rebuilder->history);
        gs_history_return_from_job(rebuilder->history, past.reader);
    }
    gs_past_records_close(records);
    free(records);
    return job;
}

static void work_round(void *context) {
    struct gs_rebuilder *rebuilder = context;
    for (struct job *job = rebuilder->round; job != NULL;) {
        job = work_from(rebuilder, job);
    }
}

static void answer_round(void *context) {
    struct gs_rebuilder *rebuilder = context;
    /* An answer can lead to a stop, or to gs_rebuilder_forget. */
    for (struct job *job = rebuilder->round; job != NULL && !rebuilder->forgotten && !rebuilder->pooled.job.is_stopping;
         job = job->next) {
        rebuilder->rebuilt(rebuilder->context, job->rebuild.number, job->error, job->version, job->updated,
                           gs_slice_make(job->state.bytes, job->state.length),
                           job->rebuild.is_leaf ? &job->leaf : NULL);
    }
    free_jobs(rebuilder->round);
    rebuilder->round = NULL;
    gs_background_request(&rebuilder->pooled.job, 0);
}

static bool begin_round(void *context) {
    struct gs_rebuilder *rebuilder = context;
    struct job **end = &rebuilder->first;
    if (rebuilder->first == NULL) {
        return false;
    }
    if (rebuilder->next_trusted != NULL) {
        free(rebuilder->trusted);
        rebuilder->trusted = rebuilder->next_trusted;
        rebuilder->trusted_count = rebuilder->next_count;
        rebuilder->next_trusted = NULL;
    }
    for (int i = 0; i < ROUND_MAX && *end != NULL; i++) {
        (*end)->error = rebuilder->is_awaited(rebuilder->context, (*end)->rebuild.number) ? 0 : GS_EGONE;
        rebuilder->last_state = *end == rebuilder->last_state ? NULL : rebuilder->last_state;
        end = &(*end)->next;
    }
    rebuilder->round = rebuilder->first;
    rebuilder->first = *end;
    *end = NULL;
    rebuilder->last = rebuilder->first == NULL ? NULL : rebuilder->last;
    rebuilder->forgotten = false;
    return true;
}

static void ended(void *context) {
    struct gs_rebuilder *rebuilder = context;
    free_jobs(rebuilder->first);
    free(rebuilder->trusted);
    free(rebuilder->next_trusted);
    free(rebuilder);
}

static const struct gs_background_kind kind = {
    .prepare = begin_round, .step = work_round, .done = answer_round, .ended = ended, .is_low_priority = true};

struct gs_rebuilder *gs_rebuilder_new(struct gs_background_pool *pool, struct gs_history_pool *history,
                                      gs_rebuild_awaited_fn is_awaited, gs_rebuilt_fn rebuilt, void *context) {
    struct gs_rebuilder *rebuilder = calloc(1, sizeof *rebuilder);
    *rebuilder =
        (struct gs_rebuilder){.history = history, .is_awaited = is_awaited, .rebuilt = rebuilt, .context = context};
    gs_background_pool_add(pool, &rebuilder->pooled, &kind, rebuilder, GS_BACKGROUND_NEVER);
    return rebuilder;
}

static void copy_trust(struct gs_rebuilder *rebuilder, const struct gs_trust *trust) {
    bool known = rebuilder->trusted_count == trust->count && rebuilder->trusted != NULL &&
                 memcmp(rebuilder->trusted, trust->entries, trust->count * sizeof *trust->entries) == 0;
    if (known) {
        return;
    }
    struct gs_trust_entry *copy = malloc((trust->count + 1) * sizeof *copy);
    memcpy(copy, trust->entries, trust->count * sizeof *copy);
    free(rebuilder->next_trusted);
    rebuilder->next_trusted = copy;
    rebuilder->next_count = trust->count;
}

void gs_rebuilder_put(struct gs_rebuilder *rebuilder, struct gs_core_rebuild *rebuild, const struct gs_trust *trust) {
    struct job *job = calloc(1, sizeof *job);
    copy_trust(rebuilder, trust);
    job->rebuild = *rebuild;
    rebuild->cut = (struct gs_vector){0};
    struct job *before = job->rebuild.is_leaf ? rebuilder->last : rebuilder->last_state;
    struct job **place = before != NULL ? &before->next : &rebuilder->first;
    job->next = *place;
    *place = job;
    rebuilder->last = job->next == NULL ? job : rebuilder->last;
    rebuilder->last_state = job->rebuild.is_leaf ? rebuilder->last_state : job;
    gs_background_request(&rebuilder->pooled.job, 0);
}

void gs_rebuilder_forget(struct gs_rebuilder *rebuilder) {
    free_jobs(rebuilder->first);
    rebuilder->first = rebuilder->last = rebuilder->last_state = NULL;
    rebuilder->forgotten = true;
}
